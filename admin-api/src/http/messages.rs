//! `GET /api/v1/game/messages`: the kept messages of the whole world.

use axum::extract::rejection::QueryRejection;
use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::{Extension, Json};
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::time::Instant;

use super::Backend;
use super::api::{Answer, Problem, malformed, require_admin, unavailable};
use super::calls::{CALL_WITHIN, ask};
use super::cluster::members;
use crate::audit::Audit;
use crate::client::{AdminCluster, ask_each};
use crate::kept::{KeptPage, KeptState, Listing};
use crate::operations::OperateError;
use crate::operator::Operator;

/// Shorter pages are joined, for as long as there is time.
const ENOUGH: usize = 20;

#[derive(Deserialize, JsonSchema)]
pub(super) struct MessageQuery {
    /// The previous page's `next`.
    after: Option<String>,
    state: Option<KeptState>,
}

pub(super) async fn list(
    State(backend): Backend,
    Extension(audit): Extension<Audit>,
    operator: Operator,
    query: Result<Query<MessageQuery>, QueryRejection>,
) -> Answer<KeptPage> {
    let (began, Query(MessageQuery { after, state })) = (Instant::now(), query.map_err(malformed)?);
    require_admin(&operator, "kept messages require")?;
    let words = ask_each(&AdminCluster::inside(&backend, &members(&*backend)?.0)).await;
    let Some(listing) = Listing::of(&Vec::from_iter(words.replies().flatten()), state) else {
        return Ok(Json(KeptPage::default()));
    };
    let mut page = KeptPage { next: after, ..KeptPage::default() };
    loop {
        match listing.extend(|what| ask(&backend, &audit, &operator, what, began + CALL_WITHIN), &mut page).await {
            Ok(()) if page.next.is_some() && page.messages.len() < ENOUGH && began.elapsed() < CALL_WITHIN / 2 => {}
            Ok(()) => return Ok(Json(page)),
            Err(OperateError::Refused(why)) => return Err(Problem(StatusCode::CONFLICT, why)),
            Err(error) => return Err(unavailable(error)),
        }
    }
}
