//! A node's side of an operator's request to the game's services: the role that it needs, and its audit record.

use std::sync::Arc;
use std::time::Duration;

use marchland_accounts::comparison::RESTORE_COMMAND;
use marchland_proto::cluster::operate_request::What as Ask;
use marchland_proto::cluster::outside_call::Target;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::webhook_request::What as Hook;
use marchland_proto::cluster::{
    OperateReply, OperateRequest, OutsideCall, ServiceOutcome, ServiceReply, ServiceRequest,
};
use marchland_proto::codes::Code;
use marchland_proto::storage::CallStage;
use marchland_proto::storage::call_progress::Probe;
use marchland_proto::trace::Span;
use marchland_types::limits::ORDER_TEXT_MAX_BYTES;
use serde::Deserialize;
use tokio::time::{Instant, sleep, timeout};

use crate::audit::calls::{CallRecord, NO_RESULT, amounts};
use crate::audit::{Audit, recordable};
use crate::mentions::{LOOKUPS_WITHIN, Mentions};
use crate::operations::random_id;
use crate::operator::{Operator, call_id, refuse};
use crate::{AdminBackend, kept};

/// The record of a call that takes longer is settled later.
const RESULT_WITHIN: Duration = Duration::from_secs(1);
const ROLE_WITHIN: Duration = Duration::from_secs(1);
const ASK_EVERY: Duration = Duration::from_millis(25);
/// Begins an idempotency key that counts for all staff. Any other counts only for the operator who has used it.
pub(crate) const SHARED_KEY: &str = "staff:";
/// No operator's name has a space.
const ALL_STAFF: &str = "all staff";

/// The lowest role that may make a request.
#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Role {
    Viewer,
    GameMaster,
    #[default]
    #[serde(other)]
    Operator,
}

#[derive(Deserialize)]
struct Listed {
    name: String,
    #[serde(default)]
    role: Role,
}

/// Which calls get a record in the directory. The others are only in the node's log.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Recorded {
    AllChanges,
    /// Not the game's own commands on keys, which scripts run in bulk, unless they have a reason.
    Interventions,
}

#[derive(Clone)]
pub(crate) struct ServiceCaller {
    pub(crate) backend: Arc<dyn AdminBackend>,
    pub(crate) audit: Audit,
    pub(crate) operator: Operator,
    pub(crate) reason: String,
    pub(crate) recorded: Recorded,
}

impl ServiceCaller {
    /// Runs on a task of its own: a caller that hangs up must not separate a change from its record.
    pub(crate) async fn ask(&self, what: What) -> OperateReply {
        let work = tokio::spawn(self.clone().dispatch(what));
        self.operator.readable(work.await.unwrap_or_else(|error| refuse(Code::Unavailable, error.to_string())))
    }

    async fn send(&self, what: What) -> OperateReply {
        self.backend.operate(request(what)).await
    }

    async fn dispatch(self, mut what: What) -> OperateReply {
        if let What::Call(call) = &mut what {
            call.actor = actor_of(self.operator.name(), &call.idempotency_key);
            match Mentions::new(&*self.backend).note_of(call).await {
                Ok(note) => call.note = note,
                Err(unchecked) => return refuse(Code::Unavailable, unchecked.to_string()),
            }
        }
        let only_tasks = || refuse(Code::Forbidden, "only a task stores its position in the event log".into());
        let command = match &what {
            What::Call(call) if !call.is_query => return self.call(call).await,
            What::Call(_) | What::Events(_) | What::List(_) => return self.send(what).await,
            What::Keys(_) | What::Instance(_) => return refuse(Code::Forbidden, "only nodes may ask for this".into()),
            What::Save(_) => return only_tasks(),
            What::Progress(_) => return refuse(Code::Forbidden, "use `operation list` to follow a call".into()),
            What::Export(_) => return refuse(Code::Forbidden, "use `player export` to read a player's data".into()),
            What::Webhook(request) => match request.what {
                Some(Hook::List(_)) => return self.send(what).await,
                Some(Hook::Skip(id)) => format!("webhook skip {} {id}", request.name),
                Some(Hook::Resend(id)) => format!("webhook resend {} {id}", request.name),
                Some(Hook::Next(_) | Hook::Attempt(_)) | None => return only_tasks(),
            },
        };
        if let Some(refusal) = self.refusal(Role::Operator, &command) {
            return refusal;
        }
        let reply = self.send(what).await;
        let outcome = outcome(&reply);
        let why = Mentions::new(&*self.backend).text(&self.reason).await;
        tracing::warn!(operator = %self.operator, command, why, ?outcome, "audit: webhook");
        if outcome == Some(ServiceOutcome::Done) {
            let record = CallRecord::new(self.operator.name(), "call", random_id().unwrap_or_default(), &command, &why);
            self.audit.report(&self.backend, &record, CallStage::Done, "").await;
        }
        reply
    }

    async fn call(&self, call: &OutsideCall) -> OperateReply {
        let (Self { operator, .. }, OutsideCall { name, idempotency_key: key, .. }) = (self, call);
        // The leader's rules decide, because this node may run another build.
        let list = timeout(ROLE_WITHIN, self.send(What::List(true))).await;
        let list = list.unwrap_or_else(|_| refuse(Code::Unavailable, "the services do not respond".into()));
        let role = match &list.service {
            _ if name == RESTORE_COMMAND => Role::GameMaster,
            Some(ServiceReply { body, .. }) => role_in(body, name),
            None if operator.gives_orders => Role::Operator,
            None => return list,
        };
        if let Some(refusal) = self.refusal(role, name) {
            return refusal;
        }
        let is_intervention = role == Role::GameMaster || [kept::RETRY, kept::DISCARD].contains(&name.as_str());
        let is_bulk = self.recorded == Recorded::Interventions
            && self.reason.is_empty()
            && !matches!(call.target, Some(Target::Character(_)));
        let is_recorded = is_intervention || role == Role::Operator && !is_bulk;
        let texts = async || {
            let mentions = Mentions::new(&*self.backend);
            futures::join!(self.clone().texts(call.clone(), LOOKUPS_WITHIN), mentions.text(key))
        };
        let early = if is_recorded { Some(texts().await) } else { None };
        let record = early.as_ref().map(|((command, why), _)| self.record(call, command, why));
        if let Some(record) = &record {
            self.audit.report(&self.backend, record, CallStage::Running, "").await;
        }
        let (span, end) = (Span::root("service.call", None), Instant::now() + RESULT_WITHIN);
        span.set("marchland.call", format_args!("{name:.64}"));
        let mut reply = span.around(self.send(What::Call(call.clone()))).await;
        while is_recorded && outcome(&reply) == Some(ServiceOutcome::Running) && Instant::now() < end {
            sleep(ASK_EVERY).await;
            reply = self.send(What::Call(call.clone())).await;
        }
        // The caller repeats its request while the call runs.
        if role != Role::Viewer
            && let Some(outcome) = outcome(&reply).filter(|it| *it != ServiceOutcome::Running)
        {
            let ((command, why), logged_key) = if let Some(early) = early { early } else { texts().await };
            tracing::warn!(%operator, command, why, key = logged_key, ?outcome, "audit: service call");
        }
        if let Some(record) = &record {
            let (stage, note) = match reply.service.as_ref().map(|it| (it.outcome(), &it.body)) {
                Some((ServiceOutcome::Done, result)) => (CallStage::Done, amounts(record.command(), result)),
                Some((ServiceOutcome::Queued, _)) => (CallStage::Queued, String::new()),
                Some((ServiceOutcome::Running, _)) => (CallStage::Running, NO_RESULT.to_owned()),
                // Neither says what became of an earlier attempt, so the record waits for the services' own account.
                Some((ServiceOutcome::Busy | ServiceOutcome::Failed, _)) => (CallStage::Running, String::new()),
                None if reply.code == Code::Unavailable as u32 => (CallStage::Running, NO_RESULT.to_owned()),
                Some(_) | None => (CallStage::Refused, String::new()),
            };
            self.audit.report(&self.backend, record, stage, &note).await;
            if stage != CallStage::Refused {
                let (caller, call) = (self.clone(), call.clone());
                self.audit.fill_in(&self.backend, record, move |within| caller.clone().texts(call.clone(), within));
            }
        }
        reply
    }

    /// The command and the reason, with ids for names.
    async fn texts(self, call: OutsideCall, within: Duration) -> (String, String) {
        let mentions = Mentions::within(&*self.backend, within);
        futures::join!(describe(&call, &mentions), mentions.text(&self.reason))
    }

    fn refusal(&self, role: Role, command: &str) -> Option<OperateReply> {
        let operator = &self.operator;
        let why = match role {
            Role::Operator if !operator.gives_orders => operator.lacks_admin("this call requires"),
            Role::GameMaster if !operator.moderates => operator.lacks_game_master(),
            Role::Viewer | Role::GameMaster | Role::Operator => return None,
        };
        tracing::warn!(%operator, command = recordable(command), "audit: refused, the role does not allow it");
        Some(refuse(Code::Forbidden, why))
    }

    fn record(&self, call: &OutsideCall, command: &str, why: &str) -> CallRecord {
        let OutsideCall { idempotency_key: key, name, target, arguments, .. } = call;
        let target = target.as_ref().map(|(Target::Key(target) | Target::Character(target))| target);
        let arguments: serde_json::Value = serde_json::from_str(arguments).unwrap_or_default();
        // The services forget a key sooner than the audit log, so the key alone could hide a second command. The text
        // of `command` would not do, because it depends on the lookups of each repeat.
        let whole = serde_json::json!([key, name, target, arguments]).to_string();
        let id = if key.starts_with(SHARED_KEY) { call_id(ALL_STAFF, &whole) } else { self.operator.call_id(&whole) };
        // They refuse a key that is cut here.
        let probe = Probe::ServiceKey(key[..key.floor_char_boundary(ORDER_TEXT_MAX_BYTES)].to_owned());
        CallRecord::new(self.operator.name(), "call", id, command, why).with_probe(probe)
    }
}

/// The caller under which the services remember an operator's idempotency key.
pub(crate) fn actor_of(operator: &str, key: &str) -> String {
    if key.starts_with(SHARED_KEY) { ALL_STAFF.to_owned() } else { format!("operator {operator}") }
}

pub(crate) fn request(what: What) -> OperateRequest {
    OperateRequest { what: Some(Ask::Service(ServiceRequest { what: Some(what) })) }
}

fn outcome(reply: &OperateReply) -> Option<ServiceOutcome> {
    reply.service.as_ref().map(ServiceReply::outcome)
}

/// The call with ids for names. A service's key may be a name too.
async fn describe(call: &OutsideCall, mentions: &Mentions<'_>) -> String {
    let on = match &call.target {
        Some(Target::Character(name)) => format!(" on {}", mentions.character(name).await),
        Some(Target::Key(key)) if key.strip_prefix("id:").is_some_and(|id| id.parse::<u64>().is_ok()) => {
            format!(" on {key}")
        }
        Some(Target::Key(key)) if !key.is_empty() => format!(" on {}", mentions.text(key).await),
        Some(Target::Key(_)) | None => String::new(),
    };
    let arguments = if call.name == RESTORE_COMMAND {
        restored(&call.arguments)
    } else {
        mentions.arguments(&call.arguments).await
    };
    recordable(format!("{}{on} {arguments}", call.name).trim_end())
}

/// Restored values are a player's data, which an erasure could not remove from the audit log.
fn restored(arguments: &str) -> String {
    let all: serde_json::Value = serde_json::from_str(arguments).unwrap_or_default();
    let names = Vec::from_iter(all["components"].as_object().into_iter().flat_map(|it| it.keys()));
    format!("{names:?} from backup {}", all["backup"])
}

fn role_in(list: &str, name: &str) -> Role {
    let calls: Vec<Listed> = serde_json::from_str(list).unwrap_or_default();
    calls.into_iter().find(|call| call.name == name).map(|call| call.role).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_is_for_operators_unless_the_rules_name_a_lower_role() {
        let list = r#"[{"name": "read", "role": "viewer"}, {"name": "old"}, {"name": "new", "role": "guide"}]"#;
        assert!(role_in(list, "read") == Role::Viewer);
        assert!(["old", "new", "unlisted"].map(|name| role_in(list, name)) == [Role::Operator; 3]);
    }
}
