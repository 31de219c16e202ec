//! Sends ghosts (copies of entities near a border) from this node's owners to the owners of neighbouring regions.
//!
//! Ghosts bypass the channels: nothing waits for an answer and nothing is resent. The next batch replaces a lost or
//! late one a tenth of a second later. One message has the ghosts from all regions here for all regions on another
//! node. Several messages share a call, because a call costs more than a message.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::{Stream, StreamExt};
use marchland_proto::cluster::regions_client::RegionsClient;
use marchland_proto::cluster::{GhostAnswer, GhostRequest};
use marchland_proto::net::{ClusterClient, Transport};
use marchland_raft::{AddressBook, RaftNode};
use marchland_region::{GhostPosts, ReceivedGhosts, RegionsService, SentGhosts, WholePost};
use marchland_router::Peers;
use marchland_types::{GroupId, NodeId, ReplicaId};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_stream::wrappers::ReceiverStream;

use crate::members::Members;

/// How long posts are gathered, because the ticks of a node's regions commit at different moments.
const GATHER: Duration = Duration::from_millis(10);
/// How long a call takes further messages. It ends between two of them, and sooner than an election.
const OPEN_FOR: Duration = Duration::from_millis(530);
/// How long a node may take to answer after that.
const SHOW_WITHIN: Duration = Duration::from_millis(250);

/// Sends what this node's regions show.
pub(crate) struct Neighbours<T> {
    pub(crate) raft: RaftNode,
    pub(crate) regions: RegionsService,
    pub(crate) peers: Peers<T>,
    pub(crate) members: Members,
    pub(crate) posts: GhostPosts,
}

impl<T: Transport> Neighbours<T> {
    /// Runs until it is dropped.
    pub(crate) async fn run(self) {
        let this = Arc::new(self);
        // Who owns a group that has no replica here, as others said.
        let mut told: BTreeMap<GroupId, NodeId> = BTreeMap::new();
        let mut under_way: JoinSet<(NodeId, Option<GhostAnswer>)> = JoinSet::new();
        let mut calls: BTreeMap<NodeId, mpsc::Sender<Vec<WholePost>>> = BTreeMap::new();
        let mut takes_many = BTreeSet::new();
        let mut sent: BTreeMap<NodeId, Arc<Mutex<SentGhosts>>> = BTreeMap::new();
        loop {
            tokio::select! {
                () = this.posts.some() => {}
                Some(ended) = under_way.join_next(), if !under_way.is_empty() => {
                    // One that panicked has said so; its node is shown no more until this one restarts.
                    let Ok((node, answer)) = ended else { continue };
                    calls.remove(&node);
                    let takes_changes = answer.as_ref().is_some_and(|answer| answer.takes_changes);
                    let sent = sent.entry(node).or_default();
                    sent.lock().unwrap_or_else(PoisonError::into_inner).end_call(takes_changes);
                    takes_many.extend(answer.iter().filter(|answer| answer.takes_many).map(|_| node));
                    if answer.is_none() {
                        told.retain(|_, owner| *owner != node);
                    }
                    for owner in answer.into_iter().flat_map(|answer| answer.elsewhere) {
                        told.remove(&GroupId(owner.group));
                        if owner.leader != 0 {
                            told.insert(GroupId(owner.group), ReplicaId(owner.leader).node());
                        }
                    }
                    continue;
                }
            }
            sleep(GATHER).await;
            let mut by_node: BTreeMap<NodeId, Vec<WholePost>> = BTreeMap::new();
            for post in this.posts.take() {
                if let Some(node) = this.show_here(&post, &mut told) {
                    by_node.entry(node).or_default().push(post);
                }
            }
            for (node, posts) in by_node {
                let Some(address) = this.members.address(node) else { continue };
                if let Some(call) = calls.get(&node) {
                    // A node that is slow to read or to answer gets the next ones.
                    drop(call.try_send(posts));
                    continue;
                }
                let ((call, later), this) = (mpsc::channel(1), this.clone());
                let requests = requests(posts, later, takes_many.remove(&node));
                // Within the stream, because a request that still waits when the call ends is never sent.
                let sent = sent.entry(node).or_default().clone();
                let requests = requests.map(move |posts| GhostRequest {
                    posts: sent.lock().unwrap_or_else(PoisonError::into_inner).shrink(posts),
                });
                calls.insert(node, call);
                under_way.spawn(async move { (node, this.send(node, &address, requests).await) });
            }
        }
    }

    /// Shows it to the owner if that is here; else tells which node to try.
    fn show_here(&self, post: &WholePost, told: &mut BTreeMap<GroupId, NodeId>) -> Option<NodeId> {
        let group = GroupId(post.to_group);
        if let Some(region) = self.regions.region(group) {
            let leader = region.shown(ReceivedGhosts::Local(post.ghosts.clone()), post.players.clone()).err()?;
            // The raft group knows best. A replica that is just joining it knows nothing yet.
            if let Some(leader) = leader.or_else(|| self.raft.group(group).and_then(|group| group.status().leader)) {
                return Some(leader.node()).filter(|node| *node != self.raft.replica().node());
            }
        }
        let node = told.get(&group).copied().or_else(|| self.members.hint(group).map(ReplicaId::node))?;
        told.insert(group, node);
        Some(node)
    }

    async fn send(
        &self,
        node: NodeId,
        address: &str,
        requests: impl Stream<Item = GhostRequest> + Send + 'static,
    ) -> Option<GhostAnswer> {
        let mut client = RegionsClient::over(self.peers.channel(node, address));
        match timeout(OPEN_FOR + SHOW_WITHIN, client.show_ghosts(requests)).await {
            Ok(Ok(answer)) => Some(answer.into_inner()),
            Ok(Err(status)) => {
                tracing::debug!(%address, %status, "ghost delivery failed");
                None
            }
            Err(_) => None,
        }
    }
}

/// The messages of one call. Until a node has answered, it gets one message, so that its redirections come at once.
fn requests(
    first: Vec<WholePost>,
    later: mpsc::Receiver<Vec<WholePost>>,
    takes_many: bool,
) -> impl Stream<Item = Vec<WholePost>> {
    let later = ReceiverStream::new(later).take(if takes_many { usize::MAX } else { 0 });
    tokio_stream::once(first).chain(later.take_until(sleep(OPEN_FOR)))
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_call_stays_open_only_to_a_node_that_takes_many_messages() {
        for (takes_many, expected) in [(false, (1, Duration::ZERO)), (true, (2, OPEN_FOR))] {
            let ((call, later), began) = (mpsc::channel(1), Instant::now());
            call.try_send(Vec::new()).unwrap();
            let sent = requests(Vec::new(), later, takes_many).count().await;
            assert_eq!((sent, began.elapsed()), expected);
        }
    }
}
