//! Components and resources in their stored form. Each method is like the typed one.

use bytes::Bytes;
use glam::{Vec2, Vec3};

use crate::data::Encoded;
use crate::rules::registered::ComponentInfo;
use crate::type_info::TypeInfo;
use crate::{Ctx, Entity, Error, Result, SeenBy};

#[doc(hidden)]
impl<'a> Ctx<'a> {
    /// The engine's view of the region.
    #[must_use]
    pub fn world(&self) -> &crate::engine::World {
        &self.raw
    }

    #[must_use]
    pub fn rules(&self) -> &'a crate::Rules {
        self.rules
    }

    fn component_info(&self, code: u32, name: &'static str) -> Result<&'a ComponentInfo> {
        self.rules.app.components.get(&code).ok_or(Error::NotRegistered { name, method: "component" })
    }

    /// The position at which [`Ctx::spawn`] would place an entity.
    pub fn ground_at(&self, at: Vec2) -> Result<Vec3> {
        self.on_ground(at)
    }

    pub fn spawn_encoded(&mut self, at: Vec3, components: &[Encoded]) -> Result<Entity> {
        if components.is_empty() {
            return Err(Error::Misused("an entity needs at least one component"));
        }
        self.spawn_with(at, &codes(components), |ctx, entity| ctx.put_all(entity, components))
    }

    pub fn insert_encoded(&mut self, entity: Entity, components: &[Encoded]) -> Result {
        self.local(entity)?;
        self.attempt(|ctx| ctx.add(entity, &codes(components), |ctx, entity| ctx.put_all(entity, components)))
    }

    fn put_all(&mut self, entity: Entity, components: &[Encoded]) -> Result {
        for Encoded { code, name, body, .. } in components {
            let mut stored = body.clone();
            if self.rules.inherited.partly_shelved.contains(code)
                && let Some(old) = self.raw.encoded(entity, *code)
            {
                stored = self.component_info(*code, name)?.ty.with_kept_fields(&old, body)?.into();
            }
            self.replace_encoded(entity, *code, name, Some(stored))?;
        }
        Ok(())
    }

    /// Changes a component in place, or with `None` removes it.
    pub fn replace_encoded(&mut self, entity: Entity, code: u32, name: &'static str, stored: Option<Bytes>) -> Result {
        let info = self.component_info(code, name)?;
        self.touch_code(entity, self.local(entity)?, code, info.seen_by, info.settle);
        self.removals += u64::from(stored.is_none());
        self.raw.replace_encoded(entity, code, stored).then_some(()).ok_or(MISMATCH)
    }

    pub fn get_encoded(&self, entity: Entity, ty: &TypeInfo) -> Result<Bytes> {
        self.raw.encoded(entity, ty.code).ok_or_else(|| self.why_not(entity, ty.code, ty.name))
    }

    pub fn is_on_ghosts(&self, ty: &TypeInfo) -> Result<bool> {
        Ok(self.component_info(ty.code, ty.name)?.on_ghosts)
    }

    /// This region's entities that have one of these components, each once, in the order of their slots.
    #[must_use]
    pub fn all_with_any(&self, components: &[u32]) -> Vec<Entity> {
        if let [only] = components {
            return self.raw.with_tag(*only);
        }
        let mut entities = Vec::from_iter(components.iter().flat_map(|code| self.raw.with_tag(*code)));
        entities.sort_by_cached_key(|entity| self.raw.slot_of(*entity));
        entities.dedup();
        entities
    }

    /// `None` while the region has the default.
    pub fn encoded_resource(&self, ty: &TypeInfo) -> Result<Option<Bytes>> {
        let is_registered = self.rules.app.resources.contains_key(&ty.code);
        is_registered
            .then(|| self.raw.encoded_resource(ty.code))
            .ok_or(Error::NotRegistered { name: ty.name, method: "resource" })
    }

    pub fn replace_encoded_resource(&mut self, ty: &TypeInfo, stored: Bytes) -> Result {
        self.encoded_resource(ty)?;
        self.touch_code(Entity(0), 0, ty.code, SeenBy::Server, self.rules.app.resources[&ty.code].settle);
        self.raw.replace_encoded_resource(ty.code, stored).then_some(()).ok_or(MISMATCH)
    }
}

const MISMATCH: Error = Error::Misused("a script's class differs from the Rust type of the same name");

fn codes(components: &[Encoded]) -> Vec<u32> {
    components.iter().map(|it| it.code).collect()
}
