//! Fills in the texts of a call's record whose names could not be looked up in time.
//!
//! A ban must not wait for a slow account store, but its reason belongs in the player's history. So the record first
//! has a placeholder, and the text stays in this node's memory until it is checked.

use std::sync::Arc;
use std::time::Duration;

use marchland_accounts::UNCHECKED;
use marchland_proto::storage::{CallStage, OperationOrder};
use tokio::time::{sleep, timeout};

use super::calls::CallRecord;
use super::{AGAIN, Audit, recordable, write};
use crate::AdminBackend;

/// Short, because a name is no longer recognised once its player is renamed or erased.
const CHECK_FOR: Duration = Duration::from_mins(2);

fn is_checked(report: &OperationOrder) -> bool {
    !report.command.contains(UNCHECKED) && !report.reason.contains(UNCHECKED)
}

impl Audit {
    /// `texts` returns the command and the reason, with lookups that take at most the given time. Not for a call that
    /// was refused, whose record this would create.
    pub(crate) fn fill_in<F: Future<Output = (String, String)> + Send + 'static>(
        &self,
        backend: &Arc<dyn AdminBackend>,
        call: &CallRecord,
        mut texts: impl FnMut(Duration) -> F + Send + 'static,
    ) {
        // The first stage, so that the report cannot undo another.
        let mut report = call.at(CallStage::Running, "");
        if is_checked(&report) {
            return;
        }
        let (backend, turn) = (backend.clone(), self.late_turn.clone());
        tokio::spawn(timeout(CHECK_FOR, async move {
            loop {
                if !is_checked(&report) {
                    let _turn = turn.lock().await;
                    let (command, reason) = texts(CHECK_FOR).await;
                    report.command = recordable(command.trim_end());
                    report.reason = reason;
                }
                if is_checked(&report) && write(&*backend, &report, 0).await.is_ok() {
                    return;
                }
                sleep(AGAIN).await;
            }
        }));
    }
}
