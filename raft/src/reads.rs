//! Confirms that a majority still followed this leader after a read began.
//!
//! The library's ReadIndex can take a late reply to an old request for the reply to a new one (see
//! `docs/design/consensus.md`). So the network also records each reply together with its own request:
//!
//! ```text
//!  requests    ── round 6 ──┬── round 7 ──────────────▶
//!  a read           begins round 7       a majority has accepted round 7 or later, in the read's term
//! ```
//!
//! Rounds are counted instead of timed, because a clock can show the same time before and after a read begins. The
//! library's heartbeat for the read is such a request, so the check needs no further message.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use marchland_types::{LogIndex, ReplicaId, Term, planted};
use openraft::async_runtime::WatchReceiver;
use openraft::error::{LinearizableReadError, RaftError};
use openraft::raft::{StreamAppendError, StreamAppendResult};
use openraft::{ReadPolicy, ServerState};
use tokio::sync::watch;
use tokio::time::timeout;

use crate::group::GroupInner;
use crate::types::TypeConfig;

/// When a request was sent: in which term of this leader, and after how many reads had begun.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Stamp {
    term: Term,
    round: u64,
}

/// The newest request that each follower has accepted.
type Accepted = BTreeMap<ReplicaId, Stamp>;

/// Shared by a group's connections and its reads.
#[derive(Debug, Default)]
pub(crate) struct Confirmations {
    round: AtomicU64,
    accepted: watch::Sender<Accepted>,
}

impl Confirmations {
    /// Call this before the request is sent.
    pub(crate) fn stamp(&self, term: Term) -> Stamp {
        Stamp { term, round: self.round.load(Ordering::SeqCst) }
    }

    pub(crate) fn handle_reply(&self, follower: ReplicaId, request: Stamp, reply: &StreamAppendResult<TypeConfig>) {
        match reply {
            // A follower compares logs only after it has accepted the vote.
            Ok(_) | Err(StreamAppendError::Conflict(_)) => {}
            Err(StreamAppendError::HigherVote(_)) => return,
        }
        self.accepted.send_if_modified(|accepted| {
            let is_newer = accepted.get(&follower).is_none_or(|known| *known < request);
            if is_newer {
                accepted.insert(follower, request);
            }
            is_newer
        });
    }

    fn begin_round(&self) -> u64 {
        self.round.fetch_add(1, Ordering::SeqCst) + 1
    }
}

/// A joint configuration has two sets of `voters`, and needs a majority of each.
fn has_majority(accepted: &Accepted, read: Stamp, leader: u64, voters: &[BTreeSet<u64>]) -> bool {
    let is_fresh = |request: &Stamp| request.term == read.term && request.round >= read.round;
    let confirms = |voter: &&u64| **voter == leader || accepted.get(&ReplicaId(**voter)).is_some_and(is_fresh);
    voters.iter().all(|set| 2 * set.iter().filter(confirms).count() > set.len())
}

impl GroupInner {
    /// Returns the read index once it is applied and confirmed. The caller sets the deadline.
    pub(crate) async fn read_index(
        &self,
    ) -> Result<LogIndex, RaftError<TypeConfig, LinearizableReadError<TypeConfig>>> {
        let round = self.probe.confirmations.begin_round();
        // Each attempt sends heartbeats, even if the group has become quiescent, and fails on a deposed leader.
        loop {
            let read = self.raft().ensure_linearizable(ReadPolicy::ReadIndex).await?;
            let stamp = Stamp { term: Term(read.committed_leader_id().term), round };
            // Planted: the library's confirmation is trusted.
            if planted!("late-reply-confirms-read") || self.is_confirmed(stamp).await {
                return Ok(LogIndex(read.index()));
            }
        }
    }

    /// Waits for as long as the reply to a heartbeat may take.
    async fn is_confirmed(&self, read: Stamp) -> bool {
        let is_enough = |accepted: &Accepted| {
            let metrics = self.raft().metrics();
            let metrics = metrics.borrow_watched();
            let voters = metrics.membership_config.membership().get_joint_config();
            // Otherwise the voters may be those of a later leader.
            let leads = metrics.state == ServerState::Leader && Term(metrics.current_term) == read.term;
            leads && has_majority(accepted, read, metrics.id, voters)
        };
        let mut accepted = self.probe.confirmations.accepted.subscribe();
        let within = Duration::from_millis(self.timings.heartbeat_ms);
        timeout(within, accepted.wait_for(is_enough)).await.is_ok_and(|found| found.is_ok())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::{LogId, vote};

    const TERM: Term = Term(5);

    /// Whether a read of replica 1 is confirmed if only these followers accept a request that was sent after it began.
    fn confirms(voters: &[BTreeSet<u64>], accepting: &[u64]) -> bool {
        let all = Confirmations::default();
        let read = Stamp { term: TERM, round: all.begin_round() };
        for follower in accepting {
            all.handle_reply(ReplicaId(*follower), all.stamp(TERM), &Ok(None));
        }
        has_majority(&all.accepted.borrow(), read, 1, voters)
    }

    #[test]
    fn each_set_of_voters_needs_a_majority() {
        assert!(confirms(&[[1].into()], &[]));
        assert!(confirms(&[[1, 2, 3].into()], &[3]));
        assert!(!confirms(&[[1, 2, 3].into()], &[4]), "a learner does not count");
        assert!(!confirms(&[[1, 2, 3, 4].into()], &[2]), "half is not a majority");
        assert!(!confirms(&[[2, 3, 4].into()], &[2]), "a leader that is leaving does not count itself");
        let joint = [[1, 2, 3].into(), [1, 2, 4].into()];
        assert!(confirms(&joint, &[2]) && confirms(&joint, &[3, 4]));
        assert!(!confirms(&joint, &[3]) && !confirms(&joint, &[4]));
    }

    #[test]
    fn only_a_later_request_whose_vote_was_accepted_counts() {
        let all = Confirmations::default();
        let earlier = all.stamp(TERM);
        let read = Stamp { term: TERM, round: all.begin_round() };
        let confirms_after = |request, reply| {
            all.handle_reply(ReplicaId(2), request, &reply);
            has_majority(&all.accepted.borrow(), read, 1, &[[1, 2, 3].into()])
        };
        assert!(!confirms_after(all.stamp(Term(4)), Ok(None)));
        assert!(!confirms_after(earlier, Ok(None)));
        assert!(!confirms_after(all.stamp(TERM), Err(StreamAppendError::HigherVote(vote(6, 3, true)))));
        let conflict = StreamAppendError::Conflict(LogId { leader_id: 5.into(), index: 9 });
        assert!(confirms_after(all.stamp(TERM), Err(conflict)));
        assert!(confirms_after(earlier, Ok(None)), "a late reply does not undo a newer one");
    }
}
