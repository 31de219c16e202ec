//! Tells one machine that keeps stalling from a cluster that is overloaded as a whole.
//!
//! Both make pulses late. An election helps in the first case, and only adds load in the second. So a node adds up the
//! time that it and each peer have lost, and blames a peer only if a majority of a group's voters lose far less. A node
//! that stalls itself sees the same gaps in every peer, and blames none.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use marchland_types::ReplicaId;
use tokio::time::{Instant, sleep};

use crate::group::GroupInner;
use crate::types::Vote;

/// How long a stall is remembered.
const WINDOW: Duration = Duration::from_secs(30);
/// A node has recovered after this long without a stall.
const CALM_AFTER: Duration = Duration::from_secs(8);
/// A node keeps stalling if it loses this much besides its longest stall, which may have been a restart.
const REPEATED: Duration = Duration::from_secs(1);
/// A longer stall counts as this long, so that one outage does not outweigh everything else.
const STALL_MAX: Duration = Duration::from_secs(2);
/// A healthy node loses this many times less than the stalling one.
const HEALTHIER: u32 = 4;

/// One node's recent stalls: when each ended, and its length. Each lasts over a heartbeat, which bounds their number.
#[derive(Clone, Debug, Default)]
pub(crate) struct Stalls(VecDeque<(Instant, Duration)>);

impl Stalls {
    pub(crate) fn add(&mut self, now: Instant, length: Duration) {
        self.0.retain(|(ended, _)| now < *ended + WINDOW);
        self.0.push_back((now, length.min(STALL_MAX)));
    }

    fn lengths(&self, now: Instant) -> impl Iterator<Item = Duration> {
        self.0.iter().filter(move |(ended, _)| now < *ended + WINDOW).map(|(_, length)| *length)
    }

    fn lost(&self, now: Instant) -> Duration {
        self.lengths(now).sum()
    }

    pub(crate) fn are_repeated(&self, now: Instant) -> bool {
        let longest = self.lengths(now).max().unwrap_or_default();
        self.0.back().is_some_and(|(ended, _)| now < *ended + CALM_AFTER) && self.lost(now) - longest >= REPEATED
    }

    pub(crate) fn are_far_below(&self, other: &Self, now: Instant) -> bool {
        self.lost(now) * HEALTHIER < other.lost(now)
    }
}

impl GroupInner {
    /// Whether a member's node keeps stalling, while a majority of the voters do not.
    pub(crate) fn is_stalling(&self, member: ReplicaId, voters: &[ReplicaId]) -> bool {
        self.node.upgrade().is_some_and(|node| node.pulses().is_stalling(member, node.me(), voters, Instant::now()))
    }

    /// Asks for pre-votes without waiting for the election timeout, which short stalls never reach. The other voters
    /// refuse while the leader's lease lasts, so a follower that is wrong about its leader disturbs nothing.
    pub(crate) fn challenge_leader(self: &Arc<Self>, vote: Vote, rank: u64) {
        let group = self.clone();
        tokio::spawn(async move {
            // In the same order as after a timeout, so that the votes are not split.
            sleep(Duration::from_millis(group.timings.election_step_ms * rank)).await;
            if !group.is_other_vote(&vote) {
                // A group that has stopped reports that by itself.
                let _ = group.raft().trigger().elect(true).await;
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use marchland_types::GroupId;

    use super::*;
    use crate::pulses::Pulses;

    const EVERY: Duration = Duration::from_millis(150);
    const VOTERS: [ReplicaId; 3] = [ReplicaId(1), ReplicaId(2), ReplicaId(3)];

    /// Whether a node runs in the beat of this number.
    type Runs = fn(u32) -> bool;
    const HEALTHY: Runs = |_| true;
    const STALLING: Runs = |beat| beat % 12 < 2;

    /// The beats in which replica 1 finds that replica 2 is stalling.
    fn blamed(nodes: [Runs; 3]) -> Vec<u32> {
        let (pulses, began) = (Pulses::new(EVERY), Instant::now());
        let (mut due, mut blamed) = (began, Vec::new());
        for beat in (0..300).filter(|beat| nodes[0](*beat)) {
            let now = began + EVERY * beat;
            pulses.woke(due, now);
            due = now + EVERY;
            for (peer, runs) in VOTERS.into_iter().zip(nodes).skip(1) {
                pulses.want(peer, GroupId(1), now, false);
                if runs(beat) {
                    pulses.received(peer, now);
                }
            }
            pulses.changes(now);
            blamed.extend(pulses.is_stalling(VOTERS[1], VOTERS[0], &VOTERS, now).then_some(beat));
        }
        blamed
    }

    #[test]
    fn a_peer_is_blamed_from_its_second_stall_until_it_has_been_calm_for_a_while() {
        let blamed = blamed([HEALTHY, |beat| beat >= 120 || STALLING(beat), HEALTHY]);
        assert_eq!(blamed, Vec::from_iter(21..=173));
    }

    #[test]
    fn a_restart_or_a_failure_is_not_stalling() {
        assert_eq!(blamed([HEALTHY, |beat| !(10..100).contains(&beat), HEALTHY]), [0; 0]);
        assert_eq!(blamed([HEALTHY, |beat| beat < 10, HEALTHY]), [0; 0]);
    }

    #[test]
    fn no_peer_is_blamed_without_a_healthy_majority() {
        assert_eq!(blamed([STALLING, HEALTHY, HEALTHY]), [0; 0]);
        assert_eq!(blamed([STALLING; 3]), [0; 0]);
        assert_eq!(blamed([HEALTHY, STALLING, |beat| beat % 7 < 2]), [0; 0]);
        assert_eq!(blamed([HEALTHY, STALLING, |_| false]), [0; 0]);
    }
}
