//! Remembers which records have changed since a backup, so that the next one need not read the others.
//!
//! A baseline does not survive a restart, and expires if no backup uses it. The next backup then reads all records.

use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use marchland_router_core::{Transition, Writes, record_hash};
use marchland_storage::keyed::{KeyedStore, Spill};
use marchland_types::CutNumber;
use tokio::time::Instant;

use super::KeyedMachine;
use super::at_cut::hash_of;
use crate::keyed::records::ReadError;

/// The changed accounts go into one message.
const REALM_KEYS_MAX: usize = 4096;
/// Each world's backups have their own.
const REALM_BASELINES_MAX: usize = 32;
/// A baseline lasts for this many of the intervals between backups, and at least for an hour.
const MISSED_BACKUPS_MAX: u32 = 10;
const LIFETIME_MIN: Duration = Duration::from_hours(1);
/// While the interval is unknown. It covers weekly backups.
const FIRST_LIFETIME: Duration = Duration::from_hours(8 * 24);

pub(super) struct Baseline<K> {
    id: u64,
    /// The baseline that its backup was based on.
    parent: u64,
    /// The cut at which it begins, until that is taken.
    awaits: Option<CutNumber>,
    /// The keys that were written. See [`old_hash`].
    pub(super) changed: Arc<Spill<K>>,
    began: Instant,
    lifetime: Duration,
}

/// What a key's old record added to the state hash, or 0 if it had none.
pub(super) fn old_hash(noted: Option<Bytes>) -> u64 {
    noted.and_then(|bytes| bytes.first_chunk().copied()).map_or(0, u64::from_le_bytes)
}

impl<K: KeyedStore> Baseline<K> {
    /// Returns whether it is still worth keeping. `before` has the old value of all that the transition writes.
    /// While a cut `is_read`, a record that came and went may have existed at that cut, so its key must stay.
    pub(super) fn note(&mut self, done: &Transition<Bytes>, before: &Writes, is_read: bool) -> bool {
        // A cut can lie in the middle of a transition.
        let at_cut = done.cuts.iter().find(|(number, _)| Some(*number) == self.awaits).map(|(_, writes)| writes);
        if self.awaits.is_some() && at_cut.is_none() {
            return true;
        }
        self.awaits = None;
        for (key, value) in &done.writes {
            self.changed.note(key, || {
                let old = at_cut.and_then(|writes| writes.get(key)).or(before.get(key))?.as_ref()?;
                Some(Bytes::copy_from_slice(&hash_of(key, old).to_le_bytes()))
            });
            if value.is_none() && !is_read {
                self.changed.forget_if_absent(key);
            }
        }
        is_read || self.began.elapsed() < self.lifetime
    }
}

impl<K: KeyedStore> KeyedMachine<K> {
    pub(super) fn baselines(&self) -> MutexGuard<'_, Vec<Baseline<K>>> {
        self.baselines.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn changed_since(&self, id: u64) -> Option<Arc<Spill<K>>> {
        self.baselines().iter().find(|it| it.id == id && it.awaits.is_none()).map(|it| it.changed.clone())
    }

    fn new_baseline(&self, id: u64, awaits: Option<CutNumber>, since: u64) -> Baseline<K> {
        // Halving keeps one extra backup between two scheduled ones from shortening it too much.
        let next = |last: &Baseline<K>| (last.began.elapsed() * MISSED_BACKUPS_MAX).max(last.lifetime / 2);
        let lifetime = self.baselines().iter().find(|it| it.id == since).map_or(FIRST_LIFETIME, next).max(LIFETIME_MIN);
        Baseline {
            id,
            parent: since,
            awaits,
            changed: Arc::new(Spill::new(self.store.clone())),
            began: Instant::now(),
            lifetime,
        }
    }

    /// Starts a baseline at a coming cut. Returns whether the one at `since` is known. That stays, for a retry.
    pub(super) fn track_from(&self, cut: CutNumber, since: u64) -> bool {
        let new = self.new_baseline(cut.0, Some(cut), since);
        let mut all = self.baselines();
        all.retain(|it| it.id == since && it.awaits.is_none());
        all.push(new);
        all.len() > 1
    }

    /// For the realm, which backups read without a cut. Returns a new baseline's id, and the keys that have changed
    /// since an old one, each with its [`old_hash`].
    pub(crate) async fn track_from_now(&self, since: u64) -> Result<(u64, Option<Vec<(Bytes, u64)>>), ReadError> {
        // Under the gate, every change that was noted is in the store.
        let _gate = self.gate.lock().await;
        // It differs for each caller, so that no world supersedes another's. 53 bits survive any JSON tool.
        let newest = self.baselines().first().map_or(0, |newest| newest.id);
        let state_hash = self.records().counters().await?.state_hash;
        let id = record_hash(&state_hash.to_le_bytes(), &newest.to_le_bytes()) >> 11 | 1;
        let changed = match self.changed_since(since) {
            Some(changed) => Some(changed.range(&Bytes::new(), b"", REALM_KEYS_MAX + 1).await?),
            None => None,
        };
        let new = self.new_baseline(id, None, since);
        let mut all = self.baselines();
        let superseded = all.iter().find(|it| it.id == since).map(|it| it.parent);
        all.retain(|it| it.id != id && Some(it.id) != superseded);
        all.insert(0, new);
        all.truncate(REALM_BASELINES_MAX);
        let changed = changed.filter(|changed| changed.len() <= REALM_KEYS_MAX);
        Ok((id, changed.map(|changed| changed.into_iter().map(|(key, noted)| (key, old_hash(noted))).collect())))
    }
}
