//! Decides which replicas to move, and which host should own each region.
//!
//! Necessary moves come first: repairs, drains, and reaching the wanted number of replicas. Then zones, then balance.
//!
//! Under steady conditions the moves end. A running move counts as done. A move for zones lowers its group's crowding.
//! A move for balance keeps the crowding, and goes to a node with at least two replicas fewer, so the sum of the
//! squared counts falls. The planner counts replicas and ignores load, which changes too quickly to be worth a copy.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;

use marchland_proto::storage::{GroupHosts, Placement, PreferredOwner, ReplicaMove};
use marchland_types::{GroupId, GroupKind, NodeId};

use super::{MOVES_MAX, begin_move, table_of};

/// Moves to or from one node at a time: as many as the snapshots that it receives at once.
const MOVES_PER_NODE_MAX: usize = 2;
/// Every node has a copy of the directory anyway, so more voters cost nothing. With five, sign-ins continue when two
/// failed nodes have stopped a region.
const DIRECTORY_VOTERS: usize = 5;

/// Whether a node responds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Liveness {
    /// It does.
    #[default]
    Up,
    /// It does not, and may come back.
    Silent,
    /// It has been silent for so long that its replicas are rebuilt elsewhere.
    Lost,
}

/// A node that may host replicas.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Candidate {
    /// Empty: it shares failures with no other node.
    pub zone: String,
    /// As the directory's leader sees it.
    pub liveness: Liveness,
    /// It is being drained or removed.
    pub leaves: bool,
    /// Its disk has no room for another replica.
    pub is_full: bool,
}

/// The active and the leaving nodes of a world.
pub type Candidates = BTreeMap<NodeId, Candidate>;

/// Why a replica is moved.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// Its node is lost.
    Repair,
    /// Its node leaves.
    Drain,
    /// The group has too few or too many replicas.
    Count,
    /// The group has several replicas in one zone.
    Zones,
    /// Its node has more replicas than another one.
    Balance,
}

impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Repair => "the node has been silent for too long",
            Self::Drain => "the node is leaving",
            Self::Count => "to reach the wanted number of replicas",
            Self::Zones => "to spread the group over more zones",
            Self::Balance => "to even out the nodes",
        })
    }
}

/// The wanted number of hosts of a group, in a world of `nodes` usable nodes.
#[must_use]
pub fn wanted_hosts(replicas: u32, group: GroupId, nodes: usize) -> usize {
    let replicas = replicas as usize;
    let is_directory = group.kind() == Some(GroupKind::Directory);
    if is_directory && nodes >= DIRECTORY_VOTERS { replicas.max(DIRECTORY_VOTERS) } else { replicas }
}

/// The table of a new world. Each group takes the next nodes in a circle, so a node shares groups with few others.
/// Two failed nodes then rarely have a group in common. Regions that follow each other in `groups` get the same hosts
/// and the same owner, so that most ghosts and handoffs stay within one node.
#[must_use]
pub fn first_table(replicas: u32, nodes: &[NodeId], groups: impl IntoIterator<Item = GroupId>) -> Placement {
    let groups: Vec<_> = groups.into_iter().collect();
    let of_kind = |kind| groups.iter().copied().filter(move |group| group.kind() == Some(kind));
    let ranks: BTreeMap<GroupId, usize> = of_kind(GroupKind::Region).zip(0..).collect();
    let vaults = of_kind(GroupKind::Vault).count();
    let mut firsts: Vec<_> = (0..ranks.len()).map(|at| at * replicas as usize % nodes.len()).collect();
    firsts.sort_unstable();
    let mut table = table_of(replicas, groups, |group| {
        let count = wanted_hosts(replicas, group, nodes.len()).min(nodes.len());
        let first = match group.kind() {
            Some(GroupKind::Directory) => 0,
            // From the other end, so that vaults go to the nodes with fewer regions.
            Some(GroupKind::Vault) => nodes.len() - group.serial() as usize * count % nodes.len(),
            Some(GroupKind::Service) => nodes.len() - (vaults + group.serial() as usize) * count % nodes.len(),
            _ => ranks.get(&group).map_or(0, |rank| firsts[*rank]),
        };
        (first..first + count).map(|at| nodes[at % nodes.len()].0).collect()
    });
    // With fewer regions, most areas would be a single region.
    if ranks.len() >= 2 * nodes.len() {
        for (group, rank) in &ranks {
            let node = nodes[rank * nodes.len() / ranks.len()].0;
            super::prefer(&mut table, PreferredOwner { group: group.0, node });
        }
    }
    for preferred in owners(&table, &nodes.iter().map(|node| (*node, Candidate::default())).collect()) {
        super::prefer(&mut table, preferred);
    }
    table
}

/// The moves to begin now. `running` are under way. While `is_paused`, only necessary moves are made.
#[must_use]
pub fn moves(
    table: &Placement,
    nodes: &Candidates,
    running: &[ReplicaMove],
    now_ms: u64,
    is_paused: bool,
) -> Vec<(ReplicaMove, Cause)> {
    let mut draft = Draft::new(table, nodes, running);
    // The groups with the fewest live replicas first.
    let mut urgent: Vec<_> = table.groups.iter().collect();
    urgent.sort_by_cached_key(|entry| draft.up(&entry.hosts));
    let mut is_whole = true;
    for entry in urgent {
        if let Some((wanted, cause)) = draft.necessary(entry) {
            is_whole = false;
            draft.begin(wanted, cause);
        }
    }
    // Other moves would take the places of necessary ones, and a restart must not set any off.
    let is_calm = nodes.values().all(|node| node.liveness != Liveness::Silent);
    if is_whole && is_calm && !is_paused {
        while draft.improvement(now_ms).is_some_and(|(wanted, cause)| draft.begin(wanted, cause)) {}
    }
    draft.begun
}

/// The hosts of a region that a split creates.
#[must_use]
pub fn hosts_of_new(table: &Placement, nodes: &Candidates, group: GroupId) -> Vec<NodeId> {
    let (draft, mut hosts) = (Draft::new(table, nodes, &[]), Vec::new());
    while hosts.len() < table.replicas as usize
        && let Some(node) = draft.target(group, &hosts, &hosts)
    {
        hosts.push(node);
    }
    // A silent host is better than a replica too few.
    let silent = nodes.iter().filter(|(node, known)| !known.leaves && !hosts.contains(&node.0)).map(|(node, _)| *node);
    hosts.iter().copied().map(NodeId).chain(silent).take(table.replicas as usize).collect()
}

/// The changes of preferred owners that even out the regions led by each node.
#[must_use]
pub fn owners(table: &Placement, nodes: &Candidates) -> Vec<PreferredOwner> {
    let regions = table.groups.iter().filter(|entry| entry.id().kind() == Some(GroupKind::Region));
    let mut chosen: Vec<(&GroupHosts, u32)> = regions.map(|entry| (entry, entry.owner)).collect();
    let stays = |known: &Candidate| known.liveness == Liveness::Up && !known.leaves;
    let mut led: BTreeMap<u32, usize> =
        nodes.iter().filter(|(_, known)| stays(known)).map(|(node, _)| (node.0, 0)).collect();
    for (_, owner) in &chosen {
        led.entry(*owner).and_modify(|count| *count += 1);
    }
    let mut is_even = false;
    while !std::mem::replace(&mut is_even, true) {
        for (entry, owner) in &mut chosen {
            let least = entry.hosts.iter().filter_map(|host| Some((*led.get(host)?, *host))).min();
            if let (Some((least, heir)), Some(&most)) = (least, led.get(owner))
                && most >= least + 2
            {
                led.extend([(*owner, most - 1), (heir, least + 1)]);
                (*owner, is_even) = (heir, false);
            }
        }
    }
    let changed = chosen.into_iter().filter(|(entry, owner)| entry.owner != *owner);
    changed.map(|(entry, node)| PreferredOwner { group: entry.group, node }).collect()
}

/// The table as it will be after the moves that are planned so far.
struct Draft<'a> {
    table: Placement,
    nodes: &'a Candidates,
    /// Replicas by kind and node. Each kind is balanced by itself, because a vault's load is not a region's.
    counts: BTreeMap<(u8, u32), usize>,
    /// Groups that two nodes have in common.
    shared: BTreeMap<(u32, u32), usize>,
    running: Vec<ReplicaMove>,
    begun: Vec<(ReplicaMove, Cause)>,
    /// So many silent nodes suggest a partition, in which repairs would only add load.
    doubts_losses: bool,
    usable: usize,
}

fn kind_of(group: GroupId) -> u8 {
    group.kind().map_or(0, |kind| kind as u8)
}

impl<'a> Draft<'a> {
    fn new(table: &Placement, nodes: &'a Candidates, running: &[ReplicaMove]) -> Self {
        let down = nodes.values().filter(|node| node.liveness != Liveness::Up && !node.leaves).count();
        let mut draft = Self {
            table: table.clone(),
            nodes,
            counts: BTreeMap::new(),
            shared: BTreeMap::new(),
            running: running.to_vec(),
            begun: Vec::new(),
            doubts_losses: down * 3 > nodes.len(),
            usable: 0,
        };
        draft.usable = nodes.keys().filter(|node| draft.must_go(node.0).is_none()).count();
        for entry in &table.groups {
            for host in &entry.hosts {
                *draft.counts.entry((kind_of(entry.id()), *host)).or_default() += 1;
                for other in &entry.hosts {
                    *draft.shared.entry((*host, *other)).or_default() += 1;
                }
            }
        }
        draft
    }

    fn count(&self, group: GroupId, node: u32) -> usize {
        self.counts.get(&(kind_of(group), node)).copied().unwrap_or(0)
    }

    fn is_up(&self, node: u32) -> bool {
        self.nodes.get(&NodeId(node)).is_some_and(|known| known.liveness == Liveness::Up)
    }

    fn up(&self, hosts: &[u32]) -> usize {
        hosts.iter().filter(|host| self.is_up(**host)).count()
    }

    fn must_go(&self, node: u32) -> Option<Cause> {
        match self.nodes.get(&NodeId(node)) {
            None | Some(Candidate { leaves: true, .. }) => Some(Cause::Drain),
            Some(Candidate { liveness: Liveness::Lost, .. }) if !self.doubts_losses => Some(Cause::Repair),
            Some(_) => None,
        }
    }

    /// How many of `others` are in the zone of `node`.
    fn crowding(&self, node: u32, others: &[u32]) -> usize {
        let zone = |node: u32| self.nodes.get(&NodeId(node)).map(|known| &known.zone).filter(|zone| !zone.is_empty());
        zone(node).map_or(0, |own| others.iter().filter(|other| **other != node && zone(**other) == Some(own)).count())
    }

    /// How closely a node already works with `others`.
    fn affinity(&self, node: u32, others: &[u32]) -> usize {
        others.iter().filter_map(|other| self.shared.get(&(node, *other))).sum()
    }

    fn receivers(&self) -> impl Iterator<Item = u32> {
        let takes = |known: &Candidate| known.liveness == Liveness::Up && !known.leaves && !known.is_full;
        self.nodes.iter().filter(move |(_, known)| takes(known)).map(|(node, _)| node.0)
    }

    fn is_busy(&self, node: u32) -> bool {
        // A node that is down does no work in a move.
        let moves = self.running.iter().filter(|other| other.from == node || other.to == node);
        self.is_up(node) && moves.count() >= MOVES_PER_NODE_MAX
    }

    /// The best node for a further replica of a group that keeps `kept` of its `hosts`.
    fn target(&self, group: GroupId, hosts: &[u32], kept: &[u32]) -> Option<u32> {
        self.receivers().filter(|node| !hosts.contains(node)).min_by_key(|node| {
            let load = self.count(group, *node);
            (self.crowding(*node, kept), load, self.is_busy(*node), Reverse(self.affinity(*node, kept)))
        })
    }

    fn necessary(&self, entry: &GroupHosts) -> Option<(ReplicaMove, Cause)> {
        let (group, hosts) = (entry.id(), &entry.hosts[..]);
        // Without a majority, no membership change can be committed.
        if self.up(hosts) * 2 <= hosts.len() || self.running.iter().any(|other| other.group == group.0) {
            return None;
        }
        let wanted = wanted_hosts(self.table.replicas, group, self.usable);
        let worst = hosts.iter().copied().max_by_key(|host| {
            let is_surplus = (self.crowding(*host, hosts), self.count(group, *host), *host != entry.owner);
            (self.must_go(*host).is_some(), !self.is_up(*host), is_surplus, !self.is_busy(*host))
        })?;
        let (from, to, cause) = match self.must_go(worst) {
            cause if hosts.len() > wanted => (worst, 0, cause.unwrap_or(Cause::Count)),
            Some(cause) => (worst, self.target(group, hosts, &without(hosts, worst))?, cause),
            None if hosts.len() < wanted => (0, self.target(group, hosts, hosts)?, Cause::Count),
            None => return None,
        };
        Some((ReplicaMove { group: group.0, from, to }, cause))
    }

    /// The move that gains most for zones, or else for balance.
    fn improvement(&self, now_ms: u64) -> Option<(ReplicaMove, Cause)> {
        let (receivers, mut best): (Vec<_>, _) = (self.receivers().collect(), None);
        let mut least = BTreeMap::new();
        let is_free = |entry: &&GroupHosts| {
            !entry.moving && entry.pinned_until_ms <= now_ms && self.up(&entry.hosts) == entry.hosts.len()
        };
        for entry in self.table.groups.iter().filter(is_free) {
            let group = entry.id();
            let fewest = || receivers.iter().map(|node| self.count(group, *node)).min();
            let fewest = (*least.entry(kind_of(group)).or_insert_with(fewest))?;
            for &from in &entry.hosts {
                let (crowding, load) = (self.crowding(from, &entry.hosts), self.count(group, from));
                if crowding == 0 && load < fewest + 2 {
                    continue;
                }
                let kept = without(&entry.hosts, from);
                let Some(to) = self.target(group, &entry.hosts, &kept) else { continue };
                let gap = load as isize - self.count(group, to) as isize;
                let cause = match self.crowding(to, &kept).cmp(&crowding) {
                    std::cmp::Ordering::Less => Cause::Zones,
                    std::cmp::Ordering::Equal if gap >= 2 => Cause::Balance,
                    _ => continue,
                };
                let can_begin = !self.is_busy(from) && !self.is_busy(to);
                let worth = (cause == Cause::Zones, gap, can_begin, self.affinity(to, &kept), Reverse(entry.epoch));
                if best.as_ref().is_none_or(|(best, _)| worth > *best) {
                    best = Some((worth, (ReplicaMove { group: group.0, from, to }, cause)));
                }
            }
        }
        best.map(|(_, found)| found)
    }

    /// Adds a move, unless the throttle holds it back. Returns whether it did.
    fn begin(&mut self, wanted: ReplicaMove, cause: Cause) -> bool {
        let ReplicaMove { group, from, to } = wanted;
        if self.running.len() >= MOVES_MAX || self.is_busy(from) || self.is_busy(to) {
            return false;
        }
        let kind = kind_of(GroupId(group));
        self.counts.entry((kind, from)).and_modify(|count| *count = count.saturating_sub(1));
        *self.counts.entry((kind, to)).or_default() += 1;
        begin_move(&mut self.table, wanted);
        self.running.push(wanted);
        self.begun.push((wanted, cause));
        true
    }
}

fn without(hosts: &[u32], node: u32) -> Vec<u32> {
    hosts.iter().copied().filter(|host| *host != node).collect()
}

#[cfg(test)]
mod tests;
