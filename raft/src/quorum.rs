//! When a replica last had a sign that its group has a majority.
//!
//! A follower has one whenever its leader's appends come, a leader whenever a majority answers. A group at rest has one as long as it
//! rests: it wakes when a member's node goes. What raft itself says, "this replica leads", does not do: a follower whose leader is cut off
//! names it until it can ask for votes, and a leader without followers leads on.
//!
//! A replica whose disk hangs cannot save a vote, and the library takes nothing in until it is saved. So leaders are heard before the library
//! hears them: the group has one, and goes on, though this replica does not.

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
            *self.sign.leader.lock().unwrap_or_else(PoisonError::into_inner) = Some(Heard { vote, said });
        }
    }

    fn unheeded(&self) -> Option<LeaderSaid> {
        let heard = self.sign.leader.lock().unwrap_or_else(PoisonError::into_inner).clone()?;
        (heard.vote > self.raft().metrics().borrow_watched().vote).then_some(heard.said)
    }

    fn majority_ago(&self) -> Option<Duration> {
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow_watched();
        let leads = metrics.state == ServerState::Leader;
        let is_alone = leads && types::voters(&metrics.membership_config).len() == 1;
        if is_alone || matches!(self.rest(), Rest::Idle(_)) {
            return Some(Duration::ZERO);
        }
        let answered = metrics.last_quorum_acked.as_ref().filter(|_| leads).map(|at| at.into_inner().elapsed());
        // Kept, for the library forgets it with the leader's term.
        let last = self.sign.seen_at(answered.and_then(|ago| Instant::now().checked_sub(ago)));
        last.map(|at| at.elapsed())
    }
}

impl Group {
    /// How long ago this replica last had a sign that its group has a majority; `None` when it had none since it was opened.
    #[must_use]
    pub fn majority_ago(&self) -> Option<Duration> {
        self.0.majority_ago()
    }

    /// A leader that has spoken to this replica and that it cannot follow yet, because its disk hangs.
    #[must_use]
    pub fn unheeded_leader(&self) -> Option<LeaderSaid> {
        self.0.unheeded()
    }
}
