//! Shares the steps of a tick, and keeps the work for which none are left.
//!
//! Calls, timers, messages and tasks each have a [`Lane`]. A piece of work starts only if its lane has steps left, and
//! then has a handler's full budget. Otherwise a call is refused, and the others wait for the next tick, in order.
//! Systems and the remaining hooks cannot wait. They share further steps, and fail when those are used up.
//!
//! | File | Job |
//! |---|---|
//! | `timers.rs` | an entity's timers, and those whose handlers have failed |
//! | `tasks.rs` | map objects and hooks that wait for steps, or for a fix |
//! | `moments.rs` | hooks that cannot wait, after they have failed |
//! | `turns.rs` | systems that run out of steps among their entities |

mod moments;
pub(crate) mod tasks;
pub(crate) mod timers;
pub(crate) mod turns;

use marchland_region_core::Lane;

use crate::limits::{CALLER_TICK_STEPS_MAX, CALLS_TICK_STEPS_MAX, HANDLER_TICK_STEPS_MAX, SYSTEMS_TICK_STEPS_MAX};
use crate::{Change, Ctx, Entity, Error, OrRefuse, Result};

/// Before [`Change::OwedWork`], all handlers of a tick share these steps.
const SHARED_TICK_STEPS_MAX: u64 = 60_000_000;
/// The text is stored.
const OVER_LIMIT: Error = Error::Script("the script has exceeded a limit");

impl Ctx<'_> {
    /// For scripts: whether a handler with this code may start.
    #[doc(hidden)]
    pub fn check_steps(&self, handler: u32) -> Result {
        if self.lane.is_some() {
            return Ok(());
        }
        let (all_max, error) = match self.in_force(Change::OwedWork) {
            true => (SYSTEMS_TICK_STEPS_MAX, Error::OutOfSteps),
            false => (SHARED_TICK_STEPS_MAX, OVER_LIMIT),
        };
        let [own, all] = self.raw.add_work(handler, 0);
        if own < HANDLER_TICK_STEPS_MAX && all < all_max { Ok(()) } else { Err(error) }
    }

    /// For scripts: counts the steps that a handler with this code has taken.
    #[doc(hidden)]
    pub fn charge_steps(&self, handler: u32, steps: u64) {
        match self.lane {
            Some(lane) => self.raw.add_lane_work(lane, self.caller, steps),
            None => _ = self.raw.add_work(handler, steps),
        }
    }

    /// Counts the framework's own work, where that grows with the state.
    pub(crate) fn charge_lane(&self, steps: usize) {
        if let Some(lane) = self.lane {
            self.raw.add_lane_work(lane, self.caller, steps as u64);
        }
    }

    pub(crate) fn in_lane<T>(&mut self, lane: Lane, work: impl FnOnce(&mut Self) -> T) -> T {
        let outer = self.lane;
        if self.in_force(Change::OwedWork) {
            self.lane = Some(lane);
        }
        let result = work(self);
        self.lane = outer;
        result
    }

    /// Lets a player's call start, and charges that player for it and for the messages that it causes here.
    pub(crate) fn admit_call(&mut self, who: Entity) -> Result {
        let Some(caller) = self.character_id(who) else { return Ok(()) };
        self.caller = Some(caller);
        (self.raw.caller_work(caller) < CALLER_TICK_STEPS_MAX).or_refuse("too many expensive calls at once")?;
        if self.raw.lane_work(Lane::Calls) < CALLS_TICK_STEPS_MAX { Ok(()) } else { Err(Error::Congested) }
    }
}
