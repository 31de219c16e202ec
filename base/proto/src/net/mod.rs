//! Byte streams between processes, who is at the other end, and gRPC over both.
//!
//! [`Transport`] is a seam: tokio's TCP in production, a simulated network in the simulator, under the very same tonic
//! and tungstenite. [`ClusterSecurity`] puts mutual TLS on top and turns the peer's certificate into a
//! [`PeerIdentity`], which every cluster service finds in its request's extensions and checks for role and world. No
//! stream that could not prove an identity of this cluster ever reaches a service, and none is used whose other end is
//! not the [`Callee`].

mod accept;
mod authority;
mod certificate;
mod deliveries;
mod denied;
mod flaws;
mod grpc;
mod identity;
mod introduction;
mod leader;
mod lookup;
mod pem;
mod players;
mod proxy_protocol;
mod security;
mod stream;
mod trust;
mod validity;

use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use marchland_os::{self as os, Descriptor};
use tokio::io::{AsyncRead, AsyncWrite};

pub use accept::AcceptBackoff;
pub use authority::{
    Authority, Lifetime, make_authority, make_node_certificate, make_node_certificate_for, make_operator_certificate,
    make_server_certificate, renew_certificate,
};
pub use certificate::{BadSerial, PeerCertificate, Serial, is_operator_name};
pub use deliveries::{DELIVERY_TIMEOUT, DeliveryStreams, delivery_server};
pub use denied::{BadDenial, Denial, Denied};
pub use flaws::{Fault, Flaw, flaws_for_players, flaws_of_node};
pub use grpc::{
    CALL_TIMEOUT, ClusterClient, certificate_of, cluster_channel, node_channel, peer_of, raft_channel, serve_cluster,
};
pub use identity::{BadIdentity, PeerIdentity, Role};
pub use introduction::{Gate, Meeting};
pub use leader::{Backoff, GroupMembers, LeaderFinder, LeaderReply, NoAnswer};
pub use lookup::LOOKUP_TIMEOUT;
pub use pem::{BadPem, certificates_of, is_valid_for};
pub use players::{PlayersTls, make_key};
pub use proxy_protocol::{read_proxy_protocol, skip_proxy_protocol};
pub use security::{Callee, ClusterSecurity, SecurityError, TlsFiles};
pub use stream::ClusterStream;
pub use trust::crypto_provider;
pub use validity::{Validity, validity_of};

/// Longest time for a connection to be made and secured.
pub const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

/// How processes reach each other.
pub trait Transport: Clone + Send + Sync + 'static {
    /// A connection.
    type Stream: AsyncRead + AsyncWrite + Tune + Unpin + Send + 'static;
    /// A listening socket.
    type Listener: Listener<Stream = Self::Stream>;

    /// Resolves the name in `host:port` ahead of time, for a caller that tries once and has a short deadline.
    fn look_up(&self, _address: &str) -> impl Future<Output = ()> + Send {
        async {}
    }

    /// Connects to `host:port`: [`LOOKUP_TIMEOUT`] for the name, then [`CONNECT_TIMEOUT`] for each of its addresses.
    fn connect(&self, address: &str) -> impl Future<Output = io::Result<Self::Stream>> + Send;

    /// Listens on `host:port`; port 0 takes a free one.
    fn listen(&self, address: &str) -> impl Future<Output = io::Result<Self::Listener>> + Send;
}

/// A listening socket of a [`Transport`].
pub trait Listener: Send + Sync + 'static {
    /// What it accepts.
    type Stream;

    /// The next connection and where it comes from.
    fn accept(&self) -> impl Future<Output = io::Result<(Self::Stream, SocketAddr)>> + Send;

    /// Where it listens.
    fn local_addr(&self) -> io::Result<SocketAddr>;
}

/// Socket options that matter here. A network without them does nothing.
pub trait Tune {
    /// For a player's connection: no delay, at most 4 kB unsent, a small send buffer. A frame is made only when the
    /// socket takes one, so a slow client gets fewer and newer ones. One that reads nothing for long, as a game that
    /// loads a scene, stays: the edge notices by itself who is gone.
    fn tune_for_player(&self) -> io::Result<()>;

    /// For a player's connection that ends: what the peer has not taken after ten seconds is thrown away.
    fn tune_for_farewell(&self) -> io::Result<()> {
        Ok(())
    }

    /// For a connection within the cluster: no delay.
    fn tune_for_cluster(&self) -> io::Result<()>;

    /// The kernel's socket, if writing to it directly is the same as writing to this stream.
    fn descriptor(&self) -> Option<Descriptor<'_>> {
        None
    }
}

/// TCP by tokio.
#[derive(Clone, Copy, Debug, Default)]
pub struct TokioTransport;

impl Transport for TokioTransport {
    type Stream = tokio::net::TcpStream;
    type Listener = tokio::net::TcpListener;

    async fn look_up(&self, address: &str) {
        // Connecting reports the error.
        let _ = lookup::SYSTEM.resolve(address).await;
    }

    async fn connect(&self, address: &str) -> io::Result<Self::Stream> {
        let mut failure = io::Error::other(format!("{address} has no IP address"));
        for found in lookup::SYSTEM.resolve(address).await? {
            failure = match tokio::time::timeout(CONNECT_TIMEOUT, tokio::net::TcpStream::connect(found)).await {
                Ok(Ok(stream)) => return Ok(stream),
                Ok(Err(error)) => error,
                Err(_) => io::Error::new(io::ErrorKind::TimedOut, format!("no connection to {address} within 2 s")),
            };
        }
        Err(failure)
    }

    async fn listen(&self, address: &str) -> io::Result<Self::Listener> {
        tokio::net::TcpListener::bind(address)
            .await
            .map_err(|e| io::Error::new(e.kind(), format!("cannot listen on {address}: {e}")))
    }
}

impl Listener for tokio::net::TcpListener {
    type Stream = tokio::net::TcpStream;

    async fn accept(&self) -> io::Result<(Self::Stream, SocketAddr)> {
        tokio::net::TcpListener::accept(self).await
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        tokio::net::TcpListener::local_addr(self)
    }
}

impl Tune for tokio::net::TcpStream {
    fn tune_for_player(&self) -> io::Result<()> {
        let socket = socket2::SockRef::from(self);
        socket.set_tcp_nodelay(true)?;
        // The kernel doubles it. What is unsent is bounded by the low-water mark; this bounds what is sent and
        // unacknowledged.
        socket.set_send_buffer_size(16 * 1024)?;
        os::limit_unsent(os::descriptor(self), 4 * 1024)
    }

    fn tune_for_farewell(&self) -> io::Result<()> {
        os::limit_unacknowledged(os::descriptor(self), Duration::from_secs(10))
    }

    fn tune_for_cluster(&self) -> io::Result<()> {
        self.set_nodelay(true)
    }

    fn descriptor(&self) -> Option<Descriptor<'_>> {
        Some(os::descriptor(self))
    }
}
