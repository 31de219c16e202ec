//! Whether a node can stop now without stopping a group.
//!
//! The answer reserves nothing. Callers must stop one node at a time, and ask again before the next.

use std::collections::BTreeSet;

use marchland_types::{GroupId, GroupKind, NodeId};
use serde::Serialize;

use super::facts::{NodeFacts, ReplicaFacts, ReplicaState};
use super::finding::numbered;
use super::judge::without_majority;
use super::quorums::{Quorum, Quorums};
use super::{Groups, LAG_MAX_ENTRIES, REACHED_WITHIN};

/// Why a node must keep running.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, thiserror::Error)]
#[serde(tag = "kind", rename_all = "snake_case")]
#[allow(missing_docs, reason = "the messages say it")]
pub enum Obstacle {
    #[error("no node with replicas responds")]
    NoAnswer,
    #[error("the world has no node {node}: see `node list`, or choose its world with --world")]
    Unknown { node: u32 },
    #[error("without node {node}, too few replicas are running and caught up in {groups}{}", waiting(.missing))]
    Majority { node: u32, groups: Groups, missing: Vec<u32> },
    #[error("node {node} is the last one that can run the rules of {groups}")]
    Rules { node: u32, groups: Groups },
}

fn waiting(nodes: &[u32]) -> String {
    if nodes.is_empty() { String::new() } else { format!(" (waiting for {})", numbered(nodes)) }
}

/// The answer of `node safe-to-stop`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct StopCheck {
    /// There is no obstacle.
    pub safe: bool,
    /// The answer and its reasons, in words.
    pub line: String,
    /// Why it is not safe.
    pub obstacles: Vec<Obstacle>,
}

/// Checks one node, or else each node by itself. `listed` are the world's nodes, including drained and removed ones.
#[must_use]
pub fn judge_stop(facts: &[&NodeFacts], listed: &BTreeSet<NodeId>, node: Option<NodeId>) -> StopCheck {
    let quorums = Quorums::of(facts);
    let obstacles = match node {
        _ if quorums.0.is_empty() => vec![Obstacle::NoAnswer],
        Some(node) if facts.iter().flat_map(|it| &it.edges).any(|edge| edge.facts.node == node) => Vec::new(),
        Some(node) if !listed.contains(&node) => vec![Obstacle::Unknown { node: node.0 }],
        Some(node) => obstacles(facts, &quorums, node),
        None => listed.iter().flat_map(|node| obstacles(facts, &quorums, *node)).collect(),
    };
    let which = node.map_or_else(|| "any one node".to_owned(), |node| format!("node {node}"));
    let line = match &Vec::from_iter(obstacles.iter().map(ToString::to_string))[..] {
        [] => format!("safe to stop {which}"),
        reasons => format!("NOT SAFE to stop {which}: {}", reasons.join("; ")),
    };
    StopCheck { safe: obstacles.is_empty(), line, obstacles }
}

fn obstacles(facts: &[&NodeFacts], quorums: &Quorums<'_>, node: NodeId) -> Vec<Obstacle> {
    // A node that only the caller cannot reach still votes.
    let reaches = |other: &&NodeFacts| {
        other.node == node || other.peers.iter().any(|peer| peer.node == node && peer.answered_ago <= REACHED_WITHIN)
    };
    if !facts.iter().any(reaches) {
        return Vec::new();
    }
    let runs_region = |it: &ReplicaFacts| it.group.kind() == Some(GroupKind::Region) && it.state == ReplicaState::Runs;
    let current = Vec::from_iter(facts.iter().filter(|it| it.groups.iter().any(runs_region)).map(|it| it.rules));
    // Any build follows a service group, but only one with the world's rules can lead it.
    let has_rules = |(host, replica): &(&NodeFacts, &ReplicaFacts)| {
        let is_service = replica.group.kind() == Some(GroupKind::Service);
        replica.state == ReplicaState::Runs && (!is_service || current.contains(&host.rules))
    };
    let (mut short, mut last, mut missing) = (Vec::new(), Vec::new(), BTreeSet::new());
    for (group, quorum) in quorums.0.iter().filter(|(_, quorum)| quorum.voters.contains(&node)) {
        let others = Vec::from_iter(caught_up(quorum).filter(|(host, _)| host.node != node));
        if others.len() + quorum.elsewhere < quorum.majority {
            short.push(*group);
            let is_missing = |voter: &&NodeId| **voter != node && others.iter().all(|(host, _)| host.node != **voter);
            missing.extend(quorum.voters.iter().filter(is_missing).map(|voter| voter.0));
        } else if quorum.elsewhere == 0 && quorum.running.iter().any(has_rules) && !others.iter().any(has_rules) {
            last.push(*group);
        }
    }
    let some = |groups: Vec<GroupId>| (!groups.is_empty()).then_some(Groups(groups));
    let majority =
        some(short).map(|groups| Obstacle::Majority { node: node.0, groups, missing: Vec::from_iter(missing) });
    majority.into_iter().chain(some(last).map(|groups| Obstacle::Rules { node: node.0, groups })).collect()
}

/// The voters that could commit the group's next entry.
fn caught_up<'a>(quorum: &Quorum<'a>) -> impl Iterator<Item = (&'a NodeFacts, &'a ReplicaFacts)> {
    let committed = quorum.running.iter().map(|(_, replica)| replica.committed.0).max().unwrap_or(0);
    quorum.running.iter().copied().filter(move |(host, replica)| {
        // A replica that is halted, or waits for rules, applies nothing but still keeps the log.
        let keeps_up = replica.state != ReplicaState::Runs || committed <= replica.applied.0 + LAG_MAX_ENTRIES;
        let has_room = host.disk.is_none_or(|disk| !disk.is_short);
        keeps_up && has_room && !replica.is_diverged && without_majority(replica).is_none()
    })
}
