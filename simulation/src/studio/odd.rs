//! Makes replicas compute different states from the same log, in the ways that a studio or a machine can.

use std::cell::{Cell, RefCell};

use marchland_region_core::{Context, Game, Refusal, Spawn};
use marchland_types::{NodeId, point};

use crate::machine::{self, MachineName};
use crate::{interpose, trace_line};

/// What a tick with a flipped bit spawns. No game has rules for it.
const KIND: u32 = u32::MAX;
/// In one of so many ticks, commands have another outcome on other replicas.
const EVERY: u64 = 4;
/// If no command has met such a tick by this one, the next command is affected anyway.
const FIRST_BY: u64 = 60;

/// The crash point that a replica meets in each tick on which it may differ from the others.
#[cfg(feature = "demo")]
pub(crate) const DIVERGES: &str = "odd.diverges";

/// Why replicas differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(not(feature = "demo"), allow(dead_code, reason = "only a scenario of the demo makes mistakes"))]
pub(crate) enum Mistake {
    /// One tick does on one machine what it does nowhere else: see [`go_wrong`].
    FlippedBit,
    /// This node's executable allows commands that the others refuse, as if its bags were larger.
    OtherExecutable(NodeId),
    /// A command has one of two outcomes on each replica, as if its handler iterated a `HashMap`.
    HashMap,
    /// A handler puts the time into its reply, so that all replicas differ.
    Clock,
}

thread_local! {
    static MISTAKE: Cell<Option<Mistake>> = const { Cell::new(None) };
    static NEXT: RefCell<Option<MachineName>> = const { RefCell::new(None) };
    static COMMANDS: Cell<u64> = const { Cell::new(0) };
    static FIRST_AFFECTED: Cell<Option<u64>> = const { Cell::new(None) };
    static HAS_HALTED: Cell<bool> = const { Cell::new(false) };
}

/// Sets the mistake of this thread's run.
#[cfg(feature = "demo")]
pub(crate) fn make(mistake: Option<Mistake>) {
    MISTAKE.set(mistake);
    COMMANDS.set(0);
    FIRST_AFFECTED.set(None);
    HAS_HALTED.set(false);
}

/// A region reports that it has halted, because no running replica has the state that players saw.
pub(crate) fn note_halt() {
    HAS_HALTED.set(true);
}

#[cfg(feature = "demo")]
pub(crate) fn has_halted() -> bool {
    HAS_HALTED.get()
}

pub(crate) fn mistake() -> Option<Mistake> {
    MISTAKE.get()
}

/// The checksum of a node's executable.
pub(crate) fn executable(node: NodeId) -> u32 {
    if mistake() == Some(Mistake::OtherExecutable(node)) { 2 } else { 1 }
}

/// The next tick on this machine goes wrong, if there is one while it runs.
pub(crate) fn go_wrong(machine: MachineName) {
    NEXT.with(|next| *next.borrow_mut() = Some(machine));
}

fn is_affected(tick: u64) -> bool {
    let is_regular = tick.is_multiple_of(EVERY);
    if FIRST_AFFECTED.get().is_none() && (is_regular || tick >= FIRST_BY) {
        FIRST_AFFECTED.set(Some(tick));
    }
    is_regular || FIRST_AFFECTED.get() == Some(tick)
}

/// Called before every command.
pub(super) fn before_command<G: Game>(ctx: &Context<'_, G>) -> Result<(), Refusal> {
    if mistake().is_none_or(|mistake| mistake == Mistake::FlippedBit) || !is_affected(ctx.tick().0) {
        return Ok(());
    }
    point!("odd.diverges");
    match mistake() {
        Some(Mistake::OtherExecutable(odd)) if machine::current_name().node() != Some(odd) => {
            Err(Refusal::because("the bag is full"))
        }
        // The count is shared by all machines, so each run of a command sees another one.
        Some(Mistake::HashMap) if COMMANDS.replace(COMMANDS.get() + 1).count_ones().is_multiple_of(2) => {
            Err(Refusal::because("another item came first"))
        }
        Some(Mistake::Clock) => {
            Err(Refusal::because(format!("it is {:?} on {}", interpose::now(), machine::current_name())))
        }
        Some(Mistake::FlippedBit | Mistake::OtherExecutable(_) | Mistake::HashMap) | None => Ok(()),
    }
}

/// Called at the end of every tick.
pub(super) fn end_of_tick<G: Game>(ctx: &mut Context<'_, G>) {
    let here = machine::current_name();
    if NEXT.with(|next| next.borrow_mut().take_if(|name| *name == here)).is_some() {
        trace_line!("ODD STATE: tick {} does on {here} what it does nowhere else", ctx.tick());
        ctx.spawn(Spawn::new(KIND));
        point!("odd.diverges");
    }
}
