//! Adding and draining nodes: the checks before an order, and when it may take its next step. The groups' leaders do
//! the work, by the roster. Each node tells how far its own replicas are.

use std::time::Duration;

use futures::future::join_all;
use marchland_admin::health::REACHED_WITHIN;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{NodeLook, OperateRequest};
use marchland_proto::storage::operation_step::Step;
use marchland_proto::storage::{DirectoryOperations, NodeCard, NodeChange, NodeState, Placement, RosterNode};
use marchland_raft::{AddressBook, Group, has_seat};
use marchland_router_core::operation::{ORDERS_VERSION, Objection};
use marchland_router_core::roster::{self, Unwise, is_inside};
use marchland_types::{GroupId, GroupKind, NodeId, planted};
use tokio::time::timeout;

use super::placement::Looks;
use super::{Operations, Unanswered};
use crate::config::REALM_HOSTS;
use crate::seams::Seams;

/// Short, because operators wait for all nodes and some are known to be gone.
const LOOK_WITHIN: Duration = Duration::from_secs(1);

impl<S: Seams> Operations<S> {
    pub(super) async fn own_look(&self, change: NodeChange) -> Result<NodeLook, Unanswered> {
        let (recorded, regions) = (self.directory.view().operations().await?, self.regions.regions());
        let (open, registry) = (self.raft.groups(), &self.members.registry);
        let is_common = |group: &&Group| matches!(group.id().kind(), Some(GroupKind::Realm | GroupKind::Directory));
        // The table says how far the other groups of a placed world are.
        let is_placed = self.members.is_placed();
        let groups: Vec<_> = open.iter().filter(|group| !is_placed || is_common(group)).cloned().collect();
        let opened = |kind| open.iter().filter(|group| group.id().kind() == Some(kind)).count() as u32;
        let missing = recorded.regions.saturating_sub(regions.len() as u32)
            + recorded.services.map_or(0, |setup| setup.groups).saturating_sub(opened(GroupKind::Service))
            + recorded.vaults.saturating_sub(opened(GroupKind::Vault));
        let unopened = if is_placed { 0 } else { missing };
        let roster_epoch = registry.roster().epoch;
        let is_settled = |group: &&Group| {
            let (status, seats) = (group.status(), registry.seats(group.id()));
            let is_concerned =
                |node: &NodeId| node.0 != 0 && (group.id() != GroupId::realm() || self.members.hosts_realm(*node));
            let mut nodes = [change.add, change.remove].map(NodeId).into_iter().filter(is_concerned);
            nodes.all(|node| {
                group.has_settled_members() && seats.get(&node).is_some_and(|seat| has_seat(&status, node, *seat))
            })
        };
        let all = groups.len() as u32 + unopened;
        Ok(NodeLook {
            card: self.members.card(self.members.own()),
            state: self.members.state(self.members.own()).into(),
            answers: true,
            regions_led: regions.iter().filter(|region| region.facts().owner).count() as u32,
            players: self.edge.get().map_or(0, |edge| edge.stats().clients as u32),
            groups: all,
            unsettled: all - groups.iter().filter(is_settled).count() as u32,
            roster_epoch,
            newest_service_group: self.services.newest_group(),
            version: ORDERS_VERSION,
            rules: Some(self.shown_rules()),
            awaits_rules: regions.iter().any(|region| region.rules().borrow().waits),
            settled: self.settled().await,
            replicas: open.iter().filter(|group| !is_common(group)).count() as u32,
            // A leader of release 0.2.0 places the realm only if a node says so.
            realm_is_followed: true,
            disk_full: groups.first().is_some_and(Group::is_short_of_room),
        })
    }

    /// The looks of those that answer.
    pub(super) async fn looks(&self, nodes: Vec<u32>, change: NodeChange) -> Looks {
        let ask = async |node| {
            if NodeId(node) == self.members.own() {
                return Some((node, self.own_look(change).await.ok()?));
            }
            let asked = self.ask(NodeId(node), OperateRequest { what: Some(What::Own(change)) });
            Some((node, timeout(LOOK_WITHIN, asked).await.ok()?.ok()?.nodes.pop()?))
        };
        join_all(nodes.into_iter().map(&ask)).await.into_iter().flatten().collect()
    }

    /// Those of the world, and those that run and could be added.
    pub(super) async fn list_nodes(&self) -> Vec<NodeLook> {
        let mut nodes = self.members.heard();
        nodes.extend(
            self.members
                .entries()
                .iter()
                .filter(|entry| entry.state() != NodeState::Removed)
                .map(|entry| NodeId(entry.node)),
        );
        let mut looks = self.looks(nodes.iter().map(|node| node.0).collect(), NodeChange::default()).await;
        let look = |node: NodeId| NodeLook {
            card: Some(self.members.card(node).unwrap_or(NodeCard { node: node.0, ..NodeCard::default() })),
            state: self.members.state(node).into(),
            ..looks.remove(&node.0).unwrap_or_default()
        };
        nodes.into_iter().map(look).filter(|look| look.answers || look.state() != NodeState::Removed).collect()
    }

    /// Checks what the directory cannot know. Returns what it must be told of the nodes.
    pub(super) async fn check_nodes(
        &self,
        change: NodeChange,
        all: &DirectoryOperations,
    ) -> Result<Vec<RosterNode>, Unanswered> {
        let refuse = |why: String| Err(Unanswered::Refused(why));
        if let Some(roster) = &all.roster {
            self.members.registry.adopt(roster);
        }
        let (NodeChange { add, remove, .. }, mut known) = (change, self.members.entries());
        known.retain(|entry| is_inside(entry.state()));
        let looks = self.looks(known.iter().map(|entry| entry.node).chain([add]).collect(), change).await;
        if add != 0 && known.iter().all(|entry| entry.node != add) {
            let Some(look) = looks.get(&add) else {
                return refuse(format!(
                    "node {add} does not respond: start it with `join = true` and wait until `node list` shows it"
                ));
            };
            let realm = look.card.as_ref().is_some_and(|card| card.realm);
            if look.disk_full {
                return refuse(format!("the disk of node {add} is full: free some space first"));
            }
            let has_newest_orders = self.directory.upkeep().await?.is_some_and(|upkeep| upkeep.reserves_names);
            if has_newest_orders && look.version < ORDERS_VERSION {
                return refuse(format!("node {add} runs an older version: update it first"));
            }
            if realm && !self.members.own_the_realm() {
                return refuse(format!(
                    "node {add} would host the realm: give it the same [realm] section as the other nodes"
                ));
            }
            known.push(RosterNode { node: add, state: NodeState::Removed.into(), realm });
        }
        if let Some(table) = &all.placement {
            self.fit_placed(table, change, &mut known, &looks).map_err(Objection::from)?;
        }
        let next = roster::begin(all.roster.as_ref(), &known, change).map_err(Objection::from)?;
        if self.members.hosts_realm(NodeId(remove)) && !self.members.own_the_realm() {
            return refuse(format!(
                "node {remove} hosts the realm with nodes of other worlds: move it to another machine instead"
            ));
        }
        if all.placement.is_some() {
            // The planner looks after zones, and changes each group only while it has a majority.
            return Ok(known);
        }
        let cards = looks.values().filter_map(|look| look.card.clone()).filter(|card| !card.zone.is_empty());
        roster::check_zones(&next, change, &cards.map(|card| (card.node, card.zone)).collect())
            .map_err(Objection::from)?;
        // Taking out a node that is gone can only help. Any other change needs the votes that are left.
        let is_repair = remove != 0 && !looks.contains_key(&remove);
        let is_missed = |node: &u32| !looks.contains_key(node) && (!is_repair || !self.is_gone(*node));
        if let Some(node) = known.iter().map(|entry| entry.node).filter(|node| *node != remove).find(is_missed) {
            return refuse(format!("node {node} does not respond: start or replace it first"));
        }
        Ok(known)
    }

    /// Checks that enough nodes remain in a placed world, and names successors for hosts of the realm. Once the table
    /// has the realm, the planner overrides that choice.
    fn fit_placed(
        &self,
        table: &Placement,
        change: NodeChange,
        known: &mut [RosterNode],
        looks: &Looks,
    ) -> Result<(), Unwise> {
        let stays = |entry: &RosterNode| entry.node != change.remove;
        let remaining = known.iter().filter(|entry| stays(entry)).count();
        if remaining < known.len() && remaining < table.replicas as usize {
            return Err(Unwise::FewerThanReplicas(change.remove, table.replicas));
        }
        if self.members.own_the_realm() {
            known.iter_mut().filter(|entry| !is_inside(entry.state())).for_each(|new| new.realm = false);
            let missing = REALM_HOSTS.saturating_sub(known.iter().filter(|entry| stays(entry) && entry.realm).count());
            let free =
                known.iter_mut().rev().filter(|entry| stays(entry) && !entry.realm && looks.contains_key(&entry.node));
            free.take(missing).for_each(|entry| entry.realm = true);
        }
        Ok(())
    }

    pub(super) fn is_gone(&self, node: u32) -> bool {
        self.clock.peers().iter().any(|peer| peer.node.0 == node && peer.answered_ago > REACHED_WITHIN)
    }

    /// The next step, or what it waits for.
    pub(super) async fn next_of_nodes(
        &self,
        change: NodeChange,
        prepares: bool,
        all: &DirectoryOperations,
    ) -> Result<Step, String> {
        let NodeChange { add, remove, .. } = change;
        let now = all.roster.clone().unwrap_or_default();
        let table = all.placement.as_ref();
        // Planted: a node that was told to leave is taken to have left.
        let must_wait = !prepares && !planted!("drained-too-early");
        let left = if must_wait { table.map_or(0, |table| table.on(NodeId(remove)).count()) } else { 0 };
        if left > 0 {
            return Err(format!("{left} replicas are still on node {remove}{}", self.why_still(all).await));
        }
        let [before, after] =
            roster::voters(&now, change).map(|nodes| nodes.iter().map(|entry| entry.node).collect::<Vec<_>>());
        let looks = self
            .looks([&after[..], &[remove]].concat(), if prepares { NodeChange { remove: 0, ..change } } else { change })
            .await;
        let settled = |node: u32| match looks.get(&node) {
            None => Err(format!("node {node} does not answer")),
            Some(look) if look.disk_full => Err(format!("the disk of node {node} is full")),
            Some(look) if look.roster_epoch < now.epoch => Err(format!("node {node} has not heard of it")),
            Some(NodeLook { unsettled: 0, .. }) => Ok(()),
            Some(look) => {
                Err(format!("{} of {} groups are ready on node {node}", look.groups - look.unsettled, look.groups))
            }
        };
        if prepares {
            return Some(add).filter(|add| *add != 0).map_or(Ok(()), settled).map(|()| Step::Redraw(true));
        }
        // Planted: a node that was told to leave is taken to have left.
        if !planted!("drained-too-early") {
            after.iter().filter(|node| **node == add || !self.is_gone(**node)).try_for_each(|node| settled(*node))?;
        }
        let note = match looks.get(&remove) {
            _ if remove == 0 && table.is_some() => format!("{} nodes; the planner moves replicas to it", after.len()),
            Some(NodeLook { replicas: left @ 1.., .. }) if table.is_some() => {
                return Err(format!("{left} replicas are still open on node {remove}"));
            }
            _ if remove == 0 => format!("{} nodes vote, {} may fail", after.len(), after.len().saturating_sub(1) / 2),
            Some(NodeLook { regions_led: 0, players: 0, .. }) => "0 regions led, 0 players; safe to stop".to_owned(),
            Some(look) => return Err(format!("{} regions led, {} players", look.regions_led, look.players)),
            None if self.is_gone(remove) || !before.contains(&remove) => {
                "it does not answer, and has no vote; safe to stop".to_owned()
            }
            None => return Err(format!("node {remove} does not answer")),
        };
        Ok(Step::Done(note))
    }
}
