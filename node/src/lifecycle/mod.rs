//! Puts a node together, and takes it apart.

pub mod signals;
mod start;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::StreamExt;
use marchland_edge::{Edge, EdgeStats};
use marchland_proto::net::ClusterSecurity;
use marchland_raft::{Group, RaftNode};
use marchland_types::{GroupId, GroupKind, Term};
use tokio::sync::{Mutex, oneshot, watch};
use tokio::task::JoinSet;

use self::start::Start;
use crate::admin::NodeAdmin;
use crate::error::NodeError;
use crate::game::served::AnyServed;
use crate::host::SHARED_WITHIN;
use crate::leadership::handover::{HandedOver, hand_over};
use crate::lifecycle::signals::StopKind;
use crate::seams::{Seams, WriterEnd};
use crate::settings::NodeSettings;
use crate::storage::Storage;

/// How long raft's last checkpoints may take when the node stops, all together.
const PERSIST_WITHIN: Duration = Duration::from_secs(8);
/// How long regions may take to stand still when the node stops: a follower hears with the next heartbeat that the last
/// tick is committed.
const SETTLE_WITHIN: Duration = Duration::from_millis(500);
/// Nodes that are stopped by hand at the same moment are told within this time. Before that a follower only seems
/// settled: its owner's last tick would be in its log and not in its last checkpoint.
const TOLD_WITHIN: Duration = Duration::from_millis(250);
const SETTLE_AGAIN: Duration = Duration::from_millis(10);
/// Last checkpoints that are made at a time: enough to keep the disk busy, and few enough states encoded at once.
const PERSIST_AT_ONCE: usize = 16;
/// After a handover, players get the new owner's first ticks before they are sent away. Two short pauses are less
/// noticeable than one long one.
const SHOWN_FOR: Duration = Duration::from_millis(300);
/// How long connections may take to end when the node stops.
const DRAIN_WITHIN: Duration = Duration::from_secs(1);

/// A running node. Cheap to clone.
pub struct Node<S: Seams>(Arc<Inner<S>>);

impl<S: Seams> Clone for Node<S> {
    fn clone(&self) -> Self {
        Self(self.0.clone())
    }
}

struct Inner<S: Seams> {
    settings: NodeSettings,
    source: Arc<NodeAdmin<S::Clock>>,
    raft: Option<RaftNode>,
    edge: Option<Edge>,
    seams: S,
    /// Parts that end when the node stops, taken by [`Node::stop`].
    parts: Mutex<Option<Parts<S>>>,
    fatal: watch::Receiver<Option<String>>,
    stopping: watch::Sender<bool>,
}

struct Parts<S: Seams> {
    tasks: JoinSet<()>,
    /// They never end by themselves.
    watchers: JoinSet<()>,
    stop_server: oneshot::Sender<()>,
    edge_end: Option<WriterEnd>,
    storage: Option<Storage<S>>,
}

impl<S: Seams> Node<S> {
    /// Starts a node that runs a game: everything is open, and its groups take part, when this returns.
    pub async fn start(
        seams: S,
        settings: NodeSettings,
        served: impl Into<AnyServed<S>>,
        security: ClusterSecurity,
    ) -> Result<Self, NodeError> {
        let source = Arc::new(NodeAdmin::new(&settings, seams.clock()));
        Self::start_as(source, seams, settings, served.into(), security).await
    }

    /// The same for a node that can be asked already how it is. Dropped before it returns, the node does not start.
    pub async fn start_as(
        source: Arc<NodeAdmin<S::Clock>>,
        seams: S,
        settings: NodeSettings,
        served: AnyServed<S>,
        security: ClusterSecurity,
    ) -> Result<Self, NodeError> {
        let mut start = Start::new(&seams, &settings, &security, &source);
        // First of all: new nodes ask this one who they are before it knows who it is, and operators ask what it waits
        // for.
        let stop_server = start.serve_port().await?;
        let (mut raft, mut storage) = (None, None);
        let served = Arc::new(served);
        let library = start.library(served.clone());
        if settings.shard {
            let storage = storage.insert(start.open_storage().await?);
            let incarnation = start.learn_incarnation(storage).await?;
            let keyed = start.open_keyed(storage).await?;
            start.load_rules(&library, Some(&keyed)).await;
            let raft = raft.insert(start.start_raft(storage, incarnation)?);
            start.open_groups(storage, keyed.clone(), raft, served, library.clone()).await?;
            start.start_upkeep(storage, raft);
            start.start_sweeper(storage, keyed, raft);
        } else {
            start.start_edge_upkeep();
            start.load_rules(&library, None).await;
        }
        let (edge, edge_end) = start.start_edge(&library).await?.unzip();
        start.watch_overload(edge.clone());
        source.waits(None);
        let Start { tasks, watchers, fatal, stopping, .. } = start;
        let parts = Mutex::new(Some(Parts { tasks, watchers, stop_server, edge_end, storage }));
        Ok(Self(Arc::new(Inner { settings, source, raft, edge, seams, parts, fatal: fatal.subscribe(), stopping })))
    }

    /// Status, cuts and inspection of this node.
    #[must_use]
    pub fn admin(&self) -> Arc<NodeAdmin<S::Clock>> {
        self.0.source.clone()
    }

    /// What it was told.
    #[must_use]
    pub fn settings(&self) -> &NodeSettings {
        &self.0.settings
    }

    /// Counters of its edge.
    #[must_use]
    pub fn edge_stats(&self) -> Option<EdgeStats> {
        self.0.edge.as_ref().map(Edge::stats)
    }

    /// Its raft groups.
    #[must_use]
    pub fn groups(&self) -> Vec<Group> {
        self.0.raft.as_ref().map(|raft| raft.groups().to_vec()).unwrap_or_default()
    }

    /// The term of its vote in every group that it hosts, or has hosted.
    #[must_use]
    pub fn votes(&self) -> BTreeMap<GroupId, Term> {
        let Some(raft) = &self.0.raft else { return BTreeMap::new() };
        raft.known_groups().into_iter().filter_map(|group| Some((group, raft.voted_term(group)?))).collect()
    }

    /// The seams that it runs on.
    #[must_use]
    pub fn seams(&self) -> &S {
        &self.0.seams
    }

    /// Resolves with the reason when the node cannot go on: its log failed, or a task died.
    pub async fn fatal(&self) -> String {
        let mut fatal = self.0.fatal.clone();
        let reason = fatal.wait_for(Option::is_some).await.map(|r| r.clone());
        match reason {
            Ok(Some(reason)) => reason,
            _ => std::future::pending().await,
        }
    }

    /// Hands every group that this node leads to another replica, if one can take it. Call it before [`Node::stop`]
    /// when the other nodes keep running.
    pub async fn hand_over(&self) -> HandedOver {
        let groups = hand_over(self.groups()).await;
        if groups.handed_over > 0 && self.edge_stats().is_some_and(|edge| edge.clients > 0) {
            tokio::time::sleep(SHOWN_FOR).await;
        }
        groups
    }

    /// Stops in order: clients are told where to go, states are made durable, raft leaves, the log is closed.
    pub async fn stop(&self) -> Result<(), NodeError> {
        self.stop_as(StopKind::HandOver).await
    }

    /// The first half of a stop. Players are sent away and no tick is proposed, but raft goes on, so that every replica
    /// can apply the last one. The node's status says so. Cancel-safe.
    pub(crate) async fn stand_still(&self) {
        if let Some(parts) = self.0.parts.lock().await.as_mut() {
            self.end_work(parts).await;
        }
        // Whatever proposes for a region holds a receiver.
        self.0.stopping.closed().await;
        self.0.source.stands_still.store(true, Ordering::Relaxed);
    }

    async fn end_work(&self, parts: &mut Parts<S>) {
        if let Some(edge) = &self.0.edge {
            edge.shutdown();
        }
        if let Some(end) = &mut parts.edge_end {
            end.await;
        }
        parts.edge_end = None;
        parts.watchers.shutdown().await;
        self.0.stopping.send_replace(true);
    }

    /// [`Node::stop`], knowing whether the other nodes stop too.
    pub(crate) async fn stop_as(&self, kind: StopKind) -> Result<(), NodeError> {
        let Some(mut parts) = self.0.parts.lock().await.take() else { return Ok(()) };
        self.end_work(&mut parts).await;
        if let Some(raft) = &self.0.raft {
            // The keepers end their wait by themselves. The limit is for a task that hangs.
            let _ = tokio::time::timeout(SHARED_WITHIN, self.0.stopping.closed()).await;
            if kind == StopKind::AtOnce {
                tokio::time::sleep(TOLD_WITHIN).await;
            }
            settle(&raft.groups()).await;
            persist_all(raft.groups().to_vec()).await;
            raft.shutdown().await;
        }
        // The server may have ended by itself.
        let _ = parts.stop_server.send(());
        // Peers that stop as well keep their streams open to the end, and want no answer.
        let drain = if kind == StopKind::Together { Duration::ZERO } else { DRAIN_WITHIN };
        let drained = tokio::time::timeout(drain, async { while parts.tasks.join_next().await.is_some() {} });
        if drained.await.is_err() {
            parts.tasks.shutdown().await;
        }
        let fault = self.0.fatal.borrow().clone();
        if let Some(storage) = parts.storage {
            storage.close().await;
        }
        fault.map_or(Ok(()), |reason| Err(NodeError::Failed(reason)))
    }
}

/// Waits until the regions stand still everywhere. Then the last checkpoints have all of them, and a build with other
/// rules can take them over.
async fn settle(groups: &[Group]) {
    let mut moving: Vec<_> = groups.iter().filter(|group| group.id().kind() == Some(GroupKind::Region)).collect();
    let end = tokio::time::Instant::now() + SETTLE_WITHIN;
    loop {
        moving.retain(|group| !group.is_at_rest() && !group.is_settled());
        if moving.is_empty() || tokio::time::Instant::now() > end {
            return;
        }
        tokio::time::sleep(SETTLE_AGAIN).await;
    }
}

/// Makes what every group has applied durable, so that the next start is quick. The log has everything: without it that
/// one just takes longer.
async fn persist_all(groups: Vec<Group>) {
    let end = tokio::time::Instant::now() + PERSIST_WITHIN;
    let persist = async |group: Group| match tokio::time::timeout_at(end, group.persist_now()).await {
        Ok(Ok(_)) => {}
        Ok(Err(error)) => tracing::warn!(group = %group.id(), %error, "final checkpoint failed"),
        Err(_) => tracing::warn!(group = %group.id(), "final checkpoint timed out"),
    };
    futures::stream::iter(groups).for_each_concurrent(PERSIST_AT_ONCE, persist).await;
}
