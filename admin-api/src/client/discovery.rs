//! Finds the nodes that a world has now. An operator's addresses need not change when nodes are added or taken out.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::stream::{FuturesUnordered, StreamExt};
use marchland_proto::cluster::StatusReply;
use marchland_proto::storage::NodeState;
use tokio::time::{Instant, timeout_at};

use super::{AdminCluster, AdminNode, CallError, STATUS_WITHIN};

/// After the first answer. A machine that is off must not hold up every command.
const OTHERS_WITHIN: Duration = Duration::from_millis(200);

impl AdminCluster {
    /// With the nodes that were added, and without those that have left.
    pub fn current(&self) -> BoxFuture<'_, Self> {
        Box::pin(async move { self.admitted().await.unwrap_or_else(|_| self.clone()) })
    }

    /// The same, or why the caller's credentials get no answer from any node.
    pub(crate) async fn admitted(&self) -> Result<Self, CallError> {
        let mut refused = None;
        let mut asked: FuturesUnordered<_> =
            self.nodes.iter().map(|node| async move { (node.address(), node.status().await) }).collect();
        let (mut said, mut end) = (Vec::new(), Instant::now() + STATUS_WITHIN);
        while let Ok(Some((address, answer))) = timeout_at(end, asked.next()).await {
            match answer {
                Ok(status) => {
                    said.push((address, status));
                    end = end.min(Instant::now() + OTHERS_WITHIN);
                }
                Err(error) if error.rejection().is_some() => refused = Some(error),
                Err(_) => {}
            }
        }
        let said: Vec<_> = said.iter().map(|(address, status)| (*address, status)).collect();
        if said.is_empty()
            && let Some(refusal) = refused
        {
            return Err(refusal);
        }
        Ok(self.changed(&said).unwrap_or_else(|| self.clone()))
    }

    /// The same by these answers. `None` if the addresses are right as they are.
    pub(super) fn changed(&self, said: &[(&str, &StatusReply)]) -> Option<Self> {
        let connect = self.connect.as_ref()?;
        let mut rosters: Vec<_> =
            said.iter().filter_map(|(_, status)| Some((status.roster.as_ref()?, &status.cards))).collect();
        rosters.sort_by_key(|(roster, _)| roster.version());
        // By node: its address, and whether it counts. One that joins does not yet.
        let mut known: BTreeMap<u32, (&str, bool)> = BTreeMap::new();
        // A world whose nodes never changed has no roster, and its nodes report the founders. An endpoint that is
        // silent may be a founder under another name, so they are added only if the endpoints are too few.
        let founders = said.iter().filter(|(_, status)| status.roster.is_none()).flat_map(|(_, status)| &status.cards);
        let unheard: BTreeMap<_, _> = founders
            .filter(|card| said.iter().all(|(_, status)| status.node != card.node))
            .map(|card| (card.node, (&*card.grpc, true)))
            .collect();
        if unheard.len() > self.nodes.len() - said.len() {
            known = unheard;
        }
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
            known.values().filter(|(address, counts)| *counts && is_new(address)).map(|(address, _)| connect(address)),
        );
        let differs = nodes.iter().map(AdminNode::address).ne(self.nodes.iter().map(AdminNode::address));
        (differs && !nodes.is_empty()).then(|| Self { nodes, ..self.clone() })
    }
}
