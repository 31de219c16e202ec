//! Runs the planner of a placed world on the directory's leader: asks every node how it is, records the moves that have
//! arrived, and orders the next ones. Nothing is remembered that the next leader would need.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use marchland_admin::operations::describe;
use marchland_proto::cluster::NodeLook;
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::operation_step::Step;
use marchland_proto::storage::{
    DirectoryOperations, GroupEpoch, GroupHosts, NodeChange, NodeState, OperationOrder, Placement, PlacementUpdate,
    ReplicaMove,
};
use marchland_raft::Role;
use marchland_router_core::operation::{Objection, running_moves};
use marchland_router_core::placement::planner::{self, Candidate, Candidates, Liveness};
use marchland_router_core::placement::{Misplaced, unplaced_realm};
use marchland_types::seam::Clock;
use marchland_types::{GroupId, GroupKind, NodeId, planted, point};
use tokio::time::{sleep, timeout};

use super::{Operations, Unanswered};
use crate::seams::Seams;

const PLAN_EVERY: Duration = Duration::from_secs(1);
/// While replicas move, the next move waits for the report on the last one.
const PLAN_WHILE_MOVING_EVERY: Duration = Duration::from_millis(100);
/// Half of the time that the directory's leader waits for a node's look.
const MAJORITY_WITHIN: Duration = Duration::from_millis(500);

/// The looks of the nodes that answer.
pub(super) type Looks = BTreeMap<u32, NodeLook>;

/// Why no replica may move now. A node that gets a region whose rules it lacks would exit.
pub(super) fn upgrade_under_way(looks: &Looks) -> Option<&'static str> {
    let builds: BTreeSet<_> =
        looks.values().flat_map(|look| look.rules).map(|r| (r.rules_version, r.content_hash)).collect();
    let differ = builds.len() > 1 || looks.values().any(|look| look.awaits_rules);
    differ.then_some("no replica moves while nodes have different rules: finish the upgrade first")
}

impl<S: Seams> Operations<S> {
    /// Runs until it is dropped.
    pub(crate) async fn place(self: Arc<Self>) {
        let mut tables = self.members.registry.watch_placement();
        drop(tables.wait_for(Option::is_some).await);
        loop {
            let is_moving = if self.leads() { self.plan().await } else { Ok(false) };
            let is_moving = is_moving.inspect_err(|error| tracing::warn!(%error, "the planner is blocked"));
            // Overload slows moves but never stops them, because moves to a new node are its remedy.
            if is_moving.unwrap_or(false) && !self.clock.overload.level().is_raised() {
                sleep(PLAN_WHILE_MOVING_EVERY).await;
            } else {
                let mut roster = self.members.registry.watch();
                tokio::select! {
                    () = self.raft.pause(PLAN_EVERY) => {}
                    Ok(()) = roster.changed() => {}
                }
            }
        }
    }

    /// One round. Returns whether replicas are moving.
    async fn plan(&self) -> Result<bool, Unanswered> {
        let looks = self.live_looks().await;
        let mut all = self.directory.view().operations().await?;
        let Some(table) = &all.placement else { return Ok(false) };
        if self.members.own_the_realm()
            && all.roster.as_ref().is_some_and(|nodes| unplaced_realm(table, nodes).is_some())
        {
            return self.commit(Body::PlaceRealm(true)).await.map(|_| true);
        }
        let nodes = self.candidates(table, &looks);
        let is_open = |seen: &&GroupEpoch| table.get(GroupId(seen.group)).is_some_and(|entry| entry.moving);
        let settled: Vec<_> = looks.values().flat_map(|look| &look.settled).filter(is_open).copied().collect();
        // Owners follow when the replicas are in place, so that a region is not handed over twice.
        let is_still = running_moves(&all).next().is_none() && self.paused_s(&all) == 0;
        let owners = if is_still { planner::owners(table, &nodes) } else { Vec::new() };
        if !settled.is_empty() || !owners.is_empty() {
            point!("placement.before_settle");
            self.commit(Body::Placed(PlacementUpdate { settled, owners })).await?;
            all = self.directory.view().operations().await?;
        }
        let Some(table) = &all.placement else { return Ok(false) };
        let running: Vec<_> = running_moves(&all).map(|(_, moved)| moved).collect();
        let mut moves = Vec::new();
        if upgrade_under_way(&looks).is_none() {
            moves = planner::moves(table, &nodes, &running, self.clock.wall_ms(), self.paused_s(&all) > 0);
        }
        let is_moving = !running.is_empty() || !moves.is_empty();
        for (wanted, cause) in moves {
            let (change, group) = (Some(Change::Replica(wanted)), GroupId(wanted.group));
            tracing::info!(operator = "planner", why = %cause, "audit: {}", describe(change));
            // Two leaders that act on the same table order one operation.
            let key = format!("planner: {group} after {}", table.get(group).map_or(0, |entry| entry.epoch));
            let (actor, reason) = ("planner".into(), cause.to_string());
            let order = OperationOrder { key, actor, reason, by_balancer: true, change, ..OperationOrder::default() };
            self.commit(Body::Operation(order)).await?;
            point!("placement.move_ordered");
        }
        Ok(is_moving)
    }

    /// The looks of the world's nodes, without waiting for those that are known to be gone.
    pub(super) async fn live_looks(&self) -> Looks {
        let nodes = self.members.inside().into_iter().map(|node| node.0).filter(|node| !self.is_gone(*node));
        self.looks(nodes.collect(), NodeChange::default()).await
    }

    pub(super) fn candidates(&self, table: &Placement, looks: &Looks) -> Candidates {
        let repair_after = Duration::from_secs(table.repair_after_s.into());
        let lost: BTreeSet<_> =
            self.clock.peers().iter().filter(|peer| peer.answered_ago > repair_after).map(|peer| peer.node).collect();
        let may_host = self.members.entries().into_iter();
        let may_host = may_host.filter(|entry| matches!(entry.state(), NodeState::Active | NodeState::Leaving));
        let candidates = may_host.map(|entry| {
            let (node, look) = (NodeId(entry.node), looks.get(&entry.node));
            let liveness = match look {
                Some(_) => Liveness::Up,
                None if lost.contains(&node) => Liveness::Lost,
                None => Liveness::Silent,
            };
            let card = look.and_then(|look| look.card.clone()).or_else(|| self.members.card(node));
            let (leaves, is_full) = (entry.state() == NodeState::Leaving, look.is_some_and(|look| look.disk_full));
            (node, Candidate { zone: card.unwrap_or_default().zone, liveness, leaves, is_full })
        });
        candidates.collect()
    }

    /// The moving groups that this node leads, and whose membership is as the table wants it.
    pub(super) async fn settled(&self) -> Vec<GroupEpoch> {
        let Some(table) = self.members.registry.placement() else { return Vec::new() };
        let check = async |entry: &GroupHosts| {
            let group = self.raft.group(entry.id())?;
            let fits = || {
                let status = group.status();
                let voters: BTreeSet<_> = status.voters.iter().map(|voter| voter.node().0).collect();
                let is_directory = entry.id().kind() == Some(GroupKind::Directory);
                // Planted: a move has arrived as soon as the new host has heard of it.
                let has_arrived = voters == entry.hosts.iter().copied().collect() || planted!("move-done-too-early");
                matches!(status.role, Role::Leader(_))
                    && group.has_settled_members()
                    && has_arrived
                    && (is_directory || status.learners.is_empty())
            };
            // A deposed leader may still have the membership from before a move that was then reversed.
            let leads = fits() && timeout(MAJORITY_WITHIN, group.read_barrier()).await.is_ok_and(|read| read.is_ok());
            (leads && fits()).then_some(GroupEpoch { group: entry.group, epoch: entry.epoch })
        };
        join_all(table.groups.iter().filter(|entry| entry.moving).map(&check)).await.into_iter().flatten().collect()
    }

    /// Checks what the directory cannot know of a move that an operator orders.
    pub(super) async fn check_replica_move(&self, wanted: ReplicaMove) -> Result<(), Unanswered> {
        if !self.members.is_placed() {
            return Err(Objection::from(Misplaced::NotPlaced).into());
        }
        let looks = self.live_looks().await;
        let why = match looks.get(&wanted.to) {
            _ if wanted.from == 0 || wanted.to == 0 => "name the node to move from and the node to move to".into(),
            None if self.members.active().contains(&NodeId(wanted.to)) => {
                format!("node {} does not respond", wanted.to)
            }
            Some(look) if look.disk_full => format!("the disk of node {} is full", wanted.to),
            // Any build can follow a service group, and a partial upgrade needs to move one.
            _ if GroupId(wanted.group).kind() == Some(GroupKind::Service) => return Ok(()),
            _ => return upgrade_under_way(&looks).map_or(Ok(()), |why| Err(Unanswered::Refused(why.into()))),
        };
        Err(Unanswered::Refused(why))
    }

    /// A move ends when its group's leader reports it. Here it can only fail, or wait.
    pub(super) fn next_of_move(&self, wanted: ReplicaMove) -> Result<Step, String> {
        let (group, ReplicaMove { from, to, .. }) = (GroupId(wanted.group), wanted);
        let hosts = self.members.hosts(group);
        if to != 0 && self.is_gone(to) {
            Ok(Step::Failed(format!("node {to} does not respond")))
        } else if hosts.iter().all(|host| host.0 == to || self.is_gone(host.0)) {
            Ok(Step::Failed(format!("no host of {group} responds")))
        } else if to == 0 {
            Err(format!("node {from} still votes"))
        } else {
            Err(format!("node {to} is catching up"))
        }
    }

    /// A change of the number of replicas is done when every group has that many.
    pub(super) async fn next_of_count(&self, all: &DirectoryOperations) -> Result<Step, String> {
        let table = all.placement.clone().unwrap_or_default();
        let nodes = self.members.active().len();
        let fits = |entry: &&GroupHosts| {
            !entry.moving && entry.hosts.len() == planner::wanted_hosts(table.replicas, entry.id(), nodes)
        };
        let (done, groups) = (table.groups.iter().filter(fits).count(), table.groups.len());
        if done == groups {
            return Ok(Step::Done(format!("{} replicas of each region and vault on {nodes} nodes", table.replicas)));
        }
        Err(format!("{done} of {groups} groups are ready{}", self.why_still(all).await))
    }

    /// What to add to an operation's progress while no replica moves.
    pub(super) async fn why_still(&self, all: &DirectoryOperations) -> String {
        if running_moves(all).next().is_some() {
            return String::new();
        }
        let looks = self.live_looks().await;
        let silent = self.members.active().into_iter().find(|node| !looks.contains_key(&node.0));
        let silent = silent.map(|node| format!("node {node} does not respond"));
        upgrade_under_way(&looks).map(str::to_owned).or(silent).map_or_else(String::new, |why| format!("; {why}"))
    }
}
