//! One run of a script: what it can reach, what it may use, and why it stops.
//!
//! Each run has a machine of its own, which is reset afterwards, so nothing survives from one to the next. A hook that
//! runs within a handler shares that handler's budget, and therefore cannot overflow the stack.

use std::any::Any;
use std::cell::Cell;
use std::fmt;
use std::sync::{Mutex, PoisonError};

use marchland::drill::{Bot, Snapshot};
use marchland::dynamic::Tables;
use marchland::engine::World;
use marchland::wire::DecodeError;
use marchland::{App, Change, Ctx, Entity, Error, Pcg, SavedCharacter, ServiceCtx};
use marchland_gdscript::{self as gd, Budget, Call, ClassId, Fault, Host, Machine, Value, Values};
use rustc_hash::FxHashMap;

use crate::api::{self, Argument, Generation, Setup};
use crate::debug::{Event, Observed};
use crate::game::{Game, Id};
use crate::limits::PRINTED_LINES_MAX;
use crate::live::Live;
use crate::mistake::{Mistake, missing_plugin};
use crate::output::{Output, shown_line};
use crate::pack::RULES_FOLDER;
use crate::stubs::STUBS_FOLDER;
use crate::tests::Trial;

/// Regions store these texts, so they cannot change. Nor can they name a line, which a publish of comments can move.
const FAILED: Error = Error::Script("the script has an error");
const OVER_LIMIT: Error = Error::Script("the script has exceeded a limit");

const NO_RANDOM: &str = "only handlers that can change the world, bots and tests have random numbers; \
    draw them in such a handler, or set a seed first";
const NO_CLOCK: &str = "only the handlers of regions and services, and tests, have a clock; read it in a handler";

thread_local! {
    /// What is left to the handler that has called into Rust on this thread.
    static OUTER_BUDGET: Cell<Option<Budget>> = const { Cell::new(None) };
}

pub(crate) fn outer_budget() -> Option<Budget> {
    OUTER_BUDGET.get()
}

pub(crate) fn charge_outer_budget(steps: u64) {
    OUTER_BUDGET.set(outer_budget().map(|budget| Budget { steps: budget.steps.saturating_sub(steps), ..budget }));
}

/// Runs `work` as if a handler with this budget had caused it, and returns the steps that it has taken.
pub(crate) fn with_outer_budget<T>(budget: Budget, work: impl FnOnce() -> T) -> (T, u64) {
    let _lent = Lent(OUTER_BUDGET.replace(Some(budget)));
    let result = work();
    (result, outer_budget().map_or(0, |left| budget.steps - left.steps))
}

/// Restores the previous budget, also after a panic.
struct Lent(Option<Budget>);

impl Drop for Lent {
    fn drop(&mut self) {
        OUTER_BUDGET.set(self.0);
    }
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    #[error("{}", .0.error)]
    Script(#[from] Box<Fault>),
    /// It reaches the engine as it is, because some errors make a handler run again.
    #[error(transparent)]
    Rules(Error),
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// A wrong use of the API.
    #[error("{0}")]
    Misuse(String),
    #[error("{0}")]
    Setup(Box<Mistake>),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        // No player can cause this, so it is a mistake in the script.
        if let Error::NotRegistered { name, .. } = error {
            return Self::Misuse(missing_plugin(name).unwrap_or_else(|| error.to_string()));
        }
        Self::Rules(error)
    }
}

impl From<Mistake> for Failure {
    fn from(mistake: Mistake) -> Self {
        Self::Setup(mistake.into())
    }
}

impl Failure {
    /// Says which value a wrong use is about.
    pub(crate) fn about(self, subject: &str) -> Self {
        if let Self::Misuse(text) = self { Self::Misuse(format!("{subject}: {text}")) } else { self }
    }
}

pub(crate) type Outcome<T> = Result<T, Failure>;

pub(crate) fn misuse<T>(text: impl Into<String>) -> Outcome<T> {
    Err(Failure::Misuse(text.into()))
}

/// A run that has failed.
pub(crate) struct Stop {
    pub(crate) error: Error,
    cause: Failure,
    /// Without the calls in stubs.
    trace: Vec<Call>,
}

impl Stop {
    /// Whether a script that it has caused has failed.
    pub(crate) fn is_passed_on(&self) -> bool {
        matches!(self.cause, Failure::Rules(Error::Script(_)))
    }

    pub(crate) fn has_trace(&self) -> bool {
        !self.trace.is_empty()
    }

    /// The cause with its stack trace, on one line.
    pub(crate) fn details(&self) -> String {
        let calls = self.trace.iter().map(|Call { path, line, function }| {
            format!("{} ({RULES_FOLDER}/{path}:{line})", if function.is_empty() { "a lambda" } else { function })
        });
        let calls = Vec::from_iter(calls).join(", called by ");
        if calls.is_empty() { self.cause.to_string() } else { format!("{}, in {calls}", self.cause) }
    }
}

impl fmt::Display for Stop {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.details())
    }
}

/// What a run can reach.
pub(crate) enum Scope<'s, 'w> {
    None,
    Setup(&'s mut App, &'s mut Setup),
    Region(&'s mut Ctx<'w>),
    /// A hook that cannot change the region.
    View(&'s Ctx<'w>),
    Service(&'s mut ServiceCtx<'w>),
    Saved(&'s SavedCharacter<'w>),
    Rules(&'s marchland::Rules),
    Bot(&'s mut Bot<'w>),
    Snapshot(&'s Snapshot<'w>),
    Test(&'s mut Trial),
    /// The generator of a layer.
    Chunk(&'s mut Generation<'w>),
    /// A test of what a cell blocks.
    CellTest(&'s Tables),
}

impl<'w> Scope<'_, 'w> {
    /// The class of a handler's first parameter.
    pub(crate) fn class_name(&self) -> Option<&'static str> {
        match self {
            Self::None | Self::Setup(..) | Self::Test(_) | Self::Chunk(_) | Self::CellTest(_) => None,
            Self::Region(_) | Self::View(_) => Some("Ctx"),
            Self::Service(_) => Some("ServiceCtx"),
            Self::Saved(_) => Some("SavedCharacter"),
            Self::Rules(_) => Some("GameData"),
            Self::Bot(_) => Some("Bot"),
            Self::Snapshot(_) => Some("Snapshot"),
        }
    }

    /// Outside regions and services, the latest behaviour applies.
    #[inline]
    pub(crate) fn in_force(&self, change: Change) -> bool {
        if let Self::Service(cx) = self {
            cx.in_force(change)
        } else {
            self.region().is_none_or(|it| it.in_force(change))
        }
    }

    /// A region's log also depends on the scripts that run without its `Ctx`, such as migrations.
    #[inline]
    fn has_corrections(&self) -> bool {
        if let Self::None | Self::Saved(_) = self {
            return World::running_behaviour().is_none_or(|behaviour| Change::GodotResults.is_in(behaviour));
        }
        self.in_force(Change::GodotResults)
    }

    /// The stream of the running handler, bot or generator.
    pub(crate) fn random(&mut self) -> Option<&mut Pcg> {
        match self {
            Self::Region(ctx) => Some(ctx.random()),
            Self::Service(cx) => Some(cx.random()),
            Self::Bot(bot) => Some(bot.random()),
            Self::Chunk(generation) => Some(&mut generation.random),
            Self::None | Self::Setup(..) | Self::View(_) | Self::Saved(_) | Self::Rules(_) => None,
            Self::Snapshot(_) | Self::Test(_) | Self::CellTest(_) => None,
        }
    }

    /// See [`Ctx::take_effort`].
    #[inline]
    pub(crate) fn take_effort(&self) -> Option<usize> {
        if let Self::Service(cx) = self { cx.take_effort() } else { self.region()?.take_effort() }
    }

    #[inline]
    pub(crate) fn region(&self) -> Option<&Ctx<'w>> {
        if let Self::Region(ctx) = self {
            Some(ctx)
        } else if let Self::View(ctx) = self {
            Some(ctx)
        } else {
            None
        }
    }
}

/// What the host keeps for one run.
#[derive(Default)]
pub(crate) struct Session {
    pub(crate) ids: FxHashMap<(Id, u64), Value>,
    pub(crate) live: Live,
    /// The Rust values behind objects such as a `Schedule`, by their objects.
    held: Vec<(Value, Option<Box<dyn Any + Send>>)>,
    /// The fields that objects have in storage, but not in their classes, by the objects' handles.
    pub(crate) unknown: FxHashMap<gd::Handle, Vec<u8>>,
    /// The class whose `migrate` is running.
    pub(crate) migrating: Option<ClassId>,
    /// See [`Env::through_setters`].
    pub(crate) calls_setters: bool,
    /// See [`REPEATED_STEPS_MAX`](crate::limits::REPEATED_STEPS_MAX).
    pub(crate) repeated_steps: u64,
    /// The stream of a test itself, which is the same in each run.
    test_random: Option<Pcg>,
    /// Why the last call of the host has failed.
    pub(crate) failure: Option<Failure>,
    printed: Vec<String>,
    /// For an [observed](crate::debug) run: how many calls of other runs lie below its own.
    pub(crate) outer_calls: Option<usize>,
    /// Whether its debugger knows of the fault that is ending its calls.
    pub(crate) is_failing: bool,
}

pub(crate) struct Worker {
    pub(crate) machine: Machine,
    pub(crate) session: Session,
}

/// Idle machines. They are all alike, so it does not matter which one a handler gets.
pub(crate) struct Pool {
    machine: Machine,
    #[expect(clippy::vec_box, reason = "each handler moves a worker out and back")]
    idle: Mutex<Vec<Box<Worker>>>,
}

impl Pool {
    pub(crate) fn new(machine: Machine) -> Self {
        Self { machine, idle: Mutex::default() }
    }

    pub(crate) fn machine(&self) -> &Machine {
        &self.machine
    }

    pub(crate) fn with<T>(&self, work: impl FnOnce(&mut Worker) -> T) -> T {
        /// A machine that has grown beyond this is dropped, so that one bad handler does not keep its memory.
        const KEPT_MAX_BYTES: usize = 1 << 20;
        let idle = || self.idle.lock().unwrap_or_else(PoisonError::into_inner);
        let taken = idle().pop();
        let mut worker = taken.unwrap_or_else(|| Worker::new(self.machine.clone()).into());
        let result = work(&mut worker);
        // Replacing a machine with many resources must not cost more than the handler's own work.
        if worker.machine.used_bytes() <= KEPT_MAX_BYTES.max(self.machine.frozen_bytes()) {
            worker.reset();
            idle().push(worker);
        }
        result
    }
}

impl Worker {
    pub(crate) fn new(machine: Machine) -> Self {
        Self { machine, session: Session::default() }
    }

    fn reset(&mut self) {
        let Session {
            ids,
            live,
            held,
            unknown,
            migrating,
            calls_setters,
            repeated_steps,
            test_random,
            failure,
            printed,
            outer_calls,
            is_failing,
        } = &mut self.session;
        self.machine.reset(0);
        ids.clear();
        live.clear();
        held.clear();
        unknown.clear();
        *migrating = None;
        printed.clear();
        *calls_setters = false;
        *repeated_steps = 0;
        *test_random = None;
        *failure = None;
        *outer_calls = None;
        *is_failing = false;
    }

    pub(crate) fn enter<T>(
        &mut self,
        game: &Game,
        scope: Scope<'_, '_>,
        budget: Budget,
        work: impl FnOnce(&mut Env<'_, '_, '_>) -> T,
    ) -> T {
        let is_set_up = game.kept_results.covers(&scope);
        if is_set_up {
            self.machine.keep_released_results();
        } else {
            self.machine.set_corrections(scope.has_corrections());
        }
        self.machine.set_budget(budget);
        let observed = Observed::begin(game);
        self.session.outer_calls = observed.as_ref().map(|it| it.outer_calls);
        let host = &mut Bridge { game, scope, session: &mut self.session };
        let result = work(&mut Env { values: Values::new(&game.program, &mut self.machine), host, this: Value::Null });
        if is_set_up {
            game.kept_results.note(&mut self.machine, &game.program, game.own_classes().next());
        }
        result
    }

    pub(crate) fn run<T>(
        &mut self,
        game: &Game,
        scope: Scope<'_, '_>,
        budget: Budget,
        work: impl FnOnce(&mut Env<'_, '_, '_>) -> Outcome<T>,
    ) -> Result<T, Box<Stop>> {
        self.enter(game, scope, budget, |e| {
            let result = work(e);
            e.finish(result)
        })
    }
}

pub(crate) struct Bridge<'s, 'w> {
    pub(crate) game: &'s Game,
    pub(crate) scope: Scope<'s, 'w>,
    pub(crate) session: &'s mut Session,
}

impl Host for Bridge<'_, '_> {
    fn print(&mut self, line: &str) {
        if self.can_print() {
            let line = shown_line(line);
            if self.is_observing() {
                self.tell_debugger(Event::Printed(&line), None);
            }
            self.session.printed.push(line);
        }
    }

    fn wants_fields(&mut self) -> bool {
        self.can_print() && self.game.output.has_room()
    }

    fn is_observing(&self) -> bool {
        self.session.outer_calls.is_some()
    }

    fn observe(&mut self, machine: &Machine, event: gd::Event<'_>) {
        self.follow(machine, event);
    }

    fn created(&mut self, machine: &mut Machine, object: Value) -> Result<(), Box<Fault>> {
        let Some(class) = self.session.migrating.filter(|it| matches!(object, Value::Object(own, _) if own == *it))
        else {
            return Ok(());
        };
        let game = self.game;
        let e = &mut Env { values: Values::new(&game.program, machine), host: self, this: Value::Null };
        let result = game.class(class).map_or(Ok(()), |class| e.set_blanks(&class.layout, object));
        result.map_err(|failure| self.fault(failure))
    }

    fn is_valid(&mut self, machine: &mut Machine, object: Value) -> bool {
        let is_entity = matches!(object, Value::Object(class, _) if self.game.api.id_of(class) == Some(Id::Entity));
        let e = &mut Env { values: Values::new(&self.game.program, machine), host: self, this: Value::Null };
        !is_entity || Entity::take(e, object).is_ok_and(|it| e.host.scope.region().is_none_or(|ctx| ctx.exists(it)))
    }

    fn random(&mut self) -> Result<u32, Box<Fault>> {
        match &mut self.scope {
            Scope::Test(_) => Ok(self.session.test_random.get_or_insert_with(|| Pcg::new(0, 0)).next_u32()),
            other => other.random().map(Pcg::next_u32).ok_or_else(|| gd::Error::Invalid(NO_RANDOM).into()),
        }
    }

    fn unix_time_ms(&mut self) -> Result<i64, Box<Fault>> {
        let now = match &mut self.scope {
            Scope::Service(cx) => cx.now(),
            Scope::Test(trial) => trial.world().now(),
            other => other.region().ok_or(gd::Error::Invalid(NO_CLOCK))?.now(),
        };
        Ok(now.unix_ms() as i64)
    }

    fn call(&mut self, machine: &mut Machine, name: &str, arguments: &[Value]) -> Result<Value, Box<Fault>> {
        let (this, arguments) = arguments.split_first().unwrap_or((&Value::Null, &[]));
        let game = self.game;
        let budget = machine.budget();
        // The handlers that a test causes have full budgets.
        let is_test = matches!(self.scope, Scope::Test(_));
        let _lent = Lent(OUTER_BUDGET.replace((!is_test).then_some(budget)));
        let _waiting = if self.is_observing() { self.wait(machine) } else { None };
        let e = &mut Env { values: Values::new(&game.program, machine), host: self, this: *this };
        let result = match api::find(name) {
            None => misuse(format!("this version of Marchland does not have `{name}`")),
            Some(run) if is_test => e.catching_panics(|e| run(e, arguments)),
            Some(run) => run(e, arguments),
        };
        let result = result.and_then(|value| {
            e.values.spend(outer_budget().map_or(0, |left| budget.steps - left.steps) as usize)?;
            e.charge_call(name)?;
            e.refresh().map(|()| value)
        });
        result.map_err(|failure| self.fault(failure))
    }
}

impl Bridge<'_, '_> {
    fn can_print(&self) -> bool {
        let limit = if let Scope::Test(_) = self.scope { 100 * PRINTED_LINES_MAX } else { PRINTED_LINES_MAX };
        self.session.printed.len() < limit
    }

    fn fault(&mut self, failure: Failure) -> Box<Fault> {
        match failure {
            Failure::Script(fault) => fault,
            other => {
                self.session.failure = Some(other);
                gd::Error::Host.into()
            }
        }
    }
}

/// All that the implementation of a call has.
pub(crate) struct Env<'e, 's, 'w> {
    pub(crate) values: Values<'e>,
    pub(crate) host: &'e mut Bridge<'s, 'w>,
    /// The object on which the script has made the call.
    pub(crate) this: Value,
}

impl Env<'_, '_, '_> {
    pub(crate) fn call(&mut self, callable: Value, arguments: &[Value]) -> Outcome<Value> {
        Ok(self.values.call(self.host, callable, arguments)?)
    }

    /// Ends a run, and writes back the components that it has changed.
    pub(crate) fn finish<T>(&mut self, result: Outcome<T>) -> Result<T, Box<Stop>> {
        let result = result.and_then(|value| self.write_back().and_then(|()| self.check_cell_copies()).map(|()| value));
        let result = result.map_err(|failure| self.stop(failure));
        let lacks_land = matches!(&self.host.scope, Scope::Region(ctx) if ctx.lacks_land(result.is_ok()));
        match result.as_ref().map_err(|stop| &stop.error) {
            // The handler runs again, and prints again.
            _ if lacks_land => self.host.session.printed.clear(),
            Err(Error::NotLoaded | Error::Elsewhere) => {}
            // A call usually runs again across the border. A test shows both runs, because the second may not come.
            Err(Error::Remote(_)) if matches!(self.host.game.output, Output::Log(_)) => {}
            Err(Error::Remote(_)) if !self.host.session.printed.is_empty() => {
                self.host.session.printed.push("(rolled back at a region's border)".into());
                self.print_all();
            }
            _ => self.print_all(),
        }
        result
    }

    pub(crate) fn print_all(&mut self) {
        if !self.host.session.printed.is_empty() {
            self.host.game.output.print(&self.host.scope, std::mem::take(&mut self.host.session.printed));
        }
    }

    /// The host's own failure, if a fault only stands for that.
    pub(crate) fn cause_of(&mut self, fault: Box<Fault>) -> Failure {
        if fault.error == gd::Error::Host
            && let Some(failure) = self.host.session.failure.take()
        {
            return failure;
        }
        Failure::Script(fault)
    }

    /// The error of the rules behind a failure, if a script may continue after it.
    pub(crate) fn take_recoverable(&mut self, failure: Failure) -> Outcome<Error> {
        let cause = match &failure {
            Failure::Script(fault) if fault.error == gd::Error::Host => self.host.session.failure.as_ref(),
            other => Some(other),
        };
        match cause {
            Some(Failure::Rules(Error::Remote(_) | Error::NotLoaded | Error::Script(_))) => Err(failure),
            // A script that went on would give another result near a border.
            Some(Failure::Rules(Error::TooFar { .. } | Error::Unseen | Error::Crossing)) => Err(failure),
            Some(Failure::Rules(Error::Elsewhere)) => Err(failure),
            // It is a mistake in the script, and a loop could otherwise repeat a failing test of a cell for free.
            Some(Failure::Rules(Error::Layer(_))) => Err(failure),
            Some(Failure::Rules(error)) => Ok(error.clone()),
            _ => Err(failure),
        }
    }

    #[cold]
    pub(crate) fn stop(&mut self, failure: Failure) -> Box<Stop> {
        let (cause, mut trace) = match failure {
            Failure::Script(mut fault) => {
                let trace = std::mem::take(&mut fault.trace);
                (self.cause_of(fault), trace)
            }
            other => (other, Vec::new()),
        };
        trace.retain(|call| !call.path.starts_with(STUBS_FOLDER));
        let error = match &cause {
            Failure::Rules(error) => error.clone(),
            Failure::Decode(error) => Error::Malformed(error.to_string()),
            Failure::Script(fault)
                if matches!(fault.error, gd::Error::Steps | gd::Error::Memory | gd::Error::Depth) =>
            {
                OVER_LIMIT
            }
            Failure::Script(_) | Failure::Misuse(_) | Failure::Setup(_) => FAILED,
        };
        Box::new(Stop { error, cause, trace })
    }

    /// For a failure before the game runs. Without a trace, it is shown at the class.
    pub(crate) fn mistake(&mut self, failure: Failure, class: ClassId) -> Mistake {
        let stop = self.stop(failure);
        let info = self.values.program.class(class);
        match (stop.cause, stop.trace.first()) {
            (Failure::Setup(mistake), _) => *mistake,
            (cause, Some(call)) => Mistake::new(&call.path, call.line, cause.to_string()),
            (cause, None) => Mistake::new(info.path, info.line, cause.to_string()),
        }
    }

    /// A value for an error. Unlike `str`, it runs no script.
    pub(crate) fn describe(&self, value: Value) -> String {
        match value {
            Value::Null => "null".into(),
            Value::Int(it) => it.to_string(),
            Value::Class(class) => format!("the class {}", self.values.program.class(class).name),
            Value::Object(class, _) => format!("an object of {}", self.values.program.class(class).name),
            other => format!("a {}", other.kind()),
        }
    }

    pub(crate) fn api_class(&self, name: &str) -> Outcome<ClassId> {
        self.host.game.api.class(name).map_or_else(|| misuse(format!("this pack lacks {name}; build it again")), Ok)
    }

    /// An object such as a `Ctx`, whose methods use the scope.
    pub(crate) fn handle(&mut self, class: &str) -> Outcome<Value> {
        let class = self.api_class(class)?;
        Ok(self.values.allocate(class)?)
    }

    pub(crate) fn id(&mut self, id: Id, number: u64) -> Outcome<Value> {
        if let Some(known) = self.host.session.ids.get(&(id, number)) {
            return Ok(*known);
        }
        let class = self.host.game.api.class_of(id).map_or_else(|| self.api_class(id.class_name()), Ok)?;
        let object = self.values.allocate(class)?;
        self.values.set_field(object, 0, Value::Int(number as i64))?;
        self.host.session.ids.insert((id, number), object);
        Ok(object)
    }

    pub(crate) fn id_number(&mut self, object: Value) -> Outcome<u64> {
        match self.values.field(object, 0)? {
            Value::Int(number) => Ok(number as u64),
            _ => misuse(format!("expected an id, found {}", self.describe(object))),
        }
    }

    /// Makes an object of `class` that stands for a Rust value.
    pub(crate) fn hold<T: Any + Send>(&mut self, class: &str, value: T) -> Outcome<Value> {
        self.values.spend(crate::limits::WORK_STEPS)?;
        let object = self.handle(class)?;
        self.values.set_field(object, 0, Value::Int(self.host.session.held.len() as i64))?;
        self.host.session.held.push((object, Some(Box::new(value))));
        Ok(object)
    }

    fn place_of(&mut self, object: Value) -> Option<&mut Option<Box<dyn Any + Send>>> {
        let Ok(Value::Int(at)) = self.values.field(object, 0) else { return None };
        let (owner, place) = self.host.session.held.get_mut(usize::try_from(at).ok()?)?;
        (*owner == object).then_some(place)
    }

    fn unusable<T>(&self, object: Value, class: &str) -> Outcome<T> {
        match object {
            Value::Object(own, _) if Some(own) == self.host.game.api.class(class) => {
                misuse(format!("this {class} was already used, or was not made in this handler"))
            }
            _ => misuse(format!("expected a {class}, found {}", self.describe(object))),
        }
    }

    pub(crate) fn held<T: Any + Clone>(&mut self, object: Value, class: &str) -> Outcome<T> {
        let found = self.place_of(object).and_then(|place| place.as_ref()?.downcast_ref::<T>().cloned());
        found.map_or_else(|| self.unusable(object, class), Ok)
    }

    /// For a value that can be used once.
    pub(crate) fn take_held<T: Any>(&mut self, object: Value, class: &str) -> Outcome<T> {
        let found = self.place_of(object).and_then(|place| place.take_if(|it| it.is::<T>())?.downcast().ok());
        found.map_or_else(|| self.unusable(object, class), |it| Ok(*it))
    }

    /// Changes the value behind an object in place.
    pub(crate) fn change_held<T: Any + Send>(&mut self, class: &str, change: impl FnOnce(T) -> T) -> Outcome<()> {
        let changed = change(self.take_held(self.this, class)?);
        self.place_of(self.this).into_iter().zip([changed]).for_each(|(place, it)| *place = Some(Box::new(it)));
        Ok(())
    }
}
