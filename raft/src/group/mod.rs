//! One open group on this node: its parts, what it takes on, and how it stops.
//!
//! | File | Job |
//! |---|---|
//! | `handle.rs` | what other crates ask of a [`Group`]: proposals, reads and leadership |
//! | `persist.rs` | makes the state durable, and cuts the log below it |
//! | `status.rs` | the status, and the task that reports changes of role |

mod handle;
mod persist;
mod status;

use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use marchland_storage::raft_log::LogError;
use marchland_types::GroupId;
use openraft::async_runtime::WatchReceiver;
use openraft::error::Fatal;
use tokio::sync::{Semaphore, watch};

use self::status::{status_of, watch_role};
use crate::api::{GroupStatus, Role};
use crate::commits::COMMIT_EVERY;
use crate::lag::Lag;
use crate::log_store::LogStore;
use crate::machine::MachineState;
use crate::node::NodeInner;
use crate::probe::Probe;
use crate::quorum::Sign;
use crate::rest::Rest;
use crate::standby::{Standby, Word};
use crate::types::{Raft, TypeConfig};
use crate::unanswered::Unanswered;

/// Unacknowledged entries with which a replica still counts as caught up: what is in flight at any moment.
pub(crate) const CAUGHT_UP: u64 = 64;

/// A group on this node. Cheap to clone.
#[derive(Clone)]
pub struct Group(pub(crate) Arc<GroupInner>);

/// What the node knows of an open group.
pub(crate) struct GroupInner {
    pub(crate) state: Arc<MachineState>,
    pub(crate) store: LogStore,
    raft: Raft,
    pub(crate) standby: Arc<Standby>,
    pub(crate) probe: Arc<Probe>,
    pub(crate) rest: Mutex<Rest>,
    /// See [`crate::timers`].
    pub(crate) is_muted: AtomicBool,
    pub(crate) lease_queue: tokio::sync::Mutex<()>,
    pub(crate) sign: Sign,
    commit_us: AtomicU32,
    pub(crate) unanswered: Unanswered,
    pub(crate) node: std::sync::Weak<NodeInner>,
    pub(crate) proposals: Semaphore,
    /// Held while the library is notified of a checkpoint.
    telling: tokio::sync::Mutex<()>,
    propose: Duration,
    pub(crate) limits: crate::options::Limits,
    pub(crate) timings: crate::options::Timings,
    status: watch::Sender<GroupStatus>,
    /// What the machine was told last. Nothing follows [`Role::Stopped`].
    told: Mutex<Option<Role>>,
}

impl GroupInner {
    pub(crate) fn new(
        node: &Arc<NodeInner>,
        state: Arc<MachineState>,
        store: LogStore,
        raft: Raft,
        (standby, probe): (Arc<Standby>, Arc<Probe>),
    ) -> Arc<Self> {
        let limits = node.limits().clone();
        let timings = node.timings().clone();
        let first = status_of(&state, &raft.metrics().borrow_watched());
        let inner = Arc::new(Self {
            state,
            store,
            raft,
            standby,
            probe,
            rest: Mutex::default(),
            is_muted: AtomicBool::new(false),
            lease_queue: tokio::sync::Mutex::default(),
            sign: Sign::default(),
            commit_us: AtomicU32::new(0),
            unanswered: Unanswered::new(Duration::from_millis(timings.append_ms)),
            node: Arc::downgrade(node),
            proposals: Semaphore::new(limits.proposals_in_flight),
            telling: tokio::sync::Mutex::default(),
            propose: Duration::from_millis(timings.propose_ms),
            limits,
            timings,
            status: watch::Sender::new(first),
            told: Mutex::new(None),
        });
        tokio::spawn(watch_role(inner.clone()));
        inner
    }

    pub(crate) fn raft(&self) -> &Raft {
        &self.raft
    }

    pub(crate) fn id(&self) -> GroupId {
        self.state.group
    }

    pub(crate) fn fault(&self) -> Option<String> {
        self.state.fault_now()
    }

    /// What this replica reports about itself to the leader.
    pub(crate) fn word(&self) -> Word {
        let applied = self.state.applied().unwrap_or_default().index;
        let short_of_room =
            self.is_short_of_room() || self.node.upgrade().is_some_and(|node| node.links().descriptors.are_short());
        let machine = self.state.machine();
        Word { applied, short_of_room, fit: machine.fit(), determinism: machine.determinism() }
    }

    fn unannounced(&self) -> u64 {
        if self.standby.is_cheap.load(Ordering::Relaxed) { COMMIT_EVERY - 1 } else { 0 }
    }

    fn is_short_of_room(&self) -> bool {
        matches!(self.store.room(), Err(LogError::Full { .. } | LogError::Refused(_)))
    }

    /// Whether entries of a leader are taken on. One that is refused offers them again: what waits here, for the state
    /// machine or for a checkpoint, is bounded, however long that takes. Until a leader has committed something in this
    /// run they are, since it cannot otherwise.
    pub(crate) fn takes_entries(&self) -> Result<(), String> {
        self.store.room().map_err(|error| error.to_string())?;
        let behind = self.state.behind();
        self.check_lag(behind.now())?;
        let held = self.store.memory_bytes();
        if behind.is_led()
            && held
                > self.limits.log_memory_bytes.saturating_mul(2).saturating_add(self.standby.log_hold.allowance_bytes())
        {
            return Err(format!("{held} bytes of log are waiting for a checkpoint"));
        }
        Ok(())
    }

    fn check_lag(&self, lag: Lag) -> Result<(), String> {
        if lag.entries < self.limits.unapplied_entries {
            return Ok(());
        }
        Err(format!("{} entries are waiting to be applied on this node, the oldest for {:?}", lag.entries, lag.waits))
    }

    fn reason(&self, fatal: &Fatal<TypeConfig>) -> String {
        self.fault().unwrap_or_else(|| fatal.to_string())
    }

    /// Stops the replica: nothing is applied, answered or proposed from here on. Its log and state stay.
    pub(crate) async fn stop(self: &Arc<Self>) {
        self.tell_that_it_ended();
        self.state.halts().close();
        // The only error is a panic within the library, which its own task has reported.
        if let Err(error) = self.raft.shutdown().await {
            tracing::error!(group = %self.id(), %error, "group did not stop cleanly");
        }
        self.ended();
    }
}
