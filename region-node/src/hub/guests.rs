//! Tracks which edges have clients in neighbouring regions. A character near a border sees across it, hidden entities
//! included.
//!
//! Neighbouring regions report this with their ghosts, ten times a second. They are the only source, because an edge
//! could claim to serve any player.

use std::collections::{BTreeMap, BTreeSet};

use marchland_proto::cluster::EdgePlayers;
use marchland_region_core::{GROUPS_MAX, NEIGHBOUR_SILENT_MS};
use marchland_types::limits::{GROUP_AUDIENCE, SESSIONS_PER_REGION_MAX};
use marchland_types::{CharacterId, GroupId, NodeId};

/// Players and their groups, with the nodes whose edges serve them.
type Players = BTreeSet<(CharacterId, NodeId)>;

#[derive(Debug, Default)]
pub(super) struct Guests {
    /// Region time.
    now_ms: u64,
    /// What each neighbour said last, and when.
    next_door: BTreeMap<GroupId, (u64, Players)>,
    /// Who played here when neighbours were told last.
    here: Players,
    /// Who went to a neighbour that may not have said so yet, and when.
    gone: BTreeMap<(CharacterId, NodeId), u64>,
}

impl Guests {
    /// Whether a node's edge has this client, in a region next door.
    pub(super) fn have(&self, character: CharacterId, node: NodeId) -> bool {
        let player = (character, node);
        self.gone.contains_key(&player) || self.next_door.values().any(|(_, players)| players.contains(&player))
    }

    /// A neighbour says who plays there. `true` if that is news.
    pub(super) fn heard(&mut self, neighbour: GroupId, players: &[EdgePlayers]) -> bool {
        let of_node = |edge: &EdgePlayers| {
            edge.characters.iter().map(|character| (CharacterId(*character), NodeId(edge.node))).collect::<Vec<_>>()
        };
        let players: Players =
            players.iter().flat_map(of_node).take(SESSIONS_PER_REGION_MAX * (1 + GROUPS_MAX)).collect();
        let before = self.next_door.insert(neighbour, (self.now_ms, players));
        before.map(|(_, players)| players).unwrap_or_default() != self.next_door[&neighbour].1
    }

    /// Neighbours are told who plays here.
    pub(super) fn play_here(&mut self, players: Players) {
        self.here = players;
    }

    /// Region time went on, and characters went next door. `true` if a character is no guest any more.
    pub(super) fn pass(&mut self, now_ms: u64, gone: impl Iterator<Item = CharacterId>) -> bool {
        self.now_ms = now_ms;
        let mut gone = gone.peekable();
        if gone.peek().is_some() {
            // Their groups have left with them, so all groups that were here stay for a while.
            self.gone.extend(self.here.range((CharacterId(GROUP_AUDIENCE), NodeId(0))..).map(|group| (*group, now_ms)));
        }
        for character in gone {
            let served = self.here.range((character, NodeId(0))..=(character, NodeId(u32::MAX))).copied();
            self.gone.extend(served.map(|player| (player, now_ms)));
        }
        let before = (self.next_door.len(), self.gone.len());
        let is_recent = |since_ms: u64| now_ms.saturating_sub(since_ms) < NEIGHBOUR_SILENT_MS;
        self.next_door.retain(|_, (heard_ms, _)| is_recent(*heard_ms));
        self.gone.retain(|_, gone_ms| is_recent(*gone_ms));
        before != (self.next_door.len(), self.gone.len())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_player_is_a_guest_for_as_long_as_a_neighbour_says_so() {
        let (neighbour, ada, bob) = (GroupId(7), CharacterId(1), CharacterId(2));
        let mut guests = Guests::default();
        let says = [EdgePlayers { node: 3, characters: vec![1] }, EdgePlayers { node: 4, characters: vec![2] }];
        guests.pass(10_000, [].into_iter());
        assert!(guests.heard(neighbour, &says) && !guests.heard(neighbour, &says));
        assert!(guests.have(ada, NodeId(3)) && !guests.have(ada, NodeId(4)) && !guests.have(bob, NodeId(3)));
        assert!(!guests.pass(10_000 + NEIGHBOUR_SILENT_MS - 1, [].into_iter()) && guests.have(ada, NodeId(3)));
        assert!(guests.pass(10_000 + NEIGHBOUR_SILENT_MS, [].into_iter()) && !guests.have(ada, NodeId(3)));
    }

    #[test]
    fn whoever_goes_next_door_is_a_guest_until_the_neighbour_has_had_time_to_say_so() {
        let (ada, bob) = (CharacterId(1), CharacterId(2));
        let mut guests = Guests::default();
        guests.play_here([(ada, NodeId(3)), (bob, NodeId(4))].into());
        guests.pass(5_000, [ada].into_iter());
        assert!(guests.have(ada, NodeId(3)) && !guests.have(bob, NodeId(4)));
        assert!(guests.pass(5_000 + NEIGHBOUR_SILENT_MS, [].into_iter()) && !guests.have(ada, NodeId(3)));
    }
}
