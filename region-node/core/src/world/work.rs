//! The work that the rules have done in the running entry, in steps. All replicas count the same, and a rollback does
//! not reduce the count.

use std::collections::BTreeMap;
use std::sync::{MutexGuard, PoisonError};

use marchland_types::CharacterId;

use super::World;

/// A kind of work that has its own steps in each tick, so that no other kind can use them up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    /// Players' calls.
    Calls,
    /// The handlers of timers.
    Timers,
    /// The handlers of messages within the region.
    Messages,
    /// Map objects, and the hooks for a new world or character and for a sign-in.
    Tasks,
}

#[derive(Default)]
pub(super) struct Work {
    by_lane: [u64; 4],
    by_caller: BTreeMap<CharacterId, u64>,
    /// Work outside the lanes, such as systems.
    by_handler: BTreeMap<u32, u64>,
    total: u64,
}

impl World {
    fn work(&self) -> MutexGuard<'_, Work> {
        self.work.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Counts a handler's work outside the lanes. Returns the sums of this handler and of all such work.
    pub fn add_work(&self, handler: u32, steps: u64) -> [u64; 2] {
        let mut work = self.work();
        work.total += steps;
        let total = work.total;
        let own = work.by_handler.entry(handler).or_default();
        *own += steps;
        [*own, total]
    }

    /// Counts work in a lane, and for the player whose call has caused it.
    pub fn add_lane_work(&self, lane: Lane, caller: Option<CharacterId>, steps: u64) {
        let mut work = self.work();
        work.by_lane[lane as usize] += steps;
        if let Some(caller) = caller {
            *work.by_caller.entry(caller).or_default() += steps;
        }
    }

    /// The steps of a lane so far.
    #[must_use]
    pub fn lane_work(&self, lane: Lane) -> u64 {
        self.work().by_lane[lane as usize]
    }

    /// The steps that a player's calls have caused so far.
    #[must_use]
    pub fn caller_work(&self, caller: CharacterId) -> u64 {
        self.work().by_caller.get(&caller).copied().unwrap_or(0)
    }

    pub(crate) fn take_work_of_callers(&mut self) -> impl Iterator<Item = (CharacterId, u64)> + use<> {
        std::mem::take(&mut self.work().by_caller).into_iter()
    }
}
