//! Mutual TLS within the cluster.
//!
//! Both ends present a certificate of one of the cluster's authorities; both read the peer's [`PeerIdentity`] out of it
//! and refuse another cluster's. A caller also names its [`Callee`]: another node at that address is refused. The
//! simulated form carries the same identities over plain streams, so that the code above sees no difference; no
//! configuration of the released binary can select it.

use std::fmt;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use marchland_types::{NodeId, text};
use rustls::pki_types::ServerName;
use rustls::{CertificateError, ClientConfig, ServerConfig};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio_rustls::{TlsAcceptor, TlsConnector};
use webpki::KeyUsage;

use super::introduction::{self, Gate, receive, send};
use super::pem::{certificates_of, first_certificate_of, private_key_of};
use super::stream::Distrust;
use super::trust::{Known, Trust, crypto_provider};
use super::{CONNECT_TIMEOUT, ClusterStream, Denied, PeerCertificate, PeerIdentity, Role, Serial};
use crate::cluster::{Introduction, Verdict};

/// The name that every node's certificate carries for the TLS handshake; who it is stands in the URI.
pub(super) const SERVER_NAME: &str = "marchland.cluster";

/// Why a stream could not be secured, or a certificate not be loaded or made.
#[derive(Debug, thiserror::Error)]
pub enum SecurityError {
    /// A file could not be read or written.
    #[error("{path}: {error}")]
    File {
        /// The file or folder.
        path: PathBuf,
        /// What happened.
        error: String,
    },
    /// A certificate or key is not usable.
    #[error("certificate: {0}")]
    Certificate(String),
    /// The handshake failed: no certificate, one of another authority, or no TLS at all.
    #[error("handshake: {0}")]
    Handshake(String),
    /// The peer closed the connection before it said who it is: a load balancer that looks whether the port is open, or
    /// a process that ended.
    #[error("peer disconnected before identifying itself")]
    Gone,
    /// The peer belongs to another cluster.
    #[error("peer belongs to cluster {found:?}, expected {expected:?}")]
    OtherCluster {
        /// Its cluster.
        found: String,
        /// Ours.
        expected: String,
    },
    /// Another node answers at the address, or one without the role.
    #[error(
        "expected {expected} but reached {found}: check the addresses in the configuration and the peer's certificate"
    )]
    OtherPeer {
        /// Who answered.
        found: String,
        /// Who should have.
        expected: Callee,
    },
    /// The list of denied certificates has it.
    #[error("the certificate of {identity} with serial number {serial} is denied")]
    Denied {
        /// Whose it is.
        identity: String,
        /// Its number.
        serial: Serial,
    },
    /// The authority that signed it is none of ours any more.
    #[error("the certificate of {0} is not signed by a trusted authority")]
    Distrusted(String),
    /// New files that are another node's.
    #[error("the certificate is for {found}, but this is {own}")]
    OtherNode {
        /// Whose it is.
        found: String,
        /// Who this is.
        own: String,
    },
    /// One side's [`Gate`] refused the other.
    #[error("the nodes did not admit each other: {}", .0.as_str_name())]
    NotAdmitted(Verdict),
    /// Nothing came within the time.
    #[error("handshake took longer than {} ms", CONNECT_TIMEOUT.as_millis())]
    Timeout,
}

/// Whom a connection is made to. The certificate of the peer must say the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Callee {
    /// The node of this number, which hosts replicas.
    Shard(NodeId),
    /// Whichever node is there: operators' tools are given addresses without numbers.
    AnyNode,
}

impl Callee {
    fn is(self, peer: &PeerIdentity) -> bool {
        match self {
            Self::Shard(node) => peer.node == node && peer.roles.contains(&Role::Shard),
            Self::AnyNode => peer.is_node(),
        }
    }
}

impl fmt::Display for Callee {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Shard(node) => write!(f, "node {node} (a shard)"),
            Self::AnyNode => f.write_str("a node"),
        }
    }
}

/// Where a node finds its certificates. All PEM, but for the list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TlsFiles {
    /// Certificates of the cluster's authorities: one, or two while one replaces the other.
    pub authority: PathBuf,
    /// The node's own certificate.
    pub certificate: PathBuf,
    /// Its private key.
    pub key: PathBuf,
    /// Certificates that are refused, if there is such a list.
    pub denied: Option<PathBuf>,
}

/// How cluster streams are secured. Cheap to clone; clones share the certificates, and [`ClusterSecurity::reload`]
/// replaces them for all.
#[derive(Clone)]
pub struct ClusterSecurity {
    identity: PeerIdentity,
    mode: Mode,
    gate: Option<Arc<dyn Gate>>,
}

#[derive(Clone)]
enum Mode {
    Mutual(watch::Sender<Arc<Credentials>>),
    Simulated,
}

/// What handshakes are made with.
struct Credentials {
    connector: TlsConnector,
    acceptor: TlsAcceptor,
    trust: Arc<Trust>,
    ends: Option<Duration>,
}

impl ClusterSecurity {
    /// Mutual TLS with the certificates in these files.
    pub fn load(files: &TlsFiles) -> Result<Self, SecurityError> {
        let (identity, credentials) = load(files)?;
        Ok(Self { identity, mode: Mode::Mutual(watch::Sender::new(Arc::new(credentials))), gate: None })
    }

    /// Mutual TLS with certificates in PEM.
    pub fn from_pem(authority: &[u8], certificate: &[u8], key: &[u8]) -> Result<Self, SecurityError> {
        let (identity, credentials) = credentials(authority, certificate, key, Denied::default())?;
        Ok(Self { identity, mode: Mode::Mutual(watch::Sender::new(Arc::new(credentials))), gate: None })
    }

    /// Identities announced over plain streams: for the simulator and for tests.
    #[must_use]
    pub fn simulated(identity: PeerIdentity) -> Self {
        Self { identity, mode: Mode::Simulated, gate: None }
    }

    /// The same certificates, with a gate that judges every connection.
    #[must_use]
    pub fn with_gate(&self, gate: Arc<dyn Gate>) -> Self {
        Self { gate: Some(gate), ..self.clone() }
    }

    /// Uses what the files hold from here on. Connections that are open stay, unless their peer would be refused: those
    /// end.
    ///
    /// # Errors
    /// The files cannot be used, or are another node's. Then everything is as it was.
    pub fn reload(&self, files: &TlsFiles) -> Result<(), SecurityError> {
        let (identity, credentials) = load(files)?;
        if (&identity.cluster, identity.node) != (&self.identity.cluster, self.identity.node) {
            return Err(SecurityError::OtherNode { found: identity.to_string(), own: self.identity.to_string() });
        }
        if let Mode::Mutual(current) = &self.mode {
            current.send_replace(Arc::new(credentials));
        }
        Ok(())
    }

    /// Who this process is, as its certificate said when it started.
    #[must_use]
    pub fn identity(&self) -> &PeerIdentity {
        &self.identity
    }

    /// When this process's certificate expires, since 1970.
    #[must_use]
    pub fn expiry(&self) -> Option<Duration> {
        match &self.mode {
            Mode::Mutual(current) => current.borrow().ends,
            Mode::Simulated => None,
        }
    }

    /// Secures a stream that this process opened to `callee`.
    pub async fn connect<S>(&self, stream: S, callee: Callee) -> Result<ClusterStream<S>, SecurityError>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        self.connect_at(stream, callee, "").await
    }

    /// The same, and tells the gate which address was dialled.
    pub(super) async fn connect_at<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        stream: S,
        callee: Callee,
        address: &str,
    ) -> Result<ClusterStream<S>, SecurityError> {
        in_time(async {
            let mut stream = self.call(stream, callee).await?;
            introduction::meet(&mut stream, self.gate.as_deref(), Some(address), None).await?;
            Ok(stream)
        })
        .await
    }

    /// Returns the introduction of `callee`, and closes the stream. Neither side judges the other.
    pub async fn probe<S>(&self, stream: S, callee: Callee) -> Result<Introduction, SecurityError>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        self.identify(stream, callee).await.map(|(_, introduction)| introduction)
    }

    /// The same, with the identity in its certificate.
    pub async fn identify<S>(&self, stream: S, callee: Callee) -> Result<(PeerIdentity, Introduction), SecurityError>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        in_time(async {
            let mut stream = self.call(stream, callee).await?;
            Ok((stream.peer().clone(), introduction::probe(&mut stream).await?))
        })
        .await
    }

    async fn call<S>(&self, mut stream: S, callee: Callee) -> Result<ClusterStream<S>, SecurityError>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        let stream = match &self.mode {
            Mode::Mutual(current) => {
                let (credentials, later) = in_use(current);
                let name = ServerName::try_from(SERVER_NAME).map_err(|e| SecurityError::Certificate(e.to_string()))?;
                let connecting = credentials.connector.connect(name, stream);
                let stream = connecting.await.map_err(|e| SecurityError::Handshake(e.to_string()))?;
                let peer = credentials.trust.admit(stream.get_ref().1.peer_certificates(), KeyUsage::server_auth())?;
                ClusterStream::tls(stream.into(), peer.certificate.clone(), until_distrusted(peer, later))
            }
            Mode::Simulated => {
                send(&mut stream, self.identity.to_string().as_bytes()).await?;
                let peer = hear(&mut stream).await?;
                ClusterStream::plain(stream, PeerCertificate::announced(peer), self.identity.is_node())
            }
        };
        self.same_cluster(stream.peer())?;
        if !callee.is(stream.peer()) {
            return Err(SecurityError::OtherPeer { found: stream.peer().to_string(), expected: callee });
        }
        Ok(stream)
    }

    /// Secures a stream that this process accepted.
    pub async fn accept<S>(&self, stream: S) -> Result<ClusterStream<S>, SecurityError>
    where
        S: AsyncRead + AsyncWrite + Unpin,
    {
        self.accept_from(stream, None).await
    }

    /// The same, and tells the gate where the peer is.
    pub(super) async fn accept_from<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        mut stream: S,
        from: Option<IpAddr>,
    ) -> Result<ClusterStream<S>, SecurityError> {
        in_time(async {
            let mut stream = match &self.mode {
                Mode::Mutual(current) => {
                    let (credentials, later) = in_use(current);
                    let stream = credentials.acceptor.accept(stream).await.map_err(|error| unheard(&error))?;
                    let peer =
                        credentials.trust.admit(stream.get_ref().1.peer_certificates(), KeyUsage::client_auth())?;
                    self.same_cluster(&peer.certificate.identity)?;
                    ClusterStream::tls(stream.into(), peer.certificate.clone(), until_distrusted(peer, later))
                }
                Mode::Simulated => {
                    let peer = hear(&mut stream).await?;
                    self.same_cluster(&peer)?;
                    send(&mut stream, self.identity.to_string().as_bytes()).await?;
                    let introduces = peer.is_node();
                    ClusterStream::plain(stream, PeerCertificate::announced(peer), introduces)
                }
            };
            introduction::meet(&mut stream, self.gate.as_deref(), None, from).await?;
            Ok(stream)
        })
        .await
    }

    fn same_cluster(&self, peer: &PeerIdentity) -> Result<(), SecurityError> {
        if peer.cluster == self.identity.cluster {
            Ok(())
        } else {
            Err(SecurityError::OtherCluster { found: peer.cluster.clone(), expected: self.identity.cluster.clone() })
        }
    }
}

fn load(files: &TlsFiles) -> Result<(PeerIdentity, Credentials), SecurityError> {
    let read = |path: &PathBuf| {
        text::read_unmarked(path).map_err(|e| SecurityError::File { path: path.clone(), error: e.to_string() })
    };
    let denied = files.denied.as_deref().map(Denied::load).transpose()?.unwrap_or_default();
    let [authority, certificate, key] = [read(&files.authority)?, read(&files.certificate)?, read(&files.key)?];
    let unreadable = [
        (&files.authority, "certificate", first_certificate_of(&authority).err()),
        (&files.certificate, "certificate", first_certificate_of(&certificate).err()),
        (&files.key, "private key", private_key_of(&key).err()),
    ];
    for (path, what, cause) in unreadable {
        if let Some(cause) = cause {
            return Err(SecurityError::File { path: path.clone(), error: format!("no {what} can be read: {cause}") });
        }
    }
    credentials(&authority, &certificate, &key, denied)
}

fn credentials(
    authority: &[u8],
    certificate: &[u8],
    key: &[u8],
    denied: Denied,
) -> Result<(PeerIdentity, Credentials), SecurityError> {
    let bad = |what: &str, e: &dyn fmt::Display| SecurityError::Certificate(format!("{what}: {e}"));
    let trust = Arc::new(Trust::new(authority, denied)?);
    let chain = certificates_of(certificate).map_err(|e| bad("certificate", &e))?;
    let first = chain.first().ok_or_else(|| SecurityError::Certificate("no certificate in the file".into()))?;
    let PeerCertificate { identity, ends, .. } = PeerCertificate::read(first)?;
    let key = private_key_of(key).map_err(|e| bad("key", &e))?;
    let provider = crypto_provider();
    let mut client = ClientConfig::builder_with_provider(provider.clone())
        .with_safe_default_protocol_versions()
        .map_err(|e| bad("provider", &e))?
        .with_root_certificates(trust.roots())
        .with_client_auth_cert(chain.clone(), key.clone_key())
        .map_err(|e| bad("key", &e))?;
    let mut server = ServerConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .map_err(|e| bad("provider", &e))?
        .with_client_cert_verifier(trust.verifier()?)
        .with_single_cert(chain, key)
        .map_err(|e| bad("key", &e))?;
    // A session that is taken up again is not judged again: every connection makes a whole handshake. There are few of
    // them.
    client.resumption = rustls::client::Resumption::disabled();
    server.session_storage = Arc::new(rustls::server::NoServerSessionStorage {});
    server.send_tls13_tickets = 0;
    server.alpn_protocols = vec![introduction::PROTOCOL.to_vec(), b"h2".to_vec()];
    client.alpn_protocols = if identity.is_node() { server.alpn_protocols.clone() } else { vec![b"h2".to_vec()] };
    Ok((identity, Credentials { connector: Arc::new(client).into(), acceptor: Arc::new(server).into(), trust, ends }))
}

/// The credentials in use, and whatever replaces them later: nothing is missed in between.
fn in_use(current: &watch::Sender<Arc<Credentials>>) -> (Arc<Credentials>, watch::Receiver<Arc<Credentials>>) {
    let mut later = current.subscribe();
    let credentials = later.borrow_and_update().clone();
    (credentials, later)
}

/// Resolves when other credentials are in use by which the peer would be refused.
fn until_distrusted(peer: Known, mut later: watch::Receiver<Arc<Credentials>>) -> Distrust {
    Box::pin(async move {
        while later.changed().await.is_ok() {
            let trust = later.borrow_and_update().trust.clone();
            if let Err(error) = trust.readmit(&peer) {
                tracing::warn!(%error, "closing an open connection");
                return error;
            }
        }
        // Nobody is left who could replace them.
        std::future::pending().await
    })
}

/// Why a peer was not heard to the end.
pub(super) fn unheard(error: &std::io::Error) -> SecurityError {
    use std::io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, UnexpectedEof};
    let rustls = error.get_ref().and_then(|error| error.downcast_ref::<rustls::Error>());
    match (error.kind(), rustls) {
        (UnexpectedEof | ConnectionReset | ConnectionAborted | BrokenPipe, _) => SecurityError::Gone,
        (_, Some(rustls::Error::InvalidCertificate(CertificateError::Revoked))) => {
            SecurityError::Handshake("its certificate is denied".into())
        }
        _ => SecurityError::Handshake(error.to_string()),
    }
}

async fn hear<S: AsyncRead + Unpin>(stream: &mut S) -> Result<PeerIdentity, SecurityError> {
    String::from_utf8_lossy(&receive(stream).await?).parse().map_err(|e| SecurityError::Handshake(format!("{e}")))
}

async fn in_time<T>(handshake: impl Future<Output = Result<T, SecurityError>>) -> Result<T, SecurityError> {
    tokio::time::timeout(CONNECT_TIMEOUT, handshake).await.unwrap_or(Err(SecurityError::Timeout))
}

#[cfg(test)]
mod tests;
