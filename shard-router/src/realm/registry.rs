//! Which replicas may speak: the newest incarnation of every node, as this node's replicas of directory and realm know
//! it.
//!
//! The state machines of directory and realm write the registry, and raft checks it on every request. It only grows: a
//! superseded replica stays superseded. It may lag behind the directory and report a newly issued replica as unknown.
//! It never reports as issued a replica that it has seen superseded.

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};

use bytes::Bytes;
use marchland_proto::storage::DirectoryNode;
use marchland_raft::{FolderTag, Standing};
use marchland_router_core::Key;
use marchland_storage::keyed::KeyedStore;
use marchland_types::{Incarnation, NodeId, ReplicaId};
use prost::Message;
use tokio::sync::watch;

use crate::keyed::records::{ReadError, Records};

/// The newest incarnations, and the data folders that have them. Cheap to clone; clones share.
#[derive(Clone, Default)]
pub struct Registry {
    newest: Arc<watch::Sender<BTreeMap<NodeId, Incarnation>>>,
    /// As they are bound: none is ever bound anew.
    folders: Arc<RwLock<BTreeMap<ReplicaId, FolderTag>>>,
}

impl Registry {
    /// The newest incarnation of a node, if one is known.
    #[must_use]
    pub fn newest(&self, node: NodeId) -> Option<Incarnation> {
        self.newest.borrow().get(&node).copied()
    }

    /// The data folder of a replica, as far as it is known.
    #[must_use]
    pub fn folder(&self, replica: ReplicaId) -> FolderTag {
        self.folders.read().unwrap_or_else(PoisonError::into_inner).get(&replica).copied().unwrap_or_default()
    }

    /// Changes whenever something is learnt.
    pub(crate) fn news(&self) -> watch::Receiver<BTreeMap<NodeId, Incarnation>> {
        self.newest.subscribe()
    }

    /// What is known of a replica.
    #[must_use]
    pub fn standing(&self, replica: ReplicaId) -> Standing {
        match self.newest(replica.node()) {
            Some(newest) if newest == replica.incarnation() => Standing::Issued,
            Some(newest) if newest > replica.incarnation() => Standing::Superseded,
            Some(_) | None => Standing::Unknown,
        }
    }

    /// Changes when a node has a new incarnation.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<BTreeMap<NodeId, Incarnation>> {
        self.newest.subscribe()
    }

    fn enter(&self, node: NodeId, incarnation: Incarnation) {
        self.newest.send_if_modified(|all| {
            let known = all.entry(node).or_default();
            let newer = *known < incarnation;
            *known = incarnation.max(*known);
            newer
        });
    }

    /// Takes in what is recorded of a node.
    fn note(&self, node: &DirectoryNode) {
        let (id, incarnation) = (NodeId(node.node), Incarnation(node.incarnation));
        if let Some(id_bytes) = node.folder_id.first_chunk() {
            let tag = FolderTag(u64::from_le_bytes(*id_bytes));
            let mut folders = self.folders.write().unwrap_or_else(PoisonError::into_inner);
            folders.entry(ReplicaId::new(id, incarnation)).or_insert(tag);
        }
        self.enter(id, incarnation);
    }

    /// Whether the record under this key is of a node.
    pub(crate) fn holds(key: &[u8]) -> bool {
        key.first() == Some(&Key::Node(NodeId(0)).ordinal())
    }

    /// Takes in a node's record as it was stored.
    pub(crate) fn learn(&self, record: Bytes) -> Result<(), prost::DecodeError> {
        self.note(&DirectoryNode::decode(record)?);
        Ok(())
    }

    /// Takes in every node's record.
    pub(crate) async fn read<K: KeyedStore>(&self, records: &Records<K>) -> Result<(), ReadError> {
        records.each(&Key::Node(NodeId(0)), |_, node: DirectoryNode| self.note(&node)).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_is_issued_older_ones_never_again() {
        let registry = Registry::default();
        let id = |incarnation| ReplicaId::new(NodeId(3), Incarnation(incarnation));
        assert_eq!(registry.standing(id(1)), Standing::Unknown);
        registry.enter(NodeId(3), Incarnation(2));
        let standings = [1, 2, 3].map(|incarnation| registry.standing(id(incarnation)));
        assert_eq!(standings, [Standing::Superseded, Standing::Issued, Standing::Unknown]);
        let node = DirectoryNode { node: 3, incarnation: 2, folder_id: vec![7; 16].into(), ..DirectoryNode::default() };
        registry.note(&node);
        assert_eq!([1, 2].map(|incarnation| registry.folder(id(incarnation)).0), [0, 0x0707_0707_0707_0707]);
        // A restored store may be older than what was known.
        registry.enter(NodeId(3), Incarnation(1));
        assert_eq!(registry.newest(NodeId(3)), Some(Incarnation(2)));
    }
}
