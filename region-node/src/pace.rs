//! A region's tick rate: full with players, four ticks a second when it is only watched, and none when it is idle.
//!
//! Falling asleep is an entry of the log, so every replica agrees, and the next owner finds it asleep.
//! Any demand wakes it: an edge that wants to see something, a message, an order, a neighbour that shows something, a
//! timer that runs down.
//!
//! Regions tick at the same moment on every node. Their output to disk, to each other and to edges then takes few
//! writes and wakes each receiver once. One moment cannot hold many regions, so there are a few time slots:
//!
//! ```text
//! wall clock  0         12         25          37          50 ms
//! regions     1 to 63   64 to 127  128 to 191  192 to 255  1 to 63
//!                                                          256 to 319, and so on
//! ```
//!
//! A region that was woken, or whose tick came late, comes back to its slot by a millisecond a tick. Nothing depends on
//! that, nor on clocks that agree: where they do not, the same work is done in more pieces.

use std::time::Duration;

use bytes::Bytes;
use marchland_types::RegionId;
use marchland_types::limits::TICK_MS;
use tokio::time::Instant;

/// Between two ticks at full rate.
pub(crate) const TICK: Duration = Duration::from_millis(TICK_MS);
/// Between two ticks of a region in which nobody plays.
pub(crate) const WATCHED: Duration = Duration::from_millis(5 * TICK_MS);
/// For so long nobody must want anything before a region falls asleep.
pub(crate) const IDLE: Duration = Duration::from_secs(3);

/// Moments within a tick's length at which regions tick.
const SLOTS: u64 = 4;
/// Regions with consecutive numbers that tick at the same moment.
const SLOT_REGIONS: u64 = 64;
/// By how much one tick comes sooner or later so that those after it fall into their slot: two percent of its length.
const NUDGE: Duration = Duration::from_millis(1);

pub(crate) fn slot_of(region: RegionId) -> u64 {
    u64::from(region.0) / SLOT_REGIONS % SLOTS
}

/// When the tick comes that follows, by `then`, the one that was due at `due`. It is `now`, and `wall_ms` by the wall
/// clock. Late ticks move the ones after them; early ones keep the beat.
pub(crate) fn next_due(due: Instant, then: Duration, now: Instant, wall_ms: u64, region: RegionId) -> Instant {
    let next = (due + then).max(now);
    let late_ms = (wall_ms + (next - now).as_millis() as u64 + TICK_MS - slot_ms(region, TICK_MS)) % TICK_MS;
    match late_ms {
        // The clocks are read to a millisecond.
        0..=1 | 49.. => next,
        2..=25 => (next - NUDGE).max(now),
        26.. => next + NUDGE,
    }
}

/// The same on an overloaded node. Ticks come at multiples of `length` on the wall clock, so a slot's regions stay
/// together when the length changes or a tick is late.
pub(crate) fn next_lengthened(due: Instant, length: Duration, now: Instant, wall_ms: u64, region: RegionId) -> Instant {
    let (earliest, length_ms) = ((due + length / 2).max(now), length.as_millis() as u64);
    let past_ms = (wall_ms + (earliest - now).as_millis() as u64 + length_ms - slot_ms(region, length_ms)) % length_ms;
    earliest + Duration::from_millis(length_ms - past_ms)
}

fn slot_ms(region: RegionId, length_ms: u64) -> u64 {
    slot_of(region) * length_ms / SLOTS
}

/// What an owner's ticker does next.
#[derive(Debug, PartialEq, Eq)]
pub enum Next {
    /// Proposes this; the tick after it is due so much later.
    Propose(Bytes, Duration),
    /// The region sleeps: waits until an edge or a group wants something, or for so long.
    Sleep(Duration),
    /// Looks again a little later.
    Wait,
    /// Nothing: this replica does not own the region.
    NotOwner,
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Phases of ticks within the wall clock's fifty milliseconds, from when the first is due on.
    fn phases(region: u32, first_ms: u64, lates: &[(usize, u64)]) -> Vec<u64> {
        let began = Instant::now();
        let mut due = began + Duration::from_millis(first_ms);
        let mut phases = Vec::new();
        for at in 0..200 {
            let late = lates.iter().find(|(tick, _)| *tick == at).map_or(0, |(_, ms)| *ms);
            let now = due + Duration::from_millis(late);
            let wall_ms = 1_000_000 + (now - began).as_millis() as u64;
            phases.push(wall_ms % TICK_MS);
            due = next_due(due, TICK, now, wall_ms, RegionId(region));
        }
        phases
    }

    #[test]
    fn regions_of_a_slot_come_together_from_wherever_they_begin() {
        for first_ms in 0..50 {
            for (region, slot_ms) in [(1, 0), (63, 0), (64, 12), (128, 25), (192, 37), (256, 0)] {
                let phases = phases(region, first_ms, &[]);
                let off = |phase: u64| (phase + 50 - slot_ms) % 50;
                assert_eq!(phases[0], first_ms, "the first comes when it is wanted");
                assert!(
                    phases[26..].iter().all(|phase| matches!(off(*phase), 0..=1 | 49)),
                    "region {region}: {phases:?}"
                );
            }
        }
    }

    #[test]
    fn a_late_tick_moves_the_ones_after_it_and_the_region_comes_back_to_its_slot() {
        let phases = phases(1, 0, &[(50, 70)]);
        assert_eq!((phases[49], phases[50]), (0, 20));
        assert_eq!(phases[51], 20, "the next one follows at once, and is not made up for");
        assert!(phases[80..].iter().all(|phase| matches!(phase, 0..=1 | 49)), "{phases:?}");
    }

    #[test]
    fn lengthened_ticks_meet_at_once_and_keep_their_length() {
        let (began, ms) = (Instant::now(), Duration::from_millis);
        let next = |(due_ms, now_ms)| {
            next_lengthened(began + ms(due_ms), ms(75), began + ms(now_ms), 750_000 + now_ms, RegionId(1)) - began
        };
        let dues = [(0, 0), (20, 21), (0, 70), (74, 74), (76, 76), (0, 90)].map(next);
        assert_eq!(dues.map(|due| due.as_millis()), [75, 75, 75, 150, 150, 150]);
    }

    #[test]
    fn no_tick_comes_before_now() {
        let now = Instant::now();
        let next = next_due(now - TICK, TICK, now, 1_000_010, RegionId(1));
        assert_eq!(next, now);
    }
}
