//! The game's instances, events, webhooks and services, for operators.

use axum::extract::rejection::{JsonRejection, QueryRejection};
use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::{Extension, Json};
use marchland_proto::cluster::outside_call::Target;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{EventQuery, OutsideCall, ServiceOutcome};
use schemars::JsonSchema;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::Backend;
use super::api::{Answer, Problem, malformed, unavailable};
use super::services::{self, Called, Events};
use crate::AdminBackend;
use crate::audit::Audit;
use crate::command::InstancePage;
use crate::events::cursor_before;
use crate::operations::random_key;
use crate::operator::Operator;
use crate::service_call::{Recorded, ServiceCaller, request};
use crate::webhooks::{self, Webhook, WebhookChange};

const EVENTS_PER_PAGE: u64 = 25;

/// Runs a request that changes nothing. A game without that feature has the empty result.
async fn read<T: DeserializeOwned + Default>(backend: &dyn AdminBackend, what: What) -> Answer<T> {
    match services::ask(what, |what| backend.operate(request(what))).await {
        Err(Problem(StatusCode::CONFLICT, _)) => Ok(Json(T::default())),
        Err(problem) => Err(problem),
        Ok(reply) => match reply.outcome() {
            ServiceOutcome::Done => serde_json::from_str(&reply.body).map(Json).map_err(unavailable),
            ServiceOutcome::NotFound => Ok(Json(T::default())),
            ServiceOutcome::Invalid | ServiceOutcome::Refused => Err(malformed(reply.body)),
            ServiceOutcome::Busy | ServiceOutcome::Failed => Err(unavailable(reply.body)),
            ServiceOutcome::Running | ServiceOutcome::Queued => Err(unavailable("the services do not respond")),
        },
    }
}

pub(super) async fn list(State(backend): Backend, _: Operator) -> Answer<Vec<Value>> {
    read(&*backend, What::List(true)).await
}

#[derive(Deserialize, JsonSchema)]
pub(super) struct After {
    /// The previous page's `next`.
    after: Option<String>,
}

pub(super) async fn instances(
    State(backend): Backend,
    _: Operator,
    page: Result<Query<After>, QueryRejection>,
) -> Answer<InstancePage> {
    let call = OutsideCall {
        idempotency_key: random_key().ok_or_else(|| unavailable("the random number generator failed"))?,
        actor: "console".into(),
        name: "instance.list".into(),
        target: Some(Target::Key(String::new())),
        arguments: json!({ "after": page.map_err(malformed)?.after }).to_string(),
        ..OutsideCall::default()
    };
    read(&*backend, What::Call(call)).await
}

#[derive(Deserialize, JsonSchema)]
pub(super) struct UpTo {
    /// The highest id to list.
    up_to: Option<u64>,
}

pub(super) async fn events(
    State(backend): Backend,
    _: Operator,
    page: Result<Query<UpTo>, QueryRejection>,
) -> Answer<Events> {
    let up_to = page.map_err(malformed)?.up_to.unwrap_or(u64::MAX);
    let query = |after, limit| read(&*backend, What::Events(EventQuery { after, limit, reader: String::new() }));
    let Json(Events { last, gaps, next: deleted, .. }) = query(0, 0).await?;
    let after = cursor_before(&gaps, up_to.min(last), EVENTS_PER_PAGE).max(deleted);
    let Json(mut page) = query(after, EVENTS_PER_PAGE as u32).await?;
    page.events.retain(|event| event.id <= up_to);
    Ok(Json(Events { next: page.events.last().map_or(after, |event| event.id), ..page }))
}

#[derive(Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
enum CallKind {
    ServiceCommand,
    CharacterCommand,
    CharacterQuery,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ServiceCall {
    name: String,
    kind: CallKind,
    /// The service's key, or the character's name.
    target: String,
    arguments: Option<Value>,
    /// Idempotency key: a repeat returns the result, and runs nothing.
    key: String,
    /// For the audit log.
    #[serde(default)]
    reason: String,
}

pub(super) async fn call(
    State(backend): Backend,
    Extension(audit): Extension<Audit>,
    operator: Operator,
    body: Result<Json<ServiceCall>, JsonRejection>,
) -> Called {
    let Json(ServiceCall { name, kind, target, arguments, key, reason }) =
        body.map_err(|bad| malformed(bad.body_text()))?;
    let arguments = arguments.map(|json| json.to_string()).unwrap_or_default();
    let is_query = matches!(kind, CallKind::CharacterQuery);
    let target = Some(if matches!(kind, CallKind::ServiceCommand) { Target::Key } else { Target::Character }(target));
    let call = OutsideCall { idempotency_key: key, name, target, arguments, is_query, ..OutsideCall::default() };
    let caller = ServiceCaller { backend, audit, operator, reason, recorded: Recorded::AllChanges };
    services::result(services::ask(What::Call(call), |what| caller.ask(what)).await?, is_query)
}

pub(super) async fn webhooks(State(backend): Backend, _: Operator) -> Answer<Vec<Webhook>> {
    read(&*backend, webhooks::list()).await
}

pub(super) async fn change_webhook(
    State(backend): Backend,
    Extension(audit): Extension<Audit>,
    operator: Operator,
    body: Result<Json<WebhookChange>, JsonRejection>,
) -> Called {
    let (what, reason) = body.map_err(|bad| malformed(bad.body_text()))?.request();
    let caller = ServiceCaller { backend, audit, operator, reason, recorded: Recorded::AllChanges };
    services::result(services::ask(what, |what| caller.ask(what)).await?, false)
}
