//! What a studio's website calls with an API key: services, characters and the event log.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::extract::rejection::{PathRejection, QueryRejection, StringRejection};
use axum::extract::{DefaultBodyLimit, FromRequestParts, Path, Query};
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use marchland_proto::cluster::outside_call::Target;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{
    EventQuery, OperateRequest, OutsideCall, ServiceOutcome, ServiceReply, ServiceRequest, operate_request,
};
use marchland_proto::trace::{self, Span};
use serde::Deserialize;
use tokio::time::{Instant, sleep, timeout_at};

use super::RESPOND_WITHIN;
use super::api::{Problem, bearer, checked, malformed};
use crate::operations::random_key;
use crate::{AdminBackend, ApiKey, EVENTS_SCOPE};

/// More than any call takes, so that the service can name its own limit.
const BODY_MAX_BYTES: usize = 64 * 1024;
/// Ends before the page's own deadline, which could not say whether the call was accepted.
const CALL_WITHIN: Duration = RESPOND_WITHIN.saturating_sub(Duration::from_millis(500));
const ASK_EVERY: Duration = Duration::from_millis(25);
const EVENTS_PER_PAGE_MAX: u32 = 256;

type Segments = Result<Path<(String, String)>, PathRejection>;
type Body = Result<String, StringRejection>;

pub(super) fn router() -> Router<Arc<dyn AdminBackend>> {
    Router::new()
        .route("/services/{command}/{key}", post(call_service))
        .route("/characters/{character}/{name}", post(call_character).get(query_character))
        .route("/events", get(events))
        .layer(DefaultBodyLimit::max(BODY_MAX_BYTES))
}

struct Website {
    backend: Arc<dyn AdminBackend>,
    key: ApiKey,
    traceparent: Option<String>,
}

impl FromRequestParts<Arc<dyn AdminBackend>> for Website {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, backend: &Arc<dyn AdminBackend>) -> Result<Self, Problem> {
        let presented = bearer(&parts.headers).unwrap_or_default().trim();
        let key = backend.api_keys().iter().find(|key| key.secret.admits(presented)).cloned();
        let why = "no valid API key: send `Authorization: Bearer SECRET`, with a secret from website.keys";
        let key = key.ok_or_else(|| Problem(StatusCode::UNAUTHORIZED, why.into()))?;
        let traceparent = parts.headers.get(trace::HEADER).and_then(|value| value.to_str().ok()).map(str::to_owned);
        Ok(Self { backend: backend.clone(), key, traceparent })
    }
}

impl Website {
    /// Repeats a request until it has ended or the time is up.
    async fn ask(&self, scope: &str, what: What) -> Result<ServiceReply, Problem> {
        if !self.key.allows(scope) {
            return Err(Problem(StatusCode::FORBIDDEN, format!("the key {} lacks the scope {scope:?}", self.key.name)));
        }
        let request =
            OperateRequest { what: Some(operate_request::What::Service(ServiceRequest { what: Some(what) })) };
        let unavailable = |why| Problem(StatusCode::SERVICE_UNAVAILABLE, format!("{why}; repeat the same request"));
        let (end, mut last) = (Instant::now() + CALL_WITHIN, Err(unavailable("the services do not respond".into())));
        while let Ok(reply) = timeout_at(end, self.backend.operate(request.clone())).await
            && Instant::now() < end
        {
            match checked(reply).map(|reply| reply.service.unwrap_or_default()) {
                Ok(reply) if reply.outcome() == ServiceOutcome::Running => last = Ok(reply),
                // A call that was accepted stays accepted.
                Ok(reply) if reply.outcome() == ServiceOutcome::Busy => {
                    last = last.map_err(|_| unavailable(reply.body))
                }
                Err(Problem(StatusCode::SERVICE_UNAVAILABLE, why)) => last = last.map_err(|_| unavailable(why)),
                ended => return ended,
            }
            sleep(ASK_EVERY).await;
        }
        last
    }

    async fn call(&self, call: OutsideCall) -> Result<Response, Problem> {
        let (name, is_query) = (call.name.clone(), call.is_query);
        let span = Span::root("service.call", self.traceparent.as_deref());
        span.set("marchland.call", format_args!("{name:.64}"));
        let call = What::Call(OutsideCall { actor: format!("key {}", self.key.name), ..call });
        let reply = span.around(self.ask(&name, call)).await.inspect_err(|it| span.fail_if(it.0.is_server_error()))?;
        span.fail_if(reply.outcome() == ServiceOutcome::Failed);
        let status = match reply.outcome() {
            ServiceOutcome::Done => {
                return Ok(json(StatusCode::OK, format!(r#"{{"status":"done","result":{}}}"#, reply.body)));
            }
            ServiceOutcome::Running if is_query => {
                return Err(Problem(StatusCode::SERVICE_UNAVAILABLE, "the character's region does not respond".into()));
            }
            ServiceOutcome::Queued => return Ok(json(StatusCode::ACCEPTED, r#"{"status":"queued"}"#.into())),
            ServiceOutcome::Running => return Ok(json(StatusCode::ACCEPTED, r#"{"status":"running"}"#.into())),
            ServiceOutcome::Refused => StatusCode::CONFLICT,
            ServiceOutcome::Invalid => StatusCode::BAD_REQUEST,
            ServiceOutcome::NotFound => StatusCode::NOT_FOUND,
            ServiceOutcome::Failed => StatusCode::INTERNAL_SERVER_ERROR,
            ServiceOutcome::Busy => StatusCode::SERVICE_UNAVAILABLE,
        };
        Err(Problem(status, reply.body))
    }
}

fn json(status: StatusCode, body: String) -> Response {
    (status, [(header::CONTENT_TYPE, "application/json")], body + "\n").into_response()
}

fn command(name: String, target: Target, headers: &HeaderMap, body: Body) -> Result<OutsideCall, Problem> {
    let arguments = body.map_err(|bad| Problem(bad.status(), bad.body_text()))?;
    let key = headers.get("idempotency-key").and_then(|key| key.to_str().ok()).filter(|key| !key.is_empty());
    let key = key.ok_or_else(|| {
        malformed("send an Idempotency-Key header that names this call in ASCII, such as an order id")
    })?;
    // Windows tools put a byte order mark in front of a file.
    let arguments = arguments.trim_start_matches('\u{feff}').to_owned();
    Ok(OutsideCall { idempotency_key: key.to_owned(), name, target: Some(target), arguments, ..OutsideCall::default() })
}

async fn call_service(website: Website, path: Segments, headers: HeaderMap, body: Body) -> Result<Response, Problem> {
    let Path((name, key)) = path.map_err(malformed)?;
    website.call(command(name, Target::Key(key), &headers, body)?).await
}

async fn call_character(website: Website, path: Segments, headers: HeaderMap, body: Body) -> Result<Response, Problem> {
    let Path((character, name)) = path.map_err(malformed)?;
    website.call(command(name, Target::Character(character), &headers, body)?).await
}

async fn query_character(website: Website, path: Segments) -> Result<Response, Problem> {
    let Path((character, name)) = path.map_err(malformed)?;
    let no_entropy = || Problem(StatusCode::INTERNAL_SERVER_ERROR, "the random number generator failed".into());
    let (idempotency_key, target) = (random_key().ok_or_else(no_entropy)?, Some(Target::Character(character)));
    website.call(OutsideCall { idempotency_key, name, target, is_query: true, ..OutsideCall::default() }).await
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Page {
    #[serde(default)]
    after: u64,
    limit: Option<u32>,
}

async fn events(website: Website, page: Result<Query<Page>, QueryRejection>) -> Result<Response, Problem> {
    let Query(Page { after, limit }) = page.map_err(malformed)?;
    let limit = limit.unwrap_or(EVENTS_PER_PAGE_MAX);
    if !(1..=EVENTS_PER_PAGE_MAX).contains(&limit) {
        return Err(malformed(format!("limit must be between 1 and {EVENTS_PER_PAGE_MAX}")));
    }
    match website.ask(EVENTS_SCOPE, What::Events(EventQuery { after, limit, reader: String::new() })).await? {
        reply if reply.outcome() == ServiceOutcome::Done => Ok(json(StatusCode::OK, reply.body)),
        reply => Err(Problem(StatusCode::INTERNAL_SERVER_ERROR, reply.body)),
    }
}
