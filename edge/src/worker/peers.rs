//! What changes while a loop runs: the nodes that it speaks to, the edges that it sends clients to, and the walls.

use std::rc::Rc;

use marchland_edge_core::{Effect, Session, SessionConfig};
use marchland_proto::net::{Transport, node_channel};
use marchland_types::NodeId;
use marchland_types::seam::{Clock, Entropy};
use tokio::sync::watch;
use tonic::transport::Channel;

use super::Worker;
use crate::connection::ConnRef;
use crate::{EdgePeers, OtherEdge, links};

impl<T: Transport, C: Clock, E: Entropy> Worker<T, C, E> {
    pub(super) async fn follow_peers(self: Rc<Self>, mut news: watch::Receiver<EdgePeers>) {
        let mut walls = self.shared.walls.subscribe();
        walls.mark_changed();
        loop {
            tokio::select! {
                biased;
                Ok(()) = news.changed() => {
                    let peers = news.borrow_and_update().clone();
                    self.take_peers(peers);
                }
                Ok(()) = walls.changed() => {
                    let new = walls.borrow_and_update().clone();
                    if let Some(new) = new {
                        self.take_walls(new);
                    }
                }
                else => return,
            }
        }
    }

    fn take_walls(self: &Rc<Self>, SessionConfig { walls, instance_walls, former_content_hash, .. }: SessionConfig) {
        self.session.replace_with(|old| SessionConfig { walls, instance_walls, former_content_hash, ..old.clone() });
        let all: Vec<_> = self.state.borrow().connections.values().cloned().collect();
        all.iter().for_each(|conn| self.drive(conn, |session, _, config, out| session.handle_walls(config, out)));
    }

    /// Keeps a stream to every node: a new owner announces itself over whatever streams it finds.
    pub(super) fn take_peers(self: &Rc<Self>, peers: EdgePeers) {
        let before = self.peers.replace(peers.clone()).nodes;
        self.nodes.replace(peers.nodes.keys().copied().collect());
        self.session.borrow_mut().edges = peers.edges;
        self.channels.borrow_mut().retain(|node, _| before.get(node) == peers.nodes.get(node));
        for (node, _) in before.iter().filter(|(node, address)| peers.nodes.get(node) != Some(address)) {
            self.link_down(*node);
            self.state.borrow_mut().links.remove(node);
        }
        for node in peers.nodes.into_keys() {
            self.state.borrow_mut().links.entry(node).or_insert_with(|| links::open(self, node, self.channel(node)));
        }
        self.drain();
    }

    /// Sends every client away, if this edge's node is leaving or has left.
    pub(crate) fn drain(self: &Rc<Self>) {
        if self.peers.borrow().drains {
            self.send_away(Session::handle_shutdown);
        }
    }

    /// Whether the stream to a node is up. A node that has lost power does not close it, and a call to it would hang.
    pub(crate) fn is_reached(&self, node: NodeId) -> bool {
        self.state.borrow().links.get(&node).is_none_or(|link| link.up.is_some())
    }

    /// A channel to a node, made when it is wanted first.
    pub(crate) fn channel(&self, node: NodeId) -> Channel {
        let peers = self.peers.borrow();
        // A call that began before a node left may still ask for it.
        let address = peers.nodes.get(&node).map_or("", String::as_str);
        let make = || node_channel(&self.transport, &self.security, node, address);
        self.channels.borrow_mut().entry(node).or_insert_with(make).clone()
    }

    /// Tells every client where else to go: to edges in turn that seem to be there.
    pub(super) fn send_away(self: &Rc<Self>, why: impl Fn(&mut Session, &str, &mut Vec<Effect>)) {
        let all: Vec<_> = self.state.borrow().connections.values().cloned().collect();
        self.send_these_away(&all, why);
    }

    pub(super) fn send_these_away(
        self: &Rc<Self>,
        conns: &[ConnRef<T::Stream>],
        why: impl Fn(&mut Session, &str, &mut Vec<Effect>),
    ) {
        let peers = self.peers.borrow();
        let others: Vec<_> = {
            let state = self.state.borrow();
            // A node that is an edge alone has no link, and may well be there.
            let there = |other: &&OtherEdge| state.links.get(&other.node).is_none_or(|link| link.up.is_some());
            peers.other_edges.iter().filter(there).collect()
        };
        let others = if others.is_empty() { peers.other_edges.iter().collect() } else { others };
        for (i, conn) in conns.iter().enumerate() {
            let other = others.get(i % others.len().max(1)).map_or("", |other| other.ws.as_str());
            self.drive(conn, |session, _, _, out| why(session, other, out));
        }
    }
}
