//! The audit record of a call follows that call to its end.
//!
//! ```text
//! running ─▶ queued ─▶ done, cancelled: final
//!    │          └────▶ failed, unknown: a repeat of the call can still run it, or find its result
//!    └─ refused: the record is deleted
//! ```
//!
//! Reports come from several nodes and in any order, so one that is behind the record does not change its
//! stage.

use marchland_proto::storage::{CallProgress, CallStage, Operation, OperationOrder};

use crate::keys::Key;
use crate::operation::UNCHECKED;
use crate::txn::Txn;

fn stage_of(operation: &Operation) -> CallStage {
    operation.order.as_ref().and_then(|order| order.progress.as_ref()).map_or(CallStage::Done, CallProgress::stage)
}

/// Lists a record for the leader, which finds out how its call ends.
pub(super) fn track(txn: &mut Txn<'_>, operation: &Operation) {
    if let stage @ (CallStage::Running | CallStage::Queued) = stage_of(operation) {
        txn.put(&Key::Unsettled(operation.id), &(stage == CallStage::Queued));
    }
}

pub(super) fn untrack(txn: &mut Txn<'_>, operation: &Operation) {
    if matches!(stage_of(operation), CallStage::Running | CallStage::Queued) {
        txn.remove(&Key::Unsettled(operation.id));
    }
}

fn fill_in(txn: &mut Txn<'_>, operation: &mut Operation, command: String, reason: String) {
    let Some(order) = &mut operation.order else { return };
    let mut is_changed = false;
    for (known, reported) in [(&mut order.command, command), (&mut order.reason, reason)] {
        if known.contains(UNCHECKED) && !reported.contains(UNCHECKED) {
            *known = reported;
            is_changed = true;
        }
    }
    if is_changed {
        txn.put(&Key::Operation(operation.id), &*operation);
    }
}

/// Applies an order that has the key of a record. Returns the record as it is afterwards.
pub(super) fn update(txn: &mut Txn<'_>, mut operation: Operation, report: OperationOrder) -> Option<Operation> {
    let Some(progress) = report.progress else { return Some(operation) };
    fill_in(txn, &mut operation, report.command, report.reason);
    let is_news = match stage_of(&operation) {
        CallStage::Running => true,
        CallStage::Done | CallStage::Cancelled => false,
        CallStage::Queued | CallStage::Failed | CallStage::Unknown | CallStage::Refused => {
            !matches!(progress.stage(), CallStage::Running | CallStage::Refused)
        }
    };
    if !is_news {
        return Some(operation);
    }
    untrack(txn, &operation);
    let order = operation.order.get_or_insert_default();
    if progress.stage() == CallStage::Refused {
        txn.remove(&Key::OperationKey(order.key.clone()));
        txn.remove(&Key::Operation(operation.id));
        return None;
    }
    order.progress = Some(progress);
    operation.changed_ms = txn.counters.now_ms;
    track(txn, &operation);
    txn.put(&Key::Operation(operation.id), &operation);
    Some(operation)
}
