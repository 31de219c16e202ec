//! What an owner proposes as region time.
//!
//! Region time passes with the ticks: each adds its length, so time runs as slowly as they come ([`crate::rate`]). The
//! clock of the world ([`marchland_types::seam::Clock::agreed_ms`]) only corrects it:
//!
//! ```text
//! behind by up to 250 ms   a few percent faster, which makes up at once for ticks that are seldom late
//! behind by more           one leap, marked in the entry, which deadlines do not count: the world was down, or a
//!                          clock was wrong. While ticks are late, it waits: time runs slower then, and leaps when
//!                          that is over, or a minute is missing
//! ahead                    a few percent slower: time never goes back
//! ```
//!
//! An owner that does not know the world's clock yet continues from the current region time.
//!
//! Clients are sent the world's clock ([`RegionTime::told_ms`]), or region time if that is ahead. To smooth movement
//! they need a time that advances like their own, at any tick rate and in every region.

use marchland_types::limits::{TICK_MS, TICKS_IN_FLIGHT};

/// Region time is corrected by one part in so many: four percent.
const CORRECTED_BY: u64 = 25;
/// Whatever is missing beyond this is leapt over, in milliseconds.
const LEAP_MS: u64 = 250;
/// What ticks may have been late by is made up for at once up to this, in milliseconds. It is saved up again at the
/// rate of all corrections.
const SPARE_MS: u64 = 250;
/// While ticks are late, region time may fall behind by so much, in milliseconds, before it leaps.
const LATE_LEAP_MS: u64 = 60_000;

/// The time of one tick.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TickTime {
    /// Region time after it.
    pub(crate) now_ms: u64,
    /// How much of that is a leap.
    pub(crate) leap_ms: u64,
}

/// Region time as far as it was proposed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RegionTime {
    /// Of the newest tick that was proposed: others may be on their way.
    newest_ms: u64,
    /// How long after that one the next was to come.
    length_ms: u64,
    spare_ms: u64,
    /// Region time and clock of the newest ticks, the last one first: those on their way, and the one before them.
    proposed: [(u64, u64); TICKS_IN_FLIGHT + 1],
}

impl Default for RegionTime {
    fn default() -> Self {
        Self { newest_ms: 0, length_ms: TICK_MS, spare_ms: SPARE_MS, proposed: Default::default() }
    }
}

impl RegionTime {
    /// The newest region time, where `region_ms` is what is applied.
    pub(crate) fn newest_ms(&self, region_ms: u64) -> u64 {
        self.newest_ms.max(region_ms)
    }

    /// The next tick comes so long after the one that was proposed last.
    pub(crate) fn comes_after(&mut self, length_ms: u64) {
        self.length_ms = length_ms;
    }

    /// Whether the next tick leaps. `late` tells that ticks do not come as fast as they should.
    pub(crate) fn leaps(&self, region_ms: u64, clock_ms: Option<u64>, late: bool) -> bool {
        let next_ms = self.newest_ms(region_ms) + self.length_ms;
        let most_ms = if late { LATE_LEAP_MS } else { LEAP_MS };
        clock_ms.is_some_and(|clock_ms| clock_ms > next_ms.saturating_add(most_ms))
    }

    /// The time of the next tick.
    pub(crate) fn next(&mut self, region_ms: u64, clock_ms: Option<u64>, late: bool) -> TickTime {
        let next_ms = self.newest_ms(region_ms) + self.length_ms;
        let clock_ms = clock_ms.unwrap_or(next_ms);
        let share_ms = self.length_ms / CORRECTED_BY;
        self.spare_ms = (self.spare_ms + share_ms).min(SPARE_MS);
        let leap_ms = if self.leaps(region_ms, Some(clock_ms), late) { clock_ms - next_ms } else { 0 };
        let now_ms = match clock_ms.checked_sub(next_ms) {
            Some(behind_ms) if leap_ms == 0 => {
                let more_ms = behind_ms.min(self.spare_ms);
                self.spare_ms -= more_ms;
                next_ms + more_ms
            }
            Some(_) => clock_ms,
            None => next_ms - (next_ms - clock_ms).min(share_ms),
        };
        self.propose(now_ms, clock_ms);
        TickTime { now_ms, leap_ms }
    }

    fn propose(&mut self, now_ms: u64, clock_ms: u64) {
        self.newest_ms = now_ms;
        self.proposed.rotate_right(1);
        self.proposed[0] = (now_ms, clock_ms);
    }

    /// The time of a tick that begins a region, or wakes it: whatever the clock says, but not back.
    pub(crate) fn wake(&mut self, region_ms: u64, clock_ms: Option<u64>) -> TickTime {
        let now_ms = (self.newest_ms(region_ms) + 1).max(clock_ms.unwrap_or(0));
        self.propose(now_ms, now_ms);
        TickTime { now_ms, leap_ms: 0 }
    }

    /// What clients are told as the time of the tick that left region time at `region_ms`.
    pub(crate) fn told_ms(&self, region_ms: u64) -> u64 {
        let proposed = self.proposed.iter().find(|(now_ms, _)| *now_ms == region_ms);
        proposed.map_or(region_ms, |(_, clock_ms)| region_ms.max(*clock_ms))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BEGIN_MS: u64 = 1_700_000_000_000;

    /// Ticks that come `late_ms` after they are due, by a clock that is off by `off_ms` from region time at the
    /// beginning.
    struct Run {
        time: RegionTime,
        region_ms: u64,
        clock_ms: u64,
        leaps: Vec<u64>,
    }

    impl Run {
        fn new(off_ms: i64) -> Self {
            let clock_ms = BEGIN_MS.saturating_add_signed(off_ms);
            Self { time: RegionTime::default(), region_ms: BEGIN_MS, clock_ms, leaps: Vec::new() }
        }

        fn tick(&mut self, late_ms: u64, late: bool) -> u64 {
            let before_ms = self.region_ms;
            self.clock_ms += TICK_MS + late_ms;
            let TickTime { now_ms, leap_ms } = self.time.next(self.region_ms, Some(self.clock_ms), late);
            self.region_ms = now_ms;
            self.leaps.extend((leap_ms > 0).then_some(leap_ms));
            now_ms - before_ms - leap_ms
        }

        fn off_ms(&self) -> i64 {
            self.clock_ms.wrapping_sub(self.region_ms) as i64
        }
    }

    #[test]
    fn after_downtime_it_leaps_once_and_then_runs_as_ever() {
        for down_ms in [300, 3_000, 24 * 3_600_000] {
            let mut run = Run::new(down_ms);
            let steps: Vec<u64> = (0..100).map(|_| run.tick(0, false)).collect();
            assert_eq!(run.leaps, [down_ms as u64], "in one tick");
            assert!(steps.iter().all(|step_ms| *step_ms == TICK_MS), "{steps:?}");
            assert_eq!(run.off_ms(), 0);
        }
    }

    #[test]
    fn a_clock_that_is_behind_slows_it_by_four_percent_until_they_meet() {
        let mut run = Run::new(-1_000);
        let steps: Vec<u64> = (0..500).map(|_| run.tick(0, false)).collect();
        assert!(steps.iter().all(|step_ms| *step_ms == TICK_MS - 2), "{steps:?}");
        assert_eq!((run.off_ms(), run.leaps.len()), (0, 0));
        assert_eq!(run.tick(0, false), TICK_MS);
    }

    #[test]
    fn ticks_that_are_late_now_and_then_cost_no_time() {
        let mut run = Run::new(0);
        for at in 0..1_000 {
            run.tick(if at % 50 == 0 { 80 } else { 0 }, false);
            assert!(run.off_ms() <= 0, "{at}");
        }
        assert!(run.leaps.is_empty());
    }

    #[test]
    fn while_all_ticks_are_late_time_runs_slower_and_leaps_when_that_is_over() {
        let mut run = Run::new(0);
        let passed: u64 = (0..200).map(|_| run.tick(TICK_MS, true)).sum();
        assert_eq!(run.time.told_ms(run.region_ms), run.clock_ms, "clients see time pass as it does for them");
        assert!((10_000..=10_000 + SPARE_MS + 400).contains(&passed), "{passed} ms in 20 s at half the rate");
        assert!(run.leaps.is_empty());
        run.tick(0, false);
        assert_eq!((run.leaps.len(), run.off_ms()), (1, 0));
        assert!(run.leaps[0] > 9_000);

        let mut run = Run::new(0);
        for _ in 0..3_000 {
            run.tick(TICK_MS, true);
        }
        assert_eq!(run.leaps.len(), 2, "but no more than a minute is ever missing: {:?}", run.leaps);
    }

    #[test]
    fn without_a_clock_it_goes_on_from_where_it_is() {
        let mut time = RegionTime::default();
        // The second is proposed before the first is applied.
        let ticks = [BEGIN_MS, BEGIN_MS, BEGIN_MS + 50].map(|region_ms| time.next(region_ms, None, false));
        assert_eq!(ticks.map(|tick| (tick.now_ms - BEGIN_MS, tick.leap_ms)), [(50, 0), (100, 0), (150, 0)]);
        time.comes_after(250);
        assert_eq!(time.next(BEGIN_MS, None, false).now_ms, BEGIN_MS + 400);
    }

    #[test]
    fn whoever_wakes_goes_by_the_clock_but_not_back() {
        let mut time = RegionTime::default();
        assert_eq!(time.wake(BEGIN_MS, Some(BEGIN_MS + 900_000)), TickTime { now_ms: BEGIN_MS + 900_000, leap_ms: 0 });
        assert_eq!(time.wake(BEGIN_MS, Some(BEGIN_MS)).now_ms, BEGIN_MS + 900_001);
        assert_eq!(time.next(BEGIN_MS, Some(BEGIN_MS + 900_051), false).now_ms, BEGIN_MS + 900_051);
    }
}
