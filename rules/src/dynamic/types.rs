//! Registers the classes of scripts, and the settings of a game that has scripts.

use bytes::Bytes;

use crate::ctx::transaction::{settle_encoded, settle_encoded_resource};
use crate::patch::values::follow_encoded;
use crate::rules::registered::{ComponentInfo, ResourceInfo, shown};
use crate::type_info::TypeInfo;
use crate::{App, Plugin, SeenBy, SetupError};

/// What the trait [`Component`](crate::Component) says of a Rust type.
#[derive(Clone, Copy)]
pub struct ComponentOptions {
    /// See [`Component::SEEN_BY`](crate::Component::SEEN_BY).
    pub seen_by: SeenBy,
    /// See [`Component::ON_GHOSTS`](crate::Component::ON_GHOSTS).
    pub on_ghosts: bool,
    /// See [`Component::COLOUR`](crate::Component::COLOUR).
    pub colour: Option<&'static str>,
    /// Whether it has no strings, lists or maps.
    pub is_fixed_size: bool,
}

#[doc(hidden)]
impl App {
    /// Like [`App::component`].
    pub fn component_of(&mut self, ty: &TypeInfo, options: ComponentOptions) -> &mut Self {
        let ComponentOptions { seen_by, on_ghosts, colour, is_fixed_size } = options;
        let (code, name, loader) = (ty.code, ty.name, ty.loader());
        self.add_component(ComponentInfo {
            ty: ty.clone(),
            seen_by,
            on_ghosts,
            is_fixed_size,
            colour,
            register: Box::new(move |registry| registry.add_encoded(code, name, shown(on_ghosts), loader.clone())),
            follow: follow_encoded,
            settle: (!is_fixed_size).then_some(settle_encoded),
        })
    }

    /// Like [`App::resource`].
    pub fn resource_of(&mut self, ty: &TypeInfo, stored_default: Bytes) -> &mut Self {
        let (code, name, loader) = (ty.code, ty.name, ty.loader());
        self.add_resource(ResourceInfo {
            ty: ty.clone(),
            default: Box::new(()),
            stored_default,
            decode: |_| None,
            register: Box::new(move |registry| registry.add_encoded_resource(code, name, loader.clone())),
            settle: Some(settle_encoded_resource),
        })
    }

    /// Like [`App::event`].
    pub fn event_of(&mut self, ty: &TypeInfo) -> &mut Self {
        self.add_event(ty)
    }

    /// For a game that has only scripts. See [`Game::is_sandboxed`](crate::engine::Game::is_sandboxed).
    pub fn sandboxed(&mut self) -> &mut Self {
        self.is_sandboxed = true;
        self
    }

    /// See [`Game::entities_max`](crate::engine::Game::entities_max).
    pub fn entities_max(&mut self, count: usize) -> &mut Self {
        self.entities_max = Some(count);
        self
    }

    /// Runs once the rules are built, before their checks.
    pub fn when_built(&mut self, finish: impl Fn(&crate::Rules) + Send + Sync + 'static) -> &mut Self {
        self.finishers.push(Box::new(finish));
        self
    }

    /// Like [`App::plugin`], with the name that errors use.
    pub fn plugin_named(&mut self, name: &'static str, plugin: impl Plugin) -> &mut Self {
        self.add_plugin(name, plugin)
    }

    /// Makes [`App::build`] fail with this error.
    pub fn reject(&mut self, error: Box<dyn std::error::Error + Send + Sync>) {
        self.errors.push(SetupError::Script(error));
    }
}
