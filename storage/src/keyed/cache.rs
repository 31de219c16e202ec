//! [`Cache`]: recently used records, and writes that the engine has not seen yet.
//!
//! A trip to the engine's thread costs more than most log entries do. With the cache, a write and a read of a busy
//! record need none, and the engine stores only the last of many values of a record.
//!
//! Only the engine's thread takes writes out and puts fetched values in. So a fetched value is current unless its key
//! is among the buffered writes.

use std::collections::BTreeMap;

use bytes::Bytes;
use foldhash::HashMap;
use marchland_types::GroupId;

use super::Batch;

/// About a thousand small records, which the engine stores in a few milliseconds.
const BUFFERED_MAX_BYTES: usize = 192 * 1024;
/// What a record costs besides its bytes.
const RECORD_OVERHEAD_BYTES: usize = 160;

/// `None` is a record that does not exist.
type Value = Option<Bytes>;

#[derive(Default)]
struct Records {
    groups: BTreeMap<GroupId, HashMap<Bytes, Value>>,
    size_bytes: usize,
}

fn size_of(key_bytes: usize, value: &Value) -> usize {
    RECORD_OVERHEAD_BYTES + key_bytes + value.as_ref().map_or(0, Bytes::len)
}

impl Records {
    fn get(&self, group: GroupId, key: &[u8]) -> Option<(&Bytes, &Value)> {
        self.groups.get(&group)?.get_key_value(key)
    }

    fn insert(&mut self, group: GroupId, key: Bytes, value: Value) {
        let key_bytes = key.len();
        self.size_bytes += size_of(key_bytes, &value);
        let replaced = self.groups.entry(group).or_default().insert(key, value);
        self.size_bytes -= replaced.map_or(0, |old| size_of(key_bytes, &old));
    }

    fn take(&mut self, group: GroupId) -> Vec<(Bytes, Value)> {
        let taken = Vec::from_iter(self.groups.remove(&group).unwrap_or_default());
        self.size_bytes -= taken.iter().map(|(key, value)| size_of(key.len(), value)).sum::<usize>();
        taken
    }
}

/// Shared by all namespaces of a node. Of a key's values, the one in the earliest field is current.
#[derive(Default)]
pub(super) struct Cache {
    buffered: Records,
    /// Replaces `older` when it is full, so a record stays for as long as it is used.
    recent: Records,
    older: Records,
    max_bytes: usize,
}

impl Cache {
    pub fn new(max_bytes: usize) -> Self {
        Self { max_bytes, ..Self::default() }
    }

    pub fn get(&mut self, group: GroupId, key: &[u8]) -> Option<Value> {
        if let Some((_, value)) = self.buffered.get(group, key).or_else(|| self.recent.get(group, key)) {
            return Some(value.clone());
        }
        let (key, value) = self.older.get(group, key).map(|(key, value)| (key.clone(), value.clone()))?;
        self.keep(group, key, value.clone());
        Some(value)
    }

    /// Remembers the value that the engine has.
    pub fn keep(&mut self, group: GroupId, key: Bytes, value: Value) {
        self.recent.insert(group, key, value);
        if self.recent.size_bytes > self.max_bytes / 2 {
            self.older = std::mem::take(&mut self.recent);
        }
    }

    pub fn write(&mut self, group: GroupId, batch: Batch) {
        batch.writes.into_iter().for_each(|(key, value)| self.buffered.insert(group, key, value));
    }

    /// Whether the engine must take the buffered writes before more are added.
    pub fn is_full(&self) -> bool {
        self.buffered.size_bytes >= BUFFERED_MAX_BYTES
    }

    pub fn written_groups(&self) -> Vec<GroupId> {
        self.buffered.groups.keys().copied().collect()
    }

    /// A group's buffered writes in no particular order. The engine must store them before it reads anything.
    pub fn take_writes(&mut self, group: GroupId) -> Batch {
        let writes = self.buffered.take(group);
        writes.iter().for_each(|(key, value)| self.keep(group, key.clone(), value.clone()));
        Batch { writes }
    }

    /// The group's content was replaced.
    pub fn forget(&mut self, group: GroupId) {
        for records in [&mut self.buffered, &mut self.recent, &mut self.older] {
            records.take(group);
        }
    }
}
