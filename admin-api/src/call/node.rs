//! A node's side of a call: checks the operator, passes the command to the region, and writes the audit record.

use std::sync::Arc;
use std::time::Duration;

use marchland_proto::cluster::operate_request::What as Ask;
use marchland_proto::cluster::{CallAnswer, CallState, OperateReply, OperateRequest, RegionCall};
use marchland_proto::codes::Code;
use marchland_proto::storage::call_progress::Probe;
use marchland_proto::storage::{AdminOrder, CallStage};
use serde::Deserialize;
use serde_json::Value;

use super::{BODY_MAX_BYTES, CallGameError, LIST, NAMED};
use crate::AdminBackend;
use crate::audit::calls::{CallRecord, NO_RESULT};
use crate::audit::{Audit, recordable};
use crate::mentions::{LOOKUPS_WITHIN, Mentions};
use crate::operator::Operator;

/// Runs on a task of its own: a caller that hangs up must not separate a command from its record.
pub(crate) async fn call(
    backend: Arc<dyn AdminBackend>,
    audit: Audit,
    operator: Operator,
    mut call: RegionCall,
) -> OperateReply {
    let refuse = |code: Code, reason| OperateReply { code: code as u32, reason, ..OperateReply::default() };
    let order = call.order.get_or_insert_default();
    if !operator.gives_orders {
        let command = named(order).map_or_else(|| order.code.to_string(), |it| recordable(&it.command));
        tracing::warn!(%operator, command, "audit: refused, the role does not allow changes");
        return refuse(Code::Forbidden, operator.lacks_admin("calls require"));
    }
    if order.body.len() > BODY_MAX_BYTES {
        return refuse(Code::TooLarge, CallGameError::TooLarge(order.body.len()).to_string());
    }
    operator.name().clone_into(&mut order.actor);
    let lists_messages = named(order).is_some_and(|it| it.command == crate::kept::LIST);
    let (id, is_list) = (order.id, lists_messages || order.code == NAMED && order.body == LIST);
    let order = order.clone();
    let (region, reason, may_change) = (call.region, call.reason.clone(), call.since_tick.is_some() && !is_list);
    let work = tokio::spawn(async move {
        if let Some(Named { command, arguments: Some(arguments), .. }) = named(&order) {
            let note = match Mentions::new(&*backend).note(&command, &arguments).await {
                Ok(note) => note,
                Err(unchecked) => return refuse(Code::Unavailable, unchecked.to_string()),
            };
            if let Some(body) = note.and_then(|note| with_note(&order, note)) {
                call.order.get_or_insert_default().body = body.into();
            }
        }
        let request = OperateRequest { what: Some(Ask::Call(call)) };
        if !may_change {
            return backend.operate(request).await;
        }
        let node = backend.clone();
        let checked = move |within| texts(node.clone(), order.clone(), reason.clone(), within);
        let (command, why) = checked(LOOKUPS_WITHIN).await;
        let record = CallRecord::new(operator.name(), "call", id, &command, &why).with_probe(Probe::Region(region));
        audit.report(&backend, &record, CallStage::Running, "").await;
        let reply = backend.operate(request).await;
        let state = reply.call.as_ref().map_or(CallState::Unknown, CallAnswer::state);
        let said = Mentions::new(&*backend).text(&reply.reason).await;
        tracing::warn!(%operator, region, id, command, why, outcome = ?state, said, "audit: call");
        let (stage, note) = match state {
            CallState::Done => (CallStage::Done, ""),
            CallState::Unknown if reply.code != Code::Refused as u32 => (CallStage::Running, NO_RESULT),
            CallState::Unknown | CallState::Ready | CallState::Refused | CallState::Panicked => {
                (CallStage::Refused, "")
            }
        };
        audit.report(&backend, &record, stage, note).await;
        if stage != CallStage::Refused {
            audit.fill_in(&backend, &record, checked);
        }
        reply
    });
    work.await.unwrap_or_else(|error| refuse(Code::Unavailable, error.to_string()))
}

#[derive(Deserialize)]
struct Named {
    command: String,
    character: Option<String>,
    arguments: Option<Value>,
}

fn named(order: &AdminOrder) -> Option<Named> {
    if order.code == NAMED { serde_json::from_slice(&order.body).ok() } else { None }
}

/// The command and the reason, with ids for names.
async fn texts(
    backend: Arc<dyn AdminBackend>,
    order: AdminOrder,
    reason: String,
    within: Duration,
) -> (String, String) {
    let mentions = Mentions::within(&*backend, within);
    futures::join!(describe(&order, &mentions), mentions.text(&reason))
}

/// The body of a goods command, with the reason that the ledger may store.
fn with_note(order: &AdminOrder, note: String) -> Option<String> {
    let mut body: Value = serde_json::from_slice(&order.body).ok()?;
    *body.pointer_mut("/arguments/reason")? = note.into();
    Some(body.to_string())
}

/// The command as an operator would type it, but with ids for names.
async fn describe(order: &AdminOrder, mentions: &Mentions<'_>) -> String {
    let (command, arguments) = match named(order) {
        Some(Named { mut command, character, arguments }) => {
            if let Some(character) = character {
                command += &format!(" for {}", mentions.character(&character).await);
            }
            (command, arguments.map_or_else(String::new, |json| json.to_string()))
        }
        None => (order.code.to_string(), String::from_utf8_lossy(&order.body).into_owned()),
    };
    recordable(format!("{command} {}", mentions.arguments(&arguments).await).trim_end())
}
