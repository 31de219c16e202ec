//! Plugins, and their dependencies on each other.

use std::any::type_name;

use super::{App, SetupError};

/// A part of a game that registers itself. Any `fn(&mut App)` is a plugin; implement the trait for one with settings.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a plugin",
    label = "expected a function like `fn(app: &mut App)`"
)]
pub trait Plugin {
    /// Registers the plugin's components, routes and hooks.
    fn build(self, app: &mut App);
}

impl<F: FnOnce(&mut App)> Plugin for F {
    fn build(self, app: &mut App) {
        self(app);
    }
}

#[derive(Default)]
pub(super) struct Plugins {
    pub(super) added: Vec<&'static str>,
    /// The one that is being built.
    current: Option<&'static str>,
    /// Each plugin with one that it requires.
    pub(super) required: Vec<(&'static str, &'static str)>,
}

impl Plugins {
    pub(super) fn current(&self) -> &'static str {
        self.current.unwrap_or("the app")
    }

    pub(super) fn missing(&self) -> impl Iterator<Item = SetupError> {
        let missing = self.required.iter().filter(|(_, required)| !self.added.contains(required));
        missing.map(|&(plugin, required)| SetupError::MissingPlugin { plugin, required })
    }
}

pub(super) fn name_of<P>() -> &'static str {
    type_name::<P>().trim_end_matches("::{{closure}}")
}

impl App {
    /// Adds a plugin. Hooks, systems and filters run in the order in which they are added.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_app(|app| {
    /// fn inn(app: &mut App) {
    ///     app.route("inn.rest", |ctx, who, _: ()| ctx.insert(who, Health { left: 100 }));
    /// }
    ///
    /// app.plugin(inn).plugin(cooldown("inn.*", Duration::from_secs(60)));
    /// # });
    /// ```
    pub fn plugin<P: Plugin>(&mut self, plugin: P) -> &mut Self {
        self.plugin_named(name_of::<P>(), plugin)
    }

    /// Like [`App::plugin`], with the name that errors use.
    #[doc(hidden)]
    pub fn plugin_named(&mut self, name: &'static str, plugin: impl Plugin) -> &mut Self {
        self.plugins.added.push(name);
        let outer = self.plugins.current.replace(name);
        plugin.build(self);
        self.plugins.current = outer;
        self
    }

    /// Makes [`App::build`] fail with this error.
    #[doc(hidden)]
    pub fn reject(&mut self, error: Box<dyn std::error::Error + Send + Sync>) {
        self.errors.push(SetupError::Script(error));
    }

    /// Stops the start unless the game adds this plugin too, before or after the current one.
    pub fn requires<P: Plugin>(&mut self, _plugin: P) -> &mut Self {
        self.plugins.required.push((self.plugins.current(), name_of::<P>()));
        self
    }
}
