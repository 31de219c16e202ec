//! [`SteadyMap`]: redb, reopened whenever the disk has failed it.
//!
//! redb refuses all work after one error of its file, though most such errors pass. So what was changed since the last
//! commit is kept here. After a fault redb is opened anew, every page is verified, the changes are made again, and what
//! failed is tried again: nobody who uses the map notices more than a pause. A fault that lasts is returned.
//!
//! Each commit stores its number. If an earlier commit is the last one after a fault, the disk has lost acknowledged
//! data. The store then counts as damaged and is not used further.

use std::time::Duration;

use bytes::Bytes;

use super::backend::Backend;
use super::{RedbMap, RedbOptions};
use crate::disk::DiskFile;
use crate::keyed::KeyedError;
use crate::keyed::layout::COMMITS_KEY;
use crate::keyed::map::{Changes, DAMAGED, Map, Visit, damaged};
use crate::patience::Patience;

/// Before each attempt to go on after a fault. Together they are well below the time after which a group's replicas
/// give up on one that does not answer.
const PAUSES_MS: [u64; 11] = [0, 50, 100, 200, 400, 800, 1000, 1000, 1000, 1000, 1000];
/// The transaction is committed early when it may have replaced this much. Replaced pages stay until the commit, so
/// this bounds how much larger than its content the file grows, and how much a commit has to write.
pub(super) const REPLACED_MAX_BYTES: u64 = 16 * 1024 * 1024;
/// It is also committed early when its steps take this much memory.
pub(super) const STEPS_MAX_BYTES: usize = 8 * 1024 * 1024;
/// The memory of a change besides its key and value.
const CHANGE_OVERHEAD_BYTES: usize = 96;
/// redb's page size.
pub(super) const PAGE_BYTES: u64 = 4096;

enum Step {
    Write(Changes),
    Clear(Vec<u8>),
}

impl Step {
    fn take(&self, map: &mut RedbMap) -> Result<(), KeyedError> {
        match self {
            Self::Write(changes) => map.write(changes),
            Self::Clear(prefix) => map.clear(prefix),
        }
    }

    fn size(&self) -> (usize, usize) {
        match self {
            Self::Write(changes) => {
                let bytes = |(key, value): &(Vec<u8>, Option<Vec<u8>>)| key.len() + value.as_ref().map_or(0, Vec::len);
                (changes.len(), changes.iter().map(bytes).sum())
            }
            Self::Clear(prefix) => (1, prefix.len()),
        }
    }
}

/// The map over redb.
pub(in crate::keyed) struct SteadyMap<F> {
    /// `None` after a fault, until redb could be opened again.
    pub(super) map: Option<RedbMap>,
    backend: Backend<F>,
    options: RedbOptions,
    patience: Patience,
    /// The number of the last commit.
    commits: u64,
    /// What was done since then, and how many changes and bytes that is.
    steps: Vec<Step>,
    changes: usize,
    changed_bytes: usize,
    /// [`Backend::written_bytes`] after the last commit.
    committed_bytes: u64,
}

fn commits_of(map: &RedbMap) -> Result<u64, KeyedError> {
    let Some(found) = map.get(&COMMITS_KEY)? else { return Ok(0) };
    found.as_ref().try_into().map(u64::from_be_bytes).map_err(|_| damaged("invalid last commit number"))
}

impl<F: DiskFile> SteadyMap<F> {
    pub(super) fn open(backend: Backend<F>, options: RedbOptions, patience: Patience) -> Result<Self, KeyedError> {
        let map = RedbMap::open(backend.clone(), options)?;
        let commits = commits_of(&map)?;
        Ok(Self {
            map: Some(map),
            committed_bytes: backend.written_bytes(),
            backend,
            options,
            patience,
            commits,
            steps: Vec::new(),
            changes: 0,
            changed_bytes: 0,
        })
    }

    /// Does something that may be done twice, and again after a fault that passes.
    fn insist<T>(&mut self, mut attempt: impl FnMut(&mut RedbMap) -> Result<T, KeyedError>) -> Result<T, KeyedError> {
        let mut result = match &mut self.map {
            Some(map) => attempt(map),
            None => Err(KeyedError::Fault("an earlier disk operation failed".to_owned())),
        };
        for pause_ms in PAUSES_MS {
            match &result {
                Err(KeyedError::Fault(reason)) if !reason.starts_with(DAMAGED) && !self.patience.has_ended() => {
                    tracing::error!(reason, "disk error in the keyed store; reopening it");
                }
                _ => break,
            }
            std::thread::sleep(Duration::from_millis(pause_ms));
            result = self.reopen().and_then(&mut attempt);
            if result.is_ok() {
                tracing::warn!(commit = self.commits, "keyed store reopened; no data was lost");
            }
        }
        result
    }

    /// Opens redb anew, with all that was done.
    fn reopen(&mut self) -> Result<&mut RedbMap, KeyedError> {
        // The one before must have let go of the file.
        self.map = None;
        self.backend.restore().map_err(|error| KeyedError::Fault(error.to_string()))?;
        let mut map = RedbMap::open(self.backend.clone(), RedbOptions { verify: true, ..self.options })?;
        let found = commits_of(&map)?;
        // The commit that failed may be there all the same.
        if found != self.commits && found != self.commits + 1 {
            return Err(damaged(format!("after a disk error, commit {found} is the last, expected {}", self.commits)));
        }
        self.steps.iter().try_for_each(|step| step.take(&mut map))?;
        Ok(self.map.insert(map))
    }

    fn step(&mut self, step: Step) -> Result<(), KeyedError> {
        self.insist(|map| step.take(map))?;
        let (changes, bytes) = step.size();
        self.changes += changes;
        self.changed_bytes += bytes;
        self.steps.push(step);
        Ok(())
    }

    /// A commit writes every changed page, so busy records cost less the longer the transaction stays open.
    fn must_commit(&self) -> bool {
        // Two estimates from above. A change replaces about one page at most. And each new page is either in redb's
        // write buffer, which has up to half of the cache, or was written to the file.
        let by_changes = self.changes as u64 * PAGE_BYTES;
        let by_writes = self.options.cache_bytes / 2 + (self.backend.written_bytes() - self.committed_bytes);
        let steps_bytes = self.changed_bytes + self.changes * CHANGE_OVERHEAD_BYTES;
        by_changes.min(by_writes) >= REPLACED_MAX_BYTES || steps_bytes >= STEPS_MAX_BYTES
    }
}

impl<F: DiskFile> Map for SteadyMap<F> {
    fn piece_bytes(&self) -> usize {
        usize::MAX
    }

    fn get(&mut self, key: &[u8]) -> Result<Option<Bytes>, KeyedError> {
        self.insist(|map| map.get(key))
    }

    fn scan(&mut self, from: &[u8], to: Option<&[u8]>, visit: Visit<'_>) -> Result<(), KeyedError> {
        let mut next = from.to_vec();
        self.insist(|map| {
            let start = next.clone();
            map.scan(&start, to, &mut |key, value| {
                // Nothing is visited twice: the smallest key that is larger.
                next.clear();
                next.extend_from_slice(key);
                next.push(0);
                visit(key, value)
            })
        })
    }

    fn write(&mut self, changes: Changes) -> Result<(), KeyedError> {
        self.step(Step::Write(changes))?;
        if self.must_commit() {
            self.commit()?;
        }
        Ok(())
    }

    fn clear(&mut self, prefix: &[u8]) -> Result<(), KeyedError> {
        self.step(Step::Clear(prefix.to_vec()))
    }

    fn commit(&mut self) -> Result<(), KeyedError> {
        let number = self.commits + 1;
        let numbered = vec![(COMMITS_KEY.to_vec(), Some(number.to_be_bytes().to_vec()))];
        self.insist(|map| {
            map.write(&numbered)?;
            map.commit()
        })?;
        self.commits = number;
        self.committed_bytes = self.backend.written_bytes();
        self.steps.clear();
        (self.changes, self.changed_bytes) = (0, 0);
        Ok(())
    }
}
