//! Where players connect: to nodes that only serve players, or to those that host the world as well.

use std::time::Duration;

use marchland_edge::client::{Policy, Retry};
use marchland_node::config::NODES_MAX;
use marchland_types::NodeId;

use super::SHARDS;

/// Shorter than the protocol's timeouts, so that players are back within the few quiet seconds of a run.
pub(super) const POLICY: Policy =
    Policy { silent_max: Duration::from_millis(1_500), ..Policy::EAGER.connect_within(Duration::from_millis(2_500)) };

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

    /// The retry state of a player who may use all of them. It counts them from 0.
    pub(super) fn retry(self, person: u64) -> Retry {
        Retry::new(POLICY, (1..=self.count()).map(|number| self.address(number)).collect(), person as usize)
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
