//! Tracks whether this edge's clients hear from the owners of their regions. The edge's handle reports it.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// How well an edge reaches its world. Times are those of its monotonic clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EdgeReach {
    /// The last word of the owner that has been silent for longest, of those whose regions clients are in; `None` while
    /// all are heard.
    pub unserved_since: Option<Duration>,
    /// Whether the edge looks for an answer of the world when it has no clients: one that shares its process with
    /// replicas does not, for they know better.
    pub asks: bool,
    /// The last answer.
    pub answered_at: Option<Duration>,
}

/// What the workers of an edge last saw.
#[derive(Debug)]
pub(crate) struct Served {
    asks: bool,
    /// By worker.
    unserved: Mutex<Vec<Option<Duration>>>,
    answered_at: Mutex<Option<Duration>>,
}

impl Served {
    pub(crate) fn new(workers: usize, asks: bool) -> Self {
        Self { asks, unserved: Mutex::new(vec![None; workers]), answered_at: Mutex::default() }
    }

    pub(crate) fn asks(&self) -> bool {
        self.asks
    }

    /// What a worker's clients miss.
    pub(crate) fn looked(&self, worker: usize, unserved_since: Option<Duration>) {
        self.unserved.lock().unwrap_or_else(PoisonError::into_inner)[worker] = unserved_since;
    }

    /// The world answered.
    pub(crate) fn answered(&self, now: Duration) {
        *self.answered_at.lock().unwrap_or_else(PoisonError::into_inner) = Some(now);
    }

    pub(crate) fn reach(&self) -> EdgeReach {
        let unserved = self.unserved.lock().unwrap_or_else(PoisonError::into_inner);
        EdgeReach {
            unserved_since: unserved.iter().flatten().min().copied(),
            asks: self.asks,
            answered_at: *self.answered_at.lock().unwrap_or_else(PoisonError::into_inner),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_silence_of_any_worker_counts() {
        let at = Duration::from_secs;
        let served = Served::new(3, true);
        assert_eq!(served.reach(), EdgeReach { asks: true, ..EdgeReach::default() });
        served.looked(0, Some(at(7)));
        served.looked(2, Some(at(5)));
        served.answered(at(9));
        assert_eq!(served.reach(), EdgeReach { unserved_since: Some(at(5)), asks: true, answered_at: Some(at(9)) });
        served.looked(2, None);
        assert_eq!(served.reach().unserved_since, Some(at(7)));
    }
}
