//! A node's side of a game master's action: checks the role, has the action carried out, and writes the audit record.

use std::sync::Arc;

use marchland_accounts::{Action, Moderation, Problem, ProblemCode, Target};
use marchland_proto::cluster::OperateReply;
use marchland_proto::codes::Code;
use marchland_proto::storage::OperationOrder;
use marchland_proto::storage::direct_change::What;
use serde_json::Value;

use crate::AdminBackend;
use crate::audit::{Audit, call_key, record_of, recordable};
use crate::mentions::Mentions;
use crate::operations::State;
use crate::operator::Operator;

/// Runs on a task of its own: a caller that hangs up must not separate an action from its record.
pub(crate) async fn moderate(
    backend: Arc<dyn AdminBackend>,
    audit: Audit,
    operator: Operator,
    request: Moderation,
) -> Result<Value, Problem> {
    let (id, reason) = (request.id, request.action.reason().to_owned());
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
    let work = tokio::spawn(async move {
        let announced = if let Action::Announce { text } = &request.action { Some(text.clone()) } else { None };
        let (mut action, result) = api.moderate(request).await;
        let mentions = Mentions::new(&*backend);
        if let Some(text) = announced {
            action += &format!(" {:?}", mentions.text(&text).await);
        }
        let (command, why) = (recordable(&format!("player {action}")), mentions.text(&reason).await);
        let refusal = result.as_ref().err();
        // A refusal's text repeats what was typed, which can be the name of a player who is already erased.
        let refused = refusal.map(|refusal| format!("{:?}", refusal.code));
        tracing::warn!(%operator, command, why, refused, "audit: game master");
        // What is unavailable may still take effect.
        if refusal.is_none_or(|refusal| refusal.code == ProblemCode::Unavailable) {
            let record = OperationOrder { command, ..record_of(What::Call(id), &why) };
            let state = if refusal.is_none() { State::Done } else { State::Unconfirmed };
            audit.record(&backend, &operator, 0, call_key("player", id, state), record).await;
        }
        result
    });
    work.await.map_err(|error| unavailable(&error))?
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
