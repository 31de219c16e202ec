//! Operations over HTTP and JSON, below `/api/v1`. `assets/openapi.json` describes it.
//!
//! A caller shows a ticket as a bearer token. Browsers never add one by themselves, so a page of another site cannot
//! give orders. Without a ticket there is only the map, as this node knows it and without players' positions.

use std::sync::Arc;

use axum::extract::rejection::{JsonRejection, PathRejection, QueryRejection};
use axum::extract::{DefaultBodyLimit, FromRequestParts, Path, Query, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use marchland_accounts::{Action, Moderation};
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{LookRequest, OperateReply, OperateRequest, OperationPage};
use marchland_proto::codes::Code;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::region_split::Line;
use marchland_proto::storage::{
    BalancerChange, NodeChange, OperationOrder, RegionMerge, RegionMove, RegionSplit, ReplicaCount,
};
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Backend, pages};
use crate::AdminBackend;
use crate::audit::Audit;
use crate::operations::{MemberView, Mode, OperationView, PAGE_MAX, WorldView, random_id};
use crate::operator::Operator;

/// Room for a key and a reason in which every character is escaped.
const BODY_MAX_BYTES: usize = 8 * 1024;

pub(super) fn router() -> Router<Arc<dyn AdminBackend>> {
    Router::new()
        .route("/openapi.json", get(|| async { pages::dashboard("openapi.json") }))
        .route("/operator", get(operator))
        .route("/world", get(world))
        .route("/nodes", get(nodes))
        .route("/operations", get(list).post(order))
        .route("/operations/{id}", get(show))
        .route("/moderation", post(moderate).layer(Extension(Audit::default())))
        .layer(DefaultBodyLimit::max(BODY_MAX_BYTES))
        .route("/calls", super::calls::route())
        .merge(super::website::router())
}

/// A refusal with its cause.
pub(crate) struct Problem(pub(super) StatusCode, pub(super) String);

type Answer<T> = Result<Json<T>, Problem>;

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let challenge = (self.0 == StatusCode::UNAUTHORIZED).then_some([(header::WWW_AUTHENTICATE, "Bearer")]);
        (self.0, challenge, Json(json!({ "error": self.1 }))).into_response()
    }
}

pub(super) fn malformed(why: impl ToString) -> Problem {
    Problem(StatusCode::BAD_REQUEST, why.to_string())
}

pub(super) fn bearer(headers: &HeaderMap) -> Option<&str> {
    headers.get(header::AUTHORIZATION)?.to_str().ok()?.strip_prefix("Bearer ")
}

fn signed_in(backend: &dyn AdminBackend, headers: &HeaderMap) -> Option<Operator> {
    backend.tickets().holder(bearer(headers)?)
}

impl FromRequestParts<Arc<dyn AdminBackend>> for Operator {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, backend: &Arc<dyn AdminBackend>) -> Result<Self, Problem> {
        let why = "no valid ticket: create one with `marchland admin dashboard sign-in`";
        signed_in(&**backend, &parts.headers).ok_or_else(|| Problem(StatusCode::UNAUTHORIZED, why.into()))
    }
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

async fn ask(backend: &dyn AdminBackend, operator: &Operator, what: What) -> Result<Vec<OperationView>, Problem> {
    let reply = checked(operator.operate(backend, OperateRequest { what: Some(what) }).await)?;
    Ok(reply.operations.into_iter().map(Into::into).collect())
}

async fn operator(operator: Operator) -> Json<Value> {
    Json(json!({ "name": operator.name(), "gives_orders": operator.gives_orders }))
}

async fn world(State(backend): Backend, headers: HeaderMap) -> Answer<WorldView> {
    let look = LookRequest { local: true, positions: signed_in(&*backend, &headers).is_some() };
    let reply = checked(backend.operate(OperateRequest { what: Some(What::Look(look)) }).await)?;
    Ok(Json(reply.world.unwrap_or_default().into()))
}

async fn nodes(State(backend): Backend, operator: Operator) -> Answer<Vec<MemberView>> {
    let reply = checked(operator.operate(&*backend, OperateRequest { what: Some(What::Nodes(true)) }).await)?;
    Ok(Json(reply.nodes.into_iter().map(Into::into).collect()))
}

async fn moderate(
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

#[derive(Deserialize)]
struct Page {
    up_to: Option<u64>,
    count: Option<u32>,
}

async fn list(
    State(backend): Backend,
    operator: Operator,
    page: Result<Query<Page>, QueryRejection>,
) -> Answer<Vec<OperationView>> {
    let Query(Page { up_to, count }) = page.map_err(malformed)?;
    let count = count.unwrap_or(PAGE_MAX);
    if !(1..=PAGE_MAX).contains(&count) {
        return Err(malformed(format!("count must be between 1 and {PAGE_MAX}")));
    }
    ask(&*backend, &operator, What::List(OperationPage { up_to, count })).await.map(Json)
}

async fn show(
    State(backend): Backend,
    operator: Operator,
    id: Result<Path<u64>, PathRejection>,
) -> Answer<OperationView> {
    let Path(id) = id.map_err(malformed)?;
    let found = ask(&*backend, &operator, What::List(OperationPage { up_to: Some(id), count: 1 })).await?.pop();
    found
        .filter(|found| found.id == id)
        .map(Json)
        .ok_or_else(|| Problem(StatusCode::NOT_FOUND, format!("there is no operation {id}")))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Order {
    change: Wanted,
    #[serde(default)]
    reason: String,
    #[serde(default)]
    key: String,
    #[serde(default)]
    dry_run: bool,
}

#[derive(Deserialize)]
#[serde(tag = "kind", rename_all = "snake_case", deny_unknown_fields)]
enum Wanted {
    Split { region: u32, x: Option<f32>, z: Option<f32> },
    Merge { region: u32, into: u32 },
    Move { region: u32, to: Option<u32> },
    MoveReplica { region: u32, from: u32, to: u32 },
    Replicas { replicas: u32, repair_after_s: Option<u32> },
    Cancel { id: u64 },
    Nodes { add: Option<u32>, drain: Option<u32>, remove: Option<u32>, ignore_zones: Option<bool> },
    Balancer { mode: Option<Mode>, players_max: Option<u32>, pause_s: Option<u32> },
}

async fn order(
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
        Wanted::Cancel { id } => Change::Cancel(id),
        Wanted::Balancer { mode, players_max, pause_s } => {
            Change::Balancer(BalancerChange { mode: mode.map(Into::into), players_max, pause_s })
        }
    };
    let order = OperationOrder { key, reason, change: Some(change), ..OperationOrder::default() };
    let begun = ask(&*backend, &operator, if dry_run { What::DryRun(order) } else { What::Order(order) }).await?.pop();
    begun.map(Json).ok_or_else(|| Problem(StatusCode::SERVICE_UNAVAILABLE, "the leader's response is empty".into()))
}
