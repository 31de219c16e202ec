//! A replica's role in its group. On the wire and in JSON it is a word, which released tools read.

use std::fmt;

use crate::cluster::GroupStatus;

/// What a replica does in its raft group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaRole {
    /// It leads.
    Leader,
    /// It votes, and knows the leader.
    Follower,
    /// It votes, and knows no leader.
    Candidate,
    /// It receives the log, but does not vote.
    Learner,
    /// It failed or was shut down.
    Stopped,
    /// Its state is being replaced, so it takes no part.
    Rebuilding,
}

impl ReplicaRole {
    const fn word(self) -> &'static str {
        match self {
            Self::Leader => "leader",
            Self::Follower => "follower",
            Self::Candidate => "candidate",
            Self::Learner => "learner",
            Self::Stopped => "stopped",
            Self::Rebuilding => "rebuilding",
        }
    }
}

impl fmt::Display for ReplicaRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.word())
    }
}

impl GroupStatus {
    /// Whether the replica reported this role.
    #[must_use]
    pub fn has_role(&self, role: ReplicaRole) -> bool {
        self.role == role.word()
    }
}
