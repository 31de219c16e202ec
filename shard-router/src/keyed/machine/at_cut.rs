//! All records of a keyed group as they were at a cut, for a backup, and the way back into a store.
//!
//! The records are read page by page while entries are applied. From the cut on, the machine keeps the old value of
//! whatever changes, and each page is put right with these. So a reader must ask before the cut is taken.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use bytes::Bytes;
use futures::stream::{self, BoxStream, StreamExt};
use marchland_proto::cluster::Changes;
use marchland_proto::cluster::cut_piece::Piece;
use marchland_proto::storage::RecordPage;
use marchland_raft::{Applied, MachineFault};
use marchland_router_core::{Key, Transition, Writes, record_hash};
use marchland_storage::keyed::{Batch, KeyedError, KeyedStore, Spill};
use marchland_types::CutNumber;
use prost::Message;
use tokio::time::{Instant, sleep};

use super::changes::old_hash;
use super::{KeyedMachine, encode_applied};

/// Old values take disk space, so a reader that hangs must not keep them for ever.
const READ_WITHIN: Duration = Duration::from_hours(24);
/// A backup takes two, and `verify` one.
const READERS_MAX: usize = 4;
/// Records that are read while no entry is applied.
const READ_AT_ONCE: usize = 256;
/// A chunk ends at one key in so many, by the key's hash. A changed record then changes no other chunk.
const CHUNK_RECORDS: u32 = 1024;
const CHUNK_MAX_BYTES: usize = 1 << 20;
const CUT_WITHIN: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(20);

/// The way back to a cut.
pub(super) enum Undo<K> {
    Awaits(CutNumber),
    /// The old values of the keys that have changed since, and the time of the cut.
    Keeps(Arc<Spill<K>>, Instant),
    Lost(&'static str),
}

impl<K: KeyedStore> Undo<K> {
    /// Returns whether its cut is being read. `before` has the old value of all that a transition writes.
    pub(super) fn note(&mut self, done: &Transition<Bytes>, before: &Writes, store: &K) -> bool {
        if let Self::Awaits(wanted) = self
            && let Some((_, writes)) = done.cuts.iter().find(|(number, _)| number == wanted)
        {
            let old = Spill::new(store.clone());
            for (key, value) in writes {
                old.note(key, || value.clone());
            }
            *self = Self::Keeps(Arc::new(old), Instant::now());
        }
        let Self::Keeps(old, since) = self else { return false };
        for (key, _) in &done.writes {
            old.note(key, || before.get(key).cloned().flatten());
        }
        if since.elapsed() > READ_WITHIN {
            *self = Self::Lost("the cut was not read within a day");
        }
        true
    }

    pub(super) fn old_values(&self) -> Result<Arc<Spill<K>>, &'static str> {
        match self {
            Self::Keeps(old, _) => Ok(old.clone()),
            Self::Awaits(_) => Err("the cut was not taken on this node"),
            Self::Lost(why) => Err(why),
        }
    }
}

/// Where the next page starts, unless this one is the last.
fn after(page: &Writes) -> Option<Bytes> {
    page.keys().nth(READ_AT_ONCE - 1).map(|last| [&last[..], &[0]].concat().into())
}

/// What a record adds to its group's state hash.
pub(super) fn hash_of(key: &Bytes, value: &Bytes) -> u64 {
    if key.first() == Some(&Key::Counters.ordinal()) { 0 } else { record_hash(key, value) }
}

struct Reader<K> {
    machine: Arc<KeyedMachine<K>>,
    undo: Arc<Mutex<Undo<K>>>,
    awaits: Option<CutNumber>,
    /// `None` when the store was read to its end.
    from: Option<Bytes>,
    /// `None` for a record that was removed.
    read: Writes,
    /// For a delta, its baseline.
    delta: Option<u64>,
    state_hash: u64,
}

impl<K: KeyedStore> Reader<K> {
    /// Waits until this replica has taken the cut.
    async fn reach_cut(&mut self, cut: CutNumber) -> Result<(), MachineFault> {
        let (machine, began) = (&self.machine, Instant::now());
        loop {
            // In this order, because a cut reaches the undo list before the store.
            let taken = machine.records().counters().await.map_err(|e| machine.fault(e))?.cut;
            if !matches!(*self.undo.lock().unwrap_or_else(PoisonError::into_inner), Undo::Awaits(_)) {
                break;
            } else if taken >= cut.0 {
                return Err(machine.fault("another tool took the cut first"));
            } else if began.elapsed() > CUT_WITHIN {
                return Err(machine.fault("the cut was not taken on this node"));
            }
            sleep(PAUSE).await;
        }
        Ok(())
    }

    /// Reads some more records, as they were at the cut.
    async fn read_on(&mut self, from: Bytes) -> Result<(), MachineFault> {
        let machine = self.machine.clone();
        let _gate = machine.gate.lock().await;
        let old =
            self.undo.lock().unwrap_or_else(PoisonError::into_inner).old_values().map_err(|why| machine.fault(why))?;
        let read = match self.delta.map(|since| machine.changed_since(since)) {
            Some(Some(changed)) => self.read_changes(&from, &changed, &old).await,
            Some(None) => return Err(machine.fault("the changes since the last backup are no longer known")),
            None => self.read_all(&from, &old).await,
        };
        read.map_err(|error| machine.fault(error))
    }

    async fn read_changes(&mut self, from: &Bytes, changed: &Spill<K>, old: &Spill<K>) -> Result<(), KeyedError> {
        let page = changed.range(from, b"", READ_AT_ONCE).await?;
        self.from = after(&page);
        let keys = Vec::from_iter(page.keys().cloned());
        let mut old = old.get_many(&keys).await?;
        let values = self.machine.store.get_many(&keys).await?;
        for ((key, noted), now) in page.into_iter().zip(values) {
            let before = old_hash(noted);
            let value = old.remove(&key).unwrap_or(now);
            // Most messages come and go between two backups. The counters have no hash, and always count.
            if value.as_ref().map_or(before != 0, |value| before == 0 || hash_of(&key, value) != before) {
                self.state_hash = self.state_hash.wrapping_sub(before);
                self.read.insert(key, value);
            }
        }
        Ok(())
    }

    async fn read_all(&mut self, from: &Bytes, old: &Spill<K>) -> Result<(), KeyedError> {
        let present = self.machine.store.range(from, b"", READ_AT_ONCE).await?;
        let mut page = Writes::from_iter(present.into_iter().map(|(key, value)| (key, Some(value))));
        page.extend(old.range(from, &after(&page).unwrap_or_default(), READ_AT_ONCE).await?);
        self.from = after(&page);
        self.read.extend(page.into_iter().take(READ_AT_ONCE).filter(|(_, value)| value.is_some()));
        Ok(())
    }

    async fn next(&mut self) -> Result<Piece, MachineFault> {
        if let Some(cut) = self.awaits.take() {
            self.reach_cut(cut).await?;
        }
        let (mut page, mut bytes, is_delta) = (RecordPage::default(), 0, self.delta.is_some());
        let ends_chunk = |key: &Bytes| !is_delta && crc32fast::hash(key).is_multiple_of(CHUNK_RECORDS);
        while bytes < CHUNK_MAX_BYTES && !page.keys.last().is_some_and(ends_chunk) {
            match (self.read.pop_first(), self.from.clone()) {
                (Some((key, Some(value))), _) => {
                    self.state_hash = self.state_hash.wrapping_add(hash_of(&key, &value));
                    bytes += key.len() + value.len();
                    page.keys.push(key);
                    page.values.push(value);
                }
                (Some((key, None)), _) => {
                    bytes += key.len();
                    page.removed.push(key);
                }
                (None, Some(from)) => self.read_on(from).await?,
                (None, None) => break,
            }
        }
        Ok(if bytes == 0 { Piece::StateHash(self.state_hash) } else { Piece::Chunk(page.encode_to_vec().into()) })
    }
}

/// A keyed group's machine, without the type of its store.
pub trait AtCut: Send + Sync {
    /// The records at a cut that is still to be taken. One reader too many ends the oldest.
    ///
    /// With `since`, it sends only the changes after that cut, if this replica was read in the same way then.
    fn read_cut(self: Arc<Self>, cut: CutNumber, since: Option<u64>)
    -> BoxStream<'static, Result<Piece, MachineFault>>;
}

impl<K: KeyedStore> AtCut for KeyedMachine<K> {
    fn read_cut(
        self: Arc<Self>,
        cut: CutNumber,
        since: Option<u64>,
    ) -> BoxStream<'static, Result<Piece, MachineFault>> {
        let undo = Arc::new(Mutex::new(Undo::Awaits(cut)));
        let mut readers = self.undo.lock().unwrap_or_else(PoisonError::into_inner);
        readers.retain(|reader| reader.strong_count() > 0);
        readers.push(Arc::downgrade(&undo));
        if readers.len() > READERS_MAX
            && let Some(oldest) = readers.remove(0).upgrade()
        {
            *oldest.lock().unwrap_or_else(PoisonError::into_inner) =
                Undo::Lost("too many backups and checks have begun");
        }
        drop(readers);
        let changes = since.map(|since| Changes { is_delta: self.track_from(cut, since), baseline: cut.0 });
        let delta = if changes.is_some_and(|it| it.is_delta) { since } else { None };
        // Only the applied position comes before the counters, and that is raft's.
        let from = Some(Key::Counters.encode());
        let reader =
            Reader { machine: self, undo, awaits: Some(cut), delta, from, read: BTreeMap::new(), state_hash: 0 };
        let pieces = stream::unfold(Some(reader), |reader| async move {
            let mut reader = reader?;
            let machine = reader.machine.clone();
            // A stream whose receiver is busy is not polled. Suspended within a read, it would hold the machine's gate.
            match tokio::spawn(async move { (reader.next().await, reader) }).await {
                Ok((piece @ Ok(Piece::Chunk(_)), reader)) => Some((piece, Some(reader))),
                Ok((last, _)) => Some((last, None)),
                Err(error) => Some((Err(machine.fault(error)), None)),
            }
        });
        stream::iter(changes.map(Piece::Changes).map(Ok)).chain(pieces).boxed()
    }
}

impl<K> KeyedMachine<K> {
    pub(super) fn with_undo(&self, mut change: impl FnMut(&mut Undo<K>)) {
        for undo in self.undo.lock().unwrap_or_else(PoisonError::into_inner).iter().filter_map(Weak::upgrade) {
            change(&mut undo.lock().unwrap_or_else(PoisonError::into_inner));
        }
    }
}

/// The records of a backup's chunk, and what they add to the state hash.
pub fn chunk_records(chunk: Bytes) -> Result<(RecordPage, u64), KeyedError> {
    let page = RecordPage::decode(chunk).map_err(|error| KeyedError::Fault(error.to_string()))?;
    let hash =
        page.keys.iter().zip(&page.values).fold(0_u64, |sum, (key, value)| sum.wrapping_add(hash_of(key, value)));
    Ok((page, hash))
}

/// Puts a chunk of a backup into a store. Returns what it adds to the state hash.
pub async fn restore_records(store: &impl KeyedStore, chunk: Bytes, applied: &Applied) -> Result<u64, KeyedError> {
    let (RecordPage { keys, values, .. }, hash) = chunk_records(chunk)?;
    let records = keys.into_iter().zip(values).chain([(Key::Applied.encode(), encode_applied(applied))]);
    store.apply(Batch { writes: records.map(|(key, value)| (key, Some(value))).collect() }).await?;
    Ok(hash)
}
