//! What a replica shares with its arbiter. It is read without the region's worker, which may be busy or stalled.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_proto::cluster::{CompareReply, CompareRequest};
use marchland_proto::storage::StateCheck;
use marchland_types::{LogIndex, Position};
use tokio::sync::watch;

use super::{History, Point};

/// What a replica needs from the other voters before it can go on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Duty {
    /// Nothing.
    #[default]
    None,
    /// It has become the owner, and publishes nothing until it knows that it has the right state.
    TakeOver {
        /// Its last applied entry, which is of the term that it leads.
        applied: Position,
        /// Its state.
        point: Point,
        /// Whether the region sleeps, and so has nothing to publish.
        is_asleep: bool,
    },
    /// It owns the region, and publishes nothing until a majority has its state.
    Confirm {
        /// Its last applied entry, which is of the term that it leads.
        applied: Position,
        /// Its state.
        point: Point,
        /// Whether a majority has confirmed everything that it published before.
        is_unpublished: bool,
    },
    /// It has stopped, because its state differs from the one that the log names.
    Repair(Mismatch),
}

/// A hash in the log that differs from this replica's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Mismatch {
    /// The entry that carries the hash. It is not applied.
    pub entry: Position,
    /// What it says.
    pub check: StateCheck,
    /// What this replica had.
    pub own: Point,
    /// The executable that has most likely computed the other state.
    pub other_executable: u32,
    /// Whether this process would change history if it went on: see [`Provenance`](crate::Provenance).
    pub is_history: bool,
    /// Whether this replica has published effects of a state that no later owner has shown to have.
    pub has_published: bool,
    /// When it stopped, by the node's monotonic clock.
    pub since: Duration,
}

/// Cheap to clone.
#[derive(Clone, Default)]
pub struct Agreement(Arc<Shared>);

#[derive(Default)]
struct Shared {
    history: Mutex<History>,
    duty: watch::Sender<Duty>,
    is_exposed: watch::Sender<bool>,
    withholds: AtomicBool,
    attests: AtomicBool,
    /// Changes with the history, and when the replica stops.
    progress: watch::Sender<()>,
    is_disputed: AtomicBool,
}

impl Agreement {
    pub(crate) fn history(&self) -> MutexGuard<'_, History> {
        self.0.history.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// What the replica waits for now.
    #[must_use]
    pub fn duty(&self) -> Duty {
        *self.0.duty.borrow()
    }

    pub(crate) fn duties(&self) -> watch::Receiver<Duty> {
        self.0.duty.subscribe()
    }

    pub(crate) fn assign(&self, duty: Duty) {
        let is_stopped = matches!(duty, Duty::Repair(_));
        self.history().is_stopped = is_stopped;
        self.0.progress.send_if_modified(|()| is_stopped);
        self.0.duty.send_if_modified(|now| std::mem::replace(now, duty) != duty);
    }

    pub(crate) fn record(&self, point: Point, parts: &[(&'static str, u64)]) {
        self.history().record(point, parts);
        self.0.progress.send_replace(());
    }

    /// The hash after an entry, once that is applied. `None` if the replica has stopped before it, or has forgotten it.
    pub(crate) async fn hash_after(&self, index: LogIndex) -> Option<u64> {
        let mut progress = self.0.progress.subscribe();
        loop {
            {
                let history = self.history();
                if history.is_stopped || history.latest().index >= index {
                    return history.at_index(index).map(|point| point.hash);
                }
            }
            progress.changed().await.ok()?;
        }
    }

    /// Whether the region's rules need a majority to confirm every tick, even while its replicas seem to agree.
    pub(crate) fn attests(&self) -> bool {
        self.0.attests.load(Ordering::Relaxed)
    }

    pub(crate) fn set_attests(&self, attests: bool) {
        self.0.attests.store(attests, Ordering::Relaxed);
    }

    pub(crate) fn mismatch(&self) -> Option<Mismatch> {
        match self.duty() {
            Duty::Repair(mismatch) => Some(mismatch),
            Duty::None | Duty::TakeOver { .. } | Duty::Confirm { .. } => None,
        }
    }

    /// Whether the owner has a majority confirm each further tick before it publishes the effects.
    pub fn withhold(&self, withholds: bool) {
        self.0.withholds.store(withholds, Ordering::Relaxed);
    }

    pub(crate) fn withholds(&self) -> bool {
        self.0.withholds.load(Ordering::Relaxed)
    }

    /// Whether this replica has published effects of a state that perhaps no other replica has.
    pub(crate) fn is_exposed(&self) -> bool {
        *self.0.is_exposed.borrow()
    }

    pub(crate) fn expose(&self, is_exposed: bool) {
        self.0.is_exposed.send_if_modified(|now| std::mem::replace(now, is_exposed) != is_exposed);
    }

    /// Resolves when other replicas have every state whose effects this one has published.
    pub async fn shared(&self) {
        // The sender is this object's own.
        drop(self.0.is_exposed.subscribe().wait_for(|is_exposed| !is_exposed).await);
    }

    pub(crate) fn answer(&self, request: &CompareRequest, executable: u32) -> CompareReply {
        self.0.is_disputed.fetch_or(request.is_repair, Ordering::Relaxed);
        self.history().answer(request, executable)
    }

    /// Whether a diverged replica has asked for the right state since the last call.
    pub(super) fn take_dispute(&self) -> bool {
        self.0.is_disputed.swap(false, Ordering::Relaxed)
    }
}
