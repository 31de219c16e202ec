//! Copies the keyed store into new files while it is in use, and then replaces its files with them.
//!
//! Both engines leave deleted records in free space, and deleted keys in their branches. New files have neither.
//!
//! The copy is made in a folder within the store's, which may be a mount point. Its name shows how far it is:
//!
//! ```text
//! copying  incomplete; a start deletes it
//! copied   complete and synced; the old files are moving to `replaced`
//! moving   its files are moving up into the store's folder
//! ```

use std::io;
use std::path::Path;

use bytes::Bytes;

use super::KeyedError;
use super::map::{Changes, Durable, Map, Visit};
use super::open::OpenMap;
use crate::disk::{Disk, RealDisk, create_dir_synced};

pub(super) const COPYING: &str = "copying";
const COPIED: &str = "copied";
const MOVING: &str = "moving";
const REPLACED: &str = "replaced";

/// One step copies at most this many pairs, or about this many bytes. Requests wait meanwhile.
const STEP_PAIRS: usize = 1024;
const STEP_BYTES: usize = 256 * 1024;

struct PartialCopy {
    map: Box<dyn Map>,
    durable: Box<dyn Durable>,
    /// The copy has the current value of every key below this one.
    next_key: Vec<u8>,
}

/// A map that repeats its changes in a copy, while there is one. A failure of the copy only ends the copy.
pub(super) struct Mirrored {
    /// `None` while the files are replaced, and after that has failed.
    map: Option<Box<dyn Map>>,
    piece_bytes: usize,
    copy: Result<Option<PartialCopy>, KeyedError>,
}

/// The error for a failure that leaves the store as it was.
pub(super) fn abandoned(cause: impl ToString) -> KeyedError {
    KeyedError::NotRewritten(cause.to_string())
}

impl Mirrored {
    pub fn new(map: Box<dyn Map>) -> Self {
        Self { piece_bytes: map.piece_bytes(), map: Some(map), copy: Ok(None) }
    }

    fn map(&mut self) -> Result<&mut Box<dyn Map>, KeyedError> {
        self.map.as_mut().ok_or(KeyedError::Closed)
    }

    pub fn begin_copy(&mut self, (map, durable): OpenMap) {
        self.copy = Ok(Some(PartialCopy { map, durable, next_key: Vec::new() }));
    }

    pub fn drop_copy(&mut self) {
        self.copy = Ok(None);
    }

    /// Copies a few more pairs. Returns true once the copy is complete, durable and closed.
    pub fn copy_more(&mut self) -> Result<bool, KeyedError> {
        let copy = std::mem::replace(&mut self.copy, Ok(None)).map_err(abandoned)?;
        let mut copy = copy.ok_or_else(|| abandoned("another rewrite has interrupted it"))?;
        let mut pairs = Changes::new();
        let mut bytes = 0;
        let mut rest = None;
        self.map()?.scan(&copy.next_key, None, &mut |key, value| {
            if pairs.len() >= STEP_PAIRS || bytes >= STEP_BYTES {
                rest = Some(key.to_vec());
                return false;
            }
            bytes += key.len() + value.len();
            pairs.push((key.to_vec(), Some(value.to_vec())));
            true
        })?;
        copy.map.write(pairs).map_err(abandoned)?;
        let Some(next_key) = rest else {
            copy.durable.sync().and_then(|()| copy.map.commit()).map_err(abandoned)?;
            return Ok(true);
        };
        self.copy = Ok(Some(PartialCopy { next_key, ..copy }));
        Ok(false)
    }

    /// Closes the map, and continues with the one that `open` returns.
    pub fn replace(&mut self, open: impl FnOnce() -> Result<Box<dyn Map>, KeyedError>) -> Result<(), KeyedError> {
        self.map = None;
        self.map = Some(open()?);
        Ok(())
    }

    fn mirror(&mut self, change: impl FnOnce(&mut PartialCopy) -> Result<(), KeyedError>) {
        if let Ok(Some(copy)) = &mut self.copy
            && let Err(error) = change(copy)
        {
            self.copy = Err(error);
        }
    }
}

impl Map for Mirrored {
    fn piece_bytes(&self) -> usize {
        self.piece_bytes
    }

    fn get(&mut self, key: &[u8]) -> Result<Option<Bytes>, KeyedError> {
        self.map()?.get(key)
    }

    fn scan(&mut self, from: &[u8], to: Option<&[u8]>, visit: Visit<'_>) -> Result<(), KeyedError> {
        self.map()?.scan(from, to, visit)
    }

    fn write(&mut self, changes: Changes) -> Result<(), KeyedError> {
        self.mirror(|copy| copy.map.write(changes.iter().filter(|(key, _)| *key < copy.next_key).cloned().collect()));
        self.map()?.write(changes)
    }

    fn clear(&mut self, prefix: &[u8]) -> Result<(), KeyedError> {
        self.mirror(|copy| copy.map.clear(prefix));
        self.map()?.clear(prefix)
    }

    fn commit(&mut self) -> Result<(), KeyedError> {
        self.map()?.commit()
    }
}

/// Replaces the files in `dir` with the complete copy. Both stores must be closed. It can be repeated after a failure.
pub(super) fn adopt_copy(dir: &Path) -> io::Result<()> {
    if RealDisk.exists(&dir.join(COPYING))? {
        RealDisk.rename(&dir.join(COPYING), &dir.join(COPIED))?;
    }
    finish_replacing(dir)
}

/// Finishes a replacement that has begun, if there is one.
pub(super) fn finish_replacing(dir: &Path) -> io::Result<()> {
    let (copied, moving, replaced) = (dir.join(COPIED), dir.join(MOVING), dir.join(REPLACED));
    if RealDisk.exists(&copied)? {
        create_dir_synced(&RealDisk, &replaced)?;
        move_files(dir, &replaced)?;
        RealDisk.rename(&copied, &moving)?;
    }
    if RealDisk.exists(&moving)? {
        RealDisk.sync_dir(dir)?;
        move_files(&moving, dir)?;
    }
    Ok(())
}

fn move_files(from: &Path, to: &Path) -> io::Result<()> {
    for path in RealDisk.list(from)? {
        let name = path.file_name().unwrap_or_default();
        if name != COPIED && name != REPLACED && name != "lost+found" {
            RealDisk.rename(&path, &to.join(name))?;
        }
    }
    RealDisk.sync_dir(to)?;
    RealDisk.sync_dir(from)
}

/// Deletes an incomplete copy, and the files that a complete one has replaced.
pub(super) fn remove_leftovers(dir: &Path) -> io::Result<()> {
    for folder in [COPYING, MOVING, REPLACED].map(|name| dir.join(name)) {
        if RealDisk.exists(&folder)? {
            std::fs::remove_dir_all(&folder)?;
            RealDisk.sync_dir(dir)?;
        }
    }
    Ok(())
}
