//! Where the realm is. The world that hosts it has that in its roster. Other worlds start from `[realm]`, and then
//! follow the list that the hosts give them.

use std::collections::BTreeMap;

use marchland_proto::storage::{NodeCard, RealmNodes, Roster};
use marchland_raft::AddressBook;
use marchland_router_core::roster::ROSTER_MAX;
use marchland_types::{GroupId, NodeId};
use prost::Message;

use super::Members;
use super::greeting::CARD_MAX_BYTES;

impl Members {
    /// Whether no node of another world hosts the realm. Only then can the realm follow the roster.
    pub(crate) fn own_the_realm(&self) -> bool {
        self.settings.owns_the_realm() || self.has_placed_realm()
    }

    pub(crate) fn has_placed_realm(&self) -> bool {
        self.registry.placement().is_some_and(|table| table.get(GroupId::realm()).is_some())
    }

    pub(crate) fn realm_hosts(&self) -> Vec<(NodeId, String)> {
        let mut nodes = self.inside();
        if let Some(followed) = self.followed_realm() {
            nodes = followed.nodes.iter().filter(|card| card.realm).map(|card| NodeId(card.node)).collect();
            return self.addresses(nodes);
        }
        // After a restore, the roster does not name the configured nodes that have left.
        nodes.extend(self.settings.realm.keys().filter(|_| !self.own_the_realm()));
        self.addresses(nodes.into_iter().filter(|node| self.hosts_realm(*node)))
    }

    fn followed_realm(&self) -> Option<RealmNodes> {
        let followed = self.learnt.borrow().realm.clone();
        followed.filter(|_| !self.own_the_realm())
    }

    /// Changes when the world that hosts the realm is restored. The realm may then have forgotten this world.
    pub(crate) fn realm_lineage(&self) -> u64 {
        self.followed_realm().and_then(|realm| realm.roster).map_or(0, |roster| roster.lineage)
    }

    /// The address of a node of the world that hosts the realm.
    pub(super) fn realm_address(&self, node: NodeId) -> Option<String> {
        let learnt = self.learnt.borrow();
        let followed = learnt.realm.iter().flat_map(|realm| &realm.nodes).find(|card| card.node == node.0);
        followed.map(|card| &card.grpc).or(self.settings.realm.get(&node)).cloned()
    }

    /// Every node that might know where the realm is.
    pub(crate) fn realm_informants(&self) -> Vec<(NodeId, String)> {
        let followed = self.followed_realm().unwrap_or_default().nodes.into_iter().map(|card| NodeId(card.node));
        let mut all = self.addresses(followed.chain(self.inside()));
        all.extend(self.settings.realm.clone().into_iter().chain(self.learnt.borrow().found.clone()));
        all
    }

    /// What this node tells other worlds.
    pub(crate) fn realm_nodes(&self) -> Option<RealmNodes> {
        if !self.own_the_realm() {
            return self.followed_realm();
        }
        // A node that has not joined yet knows only its configuration.
        self.lineage().filter(|_| self.have_changed() || !self.settings.joins)?;
        let short = |NodeCard { node, grpc, .. }| NodeCard {
            node,
            grpc,
            realm: self.hosts_realm(NodeId(node)),
            ..NodeCard::default()
        };
        let roster = Some(Roster { nodes: Vec::new(), ..self.registry.roster().clone() });
        Some(RealmNodes { roster, nodes: self.cards(self.inside()).map(short).collect() })
    }

    /// Takes the newest of these lists. Addresses that have just `answered` are kept, because they may be proxies.
    pub(crate) fn follow_realm(&self, lists: Vec<RealmNodes>, answered: &BTreeMap<NodeId, String>) {
        let version = |list: &RealmNodes| list.roster.as_ref().map(Roster::version);
        let is_copy = |list: &RealmNodes| list.roster.as_ref().is_some_and(|roster| roster.is_copy);
        self.learnt.send_if_modified(|learnt| {
            // A staging copy may have been given a machine that the realm has left.
            let follows = |list: &RealmNodes| {
                learnt.realm.as_ref().is_none_or(|old| version(list) >= version(old) && is_copy(list) <= is_copy(old))
            };
            let fits = |list: &RealmNodes| list.encoded_len() <= ROSTER_MAX * CARD_MAX_BYTES;
            let newest = lists.into_iter().filter(follows).filter(fits).max_by_key(|it| (version(it), it.nodes.len()));
            let Some(mut newest) = newest else { return false };
            for card in &mut newest.nodes {
                answered.get(&NodeId(card.node)).iter().for_each(|address| card.grpc.clone_from(address));
            }
            learnt.realm.replace(newest) != learnt.realm
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::sample;
    use crate::settings::NodeSettings;

    #[test]
    fn another_world_follows_only_newer_lists_of_the_original() {
        let realm = [(NodeId(7), "configured".to_owned())].into();
        let members = Members::new(&NodeSettings { realm, ..NodeSettings::from_config(&sample()).unwrap() });
        for (era, epoch, is_copy, node, expected) in [
            (0, 1, false, 7, "configured"),
            (0, 5, false, 8, "n8"),
            (0, 4, false, 9, "n8"),
            (2, 1, true, 9, "n8"),
            (1, 1, false, 9, "n9"),
        ] {
            let nodes = vec![NodeCard { node, grpc: format!("n{node}"), realm: true, ..NodeCard::default() }];
            let roster = Some(Roster { era, epoch, is_copy, ..Roster::default() });
            members.follow_realm(vec![RealmNodes { roster, nodes }], &members.settings.realm);
            assert_eq!(Vec::from_iter(members.realm_hosts().into_iter().map(|(_, address)| address)), [expected]);
        }
    }
}
