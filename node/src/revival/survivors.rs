//! Chooses, group by group, the surviving data folder to recover from, and copies the group into the folder that goes
//! on.
//!
//! The most recent log wins, as in an election. A group of which a majority survives therefore loses nothing.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::{Context, ensure};
use marchland_raft::Machine;
use marchland_router::KeyedMachine;
use marchland_storage::folder::FolderOwner;
use marchland_storage::keyed::{KeyedNode, KeyedStore};
use marchland_storage::raft_log::{LogOp, RaftLog};
use marchland_types::{GroupId, GroupKind, LogIndex, NodeId, Term};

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
    /// Groups that no survivor has, with the nodes that hosted them.
    pub missing: BTreeMap<GroupId, Vec<NodeId>>,
    /// No survivor hosted the realm, so the world goes on without its built-in accounts.
    pub loses_accounts: bool,
}

impl Sources {
    /// Fails, naming every group that no folder has.
    pub(super) fn check_whole(&self, remedy: &str) -> anyhow::Result<()> {
        let line = |(group, hosts): (&GroupId, &Vec<NodeId>)| {
            format!(
                "\n  {group}, hosted by nodes {}",
                hosts.iter().map(NodeId::to_string).collect::<Vec<_>>().join(", ")
            )
        };
        let missing: String = self.missing.iter().map(line).collect();
        ensure!(missing.is_empty(), "nothing was changed, because these groups are missing:{missing}\n{remedy}");
        Ok(())
    }
}

impl<S: Seams> Stopped<S> {
    /// Opens the data folder of another stopped node of this world.
    pub(super) async fn open_survivor(&self, path: &Path) -> anyhow::Result<Self> {
        let disk = self.seams.disk();
        // `up` keeps each node's data folder inside the node's own.
        let data = Some(path.join("data")).filter(|data| FolderOwner::read(&disk, data).is_ok());
        let data = data.unwrap_or_else(|| path.to_owned());
        let node = FolderOwner::read(&disk, &data)?.node;
        ensure!(node != self.settings.node, "it is a folder of node {node}, which --config names already");
        let other = Self::open_on(self.seams.clone(), NodeSettings { node, data, ..self.settings.clone() }).await?;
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
        Ok(log.last.filter(|_| has_state).map(|last| (last.term, last.index)))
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
            for folder in [self].into_iter().chain(others) {
                let node = folder.settings.node;
                found.extend(folder.reach(group).await?.map(|last| (last, node == self.settings.node, node)));
            }
            match found.last() {
                None if group == GroupId::realm() => sources.loses_accounts = true,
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
