//! Knows which backups need which chunk, and decides which of them are intact.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::checks::Checks;
use crate::checksum::checksum;
use crate::shelf::{ENCRYPTED, split_name};
use crate::store::CHUNKS;
use crate::{Manifest, Origin, Stored};

const AGE_HEADER: &[u8] = b"age-encryption.org/";

/// Whether a backup's files are as they were written.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "condition", rename_all = "snake_case")]
pub enum Condition {
    /// All of them exist, and matched their checksums when they were last read.
    Intact {
        /// Each has been read at this Unix time or later.
        checked_ms: u64,
    },
    /// It cannot be restored.
    Damaged {
        /// The first problem.
        damage: String,
    },
    /// Version 0.1.0 wrote it. Its files exist, but have not been read yet, or only the secret key can verify them.
    Unchecked,
}

#[derive(Default)]
struct Chunk {
    /// Empty if no manifest records one, and more than one after a repair.
    versions: Vec<Stored>,
    backups: Vec<u32>,
}

struct Entry {
    taken_ms: u64,
    /// Its writers have read every chunk back since this time. `None` for version 0.1.0.
    read_ms: Option<u64>,
    is_encrypted: bool,
}

/// The chunks of one world's backups.
#[derive(Default)]
pub(crate) struct Inventory {
    chunks: BTreeMap<String, Chunk>,
    backups: BTreeMap<u32, Entry>,
}

impl Inventory {
    /// Drops the backups that are not among these. Returns those that have yet to be added.
    pub(crate) fn keep_only(&mut self, present: &BTreeMap<u32, Manifest>) -> Vec<u32> {
        let is_gone =
            |number: &u32, entry: &mut Entry| present.get(number).is_none_or(|it| it.taken_ms != entry.taken_ms);
        let gone = BTreeMap::from_iter(self.backups.extract_if(.., is_gone));
        self.chunks.retain(|_, chunk| {
            chunk.backups.retain(|number| !gone.contains_key(number));
            !chunk.backups.is_empty()
        });
        present.keys().copied().filter(|number| !self.backups.contains_key(number)).collect()
    }

    pub(crate) fn add(&mut self, number: u32, manifest: &Manifest) {
        for (name, stored) in manifest.stored_chunks() {
            let chunk = self.chunks.entry(name.clone()).or_default();
            chunk.versions.extend(stored.filter(|it| !chunk.versions.contains(it)));
            chunk.backups.push(number);
        }
        let written_ms = |name: &String| split_name(name)?.1.split_once('_')?.0.parse().ok();
        let read_ms = match manifest.origin {
            _ if manifest.stored.is_empty() => None,
            Origin::Schedule => manifest.chunks().filter_map(written_ms).min().or(Some(manifest.taken_ms)),
            Origin::Command | Origin::Request => Some(manifest.taken_ms),
        };
        let is_encrypted = !manifest.encrypted_to.is_empty();
        self.backups.insert(number, Entry { taken_ms: manifest.taken_ms, read_ms, is_encrypted });
    }

    /// Exchanges knowledge of repairs with the file, which outlasts the manifest of the backup that made them.
    pub(crate) fn share_repairs(&mut self, checks: &mut Checks) {
        for (name, versions) in std::mem::take(&mut checks.repaired) {
            if let Some(chunk) = self.chunks.get_mut(&name) {
                chunk.versions = Vec::from_iter(&versions | &BTreeSet::from_iter(chunk.versions.iter().copied()));
            }
        }
        let repaired = self.chunks.iter().filter(|(_, chunk)| chunk.versions.len() > 1);
        checks.repaired.extend(repaired.map(|(name, chunk)| (name.clone(), chunk.versions.iter().copied().collect())));
    }

    pub(crate) fn has(&self, name: &str) -> bool {
        self.chunks.contains_key(name)
    }

    pub(crate) fn is_in_newest(&self, name: &str) -> bool {
        let newest = self.backups.keys().next_back();
        self.chunks.get(name).zip(newest).is_some_and(|(chunk, newest)| chunk.backups.contains(newest))
    }

    /// Whether these are the right bytes for a chunk, as far as that can be told without a key.
    pub(crate) fn accepts(&self, name: &str, bytes: &[u8]) -> bool {
        match self.chunks.get(name).map_or(&[][..], |chunk| &chunk.versions) {
            [] if name.ends_with(ENCRYPTED) => bytes.starts_with(AGE_HEADER),
            [] => name.starts_with(&checksum(bytes)),
            versions => versions.contains(&Stored::of(bytes)),
        }
    }

    /// `sizes` are those of the chunks in the store.
    pub(crate) fn judge(&self, sizes: &BTreeMap<String, u64>, checks: &Checks) -> BTreeMap<u32, Condition> {
        let mut conditions = BTreeMap::new();
        for (name, Chunk { versions, backups }) in &self.chunks {
            let problem = match sizes.get(name) {
                None => "is missing",
                Some(0) if name.ends_with(ENCRYPTED) => "is empty",
                Some(size) if !versions.is_empty() && versions.iter().all(|it| it.size_bytes != *size) => {
                    "has the wrong size"
                }
                Some(_) if checks.corrupt.contains(name) => "does not match its checksum",
                Some(_) => continue,
            };
            for number in backups {
                let damaged = || Condition::Damaged { damage: format!("{CHUNKS}{} {problem}", name.escape_debug()) };
                conditions.entry(*number).or_insert_with(damaged);
            }
        }
        for (number, backup) in &self.backups {
            let checked_ms = checks.checked_ms;
            conditions.entry(*number).or_insert(match backup.read_ms {
                Some(read_ms) => Condition::Intact { checked_ms: checked_ms.max(read_ms) },
                None if !backup.is_encrypted && checked_ms > backup.taken_ms => Condition::Intact { checked_ms },
                None => Condition::Unchecked,
            });
        }
        conditions
    }
}
