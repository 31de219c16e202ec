//! The placement table of a world: which nodes host each group, and how that may change.
//!
//! ```text
//! hosts 1 2 3 ── move 3 to 4 ─▶ hosts 1 2 4, former 3, moving ── settled ─▶ hosts 1 2 4
//!                                  └─ cancel, or move back ─▶ hosts 1 2 3, former 4, moving
//! ```
//!
//! The table only states what is wanted. Each group's leader changes the raft membership until it matches, and only
//! then are the former hosts forgotten. So every voter is always named, and keeps its replica.
//!
//! This file is applied from the directory's log and must never change its results. Policy is in [`planner`].

pub mod planner;

use marchland_proto::storage::{
    GroupEpoch, GroupHosts, NodeState, Placement, PreferredOwner, ReplicaCount, ReplicaMove, Roster,
};
use marchland_types::{GroupId, NodeId};

use crate::group::plan::REPLICAS_MAX;
use crate::roster;

/// How long a node may be silent before its replicas are rebuilt elsewhere, unless an operator sets another time.
/// Longer than a reboot.
pub const REPAIR_AFTER_DEFAULT_S: u32 = 300;
/// Well above the 6 s after which a node counts as silent.
pub const REPAIR_AFTER_MIN_S: u32 = 10;
/// Replica moves that run at a time in a world.
pub const MOVES_MAX: usize = 32;
/// How long the planner respects a move by hand, or a cancelled or failed one.
const PINNED_MS: u64 = 600_000;

/// Why the placement is not changed. Each message says what to do.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Misplaced {
    #[error("the number of replicas must be 3, 5 or 7, not {0}")]
    Count(u32),
    #[error("{replicas} replicas need {replicas} nodes, and the world has {nodes}: add nodes first")]
    FewNodes { replicas: u32, nodes: usize },
    #[error("a silent node can be repaired after {REPAIR_AFTER_MIN_S} s at the earliest")]
    RepairTime,
    #[error("every node has a replica of every group: run `world replicas 3` first")]
    NotPlaced,
    #[error("the world has no {0}")]
    NoGroup(GroupId),
    #[error("node {1} has no replica of {0}: `region list` shows the hosts")]
    NoHost(GroupId, u32),
    #[error("node {1} already has a replica of {0}")]
    IsHost(GroupId, u32),
    #[error("node {0} is not an active node of the world: see `node list`")]
    Inactive(u32),
    #[error("{0} must keep between 1 and {REPLICAS_MAX} replicas")]
    Size(GroupId),
    #[error("operation {1} is moving a replica of {0}: wait for it with `operation watch {1}`, or cancel it")]
    Moving(GroupId, u64),
    #[error("{MOVES_MAX} replicas are being moved: wait until one has arrived")]
    TooMany,
}

/// Checks the wanted number of replicas for a world of `nodes` active nodes.
pub fn check_count(wanted: ReplicaCount, nodes: usize) -> Result<(), Misplaced> {
    let ReplicaCount { replicas, repair_after_s } = wanted;
    if !matches!(replicas, 3 | 5 | 7) {
        Err(Misplaced::Count(replicas))
    } else if nodes < replicas as usize {
        Err(Misplaced::FewNodes { replicas, nodes })
    } else if repair_after_s.is_some_and(|after_s| after_s < REPAIR_AFTER_MIN_S) {
        Err(Misplaced::RepairTime)
    } else {
        Ok(())
    }
}

/// Checks a move against the table and the roster.
pub fn check_move(table: &Placement, nodes: &Roster, wanted: ReplicaMove) -> Result<(), Misplaced> {
    let (group, ReplicaMove { from, to, .. }) = (GroupId(wanted.group), wanted);
    let hosts = &table.get(group).ok_or(Misplaced::NoGroup(group))?.hosts;
    let count = hosts.len() + usize::from(to != 0) - usize::from(from != 0);
    if !hosts.contains(&from) && (from != 0 || to == 0) {
        Err(Misplaced::NoHost(group, from))
    } else if hosts.contains(&to) {
        Err(Misplaced::IsHost(group, to))
    } else if to != 0 && !roster::active(&nodes.nodes).contains(&NodeId(to)) {
        Err(Misplaced::Inactive(to))
    } else if !(1..=REPLICAS_MAX).contains(&count) {
        Err(Misplaced::Size(group))
    } else {
        Ok(())
    }
}

/// A table with these groups, each on the nodes that `hosts` returns for it.
pub(crate) fn table_of(
    replicas: u32,
    groups: impl IntoIterator<Item = GroupId>,
    mut hosts: impl FnMut(GroupId) -> Vec<u32>,
) -> Placement {
    let mut groups: Vec<_> = groups.into_iter().map(|group| entry(group, hosts(group), 1)).collect();
    groups.sort_by_key(|entry| entry.group);
    Placement { epoch: 1, replicas, repair_after_s: REPAIR_AFTER_DEFAULT_S, groups }
}

/// The owner is the host that bootstraps the group, and that led it while the world was not placed.
fn entry(group: GroupId, hosts: Vec<u32>, epoch: u64) -> GroupHosts {
    let mut sorted = hosts.clone();
    sorted.sort_unstable();
    let owner = sorted.get(group.serial() as usize % sorted.len().max(1)).copied().unwrap_or(0);
    GroupHosts { group: group.0, hosts, owner, epoch, ..GroupHosts::default() }
}

/// Records a new group.
pub fn insert(table: &mut Placement, group: GroupId, hosts: Vec<u32>) {
    table.epoch += 1;
    let at = table.groups.partition_point(|entry| entry.group < group.0);
    table.groups.insert(at, entry(group, hosts, table.epoch));
}

/// Begins a move that [`check_move`] has accepted, or the reverse of one. The new host takes the rank of the old one.
pub(crate) fn begin_move(table: &mut Placement, ReplicaMove { group, from, to }: ReplicaMove) {
    table.epoch += 1;
    let epoch = table.epoch;
    let Some(entry) = table.get_mut(GroupId(group)) else { return };
    match entry.hosts.iter_mut().find(|host| **host == from) {
        Some(host) => *host = to,
        None => entry.hosts.push(to),
    }
    entry.hosts.retain(|host| *host != 0);
    entry.former.push(from);
    entry.former.retain(|node| *node != 0 && *node != to);
    if entry.owner == from {
        entry.owner = if to != 0 { to } else { entry.hosts.first().copied().unwrap_or(0) };
    }
    (entry.moving, entry.epoch) = (true, epoch);
}

/// Keeps the planner from undoing or repeating a move.
pub(crate) fn pin(table: &mut Placement, group: GroupId, now_ms: u64) {
    if let Some(entry) = table.get_mut(group) {
        entry.pinned_until_ms = now_ms.saturating_add(PINNED_MS);
    }
}

/// Ends a group's move, unless its hosts have changed again. Returns whether it did.
pub(crate) fn settle(table: &mut Placement, seen: GroupEpoch) -> bool {
    let entry = table.get_mut(GroupId(seen.group)).filter(|entry| entry.moving && entry.epoch == seen.epoch);
    let Some(entry) = entry else { return false };
    (entry.moving, entry.former) = (false, Vec::new());
    table.epoch += 1;
    true
}

/// Sets a group's preferred owner, if that node is still a host.
pub(crate) fn prefer(table: &mut Placement, PreferredOwner { group, node }: PreferredOwner) {
    if let Some(entry) = table.get_mut(GroupId(group)).filter(|entry| entry.hosts.contains(&node)) {
        entry.owner = node;
        table.epoch += 1;
    }
}

/// The hosts of a realm that can be added to the table now.
#[must_use]
pub fn unplaced_realm(table: &Placement, nodes: &Roster) -> Option<Vec<u32>> {
    let inside = || nodes.nodes.iter().filter(|entry| roster::is_inside(entry.state()));
    let hosts = Vec::from_iter(inside().filter(|entry| entry.realm).map(|entry| entry.node));
    let is_steady = inside().all(|entry| entry.state() == NodeState::Active);
    (table.get(GroupId::realm()).is_none() && is_steady && !hosts.is_empty()).then_some(hosts)
}

/// After a restore or a recovery, one node has every group. The realm may be another world's now, so it is added later.
pub(crate) fn gather(table: &mut Placement, survivor: NodeId) {
    table.epoch += 1;
    table.groups.retain(|known| known.id() != GroupId::realm());
    for known in &mut table.groups {
        *known = entry(known.id(), vec![survivor.0], table.epoch);
    }
}
