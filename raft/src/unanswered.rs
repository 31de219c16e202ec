//! Requests of peers that a replica's library has taken and not answered.
//!
//! The library answers in order, and nothing while its log cannot be written. A leader sends heartbeats all the while.
//! They would fill the stream that all groups share, and then no group would hear that leader.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_proto::cluster::{RaftError, RaftRefusal};
use tokio::time::Instant;

use crate::wire::refusal;

/// One group's open requests.
#[derive(Debug)]
pub(crate) struct Unanswered {
    patience: Duration,
    /// When each was taken, in their order.
    since: Mutex<BTreeMap<u64, Instant>>,
}

/// A request counts as open until this is dropped.
pub(crate) struct Open<'a>(&'a Unanswered, u64);

impl Unanswered {
    pub(crate) fn new(patience: Duration) -> Self {
        Self { patience, since: Mutex::default() }
    }

    fn since(&self) -> MutexGuard<'_, BTreeMap<u64, Instant>> {
        self.since.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes a request, unless an earlier one is overdue.
    pub(crate) fn take(&self, now: Instant) -> Result<Open<'_>, RaftError> {
        let mut since = self.since();
        let waited = since.values().next().map_or(Duration::ZERO, |first| now.saturating_duration_since(*first));
        if waited > self.patience {
            return Err(refusal(RaftRefusal::Busy, format!("an earlier request has waited for {waited:?}")));
        }
        let number = since.keys().next_back().map_or(0, |last| last + 1);
        since.insert(number, now);
        Ok(Open(self, number))
    }
}

impl Drop for Open<'_> {
    fn drop(&mut self) {
        self.0.since().remove(&self.1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_are_refused_while_the_oldest_is_overdue() {
        let (second, began) = (Duration::from_secs(1), Instant::now());
        let unanswered = Unanswered::new(second * 2);
        let first = unanswered.take(began).unwrap();
        let next = unanswered.take(began + second * 2).unwrap();
        assert_eq!(unanswered.take(began + second * 3).err().map(|error| error.code()), Some(RaftRefusal::Busy));
        drop(first);
        assert!(unanswered.take(began + second * 3).is_ok());
        assert!(unanswered.take(began + second * 5).is_err());
        drop(next);
        assert!(unanswered.take(began + second * 60).is_ok());
    }
}
