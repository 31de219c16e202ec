//! A bucket in memory.

use std::collections::BTreeMap;
use std::io;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use crate::Shelf;
use crate::store::Store;

pub(super) type Files = BTreeMap<String, Vec<u8>>;

/// While this file exists, the bucket takes only as many files as it has bytes.
pub(super) const QUOTA: &str = "quota";

struct Memory {
    files: Arc<Mutex<Files>>,
    calls: AtomicUsize,
    /// Runs before each call, with its number, and returns whether the call takes place.
    before: Box<dyn Fn(usize) -> bool + Send + Sync>,
}

impl Memory {
    fn files(&self) -> io::Result<MutexGuard<'_, Files>> {
        let is_alive = (self.before)(self.calls.fetch_add(1, Ordering::Relaxed));
        is_alive.then(|| self.files.lock().unwrap()).ok_or(io::Error::other("killed"))
    }

    fn with_room(&self) -> io::Result<MutexGuard<'_, Files>> {
        let files = self.files()?;
        let is_full = files.get(QUOTA).is_some_and(|quota| files.len() > quota.len());
        if is_full { Err(io::ErrorKind::StorageFull.into()) } else { Ok(files) }
    }
}

impl Store for Memory {
    fn get(&self, name: &str) -> io::Result<Vec<u8>> {
        Ok(self.files()?.get(name).ok_or(io::ErrorKind::NotFound)?.clone())
    }

    fn put(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        self.with_room().map(|mut files| drop(files.insert(name.into(), bytes.into())))
    }

    fn commit(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let is_own = self.with_room()?.entry(name.into()).or_insert(bytes.into()) == bytes;
        if is_own { Ok(()) } else { Err(io::ErrorKind::AlreadyExists.into()) }
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        self.files().map(|mut files| drop(files.remove(name)))
    }

    fn list(&self, prefix: &str) -> io::Result<Vec<(String, u64)>> {
        let entry = |(name, bytes): (&String, &Vec<u8>)| Some((name.strip_prefix(prefix)?.into(), bytes.len() as u64));
        Ok(self.files()?.iter().filter_map(entry).collect())
    }
}

pub(super) fn shelf(files: &Arc<Mutex<Files>>, before: impl Fn(usize) -> bool + Send + Sync + 'static) -> Shelf {
    Shelf::on(
        "memory".as_ref(),
        Ok(Box::new(Memory { files: files.clone(), calls: 0.into(), before: Box::new(before) })),
    )
}
