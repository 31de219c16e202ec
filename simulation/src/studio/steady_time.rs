//! Region time passes like time: it neither races nor stalls. It may leap, in one tick, where the world did not
//! live.

use std::collections::BTreeMap;
use std::time::Duration;

use marchland_region_core::{Game, RegionId, Tick};

use super::{RegionInvariant, Seen};
use crate::interpose;

/// No tick is longer, in milliseconds, unless it leaps: a region that is only watched ticks every 250 ms, and as much
/// may be made up for.
const LONG_MS: u64 = 600;
/// No tick is shorter, unless it wakes a region, or comes at once with the one before: an owner without a majority
/// proposes ticks again and again, from the same region time, and all of them are committed when it has one.
const SHORT_MS: u64 = 25;
/// So many such ticks in a row are neither a leap nor a waking.
const IN_A_ROW: u32 = 5;

#[derive(Clone, Copy, Default)]
struct Passed {
    tick: Tick,
    now_ms: u64,
    /// When the tick was applied, by the time of the world.
    at: Duration,
    long: u32,
    short: u32,
}

impl Passed {
    /// What is wrong with region time as of this tick.
    fn tick(&mut self, tick: Tick, now_ms: u64, at: Duration) -> Result<(), String> {
        let before = std::mem::replace(self, Self { tick, now_ms, at, ..Self::default() });
        // The first tick that is seen, or the first one after a snapshot.
        if tick != before.tick.next() || before.now_ms == 0 {
            return Ok(());
        }
        let Some(step_ms) = now_ms.checked_sub(before.now_ms) else {
            return Err(format!("region time went from {} back to {now_ms}", before.now_ms));
        };
        let passed = at.saturating_sub(before.at);
        let is_at_once = passed < Duration::from_millis(SHORT_MS);
        // Owners that each fail after one tick leap again and again, but only by the time that has passed.
        let outruns = step_ms > LONG_MS && !is_at_once && Duration::from_millis(step_ms) > 2 * passed;
        self.long = if outruns { before.long + 1 } else { 0 };
        self.short = if step_ms < SHORT_MS && !is_at_once { before.short + 1 } else { 0 };
        match (self.long, self.short) {
            (IN_A_ROW.., _) => Err(format!("region time races: {IN_A_ROW} ticks in a row of more than {LONG_MS} ms")),
            (_, IN_A_ROW..) => {
                Err(format!("region time stands still: {IN_A_ROW} ticks in a row of less than {SHORT_MS} ms"))
            }
            _ => Ok(()),
        }
    }
}

/// See the head of this file.
#[derive(Default)]
pub(super) struct SteadyTime(BTreeMap<RegionId, Passed>);

impl<G: Game> RegionInvariant<G> for SteadyTime {
    fn name(&self) -> &'static str {
        "steady-time"
    }

    fn look(&mut self, seen: &Seen<'_, G>) -> Result<(), String> {
        self.0.entry(seen.world.region()).or_default().tick(seen.tick, seen.world.now_ms(), interpose::driver_time())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What is said of ticks of these lengths, which come so far apart.
    fn verdict(every: Duration, steps_ms: impl IntoIterator<Item = u64>) -> Result<(), String> {
        let mut passed = Passed::default();
        let mut now_ms = 1_700_000_000_000;
        passed.tick(Tick(1), now_ms, Duration::ZERO)?;
        (2..).zip(steps_ms).try_for_each(|(tick, step_ms)| {
            now_ms += step_ms;
            passed.tick(Tick(tick), now_ms, every * tick as u32)
        })
    }

    #[test]
    fn time_may_leap_and_be_corrected_and_may_not_race_or_stand_still() {
        let days_ms = 2 * 24 * 3_600_000;
        let every = Duration::from_millis(50);
        assert_eq!(verdict(every, [50, 50, days_ms, 50, 48, 48, 48, 250, 260, 1, 50]), Ok(()));
        assert!(verdict(every, [1_000; 5]).unwrap_err().contains("races"));
        assert_eq!(verdict(Duration::from_millis(850), [850; 6]), Ok(()), "one failover after the other");
        assert_eq!(verdict(Duration::ZERO, [850; 6]), Ok(()), "the same ticks, replayed");
        assert!(verdict(every, [1; 5]).unwrap_err().contains("stands still"));
        assert_eq!(verdict(Duration::ZERO, [1; 5]), Ok(()), "no time has passed");
        let mut passed = Passed { tick: Tick(7), now_ms: 1_000, ..Passed::default() };
        assert!(passed.tick(Tick(8), 999, every).unwrap_err().contains("back"));
    }
}
