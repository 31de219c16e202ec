//! Takes in what edges send: subscriptions, attaches and inputs.

use marchland_proto::cluster::{EdgeToRegion, NodeToEdge};
use marchland_proto::storage::DetachOrder;
use marchland_region_core::Game;
use marchland_types::{CellId, CharacterId, NodeId, SecretTag, planted};
use tokio::sync::mpsc;

use super::Replica;
use super::publish::Source;
use crate::arrivals::Arrival;
use crate::port::EdgeId;

impl<G: Game> Replica<G> {
    /// An edge's stream that is open, in a replica that takes another one's place.
    pub(crate) fn edge_joined(&mut self, edge: EdgeId, node: NodeId, out: mpsc::Sender<NodeToEdge>) {
        self.hub.join(edge, node, out);
    }

    /// Takes in what edges did since the last look.
    pub(crate) fn look_at_arrivals(&mut self) {
        for (edge, arrival) in self.arrivals.take() {
            match arrival {
                Arrival::Joined(node, out) => {
                    self.hub.join(edge, node, out);
                    if self.is_owner() {
                        self.hub.announce_to(edge, self.stamp());
                    }
                }
                Arrival::Message(message) => self.edge_message(edge, message),
                Arrival::Left => self.hub.leave(edge),
            }
        }
    }

    fn edge_message(&mut self, edge: EdgeId, message: EdgeToRegion) {
        if !self.is_owner() {
            let leader = self.leader();
            self.hub.tell_gone(edge, leader, self.stamp().index);
            return;
        }
        if message.reset {
            self.hub.reset(edge);
            self.hub.set_view_radius(edge, message.view_radius_m);
        }
        let (hub, source) = (&mut self.hub, Source(&self.region));
        // Before it unfollows them. The region checks a secret's tag; an edge of an earlier version names none.
        let names_its_own = |order: &DetachOrder| {
            SecretTag(order.secret_tag) != SecretTag::UNSAID
                || hub.speaks_for(edge, CharacterId(order.character), &source)
        };
        let detaches: Vec<_> = message.detaches.into_iter().filter(names_its_own).collect();
        if hub.is_unaware(edge) {
            // Planted: inputs that an edge sent before it knew of the loss are taken.
            if planted!("command-gap-accepted") {
                message.inputs.into_iter().for_each(|inputs| self.backlog.session(inputs));
            }
            // Farewells are said once, and are true whenever they come.
            detaches.into_iter().for_each(|order| self.backlog.detach(order));
            return;
        }
        hub.unsubscribe(edge, message.unsubscribe.into_iter().map(CellId::unpack));
        hub.subscribe(edge, message.subscribe.into_iter().map(CellId::unpack));
        for character in message.unwatch_sessions {
            hub.unwatch(edge, CharacterId(character));
        }
        for character in message.watch_sessions {
            hub.watch(edge, CharacterId(character));
        }
        for order in message.proofs.iter().chain(&message.attaches) {
            hub.prove(edge, CharacterId(order.character), &order.secret_hash, &source);
        }
        // An attach counts from its tick on, so it stands before the inputs that follow it.
        message.attaches.into_iter().for_each(|order| self.backlog.attach(order));
        // What an edge gives too early it gives again, with an attach.
        let own =
            message.inputs.into_iter().filter(|inputs| hub.speaks_for(edge, CharacterId(inputs.character), &source));
        own.for_each(|inputs| self.backlog.session(inputs));
        detaches.into_iter().for_each(|order| self.backlog.detach(order));
    }
}
