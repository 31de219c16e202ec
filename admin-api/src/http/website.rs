//! What a studio's website calls with an API key: services, characters and the event log.

use std::sync::Arc;

use axum::extract::rejection::{PathRejection, QueryRejection, StringRejection};
use axum::extract::{FromRequestParts, Path, Query};
use axum::http::StatusCode;
use axum::http::request::Parts;
use marchland_proto::cluster::outside_call::Target;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{EventQuery, OutsideCall, ServiceOutcome, ServiceReply};
use marchland_proto::trace::{self, Span};
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::json;

use super::api::{Problem, bearer, malformed, unavailable};
use super::openapi::{Document, Encoded, Input};
use super::services::{self, Called, Events};
use crate::mentions::Mentions;
use crate::operations::random_key;
use crate::service_call::request;
use crate::{AdminBackend, ApiKey, EVENTS_SCOPE};

const EVENTS_PER_PAGE_MAX: u32 = 256;

type Segments = Result<Path<(String, String)>, PathRejection>;
type Body = Result<String, StringRejection>;

pub(super) struct Website {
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
    async fn ask(&self, scope: &str, what: What) -> Result<ServiceReply, Problem> {
        if !self.key.allows(scope) {
            return Err(Problem(StatusCode::FORBIDDEN, format!("the key {} lacks the scope {scope:?}", self.key.name)));
        }
        services::ask(what, |what| self.backend.operate(request(what))).await
    }

    async fn call(&self, call: OutsideCall) -> Called {
        let (name, is_query) = (call.name.clone(), call.is_query);
        let span = Span::root("service.call", self.traceparent.as_deref());
        span.set("marchland.call", format_args!("{name:.64}"));
        let note = Mentions::new(&*self.backend).note_of(&call).await;
        let note = note.map_err(|unchecked| unavailable(format!("{unchecked}; repeat the same request")))?;
        let call = What::Call(OutsideCall { actor: format!("key {}", self.key.name), note, ..call });
        let reply = span.around(self.ask(&name, call)).await.inspect_err(|it| span.fail_if(it.0.is_server_error()))?;
        span.fail_if(reply.outcome() == ServiceOutcome::Failed);
        services::result(reply, is_query)
    }
}

impl Input for Website {
    fn describe(document: &mut Document) {
        document.operation["security"] = json!([{ "apiKey": [] }]);
    }
}

/// The header's value, unless it is missing, empty or not ASCII.
pub(super) struct IdempotencyKey(Option<String>);

impl<S: Sync> FromRequestParts<S> for IdempotencyKey {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Self, Problem> {
        let key = parts.headers.get("idempotency-key").and_then(|key| key.to_str().ok());
        Ok(Self(key.filter(|key| !key.is_empty()).map(str::to_owned)))
    }
}

impl Input for IdempotencyKey {
    fn describe(document: &mut Document) {
        document.parameter("header", "Idempotency-Key", &json!({ "type": "string", "minLength": 1 }));
    }
}

fn command(
    name: String,
    target: Target,
    IdempotencyKey(key): IdempotencyKey,
    body: Body,
) -> Result<OutsideCall, Problem> {
    let arguments = body.map_err(|bad| Problem(bad.status(), bad.body_text()))?;
    let key = key.ok_or_else(|| {
        malformed("send an Idempotency-Key header that names this call in ASCII, such as an order id")
    })?;
    // Windows tools put a byte order mark in front of a file.
    let arguments = marchland_types::text::decode(arguments.as_bytes()).map_err(malformed)?.into_owned();
    Ok(OutsideCall { idempotency_key: key, name, target: Some(target), arguments, ..OutsideCall::default() })
}

pub(super) async fn call_service(website: Website, path: Segments, once: IdempotencyKey, body: Body) -> Called {
    let Path((name, key)) = path.map_err(malformed)?;
    website.call(command(name, Target::Key(key), once, body)?).await
}

pub(super) async fn call_character(website: Website, path: Segments, once: IdempotencyKey, body: Body) -> Called {
    let Path((character, name)) = path.map_err(malformed)?;
    website.call(command(name, Target::Character(character), once, body)?).await
}

pub(super) async fn query_character(website: Website, path: Segments) -> Called {
    let Path((character, name)) = path.map_err(malformed)?;
    let no_entropy = || Problem(StatusCode::INTERNAL_SERVER_ERROR, "the random number generator failed".into());
    let (idempotency_key, target) = (random_key().ok_or_else(no_entropy)?, Some(Target::Character(character)));
    website.call(OutsideCall { idempotency_key, name, target, is_query: true, ..OutsideCall::default() }).await
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Page {
    #[serde(default)]
    after: u64,
    #[schemars(range(min = 1, max = EVENTS_PER_PAGE_MAX))]
    limit: Option<u32>,
}

pub(super) async fn events(
    website: Website,
    page: Result<Query<Page>, QueryRejection>,
) -> Result<Encoded<Events>, Problem> {
    let Query(Page { after, limit }) = page.map_err(malformed)?;
    let limit = limit.unwrap_or(EVENTS_PER_PAGE_MAX);
    if !(1..=EVENTS_PER_PAGE_MAX).contains(&limit) {
        return Err(malformed(format!("limit must be between 1 and {EVENTS_PER_PAGE_MAX}")));
    }
    match website.ask(EVENTS_SCOPE, What::Events(EventQuery { after, limit, reader: String::new() })).await? {
        reply if reply.outcome() == ServiceOutcome::Done => Ok(Encoded::new(StatusCode::OK, reply.body)),
        reply => Err(Problem(StatusCode::INTERNAL_SERVER_ERROR, reply.body)),
    }
}
