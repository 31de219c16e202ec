//! The state machine of a keyed group, a directory, a vault or the realm, over the keyed store.
//!
//! Entries are applied in batches. A transition reads the batch's own writes and the store's cache. When it lacks a
//! record, the rest of the batch is tried too, so that one trip to the store fetches the records of all entries. At the
//! end of a batch all writes are stored at once, with the applied position.
//!
//! ```text
//! entry 7 ─▶ missing k ─▶ get k ─▶ writes ┐
//! entry 8 ─────────────────────▶ writes ──┼─▶ one KeyedStore batch { writes, Applied(8) } ─▶ answers
//! entry 9 (membership) ────────────────── ┘
//! ```

pub(crate) mod at_cut;
mod changes;

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, Weak};

use bytes::Bytes;
use marchland_proto::storage::{DirectoryApplied, DirectoryChannel};
use marchland_raft::{Applied, BoxFuture, Entry, Machine, MachineFault, Payload, PersistError, Role, Snapshot};
use marchland_router_core::{
    KEYED_FORMAT, Key, Lookup, MapCache, NotApplied, Read, Transition, Writes, apply, apply_realm, apply_service,
    apply_vault,
};
use marchland_storage::keyed::{Batch, KeyedError, KeyedStore};
use marchland_types::{GroupId, LogIndex, Position, Term, point};
use prost::Message;
use tokio::sync::watch;

use self::at_cut::Undo;
use crate::channels::due::DueChannels;
use crate::keyed::records::Records;
use crate::keyed::snapshot::{Incoming, Outgoing};
use crate::realm::registry::Registry;

/// Writes after which a batch is given to the store, so that a long replay does not gather in memory.
const BATCH_WRITES: usize = 1024;
/// Keys after which no further entry is tried ahead of its turn, for the same reason.
const PREFETCHED_MAX: usize = 1024;

/// What a group's entries mean.
enum Kind {
    /// A directory. The registry learns of every node that it has.
    Directory(Registry),
    Vault,
    Service,
    /// The realm. The registry learns of every node that it has.
    Realm(Registry),
}

/// The state machine of one keyed group on one node.
pub struct KeyedMachine<K> {
    group: GroupId,
    kind: Kind,
    store: K,
    /// What is applied. Held while entries are.
    gate: tokio::sync::Mutex<()>,
    applied: Mutex<Applied>,
    runs: AtomicU64,
    /// Held by the reader of a view of the store: there is one at a time.
    view_turn: Arc<tokio::sync::Mutex<()>>,
    role: watch::Sender<Role>,
    posted: watch::Sender<u64>,
    due: DueChannels,
    maps: MapCache,
    operations: watch::Sender<()>,
    /// One for each backup or count of goods that is reading, oldest first.
    undo: Mutex<Vec<Weak<Mutex<Undo<K>>>>>,
    baselines: Mutex<Vec<changes::Baseline<K>>>,
}

/// What a batch has read and written.
struct Known<'a, K> {
    machine: &'a KeyedMachine<K>,
    /// Includes the records from the store's cache, which may drop them at any time.
    records: RefCell<Writes>,
    changed: BTreeSet<Bytes>,
    /// The last entry whose records were fetched ahead of its turn.
    prefetched: Option<LogIndex>,
}

impl<K: KeyedStore> Read for Known<'_, K> {
    fn get(&self, key: &[u8]) -> Lookup {
        let mut records = self.records.borrow_mut();
        if let Some(value) = records.get(key) {
            return Lookup::Known(value.clone());
        }
        let Some(value) = self.machine.store.cached(key) else { return Lookup::Missing };
        records.insert(Bytes::copy_from_slice(key), value.clone());
        Lookup::Known(value)
    }

    fn maps(&self) -> Option<&MapCache> {
        Some(&self.machine.maps)
    }
}

impl Kind {
    fn apply(
        &self,
        group: GroupId,
        view: &dyn Read,
        index: LogIndex,
        command: &[u8],
    ) -> Result<Transition<Bytes>, NotApplied> {
        fn encoded(Transition { writes, answer, posted, cuts }: Transition<impl Message>) -> Transition<Bytes> {
            Transition { writes, answer: answer.encode_to_vec().into(), posted, cuts }
        }
        match self {
            Self::Directory(_) => apply(view, index, command).map(encoded),
            Self::Vault => apply_vault(view, group, index, command).map(encoded),
            Self::Service => apply_service(view, group, index, command).map(encoded),
            Self::Realm(_) => apply_realm(view, index, command).map(encoded),
        }
    }

    /// Takes in all of a store.
    async fn learn_all<K: KeyedStore>(&self, store: &K) -> Result<(), String> {
        match self {
            Self::Directory(registry) | Self::Realm(registry) => {
                registry.read(&Records::new(store.clone())).await.map_err(|e| e.to_string())
            }
            Self::Vault | Self::Service => Ok(()),
        }
    }

    /// Takes in what has been written.
    fn learn(&self, written: Vec<Bytes>) -> Result<(), prost::DecodeError> {
        match self {
            Self::Directory(registry) | Self::Realm(registry) => {
                written.into_iter().try_for_each(|node| registry.learn(node))
            }
            Self::Vault | Self::Service => Ok(()),
        }
    }
}

impl<K: KeyedStore> KeyedMachine<K> {
    /// A directory's, over a store that holds nothing, or what an earlier run left in it. The registry is told of every
    /// node in it.
    pub async fn directory(group: GroupId, store: K, registry: Registry) -> Result<Self, MachineFault> {
        Self::open(group, store, Kind::Directory(registry)).await
    }

    /// A vault's, over a store that holds nothing, or what an earlier run left in it.
    pub async fn vault(group: GroupId, store: K) -> Result<Self, MachineFault> {
        Self::open(group, store, Kind::Vault).await
    }

    /// A service group's, over a store that holds nothing, or what an earlier run left in it.
    pub async fn service(group: GroupId, store: K) -> Result<Self, MachineFault> {
        Self::open(group, store, Kind::Service).await
    }

    /// The realm's, over a store that holds nothing, or what an earlier run left in it. The registry is told of every
    /// node in it.
    pub async fn realm(group: GroupId, store: K, registry: Registry) -> Result<Self, MachineFault> {
        Self::open(group, store, Kind::Realm(registry)).await
    }

    async fn open(group: GroupId, store: K, kind: Kind) -> Result<Self, MachineFault> {
        let fault = |e: KeyedError| MachineFault { group, reason: e.to_string() };
        // What can be read now may not be on disk. From here on it is, so that it can be reported as durable.
        store.persist().await.map_err(fault)?;
        let stored = store.get(&Key::Applied.encode()).await.map_err(fault)?;
        let applied = match stored {
            None => Applied::default(),
            Some(bytes) => decode_applied(bytes).map_err(|reason| MachineFault { group, reason })?,
        };
        kind.learn_all(&store).await.map_err(|reason| MachineFault { group, reason })?;
        let machine = Self {
            group,
            kind,
            store,
            gate: tokio::sync::Mutex::default(),
            applied: Mutex::new(applied),
            runs: AtomicU64::new(0),
            view_turn: Arc::default(),
            role: watch::Sender::new(Role::Learner { leader: None }),
            posted: watch::Sender::new(0),
            operations: watch::Sender::new(()),
            undo: Mutex::default(),
            baselines: Mutex::default(),
            due: DueChannels::default(),
            maps: MapCache::default(),
        };
        machine.read_due().await.map(|()| machine)
    }

    async fn read_due(&self) -> Result<(), MachineFault> {
        self.records().channels().await.map(|channels| self.due.reset(&channels)).map_err(|e| self.fault(e))
    }

    /// The channels that have messages to deliver.
    pub fn due(&self) -> DueChannels {
        self.due.clone()
    }

    /// The records.
    pub fn records(&self) -> Records<K> {
        Records::new(self.store.clone())
    }

    /// The store itself.
    pub fn store(&self) -> &K {
        &self.store
    }

    /// This replica's part in the group.
    pub fn roles(&self) -> watch::Receiver<Role> {
        self.role.subscribe()
    }

    /// Changes whenever messages are posted to other groups.
    pub fn posted(&self) -> watch::Receiver<u64> {
        self.posted.subscribe()
    }

    /// Changes whenever the record of operations may have.
    pub fn operations_changed(&self) -> watch::Receiver<()> {
        self.operations.subscribe()
    }

    fn fault(&self, reason: impl ToString) -> MachineFault {
        MachineFault { group: self.group, reason: reason.to_string() }
    }

    fn applied(&self) -> Applied {
        self.applied.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    async fn apply_all(&self, entries: Vec<Entry>) -> Result<Vec<Bytes>, MachineFault> {
        let _gate = self.gate.lock().await;
        let mut applied = self.applied();
        let mut known =
            Known { machine: self, records: RefCell::default(), changed: BTreeSet::new(), prefetched: None };
        let mut answers = Vec::with_capacity(entries.len());
        let mut posted = false;
        let mut entries = entries.into_iter();
        while let Some(entry) = entries.next() {
            if applied.position.is_some_and(|last| last.index >= entry.position.index) {
                return Err(self.fault(format!(
                    "entry {} was delivered again, but {:?} is already applied",
                    entry.position, applied.position
                )));
            }
            point!("directory.before_apply");
            let answer = match entry.payload {
                Payload::Blank => Bytes::new(),
                Payload::Membership(membership) => {
                    applied.membership = membership;
                    Bytes::new()
                }
                Payload::Command(command) => {
                    let (answer, any) =
                        self.transition(&mut known, (entry.position.index, &command), entries.as_slice()).await?;
                    posted |= any;
                    answer
                }
            };
            applied.position = Some(entry.position);
            answers.push(answer);
            if known.changed.len() >= BATCH_WRITES {
                self.write(&mut known, &applied).await?;
                // A long replay may never wait for the store, and heartbeats run on this thread.
                tokio::task::yield_now().await;
            }
        }
        self.write(&mut known, &applied).await?;
        if posted {
            self.posted.send_modify(|n| *n = n.wrapping_add(1));
        }
        Ok(answers)
    }

    /// Applies an entry, and returns its answer and whether it has posted messages.
    async fn transition(
        &self,
        known: &mut Known<'_, K>,
        (index, command): (LogIndex, &[u8]),
        following: &[Entry],
    ) -> Result<(Bytes, bool), MachineFault> {
        loop {
            let mut keys = match self.run(known, index, command) {
                Ok(done) => {
                    let mut is_read = false;
                    self.with_undo(|undo| is_read |= undo.note(&done, known.records.get_mut(), &self.store));
                    self.baselines().retain_mut(|baseline| baseline.note(&done, known.records.get_mut(), is_read));
                    known.changed.extend(done.writes.iter().map(|(key, _)| key.clone()));
                    known.records.get_mut().extend(done.writes);
                    return Ok((done.answer, !done.posted.is_empty()));
                }
                Err(NotApplied::Fault(fault)) => return Err(self.fault(fault)),
                Err(NotApplied::Missing(keys)) => keys,
            };
            if known.prefetched < Some(index) {
                self.look_ahead(known, following, &mut keys);
            }
            let values = self.store.get_many(&keys).await.map_err(|e| self.fault(e))?;
            known.records.get_mut().extend(keys.into_iter().zip(values));
        }
    }

    /// Adds the keys that later entries lack. They run too early, so their other results are dropped.
    fn look_ahead(&self, known: &mut Known<'_, K>, entries: &[Entry], keys: &mut Vec<Bytes>) {
        for entry in entries {
            if keys.len() >= PREFETCHED_MAX {
                return;
            }
            known.prefetched = Some(entry.position.index);
            if let Payload::Command(command) = &entry.payload
                && let Err(NotApplied::Missing(more)) = self.run(known, entry.position.index, command)
            {
                keys.extend(more);
            }
        }
    }

    fn run(&self, known: &Known<'_, K>, index: LogIndex, command: &[u8]) -> Result<Transition<Bytes>, NotApplied> {
        self.runs.fetch_add(1, Ordering::Relaxed);
        self.kind.apply(self.group, known, index, command)
    }

    /// How often a transition was started, including the runs that only found missing records.
    pub fn runs(&self) -> u64 {
        self.runs.load(Ordering::Relaxed)
    }

    /// Stores a batch's changes, and empties it.
    async fn write(&self, known: &mut Known<'_, K>, applied: &Applied) -> Result<(), MachineFault> {
        let (records, changed) = (known.records.take(), std::mem::take(&mut known.changed));
        let operates = changed.contains(&Key::Operations.encode());
        let mut writes: Vec<_> = changed
            .into_iter()
            .map(|key| {
                let value = records.get(&key).cloned().flatten();
                (key, value)
            })
            .collect();
        let nodes: Vec<_> =
            writes.iter().filter(|(key, _)| Registry::holds(key)).filter_map(|(_, node)| node.clone()).collect();
        let is_channel = |key: &Bytes| key.first() == Some(&Key::Channel(GroupId(0)).ordinal());
        let channels = writes.iter().filter(|(key, _)| is_channel(key)).filter_map(|(_, channel)| channel.clone());
        let channels: Result<Vec<_>, _> = channels.map(DirectoryChannel::decode).collect();
        // A channel is never due while the store has no message in it, or the pump would spin.
        let (emptied, filled): (Vec<_>, Vec<_>) = channels
            .map_err(|e| self.fault(e))?
            .into_iter()
            .partition(|channel| channel.posted_seq == channel.acked_seq);
        for channel in &emptied {
            self.due.note(channel);
        }
        writes.push((Key::Applied.encode(), Some(encode_applied(applied))));
        point!("directory.before_store");
        self.store.apply(Batch { writes }).await.map_err(|e| self.fault(e))?;
        point!("directory.stored");
        for channel in &filled {
            self.due.note(channel);
        }
        self.kind.learn(nodes).map_err(|e| self.fault(e))?;
        *self.applied.lock().unwrap_or_else(PoisonError::into_inner) = applied.clone();
        self.operations.send_if_modified(|()| operates);
        let mut lists = Vec::from_iter(self.baselines().iter().map(|baseline| baseline.changed.clone()));
        self.with_undo(|undo| lists.extend(undo.old_values().ok()));
        for list in lists {
            list.settle().await.map_err(|e| self.fault(e))?;
        }
        Ok(())
    }

    async fn take_snapshot(&self) -> Result<Snapshot, MachineFault> {
        // The store gives one view at a time. An earlier reader ends by its own deadlines.
        let turn = self.view_turn.clone().lock_owned().await;
        let _gate = self.gate.lock().await;
        let applied = self.applied();
        let view = self.store.snapshot().await.map_err(|e| self.fault(e))?;
        Ok(Snapshot { applied, body: Box::new(Outgoing::new(self.group, view, turn)) })
    }

    async fn take_install(&self, snapshot: Snapshot) -> Result<(), MachineFault> {
        let _gate = self.gate.lock().await;
        self.due.reset(&[]);
        self.baselines().clear();
        self.with_undo(|undo| *undo = Undo::Lost("this replica's state was replaced"));
        let source = Incoming::new(self.group, snapshot.body, encode_applied(&snapshot.applied));
        point!("directory.before_install");
        self.store.install(Box::new(source)).await.map_err(|e| self.fault(e))?;
        point!("directory.installed");
        self.read_due().await?;
        self.kind.learn_all(&self.store).await.map_err(|e| self.fault(e))?;
        *self.applied.lock().unwrap_or_else(PoisonError::into_inner) = snapshot.applied;
        self.operations.send_replace(());
        self.posted.send_modify(|n| *n = n.wrapping_add(1));
        Ok(())
    }
}

impl<K: KeyedStore> Machine for KeyedMachine<K> {
    fn restored(&self) -> BoxFuture<'_, Result<Applied, MachineFault>> {
        Box::pin(async { Ok(self.applied()) })
    }

    fn apply(&self, entries: Vec<Entry>) -> BoxFuture<'_, Result<Vec<Bytes>, MachineFault>> {
        Box::pin(self.apply_all(entries))
    }

    fn persist(&self) -> BoxFuture<'_, Result<Applied, PersistError>> {
        Box::pin(async {
            // Before the first wait: what is applied later may or may not be covered, and is not promised.
            let applied = self.applied();
            self.store.persist().await.map_err(|e| self.fault(e))?;
            Ok(applied)
        })
    }

    fn snapshot(&self) -> BoxFuture<'_, Result<Snapshot, MachineFault>> {
        Box::pin(self.take_snapshot())
    }

    fn install(&self, snapshot: Snapshot) -> BoxFuture<'_, Result<(), MachineFault>> {
        Box::pin(self.take_install(snapshot))
    }

    fn role(&self, role: Role) {
        self.role.send_replace(role);
    }
}

fn encode_applied(applied: &Applied) -> Bytes {
    let record = DirectoryApplied {
        format: KEYED_FORMAT,
        any: applied.position.is_some(),
        term: applied.position.map_or(0, |p| p.term.0),
        index: applied.position.map_or(0, |p| p.index.0),
        membership: applied.membership.clone(),
    };
    record.encode_to_vec().into()
}

fn decode_applied(bytes: Bytes) -> Result<Applied, String> {
    let record =
        DirectoryApplied::decode(bytes).map_err(|e| format!("record of the applied position is damaged: {e}"))?;
    if record.format == 0 || record.format > KEYED_FORMAT {
        return Err(format!("store has format {}, this build reads up to {KEYED_FORMAT}", record.format));
    }
    let position = record.any.then_some(Position { term: Term(record.term), index: LogIndex(record.index) });
    Ok(Applied { position, membership: record.membership })
}
