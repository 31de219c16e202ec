//! The addresses of the other nodes, for raft and the channel pumps.

use std::collections::BTreeMap;

use marchland_raft::{AddressBook, BoxFuture, FolderTag, RaftNode, Standing};
use marchland_router::{Registry, Routes};
use marchland_types::{GroupId, Incarnation, NodeId, ReplicaId};

use super::settings::Member;

/// Addresses from the configuration, incarnations from directory and realm.
pub(super) struct Book {
    pub(super) members: BTreeMap<NodeId, Member>,
    pub(super) realm: BTreeMap<NodeId, String>,
    pub(super) registry: Registry,
}

impl AddressBook for Book {
    fn address(&self, node: NodeId) -> Option<String> {
        self.members.get(&node).map(|m| &m.grpc).or_else(|| self.realm.get(&node)).cloned()
    }

    fn standing(&self, replica: ReplicaId) -> Standing {
        match self.registry.standing(replica) {
            // A founder speaks before there is a directory that could know of it.
            Standing::Unknown if replica.incarnation() == Incarnation::FIRST && self.address(replica.node()).is_some() => {
                Standing::Issued
            }
            standing => standing,
        }
    }

    fn folder(&self, replica: ReplicaId) -> FolderTag {
        self.registry.folder(replica)
    }

    fn hosts_realm(&self, node: NodeId) -> bool {
        self.realm.contains_key(&node)
    }
}

/// Every group of the world is on the same nodes, this one among them: its own replica knows best who leads.
pub(super) struct Members {
    pub(super) raft: RaftNode,
    pub(super) list: Vec<(NodeId, String)>,
}

impl Routes for Members {
    fn members(&self, _group: GroupId) -> BoxFuture<'_, Vec<(NodeId, String)>> {
        Box::pin(std::future::ready(self.list.clone()))
    }

    fn leader(&self, group: GroupId) -> Option<NodeId> {
        self.raft.group(group)?.status().leader.map(ReplicaId::node)
    }
}
