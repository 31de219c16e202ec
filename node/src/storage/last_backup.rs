//! When the world was last backed up. The tool that wrote the backup reports it to each node, and the node keeps the
//! time in the file `last-backup` of its data folder. Nothing but `health` and a metric depends on it.

use std::io;
use std::path::PathBuf;
use std::time::Duration;

use marchland_region::Executor;
use marchland_storage::disk::{Disk, read_small_file, replace_file};
use marchland_types::GroupId;
use tokio::sync::{oneshot, watch};

pub(crate) const FILE: &str = "last-backup";
const FILE_MAX_BYTES: u64 = 32;

/// Milliseconds since 1970; 0 if no backup is known. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct LastBackup(watch::Sender<u64>);

impl LastBackup {
    /// Returns the time of the newest backup.
    pub(crate) fn note(&self, taken_ms: u64) -> u64 {
        self.0.send_modify(|newest| *newest = taken_ms.max(*newest));
        *self.0.borrow()
    }

    pub(crate) fn age(&self, now_ms: u64) -> Option<Duration> {
        let taken_ms = *self.0.borrow();
        (taken_ms != 0).then(|| Duration::from_millis(now_ms.saturating_sub(taken_ms)))
    }

    /// Reads the file and keeps it up to date, with the background jobs of `group`. Runs until it is dropped.
    pub(crate) async fn keep(self, disk: impl Disk, executor: impl Executor, data: PathBuf, group: GroupId) {
        let path = data.join(FILE);
        let bytes = read_small_file(&disk, &path, FILE_MAX_BYTES).unwrap_or_default();
        let mut written = String::from_utf8_lossy(&bytes).trim().parse().unwrap_or(0);
        self.note(written);
        let mut newest = self.0.subscribe();
        while let Ok(taken_ms) = newest.wait_for(|newest| *newest > written).await.map(|newest| *newest) {
            written = taken_ms;
            let (disk, file, (done, result)) = (disk.clone(), path.clone(), oneshot::channel());
            let job = move || drop(done.send(replace_file(&disk, &file, format!("{taken_ms}\n").as_bytes())));
            // A job that is not taken drops its sender.
            let _ = executor.submit_background(group, Box::new(job));
            if let Err(error) = result.await.map_err(io::Error::other).flatten() {
                tracing::warn!(%error, path = %path.display(), "cannot save the time of the last backup");
            }
        }
    }
}
