//! An entry that a state machine cannot apply, and the order to skip it, which comes later in the same log.
//!
//! ```text
//! log        … 41  42  43  44 (skip 42)
//! applied    … 41                          42 cannot be applied: the group halts. It elects and commits all the while
//! committed              43                nobody applies 43
//! committed                  44            42 is stood in for, then 43 and 44 are applied
//! ```
//!
//! A skip order takes effect when it is committed, and is permanent. A replica that reaches entry 42 with the order in
//! its committed log applies a substitute without trying the entry. So does a replica that restores an older state and
//! replays. A later state from a peer already includes the skip. The apply call, and everything that needs the state,
//! waits until the order is committed or a replica that could apply the entry supplies its state ([`crate::rescue`]).
//! Nothing is applied past an entry that was neither applied nor skipped.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use marchland_types::{GroupId, LogIndex};
use tokio::sync::{Notify, watch};

use crate::api::{BoxFuture, Halt, Machine, Snapshot};

/// What a replica is told that stands still.
enum Help {
    State(Snapshot),
    /// Nobody has a state with this entry in it.
    Nowhere(LogIndex),
}

/// Why a replica cannot apply an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// The entry can be skipped.
    Halted,
    /// The machine failed at this entry or a later one.
    Failed,
    /// See [`Machine::diverged_at`].
    Diverged,
}

/// How a halt ended.
pub(crate) enum Way {
    /// A peer's state has the entry in it.
    Given(Snapshot),
    /// No member can apply the entry, and nobody can order to skip it.
    Hopeless,
    /// The state is to be restored, and the entry met again: it is to be skipped now, or may work this time.
    Again,
    /// A peer's state, which is past the entry, is about to replace this one.
    Superseded,
    /// The group stops on this node.
    Closing,
}

/// Whether a halted replica may try its entry again once the slow attempt has returned. A leader that did so while its
/// order to skip the entry commits would publish effects that no other replica has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Retry {
    Allowed(LogIndex),
    Forbidden(LogIndex),
    /// The replica is applying entries.
    Running,
}

/// What is known of entries that are to be skipped in one group's log.
pub(crate) struct Halts {
    group: GroupId,
    machine: OnceLock<Arc<dyn Machine>>,
    /// Orders in the log, by their own index: which entry each is about. Bounded by the log that is in memory.
    orders: Mutex<BTreeMap<LogIndex, LogIndex>>,
    committed: watch::Sender<Option<LogIndex>>,
    halted: watch::Sender<Option<Halt>>,
    retry: Mutex<Retry>,
    /// The entry at which this replica stands still, halted or failed.
    stuck: watch::Sender<Option<LogIndex>>,
    /// Whether it last stopped because it had diverged.
    is_diverged: AtomicBool,
    help: Mutex<Option<Help>>,
    helped: Notify,
    superseded: watch::Sender<bool>,
    closing: watch::Sender<bool>,
    /// A command was appended that may end the wait of a machine whose build is not the state's.
    called: Arc<Notify>,
}

impl Halts {
    pub(crate) fn new(group: GroupId) -> Self {
        Self {
            group,
            machine: OnceLock::new(),
            orders: Mutex::default(),
            committed: watch::Sender::new(None),
            halted: watch::Sender::new(None),
            retry: Mutex::new(Retry::Running),
            stuck: watch::Sender::new(None),
            is_diverged: AtomicBool::new(false),
            help: Mutex::default(),
            helped: Notify::new(),
            superseded: watch::Sender::new(false),
            closing: watch::Sender::new(false),
            called: Arc::default(),
        }
    }

    fn orders(&self) -> MutexGuard<'_, BTreeMap<LogIndex, LogIndex>> {
        self.orders.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn retry(&self) -> MutexGuard<'_, Retry> {
        self.retry.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Keeps this replica from trying the entry again until the halt ends. Returns false if it has already begun.
    pub(crate) fn forbid_retry(&self, index: LogIndex) -> bool {
        let mut retry = self.retry();
        if *retry == Retry::Allowed(index) {
            *retry = Retry::Forbidden(index);
        }
        *retry == Retry::Forbidden(index)
    }

    fn begin_retry(&self) -> bool {
        let mut retry = self.retry();
        if matches!(*retry, Retry::Allowed(_)) {
            *retry = Retry::Running;
        }
        *retry == Retry::Running
    }

    /// From here on, commands are asked for orders. `committed` is how far the log is known to be committed.
    pub(crate) fn follow(&self, machine: Arc<dyn Machine>, committed: Option<LogIndex>) {
        // A second machine for the same log: the first one could not be opened, and reads orders alike.
        let _ = self.machine.set(machine);
        self.committed.send_replace(committed);
    }

    /// A command was appended.
    pub(crate) fn appended(&self, index: LogIndex, command: &[u8]) {
        let Some(machine) = self.machine.get() else { return };
        if let Some(about) = machine.skips(command) {
            self.orders().insert(index, about);
        }
        if machine.calls(command) {
            self.called.notify_one();
        }
    }

    /// Is told when a command was appended that may end a wait.
    pub(crate) fn called(&self) -> Arc<Notify> {
        self.called.clone()
    }

    /// Entries above this one went.
    pub(crate) fn truncated(&self, after: Option<LogIndex>) {
        self.orders().retain(|at, _| after.is_some_and(|after| *at <= after));
    }

    /// Entries up to this one went.
    pub(crate) fn purged(&self, upto: LogIndex) {
        self.orders().retain(|at, _| *at > upto);
    }

    pub(crate) fn committed(&self, upto: Option<LogIndex>) {
        self.committed.send_if_modified(|now| {
            let more = upto > *now;
            *now = upto.max(*now);
            more
        });
    }

    /// Whether an order to skip this entry is committed.
    pub(crate) fn is_skipped(&self, index: LogIndex) -> bool {
        let committed = *self.committed.borrow();
        self.orders().iter().any(|(at, about)| *about == index && *at > index && Some(*at) <= committed)
    }

    /// Where this replica halts.
    pub(crate) fn halted(&self) -> Option<Halt> {
        self.halted.borrow().clone()
    }

    /// The entry at which this replica is stalled, which a rescue starts from.
    pub(crate) fn stuck(&self) -> Option<LogIndex> {
        *self.stuck.borrow()
    }

    pub(crate) fn is_diverged(&self) -> bool {
        self.is_diverged.load(Ordering::Relaxed)
    }

    pub(crate) fn watch_stuck(&self) -> watch::Receiver<Option<LogIndex>> {
        self.stuck.subscribe()
    }

    /// Gives a state that has the entry in it.
    pub(crate) fn give(&self, snapshot: Snapshot) {
        self.tell(Help::State(snapshot));
    }

    /// All other members stand still as well at this entry or before it.
    pub(crate) fn give_up_hope(&self, index: LogIndex) {
        self.tell(Help::Nowhere(index));
    }

    fn tell(&self, help: Help) {
        *self.help.lock().unwrap_or_else(PoisonError::into_inner) = Some(help);
        self.helped.notify_one();
    }

    /// Waits for the way on. A machine that failed without saying that it halts waits for a peer's state alone.
    pub(crate) async fn park(&self, halt: &Halt, cause: Cause, recovered: BoxFuture<'static, ()>) -> Way {
        *self.retry() = Retry::Allowed(halt.index);
        let mut may_retry = std::pin::pin!(async {
            recovered.await;
            if !self.begin_retry() {
                std::future::pending::<()>().await;
            }
        });
        // A machine reports its own divergences.
        if cause != Cause::Diverged {
            let waits_for = if cause == Cause::Failed { "" } else { "a command to skip it, or for " };
            tracing::error!(
                group = %self.group, entry = %halt.index, reason = halt.reason,
                "group halted on this node: its state machine cannot apply an entry; waiting for {waits_for}a \
                 snapshot from a replica that applied it"
            );
        }
        self.is_diverged.store(cause == Cause::Diverged, Ordering::Relaxed);
        self.stuck.send_if_modified(|stuck| stuck.replace(halt.index) != Some(halt.index));
        if cause == Cause::Halted {
            self.halted.send_replace(Some(halt.clone()));
        }
        let (mut committed, mut superseded, mut closing) =
            (self.committed.subscribe(), self.superseded.subscribe(), self.closing.subscribe());
        loop {
            if *closing.borrow_and_update() {
                return Way::Closing;
            }
            if *superseded.borrow_and_update() {
                return Way::Superseded;
            }
            match self.help.lock().unwrap_or_else(PoisonError::into_inner).take() {
                Some(Help::State(snapshot))
                    if snapshot.applied.position.is_some_and(|last| last.index >= halt.index) =>
                {
                    return Way::Given(snapshot);
                }
                Some(Help::Nowhere(index)) if cause == Cause::Failed && index == halt.index => return Way::Hopeless,
                // Meant for an earlier halt.
                Some(Help::State(_) | Help::Nowhere(_)) | None => {}
            }
            committed.mark_unchanged();
            if cause != Cause::Diverged && self.is_skipped(halt.index) {
                tracing::warn!(group = %self.group, entry = %halt.index, "a command to skip the entry was committed");
                return Way::Again;
            }
            // The senders are this object's own: none of them goes while it waits.
            tokio::select! {
                biased;
                _ = closing.changed() => {}
                _ = superseded.changed() => {}
                _ = committed.changed() => {}
                () = self.helped.notified() => {}
                () = &mut may_retry => return Way::Again,
            }
        }
    }

    /// The entry is past.
    pub(crate) fn resumed(&self) {
        self.stuck.send_if_modified(|stuck| stuck.take().is_some());
        if self.halted.send_if_modified(|halt| halt.take().is_some()) {
            tracing::warn!(group = %self.group, "group resumed on this node");
        }
    }

    /// A peer's state up to `upto` is about to be installed. A group that halts makes way for it if it is past
    /// everything that is committed here, for only then is it taken. Tells whether the group does.
    pub(crate) fn supersede(&self, upto: Option<LogIndex>) -> bool {
        let way = self.stuck.borrow().is_some() && upto > *self.committed.borrow();
        if way {
            self.superseded.send_replace(true);
        }
        way
    }

    /// Whether entries are passed over until a peer's state arrives.
    pub(crate) fn is_superseded(&self) -> bool {
        *self.superseded.borrow()
    }

    /// The peer's state is there.
    pub(crate) fn installed(&self) {
        self.superseded.send_replace(false);
        self.resumed();
    }

    /// The group stops on this node.
    pub(crate) fn close(&self) {
        self.closing.send_replace(true);
    }

    /// Resolves when the group stops on this node.
    pub(crate) async fn closed(&self) {
        // The sender is this object's own.
        drop(self.closing.subscribe().wait_for(|closing| *closing).await);
    }
}
