//! Holds a large snapshot on disk while it arrives, so that its size is limited by the disk instead of by memory.
//!
//! The file is unlinked as soon as it is open. It is never synced, and a crash leaves nothing to clean up.

use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use marchland_storage::disk::{Disk, DiskFile};
use marchland_types::GroupId;
use marchland_types::limits::SNAPSHOT_CHUNK_BYTES;
use tokio::sync::oneshot;

use crate::api::{BoxFuture, MachineFault, SnapshotBody};

const FILE: &str = "snapshot.part";

type Job = Box<dyn FnOnce() + Send>;

/// Where snapshots wait that are larger than [`crate::Limits::snapshot_bytes`].
#[derive(Clone)]
pub struct Spool {
    folder: Arc<dyn Folder>,
    run: Arc<dyn Fn(Job) + Send + Sync>,
}

trait Folder: Send + Sync {
    fn create(&self) -> io::Result<Box<dyn DiskFile>>;
    fn usable_bytes(&self) -> io::Result<u64>;
}

struct OnDisk<D> {
    disk: D,
    dir: PathBuf,
    reserve_bytes: u64,
    /// All files have the same name for a moment.
    creating: Mutex<()>,
}

impl<D: Disk> Folder for OnDisk<D> {
    fn create(&self) -> io::Result<Box<dyn DiskFile>> {
        let (_alone, path) = (self.creating.lock().unwrap_or_else(PoisonError::into_inner), self.dir.join(FILE));
        if self.disk.exists(&path)? {
            self.disk.remove(&path)?;
        }
        let file = self.disk.create(&path)?;
        self.disk.remove(&path)?;
        Ok(Box::new(file))
    }

    fn usable_bytes(&self) -> io::Result<u64> {
        Ok(self.disk.free_bytes(&self.dir)?.saturating_sub(self.reserve_bytes))
    }
}

impl Spool {
    /// A spool in `dir` that leaves `reserve_bytes` free. `run` executes a job that blocks on the disk, or drops it.
    pub fn new(disk: impl Disk, dir: PathBuf, reserve_bytes: u64, run: impl Fn(Job) + Send + Sync + 'static) -> Self {
        Self { folder: Arc::new(OnDisk { disk, dir, reserve_bytes, creating: Mutex::default() }), run: Arc::new(run) }
    }

    pub(crate) fn open(&self, group: GroupId) -> Spooled {
        Spooled { group, spool: self.clone(), file: None, size_bytes: 0, read_bytes: 0 }
    }
}

/// One snapshot in a spool: written to its end, and then read from its start.
pub(crate) struct Spooled {
    group: GroupId,
    spool: Spool,
    file: Option<Box<dyn DiskFile>>,
    size_bytes: u64,
    read_bytes: u64,
}

impl Spooled {
    pub(crate) async fn append(&mut self, chunks: Vec<Bytes>) -> io::Result<()> {
        let (mut offset, folder) = (self.size_bytes, self.spool.folder.clone());
        self.size_bytes += chunks.iter().map(|chunk| chunk.len() as u64).sum::<u64>();
        let size_bytes = self.size_bytes;
        self.with_file(move |file| {
            // Installing the snapshot takes at least as much space again, and a full disk stops the node's other
            // groups.
            if folder.usable_bytes()? < size_bytes + (size_bytes - offset) {
                return Err(io::ErrorKind::StorageFull.into());
            }
            chunks.iter().try_for_each(|chunk| {
                offset += chunk.len() as u64;
                file.write_all_at(chunk, offset - chunk.len() as u64)
            })
        })
        .await
    }

    async fn with_file<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&mut dyn DiskFile) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let (file, folder, (done, result)) = (self.file.take(), self.spool.folder.clone(), oneshot::channel());
        (self.spool.run)(Box::new(move || {
            let file = file.map_or_else(|| folder.create(), Ok);
            drop(done.send(file.and_then(|mut file| Ok((work(&mut *file)?, file)))));
        }));
        let (value, file) = result.await.map_err(|_| io::Error::other("the node is stopping or overloaded"))??;
        self.file = Some(file);
        Ok(value)
    }
}

impl SnapshotBody for Spooled {
    fn next(&mut self) -> BoxFuture<'_, Result<Option<Bytes>, MachineFault>> {
        Box::pin(async move {
            let (offset, group) = (self.read_bytes, self.group);
            let mut chunk = vec![0; (self.size_bytes - offset).min(SNAPSHOT_CHUNK_BYTES as u64) as usize];
            if chunk.is_empty() {
                return Ok(None);
            }
            self.read_bytes += chunk.len() as u64;
            let read = self.with_file(move |file| file.read_exact_at(&mut chunk, offset).map(|()| Some(chunk.into())));
            read.await
                .map_err(|error| MachineFault { group, reason: format!("cannot read a received snapshot: {error}") })
        })
    }
}

impl Drop for Spooled {
    fn drop(&mut self) {
        // Closing the file frees its blocks, which takes long for a large one.
        if let Some(file) = self.file.take() {
            (self.spool.run)(Box::new(move || drop(file)));
        }
    }
}
