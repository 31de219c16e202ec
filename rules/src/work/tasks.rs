//! Work that the engine starts once: spawning a map object, and the hooks for a new world, a new character, a
//! sign-in, or an entry to an instance or a further map.
//!
//! A task that finds no steps waits for the next tick, and so do the later ones of its region or character. One that
//! fails is kept, and runs again under other rules. A refusal is an outcome like success.

use marchland_region_core::{Lane, World};

use super::has_steps;
use crate::app::Named;
use crate::data::Stored;
use crate::{Change, Ctx, Entity, Error, Message, Result};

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
}

/// Finds a hook again after a patch has added or reordered others.
#[derive(Message, Clone)]
pub(crate) struct HookName {
    name: String,
    /// How many earlier hooks of its kind have that name. Lambdas have the name of their file.
    namesakes: u32,
}

impl HookName {
    pub(crate) fn all<F: ?Sized>(hooks: &[Named<F>]) -> impl Iterator<Item = Self> {
        hooks.iter().enumerate().map(|(at, hook)| Self {
            name: hook.name.to_owned(),
            namesakes: hooks[..at].iter().filter(|earlier| earlier.name == hook.name).count() as u32,
        })
    }

    fn find<'a, F: ?Sized>(&self, hooks: &'a [Named<F>]) -> Option<&'a Named<F>> {
        hooks.iter().filter(|hook| hook.name == self.name).nth(self.namesakes as usize)
    }

    /// Guessing which hook has replaced it could give a character two starter kits, or none.
    fn missing(&self) -> Error {
        Error::NoHook(self.name.clone())
    }
}

/// A region's resource, and a character's component.
#[derive(Message, Clone, Default)]
#[message(name = "MarchlandOwed")]
pub(crate) struct Owed {
    waiting: Vec<Task>,
    failed: Vec<Task>,
    /// The [identity](crate::Rules::identity) of the rules that failed.
    failed_under: u64,
    /// The last failure.
    reason: String,
}

impl Owed {
    fn of(world: &World, owner: Option<Entity>) -> Option<&Self> {
        let stored = match owner {
            Some(character) => world.get::<Stored<Self>>(character),
            None => world.resource::<Stored<Self>>(),
        };
        stored.map(|stored| &stored.0)
    }

    /// The region's, and then each character's.
    fn all(world: &World) -> impl Iterator<Item = (Option<Entity>, &Self)> {
        let characters = world.with::<Stored<Self>>().map(|(who, stored)| (Some(who), &stored.0));
        Self::of(world, None).map(|own| (None, own)).into_iter().chain(characters)
    }

    fn is_empty(&self) -> bool {
        self.waiting.is_empty() && self.failed.is_empty()
    }

    pub(crate) fn is_waiting(world: &World) -> bool {
        Self::of(world, None).is_some_and(|owed| !owed.waiting.is_empty())
    }

    /// The region's own tasks cannot move to another.
    pub(crate) fn check_merge(world: &World) -> Result<(), String> {
        match Self::of(world, None) {
            Some(owed) if !owed.failed.is_empty() => Err(format!("has work that waits for a fix: {}", owed.reason)),
            Some(owed) if !owed.waiting.is_empty() => Err("is still spawning its map objects".into()),
            _ => Ok(()),
        }
    }

    pub(crate) fn describe_failures(world: &World) -> Option<String> {
        let mut failed = Self::all(world).map(|(_, owed)| owed).filter(|owed| !owed.failed.is_empty());
        let first = failed.next()?;
        Some(match first.failed.len() - 1 + failed.map(|owed| owed.failed.len()).sum::<usize>() {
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
                Err(Error::Congested | Error::Crossing) => break,
                Err(error) => {
                    self.log_failure(name, &error);
                    if !error.is_refusal() {
                        owed.note_failure(name, &error, self.rules.identity());
                        owed.failed.push(task.clone());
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
        if !self.in_force(Change::OwedWork) {
            return;
        }
        let (mut owed, rules) = (Owed::of(&self.raw, None).cloned().unwrap_or_default(), self.rules.identity());
        if owed.failed_under != rules {
            owed.retry_failed();
        }
        owed.note_failure(name, &error, rules);
        if !owed.failed.iter().any(|task| matches!(task, Task::Patch)) {
            owed.failed.push(Task::Patch);
        }
        self.store_owed(None, owed);
    }

    fn store_owed(&mut self, owner: Option<Entity>, owed: Owed) {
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
        match task {
            Task::MapObject { key } => run("spawning a map object", &|ctx| ctx.spawn_map_object(*key)),
            Task::Options { json } => run("applying a character's options", &|ctx| match &app.creation {
                Some(creation) => (creation.apply)(ctx, who, json),
                None => Ok(()),
            }),
            Task::WorldCreated { hook } => match hook.find(&app.hooks.world_created) {
                Some(hook) => run(hook.name, &|ctx| (hook.run)(ctx)),
                None => ("on_world_created", Err(hook.missing())),
            },
            Task::CharacterCreated { hook } => match hook.find(&app.hooks.character_created) {
                Some(hook) => run(hook.name, &|ctx| (hook.run)(ctx, who)),
                None => ("on_character_created", Err(hook.missing())),
            },
            // The next sign-in runs whatever has replaced it.
            Task::Entered { hook } => match hook.find(&app.hooks.entered) {
                Some(hook) => run(hook.name, &|ctx| (hook.run)(ctx, who)),
                None => ("on_entered", Ok(())),
            },
            Task::Visited { serial, hook } => match hook.find(self.entry_hooks()) {
                Some(hook) if self.is_visiting(who, *serial) => {
                    (hook.name, self.timed(hook.name, |ctx| ctx.attempt_guarded(who, |ctx| (hook.run)(ctx, who))))
                }
                Some(_) | None => ("on_entered", Ok(())),
            },
            Task::Patch => ("a patch", Ok(())),
        }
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
