//! Adds one backup to a shelf.
//!
//! A bucket has no locks, so other writers and clean-ups may run at the same time. `docs/design/backups.md` explains
//! why this order is safe:
//!
//! ```text
//! marker ─▶ chunks, with the writer's tag in their names ─▶ manifest ─▶ are marker and parent still there? ─▶ unmark
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{self, ErrorKind};
use std::time::Duration;

use bytes::Bytes;
use indicatif::ProgressBar;

use crate::checks::{Checks, checks_name};
use crate::checksum::{checksum, seal};
use crate::manifest::TAGGED_FORMAT;
use crate::shelf::{ENCRYPTED, MARKERS, manifest_name, split_name};
use crate::store::CHUNKS;
use crate::{History, Manifest, Origin, PublicKeys, Retention, Shelf, ShelfError, Stored};

/// For a number that no other writer has just taken.
const COMMIT_TRIES: u32 = 16;
const MARKER: &[u8] = b"a backup is being written\n";

/// Writes one backup. Call [`prepare`](Self::prepare), [`put`](Self::put) and [`commit`](Self::commit), and then
/// [`finish`](Self::finish) even after an error.
pub struct Writer<'a> {
    shelf: &'a Shelf,
    keys: &'a PublicKeys,
    /// What has started the backup.
    pub origin: Origin,
    now_ms: u64,
    _lock: Option<File>,
    /// The time and a random number. A plain backup in a folder has none, so that earlier versions can read it.
    tag: Option<String>,
    /// The draft, once the writer is prepared.
    world: Option<Manifest>,
    checks: Checks,
    /// The backup whose chunks this one shares.
    parent: Option<(u32, Manifest)>,
    /// The parent is intact, as far as is known, and this backup may add changes to it.
    extends_parent: bool,
    /// The names of the chunks that need no writing, by checksum.
    known: BTreeMap<String, String>,
    /// The same for the parent's missing and corrupt chunks. Writing one again repairs every backup that has it.
    damaged: BTreeMap<String, String>,
    stored: BTreeMap<String, Stored>,
    queue: Vec<(String, Bytes)>,
    /// The sizes of the chunks that this writer wrote and no backup has yet.
    written: BTreeMap<String, u64>,
    repaired_bytes: u64,
    /// A request to add the manifest failed, but may still arrive.
    is_in_doubt: bool,
    progress: ProgressBar,
}

impl Shelf {
    fn new_tag(&self, now_ms: u64) -> Result<String, ShelfError> {
        let random = ring::rand::generate(&ring::rand::SystemRandom::new());
        let random = self.call("", |_, _| random.map_err(|_| io::Error::other("there is no entropy")))?;
        Ok(format!("{now_ms}_{:016x}", u64::from_le_bytes(random.expose())))
    }

    fn put_and_verify(&self, name: &str, bytes: &[u8]) -> Result<(), ShelfError> {
        self.call(name, |store, name| store.put(name, bytes))?;
        self.read_back(name, bytes)
    }

    fn read_back(&self, name: &str, expected: &[u8]) -> Result<(), ShelfError> {
        if self.call(name, |store, name| store.get(name))? == expected {
            return Ok(());
        }
        Err(ShelfError::Damaged(self.location.join(name), "the store returns other bytes than it was sent".into()))
    }

    /// Tries every kind of request that a backup needs.
    pub fn probe(&self, node: u32) -> Result<(), ShelfError> {
        // A fixed name, so that a node without the right to delete leaves only one file.
        let name = format!("{MARKERS}probe-{node}");
        self.call(&name, |store, name| store.put(name, MARKER))?;
        let read = self.names(MARKERS).and_then(|_| self.read_back(&name, MARKER));
        self.remove(&name).and(read)
    }
}

impl<'a> Writer<'a> {
    /// Takes a folder's lock, which is held until the writer is dropped.
    pub fn begin(shelf: &'a Shelf, keys: &'a PublicKeys, origin: Origin, now_ms: u64) -> Result<Self, ShelfError> {
        let lock = shelf.call("", |store, _| store.lock())?;
        let needs_tag = lock.is_none() || origin != Origin::Command || !keys.names.is_empty();
        Ok(Self {
            shelf,
            keys,
            origin,
            now_ms,
            _lock: lock,
            tag: needs_tag.then(|| shelf.new_tag(now_ms)).transpose()?,
            world: None,
            checks: Checks::default(),
            parent: None,
            extends_parent: false,
            known: BTreeMap::new(),
            damaged: BTreeMap::new(),
            stored: BTreeMap::new(),
            queue: Vec::new(),
            written: BTreeMap::new(),
            repaired_bytes: 0,
            is_in_doubt: false,
            progress: shelf.progress("{spinner} backing up: {bytes}", 0),
        })
    }

    /// Finds the world's place in the store, and the chunks that it can reuse. A second call changes nothing.
    ///
    /// `draft` is the manifest without the world's state. `elapsed` is the monotonic time since the schedule's last
    /// backup, and limits how much the earlier ones age.
    pub fn prepare(&mut self, draft: &Manifest, elapsed: Duration) -> Result<(), ShelfError> {
        if self.world.is_some() {
            return Ok(());
        }
        // Before any read, because some stores create a bucket with its first object.
        let mark = |tag| self.shelf.call(&format!("{MARKERS}{tag}"), |store, name| store.put(name, MARKER));
        let marked = self.tag.as_ref().map(mark).transpose();
        let all = self.shelf.readable()?;
        let history = History::new(&all).with_draft(draft);
        let is_by_node = self.origin != Origin::Command;
        if history.is_behind(is_by_node) {
            return Err(ShelfError::Ahead(self.shelf.location.clone()));
        }
        // By name, because the key is most easily forgotten on the new machines after a restore.
        let name = &history.live().source.name;
        if self.keys.names.is_empty()
            && all.iter().any(|(_, it)| !it.encrypted_to.is_empty() && it.source().name == *name)
        {
            return Err(ShelfError::WouldBeClear(self.shelf.location.clone()));
        }
        self.checks = self.shelf.checks(&checks_name(draft))?;
        let steady_ms = is_by_node.then(|| history.next_steady_ms(elapsed.as_millis() as u64));
        self.world = Some(Manifest { steady_ms, ..draft.clone() });

        // Only now, because the clean-up that frees a full store needs the draft.
        if marked?.is_none() {
            return Ok(());
        }
        let usable = history.live().written().into_iter().filter(|it| it.manifest.encrypted_to == self.keys.names);
        match usable.max_by_key(|it| !is_by_node || it.manifest.chain.is_some()) {
            Some(parent) => self.adopt(parent.number, draft.taken_ms),
            None => Ok(()),
        }
    }

    fn adopt(&mut self, number: u32, taken_ms: u64) -> Result<(), ShelfError> {
        // The chunks of version 0.1.0 have no recorded checksums, so they are not reused.
        let Some(parent) = self.shelf.usable_manifest(number)?.filter(|it| !it.stored.is_empty()) else {
            return Ok(());
        };
        let sizes = self.shelf.sizes(CHUNKS)?;
        let is_intact = |(name, stored): &(&String, Stored)| match self.origin {
            _ if sizes.get(*name) != Some(&stored.size_bytes) => Ok(false),
            // Reading the whole world every minute would cost too much, so the schedule relies on the scrub.
            Origin::Schedule => Ok(!self.checks.corrupt.contains(*name)),
            Origin::Command | Origin::Request => self
                .shelf
                .fetch(&format!("{CHUNKS}{name}"))
                .map(|bytes| bytes.is_some_and(|it| Stored::of(&it) == *stored)),
        };
        let chunks = Vec::from_iter(parent.chunks().zip(parent.stored.iter().copied()));
        let verdicts: Vec<bool> = match self.origin {
            Origin::Schedule => chunks.iter().map(is_intact).collect::<Result<_, _>>()?,
            Origin::Command | Origin::Request => {
                self.shelf.each(chunks.clone(), is_intact).collect::<Result<_, _>>()?
            }
        };
        self.extends_parent = self.origin != Origin::Command
            && !verdicts.contains(&false)
            && parent.chain.is_some_and(|chain| chain.may_grow(taken_ms));
        for ((name, stored), is_intact) in chunks.into_iter().zip(verdicts) {
            let Some((sum, _)) = split_name(name) else { continue };
            if is_intact {
                self.known.insert(sum.to_owned(), name.clone());
                self.stored.insert(name.clone(), stored);
            } else {
                self.damaged.insert(sum.to_owned(), name.clone());
            }
        }
        if !self.damaged.is_empty() {
            tracing::warn!(
                backup = number,
                chunks = self.damaged.len(),
                "the last backup is damaged; taking a full one"
            );
        }
        self.parent = Some((number, parent));
        Ok(())
    }

    /// The backup to which this one may add deltas.
    #[must_use]
    pub fn base(&self) -> Option<&Manifest> {
        let (_, parent) = self.parent.as_ref()?;
        self.extends_parent.then_some(parent)
    }

    /// Returns the chunk's name. It may be written later, together with others.
    pub fn put(&mut self, chunk: Bytes) -> Result<String, ShelfError> {
        self.progress.inc(chunk.len() as u64);
        let sum = checksum(&chunk);
        if let Some(name) = self.known.get(&sum) {
            return Ok(name.clone());
        }
        if self.tag.is_none() && self.shelf.chunk(&sum).is_ok() {
            self.stored.insert(sum.clone(), Stored::of(&chunk));
            return Ok(sum);
        }
        let name = if let Some(name) = self.damaged.remove(&sum) {
            self.repaired_bytes += chunk.len() as u64;
            name
        } else {
            let suffix = if self.keys.names.is_empty() { "" } else { ENCRYPTED };
            let name = self.tag.as_ref().map_or_else(|| sum.clone(), |tag| format!("{sum}-{tag}{suffix}"));
            self.written.insert(name.clone(), chunk.len() as u64);
            name
        };
        self.known.insert(sum, name.clone());
        self.queue.push((name.clone(), chunk));
        if self.queue.len() >= self.shelf.width() {
            self.flush()?;
        }
        Ok(name)
    }

    fn flush(&mut self) -> Result<(), ShelfError> {
        let queue = std::mem::take(&mut self.queue);
        let write = |(name, chunk): &(String, Bytes)| {
            let file = format!("{CHUNKS}{name}");
            let bytes = match name.ends_with(ENCRYPTED) {
                true => self.shelf.call(&file, |_, _| self.keys.encrypt(chunk))?.into(),
                false => chunk.clone(),
            };
            self.shelf.put_and_verify(&file, &bytes).map(|()| (name.clone(), Stored::of(&bytes)))
        };
        let stored: Vec<_> = self.shelf.each(queue, write).collect::<Result<_, _>>()?;
        self.stored.extend(stored);
        Ok(())
    }

    /// Completes and stores the manifest. Returns the backup's number, and the bytes of its new chunks.
    pub fn commit(&mut self, manifest: &mut Manifest) -> Result<(u32, u64), ShelfError> {
        self.flush()?;
        if self.tag.is_some() {
            manifest.format = TAGGED_FORMAT;
            manifest.encrypted_to.clone_from(&self.keys.names);
        }
        manifest.steady_ms = self.world.as_ref().and_then(|world| world.steady_ms);
        let stored: Option<_> = manifest.chunks().map(|name| self.stored.get(name).copied()).collect();
        manifest.stored = stored.ok_or_else(|| ShelfError::Overtaken(self.shelf.location.clone()))?;
        let text = seal(manifest);
        let first = self.shelf.last_number()?.saturating_add(1);
        self.check_protection()?;
        self.is_in_doubt = self.tag.is_some();
        let mut number = first;
        while let Err(error) = self.shelf.call(&manifest_name(number), |store, name| store.commit(name, &text)) {
            // Keeping the chunks of each attempt would stop a full store from ever recovering.
            if error.is(ErrorKind::StorageFull) || error.is(ErrorKind::QuotaExceeded) {
                self.is_in_doubt &= self.shelf.numbers()?.contains(&number);
            }
            let is_taken = error.is(ErrorKind::AlreadyExists) && number - first < COMMIT_TRIES;
            if !is_taken {
                return Err(error);
            }
            number = number.checked_add(1).ok_or(error)?;
        }
        let checked = self.check_protection().and_then(|()| self.shelf.read_back(&manifest_name(number), &text));
        checked.inspect_err(|_| drop(self.shelf.remove(&manifest_name(number))))?;
        self.is_in_doubt = false;
        let new_bytes: u64 = manifest.chunks().filter_map(|name| self.written.remove(name)).sum();
        Ok((number, new_bytes + self.repaired_bytes))
    }

    /// While the marker and the parent exist, no clean-up has deleted a chunk of this backup.
    fn check_protection(&self) -> Result<(), ShelfError> {
        let Some(tag) = &self.tag else { return Ok(()) };
        let has_parent = match &self.parent {
            Some((number, _)) => self.shelf.numbers()?.contains(number),
            None => true,
        };
        match has_parent && self.shelf.names(MARKERS)?.contains(tag) {
            true => Ok(()),
            false => Err(ShelfError::Overtaken(self.shelf.location.clone())),
        }
    }

    /// Deletes expired backups, and returns how many are not of this branch. `made` is the new backup, if there is one.
    pub fn retain(&self, retention: Retention, made: Option<&Manifest>) -> Result<usize, ShelfError> {
        let world = match (retention, made) {
            (Retention::All, _) | (Retention::Newest(_), None) => None,
            // A failure ages no backup, but a lower `keep_days` must be able to free a full store.
            (Retention::Days(_), None) => self.world.as_ref(),
            // The older ones may be the last that are sound, or have the accounts.
            (_, Some(made)) => Some(made).filter(|it| it.sound && it.lacks_accounts.is_none()),
        };
        world.map_or(Ok(0), |world| self.shelf.retain(retention, world))
    }

    /// Removes the marker and unused chunks, and records the damage that was found.
    pub fn finish(mut self, retention: Retention, made: Option<&Manifest>) -> Result<(), ShelfError> {
        self.progress.finish_and_clear();
        // The store may belong to another world.
        let Some(world) = self.world.take() else { return self.withdraw() };
        let tidied = self.withdraw().and_then(|()| self.shelf.tidy(retention, made, self.now_ms));
        let verified = BTreeSet::from_iter(self.checks.corrupt.iter().filter(|name| self.stored.contains_key(*name)));
        if made.is_some() && !(verified.is_empty() && self.damaged.is_empty()) {
            self.shelf.update_checks(&checks_name(&world), |checks| {
                checks.corrupt.retain(|name| !verified.contains(name));
                checks.corrupt.extend(self.damaged.values().cloned());
            })?;
        }
        tidied
    }

    /// Removes the marker, and what was written for attempts that failed.
    fn withdraw(&mut self) -> Result<(), ShelfError> {
        match &self.tag {
            Some(_) if self.is_in_doubt => return Ok(()),
            Some(tag) => self.shelf.remove(&format!("{MARKERS}{tag}"))?,
            // A chunk without a tag may have repaired an earlier backup.
            None => {
                for manifest in self.shelf.list()?.into_iter().filter_map(|(_, manifest)| manifest.ok()) {
                    manifest.chunks().for_each(|name| _ = self.written.remove(name));
                }
            }
        }
        self.shelf.remove_chunks(std::mem::take(&mut self.written).into_keys().collect())
    }
}
