//! All records of a keyed group as they were at a cut, for a backup, and the way back into a store.
//!
//! The records are read page by page while entries are applied. From the cut on, the machine keeps the old value of
//! whatever changes, and each page is put right with these. So a reader must ask before the cut is taken.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError, Weak};
use std::time::Duration;

use bytes::Bytes;
use futures::stream::{self, BoxStream, StreamExt};
use marchland_proto::cluster::cut_piece::Piece;
use marchland_proto::storage::RecordPage;
use marchland_raft::{Applied, MachineFault};
use marchland_router_core::{Key, Transition, Writes, record_hash};
use marchland_storage::keyed::{Batch, KeyedError, KeyedStore};
use marchland_types::CutNumber;
use prost::Message;
use tokio::time::{Instant, sleep};

use super::{KeyedMachine, encode_applied};

/// Old values that are kept for a slow reader.
const UNDO_MAX_BYTES: usize = 64 << 20;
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
pub(super) enum Undo {
    Awaits(CutNumber),
    /// What was under the keys that have changed since, and its bytes.
    Keeps(Writes, usize),
    Lost(&'static str),
}

impl Undo {
    /// `before` has the old value of all that a transition writes, because the state hash needs it.
    pub(super) fn note(&mut self, done: &Transition<Bytes>, before: &Writes) {
        if let Self::Awaits(wanted) = self
            && let Some((_, writes)) = done.cuts.iter().find(|(number, _)| number == wanted)
        {
            *self = Self::Keeps(writes.clone(), 0);
        }
        let Self::Keeps(old, bytes) = self else { return };
        for (key, _) in &done.writes {
            old.entry(key.clone()).or_insert_with(|| {
                let value = before.get(key).cloned().flatten();
                *bytes += key.len() + value.as_ref().map_or(0, Bytes::len);
                value
            });
        }
        if *bytes > UNDO_MAX_BYTES {
            *self = Self::Lost("too much has changed since the cut");
        }
    }
}

/// What a record adds to its group's state hash.
fn hash_of(key: &Bytes, value: &Bytes) -> u64 {
    if key.first() == Some(&Key::Counters.ordinal()) { 0 } else { record_hash(key, value) }
}

struct Reader<K> {
    machine: Arc<KeyedMachine<K>>,
    undo: Arc<Mutex<Undo>>,
    began: Instant,
    /// `None` when the store was read to its end.
    from: Option<Bytes>,
    read: BTreeMap<Bytes, Bytes>,
    state_hash: u64,
}

impl<K: KeyedStore> Reader<K> {
    /// Reads some more records. False before the cut.
    async fn read_on(&mut self, from: Bytes) -> Result<bool, MachineFault> {
        let machine = &self.machine;
        let _gate = machine.gate.lock().await;
        let page = machine.store.range(&from, b"", READ_AT_ONCE).await.map_err(|e| machine.fault(e))?;
        let old = match &*self.undo.lock().unwrap_or_else(PoisonError::into_inner) {
            Undo::Awaits(_) if self.began.elapsed() < CUT_WITHIN => return Ok(false),
            Undo::Awaits(_) => return Err(machine.fault("the cut was not taken on this node")),
            Undo::Lost(why) => return Err(machine.fault(why)),
            Undo::Keeps(old, _) => {
                self.from = page.last().map(|(last, _)| [&last[..], &[0]].concat().into());
                let of_page =
                    old.range(from..).take_while(|(key, _)| self.from.as_ref().is_none_or(|next| *key < next));
                of_page.map(|(key, value)| (key.clone(), value.clone())).collect::<Vec<_>>()
            }
        };
        self.read.extend(page);
        for (key, value) in old {
            match value {
                Some(value) => self.read.insert(key, value),
                None => self.read.remove(&key),
            };
        }
        Ok(true)
    }

    async fn next(&mut self) -> Result<Piece, MachineFault> {
        let (mut page, mut bytes) = (RecordPage::default(), 0);
        while bytes < CHUNK_MAX_BYTES
            && page.keys.last().is_none_or(|key| !crc32fast::hash(key).is_multiple_of(CHUNK_RECORDS))
        {
            match (self.read.pop_first(), self.from.clone()) {
                (Some((key, value)), _) => {
                    self.state_hash = self.state_hash.wrapping_add(hash_of(&key, &value));
                    bytes += key.len() + value.len();
                    page.keys.push(key);
                    page.values.push(value);
                }
                (None, Some(from)) => {
                    if !self.read_on(from).await? {
                        sleep(PAUSE).await;
                    }
                }
                (None, None) => break,
            }
        }
        Ok(if bytes == 0 { Piece::StateHash(self.state_hash) } else { Piece::Chunk(page.encode_to_vec().into()) })
    }
}

/// A keyed group's machine, without the type of its store.
pub trait AtCut: Send + Sync {
    /// The records at a cut that is still to be taken. One reader too many ends the oldest.
    fn read_cut(self: Arc<Self>, cut: CutNumber) -> BoxStream<'static, Result<Piece, MachineFault>>;
}

impl<K: KeyedStore> AtCut for KeyedMachine<K> {
    fn read_cut(self: Arc<Self>, cut: CutNumber) -> BoxStream<'static, Result<Piece, MachineFault>> {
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
        // Only the applied position comes before the counters, and that is raft's.
        let from = Some(Key::Counters.encode());
        let reader = Reader { machine: self, undo, began: Instant::now(), from, read: BTreeMap::new(), state_hash: 0 };
        let pieces = stream::unfold(Some(reader), |reader| async move {
            let mut reader = reader?;
            let piece = reader.next().await;
            let goes_on = matches!(piece, Ok(Piece::Chunk(_)));
            Some((piece, goes_on.then_some(reader)))
        });
        pieces.boxed()
    }
}

impl<K> KeyedMachine<K> {
    pub(super) fn with_undo(&self, mut change: impl FnMut(&mut Undo)) {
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
    let (RecordPage { keys, values }, hash) = chunk_records(chunk)?;
    let records = keys.into_iter().zip(values).chain([(Key::Applied.encode(), encode_applied(applied))]);
    store.apply(Batch { writes: records.map(|(key, value)| (key, Some(value))).collect() }).await?;
    Ok(hash)
}
