//! Judges what players get, whatever the cause: ticks, the age of queued messages, and answers to calls.
//!
//! These findings are only ever [`Level::AtRisk`](super::Level). Taking a slow node out of service would move its
//! players to the others, and make those slower too.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use marchland_proto::cluster::{CallCounts, QueueAge, QueueKind, TickCount};
use marchland_types::{GroupId, NodeId};
use serde::Serialize;

use super::facts::{NodeFacts, ReplicaFacts, ReplicaState, Seen};
use super::{Finding, Groups, TICK_WITHIN};

/// A region with a smaller share of its due ticks is slow at once. It leaves room for a failover.
const TICKS_MIN_PERCENT: u32 = 40;
/// Below this share it is slow once it has lost a tenth of a minute. An unoptimised build is that slow by itself.
const LASTING_TICKS_MIN_PERCENT: u32 = if cfg!(debug_assertions) && !cfg!(test) { TICKS_MIN_PERCENT } else { 90 };
const LOST_MAX_MS: u32 = 6_000;
/// Longer than a failover of the receiver and the retries after it.
const QUEUED_MAX: Duration = Duration::from_secs(20);
/// The share of an edge's calls that may be congested or unanswered.
const FAILED_CALLS_MAX_PERCENT: u64 = 5;
/// Fewer refusals are no finding, however few calls there are. One full inbox of one player can cause them.
const CONGESTED_CALLS_MIN: u32 = 10;

/// Where messages wait.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "queue", rename_all = "snake_case")]
pub enum Queue {
    /// In channels to other groups.
    Channel {
        /// The receivers.
        to: Groups,
    },
    /// In the inboxes of service groups, or among their due timers.
    Service,
    /// In regions whose channels to the ledger are full.
    Ledger,
}

impl Queue {
    /// The subject of a sentence about this queue of these groups.
    pub(super) fn contents(&self, groups: &Groups) -> String {
        match self {
            Self::Channel { to } => format!("messages from {groups} to {to}"),
            Self::Service => format!("requests and timers in {groups}"),
            Self::Ledger => format!("ledger lines in {groups}"),
        }
    }
}

/// The results of the groups that a node leads, and of its edge.
pub(super) fn judge_results(node: &NodeFacts) -> Vec<Finding> {
    let led = || node.groups.iter().filter(|replica| replica.leads);
    let ticks = judge_ticks(led().filter_map(|replica| Some((replica.group, Pace::of(replica)?))));
    let queues = Vec::from_iter(led().filter_map(|replica| Some((replica.group, replica.queue?))));
    let kinds = [QueueKind::Ledger, QueueKind::Service, QueueKind::Channel];
    let calls = node.edge.and_then(|edge| judge_calls(edge.calls?));
    ticks.into_iter().chain(kinds.into_iter().filter_map(|kind| judge_queues(kind, &queues))).chain(calls).collect()
}

/// Slow regions for which no owner speaks, because it is silent or has just changed. Each finding comes with the node
/// that the followers take for the owner.
pub(super) fn judge_followed_ticks(facts: &[&NodeFacts]) -> Vec<(Option<NodeId>, Finding)> {
    // A follower can be slower than its region, but not faster for long.
    let mut best = BTreeMap::<GroupId, (Pace, &ReplicaFacts)>::new();
    let mut led = BTreeSet::new();
    for replica in facts.iter().flat_map(|node| &node.groups) {
        let Some(pace) = Pace::of(replica) else { continue };
        led.extend(replica.leads.then_some(replica.group));
        if best.get(&replica.group).is_none_or(|(known, _)| pace.percent > known.percent) {
            best.insert(replica.group, (pace, replica));
        }
    }
    let mut by_owner = BTreeMap::<_, Vec<_>>::new();
    for (group, (pace, replica)) in best.into_iter().filter(|(group, _)| !led.contains(group)) {
        by_owner.entry(replica.leader.map(|leader| leader.node())).or_default().push((group, pace));
    }
    by_owner.into_iter().filter_map(|(owner, regions)| Some((owner, judge_ticks(regions.into_iter())?))).collect()
}

#[derive(Clone, Copy)]
struct Pace {
    percent: u32,
    lost_ms: u32,
}

impl Pace {
    /// `None` also for a region that has stalled, which is a finding of its own.
    fn of(replica: &ReplicaFacts) -> Option<Self> {
        let is_ticking = matches!(replica.tick, Seen::Ago(ago) if ago <= TICK_WITHIN);
        if !is_ticking || replica.is_asleep || replica.state != ReplicaState::Runs {
            return None;
        }
        let TickCount { applied, due, lost_ms, .. } = replica.ticks?;
        Some(Self { percent: applied.saturating_mul(100).checked_div(due)?, lost_ms })
    }

    fn is_slow(self) -> bool {
        self.percent < if self.lost_ms > LOST_MAX_MS { LASTING_TICKS_MIN_PERCENT } else { TICKS_MIN_PERCENT }
    }
}

fn judge_ticks(regions: impl Iterator<Item = (GroupId, Pace)>) -> Option<Finding> {
    let slow = BTreeMap::from_iter(regions.filter(|(_, pace)| pace.is_slow()).map(|(id, pace)| (id, pace.percent)));
    let percent = slow.values().copied().min()?;
    Some(Finding::SlowTicks { groups: Groups(slow.into_keys().collect()), percent })
}

fn judge_queues(kind: QueueKind, queues: &[(GroupId, QueueAge)]) -> Option<Finding> {
    let is_behind = |age: &QueueAge| age.kind() == kind && !age.stuck && Duration::from_millis(age.age_ms) > QUEUED_MAX;
    let behind = BTreeMap::from_iter(queues.iter().copied().filter(|(_, age)| is_behind(age)));
    let for_ms = behind.values().map(|age| age.age_ms).max()?;
    let queue = match kind {
        QueueKind::Channel => {
            let receivers = BTreeSet::from_iter(behind.values().map(|age| GroupId(age.to_group)));
            Queue::Channel { to: Groups(Vec::from_iter(receivers)) }
        }
        QueueKind::Service => Queue::Service,
        QueueKind::Ledger => Queue::Ledger,
        QueueKind::Unspecified => return None,
    };
    Some(Finding::QueueBehind { groups: Groups(behind.into_keys().collect()), queue, for_ms })
}

fn judge_calls(CallCounts { answered, congested, unanswered }: CallCounts) -> Option<Finding> {
    let failed = u64::from(congested) + u64::from(unanswered);
    let calls = failed + u64::from(answered);
    let are_enough = congested >= CONGESTED_CALLS_MIN || unanswered > 0;
    let finding = Finding::CallsFail { calls, congested: congested.into(), unanswered: unanswered.into() };
    (are_enough && failed * 100 > calls * FAILED_CALLS_MAX_PERCENT).then_some(finding)
}

/// The cause of [`Finding::CallsFail`].
pub(super) fn describe_calls(calls: u64, congested: u64, unanswered: u64) -> String {
    let refused = format!("{congested} were refused because a service group, the ledger or a region is behind");
    let waiting = format!("{unanswered} have had no reply for 10 s or more");
    let outcomes = match (congested, unanswered) {
        (_, 0) => refused,
        (0, _) => waiting,
        _ => format!("{refused}, and {waiting}"),
    };
    format!("of players' last {calls} calls, {outcomes}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_shortfall_counts_only_while_it_lasts() {
        let is_slow = |percent, lost_ms| Pace { percent, lost_ms }.is_slow();
        assert!(is_slow(54, 11_000) && is_slow(89, 6_600) && is_slow(39, 0));
        assert!(!is_slow(80, 2_000), "one failover");
        assert!(!is_slow(100, 20_000), "it has recovered");
    }
}
