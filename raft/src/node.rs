//! All groups of one node: opening and recovering them, their connections, and the order in which they are persisted.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use marchland_proto::cluster::RaftError;
use marchland_proto::cluster::RaftRefusal;
use marchland_proto::net::{ClusterSecurity, Transport};
use marchland_storage::raft_log::{LogOp, RaftLog};
use marchland_types::{GroupId, LogIndex, NodeId, Position, ReplicaId, Term, planted};
use tokio::sync::{Semaphore, watch};
use tokio::task::AbortHandle;
use tokio::time::Instant;

use crate::api::{BoxFuture, Machine, MachineFault, Snapshot};
use crate::beat::Beat;
use crate::folders::Folders;
use crate::group::{Group, GroupInner};
use crate::link::{LinkError, connector};
use crate::log_store::{AnyLog, FatalCell, LogStore, reconcile};
use crate::machine::{MachineAdapter, MachineState};
use crate::network::{Factory, Links};
use crate::options::{BadOptions, Limits, NodeOptions, Standing, Timings};
use crate::pulses::Pulses;
use crate::record;
use crate::rest;
use crate::scheduler;
use crate::service::RaftService;
use crate::snapshots::{self, Wanted};
use crate::standby::Standby;
use crate::timers::Awake;
use crate::turns::Turns;
use crate::types::Raft;
use crate::wire::refusal;

/// How far back the newest command of a log is looked for.
const LOOK_BACK: u64 = 8;

/// Why a group could not be opened.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// It is open already.
    #[error("{0} is already open")]
    AlreadyOpen(GroupId),
    /// The node is stopping.
    #[error("{0} cannot be opened: node is stopping")]
    Stopping(GroupId),
    /// The state machine's store is older than what is left in the log. See [`RaftNode::rebuild_group`].
    #[error("{group} was restored to {restored:?}, but its log begins after {purged}: its state must come from a peer")]
    StateLost {
        /// The group.
        group: GroupId,
        /// What the state machine holds.
        restored: Option<LogIndex>,
        /// The last entry that is gone from the log.
        purged: LogIndex,
    },
    /// No peer gave a snapshot.
    #[error("no peer has a snapshot of {group}: {reason}")]
    NoSnapshot {
        /// The group.
        group: GroupId,
        /// What the last peer said.
        reason: String,
    },
    /// The state machine failed.
    #[error(transparent)]
    Machine(#[from] MachineFault),
    /// The log failed, or holds something unreadable.
    #[error("{group} cannot be recovered: {reason}")]
    Recovery {
        /// The group.
        group: GroupId,
        /// What happened.
        reason: String,
    },
}

/// What the parts of a node share.
pub(crate) struct NodeInner {
    options: NodeOptions,
    log: Arc<dyn AnyLog>,
    links: Arc<Links>,
    slots: Mutex<Slots>,
    fatal: Arc<FatalCell>,
    closing: watch::Sender<bool>,
    received: Arc<Semaphore>,
    fetched: Arc<Semaphore>,
    pulses: Pulses,
    pub(crate) beat: Beat,
    pub(crate) awake: Awake,
    /// Until when other groups that were opened have their turn to elect.
    turns_until: Mutex<Option<Instant>>,
    pub(crate) turns: Mutex<Turns>,
    tasks: Mutex<Vec<AbortHandle>>,
    /// Replicas of another world that were told of. There are as many as nodes.
    strangers: Mutex<BTreeSet<ReplicaId>>,
    /// Peers that are being checked for an exit. Several streams of a peer end together.
    pub(crate) suspects: Mutex<BTreeSet<ReplicaId>>,
}

/// The groups of a node.
#[derive(Default)]
struct Slots {
    by_id: BTreeMap<GroupId, Slot>,
    /// Those that are open, as long as nothing has changed: there may be thousands, and many look at them several times
    /// a second.
    open: Option<Arc<[Group]>>,
}

enum Slot {
    Opening,
    Open(Arc<GroupInner>),
}

/// Holds a group's slot while it is being opened. It frees the slot if that fails or is cancelled.
struct Entered<'a>(&'a NodeInner, GroupId);

impl Drop for Entered<'_> {
    fn drop(&mut self) {
        let by_id = &mut self.0.slots().by_id;
        if matches!(by_id.get(&self.1), Some(Slot::Opening)) {
            by_id.remove(&self.1);
        }
    }
}

impl NodeInner {
    fn slots(&self) -> MutexGuard<'_, Slots> {
        self.slots.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn group(&self, id: GroupId) -> Option<Arc<GroupInner>> {
        match self.slots().by_id.get(&id) {
            Some(Slot::Open(group)) => Some(group.clone()),
            Some(Slot::Opening) | None => None,
        }
    }

    /// Whether a replica is a member of a group, as far as this node's replica of it knows.
    pub(crate) fn has_member(&self, id: GroupId, replica: ReplicaId) -> bool {
        self.group(id).is_some_and(|group| {
            let status = group.status();
            status.voters.contains(&replica) || status.learners.contains(&replica)
        })
    }

    pub(crate) fn groups(&self) -> Arc<[Group]> {
        let Slots { by_id, open } = &mut *self.slots();
        let is_open = |slot: &Slot| if let Slot::Open(group) = slot { Some(Group(group.clone())) } else { None };
        open.get_or_insert_with(|| by_id.values().filter_map(is_open).collect()).clone()
    }

    pub(crate) fn forget(&self, id: GroupId) {
        let mut slots = self.slots();
        slots.by_id.remove(&id);
        slots.open = None;
    }

    pub(crate) fn me(&self) -> ReplicaId {
        self.options.replica()
    }

    pub(crate) fn standing(&self, replica: ReplicaId) -> Standing {
        self.options.addresses.standing(replica)
    }

    /// Refuses a replica that has another data folder than the one that it is known by, or expects another one here:
    /// there was a second founding.
    pub(crate) fn is_of_this_world(&self, replica: ReplicaId, folders: Folders) -> Result<(), RaftError> {
        let (known, own) = (self.options.addresses.folder(replica), self.options.folder);
        let reason = if known.contradicts(folders.own) {
            format!("replica {replica} has data folder {known} in this world, not {}", folders.own)
        } else if own.contradicts(folders.expected) {
            format!("this replica has data folder {own}, not {}", folders.expected)
        } else {
            return Ok(());
        };
        let is_new = self.strangers.lock().unwrap_or_else(PoisonError::into_inner).insert(replica);
        if is_new {
            tracing::error!(
                %replica, reason,
                "contacted by a replica of a different world: either its node or this one was bootstrapped again. Its \
                 messages are ignored. Decide which world to keep, and move the other world's data folders away"
            );
        }
        Err(refusal(RaftRefusal::OtherReplica, reason))
    }

    pub(crate) fn hosts_realm(&self, node: NodeId) -> bool {
        self.options.addresses.hosts_realm(node)
    }

    pub(crate) fn timings(&self) -> &Timings {
        &self.options.timings
    }

    pub(crate) fn limits(&self) -> &Limits {
        &self.options.limits
    }

    pub(crate) fn room(&self) -> snapshots::Room<'_> {
        (self.options.limits.snapshot_bytes, self.options.spool.as_ref())
    }

    pub(crate) fn links(&self) -> &Links {
        &self.links
    }

    pub(crate) fn pulses(&self) -> &Pulses {
        &self.pulses
    }

    /// When a group that was opened just now begins to elect: those of many groups do not all at once.
    pub(crate) fn next_turn(&self) -> Option<Instant> {
        let mut until = self.turns_until.lock().unwrap_or_else(PoisonError::into_inner);
        let now = Instant::now();
        let turn = until.map_or(now, |until| until.max(now));
        *until = Some(turn + rest::TURN);
        (turn > now + rest::AT_ONCE).then_some(turn)
    }

    pub(crate) fn rank(&self, group: GroupId) -> u64 {
        self.options.rank(group)
    }

    pub(crate) fn patience(&self, group: GroupId) -> Duration {
        self.options.patience(group)
    }

    pub(crate) fn closing(&self) -> watch::Receiver<bool> {
        self.closing.subscribe()
    }

    pub(crate) fn received(&self) -> Arc<Semaphore> {
        self.received.clone()
    }

    pub(crate) fn fetched(&self) -> Arc<Semaphore> {
        self.fetched.clone()
    }

    /// A peer's state of a group, with an entry in it and what else is wanted.
    pub(crate) async fn fetch(
        &self,
        id: GroupId,
        peer: ReplicaId,
        at_least: LogIndex,
        wants: Bytes,
    ) -> Result<Snapshot, LinkError> {
        let way = (self.links.snapshot_channel(peer)?, self.links.folders(peer));
        let wanted = Wanted { group: id, from: self.me(), to: peer, at_least, wants };
        snapshots::fetch(way, wanted, self.timings(), self.room()).await
    }

    fn open<'a>(
        self: &'a Arc<Self>,
        id: GroupId,
        machine: Arc<dyn Machine>,
    ) -> BoxFuture<'a, Result<Arc<GroupInner>, OpenError>> {
        Box::pin(async move {
            let recovery = |reason: String| OpenError::Recovery { group: id, reason };
            let store = LogStore::new(id, self.log.clone(), self.fatal.clone());
            let restored = machine.restored().await?;
            let purged = store.state().purged;
            if let Some(purged) = purged
                && restored.position.is_none_or(|p| p.index < purged.index)
            {
                let restored = restored.position.map(|p| p.index);
                return Err(OpenError::StateLost { group: id, restored, purged: purged.index });
            }
            if let Some(applied) = restored.position {
                reconcile(&store, applied).await.map_err(|e| recovery(e.to_string()))?;
            }
            store.follow(machine.clone()).map_err(|e| recovery(e.to_string()))?;
            let state = MachineState::new(id, machine, restored, &store).map_err(|e| recovery(e.to_string()))?;
            let state = Arc::new(state);
            let config = self.options.config(id).map_err(|e| recovery(e.to_string()))?;
            let standby = Arc::new(Standby::default());
            let probe = Arc::new(self.options.probe());
            let factory =
                Factory { group: id, links: self.links.clone(), standby: standby.clone(), probe: probe.clone() };
            let me = self.me().0;
            // What was committed above the restored state is applied once a leader says so.
            let raft = Raft::new(me, config, factory, store.clone(), MachineAdapter(state.clone())).await;
            let raft = raft.map_err(|e| recovery(state.fault().borrow().clone().unwrap_or_else(|| e.to_string())))?;
            state.start();
            let group = GroupInner::new(self, state, store, raft, (standby, probe));
            group.take_turn(self);
            Ok(group)
        })
    }
}

/// The raft of one node.
#[derive(Clone)]
pub struct RaftNode(pub(crate) Arc<NodeInner>);

impl RaftNode {
    /// Starts without any group open. Must be called within a tokio runtime.
    pub fn start<T: Transport, L: RaftLog>(
        options: NodeOptions,
        transport: &T,
        security: &ClusterSecurity,
        log: L,
    ) -> Result<Self, BadOptions> {
        options.validate()?;
        let me = options.replica();
        let connector = connector(transport, security);
        let (timings, limits) = (options.timings.clone(), options.limits.clone());
        let links = Links::new((me, options.folder), timings, limits, options.addresses.clone(), connector);
        let at_once = options.limits.snapshots_at_once;
        let heartbeat = Duration::from_millis(options.timings.heartbeat_ms);
        let inner = Arc::new(NodeInner {
            options,
            log: Arc::new(log),
            links: Arc::new(links),
            slots: Mutex::default(),
            fatal: Arc::new(FatalCell::new(None)),
            closing: watch::Sender::new(false),
            received: Arc::new(Semaphore::new(at_once)),
            fetched: Arc::new(Semaphore::new(at_once)),
            pulses: Pulses::new(heartbeat),
            beat: Beat::new(heartbeat),
            awake: Awake::default(),
            turns_until: Mutex::default(),
            turns: Mutex::default(),
            tasks: Mutex::default(),
            strangers: Mutex::default(),
            suspects: Mutex::default(),
        });
        Ok(Self::run(inner))
    }

    /// Generic in nothing, so that what it spawns is compiled in this crate.
    fn run(inner: Arc<NodeInner>) -> Self {
        let persists = tokio::spawn(scheduler::run(Arc::downgrade(&inner))).abort_handle();
        let rests = tokio::spawn(rest::run(Arc::downgrade(&inner))).abort_handle();
        *inner.tasks.lock().unwrap_or_else(PoisonError::into_inner) = vec![persists, rests];
        Self(inner)
    }

    /// This node's replica id.
    #[must_use]
    pub fn replica(&self) -> ReplicaId {
        self.0.me()
    }

    /// Whether the system has refused a socket to a peer of late.
    #[must_use]
    pub fn is_short_of_descriptors(&self) -> bool {
        self.0.links.descriptors.are_short()
    }

    /// Every group that the log knows, open or not, sorted.
    #[must_use]
    pub fn known_groups(&self) -> Vec<GroupId> {
        self.0.log.groups()
    }

    /// The newest command in a group's log, and the bytes of all entries that the log still has. The group need not be
    /// open.
    #[must_use]
    pub fn last_command(&self, id: GroupId) -> (Option<Bytes>, u64) {
        let log = &self.0.log;
        let last = self.last_index(id).0;
        // Leaders and changes of members add entries that are no commands: one or two at an election.
        let newest = log.entries(id, LogIndex(last.saturating_sub(LOOK_BACK))..LogIndex(last + 1));
        (newest.iter().rev().find_map(|entry| record::body_of(&entry.payload)), log.memory_bytes(id))
    }

    /// The index of the last entry in a group's log, whether or not the group is open.
    #[must_use]
    pub fn last_index(&self, id: GroupId) -> LogIndex {
        self.0.log.state(id).last.map_or(LogIndex(0), |last| last.index)
    }

    /// Opens a group: restores it, and takes part from then on. What was committed above the restored state is applied
    /// as soon as there is a leader.
    ///
    /// A group whose log is empty waits to be initialised, or to be added as a learner.
    pub fn open_group<'a>(&'a self, id: GroupId, machine: Arc<dyn Machine>) -> BoxFuture<'a, Result<Group, OpenError>> {
        Box::pin(async move {
            let _entered = self.enter(id)?;
            self.finish(id, self.0.open(id, machine).await).await
        })
    }

    /// Opens a group whose state machine lost its store while log and vote are whole: the first of `peers` that gives a
    /// snapshot not older than the log restores it. Nothing is fetched when nothing is missing. A peer with incarnation
    /// 0 is whichever replica its node has now.
    pub fn rebuild_group<'a>(
        &'a self,
        id: GroupId,
        machine: Arc<dyn Machine>,
        peers: &'a [ReplicaId],
    ) -> BoxFuture<'a, Result<Group, OpenError>> {
        Box::pin(async move {
            let _entered = self.enter(id)?;
            let opened = match self.0.open(id, machine.clone()).await {
                // Planted: the log is cleared like the store, and the replica goes on under its id.
                Err(OpenError::StateLost { .. }) if planted!("log-cleared-id-kept") => {
                    let store = LogStore::new(id, self.0.log.clone(), self.0.fatal.clone());
                    drop(store.perform(LogOp::Forget).await);
                    self.0.open(id, machine).await
                }
                Err(OpenError::StateLost { purged, .. }) => match self.refill(id, &machine, peers, purged).await {
                    Ok(()) => self.0.open(id, machine).await,
                    Err(error) => Err(error),
                },
                opened => opened,
            };
            self.finish(id, opened).await
        })
    }

    /// The state of a group from the first of `peers` that gives one; nothing here changes.
    ///
    /// # Errors
    /// None does.
    pub fn state_of_peer<'a>(
        &'a self,
        id: GroupId,
        peers: &'a [ReplicaId],
    ) -> BoxFuture<'a, Result<Snapshot, OpenError>> {
        Box::pin(async move { Ok(self.fetch_any(id, peers, LogIndex(0)).await?.1) })
    }

    async fn refill(
        &self,
        id: GroupId,
        machine: &Arc<dyn Machine>,
        peers: &[ReplicaId],
        purged: LogIndex,
    ) -> Result<(), OpenError> {
        let (peer, snapshot) = self.fetch_any(id, peers, purged).await?;
        tracing::warn!(group = %id, %peer, at = ?snapshot.applied.position, "state rebuilt from a peer");
        Ok(machine.install(snapshot).await?)
    }

    /// The first snapshot that is not older than what is left of the log. A peer serves only a few at a time, and may
    /// be the only one that has the state, so this waits for a busy one.
    async fn fetch_any(
        &self,
        id: GroupId,
        peers: &[ReplicaId],
        purged: LogIndex,
    ) -> Result<(ReplicaId, Snapshot), OpenError> {
        let end = Instant::now() + Duration::from_millis(self.0.timings().chunk_ms);
        loop {
            let mut reason = "there are no peers".to_owned();
            let mut is_any_busy = false;
            for peer in peers.iter().filter(|peer| peer.node() != self.0.me().node()) {
                match self.0.fetch(id, *peer, purged, Bytes::new()).await {
                    Ok(snapshot) => return Ok((*peer, snapshot)),
                    Err(_) if is_any_busy => {}
                    Err(error) => {
                        is_any_busy = matches!(&error, LinkError::Refused(it) if it.code() == RaftRefusal::Busy);
                        reason = format!("replica {peer}: {error}");
                    }
                }
            }
            if !is_any_busy || Instant::now() >= end {
                return Err(OpenError::NoSnapshot { group: id, reason });
            }
            tokio::time::sleep(Duration::from_millis(self.0.timings().heartbeat_ms)).await;
        }
    }

    fn enter(&self, id: GroupId) -> Result<Entered<'_>, OpenError> {
        if *self.0.closing.borrow() {
            return Err(OpenError::Stopping(id));
        }
        let mut slots = self.0.slots();
        if slots.by_id.contains_key(&id) {
            return Err(OpenError::AlreadyOpen(id));
        }
        slots.by_id.insert(id, Slot::Opening);
        Ok(Entered(&self.0, id))
    }

    async fn finish(&self, id: GroupId, opened: Result<Arc<GroupInner>, OpenError>) -> Result<Group, OpenError> {
        let group = opened?;
        if *self.0.closing.borrow() {
            group.stop().await;
            return Err(OpenError::Stopping(id));
        }
        let mut slots = self.0.slots();
        slots.by_id.insert(id, Slot::Open(group.clone()));
        slots.open = None;
        drop(slots);
        Ok(Group(group))
    }

    /// Forgets log and vote of a group whose replica left it for good. The group must be closed here.
    pub fn forget_group(&self, id: GroupId) -> BoxFuture<'_, Result<(), OpenError>> {
        Box::pin(async move {
            let _entered = self.enter(id)?;
            let store = LogStore::new(id, self.0.log.clone(), self.0.fatal.clone());
            let done = store.perform(LogOp::Forget).await;
            done.map_err(|e| OpenError::Recovery { group: id, reason: e.to_string() })
        })
    }

    /// Purges the committed entries of a closed group whose state is about to be deleted.
    ///
    /// The vote and the rest of the log stay. A node that returns to the group has the same replica id, so it must
    /// keep its promises. It is then a replica that has lost its state: see [`RaftNode::rebuild_group`].
    pub fn retire_group(&self, id: GroupId) -> BoxFuture<'_, Result<(), OpenError>> {
        Box::pin(async move {
            let _entered = self.enter(id)?;
            let store = LogStore::new(id, self.0.log.clone(), self.0.fatal.clone());
            // A crash may bring back an uncommitted entry in the place of the marked one.
            let is_logged = |mark: &Position| {
                self.0.log.entries(id, mark.index..mark.index.next()).iter().any(|entry| entry.position == *mark)
            };
            let op = match store.state().committed.filter(is_logged) {
                // Planted: a replica that leaves its group forgets its vote.
                _ if planted!("vote-forgotten") => LogOp::Forget,
                Some(committed) => LogOp::Purge(committed),
                None => return Ok(()),
            };
            store.perform(op).await.map_err(|e| OpenError::Recovery { group: id, reason: e.to_string() })
        })
    }

    /// The term of a group's saved vote, whether or not the group is open.
    #[must_use]
    pub fn voted_term(&self, id: GroupId) -> Option<Term> {
        Some(Term(record::to_vote(&self.0.log.state(id).vote?).ok()?.leader_id.term))
    }

    /// An open group.
    #[must_use]
    pub fn group(&self, id: GroupId) -> Option<Group> {
        self.0.group(id).map(Group)
    }

    /// Every open group, sorted by id. Costs next to nothing while none is opened or closed.
    #[must_use]
    pub fn groups(&self) -> Arc<[Group]> {
        self.0.groups()
    }

    /// What peers call.
    #[must_use]
    pub fn service(&self) -> RaftService {
        RaftService(self.0.clone())
    }

    /// Resolves, with the reason, when the log was poisoned: the node must stop, and recovers by a restart.
    pub fn fatal(&self) -> BoxFuture<'_, String> {
        Box::pin(async move {
            let mut fatal = self.0.fatal.subscribe();
            // Cloned at once, so that no lock is held while waiting and the future can be sent.
            let reason = fatal.wait_for(Option::is_some).await.map(|reason| reason.clone());
            match reason {
                Ok(reason) => reason.unwrap_or_default(),
                // The sender lives as long as this node.
                Err(_) => std::future::pending().await,
            }
        })
    }

    /// Stops every group and connection. Log and state stay; nothing is persisted that is not durable already.
    pub fn shutdown(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.0.closing.send_replace(true);
            for task in self.0.tasks.lock().unwrap_or_else(PoisonError::into_inner).drain(..) {
                task.abort();
            }
            let groups = self.0.groups();
            futures::future::join_all(groups.iter().map(|group| group.0.stop())).await;
            *self.0.slots() = Slots::default();
            self.0.links.close();
        })
    }
}
