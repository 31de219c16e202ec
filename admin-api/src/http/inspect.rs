//! `POST /api/v1/inspect`: a query of the inspector.

use axum::extract::State;
use axum::extract::rejection::JsonRejection;
use axum::http::StatusCode;
use axum::{Extension, Json};
use marchland_proto::codes::Code;

use super::Backend;
use super::api::{Answer, Problem, checked, malformed, unavailable};
use crate::audit::Audit;
use crate::inspect::{Page, Query, inspect};
use crate::operator::Operator;

pub(super) async fn query(
    State(backend): Backend,
    Extension(audit): Extension<Audit>,
    operator: Operator,
    body: Result<Json<Query>, JsonRejection>,
) -> Answer<Page> {
    let Json(query) = body.map_err(|bad| malformed(bad.body_text()))?;
    let reply = inspect(&backend, &audit, &operator, query).await;
    match Code::from_u32(reply.code) {
        Some(Code::Malformed) => Err(malformed(reply.reason)),
        Some(Code::Refused) => Err(Problem(StatusCode::NOT_FOUND, reply.reason)),
        _ => serde_json::from_str(&checked(reply)?.inspected).map(Json).map_err(unavailable),
    }
}
