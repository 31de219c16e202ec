//! Spreads one path search over many ticks.
//!
//! The search is an `async` function only so that it can stop anywhere; no runtime is involved. Its outcome depends on
//! its inputs and its total allowance, never on how that was divided. A replica that has lost it repeats the work.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::task::{Context, Poll, Waker};

use super::{Block, Level};

/// The corners of a path, if there is one, and the shifts that the search has tried.
pub(crate) type Outcome = (Option<Vec<[f32; 3]>>, u32);

/// The shifts that a search may have tried by now.
pub(super) struct Allowance(pub(super) AtomicU32);

impl Allowance {
    pub(super) fn reaches(&self, shifts: u32) -> impl Future<Output = ()> {
        poll_fn(move |_| if shifts <= self.0.load(Ordering::Relaxed) { Poll::Ready(()) } else { Poll::Pending })
    }
}

/// Runs a search until it ends or has used its allowance.
pub(super) fn resume(search: Pin<&mut dyn Future<Output = Outcome>>) -> Option<Outcome> {
    match search.poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(outcome) => Some(outcome),
        Poll::Pending => None,
    }
}

pub(crate) struct PacedSearch {
    pub(crate) level: Arc<Level>,
    allowance: Arc<Allowance>,
    search: Pin<Box<dyn Future<Output = Outcome> + Send>>,
    outcome: Option<Outcome>,
}

impl PacedSearch {
    /// See [`Level::path`].
    pub(crate) fn new(level: Arc<Level>, ends: [[f32; 3]; 2], blocks: Arc<[Block]>, limit: u32) -> Self {
        let allowance = Arc::new(Allowance(0.into()));
        Self {
            level: level.clone(),
            allowance: allowance.clone(),
            search: Box::pin(async move { level.search(ends, &blocks, limit, &allowance).await }),
            outcome: None,
        }
    }

    /// `None` if the whole search needs more shifts than these.
    pub(crate) fn within(&mut self, shifts: u32) -> Option<Outcome> {
        if self.outcome.is_none() {
            self.allowance.0.store(shifts, Ordering::Relaxed);
            self.outcome = resume(self.search.as_mut());
        }
        self.outcome.clone().filter(|(_, needed)| *needed <= shifts)
    }
}
