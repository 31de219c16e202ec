//! The time that each of a game's handlers has taken on this node in the last minute, in the groups that it leads.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_admin::http::SAMPLE_EVERY_MS;
use marchland_proto::cluster::HandlerLoad;
use marchland_region_core::HandlerTimes;

const SAMPLES_KEPT: usize = (60_000 / SAMPLE_EVERY_MS) as usize;
/// They travel with every status.
const REPORTED_MAX: usize = 32;

/// Cheap to clone; clones share.
#[derive(Clone, Default)]
pub(crate) struct HandlerLoads(Arc<Mutex<Samples>>);

#[derive(Default)]
struct Samples {
    current: HandlerTimes,
    complete: VecDeque<HandlerTimes>,
}

impl HandlerLoads {
    fn samples(&self) -> MutexGuard<'_, Samples> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn add(&self, handler: &'static str, took: Duration) {
        *self.samples().current.entry(handler).or_default() += took;
    }

    /// Must be called once in each interval between samples.
    pub(crate) fn end_sample(&self) {
        let Samples { current, complete } = &mut *self.samples();
        complete.push_front(std::mem::take(current));
        complete.truncate(SAMPLES_KEPT);
    }

    pub(crate) fn most_expensive(&self) -> Vec<HandlerLoad> {
        let complete = &self.samples().complete;
        let mut sums = HandlerTimes::new();
        complete.iter().flatten().for_each(|(handler, took)| *sums.entry(handler).or_default() += *took);
        let seconds = (complete.len() as u64 * SAMPLE_EVERY_MS / 1000) as u32;
        let load = |(name, took): (&str, Duration)| HandlerLoad {
            name: name.into(),
            us_per_s: (took / seconds).as_micros() as u32,
        };
        let mut loads = Vec::from_iter(sums.into_iter().map(load).filter(|load| load.us_per_s > 0));
        loads.sort_by_key(|load| Reverse(load.us_per_s));
        loads.truncate(REPORTED_MAX);
        loads
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_last_minute_counts() {
        let loads = HandlerLoads::default();
        for handler in ["old", "bite", "hunt", "hunt", "hunt", "hunt", "bite"] {
            loads.add(handler, Duration::from_millis(60));
            loads.end_sample();
        }
        let found = Vec::from_iter(loads.most_expensive().into_iter().map(|it| (it.name, it.us_per_s)));
        assert_eq!(found, [("hunt".into(), 4_000), ("bite".into(), 2_000)]);
    }
}
