//! What the framework does when a world is created, upgraded or redrawn, and when a character enters.

use glam::{Vec2, Vec3Swizzles};
use marchland_region_core::Entrance;

use super::Rules;
use crate::data::Encoded;
use crate::hook::{run_hooks, run_systems};
use crate::log::with_details;
use crate::record::record;
use crate::work::tasks::{HookName, Task};
use crate::{Change, Ctx, Entity, Error, Message, Wall};

impl Rules {
    /// Runs in a new region's first tick. Its genesis is too early, because the region does not know the time yet.
    pub(super) fn create(&self, ctx: &mut Ctx<'_>, area: Option<[Vec2; 2]>) {
        if record(ctx).is_redrawn_at_once {
            return;
        }
        if !ctx.raw.is_pooled() {
            ctx.announce_behaviour();
        }
        ctx.greet_registry();
        ctx.spawn_map_objects(area, |_, _, _| {});
        if ctx.owns(area, self.land.spawn_points[0].xz()) {
            let hooks = &self.app.hooks.world_created;
            if ctx.in_force(Change::OwedWork) {
                ctx.start_tasks(None, HookName::all(hooks).map(|hook| Task::WorldCreated { hook }));
            } else {
                run_systems(ctx, hooks);
            }
        }
    }

    /// Takes over a region's state, which may have any earlier behaviour. The region already has the new one.
    ///
    /// # Panics
    /// If a step fails. The engine tries an upgrade on a copy first, and refuses it if it panics.
    pub(super) fn upgrade(&self, ctx: &mut Ctx<'_>, has_new_rules: bool) {
        ctx.begin_patch();
        self.record_schema(ctx);
        if !ctx.raw.is_pooled() {
            ctx.announce_behaviour();
            ctx.greet_registry();
        }
        if has_new_rules {
            ctx.await_parked();
        }
        let is_standby = ctx.raw.is_pooled() && ctx.info().is_none();
        ctx.stamp_region(has_new_rules);
        for entity in Vec::from_iter(ctx.raw.entities().map(|view| view.identity.entity)) {
            if let Err(error) = ctx.follow_patch(entity) {
                panic!("{}: {}", ctx.describe_entity(entity), with_details(&error));
            }
        }
        if !is_standby {
            ctx.spawn_map_objects(ctx.area_to_fill(), |ctx, object, error| {
                panic!("cannot spawn a new map object, {}/{}: {}", ctx.map_name(), object.id, with_details(&error))
            });
        }
        for entity in ctx.raw.entities().map(|view| view.identity.entity).collect::<Vec<_>>() {
            ctx.refresh_look(entity).unwrap_or_else(|error| panic!("{error}"));
            self.drop_retired_wall(ctx, entity);
            self.equip(ctx, entity);
            if let Err(error) = ctx.catch_up_goods(entity) {
                // No goods of this entity could move.
                assert!(!has_new_rules, "`on_goods_changed` fails: {}", with_details(&error));
                ctx.log_failure("showing goods", &error);
            }
            ctx.leave_changed_areas(entity);
        }
        if has_new_rules && !is_standby {
            for (position, hook) in self.app.hooks.upgraded.iter().enumerate() {
                if let Err(error) = ctx.run_or_postpone_upgrade_hook(position) {
                    panic!("{} failed: {}", hook.name, with_details(&error));
                }
            }
        }
        if has_new_rules && ctx.in_force(Change::OwedWork) {
            ctx.retry_failed_messages();
        }
    }

    /// An instance has slept through an upgrade. It is too late to refuse that.
    pub(crate) fn upgrade_parked(&self, ctx: &mut Ctx<'_>) {
        let entities = |ctx: &Ctx<'_>| Vec::from_iter(ctx.raw.entities().map(|view| view.identity.entity));
        ctx.stamp_region(true);
        for entity in entities(ctx) {
            ctx.run_late_step("following a patch", |ctx| ctx.follow_patch(entity));
        }
        ctx.run_late_step("spawning a map object", |ctx| {
            ctx.spawn_map_objects(None, |_, _, _| {});
            Ok(())
        });
        for entity in entities(ctx) {
            ctx.run_late_step("showing an entity", |ctx| {
                self.drop_retired_wall(ctx, entity);
                ctx.leave_changed_areas(entity);
                ctx.refresh_look(entity)
            });
            ctx.run_late_step("showing goods", |ctx| ctx.catch_up_goods(entity));
        }
        self.app.hooks.upgraded.iter().for_each(|hook| ctx.run_late_step(hook.name, |ctx| (hook.run)(ctx)));
    }

    fn drop_retired_wall(&self, ctx: &mut Ctx<'_>, entity: Entity) {
        if !self.app.has_walls() && ctx.raw.has_component(entity, Wall::CODE) {
            // No rule could ever open it.
            let _ = ctx.raw.set_wall(entity, None);
        }
    }

    pub(super) fn redraw(&self, ctx: &mut Ctx<'_>, before: Option<[Vec2; 2]>) {
        if ctx.raw.tick().0 == 1 {
            // Other regions may have begun under the first map. All must use that one, or objects are lost or doubled.
            if before.is_some() {
                self.create(ctx, before);
            }
            record(ctx).is_redrawn_at_once = true;
        }
        if before.is_none() {
            // A split gave it an area, and the entities come from the region that had that.
            self.record_schema(ctx);
            ctx.record_map_objects();
        }
        ctx.find_heir(before);
        ctx.retry_waiting();
        for (position, hook) in self.app.hooks.redrawn.iter().enumerate() {
            if let Err(error) = ctx.run_or_postpone_redraw_hook(position) {
                ctx.list_failure(hook.name, None, &error);
            }
        }
    }

    pub(super) fn enter_world(&self, ctx: &mut Ctx<'_>, who: Entity, entrance: Entrance) {
        ctx.begin_sign_in(who);
        if entrance != Entrance::First {
            self.add_missed_components(ctx, who);
        }
        self.catch_up(ctx, who);
        let hooks = &self.app.hooks;
        let created = if entrance == Entrance::First { &hooks.character_created[..] } else { &[] };
        if ctx.in_force(Change::OwedWork) {
            ctx.repeat_sign_out(who);
            ctx.renew_tasks(who);
            let created = HookName::all(created).map(|hook| Task::CharacterCreated { hook });
            let entered = HookName::all(&hooks.entered).map(|hook| Task::Entered { hook });
            ctx.start_tasks(Some(who), created.chain(entered));
        } else {
            run_hooks(ctx, created, who);
            run_hooks(ctx, &hooks.entered, who);
        }
        ctx.end_sign_in(who);
    }

    /// An entity comes from a vault or another region, where time and rules may have been different. Returns whether
    /// it is a character that has returned to the main map.
    pub(super) fn catch_up(&self, ctx: &mut Ctx<'_>, entity: Entity) -> bool {
        ctx.restart_fixed_timers(entity);
        ctx.run_logged("showing an entity", None, |ctx| ctx.refresh_look(entity));
        let has_returned = ctx.end_visit(entity);
        if ctx.character_id(entity).is_some() {
            self.add_common_components(ctx, entity);
            ctx.tend_mailbox(entity);
        }
        if let Err(error) = ctx.catch_up_goods(entity) {
            ctx.log_failure("showing goods", &error);
        }
        // In a region for instances, its position may still be one of another map.
        if ctx.take_stamp(entity) && !ctx.raw.is_pooled() {
            ctx.run_logged("following a patch", None, |ctx| ctx.follow_patch(entity));
        }
        ctx.leave_changed_areas(entity);
        has_returned
    }

    /// Gives a character what it would have got if it had been online during a publish.
    fn add_missed_components(&self, ctx: &mut Ctx<'_>, who: Entity) {
        for (code, first) in &self.inherited.first_values {
            let ty = &self.app.components[code].ty;
            if !ctx.has_common(who, *code) {
                ctx.run_logged(ty.name, Some(who), |ctx| {
                    ctx.insert_encoded(who, &[Encoded::new(ty, ty.to_stored(&ty.to_plain(first)?))])
                });
            }
        }
    }

    /// Those of `every_character`. A character at its limit has no room for one that a patch has added.
    fn add_common_components(&self, ctx: &mut Ctx<'_>, who: Entity) {
        for hook in &self.app.hooks.equip {
            if let Err(error) = ctx.timed(hook.name, |ctx| ctx.attempt_as(Some(who), |ctx| (hook.run)(ctx, who))) {
                ctx.log_failure(hook.name, &error);
                if error == Error::Elsewhere {
                    return ctx.start_tasks(Some(who), [Task::Equip]);
                }
                if error.leaves_work_owed() {
                    ctx.owe(Some(who), Task::Equip, hook.name, &error);
                }
            }
        }
    }

    fn equip(&self, ctx: &mut Ctx<'_>, entity: Entity) {
        if ctx.character_id(entity).is_some() {
            self.add_common_components(ctx, entity);
            ctx.send_all_owned(entity);
            ctx.open_mailbox(entity, false);
        }
    }
}
