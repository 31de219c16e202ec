//! [`Backend`]: redb's file on a [`Disk`](crate::disk::Disk), so that the simulated disk tears and loses what the real
//! one would.
//!
//! redb refuses all work after one I/O error, so the backend waits out transient errors and hides them from redb. To do
//! so it remembers all writes since the last sync. A refused or failed sync may drop those writes even though they can
//! still be read, so they are written again.

use std::fmt;
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

use redb::{BackendError, StorageBackend};

use crate::disk::{DiskFile, is_refusal};
use crate::patience::Patience;

/// When more than this was written, it is synced unasked, for it is kept in memory until then.
const UNSYNCED_MAX_BYTES: usize = 8 * 1024 * 1024;

enum Change {
    Write(u64, Box<[u8]>),
    SetLen(u64),
}

/// A file for redb. The data folder is locked as a whole, so the file is not. Clones are one file, and one is kept for
/// when redb has to be reopened.
pub(super) struct Backend<F> {
    state: Arc<RwLock<State<F>>>,
    patience: Patience,
    /// A sync by another descriptor was refused or failed.
    dropped: Arc<AtomicBool>,
}

impl<F> Clone for Backend<F> {
    fn clone(&self) -> Self {
        Self { state: self.state.clone(), patience: self.patience.clone(), dropped: self.dropped.clone() }
    }
}

struct State<F> {
    file: F,
    /// Changes since the last sync, in order.
    unsynced: Vec<Change>,
    unsynced_bytes: usize,
    written_bytes: u64,
}

impl<F> Backend<F> {
    pub fn new(file: F, patience: Patience, dropped: Arc<AtomicBool>) -> Self {
        let state = State { file, unsynced: Vec::new(), unsynced_bytes: 0, written_bytes: 0 };
        Self { state: Arc::new(RwLock::new(state)), patience, dropped }
    }

    /// What redb has written since the file was opened.
    pub fn written_bytes(&self) -> u64 {
        self.read_state().written_bytes
    }

    fn read_state(&self) -> RwLockReadGuard<'_, State<F>> {
        self.state.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn state(&self) -> RwLockWriteGuard<'_, State<F>> {
        self.state.write().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<F: DiskFile> Backend<F> {
    /// Brings the file to where redb believes it to be, after a fault: rewrites everything since the last sync, and
    /// syncs it.
    pub fn restore(&self) -> io::Result<()> {
        self.dropped.store(true, Ordering::Release);
        self.state().sync(&self.patience, &self.dropped)
    }
}

impl<F: DiskFile> State<F> {
    fn sync(&mut self, patience: &Patience, dropped: &AtomicBool) -> io::Result<()> {
        let mut anew = false;
        patience.insist("sync the keyed store", || {
            anew |= dropped.swap(false, Ordering::AcqRel);
            if anew {
                self.unsynced.iter().try_for_each(|change| match change {
                    Change::Write(offset, bytes) => self.file.write_all_at(bytes, *offset),
                    Change::SetLen(size_bytes) => self.file.set_len(*size_bytes),
                })?;
            }
            self.file.sync_data().inspect_err(|error| anew |= is_refusal(error))
        })?;
        self.unsynced.clear();
        self.unsynced_bytes = 0;
        Ok(())
    }
}

impl<F> fmt::Debug for Backend<F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Backend")
    }
}

impl<F: DiskFile> StorageBackend for Backend<F> {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.read_state().file.len()?)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        Ok(self.read_state().file.read_exact_at(out, offset)?)
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        let mut state = self.state();
        state.unsynced.push(Change::SetLen(len));
        Ok(self.patience.insist("extend the keyed store", || state.file.set_len(len))?)
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(self.state().sync(&self.patience, &self.dropped)?)
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        let mut state = self.state();
        // First, for a write that fails may be there in part.
        state.unsynced.push(Change::Write(offset, data.into()));
        state.unsynced_bytes += data.len();
        state.written_bytes += data.len() as u64;
        self.patience.insist("write the keyed store", || state.file.write_all_at(data, offset))?;
        if state.unsynced_bytes > UNSYNCED_MAX_BYTES {
            state.sync(&self.patience, &self.dropped)?;
        }
        Ok(())
    }
}
