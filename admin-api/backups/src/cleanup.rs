//! Deletes old backups, and then the chunks that no backup has. It is safe to stop between any two calls.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use crate::checks::checks_name;
use crate::manifest::HOUR_MS;
use crate::shelf::{MARKERS, manifest_name, split_name};
use crate::store::CHUNKS;
use crate::{History, Manifest, Retention, Shelf, ShelfError};

/// A writer that takes longer fails, if a clean-up runs meanwhile.
const WRITER_GONE_AFTER_MS: u64 = 6 * HOUR_MS;

impl Shelf {
    /// Removes the manifests of a world's expired backups. Returns how many backups are not of its current branch.
    pub(crate) fn retain(&self, retention: Retention, world: &Manifest) -> Result<usize, ShelfError> {
        let all = self.readable()?;
        let history = History::new(&all).with_draft(world);
        let others = self.numbers()?.len().saturating_sub(history.live().written().len());
        let mut numbers = BTreeSet::new();
        let mut files = BTreeSet::new();
        for backup in retention.expired(&history) {
            // The list is cached, and a number is used again if the newest backups are deleted by hand.
            if self.usable_manifest(backup.number)?.is_some_and(|current| current.summary() != *backup.manifest) {
                continue;
            }
            numbers.insert(backup.number);
            files.extend(backup.manifest.is_by_node().then(|| checks_name(backup.manifest)));
        }
        self.remove_manifests(&numbers, &files).map(|()| others)
    }

    /// Deletes backups and their unused chunks. A backup that has vanished is no longer reported afterwards.
    pub fn delete(&self, numbers: &BTreeSet<u32>, now_ms: u64) -> Result<(), ShelfError> {
        let _lock = self.call("", |store, _| store.lock())?;
        let files = self.checks_names()?;
        self.remove_manifests(numbers, &files)?;
        if !self.vanished()?.is_empty() {
            return Err(ShelfError::NotFreed);
        }
        self.sweep(now_ms)
            .map_err(|error| if matches!(error, ShelfError::Damaged(..)) { ShelfError::NotFreed } else { error })?;
        files.iter().try_for_each(|file| self.forget(file, numbers))
    }

    fn remove_manifests(&self, numbers: &BTreeSet<u32>, checks: &BTreeSet<String>) -> Result<(), ShelfError> {
        for file in checks {
            // A full store accepts only deletions. The next update of the file includes this change.
            if let Err(error) = self.forget(file, numbers) {
                tracing::debug!(%error, "cannot record the deletion of backups yet");
            }
        }
        numbers.iter().try_for_each(|number| self.remove(&manifest_name(*number)))
    }

    /// Sweeps if that is due. It reads every manifest, so a schedule that works sweeps only once for each chain.
    pub(crate) fn tidy(&self, retention: Retention, made: Option<&Manifest>, now_ms: u64) -> Result<(), ShelfError> {
        let was_tidy = self.is_tidy.swap(false, Ordering::Relaxed);
        let is_full = self.is_full.swap(false, Ordering::Relaxed);
        let extends_chain = made.and_then(|it| it.chain).is_some_and(|chain| chain.length > 1);
        match retention {
            Retention::All => {}
            Retention::Days(_) if was_tidy && extends_chain => {}
            // An operator may put the manifests back. Only new backups are more important than that.
            Retention::Days(_) | Retention::Newest(_) if !is_full && !self.vanished()?.is_empty() => {}
            // Also after a failure, because unused chunks may be what fills the store.
            Retention::Days(_) | Retention::Newest(_) => self.sweep(now_ms)?,
        }
        self.is_tidy.store(made.is_some(), Ordering::Relaxed);
        Ok(())
    }

    /// Removes the chunks that no backup has. Fails if a manifest cannot be read, because it may have any of them.
    pub(crate) fn sweep(&self, now_ms: u64) -> Result<(), ShelfError> {
        // Chunks, then markers, then manifests: a chunk is always covered by its marker or its manifest.
        let mut unused = BTreeSet::from_iter(self.names(CHUNKS)?);
        let mut writers = Vec::new();
        for tag in self.names(MARKERS)? {
            match tag.split_once('_').and_then(|(began_ms, _)| began_ms.parse().ok()) {
                Some(began_ms) if now_ms.abs_diff(began_ms) > WRITER_GONE_AFTER_MS => {
                    self.remove(&format!("{MARKERS}{tag}"))?
                }
                _ => writers.push(tag),
            }
        }
        unused.retain(|name| split_name(name).is_some_and(|(_, tag)| !writers.iter().any(|writer| writer == tag)));
        for manifest in self.each(self.numbers()?, |number| self.manifest(*number)) {
            manifest?.chunks().for_each(|name| _ = unused.remove(name));
        }
        self.remove_chunks(Vec::from_iter(unused))
    }

    pub(crate) fn remove_chunks(&self, names: Vec<String>) -> Result<(), ShelfError> {
        self.each(names, |name| self.remove(&format!("{CHUNKS}{name}"))).collect()
    }

    pub(crate) fn remove(&self, name: &str) -> Result<(), ShelfError> {
        self.call(name, |store, name| store.remove(name))
    }
}
