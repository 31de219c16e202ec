//! Replaces a leader whose process has exited, without waiting for the election timeout.
//!
//! ```text
//! its stream ends ─▶ its port refuses us ─▶ it refuses a majority of the voters ─▶ lease dropped, pre-vote
//! ```
//!
//! A flapping link also ends streams, and a firewall can refuse connections. So a follower changes nothing until a
//! majority is refused at the same time. It must not even drop the leader's lease earlier, because the library would
//! not renew it in that term. A machine that has lost power refuses nothing, and is left to the timeout.
//!
//! Safety does not depend on any of this: the election is an ordinary one, and no read relies on a lease.

use std::collections::BTreeSet;
use std::error::Error;
use std::io;
use std::sync::PoisonError;
use std::time::Duration;

use futures::future::join_all;
use marchland_proto::cluster::RaftPulse;
use marchland_proto::cluster::raft_envelope::Body;
use marchland_proto::cluster::raft_transport_client::RaftTransportClient;
use marchland_proto::net::ClusterClient;
use marchland_types::{GroupId, ReplicaId};
use openraft::async_runtime::WatchReceiver;
use openraft::error::Fatal;
use openraft::raft::TransferLeaderRequest;
use tokio::time::{sleep, timeout};

use crate::group::{Group, GroupInner};
use crate::node::NodeInner;
use crate::options::RANKS;
use crate::rest::Rest;
use crate::types::{TypeConfig, Vote};

/// An exiting process may close its listening socket after its connections.
const CONNECT_EVERY: Duration = Duration::from_millis(10);
/// The first pre-vote fails if it arrives before the other voters have dropped the lease.
const PRE_VOTES: usize = 2;

fn vote_of(group: &GroupInner) -> Vote {
    group.raft().metrics().borrow_watched().vote
}

impl NodeInner {
    /// Called when a stream from `peer` has ended.
    pub(crate) async fn check_exit(&self, peer: ReplicaId) {
        let suspects = || self.suspects.lock().unwrap_or_else(PoisonError::into_inner);
        if suspects().insert(peer) {
            // By then the election timers have taken over.
            let _ = timeout(Duration::from_millis(2 * self.timings().election_ms), self.replace_if_exited(peer)).await;
            suspects().remove(&peer);
        }
    }

    /// Whether a peer's port refuses a connection within one heartbeat.
    pub(crate) async fn is_refused_by(&self, peer: ReplicaId) -> bool {
        // A raft link would report its last failure instead of connecting now.
        let Ok(channel) = self.links().snapshot_channel(peer) else { return false };
        let is_refusal = |status: tonic::Status| {
            let causes = std::iter::successors(status.source(), |&error| error.source());
            causes
                .filter_map(|it| it.downcast_ref())
                .any(|it: &io::Error| it.kind() == io::ErrorKind::ConnectionRefused)
        };
        let refused = async {
            let mut client = RaftTransportClient::over(channel);
            while !client.control(futures::stream::empty()).await.is_err_and(is_refusal) {
                sleep(CONNECT_EVERY).await;
            }
        };
        timeout(Duration::from_millis(self.timings().heartbeat_ms), refused).await.is_ok()
    }

    async fn replace_if_exited(&self, peer: ReplicaId) {
        let groups = self.groups();
        // Quiescent groups have no players, and may be thousands. Their pulses wake them in turns.
        let led: Vec<_> = (groups.iter().map(|Group(group)| (&**group, vote_of(group))))
            .filter(|(group, vote)| vote.committed && vote.leader_id.voted_for == peer.0 && group.rest() == Rest::Awake)
            .map(|(group, vote)| (group, vote, group.status().voters))
            .collect();
        if led.is_empty() || !self.is_refused_by(peer).await {
            return;
        }
        let mut asked = BTreeSet::from([peer, self.me()]);
        let mut questions = Vec::new();
        for (group, _, voters) in &led {
            let new = voters.iter().filter(|voter| asked.insert(**voter));
            questions.extend(new.map(|voter| self.witness(*voter, group.id(), peer)));
        }
        let witnesses: BTreeSet<_> = join_all(questions).await.into_iter().flatten().chain([self.me()]).collect();
        let elections: Vec<_> = (led.iter())
            .filter(|(.., voters)| 2 * voters.iter().filter(|it| witnesses.contains(it)).count() > voters.len())
            .map(|(group, vote, _)| self.stand_for_election(group, *vote))
            .collect();
        if !elections.is_empty() {
            tracing::info!(leader = %peer, groups = elections.len(), "the leader's process has exited: electing now");
        }
        // A group that has stopped reports that by itself.
        join_all(elections).await;
    }

    /// Returns `voter` if it is refused by `peer` too. Admission is by `group`.
    async fn witness(&self, voter: ReplicaId, group: GroupId, peer: ReplicaId) -> Option<ReplicaId> {
        let question = Body::Pulse(RaftPulse { exited: peer.0 });
        let within = Duration::from_millis(self.timings().heartbeat_ms);
        (self.links().ask(voter, group, question.clone(), within).await.ok()? == question).then_some(voter)
    }

    async fn stand_for_election(&self, group: &GroupInner, vote: Vote) -> Result<(), Fatal<TypeConfig>> {
        // A transfer from the leader to itself only drops the lease, and only if the vote is still the same.
        let transfer = TransferLeaderRequest::new(vote, vote.leader_id.voted_for, None);
        let _ = group.raft().handle_transfer_leader(transfer).await?;
        group.mute(false);
        // In the same order as after a timeout, so that the votes are not split.
        let step = Duration::from_millis(self.timings().election_step_ms) / 2;
        sleep(step / 2 + step * self.rank(group.id()) as u32).await;
        for _ in 0..PRE_VOTES {
            if vote_of(group) != vote {
                break;
            }
            group.raft().trigger().elect(true).await?;
            sleep(step * RANKS as u32).await;
        }
        Ok(())
    }
}
