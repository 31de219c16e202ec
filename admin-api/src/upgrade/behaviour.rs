//! Which regions get a newer behaviour from an upgrade, and whether the nodes' builds allow that.
//!
//! A replica with other rules than its region waits. One with the same rules and an older behaviour stops instead, so
//! there must be none.

use std::collections::{BTreeMap, BTreeSet};

use marchland_proto::cluster::StatusReply;
use marchland_types::{GroupId, GroupKind, ReplicaId};

use super::{Look, Rules, UpgradeError};

impl Look {
    fn builds_with(&self, rules: Rules) -> impl Iterator<Item = &StatusReply> {
        self.said().filter(move |node| node.rules.as_ref().map(Rules::from) == Some(rules))
    }

    /// The newest behaviour among the builds with these rules.
    pub(super) fn behaviour_of(&self, rules: Rules) -> u32 {
        self.builds_with(rules).map(|node| node.behaviour).fold(1, u32::max)
    }

    /// The regions that are known to have an older behaviour than that.
    pub(super) fn outdated(&self, rules: Rules) -> BTreeSet<GroupId> {
        let (mut in_force, newest) = (BTreeMap::new(), self.behaviour_of(rules));
        for (_, replica) in self.replicas().filter(|(_, replica)| replica.rules.is_some() && !replica.awaits_rules) {
            let known = in_force.entry(GroupId(replica.group)).or_insert(1);
            *known = replica.behaviour.max(*known);
        }
        in_force.into_iter().filter(|(_, behaviour)| *behaviour < newest).map(|(group, _)| group).collect()
    }

    pub(super) fn check_behaviour(&self, rules: Rules) -> Result<(), UpgradeError> {
        let in_force = self.replicas().map(|(_, replica)| replica.behaviour).fold(1, u32::max);
        let (behaviour, regions) = (self.behaviour_of(rules), self.regions());
        if behaviour < in_force {
            return Err(UpgradeError::OlderBehaviour { in_force, build: behaviour });
        }
        let mut nodes: BTreeSet<u32> = self.builds_with(rules).map(|node| node.node).collect();
        if self.outdated(rules).iter().any(|group| regions[group] == Some(rules)) {
            // A node that does not respond probably has these rules too.
            let groups = self.said().flat_map(|node| &node.groups);
            let groups = groups.filter(|it| GroupId(it.group).kind() != Some(GroupKind::Realm));
            nodes.extend(groups.flat_map(|it| it.voters.iter().chain(&it.learners)).map(|it| ReplicaId(*it).node().0));
        }
        nodes.retain(|number| !self.said().any(|node| node.node == *number && node.behaviour.max(1) >= behaviour));
        if nodes.is_empty() { Ok(()) } else { Err(UpgradeError::LacksBehaviour { behaviour, nodes }) }
    }
}
