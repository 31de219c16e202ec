//! Where players connect: to nodes that only serve players, or to those that host the world as well.

use marchland_node::config::NODES_MAX;
use marchland_types::NodeId;

use super::SHARDS;

/// The nodes that serve players, numbered from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Doors {
    /// So many edge-only nodes: machines `e1`, `e2`, …
    Edges(u32),
    /// The same in a [`super::Fleet`], whose nodes need the low numbers.
    FleetEdges(u32),
    /// Those with replicas: machines `n1` to `n3`.
    Nodes,
}

impl Doors {
    /// How many there are.
    pub(super) fn count(self) -> u32 {
        match self {
            Self::Edges(count) | Self::FleetEdges(count) => count,
            Self::Nodes => SHARDS,
        }
    }

    /// The next one, round and round.
    pub(super) fn after(self, number: u32) -> u32 {
        number % self.count() + 1
    }

    /// Where players connect to the one of this number.
    pub(super) fn address(self, number: u32) -> String {
        match self {
            Self::Edges(_) | Self::FleetEdges(_) => format!("e{number}:7300"),
            Self::Nodes => format!("n{number}:7300"),
        }
    }

    /// Which node that is.
    pub(super) fn node(self, number: u32) -> NodeId {
        match self {
            Self::Edges(_) => NodeId(SHARDS + number),
            Self::FleetEdges(_) => NodeId(NODES_MAX as u32 + number),
            Self::Nodes => NodeId(number),
        }
    }
}
