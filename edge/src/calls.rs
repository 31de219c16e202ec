//! Adds up what became of the calls of all of an edge's players. The edge's handle reports it.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_proto::cluster::CallCounts;
use metrics::counter;

/// Whole seconds that count, besides the current one.
const WINDOW_S: u64 = 10;

#[derive(Debug, Default)]
pub(crate) struct RecentCalls(Mutex<Tables>);

#[derive(Debug, Default)]
struct Tables {
    /// By the second of the monotonic clock.
    ended: BTreeMap<u64, CallCounts>,
    /// By worker.
    unanswered: BTreeMap<usize, u32>,
}

impl RecentCalls {
    fn tables(&self, now: Duration) -> MutexGuard<'_, Tables> {
        let mut tables = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        tables.ended.retain(|second, _| second + WINDOW_S >= now.as_secs());
        tables
    }

    /// Takes the sum of the counts of all of a worker's sessions.
    pub(crate) fn record(&self, worker: usize, now: Duration, counts: CallCounts) {
        for (outcome, count) in [("answered", counts.answered), ("congested", counts.congested)] {
            if count > 0 {
                counter!("marchland_edge_calls_total", "outcome" => outcome).increment(count.into());
            }
        }
        let mut tables = self.tables(now);
        tables.unanswered.insert(worker, counts.unanswered);
        let second = tables.ended.entry(now.as_secs()).or_default();
        *second = add(*second, counts);
    }

    pub(crate) fn counts(&self, now: Duration) -> CallCounts {
        let tables = self.tables(now);
        let ended = tables.ended.values().copied().fold(CallCounts::default(), add);
        CallCounts { unanswered: tables.unanswered.values().sum(), ..ended }
    }
}

pub(crate) fn add(a: CallCounts, b: CallCounts) -> CallCounts {
    CallCounts {
        answered: a.answered.saturating_add(b.answered),
        congested: a.congested.saturating_add(b.congested),
        unanswered: a.unanswered.saturating_add(b.unanswered),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ended_calls_count_for_a_window_and_unanswered_ones_as_each_worker_last_saw_them() {
        let at = Duration::from_secs;
        let calls = RecentCalls::default();
        calls.record(0, at(1), CallCounts { answered: 5, congested: 1, unanswered: 7 });
        calls.record(1, at(4), CallCounts { answered: 2, congested: 3, unanswered: 1 });
        calls.record(0, at(4), CallCounts { answered: 1, congested: 0, unanswered: 2 });
        assert_eq!(calls.counts(at(11)), CallCounts { answered: 8, congested: 4, unanswered: 3 });
        assert_eq!(calls.counts(at(12)), CallCounts { answered: 3, congested: 3, unanswered: 3 });
        assert_eq!(calls.counts(at(60)), CallCounts { answered: 0, congested: 0, unanswered: 3 });
    }
}
