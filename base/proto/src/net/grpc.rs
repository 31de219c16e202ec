//! gRPC channels and servers over a [`Transport`] with [`ClusterSecurity`].

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::future::BoxFuture;
use http::Uri;
use hyper_util::rt::TokioIo;
use marchland_types::NodeId;
use marchland_types::limits::CLUSTER_MESSAGE_MAX_BYTES;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{Semaphore, mpsc};
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::{Channel, Endpoint, Server};
use tonic::{Request, Status};

use super::{
    AcceptBackoff, CONNECT_TIMEOUT, Callee, ClusterSecurity, ClusterStream, Listener, PeerCertificate, PeerIdentity,
    SecurityError, Transport, Tune,
};

/// Deadline of a call that has none of its own.
pub const CALL_TIMEOUT: Duration = Duration::from_secs(3);
/// Handshakes under way at once. More wait in the kernel's queue.
const HANDSHAKES_MAX: usize = 64;
/// Secured connections that wait to be taken by the server.
const ACCEPTED_MAX: usize = 64;
/// How often an idle connection is probed, and how long a probe may take: a dead peer is noticed within two seconds.
const KEEP_ALIVE: Duration = Duration::from_secs(1);
/// For connections whose users detect failures themselves. Probes are a large part of an idle node's work.
const RARE_KEEP_ALIVE: Duration = Duration::from_secs(3);

/// A lazily connected channel to whichever node is at `address` (`host:port`): for operators' tools, which know no
/// numbers. One TCP connection, made again when it broke.
pub fn cluster_channel<T: Transport>(transport: &T, security: &ClusterSecurity, address: &str) -> Channel {
    channel(transport, security, Callee::AnyNode, address, KEEP_ALIVE)
}

/// The same to a node that hosts replicas. Any other peer at that address is refused.
pub fn node_channel<T: Transport>(transport: &T, security: &ClusterSecurity, node: NodeId, address: &str) -> Channel {
    channel(transport, security, Callee::Shard(node), address, KEEP_ALIVE)
}

/// Like [`node_channel`], but probed less often, because raft has its own heartbeats and deadlines.
pub fn raft_channel<T: Transport>(transport: &T, security: &ClusterSecurity, node: NodeId, address: &str) -> Channel {
    channel(transport, security, Callee::Shard(node), address, RARE_KEEP_ALIVE)
}

fn channel<T: Transport>(
    transport: &T,
    security: &ClusterSecurity,
    callee: Callee,
    address: &str,
    probe_every: Duration,
) -> Channel {
    let (transport, address) = (transport.clone(), Arc::<str>::from(address));
    let to = address.clone();
    let connect: Connect = Arc::new(move || {
        let (transport, to) = (transport.clone(), to.clone());
        Box::pin(async move { Ok(Box::new(transport.connect(&to).await?) as AnyStream) })
    });
    channel_over(connect, security.clone(), callee, address, probe_every)
}

/// A connection of any transport. TLS, HTTP/2 and tonic are compiled once for it, here, and not in each crate that
/// calls.
type AnyStream = Box<dyn Stream>;

trait Stream: AsyncRead + AsyncWrite + Tune + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Tune + Unpin + Send> Stream for S {}

type Connect = Arc<dyn Fn() -> BoxFuture<'static, io::Result<AnyStream>> + Send + Sync>;

fn channel_over(
    connect: Connect,
    security: ClusterSecurity,
    callee: Callee,
    address: Arc<str>,
    probe_every: Duration,
) -> Channel {
    let wrong_peer = Arc::new(WrongPeer::default());
    Endpoint::from_static("http://marchland.cluster")
        // A backstop: the lookup, the connection and the handshake each have their own deadline.
        .connect_timeout(super::LOOKUP_TIMEOUT + 2 * CONNECT_TIMEOUT)
        .http2_keep_alive_interval(probe_every)
        .keep_alive_timeout(KEEP_ALIVE)
        .keep_alive_while_idle(true)
        .initial_stream_window_size(4 << 20)
        .initial_connection_window_size(16 << 20)
        .connect_with_connector_lazy(tower::service_fn(move |_: Uri| {
            let (connect, security, address) = (connect.clone(), security.clone(), address.clone());
            let wrong_peer = wrong_peer.clone();
            async move {
                let stream = connect().await?;
                stream.tune_for_cluster()?;
                let stream = security.connect_at(stream, callee, &address).await;
                wrong_peer.look(&address, stream.as_ref().err());
                Ok::<_, io::Error>(TokioIo::new(stream.map_err(io::Error::other)?))
            }
        }))
}

/// Logs that the wrong peer answers at an address: once, though the address is tried several times a second.
#[derive(Default)]
struct WrongPeer(Mutex<Option<String>>);

impl WrongPeer {
    fn look(&self, address: &str, error: Option<&SecurityError>) {
        let wrong = match error {
            None => None,
            Some(
                error @ (SecurityError::OtherCluster { .. }
                | SecurityError::OtherPeer { .. }
                | SecurityError::Denied { .. }),
            ) => Some(error.to_string()),
            // The peer may be starting, stopping or away: the caller reports that where it matters.
            Some(_) => return,
        };
        let mut told = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if *told != wrong
            && let Some(error) = wrong.as_ref()
        {
            tracing::error!(address, error, "unexpected peer at this address; refusing to talk to it");
        }
        *told = wrong;
    }
}

/// Generated clients with the message limits of the cluster.
pub trait ClusterClient: Sized {
    /// A client over `channel` that takes and sends messages up to the cluster's limit.
    fn over(channel: Channel) -> Self;
}

macro_rules! cluster_clients {
    ($($client:path),*) => {$(
        impl ClusterClient for $client {
            fn over(channel: Channel) -> Self {
                Self::new(channel)
                    .max_decoding_message_size(CLUSTER_MESSAGE_MAX_BYTES)
                    .max_encoding_message_size(CLUSTER_MESSAGE_MAX_BYTES)
            }
        }
    )*};
}

cluster_clients!(
    crate::cluster::raft_transport_client::RaftTransportClient<Channel>,
    crate::cluster::regions_client::RegionsClient<Channel>,
    crate::cluster::channels_client::ChannelsClient<Channel>,
    crate::cluster::topics_client::TopicsClient<Channel>,
    crate::cluster::clocks_client::ClocksClient<Channel>,
    crate::cluster::directory_client::DirectoryClient<Channel>,
    crate::cluster::auth_client::AuthClient<Channel>,
    crate::cluster::realm_client::RealmClient<Channel>,
    crate::cluster::operations_client::OperationsClient<Channel>,
    crate::cluster::admin_client::AdminClient<Channel>
);

/// Who sent a request, as its connection proved.
#[allow(clippy::result_large_err)]
pub fn peer_of<M>(request: &Request<M>) -> Result<&PeerIdentity, Status> {
    certificate_of(request).map(|certificate| &certificate.identity)
}

/// The certificate by which it did.
#[allow(clippy::result_large_err)]
pub fn certificate_of<M>(request: &Request<M>) -> Result<&PeerCertificate, Status> {
    request
        .extensions()
        .get::<PeerCertificate>()
        .ok_or_else(|| Status::unauthenticated("connection carries no identity"))
}

/// Serves cluster services until `shutdown` resolves: calls under way end first. Connections that cannot prove an
/// identity of this cluster are refused and logged; they never reach a service.
pub async fn serve_cluster<L>(
    listener: L,
    security: ClusterSecurity,
    routes: tonic::service::Routes,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> Result<(), tonic::transport::Error>
where
    L: Listener,
    L::Stream: AsyncRead + AsyncWrite + Tune + Unpin + Send + 'static,
{
    (Box::new(listener) as Box<dyn AnyListener>).serve(security, routes, Box::pin(shutdown)).await
}

/// A [`Listener`] of any transport.
trait AnyListener: Send + Sync {
    fn accept(&self) -> BoxFuture<'_, io::Result<(AnyStream, SocketAddr)>>;
}

impl<L: Listener<Stream: Stream + 'static>> AnyListener for L {
    fn accept(&self) -> BoxFuture<'_, io::Result<(AnyStream, SocketAddr)>> {
        Box::pin(async { Listener::accept(self).await.map(|(stream, from)| (Box::new(stream) as AnyStream, from)) })
    }
}

impl dyn AnyListener {
    /// Boxed, or each crate that polls it would compile it.
    fn serve(
        self: Box<Self>,
        security: ClusterSecurity,
        routes: tonic::service::Routes,
        shutdown: BoxFuture<'static, ()>,
    ) -> BoxFuture<'static, Result<(), tonic::transport::Error>> {
        Box::pin(serve(self, security, routes, shutdown))
    }
}

async fn serve(
    listener: Box<dyn AnyListener>,
    security: ClusterSecurity,
    routes: tonic::service::Routes,
    shutdown: BoxFuture<'static, ()>,
) -> Result<(), tonic::transport::Error> {
    let (accepted, incoming) = mpsc::channel::<io::Result<ClusterStream<AnyStream>>>(ACCEPTED_MAX);
    let accept = async move {
        let handshakes = Arc::new(Semaphore::new(HANDSHAKES_MAX));
        let mut backoff = AcceptBackoff::new("cluster port");
        loop {
            let (stream, from) = match listener.accept().await {
                Ok(pair) => pair,
                Err(error) => {
                    backoff.pause(&error).await;
                    continue;
                }
            };
            let Ok(permit) = handshakes.clone().acquire_owned().await else { return };
            let (security, accepted) = (security.clone(), accepted.clone());
            tokio::spawn(async move {
                let _permit = permit;
                if let Err(error) = stream.tune_for_cluster() {
                    tracing::debug!(%from, %error, "cluster port: cannot set socket options");
                }
                match security.accept_from(stream, Some(from.ip())).await {
                    // The server has gone: nobody is left to tell.
                    Ok(stream) => drop(accepted.send(Ok(stream)).await),
                    // The gate logs its own refusals.
                    Err(error @ (SecurityError::Gone | SecurityError::NotAdmitted(_))) => {
                        tracing::debug!(%from, %error, "cluster port");
                    }
                    Err(error) => tracing::warn!(%from, %error, "cluster port: connection refused"),
                }
            });
        }
    };
    let serve = Server::builder()
        // Clients probe too, and fail over by themselves. This only frees the streams of dead ones.
        .http2_keepalive_interval(Some(KEEP_ALIVE * 5))
        .http2_keepalive_timeout(Some(KEEP_ALIVE * 2))
        .initial_stream_window_size(4 << 20)
        .initial_connection_window_size(16 << 20)
        .add_routes(routes)
        .serve_with_incoming_shutdown(ReceiverStream::new(incoming), shutdown);
    tokio::select! {
        () = accept => Ok(()),
        served = serve => served,
    }
}
