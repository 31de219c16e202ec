//! Entities, their components, and resources.

use glam::{Vec2, Vec3};
use marchland_region_core::{ENTITIES_MAX, Spawn};

use super::Ctx;
use super::transaction::{Settle, Touch, settle_of, settle_resource_of};
use crate::data::Stored;
use crate::{Bundle, Component, Entity, Error, Resource, Result, SeenBy};

impl Ctx<'_> {
    /// Creates an entity anywhere on the map. If the place belongs to another region, the entity travels there.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, _, wolf| {
    /// let cub = ctx.spawn(ctx.position(wolf)?, (Wolf, Health { left: 5 }))?;
    /// assert!(ctx.has::<Wolf>(cub));
    /// # Ok(()) });
    /// ```
    pub fn spawn<B: Bundle>(&mut self, at: Vec2, components: B) -> Result<Entity> {
        self.spawn_3d(self.on_ground(at)?, components)
    }

    /// Like [`Ctx::spawn`]. In a level it stays at this height until it walks, dashes or is [launched](Ctx::launch).
    pub fn spawn_3d<B: Bundle>(&mut self, at: Vec3, components: B) -> Result<Entity> {
        self.spawn_with(at, B::CODES, |ctx, entity| components.put(ctx, entity))
    }

    pub(crate) fn spawn_with(
        &mut self,
        at: Vec3,
        codes: &[u32],
        put: impl FnOnce(&mut Self, Entity) -> Result,
    ) -> Result<Entity> {
        let at = self.on_map(at)?;
        self.attempt(|ctx| {
            let limit = ENTITIES_MAX as usize;
            let entity = ctx.raw.spawn(Spawn::new(codes[0]).at(at.into()));
            let entity =
                entity.ok_or(Error::Limit { what: "the region's entities".into(), found: limit + 1, limit })?;
            ctx.note_spawn(entity);
            ctx.add(entity, codes, put).map(|()| entity)
        })
    }

    /// Removes an entity with its components and timers. Its items and other goods are burned.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, _, wolf| {
    /// ctx.despawn(wolf)?;
    /// assert!(!ctx.exists(wolf));
    /// # Ok(()) });
    /// ```
    pub fn despawn(&mut self, entity: Entity) -> Result {
        self.local(entity)?;
        self.removals += 1;
        self.prepare_to_vacate(entity);
        self.note_despawn(entity);
        if self.raw.despawn(entity) { Ok(()) } else { Err(Error::IsACharacter(entity)) }
    }

    /// Adds or replaces a component, or a tuple of them.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, _| {
    /// ctx.insert(who, Health { left: 100 })?;
    /// # Ok(()) });
    /// ```
    pub fn insert<B: Bundle>(&mut self, entity: Entity, components: B) -> Result {
        self.local(entity)?;
        self.attempt(|ctx| ctx.add(entity, B::CODES, |ctx, entity| components.put(ctx, entity)))
    }

    pub(crate) fn add(
        &mut self,
        entity: Entity,
        codes: &[u32],
        put: impl FnOnce(&mut Self, Entity) -> Result,
    ) -> Result {
        let hooks = &self.rules.app.hooks.added;
        let new = codes.iter().filter(|code| hooks.contains_key(code) && !self.raw.has_component(entity, **code));
        let hooks: Vec<_> = new.flat_map(|code| &hooks[code]).collect();
        put(self, entity)?;
        hooks.into_iter().try_for_each(|hook| self.attempt_as(Some(entity), |ctx| (hook.run)(ctx, entity)))
    }

    pub(crate) fn put<C: Component>(&mut self, entity: Entity, component: C) -> Result {
        if !self.rules.app.components.get(&C::CODE).is_some_and(|known| known.ty.is::<C>()) {
            return Err(Error::NotRegistered { name: C::NAME, method: "component" });
        }
        self.touch::<C>(entity, self.local(entity)?);
        self.raw.set(entity, Stored(component));
        Ok(())
    }

    /// Takes a component off an entity, and returns it if the entity had it.
    pub fn remove<C: Component>(&mut self, entity: Entity) -> Result<Option<C>> {
        self.touch::<C>(entity, self.local(entity)?);
        self.removals += 1;
        Ok(self.raw.remove::<Stored<C>>(entity).map(|stored| stored.0))
    }

    /// Whether an entity or a ghost has a component.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, _, wolf| {
    /// ctx.has::<Wolf>(wolf).or_refuse("that is not a wolf")?;
    /// # Ok(()) });
    /// ```
    #[must_use]
    pub fn has<C: Component>(&self, entity: Entity) -> bool {
        self.raw.has_component(entity, C::CODE)
    }

    /// A component. On a ghost it must be [`Component::ON_GHOSTS`], and can be about 150 ms old.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, _, wolf| {
    /// let is_wounded = ctx.get::<Health>(wolf)?.left < 50;
    /// # assert!(is_wounded);
    /// # Ok(()) });
    /// ```
    #[inline]
    pub fn get<C: Component>(&self, entity: Entity) -> Result<&C> {
        match self.raw.get::<Stored<C>>(entity) {
            Some(stored) => Ok(&stored.0),
            None => self.get_on_ghost(entity),
        }
    }

    fn get_on_ghost<C: Component>(&self, entity: Entity) -> Result<&C> {
        let is_ghost = self.raw.slot_of(entity).is_none();
        let value = is_ghost.then(|| self.raw.get_on_ghost::<Stored<C>>(entity)).flatten();
        value.map(|stored| &stored.0).ok_or_else(|| self.why_not(entity, C::CODE, C::NAME))
    }

    /// A component, to be changed in place. Clients receive the change when the handler succeeds.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, _| {
    /// ctx.get_mut::<Health>(who)?.left += 10;
    /// # Ok(()) });
    /// ```
    #[inline]
    pub fn get_mut<C: Component>(&mut self, entity: Entity) -> Result<&mut C> {
        let slot = self.raw.slot_of(entity).filter(|slot| self.raw.get_at::<Stored<C>>(*slot).is_some());
        let slot = slot.ok_or_else(|| self.why_not(entity, C::CODE, C::NAME))?;
        self.touch::<C>(entity, slot);
        self.raw.get_mut_at::<Stored<C>>(slot).map(|stored| &mut stored.0).ok_or(Error::NoEntity(entity))
    }

    #[cold]
    pub(crate) fn why_not(&self, entity: Entity, code: u32, component: &'static str) -> Error {
        match self.exists(entity) && !self.raw.has_component(entity, code) {
            true => Error::NoComponent { entity, component },
            false => self.not_local(entity),
        }
    }

    #[inline]
    fn touch<C: Component>(&mut self, entity: Entity, slot: u32) {
        self.touch_code(entity, slot, C::CODE, C::SEEN_BY, settle_of::<C>());
    }

    #[inline]
    pub(crate) fn touch_code(&mut self, entity: Entity, slot: u32, code: u32, seen_by: SeenBy, settle: Option<Settle>) {
        let is_seen = seen_by != SeenBy::Server;
        if is_seen || settle.is_some() {
            let before = if is_seen { self.owned_hash(slot, code) } else { None };
            self.touched.push(Touch { entity, slot, code, seen_by, before, settle });
        }
    }

    /// This region's entities that have a component. Ghosts are not included.
    #[must_use]
    pub fn all<C: Component>(&self) -> Vec<Entity> {
        self.iter::<C>().map(|(entity, _)| entity).collect()
    }

    /// Like [`Ctx::all`], with the components.
    pub fn iter<C: Component>(&self) -> impl Iterator<Item = (Entity, &C)> {
        self.raw.with::<Stored<C>>().map(|(entity, stored)| (entity, &stored.0))
    }

    /// This region's value of a resource.
    pub fn resource<R: Resource>(&self) -> Result<&R> {
        let default = || self.rules.app.resources.get(&R::CODE)?.default.downcast_ref();
        let value = self.raw.resource::<Stored<R>>().map(|stored| &stored.0).or_else(default);
        value.ok_or(Error::NotRegistered { name: R::NAME, method: "resource" })
    }

    /// This region's value of a resource, to be changed in place.
    pub fn resource_mut<R: Resource>(&mut self) -> Result<&mut R> {
        self.resource::<R>()?;
        self.touch_code(Entity(0), 0, R::CODE, SeenBy::Server, settle_resource_of::<R>());
        let value = self.raw.resource_mut(|| Stored(R::default())).map(|stored| &mut stored.0);
        value.ok_or(Error::NotRegistered { name: R::NAME, method: "resource" })
    }
}
