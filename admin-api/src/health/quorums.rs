//! Counts the running voters of each group. No single node can: a group may have lost all of its hosts.

use std::collections::{BTreeMap, BTreeSet};

use marchland_proto::storage::Placement;
use marchland_types::{GroupId, GroupKind, NodeId, planted};

use super::facts::{NodeFacts, ReplicaFacts, ReplicaState};
use super::{Finding, Groups};

/// Every group that the nodes' worlds depend on.
pub(super) struct Quorums<'a>(pub(super) BTreeMap<GroupId, Quorum<'a>>);

#[derive(Default)]
pub(super) struct Quorum<'a> {
    pub(super) voters: Vec<NodeId>,
    pub(super) running: Vec<(&'a NodeFacts, &'a ReplicaFacts)>,
    /// Running voters of the realm on nodes that were not asked.
    pub(super) elsewhere: usize,
    pub(super) majority: usize,
    /// Replicas that the world wants, and has the nodes for. A restored group has fewer voters at first. `None` for a
    /// group that is on every node, because the nodes then report what is missing.
    wanted: Option<usize>,
}

impl Quorum<'_> {
    fn count(&self) -> usize {
        self.running.len() + self.elsewhere
    }

    fn spare(&self) -> Option<usize> {
        self.count().checked_sub(self.majority)
    }

    fn is_down(&self) -> bool {
        self.wanted.is_some() && self.spare().is_none() && !self.voters.is_empty()
    }

    fn absent(&self) -> impl Iterator<Item = NodeId> {
        self.voters.iter().copied().filter(|voter| self.running.iter().all(|(node, _)| node.node != *voter))
    }
}

impl<'a> Quorums<'a> {
    pub(super) fn of(facts: &[&'a NodeFacts]) -> Self {
        let mut all = BTreeMap::<GroupId, Quorum<'_>>::new();
        for (table, nodes) in newest_tables(facts) {
            for entry in &table.groups {
                let voters = entry.hosts.iter().copied().map(NodeId).collect();
                let wanted = Some(nodes.min(table.replicas as usize));
                all.insert(entry.id(), Quorum { voters, wanted, ..Quorum::default() });
            }
        }
        for (node, replica) in facts.iter().flat_map(|node| node.groups.iter().map(|replica| (*node, replica))) {
            all.entry(replica.group).or_default().running.push((node, replica));
        }
        for Quorum { voters, running, majority, wanted, .. } in all.values_mut() {
            // While a group moves, only its leader knows which replicas vote.
            let best = running.iter().map(|(_, it)| *it).max_by_key(|it| (it.leads, it.committed, it.voters.len()));
            let members = best.filter(|best| best.leads || wanted.is_none()).map(|best| &best.voters);
            if let Some(members) = members {
                *voters = members.iter().map(|voter| voter.node()).collect();
            }
            running.retain(|(node, replica)| {
                // A node with a new data folder does not have the vote of its old one.
                let is_member = members.zip(node.replica).is_none_or(|(members, own)| members.contains(&own));
                let takes_part = !matches!(replica.state, ReplicaState::Rebuilding | ReplicaState::Failed { .. });
                voters.contains(&node.node) && is_member && takes_part
            });
            *majority = voters.len() / 2 + 1;
        }
        let hosts_realm = |node: &NodeFacts| node.groups.iter().any(|replica| replica.group == GroupId::realm());
        if let Some(seen) = facts.iter().filter_map(|node| node.realm).min_by_key(|seen| seen.running)
            && !facts.iter().any(|node| node.realm.is_none() && hosts_realm(node))
        {
            let realm = all.entry(GroupId::realm()).or_default();
            realm.elsewhere = (seen.running as usize).saturating_sub(realm.running.len());
            (realm.majority, realm.wanted) = (seen.voters as usize / 2 + 1, Some(seen.voters as usize));
        }
        Self(all)
    }

    pub(super) fn is_down(&self, group: GroupId) -> bool {
        self.0.get(&group).is_some_and(Quorum::is_down)
    }

    /// How many nodes may fail before the first group has no majority.
    pub(super) fn may_fail(&self) -> usize {
        // Planted: the realm is left out.
        let counted = self.0.iter().filter(|(id, _)| !(**id == GroupId::realm() && planted!("health-without-realm")));
        counted.map(|(_, quorum)| quorum.spare().unwrap_or(0)).min().unwrap_or(0)
    }

    pub(super) fn findings(&self) -> impl Iterator<Item = Finding> {
        let select = |is_meant: fn(&Quorum<'_>) -> bool| {
            let mut groups: Vec<_> = self.0.iter().filter(|(_, quorum)| is_meant(quorum)).map(|(id, _)| *id).collect();
            // A line names only the first few.
            groups.sort_by_key(|group| group.kind() != Some(GroupKind::Region));
            (!groups.is_empty()).then_some(Groups(groups))
        };
        let down = select(|quorum| quorum.is_down());
        let degraded = select(|quorum| quorum.spare().is_some() && Some(quorum.count()) < quorum.wanted);
        let absent = self.0.values().filter(|quorum| quorum.is_down()).flat_map(Quorum::absent);
        let hosts = absent.map(|node| node.0).collect::<BTreeSet<_>>().into_iter().collect();
        down.map(|groups| Finding::Down { groups, hosts })
            .into_iter()
            .chain(degraded.map(|groups| Finding::Degraded { groups }))
    }
}

/// The newest table of each placed world, with the world's number of nodes.
fn newest_tables<'a>(facts: &[&'a NodeFacts]) -> impl Iterator<Item = (&'a Placement, usize)> {
    let mut tables = BTreeMap::<_, (&Placement, usize)>::new();
    for node in facts.iter().filter(|node| !node.is_outside) {
        let Some(table) = node.placement.as_deref() else { continue };
        // The first group may be the realm, which belongs to no world.
        let (known, nodes) = tables.entry(table.groups.last().map(|entry| entry.id().world())).or_insert((table, 0));
        *known = if table.epoch > known.epoch { table } else { known };
        *nodes = (*nodes).max(node.peers.len() + 1);
    }
    tables.into_values()
}
