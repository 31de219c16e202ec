//! A world goes on from one data folder: one that a backup is restored into, the last survivor's, or a copy.
//!
//! The node is stopped meanwhile. It becomes the only voter of every group, and other nodes join it with empty folders.
//! The world gets a new lineage and a higher floor. These keep out every other folder from before, whose log would
//! contradict the new one. It also begins an [`Era`], so that it issues no id of the history that was lost.

mod accounts;
mod check;
mod credentials;
mod later;
mod nodes;
mod published;
mod records;
mod renames;
mod restore;
mod sessions;
mod survivors;
mod undo;
mod upgrade;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, ensure};
use bytes::Bytes;
use futures::future::{LocalBoxFuture, try_join_all};
use marchland_proto::cluster::ClockRequest;
use marchland_proto::cluster::clocks_client::ClocksClient;
use marchland_proto::net::{ClusterClient, ClusterSecurity, TokioTransport, node_channel};
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::{
    Ancestry, Fork, NodeState, RegionEntry, Revival, Roster, RosterNode, realm_entry, region_entry,
};
use marchland_raft::go_on_alone;
use marchland_region_core::ERA_ENTRY_FORMAT;
use marchland_router::DirectoryView;
use marchland_router_core::{encode_entry, encode_realm_entry};
use marchland_storage::disk::Disk;
use marchland_storage::folder::{DataFolder, FolderOwner};
use marchland_storage::keyed::KeyedNode;
use marchland_storage::raft_log::{LogOp, RaftLog};
use marchland_types::seam::{Clock, Entropy};
use marchland_types::{Era, GroupId, GroupKind, NodeId, ReplicaId};
use prost::Message;
use tokio::sync::oneshot;

pub use self::check::check;
pub use self::credentials::Credentials;
pub use self::later::{ChatMute, LaterChanges};
pub use self::nodes::LastKnown;
pub use self::published::{game_of_backup, successor_of_backup};
pub use self::renames::{Rename, Renames};
pub use self::restore::{AccountSource, RestorePlan, restore, restore_with};
pub use self::survivors::Sources;
pub use self::undo::FolderBefore;
use crate::config::NodeConfig;
use crate::members::{Members, stored};
use crate::seams::{Production, Seams};
use crate::settings::NodeSettings;
use crate::storage::Storage;

/// Lies in a data folder until its restore is done.
pub(crate) const UNFINISHED: &str = "restoring";
/// The lost nodes may have issued incarnations of which this folder has not heard, but not half as many as this.
const FLOOR_STEP: u32 = 100;
/// Bounds the world's record in the directory, and every manifest.
const FORKS_MAX: usize = 64;
const ANSWER_WITHIN: Duration = Duration::from_secs(3);

/// The data folder of a node that does not run.
struct Stopped<S: Seams = Production> {
    seams: S,
    settings: NodeSettings,
    storage: Storage<S>,
    keyed: S::KeyedNode,
    members: Members,
}

/// What a revived world begins with.
#[derive(Default)]
struct Restart {
    /// The only voter.
    own: ReplicaId,
    floor: u32,
    /// The newest that the lost history is known to have had.
    last_era: Era,
    nodes: Vec<RosterNode>,
    is_copy: bool,
    /// Whether all groups come from one cut, as those of a backup do.
    is_consistent: bool,
    /// What a restore knows of the fork. The data folder supplies the rest.
    fork: Fork,
    /// The directory applies these before any player can sign in.
    entries: Vec<Body>,
}

impl Stopped {
    async fn open(settings: NodeSettings) -> anyhow::Result<Self> {
        Self::open_on(Production::start()?, settings).await
    }
}

impl<S: Seams> Stopped<S> {
    async fn open_on(seams: S, settings: NodeSettings) -> anyhow::Result<Self> {
        ensure!(settings.shard, "node {} does not have the shard role", settings.node);
        let folder =
            DataFolder::open(seams.disk(), &settings.data, settings.node, settings.reserve_bytes, &seams.entropy())?;
        ensure!(!folder.has_lost_log()?, "{} has lost its log: restore a backup", settings.data.display());
        let members = Members::new(&settings);
        members.load(folder.disk(), folder.id())?;
        let keyed = seams.open_keyed(&folder.keyed_dir(), settings.keyed).await?;
        Ok(Self { storage: Storage::open(&seams, &settings, folder)?, seams, settings, keyed, members })
    }

    fn directory(&self) -> DirectoryView<S::Keyed> {
        DirectoryView::new(self.keyed.namespace(GroupId::directory(self.settings.world)))
    }

    /// Opens a folder that has the whole world, and returns its replica.
    async fn open_member(seams: S, settings: NodeSettings) -> anyhow::Result<(Self, ReplicaId)> {
        let incarnation = FolderOwner::read(&seams.disk(), &settings.data)?.incarnation;
        let own = ReplicaId::new(settings.node, incarnation.context("this data folder was never part of a world")?);
        let stopped = Self::open_on(seams, settings).await?;
        let members = &stopped.members;
        stopped.directory().operations().await?.roster.iter().for_each(|roster| members.registry.adopt(roster));
        ensure!(
            members.state(own.node()) == NodeState::Active,
            "node {} was joining or had left, so it has only part of the world: use another node or a backup",
            own.node()
        );
        Ok((stopped, own))
    }

    /// The newest that the folder has.
    async fn roster(&self) -> anyhow::Result<Roster> {
        let recorded = self.directory().operations().await?.roster.unwrap_or_default();
        Ok(std::cmp::max_by_key(recorded, self.members.registry.roster().clone(), Roster::version))
    }

    /// Above every incarnation that the world may have had.
    async fn floor(&self) -> anyhow::Result<u32> {
        let issued = self.directory().nodes().await?.iter().map(|node| node.incarnation).max().unwrap_or(0);
        let floor = self.roster().await?.floor;
        if !self.members.own_the_realm() {
            // Another world's realm remembers the incarnations of earlier restores, which a backup cannot know.
            let seconds = self.members.era().next(self.seams.clock().wall_ms()).0 / 1000;
            if let Some(seconds) = u32::try_from(seconds).ok().filter(|seconds| *seconds > issued.max(floor)) {
                return Ok(seconds);
            }
        }
        (issued.max(floor).checked_add(FLOOR_STEP / 2).and_then(|least| least.checked_next_multiple_of(FLOOR_STEP)))
            .context("the world has run out of incarnation numbers")
    }

    /// The world's ancestry after it has left the lineage that this folder has.
    async fn ancestry_with(&self, mut fork: Fork) -> anyhow::Result<Ancestry> {
        let directory = self.directory();
        let mut ancestry = directory.world().await?.and_then(|world| world.ancestry).unwrap_or_default();
        fork.lineage = directory.operations().await?.roster.map_or(0, |roster| roster.lineage);
        fork.at_ms = fork.at_ms.max(self.seams.clock().wall_ms());
        if ancestry.identity != 0 || fork.lineage != 0 {
            fork.addresses.clear();
        } else if fork.addresses.is_empty() {
            fork.addresses = directory.nodes().await?.into_iter().map(|node| node.grpc).collect();
        }
        ancestry.forks.push(fork);
        if ancestry.forks.len() > FORKS_MAX {
            // The first one identifies a world that has no identity.
            ancestry.forks.remove(1);
        }
        Ok(ancestry)
    }

    async fn log(&self, group: GroupId, op: LogOp) -> anyhow::Result<()> {
        let (done, result) = oneshot::channel();
        self.storage.log.submit(group, op, Box::new(move |outcome| drop(done.send(outcome))));
        Ok(result.await??)
    }

    /// Makes this node the only voter, after copying some groups from other folders. The other members get this state.
    /// Harmless to repeat, also after a crash.
    async fn revive(&self, restart: Restart, copied: &[(GroupId, &Self)]) -> anyhow::Result<()> {
        let Self { settings, storage, members, .. } = self;
        let Restart { own, floor, last_era, nodes, is_copy, is_consistent, fork, entries } = restart;
        let placed = self.directory().operations().await?.placement.is_some();
        let seat = |RosterNode { node, realm, state }| {
            let is_own = NodeId(node) == own.node();
            // In a placed world, the planner chooses the realm's other hosts.
            let realm = if members.own_the_realm() { is_own || !placed } else { realm };
            RosterNode { node, realm, state: if is_own { NodeState::Active.into() } else { state } }
        };
        let (lineage, Era(era)) = (self.seams.entropy().next_u64().max(1), last_era.next(self.seams.clock().wall_ms()));
        let nodes = nodes.into_iter().map(seat).collect();
        let roster = Roster { epoch: 1, nodes, floor, survivor: own.0, lineage, placed, era, is_copy };
        // The nodes that could report a later sign-out are not in the new roster.
        let tickets = settings.data.join(marchland_admin::TICKETS_FILE);
        if storage.folder.disk().exists(&tickets)? {
            storage.folder.disk().remove(&tickets)?;
        }
        // Before the logs, so that no start of the node has the new ones without the floor.
        members.registry.adopt(&roster);
        stored::write(storage.folder.disk(), &settings.data, &members.stored(storage.folder.id()))?;
        for (group, source) in copied {
            self.copy_group(*group, source).await?;
        }
        if members.own_the_realm() {
            self.forget_retired_realm().await?;
        }
        let revival = Revival {
            roster: Some(roster),
            folder_id: Bytes::copy_from_slice(&storage.folder.id().0),
            name: settings.world_name.clone(),
            token_key: Bytes::copy_from_slice(&settings.token_key),
            ancestry: Some(self.ancestry_with(fork).await?),
        };
        let for_region = |body| Bytes::from(RegionEntry { format: ERA_ENTRY_FORMAT, body: Some(body) }.encode_to_vec());
        let command = |group: GroupId| match group.kind()? {
            GroupKind::Directory => Some(encode_entry(0, Body::Revival(revival.clone()))),
            GroupKind::Realm => Some(encode_realm_entry(0, realm_entry::Body::Era(era))),
            GroupKind::Region => Some(for_region(region_entry::Body::Era(era))),
            // The leader of a service group takes the era from the roster.
            GroupKind::Service | GroupKind::Vault | GroupKind::Bench => None,
        };
        let mut groups: BTreeSet<_> =
            storage.log.groups().into_iter().filter(|group| group.world() == settings.world).collect();
        groups.extend(members.own_the_realm().then(GroupId::realm));
        let is_region = |group: &&GroupId| group.kind() == Some(GroupKind::Region);
        let regions = groups.iter().filter(is_region).map(|group| group.serial()).max().unwrap_or(0);
        let alone = async |group: &GroupId| {
            let mut commands = Vec::from_iter(command(*group));
            if group.kind() == Some(GroupKind::Directory) {
                commands.extend(entries.iter().map(|entry| encode_entry(0, entry.clone())));
            }
            if is_region(&group) && !is_consistent {
                commands.push(for_region(region_entry::Body::Recovery(regions)));
            }
            for op in go_on_alone(&storage.log.state(*group), own, commands.iter().map(|it| &it[..]))? {
                self.log(*group, op).await?;
            }
            anyhow::Ok(())
        };
        try_join_all(groups.iter().map(&alone)).await.map(drop)
    }
}

/// The future of [`restore`] or [`recover`], boxed.
pub type Reviving<'a, T> = LocalBoxFuture<'a, anyhow::Result<T>>;

/// Has the world go on with this node alone. Returns the nodes that are given up; without `accept_loss` nothing
/// changes.
pub async fn recover(config: &NodeConfig, accept_loss: bool) -> anyhow::Result<Vec<NodeId>> {
    Ok(recover_with(config, &[], accept_loss).await?.0)
}

/// [`recover`], taking each group from whichever of these data folders and the node's own has the most of it.
pub fn recover_with<'a>(
    config: &'a NodeConfig,
    survivors: &'a [PathBuf],
    accept_loss: bool,
) -> LocalBoxFuture<'a, anyhow::Result<(Vec<NodeId>, Sources)>> {
    Box::pin(async move {
        let (stopped, own) = Stopped::open_member(Production::start()?, NodeSettings::without_players(config)?).await?;
        let members = &stopped.members;
        let (lost, security) = (&members.inside() - &[own.node()].into(), ClusterSecurity::load(&config.tls_files())?);
        for (node, address) in members.addresses(lost.clone()) {
            let mut client = ClocksClient::over(node_channel(&TokioTransport, &security, node, &address));
            let answer = tokio::time::timeout(ANSWER_WITHIN, client.tell(ClockRequest::default())).await;
            ensure!(
                !matches!(answer, Ok(Ok(_))),
                "node {node} is responding at {address}. If it still has its data, start this node again. Otherwise, \
                 stop it first"
            );
        }
        let (mut others, mut floor) = (Vec::new(), stopped.floor().await?);
        for path in survivors {
            let other = stopped.open_survivor(path).await.with_context(|| format!("cannot use {}", path.display()))?;
            floor = floor.max(other.floor().await?);
            others.push(other);
        }
        let sources = stopped.choose_sources(&others).await?;
        sources.check_whole(
            "Add a data folder of one of their hosts with --survivor. If none is left, restore a backup.",
        )?;
        if accept_loss {
            let folder = |node: &NodeId| others.iter().find(|other| other.settings.node == *node);
            let copied: Vec<_> =
                sources.copied.iter().filter_map(|(group, node)| Some((*group, folder(node)?))).collect();
            let (Roster { era, is_copy, .. }, mut nodes) = (stopped.roster().await?, members.entries());
            nodes.iter_mut().for_each(|entry| entry.set_state(NodeState::Removed));
            let restart = Restart { own, floor, last_era: Era(era), nodes, is_copy, ..Restart::default() };
            stopped.revive(restart, &copied).await?;
        }
        for folder in others.into_iter().chain([stopped]) {
            folder.storage.close().await;
        }
        Ok((lost.into_iter().collect(), sources))
    })
}

/// Makes a separate world of a copy of a data folder, with the name and the members of `settings`. Returns its lineage.
pub async fn fork<S: Seams>(seams: S, settings: NodeSettings) -> anyhow::Result<u64> {
    let (mut stopped, own) = Stopped::open_member(seams, NodeSettings { joins: false, ..settings }).await?;
    let remedy = "A node of a placed world has only some groups. Copy such a world with `backup` and `restore`.";
    stopped.choose_sources(&[]).await?.check_whole(remedy)?;
    let (floor, last_era) = (stopped.floor().await?, stopped.members.era());
    // The copy must not keep the original's nodes and addresses.
    stopped.members = Members::new(&stopped.settings);
    let nodes = stopped.members.entries();
    stopped.revive(Restart { own, floor, last_era, nodes, is_copy: true, ..Restart::default() }, &[]).await?;
    // The original's backups are not the copy's.
    let disk = stopped.seams.disk();
    for file in crate::storage::last_backup::FILES.map(|file| stopped.settings.data.join(file)) {
        if disk.exists(&file)? {
            disk.remove(&file)?;
        }
    }
    stopped.storage.close().await;
    let lineage = stopped.members.registry.roster().lineage;
    Ok(lineage)
}

/// [`fork`] on this machine's disk. It is boxed so that the storage code is not compiled again in the caller's crate.
pub fn fork_here(settings: NodeSettings) -> LocalBoxFuture<'static, anyhow::Result<u64>> {
    Box::pin(async { fork(Production::start()?, settings).await })
}
