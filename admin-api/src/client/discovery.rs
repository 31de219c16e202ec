//! Finds the nodes that a world has now. An operator's addresses need not change when nodes are added or taken out.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt};
use marchland_proto::cluster::StatusReply;
use marchland_proto::storage::NodeState;
use tokio::time::{Instant, timeout_at};

use super::{AdminCluster, AdminNode, STATUS_WITHIN};

/// After the first answer. A machine that is off must not hold up every command.
const OTHERS_WITHIN: Duration = Duration::from_millis(200);

impl AdminCluster {
    /// With the nodes that were added, and without those that have left.
    pub async fn current(&self) -> Self {
        let mut asked: FuturesUnordered<_> =
            self.nodes.iter().map(|node| async move { (node.address(), node.status().await) }).collect();
        let (mut said, mut end) = (Vec::new(), Instant::now() + STATUS_WITHIN);
        while let Ok(Some((address, answer))) = timeout_at(end, asked.next()).await {
            if let Ok(status) = answer {
                said.push((address, status));
                end = end.min(Instant::now() + OTHERS_WITHIN);
            }
        }
        let said: Vec<_> = said.iter().map(|(address, status)| (*address, status)).collect();
        self.changed(&said).unwrap_or_else(|| self.clone())
    }

    /// The same by these answers. `None` if the addresses are right as they are.
    pub(super) fn changed(&self, said: &[(&str, &StatusReply)]) -> Option<Self> {
        let mut rosters: Vec<_> =
            said.iter().filter_map(|(_, status)| Some((status.roster.as_ref()?, &status.cards))).collect();
        rosters.sort_by_key(|(roster, _)| (roster.floor, roster.epoch));
        // By node: its address, and whether it counts. One that joins does not yet.
        let mut known: BTreeMap<u32, (&str, bool)> = BTreeMap::new();
        for (roster, cards) in rosters {
            for entry in &roster.nodes {
                let counts = matches!(entry.state(), NodeState::Active | NodeState::Leaving);
                known.extend(
                    cards.iter().find(|card| card.node == entry.node).map(|card| (card.node, (&*card.grpc, counts))),
                );
            }
        }
        for (address, status) in said {
            known.entry(status.node).or_insert((address, !status.outside)).0 = address;
        }
        let is = |address: &str, counts: bool| known.values().any(|known| *known == (address, counts));
        let mut nodes = self.nodes.clone();
        nodes.retain(|node| is(node.address(), true) || !is(node.address(), false));
        let is_new = |address: &str| self.nodes.iter().all(|node| node.address() != address);
        nodes.extend(
            known
                .values()
                .filter(|(address, counts)| *counts && is_new(address))
                .map(|(address, _)| (self.connect)(address)),
        );
        let differs = nodes.iter().map(AdminNode::address).ne(self.nodes.iter().map(AdminNode::address));
        (differs && !nodes.is_empty()).then(|| Self { nodes, connect: self.connect.clone() })
    }
}
