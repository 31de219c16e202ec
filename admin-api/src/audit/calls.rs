//! The record of a call, which is written before the call starts and follows it to its end.
//!
//! The node that makes the call reports what it learns. If the call outlasts that node or its caller, [`settle`] asks
//! the services or the region. That happens when the record is read, and regularly on the directory's leader.

use std::time::Duration;

use marchland_proto::cluster::operate_request::What as Ask;
use marchland_proto::cluster::service_request::What as Service;
use marchland_proto::cluster::{CallState, OperateRequest, OutsideCall, RegionCall, ServiceOutcome, ServiceReply};
use marchland_proto::storage::call_progress::Probe;
use marchland_proto::storage::direct_change::What;
use marchland_proto::storage::{AdminOrder, CallProgress, CallStage, Operation, OperationOrder};
use marchland_region_core::service::CANCELLED;
use marchland_types::Era;
use serde_json::Value;

use super::subjects::account_hash;
use super::{NODE_KEY, ask, direct, record_of, recordable};
use crate::AdminBackend;
use crate::failure_text::withheld;
use crate::mentions::Mentions;
use crate::service_call::{actor_of, request};

/// A running call without any trace after this time will not start any more.
pub(super) const LEASE: Duration = Duration::from_secs(30);
/// The note of a call whose caller was told that its outcome is not known yet.
pub(crate) const NO_RESULT: &str = "no result has come yet";
/// The ends of a key that hold the stage in a world whose directory cannot store [`CallProgress`].
const SUFFIXES: [(CallStage, &str); 2] = [(CallStage::Queued, " queued"), (CallStage::Unknown, " unconfirmed")];

/// What all reports about one call have in common.
#[derive(Clone)]
pub(crate) struct CallRecord(OperationOrder);

impl CallRecord {
    /// Requests that repeat a call must give the same `kind` and `id`. The texts must have no player's name.
    pub(crate) fn new(actor: &str, kind: &str, id: u64, command: &str, reason: &str) -> Self {
        Self(OperationOrder {
            key: format!("{NODE_KEY}{kind} {id:016x}"),
            actor: actor.to_owned(),
            command: recordable(command.trim_end()),
            progress: Some(CallProgress::default()),
            ..record_of(What::Call(id), reason)
        })
    }

    pub(crate) fn with_probe(mut self, probe: Probe) -> Self {
        self.0.progress.get_or_insert_default().probe = Some(probe);
        self
    }

    /// Keeps the record in the account's history after its character is erased.
    pub(crate) fn with_account(mut self, account: &str) -> Self {
        // Even the hash of an email address identifies a person.
        if !account.is_empty() && !account.contains('@') {
            self.0.progress.get_or_insert_default().account = account_hash(account);
        }
        self
    }

    pub(crate) fn command(&self) -> &str {
        &self.0.command
    }

    /// The order that reports a stage.
    pub(crate) fn at(&self, stage: CallStage, note: &str) -> OperationOrder {
        let mut order = self.0.clone();
        let progress = order.progress.get_or_insert_default();
        progress.set_stage(stage);
        progress.note = recordable(note);
        // An idempotency key can have a player's name, so it is stored no longer than it is needed.
        if !matches!(stage, CallStage::Running | CallStage::Queued) {
            progress.probe = None;
        }
        order
    }
}

/// The stage of a direct change.
pub(crate) fn stage_of(order: &OperationOrder) -> CallStage {
    if let Some(progress) = &order.progress {
        return progress.stage();
    }
    let found = SUFFIXES.iter().find(|(_, suffix)| order.key.starts_with(NODE_KEY) && order.key.ends_with(suffix));
    found.map_or(CallStage::Done, |(stage, _)| *stage)
}

/// A report as release 0.2.0 would store it, if at all: as a record of its own, with what the caller was told.
#[must_use]
pub fn without_progress(mut order: OperationOrder) -> Option<OperationOrder> {
    let Some(progress) = order.progress.take() else { return Some(order) };
    let stage = match progress.stage() {
        CallStage::Running if progress.note == NO_RESULT => CallStage::Unknown,
        CallStage::Running | CallStage::Cancelled | CallStage::Failed | CallStage::Refused => return None,
        stage @ (CallStage::Done | CallStage::Queued | CallStage::Unknown) => stage,
    };
    order.key.extend(SUFFIXES.iter().filter(|(known, _)| *known == stage).map(|(_, suffix)| *suffix));
    Some(order)
}

/// The amounts in the result of a grant or a confiscation. The rest of a result can have names.
pub(crate) fn amounts(command: &str, result: &str) -> String {
    let fields: &[(&str, &str)] = match command.split(' ').next() {
        Some("goods.grant" | "goods.grant_item") => &[("count", "granted"), ("waiting", "waiting for room")],
        Some("goods.confiscate" | "goods.seize") => &[("total", "burned"), ("revoked", "revoked")],
        _ => return String::new(),
    };
    let result: Value = serde_json::from_str(result).unwrap_or_default();
    let counts = fields.iter().filter_map(|(field, word)| Some((result[*field].as_u64()?, word)));
    let mut parts =
        Vec::from_iter(counts.filter(|(count, _)| *count > 0).map(|(count, word)| format!("{count} {word}")));
    parts.extend(result["warning"].is_string().then(|| "a place was left out".to_owned()));
    parts.join(", ")
}

/// Whether this is the record of a call that is no longer running or queued.
pub(super) fn has_ended(operation: &Operation) -> bool {
    let progress = operation.order.as_ref().and_then(|order| order.progress.as_ref());
    progress.is_some_and(|progress| !matches!(progress.stage(), CallStage::Running | CallStage::Queued))
}

/// Brings the record of a running or queued call up to date, both here and in the directory.
pub async fn settle(backend: &dyn AdminBackend, operation: &mut Operation) {
    let Some(order) = &operation.order else { return };
    let Some(CallStage::Running | CallStage::Queued) = order.progress.as_ref().map(CallProgress::stage) else { return };
    let found = match find_out(backend, order).await {
        Finding::Nothing => return,
        Finding::Stage(stage, note) => (stage, note),
        Finding::NoTrace(stage, note) => {
            let status = backend.status().await;
            let era = Era(status.roster.map_or(0, |roster| roster.era));
            let is_task = order.progress.as_ref().is_some_and(|progress| progress.probe.is_none());
            if is_task && Era::default().next(operation.changed_ms) < era {
                // Every backup contains its own record as running, and has usually succeeded.
                (CallStage::Unknown, "the world was restored to a time at which it was running".to_owned())
            } else if Duration::from_millis(status.wall_ms.saturating_sub(operation.changed_ms)) < LEASE {
                return;
            } else {
                (stage, note.to_owned())
            }
        }
    };
    if found.0 == stage_of(order) {
        return;
    }
    let report = CallRecord(order.clone()).at(found.0, &found.1);
    match ask(backend, Ask::Order(report)).await {
        Ok(mut stored) => *operation = stored.pop().unwrap_or_else(|| operation.clone()),
        Err(why) => tracing::debug!(operation = operation.id, why, "cannot store the outcome of a call yet"),
    }
}

enum Finding {
    /// It is still running, or its group does not answer.
    Nothing,
    Stage(CallStage, String),
    /// What that means once the [`LEASE`] is over.
    NoTrace(CallStage, &'static str),
}

/// A call without a probe is a task, or a change of the directory, which would have ended its record. Erasures and
/// reset codes are the exceptions, because they change the realm first.
async fn find_out(backend: &dyn AdminBackend, order: &OperationOrder) -> Finding {
    match (order.progress.as_ref().and_then(|progress| progress.probe.clone()), direct(order)) {
        (Some(Probe::ServiceKey(idempotency_key)), _) => {
            let actor = actor_of(&order.actor, &idempotency_key);
            let call = OutsideCall { actor, idempotency_key, ..OutsideCall::default() };
            match backend.operate(request(Service::Progress(call))).await.service {
                Some(reply) => in_services(backend, order, &reply).await,
                None => Finding::Nothing,
            }
        }
        (Some(Probe::Region(region)), Some(What::Call(id))) => {
            let order = Some(AdminOrder { id, ..AdminOrder::default() });
            let call = RegionCall { region, order, since_tick: Some(u64::MAX), reason: String::new() };
            match backend.operate(OperateRequest { what: Some(Ask::Call(call)) }).await.call.map(|it| it.state()) {
                Some(CallState::Done) => Finding::Stage(CallStage::Done, String::new()),
                Some(CallState::Refused) => {
                    Finding::Stage(CallStage::Failed, format!("region {region} has refused it"))
                }
                Some(CallState::Panicked) => Finding::Stage(CallStage::Failed, "the rules have panicked".into()),
                Some(CallState::Unknown) => {
                    Finding::NoTrace(CallStage::Unknown, "it has not run, or its region no longer has the result")
                }
                Some(CallState::Ready) | None => Finding::Nothing,
            }
        }
        _ if order.command.starts_with("player erase") => {
            Finding::NoTrace(CallStage::Unknown, "it was interrupted, and may have erased the account: repeat it")
        }
        _ if order.command.starts_with("player reset-code") => {
            Finding::NoTrace(CallStage::Unknown, "it was interrupted, and may have issued a code")
        }
        _ => Finding::NoTrace(CallStage::Failed, "it was interrupted"),
    }
}

async fn in_services(backend: &dyn AdminBackend, order: &OperationOrder, reply: &ServiceReply) -> Finding {
    match reply.outcome() {
        ServiceOutcome::Running | ServiceOutcome::Busy | ServiceOutcome::Invalid => Finding::Nothing,
        ServiceOutcome::Queued => Finding::Stage(CallStage::Queued, String::new()),
        ServiceOutcome::Done => Finding::Stage(CallStage::Done, amounts(&order.command, &reply.body)),
        ServiceOutcome::Refused if reply.body == CANCELLED => Finding::Stage(CallStage::Cancelled, CANCELLED.into()),
        ServiceOutcome::Refused => Finding::Stage(CallStage::Failed, Mentions::new(backend).text(&reply.body).await),
        ServiceOutcome::Failed => {
            Finding::Stage(CallStage::Failed, format!("its handler has failed {}", withheld(&reply.body)))
        }
        ServiceOutcome::NotFound if stage_of(order) == CallStage::Queued => {
            Finding::NoTrace(CallStage::Unknown, "the services no longer have its result")
        }
        ServiceOutcome::NotFound => Finding::NoTrace(CallStage::Failed, "it never started"),
    }
}
