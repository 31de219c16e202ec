//! Tracks when a replica last had evidence that its group has a quorum.
//!
//! For a follower the evidence is an append from its leader. For a leader it is a response from a majority. A group at
//! rest counts as having a quorum, because it wakes when a member's node goes down. Raft's own view of the leader is
//! not enough: a follower names a cut-off leader until it can ask for votes, and a leader without followers stays
//! leader.
//!
//! A replica with a hung disk cannot save a vote, and the library processes no input until it is saved. A leader's
//! messages are therefore noted before they reach the library: the group has a leader and makes progress, even though
//! this replica does not.

use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use marchland_types::{LogIndex, ReplicaId};
use openraft::async_runtime::WatchReceiver;
use openraft::{Instant as _, ServerState};
use tokio::time::Instant;

use crate::group::{Group, GroupInner};
use crate::rest::Rest;
use crate::types::{self, Vote};

/// The last sign.
#[derive(Debug, Default)]
pub(crate) struct Sign {
    at: Mutex<Option<Instant>>,
    leader: Mutex<Option<Heard>>,
}

/// A leader whose append came.
#[derive(Clone, Debug)]
struct Heard {
    vote: Vote,
    said: LeaderSaid,
    /// When a leader last named a higher commit index.
    moved_at: Instant,
}

/// What a group's newest leader last said to this replica, whether the replica could take it in or not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaderSaid {
    /// Who leads.
    pub leader: ReplicaId,
    /// Everything up to here is committed.
    pub committed: LogIndex,
}

impl Sign {
    /// The leader was heard.
    pub(crate) fn seen(&self) {
        self.seen_at(Some(Instant::now()));
    }

    /// There was one then, if there was; returns the newest.
    fn seen_at(&self, at: Option<Instant>) -> Option<Instant> {
        let mut last = self.at.lock().unwrap_or_else(PoisonError::into_inner);
        *last = (*last).max(at);
        *last
    }
}

impl GroupInner {
    /// A leader's append has come. One that was deposed is no sign of anything.
    pub(crate) fn hear(&self, vote: Vote, said: LeaderSaid) {
        if vote >= self.raft().metrics().borrow_watched().vote {
            self.sign.seen();
            let mut last = self.sign.leader.lock().unwrap_or_else(PoisonError::into_inner);
            // Appends and heartbeats overtake each other.
            let (committed, moved_at) = match &*last {
                Some(last) if last.said.committed >= said.committed => (last.said.committed, last.moved_at),
                _ => (said.committed, Instant::now()),
            };
            *last = Some(Heard { vote, said: LeaderSaid { committed, ..said }, moved_at });
        }
    }

    fn unheeded(&self) -> Option<LeaderSaid> {
        let heard = self.sign.leader.lock().unwrap_or_else(PoisonError::into_inner).clone()?;
        (heard.vote > self.raft().metrics().borrow_watched().vote).then_some(heard.said)
    }

    pub(crate) fn majority_ago(&self) -> Option<Duration> {
        // Read first: other callers lock it before the metrics.
        let rest = self.rest();
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow_watched();
        let leads = metrics.state == ServerState::Leader;
        let is_alone = leads && types::voters(&metrics.membership_config).len() == 1;
        if is_alone || matches!(rest, Rest::Idle(_)) {
            return Some(Duration::ZERO);
        }
        let acked = if leads { metrics.last_quorum_acked.as_ref() } else { None };
        let answered = acked.map(|at| at.into_inner().elapsed());
        // Kept, for the library forgets it with the leader's term.
        let last = self.sign.seen_at(answered.and_then(|ago| Instant::now().checked_sub(ago)));
        last.map(|at| at.elapsed())
    }
}

impl Group {
    /// How long ago this replica last had a sign that its group has a majority; `None` when it had none since it was
    /// opened.
    #[must_use]
    pub fn majority_ago(&self) -> Option<Duration> {
        self.0.majority_ago()
    }

    /// How long ago a leader last told this replica that more is committed, whether it could follow or not.
    #[must_use]
    pub fn commit_ago(&self) -> Option<Duration> {
        self.0.sign.leader.lock().unwrap_or_else(PoisonError::into_inner).as_ref().map(|heard| heard.moved_at.elapsed())
    }

    /// A leader that has spoken to this replica and that it cannot follow yet, because its disk hangs.
    #[must_use]
    pub fn unheeded_leader(&self) -> Option<LeaderSaid> {
        self.0.unheeded()
    }
}
