//! Audit records of direct changes: those that a node makes on request, without an operation.
//!
//! The node that makes the change also records it in the directory, whatever becomes of the caller. A change never
//! waits for the directory, because some of them repair a world that has none. So a record that cannot be written at
//! once is retried for as long as the node runs.
//!
//! A tool still describes its change afterwards, to learn the record's id and in case the node has stopped. Either
//! side looks for the other's record before it writes one.
//!
//! `calls.rs` has the records that change until their call has ended, `late.rs` fills in their texts if names could
//! not be looked up in time, and `subjects.rs` reads whom a record is about.

pub mod calls;
mod late;
pub mod subjects;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::join_all;
use marchland_proto::cluster::operate_request::What as Ask;
use marchland_proto::cluster::{OperateReply, OperateRequest, OperationPage};
use marchland_proto::codes::Code;
use marchland_proto::storage::direct_change::What;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{CallStage, DirectChange, Operation, OperationOrder};
use marchland_types::limits::{GROUNDS_RECORDED_MAX, ORDER_TEXT_MAX_BYTES};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use self::calls::{CallRecord, LEASE, stage_of};
use self::subjects::{LOOKUP, TASK, mentioned_characters};
use crate::AdminBackend;
use crate::map::{RegionGround, WorldMap};
use crate::mentions::Mentions;
use crate::operations::{describe, random_id};
use crate::operator::Operator;

/// gRPC metadata with the operator's reason for a change.
pub(crate) const REASON_HEADER: &str = "reason-bin";
/// Begins the key of every record that a node writes. Operators cannot use such keys.
pub(crate) const NODE_KEY: &str = "recorded by a node: ";
/// The caller's answer waits for the first attempt, and the shortest deadline of a tool leaves 3 s.
const ATTEMPT_WITHIN: Duration = Duration::from_millis(1_500);
pub(crate) const RENEW_EVERY: Duration = Duration::from_secs(LEASE.as_secs() / 4);
const AGAIN: Duration = Duration::from_secs(5);
/// Records that wait for the directory. Further changes are only in the node's log.
const WAITING_MAX: usize = 1024;
/// How many of the newest operations are searched for a record of the same change.
const RECENT: u32 = 32;

/// As much of a text as a record may hold.
pub(crate) fn recordable(text: &str) -> String {
    let mut text = text.replace(char::is_control, " ");
    text.truncate(text.floor_char_boundary(ORDER_TEXT_MAX_BYTES));
    text
}

/// The record of a change, without key and actor.
pub(crate) fn record_of(what: What, reason: &str) -> OperationOrder {
    let reason = recordable(reason);
    let change = Some(Change::Direct(DirectChange { what: Some(what) }));
    OperationOrder { reason, change, ..OperationOrder::default() }
}

/// The record of a new map, with the regions whose area has changed.
pub(crate) fn record_of_map(before: &[RegionGround], after: &WorldMap, reason: &str) -> OperationOrder {
    let changed = |was: &RegionGround| {
        let is = after.regions.iter().find(|is| is.region == was.region).filter(|is| *is != was)?;
        Some((was.record(0), is.record(0)))
    };
    let (was, is) = before.iter().filter_map(changed).take(GROUNDS_RECORDED_MAX).unzip();
    OperationOrder { before: was, after: is, ..record_of(What::MapEpoch(after.epoch), reason) }
}

fn direct(order: &OperationOrder) -> Option<What> {
    let Some(Change::Direct(DirectChange { what })) = order.change else { return None };
    what
}

fn is_by_node(operation: &Operation) -> bool {
    operation.order.as_ref().is_some_and(|order| order.key.starts_with(NODE_KEY))
}

/// The newest record about the same subject, if it has the same actor and describes the same change.
fn same_change<'a>(recent: &'a [Operation], order: &OperationOrder) -> Option<&'a Operation> {
    let what = direct(order)?;
    let compare = |operation: &'a Operation| {
        let known = operation.order.as_ref()?;
        let is_same = match (direct(known)?, what) {
            (What::Moved(known), What::Moved(moved)) if known.region == moved.region => known == moved,
            (known, what) => (known == what).then_some(true)?,
        };
        Some((is_same && known.actor == order.actor).then_some(operation))
    };
    recent.iter().find_map(compare).flatten()
}

async fn ask(backend: &dyn AdminBackend, what: Ask) -> Result<Vec<Operation>, String> {
    let reply = backend.operate(OperateRequest { what: Some(what) }).await;
    if reply.code == Code::Ok as u32 { Ok(reply.operations) } else { Err(reply.reason) }
}

async fn recent(backend: &dyn AdminBackend) -> Result<Vec<Operation>, String> {
    ask(backend, Ask::List(OperationPage { up_to: None, count: RECENT, filter: None })).await
}

/// The record that a node has written of the change that a tool describes.
pub(crate) async fn recorded(backend: &dyn AdminBackend, order: &OperationOrder) -> Option<Operation> {
    direct(order)?;
    same_change(&recent(backend).await.ok()?, order).filter(|found| is_by_node(found)).cloned()
}

/// A page of operations for an operator, on which calls are as far as they have come.
pub(crate) async fn list(backend: &dyn AdminBackend, page: OperationPage) -> OperateReply {
    let only_pending = page.filter.as_ref().is_some_and(|filter| filter.only_pending);
    let end = Instant::now() + ATTEMPT_WITHIN;
    let mut reply = loop {
        let mut reply = backend.operate(OperateRequest { what: Some(Ask::List(page.clone())) }).await;
        let settled = join_all(reply.operations.iter_mut().map(|operation| calls::settle(backend, operation)));
        // A group that is down must not hide the list.
        drop(timeout_at(end, settled).await);
        let listed = reply.operations.len();
        reply.operations.retain(|operation| !(only_pending && calls::has_ended(operation)));
        // The calls that have just been settled make room for older ones.
        if reply.operations.len() == listed || Instant::now() >= end {
            break reply;
        }
    };
    for progress in reply.operations.iter_mut().filter_map(|it| it.order.as_mut()?.progress.as_mut()) {
        progress.probe = None;
    }
    reply
}

/// A page for a viewer, who must not learn which characters share an account.
pub(crate) fn without_accounts(mut page: OperateReply) -> OperateReply {
    let mut mentioned = BTreeSet::new();
    for order in page.operations.iter_mut().filter_map(|operation| operation.order.as_mut()) {
        mentioned.extend(mentioned_characters(order));
        if let Some(progress) = &mut order.progress {
            progress.account = 0;
        }
    }
    page.characters.retain(|character| mentioned.contains(&character.character));
    page.characters.iter_mut().for_each(|character| character.account.clear());
    page
}

/// Writes the records of one node.
#[derive(Clone, Default)]
pub(crate) struct Audit {
    /// The records that are being retried, by their key.
    waiting: Arc<Mutex<BTreeMap<String, OperationOrder>>>,
    /// Late lookups take turns, because the directory is probably overloaded.
    late_turn: Arc<tokio::sync::Mutex<()>>,
}

impl Audit {
    /// Records a change that began at `began_ms`. Requests that repeat or continue it must give the same `key`.
    pub(crate) async fn record(
        &self,
        backend: &Arc<dyn AdminBackend>,
        operator: &Operator,
        began_ms: u64,
        key: String,
        record: OperationOrder,
    ) {
        let order = OperationOrder { key: format!("{NODE_KEY}{key}"), actor: operator.name().to_owned(), ..record };
        self.store(backend, order, began_ms).await;
    }

    /// Creates or updates the record of a call.
    pub(crate) async fn report(
        &self,
        backend: &Arc<dyn AdminBackend>,
        call: &CallRecord,
        stage: CallStage,
        note: &str,
    ) {
        self.store(backend, call.at(stage, note), 0).await;
    }

    /// Records a read. The list of operations leaves it out by default.
    pub(crate) async fn lookup(&self, backend: &Arc<dyn AdminBackend>, operator: &Operator, what: &str) {
        let what = Mentions::new(&**backend).text(what).await;
        tracing::warn!(%operator, what, "audit: lookup");
        let call =
            CallRecord::new(operator.name(), "lookup", random_id().unwrap_or_default(), &format!("{LOOKUP}{what}"), "");
        self.report(backend, &call, CallStage::Done, "").await;
    }

    /// Records a task, such as a backup, as running or with the note that it has ended with. The note must have no
    /// player's name. A running task must be reported again after [`RENEW_EVERY`], to any node, or it counts as failed.
    pub(crate) async fn progress(
        &self,
        backend: &Arc<dyn AdminBackend>,
        actor: &str,
        id: u64,
        command: &str,
        ended: Option<Result<String, String>>,
    ) {
        let (stage, note) = match ended {
            None => (CallStage::Running, String::new()),
            Some(Ok(note)) => (CallStage::Done, note),
            Some(Err(why)) => (CallStage::Failed, why),
        };
        self.report(backend, &CallRecord::new(actor, "task", id, &format!("{TASK}{command}"), ""), stage, &note).await;
    }

    /// Does that for work of this node.
    pub(crate) async fn during(
        &self,
        backend: &Arc<dyn AdminBackend>,
        actor: &str,
        command: &str,
        work: impl Future<Output = Result<String, String>>,
    ) {
        let (id, mut work) = (random_id().unwrap_or_default(), std::pin::pin!(work));
        loop {
            self.progress(backend, actor, id, command, None).await;
            if let Ok(result) = timeout(RENEW_EVERY, &mut work).await {
                return self.progress(backend, actor, id, command, Some(result)).await;
            }
        }
    }

    async fn store(&self, backend: &Arc<dyn AdminBackend>, order: OperationOrder, began_ms: u64) {
        if self.joins_waiting(&order) {
            return;
        }
        let Err(why) = write(&**backend, &order, began_ms).await else { return };
        let (operator, what, key) = (order.actor.clone(), describe(order.change), order.key.clone());
        if self.joins_waiting(&order) {
            return;
        }
        if self.waiting().len() >= WAITING_MAX {
            return tracing::error!(operator, what, why, "audit: a change cannot be recorded in the directory");
        }
        tracing::warn!(operator, what, why, "audit: a change is not recorded in the directory yet; retrying");
        self.waiting().insert(key.clone(), order);
        let (audit, backend) = (self.clone(), Arc::downgrade(backend));
        tokio::spawn(async move {
            loop {
                sleep(AGAIN).await;
                let order = audit.waiting().get(&key).cloned();
                let Some((order, backend)) = order.zip(backend.upgrade()) else { return };
                if write(&*backend, &order, began_ms).await.is_ok() {
                    let mut waiting = audit.waiting();
                    // A later report may have taken its place.
                    if waiting.get(&key) == Some(&order) {
                        waiting.remove(&key);
                    }
                }
            }
        });
    }

    /// Whether a record with this key is being retried. A report that is ahead of it takes its place.
    fn joins_waiting(&self, order: &OperationOrder) -> bool {
        let mut all = self.waiting();
        let Some(waiting) = all.get_mut(&order.key) else { return false };
        if stage_of(waiting) != CallStage::Done && stage_of(order) == CallStage::Done
            || matches!(stage_of(waiting), CallStage::Running | CallStage::Refused)
        {
            waiting.clone_from(order);
        }
        true
    }

    fn waiting(&self) -> MutexGuard<'_, BTreeMap<String, OperationOrder>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn write(backend: &dyn AdminBackend, order: &OperationOrder, began_ms: u64) -> Result<(), String> {
    let attempt = async {
        let is_this_change = |found: &Operation| match &found.order {
            Some(known) if is_by_node(found) => known.key == order.key,
            Some(_) | None => found.ordered_ms >= began_ms,
        };
        // No tool describes a call.
        if order.progress.is_none() && same_change(&recent(backend).await?, order).is_some_and(is_this_change) {
            return Ok(());
        }
        ask(backend, Ask::Order(order.clone())).await.map(drop)
    };
    timeout(ATTEMPT_WITHIN, attempt).await.unwrap_or_else(|_| Err("the directory is not responding".into()))
}
