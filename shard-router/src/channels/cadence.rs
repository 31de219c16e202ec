//! Gathers work that is not urgent, so that it shares packets, commits and wake-ups.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

/// A delivery of this many messages is a batch already, and does not wait.
pub(crate) const FEW_MESSAGES: usize = 16;

/// Releases its callers together, at most once in a period. The first caller after a quiet period does not wait.
pub(crate) struct Cadence {
    period: Duration,
    release: Mutex<Option<Instant>>,
}

impl Cadence {
    pub(crate) fn new(period: Duration) -> Self {
        Self { period, release: Mutex::default() }
    }

    /// When the caller may continue.
    pub(crate) fn next(&self) -> Instant {
        let (now, mut release) = (Instant::now(), self.release.lock().unwrap_or_else(PoisonError::into_inner));
        let next = release.map_or(now, |at| if at >= now { at } else { now.max(at + self.period) });
        *release.insert(next)
    }

    pub(crate) async fn wait(&self) {
        let next = self.next();
        if next > Instant::now() {
            sleep_until(next).await;
        }
    }
}
