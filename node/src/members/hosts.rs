//! Which nodes have a replica of a group, and where its leader is looked for.

use std::collections::BTreeSet;
use std::sync::PoisonError;

use marchland_raft::{BoxFuture, RaftNode};
use marchland_router::Routes;
use marchland_types::{GroupId, Incarnation, NodeId, ReplicaId};

use super::Members;

impl Members {
    /// Whether each group has its own hosts. The table may not have reached this node yet.
    pub(crate) fn is_placed(&self) -> bool {
        self.registry.roster().placed
    }

    /// The nodes with a replica of a group.
    pub(crate) fn hosts(&self, group: GroupId) -> BTreeSet<NodeId> {
        let placed = self.registry.placement().and_then(|table| Some(table.get(group)?.nodes().collect()));
        placed.unwrap_or_else(|| self.inside())
    }

    /// The replicas that may have a group's state, whichever incarnations they have now.
    pub(crate) fn sources(&self, group: GroupId) -> Vec<ReplicaId> {
        let mut hosts = self.hosts(group);
        if self.is_placed() {
            // Waiting for a dead node would hold up the other groups that this node is about to open.
            hosts = &hosts & &self.heard();
        }
        hosts.into_iter().map(|node| ReplicaId::new(node, Incarnation(0))).collect()
    }

    /// Another node to ask for the leader of a placed group. The first answer is the preferred owner. Later ones take
    /// turns, because a caller that asks again may have been sent to a host that has just died.
    pub(crate) fn hint(&self, group: GroupId) -> Option<ReplicaId> {
        let table = self.registry.placement()?;
        let (entry, heard) = (table.get(group)?, self.heard());
        let mut hosts: Vec<_> = entry.nodes().filter(|node| *node != self.own() && heard.contains(node)).collect();
        hosts.sort_by_key(|node| node.0 != entry.owner);
        let mut hinted = self.hinted.lock().unwrap_or_else(PoisonError::into_inner);
        let turn = hinted.entry(group).and_modify(|turn| *turn = turn.wrapping_add(1)).or_default();
        let node = *hosts.get(*turn % hosts.len().max(1))?;
        Some(ReplicaId::new(node, self.registry.newest(node).unwrap_or(Incarnation::FIRST)))
    }
}

/// A replica on this node knows best who leads. Without one, the group's hosts are asked.
pub(crate) struct LocalRoutes {
    pub(crate) raft: RaftNode,
    pub(crate) members: Members,
}

impl Routes for LocalRoutes {
    fn members(&self, group: GroupId) -> BoxFuture<'_, Vec<(NodeId, String)>> {
        Box::pin(std::future::ready(self.members.addresses(self.members.hosts(group))))
    }

    fn leader(&self, group: GroupId) -> Option<NodeId> {
        self.raft.group(group)?.status().leader.map(ReplicaId::node)
    }
}
