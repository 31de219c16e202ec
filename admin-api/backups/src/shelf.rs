//! Reads the backups in a folder or a bucket.
//!
//! ```text
//! backup-000007.json         the manifest: each group's chunks and its state hash. Written last
//! chunks/SHA-256[-TAG][.age] shared by the backups that have these bytes
//! writing-TAG                a marker, which protects the chunks of a backup that has no manifest yet
//! checks-WORLD.json          the progress and the results of a world's scrub
//! lock                       in a folder, held by the writer
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

use bytes::Bytes;
use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use marchland_proto::storage::RecordPage;
use marchland_types::text;
use prost::Message;
use serde::Deserialize;

use crate::checks::Remembered;
use crate::checksum::{checksum, unseal};
use crate::keys::SecretKeys;
use crate::manifest::{FIRST_FORMAT, TAGGED_FORMAT};
use crate::store::{BucketError, CHUNKS, Folder, S3, Store, is_url};
use crate::{GroupState, Manifest, ShelfError, Source};

pub(crate) const MARKERS: &str = "writing-";
pub(crate) const ENCRYPTED: &str = ".age";

type Chunks<'a> = Box<dyn Iterator<Item = Result<Bytes, ShelfError>> + Send + 'a>;

/// A backup's number, and its manifest or why that cannot be read.
pub type Listed = (u32, Result<Manifest, ShelfError>);

/// The backups in a folder, or below a prefix in a bucket.
pub struct Shelf {
    pub(crate) location: PathBuf,
    store: Result<Box<dyn Store>, BucketError>,
    keys: SecretKeys,
    shows_progress: bool,
    /// A manifest never changes, so a node reads only the new ones for each backup. Each has its file's size.
    summaries: Mutex<BTreeMap<u32, (u64, Manifest)>>,
    pub(crate) checks: Mutex<BTreeMap<String, Remembered>>,
    /// The last backup through this value ended without leaving anything behind.
    pub(crate) is_tidy: AtomicBool,
    /// A write has failed for lack of space since the last clean-up.
    pub(crate) is_full: AtomicBool,
}

/// The checksum and the tag in a chunk's name.
pub(crate) fn split_name(name: &str) -> Option<(&str, &str)> {
    let (sum, tag) = name.strip_suffix(ENCRYPTED).unwrap_or(name).split_once('-').unwrap_or((name, ""));
    let is_valid = sum.len() == 64 && sum.bytes().chain(tag.bytes()).all(|it| it.is_ascii_hexdigit() || it == b'_');
    is_valid.then_some((sum, tag))
}

pub(crate) fn manifest_name(number: u32) -> String {
    format!("backup-{number:06}.json")
}

impl Shelf {
    /// `location` is a folder or `s3://BUCKET/PREFIX`. Problems are reported by the first call.
    #[must_use]
    pub fn at(location: &Path) -> Self {
        let bucket = || Ok(Box::new(S3::new(&location.to_string_lossy(), &|name| std::env::var(name).ok())?) as _);
        Self::on(location, if is_url(location) { bucket() } else { Ok(Box::new(Folder(location.into()))) })
    }

    pub(crate) fn on(location: &Path, store: Result<Box<dyn Store>, BucketError>) -> Self {
        Self {
            location: location.into(),
            store,
            keys: SecretKeys::default(),
            shows_progress: false,
            summaries: Mutex::default(),
            checks: Mutex::default(),
            is_tidy: AtomicBool::new(false),
            is_full: AtomicBool::new(false),
        }
    }

    /// The folder or URL.
    #[must_use]
    pub fn location(&self) -> &Path {
        &self.location
    }

    /// Waits for minutes while a bucket is overloaded, for a command that would otherwise have to start over.
    #[must_use]
    pub fn with_patience(mut self) -> Self {
        self.store.iter_mut().for_each(|store| store.be_patient());
        self
    }

    /// Draws progress on standard error, if that is a terminal.
    #[must_use]
    pub fn with_progress(self, shows_progress: bool) -> Self {
        Self { shows_progress, ..self }
    }

    /// Reads encrypted chunks with the secret keys in this file.
    pub fn with_identity(self, file: Option<&Path>) -> Result<Self, ShelfError> {
        let Some(file) = file else { return Ok(self) };
        let is_secret = file.to_string_lossy().contains("AGE-SECRET-KEY-");
        let name = if is_secret { Path::new("--identity takes a file, not the key") } else { file };
        Ok(Self { keys: SecretKeys::read(file).map_err(|error| ShelfError::Io(name.into(), error))?, ..self })
    }

    pub(crate) fn progress(&self, template: &str, length: usize) -> ProgressBar {
        let bar = if self.shows_progress { ProgressBar::new(length as u64) } else { ProgressBar::hidden() };
        let style = ProgressStyle::with_template(template).expect("the templates are valid");
        bar.with_style(style).with_finish(ProgressFinish::AndClear)
    }

    /// Calls the store, and names the file in an error.
    pub(crate) fn call<T>(
        &self,
        name: &str,
        call: impl FnOnce(&dyn Store, &str) -> io::Result<T>,
    ) -> Result<T, ShelfError> {
        let result = call(self.store.as_deref().map_err(Clone::clone)?, name);
        if let Err(io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded) = result.as_ref().map_err(io::Error::kind)
        {
            self.is_full.store(true, Ordering::Relaxed);
        }
        result.map_err(|error| match error.kind() {
            io::ErrorKind::WouldBlock => ShelfError::InUse(self.location.clone()),
            _ if name.is_empty() || name.starts_with(MARKERS) => ShelfError::Io(self.location.clone(), error),
            _ => ShelfError::Io(self.location.join(name), error),
        })
    }

    pub(crate) fn width(&self) -> usize {
        self.store.as_ref().map_or(1, |store| store.width())
    }

    /// Maps items lazily and in order, a few at a time, to hide the store's latency.
    pub(crate) fn each<I: Sync, O: Send>(
        &self,
        items: Vec<I>,
        work: impl Fn(&I) -> O + Sync,
    ) -> impl Iterator<Item = O> {
        let width = self.width();
        let bar = (items.len() > width).then(|| self.progress("{bar:30} {pos}/{len} files", items.len()));
        (0..items.len()).step_by(width).flat_map(move |first| {
            bar.iter().for_each(|bar| bar.set_position(first as u64));
            std::thread::scope(|scope| {
                let others =
                    Vec::from_iter(items[first + 1..].iter().take(width - 1).map(|it| scope.spawn(|| work(it))));
                let mut results = vec![work(&items[first])];
                results.extend(others.into_iter().map(|thread| thread.join().expect("a call has panicked")));
                results
            })
        })
    }

    pub(crate) fn names(&self, prefix: &str) -> Result<Vec<String>, ShelfError> {
        Ok(self.sizes(prefix)?.into_keys().collect())
    }

    /// The sizes of the files whose names start with `prefix`, by the rest of their names.
    pub(crate) fn sizes(&self, prefix: &str) -> Result<BTreeMap<String, u64>, ShelfError> {
        match self.call("", |store, _| store.list(prefix)) {
            Err(error) if prefix == CHUNKS && error.is(io::ErrorKind::NotFound) => Ok(BTreeMap::new()),
            listed => listed.map(BTreeMap::from_iter),
        }
    }

    /// A file as it is stored, if it exists.
    pub(crate) fn fetch(&self, name: &str) -> Result<Option<Vec<u8>>, ShelfError> {
        match self.call(name, |store, name| store.get(name)) {
            Err(error) if error.is(io::ErrorKind::NotFound) => Ok(None),
            read => read.map(Some),
        }
    }

    pub(crate) fn manifest_sizes(&self) -> Result<BTreeMap<u32, u64>, ShelfError> {
        let numbered = |(name, size): (String, u64)| Some((name.strip_suffix(".json")?.parse().ok()?, size));
        Ok(self.sizes("backup-")?.into_iter().filter_map(numbered).collect())
    }

    /// In ascending order.
    pub(crate) fn numbers(&self) -> Result<Vec<u32>, ShelfError> {
        Ok(self.manifest_sizes()?.into_keys().collect())
    }

    /// The number of the newest backup.
    pub fn newest(&self) -> Result<u32, ShelfError> {
        self.numbers()?.pop().ok_or_else(|| ShelfError::Empty(self.location.clone()))
    }

    /// Every backup by its number, the oldest first.
    pub fn list(&self) -> Result<Vec<Listed>, ShelfError> {
        Ok(self.numbers()?.into_iter().map(|number| (number, self.manifest(number))).collect())
    }

    /// The same without groups and chunks, which is much cheaper.
    pub fn summaries(&self) -> Result<Vec<Listed>, ShelfError> {
        let sizes = self.manifest_sizes()?;
        let mut cache = self.summaries.lock().unwrap_or_else(PoisonError::into_inner);
        cache.retain(|number, (size, _)| sizes.get(number) == Some(size));
        let new = Vec::from_iter(sizes.keys().copied().filter(|number| !cache.contains_key(number)));
        let mut unreadable = BTreeMap::new();
        for (number, manifest) in self.each(new, |number| (*number, self.read_manifest(*number))) {
            match manifest {
                Ok(manifest) => drop(cache.insert(number, (sizes[&number], manifest.summary()))),
                // It has expired since the store listed it.
                Err(error) if error.is(io::ErrorKind::NotFound) => {}
                // The store has failed, and would for every further one.
                Err(error) if error.is(io::ErrorKind::Other) => return Err(error),
                Err(error) => drop(unreadable.insert(number, error)),
            }
        }
        let listed = |number| match cache.get(&number) {
            Some((_, summary)) => Some((number, Ok(summary.clone()))),
            None => Some((number, Err(unreadable.remove(&number)?))),
        };
        Ok(sizes.into_keys().filter_map(listed).collect())
    }

    /// The summaries that can be read, for a [`crate::History`].
    pub fn readable(&self) -> Result<Vec<(u32, Manifest)>, ShelfError> {
        Ok(self.summaries()?.into_iter().filter_map(|(number, manifest)| Some((number, manifest.ok()?))).collect())
    }

    /// The summaries of the backups that have a world's id and names. A folder that does not exist yet has none.
    pub fn named_like(&self, world: &Source) -> Result<Vec<(u32, Manifest)>, ShelfError> {
        let mut all = match self.readable() {
            Err(error) if error.is(io::ErrorKind::NotFound) => Vec::new(),
            all => all?,
        };
        all.retain(|(_, manifest)| !manifest.source().is_named_otherwise(world));
        Ok(all)
    }

    /// Reads a manifest from the store, and corrects the cached summary if the file has changed.
    pub fn manifest(&self, number: u32) -> Result<Manifest, ShelfError> {
        let manifest = self.read_manifest(number);
        let mut cache = self.summaries.lock().unwrap_or_else(PoisonError::into_inner);
        if cache.get(&number).map(|(_, cached)| cached.taken_ms) != manifest.as_ref().ok().map(|it| it.taken_ms) {
            cache.remove(&number);
        }
        manifest
    }

    fn read_manifest(&self, number: u32) -> Result<Manifest, ShelfError> {
        #[derive(Deserialize)]
        struct Head {
            format: u32,
        }
        let bytes = self.call(&manifest_name(number), |store, name| store.get(name))?;
        let path = || self.location.join(manifest_name(number));
        let text = text::decode(&bytes).map_err(|error| ShelfError::Damaged(path(), error.to_string()))?;
        let damaged = |error: serde_json::Error| ShelfError::Damaged(path(), error.to_string());
        let document = unseal(&text).map_err(damaged)?;
        match Head::deserialize(&document).map_err(damaged)? {
            Head { format: FIRST_FORMAT..=TAGGED_FORMAT } => Manifest::deserialize(document).map_err(damaged),
            Head { format } => Err(ShelfError::Newer(path(), format)),
        }
    }

    /// Brings back the files that were deleted since a Unix time from a bucket with versioning, and counts them.
    pub fn undelete(&self, since_ms: u64) -> Result<usize, ShelfError> {
        self.call("", |store, _| store.undelete(since_ms))
    }

    /// Fails if the backup is encrypted, and none of the secret keys fits.
    pub fn check_key(&self, Manifest { encrypted_to: wanted, .. }: &Manifest) -> Result<(), ShelfError> {
        match &self.keys.public[..] {
            _ if wanted.is_empty() => Ok(()),
            [] => Err(ShelfError::NoKey(wanted.join(", "))),
            own if wanted.iter().any(|key| own.contains(&key.to_lowercase())) => Ok(()),
            own => Err(ShelfError::WrongKey(wanted.join(", "), own.join(", "))),
        }
    }

    /// A chunk, checked against its name.
    pub fn chunk(&self, name: &str) -> Result<Bytes, ShelfError> {
        let Some((sum, _)) = split_name(name) else {
            return Err(ShelfError::Damaged(self.location.clone(), format!("{name:?} is not a valid chunk name")));
        };
        let name = format!("{CHUNKS}{name}");
        let damaged = |why| ShelfError::Damaged(self.location.join(&name), why);
        let mut bytes = self.call(&name, |store, name| store.get(name))?;
        if name.ends_with(ENCRYPTED) {
            bytes = self.keys.decrypt(&bytes).map_err(|error| damaged(format!("cannot decrypt it: {error}")))?;
        }
        if checksum(&bytes) == sum { Ok(bytes.into()) } else { Err(damaged("checksum mismatch".into())) }
    }

    /// Reads chunks in order, a few ahead.
    pub fn chunks<'a>(&'a self, names: Vec<&'a String>) -> Chunks<'a> {
        Box::new(self.each(names, |name| self.chunk(name)))
    }

    /// A keyed group's encoded `RecordPage`s, in which each record appears once, in no particular order.
    pub fn pages<'a>(&'a self, state: &'a GroupState) -> Chunks<'a> {
        let chunks = self.chunks(state.deltas.iter().rev().chain(&state.chunks).collect());
        let mut replaced = BTreeSet::<Vec<u8>>::new();
        Box::new(chunks.enumerate().map(move |(at, chunk)| {
            if state.deltas.is_empty() {
                return chunk;
            }
            let damaged = |error| ShelfError::Damaged(self.location.clone(), format!("{}: {error}", state.id()));
            let RecordPage { keys, values, removed } = RecordPage::decode(chunk?).map_err(damaged)?;
            let (keys, values) = keys.into_iter().zip(values).filter(|(key, _)| !replaced.contains(&key[..])).unzip();
            let page = RecordPage { keys, values, removed: Vec::new() };
            if at < state.deltas.len() {
                replaced.extend(page.keys.iter().chain(&removed).map(|key| key.to_vec()));
            }
            Ok(page.encode_to_vec().into())
        }))
    }

    /// Reads every chunk of a backup. Returns their bytes.
    pub fn check(&self, manifest: &Manifest) -> Result<u64, ShelfError> {
        self.chunks(manifest.chunks().collect()).map(|chunk| Ok(chunk?.len() as u64)).sum()
    }
}
