//! Region time: how it passes, and how it leaps.
//!
//! Region time is two things at once: the game's clock of day, and what deadlines are counted in. Both pass alike while
//! the region lives. Where it did not live (the world was down, a clock was wrong), the clock of day leaps, and every
//! deadline leaps with it:
//!
//! ```text
//! clock of day   12:00:00 ── down for a day ── 12:00:00, tomorrow
//! a timer due    12:00:05                      12:00:05, tomorrow      still five seconds away
//! ```
//!
//! A leap is marked in its tick's entry. Time never goes back: a region that is ahead waits until the clocks have
//! caught up, at nearly full speed. How much to propose is up to the owner.

use std::panic::{AssertUnwindSafe, catch_unwind};

use marchland_proto::storage::{Barrier, TickEntry};
use marchland_types::Tick;
use marchland_types::behaviour::Change;

use crate::game::Game;
use crate::region::Region;
use crate::session::Presence;

/// Most that region time grows in one tick beside a leap, in milliseconds. Entries of earlier versions had the owner's
/// clock in them, which region time followed at up to twenty times the speed.
const NOW_STEP_MAX_MS: u64 = 1000;

impl<G: Game> Region<G> {
    /// Moves region time to that of a tick.
    pub(crate) fn begin_tick(&mut self, entry: &TickEntry) {
        let before_ms = self.world.state.core.now_ms;
        let missed_ms = self.world.take_downtime(entry.downtime_ms);
        self.leap(entry.leap_ms.saturating_add(missed_ms), entry.now_ms);
        self.advance_clock(entry.now_ms, 1);
        self.world.previous_tick_ms = self.world.take_slept_since().unwrap_or(before_ms);
        if self.world.tick() == Tick(0) || self.world.is_spare() {
            self.world.forget_missed_turns();
        }
    }

    /// New rules take over a sleeping region. Without this, its next tick would take the sleep for an outage.
    pub(crate) fn wake_for_rules(&mut self, barrier: &Barrier) {
        let core = &self.world.state.core;
        if core.asleep_until_ms.is_none() || !Change::PausedDowntime.is_in(self.world.behaviour()) {
            return;
        }
        self.world.note_slept_since();
        if barrier.now_ms != 0 {
            let missed_ms = self.world.take_downtime(barrier.downtime_ms);
            self.leap(missed_ms, barrier.now_ms);
            self.advance_clock(barrier.now_ms, 0);
        }
    }

    /// Region time grows towards what the entry says, by at least `least_ms`, and by no more than a second unless the
    /// region slept or has just begun.
    pub(crate) fn advance_clock(&mut self, proposed_ms: u64, least_ms: u64) {
        let core = &mut self.world.state.core;
        let free = core.tick == Tick(0) || core.asleep_until_ms.is_some();
        let most_ms = if free { u64::MAX } else { NOW_STEP_MAX_MS };
        let step_ms = proposed_ms.saturating_sub(core.now_ms).clamp(least_ms, most_ms);
        core.now_ms = core.now_ms.saturating_add(step_ms);
        self.world.passed_ms = step_ms.min(NOW_STEP_MAX_MS);
    }

    /// Region time leaps towards what the entry says, and whatever is a moment in it is as far away as it was. An owner
    /// that does not know what became of a tick proposes the same leap again, and both may be committed: the second
    /// finds less to leap over.
    pub(crate) fn leap(&mut self, leap_ms: u64, proposed_ms: u64) {
        // The tick itself takes some time, too.
        let leap_ms = leap_ms.min(proposed_ms.saturating_sub(self.world.state.core.now_ms).saturating_sub(1));
        // What is stored is shifted by signed numbers; no clock is off by 292 million years.
        let Some(later_ms) = i64::try_from(leap_ms).ok().filter(|later_ms| *later_ms > 0) else { return };
        self.world.leapt = true;
        let state = &mut self.world.state;
        state.core.now_ms = state.core.now_ms.saturating_add(leap_ms);
        state.timers.shift(leap_ms);
        state.borders.shift(leap_ms);
        let away: Vec<u32> =
            state.sessions.iter().filter(|(_, session)| !session.is_attached()).map(|(slot, _)| slot).collect();
        for slot in away {
            if let Some(Presence::Away { since_ms }) = state.sessions.get_mut(slot).map(|session| &mut session.presence)
            {
                *since_ms = since_ms.saturating_add(leap_ms);
            }
        }
        for column in state.components.columns.values_mut() {
            for slot in column.slots() {
                // The game's own code: where it panics, the component stays as it was.
                if catch_unwind(AssertUnwindSafe(|| column.shift_whole(slot, later_ms))).is_err() {
                    state.core.counters.panics += 1;
                }
            }
        }
    }
}
