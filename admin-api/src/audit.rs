//! Audit records of direct changes: those that a node makes on request, without an operation.
//!
//! The node that makes the change also records it in the directory, whatever becomes of the caller. A change never
//! waits for the directory, because some of them repair a world that has none. So a record that cannot be written at
//! once is retried for as long as the node runs.
//!
//! A tool still describes its change afterwards, to learn the record's id and in case the node has stopped. Either
//! side looks for the other's record before it writes one.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_proto::cluster::operate_request::What as Ask;
use marchland_proto::cluster::{OperateRequest, OperationPage};
use marchland_proto::codes::Code;
use marchland_proto::storage::direct_change::What;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{DirectChange, Operation, OperationOrder};
use marchland_types::limits::{GROUNDS_RECORDED_MAX, ORDER_TEXT_MAX_BYTES};
use tokio::time::{sleep, timeout};

use crate::AdminBackend;
use crate::map::{RegionGround, WorldMap};
use crate::operations::{State, describe};
use crate::operator::Operator;

/// gRPC metadata with the operator's reason for a change.
pub(crate) const REASON_HEADER: &str = "reason-bin";
/// Begins the key of every record that a node writes. Operators cannot use such keys.
pub(crate) const NODE_KEY: &str = "recorded by a node: ";
/// The caller's answer waits for the first attempt, and the shortest deadline of a tool leaves 3 s.
const ATTEMPT_WITHIN: Duration = Duration::from_millis(1_500);
const AGAIN: Duration = Duration::from_secs(5);
/// Records that wait for the directory. Further changes are only in the node's log.
const WAITING_MAX: usize = 1024;
/// How many of the newest operations are searched for a record of the same change.
const RECENT: u32 = 32;
const UNFINISHED: [(State, &str); 2] = [(State::Queued, " queued"), (State::Unconfirmed, " unconfirmed")];

/// The key of a call's record, which also holds its state. The directory stores every direct change as done. A call
/// that ends later gets a second record if its caller asks again.
pub(crate) fn call_key(kind: &str, id: u64, state: State) -> String {
    let suffix = UNFINISHED.iter().find(|(known, _)| *known == state).map_or("", |(_, suffix)| suffix);
    format!("{kind} {id:016x}{suffix}")
}

pub(crate) fn state_in(key: &str) -> State {
    let found = UNFINISHED.iter().find(|(_, suffix)| key.starts_with(NODE_KEY) && key.ends_with(suffix));
    found.map_or(State::Done, |(state, _)| *state)
}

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
    ask(backend, Ask::List(OperationPage { up_to: None, count: RECENT })).await
}

/// The record that a node has written of the change that a tool describes.
pub(crate) async fn recorded(backend: &dyn AdminBackend, order: &OperationOrder) -> Option<Operation> {
    direct(order)?;
    same_change(&recent(backend).await.ok()?, order).filter(|found| is_by_node(found)).cloned()
}

/// Writes the records of one node.
#[derive(Clone, Default)]
pub(crate) struct Audit {
    /// Keys of the records that are being retried.
    waiting: Arc<Mutex<BTreeSet<String>>>,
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
        if self.waiting().contains(&key) {
            return;
        }
        let Err(why) = write(&**backend, &order, began_ms).await else { return };
        let what = describe(order.change);
        if self.waiting().len() >= WAITING_MAX {
            return tracing::error!(%operator, what, why, "audit: a change cannot be recorded in the directory");
        }
        tracing::warn!(%operator, what, why, "audit: a change is not recorded in the directory yet; retrying");
        self.waiting().insert(key.clone());
        let (audit, backend) = (self.clone(), Arc::downgrade(backend));
        tokio::spawn(async move {
            loop {
                sleep(AGAIN).await;
                let Some(backend) = backend.upgrade() else { return };
                if write(&*backend, &order, began_ms).await.is_ok() {
                    audit.waiting().remove(&key);
                    return;
                }
            }
        });
    }

    fn waiting(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn write(backend: &dyn AdminBackend, order: &OperationOrder, began_ms: u64) -> Result<(), String> {
    let attempt = async {
        let recent = recent(backend).await?;
        let is_this_change = |found: &Operation| match &found.order {
            Some(known) if is_by_node(found) => known.key == order.key,
            Some(_) | None => found.ordered_ms >= began_ms,
        };
        if same_change(&recent, order).is_some_and(is_this_change) {
            return Ok(());
        }
        ask(backend, Ask::Order(order.clone())).await.map(drop)
    };
    timeout(ATTEMPT_WITHIN, attempt).await.unwrap_or_else(|_| Err("the directory is not responding".into()))
}
