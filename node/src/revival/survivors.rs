//! Chooses, group by group, the surviving data folder to recover from, and copies the group into the folder that goes
//! on.
//!
//! The most recent log wins, as in an election. A group of which a majority survives therefore loses nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, ensure};
use marchland_admin::backup::Manifest;
use marchland_raft::Machine;
use marchland_router::{KeyedMachine, RealmView};
use marchland_storage::folder::FolderOwner;
use marchland_storage::keyed::{KeyedNode, KeyedStore};
use marchland_storage::raft_log::{LogOp, RaftLog};
use marchland_types::{GroupId, GroupKind, LogIndex, NodeId, ReplicaId, Term};

use super::Stopped;
use crate::seams::Seams;
use crate::settings::NodeSettings;

/// Entries in one write of a copied log. Each has at most a few MiB, and the log bounds what waits for the disk.
const ENTRIES_AT_ONCE: usize = 8;

/// What a recovery does with each group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sources {
    /// Groups that are copied from another survivor's folder.
    pub copied: BTreeMap<GroupId, NodeId>,
    /// Groups of which no majority survives, so that their last changes may be lost.
    pub doubtful: Vec<GroupId>,
    /// Those of the doubtful groups that were being created. No survivor has any of their log, so they start empty.
    pub empty: Vec<GroupId>,
    /// Groups that no survivor has, with the nodes that hosted them.
    pub missing: BTreeMap<GroupId, Vec<NodeId>>,
    /// No survivor hosted the realm, so the world goes on without its built-in accounts.
    pub loses_accounts: bool,
}

fn listed<'a>(nodes: impl IntoIterator<Item = &'a NodeId>) -> String {
    Vec::from_iter(nodes.into_iter().map(NodeId::to_string)).join(", ")
}

impl Sources {
    /// Fails, naming every group that no folder has.
    pub(super) fn check_whole(&self, remedy: &str) -> anyhow::Result<()> {
        let line = |(group, hosts): (&GroupId, &Vec<NodeId>)| format!("\n  {group}, hosted by nodes {}", listed(hosts));
        let missing: String = self.missing.iter().map(line).collect();
        ensure!(missing.is_empty(), "nothing was changed, because these groups are missing:{missing}\n{remedy}");
        Ok(())
    }
}

impl<S: Seams> Stopped<S> {
    async fn open_folder(&self, path: &Path, may_be_own: bool) -> anyhow::Result<Self> {
        let disk = self.seams.disk();
        // `up` keeps each node's data folder inside the node's own.
        let data = Some(path.join("data")).filter(|data| FolderOwner::read(&disk, data).is_ok());
        let data = data.unwrap_or_else(|| path.to_owned());
        let node = FolderOwner::read(&disk, &data)?.node;
        ensure!(
            may_be_own || node != self.settings.node,
            "it is a folder of node {node}, which --config names already"
        );
        Self::open_on(self.seams.clone(), NodeSettings { node, data, ..self.settings.clone() }).await
    }

    /// Opens a data folder that this world had before a restore.
    pub(super) async fn open_former(&self, path: &Path, backup: &Manifest) -> anyhow::Result<Self> {
        let former = self.open_folder(path, true).await?;
        let (theirs, own) = (former.roster().await?, self.roster().await?);
        former.members.registry.adopt(&theirs);
        if let Some(realm) = RealmView::new(former.keyed.namespace(GroupId::realm())).genesis().await? {
            let is_ours = realm.cluster == self.settings.cluster || backup.cluster.as_ref() == Some(&realm.cluster);
            ensure!(
                is_ours || theirs.lineage != 0 && theirs.lineage == own.lineage,
                "it belongs to cluster {:?}",
                realm.cluster
            );
        }
        // Each lineage may have another key for tokens.
        let worlds = former.directory().world().await?.zip(self.directory().world().await?);
        let is_other = worlds.is_some_and(|(a, b)| theirs.lineage == own.lineage && a.token_key != b.token_key);
        let has_world = former.storage.log.groups().contains(&GroupId::directory(self.settings.world));
        ensure!(has_world && !is_other && theirs.is_copy == own.is_copy, "it belongs to another world, or to a copy");
        Ok(former)
    }

    /// The folder with the most recent log of the realm. Only with a majority of its hosts is that certain to have
    /// every account.
    pub(super) async fn choose_realm(folders: &[Self], accept_loss: bool) -> anyhow::Result<&Self> {
        let lineages = BTreeSet::from_iter(folders.iter().map(|folder| folder.members.registry.roster().lineage));
        ensure!(lineages.len() == 1, "the folders of --keep-accounts come from different restores");
        let newest = folders.iter().max_by_key(|folder| folder.members.registry.roster().version());
        let hosts = BTreeSet::from_iter(newest.iter().flat_map(|it| it.members.realm_hosts()).map(|(node, _)| node));
        let mut found = BTreeMap::new();
        for folder in folders {
            found.extend(folder.reach(GroupId::realm()).await?.map(|last| (folder.settings.node, (last, folder))));
        }
        let (given, listed) = (found.keys().filter(|node| hosts.contains(node)).count(), listed(&hosts));
        let best = found.into_values().max_by_key(|(last, _)| *last);
        let (_, best) =
            best.with_context(|| format!("no given folder has the accounts: they are on nodes {listed}"))?;
        ensure!(
            given * 2 > hosts.len() || accept_loss,
            "the accounts are on nodes {listed}. Repeat --keep-accounts with the old data folders of {} of them, \
             because fewer may lack the last changes. To take that risk, add --accept-loss",
            hosts.len() / 2 + 1
        );
        Ok(best)
    }

    /// A node that the realm has left keeps the end of its log, from which no realm can start.
    pub(super) async fn forget_retired_realm(&self) -> anyhow::Result<()> {
        let realm = GroupId::realm();
        if self.storage.log.groups().contains(&realm) && self.reach(realm).await?.is_none() {
            self.keyed.remove(realm).await?;
            self.log(realm, LogOp::Forget).await?;
        }
        Ok(())
    }

    /// Opens the data folder of another stopped node of this world.
    pub(super) async fn open_survivor(&self, path: &Path) -> anyhow::Result<Self> {
        let other = self.open_folder(path, false).await?;
        let identity = async |folder: &Self| {
            let world = folder.directory().world().await?.map(|world| (world.name, world.token_key));
            anyhow::Ok((world, folder.directory().operations().await?.roster.unwrap_or_default().lineage))
        };
        ensure!(
            identity(self).await? == identity(&other).await?,
            "it belongs to another world, or to a copy of this one"
        );
        Ok(other)
    }

    /// The last entry of a group's log, if the folder has the state that the log continues.
    async fn reach(&self, group: GroupId) -> anyhow::Result<Option<(Term, LogIndex)>> {
        let log = self.storage.log.state(group);
        let stored = if group.kind() == Some(GroupKind::Region) {
            self.storage.checkpoints.candidates(group)?.first().map(|info| info.position)
        } else {
            KeyedMachine::vault(group, self.keyed.namespace(group)).await?.restored().await?.position
        };
        let has_state = stored.map(|stored| stored.index) >= log.purged.map(|purged| purged.index);
        Ok(if has_state { log.last.map(|last| (last.term, last.index)) } else { None })
    }

    /// Whether this folder's replica was to bootstrap the group, and has no entry of it. The group was then planned
    /// moments before the node stopped, so its empty log merely lags like any other.
    async fn was_about_to_bootstrap(&self, group: GroupId) -> anyhow::Result<bool> {
        let incarnation = FolderOwner::read(&self.seams.disk(), &self.settings.data)?.incarnation;
        let own = incarnation.map(|incarnation| ReplicaId::new(self.settings.node, incarnation));
        let founders = self.directory().plan(group).await?.unwrap_or_default().replicas;
        Ok(own.is_some_and(|own| founders.contains(&own.0)) && self.storage.log.state(group).last.is_none())
    }

    /// Finds the best folder for each group: this one, or one of `others`.
    pub(super) async fn choose_sources(&self, others: &[Self]) -> anyhow::Result<Sources> {
        let (mut hosts, mut epoch) = (BTreeMap::<GroupId, Vec<NodeId>>::new(), 0);
        for folder in [self].into_iter().chain(others) {
            let logged = folder.storage.log.groups().into_iter().filter(|group| group.world() == self.settings.world);
            for group in logged {
                hosts.entry(group).or_insert_with(|| self.members.active().into_iter().collect());
            }
            if let Some(table) = folder.directory().operations().await?.placement.filter(|table| table.epoch > epoch) {
                hosts.extend(table.groups.iter().map(|entry| (entry.id(), entry.nodes().collect())));
                epoch = table.epoch;
            }
        }
        // Everything else in the realm is reported to it again.
        if self.settings.built_in.is_some() && self.members.own_the_realm() {
            hosts.insert(GroupId::realm(), self.members.realm_hosts().into_iter().map(|(node, _)| node).collect());
        }
        let mut sources = Sources::default();
        for (group, hosts) in hosts {
            let mut found = BTreeSet::new();
            let mut is_new = false;
            for folder in [self].into_iter().chain(others) {
                let node = folder.settings.node;
                is_new |= folder.was_about_to_bootstrap(group).await?;
                found.extend(folder.reach(group).await?.map(|last| (last, node == self.settings.node, node)));
            }
            match found.last() {
                None if group == GroupId::realm() => sources.loses_accounts = self.settings.built_in.is_some(),
                None if is_new => {
                    sources.doubtful.push(group);
                    sources.empty.push(group);
                }
                // Without a table, a group that has lost its state fetches it from nobody, as it always did.
                None if epoch > 0 => drop(sources.missing.insert(group, hosts)),
                None => {}
                Some((_, is_own, node)) => {
                    sources.copied.extend((!is_own).then_some((group, *node)));
                    let survivors = found.iter().filter(|(.., node)| hosts.contains(node)).count();
                    sources.doubtful.extend((survivors * 2 <= hosts.len()).then_some(group));
                }
            }
        }
        Ok(sources)
    }

    /// Replaces a group's state and log by those of another folder. Only a fenced folder may, because it loses its
    /// vote.
    pub(super) async fn copy_group(&self, group: GroupId, source: &Self) -> anyhow::Result<()> {
        self.log(group, LogOp::Forget).await?;
        if group.kind() == Some(GroupKind::Region) {
            self.storage.checkpoints.set_aside(group, "recovered")?;
            if let Some(reader) = source.storage.checkpoints.latest(group)? {
                let header = reader.header().clone();
                self.storage.checkpoints.write(&header, reader.body()?)?;
            }
        } else {
            self.keyed.namespace(group).install(source.keyed.namespace(group).snapshot().await?).await?;
        }
        if let Some(purged) = source.storage.log.state(group).purged {
            self.log(group, LogOp::Purge(purged)).await?;
        }
        for entries in source.storage.log.entries(group, LogIndex(0)..LogIndex(u64::MAX)).chunks(ENTRIES_AT_ONCE) {
            self.log(group, LogOp::Append(entries.to_vec())).await.with_context(|| format!("cannot copy {group}"))?;
        }
        Ok(())
    }
}
