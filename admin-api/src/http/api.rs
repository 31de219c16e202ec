//! Operations over HTTP and JSON, below `/api/v1`.
//!
//! A caller shows a ticket as a bearer token. Browsers never add one by themselves, so a page of another site cannot
//! give orders. Without a ticket there is only the map, as this node knows it and without players' positions.

use std::time::Duration;

use axum::extract::rejection::{JsonRejection, PathRejection, QueryRejection};
use axum::extract::{Path, Query, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Json};
use futures::future::join_all;
use marchland_accounts::{Action, Moderation};
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{LookRequest, OperateReply, OperateRequest};
use marchland_proto::codes::Code;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::region_split::Line;
use marchland_proto::storage::{
    BalancerChange, GroupCounts, NodeChange, OperationOrder, Publication, RegionMerge, RegionMove, RegionSplit,
    ReplicaCount,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::Backend;
use super::session::{Presented, signed_in};
use crate::AdminBackend;
use crate::audit::Audit;
use crate::client::AdminCluster;
use crate::operations::{self, MemberView, Mode, OperationView, PAGE_MAX, PAUSE, Selection, WorldView, random_id};
use crate::operator::Operator;

/// Longer than an election, and short enough for the last attempt to end before the response is due.
const REPEAT_FOR: Duration = Duration::from_millis(1500);

/// A refusal with its cause.
pub(crate) struct Problem(pub(super) StatusCode, pub(super) String);

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Problem")]
pub(super) struct ProblemBody {
    /// The cause, for people.
    error: String,
}

pub(super) type Answer<T> = Result<Json<T>, Problem>;

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let challenge = (self.0 == StatusCode::UNAUTHORIZED).then_some([(header::WWW_AUTHENTICATE, "Bearer")]);
        (self.0, challenge, Json(ProblemBody { error: self.1 })).into_response()
    }
}

pub(super) fn malformed(why: impl ToString) -> Problem {
    Problem(StatusCode::BAD_REQUEST, why.to_string())
}

pub(super) fn unavailable(why: impl ToString) -> Problem {
    Problem(StatusCode::SERVICE_UNAVAILABLE, why.to_string())
}

/// `what_requires` is a phrase such as "calls require".
pub(super) fn require_admin(operator: &Operator, what_requires: &str) -> Result<(), Problem> {
    if operator.gives_orders {
        return Ok(());
    }
    let why = operator.lacks_admin(what_requires);
    tracing::warn!(%operator, why, "audit: refused, the role does not allow changes");
    Err(Problem(StatusCode::FORBIDDEN, why))
}

pub(super) fn bearer(headers: &HeaderMap) -> Option<&str> {
    headers.get(header::AUTHORIZATION)?.to_str().ok()?.strip_prefix("Bearer ")
}

pub(super) fn checked(reply: OperateReply) -> Result<OperateReply, Problem> {
    let status = match Code::from_u32(reply.code) {
        Some(Code::Ok) => return Ok(reply),
        Some(Code::Unavailable) => StatusCode::SERVICE_UNAVAILABLE,
        Some(Code::Forbidden) => StatusCode::FORBIDDEN,
        _ => StatusCode::CONFLICT,
    };
    Err(Problem(status, reply.reason))
}

/// Waits out a change of the directory's leader, unless a repeat could start a second operation.
async fn operate(backend: &dyn AdminBackend, operator: &Operator, what: What) -> Result<OperateReply, Problem> {
    let may_repeat = !matches!(&what, What::Order(order) if order.key.is_empty());
    let end = Instant::now() + REPEAT_FOR;
    loop {
        match checked(operator.operate(backend, OperateRequest { what: Some(what.clone()) }).await) {
            Err(Problem(StatusCode::SERVICE_UNAVAILABLE, _)) if may_repeat && Instant::now() < end => {
                sleep(PAUSE).await
            }
            result => return result,
        }
    }
}

async fn ask(backend: &dyn AdminBackend, operator: &Operator, what: What) -> Result<Vec<OperationView>, Problem> {
    operate(backend, operator, what).await.map(OperationView::all)
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Operator")]
pub(super) struct OperatorView {
    name: String,
    /// The role is `admin`.
    gives_orders: bool,
    /// The role is `admin` or `game-master`.
    moderates: bool,
}

pub(super) async fn operator(operator: Operator) -> Answer<OperatorView> {
    let Operator { gives_orders, moderates, .. } = operator;
    Ok(Json(OperatorView { name: operator.name().to_owned(), gives_orders, moderates }))
}

#[derive(Serialize, JsonSchema)]
pub(super) struct SignedOut {
    /// Nodes that have not answered, and may still accept the ticket.
    unreached: Vec<u32>,
}

pub(super) async fn sign_out(State(backend): Backend, Presented { text, ticket }: Presented) -> Answer<SignedOut> {
    let known = backend.nodes();
    tracing::info!(operator = %ticket.operator, "audit: signed out");
    let cluster = AdminCluster::inside(&backend, &known);
    let on_nodes = join_all(cluster.nodes.iter().map(|node| node.revoke_ticket(&text)));
    // A process that is only an edge is not among the nodes, and saves no tickets.
    let (_, confirmed) = tokio::join!(backend.tickets().revoke(&text), on_nodes);
    let unreached = known.iter().zip(confirmed).filter(|(_, confirmed)| !confirmed).map(|(it, _)| it.card.node);
    Ok(Json(SignedOut { unreached: unreached.collect() }))
}

#[derive(Deserialize, JsonSchema)]
pub(super) struct Detail {
    /// `false` leaves out the players' positions, which cost the most.
    positions: Option<bool>,
}

pub(super) async fn world(
    State(backend): Backend,
    headers: HeaderMap,
    detail: Result<Query<Detail>, QueryRejection>,
) -> Answer<WorldView> {
    let is_wanted = detail.map_err(malformed)?.positions.unwrap_or(true);
    let look = LookRequest { local: true, positions: is_wanted && signed_in(&backend, &headers).await.is_ok() };
    let reply = checked(backend.operate(OperateRequest { what: Some(What::Look(look)) }).await)?;
    Ok(Json(reply.world.unwrap_or_default().into()))
}

pub(super) async fn nodes(State(backend): Backend, operator: Operator) -> Answer<Vec<MemberView>> {
    let reply = operate(&*backend, &operator, What::Nodes(true)).await?;
    Ok(Json(reply.nodes.into_iter().map(Into::into).collect()))
}

pub(super) async fn moderate(
    State(backend): Backend,
    Extension(audit): Extension<Audit>,
    operator: Operator,
    body: Result<Json<Action>, JsonRejection>,
) -> Answer<Value> {
    let Json(action) = body.map_err(|bad| malformed(bad.body_text()))?;
    let id = random_id().ok_or_else(|| Problem(StatusCode::SERVICE_UNAVAILABLE, "no random numbers".into()))?;
    let result = crate::moderation::moderate(backend, audit, operator, Moderation { id, action }).await;
    let status =
        |code: marchland_accounts::ProblemCode| StatusCode::from_u16(code.status()).unwrap_or(StatusCode::CONFLICT);
    result.map(Json).map_err(|problem| Problem(status(problem.code), problem.error))
}

#[derive(Deserialize, JsonSchema)]
pub(super) struct Page {
    /// The highest id to list.
    up_to: Option<u64>,
    #[schemars(range(min = 1, max = PAGE_MAX))]
    count: Option<u32>,
    /// `true` also lists the reads of staff.
    lookups: Option<bool>,
    /// `true` lists only those that are running or queued.
    pending: Option<bool>,
}

pub(super) async fn list(
    State(backend): Backend,
    operator: Operator,
    page: Result<Query<Page>, QueryRejection>,
) -> Answer<Vec<OperationView>> {
    let Query(Page { up_to, count, lookups, pending }) = page.map_err(malformed)?;
    let count = count.unwrap_or(PAGE_MAX);
    if !(1..=PAGE_MAX).contains(&count) {
        return Err(malformed(format!("count must be between 1 and {PAGE_MAX}")));
    }
    let selection = Selection { lookups: lookups.unwrap_or(false), pending: pending.unwrap_or(false) };
    ask(&*backend, &operator, operations::page(up_to, count, selection)).await.map(Json)
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "Publication")]
pub(super) struct PublicationView {
    /// For `marchland publish --back`.
    number: u64,
    rules: String,
    /// Unix time.
    at_ms: u64,
    actor: String,
    reason: String,
}

pub(super) async fn publications(State(backend): Backend, operator: Operator) -> Answer<Vec<PublicationView>> {
    let view = |Publication { number, version, at_ms, actor, reason }| {
        let rules = crate::upgrade::Rules::from(version.unwrap_or_default()).to_string();
        PublicationView { number, rules, at_ms, actor, reason }
    };
    let reply = operate(&*backend, &operator, What::Publications(true)).await?;
    Ok(Json(reply.publications.into_iter().map(view).collect()))
}

pub(super) async fn show(
    State(backend): Backend,
    operator: Operator,
    id: Result<Path<u64>, PathRejection>,
) -> Answer<OperationView> {
    let Path(id) = id.map_err(malformed)?;
    let found = ask(&*backend, &operator, operations::page(Some(id), 1, Selection::ALL)).await?.pop();
    found
        .filter(|found| found.id == id)
        .map(Json)
        .ok_or_else(|| Problem(StatusCode::NOT_FOUND, format!("there is no operation {id}")))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Order {
    change: Wanted,
    /// For the audit log; printable, 256 bytes max.
    #[serde(default)]
    reason: String,
    /// Idempotency key: a repeat starts nothing.
    #[serde(default)]
    key: String,
    /// Only show what would be done.
    #[serde(default)]
    dry_run: bool,
}

#[derive(Deserialize, JsonSchema)]
#[schemars(rename = "Change")]
#[serde(tag = "kind", rename_all = "snake_case", deny_unknown_fields)]
enum Wanted {
    Split {
        /// Keeps the western or northern part.
        region: u32,
        /// Split line, in metres east. Omit x and z to split by load.
        x: Option<f32>,
        /// Split line, in metres south. Cannot be combined with x.
        z: Option<f32>,
    },
    Merge {
        /// Becomes a spare.
        region: u32,
        /// Takes over the area.
        into: u32,
    },
    Move {
        /// The region to move.
        region: u32,
        /// The target node. Defaults to the least loaded.
        to: Option<u32>,
    },
    MoveReplica {
        /// In a placed world.
        region: u32,
        /// One of its hosts.
        from: u32,
        /// Its new host.
        to: u32,
    },
    Replicas {
        /// Replicas of each region and vault.
        replicas: u32,
        /// Seconds until a silent node's replicas are rebuilt elsewhere.
        repair_after_s: Option<u32>,
    },
    Groups {
        /// The new total, at most twice the current one.
        service_groups: Option<u32>,
        /// Likewise.
        vaults: Option<u32>,
    },
    Cancel {
        /// A preparing operation or a membership change.
        id: u64,
    },
    Nodes {
        /// Node to add first.
        add: Option<u32>,
        /// Node to drain.
        drain: Option<u32>,
        /// Drain, then remove.
        remove: Option<u32>,
        /// Allow leaving a zone without a replica.
        ignore_zones: Option<bool>,
    },
    Balancer {
        mode: Option<Mode>,
        /// Player count at 100% load.
        players_max: Option<u32>,
        /// 0 ends a pause.
        pause_s: Option<u32>,
        /// Also merge quiet regions that the balancer has not split.
        merge_grid: Option<bool>,
    },
}

pub(super) async fn order(
    State(backend): Backend,
    operator: Operator,
    body: Result<Json<Order>, JsonRejection>,
) -> Answer<OperationView> {
    let Json(Order { change, reason, key, dry_run }) = body.map_err(|bad| malformed(bad.body_text()))?;
    let change = match change {
        Wanted::Split { x: Some(_), z: Some(_), .. } => return Err(malformed("a split takes either x or z, not both")),
        Wanted::Split { region, x, z } => {
            Change::Split(RegionSplit { region, line: x.map(Line::X).or(z.map(Line::Z)) })
        }
        Wanted::Merge { region, into } => Change::Merge(RegionMerge { region, into }),
        Wanted::Move { region, to } => Change::Relocate(RegionMove { region, to: to.unwrap_or(0), from: 0 }),
        Wanted::Nodes { drain: Some(_), remove: Some(_), .. } => {
            return Err(malformed("only one node can leave at a time: set either drain or remove"));
        }
        Wanted::Nodes { add, drain, remove, ignore_zones } => Change::Nodes(NodeChange {
            add: add.unwrap_or(0),
            remove: drain.or(remove).unwrap_or(0),
            forget: remove.is_some(),
            ignore_zones: ignore_zones.unwrap_or(false),
        }),
        Wanted::MoveReplica { region, from, to } => crate::operations::replica_move(region, from, to),
        Wanted::Replicas { replicas, repair_after_s } => Change::Replicas(ReplicaCount { replicas, repair_after_s }),
        Wanted::Groups { service_groups, vaults } => {
            Change::Groups(GroupCounts { service_groups: service_groups.unwrap_or(0), vaults: vaults.unwrap_or(0) })
        }
        Wanted::Cancel { id } => Change::Cancel(id),
        Wanted::Balancer { mode, players_max, pause_s, merge_grid } => Change::Balancer(BalancerChange {
            mode: mode.map(Into::into),
            players_max,
            pause_s,
            merges_grid: merge_grid,
        }),
    };
    let order = OperationOrder { key, reason, change: Some(change), ..OperationOrder::default() };
    let begun = ask(&*backend, &operator, if dry_run { What::DryRun(order) } else { What::Order(order) }).await?.pop();
    begun.map(Json).ok_or_else(|| Problem(StatusCode::SERVICE_UNAVAILABLE, "the leader's response is empty".into()))
}
