//! [`Shortage`]: whether a write waits for room on the disk.
//!
//! Under a quota the disk reports room, and the log goes on in files that it already has. The keyed store must grow,
//! and stands still. So the log takes its word for it, and the node acts as on any full disk.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

/// Counts the writes that wait. Clones share the count.
#[derive(Clone, Debug, Default)]
pub struct Shortage(Arc<AtomicU32>);

/// A write waits until this is dropped.
#[derive(Debug)]
pub(crate) struct WaitsForRoom(Shortage);

impl Shortage {
    /// Whether any write waits.
    #[must_use]
    pub fn lasts(&self) -> bool {
        self.0.load(Ordering::Relaxed) > 0
    }

    pub(crate) fn wait(&self) -> WaitsForRoom {
        self.0.fetch_add(1, Ordering::Relaxed);
        WaitsForRoom(self.clone())
    }
}

impl Drop for WaitsForRoom {
    fn drop(&mut self) {
        self.0.0.fetch_sub(1, Ordering::Relaxed);
    }
}
