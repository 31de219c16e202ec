//! What the framework does when a world is created, upgraded or redrawn, and when a character enters.

use glam::{Vec2, Vec3Swizzles};
use marchland_region_core::{Entrance, Ground};

use super::Rules;
use super::record::record;
use crate::app::{EntityHook, System};
use crate::{Change, Ctx, Entity, Message, Wall};

pub(crate) fn run_systems(ctx: &mut Ctx<'_>, systems: &[System]) {
    for system in systems {
        ctx.run_logged(system.name, None, |ctx| (system.run)(ctx));
    }
}

pub(crate) fn run_hooks(ctx: &mut Ctx<'_>, hooks: &[EntityHook], entity: Entity) {
    for hook in hooks {
        ctx.run_logged(hook.name, Some(entity), |ctx| (hook.run)(ctx, entity));
    }
}

/// Whether a position is in a region's area. Each position of the map is in exactly one.
fn owns(ctx: &Ctx<'_>, area: Option<[Vec2; 2]>, position: Vec2) -> bool {
    let [low, high] = ctx.raw.ground().bounds().map(Vec2::from);
    let position = position.min(Vec2::new(high.x.next_down(), high.y.next_down())).max(low);
    area.is_some_and(|[low, high]| position.cmpge(low).all() && position.cmplt(high).all())
}

impl Rules {
    /// Records all map objects, and returns those that are new.
    fn record_map_objects<'a>(&self, ctx: &mut Ctx<'a>) -> Vec<&'a super::MapEntity> {
        let all = ctx.plan().map_or(&ctx.rules.map_entities, |plan| &plan.map_entities);
        let known = &mut record(ctx).map_objects;
        all.iter().filter(|entity| known.insert(entity.key)).collect()
    }

    pub(crate) fn spawn_map_objects(
        &self,
        ctx: &mut Ctx<'_>,
        area: Option<[Vec2; 2]>,
        mut failed: impl FnMut(&Ctx<'_>, crate::Error),
    ) {
        for entity in self.record_map_objects(ctx) {
            if (ctx.raw.is_pooled() || owns(ctx, area, entity.position))
                && (!entity.is_added || ctx.is_on_map(entity.position))
                && let Err(error) = (entity.spawn)(ctx)
            {
                failed(ctx, error);
            }
        }
    }

    /// Runs in a new region's first tick. Its genesis is too early, because the region does not know the time yet.
    pub(super) fn create(&self, ctx: &mut Ctx<'_>, area: Option<[Vec2; 2]>) {
        if record(ctx).is_redrawn_at_once {
            return;
        }
        ctx.greet_registry();
        self.spawn_map_objects(ctx, area, |ctx, error| ctx.log_failure("spawning a map object", &error));
        if owns(ctx, area, self.land.spawn_points[0].xz()) {
            ctx.announce_behaviour();
            run_systems(ctx, &self.app.hooks.world_created);
        }
    }

    /// # Panics
    /// If a step fails. The engine tries an upgrade on a copy first, and refuses it if it panics.
    pub(super) fn upgrade(&self, ctx: &mut Ctx<'_>, has_new_rules: bool) {
        self.record_schema(ctx);
        if !ctx.raw.is_pooled() {
            ctx.announce_behaviour();
            ctx.greet_registry();
        }
        let is_standby = ctx.raw.is_pooled() && ctx.info().is_none();
        if !is_standby {
            self.spawn_map_objects(ctx, ctx.area(), |_, error| panic!("cannot spawn a new map object: {error}"));
        }
        for entity in ctx.raw.entities().map(|view| view.identity.entity).collect::<Vec<_>>() {
            ctx.refresh_look(entity).unwrap_or_else(|error| panic!("{error}"));
            if !self.app.has_walls() && ctx.raw.has_component(entity, Wall::CODE) {
                // The component was retired, so no rule could ever open it.
                let _ = ctx.raw.set_wall(entity, None);
            }
            self.equip(ctx, entity);
            ctx.catch_up_goods(entity);
        }
        for hook in self.app.hooks.upgraded.iter().filter(|_| has_new_rules && !is_standby) {
            ctx.attempt(|ctx| (hook.run)(ctx)).unwrap_or_else(|error| panic!("{} failed: {error}", hook.name));
        }
    }

    pub(super) fn redraw(&self, ctx: &mut Ctx<'_>, before: Option<[Vec2; 2]>) {
        if ctx.raw.tick().0 == 1 && ctx.in_force(Change::FirstTickRedraw) {
            // Other regions may have begun under the first map. All must use that one, or objects are lost or doubled.
            before.inspect(|_| self.create(ctx, before));
            record(ctx).is_redrawn_at_once = true;
        }
        if before.is_none() {
            // A split gave it an area, and the entities come from the region that had that.
            self.record_schema(ctx);
            self.record_map_objects(ctx);
        }
        ctx.retry_waiting();
        run_systems(ctx, &self.app.hooks.redrawn);
    }

    pub(super) fn enter_world(&self, ctx: &mut Ctx<'_>, who: Entity, entrance: Entrance) {
        self.catch_up(ctx, who);
        if entrance == Entrance::First {
            run_hooks(ctx, &self.app.hooks.character_created, who);
        }
        run_hooks(ctx, &self.app.hooks.entered, who);
    }

    /// An entity comes from a vault or another region, where time and rules may have been different.
    pub(super) fn catch_up(&self, ctx: &mut Ctx<'_>, entity: Entity) {
        ctx.restart_fixed_timers(entity);
        ctx.run_logged("showing an entity", None, |ctx| ctx.refresh_look(entity));
        if ctx.character_id(entity).is_some() {
            ctx.end_visit(entity);
            run_hooks(ctx, &self.app.hooks.equip, entity);
            ctx.tend_mailbox(entity);
        }
        ctx.catch_up_goods(entity);
    }

    fn equip(&self, ctx: &mut Ctx<'_>, entity: Entity) {
        if ctx.character_id(entity).is_some() {
            run_hooks(ctx, &self.app.hooks.equip, entity);
            ctx.send_all_owned(entity);
            ctx.open_mailbox(entity, false);
        }
    }
}
