//! Checks the groups of a placed world against its table. No single node can: a group may have lost all of its hosts.

use std::collections::{BTreeMap, BTreeSet};

use marchland_proto::storage::Placement;
use marchland_types::{GroupId, GroupKind, NodeId};

use super::facts::{NodeFacts, ReplicaState};
use super::{Finding, Groups};

/// How many voters of each placed group are running.
pub(super) struct Quorums(BTreeMap<GroupId, Quorum>);

struct Quorum {
    voters: usize,
    running: usize,
    absent: Vec<NodeId>,
    /// Replicas that the world wants, and has the nodes for. A restored group has fewer voters at first.
    wanted: usize,
}

impl Quorum {
    fn spare(&self) -> Option<usize> {
        self.running.checked_sub(self.voters / 2 + 1)
    }
}

impl Quorums {
    /// By the newest table of each world.
    pub(super) fn of(facts: &[&NodeFacts]) -> Self {
        let mut tables = BTreeMap::<_, &Placement>::new();
        for table in facts.iter().filter(|node| !node.is_outside).filter_map(|node| node.placement.as_deref()) {
            let known = tables.entry(table.groups.first().map(|entry| entry.id().world())).or_insert(table);
            *known = if table.epoch > known.epoch { table } else { known };
        }
        let mut running = BTreeSet::new();
        let mut led = BTreeMap::<GroupId, Vec<NodeId>>::new();
        for (node, replica) in facts.iter().flat_map(|node| node.groups.iter().map(|replica| (node.node, replica))) {
            if !matches!(replica.state, ReplicaState::Rebuilding | ReplicaState::Failed { .. }) {
                running.insert((replica.group, node));
            }
            if replica.leads {
                led.insert(replica.group, replica.voters.iter().map(|voter| voter.node()).collect());
            }
        }
        let nodes = facts.iter().filter(|node| !node.is_outside).map(|node| node.peers.len() + 1).max().unwrap_or(0);
        let entries = tables.into_values().flat_map(|table| table.groups.iter().map(|entry| (entry, table.replicas)));
        let quorums = entries.map(|(entry, wanted)| {
            // While a group moves, only its leader knows which nodes vote.
            let voters = led.remove(&entry.id()).unwrap_or_else(|| entry.hosts.iter().copied().map(NodeId).collect());
            let absent: Vec<_> =
                voters.iter().copied().filter(|node| !running.contains(&(entry.id(), *node))).collect();
            let (voters, wanted) = (voters.len(), nodes.min(wanted as usize));
            (entry.id(), Quorum { voters, running: voters - absent.len(), absent, wanted })
        });
        Self(quorums.collect())
    }

    pub(super) fn has(&self, group: GroupId) -> bool {
        self.0.contains_key(&group)
    }

    pub(super) fn is_down(&self, group: GroupId) -> bool {
        self.0.get(&group).is_some_and(|quorum| quorum.spare().is_none())
    }

    /// For each group, how many more of its voters may fail.
    pub(super) fn spare(&self) -> impl Iterator<Item = usize> {
        self.0.values().map(|quorum| quorum.spare().unwrap_or(0))
    }

    pub(super) fn findings(&self) -> impl Iterator<Item = Finding> {
        let select = |is_meant: fn(&Quorum) -> bool| {
            let mut groups: Vec<_> = self.0.iter().filter(|(_, quorum)| is_meant(quorum)).map(|(id, _)| *id).collect();
            // A line names only the first few.
            groups.sort_by_key(|group| group.kind() != Some(GroupKind::Region));
            (!groups.is_empty()).then_some(Groups(groups))
        };
        let down = select(|quorum| quorum.spare().is_none());
        let degraded = select(|quorum| quorum.spare().is_some() && quorum.running < quorum.wanted);
        let absent = self.0.values().filter(|quorum| quorum.spare().is_none()).flat_map(|quorum| &quorum.absent);
        let hosts = absent.map(|node| node.0).collect::<BTreeSet<_>>().into_iter().collect();
        down.map(|groups| Finding::Down { groups, hosts })
            .into_iter()
            .chain(degraded.map(|groups| Finding::Degraded { groups }))
    }
}
