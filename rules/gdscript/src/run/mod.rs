//! The evaluator. Its results and its counts of steps depend only on the program, the arguments and the host.
//!
//! Matches over values often end with `_`. A new kind of value is then refused, as Godot refuses most combinations.

mod access;
mod calls;
mod compare;
mod compound;
mod convert;
mod eval;
mod fault;
mod heap;
mod link;
mod observe;
mod operators;
mod overloads;
mod preview;
mod routine;
mod show;
mod sites;
mod states;
mod statics;
mod value;
mod values;

use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) use self::access::{axis_at, axis_named, position};
pub(crate) use self::compare::{Likeness, deeper};
pub(crate) use self::convert::{make_vector, to_i32, to_int};
pub use self::fault::{Call, Error, Fault};
pub(crate) use self::fault::{Outcome, check_arity, ensure, mismatch};
pub(crate) use self::heap::{Callable, Heap, VALUE_BYTES};
pub(crate) use self::link::{Code, link};
pub use self::observe::{Event, Location, Place};
pub(crate) use self::operators::of_components;
pub(crate) use self::overloads::{Overload, Overloads};
pub(crate) use self::routine::Routine;
pub(crate) use self::show::quoted;
pub(crate) use self::states::State;
pub use self::value::{Handle, Value};
pub use self::values::{Values, WATCHER_ALL};
use crate::limits::{DEPTH_MAX, MEMORY_MAX_BYTES, RESOURCES_MEMORY_MAX_BYTES, RESOURCES_STEPS_MAX, STEPS_MAX};
use crate::resource::Resources;
use crate::tree::{ClassId, NodeId};
use crate::{Program, Project};

/// All that a script can reach outside its own values.
pub trait Host {
    /// A line from `print`, `push_warning` or the like.
    fn print(&mut self, line: &str);

    /// Whether the next printed line should have the fields of its objects. They cost no steps, so a host that would
    /// drop the line must say no.
    fn wants_fields(&mut self) -> bool {
        true
    }

    /// Whether the calls that it makes through [`Values`] report to [`Host::observe`].
    fn is_observing(&self) -> bool {
        false
    }

    /// A script has begun or ended a call, or has reached a statement.
    fn observe(&mut self, _machine: &Machine, _event: Event<'_>) {}

    /// An object has got its initial values, and its `_init` has yet to run.
    fn created(&mut self, _machine: &mut Machine, _object: Value) -> Result<(), Box<Fault>> {
        Ok(())
    }

    /// Answers `is_instance_valid` for an object.
    fn is_valid(&mut self, _machine: &mut Machine, _object: Value) -> bool {
        true
    }

    /// The next number of the stream behind `randi()` and its relatives.
    fn random(&mut self) -> Outcome<u32> {
        Err(Error::Invalid("there are no random numbers here; draw them in a handler, or set a seed first").into())
    }

    /// The clock of `Time`, in milliseconds since 1970.
    fn unix_time_ms(&mut self) -> Outcome<i64> {
        Err(Error::Invalid("there is no clock here; read it in a handler").into())
    }

    /// Runs a function of a [host file](crate::Source::of_host), such as `Clock.now`. The first argument is `self`.
    /// To read or make values, or to call back, use `machine.run(self)`.
    fn call(&mut self, _machine: &mut Machine, _name: &str, _arguments: &[Value]) -> Outcome {
        Err(Error::Host.into())
    }
}

/// A host that only collects the output.
#[derive(Debug, Default)]
pub struct Printed(pub String);

impl Host for Printed {
    fn print(&mut self, line: &str) {
        self.0.extend([line, "\n"]);
    }
}

/// What a machine may still use. A host that runs one machine within a call of another passes it on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Budget {
    /// See [`STEPS_MAX`].
    pub steps: u64,
    /// Up to [`DEPTH_MAX`].
    pub depth: u32,
    /// See [`MEMORY_MAX_BYTES`].
    pub memory_bytes: usize,
}

impl Budget {
    /// The limits.
    pub const FULL: Self = Self { steps: STEPS_MAX, depth: DEPTH_MAX, memory_bytes: MEMORY_MAX_BYTES };
    /// For all resource files of a project together.
    pub const OF_RESOURCES: Self =
        Self { steps: RESOURCES_STEPS_MAX, depth: DEPTH_MAX, memory_bytes: RESOURCES_MEMORY_MAX_BYTES };
}

/// The memory and the budget with which a program runs. After a [reset](Machine::reset), it behaves like a new one.
#[derive(Clone, Default)]
pub struct Machine {
    program: Arc<Program>,
    pub(crate) heap: Heap,
    pub(crate) constants: Vec<Value>,
    pub(crate) resources: Arc<Resources>,
    /// Of each class that has started.
    statics: BTreeMap<ClassId, Vec<Value>>,
    is_starting: bool,
    /// See [`Machine::set_corrections`].
    lacks_corrections: bool,
    /// See [`Machine::keep_released_results`].
    keeps_released_results: bool,
    /// See [`Machine::take_kept_result`].
    kept_result: Option<(String, u32)>,
    stack: Vec<Value>,
    steps_left: u64,
    depth: u32,
}

/// The values that a [`Machine`] has made since it was frozen, and its place in a call.
#[derive(Clone)]
pub struct Progress {
    heap: Heap,
    stack: Vec<Value>,
    steps_left: u64,
    depth: u32,
}

impl Machine {
    /// Evaluates the program's constants and static variables.
    pub fn new(program: Arc<Program>) -> Outcome<Self> {
        Self::with_project(program, Arc::default())
    }

    /// Like [`Machine::new`], and also loads the project's resources.
    pub fn with_project(program: Arc<Program>, project: Arc<Project>) -> Outcome<Self> {
        let resources = Resources::of(project).into();
        let mut machine = Self { program: program.clone(), resources, steps_left: STEPS_MAX, ..Self::default() };
        machine.set_corrections(true);
        for constant in &program.tree.constants {
            let value = machine.run(&mut Printed::default()).constant(*constant)?;
            machine.constants.push(value);
        }
        machine.steps_left = STEPS_MAX;
        let silent = &mut Printed::default();
        let evaluator = &mut Evaluator::new(&program, &mut machine, silent);
        evaluator.open_resources();
        evaluator.start_classes()?;
        evaluator.finish_resources()?;
        machine.freeze();
        machine.reset(STEPS_MAX);
        Ok(machine)
    }

    /// Release 0.2.0 differed from Godot in some rare cases, such as the class that a call of a static function uses.
    /// A host turns the corrections off to replay what that release ran. A program that it compiled never has them.
    pub fn set_corrections(&mut self, are_on: bool) {
        self.lacks_corrections = !are_on || self.program.has_first_format;
        self.keeps_released_results = false;
    }

    /// Until the next [`Machine::set_corrections`], the program gives the results of release 0.2.0, unless that failed.
    /// It is for code that must do the same for that release's worlds and for new ones.
    pub fn keep_released_results(&mut self) {
        self.set_corrections(true);
        self.keeps_released_results = true;
    }

    /// The path and the line at which [`Machine::keep_released_results`] has first left out a correction. The path is
    /// empty if that concerned a key or a callable, because values have no lines.
    pub fn take_kept_result(&mut self) -> Option<(String, u32)> {
        self.kept_result.take()
    }

    /// Makes all current values read-only, and keeps them through resets. A host can then store callables.
    pub fn freeze(&mut self) {
        self.heap.freeze();
    }

    /// Drops all values that are not frozen, and starts a new budget. It must not be called from [`Host::call`].
    pub fn reset(&mut self, steps: u64) {
        self.heap.reset();
        self.stack.clear();
        self.steps_left = steps;
        self.depth = 0;
    }

    /// Unlike a clone, it takes no time for the frozen values.
    #[must_use]
    pub fn progress(&self) -> Progress {
        let Self { heap, stack, steps_left, depth, .. } = self;
        Progress { heap: heap.unfrozen(), stack: stack.clone(), steps_left: *steps_left, depth: *depth }
    }

    /// Replaces its own progress with that of another copy of the same frozen machine.
    ///
    /// # Panics
    /// If that one has other frozen values.
    pub fn resume(&mut self, progress: Progress) {
        self.heap.resume(progress.heap);
        self.stack = progress.stack;
        self.steps_left = progress.steps_left;
        self.depth = progress.depth;
    }

    /// What is left, also during a call.
    #[must_use]
    pub fn budget(&self) -> Budget {
        Budget {
            steps: self.steps_left,
            depth: DEPTH_MAX - self.depth,
            memory_bytes: (MEMORY_MAX_BYTES + self.heap.extra_bytes).saturating_sub(self.heap.used_bytes),
        }
    }

    /// The nominal size of the values that were created since the last reset.
    #[must_use]
    pub fn used_bytes(&self) -> usize {
        self.heap.used_bytes
    }

    /// Changes what is left. During a call, the depth must stay the same.
    pub fn set_budget(&mut self, budget: Budget) {
        self.steps_left = budget.steps;
        self.depth = DEPTH_MAX.saturating_sub(budget.depth);
        self.heap.used_bytes = MEMORY_MAX_BYTES.saturating_sub(budget.memory_bytes);
        self.heap.extra_bytes = budget.memory_bytes.saturating_sub(MEMORY_MAX_BYTES);
    }

    /// Of the budget that the last reset gave.
    #[must_use]
    pub fn steps_left(&self) -> u64 {
        self.steps_left
    }

    /// Connects it to a host.
    pub fn run<'a>(&'a mut self, host: &'a mut dyn Host) -> Run<'a> {
        Run { program: self.program.clone(), machine: self, host }
    }
}

/// A machine with its host.
pub struct Run<'a> {
    program: Arc<Program>,
    machine: &'a mut Machine,
    host: &'a mut dyn Host,
}

impl Run<'_> {
    fn evaluator(&mut self) -> Evaluator<'_> {
        Evaluator::new(&self.program, self.machine, self.host)
    }

    fn constant(&mut self, node: NodeId) -> Outcome {
        self.evaluator().constant(node)
    }

    /// Like `receiver.name(arguments)`. A class has the method `new`, and a callable has `call`.
    pub fn call_named(&mut self, receiver: Value, name: &str, arguments: &[Value]) -> Outcome {
        self.evaluator().call_named(receiver, name, arguments)
    }

    /// Makes a `String`.
    pub fn string(&mut self, text: &str) -> Outcome {
        self.evaluator().string(text)
    }

    /// What `str` gives.
    pub fn show(&mut self, value: Value) -> Outcome<String> {
        self.evaluator().show(value)
    }
}

pub(crate) struct Evaluator<'a> {
    pub(crate) program: &'a Program,
    pub(crate) machine: &'a mut Machine,
    pub(crate) host: &'a mut dyn Host,
    /// That of the program, which each node would otherwise reach through one more pointer.
    code: &'a [Code],
    /// Where the current call's slots start on the stack.
    frame: usize,
    flow: eval::Flow,
}

impl<'a> Evaluator<'a> {
    #[inline]
    pub(crate) fn new(program: &'a Program, machine: &'a mut Machine, host: &'a mut dyn Host) -> Self {
        Self { program, machine, host, code: &program.code, frame: 0, flow: eval::Flow::Next }
    }

    pub(crate) fn constant(&mut self, node: NodeId) -> Outcome {
        self.machine.stack.resize(1, Value::Null);
        self.eval(&link::Operand::of(&self.program.tree, node))
    }

    /// See [`Machine::set_corrections`].
    #[inline]
    pub(crate) fn is_corrected(&self) -> bool {
        !self.machine.lacks_corrections
    }

    /// For a [`Node::Corrected`](crate::tree::Node::Corrected) whose forms can give different results now.
    #[inline]
    fn takes_correction(&mut self, node: NodeId) -> bool {
        let tree = &self.program.tree;
        if self.machine.keeps_released_results
            && let Some(path) = tree.ambiguous.get(&node)
        {
            self.note_kept_result(path, tree.lines[node.at()]);
            return false;
        }
        self.is_corrected()
    }

    /// Whether a correction applies that can change the meaning of a key or of a callable.
    #[inline]
    pub(crate) fn corrects_values(&self) -> bool {
        self.is_corrected() && !self.machine.keeps_released_results
    }

    /// For a value whose meaning such a correction can change.
    pub(crate) fn note_kept_value(&mut self) {
        if self.is_corrected() && self.machine.keeps_released_results {
            self.note_kept_result("", 0);
        }
    }

    #[cold]
    fn note_kept_result(&mut self, path: &str, line: u32) {
        self.machine.kept_result.get_or_insert_with(|| (path.to_owned(), line));
    }

    #[inline]
    pub(crate) fn spend(&mut self, steps: usize) -> Outcome<()> {
        let Some(left) = self.machine.steps_left.checked_sub(steps as u64) else { return Err(self.run_out()) };
        self.machine.steps_left = left;
        Ok(())
    }

    #[cold]
    #[inline(never)]
    fn run_out(&mut self) -> Box<Fault> {
        self.machine.steps_left = 0;
        Error::Steps.into()
    }
}
