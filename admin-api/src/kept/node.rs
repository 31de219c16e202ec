//! A node's side of a retry or discard in the services: the audit record. Regions' commands all have one already.

use std::sync::Arc;
use std::time::Duration;

use marchland_proto::cluster::operate_request::What as Ask;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{
    OperateReply, OperateRequest, OutsideCall, ServiceOutcome, ServiceReply, ServiceRequest,
};
use marchland_proto::storage::{OperationOrder, direct_change};
use tokio::time::{Instant, sleep};

use super::{ASK_EVERY, DISCARD, RETRY};
use crate::AdminBackend;
use crate::audit::{Audit, record_of, recordable};
use crate::operator::Operator;

/// A call that is still running after this time is recorded without its result, because the caller may not ask again.
const RESULT_WITHIN: Duration = Duration::from_secs(1);

/// The call, if it retries or discards a message.
pub(crate) fn change_in(request: &ServiceRequest) -> Option<OutsideCall> {
    let Some(What::Call(call)) = &request.what else { return None };
    [RETRY, DISCARD].contains(&&*call.name).then(|| call.clone())
}

pub(crate) async fn recorded(
    backend: Arc<dyn AdminBackend>,
    audit: Audit,
    operator: Operator,
    call: OutsideCall,
    reason: String,
) -> OperateReply {
    let (id, end) = (operator.call_id(&call.idempotency_key), Instant::now() + RESULT_WITHIN);
    let command = recordable(&format!("{} {}", call.name, call.arguments));
    let request = OperateRequest { what: Some(Ask::Service(ServiceRequest { what: Some(What::Call(call)) })) };
    let mut outcome = None;
    let reply = loop {
        let reply = operator.operate(&*backend, request.clone()).await;
        outcome = reply.service.as_ref().map(ServiceReply::outcome).or(outcome);
        if outcome != Some(ServiceOutcome::Running) || Instant::now() >= end {
            break reply;
        }
        sleep(ASK_EVERY).await;
    };
    if matches!(outcome, Some(ServiceOutcome::Done | ServiceOutcome::Running)) {
        let record = OperationOrder { command, ..record_of(direct_change::What::Call(id), &reason) };
        audit.record(&backend, &operator, 0, format!("call {id:016x}"), record).await;
    }
    reply
}
