//! `POST /api/v1/calls`: the game's own admin commands.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::extract::rejection::JsonRejection;
use axum::http::StatusCode;
use axum::{Extension, Json};
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{OperateReply, OperateRequest, ServiceRequest};
use marchland_proto::codes::Code;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;
use tokio::time::{Instant, sleep, timeout_at};

use super::api::{Problem, malformed, require_admin, unavailable};
use super::openapi::{Document, Output};
use super::{Backend, RESPOND_WITHIN};
use crate::AdminBackend;
use crate::audit::Audit;
use crate::call::{Call, Outcome, Report, node};
use crate::operations::{OperateError, PAUSE};
use crate::operator::Operator;
use crate::service_call::{Recorded, ServiceCaller};

/// Ends before the page's own deadline, which could not report what is known about each region.
pub(super) const CALL_WITHIN: Duration = RESPOND_WITHIN.saturating_sub(Duration::from_millis(500));

impl Output for (StatusCode, Json<Report>) {
    fn describe(document: &mut Document) {
        document.response::<Report>("200", "Done in every region that the command was meant for.");
        document.response::<Report>("409", "It had no effect in at least one region. It may be done in others.");
        document.response::<Report>("504", "The outcome is unknown in some region. Check before you repeat it.");
    }
}

#[derive(Deserialize, JsonSchema)]
#[schemars(rename = "Call")]
#[serde(deny_unknown_fields)]
pub(super) struct Wanted {
    /// A name, or a code in decimal. Omit it to list the commands.
    command: Option<String>,
    /// Any JSON. With a code, a string is passed as it is. At most 16 KiB in all.
    arguments: Option<Value>,
    /// The name or decimal id of a character that is online.
    character: Option<String>,
    /// Call only this region.
    region: Option<u32>,
    /// Call only this map. The main one is `world`.
    map: Option<String>,
    /// For the audit log; truncated to 256 bytes.
    #[serde(default)]
    reason: String,
}

pub(super) async fn call(
    State(backend): Backend,
    Extension(audit): Extension<Audit>,
    operator: Operator,
    body: Result<Json<Wanted>, JsonRejection>,
) -> Result<(StatusCode, Json<Report>), Problem> {
    let end = Instant::now() + CALL_WITHIN;
    let Json(Wanted { command, arguments, character, region, map, reason }) =
        body.map_err(|bad| malformed(bad.body_text()))?;
    require_admin(&operator, "calls require")?;
    let is_code = command.as_ref().is_some_and(|name| name.parse::<u32>().is_ok());
    let arguments = arguments.map(|arguments| match arguments {
        Value::String(body) if is_code => body,
        json => json.to_string(),
    });
    let mut call = Call::new(command.as_deref(), arguments.as_deref(), character.as_deref()).map_err(malformed)?;
    if region.is_some() && map.is_some() {
        return Err(malformed("name a region or a map, not both"));
    }
    (call.region, call.map, call.reason) = (region, map, reason);
    let report = call.run(|what| ask(&backend, &audit, &operator, what, end)).await.map_err(|error| match error {
        crate::call::CallGameError::Map(OperateError::Refused(why)) => malformed(why),
        error => unavailable(error),
    })?;
    let status = match report.outcome {
        Outcome::Done => StatusCode::OK,
        Outcome::NotOnline | Outcome::Refused | Outcome::Panicked | Outcome::NotRun => StatusCode::CONFLICT,
        Outcome::Unknown => StatusCode::GATEWAY_TIMEOUT,
    };
    Ok((status, Json(report)))
}

/// Asks this node until it has a definite answer.
pub(super) async fn ask(
    backend: &Arc<dyn AdminBackend>,
    audit: &Audit,
    operator: &Operator,
    what: What,
    end: Instant,
) -> Result<OperateReply, OperateError> {
    let mut why = "timed out".to_owned();
    while Instant::now() < end {
        let attempt = async {
            let (backend, audit, operator) = (backend.clone(), audit.clone(), operator.clone());
            match what.clone() {
                What::Call(call) => node::call(backend, audit, operator, call).await,
                What::Service(ServiceRequest { what: Some(what) }) => {
                    let (reason, recorded) = (String::new(), Recorded::Interventions);
                    ServiceCaller { backend, audit, operator, reason, recorded }.ask(what).await
                }
                what => operator.operate(&*backend, OperateRequest { what: Some(what) }).await,
            }
        };
        let Ok(reply) = timeout_at(end, attempt).await else { break };
        match Code::from_u32(reply.code) {
            Some(Code::Ok) => return Ok(reply),
            Some(Code::Unavailable) => why = reply.reason,
            _ => return Err(OperateError::Refused(reply.reason)),
        }
        sleep(PAUSE).await;
    }
    Err(OperateError::Unknown(why))
}
