//! Lists and removes worlds, and sets their maintenance: the tool's side and the node's side.

use std::sync::Arc;

use marchland_accounts::{Problem, ProblemCode};
use marchland_proto::cluster::world_request::Change;
use marchland_proto::cluster::{OperateReply, WorldRequest, WorldStatus, operate_request};
use marchland_proto::codes::Code;
use marchland_proto::storage::CallStage;
use marchland_types::WorldId;

use crate::AdminBackend;
use crate::audit::calls::{CallRecord, NO_RESULT};
use crate::audit::{Audit, recordable};
use crate::client::AdminCluster;
use crate::mentions::Mentions;
use crate::operations::{self, OperateError};
use crate::operator::Operator;

/// Every world that the realm has recorded, including removed ones.
pub async fn list(cluster: &AdminCluster) -> Result<Vec<WorldStatus>, OperateError> {
    ask(cluster, WorldRequest::default()).await
}

pub(crate) async fn ask(cluster: &AdminCluster, request: WorldRequest) -> Result<Vec<WorldStatus>, OperateError> {
    Ok(operations::ask(cluster, operate_request::What::Worlds(request)).await?.worlds)
}

pub(crate) async fn reply(
    backend: Arc<dyn AdminBackend>,
    audit: Audit,
    operator: Operator,
    request: WorldRequest,
) -> OperateReply {
    match serve(&backend, &audit, &operator, request).await {
        Ok(worlds) => OperateReply { worlds, reason: "done".into(), ..OperateReply::default() },
        Err(problem) => crate::moderation::refusal(problem),
    }
}

async fn serve(
    backend: &Arc<dyn AdminBackend>,
    audit: &Audit,
    operator: &Operator,
    WorldRequest { id, reason, change }: WorldRequest,
) -> Result<Vec<WorldStatus>, Problem> {
    let api = backend.accounts().ok_or((Code::Unavailable, "this node has no open replicas".to_owned()))?;
    let Some(change) = change else { return api.worlds().await };
    let command = recordable(&match &change {
        Change::Maintenance(notice) if notice.is_empty() => "world maintenance off".to_owned(),
        Change::Maintenance(notice) => format!("world maintenance on --message {notice:?}"),
        Change::Remove(world) => format!("world remove {world}"),
    });
    let reason = Mentions::new(&**backend).reason(&reason).await;
    let record = CallRecord::new(operator.name(), "world", id, &command, &reason);
    // The directory stores the record with a change of its own, but the realm cannot.
    let without_reply = match change {
        Change::Maintenance(_) => (CallStage::Running, NO_RESULT),
        Change::Remove(_) => (CallStage::Unknown, "`world list` shows whether it was removed"),
    };
    let result = match change {
        _ if !operator.gives_orders => Err(ProblemCode::Refused.because(operator.lacks_admin("changes require"))),
        Change::Remove(world) if !operator.is_for(WorldId(world)) => {
            Err(ProblemCode::Refused.because(format!("your certificate is not valid for world {world}")))
        }
        Change::Remove(world) => api.remove_world(world).await,
        Change::Maintenance(notice) => api.set_maintenance(id, &notice, record.at(CallStage::Done, "")).await,
    };
    let refusal = result.as_ref().err();
    tracing::warn!(%operator, why = reason, said = refusal.map(|refusal| &refusal.error), "audit: {command}");
    // What is unavailable may still take effect.
    if refusal.is_none_or(|refusal| refusal.code == ProblemCode::Unavailable) {
        let (stage, note) = if refusal.is_none() { (CallStage::Done, "") } else { without_reply };
        audit.report(backend, &record, stage, note).await;
    }
    result.map(|()| Vec::new())
}
