//! Carries all deliveries from one node to another in one stream, which costs far less than a call for each.
//!
//! Nothing waits for a batch: gRPC writes all messages that are ready at once. Answers return in any order, so a halted
//! group delays no other.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::stream::{BoxStream, StreamExt, TryStreamExt};
use marchland_types::NodeId;
use marchland_types::limits::CLUSTER_MESSAGE_MAX_BYTES;
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;
use tonic::{Code, Request, Response, Status, Streaming};

use super::{CALL_TIMEOUT, ClusterClient, Role, peer_of};
use crate::cluster::channels_client::ChannelsClient;
use crate::cluster::channels_server::{Channels, ChannelsServer};
use crate::cluster::regions_server::Regions;
use crate::cluster::{DeliverAnswer, DeliverRequest, NumberedAnswer, NumberedDelivery};

/// How long a node may take to answer a delivery. A region answers with its next tick.
pub const DELIVERY_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a stream takes new deliveries. The next one costs no round trip, and a node that stops need not wait long.
const OPEN_FOR: Duration = Duration::from_millis(500);
/// Deliveries that wait for the connection. Further callers wait for room.
const UNSENT_MAX: usize = 256;
/// Deliveries of one stream that are handled at once: two for each region of the largest world.
const HANDLED_MAX: usize = 8192;

/// The callers in the order of their numbers, or why the stream has ended.
type Callers = Result<Vec<Option<oneshot::Sender<Result<DeliverAnswer, Status>>>>, Status>;

#[derive(Clone)]
struct Stream {
    unsent: mpsc::Sender<NumberedDelivery>,
    callers: Arc<Mutex<Callers>>,
}

/// The sending ends of a node's streams. Clones share them.
#[derive(Clone, Default)]
pub struct DeliveryStreams(Arc<Mutex<BTreeMap<NodeId, Stream>>>);

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl DeliveryStreams {
    /// Has the effect of `Regions.Deliver` on `node`. The caller sets the deadline.
    pub async fn deliver(
        &self,
        node: NodeId,
        connect: impl Fn() -> Channel,
        request: &DeliverRequest,
    ) -> Result<DeliverAnswer, Status> {
        let stream = lock(&self.0).entry(node).or_insert_with(|| self.open(node, connect())).clone();
        stream.call(request.clone()).await
    }

    fn open(&self, node: NodeId, channel: Channel) -> Stream {
        let (unsent, requests) = mpsc::channel(UNSENT_MAX);
        let stream = Stream { unsent, callers: Arc::new(Mutex::new(Ok(Vec::new()))) };
        let (streams, callers) = (self.0.clone(), stream.callers.clone());
        tokio::spawn(async move {
            let mut ended = std::pin::pin!(async {
                let status = match timeout(OPEN_FOR + CALL_TIMEOUT, exchange(channel, requests, &callers)).await {
                    Ok(Ok(())) => Status::unavailable("the stream ended without an answer"),
                    Ok(Err(status)) => status,
                    Err(_) => Status::deadline_exceeded("the stream has stalled"),
                };
                let unanswered = std::mem::replace(&mut *lock(&callers), Err(status.clone()));
                for caller in unanswered.into_iter().flatten().flatten() {
                    drop(caller.send(Err(status.clone())));
                }
            });
            let early_end = timeout(OPEN_FOR, &mut ended).await;
            // This ends the requests. The other node ends the stream after its last answer.
            lock(&streams).remove(&node);
            if early_end.is_err() {
                ended.await;
            }
        });
        stream
    }
}

impl Stream {
    async fn call(self, request: DeliverRequest) -> Result<DeliverAnswer, Status> {
        let (caller, mut answer) = oneshot::channel();
        let number = match &mut *lock(&self.callers) {
            Ok(callers) => {
                callers.push(Some(caller));
                callers.len() as u64 - 1
            }
            Err(status) => return Err(status.clone()),
        };
        let answer = tokio::select! {
            biased;
            // If sending fails, the answer has the reason.
            _ = self.unsent.send(NumberedDelivery { number, request: Some(request) }) => answer.await,
            failure = &mut answer => failure,
        };
        answer.unwrap_or_else(|_| Err(Status::cancelled("this node is stopping")))
    }
}

async fn exchange(
    channel: Channel,
    requests: mpsc::Receiver<NumberedDelivery>,
    callers: &Mutex<Callers>,
) -> Result<(), Status> {
    let mut answers = ChannelsClient::over(channel).deliver(ReceiverStream::new(requests)).await?.into_inner();
    while let Some(NumberedAnswer { number, answer, status, reason }) = answers.message().await? {
        if let Some(caller) = lock(callers).as_mut().ok().and_then(|all| all.get_mut(number as usize)?.take()) {
            // The caller may have given up.
            drop(caller.send(answer.ok_or_else(|| Status::new(status.into(), reason))));
        }
    }
    Ok(())
}

/// The receiving end. It passes each delivery to `regions` as if it had come in a call of its own.
pub fn delivery_server(regions: impl Regions) -> ChannelsServer<impl Channels> {
    ChannelsServer::new(Server(Arc::new(regions))).max_decoding_message_size(CLUSTER_MESSAGE_MAX_BYTES)
}

struct Server<R>(Arc<R>);

#[tonic::async_trait]
impl<R: Regions> Channels for Server<R> {
    type DeliverStream = BoxStream<'static, Result<NumberedAnswer, Status>>;

    async fn deliver(
        &self,
        request: Request<Streaming<NumberedDelivery>>,
    ) -> Result<Response<Self::DeliverStream>, Status> {
        let peer = peer_of(&request)?;
        if !peer.roles.contains(&Role::Shard) {
            return Err(Status::permission_denied(format!("{peer} is not a shard")));
        }
        let (regions, (_, extensions, deliveries)) = (self.0.clone(), request.into_parts());
        let answers = deliveries.map_ok(move |NumberedDelivery { number, request }| {
            let request = Request::from_parts(Default::default(), extensions.clone(), request.unwrap_or_default());
            let regions = regions.clone();
            async move {
                let (answer, status, reason) = match timeout(DELIVERY_TIMEOUT, regions.deliver(request)).await {
                    Ok(Ok(answer)) => (Some(answer.into_inner()), Code::Ok, String::new()),
                    Ok(Err(status)) => (None, status.code(), status.message().to_owned()),
                    Err(_) => (None, Code::DeadlineExceeded, format!("not committed within {DELIVERY_TIMEOUT:?}")),
                };
                Ok(NumberedAnswer { number, answer, status: status.into(), reason })
            }
        });
        Ok(Response::new(answers.try_buffer_unordered(HANDLED_MAX).boxed()))
    }
}
