//! Registers systems, hooks and handlers of messages.

use crate::data::Encoded;
use crate::hook::{EntityHook, Named, Receiver};
use crate::type_info::TypeInfo;
use crate::{App, Ctx, Entity, Result};

#[doc(hidden)]
impl App {
    /// Like [`App::on`]. The handler gets the message in its stored form.
    pub fn on_encoded<F>(&mut self, message: &TypeInfo, handler: F) -> &mut Self
    where
        F: Fn(&mut Ctx<'_>, Entity, &[u8]) -> Result + Send + Sync + 'static,
    {
        let receiver = Receiver { name: self.name_of::<F>(), run: Box::new(handler) };
        self.add_receiver(message, "the handler of", |it| &mut it.received, receiver)
    }

    /// Like [`App::on_region`]. The handler gets the message in its stored form.
    pub fn on_region_encoded<F>(&mut self, message: &TypeInfo, handler: F) -> &mut Self
    where
        F: Fn(&mut Ctx<'_>, &[u8]) -> Result + Send + Sync + 'static,
    {
        self.add_region_receiver(message, Named { name: self.name_of::<F>(), run: Box::new(handler) })
    }

    /// Like [`App::on_merged`], but the caller registers the resource, and the hook gets its stored form.
    pub fn on_merged_encoded<F>(&mut self, resource: &TypeInfo, hook: F) -> &mut Self
    where
        F: Fn(&mut Ctx<'_>, &[u8]) -> Result + Send + Sync + 'static,
    {
        self.add_merge_hook(resource, Named { name: self.name_of::<F>(), run: Box::new(hook) })
    }

    /// Like [`App::each`], but the caller registers the components. An abstract class has no code of its own.
    pub fn each_with<F>(&mut self, own: Option<u32>, subclasses: Vec<u32>, system: F) -> &mut Self
    where
        F: Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static,
    {
        self.add_entity_system(own, subclasses, system)
    }

    /// Like [`App::on_add`], but the caller registers the component.
    pub fn on_add_of(
        &mut self,
        code: u32,
        hook: impl Fn(&mut Ctx<'_>, Entity) -> Result + Send + Sync + 'static,
    ) -> &mut Self {
        self.add_component_hook(code, hook)
    }

    /// Like [`App::every_character`], but the caller registers the component.
    pub fn every_character_has(&mut self, component: Encoded, subclasses: Vec<u32>) -> &mut Self {
        self.hooks.substitutes.insert(component.code, subclasses);
        let name = Some(component.name);
        self.common.insert(component.code, component.body.clone());
        let equip = move |ctx: &mut Ctx<'_>, who| {
            if ctx.has_common(who, component.code) {
                return Ok(());
            }
            ctx.insert_encoded(who, std::slice::from_ref(&component))
        };
        self.hooks.equip.push(EntityHook::new(name, equip));
        self
    }

    /// The hooks that `add` registers get this name in logs and profiles, instead of that of their Rust function.
    pub fn naming(&mut self, name: &'static str, add: impl FnOnce(&mut Self) -> &mut Self) -> &mut Self {
        self.handler_name = Some(name);
        add(self).handler_name = None;
        self
    }
}
