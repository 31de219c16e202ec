//! Asks the nodes of a cluster, as operators' tools do: over mutual TLS, with the token, every call with a deadline.
//!
//! A node that does not answer is part of every answer here: never left out, never taken for a healthy one.
//!
//! Calls that other crates use return boxed futures. An `async fn` is compiled again in each crate that awaits it.

mod discovery;
mod failures;
mod inside;
mod probe;

use std::error::Error;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures::TryFutureExt;
use futures::future::{BoxFuture, FutureExt, Shared, join_all};
use futures::{StreamExt, TryStreamExt};
use marchland_proto::cluster::admin_client::AdminClient as Grpc;
use marchland_proto::cluster::operations_client::OperationsClient;
use marchland_proto::cluster::rules_request::What as AboutRules;
use marchland_proto::cluster::{
    BackupNote, BackupReply, BackupRequest, ChangeMapReply, ChangeMapRequest, ChangeRulesReply, ChangeRulesRequest,
    DivergenceReports, InspectReply, InspectRequest, MoveOwnerReply, MoveOwnerRequest, OperateReply, OperateRequest,
    Renewal, RulesReply, RulesRequest, SeedCharactersReply, SeedCharactersRequest, SkipEntryReply, SkipEntryRequest,
    StatusReply, StatusRequest, TakeCutReply, TakeCutRequest, TicketReply, TicketRequest,
};
use marchland_proto::net::{
    CALL_TIMEOUT, ClusterClient, ClusterSecurity, SecurityError, TlsFiles, Transport, cluster_channel,
};
use marchland_types::{CutNumber, GroupId, GroupKind, NodeId, text};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;
use tonic::metadata::{Ascii, MetadataValue};
use tonic::transport::Channel;
use tonic::{Request, Response, Status};

use self::inside::Route;
use self::probe::{Probe, probe};
use crate::audit::REASON_HEADER;
use crate::health::facts::NodeFacts;
use crate::health::{NodeWord, Rejection, StopCheck, WorldHealth, judge_stop, judge_world_as};
use crate::status::NodeView;
use crate::verify::pages;

/// Longest time for one node to say how it is.
const STATUS_WITHIN: Duration = CALL_TIMEOUT;
/// An answer that took longer is not used to compare clocks: a node may have read its own at any moment of it.
const CLOCK_ASKED_WITHIN: Duration = Duration::from_millis(500);
/// Longest time for a region to go on: the node itself gives it 10 s to restore its state.
const SKIP_WITHIN: Duration = Duration::from_secs(15);
/// Longest time for a directory or a vault to read all of its records. Keep-alives notice a dead node much earlier.
const RECORDS_WITHIN: Duration = Duration::from_secs(600);
/// The first backup of a large world may go over a slow link.
const BACKUP_WITHIN: Duration = Duration::from_secs(6 * 3600);
/// Longest time for a thousand characters to be made.
const SEED_WITHIN: Duration = Duration::from_secs(10);
/// Longest time for a directory to take a map: the node itself tries for 5 s.
const MAP_WITHIN: Duration = Duration::from_secs(10);
/// Longest time for a region to be tried by another build: the node itself gives its rules 4 s, and has to fetch the
/// state.
const RULES_WITHIN: Duration = Duration::from_secs(20);
/// What a node allows for an entity of the greatest size.
const TRIAL_PER_ENTITY: Duration = Duration::from_millis(16);
/// Longest time for a region to be handed over: the node itself tries for 3 s.
const MOVE_WITHIN: Duration = Duration::from_secs(6);
/// Longest time for a request about operations: the node itself gives the leader 3 s.
const OPERATE_WITHIN: Duration = Duration::from_secs(4);

/// Why the nodes cannot be asked at all.
#[derive(Debug, thiserror::Error)]
pub enum EndpointError {
    /// A file could not be read.
    #[error("cannot read {path}: {error}")]
    Unreadable {
        /// The file or folder.
        path: PathBuf,
        /// What the operating system said.
        error: std::io::Error,
    },
    /// The file is not what `marchland up` writes.
    #[error("{path} is not a ready file: {reason}")]
    NotReadyFile {
        /// The file or folder.
        path: PathBuf,
        /// What is wrong.
        reason: String,
    },
    /// The file is not an operator profile.
    #[error("{path} is not a valid profile: {reason}")]
    NotProfile {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        reason: String,
    },
    /// No cluster was named, and none was found.
    #[error(
        "no cluster was named: use --profile <PATH>, --ready-file <PATH> or --endpoint <HOST:PORT>, set \
         MARCHLAND_PROFILE, or run this in a folder that has admin.toml or in which `up` is running"
    )]
    NoProfile,
    /// `MARCHLAND_PROFILE` names nothing.
    #[error("MARCHLAND_PROFILE is {0:?}, which does not exist")]
    ProfileVariable(PathBuf),
    /// `up` runs more than once in this folder.
    #[error("several clusters are running here: choose one of {0:?} with --profile")]
    WhichProfile(Vec<PathBuf>),
    /// There is no world of that name.
    #[error("there is no world {named:?}; available worlds: {worlds}")]
    NoWorld {
        /// What was asked for.
        named: String,
        /// What there is.
        worlds: String,
    },
    /// There are several worlds.
    #[error("--world must name one of {worlds}")]
    WhichWorld {
        /// What there is.
        worlds: String,
    },
    /// No node was named.
    #[error("no node address was given")]
    NoAddress,
    /// The token cannot stand in a header.
    #[error("the admin token is empty or contains characters that are not allowed in a header")]
    BadToken,
    /// A certificate or key cannot be used.
    #[error(transparent)]
    Security(#[from] SecurityError),
}

/// A call that got no answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CallError {
    /// Nothing came: the node is away, slow, or not of this cluster.
    #[error("node at {address} did not respond: {reason}")]
    NoAnswer {
        /// Where it should be.
        address: String,
        /// What happened.
        reason: String,
    },
    /// It refuses this caller.
    #[error("node at {address} refused the request: {reason}")]
    Refused {
        /// Where it is.
        address: String,
        /// In words, for a person to read.
        reason: String,
    },
}

impl CallError {
    /// What is wrong with the credentials, if they are the cause.
    #[must_use]
    pub fn rejection(&self) -> Option<Rejection> {
        match self {
            Self::NoAnswer { reason, .. } => Rejection::of_handshake(reason),
            Self::Refused { reason, .. } => Some(Rejection::of_call(reason)),
        }
    }
}

/// Whose nodes are meant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Worlds<'a> {
    /// Those of all worlds.
    All,
    /// Those of the world of this name.
    Named(&'a str),
    /// Those of the only world; an error when there are several.
    Only,
}

/// How to reach the nodes of a cluster, and as whom.
#[derive(Clone)]
pub struct AdminEndpoint {
    /// Cluster addresses of the nodes, `host:port`.
    pub addresses: Vec<String>,
    /// Certificates with the role `admin`, or `viewer` for an operator who only reads.
    pub security: ClusterSecurity,
    /// The admin token.
    pub token: String,
}

/// What is used of a ready file; `marchland up` writes more.
#[derive(Deserialize)]
struct ReadyFile {
    nodes: Vec<ReadyNode>,
    #[serde(default)]
    worlds: Vec<String>,
    admin_token: String,
    authority: PathBuf,
    admin_certificate: PathBuf,
    admin_key: PathBuf,
}

#[derive(Deserialize)]
struct ReadyNode {
    grpc: String,
    #[serde(default)]
    world: String,
}

impl AdminEndpoint {
    /// From the ready file of `marchland up`: the nodes of one world, or of all.
    pub fn from_ready_file(path: &Path, worlds: Worlds<'_>) -> Result<Self, EndpointError> {
        let text = text::read(path).map_err(|error| EndpointError::Unreadable { path: path.to_owned(), error })?;
        let file: ReadyFile = serde_json::from_str(&text)
            .map_err(|e| EndpointError::NotReadyFile { path: path.to_owned(), reason: e.to_string() })?;
        let files = TlsFiles {
            authority: file.authority,
            certificate: file.admin_certificate,
            key: file.admin_key,
            denied: None,
        };
        let world = match (worlds, &file.worlds[..]) {
            (Worlds::All, _) | (Worlds::Only, [] | [_]) => None,
            (Worlds::Named(name), worlds) if worlds.iter().any(|world| world == name) => Some(name),
            (Worlds::Named(name), worlds) => {
                return Err(EndpointError::NoWorld { named: name.to_owned(), worlds: worlds.join(", ") });
            }
            (Worlds::Only, worlds) => return Err(EndpointError::WhichWorld { worlds: worlds.join(", ") }),
        };
        let of_world = |node: &ReadyNode| world.is_none_or(|world| node.world == world);
        Ok(Self {
            addresses: file.nodes.into_iter().filter(|node| of_world(node)).map(|node| node.grpc).collect(),
            security: ClusterSecurity::load(&files)?,
            token: file.admin_token,
        })
    }

    /// Clients for every node. Nothing is connected before the first call.
    pub fn connect<T: Transport>(&self, transport: &T) -> Result<AdminCluster, EndpointError> {
        if self.addresses.is_empty() {
            return Err(EndpointError::NoAddress);
        }
        // While one token replaces the other, the file has both.
        let token = crate::token::tokens(&self.token).next().unwrap_or_default();
        if token.is_empty() {
            return Err(EndpointError::BadToken);
        }
        let mut bearer: MetadataValue<Ascii> =
            format!("Bearer {token}").parse().map_err(|_| EndpointError::BadToken)?;
        bearer.set_sensitive(true);
        let (transport, security) = (transport.clone(), self.security.clone());
        let connect = Arc::new(move |address: &str| AdminNode {
            address: address.to_owned(),
            grpc: Grpc::over(cluster_channel(&transport, &security, address)),
            reconnect: {
                let (transport, security, address) = (transport.clone(), security.clone(), address.to_owned());
                Arc::new(move || cluster_channel(&transport, &security, &address))
            },
            bearer: bearer.clone(),
            looked_up: {
                let (transport, address) = (transport.clone(), address.to_owned());
                async move { transport.look_up(&address).await }.boxed().shared()
            },
            reason: String::new(),
            probe: probe(&transport, &security, address),
            route: Route::Admin,
        });
        let nodes = self.addresses.iter().map(|address| connect(address)).collect();
        let (name, expiry) = (self.security.identity().cluster.clone(), self.security.expiry());
        Ok(AdminCluster { name, expiry, nodes, connect: Some(connect) })
    }
}

type Connect = Arc<dyn Fn(&str) -> AdminNode + Send + Sync>;

/// Every node of a cluster.
#[derive(Clone)]
pub struct AdminCluster {
    name: String,
    /// Of the caller's certificate.
    expiry: Option<Duration>,
    /// `None` inside a node, whose list of nodes is complete.
    connect: Option<Connect>,
    /// One client per address, in the order that was given.
    pub nodes: Vec<AdminNode>,
}

impl AdminCluster {
    /// The cluster's name, which every connection checks against the node's certificate.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The same nodes. They put this reason into the audit record of each change.
    #[must_use]
    pub fn with_reason(&self, reason: &str) -> Self {
        let nodes = self.nodes.iter().map(|node| AdminNode { reason: reason.to_owned(), ..node.clone() }).collect();
        Self { nodes, ..self.clone() }
    }
}

/// One node.
#[derive(Clone)]
pub struct AdminNode {
    address: String,
    grpc: Grpc<Channel>,
    reconnect: crate::Reconnect,
    bearer: MetadataValue<Ascii>,
    /// Awaited before a call's deadline starts, because a slow name server takes longer than that.
    looked_up: Shared<BoxFuture<'static, ()>>,
    reason: String,
    probe: Probe,
    route: Route,
}

impl AdminNode {
    /// Where it is, `host:port`.
    #[must_use]
    pub fn address(&self) -> &str {
        &self.address
    }

    /// How it is.
    pub fn status(&self) -> BoxFuture<'_, Result<StatusReply, CallError>> {
        Box::pin(async move {
            let request = self.request(StatusRequest {});
            match &self.route {
                Route::Admin => self.within(STATUS_WITHIN, self.grpc.clone().status(request)).await,
                Route::Peer(peer) => self.within(inside::ANSWER_WITHIN, peer.clone().status(request)).await,
                Route::Own(backend) => Ok(backend.status().await),
            }
        })
    }

    /// Has it commit a cut in a group that it owns. The outcome of a call without an answer is unknown.
    pub fn take_cut(&self, group: GroupId, number: CutNumber) -> BoxFuture<'_, Result<TakeCutReply, CallError>> {
        Box::pin(async move {
            let request = self.request(TakeCutRequest { group: group.0, number: number.0 });
            match &self.route {
                Route::Admin => self.within(CALL_TIMEOUT, self.grpc.clone().take_cut(request)).await,
                Route::Peer(peer) => self.within(CALL_TIMEOUT, peer.clone().take_cut(request)).await,
                Route::Own(backend) => self.within_own(CALL_TIMEOUT, backend.take_cut(group, number)).await,
            }
        })
    }

    /// What its replica of a group looked like at a cut.
    pub fn inspect(&self, group: GroupId, cut: CutNumber) -> BoxFuture<'_, Result<InspectReply, CallError>> {
        Box::pin(async move {
            self.inspect_as(InspectRequest { group: group.0, cut: cut.0, ..InspectRequest::default() }).await
        })
    }

    pub(crate) async fn inspect_as(&self, asked: InspectRequest) -> Result<InspectReply, CallError> {
        let (request, mut grpc, group) = (|| self.request(asked), self.grpc.clone(), GroupId(asked.group));
        let limit = if group.kind() == Some(GroupKind::Region) { CALL_TIMEOUT } else { RECORDS_WITHIN };
        let stream = match &self.route {
            Route::Admin => self.within(CALL_TIMEOUT, grpc.inspect_pages(request())).await,
            Route::Peer(peer) => self.within(CALL_TIMEOUT, peer.clone().inspect_pages(request())).await,
            Route::Own(backend) => return self.within_own(limit, backend.inspect_as(asked)).await,
        };
        let mut stream = stream?;
        // Each page has its own deadline, because a large state may take any time in all.
        let Some(mut reply) = self.within(limit, stream.message().map_ok(Response::new)).await? else {
            return Err(CallError::NoAnswer { address: self.address.clone(), reason: "the reply is empty".into() });
        };
        while let Some(page) = self.within(limit, stream.message().map_ok(Response::new)).await? {
            pages::join(&mut reply, page);
        }
        Ok(reply)
    }

    /// The whole state of that replica at the cut. A directory or a vault must be asked before it takes the cut.
    pub async fn read_cut(&self, asked: InspectRequest) -> Result<crate::Pieces, CallError> {
        // Streams that wait for a slow store would fill a shared connection's window, and block all other calls on it.
        let is_region = GroupId(asked.group).kind() == Some(GroupKind::Region);
        let (request, channel) = (self.request(asked), || (!is_region).then(&*self.reconnect));
        let stream = match &self.route {
            Route::Admin => {
                self.within(CALL_TIMEOUT, channel().map_or(self.grpc.clone(), Grpc::over).read_cut(request)).await?
            }
            Route::Peer(peer) => {
                let mut peer = channel().map_or(*peer.clone(), OperationsClient::over);
                self.within(CALL_TIMEOUT, peer.read_cut(request)).await?
            }
            Route::Own(backend) => return Ok(backend.read_cut(asked)),
        };
        Ok(stream.try_filter_map(|it| std::future::ready(Ok(it.piece))).boxed())
    }

    /// The goods in its replica of a group at a cut. It must be asked at the same times as [`Self::read_cut`].
    pub async fn count_goods(&self, group: GroupId, cut: CutNumber) -> Result<crate::Counts, CallError> {
        let request = self.request(InspectRequest { group: group.0, cut: cut.0, ..InspectRequest::default() });
        Ok(match &self.route {
            Route::Admin => Box::pin(self.within(CALL_TIMEOUT, self.grpc.clone().count_goods(request)).await?),
            Route::Peer(peer) => Box::pin(self.within(CALL_TIMEOUT, peer.clone().count_goods(request)).await?),
            Route::Own(backend) => backend.count_goods(request.into_inner()),
        })
    }

    /// Gives it a new certificate for its key.
    pub fn renew_certificate(&self, certificate: String) -> BoxFuture<'_, Result<(), CallError>> {
        Box::pin(async move {
            let request = self.request(Renewal { certificate });
            let reason = self.within(CALL_TIMEOUT, self.grpc.clone().renew_certificate(request)).await?.refusal;
            if reason.is_empty() { Ok(()) } else { Err(CallError::Refused { address: self.address.clone(), reason }) }
        })
    }

    /// Removes findings about divergences that an operator has seen, or accepts their loss.
    pub fn acknowledge_divergences(&self, seen: DivergenceReports) -> BoxFuture<'_, Result<(), CallError>> {
        Box::pin(async move {
            let request = self.request(seen);
            self.within(CALL_TIMEOUT, self.grpc.clone().acknowledge_divergences(request)).await.map(drop)
        })
    }

    /// Reports a complete backup.
    pub async fn note_backup(&self, taken_ms: u64) -> Result<BackupNote, CallError> {
        self.note(BackupNote { taken_ms, ..BackupNote::default() }).await
    }

    /// Reports a backup in detail, or a result of `verify`.
    pub fn note(&self, note: BackupNote) -> BoxFuture<'_, Result<BackupNote, CallError>> {
        Box::pin(async move {
            let request = self.request(note);
            match &self.route {
                Route::Admin => self.within(CALL_TIMEOUT, self.grpc.clone().note_backup(request)).await,
                Route::Peer(peer) => self.within(CALL_TIMEOUT, peer.clone().note_backup(request)).await,
                Route::Own(backend) => Ok(backend.take_note(request.into_inner())),
            }
        })
    }

    /// Has it write a backup to its own destination.
    pub(crate) async fn back_up(&self, actor: Option<String>) -> Result<BackupReply, CallError> {
        let request = self.request(BackupRequest { actor: actor.clone() });
        match &self.route {
            Route::Admin => self.within(BACKUP_WITHIN, self.grpc.clone().back_up(request)).await,
            Route::Peer(peer) => self.within(BACKUP_WITHIN, peer.clone().back_up(request)).await,
            Route::Own(backend) => {
                self.within_own(BACKUP_WITHIN, Box::pin(crate::back_up_here(backend.clone(), actor))).await
            }
        }
    }

    /// Has a region whose group it leads go on without an entry. The outcome of a call without an answer is unknown.
    pub async fn skip_entry(&self, request: SkipEntryRequest) -> Result<SkipEntryReply, CallError> {
        let request = self.request(request);
        self.within(SKIP_WITHIN, self.grpc.clone().skip_entry(request)).await
    }

    /// Has it hand a region that it owns to another node; `None` chooses the node with the most of the log.
    pub fn move_owner(&self, group: GroupId, to: Option<NodeId>) -> BoxFuture<'_, Result<MoveOwnerReply, CallError>> {
        Box::pin(async move {
            let request = self.request(MoveOwnerRequest { group: group.0, node: to.map_or(0, |node| node.0) });
            self.within(MOVE_WITHIN, self.grpc.clone().move_owner(request)).await
        })
    }

    /// Has it do a part of making many characters. Given again, it changes nothing.
    pub fn seed(&self, request: SeedCharactersRequest) -> BoxFuture<'_, Result<SeedCharactersReply, CallError>> {
        Box::pin(async move {
            let request = self.request(request);
            self.within(SEED_WITHIN, self.grpc.clone().seed_characters(request)).await
        })
    }

    /// Has it tell the region map, or change it. Given again, the same order changes nothing.
    pub fn change_map(&self, request: ChangeMapRequest) -> BoxFuture<'_, Result<ChangeMapReply, CallError>> {
        Box::pin(async move {
            let request = self.request(request);
            self.within(MAP_WITHIN, self.grpc.clone().change_map(request)).await
        })
    }

    /// Has it try whether its build can take a region over, or have a region that it owns wait for other rules.
    pub fn change_rules(&self, request: ChangeRulesRequest) -> BoxFuture<'_, Result<ChangeRulesReply, CallError>> {
        self.change_rules_of(0, request)
    }

    /// The same, with the time that a trial on so many entities may take.
    pub(crate) fn change_rules_of(
        &self,
        entities: u32,
        request: ChangeRulesRequest,
    ) -> BoxFuture<'_, Result<ChangeRulesReply, CallError>> {
        Box::pin(async move {
            let request = self.request(request);
            let limit = RULES_WITHIN + TRIAL_PER_ENTITY * entities;
            match &self.route {
                Route::Admin => self.within(limit, self.grpc.clone().change_rules(request)).await,
                Route::Peer(peer) => self.within(limit, peer.clone().change_rules(request)).await,
                Route::Own(backend) => self.within_own(limit, backend.change_rules(request.into_inner())).await,
            }
        })
    }

    /// Gives it published files, or asks about its rules. Every such request may be repeated.
    pub(crate) async fn rules(&self, what: AboutRules) -> Result<RulesReply, CallError> {
        let limit = if matches!(what, AboutRules::Describe(_)) { STATUS_WITHIN } else { RULES_WITHIN };
        let request = self.request(RulesRequest { what: Some(what) });
        self.within(limit, self.grpc.clone().rules(request)).await
    }

    /// Orders or lists operations, or asks for the regions. An order with a key may be given again.
    pub fn operate(&self, request: OperateRequest) -> BoxFuture<'_, Result<OperateReply, CallError>> {
        Box::pin(async move {
            let request = self.request(request);
            self.within(OPERATE_WITHIN, self.grpc.clone().operate(request)).await
        })
    }

    /// Has it take a ticket for its HTTP API.
    pub fn admit_ticket(&self, request: TicketRequest) -> BoxFuture<'_, Result<TicketReply, CallError>> {
        Box::pin(async move {
            let request = self.request(request);
            self.within(CALL_TIMEOUT, self.grpc.clone().admit_ticket(request)).await
        })
    }

    fn request<M>(&self, message: M) -> Request<M> {
        let mut request = Request::new(message);
        request.metadata_mut().insert("authorization", self.bearer.clone());
        if !self.reason.is_empty() {
            request.metadata_mut().insert_bin(REASON_HEADER, MetadataValue::from_bytes(self.reason.as_bytes()));
        }
        request
    }

    async fn within<M>(
        &self,
        limit: Duration,
        call: impl Future<Output = Result<Response<M>, Status>>,
    ) -> Result<M, CallError> {
        let address = self.address.clone();
        self.looked_up.clone().await;
        match tokio::time::timeout(limit, call).await {
            Ok(Ok(response)) => Ok(response.into_inner()),
            Ok(Err(status)) => Err(match status.code() {
                tonic::Code::Unauthenticated | tonic::Code::PermissionDenied | tonic::Code::Unimplemented => {
                    CallError::Refused { address, reason: status.message().to_owned() }
                }
                _ => {
                    let rejection = if has_connected(&status) { (self.probe)().await } else { None };
                    CallError::NoAnswer { address, reason: rejection.unwrap_or_else(|| reason(&status)) }
                }
            }),
            Err(_) => Err(CallError::NoAnswer { address, reason: format!("timed out after {} ms", limit.as_millis()) }),
        }
    }
}

/// Whether a call failed on a connection that had been made.
fn has_connected(status: &Status) -> bool {
    let mut causes = std::iter::successors(status.source(), |cause| Error::source(*cause)).peekable();
    causes.peek().is_some() && !causes.any(|cause| cause.is::<tonic::ConnectError>())
}

/// The innermost cause says what went wrong: "connection refused", not "transport error".
fn reason(status: &Status) -> String {
    let mut cause: &dyn Error = status;
    while let Some(next) = cause.source() {
        cause = next;
    }
    if cause.source().is_none() && std::ptr::addr_eq(cause, std::ptr::from_ref::<Status>(status)) {
        status.message().to_owned()
    } else {
        cause.to_string()
    }
}

/// What every node says of itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct ClusterView {
    /// One answer per address.
    pub nodes: Vec<NodeAnswer>,
}

/// One node's answer, or why there is none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct NodeAnswer {
    /// Where it is, `host:port`.
    pub address: String,
    /// Its status.
    pub status: Option<NodeView>,
    /// Why there is none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl ClusterView {
    /// Whether every node answered, is ready, and no replica has stopped or differs.
    #[must_use]
    pub fn healthy(&self) -> bool {
        self.nodes.iter().all(|node| {
            node.status.as_ref().is_some_and(|s| {
                s.ready && s.groups.iter().all(|g| g.fault.is_empty() && !g.diverged && g.halted_index == 0)
            })
        })
    }
}

/// What the nodes of a cluster said when they were asked, all at once: a node that is away delays the others by
/// nothing.
pub struct Words(Vec<Word>, Option<Duration>);

struct Word {
    address: String,
    said: Result<StatusReply, CallError>,
    /// When it said that, by the asker's clock; of no meaning alone. `None` if the answer took so long that this says
    /// nothing of clocks.
    at_ms: Option<i64>,
}

/// Asks every node how it is: those that were added too, and not those that have left.
pub fn ask_all(cluster: &AdminCluster) -> BoxFuture<'_, Words> {
    Box::pin(async move {
        let words = ask_each(cluster).await;
        let said: Vec<_> =
            words.0.iter().filter_map(|word| Some((word.address.as_str(), word.said.as_ref().ok()?))).collect();
        match cluster.changed(&said) {
            Some(current) => ask_each(&current).await,
            None => words,
        }
    })
}

pub(crate) async fn ask_each(cluster: &AdminCluster) -> Words {
    let began = Instant::now();
    let ask = async |node: &AdminNode| {
        let asked = began.elapsed();
        let said = node.status().await;
        let answered = began.elapsed();
        // The node read its clock somewhere in between.
        let at_ms = (answered - asked < CLOCK_ASKED_WITHIN).then(|| ((asked + answered) / 2).as_millis() as i64);
        Word { address: node.address().to_owned(), said, at_ms }
    };
    Words(join_all(cluster.nodes.iter().map(ask)).await, cluster.expiry)
}

impl Words {
    /// In the order of the cluster's nodes.
    pub(crate) fn replies(&self) -> impl Iterator<Item = Result<&StatusReply, &CallError>> + Clone {
        self.0.iter().map(|word| word.said.as_ref())
    }

    pub(crate) fn replies_mut(&mut self) -> impl Iterator<Item = &mut StatusReply> {
        self.0.iter_mut().filter_map(|word| word.said.as_mut().ok())
    }

    /// Whether all is well.
    #[must_use]
    pub fn health(&self) -> WorldHealth {
        let word = |Word { address, said, at_ms }: &Word| NodeWord {
            address: address.clone(),
            said: said.as_ref().map(NodeFacts::from).map_err(|error| match error {
                CallError::NoAnswer { reason, .. } | CallError::Refused { reason, .. } => reason.clone(),
            }),
            rejection: said.as_ref().err().and_then(CallError::rejection),
            ahead_ms: said
                .as_ref()
                .ok()
                .filter(|said| said.wall_ms != 0)
                .and_then(|said| Some(said.wall_ms as i64 - (*at_ms)?)),
        };
        judge_world_as(&self.0.iter().map(word).collect::<Vec<_>>(), self.1)
    }

    /// Whether this node can stop now, or else any one node.
    #[must_use]
    pub fn safe_to_stop(&self, node: Option<NodeId>) -> StopCheck {
        let facts = Vec::from_iter(self.replies().flatten().map(NodeFacts::from));
        let listed = self.replies().flatten().flat_map(|said| said.cards.iter().map(|it| it.node).chain([said.node]));
        judge_stop(&Vec::from_iter(&facts), &listed.map(NodeId).collect(), node)
    }

    /// What each of them said.
    #[must_use]
    pub fn view(&self) -> ClusterView {
        let answer = |Word { address, said, .. }: &Word| NodeAnswer {
            address: address.clone(),
            status: said.as_ref().ok().map(NodeView::from),
            error: said.as_ref().err().map(ToString::to_string),
        };
        ClusterView { nodes: self.0.iter().map(answer).collect() }
    }
}

/// Asks every node how it is, and tells what each said.
pub async fn cluster_status(cluster: &AdminCluster) -> ClusterView {
    ask_all(cluster).await.view()
}
