//! Operations on a node. This file answers operators.
//!
//! - `driver.rs` and `steps.rs` carry operations out, and `nodes.rs` adds and drains nodes;
//! - `reports.rs` finds out how the regions are, and `load.rs` turns that into the balancer's input;
//! - `audit.rs` lists the audit log, and settles the records of calls;
//! - `cells.rs` collects pictures of layers for the console;
//! - `inspection.rs` reads entities, resources and keys for the inspector;
//! - `placement.rs` moves the replicas of a placed world;
//! - `pool.rs` creates regions for instances, and `groups.rs` adds vaults and service groups;
//! - `characters.rs` changes and finds characters, for the players' API and for game masters;
//! - `migrate.rs` raises a directory that an earlier release has left;
//! - `publish.rs` stores published rules, and `switch.rs` gives them to the regions;
//! - `upgrade.rs` gives the services and the regions the rules of a build;
//! - `services.rs` reaches the service groups, and upgrades them.

mod audit;
mod cells;
mod characters;
mod driver;
mod groups;
mod growth;
mod inspection;
mod invitation;
mod load;
mod migrate;
mod nodes;
mod placement;
mod pool;
mod publish;
mod reports;
mod services;
mod steps;
mod switch;
mod upgrade;

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use marchland_admin::Answer;
use marchland_edge::Edge;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::operations_client::OperationsClient;
use marchland_proto::cluster::{CallAnswer, CharacterQuery, LookRequest, OperateReply, OperateRequest, RegionCall};
use marchland_proto::codes::Code;
use marchland_proto::net::ClusterClient;
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{Operation, OperationOrder};
use marchland_proto::trace::traced;
use marchland_raft::{Group, RaftNode, Role};
use marchland_region::RegionsService;
use marchland_router::{DirectoryService, OrderError, Peers, ReadError};
use marchland_router_core::RegionMap;
use marchland_router_core::operation::{Objection, check_size, preview};
use marchland_types::{GroupId, NodeId, Tick, WorldId, point};

pub(crate) use self::inspection::Inspections;
pub(crate) use self::publish::CHUNK_BYTES as FILE_CHUNK_BYTES;
pub(crate) use self::reports::RecentReports;
pub(crate) use self::switch::Refusals;
use crate::clocks::NodeClock;
use crate::game::library::Library;
use crate::game::served::BuildRules;
use crate::members::Members;
use crate::seams::Seams;
use crate::services::ServiceHub;

/// How long another node may take to answer.
const ANSWER_WITHIN: Duration = Duration::from_secs(3);

/// Why a request has no answer.
#[derive(Debug, thiserror::Error)]
enum Unanswered {
    #[error("{0}")]
    Refused(String),
    #[error(transparent)]
    Objection(#[from] Objection),
    #[error("{0}")]
    Unavailable(String),
    #[error("the directory cannot accept the request: {0}")]
    Order(#[from] OrderError),
    #[error(transparent)]
    Read(#[from] ReadError),
}

impl From<Unanswered> for OperateReply {
    fn from(why: Unanswered) -> Self {
        let code = match why {
            Unanswered::Refused(_) | Unanswered::Objection(_) => Code::Refused,
            Unanswered::Unavailable(_) | Unanswered::Order(_) | Unanswered::Read(_) => Code::Unavailable,
        };
        Self { code: code as u32, reason: why.to_string(), ..Self::default() }
    }
}

/// The answer of an edge, and of a node that starts.
pub(super) fn without_replicas() -> OperateReply {
    Unanswered::Unavailable("this node has no open replicas: use a node that does".into()).into()
}

/// [`Operations`] without its type parameter.
pub(super) trait Operate: Send + Sync {
    /// Passes on what only the directory's leader, or a region's owner, can answer.
    fn answer(&self, request: OperateRequest) -> Answer<'_, OperateReply>;

    /// The same for a request that may have an audit record.
    fn answer_staff(&self, request: OperateRequest) -> Answer<'_, OperateReply>;

    /// Answers what another node has passed on.
    fn answer_here(&self, request: OperateRequest) -> Answer<'_, OperateReply>;

    /// Waits briefly until this node's copy of the directory has all that was committed before the call.
    /// Returns whether it has.
    fn catch_up(&self) -> Answer<'_, bool>;
}

type Directory<S> = DirectoryService<Group, <S as Seams>::Keyed, NodeClock<<S as Seams>::Clock>>;

/// What operations need of a node.
pub(super) struct Operations<S: Seams> {
    pub(super) directory: Arc<Directory<S>>,
    pub(super) raft: RaftNode,
    pub(super) regions: RegionsService,
    pub(super) services: ServiceHub,
    pub(super) edge: Arc<OnceLock<Edge>>,
    pub(super) peers: Peers<S::Transport>,
    pub(super) members: Members,
    pub(super) clock: NodeClock<S::Clock>,
    pub(super) recent: RecentReports,
    pub(super) inspections: Inspections,
    pub(super) executor: S::Executor,
    pub(super) library: Arc<Library>,
    pub(super) refusals: Refusals,
    pub(super) audit_index: tokio::sync::Mutex<audit::AuditIndex>,
    pub(super) keyed: S::KeyedNode,
}

impl<S: Seams> Operate for Operations<S> {
    fn answer(&self, request: OperateRequest) -> Answer<'_, OperateReply> {
        if self.members.is_outside() {
            let why = Unanswered::Unavailable(format!(
                "node {} is not a member of the world: use a node that is",
                self.members.own()
            ));
            return Box::pin(std::future::ready(why.into()));
        }
        if let Some(What::Call(call)) = &request.what {
            let region = call.region;
            return Box::pin(async move {
                match self.owner(region).await.filter(|owner| *owner != self.members.own()) {
                    Some(owner) => self.ask(owner, request).await.unwrap_or_else(Into::into),
                    None => self.answer_here(request).await,
                }
            });
        }
        if let Some(What::Service(request)) = request.what {
            return Box::pin(async move { self.pass_to_service(&request).await.unwrap_or_else(Into::into) });
        }
        let is_local = matches!(
            request.what,
            Some(What::Look(LookRequest { local: true, .. }) | What::Cells(_) | What::Inspect(_))
        );
        if self.leads() || is_local {
            return self.answer_here(request);
        }
        Box::pin(async move {
            let Some(leader) = self.directory.group().status().leader else {
                return Unanswered::Unavailable("the directory has no leader: see `health`".into()).into();
            };
            self.ask(leader.node(), request).await.unwrap_or_else(Into::into)
        })
    }

    fn answer_staff(&self, request: OperateRequest) -> Answer<'_, OperateReply> {
        Box::pin(async move {
            match self.fit_to_directory(request).await {
                Some(request) => self.answer(request).await,
                None => OperateReply::default(),
            }
        })
    }

    fn answer_here(&self, request: OperateRequest) -> Answer<'_, OperateReply> {
        Box::pin(async move { self.reply(request).await.unwrap_or_else(Into::into) })
    }

    fn catch_up(&self) -> Answer<'_, bool> {
        Box::pin(self.catch_up_with_leader())
    }
}

impl<S: Seams> Operations<S> {
    pub(crate) fn leads(&self) -> bool {
        matches!(self.directory.group().status().role, Role::Leader(_))
    }

    /// The published rules, or else those of this build.
    fn rules(&self) -> BuildRules {
        self.library.current().rules
    }

    fn others(&self) -> BTreeSet<NodeId> {
        &self.members.inside() - &[self.members.own()].into()
    }

    async fn map(&self) -> Result<RegionMap, Unanswered> {
        self.directory
            .view()
            .map()
            .await?
            .ok_or_else(|| Unanswered::Unavailable("the world is not initialised yet".into()))
    }

    async fn ask(&self, node: NodeId, request: OperateRequest) -> Result<OperateReply, Unanswered> {
        let silent = || Unanswered::Unavailable(format!("node {node} does not respond"));
        let mut client =
            OperationsClient::over(self.peers.channel(node, &self.members.reached_at(node).ok_or_else(silent)?));
        match tokio::time::timeout(ANSWER_WITHIN, client.operate(traced(request))).await {
            Ok(Ok(reply)) => Ok(reply.into_inner()),
            Ok(Err(_)) | Err(_) => Err(silent()),
        }
    }

    async fn reply(&self, request: OperateRequest) -> Result<OperateReply, Unanswered> {
        let mut reply = OperateReply::default();
        let Some(mut what) = request.what else {
            if self.regions.regions().iter().any(|region| region.rules().borrow().waits) {
                return Err(Unanswered::Refused(format!(
                    "node {} has other rules than the world",
                    self.raft.replica().node()
                )));
            }
            return Ok(reply);
        };
        if !matches!(
            what,
            What::Look(LookRequest { local: true, .. })
                | What::Own(_)
                | What::Call(_)
                | What::Reports(_)
                | What::Cells(_)
                | What::Inspect(_)
                | What::Scan(_)
                | What::Service(_)
                | What::Record(_)
        ) {
            let current = self.directory.group().read_barrier().await;
            current.map_err(|error| Unanswered::Unavailable(format!("{error}: see `health`")))?;
        }
        if let What::Order(order) | What::DryRun(order) = &mut what
            && let Some(Change::Replica(wanted)) = &mut order.change
            && GroupId(wanted.group).world() == WorldId(0)
            && GroupId(wanted.group) != GroupId::realm()
        {
            wanted.group = self.group_id(GroupId(wanted.group).serial()).0;
        }
        match what {
            What::Order(order) => reply.operations.extend(self.order(order).await?),
            What::DryRun(order) => {
                let (order, all) = (self.complete(order).await?, self.directory.view().operations().await?);
                reply.operations.push(preview(&self.map().await?, &all, order)?);
            }
            What::Own(change) => reply.nodes.push(self.own_look(change).await?),
            What::Nodes(_) => reply.nodes = self.list_nodes().await,
            What::List(page) => return self.list(page).await,
            What::Look(look) => reply.world = Some(self.look(look).await?),
            What::Call(call) => reply.call = Some(self.call(call).await?),
            What::Reports(request) => reply.reports = self.own_reports(request).await,
            What::Inspect(request) => return self.inspect(&request).await,
            What::Scan(scan) => reply.inspected = self.own_scan(scan).await?,
            What::Cells(query) => reply.cells = Some(self.picture(query).await?),
            What::Service(request) => reply.service = Some(self.ask_service(request).await?),
            What::Services(setup) => self.set_services(setup).await?,
            What::Publications(_) => reply.publications = self.publications().await?,
            What::Upgraded(version) => drop(self.commit(Body::Upgraded(version)).await?),
            What::Cover(area) => self.cover(area).await?,
            What::Pool(wanted) => self.grow_pool(wanted).await?,
            What::Characters(order) => return self.change_characters(order).await,
            What::Find(CharacterQuery { list: Some(query), .. }) => {
                reply.players = Some(self.directory.players(&query).await?)
            }
            What::Find(CharacterQuery { what: Some(query), .. }) => {
                let (characters, account) = self.directory.find_characters(query).await?;
                (reply.characters, reply.account) = (characters, Some(account));
            }
            What::Record(query) => reply.record = self.own_record(query).await?.unwrap_or_default(),
            What::Find(_) | What::Moderate(_) | What::Job(_) | What::Worlds(_) => {
                return Err(Unanswered::Refused("the request is malformed".into()));
            }
            What::MakeWay(node) => {
                let group = self.directory.group();
                if NodeId(node) == self.members.own()
                    && let Some(heir) = group.heirs().into_iter().next()
                {
                    group.transfer_leadership(heir).await.map_err(|why| Unanswered::Unavailable(why.to_string()))?;
                }
            }
            What::Placement(_) => {
                reply.directory_index = self.directory.group().applied().map_or(0, |applied| applied.index.0);
                reply.placement_epoch =
                    self.directory.view().operations().await?.placement.map_or(0, |table| table.epoch)
            }
        }
        Ok(reply)
    }

    async fn call(&self, call: RegionCall) -> Result<CallAnswer, Unanswered> {
        let number = call.region;
        let Some(region) = self.regions.region(self.group_id(number)) else {
            return Err(
                match self.members.registry.placement().is_some_and(|table| table.get(self.group_id(number)).is_some())
                {
                    true => Unanswered::Unavailable(format!("region {number} has no owner: see `health`")),
                    false => Objection::NoRegion(number).into(),
                },
            );
        };
        let answer = region.call(call.order.unwrap_or_default(), call.since_tick.map(Tick)).await;
        answer.ok_or_else(|| Unanswered::Unavailable(format!("region {number} is not committing ticks: see `health`")))
    }

    async fn order(&self, mut order: OperationOrder) -> Result<Option<Operation>, Unanswered> {
        check_size(&order)?;
        (order.known, order.version) = (Vec::new(), 0);
        // An order that is given again is answered with its operation, whatever has become of the nodes since.
        let is_repeated = self.directory.view().knows_key(&order.key).await?;
        if !is_repeated {
            order = self.complete(order).await?;
            if matches!(order.change, Some(Change::Upgrade(_))) {
                self.enable_upgrades().await?;
            }
        }
        let operation = self.commit(Body::Operation(order)).await?;
        point!("operation.ordered");
        Ok(operation)
    }

    /// A node ends when it meets a new region whose rules it lacks, so none is made during an upgrade.
    async fn other_rules(&self) -> Option<String> {
        let others = self.others().into_iter();
        let replies = futures::future::join_all(others.map(|node| self.ask(node, OperateRequest::default()))).await;
        replies.into_iter().flatten().find(|reply| reply.code == Code::Refused as u32).map(|reply| reply.reason)
    }

    async fn commit(&self, entry: Body) -> Result<Option<Operation>, Unanswered> {
        let answer = self.directory.order(entry).await?;
        match Code::from_u32(answer.code) {
            Some(Code::Ok) => Ok(answer.operation),
            Some(Code::Unavailable) => Err(Unanswered::Unavailable(answer.reason)),
            _ => Err(Unanswered::Refused(answer.reason)),
        }
    }
}
