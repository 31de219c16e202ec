//! The handle of one group on this node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use marchland_storage::raft_log::LogError;
use marchland_types::limits::LOG_ENTRY_MAX_BYTES;
use marchland_types::{GroupId, LogIndex, Position, ReplicaId, Term, planted};
use openraft::async_runtime::WatchReceiver;
use openraft::error::{
    ClientWriteError, Fatal, ForwardReason, ForwardToLeader, InitializeError, LinearizableReadError, RaftError,
};
use openraft::metrics::WaitError;
use openraft::{Instant as _, RaftMetrics, ReadPolicy, ServerState};
use tokio::sync::{Semaphore, watch};

use crate::api::{BoxFuture, Committed, Fit, GroupStatus, ProposeError, Role, Snapshot};
use crate::commits::COMMIT_EVERY;
use crate::lag::Lag;
use crate::log_store::LogStore;
use crate::machine::MachineState;
use crate::node::NodeInner;
use crate::probe::Probe;
use crate::quorum::Sign;
use crate::record;
use crate::rescue;
use crate::rest::Rest;
use crate::standby::{Standby, Word};
use crate::types::{self, Raft, TypeConfig, position};
use crate::unanswered::Unanswered;
use crate::waiting;

/// Room in an entry for what raft adds to a command.
const RECORD_BYTES: usize = 64;
/// Unacknowledged entries with which a replica still counts as caught up: what is in flight at any moment.
pub(crate) const CAUGHT_UP: u64 = 64;

/// How long the library may take to hear of a checkpoint before it is told again, and how often it is.
const TOLD_WITHIN: Duration = Duration::from_secs(1);
const TOLD_TIMES: u32 = 5;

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

    pub(crate) async fn snapshot(&self) -> Result<Option<Snapshot>, String> {
        match self.raft.get_snapshot().await {
            Ok(snapshot) => Ok(snapshot.map(|s| s.snapshot)),
            Err(error) => Err(error.to_string()),
        }
    }

    pub(crate) fn status(&self) -> GroupStatus {
        status_of(&self.state, &self.raft.metrics().borrow_watched())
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

    /// Makes the state durable and purges the log below it, but for what lagging followers may need.
    pub(crate) async fn persist(&self) -> Result<Option<Position>, String> {
        let Some(applied) = self.state.applied() else { return Ok(None) };
        let stands_still = |index: LogIndex| format!("stalled at entry {index}");
        if let Some(index) = self.state.halts().stuck() {
            return Err(stands_still(index));
        }
        let deadline = Duration::from_millis(self.timings.install_ms);
        let work = async {
            if !self.state.is_durable(applied) {
                // A separate task finishes the checkpoint even if the caller stops waiting.
                let state = self.state.clone();
                let made = tokio::spawn(async move { state.persist(applied).await });
                made.await.map_err(|e| e.to_string())??;
            }
            let Some(durable) = self.state.durable() else { return Ok(None) };
            self.cut_log(durable).await?;
            Ok(Some(durable))
        };
        let mut stuck = self.state.halts().watch_stuck();
        tokio::select! {
            biased;
            done = tokio::time::timeout(deadline, work) => {
                done.unwrap_or_else(|_| Err(format!("not durable within {deadline:?}")))
            }
            // Nothing is made durable before the group goes on, which may take as long as it takes. Others must not
            // wait for it.
            Ok(index) = stuck.wait_for(Option::is_some) => Err(stands_still(index.unwrap_or_default())),
        }
    }

    /// Tells the library of a checkpoint, and has it purge the log below, but for what is kept. If it does not listen,
    /// for it applies something that takes long, the next checkpoint cuts the log.
    async fn cut_log(&self, durable: Position) -> Result<(), String> {
        // It drops what it is told while it takes in another checkpoint.
        let _turn = self.telling.lock().await;
        let knows = |m: &RaftMetrics<TypeConfig>| m.snapshot.as_ref().map(position) >= Some(durable);
        let mut times = 0;
        while !knows(&self.raft.metrics().borrow_watched()) {
            if times == TOLD_TIMES || self.state.is_ahead() {
                return Ok(());
            }
            times += 1;
            self.raft.trigger().snapshot().await.map_err(|e| self.reason(&e))?;
            // One whom nobody waited for any more may have been in the way.
            match self.raft.wait(Some(TOLD_WITHIN)).metrics(knows, "the checkpoint").await {
                Ok(_) | Err(WaitError::Timeout(..)) => {}
                Err(error @ WaitError::ShuttingDown) => return Err(self.fault().unwrap_or_else(|| error.to_string())),
            }
        }
        let is_held = self.standby.log_hold.holds(self.store.memory_bytes(), self.limits.log_memory_bytes);
        if self.state.is_ahead() || is_held {
            return Ok(());
        }
        if let Some(upto) = self.store.purge_target(durable, self.limits.kept_bytes, self.limits.kept_entries) {
            self.raft.trigger().purge_log(upto.0).await.map_err(|e| self.reason(&e))?;
        }
        Ok(())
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

    /// Publishes a status, and tells the machine its role if that changed.
    fn publish(&self, status: GroupStatus) {
        let mut told = self.told.lock().unwrap_or_else(PoisonError::into_inner);
        if *told == Some(Role::Stopped) {
            return;
        }
        let (role, term) = (status.role, status.term);
        if told.is_none() || self.status.borrow().term != term {
            metrics::gauge!("marchland_group_term", "group" => self.id().to_string()).set(term.0 as f64);
        }
        self.status.send_if_modified(|now| {
            let changed = (now.role, now.term, now.leader, &now.voters, &now.learners, &now.fault)
                != (status.role, status.term, status.leader, &status.voters, &status.learners, &status.fault);
            *now = status;
            changed
        });
        if *told != Some(role) {
            *told = Some(role);
            tracing::info!(group = %self.id(), ?role, "role");
            self.mute(false);
            if let Role::Leader(_) = role {
                self.ticks_again();
                metrics::counter!("marchland_leaderships_total", "group" => self.id().to_string()).increment(1);
            }
            self.state.machine().role(role);
        }
    }

    /// The replica stopped: of itself, for want of its machine or log, or as it was told to.
    fn ended(&self) {
        let mut status = self.status();
        let reason = match &self.raft.metrics().borrow_watched().running_state {
            Ok(()) | Err(Fatal::Stopped) => None,
            Err(fatal @ (Fatal::StorageError(_) | Fatal::Panicked)) => Some(fatal.to_string()),
        };
        status.role = Role::Stopped;
        status.fault = self.fault().or(reason);
        self.publish(status);
    }
}

fn role_of(metrics: &RaftMetrics<TypeConfig>) -> Role {
    let leader = metrics.current_leader.map(ReplicaId);
    let term = Term(metrics.current_term);
    match metrics.state {
        ServerState::Leader => Role::Leader(term),
        ServerState::Follower | ServerState::Candidate => Role::Follower { term, leader },
        ServerState::Learner => Role::Learner { leader },
        ServerState::Shutdown => Role::Stopped,
    }
}

fn status_of(state: &MachineState, metrics: &RaftMetrics<TypeConfig>) -> GroupStatus {
    let fault = state.fault_now();
    let stopped = fault.is_some() || metrics.running_state.is_err();
    let index = |id: &types::LogId| LogIndex(id.index);
    let replication = if stopped { None } else { metrics.replication.as_ref() };
    let matched = replication.map(|replication| {
        replication
            .iter()
            .map(|(id, matched)| {
                let own = *id == metrics.id;
                let matched = if own { metrics.last_log_index.map(LogIndex) } else { matched.as_ref().map(index) };
                (ReplicaId(*id), matched)
            })
            .collect()
    });
    GroupStatus {
        role: if stopped { Role::Stopped } else { role_of(metrics) },
        term: Term(metrics.current_term),
        leader: metrics.current_leader.map(ReplicaId),
        last: metrics.last_log_index.map(LogIndex),
        committed: metrics.cluster_committed.as_ref().or(metrics.local_committed.as_ref()).map(index),
        applied: state.applied().map(|p| p.index),
        durable: state.durable().map(|p| p.index),
        voters: types::voters(&metrics.membership_config),
        learners: types::learners(&metrics.membership_config),
        matched: matched.unwrap_or_default(),
        fault,
        halted: state.halts().halted(),
    }
}

/// Notifies the machine and the watchers of the status whenever the role, term, leader, members or fault change.
async fn watch_role(group: Arc<GroupInner>) {
    let mut server = group.raft.server_metrics();
    let mut fault = group.state.fault();
    let mut held_up = group.store.held_up();
    let mut stuck = group.state.halts().watch_stuck();
    let mut waits = group.state.watch_waits();
    waits.mark_changed();
    loop {
        // A fault is seen before the library has stopped; the library may also have stopped of itself, for want of its
        // log.
        let failed = fault.borrow_and_update().is_some();
        if failed || group.raft.metrics().borrow_watched().running_state.is_err() {
            return group.ended();
        }
        group.probe.set_voters(server.borrow_watched().membership_config.membership().get_joint_config());
        group.publish(group.status());
        tokio::select! {
            biased;
            _ = fault.changed() => {}
            // The group has the senders of both.
            _ = held_up.changed() => group.tick_if_awake(),
            _ = waits.changed() => {
                if *waits.borrow_and_update() {
                    tokio::spawn(waiting::run(Arc::downgrade(&group)));
                }
            }
            _ = stuck.changed() => {
                let index = *stuck.borrow_and_update();
                if let Some(index) = index {
                    tokio::spawn(rescue::run(Arc::downgrade(&group), index));
                }
            }
            changed = server.changed() => if changed.is_err() {
                return group.ended();
            },
        }
    }
}

/// A group on this node. Cheap to clone.
#[derive(Clone)]
pub struct Group(pub(crate) Arc<GroupInner>);

impl Group {
    /// Its id.
    #[must_use]
    pub fn id(&self) -> GroupId {
        self.0.id()
    }

    /// Lets the group rest, which this replica leads, if nothing is under way and the other voters agree. Returns
    /// whether it rests. Whatever is wanted of it wakes it; until then it costs nothing.
    pub fn rest(&self) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            match self.0.node.upgrade() {
                Some(node) => self.0.try_rest(&node).await,
                None => false,
            }
        })
    }

    /// Whether it is at rest here.
    #[must_use]
    pub fn is_at_rest(&self) -> bool {
        matches!(self.0.rest(), Rest::Idle(_))
    }

    /// Proposes a command and waits until it is committed and applied here.
    ///
    /// Proposals of one group enter the log in the order in which their futures are first polled. Dropping the future
    /// does not withdraw the proposal.
    pub fn propose(&self, command: Bytes) -> BoxFuture<'_, Result<Committed, ProposeError>> {
        Box::pin(async move {
            let inner = &self.0;
            if command.len() > LOG_ENTRY_MAX_BYTES - RECORD_BYTES {
                return Err(
                    self.refused(format!("command is {} bytes, the maximum is {LOG_ENTRY_MAX_BYTES}", command.len()))
                );
            }
            self.check_running()?;
            if let Some(halt) = inner.state.halts().halted() {
                return Err(self.refused(format!("halted at entry {}: {}", halt.index, halt.reason)));
            }
            if inner.state.waits() && !inner.state.machine().calls(&command) {
                return Err(self.refused("the state belongs to a different build".into()));
            }
            let Ok(_permit) = inner.proposals.try_acquire() else {
                return Err(self.refused(format!("{} proposals are in flight", inner.limits.proposals_in_flight)));
            };
            if let Err(error) = inner.store.room() {
                return Err(self.refused(error.to_string()));
            }
            inner.check_lag(self.lag()).map_err(|reason| self.refused(reason))?;
            inner.wake_and_be_heard().await;
            inner.await_lease().await;
            inner.standby.is_cheap.store(inner.state.machine().is_cheap(), Ordering::Relaxed);
            let held = inner.store.memory_bytes();
            if held + command.len() as u64
                > inner.limits.log_memory_bytes.saturating_add(inner.standby.log_hold.allowance_bytes())
            {
                return Err(self.refused(format!("{held} bytes of log are waiting for a checkpoint")));
            }
            let write = inner.raft.client_write(record::command(&command));
            drop(command);
            let began = tokio::time::Instant::now();
            let outcome = match tokio::time::timeout(inner.propose, write).await {
                Ok(Ok(done)) => Ok(Committed { position: position(&done.log_id), answer: done.data.0 }),
                Ok(Err(error)) => Err(self.write_error(error)),
                Err(_) => Err(self.unknown(format!("not committed within {:?}", inner.propose))),
            };
            let (before, took) = (u64::from(self.commit_us()), began.elapsed().as_micros() as u64);
            inner.commit_us.store(((before * 15 + took) / 16) as u32, Ordering::Relaxed);
            match outcome {
                // Planted: an unknown outcome is taken for success.
                Err(ProposeError::Unknown { .. }) if planted!("unknown-taken-for-done") => {
                    Ok(Committed { position: self.applied().unwrap_or_default(), answer: Bytes::new() })
                }
                outcome => outcome,
            }
        })
    }

    /// The time from a proposal until it is applied here, as a moving average.
    #[must_use]
    pub fn commit_us(&self) -> u32 {
        self.0.commit_us.load(Ordering::Relaxed)
    }

    /// The group as it stands.
    #[must_use]
    pub fn status(&self) -> GroupStatus {
        let mut status = self.0.status();
        let watched = self.0.status.borrow();
        if watched.role == Role::Stopped {
            status.role = Role::Stopped;
            status.fault.clone_from(&watched.fault);
        }
        status
    }

    /// Changes whenever role, term, leader, members or fault do; the indices in it are those of that moment.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<GroupStatus> {
        self.0.status.subscribe()
    }

    /// The last entry that is applied here.
    #[must_use]
    pub fn applied(&self) -> Option<Position> {
        self.0.state.applied()
    }

    /// How far the state here is behind what is committed.
    #[must_use]
    pub fn lag(&self) -> Lag {
        self.0.state.behind().now()
    }

    /// By how many entries the majority's state is behind this leader's, according to their latest responses. Commits
    /// that the leader may not have announced yet do not count.
    #[must_use]
    pub fn standby_lag(&self) -> u64 {
        let voters = types::voters(&self.0.raft.metrics().borrow_watched().membership_config);
        let me = self.0.node.upgrade().map_or(ReplicaId(0), |node| node.me());
        self.0.standby.lag(me, self.applied().unwrap_or_default().index, &voters).saturating_sub(self.0.unannounced())
    }

    /// Whether everything in the log is applied: here, and as far as this leader was told by all other voters as well.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        let status = self.status();
        let me = if matches!(status.role, Role::Leader(_)) { status.leader } else { None };
        let applied = status.applied.unwrap_or_default();
        status.applied == status.last && me.is_none_or(|me| self.0.standby.have_applied(me, applied, &status.voters))
    }

    /// Whether the disk here has no room for new work: what is proposed is refused until there is some.
    #[must_use]
    pub fn is_short_of_room(&self) -> bool {
        self.0.is_short_of_room()
    }

    /// Whether the build here can go on from the state here.
    #[must_use]
    pub fn fit(&self) -> Fit {
        self.0.state.machine().fit()
    }

    /// The same of the other voters, as far as this leader was told.
    #[must_use]
    pub fn fits(&self) -> Vec<(ReplicaId, Fit)> {
        let status = self.status();
        let others = status.voters.into_iter().filter(|id| Some(*id) != status.leader);
        others.map(|id| (id, self.0.standby.fit(id))).collect()
    }

    /// The other voters that can take over, ordered by how much of the log they have. It leaves out those that have
    /// reported a full disk or other rules. A voter whose node keeps stalling is included only if there is no other.
    #[must_use]
    pub fn heirs(&self) -> Vec<ReplicaId> {
        let status = self.status();
        let furthest =
            |id: &ReplicaId| status.matched.iter().find(|(other, _)| other == id).and_then(|(_, matched)| *matched);
        let standby = &self.0.standby;
        let fit =
            |id: &ReplicaId| Some(*id) != status.leader && !standby.is_short_of_room(*id) && !standby.fit(*id).waits();
        // Who has the log and not the state would first apply what it missed, or stands still.
        let applied = status.applied.unwrap_or(LogIndex(0));
        let is_behind = |id: &ReplicaId| standby.lag_of(*id, applied) > CAUGHT_UP;
        let mut heirs: Vec<_> = status.voters.iter().copied().filter(fit).collect();
        let is_steady = |id: &ReplicaId| !self.0.is_stalling(*id, &status.voters);
        if heirs.iter().any(is_steady) {
            heirs.retain(is_steady);
        }
        heirs.sort_by_key(|id| (is_behind(id), std::cmp::Reverse(furthest(id))));
        heirs
    }

    /// Whether a member is an heir whose state has caught up, and whose node has not just stalled.
    #[must_use]
    pub fn can_take_over(&self, member: ReplicaId) -> bool {
        // Nobody reports during a rest, which begins only when all is applied.
        let lag = if self.is_at_rest() {
            0
        } else {
            self.0.standby.lag_of(member, self.status().applied.unwrap_or(LogIndex(0)))
        };
        let now = tokio::time::Instant::now();
        let was_late = self.0.node.upgrade().is_some_and(|node| node.pulses().was_late_alone(member, now));
        lag <= CAUGHT_UP && !was_late && self.heirs().contains(&member)
    }

    /// Gives a new group its founding members, of which this replica is one. Does nothing when the group has any log or
    /// vote already, so every member may call it at every start, with the same members.
    pub fn initialize<'a>(&'a self, voters: &'a BTreeSet<ReplicaId>) -> BoxFuture<'a, Result<(), ProposeError>> {
        Box::pin(async move {
            let members: BTreeMap<u64, openraft::EmptyNode> =
                voters.iter().map(|id| (id.0, openraft::EmptyNode::default())).collect();
            self.check_running()?;
            match self.0.raft.initialize(members).await {
                Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Ok(()),
                Err(RaftError::APIError(error)) => Err(self.refused(error.to_string())),
                Err(RaftError::Fatal(fatal)) => Err(self.stopped(self.0.reason(&fatal))),
            }
        })
    }

    /// Returns when the state here holds everything that was acknowledged anywhere before the call (ReadIndex: the
    /// leader asks a majority whether it still leads). Leaders only.
    pub fn read_barrier(&self) -> BoxFuture<'_, Result<LogIndex, ProposeError>> {
        Box::pin(async move {
            self.check_running()?;
            // Planted: a replica that believes that it leads reads its local state.
            if planted!("stale-read") {
                return Ok(self.applied().unwrap_or_default().index);
            }
            self.can_begin()?;
            self.0.wake_and_be_heard().await;
            match tokio::time::timeout(self.0.propose, self.0.raft.ensure_linearizable(ReadPolicy::ReadIndex)).await {
                Ok(Ok(read)) => Ok(LogIndex(read.index())),
                Ok(Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(forward)))) => {
                    Err(self.forward(&forward))
                }
                Ok(Err(RaftError::APIError(error @ LinearizableReadError::QuorumNotEnough(_)))) => {
                    Err(self.refused(error.to_string()))
                }
                Ok(Err(RaftError::Fatal(fatal))) => Err(self.stopped(self.0.reason(&fatal))),
                Err(_) => Err(self.refused(format!("no majority responded within {:?}", self.0.propose))),
            }
        })
    }

    /// A new leader answers no reads until it has committed an entry of its own term. With a full disk it cannot, so
    /// the caller gets an error at once.
    fn can_begin(&self) -> Result<(), ProposeError> {
        let status = self.0.status();
        let has_begun = self.applied().is_some_and(|applied| applied.term == status.term);
        match self.0.store.room() {
            Err(full @ (LogError::Full { .. } | LogError::Refused(_)))
                if !has_begun && matches!(status.role, Role::Leader(_)) =>
            {
                Err(self.refused(full.to_string()))
            }
            _ => Ok(()),
        }
    }

    /// Hands leadership to another voter, if that one answers heartbeats and has caught up; returns when it leads. A
    /// transfer to any other would leave the group without a leader for an election, and is refused.
    pub fn transfer_leadership(&self, to: ReplicaId) -> BoxFuture<'_, Result<(), ProposeError>> {
        Box::pin(async move {
            self.check_running()?;
            self.0.wake_and_be_heard().await;
            let status = self.status();
            if !matches!(status.role, Role::Leader(_)) {
                return Err(ProposeError::NotLeader { group: self.id(), leader: status.leader });
            }
            if !status.voters.contains(&to) {
                return Err(self.refused(format!("replica {to} is not a voter")));
            }
            if status.leader == Some(to) {
                return Ok(());
            }
            if self.0.standby.fit(to).waits() {
                return Err(self.refused(format!("replica {to} runs a build that is incompatible with the state")));
            }
            let matched = status.matched.iter().find(|(id, _)| *id == to).and_then(|(_, matched)| *matched);
            let last = status.last.map_or(0, |last| last.0);
            if matched.is_none_or(|matched| matched.0 + CAUGHT_UP < last) {
                let matched = matched.unwrap_or_default();
                return Err(self.refused(format!("replica {to} is at entry {matched} of {last}")));
            }
            let quiet = Duration::from_millis(self.0.timings.heartbeat_ms * 3);
            let metrics = self.0.raft.metrics();
            let heard = metrics.borrow_watched().heartbeat.as_ref().and_then(|h| h.get(&to.0).copied().flatten());
            if heard.is_none_or(|at| at.into_inner().elapsed() > quiet) {
                return Err(self.refused(format!("replica {to} has not responded for {quiet:?}")));
            }
            self.0.raft.trigger().transfer_leader(to.0).await.map_err(|e| self.stopped(self.0.reason(&e)))?;
            let arrived = |m: &RaftMetrics<TypeConfig>| m.current_leader == Some(to.0);
            match self.0.raft.wait(Some(self.0.propose)).metrics(arrived, "the new leader").await {
                Ok(_) => Ok(()),
                Err(error) => Err(self.unknown(error.to_string())),
            }
        })
    }

    /// Makes the applied state durable now and purges the log below. Returns what is durable.
    pub fn persist_now(&self) -> BoxFuture<'_, Result<Option<Position>, ProposeError>> {
        Box::pin(async move {
            self.check_running()?;
            self.0.persist().await.map_err(|reason| match self.0.fault() {
                Some(fault) => self.stopped(fault),
                None => self.refused(reason),
            })
        })
    }

    /// Like [`Group::persist_now`], but it also writes a state that was durable already, as after damage to its file.
    pub fn persist_again(&self) -> BoxFuture<'_, Result<Option<Position>, ProposeError>> {
        self.0.state.lose_durable();
        self.persist_now()
    }

    /// Purges the log up to an entry that [`Group::persist_now`] has made durable, without keeping any for followers
    /// that lag. Returns when the log has taken the purge.
    pub fn purge(&self, upto: LogIndex) -> BoxFuture<'_, Result<(), ProposeError>> {
        Box::pin(async move {
            self.check_running()?;
            let inner = &self.0;
            // The library never purges beyond the checkpoint that it knows.
            let is_held = inner.standby.log_hold.holds(inner.store.memory_bytes(), inner.limits.log_memory_bytes);
            if !is_held && !inner.state.is_ahead() {
                inner.raft.trigger().purge_log(upto.0).await.map_err(|e| self.stopped(inner.reason(&e)))?;
            }
            let is_purged = |m: &RaftMetrics<TypeConfig>| m.purged.is_some_and(|purged| purged.index >= upto.0);
            match inner.raft.wait(Some(inner.propose)).metrics(is_purged, "the purge").await {
                Ok(_) => Ok(()),
                Err(_) => Err(self.refused(format!("the log up to entry {upto} is still needed"))),
            }
        })
    }

    /// Asks for an election, after a pre-vote: it disturbs no leader that a majority follows. For tests.
    pub fn trigger_election(&self) -> BoxFuture<'_, Result<(), ProposeError>> {
        Box::pin(async move { self.0.raft.trigger().elect(true).await.map_err(|e| self.stopped(self.0.reason(&e))) })
    }

    /// Stops this replica and closes the group on this node. Log and state stay as they are.
    pub fn shutdown(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Some(node) = self.0.node.upgrade() {
                node.forget(self.id());
            }
            self.0.stop().await;
        })
    }

    /// Like [`Group::shutdown`], and then waits until nothing writes the replica's state any more, so that it can be
    /// deleted.
    pub fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.shutdown().await;
            self.0.state.seal().await;
        })
    }

    pub(crate) fn check_running(&self) -> Result<(), ProposeError> {
        if let Some(reason) = self.0.fault() {
            return Err(self.stopped(reason));
        }
        let watched = self.0.status.borrow();
        if watched.role == Role::Stopped {
            let reason = watched.fault.clone().unwrap_or_else(|| "closed on this node".into());
            return Err(self.stopped(reason));
        }
        Ok(())
    }

    pub(crate) fn write_error(&self, error: RaftError<TypeConfig, ClientWriteError<TypeConfig>>) -> ProposeError {
        match error {
            // Refused before anything was appended.
            RaftError::APIError(ClientWriteError::ForwardToLeader(forward)) => self.forward(&forward),
            // Appended here, then given up for another leader's log; may live on elsewhere.
            RaftError::APIError(error @ ClientWriteError::LogEntryDiscarded(_)) => self.unknown(error.to_string()),
            RaftError::APIError(error @ ClientWriteError::ChangeMembershipError(_))
            | RaftError::APIError(error @ ClientWriteError::PreconditionFailed(_)) => self.refused(error.to_string()),
            // Stopped while it was on its way.
            RaftError::Fatal(fatal) => self.unknown(self.0.reason(&fatal)),
        }
    }

    fn forward(&self, forward: &ForwardToLeader<TypeConfig>) -> ProposeError {
        match forward.reason {
            ForwardReason::NotLeader | ForwardReason::LeadershipTransfer => {
                ProposeError::NotLeader { group: self.id(), leader: forward.leader_id.map(ReplicaId) }
            }
            ForwardReason::LeaseExpired => self.refused("no recent contact with a majority; try again".into()),
        }
    }

    pub(crate) fn refused(&self, reason: String) -> ProposeError {
        ProposeError::Refused { group: self.id(), reason }
    }

    pub(crate) fn unknown(&self, reason: String) -> ProposeError {
        ProposeError::Unknown { group: self.id(), reason }
    }

    fn stopped(&self, reason: String) -> ProposeError {
        ProposeError::Fault { group: self.id(), reason }
    }
}
