//! The audit log on a node: lists it, also for one player, and settles the calls that no node follows any more.
//!
//! Filters use an index in the leader's memory. It is derived from the records, so it also covers those of earlier
//! releases and those that a restore has added.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use marchland_admin::AdminBackend;
use marchland_admin::audit::calls::{settle, without_progress};
use marchland_admin::audit::subjects::{Subject, is_lookup, mentioned_characters, target_account, with_names};
use marchland_admin::migrate::conclude_queued;
use marchland_admin::operations::PAGE_MAX;
use marchland_proto::cluster::character_query::What as Query;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{OperateReply, OperateRequest, OperationPage};
use marchland_proto::storage::character_order::What as Order;
use marchland_proto::storage::{DirectoryCharacter, Operation, OperationOrder, Publication};
use marchland_router_core::operation::{OPERATIONS_KEPT, UNCHECKED, check_size};
use marchland_router_core::reason;
use tokio::sync::MutexGuard;

use super::steps::Next;
use super::{Operations, Unanswered};
use crate::seams::Seams;

const INDEXED_AT_ONCE: usize = 1024;
const SETTLE_EVERY: Duration = Duration::from_secs(5);
/// There can be thousands of queued calls, and the services keep a result for a week.
const ROUNDS_PER_QUEUED: u64 = 60;

/// A list that a filter can select.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum List {
    /// All that people have ordered, without lookups.
    Changes,
    Automatic,
    Player(Subject),
}

/// The ids in each [`List`]. Those of deleted records are removed when a page meets them.
#[derive(Default)]
pub(crate) struct AuditIndex {
    entries: BTreeSet<(List, u64)>,
    last_id: u64,
    /// Records whose command may still get its players.
    unchecked: BTreeSet<u64>,
    /// The redaction of old records changes whom they name.
    is_redacted: bool,
}

impl AuditIndex {
    fn add(&mut self, operation: &Operation) {
        self.last_id = self.last_id.max(operation.id);
        let Some(order) = operation.order.as_ref().filter(|order| !is_lookup(order)) else { return };
        if order.progress.is_some() && order.command.contains(UNCHECKED) {
            self.unchecked.insert(operation.id);
        }
        self.entries.insert((if order.by_balancer { List::Automatic } else { List::Changes }, operation.id));
        self.entries.extend(Subject::of(order).into_iter().map(|subject| (List::Player(subject), operation.id)));
        self.entries.remove(&(List::Automatic, operation.id.saturating_sub(OPERATIONS_KEPT)));
    }

    fn newest(&self, lists: &[List], up_to: u64) -> Option<u64> {
        let newest = |list: &List| self.entries.range((*list, 0)..=(*list, up_to)).next_back().map(|(_, id)| *id);
        lists.iter().filter_map(newest).max()
    }
}

impl<S: Seams> Operations<S> {
    /// A page of operations, newest first.
    pub(super) async fn list(&self, page: OperationPage) -> Result<OperateReply, Unanswered> {
        let all = self.directory.view().operations().await?;
        let up_to = page.up_to.unwrap_or(u64::MAX).min(all.last_id);
        // A history asks for one more than it shows.
        let count = page.count.min(PAGE_MAX + 1) as usize;
        let filter = page.filter.clone().unwrap_or_default();
        let players = Vec::from_iter(Subject::selected_by(&filter).into_iter().map(List::Player));
        let mut operations = if filter.only_pending {
            let mut ids = BTreeSet::from_iter(self.directory.view().unsettled(true).await?);
            ids.extend(all.running.iter().map(|running| running.id));
            self.stored(ids.range(..=up_to).rev().take(count).copied().collect()).await?
        } else if !players.is_empty() {
            self.listed(&players, up_to, count).await?
        } else if filter.hides_lookups {
            self.listed(&[List::Changes, List::Automatic], up_to, count).await?
        } else {
            self.stored(self.directory.view().operation_ids(up_to, count).await?).await?
        };
        for operation in &mut operations {
            if all.running.contains(operation)
                && let Next::Wait(note) = self.next(operation, &all).await
            {
                operation.note = note;
            }
        }
        if self.directory.upkeep().await?.is_some_and(|upkeep| upkeep.reserves_names) {
            operations.iter_mut().for_each(conclude_queued);
        }
        let characters = if page.filter.is_some() { self.named_in(&operations).await? } else { Vec::new() };
        Ok(OperateReply { operations, characters, ..OperateReply::default() })
    }

    async fn stored(&self, ids: Vec<u64>) -> Result<Vec<Operation>, Unanswered> {
        let mut found = Vec::new();
        for id in ids {
            found.extend(self.directory.view().operation(id).await?);
        }
        Ok(found)
    }

    async fn listed(&self, lists: &[List], mut up_to: u64, count: usize) -> Result<Vec<Operation>, Unanswered> {
        let (mut index, mut found) = (self.current_index().await?, Vec::new());
        while found.len() < count
            && let Some(id) = index.newest(lists, up_to)
        {
            if let Some(operation) = self.directory.view().operation(id).await? {
                found.push(operation);
            } else {
                for list in lists {
                    index.entries.remove(&(*list, id));
                }
            }
            up_to = id - 1;
        }
        Ok(found)
    }

    /// A request that times out meanwhile leaves its progress to the next one.
    async fn current_index(&self) -> Result<MutexGuard<'_, AuditIndex>, Unanswered> {
        let mut index = self.audit_index.lock().await;
        let is_redacted = self.directory.upkeep().await?.is_some_and(|upkeep| upkeep.is_redacted);
        if is_redacted != index.is_redacted {
            *index = AuditIndex { is_redacted, ..AuditIndex::default() };
        }
        for id in index.unchecked.clone() {
            let operation = self.directory.view().operation(id).await?;
            index.unchecked.remove(&id);
            operation.iter().for_each(|operation| index.add(operation));
        }
        loop {
            let page = self.directory.view().operations_from(index.last_id + 1, INDEXED_AT_ONCE).await?;
            page.iter().for_each(|operation| index.add(operation));
            if page.len() < INDEXED_AT_ONCE {
                return Ok(index);
            }
        }
    }

    /// The kept publications, with present names in their reasons.
    pub(super) async fn publications(&self) -> Result<Vec<Publication>, Unanswered> {
        let mut publications = self.directory.view().publications().await?;
        for Publication { reason, .. } in &mut publications {
            let order = Some(OperationOrder { reason: reason.clone(), ..OperationOrder::default() });
            let names = self.named_in(&[Operation { order, ..Operation::default() }]).await?;
            *reason = with_names(reason, &names);
        }
        Ok(publications)
    }

    /// Viewers get these, so each has only its name, and its account only if a record names that.
    async fn named_in(&self, operations: &[Operation]) -> Result<Vec<DirectoryCharacter>, Unanswered> {
        let orders = || operations.iter().filter_map(|operation| operation.order.as_ref());
        let ids = BTreeSet::from_iter(orders().flat_map(mentioned_characters));
        let accounts = BTreeSet::from_iter(orders().filter_map(target_account));
        let mut named = BTreeMap::new();
        for query in ids.into_iter().map(Query::Character).chain(accounts.iter().cloned().map(Query::Account)) {
            for DirectoryCharacter { character, name, account, .. } in self.directory.find_characters(query).await?.0 {
                let account = if accounts.contains(&account) { account } else { String::new() };
                named.insert(character, DirectoryCharacter { character, name, account, ..Default::default() });
            }
        }
        Ok(named.into_values().collect())
    }

    /// Leaves out of a request what not every replica of the directory could store. `None` if nothing is left.
    ///
    /// The sender does this, because a leader of the previous release would silently drop the new fields.
    pub(super) async fn fit_to_directory(&self, request: OperateRequest) -> Option<OperateRequest> {
        let is_raised = async || self.directory.upkeep().await.ok().flatten().is_some_and(|it| it.reserves_names);
        let what = match request.what {
            Some(What::Order(order)) if order.progress.is_some() => {
                Some(What::Order(if is_raised().await { order } else { without_progress(order)? }))
            }
            Some(What::Characters(mut order)) => {
                let is_rename = matches!(order.what, Some(Order::Rename(_)));
                let is_raised = (is_rename || order.record.is_some()) && is_raised().await;
                order.keeps_names = is_raised && is_rename;
                order.record.take_if(|record| !is_raised || check_size(record).is_err());
                if !is_raised && let Some(Order::Ban(sanction) | Order::Mute(sanction)) = &mut order.what {
                    // That release would show the marks of names to the player.
                    sanction.reason = reason::plain(&sanction.reason);
                }
                Some(What::Characters(order))
            }
            other => other,
        };
        Some(OperateRequest { what })
    }

    /// Runs until it is dropped. Only the directory's leader does anything.
    pub(crate) async fn settle_calls(self: Arc<Self>, admin: Weak<dyn AdminBackend>) {
        let mut round = 0;
        loop {
            self.raft.pause(SETTLE_EVERY).await;
            if !self.leads() {
                round = 0;
                continue;
            }
            let Some(admin) = admin.upgrade() else { continue };
            if let Err(why) = self.settle_all(&*admin, round % ROUNDS_PER_QUEUED == 0).await {
                tracing::debug!(%why, "cannot settle calls yet");
            }
            round += 1;
        }
    }

    async fn settle_all(&self, admin: &dyn AdminBackend, with_queued: bool) -> Result<(), Unanswered> {
        for id in self.directory.view().unsettled(with_queued).await? {
            if let Some(mut operation) = self.directory.view().operation(id).await? {
                settle(admin, &mut operation).await;
            }
        }
        // So that the first operator who asks a new leader does not wait for it.
        if with_queued { self.current_index().await.map(drop) } else { Ok(()) }
    }
}
