//! A stream within the cluster. It uses TLS, except in the simulator, where peers just announce their identity.

use std::future::Future;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use futures::stream::{FuturesUnordered, StreamExt};
use metrics::Counter;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tonic::transport::server::Connected;

use super::{PeerCertificate, PeerIdentity, SecurityError};

/// Resolves when the peer is not believed any more.
pub(super) type Distrust = Pin<Box<dyn Future<Output = SecurityError> + Send>>;

/// A stream whose other end has said, and unless simulated also proved, who it is. It fails as soon as that does not
/// count any more.
pub struct ClusterStream<S> {
    inner: Inner<S>,
    peer: PeerCertificate,
    trusted: Trusted,
    /// Whether both ends take part in [introductions](super::introduction).
    introduces: bool,
    received: Counter,
}

fn received_bytes() -> Counter {
    metrics::counter!("marchland_cluster_received_bytes_total")
}

enum Inner<S> {
    Plain(S),
    Tls(Box<tokio_rustls::TlsStream<S>>),
}

enum Trusted {
    /// This set polls a future only after it was woken, and not with every read.
    Until(FuturesUnordered<Distrust>),
    NoMore(String),
}

impl<S> ClusterStream<S> {
    pub(super) fn plain(stream: S, peer: PeerCertificate, introduces: bool) -> Self {
        Self {
            inner: Inner::Plain(stream),
            peer,
            trusted: Trusted::Until(FuturesUnordered::new()),
            introduces,
            received: received_bytes(),
        }
    }

    pub(super) fn tls(stream: tokio_rustls::TlsStream<S>, peer: PeerCertificate, until: Distrust) -> Self {
        let introduces = stream.get_ref().1.alpn_protocol() == Some(super::introduction::PROTOCOL);
        Self {
            inner: Inner::Tls(Box::new(stream)),
            peer,
            trusted: Trusted::Until(FuturesUnordered::from_iter([until])),
            introduces,
            received: received_bytes(),
        }
    }

    pub(super) fn introduces(&self) -> bool {
        self.introduces
    }

    /// Adds a second reason for the stream to fail.
    pub(super) fn also_until(&mut self, end: Distrust) {
        if let Trusted::Until(until) = &self.trusted {
            until.push(end);
        }
    }

    /// Who is at the other end.
    pub fn peer(&self) -> &PeerIdentity {
        &self.peer.identity
    }

    /// Only reads poll this, because a connection always has a pending read.
    fn poll_trusted(&mut self, cx: &mut Context<'_>) -> io::Result<()> {
        if let Trusted::Until(until) = &mut self.trusted
            && let Poll::Ready(Some(error)) = until.poll_next_unpin(cx)
        {
            self.trusted = Trusted::NoMore(error.to_string());
        }
        self.check_trusted()
    }

    fn check_trusted(&self) -> io::Result<()> {
        match &self.trusted {
            Trusted::NoMore(reason) => Err(io::Error::new(io::ErrorKind::ConnectionAborted, reason.clone())),
            Trusted::Until(_) => Ok(()),
        }
    }
}

impl<S> Connected for ClusterStream<S> {
    type ConnectInfo = PeerCertificate;

    fn connect_info(&self) -> PeerCertificate {
        self.peer.clone()
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for ClusterStream<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.poll_trusted(cx)?;
        let before = buf.filled().len();
        let read = match &mut self.inner {
            Inner::Plain(s) => Pin::new(s).poll_read(cx, buf),
            Inner::Tls(s) => Pin::new(s).poll_read(cx, buf),
        };
        self.received.increment((buf.filled().len() - before) as u64);
        read
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for ClusterStream<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        self.check_trusted()?;
        match &mut self.inner {
            Inner::Plain(s) => Pin::new(s).poll_write(cx, buf),
            Inner::Tls(s) => Pin::new(s).poll_write(cx, buf),
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.inner {
            Inner::Plain(s) => Pin::new(s).poll_flush(cx),
            Inner::Tls(s) => Pin::new(s).poll_flush(cx),
        }
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.inner {
            Inner::Plain(s) => Pin::new(s).poll_shutdown(cx),
            Inner::Tls(s) => Pin::new(s).poll_shutdown(cx),
        }
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.check_trusted()?;
        match &mut self.inner {
            Inner::Plain(s) => Pin::new(s).poll_write_vectored(cx, bufs),
            Inner::Tls(s) => Pin::new(s).poll_write_vectored(cx, bufs),
        }
    }

    fn is_write_vectored(&self) -> bool {
        match &self.inner {
            Inner::Plain(s) => s.is_write_vectored(),
            Inner::Tls(s) => s.is_write_vectored(),
        }
    }
}
