//! Makes a node's disk fit the placement: chooses the groups to open, and deletes the state of those that have left.
//!
//! A node acts only on a table that is durable in its own copy of the directory, so it starts with the right groups
//! even while the directory has no leader. It closes and deletes only by a table that the leader has confirmed.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::time::Duration;

use marchland_proto::cluster::OperateRequest;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::codes::Code;
use marchland_proto::storage::Placement;
use marchland_raft::OpenError;
use marchland_region::Executor;
use marchland_storage::checkpoint::CheckpointError;
use marchland_storage::keyed::{KeyedError, KeyedNode, KeyedStore};
use marchland_types::{GroupId, GroupKind, LogIndex, WorldId, planted, point};
use tokio::sync::oneshot;
use tokio::time::timeout;

use super::{Context, Replicas};
use crate::error::NodeError;
use crate::members::Members;
use crate::seams::Seams;

/// How long this node's copy of the directory may take to apply what the leader has.
const CATCH_UP_WITHIN: Duration = Duration::from_secs(1);

/// Why the disk does not fit the table yet. It is tried again.
#[derive(Debug, thiserror::Error)]
pub(super) enum Unfit {
    #[error("the directory's leader has not confirmed the placement")]
    Unconfirmed,
    #[error("a replica that has left is still open")]
    Open,
    #[error("the node is stopping")]
    Stopping,
    #[error(transparent)]
    Log(#[from] OpenError),
    #[error(transparent)]
    Checkpoints(#[from] CheckpointError),
    #[error(transparent)]
    Keyed(#[from] KeyedError),
}

/// Whether this node's table has every change that the directory committed before the call.
pub(crate) async fn confirm(replicas: Replicas, members: Members, world: WorldId) -> bool {
    let directory = replicas.get(GroupId::directory(world)).and_then(|hosted| hosted.operations());
    let Some(operations) = directory else { return false };
    let reply = operations.answer(OperateRequest { what: Some(What::Placement(true)) }).await;
    let mut tables = members.registry.watch_placement();
    let caught_up = tables.wait_for(|table| table.as_ref().is_some_and(|table| table.epoch >= reply.placement_epoch));
    reply.code == Code::Ok as u32 && timeout(CATCH_UP_WITHIN, caught_up).await.is_ok_and(|table| table.is_ok())
}

impl<S: Seams> Context<S> {
    /// Those of the world's groups that belong on this node.
    pub(super) async fn hosted_here(&self, mut groups: Vec<GroupId>) -> Result<Vec<GroupId>, NodeError> {
        let Some(table) = self.members.registry.placement() else {
            if self.awaits_table().await? {
                groups.retain(|group| self.raft.last_index(*group) > LogIndex(0));
            }
            return Ok(groups);
        };
        let is_needed = |table: &Placement, group| table.get(group).is_some_and(|e| e.needs(self.members.own()));
        let is_open = |group| self.replicas.get(group).is_some();
        // A newer table may have brought the group back, and made this replica a voter again.
        let closes = groups.iter().any(|group| is_open(*group) && !is_needed(&table, *group)) && self.confirm().await;
        // Planted: a replica stays open after it has left its group.
        let closes = closes && !planted!("zombie-stays-open");
        let table = self.members.registry.placement().unwrap_or(table);
        if closes || groups.iter().any(|group| is_needed(&table, *group) && !is_open(*group)) {
            self.make_durable(&table).await?;
        }
        groups.retain(|group| is_needed(&table, *group) || is_open(*group) && !closes);
        Ok(groups)
    }

    async fn confirm(&self) -> bool {
        confirm(self.replicas.clone(), self.members.clone(), self.settings.world).await
    }

    /// Whether the world is placed, or is about to be created so, and its table has not arrived yet.
    pub(super) async fn awaits_table(&self) -> Result<bool, NodeError> {
        if self.members.registry.placement().is_some() {
            return Ok(false);
        }
        let directory =
            if self.settings.replicas.is_some() { self.front.directories().get(self.settings.world) } else { None };
        let Some(directory) = directory else { return Ok(self.members.is_placed()) };
        // In this order, because one entry writes both.
        let is_born = directory.view().world().await?.is_some();
        Ok(!is_born || directory.view().operations().await?.placement.is_some() || self.members.is_placed())
    }

    async fn make_durable(&self, table: &Placement) -> Result<(), KeyedError> {
        if self.durable_epoch.load(Ordering::Relaxed) < table.epoch {
            self.keyed.namespace(GroupId::directory(self.settings.world)).persist().await?;
            self.durable_epoch.store(table.epoch, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Runs a job that waits for the disk on the executor's background thread.
    async fn on_disk<T: Send + 'static>(&self, job: impl FnOnce() -> T + Send + 'static) -> Result<T, Unfit> {
        let (done, result) = oneshot::channel();
        // A job that is not taken drops its sender.
        let _ = self.seams.executor().submit_background(GroupId(0), Box::new(move || drop(done.send(job()))));
        result.await.map_err(|_| Unfit::Stopping)
    }
}

/// Deletes the state of the replicas that have left their groups.
#[derive(Default)]
pub(super) struct Sweeper {
    has_begun: bool,
    /// Retired since the node started. After a crash in the middle, the next start does it again.
    swept: BTreeSet<GroupId>,
}

impl Sweeper {
    pub(super) async fn sweep<S: Seams>(&mut self, context: &Context<S>) -> Result<(), Unfit> {
        let Context { raft, members, keyed, checkpoints, replicas, .. } = context;
        let Some(table) = members.registry.placement() else { return Ok(()) };
        // Planted: what a crash left behind is not looked for.
        if !std::mem::replace(&mut self.has_begun, true) && planted!("orphan-after-crash") {
            self.swept.extend(raft.known_groups());
        }
        let has_left = |table: &Placement, group: &GroupId| {
            group.kind() != Some(GroupKind::Directory)
                && table.get(*group).is_some_and(|entry| !entry.needs(members.own()))
        };
        self.swept.retain(|group| has_left(&table, group));
        let mut left = raft.known_groups();
        left.retain(|group| has_left(&table, group) && !self.swept.contains(group));
        if replicas.all().iter().any(|(group, _)| has_left(&table, group)) {
            return Err(Unfit::Open);
        }
        if left.is_empty() {
            return Ok(());
        }
        if !context.confirm().await {
            return Err(Unfit::Unconfirmed);
        }
        let table = members.registry.placement().ok_or(Unfit::Unconfirmed)?;
        context.make_durable(&table).await?;
        let listed = checkpoints.clone();
        let saved: BTreeSet<_> = context.on_disk(move || listed.list()).await??.iter().map(|info| info.group).collect();
        let keyed_groups = keyed.groups().await?;
        for group in left.into_iter().filter(|group| has_left(&table, group)) {
            point!("placement.before_retire");
            raft.retire_group(group).await?;
            point!("placement.purged");
            if saved.contains(&group) {
                let checkpoints = checkpoints.clone();
                context.on_disk(move || checkpoints.remove_group(group)).await??;
            } else if keyed_groups.contains(&group) {
                keyed.remove(group).await?;
            }
            tracing::info!(%group, "replica retired");
            self.swept.insert(group);
        }
        Ok(())
    }
}
