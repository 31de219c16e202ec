//! Which groups of a placed world have a host with the new build.

use std::collections::BTreeSet;
use std::time::Duration;

use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{GroupHosts, OperationOrder, ReplicaMove};
use marchland_types::{GroupId, GroupKind};

use super::{Look, Rules, UpgradeError};
use crate::client::AdminCluster;
use crate::operations::{self, OperateError, State};

const MOVED_WITHIN: Duration = Duration::from_mins(10);

impl Look {
    /// The groups of one kind in the newest table, if the world is placed.
    pub(super) fn placed(&self, kind: GroupKind) -> impl Iterator<Item = &GroupHosts> {
        let table = self.said().filter_map(|node| node.placement.as_ref()).max_by_key(|table| table.epoch);
        table.into_iter().flat_map(|table| &table.groups).filter(move |entry| entry.id().kind() == Some(kind))
    }

    /// Fails if some of these placed regions have no host with the new rules, and names further nodes to upgrade.
    pub(super) fn check_covered(&self, groups: &[GroupId], rules: Rules) -> Result<(), UpgradeError> {
        let mut new = self.nodes_with(rules);
        let old = self.placed(GroupKind::Region).filter(|entry| groups.binary_search(&entry.id()).is_ok());
        let old: Vec<_> = old.chain(self.placed(GroupKind::Service)).collect();
        let mut bare: Vec<_> = old.iter().filter(|entry| !entry.hosts.iter().any(|host| new.contains(host))).collect();
        let (regions, mut nodes) = (bare.len(), Vec::new());
        // A region stalls once its last host with the old rules is replaced.
        let stops = |new: &BTreeSet<u32>, node: u32| {
            old.iter().any(|entry| entry.hosts.iter().all(|host| *host == node || new.contains(host)))
        };
        while let Some(node) = bare.first().and_then(|first| {
            let covers = |node: u32| bare.iter().filter(|entry| entry.hosts.contains(&node)).count();
            first.hosts.iter().copied().max_by_key(|node| (!stops(&new, *node), covers(*node)))
        }) {
            if stops(&new, node) {
                return Err(UpgradeError::NeedsSteps(rules));
            }
            bare.retain(|entry| !entry.hosts.contains(&node));
            new.insert(node);
            nodes.push(node);
        }
        nodes.sort_unstable();
        if regions == 0 { Ok(()) } else { Err(UpgradeError::Uncovered { regions, rules, nodes }) }
    }

    fn nodes_with(&self, rules: Rules) -> BTreeSet<u32> {
        self.said().filter(|node| node.rules.as_ref().map(Rules::from) == Some(rules)).map(|node| node.node).collect()
    }

    /// The placed groups of one kind that have no host with these rules.
    pub(super) fn uncovered(&self, kind: GroupKind, rules: Rules) -> impl Iterator<Item = &GroupHosts> {
        let new = self.nodes_with(rules);
        self.placed(kind).filter(move |entry| !entry.hosts.iter().any(|host| new.contains(host)))
    }

    /// Gives every group of one kind a host with these rules.
    pub(super) async fn cover(
        &self,
        cluster: &AdminCluster,
        kind: GroupKind,
        rules: Rules,
    ) -> Result<(), OperateError> {
        for (entry, to) in self.uncovered(kind, rules).zip(self.nodes_with(rules).iter().cycle()) {
            let nodes = operations::nodes(cluster).await?;
            let member = |node: &u32| nodes.iter().find(|it| it.node == *node);
            // The move must not cost the group a live replica or a zone.
            let rank = |host: &&u32| member(host).zip(member(to)).map(|(it, to)| (it.answers, it.zone != to.zone));
            let from = entry.hosts.iter().min_by_key(rank).copied().unwrap_or(0);
            let order = OperationOrder {
                key: format!("upgrade: {} after {}", entry.id(), entry.epoch),
                reason: format!("it needs a host with rules {rules}"),
                change: Some(Change::Replica(ReplicaMove { group: entry.group, from, to: *to })),
                ..OperationOrder::default()
            };
            let id = operations::order(cluster, order, false).await?.id;
            let moved = operations::watch(cluster, id, MOVED_WITHIN, |_| ()).await?;
            if moved.state != State::Done {
                return Err(OperateError::Refused(format!("could not {}: {}", moved.what, moved.note)));
            }
        }
        Ok(())
    }
}
