//! A node's open data folder, and the background tasks that look after its files.

pub(crate) mod divergences;
pub(crate) mod failed_ticks;
pub(crate) mod failure_text;
pub(crate) mod last_backup;
pub(crate) mod scrubber;
pub(crate) mod sweeper;

use std::sync::Arc;

use marchland_storage::checkpoint::Checkpoints;
use marchland_storage::folder::DataFolder;
use marchland_storage::log::{LogOptions, SharedLog};
use marchland_types::seam::Clock;

use crate::error::NodeError;
use crate::seams::{Seams, WriterEnd};
use crate::settings::NodeSettings;

/// A node's data folder, locked, with its log and its checkpoints.
pub(crate) struct Storage<S: Seams> {
    pub(crate) log: SharedLog,
    writer_end: WriterEnd,
    pub(crate) checkpoints: Checkpoints<S::Disk>,
    pub(crate) folder: DataFolder<S::Disk>,
}

impl<S: Seams> Storage<S> {
    pub(crate) fn open(seams: &S, settings: &NodeSettings, folder: DataFolder<S::Disk>) -> Result<Self, NodeError> {
        let disk = seams.disk();
        let wall = seams.clock();
        let log_options = LogOptions {
            salt: folder.id().salt(),
            retain_ms: settings.erase_within.map_or(0, |within| sweeper::log_retention(within).as_millis() as u64),
            wall_clock: Some(Arc::new(move || wall.wall_ms())),
            ..settings.log.clone()
        };
        let (log, writer) = SharedLog::open(disk.clone(), &folder.log_dir(), log_options)?;
        let writer_end = seams.run_log_writer(writer)?;
        let checkpoints = Checkpoints::open(disk, &folder.checkpoints_dir(), settings.checkpoints)?;
        Ok(Self { log, writer_end, checkpoints, folder })
    }

    /// Unlocks the folder when the log's writer has ended: the next process must not recover a log that is still
    /// written.
    pub(crate) async fn close(self) {
        self.log.close();
        self.writer_end.await;
        drop(self.folder);
    }
}
