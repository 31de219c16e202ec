//! The gRPC service that edges and other groups' owners call.
//!
//! One stream per (edge worker, node), for every region of the node. Reading from a stream pauses while a region's
//! backlog is long, so pressure goes back to the edge; batches towards the edge never wait (see [`crate::hub`]). Each
//! region has its own queue in a stream, so that many regions can tick at the same moment without losing batches.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::Duration;

use futures::{Stream, StreamExt};
use marchland_proto::cluster::regions_server::{Regions, RegionsServer};
use marchland_proto::cluster::{
    CompareCode, CompareReply, CompareRequest, DeliverAnswer, DeliverRequest, EdgeToNode, EdgeToRegion, GhostAnswer,
    GhostPost, GhostRequest, GroupOwner, NodeToEdge, RegionBatch, RegionGone,
};
use marchland_proto::codes::Code;
use marchland_proto::net::{PeerIdentity, Role, delivery_server, peer_of};
use marchland_types::limits::{CHANNEL_MESSAGES_MAX, CLUSTER_MESSAGE_MAX_BYTES};
use marchland_types::{GroupId, NodeId, ReplicaId, point};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::service::RoutesBuilder;
use tonic::{Request, Response, Status, Streaming};

use crate::ghosts::ReceivedGhosts;
use crate::hub::EDGE_BATCHES_MAX;
use crate::port::{DeliverOutcome, EdgeId, RegionPort};

/// Most streams of edges at a time. An edge has one per worker thread.
const EDGE_STREAMS_MAX: usize = 1024;
/// Queues of new regions that a stream has not taken in yet: several times the regions of the largest world.
const NEW_QUEUES_MAX: usize = 65_536;
/// Pause of a reader while a backlog is long.
const PAUSE: Duration = Duration::from_millis(5);

/// Limits of the service.
#[derive(Clone, Copy, Debug)]
pub struct RegionsServiceOptions {
    /// Most streams of edges at a time.
    pub edge_streams_max: usize,
}

impl Default for RegionsServiceOptions {
    fn default() -> Self {
        Self { edge_streams_max: EDGE_STREAMS_MAX }
    }
}

/// The groups other than this node's regions. Messages for its keyed groups come by the same call.
#[tonic::async_trait]
pub trait OtherGroups: Send + Sync {
    /// Takes messages; `None` when they are for none of these groups.
    async fn deliver(&self, peer: &PeerIdentity, message: DeliverRequest) -> Option<DeliverAnswer>;

    /// A replica on another node, of a region that has none here.
    fn host_of(&self, _region: GroupId) -> Option<ReplicaId> {
        None
    }
}

#[derive(Default)]
struct Shared {
    regions: RwLock<BTreeMap<GroupId, Arc<dyn RegionPort>>>,
    edges: RwLock<BTreeMap<EdgeId, OpenStream>>,
    next_edge: AtomicU64,
}

/// The stream to one loop of an edge.
struct OpenStream {
    node: NodeId,
    /// For this service's own answers.
    out: mpsc::Sender<NodeToEdge>,
    /// Adds a region's queue to the stream.
    queues: mpsc::Sender<mpsc::Receiver<NodeToEdge>>,
}

impl OpenStream {
    fn join(&self, edge: EdgeId, region: &Arc<dyn RegionPort>) {
        let (out, batches) = mpsc::channel(EDGE_BATCHES_MAX);
        // It fails only if the stream has ended, or has not been read while thousands of regions were opened.
        let _ = self.queues.try_send(batches);
        region.clone().edge_joined(edge, self.node, out);
    }
}

/// Serves the regions of a node. Cheap to clone.
#[derive(Clone, Default)]
pub struct RegionsService {
    shared: Arc<Shared>,
    options: RegionsServiceOptions,
    others: Option<Arc<dyn OtherGroups>>,
}

impl RegionsService {
    /// A service without regions.
    #[must_use]
    pub fn new(options: RegionsServiceOptions) -> Self {
        Self { shared: Arc::default(), options, others: None }
    }

    /// Adds the service to a port.
    pub fn add_to(&self, routes: &mut RoutesBuilder, others: Arc<dyn OtherGroups>) {
        let service = Self { others: Some(others), ..self.clone() };
        routes.add_service(delivery_server(service.clone()));
        routes.add_service(
            RegionsServer::new(service)
                .max_decoding_message_size(CLUSTER_MESSAGE_MAX_BYTES)
                .max_encoding_message_size(CLUSTER_MESSAGE_MAX_BYTES),
        );
    }

    /// Adds a region. Edges whose streams are open learn of it when it speaks.
    pub fn add(&self, region: Arc<dyn RegionPort>) {
        // Both locks, in the order in which `open` takes them: no stream is missed in between.
        let edges = self.shared.edges.read().unwrap_or_else(PoisonError::into_inner);
        edges.iter().for_each(|(edge, stream)| stream.join(*edge, &region));
        self.shared.regions.write().unwrap_or_else(PoisonError::into_inner).insert(region.group(), region);
    }

    /// Stops serving a region.
    pub fn remove(&self, group: GroupId) {
        self.shared.regions.write().unwrap_or_else(PoisonError::into_inner).remove(&group);
    }

    /// Every region of this node.
    #[must_use]
    pub fn regions(&self) -> Vec<Arc<dyn RegionPort>> {
        self.shared.regions.read().unwrap_or_else(PoisonError::into_inner).values().cloned().collect()
    }

    /// The region of a group, if its replica is here.
    #[must_use]
    pub fn region(&self, group: GroupId) -> Option<Arc<dyn RegionPort>> {
        self.shared.regions.read().unwrap_or_else(PoisonError::into_inner).get(&group).cloned()
    }

    fn open(&self, stream: OpenStream) -> Option<EdgeId> {
        let mut edges = self.shared.edges.write().unwrap_or_else(PoisonError::into_inner);
        if edges.len() >= self.options.edge_streams_max {
            return None;
        }
        let edge = EdgeId(self.shared.next_edge.fetch_add(1, Ordering::Relaxed));
        for region in self.shared.regions.read().unwrap_or_else(PoisonError::into_inner).values() {
            stream.join(edge, region);
        }
        edges.insert(edge, stream);
        Some(edge)
    }

    fn close(&self, edge: EdgeId) {
        self.shared.edges.write().unwrap_or_else(PoisonError::into_inner).remove(&edge);
        for region in self.regions() {
            region.edge_left(edge);
        }
    }

    /// Hands what an edge sent to its regions. A group that is not here, or not of the peer's worlds, is refused.
    #[allow(clippy::result_large_err)]
    fn take(&self, edge: EdgeId, peer: &PeerIdentity, message: EdgeToNode) -> Result<bool, Status> {
        let (mut long, mut answer) = (false, NodeToEdge::default());
        let asks = message.regions.iter().any(is_question);
        for part in message.regions {
            let group = GroupId(part.group);
            if !peer.may(Role::Edge, group.world()) {
                return Err(Status::permission_denied(format!("{peer} is not an edge of world {}", group.world())));
            }
            if let Some(region) = self.region(group) {
                long |= region.backlog().is_long();
                region.edge_message(edge, part);
            } else if let Some(host) = self.host_of(group)
                && !is_question(&part)
            {
                // Without a hint, the edge asks the next node after half a second of silence.
                let gone = Some(RegionGone { leader: host.0 });
                answer.regions.push(RegionBatch { group: group.0, gone, ..RegionBatch::default() });
            }
        }
        if asks || !answer.regions.is_empty() {
            self.answer(edge, answer);
        }
        Ok(long)
    }

    /// Hands ghosts to their region, or returns its owner if that is another node.
    #[allow(clippy::result_large_err)]
    fn show(&self, peer: &PeerIdentity, post: GhostPost) -> Result<Option<GroupOwner>, Status> {
        let group = GroupId(post.to_group);
        let from = post.batch.as_ref().map(|batch| GroupId(batch.from_group));
        if !peer.may(Role::Shard, group.world()) || from.is_some_and(|from| from.world() != group.world()) {
            return Err(Status::permission_denied(format!("{peer} is not a shard of world {}", group.world())));
        }
        let shown = match (self.region(group), post.batch) {
            (Some(region), Some(batch)) => region.shown(ReceivedGhosts::Remote(batch), post.players),
            (None, _) => Err(self.host_of(group)),
            (Some(_), None) => return Err(Status::invalid_argument("the post has no ghost batch")),
        };
        Ok(shown.err().map(|leader| GroupOwner { group: group.0, leader: leader.map_or(0, |leader| leader.0) }))
    }

    fn host_of(&self, region: GroupId) -> Option<ReplicaId> {
        self.others.as_ref()?.host_of(region)
    }

    /// Lets an edge know that this node is there, whatever its regions have to say: one that halts says nothing.
    fn answer(&self, edge: EdgeId, answer: NodeToEdge) {
        let edges = self.shared.edges.read().unwrap_or_else(PoisonError::into_inner);
        if let Some(OpenStream { out, .. }) = edges.get(&edge) {
            // A stream that is full has answers enough.
            let _ = out.try_send(answer);
        }
    }

    /// Whether the backlog of any region is long.
    fn long(&self) -> bool {
        self.regions().iter().any(|r| r.backlog().is_long())
    }
}

/// Whether an edge says nothing of a region, and so asks whether anybody is there.
fn is_question(part: &EdgeToRegion) -> bool {
    *part == EdgeToRegion { group: part.group, ..EdgeToRegion::default() }
}

/// Ends an edge's part in every region when its stream is dropped, however that happens.
struct Closing {
    service: RegionsService,
    edge: EdgeId,
}

impl Drop for Closing {
    fn drop(&mut self) {
        self.service.close(self.edge);
    }
}

#[tonic::async_trait]
impl Regions for RegionsService {
    type AttachStream = Pin<Box<dyn Stream<Item = Result<NodeToEdge, Status>> + Send>>;

    async fn attach(&self, request: Request<Streaming<EdgeToNode>>) -> Result<Response<Self::AttachStream>, Status> {
        let peer = peer_of(&request)?.clone();
        if !peer.roles.contains(&Role::Edge) {
            return Err(Status::permission_denied(format!("{peer} is not an edge")));
        }
        let ((out, answers), (queues, mut new_queues)) =
            (mpsc::channel(EDGE_BATCHES_MAX), mpsc::channel(NEW_QUEUES_MAX));
        let Some(edge) = self.open(OpenStream { node: peer.node, out, queues }) else {
            return Err(Status::resource_exhausted(format!(
                "{} edge streams are already open",
                self.options.edge_streams_max
            )));
        };
        let closing = Closing { service: self.clone(), edge };
        tracing::info!(edge = edge.0, %peer, "edge stream opened");
        let service = self.clone();
        let mut incoming = request.into_inner();
        let reader = async move {
            loop {
                match incoming.message().await {
                    Ok(Some(message)) => {
                        point!("region.inputs_heard");
                        let mut long = service.take(edge, &peer, message)?;
                        while long {
                            tokio::time::sleep(PAUSE).await;
                            long = service.long();
                        }
                    }
                    Ok(None) => return Ok(()),
                    Err(status) => return Err(status),
                }
            }
        };
        // The outgoing stream drives the reader, so that both end together and no task is left behind.
        let mut reader: Pin<Box<dyn Future<Output = Result<(), Status>> + Send>> = Box::pin(reader);
        let mut batches = futures::stream::select_all([ReceiverStream::new(answers)]);
        let stream = futures::stream::poll_fn(move |cx| {
            let _ = &closing;
            if let std::task::Poll::Ready(ended) = reader.as_mut().poll(cx) {
                reader = Box::pin(std::future::pending());
                return std::task::Poll::Ready(ended.err().map(Err));
            }
            while let std::task::Poll::Ready(Some(queue)) = new_queues.poll_recv(cx) {
                batches.push(ReceiverStream::new(queue));
            }
            batches.poll_next_unpin(cx).map(|batch| batch.map(Ok))
        });
        Ok(Response::new(Box::pin(stream)))
    }

    async fn compare(&self, request: Request<CompareRequest>) -> Result<Response<CompareReply>, Status> {
        let peer = peer_of(&request)?;
        let group = GroupId(request.get_ref().group);
        if !peer.may(Role::Shard, group.world()) {
            return Err(Status::permission_denied(format!("{peer} is not a shard of world {}", group.world())));
        }
        Ok(Response::new(match self.region(group) {
            Some(region) => region.compare(request.get_ref()),
            None => CompareReply { code: CompareCode::NoReplica.into(), ..CompareReply::default() },
        }))
    }

    async fn show_ghosts(&self, request: Request<Streaming<GhostRequest>>) -> Result<Response<GhostAnswer>, Status> {
        let peer = peer_of(&request)?.clone();
        let mut requests = request.into_inner();
        let mut answer = GhostAnswer { takes_many: true, ..GhostAnswer::default() };
        while answer.elsewhere.is_empty()
            && let Some(GhostRequest { posts }) = requests.message().await?
        {
            for post in posts {
                answer.elsewhere.extend(self.show(&peer, post)?);
            }
        }
        answer.takes_changes = answer.elsewhere.is_empty();
        Ok(Response::new(answer))
    }

    async fn deliver(&self, request: Request<DeliverRequest>) -> Result<Response<DeliverAnswer>, Status> {
        let group = GroupId(request.get_ref().to_group);
        let peer = peer_of(&request)?;
        let Some(region) = self.region(group) else {
            let peer = peer.clone();
            let answer = match &self.others {
                Some(others) => others.deliver(&peer, request.into_inner()).await,
                None => None,
            };
            return answer
                .map(Response::new)
                .ok_or_else(|| Status::not_found(format!("this node has no replica of {group}")));
        };
        if !peer.may(Role::Shard, group.world()) {
            return Err(Status::permission_denied(format!("{peer} is not a shard of world {}", group.world())));
        }
        let messages = request.into_inner().messages;
        point!("region.messages_heard");
        if messages.len() > CHANNEL_MESSAGES_MAX {
            return Err(Status::resource_exhausted(format!("too many messages in one request: {}", messages.len())));
        }
        Ok(Response::new(match region.deliver(messages).await {
            DeliverOutcome::Taken(taken_seq, cut) => {
                DeliverAnswer { code: Code::Ok as u32, taken_seq, leader: 0, cut: cut.0 }
            }
            DeliverOutcome::NotOwner(leader) => DeliverAnswer {
                code: Code::NotLeader as u32,
                leader: leader.map_or(0, |l| l.0),
                ..DeliverAnswer::default()
            },
            DeliverOutcome::Busy => DeliverAnswer { code: Code::Unavailable as u32, ..DeliverAnswer::default() },
        }))
    }
}
