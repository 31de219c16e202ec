//! Asks a group's leader, from another process. Edges and nodes both do it this way.
//!
//! A call goes to the member that is thought to lead. A member that does not lead names the one that does, and a member
//! that does not answer is passed over. A call may arrive several times, so it must be harmless to repeat.

use std::collections::BTreeSet;
use std::future::Future;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_types::{NodeId, ReplicaId};
use tokio::time::{Instant, sleep_until, timeout_at};
use tonic::transport::Channel;
use tonic::{Response, Status};

use crate::cluster::{AccountReply, LocateReply, RecordWorldReply, RegisterReply, SignInReply};
use crate::codes::Code;

/// Before a member is asked that another one has named as the leader.
const HINT_PAUSE: Duration = Duration::from_millis(5);
/// A member that names a silent leader for longer than two elections is cut off itself. Following it would keep the
/// caller between these two for ever.
const HINTS_TRUSTED_FOR: Duration = Duration::from_secs(2);

/// What every answer of a group's member says.
pub trait LeaderReply {
    /// A [`Code`].
    fn code(&self) -> u32;
    /// The replica that leads, as far as the member knows; else 0.
    fn leader(&self) -> u64;
    /// Why it does not do what was asked; may be empty.
    fn reason(&self) -> &str;
    /// How long the caller should wait before it asks again.
    fn retry_after_ms(&self) -> u32;
}

macro_rules! reply {
    ($type:ty, $this:pat => $reason:expr, $retry_after_ms:expr) => {
        impl LeaderReply for $type {
            fn code(&self) -> u32 {
                self.code
            }
            fn leader(&self) -> u64 {
                self.leader
            }
            fn reason(&self) -> &str {
                let $this = self;
                $reason
            }
            fn retry_after_ms(&self) -> u32 {
                let $this = self;
                $retry_after_ms
            }
        }
    };
}

reply!(SignInReply, this => &this.reason, this.retry_after_ms);
reply!(AccountReply, _this => &_this.reason, 0);
reply!(RegisterReply, _this => &_this.reason, 0);
reply!(RecordWorldReply, _this => &_this.reason, 0);
reply!(LocateReply, _ => "", 0);

/// The nodes that have a replica of a group, as a caller knows them.
pub trait GroupMembers {
    /// All of them, always in the same order.
    fn nodes(&self) -> Vec<NodeId>;
    /// The channel to one of them.
    fn channel_to(&self, node: NodeId) -> Channel;
    /// False for a node that is known to be away. It is asked only when all others are away, too.
    fn may_answer(&self, _node: NodeId) -> bool {
        true
    }
}

/// How fast a caller asks.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    /// How long one member may take to answer.
    pub attempt: Duration,
    /// Before the next member is asked. It doubles each time.
    pub pause: Duration,
    /// The longest pause, unless the leader asks for a longer one.
    pub pause_max: Duration,
}

/// Nobody answered for the group. What was asked may have happened, and may still happen.
#[derive(Debug, Default)]
pub struct NoAnswer {
    /// What the last attempt met, for operators.
    pub last: String,
    /// Why the leader last said that it is unavailable; empty if it never did.
    pub unavailable: String,
}

/// Finds a group's leader, and remembers it for all callers.
#[derive(Debug)]
pub struct LeaderFinder {
    /// Who is asked first: who answered last, or was named as the leader.
    next: Mutex<Option<NodeId>>,
    backoff: Backoff,
}

impl LeaderFinder {
    /// Begins with `first`, so that many callers spread, or else with the first member.
    #[must_use]
    pub fn new(first: Option<NodeId>, backoff: Backoff) -> Self {
        Self { next: Mutex::new(first), backoff }
    }

    /// Asks one member after the other until one answers for the group: a refusal is an answer, too. Gives up after
    /// `within`, or when the answer is not `wanted` any more.
    pub async fn ask<R: LeaderReply, F: Future<Output = Result<Response<R>, Status>>>(
        &self,
        members: &impl GroupMembers,
        within: Duration,
        wanted: impl Fn() -> bool,
        call: impl Fn(Channel) -> F,
    ) -> Result<R, NoAnswer> {
        let (deadline, nodes) = (Instant::now() + within, members.nodes());
        let mut none = NoAnswer { last: "no member was asked".into(), ..NoAnswer::default() };
        let first = self.next().filter(|node| nodes.contains(node)).or(nodes.first().copied());
        let Some(first) = first else { return Err(none) };
        let mut node =
            if members.may_answer(first) { first } else { after(first, &nodes, |node| members.may_answer(*node)) };
        *self.next() = Some(node);
        let (mut pause, mut hints) = (self.backoff.pause, 0);
        let (trusts_until, mut silent) = (Instant::now() + HINTS_TRUSTED_FOR, BTreeSet::new());
        while wanted() && Instant::now() < deadline {
            // The leader may be a node that the caller has only just heard of.
            let nodes = members.nodes();
            let is_there = |node: &NodeId| nodes.contains(node) && members.may_answer(*node);
            let (mut named, mut retry_after) = (None, Duration::ZERO);
            let end = deadline.min(Instant::now() + self.backoff.attempt);
            let answer = timeout_at(end, call(members.channel_to(node))).await;
            if !matches!(answer, Ok(Ok(_))) {
                silent.insert(node);
            }
            none.last = match answer {
                Ok(Ok(reply)) => {
                    let reply = reply.into_inner();
                    let Some(code @ (Code::NotLeader | Code::Unavailable)) = Code::from_u32(reply.code()) else {
                        *self.next() = Some(node);
                        return Ok(reply);
                    };
                    if code == Code::Unavailable {
                        reply.reason().clone_into(&mut none.unavailable);
                        retry_after = Duration::from_millis(reply.retry_after_ms().into());
                    }
                    let leader = ReplicaId(reply.leader()).node();
                    let is_outdated = silent.contains(&leader) && Instant::now() >= trusts_until;
                    named = Some(leader).filter(|leader| *leader != node && is_there(leader) && !is_outdated);
                    format!("{code:?}: {}", reply.reason())
                }
                Ok(Err(status)) => format!("node {node}: {status}"),
                Err(_) => format!("node {node}: timed out"),
            };
            tracing::debug!(%node, why = none.last, "retrying a request to a group");
            node = self.turn(node, named.unwrap_or_else(|| after(node, &nodes, is_there)));
            // Hints are followed at once, but not in circles: two members may each take the other for the leader.
            hints = if named.is_some() { (hints + 1) % nodes.len() } else { 0 };
            let mut wait = HINT_PAUSE;
            if hints == 0 {
                (wait, pause) = (pause.max(retry_after), (pause * 2).min(self.backoff.pause_max));
            }
            sleep_until(deadline.min(Instant::now() + wait)).await;
        }
        Err(none)
    }

    /// Later callers begin with another member, unless another caller has moved on already.
    fn turn(&self, from: NodeId, to: NodeId) -> NodeId {
        let mut next = self.next();
        if *next == Some(from) {
            *next = Some(to);
        }
        to
    }

    fn next(&self) -> MutexGuard<'_, Option<NodeId>> {
        self.next.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The next node that is there, which may be this one again. If none is there, simply the next.
fn after(node: NodeId, nodes: &[NodeId], is_there: impl Fn(&NodeId) -> bool) -> NodeId {
    let at = nodes.iter().position(|&other| other == node).unwrap_or(0);
    let others = || (1..=nodes.len()).map(|step| nodes[(at + step) % nodes.len()]);
    others().find(is_there).or_else(|| others().next()).unwrap_or(node)
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;

    use marchland_types::Incarnation;

    use super::*;

    const MS: fn(u64) -> Duration = Duration::from_millis;

    /// Three members, and who was called. A fourth becomes known after 20 calls.
    #[derive(Default)]
    struct Three {
        away: Option<NodeId>,
        called: RefCell<Vec<u32>>,
    }

    impl GroupMembers for Three {
        fn nodes(&self) -> Vec<NodeId> {
            (1..=3).chain((self.called.borrow().len() >= 20).then_some(4)).map(NodeId).collect()
        }

        fn channel_to(&self, node: NodeId) -> Channel {
            self.called.borrow_mut().push(node.0);
            // No call is made over it.
            Channel::from_static("http://127.0.0.1").connect_lazy()
        }

        fn may_answer(&self, node: NodeId) -> bool {
            self.away != Some(node)
        }
    }

    /// Each member names a leader, or is silent with 0. Returns whether one answered in time, and who was called.
    async fn ask_for<const N: usize>(
        ms: u64,
        finder: &LeaderFinder,
        away: Option<NodeId>,
        leaders: [u32; N],
    ) -> (bool, Vec<u32>) {
        let members = Three { away, ..Three::default() };
        let call = |_| {
            let node = *members.called.borrow().last().unwrap();
            async move {
                let (code, leader) = match leaders[node as usize - 1] {
                    0 => std::future::pending().await,
                    leader if leader == node => (Code::Ok, leader),
                    leader => (Code::NotLeader, leader),
                };
                let leader = ReplicaId::new(NodeId(leader), Incarnation::FIRST).0;
                Ok(Response::new(LocateReply { code: code as u32, leader, ..LocateReply::default() }))
            }
        };
        (finder.ask(&members, MS(ms), || true, call).await.is_ok(), members.called.take())
    }

    async fn ask<const N: usize>(finder: &LeaderFinder, away: Option<NodeId>, leaders: [u32; N]) -> (bool, Vec<u32>) {
        ask_for(1_000, finder, away, leaders).await
    }

    fn finder() -> LeaderFinder {
        LeaderFinder::new(None, Backoff { attempt: MS(1_500), pause: MS(50), pause_max: MS(400) })
    }

    #[tokio::test(start_paused = true)]
    async fn a_hint_is_followed_and_remembered_and_who_is_away_is_not_called() {
        let finder = finder();
        assert_eq!(ask(&finder, None, [3, 3, 3]).await, (true, vec![1, 3]));
        assert_eq!(ask(&finder, None, [3, 3, 3]).await, (true, vec![3]));
        assert_eq!(ask(&finder, Some(NodeId(3)), [3, 2, 0]).await, (true, vec![1, 2]));
    }

    #[tokio::test(start_paused = true)]
    async fn a_member_that_took_all_of_one_callers_time_does_not_take_the_next_ones() {
        let finder = finder();
        assert_eq!(ask(&finder, None, [0, 2, 2]).await, (false, vec![1]));
        assert_eq!(ask(&finder, None, [0, 2, 2]).await, (true, vec![2]));
    }

    #[tokio::test(start_paused = true)]
    async fn a_member_that_keeps_naming_a_silent_one_does_not_hide_the_leader() {
        assert_eq!(ask_for(5_000, &finder(), None, [0, 1, 3]).await, (true, vec![1, 2, 1, 2, 3]));
    }

    #[tokio::test(start_paused = true)]
    async fn a_member_that_becomes_known_during_a_call_is_asked() {
        let finder = LeaderFinder::new(None, Backoff { attempt: MS(100), pause: MS(1), pause_max: MS(1) });
        assert!(ask(&finder, None, [4, 4, 4, 4]).await.0);
    }

    #[tokio::test(start_paused = true)]
    async fn members_that_name_each_other_are_asked_less_and_less_often() {
        let (answered, called) = ask(&finder(), None, [2, 1, 1]).await;
        assert_eq!((answered, called.len()), (false, 15), "three calls before each of five pauses");
    }
}
