//! A [`Machine`] as the raft library wants it.
//!
//! - Entries are applied in batches, under a gate that a checkpoint also takes: the machine's view is taken between two
//!   batches, after everything in the log up to there is durable.
//! - Checkpoints are written by [`Machine::persist`] on request; the library, which would drop what is asked for while
//!   it builds a snapshot, is told afterwards. The snapshot that a follower needs is taken from the live state, when it
//!   is needed.
//! - A machine that fails, or panics, stops its own group: the first reason is kept and shown, later calls are refused.
//! - A machine that cannot apply one entry halts its group: see [`crate::halt`].

use std::io;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::Poll;

use bytes::Bytes;
use futures::{FutureExt, Stream, TryStreamExt};
use marchland_types::{GroupId, LogIndex, Position, point};
use openraft::storage::{ApplyResponder, EntryResponder, RaftStateMachine};
use openraft::{EntryPayload, OptionalSend, RaftSnapshotBuilder};
use parking::Shared;
use tokio::sync::{Mutex, watch};

use crate::api::{
    Applied, BoxFuture, Entry, Halt, Machine, MachineFault, Payload, PersistError, Snapshot, SnapshotBody,
};
use crate::halt::{Cause, Halts, Way};
use crate::lag::Behind;
use crate::link::LinkError;
use crate::log_store::LogStore;
use crate::record;
use crate::types::{
    Answer, LogId, RaftEntry, RaftSnapshot, SnapshotMeta, StoredMembership, TypeConfig, log_id, position,
};

/// Entries that a machine is given at once.
const APPLY_ENTRIES: usize = 256;
/// Bytes of commands after which a batch is given to the machine.
const APPLY_BYTES: usize = 4 * 1024 * 1024;

/// A value behind a lock that is never held across an await.
mod parking {
    use std::sync::{Mutex, MutexGuard, PoisonError};

    #[derive(Debug, Default)]
    pub(super) struct Shared<T>(Mutex<T>);

    impl<T> Shared<T> {
        pub(super) fn new(value: T) -> Self {
            Self(Mutex::new(value))
        }

        pub(super) fn lock(&self) -> MutexGuard<'_, T> {
            self.0.lock().unwrap_or_else(PoisonError::into_inner)
        }
    }
}

/// What the adapter, the handle and the scheduler of one group share.
pub(crate) struct MachineState {
    pub(crate) group: GroupId,
    machine: Arc<dyn Machine>,
    store: LogStore,
    halts: Arc<Halts>,
    behind: Arc<Behind>,
    /// Held while entries are applied, and while a view is taken.
    gate: Mutex<()>,
    /// Held while the durable state is replaced, by a checkpoint or an installed snapshot.
    persisting: Mutex<()>,
    applied: Shared<(Option<LogId>, StoredMembership)>,
    /// Up to where a peer's state was taken that the library does not know of. It hands out what is in there once more.
    ahead: Shared<Option<LogIndex>>,
    durable: Shared<Applied>,
    /// The durable state was found damaged, so it must be written again even if nothing has been applied since.
    is_durable_lost: AtomicBool,
    /// The last entry that was passed over, because the state is another build's: see [`crate::waiting`].
    passed: Shared<Option<LogIndex>>,
    waits: watch::Sender<bool>,
    /// Bytes of commands applied since the last checkpoint.
    unpersisted: AtomicU64,
    running: AtomicBool,
    /// The replica is closed, and its log and state may be deleted at any time.
    is_sealed: AtomicBool,
    fault: watch::Sender<Option<String>>,
}

impl MachineState {
    pub(crate) fn new(
        group: GroupId,
        machine: Arc<dyn Machine>,
        restored: Applied,
        store: &LogStore,
    ) -> Result<Self, record::BadRecord> {
        let membership = record::to_membership(&restored.membership)?;
        let behind = store.behind();
        behind.applied(restored.position.unwrap_or_default().index);
        let waits = watch::Sender::new(machine.fit().waits());
        Ok(Self {
            group,
            machine,
            store: store.clone(),
            halts: store.halts(),
            behind,
            gate: Mutex::new(()),
            persisting: Mutex::new(()),
            applied: Shared::new((restored.position.map(log_id), membership)),
            ahead: Shared::new(None),
            durable: Shared::new(restored),
            is_durable_lost: AtomicBool::new(false),
            passed: Shared::new(None),
            waits,
            unpersisted: AtomicU64::new(0),
            running: AtomicBool::new(false),
            is_sealed: AtomicBool::new(false),
            fault: watch::Sender::new(None),
        })
    }

    /// From here on, snapshots are of the live state.
    pub(crate) fn start(&self) {
        self.running.store(true, Ordering::Release);
    }

    pub(crate) fn machine(&self) -> &Arc<dyn Machine> {
        &self.machine
    }

    pub(crate) fn fault_now(&self) -> Option<String> {
        self.fault.borrow().clone()
    }

    pub(crate) fn fault(&self) -> watch::Receiver<Option<String>> {
        self.fault.subscribe()
    }

    pub(crate) fn halts(&self) -> &Halts {
        &self.halts
    }

    pub(crate) fn behind(&self) -> &Behind {
        &self.behind
    }

    /// Whether the state is another build's, so that nothing is applied.
    pub(crate) fn waits(&self) -> bool {
        *self.waits.borrow()
    }

    pub(crate) fn watch_waits(&self) -> watch::Receiver<bool> {
        self.waits.subscribe()
    }

    fn look_at_fit(&self) -> bool {
        let waits = self.machine.fit().waits();
        self.waits.send_if_modified(|now| std::mem::replace(now, waits) != waits);
        waits
    }

    pub(crate) fn durable(&self) -> Option<Position> {
        self.durable.lock().position
    }

    pub(crate) fn is_durable(&self, position: Position) -> bool {
        self.durable() >= Some(position) && !self.is_durable_lost.load(Ordering::Relaxed)
    }

    pub(crate) fn lose_durable(&self) {
        self.is_durable_lost.store(true, Ordering::Relaxed);
    }

    pub(crate) fn applied(&self) -> Option<Position> {
        self.applied.lock().0.as_ref().map(position)
    }

    /// Whether the state is further than the library knows.
    pub(crate) fn is_ahead(&self) -> bool {
        self.ahead.lock().is_some()
    }

    pub(crate) fn unpersisted_bytes(&self) -> u64 {
        self.unpersisted.load(Ordering::Relaxed)
    }

    /// Records the reason; the first one stays.
    pub(crate) fn fail(&self, reason: String) -> io::Error {
        let mut first = false;
        self.fault.send_if_modified(|cell| {
            first = cell.is_none();
            cell.get_or_insert_with(|| reason.clone());
            first
        });
        if first {
            tracing::error!(group = %self.group, %reason, "group stopped: its state machine failed");
        }
        io::Error::other(reason)
    }

    /// Runs a call of the machine; an error or panic stops the group.
    async fn guarded<T>(&self, call: BoxFuture<'_, Result<T, MachineFault>>) -> io::Result<T> {
        if let Some(reason) = self.fault.borrow().clone() {
            return Err(io::Error::other(reason));
        }
        match AssertUnwindSafe(call).catch_unwind().await {
            Ok(Ok(value)) => Ok(value),
            Ok(Err(fault)) => Err(self.fail(fault.reason)),
            Err(panic) => Err(self.fail(format!("panicked: {}", panic_text(&*panic)))),
        }
    }

    /// Applies entries, or waits until that is possible. Returns the answers to the last of them: what comes before is
    /// in a peer's state that was taken. `None`: all are passed over, for a peer's state is about to replace this one,
    /// or has to.
    async fn apply(&self, entries: &[Entry]) -> io::Result<Option<Vec<Bytes>>> {
        if self.halts.is_superseded() {
            return Ok(None);
        }
        let mut rest = self.beyond_state(entries);
        // A machine that waits may find what it waits for, and stands in for nothing.
        let mut outcome =
            if self.waits() { self.apply_run(rest.to_vec()).await } else { self.apply_or_skip(rest).await };
        loop {
            if self.look_at_fit() && matches!(outcome, Err(NotApplied::Stopped(..))) {
                return Ok(self.pass(entries));
            }
            let (halt, cause) = match outcome {
                Ok(answers) => {
                    self.halts.resumed();
                    return Ok(Some(answers));
                }
                Err(NotApplied::Ended(error)) => return Err(error),
                Err(NotApplied::Stopped(halt, cause)) => (halt, cause),
            };
            let first = rest.first().map(|entry| entry.position.index);
            let restored = match self.halts.park(&halt, cause, self.machine.recovered()).await {
                // The state is intact, and applying its entries again might give yet another one.
                Way::Again if cause == Cause::Diverged => {
                    rest = &rest[rest.partition_point(|entry| entry.position.index < halt.index)..];
                    outcome = match self.replay(halt.index, first.unwrap_or_default()).await {
                        Ok(()) => self.apply_or_skip(rest).await,
                        Err(stop) => Err(stop),
                    };
                    continue;
                }
                Way::Again => {
                    rest = self.beyond_state(entries);
                    match rest.first() {
                        Some(first) => self.restore(first.position.index).await,
                        None => Ok(()),
                    }
                }
                Way::Given(snapshot) => self.take(snapshot).await.map_err(NotApplied::Ended),
                Way::Hopeless => return Err(self.fail(halt.reason)),
                Way::Superseded => return Ok(None),
                Way::Closing => return Err(io::Error::other(format!("halted at entry {}", halt.index))),
            };
            rest = self.beyond_state(entries);
            outcome = match restored {
                Ok(()) => self.apply_or_skip(rest).await,
                Err(stop) => Err(stop),
            };
        }
    }

    /// Passes entries over that this build cannot apply.
    fn pass(&self, entries: &[Entry]) -> Option<Vec<Bytes>> {
        let last = entries.last().map(|entry| entry.position.index);
        let mut passed = self.passed.lock();
        *passed = last.max(*passed);
        self.ahead.lock().take_if(|ahead| Some(*ahead) <= last);
        None
    }

    /// Replaces the state of a machine that waits by one that `fetch` gets, which must have the entry in it up to which
    /// entries were passed over. Nothing is applied meanwhile: what is committed then comes after that state.
    pub(crate) async fn take_wanted<F>(&self, fetch: impl FnOnce(LogIndex) -> F) -> Result<(), String>
    where
        F: Future<Output = Result<Snapshot, LinkError>>,
    {
        let _exclusive = self.persisting.lock().await;
        let _gate = self.gate.lock().await;
        // Peers take a replica that no longer waits for a source. Two that asked each other would hold their gates.
        if !self.look_at_fit() {
            return Err("this replica has found the state in its own log".into());
        }
        let passed = self.passed.lock().or(self.applied().map(|applied| applied.index)).unwrap_or_default();
        let snapshot = tokio::select! {
            biased;
            () = self.halts.closed() => return Err("the group is stopping on this node".into()),
            fetched = fetch(passed) => fetched.map_err(|error| error.to_string())?,
        };
        let state = snapshot.applied.clone();
        let membership = record::to_membership(&state.membership).map_err(|error| error.to_string())?;
        point!("raft.install");
        self.guarded(self.machine.install(snapshot)).await.map_err(|error| error.to_string())?;
        point!("raft.installed");
        *self.ahead.lock() = state.position.map(|position| position.index).filter(|at| *at > passed);
        self.replaced(state, membership);
        self.look_at_fit();
        Ok(())
    }

    /// Those that are not in a peer's state which was taken.
    fn beyond_state<'a>(&self, entries: &'a [Entry]) -> &'a [Entry] {
        let ahead = *self.ahead.lock();
        &entries[entries.partition_point(|entry| Some(entry.position.index) <= ahead)..]
    }

    /// Takes a peer's state in the middle of applying. The gate is held.
    async fn take(&self, snapshot: Snapshot) -> io::Result<()> {
        // A running checkpoint releases this lock while the group is stalled: see [`Self::persist`].
        let _exclusive = self.persisting.lock().await;
        let state = snapshot.applied.clone();
        let membership = record::to_membership(&state.membership).map_err(io::Error::other)?;
        point!("raft.install");
        self.guarded(self.machine.install(snapshot)).await?;
        point!("raft.installed");
        *self.ahead.lock() = state.position.map(|position| position.index);
        self.replaced(state, membership);
        Ok(())
    }

    /// The state is a peer's now, durably.
    fn replaced(&self, state: Applied, membership: StoredMembership) {
        self.behind.applied(state.position.unwrap_or_default().index);
        *self.applied.lock() = (state.position.map(log_id), membership);
        *self.durable.lock() = state;
        self.unpersisted.store(0, Ordering::Relaxed);
    }

    /// Applies entries, standing in for those that are to be skipped.
    async fn apply_or_skip(&self, entries: &[Entry]) -> Result<Vec<Bytes>, NotApplied> {
        let mut answers = Vec::with_capacity(entries.len());
        let mut rest = entries;
        while let Some(next) = rest.first() {
            if self.halts.is_skipped(next.position.index) {
                tracing::warn!(group = %self.group, entry = %next.position, "skipping entry as requested");
                answers.push(self.guarded(self.machine.skip(self.group, next.clone())).await?);
                rest = &rest[1..];
                continue;
            }
            let run = rest.iter().take_while(|entry| !self.halts.is_skipped(entry.position.index)).count();
            answers.append(&mut self.apply_run(rest[..run].to_vec()).await?);
            rest = &rest[run..];
        }
        Ok(answers)
    }

    async fn apply_run(&self, entries: Vec<Entry>) -> Result<Vec<Bytes>, NotApplied> {
        let count = entries.len();
        if let Some(reason) = self.fault_now() {
            return Err(io::Error::other(reason).into());
        }
        let first = entries.first().map_or(LogIndex(0), |entry| entry.position.index);
        let reason = match AssertUnwindSafe(self.machine.apply(entries)).catch_unwind().await {
            Ok(Ok(answers)) if answers.len() == count => return Ok(answers),
            Ok(Ok(answers)) => format!("{count} entries applied, {} answers returned", answers.len()),
            Ok(Err(fault)) => fault.reason,
            Err(panic) => format!("panicked: {}", panic_text(&*panic)),
        };
        Err(match (self.machine.halted(), self.machine.diverged_at()) {
            (Some(halt), _) => NotApplied::Stopped(halt, Cause::Halted),
            (None, Some(index)) => NotApplied::Stopped(Halt { index, reason }, Cause::Diverged),
            (None, None) => NotApplied::Stopped(Halt { index: first, reason }, Cause::Failed),
        })
    }

    /// Takes the state back to what is durable, and from there to just before `first`.
    async fn restore(&self, first: LogIndex) -> Result<(), NotApplied> {
        let restored = self.guarded(self.machine.restored()).await?.position;
        self.replay(restored.map_or(LogIndex(0), |position| position.index.next()), first).await
    }

    /// Applies the entries of the log from `next` to just before `first`.
    async fn replay(&self, mut next: LogIndex, first: LogIndex) -> Result<(), NotApplied> {
        while next < first {
            let end = LogIndex(next.0.saturating_add(APPLY_ENTRIES as u64).min(first.0));
            let entries = self.store.read(next..end)?;
            let (Some(begin), Some(last)) = (entries.first(), entries.last()) else {
                return Err(self
                    .fail(format!("the state needs entry {next}, which is not in the log any more"))
                    .into());
            };
            if begin.log_id.index != next.0 {
                let reason = format!("the state needs entry {next}, but the log begins at {}", begin.log_id);
                return Err(self.fail(reason).into());
            }
            next = LogIndex(last.log_id.index + 1);
            self.apply_or_skip(&entries.iter().map(to_machine).collect::<Vec<_>>()).await?;
        }
        Ok(())
    }

    /// Waits for a checkpoint or a snapshot that is being written, and refuses all further changes.
    pub(crate) async fn seal(&self) {
        self.is_sealed.store(true, Ordering::Relaxed);
        drop(self.persisting.lock().await);
    }

    /// openraft's worker outlives `Raft::shutdown` until its queue is empty. An error makes it drop the queue.
    fn check_unsealed(&self) -> io::Result<()> {
        if self.is_sealed.load(Ordering::Relaxed) { Err(io::Error::other("the replica is closed")) } else { Ok(()) }
    }

    /// Makes the machine's state durable, at least up to `wanted`, after the log up to it. Entries are applied
    /// meanwhile. A call during another checkpoint writes its own afterwards, unless that one reaches as far. A
    /// temporary I/O error fails the call, but does not stop the group.
    pub(crate) async fn persist(&self, wanted: Position) -> Result<(), String> {
        let _exclusive = self.persisting.lock().await;
        self.check_unsealed().map_err(|error| error.to_string())?;
        // Most of the waiting is done while entries are applied.
        self.store.progress().synced().await?;
        let mut halts = self.halts.watch_stuck();
        let gate = tokio::select! {
            biased;
            // Who applies has the gate, and may need what is held here.
            Ok(index) = halts.wait_for(Option::is_some) => {
                return Err(format!("the group is stalled at entry {}", index.unwrap_or_default()));
            }
            gate = self.gate.lock() => gate,
        };
        if self.halts.is_superseded() || self.is_durable(wanted) {
            // A state that is about to be replaced is none; what is durable stays so.
            return Ok(());
        }
        self.store.progress().synced().await?;
        let bytes = self.unpersisted.load(Ordering::Relaxed);
        point!("raft.persist");
        self.fault_now().map_or(Ok(()), Err)?;
        let mut persist = std::pin::pin!(AssertUnwindSafe(self.machine.persist()).catch_unwind());
        // The view is taken before the call first waits; from there on, entries may be applied.
        let early = futures::poll!(persist.as_mut());
        drop(gate);
        let outcome = match early {
            Poll::Ready(outcome) => outcome,
            Poll::Pending => persist.await,
        };
        let durable = match outcome {
            Ok(Ok(durable)) => durable,
            Ok(Err(refused @ PersistError::Refused(_))) => return Err(refused.to_string()),
            Ok(Err(PersistError::Fault(fault))) => return Err(self.fail(fault.reason).to_string()),
            Err(panic) => return Err(self.fail(format!("panicked: {}", panic_text(&*panic))).to_string()),
        };
        point!("raft.persisted");
        self.is_durable_lost.store(false, Ordering::Relaxed);
        let before = std::mem::replace(&mut *self.durable.lock(), durable.clone()).position;
        if durable.position < before {
            return Err(self
                .fail(format!("checkpoint went back from {before:?} to {:?}", durable.position))
                .to_string());
        }
        let less = |now: u64| Some(now.saturating_sub(bytes));
        // Never fails: the closure always has a value.
        let _ = self.unpersisted.try_update(Ordering::Relaxed, Ordering::Relaxed, less);
        Ok(())
    }
}

fn panic_text(panic: &(dyn std::any::Any + Send)) -> &str {
    panic
        .downcast_ref::<&str>()
        .copied()
        .or_else(|| panic.downcast_ref::<String>().map(String::as_str))
        .unwrap_or("no text")
}

pub(crate) fn meta_of(applied: &Applied) -> io::Result<SnapshotMeta> {
    let last_membership =
        record::to_membership(&applied.membership).map_err(|e| io::Error::new(io::ErrorKind::InvalidData, e))?;
    Ok(SnapshotMeta { last_log_id: applied.position.map(log_id), last_membership })
}

/// A snapshot of nothing: the library wants one where only its description matters.
struct Described;

impl SnapshotBody for Described {
    fn next(&mut self) -> BoxFuture<'_, Result<Option<Bytes>, MachineFault>> {
        Box::pin(std::future::ready(Ok(None)))
    }
}

fn described(applied: Applied) -> io::Result<RaftSnapshot> {
    let meta = meta_of(&applied)?;
    Ok(RaftSnapshot { meta, snapshot: Snapshot { applied, body: Box::new(Described) } })
}

/// The state machine that the library drives.
#[derive(Clone)]
pub(crate) struct MachineAdapter(pub(crate) Arc<MachineState>);

impl RaftSnapshotBuilder<TypeConfig> for MachineAdapter {
    type SnapshotData = Snapshot;

    /// What the last checkpoint holds: it is there already.
    async fn build_snapshot(&mut self) -> io::Result<RaftSnapshot> {
        // Of a state that the library has not come to yet it is told nothing.
        let durable = if self.0.is_ahead() { Applied::default() } else { self.0.durable.lock().clone() };
        described(durable)
    }
}

/// Why entries were not applied.
enum NotApplied {
    /// The group has ended on this node.
    Ended(io::Error),
    /// The replica waits at this entry.
    Stopped(Halt, Cause),
}

impl From<io::Error> for NotApplied {
    fn from(error: io::Error) -> Self {
        Self::Ended(error)
    }
}

/// An entry as machines see it.
fn to_machine(entry: &RaftEntry) -> Entry {
    let payload = match &entry.payload {
        EntryPayload::Blank => Payload::Blank,
        EntryPayload::Normal(command) => Payload::Command(record::command_body(command)),
        EntryPayload::Membership(members) => {
            Payload::Membership(record::of_membership(&StoredMembership::new(Some(entry.log_id), members.clone())))
        }
    };
    Entry { position: position(&entry.log_id), payload }
}

/// A log entry as a machine sees it when it is applied, for tools that replay a log without a group.
///
/// # Errors
/// The record is none of a format that this build knows.
pub fn logged_entry(entry: &marchland_storage::raft_log::LogEntry) -> Result<Entry, record::BadRecord> {
    record::to_entry(entry.position, entry.payload.clone()).map(|entry| to_machine(&entry))
}

struct Batch {
    entries: Vec<Entry>,
    responders: Vec<Option<ApplyResponder<TypeConfig>>>,
    bytes: usize,
    last: Option<LogId>,
    membership: Option<StoredMembership>,
}

impl Batch {
    fn new() -> Self {
        Self { entries: Vec::new(), responders: Vec::new(), bytes: 0, last: None, membership: None }
    }

    fn push(&mut self, (entry, responder): EntryResponder<TypeConfig>) {
        let ours = to_machine(&entry);
        if let Payload::Command(bytes) = &ours.payload {
            self.bytes += bytes.len();
        }
        if let EntryPayload::Membership(members) = entry.payload {
            self.membership = Some(StoredMembership::new(Some(entry.log_id), members));
        }
        self.last = Some(entry.log_id);
        self.entries.push(ours);
        self.responders.push(responder);
    }

    fn is_full(&self) -> bool {
        self.entries.len() >= APPLY_ENTRIES || self.bytes >= APPLY_BYTES
    }
}

impl MachineAdapter {
    async fn apply_batch(&self, batch: Batch) -> io::Result<()> {
        let state = &self.0;
        // Also without entries: they may have been purged since they were queued.
        state.check_unsealed()?;
        if batch.entries.is_empty() {
            return Ok(());
        }
        let gate = state.gate.lock().await;
        let Some(answers) = state.apply(&batch.entries).await? else { return Ok(()) };
        let last = LogIndex(batch.last.map_or(0, |last| last.index));
        let passed_over = batch.entries.len() - answers.len();
        if !answers.is_empty() {
            state.behind.applied(last);
            let mut applied = state.applied.lock();
            applied.0 = batch.last;
            if let Some(membership) = batch.membership {
                applied.1 = membership;
            }
            // Every entry weighs something, so that a group with empty commands is persisted, too.
            state.unpersisted.fetch_add((batch.bytes + answers.len()) as u64, Ordering::Relaxed);
        }
        state.ahead.lock().take_if(|ahead| *ahead <= last);
        drop(gate);
        point!("raft.applied");
        for (responder, answer) in batch.responders.into_iter().skip(passed_over).zip(answers) {
            if let Some(responder) = responder {
                responder.send(Answer(answer));
            }
        }
        Ok(())
    }
}

impl RaftStateMachine<TypeConfig> for MachineAdapter {
    type SnapshotData = Snapshot;
    type SnapshotBuilder = Self;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        let applied = self.0.applied.lock();
        Ok((applied.0, applied.1.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        let mut batch = Batch::new();
        while let Some(entry) = entries.try_next().await? {
            batch.push(entry);
            if batch.is_full() {
                self.apply_batch(std::mem::replace(&mut batch, Batch::new())).await?;
            }
        }
        self.apply_batch(batch).await
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, snapshot: Snapshot) -> io::Result<()> {
        let state = &self.0;
        let _exclusive = state.persisting.lock().await;
        state.check_unsealed()?;
        let _gate = state.gate.lock().await;
        let applied = snapshot.applied.clone();
        *state.ahead.lock() = None;
        point!("raft.install");
        state.guarded(state.machine.install(snapshot)).await?;
        point!("raft.installed");
        state.halts.installed();
        state.replaced(applied, meta.last_membership.clone());
        state.look_at_fit();
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<RaftSnapshot>> {
        let state = &self.0;
        if !state.running.load(Ordering::Acquire) {
            // At start the library compares this with what is applied, and never reads it.
            let durable = state.durable.lock().clone();
            return if durable.position.is_some() { described(durable).map(Some) } else { Ok(None) };
        }
        if state.halts.is_superseded() {
            return Ok(None);
        }
        let snapshot = state.guarded(state.machine.snapshot()).await?;
        if snapshot.applied.position.is_none() {
            return Ok(None);
        }
        Ok(Some(RaftSnapshot { meta: meta_of(&snapshot.applied)?, snapshot }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testkit::Tally;

    #[tokio::test]
    async fn a_replica_that_stops_waiting_while_it_queues_for_the_gate_asks_no_peer() {
        let (group, (store, _writer)) = (GroupId(1), crate::log_store::tests::open());
        let machine = Arc::new(Tally::new(group, Arc::default()));
        machine.wants.store(true, Ordering::Relaxed);
        let state = MachineState::new(group, machine.clone(), Applied::default(), &store).unwrap();
        let applying = state.gate.lock().await;
        let asked = state.take_wanted(async |_| panic!("it asked a peer, which may be asking it in turn"));
        let applied = async {
            machine.wants.store(false, Ordering::Relaxed);
            drop(applying);
        };
        assert!(tokio::join!(biased; asked, applied).0.is_err());
    }
}
