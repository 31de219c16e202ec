//! The clocks of a world's nodes: each asks the others every two seconds what time it is, and they agree
//! ([`agreement`]).
//!
//! Region time, sign-in tokens and all other time-based decisions use the agreed time, so a node with a wrong clock
//! does no harm. Such a node logs the fact. Its offset is [`NodeClock::offset_ms`], available through
//! [`NodeAdmin::clock_offset_ms`](super::NodeAdmin::clock_offset_ms). This module also reports nodes that do not
//! answer, and carries their greetings, because no other polls all nodes continuously.

mod agreement;
pub(crate) mod uptime;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_admin::health::facts::PeerFacts;
use marchland_proto::cluster::clocks_client::ClocksClient;
use marchland_proto::cluster::clocks_server::{Clocks, ClocksServer};
use marchland_proto::cluster::{ClockReply, ClockRequest};
use marchland_proto::net::{ClusterClient, Transport, peer_of};
use marchland_router::Peers;
use marchland_types::NodeId;
use marchland_types::seam::Clock;
use tokio::time::{sleep, timeout};
use tonic::{Request, Response, Status};

use self::agreement::{Agreement, Heard};
use self::uptime::WorldUptime;
use crate::members::Members;
use crate::metrics::history::History;
use crate::metrics::node_events::NodeEvents;
use crate::overload::Overload;

/// How often the others are asked.
const EVERY: Duration = Duration::from_secs(2);
/// How often as long as no majority has answered.
const AT_FIRST: Duration = Duration::from_millis(200);
/// How long an answer may take.
const WITHIN: Duration = Duration::from_secs(1);
/// A clock that is off by so much is worth a person's while, in milliseconds.
const FAR_MS: u64 = 2_000;
/// How often the log repeats it.
const REMIND: Duration = Duration::from_secs(600);

/// A node's clock, put right by those of the other nodes. Cheap to clone.
#[derive(Clone)]
pub struct NodeClock<C> {
    own: C,
    agreement: Arc<Mutex<Agreement>>,
    /// When each of the others last answered; at first, when they began to be asked.
    answered_at: Arc<Mutex<BTreeMap<NodeId, Duration>>>,
    /// These four travel with the clocks' replies.
    pub(crate) uptime: WorldUptime,
    pub(crate) history: History,
    pub(crate) events: NodeEvents,
    pub(crate) overload: Overload,
}

impl<C: Clock> NodeClock<C> {
    /// The clock of a node of a world of `members`.
    pub(super) fn new(own: C, members: &Members) -> Self {
        let clock = Self {
            own,
            agreement: Arc::new(Mutex::new(Agreement::new(0, false))),
            answered_at: Arc::default(),
            uptime: WorldUptime::default(),
            history: History::default(),
            events: NodeEvents::default(),
            overload: Overload::default(),
        };
        clock.count(members);
        clock
    }

    /// Goes by the nodes that the world has now. Returns those other than this one.
    fn count(&self, members: &Members) -> BTreeSet<NodeId> {
        // Whoever leads must know a node that waits to be added.
        let mut others = if members.is_outside() { members.anybody() } else { members.inside() };
        self.agreement().count(others.len(), others.remove(&members.own()));
        self.overload.set_peer_count(others.len());
        let mut answered_at = self.answered_at();
        *answered_at =
            others.iter().map(|node| (*node, answered_at.get(node).copied().unwrap_or(self.own.monotonic()))).collect();
        others
    }

    fn agreement(&self) -> MutexGuard<'_, Agreement> {
        self.agreement.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// By how many milliseconds this node's own clock is ahead of those of the others; negative when it is behind,
    /// `None` until a majority of them was heard.
    #[must_use]
    pub fn offset_ms(&self) -> Option<i64> {
        self.agreement().offset_ms()
    }

    fn answered_at(&self) -> MutexGuard<'_, BTreeMap<NodeId, Duration>> {
        self.answered_at.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Which of the others answer.
    pub(super) fn peers(&self) -> Vec<PeerFacts> {
        let now = self.own.monotonic();
        let peer = |(node, at): (&NodeId, &Duration)| PeerFacts { node: *node, answered_ago: now.saturating_sub(*at) };
        self.answered_at().iter().map(peer).collect()
    }

    /// Tells other nodes what this one's own clock says.
    pub(super) fn server(&self, members: Members) -> ClocksServer<OwnClock<C>> {
        ClocksServer::new(OwnClock(self.clone(), members))
    }

    /// Ends a round of questions that began at `began`.
    fn settle(&self, began: Duration) {
        let now = self.own.monotonic();
        self.agreement().settle(now, self.own.wall_ms());
        let has_majority = self.agreement().has_majority_since(began);
        self.uptime.end_round(now, if has_majority { self.agreed_ms() } else { None });
    }

    /// Asks one node, and notes what it says. Returns whether it has answered.
    async fn ask<T: Transport>(&self, peers: &Peers<T>, members: &Members, node: NodeId, address: &str) -> bool {
        let mut client = ClocksClient::over(peers.channel(node, address));
        let asked_at = self.own.monotonic();
        let answer = timeout(WITHIN, client.tell(ClockRequest { greeting: members.greet(node) })).await;
        let now = self.own.monotonic();
        match answer {
            Ok(Ok(reply)) => {
                let took = now.saturating_sub(asked_at);
                let at = asked_at + took / 2;
                let ahead_ms = (reply.get_ref().wall_ms as i64).saturating_sub(at.as_millis() as i64);
                let heard = Heard { at, ahead_ms, uncertainty_ms: took.as_millis() as u64 / 2 };
                self.agreement().answered(node, now, heard);
                let ClockReply { load, replicas, started, greeting, overload, uptime, .. } = reply.into_inner();
                self.uptime.hear(uptime);
                self.history.hear(node, load, replicas);
                self.overload.hear(now, node, overload);
                started.into_iter().for_each(|start| self.events.hear(start));
                members.answered(node, address, greeting.unwrap_or_default());
            }
            // Whoever does not answer is forgotten after a while.
            Ok(Err(_)) | Err(_) => return false,
        }
        self.answered_at().insert(node, now);
        true
    }

    /// Compares this node's clock with those of the others. Runs until it is dropped.
    pub(super) async fn compare<T: Transport>(self, peers: Peers<T>, members: Members) {
        let (mut warning, mut news) = (Warning::default(), members.news());
        let reach = async |(node, address): (NodeId, String)| {
            if !self.ask(&peers, &members, node, &address).await
                && let Some(address) = members.other_address(node)
            {
                self.ask(&peers, &members, node, &address).await;
            }
        };
        loop {
            let nodes = &self.count(&members) | &members.remembered();
            let began = self.own.monotonic();
            futures::future::join_all(members.addresses(nodes).into_iter().map(&reach)).await;
            self.settle(began);
            sleep(AT_FIRST).await;
            if let Some(offset_ms) = self.offset_ms() {
                warning.look(offset_ms, self.own.monotonic());
                // News are passed on at once.
                let _ = timeout(EVERY - AT_FIRST, news.changed()).await;
            }
        }
    }
}

impl<C: Clock> Clock for NodeClock<C> {
    fn monotonic(&self) -> Duration {
        self.own.monotonic()
    }

    /// What the nodes agree on; as long as that is not known, this node's own clock.
    fn wall_ms(&self) -> u64 {
        self.agreed_ms().unwrap_or_else(|| self.own.wall_ms())
    }

    fn agreed_ms(&self) -> Option<u64> {
        let ahead_ms = self.agreement().ahead_ms()?;
        Some((self.own.monotonic().as_millis() as u64).saturating_add_signed(ahead_ms))
    }

    fn downtime_ms(&self) -> Option<u64> {
        self.uptime.downtime_ms(self.own.monotonic())
    }
}

/// Answers other nodes.
pub(super) struct OwnClock<C>(NodeClock<C>, Members);

#[tonic::async_trait]
impl<C: Clock> Clocks for OwnClock<C> {
    async fn tell(&self, request: Request<ClockRequest>) -> Result<Response<ClockReply>, Status> {
        let peer = peer_of(&request)?.clone();
        let (load, replicas) = self.0.history.own();
        Ok(Response::new(ClockReply {
            wall_ms: self.0.own.wall_ms(),
            load,
            replicas,
            overload: self.0.overload.own(),
            uptime: self.0.uptime.last(),
            started: self.0.events.start_of(self.1.own()),
            greeting: self.1.called(&peer, request.into_inner().greeting),
        }))
    }
}

/// Says in the log that a clock is wrong: when it becomes so, when that changes much, and every ten minutes.
#[derive(Default)]
struct Warning {
    said: Option<(i64, Duration)>,
}

impl Warning {
    fn look(&mut self, offset_ms: i64, now: Duration) {
        let is_far = offset_ms.unsigned_abs() >= FAR_MS;
        let is_news = self.said.is_none_or(|(said_ms, at)| offset_ms.abs_diff(said_ms) >= FAR_MS || now >= at + REMIND);
        match is_far {
            true if is_news => {
                self.said = Some((offset_ms, now));
                tracing::warn!(
                    offset_ms,
                    "this node's clock is {:.1} s {} the other nodes' clocks; the world uses their time. Correct the \
                     clock and keep it synchronised with a time server",
                    offset_ms.unsigned_abs() as f64 / 1000.0,
                    if offset_ms > 0 { "ahead of" } else { "behind" }
                );
            }
            false if self.said.take().is_some() => {
                tracing::info!(offset_ms, "this node's clock is back in sync with the other nodes")
            }
            _ => {}
        }
    }
}
