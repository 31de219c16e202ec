//! Tries new rules on what no region has: offline characters, parked instances and the keys of services.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use marchland_proto::cluster::rules_request::What;
use marchland_proto::cluster::{GroupStatus, RulesReply, StoredTrial};
use marchland_proto::storage::GameVersion;
use marchland_types::{GroupId, GroupKind};
use tokio::time::{Instant, sleep};

use super::publish::PublishError;
use super::{CHANGED_WITHIN, LOOK_AGAIN, Look, Rules, UpgradeError, upload};
use crate::client::{AdminCluster, AdminNode};

/// Each takes a core of its node.
const GROUPS_AT_ONCE: usize = 4;
/// How long a node may be busy with other rules.
const BUSY_FOR: Duration = Duration::from_secs(10);

/// The nodes that can try each group, each with how far it has applied the group's log.
type Hosts<'a> = BTreeMap<GroupId, Vec<(u64, &'a AdminNode)>>;

/// The data outside regions that new rules could fail to load. By default there is none.
#[derive(Clone, Debug, Default)]
pub(super) struct StoredData {
    version: GameVersion,
    changed_types: Vec<u32>,
    /// Of the groups that hold it.
    pub(super) kinds: Vec<GroupKind>,
}

impl StoredData {
    /// As a node with these rules has described it.
    pub(super) fn of(version: GameVersion, reply: &RulesReply) -> Self {
        let mut kinds = Vec::new();
        if reply.changes_characters {
            kinds.push(GroupKind::Vault);
        }
        if reply.changes_services {
            kinds.push(GroupKind::Service);
        }
        Self { version, changed_types: reply.changed_types.clone(), kinds }
    }

    /// Has a node with the new build compare its types with those of a region that has the old rules.
    pub(super) async fn of_upgrade(
        cluster: &AdminCluster,
        look: &Look,
        group: GroupId,
        rules: Rules,
    ) -> Result<Self, UpgradeError> {
        let at = look.trier(group, rules).ok_or(UpgradeError::NoReplica { group, rules })?;
        let version = GameVersion { rules_version: rules.version, content_hash: rules.content, files: 0 };
        let request = StoredTrial { version: Some(version), group: group.0, ..StoredTrial::default() };
        let reply = upload::ask(&cluster.nodes[at], What::TryStored(request), BUSY_FOR).await;
        Ok(Self::of(version, &reply.map_err(|error| stored_error(rules, error))?))
    }

    /// Every node can build published rules. `seen` is told how far the trial is.
    pub(super) async fn try_published(
        &self,
        cluster: &AdminCluster,
        look: &Look,
        seen: &dyn Fn(&str),
    ) -> Result<(), PublishError> {
        let placed = self.kinds.iter().flat_map(|kind| look.placed(*kind));
        let mut hosts = Hosts::from_iter(placed.map(|entry| (entry.id(), Vec::new())));
        for (at, replica) in self.replicas(look) {
            hosts.entry(GroupId(replica.group)).or_default().push((replica.applied_index, &cluster.nodes[at]));
        }
        self.try_on(hosts, seen).await
    }

    /// Only nodes with the new build have the rules of an upgrade. This leaves out the groups that have no such host.
    /// `on_page` is called after each page of records.
    pub(super) async fn try_upgrade(&self, cluster: &AdminCluster, on_page: impl FnMut()) -> Result<(), UpgradeError> {
        if self.kinds.is_empty() {
            return Ok(());
        }
        let (rules, end) = (Rules::from(self.version), Instant::now() + CHANGED_WITHIN);
        let mut look = Look::at(cluster).await;
        let mut committed = BTreeMap::new();
        for (_, replica) in self.replicas(&look) {
            let index = committed.entry(GroupId(replica.group)).or_insert(0);
            *index = replica.committed_index.max(*index);
        }
        let uncovered = Vec::from_iter(self.uncovered(&look, rules));
        committed.retain(|group, _| !uncovered.contains(group));
        // The new build has only just started, so it may lack the characters that left while its node was down.
        loop {
            let mut hosts = Hosts::new();
            for (at, replica) in self.replicas(&look) {
                let group = GroupId(replica.group);
                let has_rules =
                    look.0[at].as_ref().and_then(|node| node.rules.as_ref()).map(Rules::from) == Some(rules);
                if has_rules && committed.get(&group).is_some_and(|index| replica.applied_index >= *index) {
                    hosts.entry(group).or_default().push((replica.applied_index, &cluster.nodes[at]));
                }
            }
            let Some(group) = committed.keys().find(|group| !hosts.contains_key(group)) else {
                let on_page = Mutex::new(on_page);
                let seen = |_: &str| on_page.lock().unwrap_or_else(PoisonError::into_inner)();
                return self.try_on(hosts, seen).await.map_err(|error| stored_error(rules, error));
            };
            if Instant::now() >= end {
                return Err(UpgradeError::Stored(rules, format!("no node with these rules has all of {group} yet")));
            }
            sleep(LOOK_AGAIN).await;
            look = Look::at(cluster).await;
        }
    }

    /// The groups of a placed world that hold such data, and have no host with these rules.
    pub(super) fn uncovered(&self, look: &Look, rules: Rules) -> impl Iterator<Item = GroupId> {
        self.kinds.iter().flat_map(move |kind| look.uncovered(*kind, rules)).map(|entry| entry.id())
    }

    /// The replicas that hold such data, each with the position of its node.
    fn replicas<'a>(&self, look: &'a Look) -> Vec<(usize, &'a GroupStatus)> {
        let mut replicas = Vec::new();
        for (at, said) in look.0.iter().enumerate() {
            replicas.extend(said.iter().flat_map(|said| &said.groups).map(|replica| (at, replica)));
        }
        replicas.retain(|(_, replica)| GroupId(replica.group).kind().is_some_and(|kind| self.kinds.contains(&kind)));
        replicas
    }

    async fn try_on(&self, hosts: Hosts<'_>, seen: impl Fn(&str)) -> Result<(), PublishError> {
        let tried = AtomicU64::new(0);
        let count = |records| {
            let all = tried.fetch_add(records, Ordering::Relaxed) + records;
            seen(&format!("tried the rules on {all} offline characters and stored records"));
        };
        let mut tries = Vec::new();
        for (group, mut hosts) in hosts {
            hosts.sort_by_key(|(applied, _)| std::cmp::Reverse(*applied));
            let trial = StoredTrial {
                version: Some(self.version),
                group: group.0,
                changed_types: self.changed_types.clone(),
                ..StoredTrial::default()
            };
            tries.push(try_group(trial, hosts, &count));
        }
        futures::stream::iter(tries).buffer_unordered(GROUPS_AT_ONCE).try_collect().await
    }
}

fn stored_error(rules: Rules, error: PublishError) -> UpgradeError {
    if let PublishError::Call(error) = error {
        return UpgradeError::Call(error);
    }
    UpgradeError::Stored(rules, error.to_string())
}

/// If a host fails, the next continues from the same page.
async fn try_group(
    mut trial: StoredTrial,
    hosts: Vec<(u64, &AdminNode)>,
    count: &impl Fn(u64),
) -> Result<(), PublishError> {
    let mut silence = format!("no reachable node has {}: see `health`", GroupId(trial.group));
    for (_, node) in hosts {
        silence = loop {
            match upload::ask(node, What::TryStored(trial.clone()), BUSY_FOR).await {
                Ok(page) if page.next.is_empty() => return Ok(()),
                Ok(page) => {
                    count(page.tried);
                    trial.from = page.next;
                }
                Err(PublishError::Unavailable(why)) => break why,
                Err(error) => return Err(error),
            }
        };
    }
    Err(PublishError::Unavailable(silence))
}
