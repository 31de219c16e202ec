//! Fills an empty data folder from a backup. Every group must come out with the hash that it had at the cut.

use anyhow::{Context, ensure};
use bytes::Bytes;
use marchland_admin::backup::{GroupState, Manifest, Shelf};
use marchland_proto::storage::{Genesis, NodeState};
use marchland_raft::{Applied, Snapshot};
use marchland_region::{GhostPosts, MemoryBody, RegionMachineOptions};
use marchland_router::restore_records;
use marchland_storage::disk::{Disk, RealDisk, replace_file};
use marchland_storage::folder::{FolderError, FolderOwner};
use marchland_storage::keyed::{KeyedNode, KeyedStore};
use marchland_storage::raft_log::LogOp;
use marchland_types::{CutNumber, GroupId, GroupKind, Incarnation, LogIndex, Position, RegionId, ReplicaId, Term};

use super::check::{check, same_hash, whole};
use super::{FolderBefore, Stopped, UNFINISHED, accounts};
use crate::clocks::NodeClock;
use crate::config::NodeConfig;
use crate::game::served::AnyServed;
use crate::seams::{Production, Seams};
use crate::settings::NodeSettings;

/// Restores a backup into a node's data folder. The world gets the name and the members of this configuration.
pub async fn restore(
    config: &NodeConfig,
    served: &AnyServed<Production>,
    shelf: &Shelf,
    backup: &Manifest,
) -> anyhow::Result<()> {
    let data = &config.data;
    ensure!(
        FolderOwner::is_new(&RealDisk, data)? && !data.join(UNFINISHED).exists(),
        "data folder {} is not empty: stop all nodes of the world, and move their data folders away first",
        data.display()
    );
    check(&config.world, served, shelf, backup)?;
    let mut before = FolderBefore::note(data)?;
    let mut stopped = match Stopped::open(NodeSettings { joins: false, ..NodeSettings::from_config(config)? }).await {
        Ok(stopped) => stopped,
        // Whatever is new in the folder is the other process's.
        Err(error) if matches!(error.downcast_ref(), Some(FolderError::Locked { .. })) => return Err(error),
        Err(error) => return Err(before.undo(error)),
    };
    // A node that was started here, and never became part of a world, has left these.
    before.overwrites(&["node", "members", "log", "checkpoints", "keyed"]);
    let filled = fill(&mut stopped, config, served, shelf, backup).await;
    stopped.storage.close().await;
    drop(stopped.keyed);
    filled.map_err(|error| before.undo(error))
}

async fn fill(
    stopped: &mut Stopped,
    config: &NodeConfig,
    served: &AnyServed<Production>,
    shelf: &Shelf,
    backup: &Manifest,
) -> anyhow::Result<()> {
    let data = &config.data;
    replace_file(&RealDisk, &data.join(UNFINISHED), b"")?;
    for state in &backup.groups {
        stopped.install(served, shelf, state).await.with_context(|| format!("cannot restore {}", state.id()))?;
    }
    // A realm that other worlds share has its own accounts, which are newer.
    if !backup.account_chunks.is_empty() && stopped.members.own_the_realm() {
        let (realm, position) = (GroupId::realm(), Position { term: Term(1), index: LogIndex(1) });
        let applied = Applied { position: Some(position), membership: Bytes::new() };
        accounts::install(&stopped.keyed.namespace(realm), accounts::pages(shelf, backup), &applied).await?;
        stopped.log(realm, LogOp::Purge(position)).await?;
    }
    let own = ReplicaId::new(config.node_id(), Incarnation(stopped.floor().await?));
    stopped.revive(own, own.incarnation().0, NodeState::Active, &[]).await?;
    stopped.storage.folder.set_incarnation(own.incarnation())?;
    RealDisk.remove(&data.join(UNFINISHED))?;
    RealDisk.sync_dir(data)?;
    Ok(())
}

impl Stopped {
    async fn install(&self, served: &AnyServed<Production>, shelf: &Shelf, state: &GroupState) -> anyhow::Result<()> {
        // A cut may lie in the middle of the entry after its index.
        let (group, position) = (state.id(), Position { term: Term(1), index: LogIndex(state.index + 1) });
        let applied = Applied { position: Some(position), membership: Bytes::new() };
        let mut state_hash = 0_u64;
        if group.kind() == Some(GroupKind::Region) {
            let region = served.game.region(RegionMachineOptions {
                group,
                region: RegionId(group.serial()),
                replica: ReplicaId::new(self.settings.node, Incarnation(0)),
                genesis: Genesis::default(),
                checkpoints: self.storage.checkpoints.clone(),
                executor: self.seams.executor(),
                clock: NodeClock::new(self.seams.clock(), &self.members),
                build: env!("CARGO_PKG_VERSION").to_owned(),
                budget: self.settings.budget,
                awaits_rules: false,
                ghosts: GhostPosts::default(),
                checks_determinism: false,
                provenance: marchland_region::Provenance::default(),
            });
            region.install(Snapshot { applied, body: Box::new(MemoryBody(whole(shelf, state)?)) }).await?;
            // From the checkpoint, as the node will.
            region.restored().await?;
            state_hash = region.inspect(CutNumber(0)).await.state_hash;
        } else {
            let store = self.keyed.namespace(group);
            for name in &state.chunks {
                state_hash = state_hash.wrapping_add(restore_records(&store, shelf.chunk(name)?, &applied).await?);
            }
            store.persist().await?;
        }
        same_hash(state, state_hash)?;
        self.log(group, LogOp::Purge(position)).await
    }
}
