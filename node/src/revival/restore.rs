//! Fills an empty data folder from a backup. Every group must come out with the hash that it had at the cut.

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::{Context, ensure};
use bytes::Bytes;
use futures::future::LocalBoxFuture;
use marchland_admin::backup::{GroupState, Manifest, Member, Shelf};
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::{AccountPage, Fork, Genesis, NodeState, RosterNode};
use marchland_raft::{Applied, Snapshot};
use marchland_region::{GhostPosts, MemoryBody, RegionMachineOptions};
use marchland_router::restore_records;
use marchland_router_core::roster::{self, ROSTER_MAX, is_inside};
use marchland_storage::disk::{Disk, RealDisk, replace_file};
use marchland_storage::folder::{FolderError, FolderOwner};
use marchland_storage::keyed::{KeyedNode, KeyedStore};
use marchland_storage::raft_log::LogOp;
use marchland_types::{
    CutNumber, Era, GroupId, GroupKind, Incarnation, LogIndex, NodeId, Position, RegionId, ReplicaId, Term,
};

use super::check::{RegionToInstall, check, region_to_install, same_hash};
use super::{FolderBefore, LastKnown, LaterChanges, Restart, Stopped, UNFINISHED, accounts, sessions};
use crate::clocks::NodeClock;
use crate::config::NodeConfig;
use crate::game::served::AnyServed;
use crate::members::Members;
use crate::seams::{Production, Seams};
use crate::settings::NodeSettings;

const PAGE_ACCOUNTS: usize = 1024;

/// Where a restored world that hosts the realm gets the built-in accounts.
#[derive(Clone, Debug, Default)]
pub enum AccountSource {
    /// The backup that is restored.
    #[default]
    Same,
    /// Another backup in the same folder.
    Backup(Box<Manifest>),
    /// The data folders from before the restore.
    Folders {
        /// Those of a majority of the realm's hosts.
        paths: Vec<PathBuf>,
        /// Fewer are enough.
        accept_loss: bool,
    },
}

/// What a restore needs to know besides the configuration and the backup.
#[derive(Clone, Debug, Default)]
pub struct RestorePlan {
    /// The original world goes on elsewhere.
    pub is_copy: bool,
    /// Ignored if another world hosts the realm.
    pub accounts: AccountSource,
    /// Brings the configured members up to date.
    pub last_known: LastKnown,
    /// That comes from the note beside the configuration, so the other machines have one too.
    pub is_noted: bool,
    /// The operator's choice among the configured and the known nodes. Empty: the current ones.
    pub nodes: Vec<u32>,
    /// The backup's number, which the new lineage records.
    pub number: Option<u32>,
    /// Unix time of the world's last backup, in case this machine's clock is behind.
    pub last_backup_ms: u64,
    /// The erasures and bans to apply again.
    pub later: LaterChanges,
    /// The world gets the rules and the behaviour of this build.
    pub upgrades: bool,
}

/// Restores a backup into a node's data folder. The world gets the name and the members of this configuration.
pub async fn restore(
    config: &NodeConfig,
    served: &AnyServed<Production>,
    shelf: &Shelf,
    backup: &Manifest,
) -> anyhow::Result<()> {
    restore_with(config, served, (shelf, backup), &RestorePlan::default()).await.map(drop)
}

/// [`restore`] by a plan. Returns the nodes of the restored world.
pub fn restore_with<'a>(
    config: &'a NodeConfig,
    served: &'a AnyServed<Production>,
    (shelf, backup): (&'a Shelf, &'a Manifest),
    plan: &'a RestorePlan,
) -> LocalBoxFuture<'a, anyhow::Result<Vec<Member>>> {
    Box::pin(async move {
        let data = &config.data;
        ensure!(
            FolderOwner::is_new(&RealDisk, data)? && !data.join(UNFINISHED).exists(),
            "data folder {} is not empty: stop all nodes of the world, and move their data folders away first",
            data.display()
        );
        check(&config.world, served, (shelf, backup), plan.upgrades)?;
        if let AccountSource::Backup(other) = &plan.accounts {
            shelf.check_key(other)?;
            accounts::pages(shelf, other).try_for_each(|page| page.map(drop))?;
        }
        let mut before = FolderBefore::note(data)?;
        let mut stopped =
            match Stopped::open(NodeSettings { joins: false, ..NodeSettings::without_players(config)? }).await {
                Ok(stopped) => stopped,
                // Whatever is new in the folder is the other process's.
                Err(error) if matches!(error.downcast_ref(), Some(FolderError::Locked { .. })) => return Err(error),
                Err(error) => return Err(before.undo(error)),
            };
        // A node that was started here, and never became part of a world, has left these.
        before.overwrites(&["node", "members", "log", "checkpoints", "keyed", "uptime", crate::game::folder::FOLDER]);
        let filled = fill(&mut stopped, config, served, (shelf, backup), plan).await;
        stopped.storage.close().await;
        drop(stopped.keyed);
        filled.map_err(|error| before.undo(error))
    })
}

async fn fill(
    stopped: &mut Stopped,
    config: &NodeConfig,
    served: &AnyServed<Production>,
    (shelf, backup): (&Shelf, &Manifest),
    plan: &RestorePlan,
) -> anyhow::Result<Vec<Member>> {
    let data = &config.data;
    stopped.members = Members::new(&stopped.settings);
    replace_file(&RealDisk, &data.join(UNFINISHED), b"")?;
    // The time since the backup counts as an outage.
    let mut uptime = marchland_proto::cluster::Uptime { seen_ms: backup.taken_ms, downtime_ms: 0 };
    for state in &backup.groups {
        let downtime_ms = stopped
            .install(served, (shelf, backup), state, plan.upgrades)
            .await
            .with_context(|| format!("cannot restore {}", state.id()))?;
        uptime.downtime_ms = uptime.downtime_ms.max(downtime_ms);
    }
    crate::clocks::uptime::write(&RealDisk, data, uptime)?;
    if !plan.upgrades {
        stopped.install_rules(served).await.context("cannot restore the published rules")?;
    }
    let directory = GroupId::directory(stopped.settings.world);
    let orders = plan
        .later
        .apply(&stopped.keyed.namespace(directory))
        .await
        .context("cannot repeat erasures, bans and mutes")?;
    plan.later.apply_to_services(&stopped.keyed).await.context("cannot repeat the mutes of chat.mute")?;
    let (members, former) = stopped.choose_nodes(config, plan).await?;
    let (mut floor, mut last_era) = (stopped.floor().await?, Era(stopped.roster().await?.era));
    // This machine's clock may be behind.
    last_era = last_era.next(backup.taken_ms);
    match &plan.accounts {
        // That realm has its own accounts, which are newer.
        _ if !stopped.members.own_the_realm() => {}
        AccountSource::Same => stopped.install_accounts(shelf, backup, &plan.later).await?,
        AccountSource::Backup(other) => stopped.install_accounts(shelf, other, &plan.later).await?,
        AccountSource::Folders { paths, accept_loss } => {
            let mut folders = Vec::new();
            for path in paths {
                let former = stopped
                    .open_former(path, backup)
                    .await
                    .with_context(|| format!("cannot use {}", path.display()))?;
                ensure!(
                    former.members.era().0 >= plan.last_known.era || *accept_loss,
                    "{} is from before the world's last restore, and lacks the accounts created since. Name the \
                     folders that ran last, or add --accept-loss",
                    path.display()
                );
                (floor, last_era) = (floor.max(former.floor().await?), last_era.max(former.members.era()));
                folders.push(former);
            }
            stopped.copy_group(GroupId::realm(), Stopped::choose_realm(&folders, *accept_loss).await?).await?;
            for folder in folders {
                folder.storage.close().await;
            }
        }
    }
    let (own, mut nodes) = (ReplicaId::new(config.node_id(), Incarnation(floor)), Vec::new());
    let active = members.iter().cloned().map(|member| (member, NodeState::Active));
    let removed = former.into_iter().rev().map(|member| (member, NodeState::Removed));
    for (Member { node, grpc }, state) in active.chain(removed).take(ROSTER_MAX) {
        stopped.members.remember_address(NodeId(node), grpc);
        nodes.push(RosterNode { node, state: state.into(), realm: stopped.settings.realm.contains_key(&NodeId(node)) });
    }
    let fork = Fork {
        backup: plan.number,
        cut: Some(backup.cut),
        at_ms: plan.last_backup_ms.max(backup.taken_ms),
        addresses: backup.members.iter().map(|member| member.grpc.clone()).collect(),
        ..Fork::default()
    };
    // First, so that new service groups hear of the orders too.
    let mut entries = if plan.upgrades { stopped.upgrade(served, own).await? } else { Vec::new() };
    entries.extend(orders.into_iter().map(Body::Characters));
    let restart = Restart { own, floor, last_era, nodes, is_copy: plan.is_copy, is_consistent: true, fork, entries };
    stopped.revive(restart, &[]).await?;
    stopped.storage.folder.set_incarnation(own.incarnation())?;
    RealDisk.remove(&data.join(UNFINISHED))?;
    RealDisk.sync_dir(data)?;
    Ok(members)
}

impl Stopped {
    /// The nodes of the restored world, and its former ones.
    async fn choose_nodes(
        &self,
        config: &NodeConfig,
        plan: &RestorePlan,
    ) -> anyhow::Result<(Vec<Member>, Vec<Member>)> {
        let configured =
            Vec::from_iter(config.members.iter().map(|it| Member { node: it.node, grpc: it.grpc.clone() }));
        let (mut known, nodes) = (plan.last_known.clone(), self.roster().await?);
        let has_left = |node| roster::entry(&nodes, NodeId(node)).is_some_and(|entry| !is_inside(entry.state()));
        let left = self.directory().nodes().await?.into_iter().filter(|it| has_left(it.node));
        known.left.splice(..0, left.map(|it| Member { node: it.node, grpc: it.grpc }));
        let first = self.directory().plan(GroupId::directory(self.settings.world)).await?.unwrap_or_default();
        let founders = Vec::from_iter(first.replicas.into_iter().map(|id| ReplicaId(id).node().0));
        let chosen = if plan.nodes.is_empty() {
            // The file of a node that has joined need not list the founders.
            known.update(&configured, config.node, if config.join { &[] } else { &founders })
        } else {
            ensure!(plan.nodes.contains(&config.node), "--nodes must include this node, {}", config.node);
            let member = |node: &u32| {
                let found = configured.iter().chain(&known.members).find(|member| member.node == *node);
                found.cloned().with_context(|| format!("the address of node {node} is unknown: add it to [[members]]"))
            };
            BTreeSet::from_iter(&plan.nodes).into_iter().map(member).collect::<anyhow::Result<_>>()?
        };
        if let [lone] = founders[..] {
            ensure!(
                plan.is_noted || !config.join || lone == config.node || chosen.iter().all(|it| it.node != lone),
                "restore on node {lone} instead: its configuration lists no other node, so with an empty data folder \
                 it would start a new world. If it is gone, leave it out with --nodes"
            );
        }
        let former = known.former(&configured, &chosen);
        Ok((chosen, former))
    }

    async fn install_accounts(&self, shelf: &Shelf, backup: &Manifest, later: &LaterChanges) -> anyhow::Result<()> {
        if backup.account_chunks.is_empty() {
            return Ok(());
        }
        let (realm, position) = (GroupId::realm(), Position { term: Term(1), index: LogIndex(1) });
        let applied = Applied { position: Some(position), membership: Bytes::new() };
        let changed = later.credentials.merge(&later.accounts);
        let changed = changed.chunks(PAGE_ACCOUNTS).map(|page| Ok(AccountPage { accounts: page.to_vec() }));
        accounts::install(&self.keyed.namespace(realm), changed.chain(accounts::pages(shelf, backup)), &applied)
            .await?;
        self.log(realm, LogOp::Purge(position)).await
    }

    /// Returns the world's downtime as far as the group knows it, in milliseconds.
    async fn install(
        &self,
        served: &AnyServed<Production>,
        (shelf, backup): (&Shelf, &Manifest),
        state: &GroupState,
        upgrades: bool,
    ) -> anyhow::Result<u64> {
        let is_region = state.id().kind() == Some(GroupKind::Region);
        let region = is_region.then(|| region_to_install(served, (shelf, backup), state, upgrades)).transpose()?;
        let state = region.as_ref().map_or(state, |region| &region.state);
        // A cut may lie in the middle of the entry after its index.
        let (group, position) = (state.id(), Position { term: Term(1), index: LogIndex(state.index + 1) });
        let applied = Applied { position: Some(position), membership: Bytes::new() };
        let mut state_hash = 0_u64;
        let mut downtime_ms = 0;
        if let Some(RegionToInstall { bytes, game, .. }) = &region {
            let region = game.as_ref().unwrap_or(served).game.region(RegionMachineOptions {
                group,
                region: RegionId(group.serial()),
                replica: ReplicaId::new(self.settings.node, Incarnation(0)),
                genesis: Genesis::default(),
                checkpoints: self.storage.checkpoints.clone(),
                executor: self.seams.executor(),
                clock: NodeClock::new(self.seams.clock(), &self.members),
                secrets: marchland_region::Secrets::fixed(),
                build: env!("CARGO_PKG_VERSION").to_owned(),
                budget: self.settings.budget,
                awaits_rules: false,
                ghosts: GhostPosts::default(),
                checks_determinism: false,
                divergences: marchland_region::Divergences::default(),
                provenance: marchland_region::Provenance::default(),
            });
            region.install(Snapshot { applied, body: Box::new(MemoryBody(bytes.clone())) }).await?;
            // From the checkpoint, as the node will.
            region.restored().await?;
            state_hash = region.inspect(CutNumber(0)).await.state_hash;
            downtime_ms = marchland_region_core::state_facts(bytes)?.downtime_ms;
        } else {
            let store = self.keyed.namespace(group);
            for chunk in shelf.pages(state) {
                state_hash = state_hash.wrapping_add(restore_records(&store, chunk?, &applied).await?);
            }
            store.persist().await?;
        }
        same_hash(state, state_hash)?;
        if matches!(group.kind(), Some(GroupKind::Directory | GroupKind::Vault)) {
            sessions::revoke(&self.keyed.namespace(group)).await?;
        }
        self.log(group, LogOp::Purge(position)).await?;
        Ok(downtime_ms)
    }
}
