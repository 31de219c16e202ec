//! Groups at rest: an idle group has no ticks, heartbeats or election timers until it gets a request.
//!
//! ```text
//!            all is applied everywhere: Rest, and every voter that can be reached agrees
//!   awake ─────────────────────────────────────────────────────────────────────────────▶ at rest
//!     ▲                                                                                     │
//!     └──── a proposal, an entry, a vote, a peer that went or came back, a member that says so ──┘
//! ```
//!
//! While any group is at rest, its node exchanges pulses with the nodes of the group's other members: one for each
//! pair of nodes, however many groups they stand for. When a peer's pulse stops, or begins again, all groups
//! wake that have it as a member, and raft sees to the rest. Nothing here is needed for safety: a group that wakes for
//! nothing, or on one node alone, has an election at worst.
//!
//! A follower that wakes does not vote at once. Its leader may only have been quiet, and is heard before the follower's
//! timer runs down.

use std::sync::atomic::Ordering;
use std::sync::{Arc, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use marchland_proto::cluster::RaftRest;
use marchland_proto::cluster::raft_envelope::Body;
use marchland_types::{GroupKind, ReplicaId, planted, point};
use tokio::time::Instant;

use openraft::async_runtime::WatchReceiver;
use openraft::raft::VoteResponse;
use openraft::{Instant as _, RaftMetrics, ServerState};

use crate::api::Role;
use crate::group::{Group, GroupInner};
use crate::node::NodeInner;
use crate::pulses::{Change, LOST_AFTER_BEATS};
use crate::turns::{Act, TURNS};
use crate::types::{LogId, TypeConfig, Vote};
use crate::wire;

/// At every so many pulses all groups are looked at, though nobody went or came back and none wakes.
const FULL_LOOK_BEATS: u64 = 10;
/// Followers of many groups that lost their leader at once begin their elections so far apart.
const APART: Duration = Duration::from_millis(2);

/// One group after the other of those that a node opens begins to elect: so far apart.
pub(crate) const TURN: Duration = Duration::from_millis(8);
/// Turns that are not waited for: a node with few groups has all of them at once.
pub(crate) const AT_ONCE: Duration = Duration::from_millis(200);

/// One group's rest, on one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Rest {
    /// It ticks.
    #[default]
    Awake,
    /// It does not; this replica led it then.
    Idle(ReplicaId),
    /// It will, unless its leader is heard before: then, too, but without an election.
    Wakes(Instant),
}

/// Sends pulses, and starts and stops the timers of groups. Runs until the node is dropped.
pub(crate) async fn run(node: Weak<NodeInner>) {
    for number in 0..u64::MAX {
        let Some(due) = node.upgrade().map(|node| node.beat.after(node.pulses().every)) else { return };
        tokio::time::sleep_until(due).await;
        let (Some(node), now) = (node.upgrade(), Instant::now()) else { return };
        node.pulses().woke(due, now);
        node.send_pulses(now);
        wake_groups(&node, now, number.is_multiple_of(FULL_LOOK_BEATS));
        node.review_timers(now);
    }
}

fn wake_groups(node: &Arc<NodeInner>, now: Instant, full: bool) {
    let pulses = node.pulses();
    let changes = pulses.changes(now);
    // There may be thousands of groups: nothing is looked up while nothing happens.
    let any_wakes = pulses.any_wakes(now);
    if !full && changes.is_empty() && !any_wakes {
        return;
    }
    let (mut number, mut rests) = (0, false);
    let mut groups = node.groups().to_vec();
    if groups.len() > TURNS {
        // Not all can wake at once: those that have lost their leader come first.
        groups.sort_by_cached_key(
            |group| !matches!(group.0.rest(), Rest::Idle(leader) if changes.contains(&Change(leader))),
        );
    }
    for Group(group) in &groups {
        if group.fault().is_some() {
            group.tell_that_it_ended();
            continue;
        }
        match group.rest() {
            Rest::Awake => {
                node.awake.add(group.id());
                if full {
                    group.call_leader(node);
                }
            }
            Rest::Wakes(at) if now >= at => node.in_turn(group, Act::Tick),
            Rest::Wakes(_) => rests = true,
            Rest::Idle(_) => {
                rests = true;
                // Planted: a quiescent group does not check whether its leader is gone.
                if !planted!("rest-outlives-leader")
                    && !changes.is_empty()
                    && group.others(node).into_iter().any(|member| changes.contains(&Change(member)))
                {
                    node.in_turn(group, Act::Wake(APART * number));
                    number += 1;
                }
            }
        }
    }
    match rests {
        true => pulses.stay_wanted(now),
        false => pulses.forget(now),
    }
}

impl GroupInner {
    /// Lets the library tick, unless it is muted or its core waits for the disk, in which case ticks would pile up.
    fn tick(&self) {
        let is_muted = self.is_muted.load(Ordering::Relaxed);
        self.run_timers(!is_muted && *self.store.held_up().borrow() == 0);
        if let Some(node) = self.node.upgrade() {
            node.awake.add(self.id());
        }
    }

    /// The voters and learners on other nodes.
    fn others(&self, node: &NodeInner) -> Vec<ReplicaId> {
        let status = self.status();
        status.voters.into_iter().chain(status.learners).filter(|member| *member != node.me()).collect()
    }

    /// Wakes the voters of a learner that hears no leader. It may have restarted between two pulses, and unlike a voter
    /// it asks for no votes.
    fn call_leader(&self, node: &Arc<NodeInner>) {
        if self.majority_ago().is_none_or(|ago| ago > node.pulses().every * LOST_AFTER_BEATS) {
            let status = self.status();
            if status.learners.contains(&node.me()) {
                self.tell(node, status.voters);
            }
        }
    }

    /// Applies a change in the conditions of [`Self::tick`].
    pub(crate) fn tick_if_awake(&self) {
        let state = self.rest_mut();
        if *state == Rest::Awake {
            self.tick();
        }
    }

    fn rest_mut(&self) -> MutexGuard<'_, Rest> {
        self.rest.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn rest(&self) -> Rest {
        *self.rest_mut()
    }

    /// The group was just opened, perhaps with a thousand others, so its election timer waits for its turn. It accepts
    /// entries and other candidates' requests before that.
    pub(crate) fn take_turn(self: &Arc<Self>, node: &Arc<NodeInner>) {
        let Some(turn) = node.next_turn().or_else(|| (!node.try_turn(self, Act::Tick)).then(Instant::now)) else {
            return;
        };
        self.run_timers(false);
        *self.rest_mut() = Rest::Wakes(turn);
        let group = Arc::downgrade(self);
        tokio::spawn(async move {
            tokio::time::sleep_until(turn).await;
            if let Some(group) = group.upgrade()
                && let Some(node) = group.node.upgrade()
            {
                node.in_turn(&group, Act::Tick);
            }
        });
    }

    /// The vote and the last entry, if all of the log is committed and applied here.
    fn settled(&self) -> Option<(Vote, LogId)> {
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow_watched();
        let last = metrics.last_applied?;
        let settled = metrics.running_state.is_ok()
            && metrics.last_log_index == Some(last.index)
            && metrics.cluster_committed.or(metrics.local_committed) == Some(last)
            && (self.state.waits() || self.state.applied().is_some_and(|applied| applied.index.0 == last.index));
        settled.then(|| (metrics.vote, last))
    }

    /// For the leader: asks every live member, and rests if all agree and its voters are a majority.
    pub(crate) async fn try_rest(&self, node: &Arc<NodeInner>) -> bool {
        let me = node.me();
        let status = self.status();
        let now = Instant::now();
        let others = self.others(node);
        // Asking for a node's pulse subscribes to it, so one that is unknown now is known next time.
        let pulses: Vec<Option<bool>> =
            others.iter().map(|member| node.pulses().want(*member, self.id(), now, false)).collect();
        // A voter that lives and is not asked would hear nothing more, and its first pulse wakes no group.
        if pulses.contains(&None) {
            return false;
        }
        let live: Vec<ReplicaId> =
            others.iter().zip(pulses).filter(|(_, live)| *live == Some(true)).map(|(id, _)| *id).collect();
        let is_majority =
            (live.iter().filter(|member| status.voters.contains(member)).count() + 1) * 2 > status.voters.len();
        let ready = matches!(status.role, Role::Leader(_))
            && is_majority
            // A region's learner is about to become a voter.
            && (status.learners.is_empty() || self.id().kind() != Some(GroupKind::Region))
            && status.halted.is_none();
        let Some((vote, last)) = self.settled() else { return false };
        if !ready || !self.is_unused() {
            return false;
        }
        if matches!(self.rest(), Rest::Idle(_)) {
            return true;
        }
        point!("raft.before_rest");
        let rest = RaftRest { wake: false, vote: Some(wire::vote_out(&vote)), last: Some(wire::id_out(&last)) };
        let asks = live.iter().map(|voter| ask(node, self, *voter, rest));
        let agreed = futures::future::join_all(asks).await.into_iter().all(|agreed| agreed);
        {
            let mut state = self.rest_mut();
            // A proposal takes its place before it looks here.
            if agreed && self.is_unused() && self.settled() == Some((vote, last)) {
                *state = Rest::Idle(me);
                self.run_timers(false);
                point!("raft.rests");
                return true;
            }
        }
        self.tell(node, others);
        false
    }

    /// For a follower: whether it rests with its leader.
    pub(crate) fn rests_with(&self, leader: ReplicaId, vote: &Vote, last: &LogId) -> bool {
        let Some(node) = self.node.upgrade() else { return false };
        let status = self.status();
        let follows =
            matches!(status.role, Role::Follower { .. } | Role::Learner { .. }) && status.leader == Some(leader);
        if !follows || status.halted.is_some() {
            return false;
        }
        let mut state = self.rest_mut();
        if self.settled().as_ref() != Some(&(*vote, *last)) {
            return false;
        }
        node.pulses().want(leader, self.id(), Instant::now(), true);
        *state = Rest::Idle(leader);
        self.run_timers(false);
        point!("raft.rests");
        true
    }

    /// Nothing is proposed at the moment.
    fn is_unused(&self) -> bool {
        self.proposals.available_permits() == self.limits.proposals_in_flight
    }

    /// Whether a message stands under another vote than the one that this replica holds.
    pub(crate) fn is_other_vote(&self, vote: &Vote) -> bool {
        self.vote() != *vote
    }

    pub(crate) fn vote(&self) -> Vote {
        self.raft().metrics().borrow_watched().vote
    }

    /// Ends the rest. A leader sends heartbeats at once, and tells the others; a follower waits `later`, and as long as
    /// a leader may take to be heard, before its election timer starts.
    pub(crate) fn wake(self: &Arc<Self>, later: Duration) {
        let Some(node) = self.node.upgrade() else { return };
        let mut state = self.rest_mut();
        let Rest::Idle(leader) = *state else { return };
        point!("raft.wakes");
        // It had a majority until now.
        self.sign.seen();
        self.is_muted.store(false, Ordering::Relaxed);
        if leader != node.me() {
            let at = Instant::now() + node.patience(self.id()) + later;
            *state = Rest::Wakes(at);
            node.pulses().wakes_at(at);
            // It may be as quiet as this replica was.
            self.tell(&node, vec![leader]);
            return;
        }
        *state = Rest::Awake;
        self.probe.begin(Instant::now());
        self.tick();
        self.tell(&node, self.others(&node));
        let group = self.clone();
        tokio::spawn(async move {
            if let Err(error) = group.raft().trigger().heartbeat().await {
                tracing::debug!(group = %group.id(), %error, "no heartbeat on waking");
            }
        });
    }

    /// A follower's patience is over, or it leads already.
    pub(crate) fn ticks_again(&self) {
        let mut state = self.rest_mut();
        if let Rest::Wakes(_) = *state {
            *state = Rest::Awake;
            self.tick();
        }
    }

    /// Stops the election timer of a replica that does not lead. Returns whether it did.
    pub(crate) fn stop_electing(&self) -> bool {
        // The role is read under the lock: a replica that wins after that finds the state that `ticks_again` ends.
        let mut state = self.rest_mut();
        let stops = *state == Rest::Awake && self.raft().metrics().borrow_watched().state != ServerState::Leader;
        if stops {
            *state = Rest::Wakes(Instant::now());
            self.run_timers(false);
        }
        stops
    }

    /// Wakes the group, if it rests, and waits until a majority has answered this leader, but not for long.
    pub(crate) async fn wake_and_be_heard(self: &Arc<Self>) {
        if !matches!(self.rest(), Rest::Idle(_)) {
            return;
        }
        let woken = Instant::now();
        self.wake(Duration::ZERO);
        let heard = |metrics: &RaftMetrics<TypeConfig>| {
            metrics.state != ServerState::Leader
                || metrics.last_quorum_acked.is_some_and(|at| at.into_inner().elapsed() <= woken.elapsed())
        };
        let patience = Duration::from_millis(self.timings.heartbeat_ms * u64::from(LOST_AFTER_BEATS));
        // Raft tells the proposer why it is refused.
        drop(self.raft().wait(Some(patience)).metrics(heard, "a majority after the rest").await);
    }

    /// Tells members that the group wakes. It is no matter if they do not hear it: they wake when this node is gone.
    fn tell(&self, node: &Arc<NodeInner>, members: Vec<ReplicaId>) {
        let (node, id) = (node.clone(), self.id());
        tokio::spawn(async move {
            let wake = RaftRest { wake: true, vote: None, last: None };
            let deadline = Duration::from_millis(node.timings().heartbeat_ms);
            let asks = members.iter().map(|member| node.links().ask(*member, id, Body::Rest(wake), deadline));
            futures::future::join_all(asks).await;
        });
    }

    /// This replica stops, and its node does not: nobody would notice by its pulse.
    pub(crate) fn tell_that_it_ended(&self) {
        let Some(node) = self.node.upgrade() else { return };
        let rest = std::mem::take(&mut *self.rest_mut());
        if matches!(rest, Rest::Idle(_)) && !*node.closing().borrow() {
            self.tell(&node, self.others(&node));
        }
    }

    /// The answer to a pre-vote while the group rests: no, if its leader's node answers pulses; the leader then wakes
    /// and is heard. A pre-vote of the leader itself says that it has begun again.
    pub(crate) fn declines(&self, rest: Rest, candidate: ReplicaId) -> Option<VoteResponse<TypeConfig>> {
        let Rest::Idle(leader) = rest else { return None };
        let node = self.node.upgrade()?;
        if leader == candidate || !(leader == node.me() || node.pulses().is_live(leader)) {
            return None;
        }
        let metrics = self.raft().metrics();
        let metrics = metrics.borrow_watched();
        Some(VoteResponse::new(metrics.vote, metrics.last_applied, false))
    }
}

/// Asks a voter to let a group rest.
async fn ask(node: &NodeInner, group: &GroupInner, voter: ReplicaId, rest: RaftRest) -> bool {
    let deadline = Duration::from_millis(node.timings().heartbeat_ms);
    let answer = node.links().ask(voter, group.id(), Body::Rest(rest), deadline).await;
    matches!(answer, Ok(Body::RestAnswer(answer)) if answer.agreed)
}
