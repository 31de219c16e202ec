//! Answers operators: about the node itself, and about its groups by way of the [`Replicas`] registry.

pub(crate) mod backups;
mod console;
mod edge;
mod facts;
pub(crate) mod failed_ticks;
mod goods;
pub(crate) mod peers;
mod queues;
mod realm;
mod rules;
pub(crate) mod safeguards;
mod status;
mod stored;
mod views;

use std::net::SocketAddr;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use futures::StreamExt;
use futures::stream::BoxStream;
use marchland_accounts::Api;
use marchland_admin::failed_tick::FailureId;
use marchland_admin::health::facts::{CertificateFacts, NodeFacts};
use marchland_admin::health::{Finding, judge_node};
use marchland_admin::{
    AdminBackend, Answer, ApiKey, Counts, KnownNode, MemberPages, MetricNames, MintedToken, Pieces, Tickets,
};
use marchland_edge::Edge;
use marchland_proto::cluster::{
    BackupNote, BackupReply, ChangeMapReply, ChangeMapRequest, ChangeRulesReply, ChangeRulesRequest, DivergenceReport,
    DivergenceReports, InspectCode, InspectReply, InspectRequest, Journal, MoveOwnerReply, OperateReply,
    OperateRequest, RealmStatus, RulesReply, RulesRequest, SeedCharactersReply, SeedCharactersRequest, SkipEntryReply,
    StatusReply, TakeCutReply,
};
use marchland_proto::codes::Code;
use marchland_proto::storage::Genesis;
use marchland_raft::{Group, ProposeError, RaftNode};
use marchland_region::{Divergences, RegionPort, RulesLibrary};
use marchland_region_core::{order_rules, skip_entry};
use marchland_router_core::{SignInToken, TokenSigner};
use marchland_storage::log::SharedLog;
use marchland_types::seam::Clock;
use marchland_types::{CutNumber, GroupId, GroupKind, LogIndex, NodeId, WorldId};
use tokio::sync::{oneshot, watch};
use tonic::Status;

use crate::clocks::NodeClock;
use crate::game::library::Library;
use crate::game::loaded::Loaded;
use crate::host::{Hosted, Replicas};
use crate::members::Members;
use crate::metrics::failures::Failures;
use crate::metrics::system::System;
use crate::operations::{self, Operate};
use crate::services::ServiceHub;
use crate::settings::NodeSettings;
use crate::storage::failed_ticks::FailedTicks;
use crate::storage::last_backup::LastBackup;
use crate::storage::scrubber::RotCount;

/// How long a development token is valid.
const TOKEN_VALID_MS: u64 = 24 * 3600 * 1000;
/// What a node waits for at first.
pub(crate) const OPENS_FOLDER: &str = "its data folder to open";

/// Writes metrics, given what is known of the node.
pub type Metrics = Box<dyn Fn(&NodeFacts, MetricNames) -> String + Send + Sync>;

/// Takes a certificate in PEM, and answers why it was not stored.
pub(crate) type Renewals = std::sync::mpsc::SyncSender<(String, oneshot::Sender<Result<(), String>>)>;

/// What only a node that serves pages knows.
pub struct Pages {
    /// Every metric as text.
    pub metrics: Metrics,
    /// The ground for the browser client.
    pub map_json: String,
    /// The files of the game's levels, by id.
    pub levels: std::collections::BTreeMap<String, bytes::Bytes>,
    /// The game, for a browser client that does not know it.
    pub guide_json: String,
    /// Signs tokens in development.
    pub signer: Option<TokenSigner>,
    /// Not only for callers on this machine.
    pub mints_for_anyone: bool,
    /// Other web pages that may read tokens.
    pub origins: Vec<String>,
    /// The world.
    pub world: WorldId,
    /// Its name.
    pub world_name: String,
    /// Where players connect.
    pub ws: String,
}

/// What a node has once its groups are open.
pub(crate) struct Groups {
    pub(crate) raft: RaftNode,
    pub(crate) log: SharedLog,
    /// The genesis of the region in which characters appear.
    pub(crate) entrance: Genesis,
    pub(crate) library: Arc<Library>,
    pub(crate) stalls: marchland_router::Stalls,
}

/// A node's own view of itself. It is there before the node has started, and says what that waits for.
pub struct NodeAdmin<C> {
    pub(crate) node: NodeId,
    world: WorldId,
    world_name: String,
    pub(crate) last_backup: LastBackup,
    pub(crate) divergences: Divergences,
    /// A checksum of the running executable.
    executable: u32,
    /// The release, followed by the commit if the binary knows it.
    pub(crate) version: &'static str,
    pub(crate) schedule: OnceLock<backups::Schedule>,
    pub(crate) clock: NodeClock<C>,
    pub(crate) members: Members,
    started: Duration,
    /// `None` when the node has started.
    waits_for: Mutex<Option<String>>,
    pub(crate) stands_still: AtomicBool,
    /// Filled while the node starts. Operators see it only once `groups` is set.
    pub(crate) replicas: Replicas,
    pub(crate) services: ServiceHub,
    groups: OnceLock<Groups>,
    /// Set once the data folder is open.
    pub(crate) library: OnceLock<Arc<Library>>,
    pub(crate) edge: Arc<OnceLock<Edge>>,
    pub(crate) rot_found: RotCount,
    pages: OnceLock<Pages>,
    pub(crate) reserve_bytes: u64,
    certificates: Mutex<Vec<CertificateFacts>>,
    pub(crate) renewals: OnceLock<Renewals>,
    pub(crate) host: System,
    tickets: Tickets,
    pub(crate) api_keys: OnceLock<Vec<ApiKey>>,
    pub(crate) site_keys: Option<marchland_router::SiteKeys>,
    pub(crate) safeguards: safeguards::Safeguards,
    /// An edge-only process may not ask its peers for their status.
    is_shard: bool,
    pub(crate) dial: OnceLock<console::Dial>,
    pub(crate) failures: Failures,
    failed_ticks: FailedTicks,
    pub(crate) http_address: Option<SocketAddr>,
    has_built_in_accounts: bool,
    /// As in [`marchland_admin::health::facts::NodeFacts::accounts_key`].
    accounts_key: Option<u32>,
    /// If nodes of another world host it.
    realm: watch::Sender<Option<RealmStatus>>,
}

impl<C: Clock> NodeAdmin<C> {
    /// Before the node has started.
    pub fn new(settings: &NodeSettings, clock: C) -> Self {
        let members = Members::new(settings);
        Self {
            node: settings.node,
            world: settings.world,
            world_name: settings.world_name.clone(),
            last_backup: LastBackup::default(),
            divergences: Divergences::default(),
            executable: settings.build,
            version: env!("CARGO_PKG_VERSION"),
            schedule: OnceLock::new(),
            started: clock.monotonic(),
            clock: NodeClock::new(clock, &members),
            members,
            waits_for: Mutex::new(Some(OPENS_FOLDER.into())),
            reserve_bytes: settings.reserve_bytes,
            certificates: Mutex::default(),
            renewals: OnceLock::new(),
            host: System::default(),
            tickets: Tickets::default(),
            api_keys: OnceLock::new(),
            site_keys: settings.accounts.as_ref().map(|accounts| accounts.keys().clone()),
            has_built_in_accounts: settings.built_in.is_some(),
            accounts_key: settings.shard.then(|| settings.built_in.as_ref().map_or(0, |it| it.key.fingerprint())),
            realm: watch::Sender::default(),
            safeguards: Default::default(),
            is_shard: settings.shard,
            dial: OnceLock::new(),
            failures: Failures::default(),
            failed_ticks: FailedTicks::new(&settings.data),
            http_address: None,
            stands_still: AtomicBool::new(false),
            replicas: Replicas::default(),
            services: ServiceHub::default(),
            groups: OnceLock::new(),
            library: OnceLock::new(),
            edge: Arc::default(),
            rot_found: RotCount::default(),
            pages: OnceLock::new(),
        }
    }

    /// The node has not started yet, and cannot before this is there; `None` when it has started.
    pub(crate) fn waits(&self, what: Option<String>) {
        *self.waits_for.lock().unwrap_or_else(PoisonError::into_inner) = what;
    }

    pub(crate) fn waits_for(&self) -> Option<String> {
        self.waits_for.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The certificates that the process uses from now on.
    pub(crate) fn set_certificates(&self, certificates: Vec<CertificateFacts>) {
        *self.certificates.lock().unwrap_or_else(PoisonError::into_inner) = certificates;
    }

    pub(crate) fn certificates(&self) -> Vec<CertificateFacts> {
        self.certificates.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The node's groups are open. Called once.
    pub(crate) fn set_groups(&self, groups: Groups) {
        let _ = self.groups.set(groups);
    }

    /// By how many milliseconds this node's own clock is ahead of the other nodes'; negative when it is behind, `None`
    /// until a majority of them was heard.
    #[must_use]
    pub fn clock_offset_ms(&self) -> Option<i64> {
        self.clock.offset_ms()
    }

    /// Where found rot is counted.
    pub(crate) fn rot_found(&self) -> RotCount {
        self.rot_found.clone()
    }

    /// The node's edge is bound. Called once.
    pub(crate) fn set_edge(&self, edge: Edge) {
        let _ = self.edge.set(edge);
    }

    /// The node serves pages. Called once.
    pub fn set_pages(&self, pages: Pages) {
        let _ = self.pages.set(pages);
    }

    /// A group's replica here, unless it is being rebuilt.
    fn hosted(&self, group: GroupId) -> Option<(Group, Arc<dyn Hosted>)> {
        Some((self.groups.get()?.raft.group(group)?, self.replicas.get(group)?))
    }

    fn region(&self, group: GroupId) -> Option<(Group, Arc<dyn RegionPort>)> {
        self.hosted(group).and_then(|(raft, hosted)| Some((raft, hosted.region()?)))
    }

    fn operations(&self) -> Option<Arc<dyn Operate>> {
        self.groups.get().and_then(|_| self.replicas.get(GroupId::directory(self.world))?.operations())
    }

    /// The rules that the node runs, once its groups are open.
    fn current_rules(&self) -> Option<Arc<Loaded>> {
        self.groups.get().map(|groups| groups.library.current())
    }

    /// Published rules, whose pages replace those of the build.
    fn published(&self) -> Option<Arc<Loaded>> {
        self.library.get()?.other_than_built_in()
    }

    fn players(&self) -> Option<Arc<Api>> {
        self.groups.get().and_then(|_| Some(self.replicas.players(self.world)?.api()))
    }

    async fn skip(&self, group: GroupId, index: LogIndex, order: Vec<u8>) -> SkipEntryReply {
        let refuse = |code: Code, leader: u64, reason: String| SkipEntryReply {
            code: code as u32,
            leader,
            reason,
            ..SkipEntryReply::default()
        };
        let Some((raft, region)) = self.region(group) else {
            return refuse(Code::NotLeader, 0, format!("this node has no replica of {group}"));
        };
        // If a fix was published, the faulty rules must not run another tick.
        let published = self.library.get().filter(|library| library.has_published()).map(|library| library.current());
        let state = region.rules().borrow().state.unwrap_or_default();
        let fix = published.filter(|it| !it.rules.fit(state.rules_version, state.content_hash)).map(|it| it.version);
        let barrier = fix.map(|it| order_rules((it.rules_version, it.content_hash).into(), false).into());
        match raft.skip_after(barrier, index, Bytes::from(order)).await {
            Ok(done) => SkipEntryReply {
                order_index: done.position.index.0,
                tick: region.facts().tick.0,
                ..SkipEntryReply::default()
            },
            Err(ProposeError::NotLeader { leader, .. }) => {
                refuse(Code::NotLeader, leader.map_or(0, |l| l.0), format!("node {} does not lead {group}", self.node))
            }
            Err(ProposeError::Refused { reason, .. }) => refuse(Code::Refused, 0, reason),
            Err(error @ (ProposeError::Unknown { .. } | ProposeError::Fault { .. })) => {
                refuse(Code::Unavailable, 0, error.to_string())
            }
        }
    }

    async fn cut(&self, group: GroupId, number: CutNumber) -> TakeCutReply {
        let refuse = |code: Code, reason| TakeCutReply { code: code as u32, reason, ..TakeCutReply::default() };
        if self.groups.get().is_some()
            && let Some(limit) = self.replicas.cut_limit_below(number).await
        {
            let reason = format!("cut {number} is too far ahead: node {} accepts up to {limit}", self.node);
            return TakeCutReply { number: limit.0, ..refuse(Code::TooLarge, reason) };
        }
        match self.hosted(group) {
            Some((_, hosted)) => hosted.audited().take_cut(number).await,
            None => refuse(Code::NotLeader, format!("this node has no replica of {group}")),
        }
    }
}

impl<C: Clock> AdminBackend for NodeAdmin<C> {
    fn world(&self) -> WorldId {
        self.world
    }

    fn status(&self) -> Answer<'_, StatusReply> {
        Box::pin(async move { self.status_reply() })
    }

    fn take_cut(&self, group: GroupId, number: CutNumber) -> Answer<'_, TakeCutReply> {
        Box::pin(self.cut(group, number))
    }

    fn inspect(&self, group: GroupId, cut: CutNumber) -> Answer<'_, InspectReply> {
        Box::pin(async move {
            match self.hosted(group) {
                Some((_, hosted)) => hosted.audited().inspect(cut).await,
                None => InspectReply {
                    code: InspectCode::NoReplica.into(),
                    reason: format!("node {} has no replica of {group}", self.node),
                    ..InspectReply::default()
                },
            }
        })
    }

    fn inspect_as(&self, InspectRequest { group, cut, hash_only, .. }: InspectRequest) -> Answer<'_, InspectReply> {
        let hosted = if hash_only { self.hosted(GroupId(group)) } else { None };
        match hosted {
            Some((_, hosted)) => Box::pin(async move { hosted.audited().inspect_hash(CutNumber(cut)).await }),
            None => self.inspect(GroupId(group), CutNumber(cut)),
        }
    }

    fn acknowledge_divergences(&self, seen: &DivergenceReports) -> Vec<DivergenceReport> {
        if seen.accepts_loss {
            self.divergences.accept_loss(&seen.reports);
        } else {
            self.divergences.acknowledge(&seen.reports);
        }
        self.divergences.all()
    }

    fn back_up(&self) -> Answer<'_, BackupReply> {
        Box::pin(self.request_backup())
    }

    fn read_cut(&self, InspectRequest { group, cut, since, .. }: InspectRequest) -> Pieces {
        let group = GroupId(group);
        let pieces = match group == GroupId::realm() {
            true => self.players().map(|api| crate::accounts::export(api, since)),
            false => self.hosted(group).and_then(|(_, hosted)| hosted.read_cut(CutNumber(cut), since)),
        };
        pieces.unwrap_or_else(|| {
            let status = Status::not_found(format!("node {} has no replica of {group}", self.node));
            futures::stream::iter([Err(status)]).boxed()
        })
    }

    fn count_goods(&self, InspectRequest { group, cut, .. }: InspectRequest) -> Counts {
        let count = || {
            goods::count(
                &*self.hosted(GroupId(group))?.1,
                self.current_rules()?.game.clone()?,
                GroupId(group),
                CutNumber(cut),
            )
        };
        count().unwrap_or_else(|| futures::stream::iter([Err(Status::unavailable("the replica is not open"))]).boxed())
    }

    fn note_backup(&self, taken_ms: u64) -> u64 {
        self.last_backup.note(taken_ms, &self.clock)
    }

    fn note(&self, note: BackupNote) {
        self.last_backup.describe(note, self.clock.wall_ms());
    }

    fn journal(&self) -> Journal {
        let journal = self.own_journal();
        Journal { failures: self.failed_ticks.complete(journal.failures), ..journal }
    }

    fn failed_tick(&self, id: FailureId) -> Option<BoxStream<'static, std::io::Result<Bytes>>> {
        self.failed_ticks.file_of(id).map(failed_ticks::read)
    }

    fn nodes(&self) -> Vec<KnownNode> {
        self.known_nodes()
    }

    fn http_address(&self) -> Option<SocketAddr> {
        self.http_address
    }

    fn skip_entry(&self, group: GroupId, index: LogIndex, reason: &str, actor: &str) -> Answer<'_, SkipEntryReply> {
        Box::pin(self.skip(group, index, skip_entry(index, reason, actor)))
    }

    fn move_owner(&self, group: GroupId, node: Option<NodeId>) -> Answer<'_, MoveOwnerReply> {
        Box::pin(async move {
            let found = self.groups.get().and_then(|groups| groups.raft.group(group));
            match found {
                Some(raft) => crate::leadership::handover::move_owner(&raft, node).await,
                None => MoveOwnerReply {
                    code: Code::Refused as u32,
                    reason: format!("node {} has no replica of {group}", self.node),
                    leader: 0,
                },
            }
        })
    }

    fn seed(&self, request: SeedCharactersRequest) -> Answer<'_, SeedCharactersReply> {
        Box::pin(async move {
            let refuse = |code: Code, reason: String| SeedCharactersReply {
                code: code as u32,
                reason,
                ..SeedCharactersReply::default()
            };
            let group = GroupId(request.group);
            let (Some(groups), Some((_, hosted))) = (self.groups.get(), self.hosted(group)) else {
                return refuse(Code::NotLeader, format!("this node has no replica of {group}"));
            };
            match (group.kind(), groups.library.current().template(&groups.entrance).clone()) {
                (Some(GroupKind::Vault), Err(reason)) => refuse(Code::Refused, reason),
                (_, template) => hosted.audited().seed(request, template.unwrap_or_default()).await,
            }
        })
    }

    fn change_map(&self, request: ChangeMapRequest) -> Answer<'_, ChangeMapReply> {
        Box::pin(async move {
            let refuse =
                |code: Code, reason: String| ChangeMapReply { code: code as u32, reason, ..ChangeMapReply::default() };
            let group = GroupId(request.group);
            if group.kind() != Some(GroupKind::Directory) {
                return refuse(Code::Refused, format!("{group} is not a directory and has no map"));
            }
            match self.hosted(group) {
                Some((_, hosted)) => hosted.change_map(request).await,
                None => refuse(Code::NotLeader, format!("this node has no replica of {group}")),
            }
        })
    }

    fn change_rules(&self, request: ChangeRulesRequest) -> Answer<'_, ChangeRulesReply> {
        Box::pin(self.rules(request))
    }

    fn published_rules(&self, request: RulesRequest) -> Answer<'_, RulesReply> {
        Box::pin(self.answer_about_rules(request, true))
    }

    fn operate(&self, request: OperateRequest) -> Answer<'_, OperateReply> {
        match self.operations() {
            Some(operations) => Box::pin(async move { operations.answer_staff(request).await }),
            None => Box::pin(std::future::ready(operations::without_replicas())),
        }
    }

    fn renew_certificate(&self, pem: String) -> Answer<'_, Result<(), String>> {
        let (done, result) = oneshot::channel();
        drop(self.renewals.get().map(|renewals| renewals.try_send((pem, done))));
        Box::pin(async { result.await.unwrap_or_else(|_| Err("it cannot store a certificate now".into())) })
    }

    fn edges(&self) -> Vec<String> {
        self.members.for_edge().edges
    }

    fn accounts(&self) -> Option<Arc<Api>> {
        if self.members.is_outside() { None } else { self.players() }
    }

    fn tickets(&self) -> &Tickets {
        &self.tickets
    }

    fn api_keys(&self) -> &[ApiKey] {
        self.api_keys.get().map_or(&[], Vec::as_slice)
    }

    fn findings(&self) -> Vec<Finding> {
        judge_node(&self.facts())
    }

    fn metrics_text(&self, names: MetricNames) -> String {
        self.pages.get().map_or_else(String::new, |p| (p.metrics)(&self.facts(), names))
    }

    fn level_file(&self, id: &str) -> Option<bytes::Bytes> {
        self.published().and_then(|rules| rules.level_file(id)).or_else(|| self.pages.get()?.levels.get(id).cloned())
    }

    fn map_json(&self) -> String {
        let own = || self.pages.get().map_or_else(|| "{}".to_owned(), |p| p.map_json.clone());
        self.published().map_or_else(own, |rules| rules.map_json.clone())
    }

    fn guide_json(&self) -> String {
        let own = || self.pages.get().map_or_else(|| "null".to_owned(), |p| p.guide_json.clone());
        self.published().map_or_else(own, |rules| rules.guide_json.clone())
    }

    fn mint_token(&self, account: &str) -> Option<MintedToken> {
        let pages = self.pages.get()?;
        let token = SignInToken {
            account: account.to_owned(),
            world: pages.world,
            expires_ms: self.clock.wall_ms() + TOKEN_VALID_MS,
        };
        let token = pages.signer.as_ref()?.mint(&token).ok()?;
        Some(MintedToken {
            token,
            world: pages.world_name.clone(),
            ws: pages.ws.clone(),
            edges: self.members.for_edge().edges,
        })
    }

    fn mints_for_anyone(&self) -> bool {
        self.pages.get().is_some_and(|pages| pages.mints_for_anyone)
    }

    fn origins(&self) -> Vec<String> {
        self.pages.get().map_or_else(Vec::new, |pages| pages.origins.clone())
    }

    fn members(&self) -> Vec<MemberPages> {
        let with_pages = self.members.cards(self.members.inside()).filter(|card| !card.http.is_empty());
        with_pages.map(|card| MemberPages { node: card.node, http: card.http }).collect()
    }
}
