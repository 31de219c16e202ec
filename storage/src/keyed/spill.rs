//! [`Spill`]: the first value that each key was given, in memory while that is small and otherwise on disk.
//!
//! It is not durable. The caller must not run two of its methods at once.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use bytes::Bytes;
use marchland_types::GroupId;

use super::layout::{FIRST_SCRATCH, decode_image, encode_image};
use super::{Batch, KeyedError, KeyedStore};

/// What an entry costs in memory besides its bytes.
const OVERHEAD_BYTES: usize = 128;

/// `None` stands for a record that did not exist.
type Images = BTreeMap<Bytes, Option<Bytes>>;

/// An ordered map of any size that takes bounded memory.
pub struct Spill<K> {
    store: K,
    recent: Mutex<Recent>,
    /// Its values are older than the recent ones, so they win.
    scratch: OnceLock<K>,
}

#[derive(Default)]
struct Recent {
    images: Images,
    size_bytes: usize,
}

impl<K: KeyedStore> Spill<K> {
    /// An empty one, which spills to a [scratch](KeyedStore::scratch) namespace of this store.
    pub fn new(store: K) -> Self {
        Self { store, recent: Mutex::default(), scratch: OnceLock::new() }
    }

    fn recent(&self) -> MutexGuard<'_, Recent> {
        self.recent.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Gives a key a value, unless it has one.
    pub fn note(&self, key: &[u8], value: impl FnOnce() -> Option<Bytes>) {
        let mut recent = self.recent();
        if !recent.images.contains_key(key) {
            let value = value();
            recent.size_bytes += OVERHEAD_BYTES + key.len() + value.as_ref().map_or(0, Bytes::len);
            recent.images.insert(Bytes::copy_from_slice(key), value);
        }
    }

    /// Removes a key whose value is `None`, unless it is on disk already.
    pub fn forget_if_absent(&self, key: &[u8]) {
        let mut recent = self.recent();
        if recent.images.get(key) == Some(&None) {
            recent.images.remove(key);
            recent.size_bytes -= OVERHEAD_BYTES + key.len();
        }
    }

    /// Moves the recent values to disk if they have outgrown [`KeyedStore::SPILL_BYTES`].
    pub async fn settle(&self) -> Result<(), KeyedError> {
        if self.recent().size_bytes <= K::SPILL_BYTES {
            return Ok(());
        }
        let images = self.recent().images.clone();
        let scratch = self.scratch.get_or_init(|| self.store.scratch());
        let known = scratch.get_many(&Vec::from_iter(images.keys().cloned())).await?;
        let new = images.into_iter().zip(known).filter(|(_, known)| known.is_none());
        let writes = new.map(|((key, value), _)| (key, Some(encode_image(value)))).collect();
        scratch.apply(Batch { writes }).await?;
        *self.recent() = Recent::default();
        Ok(())
    }

    /// Those of these keys that have a value.
    pub async fn get_many(&self, keys: &[Bytes]) -> Result<Images, KeyedError> {
        let recent = |key: &Bytes| Some((key.clone(), self.recent().images.get(key)?.clone()));
        let mut images = Images::from_iter(keys.iter().filter_map(recent));
        if let Some(scratch) = self.scratch.get() {
            let stored = scratch.get_many(keys).await?;
            images.extend(keys.iter().zip(stored).filter_map(|(key, it)| Some((key.clone(), decode_image(&it?)))));
        }
        Ok(images)
    }

    /// Like [`KeyedStore::range`].
    pub async fn range(&self, from: &Bytes, to: &[u8], limit: usize) -> Result<Images, KeyedError> {
        let mut images: Images = (self.recent().images.range::<Bytes, _>(from..))
            .take_while(|(key, _)| to.is_empty() || key[..] < *to)
            .take(limit)
            .map(|(key, value)| (key.clone(), value.clone()))
            .collect();
        if let Some(scratch) = self.scratch.get() {
            images.extend(scratch.range(from, to, limit).await?.into_iter().map(|(key, it)| (key, decode_image(&it))));
        }
        Ok(images.into_iter().take(limit).collect())
    }
}

/// Hands out the ids of scratch namespaces, and finds those that nobody holds any more.
#[derive(Clone, Default)]
pub(super) struct Scratches(Arc<Mutex<Issued>>);

#[derive(Default)]
struct Issued {
    count: u64,
    ids: Vec<Arc<GroupId>>,
}

impl Scratches {
    pub fn create(&self) -> Arc<GroupId> {
        let mut issued = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        issued.count += 1;
        let id = Arc::new(GroupId(FIRST_SCRATCH.0 + issued.count));
        issued.ids.push(id.clone());
        id
    }

    pub fn take_unused(&self) -> Vec<GroupId> {
        let mut issued = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        issued.ids.extract_if(.., |id| Arc::strong_count(id) == 1).map(|id| *id).collect()
    }
}
