//! Work that the engine starts once: spawning a map object, and the hooks for a new world, a new character, a
//! sign-in, or an entry to an instance or a further map.
//!
//! A task that finds no steps waits for the next tick, and so do the later ones of its region or character. One that
//! fails is kept, and runs again under other rules. A refusal is an outcome like success. Work that fails elsewhere,
//! such as a timer, leaves a task that repeats it.

use std::mem::discriminant;

use marchland_region_core::{Lane, World};

use crate::data::Stored;
use crate::effort::has_steps;
use crate::hook::{EntityHook, Named};
use crate::work::timers::Pending;
use crate::{Bytes, Change, Ctx, Entity, Error, Message, Result};

/// Names a [`Task::MissingHook`] in logs and in `health`.
pub(crate) const MISSING_HOOK: &str = "a hook that has waited for land";
/// The stored reason is for people, so its start is enough.
const REASON_MAX_BYTES: usize = 256;

#[derive(Message, Clone)]
pub(crate) enum Task {
    MapObject {
        key: u64,
    },
    WorldCreated {
        hook: HookName,
    },
    Options {
        json: String,
    },
    CharacterCreated {
        hook: HookName,
    },
    Entered {
        hook: HookName,
    },
    /// The character has entered the instance or the further map with this serial.
    Visited {
        serial: u64,
        hook: HookName,
    },
    /// Stands for the steps of a patch that have failed in a parked instance. The next patch repeats them by itself.
    Patch,
    /// Fires the entity's timers that have failed.
    Timers,
    /// Gives a character the components that every character has.
    Equip,
    /// Stands for hooks that have failed and [cannot run later](super::moments).
    Missed,
    /// A hook of `on_left` that is repeated at a sign-in, and waits for land there.
    Left {
        hook: HookName,
    },
    /// A hook that a patch has renamed or removed while it waited for land.
    MissingHook {
        /// With its cause, in its stored form.
        hook: Bytes,
    },
}

/// Finds a hook again after a patch has added or reordered others.
///
/// Lambdas have the name of their file, so nothing tells two of them apart. Neighbours with one name therefore count as
/// one hook, and fail together.
#[derive(Message, Clone, PartialEq)]
pub(crate) struct HookName {
    name: String,
    /// How many earlier hooks of its kind have that name.
    earlier: u32,
    /// How many have it in all. If that changes, `earlier` may mean another one.
    namesakes: u32,
}

fn by_name<F: ?Sized>(hooks: &[Named<F>]) -> impl Iterator<Item = &[Named<F>]> {
    hooks.chunk_by(|one, next| one.name == next.name)
}

fn group_names<F: ?Sized>(hooks: &[Named<F>]) -> Vec<&'static str> {
    by_name(hooks).map(|parts| parts[0].name).collect()
}

impl HookName {
    /// The hook in one position of a list.
    pub(crate) fn at(names: &[&str], position: usize) -> Self {
        let name = names[position];
        let count = |among: &[&str]| among.iter().filter(|other| **other == name).count() as u32;
        Self { name: name.to_owned(), earlier: count(&names[..position]), namesakes: count(names) }
    }

    pub(crate) fn position_in(&self, names: &[&str]) -> Option<usize> {
        let namesakes = || (0..names.len()).filter(|at| names[*at] == self.name);
        if namesakes().count() == self.namesakes as usize { namesakes().nth(self.earlier as usize) } else { None }
    }

    pub(crate) fn all<F: ?Sized>(hooks: &[Named<F>]) -> impl Iterator<Item = Self> {
        let names = group_names(hooks);
        (0..names.len()).map(move |position| Self::at(&names, position))
    }

    pub(super) fn find<'a, F: ?Sized>(&self, hooks: &'a [Named<F>]) -> Option<&'a [Named<F>]> {
        by_name(hooks).nth(self.position_in(&group_names(hooks))?)
    }

    /// Guessing which hook has replaced it could give a character two starter kits, or none.
    pub(crate) fn missing(&self) -> Error {
        Error::NoHook(self.name.clone())
    }
}

/// A region's resource, and an entity's component.
#[derive(Message, Clone, Default)]
#[message(name = "MarchlandOwed")]
pub(crate) struct Owed {
    pub(super) waiting: Vec<Task>,
    failed: Vec<Task>,
    /// The [identity](crate::Rules::identity) of the rules that failed.
    failed_under: u64,
    /// The last failure.
    reason: String,
    /// The hooks of `on_left` that have failed.
    pub(super) left: Vec<HookName>,
}

impl Owed {
    pub(super) fn of(world: &World, owner: Option<Entity>) -> Option<&Self> {
        let stored = match owner {
            Some(entity) => world.get::<Stored<Self>>(entity),
            None => world.resource::<Stored<Self>>(),
        };
        stored.map(|stored| &stored.0)
    }

    /// The region's, and then each entity's.
    fn all(world: &World) -> impl Iterator<Item = (Option<Entity>, &Self)> {
        let entities = world.with::<Stored<Self>>().map(|(entity, stored)| (Some(entity), &stored.0));
        Self::of(world, None).map(|own| (None, own)).into_iter().chain(entities)
    }

    fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.failed.is_empty() && self.left.is_empty()
    }

    pub(crate) fn is_waiting(world: &World) -> bool {
        Self::of(world, None).is_some_and(|owed| !owed.waiting.is_empty())
    }

    /// The region's own tasks cannot move to another.
    pub(crate) fn check_merge(world: &World) -> Result<(), String> {
        let can_run = |task: &Task| !matches!(task, Task::Missed);
        match Self::of(world, None) {
            Some(owed) if owed.failed.iter().any(can_run) => {
                Err(format!("has work that waits for a fix: {}", owed.reason))
            }
            Some(owed) if !owed.waiting.is_empty() => Err("is still spawning its map objects".into()),
            _ => Ok(()),
        }
    }

    pub(crate) fn describe_failures(world: &World) -> Option<String> {
        let (_, first) = Self::all(world).find(|(_, owed)| !owed.failed.is_empty())?;
        let pieces = |owner: Option<Entity>, task: &Task| match (task, owner) {
            (Task::Timers, Some(entity)) => Pending::failed_count(world, entity),
            _ => 1,
        };
        let all = Self::all(world).flat_map(|(owner, owed)| owed.failed.iter().map(move |task| pieces(owner, task)));
        Some(match all.sum::<usize>().saturating_sub(1) {
            0 => first.reason.clone(),
            others => format!("{}; {others} more have failed", first.reason),
        })
    }

    fn note_failure(&mut self, name: &str, error: &Error, rules: u64) {
        self.reason = format!("{name} has failed: {error}");
        self.reason.truncate(self.reason.floor_char_boundary(REASON_MAX_BYTES));
        self.failed_under = rules;
    }

    fn retry_failed(&mut self) {
        self.waiting.splice(..0, self.failed.drain(..));
    }
}

impl Ctx<'_> {
    /// Runs tasks of a character or of the region, after those that are waiting.
    pub(crate) fn start_tasks(&mut self, owner: Option<Entity>, tasks: impl IntoIterator<Item = Task>) {
        self.start_checked_tasks(owner, tasks, |_, _, _| {});
    }

    /// The same, but `failed` learns of each of these tasks that fails now.
    pub(crate) fn start_checked_tasks(
        &mut self,
        owner: Option<Entity>,
        tasks: impl IntoIterator<Item = Task>,
        mut failed: impl FnMut(&Self, &Task, Error),
    ) {
        let mut owed = Owed::of(&self.raw, owner).cloned().unwrap_or_default();
        if owed.failed_under != self.rules.identity() {
            owed.retry_failed();
        }
        let earlier = owed.waiting.len();
        owed.waiting.extend(tasks);
        let mut started = 0;
        while let Some(task) = &owed.waiting.get(started).cloned()
            && has_steps(&self.raw, Lane::Tasks)
        {
            let (name, result) = self.in_lane(Lane::Tasks, |ctx| ctx.run_task(owner, task));
            match result {
                Ok(()) => {}
                Err(Error::Congested | Error::Crossing | Error::Elsewhere) => break,
                Err(error) => {
                    if error.leaves_work_owed() {
                        self.rules.log.fault(name, &error, self.now());
                        owed.note_failure(name, &error, self.rules.identity());
                        owed.failed.push(task.clone());
                    } else {
                        self.log_failure(name, &error);
                    }
                    if started >= earlier {
                        failed(self, task, error);
                    }
                }
            }
            started += 1;
        }
        owed.waiting.drain(..started);
        self.store_owed(owner, owed);
    }

    pub(crate) fn has_waiting_tasks(&self, who: Entity) -> bool {
        Owed::of(&self.raw, Some(who)).is_some_and(|owed| !owed.waiting.is_empty())
    }

    /// Runs the hooks for an entry. Those of an earlier one are of no use any more.
    pub(crate) fn start_visit_tasks(&mut self, who: Entity, serial: u64) {
        if let Some(mut owed) = Owed::of(&self.raw, Some(who)).cloned() {
            for tasks in [&mut owed.waiting, &mut owed.failed] {
                tasks.retain(|task| !matches!(task, Task::Visited { .. }));
            }
            self.store_owed(Some(who), owed);
        }
        self.start_tasks(Some(who), HookName::all(self.entry_hooks()).map(|hook| Task::Visited { serial, hook }));
    }

    /// Runs a step of a patch that can no longer be refused, and lists its failure.
    pub(crate) fn run_late_step(&mut self, name: &'static str, work: impl FnOnce(&mut Self) -> Result) {
        let Err(error) = self.attempt_guarded(None, work) else { return };
        self.log_failure(name, &error);
        self.owe(None, Task::Patch, name, &error);
    }

    /// Lists the failure of work that is no task, with the task that repeats it.
    pub(crate) fn owe(&mut self, owner: Option<Entity>, task: Task, name: &str, error: &Error) {
        if !self.in_force(Change::OwedWork) {
            return;
        }
        let rules = self.rules.identity();
        self.change_owed(owner, |owed| {
            if owed.failed_under != rules {
                owed.retry_failed();
            }
            owed.note_failure(name, error, rules);
            // The other tasks each stand for all work of their kind.
            let is_single = matches!(task, Task::MissingHook { .. });
            if is_single || !owed.failed.iter().any(|other| discriminant(other) == discriminant(&task)) {
                owed.failed.push(task);
            }
        });
    }

    pub(super) fn change_owed<T>(&mut self, owner: Option<Entity>, change: impl FnOnce(&mut Owed) -> T) -> T {
        let mut owed = Owed::of(&self.raw, owner).cloned().unwrap_or_default();
        let result = change(&mut owed);
        self.store_owed(owner, owed);
        result
    }

    /// Call it when failed timers may have ended.
    pub(crate) fn review_owed(&mut self, entity: Entity) {
        if let Some(owed) = Owed::of(&self.raw, Some(entity)).cloned() {
            self.store_owed(Some(entity), owed);
        }
    }

    fn store_owed(&mut self, owner: Option<Entity>, mut owed: Owed) {
        if owner.is_some_and(|entity| Pending::failed_count(&self.raw, entity) == 0) {
            owed.failed.retain(|task| !matches!(task, Task::Timers));
        }
        if !owed.waiting.is_empty() {
            self.set_alarm(Some(self.now()));
        }
        match owner {
            _ if owed.is_empty() && Owed::of(&self.raw, owner).is_none() => {}
            Some(who) if owed.is_empty() => _ = self.raw.remove::<Stored<Owed>>(who),
            Some(who) => _ = self.raw.set(who, Stored(owed)),
            None => self.raw.resource_mut(|| Stored(Owed::default())).expect("the framework registers it").0 = owed,
        }
    }

    /// Returns the task's name for the log.
    fn run_task(&mut self, owner: Option<Entity>, task: &Task) -> (&'static str, Result) {
        let (app, who) = (&self.rules.app, owner.unwrap_or_default());
        let mut run =
            |name, work: &dyn Fn(&mut Self) -> Result| (name, self.timed(name, |ctx| ctx.attempt_guarded(owner, work)));
        let for_character = |ctx: &mut Self, part: &EntityHook| (part.run)(ctx, who);
        match task {
            Task::MapObject { key } => run("spawning a map object", &|ctx| ctx.spawn_map_object(*key)),
            Task::Options { json } => run("applying a character's options", &|ctx| match &app.creation {
                Some(creation) => (creation.apply)(ctx, who, json),
                None => Ok(()),
            }),
            Task::WorldCreated { hook } => match hook.find(&app.hooks.world_created) {
                Some(parts) => self.run_hook(owner, parts, |ctx, part| (part.run)(ctx)),
                None => ("on_world_created", Err(hook.missing())),
            },
            Task::CharacterCreated { hook } => match hook.find(&app.hooks.character_created) {
                Some(parts) => self.run_hook(owner, parts, for_character),
                None => ("on_character_created", Err(hook.missing())),
            },
            // The next sign-in runs whatever has replaced it.
            Task::Entered { hook } => match hook.find(&app.hooks.entered) {
                Some(parts) => self.run_hook(owner, parts, for_character),
                None => ("on_entered", Ok(())),
            },
            Task::Left { hook } => match hook.find(&app.hooks.left) {
                Some(parts) => self.run_hook(owner, parts, for_character),
                None => ("on_left", Ok(())),
            },
            Task::Visited { serial, hook } => match hook.find(self.entry_hooks()) {
                Some(parts) if self.is_visiting(who, *serial) => self.run_hook(owner, parts, for_character),
                Some(_) | None => ("on_entered", Ok(())),
            },
            Task::MissingHook { hook } => (MISSING_HOOK, self.retry_missing_hook(owner, hook)),
            Task::Patch | Task::Missed => ("a patch", Ok(())),
            Task::Timers => {
                self.restart_failed_timers(who);
                ("a timer", Ok(()))
            }
            Task::Equip => {
                run("`every_character`", &|ctx| app.hooks.equip.iter().try_for_each(|hook| (hook.run)(ctx, who)))
            }
        }
    }

    /// A refusal undoes only its own part of a [hook](HookName), and a failure all of them.
    pub(super) fn run_hook<F: ?Sized>(
        &mut self,
        owner: Option<Entity>,
        parts: &[Named<F>],
        run: impl Fn(&mut Self, &Named<F>) -> Result,
    ) -> (&'static str, Result) {
        let run_part = |ctx: &mut Self, part| match ctx.attempt_guarded(owner, |ctx| run(ctx, part)) {
            Err(error) if !error.leaves_work_owed() => Ok(()),
            result => result,
        };
        let run_all = |ctx: &mut Self| match parts {
            [only] => ctx.attempt_guarded(owner, |ctx| run(ctx, only)),
            _ => ctx.attempt_as(owner, |ctx| parts.iter().try_for_each(|part| run_part(ctx, part))),
        };
        (parts[0].name, self.timed(parts[0].name, run_all))
    }

    /// Runs in each tick.
    pub(crate) fn resume_tasks(&mut self) {
        let rules = self.rules.identity();
        let is_due = |owed: &Owed| !owed.waiting.is_empty() || !owed.failed.is_empty() && owed.failed_under != rules;
        let owners = Vec::from_iter(Owed::all(&self.raw).filter(|(_, owed)| is_due(owed)).map(|(owner, _)| owner));
        for owner in owners {
            self.start_tasks(owner, []);
        }
    }

    /// A sign-in has its own `on_entered`, and gives the hooks of the character's creation another attempt.
    pub(crate) fn renew_tasks(&mut self, who: Entity) {
        let Some(mut owed) = Owed::of(&self.raw, Some(who)).cloned() else { return };
        owed.retry_failed();
        owed.waiting.retain(|task| !matches!(task, Task::Entered { .. }));
        self.store_owed(Some(who), owed);
    }
}
