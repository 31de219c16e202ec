//! Counts a region's ticks against those that were due, over a window that is long enough for health checks.
//!
//! Every replica counts, so the result survives a change of owner, and is known when the owner does not answer.

use std::collections::VecDeque;
use std::time::Duration;

use marchland_proto::cluster::TickCount;

const WINDOW: Duration = Duration::from_secs(10);
/// Lost time is summed over this longer window, in which a smaller shortfall stands out from a failover.
const LONG_WINDOW: Duration = Duration::from_mins(1);
/// The window moves in steps of this length.
const SPAN: Duration = Duration::from_secs(1);
/// A longer pause counts as this long, so that one failover or outage does not make a whole window slow. Health reports
/// a long pause as a stall.
const PAUSE_MAX: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, Default)]
struct Span {
    length: Duration,
    applied: u32,
    due: f64,
}

/// The recent ticks of an awake region.
#[derive(Debug, Default)]
pub(crate) struct TickWindow {
    ticked_at: Option<Duration>,
    open: Span,
    closed: VecDeque<Span>,
    count: Option<TickCount>,
}

impl TickWindow {
    /// A tick was applied. It should have come `interval` after the previous one.
    pub(crate) fn tick(&mut self, now: Duration, interval: Duration) {
        let Some(previous) = self.ticked_at.replace(now) else { return };
        let pause = now.saturating_sub(previous).min(PAUSE_MAX);
        self.open.length += pause;
        self.open.applied += 1;
        self.open.due += pause.div_duration_f64(interval);
        if self.open.length >= SPAN {
            self.close_span();
        }
    }

    fn close_span(&mut self) {
        self.closed.push_back(std::mem::take(&mut self.open));
        let mut length: Duration = self.closed.iter().map(|span| span.length).sum();
        while let Some(oldest) = self.closed.pop_front_if(|oldest| length - oldest.length >= LONG_WINDOW) {
            length -= oldest.length;
        }
        let lost_s = |span: &Span| span.length.as_secs_f64() * (1.0 - f64::from(span.applied) / span.due);
        let lost_ms = (1000.0 * self.closed.iter().map(lost_s).sum::<f64>()).round() as u32;
        let mut sum = Span::default();
        self.count = self.closed.iter().rev().find_map(|span| {
            sum =
                Span { length: sum.length + span.length, applied: sum.applied + span.applied, due: sum.due + span.due };
            let (due, window_ms) = (sum.due.round() as u32, sum.length.as_millis() as u32);
            (sum.length >= WINDOW).then_some(TickCount { applied: sum.applied, due, window_ms, lost_ms })
        });
    }

    /// `None` until the region has ticked for a whole window.
    pub(crate) fn count(&self) -> Option<TickCount> {
        self.count
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pace::{TICK, WATCHED};

    /// The percentage of due ticks after each tick, once it is known.
    fn percentages(interval: Duration, pauses_ms: impl IntoIterator<Item = u64>) -> Vec<u32> {
        let mut window = TickWindow::default();
        let mut now = Duration::ZERO;
        let tick = |pause_ms| {
            now += Duration::from_millis(pause_ms);
            window.tick(now, interval);
            window.count().map(|count| count.applied * 100 / count.due)
        };
        pauses_ms.into_iter().filter_map(tick).collect()
    }

    #[test]
    fn a_region_is_measured_against_its_own_rate_and_only_after_a_whole_window() {
        assert_eq!(percentages(TICK, [50; 201]), [100]);
        assert_eq!(percentages(WATCHED, [250; 41]), [100]);
        assert_eq!(percentages(TICK, [250; 41]), [20]);
    }

    #[test]
    fn lost_time_is_summed_over_a_minute() {
        let lost_ms = |pauses_ms: &[u64]| {
            let (mut window, mut now) = (TickWindow::default(), Duration::ZERO);
            for pause_ms in pauses_ms {
                now += Duration::from_millis(*pause_ms);
                window.tick(now, TICK);
            }
            window.count().unwrap().lost_ms
        };
        assert_eq!(lost_ms(&[50; 2000]), 0);
        assert_eq!(lost_ms(&[100; 201]), 10_000);
        assert_eq!(lost_ms(&[100; 2001]), 30_000);
        assert_eq!(lost_ms(&[&[100; 201][..], &[50; 1200]].concat()), 0);
    }

    #[test]
    fn an_owner_that_keeps_stalling_is_slow_all_the_time() {
        let played = percentages(TICK, [1_500, 50, 50, 50, 50, 50].repeat(30));
        assert!(played.len() > 100 && played.iter().all(|percent| *percent < 25), "{played:?}");
        let watched = percentages(WATCHED, [1_500, 250].repeat(30));
        assert!(watched.len() > 30 && watched.iter().all(|percent| *percent < 35), "{watched:?}");
    }

    #[test]
    fn one_pause_of_any_length_costs_little_and_is_forgotten() {
        let all = percentages(TICK, [&[50; 300][..], &[600_000], &[50; 300]].concat());
        assert!(all.iter().all(|percent| *percent >= 80), "{all:?}");
        assert_eq!(all.last(), Some(&100));
    }
}
