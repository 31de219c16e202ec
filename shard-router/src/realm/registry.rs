//! Which replicas may speak: the newest incarnation of every node, as this node's replicas of directory and realm know
//! it.
//!
//! The state machines of directory and realm write the registry, and raft checks it on every request. It only grows: a
//! superseded replica stays superseded. It may lag behind the directory and report a newly issued replica as unknown.
//! It never reports as issued a replica that it has seen superseded.

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};

use bytes::Bytes;
use marchland_proto::storage::{DirectoryNode, DirectoryOperations, NodeState, Placement, Roster};
use marchland_raft::{FolderTag, Seat, Standing};
use marchland_router_core::{Key, roster};
use marchland_storage::keyed::KeyedStore;
use marchland_types::{GroupId, GroupKind, Incarnation, NodeId, ReplicaId};
use prost::Message;
use tokio::sync::watch;

use crate::keyed::records::{ReadError, Records};

/// The newest incarnations, and the data folders that have them. Cheap to clone; clones share.
#[derive(Clone, Default)]
pub struct Registry {
    newest: Arc<watch::Sender<BTreeMap<NodeId, Incarnation>>>,
    /// As they are bound: none is ever bound anew.
    folders: Arc<RwLock<BTreeMap<ReplicaId, FolderTag>>>,
    /// Of epoch 0 while the world has the nodes that it began with.
    roster: Arc<watch::Sender<Roster>>,
    placement: Arc<watch::Sender<Option<Arc<Placement>>>>,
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

    /// What is known of a replica.
    #[must_use]
    pub fn standing(&self, replica: ReplicaId) -> Standing {
        match self.newest(replica.node()) {
            _ if roster::is_fenced(&self.roster(), replica) => Standing::Superseded,
            Some(newest) if newest == replica.incarnation() => Standing::Issued,
            Some(newest) if newest > replica.incarnation() => Standing::Superseded,
            Some(_) | None => Standing::Unknown,
        }
    }

    /// Changes when a node has a new incarnation, and with the roster.
    #[must_use]
    pub fn watch(&self) -> watch::Receiver<BTreeMap<NodeId, Incarnation>> {
        self.newest.subscribe()
    }

    /// The newest roster that is known here. Do not keep it: it blocks [`Registry::adopt`].
    #[must_use]
    pub fn roster(&self) -> watch::Ref<'_, Roster> {
        self.roster.borrow()
    }

    /// Changes with the roster.
    #[must_use]
    pub fn watch_roster(&self) -> watch::Receiver<Roster> {
        self.roster.subscribe()
    }

    /// Takes a roster that the directory has committed, unless a newer one is known.
    pub fn adopt(&self, roster: &Roster) {
        let take = |known: &mut Roster| {
            let is_newer = roster.version() > known.version();
            if is_newer {
                known.clone_from(roster);
            }
            is_newer
        };
        if self.roster.send_if_modified(take) {
            // Standings may have changed.
            self.newest.send_modify(|_| ());
        }
    }

    /// The placement in this node's replica of the directory. `None` while that has every group on every node.
    #[must_use]
    pub fn placement(&self) -> Option<Arc<Placement>> {
        self.placement.borrow().clone()
    }

    /// Changes with the placement.
    #[must_use]
    pub fn watch_placement(&self) -> watch::Receiver<Option<Arc<Placement>>> {
        self.placement.subscribe()
    }

    /// Takes the roster and the placement from this node's replica of the directory.
    pub fn follow(&self, operations: DirectoryOperations) {
        if let Some(roster) = &operations.roster {
            self.adopt(roster);
        }
        let Some(table) = operations.placement else { return };
        if self.placement().is_none_or(|known| known.epoch < table.epoch) {
            self.placement.send_replace(Some(Arc::new(table)));
            // Groups at rest must be looked at.
            self.newest.send_modify(|_| ());
        }
    }

    /// What the roster's nodes are to have in a group. One without a data folder that counts is left out.
    #[must_use]
    pub fn seats(&self, group: GroupId) -> BTreeMap<NodeId, Seat> {
        let (known, table) = (self.roster().clone(), self.placement());
        let hosts = table.as_ref().and_then(|table| table.get(group)).map(|entry| &entry.hosts);
        if known.placed && hosts.is_none() && group != GroupId::realm() {
            // The roster travels faster than the table.
            return BTreeMap::new();
        }
        let concerned = known.nodes.iter().filter(|entry| entry.realm || hosts.is_some() || group != GroupId::realm());
        let seats = concerned.filter_map(|entry| {
            let node = NodeId(entry.node);
            let replica = self
                .newest(node)
                .map(|newest| ReplicaId::new(node, newest))
                .filter(|id| !roster::is_fenced(&known, *id));
            let is_directory = group.kind() == Some(GroupKind::Directory);
            let seat = match (hosts, entry.state()) {
                (Some(hosts), _) if hosts.contains(&node.0) => Seat::Voter(replica?),
                // Every node reads the table, the incarnations and the map from its own copy of the directory.
                (Some(_), state) if is_directory && roster::is_inside(state) => Seat::Standby(replica?),
                (None, NodeState::Active) => Seat::Voter(replica?),
                (None, NodeState::Joining) => Seat::Learner(replica?),
                (Some(_), _) | (None, NodeState::Leaving | NodeState::Drained | NodeState::Removed) => Seat::None,
            };
            Some((node, seat))
        });
        seats.collect()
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
