//! A node's side of a game master's action: checks the role, has the action carried out, and writes the audit record.

use std::sync::Arc;
use std::time::Duration;

use marchland_accounts::{Action, Api, FormerNames, Moderation, Problem, ProblemCode, Target};
use marchland_proto::cluster::OperateReply;
use marchland_proto::codes::Code;
use marchland_proto::storage::CallStage;
use serde_json::Value;

use crate::audit::calls::{CallRecord, NO_RESULT};
use crate::audit::{Audit, recordable};
use crate::mentions::{LOOKUPS_WITHIN, Mentions};
use crate::operator::Operator;
use crate::{AdminBackend, history};

/// Runs on a task of its own: a caller that hangs up must not separate an action from its record.
pub(crate) async fn moderate(
    backend: Arc<dyn AdminBackend>,
    audit: Audit,
    operator: Operator,
    request: Moderation,
) -> Result<Value, Problem> {
    // The holder of a reset code can play as the account.
    let refusal = match request.action {
        _ if !operator.moderates => Some(operator.lacks_game_master()),
        Action::ResetCode { .. } if !operator.gives_orders => Some(operator.lacks_admin("a reset code requires")),
        Action::Staff { .. } if !operator.gives_orders => Some(operator.lacks_admin("changing the staff requires")),
        _ => None,
    };
    if let Some(refusal) = refusal {
        let command = recordable(&format!("player {}", request.action.recorded(&Target::default())));
        tracing::warn!(%operator, command, "audit: refused, the role does not allow it");
        return Err(ProblemCode::Disabled.because(refusal));
    }
    let unavailable = |why: &dyn ToString| ProblemCode::Unavailable.because(why.to_string());
    let api = backend.accounts().ok_or_else(|| unavailable(&"this node has no open replicas: use a node that does"))?;
    let work = tokio::spawn(async move { carry_out(&backend, &api, &audit, &operator, request).await });
    work.await.map_err(|error| unavailable(&error))?
}

/// The directory stores the record in one entry with the change, so a failure cannot separate them either.
async fn carry_out(
    backend: &Arc<dyn AdminBackend>,
    api: &Arc<Api>,
    audit: &Audit,
    operator: &Operator,
    Moderation { id, action }: Moderation,
) -> Result<Value, Problem> {
    let subject = api.subject_of(&action).await;
    let texts = Texts {
        api: api.clone(),
        target: subject.as_ref().map(|it| it.target(&action)).unwrap_or_default(),
        names: subject.as_ref().map(|it| it.names(&action)).unwrap_or_default(),
        action: action.clone(),
    };
    let (command, why) = texts.clone().checked(LOOKUPS_WITHIN).await;
    let mut record = CallRecord::new(operator.name(), "player", id, &command, &why);
    let (is_read_only, has_started) = (action.is_read_only(), subject.is_ok());
    // These begin in the realm, before any entry of the directory.
    let is_announced = has_started && matches!(action, Action::Erase { .. } | Action::ResetCode { .. });
    let result = match (subject, action) {
        (Err(problem), _) => Err(problem),
        (Ok(subject), Action::History { target, up_to, count }) => {
            history::page(&**backend, api.player(subject).await, &target, up_to, count).await
        }
        (Ok(subject), action) => {
            if !is_read_only {
                record = record.with_account(subject.account());
            }
            if is_announced {
                audit.report(backend, &record, CallStage::Running, "").await;
            }
            api.moderate(Moderation { id, action }, subject, record.at(CallStage::Done, "")).await
        }
    };
    let refusal = result.as_ref().err().map(|refusal| refusal.code);
    // A refusal's text repeats what was typed, which can be the name of a player who is already erased.
    let refused = refusal.map(|code| format!("{code:?}"));
    tracing::warn!(%operator, command = record.command(), why, refused, "audit: game master");
    let (stage, note) = match refusal {
        None => (CallStage::Done, ""),
        Some(ProblemCode::Unavailable) if has_started && !is_read_only => (CallStage::Running, NO_RESULT),
        Some(_) if is_announced => (CallStage::Refused, ""),
        Some(_) => return result,
    };
    audit.report(backend, &record, stage, note).await;
    if stage != CallStage::Refused {
        audit.fill_in(backend, &record, move |within| texts.clone().checked(within));
    }
    result
}

/// What the texts of an action's record are made from.
#[derive(Clone)]
struct Texts {
    api: Arc<Api>,
    action: Action,
    target: Target,
    names: FormerNames,
}

impl Texts {
    /// The command and the reason, with ids for names.
    async fn checked(self, within: Duration) -> (String, String) {
        let mentions = Mentions::with_former(self.api, &self.names, within);
        let mut command = format!("player {}", self.action.recorded(&self.target));
        if let Action::Announce { text } = &self.action {
            command += &format!(" {:?}", mentions.text(text).await);
        }
        (command, mentions.text(self.action.reason()).await)
    }
}

/// The same for a request over gRPC.
pub(crate) async fn reply(
    backend: Arc<dyn AdminBackend>,
    audit: Audit,
    operator: Operator,
    json: &str,
) -> OperateReply {
    let result = match serde_json::from_str(json) {
        Ok(request) => moderate(backend, audit, operator, request).await,
        Err(error) => Err(ProblemCode::Malformed.because(error)),
    };
    match result {
        Ok(result) => OperateReply { moderated: result.to_string(), ..OperateReply::default() },
        Err(problem) => refusal(problem),
    }
}

pub(crate) fn refusal(Problem { code, error, .. }: Problem) -> OperateReply {
    let code = if code == ProblemCode::Unavailable { Code::Unavailable } else { Code::Refused };
    OperateReply { code: code as u32, reason: error, ..OperateReply::default() }
}
