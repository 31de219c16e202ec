//! Which nodes a world has, and which changes of that are allowed.
//!
//! ```text
//! outside ─▶ joining ─▶ active ─▶ leaving ─▶ drained or removed, which is outside again
//!    ▲─ cancel ─┘          ▲─ cancel ─┘
//! ```
//!
//! The roster only says what is wanted. The leader of each group changes its members until they fit.

use std::collections::{BTreeMap, BTreeSet};

use marchland_proto::storage::{NodeChange, NodeState, Roster, RosterNode};
use marchland_types::{NodeId, ReplicaId};

use crate::group::plan::REPLICAS_MAX;

/// Fewer voters survive no failure.
const VOTERS_MIN: usize = 3;
/// Nodes that a roster names. Those that left longest ago are forgotten.
pub const ROSTER_MAX: usize = 64;

/// Why nodes are not changed. Each message says what to do.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Unwise {
    #[error("name a node to add, a node to take out, or two different ones")]
    Nobody,
    #[error("the world has no node {0}: `node list` shows those that there are")]
    Unknown(u32),
    #[error("a world has at most {REPLICAS_MAX} nodes that host every group: drain one, or run `world replicas 3`")]
    TooMany,
    #[error("a world has at most {ROSTER_MAX} nodes: remove one first")]
    Full,
    #[error("{1} replicas need {1} nodes: add another one before node {0} leaves")]
    FewerThanReplicas(u32, u32),
    #[error("node {0} is the world's last one: use `node replace`")]
    Last(u32),
    #[error("the replicas of node {0} have nowhere to go: add a fourth node first. A restart needs no drain")]
    NowhereToGo(u32),
    #[error("too few nodes would host the realm without node {0}: add a node first")]
    Realm(u32),
    #[error(
        "zone {crowded:?} would have several replicas and zone {free:?} none: choose another node, or --ignore-zones"
    )]
    Zones { crowded: String, free: String },
}

/// Whether a node in this state has replicas in the world's groups.
#[must_use]
pub fn is_inside(state: NodeState) -> bool {
    matches!(state, NodeState::Active | NodeState::Joining | NodeState::Leaving)
}

/// What a roster says of a node.
#[must_use]
pub fn entry(roster: &Roster, node: NodeId) -> Option<RosterNode> {
    roster.nodes.iter().find(|entry| entry.node == node.0).copied()
}

/// The nodes that host replicas and will go on to, in ascending order.
#[must_use]
pub fn active(nodes: &[RosterNode]) -> BTreeSet<NodeId> {
    nodes.iter().filter(|entry| entry.state() == NodeState::Active).map(|entry| NodeId(entry.node)).collect()
}

/// Whether a replica is from before the world was restored or recovered. It must never speak again.
#[must_use]
pub fn is_fenced(roster: &Roster, replica: ReplicaId) -> bool {
    replica.incarnation().0 < roster.floor && replica.0 != roster.survivor
}

/// The nodes that vote before a change, and after it.
#[must_use]
pub fn voters(roster: &Roster, change: NodeChange) -> [Vec<RosterNode>; 2] {
    let votes = |entry: &RosterNode| matches!(entry.state(), NodeState::Active | NodeState::Leaving);
    let will = |entry: &RosterNode| (votes(entry) || entry.node == change.add) && entry.node != change.remove;
    [roster.nodes.iter().copied().filter(votes).collect(), roster.nodes.iter().copied().filter(will).collect()]
}

/// The roster with which a change begins. `known` has the founders and the node to be added.
pub fn begin(now: Option<&Roster>, known: &[RosterNode], change: NodeChange) -> Result<Roster, Unwise> {
    if change.add == change.remove {
        return Err(Unwise::Nobody);
    }
    let mut roster = now.cloned().unwrap_or_else(|| Roster { nodes: known.to_vec(), ..Roster::default() });
    roster.epoch += 1;
    if change.add != 0 && !entry(&roster, NodeId(change.add)).is_some_and(|entry| is_inside(entry.state())) {
        let new = known.iter().find(|entry| entry.node == change.add).ok_or(Unwise::Unknown(change.add))?;
        if roster.nodes.iter().filter(|entry| is_inside(entry.state())).count() >= ROSTER_MAX {
            return Err(Unwise::Full);
        }
        put(&mut roster, *new, NodeState::Joining);
    }
    // In a placed world, the leader names a successor for a node that hosts the realm.
    if now.is_some_and(|now| now.placed) {
        for entry in &mut roster.nodes {
            entry.realm |= known.iter().any(|named| named.node == entry.node && named.realm);
        }
    }
    if change.remove != 0 && entry(&roster, NodeId(change.remove)).is_none() {
        return Err(Unwise::Unknown(change.remove));
    }
    let both = voters(&roster, change);
    let is_thinned =
        |[before, after]: [usize; 2]| (before > 0 && after == 0) || (before >= VOTERS_MIN && after < VOTERS_MIN);
    match both.each_ref().map(Vec::len) {
        [_, 0] => Err(Unwise::Last(change.remove)),
        [before, after] if after > before.max(REPLICAS_MAX) && !roster.placed => Err(Unwise::TooMany),
        counts if is_thinned(counts) => Err(Unwise::NowhereToGo(change.remove)),
        _ if is_thinned(both.map(|nodes| nodes.iter().filter(|node| node.realm).count())) => {
            Err(Unwise::Realm(change.remove))
        }
        _ => Ok(roster),
    }
}

/// Refuses to empty a zone while another one keeps two replicas. `zones` has the nodes that answer and name a zone.
pub fn check_zones(roster: &Roster, change: NodeChange, zones: &BTreeMap<u32, String>) -> Result<(), Unwise> {
    let [before, after] = voters(roster, change);
    let leaves = !change.ignore_zones && before.iter().any(|entry| entry.node == change.remove);
    let mut kept = BTreeSet::new();
    let twice: Vec<_> =
        after.iter().filter_map(|entry| zones.get(&entry.node)).filter(|zone| !kept.insert(*zone)).collect();
    match (twice.first(), zones.get(&change.remove).filter(|zone| leaves && !kept.contains(zone))) {
        (Some(&crowded), Some(free)) => Err(Unwise::Zones { crowded: crowded.clone(), free: free.clone() }),
        _ => Ok(()),
    }
}

/// The new node has caught up: it votes, and the old one leaves.
pub(crate) fn switch(roster: &mut Roster, change: NodeChange) {
    turn(roster, change.add, NodeState::Joining, NodeState::Active);
    turn(roster, change.remove, NodeState::Active, NodeState::Leaving);
}

/// No group has the old node any more.
pub(crate) fn finish(roster: &mut Roster, change: NodeChange) {
    turn(roster, change.remove, NodeState::Leaving, NodeState::Drained);
    if change.forget {
        turn(roster, change.remove, NodeState::Drained, NodeState::Removed);
    }
}

/// A change was cancelled or has failed. A node that votes already stays.
pub(crate) fn undo(roster: &mut Roster, change: NodeChange) {
    turn(roster, change.add, NodeState::Joining, NodeState::Removed);
    turn(roster, change.remove, NodeState::Leaving, NodeState::Active);
}

fn turn(roster: &mut Roster, node: u32, from: NodeState, to: NodeState) {
    if let Some(entry) = entry(roster, NodeId(node)).filter(|entry| entry.state() == from) {
        put(roster, entry, to);
    }
}

fn put(roster: &mut Roster, entry: RosterNode, state: NodeState) {
    roster.nodes.retain(|other| other.node != entry.node);
    if roster.nodes.len() >= ROSTER_MAX
        && let Some(oldest) = roster.nodes.iter().position(|other| !is_inside(other.state()))
    {
        roster.nodes.remove(oldest);
    }
    roster.nodes.push(RosterNode { state: state.into(), ..entry });
    roster.epoch += 1;
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    /// The first three host the realm.
    fn founders(count: u32) -> Roster {
        let nodes = (1..=count).map(|node| RosterNode { node, state: NodeState::Active.into(), realm: node <= 3 });
        Roster { nodes: nodes.collect(), ..Roster::default() }
    }

    fn change(add: u32, remove: u32) -> NodeChange {
        NodeChange { add, remove, ..NodeChange::default() }
    }

    fn begun(roster: &Roster, change: NodeChange) -> Result<Roster, Unwise> {
        begin(Some(roster), &[RosterNode { node: change.add, state: NodeState::Removed.into(), realm: true }], change)
    }

    #[test]
    fn what_would_weaken_the_world_is_refused() {
        for (count, add, remove, why) in [
            (3, 0, 3, Some(Unwise::NowhereToGo(3))),
            (3, 2, 3, Some(Unwise::NowhereToGo(3))),
            (3, 4, 3, None),
            (3, 3, 3, Some(Unwise::Nobody)),
            (3, 0, 9, Some(Unwise::Unknown(9))),
            (1, 0, 1, Some(Unwise::Last(1))),
            (1, 2, 1, None),
            (5, 0, 1, Some(Unwise::Realm(1))),
            (5, 0, 5, None),
            (7, 8, 0, Some(Unwise::TooMany)),
            (7, 8, 1, None),
        ] {
            assert_eq!(begun(&founders(count), change(add, remove)).err(), why, "{count} nodes, +{add} -{remove}");
        }
    }

    #[test]
    fn no_zone_is_emptied_while_another_has_two_replicas() {
        let zones = (1..).zip(["a", "b", "c", "a"].map(str::to_owned)).collect();
        let check = |change| check_zones(&founders(4), change, &zones);
        assert_eq!(check(change(0, 3)), Err(Unwise::Zones { crowded: "a".into(), free: "c".into() }));
        assert_eq!(check(NodeChange { ignore_zones: true, ..change(0, 3) }), Ok(()));
        assert_eq!(check(change(0, 1)), Ok(()));
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(21), ..ProptestConfig::default() })]

        #[test]
        fn three_vote_however_changes_end(changes in prop::collection::vec((0..9_u32, 0..9_u32, 0..3), 0..40)) {
            let mut roster = founders(3);
            for (add, remove, steps) in changes {
                let change = change(add, remove);
                let Ok(mut next) = begun(&roster, change) else { continue };
                if steps > 0 {
                    switch(&mut next, change);
                }
                (if steps > 1 { finish } else { undo })(&mut next, change);
                let count = |state| next.nodes.iter().filter(|node| node.state() == state).count();
                prop_assert!(next.epoch > roster.epoch && count(NodeState::Active) >= VOTERS_MIN);
                prop_assert_eq!(count(NodeState::Joining) + count(NodeState::Leaving), 0);
                roster = next;
            }
        }
    }
}
