//! Which nodes the world has, and where they are.
//!
//! The configuration names the founders. The directory's roster replaces that list once nodes were added or taken out.
//! Addresses come from the configuration and from the nodes' own cards (`greeting.rs`). What the configuration lacks
//! is kept in the data folder (`stored.rs`), because a directory cannot elect a leader before it knows its peers.
//!
//! All of this is believed only from peers that have passed the [`gate`].

mod admission;
mod callers;
pub(crate) mod discovered;
pub(crate) mod gate;
mod greeting;
mod hosts;
pub(crate) mod incarnation;
mod realm;
mod refusals;
mod release;
mod runs;
pub(crate) mod stored;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use marchland_edge::{EdgePeers, OtherEdge};
use marchland_proto::storage::{MetNode, NodeCard, NodeState, RealmNodes, Roster, RosterNode, Runs};
use marchland_raft::{AddressBook, FolderTag, Standing};
use marchland_router::Registry;
use marchland_router_core::roster::{self, is_inside};
use marchland_types::{Era, GroupId, Incarnation, NodeId, ReplicaId, WorldId};
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

use self::callers::Callers;
pub(crate) use self::hosts::LocalRoutes;
use self::refusals::Refusals;
use crate::settings::NodeSettings;

/// The world's nodes as this one knows them. Cheap to clone; clones share.
#[derive(Clone)]
pub(crate) struct Members {
    pub(crate) registry: Registry,
    pub(crate) refusals: Refusals,
    pub(crate) callers: Callers,
    settings: Arc<NodeSettings>,
    learnt: Arc<watch::Sender<Learnt>>,
    /// How many hints were given for each group.
    hinted: Arc<Mutex<BTreeMap<GroupId, usize>>>,
    /// Notified when a peer expects this node to have another data folder.
    doubted: Arc<Notify>,
}

#[derive(Default)]
struct Learnt {
    peers: BTreeMap<NodeId, Peer>,
    /// From when raft starts.
    own: Option<(ReplicaId, FolderTag)>,
    has_realm: bool,
    /// The nodes of another world that hosts the realm.
    realm: Option<RealmNodes>,
    runs: Runs,
    met: BTreeMap<NodeId, MetNode>,
    /// Where discovery has found nodes.
    found: BTreeMap<NodeId, String>,
    /// The machines that nodes have connected from, with the ports that they advertise.
    callers: BTreeMap<NodeId, SocketAddr>,
}

#[derive(Clone, Default, PartialEq)]
struct Peer {
    card: NodeCard,
    /// The address on its card when its configured address last answered. Behind a proxy the two differ for good.
    settled: String,
    /// It answers at the address on its card, and not at the configured one.
    has_moved: bool,
    heard_at: Option<Instant>,
    /// Of its last greeting.
    digest: u64,
}

/// Wakes when nodes or addresses change.
pub(crate) struct News(watch::Receiver<Learnt>, watch::Receiver<Roster>);

impl News {
    pub(crate) async fn changed(&mut self) {
        tokio::select! {
            biased;
            Ok(()) = self.0.changed() => {}
            Ok(()) = self.1.changed() => {}
            else => std::future::pending().await,
        }
    }
}

impl Members {
    pub(crate) fn new(settings: &NodeSettings) -> Self {
        let settings = Arc::new(settings.clone());
        Self {
            registry: Registry::default(),
            refusals: Refusals::default(),
            callers: Callers::default(),
            settings,
            learnt: Arc::default(),
            hinted: Arc::default(),
            doubted: Arc::default(),
        }
    }

    /// Raft starts as this replica.
    pub(crate) fn begin_as(&self, replica: ReplicaId, folder: FolderTag) {
        let has_realm = self.hosts_realm(replica.node());
        self.learnt.send_modify(|learnt| (learnt.own, learnt.has_realm) = (Some((replica, folder)), has_realm));
    }

    /// Unknown until raft has started.
    pub(crate) fn own_folder(&self) -> FolderTag {
        self.learnt.borrow().own.map_or(FolderTag(0), |(_, folder)| folder)
    }

    pub(crate) fn own(&self) -> NodeId {
        self.settings.node
    }

    pub(crate) fn news(&self) -> News {
        News(self.learnt.subscribe(), self.registry.watch_roster())
    }

    /// Calls `tell` now and after every change. Runs until it is dropped.
    pub(crate) async fn follow(self, tell: impl Fn(&Self)) {
        let mut news = self.news();
        loop {
            tell(&self);
            news.changed().await;
        }
    }

    /// Whether the world has a roster: it is placed, or has other nodes than it began with.
    pub(crate) fn have_changed(&self) -> bool {
        self.registry.roster().epoch > 0
    }

    /// The roster's nodes, or the founders.
    pub(crate) fn entries(&self) -> Vec<RosterNode> {
        if self.have_changed() {
            return self.registry.roster().nodes.clone();
        }
        let NodeSettings { members, realm, joins, node: own, .. } = &*self.settings;
        let founder = |node: &NodeId| RosterNode {
            node: node.0,
            state: NodeState::Active.into(),
            realm: realm.contains_key(node),
        };
        members.keys().filter(|node| !joins || *node != own).map(founder).collect()
    }

    /// A node that was never added counts as removed.
    pub(crate) fn state(&self, node: NodeId) -> NodeState {
        self.entries().iter().find(|entry| entry.node == node.0).map_or(NodeState::Removed, RosterNode::state)
    }

    /// This node's world and lineage, once it has replicas.
    pub(crate) fn lineage(&self) -> Option<(WorldId, u64)> {
        self.learnt.borrow().own.map(|_| (self.settings.world, self.registry.roster().lineage))
    }

    /// Whether this node is made for replicas, and is in no group.
    pub(crate) fn is_outside(&self) -> bool {
        self.settings.shard && !is_inside(self.state(self.own()))
    }

    /// A node has its world's era before it opens a group, because it gets it with its incarnation.
    pub(crate) fn era(&self) -> Era {
        Era(self.registry.roster().era)
    }

    /// The nodes that an edge knew before its restart, until one of them has sent the roster.
    pub(crate) fn remembered(&self) -> BTreeSet<NodeId> {
        if self.settings.shard || self.have_changed() { BTreeSet::new() } else { self.anybody() }
    }

    fn select(&self, wanted: impl Fn(NodeState) -> bool) -> BTreeSet<NodeId> {
        self.entries().iter().filter(|entry| wanted(entry.state())).map(|entry| NodeId(entry.node)).collect()
    }

    /// Nodes that vote, and will go on to.
    pub(crate) fn active(&self) -> BTreeSet<NodeId> {
        self.select(|state| state == NodeState::Active)
    }

    /// Nodes with replicas.
    pub(crate) fn inside(&self) -> BTreeSet<NodeId> {
        self.select(is_inside)
    }

    /// The same, as whichever replicas they have now.
    pub(crate) fn replicas(&self) -> Vec<ReplicaId> {
        self.inside().into_iter().map(|node| ReplicaId::new(node, Incarnation(0))).collect()
    }

    /// Whom a node asks that may not know the roster yet.
    pub(crate) fn anybody(&self) -> BTreeSet<NodeId> {
        let mut nodes = self.inside();
        nodes.extend(self.learnt.borrow().peers.keys());
        nodes.retain(|node| !self.has_left(*node));
        nodes
    }

    fn has_left(&self, node: NodeId) -> bool {
        roster::entry(&self.registry.roster(), node).is_some_and(|entry| !is_inside(entry.state()))
    }

    /// A node's card, with the addresses at which this one reaches it.
    pub(crate) fn card(&self, node: NodeId) -> Option<NodeCard> {
        let learnt = self.learnt.borrow();
        let peer = learnt.peers.get(&node);
        let told = peer.map(|peer| peer.card.clone());
        // The number of a node that has left may be used again at another address.
        let is_elsewhere = |peer: &Peer| peer.has_moved || self.has_left(node) && peer.settled != peer.card.grpc;
        let configured = self.settings.members.get(&node).filter(|_| !peer.is_some_and(is_elsewhere));
        let Some(member) = configured.cloned() else { return told };
        let (zone, realm) = match told {
            _ if node == self.own() => (self.settings.zone.clone(), learnt.has_realm),
            told => told.map(|card| (card.zone, card.realm)).unwrap_or_default(),
        };
        Some(NodeCard { node: node.0, grpc: member.grpc, ws: member.ws, http: member.http, zone, realm })
    }

    pub(crate) fn cards(&self, nodes: impl IntoIterator<Item = NodeId>) -> impl Iterator<Item = NodeCard> {
        nodes.into_iter().filter_map(|node| self.card(node))
    }

    /// Those of these nodes whose cluster address is known, with it.
    pub(crate) fn addresses(&self, nodes: impl IntoIterator<Item = NodeId>) -> Vec<(NodeId, String)> {
        nodes.into_iter().filter_map(|node| Some((node, self.address(node)?))).collect()
    }

    pub(crate) fn for_edge(&self) -> EdgePeers {
        let edges: Vec<_> =
            self.cards(self.active()).map(|card| OtherEdge { node: NodeId(card.node), ws: card.ws }).collect();
        EdgePeers {
            nodes: self.addresses(self.inside()).into_iter().collect(),
            edges: edges.iter().map(|edge| edge.ws.clone()).collect(),
            other_edges: edges.into_iter().filter(|edge| edge.node != self.own()).collect(),
            drains: self.is_outside() || self.state(self.own()) == NodeState::Leaving,
        }
    }
}

impl AddressBook for Members {
    fn address(&self, node: NodeId) -> Option<String> {
        self.reached_at(node).filter(|_| !self.has_left(node))
    }

    fn standing(&self, replica: ReplicaId) -> Standing {
        match self.registry.standing(replica) {
            // It never hears of the entries that put it out, and would wake every group with its pre-votes.
            _ if self.has_left(replica.node()) => Standing::Superseded,
            // A founder speaks before there is a directory that could know of it.
            Standing::Unknown
                if replica.incarnation() == Incarnation::FIRST && self.address(replica.node()).is_some() =>
            {
                Standing::Issued
            }
            standing => standing,
        }
    }

    fn folder(&self, replica: ReplicaId) -> FolderTag {
        self.registry.folder(replica)
    }

    fn rank(&self, group: GroupId) -> Option<u64> {
        let table = self.registry.placement()?;
        table.get(group)?.hosts.iter().position(|host| *host == self.own().0).map(|rank| rank as u64)
    }

    fn hosts_realm(&self, node: NodeId) -> bool {
        let is_configured = || {
            self.settings.realm.contains_key(&node)
                || (node == self.own() && self.settings.joins && self.own_the_realm())
        };
        roster::entry(&self.registry.roster(), node).map_or_else(is_configured, |entry| entry.realm)
    }
}
