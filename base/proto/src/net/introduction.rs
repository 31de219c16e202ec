//! The exchange by which two nodes decide whether they belong to the same history of a world.
//!
//! A certificate proves a node's number, but a copy of a world has the same certificates. So after TLS and before
//! HTTP/2, each side sends an [`Introduction`], and then its [`Verdict`] on the other one's. The connection reaches
//! a service only if both verdicts admit it.
//!
//! Nodes agree on the exchange through ALPN. Tools do not offer it.

use std::net::IpAddr;

use futures::future::BoxFuture;
use prost::Message;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tonic::transport::server::Connected;

use super::security::unheard;
use super::{ClusterStream, PeerCertificate, PeerIdentity, SecurityError};
use crate::cluster::{Admission, Introduction, Verdict};

/// The ALPN name of "introductions, then HTTP/2".
pub(super) const PROTOCOL: &[u8] = b"marchland/1";
/// Room for a name, an address and the recent runs of a data folder.
const MESSAGE_MAX_BYTES: usize = 4096;

/// Two processes that have introduced themselves.
#[derive(Clone, Debug)]
pub struct Meeting {
    /// What this process said.
    pub own: Introduction,
    /// The peer, according to its certificate.
    pub peer: PeerIdentity,
    /// What the peer said. The default if it has not introduced itself.
    pub theirs: Introduction,
    /// The address that this process connected to. `None` if the peer connected.
    pub dialled: Option<String>,
    /// The machine that the peer connected from, if that is known.
    pub from: Option<IpAddr>,
}

/// Decides which peers a node talks to.
pub trait Gate: Send + Sync {
    /// What this process says about itself now.
    fn introduction(&self) -> Introduction;

    /// This node's verdict on a peer. Takes less than [`super::CONNECT_TIMEOUT`].
    fn judge<'a>(&'a self, meeting: &'a Meeting) -> BoxFuture<'a, Verdict>;

    /// Receives the certificate of every peer.
    fn has_seen(&self, _certificate: PeerCertificate) {}

    /// Receives both verdicts.
    fn conclude(&self, meeting: &Meeting, own: Verdict, theirs: Verdict);

    /// Resolves when the verdicts of a meeting no longer hold. Its connection is then closed.
    fn outdated(&self, meeting: &Meeting) -> BoxFuture<'static, ()>;
}

/// Runs the exchange on a secured stream. Without a gate, every peer is admitted.
pub(super) async fn meet<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut ClusterStream<S>,
    gate: Option<&dyn Gate>,
    dialled: Option<&str>,
    from: Option<IpAddr>,
) -> Result<(), SecurityError> {
    let own = gate.map_or_else(as_tool, Gate::introduction);
    let theirs = exchange(stream, &own).await?;
    if theirs.is_probe {
        return Err(SecurityError::Gone);
    }
    let meeting = Meeting { own, peer: stream.peer().clone(), theirs, dialled: dialled.map(str::to_owned), from };
    let verdict = match gate {
        Some(gate) => gate.judge(&meeting).await,
        None => Verdict::Admitted,
    };
    let answer = exchange(stream, &Admission { verdict: verdict.into() }).await?;
    // A reason that only a later release knows is still a refusal.
    let answer = Verdict::try_from(answer.verdict).unwrap_or(Verdict::Later);
    if let Some(gate) = gate {
        gate.has_seen(stream.connect_info());
        gate.conclude(&meeting, verdict, answer);
        let outdated = gate.outdated(&meeting);
        stream.also_until(Box::pin(async move {
            outdated.await;
            SecurityError::NotAdmitted(Verdict::Later)
        }));
    }
    match [verdict, answer].into_iter().find(|verdict| *verdict != Verdict::Admitted) {
        Some(refusal) => Err(SecurityError::NotAdmitted(refusal)),
        None => Ok(()),
    }
}

/// Reads the peer's introduction, without being judged.
pub(super) async fn probe<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut ClusterStream<S>,
) -> Result<Introduction, SecurityError> {
    exchange(stream, &Introduction { is_probe: true, ..as_tool() }).await
}

fn as_tool() -> Introduction {
    Introduction { stage: crate::cluster::Stage::Tool.into(), ..Introduction::default() }
}

/// Sends a message and receives the peer's. A peer that takes no part in the exchange sends the default.
async fn exchange<S: AsyncRead + AsyncWrite + Unpin, M: Message + Default>(
    stream: &mut ClusterStream<S>,
    own: &M,
) -> Result<M, SecurityError> {
    if !stream.introduces() {
        return Ok(M::default());
    }
    send(stream, &own.encode_to_vec()).await?;
    M::decode(&receive(stream).await?[..]).map_err(|error| SecurityError::Handshake(error.to_string()))
}

/// Writes a message after its length (`u16`, little-endian).
pub(super) async fn send(stream: &mut (impl AsyncWrite + Unpin), message: &[u8]) -> Result<(), SecurityError> {
    let bytes = [&(message.len() as u16).to_le_bytes(), message].concat();
    stream.write_all(&bytes).await.map_err(|error| unheard(&error))?;
    stream.flush().await.map_err(|error| unheard(&error))
}

pub(super) async fn receive(stream: &mut (impl AsyncRead + Unpin)) -> Result<Vec<u8>, SecurityError> {
    let size = usize::from(stream.read_u16_le().await.map_err(|error| unheard(&error))?);
    if size > MESSAGE_MAX_BYTES {
        return Err(SecurityError::Handshake(format!("introduction of {size} bytes")));
    }
    let mut message = vec![0; size];
    stream.read_exact(&mut message).await.map_err(|error| unheard(&error))?;
    Ok(message)
}
