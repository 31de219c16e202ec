//! Notices when the system refuses sockets to this node.
//!
//! Such a node keeps the connections that it has. But it cannot reach a peer that restarts, and that peer's replicas
//! and edge cannot reach it. So it should not lead.

use std::error::Error;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use marchland_storage::disk::is_refusal;
use tokio::time::Instant;

/// A refusal counts for so long: a node that leads nothing may not try again.
const COUNTS_FOR: Duration = Duration::from_secs(10);

/// When the last attempt to connect was refused, if it was.
#[derive(Debug, Default)]
pub(crate) struct Descriptors(Mutex<Option<Instant>>);

impl Descriptors {
    /// A stream to a peer was opened, or failed with this error.
    pub(crate) fn tried(&self, error: Option<&(dyn Error + 'static)>) {
        let mut causes = std::iter::successors(error, |&error| error.source());
        let is_refused = causes.any(|cause| cause.downcast_ref().is_some_and(is_refusal));
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = is_refused.then(Instant::now);
    }

    pub(crate) fn are_short(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).is_some_and(|at| at.elapsed() < COUNTS_FOR)
    }
}
