//! Requests to the game's services within the time of one HTTP request, for websites and for operators.

use std::time::Duration;

use axum::http::StatusCode;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{OperateReply, ServiceOutcome, ServiceReply};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use tokio::time::{Instant, sleep, timeout_at};

use super::RESPOND_WITHIN;
use super::api::{Problem, checked};
use super::openapi::{Document, Encoded, Output};
use crate::events::EventGap;

/// Ends before the page's own deadline, which could not say whether the call was accepted.
const CALL_WITHIN: Duration = RESPOND_WITHIN.saturating_sub(Duration::from_millis(500));
const ASK_EVERY: Duration = Duration::from_millis(25);

pub(super) type Called = Result<Progress, Problem>;

#[derive(Serialize, JsonSchema)]
#[serde(tag = "status", rename_all = "snake_case")]
pub(super) enum Progress {
    Done {
        #[schemars(with = "Value")]
        result: Option<Box<RawValue>>,
    },
    /// It waits until the character signs in.
    Queued,
    Running,
}

impl axum::response::IntoResponse for Progress {
    fn into_response(self) -> axum::response::Response {
        let status = if matches!(self, Self::Done { .. }) { StatusCode::OK } else { StatusCode::ACCEPTED };
        Encoded::<Self>::new(status, serde_json::to_string(&self).unwrap_or_default()).into_response()
    }
}

impl Output for Progress {
    fn describe(document: &mut Document) {
        document.response::<Self>("200", "The call has run.");
        document.response::<Self>("202", "The call will run. Repeat the request for its result.");
    }
}

#[derive(Default, Serialize, Deserialize, JsonSchema)]
pub(super) struct Events {
    pub(super) events: Vec<Event>,
    /// The next request's `after`.
    pub(super) next: u64,
    /// Events that are no longer kept.
    pub(super) missed: u64,
    /// The id of the newest event.
    pub(super) last: u64,
    /// One for each restore. Absent if there was none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) gaps: Vec<EventGap>,
}

#[derive(Serialize, Deserialize, JsonSchema)]
pub(super) struct Event {
    pub(super) id: u64,
    time_ms: u64,
    r#type: String,
    data: Value,
}

impl Output for Encoded<Events> {
    fn describe(document: &mut Document) {
        document.response::<Events>("200", "Success.");
    }
}

/// Repeats a request until it has ended or the time is up.
pub(super) async fn ask<F: Future<Output = OperateReply>>(
    what: What,
    operate: impl Fn(What) -> F,
) -> Result<ServiceReply, Problem> {
    let unavailable = |why| Problem(StatusCode::SERVICE_UNAVAILABLE, format!("{why}; repeat the same request"));
    let (end, mut last) = (Instant::now() + CALL_WITHIN, Err(unavailable("the services do not respond".into())));
    while let Ok(reply) = timeout_at(end, operate(what.clone())).await
        && Instant::now() < end
    {
        match checked(reply).map(|reply| reply.service.unwrap_or_default()) {
            Ok(reply) if reply.outcome() == ServiceOutcome::Running => last = Ok(reply),
            // A call that was accepted stays accepted.
            Ok(reply) if reply.outcome() == ServiceOutcome::Busy => last = last.map_err(|_| unavailable(reply.body)),
            Err(Problem(StatusCode::SERVICE_UNAVAILABLE, why)) => last = last.map_err(|_| unavailable(why)),
            ended => return ended,
        }
        sleep(ASK_EVERY).await;
    }
    last
}

pub(super) fn result(reply: ServiceReply, is_query: bool) -> Called {
    let status = match reply.outcome() {
        ServiceOutcome::Done => {
            return Ok(Progress::Done { result: RawValue::from_string(reply.body).ok() });
        }
        ServiceOutcome::Running if is_query => {
            return Err(Problem(StatusCode::SERVICE_UNAVAILABLE, "the character's region does not respond".into()));
        }
        ServiceOutcome::Queued => return Ok(Progress::Queued),
        ServiceOutcome::Running => return Ok(Progress::Running),
        ServiceOutcome::Refused => StatusCode::CONFLICT,
        ServiceOutcome::Invalid => StatusCode::BAD_REQUEST,
        ServiceOutcome::NotFound => StatusCode::NOT_FOUND,
        ServiceOutcome::Failed => StatusCode::INTERNAL_SERVER_ERROR,
        ServiceOutcome::Busy => StatusCode::SERVICE_UNAVAILABLE,
    };
    Err(Problem(status, reply.body))
}
