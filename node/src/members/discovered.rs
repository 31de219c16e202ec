//! Decides which discovered addresses to use. It changes only where a known node is reached, never who is a member.
//!
//! An address is kept until the node answers at another one, so nothing depends on DNS or Consul staying up.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use marchland_discovery::ADDRESSES_MAX;
use marchland_proto::cluster::{Introduction, Stage, Verdict};
use marchland_proto::net::Meeting;
use marchland_types::NodeId;

use super::Members;

/// What is at an address.
pub(crate) enum Answer {
    Node(NodeId, Introduction),
    Silent,
    /// It has no certificate of this cluster.
    Foreign,
}

/// What is wrong with a list of addresses.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Flaw {
    #[error("nothing answers at {0}")]
    Stale(String),
    #[error("{0} is listed more than once")]
    Duplicate(String),
    #[error("{0} is not a node of this cluster")]
    Foreign(String),
    #[error("{0} belongs to a copy of this world")]
    Stranger(String),
    #[error("several processes answer as node {0}")]
    Twins(NodeId),
}

impl Members {
    /// A known node's cluster address, even if it has left.
    pub(crate) fn reached_at(&self, node: NodeId) -> Option<String> {
        let advertised = self.advertised(node)?;
        Some(self.learnt.borrow().found.get(&node).cloned().unwrap_or(advertised))
    }

    fn advertised(&self, node: NodeId) -> Option<String> {
        self.card(node).map(|card| card.grpc).or_else(|| self.realm_address(node))
    }

    /// Lets a node that starts while discovery is down find the peers that connect to it.
    pub(super) fn note_caller(&self, Meeting { peer, theirs, from, .. }: &Meeting) {
        let port = theirs.address.rsplit(':').next().and_then(|port| port.parse().ok());
        let Some((ip, port)) = from.zip(port) else { return };
        self.learnt.send_if_modified(|learnt| {
            if learnt.callers.len() >= ADDRESSES_MAX {
                learnt.callers.clear();
            }
            learnt.callers.insert(peer.node, SocketAddr::new(ip.to_canonical(), port));
            false
        });
    }

    /// Addresses that are worth trying whether or not they are listed.
    pub(crate) fn hints(&self) -> BTreeSet<String> {
        let own = self.settings.listen_grpc.replace("0.0.0.0", "127.0.0.1").replace("[::]", "[::1]");
        let learnt = self.learnt.borrow();
        let callers = learnt.callers.values().map(ToString::to_string);
        callers.chain(learnt.found.values().cloned()).chain([own]).collect()
    }

    /// Takes the answers of the `listed` addresses, which are sorted, and of the hints.
    pub(crate) fn discover(&self, listed: &[String], answers: &BTreeMap<String, Answer>) -> Vec<Flaw> {
        let repeated = listed.chunk_by(PartialEq::eq).filter(|same| same.len() > 1);
        let mut flaws = Vec::from_iter(repeated.map(|same| Flaw::Duplicate(same[0].clone())));
        let mut claims = BTreeMap::<_, Vec<_>>::new();
        for (address, answer) in answers {
            let flaw = match answer {
                Answer::Silent => Flaw::Stale,
                Answer::Foreign => Flaw::Foreign,
                Answer::Node(_, said) if said.stage() == Stage::Edge => continue,
                Answer::Node(node, said) if self.is_stranger(*node, said) => Flaw::Stranger,
                Answer::Node(node, said) => {
                    claims.entry(*node).or_default().push((address, said.run));
                    continue;
                }
            };
            flaws.extend(listed.contains(address).then(|| flaw(address.clone())));
        }
        for (node, claims) in claims {
            let current = self.learnt.borrow().found.get(&node).cloned();
            if claims.iter().any(|(_, run)| *run != claims[0].1) {
                flaws.push(Flaw::Twins(node));
            } else if claims.iter().all(|(address, _)| Some(*address) != current.as_ref()) {
                let address = claims[0].0.clone();
                tracing::info!(%node, address, "discovered a node");
                self.learnt.send_modify(|learnt| drop(learnt.found.insert(node, address)));
            }
        }
        flaws
    }

    fn is_stranger(&self, node: NodeId, said: &Introduction) -> bool {
        let lineage = self.lineage().map(|(_, lineage)| lineage);
        let own = Introduction {
            stage: if lineage.is_some() { Stage::Settled } else { Stage::Empty }.into(),
            lineage: lineage.unwrap_or_default(),
            world: self.settings.world.0,
            world_name: self.settings.world_name.clone(),
            ..Introduction::default()
        };
        !matches!(self.examine(&own, node, said), Verdict::Admitted | Verdict::Later)
    }
}

#[cfg(test)]
mod tests {
    use marchland_raft::{AddressBook, FolderTag};
    use marchland_types::{Incarnation, ReplicaId};

    use super::*;
    use crate::config::sample;
    use crate::settings::{Member, NodeSettings};

    fn node(node: u32, run: u64, lineage: u64) -> Answer {
        let stage = Stage::Settled.into();
        Answer::Node(NodeId(node), Introduction { stage, run, lineage, world: 1, ..Introduction::default() })
    }

    #[test]
    fn only_the_node_itself_can_change_its_address() {
        let mut settings = NodeSettings::from_config(&sample()).unwrap();
        settings.members.insert(NodeId(2), Member { grpc: "name".into(), ..Member::default() });
        let members = Members::new(&settings);
        members.begin_as(ReplicaId::new(settings.node, Incarnation::FIRST), FolderTag(5));
        let a = || "a".to_owned();
        for (answers, address, flaw) in [
            (vec![("a", Answer::Foreign)], "name", Some(Flaw::Foreign(a()))),
            (vec![("a", node(9, 1, 0)), ("b", node(2, 1, 0))], "b", None),
            (vec![], "b", None),
            (vec![("a", Answer::Silent)], "b", Some(Flaw::Stale(a()))),
            (vec![("a", node(2, 2, 7))], "b", Some(Flaw::Stranger(a()))),
            (vec![("a", node(2, 2, 0)), ("b", node(2, 1, 0))], "b", Some(Flaw::Twins(NodeId(2)))),
            (vec![("a", node(2, 1, 0)), ("b", node(2, 1, 0))], "b", None),
            (vec![("a", node(2, 3, 0)), ("a", node(2, 3, 0))], "a", Some(Flaw::Duplicate(a()))),
        ] {
            let listed = Vec::from_iter(answers.iter().map(|(address, _)| (*address).to_owned()));
            let answers = answers.into_iter().map(|(address, answer)| (address.to_owned(), answer)).collect();
            assert_eq!(members.discover(&listed, &answers), Vec::from_iter(flaw));
            assert_eq!(members.address(NodeId(2)).unwrap(), address);
            assert_eq!((members.inside().len(), members.address(NodeId(9))), (2, None));
        }
    }
}
