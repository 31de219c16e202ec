//! Lookups in a world's placement table and roster, shared by nodes and operators' tools.

use marchland_types::{GroupId, NodeId};

use crate::storage::{GroupHosts, Placement, Roster};

// It has only integers, but prost derives `Eq` for no message with nested ones.
impl Eq for Placement {}

impl Placement {
    /// The entry of a group.
    #[must_use]
    pub fn get(&self, group: GroupId) -> Option<&GroupHosts> {
        self.groups.binary_search_by_key(&group.0, |entry| entry.group).ok().map(|at| &self.groups[at])
    }

    /// The entry of a group, to be changed.
    pub fn get_mut(&mut self, group: GroupId) -> Option<&mut GroupHosts> {
        self.groups.binary_search_by_key(&group.0, |entry| entry.group).ok().map(|at| &mut self.groups[at])
    }

    /// The groups that need a replica on a node.
    pub fn on(&self, node: NodeId) -> impl Iterator<Item = GroupId> {
        self.groups.iter().filter(move |entry| entry.needs(node)).map(GroupHosts::id)
    }
}

impl GroupHosts {
    /// The group.
    #[must_use]
    pub fn id(&self) -> GroupId {
        GroupId(self.group)
    }

    /// The nodes that must keep a replica: the hosts, and then the former hosts that may still vote.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.hosts.iter().chain(&self.former).copied().map(NodeId)
    }

    /// Whether a node must keep a replica.
    #[must_use]
    pub fn needs(&self, node: NodeId) -> bool {
        self.nodes().any(|other| other == node)
    }
}

impl Roster {
    /// Of two rosters of a world, the newer one has the higher version.
    #[must_use]
    pub fn version(&self) -> (u64, u32, u64) {
        (self.era, self.floor, self.epoch)
    }
}
