//! Lets a debugger follow the scripts of a thread. Without one, `breakpoint` prints the stack in tests and in `dev`.
//!
//! Each run decides at its start whether it is observed. Any other run has no hooks. A debugger looks only at copies of
//! machines, so it changes no result and no count of steps.

mod expression;
mod inspector;

use std::cell::RefCell;
use std::ops::Range;
use std::rc::Rc;
use std::sync::{Arc, Weak};

use marchland::Error;
use marchland::dynamic::ask_for_last_run;
pub use marchland_gdscript::Location;
use marchland_gdscript::{self as gd, Fault, Host, Machine, Place, Program, Progress};

pub use self::inspector::{Frame, Inspector, Reference, Variable};
use crate::game::Game;
use crate::output::Output;
use crate::run::{Bridge, Failure, Scope};

/// A test that has made more is not copied before each call of the API, so its variables are hidden meanwhile.
const TEST_COPY_MAX_BYTES: usize = 1 << 20;
/// The same for a handler, which can make thousands of calls in each tick.
const HANDLER_COPY_MAX_BYTES: usize = 128 << 10;

/// Follows scripts. They wait while it handles an event.
pub trait Debugger {
    /// `stack` includes the scripts that have caused the running one, such as a test.
    fn observe(&mut self, event: Event<'_>, stack: &Stack<'_>);
}

/// What a script does.
#[derive(Clone, Copy, Debug)]
pub enum Event<'a> {
    /// It is about to run a line. Its path is as in `res://`.
    Line(Location<'a>),
    /// The innermost call is about to end.
    Return,
    /// It fails, and still has all its calls.
    Error(&'a str),
    /// The same for a refusal, and for an error within `ctx.attempt`.
    Refusal(&'a str),
    /// It has printed a line.
    Printed(&'a str),
}

#[derive(Clone)]
struct Call {
    program: Arc<Program>,
    place: Place,
}

/// A run that is within a call of the API, which can cause other runs: a test's handlers, or a handler's hooks.
struct Waiting {
    game: Weak<Game>,
    /// `None` if it is too large.
    progress: Option<Progress>,
    /// The indexes of its own calls.
    calls: Range<usize>,
}

// The engine lies between a test and a handler, and between a handler and a hook. It knows of no debugger.
thread_local! {
    static DEBUGGER: RefCell<Option<Rc<RefCell<dyn Debugger>>>> = const { RefCell::new(None) };
    /// Of all observed runs, outermost first.
    static CALLS: RefCell<Vec<Call>> = const { RefCell::new(Vec::new()) };
    /// Outermost first. A run that is called back, as by `ctx.attempt`, can have several.
    static WAITING: RefCell<Vec<Waiting>> = const { RefCell::new(Vec::new()) };
}

/// Lets `debugger` follow all scripts that `work` runs on this thread.
pub fn attach<T>(debugger: Rc<RefCell<dyn Debugger>>, work: impl FnOnce() -> T) -> T {
    struct Attached;

    impl Drop for Attached {
        fn drop(&mut self) {
            DEBUGGER.set(None);
        }
    }

    DEBUGGER.set(Some(debugger));
    let _attached = Attached;
    work()
}

/// An observed run. Dropping it removes the calls that a panic has left behind.
pub(crate) struct Observed {
    pub(crate) outer_calls: usize,
}

impl Observed {
    #[inline]
    pub(crate) fn begin(game: &Game) -> Option<Self> {
        let prints_stack = game.program.has_breakpoints() && game.output.shows_breakpoints();
        // A stop cannot be taken back, as a printed line can.
        let is_wanted = if DEBUGGER.with_borrow(Option::is_some) { ask_for_last_run() } else { prints_stack };
        (is_wanted && !marchland::testing::is_second_replica()).then(|| Self { outer_calls: depth() })
    }
}

impl Drop for Observed {
    fn drop(&mut self) {
        CALLS.with_borrow_mut(|calls| calls.truncate(self.outer_calls));
    }
}

fn depth() -> usize {
    CALLS.with_borrow(Vec::len)
}

/// Dropping it ends the innermost [`Waiting`].
pub(crate) struct Wait;

impl Drop for Wait {
    fn drop(&mut self) {
        WAITING.with_borrow_mut(Vec::pop);
    }
}

/// The running calls.
pub struct Stack<'a> {
    game: &'a Game,
    entities: &'a dyn inspector::Entities,
    /// `None` while a line is printed.
    machine: Option<&'a Machine>,
    /// How many of the outermost calls belong to other machines.
    outer_calls: usize,
}

impl<'a> Stack<'a> {
    /// The number of calls.
    #[must_use]
    pub fn depth(&self) -> usize {
        depth()
    }

    /// Copies the calls and their values. There are none for [`Event::Printed`].
    #[must_use]
    pub fn inspect(&self) -> Inspector<'a> {
        Inspector::new(self, 0)
    }

    /// The same for only the innermost call, which is quicker.
    #[must_use]
    pub fn inspect_innermost(&self) -> Inspector<'a> {
        Inspector::new(self, self.depth().saturating_sub(1))
    }
}

impl Bridge<'_, '_> {
    fn stack<'a>(&'a self, machine: Option<&'a Machine>) -> Stack<'a> {
        Stack { game: self.game, entities: self, machine, outer_calls: self.session.outer_calls.unwrap_or_default() }
    }

    /// Keeps the variables of an observed run visible while the engine has borrowed its machine. A live world does not
    /// pay for that.
    pub(crate) fn wait(&self, machine: &Machine) -> Option<Wait> {
        let max_bytes = match self.scope {
            Scope::Test(_) => TEST_COPY_MAX_BYTES,
            Scope::Region(_) | Scope::View(_) | Scope::Service(_) => HANDLER_COPY_MAX_BYTES,
            // These cause no hooks, or have a machine with other frozen values.
            Scope::None | Scope::Setup(..) | Scope::Saved(_) | Scope::Rules(_) | Scope::Bot(_) => return None,
            Scope::Snapshot(_) | Scope::Chunk(_) | Scope::CellTest(_) => return None,
        };
        if !matches!(self.game.output, Output::Test(_)) && DEBUGGER.with_borrow(Option::is_none) {
            return None;
        }
        let calls = self.session.outer_calls?..depth();
        let progress = (machine.used_bytes() <= max_bytes).then(|| machine.progress());
        WAITING.with_borrow_mut(|all| all.push(Waiting { game: self.game.this.clone(), progress, calls }));
        Some(Wait)
    }

    /// Returns whether there is a debugger.
    pub(crate) fn tell_debugger(&self, event: Event<'_>, machine: Option<&Machine>) -> bool {
        let Some(debugger) = DEBUGGER.with_borrow(Clone::clone) else { return false };
        debugger.borrow_mut().observe(event, &self.stack(machine));
        true
    }

    pub(crate) fn follow(&mut self, machine: &Machine, event: gd::Event<'_>) {
        match event {
            gd::Event::Call(place) => {
                CALLS.with_borrow_mut(|calls| calls.push(Call { program: self.game.program.clone(), place }));
            }
            gd::Event::Statement(place) => self.reach(machine, place),
            gd::Event::Return(fault) => {
                // The fault passes through each call, but only the first still has the whole stack.
                if let Some(fault) = fault
                    && !std::mem::replace(&mut self.session.is_failing, true)
                {
                    self.tell_fault(machine, fault);
                }
                self.tell_debugger(Event::Return, Some(machine));
                CALLS.with_borrow_mut(Vec::pop);
            }
        }
    }

    fn reach(&mut self, machine: &Machine, place: Place) {
        self.session.is_failing = false;
        let game = self.game;
        let previous = CALLS.with_borrow_mut(|calls| Some(std::mem::replace(&mut calls.last_mut()?.place, place)));
        let location = game.program.location(place);
        if !location.is_breakpoint && previous.is_some_and(|previous| game.program.stays_in_line(previous, place)) {
            return;
        }
        let has_debugger = self.tell_debugger(Event::Line(location), Some(machine));
        if location.is_breakpoint && !has_debugger && self.wants_fields() {
            let lines = self.stack(Some(machine)).inspect().report();
            lines.iter().for_each(|line| self.print(line));
        }
    }

    fn tell_fault(&self, machine: &Machine, fault: &Fault) {
        let failure = if fault.error == gd::Error::Host { self.session.failure.as_ref() } else { None };
        let is_refusal = match failure {
            // The handler runs again, or a hook has reported its own error.
            Some(Failure::Rules(Error::Remote(_) | Error::NotLoaded | Error::Elsewhere | Error::Script(_))) => return,
            // Tests often check that a player cannot pay.
            Some(Failure::Rules(Error::Item(_))) if matches!(self.game.output, Output::Test(_)) => true,
            Some(Failure::Rules(error)) => error.is_refusal() || self.session.live.is_attempting(),
            Some(Failure::Script(_) | Failure::Decode(_) | Failure::Misuse(_) | Failure::Setup(_)) | None => false,
        };
        let text = failure.map_or_else(|| fault.error.to_string(), Failure::to_string);
        self.tell_debugger(if is_refusal { Event::Refusal(&text) } else { Event::Error(&text) }, Some(machine));
    }
}
