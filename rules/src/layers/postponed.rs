//! Periodic systems and hooks that wait for land. Unlike timers and messages, they have no queue of their own.
//!
//! An entity carries its hooks, so they follow it across borders, and run in the order of their causes. They concern
//! the main map, so a character waits for them before it leaves that. If their land does not come in time, they run
//! when it has returned.
//!
//! A character whose queue is full stops at the edges of areas, and cannot travel. A hook that the rules no longer have
//! becomes a failed [task](crate::work::tasks).

use std::mem::discriminant;

use marchland_region_core::{Lane, World};

use crate::data::Stored;
use crate::hook::Named;
use crate::instances::journey::Journey;
use crate::map::areas::Passing;
use crate::map::saved::SavedObject;
use crate::stored::{decode, encode};
use crate::work::tasks::{HookName, MISSING_HOOK, Task};
use crate::{App, Ctx, Entity, Error, MapObject, Message, Result};

/// A queue of this length is full, which happens only while a neighbour is down. It still takes the hooks whose causes
/// cannot be held back, as long as they fit into their entity.
const HOOKS_MAX: usize = 32;

/// An entity's component, and a region's resource.
#[derive(Message, Clone, Default)]
#[message(name = "MarchlandAwaitingLand")]
pub(crate) struct AwaitingLand {
    /// Oldest first.
    hooks: Vec<Hook>,
    /// The periodic systems whose turn has come.
    systems: Vec<HookName>,
}

#[derive(Message, Clone)]
#[message(name = "MarchlandAwaitingHook")]
struct Hook {
    cause: Cause,
    /// Among those for its cause.
    name: HookName,
}

#[derive(Message, Clone)]
#[message(name = "MarchlandAwaitingCause")]
enum Cause {
    Area {
        passing: Passing,
        object: SavedObject,
    },
    Arrival {
        journey: Journey,
    },
    Upgrade,
    Redraw,
    ObjectChange,
    /// This and the following ones are steps of the framework that run several hooks. Repeating one does no harm.
    Patch,
    Goods,
}

fn names<F: ?Sized>(hooks: &[Named<F>]) -> Vec<&'static str> {
    hooks.iter().map(|hook| hook.name).collect()
}

impl Cause {
    /// Whether its hook acts on the present state, so that one run can stand for several.
    fn is_repeatable(&self) -> bool {
        match self {
            Self::Area { .. } | Self::Arrival { .. } | Self::Upgrade => false,
            Self::Redraw | Self::ObjectChange | Self::Patch | Self::Goods => true,
        }
    }

    /// Those of its hooks.
    fn names(&self, app: &App) -> Vec<&'static str> {
        match self {
            Self::Area { passing, .. } => app.areas.of(*passing).iter().map(|(_, hook)| hook.name).collect(),
            Self::Arrival { .. } => names(&app.hooks.arrived),
            Self::Upgrade => names(&app.hooks.upgraded),
            Self::Redraw => names(&app.hooks.redrawn),
            Self::ObjectChange => names(&app.hooks.object_changed),
            Self::Patch => vec!["following a patch"],
            Self::Goods => vec!["showing goods"],
        }
    }
}

impl AwaitingLand {
    fn of(world: &World, owner: Option<Entity>) -> Option<&Self> {
        let stored = match owner {
            Some(entity) => world.get::<Stored<Self>>(entity),
            None => world.resource::<Stored<Self>>(),
        };
        stored.map(|stored| &stored.0)
    }

    /// The region's own hooks cannot move to another.
    pub(crate) fn check_merge(world: &World) -> Result<(), String> {
        match Self::of(world, None) {
            Some(own) if !own.hooks.is_empty() => Err("has a hook that waits for another region's land".into()),
            Some(_) | None => Ok(()),
        }
    }

    /// Refuses new rules in which a waiting hook or system could not be found.
    pub(crate) fn check_patch(world: &World, app: &App) -> Result<(), String> {
        let entities = world.with::<Stored<Self>>().map(|(_, stored)| &stored.0);
        for awaiting in Self::of(world, None).into_iter().chain(entities) {
            let hooks = awaiting.hooks.iter().map(|hook| (&hook.name, hook.cause.names(app)));
            let systems = awaiting.systems.iter().map(|name| (name, names(&app.hooks.systems)));
            if let Some((lost, _)) = hooks.chain(systems).find(|(name, names)| name.position_in(names).is_none()) {
                return Err(format!("a hook waits for another region's land, so try again; {}", lost.missing()));
            }
        }
        Ok(())
    }
}

impl Ctx<'_> {
    fn change_postponed(&mut self, owner: Option<Entity>, change: impl FnOnce(&mut AwaitingLand)) {
        let mut postponed = AwaitingLand::of(&self.raw, owner).cloned().unwrap_or_default();
        change(&mut postponed);
        match owner {
            Some(who) if postponed.hooks.is_empty() => _ = self.raw.remove::<Stored<AwaitingLand>>(who),
            Some(who) => _ = self.raw.set(who, Stored(postponed)),
            None => {
                let stored = self.raw.resource_mut(|| Stored(AwaitingLand::default()));
                stored.expect("the framework registers it").0 = postponed;
            }
        }
    }

    fn postponed_hooks(&self, owner: Option<Entity>) -> &[Hook] {
        AwaitingLand::of(&self.raw, owner).map_or(&[], |postponed| &postponed.hooks)
    }

    pub(crate) fn has_postponed_hooks(&self, who: Entity) -> bool {
        !self.postponed_hooks(Some(who)).is_empty()
    }

    /// Whether a character must not cause further hooks for now.
    pub(crate) fn has_full_hook_queue(&self, who: Entity) -> bool {
        !self.raw.is_pooled() && self.postponed_hooks(Some(who)).len() >= HOOKS_MAX
    }

    /// Runs a periodic system if it is due, or if its last turn has lacked land.
    pub(crate) fn run_periodic(
        &mut self,
        (name, position): (&'static str, usize),
        is_due: bool,
        system: impl FnOnce(&mut Self) -> Result,
    ) {
        let systems = &self.rules.app.hooks.systems;
        let own = || HookName::at(&names(systems), position);
        let was_waiting = AwaitingLand::of(&self.raw, None).is_some_and(|it| it.systems.iter().any(|it| *it == own()));
        if !is_due && !was_waiting {
            return;
        }
        let result = self.as_system(|ctx| ctx.attempt(system));
        match (result == Err(Error::Elsewhere), was_waiting) {
            (true, false) => self.change_postponed(None, |it| it.systems.push(own())),
            (false, true) => self.change_postponed(None, |it| it.systems.retain(|other| *other != own())),
            (true, true) | (false, false) => {}
        }
        if let Err(error) = result {
            self.log_failure(name, &error);
        }
    }

    /// `position` is the hook's index among those for its cause.
    fn postpone_hook(&mut self, owner: Option<Entity>, cause: Cause, position: usize) -> Result {
        // A region without an area has no land to work on, and no ticks.
        if owner.is_none() && self.raw.is_spare() {
            return Ok(());
        }
        let name = HookName::at(&cause.names(&self.rules.app), position);
        let waiting = self.postponed_hooks(owner);
        if let Cause::Upgrade = cause {
            // This refuses the patch.
            Error::check_limit(waiting.len() + 1, HOOKS_MAX, || {
                "the hooks that wait for another region's cells".into()
            })?;
        }
        let is_same = |other: &Hook| other.name == name && discriminant(&other.cause) == discriminant(&cause);
        if waiting.len() >= HOOKS_MAX && cause.is_repeatable() && waiting.iter().any(is_same) {
            return Ok(());
        }
        self.queue_hook(owner, Hook { cause, name })
    }

    /// Lets a hook wait again if these rules have it.
    pub(crate) fn retry_missing_hook(&mut self, owner: Option<Entity>, stored: &[u8]) -> Result {
        let hook: Hook = decode(stored)?;
        match hook.name.position_in(&hook.cause.names(&self.rules.app)) {
            Some(_) => self.queue_hook(owner, hook),
            None => Err(hook.name.missing()),
        }
    }

    fn queue_hook(&mut self, owner: Option<Entity>, hook: Hook) -> Result {
        self.attempt(|ctx| {
            ctx.change_postponed(owner, |postponed| postponed.hooks.push(hook));
            owner.map_or(Ok(()), |who| ctx.settle_component::<AwaitingLand>(who))
        })
    }

    /// Runs a step of the framework as a transaction. If it lacks land, it is repeated later. Within a handler, that
    /// fails and runs again instead.
    fn run_or_postpone_step(&mut self, entity: Entity, cause: Cause, step: impl FnOnce(&mut Self) -> Result) -> Result {
        match self.attempt_as(Some(entity), step) {
            Err(Error::Elsewhere) if !self.edits.handler.is_running => self.postpone_hook(Some(entity), cause, 0),
            result => result,
        }
    }

    /// For a conversion to goods, or for showing them.
    pub(crate) fn run_or_postpone_goods(&mut self, entity: Entity, step: impl FnOnce(&mut Self) -> Result) -> Result {
        self.run_or_postpone_step(entity, Cause::Goods, step)
    }

    /// Lets an entity follow its map object.
    pub(crate) fn follow_object_or_postpone(&mut self, entity: Entity) -> Result {
        self.with_separate_handlers(|ctx| ctx.run_or_postpone_step(entity, Cause::Patch, |it| it.follow_object(entity)))
    }

    /// Runs a hook of an entity or of the region, or postpones it if it lacks land or an earlier one does.
    fn run_or_postpone(
        &mut self,
        owner: Option<Entity>,
        position: usize,
        cause: impl FnOnce() -> Cause,
        run: impl FnOnce(&mut Self) -> Result,
    ) -> Result {
        if self.postponed_hooks(owner).is_empty() || self.raw.is_pooled() {
            match self.with_separate_handlers(run) {
                Err(Error::Elsewhere) => {}
                result => return result,
            }
        }
        self.postpone_hook(owner, cause(), position)
    }

    pub(crate) fn run_or_postpone_area_hook(
        &mut self,
        who: Entity,
        passing: Passing,
        position: usize,
        object: &MapObject,
    ) -> Result {
        let (_, hook) = &self.rules.app.areas.of(passing)[position];
        let cause = || Cause::Area { passing, object: SavedObject::of(object, true) };
        self.run_or_postpone(Some(who), position, cause, |ctx| ctx.run_area_hook(hook, who, object))
    }

    pub(crate) fn run_or_postpone_arrival_hook(&mut self, who: Entity, position: usize, journey: Journey) -> Result {
        let hook = &self.rules.app.hooks.arrived[position];
        let cause = || Cause::Arrival { journey };
        self.run_or_postpone(Some(who), position, cause, |ctx| ctx.run_arrival_hook(hook, who, journey))
    }

    /// The object may have moved to another region, where its entity must occupy other cells.
    pub(crate) fn run_or_postpone_object_hook(
        &mut self,
        entity: Entity,
        position: usize,
        object: &MapObject,
    ) -> Result {
        let hook = &self.rules.app.hooks.object_changed[position];
        let run = |ctx: &mut Self| (hook.run)(ctx, entity, object);
        // A transaction of its own would check the limits of size at another moment than earlier releases did.
        if self.rules.app.layers.is_empty() {
            return run(self);
        }
        self.run_or_postpone(Some(entity), position, || Cause::ObjectChange, |ctx| ctx.attempt_as(Some(entity), run))
    }

    pub(crate) fn run_or_postpone_upgrade_hook(&mut self, position: usize) -> Result {
        let hook = &self.rules.app.hooks.upgraded[position];
        self.run_or_postpone(None, position, || Cause::Upgrade, |ctx| ctx.attempt(|ctx| (hook.run)(ctx)))
    }

    /// The land of a new area is usually still on its way.
    pub(crate) fn run_or_postpone_redraw_hook(&mut self, position: usize) -> Result {
        let hook = &self.rules.app.hooks.redrawn[position];
        let run = |ctx: &mut Self| ctx.timed(hook.name, |ctx| ctx.attempt_as(None, |ctx| (hook.run)(ctx)));
        self.run_or_postpone(None, position, || Cause::Redraw, run)
    }

    /// Runs in each tick.
    pub(crate) fn resume_hooks(&mut self) {
        let entities = Vec::from_iter(self.raw.with::<Stored<AwaitingLand>>().map(|(who, _)| who));
        self.resume_hooks_of(None);
        entities.into_iter().for_each(|entity| self.resume_hooks_of(Some(entity)));
        if self.raw.grid().is_some() {
            self.occupy_awaited_cells();
        }
    }

    pub(crate) fn resume_hooks_of(&mut self, owner: Option<Entity>) {
        if self.raw.is_pooled() {
            return;
        }
        while let Some(hook) = self.postponed_hooks(owner).first().cloned() {
            let names = hook.cause.names(&self.rules.app);
            if let Some(at) = hook.name.position_in(&names) {
                match self.in_lane(Lane::Tasks, |ctx| ctx.run_postponed(owner, hook.cause, at)) {
                    Err(Error::Congested | Error::Elsewhere) => return,
                    Err(error) => self.list_failure(names[at], owner, &error),
                    Ok(()) => {}
                }
            } else {
                // Its entity was offline or between regions during the patch.
                let error = hook.name.missing();
                self.log_failure(MISSING_HOOK, &error);
                self.owe(owner, Task::MissingHook { hook: encode(&hook).into() }, MISSING_HOOK, &error);
            }
            // The hook may have despawned its entity.
            if AwaitingLand::of(&self.raw, owner).is_some() {
                self.change_postponed(owner, |postponed| _ = postponed.hooks.remove(0));
            }
        }
    }

    fn run_postponed(&mut self, owner: Option<Entity>, cause: Cause, position: usize) -> Result {
        let app = &self.rules.app;
        let entity = owner.unwrap_or_default();
        match cause {
            Cause::Area { passing, object } => {
                // The saved form lacks the outline and long properties.
                let drawn = self.land().areas.by_id.get(&object.id).map(|area| &area.object);
                let drawn = drawn.filter(|drawn| SavedObject::of(drawn, true) == object).cloned();
                let (_, hook) = &app.areas.of(passing)[position];
                self.run_area_hook(hook, entity, &drawn.unwrap_or_else(|| object.restore()))
            }
            Cause::Arrival { journey } => self.run_arrival_hook(&app.hooks.arrived[position], entity, journey),
            Cause::Upgrade => self.attempt_guarded(None, |ctx| (app.hooks.upgraded[position].run)(ctx)),
            Cause::Redraw => self.attempt_guarded(None, |ctx| (app.hooks.redrawn[position].run)(ctx)),
            Cause::ObjectChange => {
                let Some(object) = self.object_of(entity) else { return Ok(()) };
                self.attempt_guarded(entity, |ctx| (app.hooks.object_changed[position].run)(ctx, entity, object))
            }
            Cause::Patch => self.attempt_guarded(entity, |ctx| ctx.follow_object(entity)),
            Cause::Goods => self.attempt_guarded(entity, |ctx| {
                app.goods.conversions.iter().try_for_each(|hook| (hook.run)(ctx, entity))?;
                ctx.show_goods(entity)
            }),
        }
    }
}
