//! Periodic systems and hooks that wait for land. Unlike timers and messages, they have no queue of their own.
//!
//! An entity carries its hooks, so they follow it across borders, and run in the order of their causes.

use std::collections::BTreeSet;

use marchland_region_core::{Lane, World};

use crate::data::Stored;
use crate::instances::journey::Journey;
use crate::map::areas::Passing;
use crate::map::saved::SavedObject;
use crate::{Ctx, Entity, Error, MapObject, Message, Result};

/// Of one entity or region. They pile up only while a neighbour is down.
const HOOKS_MAX: usize = 32;

/// An entity's component, and a region's resource.
#[derive(Message, Clone, Default)]
#[message(name = "MarchlandAwaitingLand")]
pub(crate) struct AwaitingLand {
    /// Oldest first.
    hooks: Vec<Hook>,
    /// The numbers of the periodic systems whose turn has come.
    systems: BTreeSet<u32>,
}

/// It runs only if the rules still have a hook with its name in its position.
#[derive(Message, Clone)]
#[message(name = "MarchlandAwaitingHook")]
struct Hook {
    cause: Cause,
    position: u32,
    name: String,
}

#[derive(Message, Clone)]
#[message(name = "MarchlandAwaitingCause")]
enum Cause {
    Area { passing: Passing, object: SavedObject },
    Arrival { journey: Journey },
    Upgrade,
    ObjectChange,
}

impl AwaitingLand {
    fn of(world: &World, owner: Option<Entity>) -> Option<&Self> {
        let stored = match owner {
            Some(entity) => world.get::<Stored<Self>>(entity),
            None => world.resource::<Stored<Self>>(),
        };
        stored.map(|stored| &stored.0)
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

    /// Runs a periodic system if it is due, or if its last turn has lacked land.
    pub(crate) fn run_periodic(
        &mut self,
        (name, number): (&'static str, u32),
        is_due: bool,
        system: impl FnOnce(&mut Self) -> Result,
    ) {
        let was_waiting = AwaitingLand::of(&self.raw, None).is_some_and(|it| it.systems.contains(&number));
        if !is_due && !was_waiting {
            return;
        }
        let result = self.with_separate_handlers(|ctx| ctx.attempt(system));
        match (result == Err(Error::Elsewhere), was_waiting) {
            (true, false) => self.change_postponed(None, |it| _ = it.systems.insert(number)),
            (false, true) => self.change_postponed(None, |it| _ = it.systems.remove(&number)),
            (true, true) | (false, false) => {}
        }
        if let Err(error) = result {
            self.log_failure(name, &error);
        }
    }

    /// Runs a hook of an entity or of the region, or postpones it if it lacks land or an earlier one does. `position`
    /// is its index among the hooks for its cause.
    fn run_or_postpone(
        &mut self,
        owner: Option<Entity>,
        (name, position): (&'static str, usize),
        cause: impl FnOnce() -> Cause,
        run: impl FnOnce(&mut Self) -> Result,
    ) -> Result {
        let earlier = AwaitingLand::of(&self.raw, owner).map_or(0, |postponed| postponed.hooks.len());
        if earlier == 0 || self.raw.is_pooled() {
            match self.with_separate_handlers(run) {
                Err(Error::Elsewhere) => {}
                result => return result,
            }
        }
        Error::check_limit(earlier + 1, HOOKS_MAX, || "the hooks that wait for another region's cells".into())?;
        let hook = Hook { cause: cause(), position: position as u32, name: name.to_owned() };
        self.attempt(|ctx| {
            ctx.change_postponed(owner, |postponed| postponed.hooks.push(hook));
            owner.map_or(Ok(()), |who| ctx.settle_component::<AwaitingLand>(who))
        })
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
        self.run_or_postpone(Some(who), (hook.name, position), cause, |ctx| ctx.run_area_hook(hook, who, object))
    }

    pub(crate) fn run_or_postpone_arrival_hook(&mut self, who: Entity, position: usize, journey: Journey) -> Result {
        let hook = &self.rules.app.hooks.arrived[position];
        let cause = || Cause::Arrival { journey };
        self.run_or_postpone(Some(who), (hook.name, position), cause, |ctx| ctx.run_arrival_hook(hook, who, journey))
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
        let cause = || Cause::ObjectChange;
        self.run_or_postpone(Some(entity), (hook.name, position), cause, |ctx| ctx.attempt_as(Some(entity), run))
    }

    pub(crate) fn run_or_postpone_upgrade_hook(&mut self, position: usize) -> Result {
        let hook = &self.rules.app.hooks.upgraded[position];
        self.run_or_postpone(None, (hook.name, position), || Cause::Upgrade, |ctx| ctx.attempt(|ctx| (hook.run)(ctx)))
    }

    /// Runs in each tick.
    pub(crate) fn resume_hooks(&mut self) {
        let entities = Vec::from_iter(self.raw.with::<Stored<AwaitingLand>>().map(|(who, _)| Some(who)));
        for owner in [None].into_iter().chain(entities) {
            while let Some(hook) = AwaitingLand::of(&self.raw, owner).and_then(|it| it.hooks.first().cloned()) {
                let outcome = self.in_lane(Lane::Tasks, |ctx| ctx.run_postponed(owner, hook));
                match outcome {
                    Some((_, Err(Error::Elsewhere))) => break,
                    Some((name, Err(error))) => self.list_failure(name, owner, &error),
                    Some((_, Ok(()))) | None => {}
                }
                // The hook may have despawned its entity.
                if AwaitingLand::of(&self.raw, owner).is_some() {
                    self.change_postponed(owner, |postponed| _ = postponed.hooks.remove(0));
                }
            }
        }
    }

    /// Returns the hook's name and result. `None` if it is gone, or if its character has left the main map.
    fn run_postponed(&mut self, owner: Option<Entity>, hook: Hook) -> Option<(&'static str, Result)> {
        if self.raw.is_pooled() {
            return None;
        }
        let (app, position) = (&self.rules.app, hook.position as usize);
        match hook.cause {
            Cause::Area { passing, object } => {
                let (_, found) = app.areas.of(passing).get(position).filter(|(_, it)| it.name == hook.name)?;
                // The saved form lacks the outline and long properties.
                let drawn = self.land().areas.by_id.get(&object.id).map(|area| &area.object);
                let drawn = drawn.filter(|drawn| SavedObject::of(drawn, true) == object).cloned();
                let object = drawn.unwrap_or_else(|| object.restore());
                Some((found.name, self.run_area_hook(found, owner?, &object)))
            }
            Cause::Arrival { journey } => {
                let found = app.hooks.arrived.get(position).filter(|it| it.name == hook.name)?;
                Some((found.name, self.run_arrival_hook(found, owner?, journey)))
            }
            Cause::ObjectChange => {
                let found = app.hooks.object_changed.get(position).filter(|it| it.name == hook.name)?;
                let entity = owner?;
                let object = self.object_of(entity)?;
                Some((found.name, self.attempt_guarded(entity, |ctx| (found.run)(ctx, entity, object))))
            }
            Cause::Upgrade => {
                let found = app.hooks.upgraded.get(position).filter(|it| it.name == hook.name)?;
                Some((found.name, self.attempt_guarded(None, |ctx| (found.run)(ctx))))
            }
        }
    }
}
