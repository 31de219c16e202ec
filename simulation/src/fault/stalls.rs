//! A machine that swaps or is throttled: its process is paused again and again, and runs only briefly in between.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use rand::RngExt;
use rand_pcg::Pcg64Mcg;
use serde::{Deserialize, Serialize};

use super::{Befalls, Begun, FaultKind};
use crate::machine::MachineName;
use crate::world::World;

/// Repeated pauses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stalls {
    /// The length of each pause.
    pub paused_ms: u64,
    /// The time between two pauses.
    pub runs_ms: u64,
}

impl FaultKind for Stalls {
    const NAME: &'static str = "stalls";
    const BEFALLS: Befalls = Befalls::Node;

    fn draw(random: &mut Pcg64Mcg) -> Self {
        Self { paused_ms: random.random_range(700..2_500), runs_ms: random.random_range(100..600) }
    }

    fn begin(&self, world: &mut World, target: &MachineName) -> Begun {
        if !world.is_running(target) {
            return Begun::Nothing;
        }
        let cycle = Rc::new(Cycle { stalls: *self, machine: target.clone(), is_over: Cell::new(false) });
        cycle.clone().pause(world);
        Begun::effect(move |world| {
            cycle.is_over.set(true);
            world.resume(&cycle.machine);
        })
    }
}

struct Cycle {
    stalls: Stalls,
    machine: MachineName,
    is_over: Cell<bool>,
}

impl Cycle {
    fn pause(self: Rc<Self>, world: &mut World) {
        if !self.is_over.get() {
            world.pause(&self.machine);
            world.later(Duration::from_millis(self.stalls.paused_ms), |world| self.resume(world));
        }
    }

    fn resume(self: Rc<Self>, world: &mut World) {
        if !self.is_over.get() {
            world.resume(&self.machine);
            world.later(Duration::from_millis(self.stalls.runs_ms), |world| self.pause(world));
        }
    }
}
