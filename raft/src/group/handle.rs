//! What other crates ask of a group: proposals, reads, leadership, and how far its replicas are.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use marchland_storage::raft_log::LogError;
use marchland_types::limits::LOG_ENTRY_MAX_BYTES;
use marchland_types::{GroupId, LogIndex, Position, ReplicaId, planted};
use openraft::async_runtime::WatchReceiver;
use openraft::error::{
    ClientWriteError, ForwardReason, ForwardToLeader, InitializeError, LinearizableReadError, RaftError,
};
use openraft::{Instant as _, RaftMetrics, ReadPolicy};

use super::{CAUGHT_UP, Group};
use crate::api::{BoxFuture, Committed, Fit, ProposeError, Role};
use crate::lag::Lag;
use crate::record;
use crate::rest::Rest;
use crate::types::{self, TypeConfig, position};

/// Room in an entry for what raft adds to a command.
const RECORD_BYTES: usize = 64;

impl Group {
    /// Its id.
    #[must_use]
    pub fn id(&self) -> GroupId {
        self.0.id()
    }

    /// Lets the group rest, which this replica leads, if nothing is under way and the other voters agree. Returns
    /// whether it rests. Whatever is wanted of it wakes it; until then it costs nothing.
    pub fn rest(&self) -> BoxFuture<'_, bool> {
        Box::pin(async move {
            match self.0.node.upgrade() {
                Some(node) => self.0.try_rest(&node).await,
                None => false,
            }
        })
    }

    /// Whether it is at rest here.
    #[must_use]
    pub fn is_at_rest(&self) -> bool {
        matches!(self.0.rest(), Rest::Idle(_))
    }

    /// Proposes a command and waits until it is committed and applied here.
    ///
    /// Proposals of one group enter the log in the order in which their futures are first polled. Dropping the future
    /// does not withdraw the proposal.
    pub fn propose(&self, command: Bytes) -> BoxFuture<'_, Result<Committed, ProposeError>> {
        Box::pin(async move {
            let inner = &self.0;
            if command.len() > LOG_ENTRY_MAX_BYTES - RECORD_BYTES {
                return Err(
                    self.refused(format!("command is {} bytes, the maximum is {LOG_ENTRY_MAX_BYTES}", command.len()))
                );
            }
            self.check_running()?;
            if let Some(halt) = inner.state.halts().halted() {
                return Err(self.refused(format!("halted at entry {}: {}", halt.index, halt.reason)));
            }
            if inner.state.waits() && !inner.state.machine().calls(&command) {
                return Err(self.refused("the state belongs to a different build".into()));
            }
            let Ok(_permit) = inner.proposals.try_acquire() else {
                return Err(self.refused(format!("{} proposals are in flight", inner.limits.proposals_in_flight)));
            };
            if let Err(error) = inner.store.room() {
                return Err(self.refused(error.to_string()));
            }
            inner.check_lag(self.lag()).map_err(|reason| self.refused(reason))?;
            inner.wake_and_be_heard().await;
            inner.await_lease().await;
            inner.standby.is_cheap.store(inner.state.machine().is_cheap(), Ordering::Relaxed);
            let held = inner.store.memory_bytes();
            if held + command.len() as u64
                > inner.limits.log_memory_bytes.saturating_add(inner.standby.log_hold.allowance_bytes())
            {
                return Err(self.refused(format!("{held} bytes of log are waiting for a checkpoint")));
            }
            let write = inner.raft.client_write(record::command(&command));
            drop(command);
            let began = tokio::time::Instant::now();
            let outcome = match tokio::time::timeout(inner.propose, write).await {
                Ok(Ok(done)) => Ok(Committed { position: position(&done.log_id), answer: done.data.0 }),
                Ok(Err(error)) => Err(self.write_error(error)),
                Err(_) => Err(self.unknown(format!("not committed within {:?}", inner.propose))),
            };
            let (before, took) = (u64::from(self.commit_us()), began.elapsed().as_micros() as u64);
            inner.commit_us.store(((before * 15 + took) / 16) as u32, Ordering::Relaxed);
            match outcome {
                // Planted: an unknown outcome is taken for success.
                Err(ProposeError::Unknown { .. }) if planted!("unknown-taken-for-done") => {
                    Ok(Committed { position: self.applied().unwrap_or_default(), answer: Bytes::new() })
                }
                outcome => outcome,
            }
        })
    }

    /// The time from a proposal until it is applied here, as a moving average.
    #[must_use]
    pub fn commit_us(&self) -> u32 {
        self.0.commit_us.load(Ordering::Relaxed)
    }

    /// The last entry that is applied here.
    #[must_use]
    pub fn applied(&self) -> Option<Position> {
        self.0.state.applied()
    }

    /// How far the state here is behind what is committed.
    #[must_use]
    pub fn lag(&self) -> Lag {
        self.0.state.behind().now()
    }

    /// By how many entries the majority's state is behind this leader's, according to their latest responses. Commits
    /// that the leader may not have announced yet do not count.
    #[must_use]
    pub fn standby_lag(&self) -> u64 {
        let voters = types::voters(&self.0.raft.metrics().borrow_watched().membership_config);
        let me = self.0.node.upgrade().map_or(ReplicaId(0), |node| node.me());
        self.0.standby.lag(me, self.applied().unwrap_or_default().index, &voters).saturating_sub(self.0.unannounced())
    }

    /// Whether everything in the log is applied: here, and as far as this leader was told by all other voters as well.
    #[must_use]
    pub fn is_settled(&self) -> bool {
        let status = self.status();
        let me = if matches!(status.role, Role::Leader(_)) { status.leader } else { None };
        let applied = status.applied.unwrap_or_default();
        status.applied == status.last && me.is_none_or(|me| self.0.standby.have_applied(me, applied, &status.voters))
    }

    /// Whether the disk here has no room for new work: what is proposed is refused until there is some.
    #[must_use]
    pub fn is_short_of_room(&self) -> bool {
        self.0.is_short_of_room()
    }

    /// Whether the build here can go on from the state here.
    #[must_use]
    pub fn fit(&self) -> Fit {
        self.0.state.machine().fit()
    }

    /// The same of the other voters, as far as this leader was told.
    #[must_use]
    pub fn fits(&self) -> Vec<(ReplicaId, Fit)> {
        let status = self.status();
        let others = status.voters.into_iter().filter(|id| Some(*id) != status.leader);
        others.map(|id| (id, self.0.standby.fit(id))).collect()
    }

    /// The other voters that can take over, ordered by how much of the log they have. It leaves out those that have
    /// reported a full disk or other rules. A voter whose node keeps stalling is included only if there is no other.
    #[must_use]
    pub fn heirs(&self) -> Vec<ReplicaId> {
        let status = self.status();
        let furthest =
            |id: &ReplicaId| status.matched.iter().find(|(other, _)| other == id).and_then(|(_, matched)| *matched);
        let standby = &self.0.standby;
        let fit =
            |id: &ReplicaId| Some(*id) != status.leader && !standby.is_short_of_room(*id) && !standby.fit(*id).waits();
        // Who has the log and not the state would first apply what it missed, or stands still.
        let applied = status.applied.unwrap_or(LogIndex(0));
        let is_behind = |id: &ReplicaId| standby.lag_of(*id, applied) > CAUGHT_UP;
        let mut heirs: Vec<_> = status.voters.iter().copied().filter(fit).collect();
        let is_steady = |id: &ReplicaId| !self.0.is_stalling(*id, &status.voters);
        if heirs.iter().any(is_steady) {
            heirs.retain(is_steady);
        }
        heirs.sort_by_key(|id| (is_behind(id), std::cmp::Reverse(furthest(id))));
        heirs
    }

    /// Whether a member is an heir whose state has caught up, and whose node has not just stalled.
    #[must_use]
    pub fn can_take_over(&self, member: ReplicaId) -> bool {
        // Nobody reports during a rest, which begins only when all is applied.
        let lag = if self.is_at_rest() {
            0
        } else {
            self.0.standby.lag_of(member, self.status().applied.unwrap_or(LogIndex(0)))
        };
        let now = tokio::time::Instant::now();
        let was_late = self.0.node.upgrade().is_some_and(|node| node.pulses().was_late_alone(member, now));
        lag <= CAUGHT_UP && !was_late && self.heirs().contains(&member)
    }

    /// Gives a new group its founding members, of which this replica is one. Does nothing when the group has any log or
    /// vote already, so every member may call it at every start, with the same members.
    pub fn initialize<'a>(&'a self, voters: &'a BTreeSet<ReplicaId>) -> BoxFuture<'a, Result<(), ProposeError>> {
        Box::pin(async move {
            let members: BTreeMap<u64, openraft::EmptyNode> =
                voters.iter().map(|id| (id.0, openraft::EmptyNode::default())).collect();
            self.check_running()?;
            match self.0.raft.initialize(members).await {
                Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => Ok(()),
                Err(RaftError::APIError(error)) => Err(self.refused(error.to_string())),
                Err(RaftError::Fatal(fatal)) => Err(self.stopped(self.0.reason(&fatal))),
            }
        })
    }

    /// Returns when the state here holds everything that was acknowledged anywhere before the call (ReadIndex: the
    /// leader asks a majority whether it still leads). Leaders only.
    pub fn read_barrier(&self) -> BoxFuture<'_, Result<LogIndex, ProposeError>> {
        Box::pin(async move {
            self.check_running()?;
            // Planted: a replica that believes that it leads reads its local state.
            if planted!("stale-read") {
                return Ok(self.applied().unwrap_or_default().index);
            }
            self.can_begin()?;
            self.0.wake_and_be_heard().await;
            match tokio::time::timeout(self.0.propose, self.0.raft.ensure_linearizable(ReadPolicy::ReadIndex)).await {
                Ok(Ok(read)) => Ok(LogIndex(read.index())),
                Ok(Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(forward)))) => {
                    Err(self.forward(&forward))
                }
                Ok(Err(RaftError::APIError(error @ LinearizableReadError::QuorumNotEnough(_)))) => {
                    Err(self.refused(error.to_string()))
                }
                Ok(Err(RaftError::Fatal(fatal))) => Err(self.stopped(self.0.reason(&fatal))),
                Err(_) => Err(self.refused(format!("no majority responded within {:?}", self.0.propose))),
            }
        })
    }

    /// A new leader answers no reads until it has committed an entry of its own term. With a full disk it cannot, so
    /// the caller gets an error at once.
    fn can_begin(&self) -> Result<(), ProposeError> {
        let status = self.0.status();
        let has_begun = self.applied().is_some_and(|applied| applied.term == status.term);
        match self.0.store.room() {
            Err(full @ (LogError::Full { .. } | LogError::Refused(_)))
                if !has_begun && matches!(status.role, Role::Leader(_)) =>
            {
                Err(self.refused(full.to_string()))
            }
            _ => Ok(()),
        }
    }

    /// Hands leadership to another voter, if that one answers heartbeats and has caught up; returns when it leads. A
    /// transfer to any other would leave the group without a leader for an election, and is refused.
    pub fn transfer_leadership(&self, to: ReplicaId) -> BoxFuture<'_, Result<(), ProposeError>> {
        Box::pin(async move {
            self.check_running()?;
            self.0.wake_and_be_heard().await;
            let status = self.status();
            if !matches!(status.role, Role::Leader(_)) {
                return Err(ProposeError::NotLeader { group: self.id(), leader: status.leader });
            }
            if !status.voters.contains(&to) {
                return Err(self.refused(format!("replica {to} is not a voter")));
            }
            if status.leader == Some(to) {
                return Ok(());
            }
            if self.0.standby.fit(to).waits() {
                return Err(self.refused(format!("replica {to} runs a build that is incompatible with the state")));
            }
            let matched = status.matched.iter().find(|(id, _)| *id == to).and_then(|(_, matched)| *matched);
            let last = status.last.map_or(0, |last| last.0);
            if matched.is_none_or(|matched| matched.0 + CAUGHT_UP < last) {
                let matched = matched.unwrap_or_default();
                return Err(self.refused(format!("replica {to} is at entry {matched} of {last}")));
            }
            let quiet = Duration::from_millis(self.0.timings.heartbeat_ms * 3);
            let metrics = self.0.raft.metrics();
            let heard = metrics.borrow_watched().heartbeat.as_ref().and_then(|h| h.get(&to.0).copied().flatten());
            if heard.is_none_or(|at| at.into_inner().elapsed() > quiet) {
                return Err(self.refused(format!("replica {to} has not responded for {quiet:?}")));
            }
            self.0.raft.trigger().transfer_leader(to.0).await.map_err(|e| self.stopped(self.0.reason(&e)))?;
            let arrived = |m: &RaftMetrics<TypeConfig>| m.current_leader == Some(to.0);
            match self.0.raft.wait(Some(self.0.propose)).metrics(arrived, "the new leader").await {
                Ok(_) => Ok(()),
                Err(error) => Err(self.unknown(error.to_string())),
            }
        })
    }

    /// Asks for an election, after a pre-vote: it disturbs no leader that a majority follows. For tests.
    pub fn trigger_election(&self) -> BoxFuture<'_, Result<(), ProposeError>> {
        Box::pin(async move { self.0.raft.trigger().elect(true).await.map_err(|e| self.stopped(self.0.reason(&e))) })
    }

    /// Stops this replica and closes the group on this node. Log and state stay as they are.
    pub fn shutdown(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            if let Some(node) = self.0.node.upgrade() {
                node.forget(self.id());
            }
            self.0.stop().await;
        })
    }

    /// Like [`Group::shutdown`], and then waits until nothing writes the replica's state any more, so that it can be
    /// deleted.
    pub fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.shutdown().await;
            self.0.state.seal().await;
        })
    }

    pub(crate) fn check_running(&self) -> Result<(), ProposeError> {
        if let Some(reason) = self.0.fault() {
            return Err(self.stopped(reason));
        }
        let watched = self.0.status.borrow();
        if watched.role == Role::Stopped {
            let reason = watched.fault.clone().unwrap_or_else(|| "closed on this node".into());
            return Err(self.stopped(reason));
        }
        Ok(())
    }

    pub(crate) fn write_error(&self, error: RaftError<TypeConfig, ClientWriteError<TypeConfig>>) -> ProposeError {
        match error {
            // Refused before anything was appended.
            RaftError::APIError(ClientWriteError::ForwardToLeader(forward)) => self.forward(&forward),
            // Appended here, then given up for another leader's log; may live on elsewhere.
            RaftError::APIError(error @ ClientWriteError::LogEntryDiscarded(_)) => self.unknown(error.to_string()),
            RaftError::APIError(error @ ClientWriteError::ChangeMembershipError(_))
            | RaftError::APIError(error @ ClientWriteError::PreconditionFailed(_)) => self.refused(error.to_string()),
            // Stopped while it was on its way.
            RaftError::Fatal(fatal) => self.unknown(self.0.reason(&fatal)),
        }
    }

    fn forward(&self, forward: &ForwardToLeader<TypeConfig>) -> ProposeError {
        match forward.reason {
            ForwardReason::NotLeader | ForwardReason::LeadershipTransfer => {
                ProposeError::NotLeader { group: self.id(), leader: forward.leader_id.map(ReplicaId) }
            }
            ForwardReason::LeaseExpired => self.refused("no recent contact with a majority; try again".into()),
        }
    }

    pub(crate) fn refused(&self, reason: String) -> ProposeError {
        ProposeError::Refused { group: self.id(), reason }
    }

    pub(crate) fn unknown(&self, reason: String) -> ProposeError {
        ProposeError::Unknown { group: self.id(), reason }
    }

    pub(super) fn stopped(&self, reason: String) -> ProposeError {
        ProposeError::Fault { group: self.id(), reason }
    }
}
