//! Nodes tell each other their cards and the roster whenever one asks another for the time.
//!
//! Cards have no versions. A node's own word counts. Another's word counts if that one hears the node and this one
//! does not. A wrong address does no harm, because every connection proves which node is at its other end. A second
//! process with a node's number cannot change its address, because the gate refuses it while the first one answers.

use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use marchland_admin::health::REACHED_WITHIN;
use marchland_proto::cluster::Greeting;
use marchland_proto::net::{PeerIdentity, Role};
use marchland_proto::storage::NodeCard;
use marchland_router_core::roster::{ROSTER_MAX, is_fenced};
use marchland_types::{NodeId, ReplicaId};
use prost::Message;
use tokio::time::Instant;

use super::{Members, Peer};

/// Three addresses and a zone.
pub(super) const CARD_MAX_BYTES: usize = 1024;

impl Peer {
    fn is_heard(&self) -> bool {
        self.heard_at.is_some_and(|at| at.elapsed() < REACHED_WITHIN)
    }
}

impl Members {
    /// This node, and those that spoke to it just now.
    pub(crate) fn heard(&self) -> BTreeSet<NodeId> {
        self.learnt
            .borrow()
            .peers
            .iter()
            .filter(|(_, peer)| peer.is_heard())
            .map(|(node, _)| *node)
            .chain([self.own()])
            .collect()
    }

    pub(super) fn was_heard_within(&self, node: NodeId, time: Duration) -> bool {
        self.learnt.borrow().peers.get(&node).and_then(|peer| peer.heard_at).is_some_and(|at| at.elapsed() < time)
    }

    fn folder_of(&self, node: NodeId) -> u64 {
        self.registry.newest(node).map_or(0, |newest| self.registry.folder(ReplicaId::new(node, newest)).0)
    }

    /// `None` of an edge, which knows nothing first-hand.
    pub(crate) fn greet(&self, to: NodeId) -> Option<Greeting> {
        let own = Some(self.card(self.own()).filter(|_| self.settings.shard)?);
        let (mut inside, expected_folder) = (self.inside(), self.folder_of(to));
        let digest = self.digest(&inside, own.as_ref());
        // Otherwise the traffic would grow with the cube of the number of nodes.
        let is_known = self.learnt.borrow().peers.get(&to).is_some_and(|peer| peer.digest == digest);
        inside.retain(|_| !is_known);
        let roster = (self.have_changed() && !is_known).then(|| self.registry.roster().clone());
        let learnt = self.learnt.borrow();
        let [heard, silent] = [true, false].map(|is_heard| {
            let told = inside.iter().filter(|node| **node != to).filter_map(|node| learnt.peers.get(node));
            told.filter(|peer| peer.is_heard() == is_heard).map(|peer| peer.card.clone()).collect()
        });
        let folder = learnt.own.map_or(0, |(_, folder)| folder.0);
        Some(Greeting {
            world_name: self.settings.world_name.clone(),
            own,
            heard,
            silent,
            roster,
            folder,
            expected_folder,
            digest,
        })
    }

    /// Equal on two nodes that have nothing to tell each other about the roster or about third nodes.
    fn digest(&self, inside: &BTreeSet<NodeId>, own: Option<&NodeCard>) -> u64 {
        let mut hasher = DefaultHasher::new();
        self.registry.roster().encode_to_vec().hash(&mut hasher);
        let learnt = self.learnt.borrow();
        for node in inside {
            if *node == self.own() { own } else { learnt.peers.get(node).map(|peer| &peer.card) }.hash(&mut hasher);
        }
        hasher.finish()
    }

    /// Takes a caller's greeting, and returns this node's.
    pub(crate) fn called(&self, peer: &PeerIdentity, greeting: Option<Greeting>) -> Option<Greeting> {
        let may = |role| peer.may(role, self.settings.world);
        if let Some(greeting) = greeting.filter(|_| may(Role::Shard)) {
            self.hear(peer.node, greeting);
        }
        self.greet(peer.node).filter(|_| may(Role::Shard) || may(Role::Edge))
    }

    /// Takes the greeting of a node that has answered at this address.
    pub(crate) fn answered(&self, node: NodeId, address: &str, greeting: Greeting) {
        let is_claimant = self.is_claimant(node, &greeting);
        self.hear(node, greeting);
        let Some(configured) = self.settings.members.get(&node).filter(|_| !is_claimant) else { return };
        self.learnt.send_if_modified(|learnt| {
            let Some(peer) = learnt.peers.get_mut(&node) else { return false };
            let before = peer.clone();
            peer.has_moved = configured.grpc != address;
            if !peer.has_moved {
                peer.settled.clone_from(&peer.card.grpc);
            } else if !before.has_moved {
                tracing::info!(%node, address, "node responds at an address other than the configured one");
            }
            *peer != before
        });
    }

    /// Where else to look for a node that does not answer.
    pub(crate) fn other_address(&self, node: NodeId) -> Option<String> {
        let (learnt, configured) = (self.learnt.borrow(), &self.settings.members.get(&node)?.grpc);
        let peer = learnt.peers.get(&node).filter(|peer| peer.card.grpc != *configured)?;
        if peer.has_moved {
            Some(configured.clone())
        } else {
            Some(peer.card.grpc.clone()).filter(|told| *told != peer.settled)
        }
    }

    /// Whether the sender is another machine that has yet to take the node over. The address must stay with the holder
    /// until then: if that leads the directory, it has to be asked to step down.
    fn is_claimant(&self, from: NodeId, greeting: &Greeting) -> bool {
        let known = self.learnt.borrow().peers.get(&from).map(|peer| peer.card.grpc.clone());
        let is_elsewhere = greeting.own.as_ref().zip(known).is_some_and(|(card, known)| card.grpc != known);
        greeting.folder == 0 && is_elsewhere && self.folder_of(from) != 0
    }

    fn hear(&self, from: NodeId, greeting: Greeting) {
        let is_claimant = self.is_claimant(from, &greeting);
        let Greeting { world_name, own, heard, silent, roster, folder, expected_folder, digest } = greeting;
        if world_name != self.settings.world_name {
            return;
        }
        let me = self.learnt.borrow().own;
        if me.is_some_and(|(_, own)| ![0, own.0].contains(&expected_folder)) {
            self.doubted.notify_one();
        }
        if let Some(roster) = roster.filter(|roster| roster.nodes.len() <= ROSTER_MAX) {
            // A world that was founded anew does not know this folder. A restored copy does, but must not end the
            // original: only a survivor may, which has the folder that it always had.
            let is_of_this_world = me.is_some_and(|(replica, own)| {
                own.0 == expected_folder && (!is_fenced(&roster, replica) || self.folder_of(from) == folder)
            });
            if is_of_this_world || !self.settings.shard {
                self.registry.adopt(&roster);
            }
        }
        own.into_iter()
            .filter(|card| card.node == from.0 && !is_claimant)
            .for_each(|card| self.note(card, Some(Instant::now()), |_| true));
        heard.into_iter().take(ROSTER_MAX).for_each(|card| self.note(card, None, |known| !known.is_heard()));
        silent.into_iter().take(ROSTER_MAX).for_each(|card| self.note(card, None, |_| false));
        self.learnt.send_if_modified(|learnt| {
            learnt.peers.entry(from).and_modify(|peer| peer.digest = digest);
            false
        });
    }

    fn note(&self, card: NodeCard, heard_at: Option<Instant>, replaces: impl Fn(&Peer) -> bool) {
        let node = NodeId(card.node);
        if node == self.own() || card.encoded_len() > CARD_MAX_BYTES {
            return;
        }
        let is_full = self.learnt.borrow().peers.len() >= ROSTER_MAX;
        let inside = is_full.then(|| self.inside());
        self.learnt.send_if_modified(|learnt| {
            if let Some(inside) = inside {
                learnt.peers.retain(|node, _| inside.contains(node));
            }
            if !learnt.peers.get(&node).is_none_or(replaces) {
                return false;
            }
            let peer = learnt.peers.entry(node).or_default();
            let is_news = peer.card != card;
            (peer.card, peer.heard_at) = (card, heard_at.or(peer.heard_at));
            is_news
        });
    }
}

#[cfg(test)]
mod tests {
    use marchland_proto::storage::Roster;
    use marchland_raft::{AddressBook, FolderTag};
    use marchland_types::Incarnation;

    use super::*;
    use crate::config::NodeConfig;
    use crate::config::sample;
    use crate::settings::{Member, NodeSettings};

    const OTHER: NodeId = NodeId(7);

    fn members() -> Members {
        let mut settings =
            NodeSettings::from_config(&NodeConfig { admin: None, development: None, ..sample() }).unwrap();
        settings.members.insert(OTHER, Member { grpc: "proxy:1".into(), ..Member::default() });
        let members = Members::new(&settings);
        members.begin_as(ReplicaId::new(settings.node, Incarnation::FIRST), FolderTag(5));
        members
    }

    fn from(grpc: &str) -> Greeting {
        let own = Some(NodeCard { node: OTHER.0, grpc: grpc.into(), ..NodeCard::default() });
        Greeting { world_name: sample().world.name, own, folder: 6, expected_folder: 5, ..Greeting::default() }
    }

    #[test]
    fn a_proxy_is_not_bypassed_and_a_node_that_moves_is_followed() {
        let members = members();
        members.answered(OTHER, "proxy:1", from("old:1"));
        assert_eq!(members.other_address(OTHER), None);
        members.hear(OTHER, from("new:1"));
        assert_eq!([members.address(OTHER), members.other_address(OTHER)].map(Option::unwrap), ["proxy:1", "new:1"]);
        members.answered(OTHER, "new:1", from("new:1"));
        members.hear(NodeId(8), Greeting { heard: from("old:1").own.into_iter().collect(), ..from("forged:1") });
        assert_eq!(members.address(OTHER).unwrap(), "new:1", "its own word counts");
    }

    #[test]
    fn the_roster_is_omitted_only_while_the_receiver_has_the_same() {
        let members = members();
        let with = |epoch| Greeting { roster: Some(Roster { epoch, ..Roster::default() }), ..from("old:1") };
        members.hear(OTHER, with(1));
        let full = members.greet(OTHER).unwrap();
        assert!(full.roster.is_some());
        members.hear(OTHER, Greeting { digest: full.digest, ..from("old:1") });
        assert_eq!(members.greet(OTHER).unwrap().roster, None);
        members.hear(NodeId(8), with(2));
        assert_eq!(members.greet(OTHER).unwrap().roster, with(2).roster);
    }

    #[test]
    fn a_node_doubts_its_folder_only_when_a_peer_expects_another() {
        let members = members();
        for (expected_folder, is_doubted) in [(0, false), (5, false), (9, true)] {
            members.hear(OTHER, Greeting { expected_folder, ..from("old:1") });
            assert_eq!(std::pin::pin!(members.doubted.notified()).enable(), is_doubted, "{expected_folder}");
        }
    }

    #[test]
    fn only_a_roster_of_this_world_is_taken() {
        let members = members();
        let with = |floor| Greeting { roster: Some(Roster { epoch: 1, floor, ..Roster::default() }), ..from("old:1") };
        for foreign in
            [with(100), Greeting { expected_folder: 9, ..with(0) }, Greeting { world_name: "copy".into(), ..with(0) }]
        {
            members.hear(OTHER, foreign);
            assert!(!members.have_changed());
        }
        members.hear(OTHER, with(0));
        assert!(members.have_changed());
    }
}
