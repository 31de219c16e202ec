//! Removes deleted data from a node's files within `storage.erase_within`.
//!
//! An erasure changes only the live state. Its data stays in the log, in older checkpoints and in the keyed store's
//! free space, so a *sweep* renews all three. It does not need to know what was erased, or whether anything was.
//!
//! The deadline has seven periods, each with one sweep:
//!
//! ```text
//! 0  the erasure
//! 1  a sweep has purged the entries, and finished the last segment that can hold them
//! 5  that segment has been retained for replay long enough
//! 6  a sweep has deleted it, and the checkpoints from which only it continued
//! 7  time for sweeps that are slow, or that fail at first
//! ```

use std::path::{Path, PathBuf};
use std::pin::pin;
use std::time::Duration;

use marchland_raft::RaftNode;
use marchland_region::Executor;
use marchland_storage::checkpoint::{CheckpointError, Checkpoints};
use marchland_storage::disk::{Disk, read_small_file, replace_file};
use marchland_storage::keyed::{KeyedError, KeyedNode};
use marchland_storage::log::{OpenError, SharedLog, no_longer_retained};
use marchland_types::GroupId;
use marchland_types::seam::Clock;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

use crate::seams::Seams;

/// Holds the Unix time in milliseconds at which the last successful sweep began.
const FILE: &str = "swept";
const PERIODS: u32 = 7;
const RETAINED_PERIODS: u32 = 4;
/// The longest time between two checks of the wall clock. A follower has as long to catch up before the log is purged.
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// The log needs this long only if it cannot create a segment.
const LOG_EXPIRES_WITHIN: Duration = Duration::from_mins(5);

/// How long the log may retain a segment for replay.
pub(crate) fn log_retention(erase_within: Duration) -> Duration {
    erase_within / PERIODS * RETAINED_PERIODS
}

#[derive(Debug, thiserror::Error)]
enum SweepError {
    #[error(transparent)]
    Group(#[from] marchland_raft::ProposeError),
    #[error("the raft log cannot start a new segment; free some disk space")]
    NoSegment,
    #[error(transparent)]
    Log(#[from] OpenError),
    #[error(transparent)]
    Checkpoint(#[from] CheckpointError),
    #[error(transparent)]
    Keyed(#[from] KeyedError),
    #[error("cannot use the data folder: {0}")]
    Folder(#[from] std::io::Error),
    #[error("{} was set aside, and may hold erased data; delete it once you no longer need it", .0.display())]
    SetAside(PathBuf),
    #[error("renewing the node's files takes more than {0:.0?}, too long for storage.erase_within; raise that")]
    Slow(Duration),
}

#[derive(Default)]
struct Problems {
    failure: Option<SweepError>,
    set_aside: Option<SweepError>,
    slow: Option<SweepError>,
}

impl Problems {
    fn worst(&self) -> Option<String> {
        [&self.failure, &self.set_aside, &self.slow].into_iter().flatten().next().map(SweepError::to_string)
    }
}

pub(crate) struct Sweeper<S: Seams> {
    pub(crate) seams: S,
    pub(crate) erase_within: Duration,
    /// A rewrite of the keyed store must leave this much of the disk free.
    pub(crate) reserve_bytes: u64,
    pub(crate) data: PathBuf,
    pub(crate) log_dir: PathBuf,
    pub(crate) checkpoints_dir: PathBuf,
    pub(crate) log: SharedLog,
    pub(crate) checkpoints: Checkpoints<S::Disk>,
    pub(crate) keyed: S::KeyedNode,
    pub(crate) raft: RaftNode,
}

impl<S: Seams> Sweeper<S> {
    /// Runs until it is dropped. `report` gets the reason for which deleted data may remain too long, or `None`.
    pub(crate) async fn run(self, report: impl Fn(Option<String>)) {
        let period = self.erase_within / PERIODS;
        let clock = self.seams.clock();
        let mut swept_ms = self.last_sweep_ms().await;
        let mut tried_ms = swept_ms;
        let mut problems = Problems::default();
        loop {
            sleep(self.pause()).await;
            let now_ms = clock.wall_ms();
            let since = |then_ms| Duration::from_millis(now_ms.abs_diff(then_ms));
            let is_due = since(swept_ms) >= period && since(tried_ms) >= period / 8;
            if is_due || problems.set_aside.is_some() {
                problems.set_aside = self.check_set_aside().await.err();
            }
            if is_due {
                tried_ms = now_ms;
                // Two sweeps lie between an erasure and its end, and they share the one period that is left over.
                let mut sweep = pin!(self.sweep(now_ms));
                let in_time = timeout(period / 2, &mut sweep).await;
                problems.slow = in_time.is_err().then_some(SweepError::Slow(period / 2));
                report(problems.worst());
                let result = match in_time {
                    Ok(result) => result,
                    Err(_) => sweep.await,
                };
                match &result {
                    Ok(()) => swept_ms = now_ms,
                    Err(error) => tracing::warn!(%error, "cannot remove deleted data from the data folder yet"),
                }
                problems.failure = result.err();
            }
            report(problems.worst());
        }
    }

    fn pause(&self) -> Duration {
        PAUSE_MAX.min(self.erase_within / PERIODS / 8)
    }

    /// A folder without the file starts its first period now.
    async fn last_sweep_ms(&self) -> u64 {
        let path = self.data.join(FILE);
        let stored = self.on_disk(move |disk| Ok(read_small_file(disk, &path, 64)?)).await.unwrap_or_default();
        if let Ok(swept_ms) = String::from_utf8_lossy(&stored).trim().parse() {
            return swept_ms;
        }
        let now_ms = self.seams.clock().wall_ms();
        if let Err(error) = self.record(now_ms).await {
            tracing::warn!(%error, "cannot save the time of the last sweep");
        }
        now_ms
    }

    async fn record(&self, swept_ms: u64) -> Result<(), SweepError> {
        let path = self.data.join(FILE);
        self.on_disk(move |disk| Ok(replace_file(disk, &path, format!("{swept_ms}\n").as_bytes())?)).await
    }

    /// Each part runs even if another has failed, so that one halted group does not keep the data of all others.
    async fn sweep(&self, began_ms: u64) -> Result<(), SweepError> {
        let purged = self.purge_groups().await;
        let expired = self.expire_log_and_checkpoints().await;
        let rewritten = self.keyed.rewrite(self.reserve_bytes).await;
        purged.and(expired)?;
        rewritten?;
        self.record(began_ms).await?;
        tracing::info!("removed old deleted data from the data folder");
        Ok(())
    }

    async fn purge_groups(&self) -> Result<(), SweepError> {
        let mut outcomes = Vec::new();
        for group in self.raft.groups().iter() {
            let applied = group.applied();
            outcomes.push((group.clone(), group.persist_now().await.map(|_| applied)));
        }
        sleep(self.pause()).await;
        let mut result = Ok(());
        for (group, persisted) in outcomes {
            let purged = match persisted {
                Ok(Some(applied)) => group.purge(applied.index).await,
                Ok(None) => Ok(()),
                Err(error) => Err(error),
            };
            // A replica that has left the node meanwhile has taken its log along.
            if self.raft.group(group.id()).is_some() {
                result = result.and(purged);
            }
        }
        Ok(result?)
    }

    async fn expire_log_and_checkpoints(&self) -> Result<(), SweepError> {
        let expired = timeout(LOG_EXPIRES_WITHIN, self.log.expire()).await;
        let (log_dir, checkpoints) = (self.log_dir.clone(), self.checkpoints.clone());
        self.on_disk(move |disk| Ok(checkpoints.retire(&no_longer_retained(disk, &log_dir)?)?)).await?;
        if matches!(expired, Ok(Ok(()))) { Ok(()) } else { Err(SweepError::NoSegment) }
    }

    /// Files that were set aside can be the last copy of something, so only an operator may delete them.
    async fn check_set_aside(&self) -> Result<(), SweepError> {
        let folders = [self.data.clone(), self.checkpoints_dir.clone()];
        self.on_disk(move |disk| {
            for folder in folders {
                if let Some(path) = disk.list(&folder)?.into_iter().find(|path| is_set_aside(path)) {
                    return Err(SweepError::SetAside(path));
                }
            }
            Ok(())
        })
        .await
    }

    async fn on_disk<T: Send + 'static>(
        &self,
        job: impl FnOnce(&S::Disk) -> Result<T, SweepError> + Send + 'static,
    ) -> Result<T, SweepError> {
        let disk = self.seams.disk();
        let (done, result) = oneshot::channel();
        // A job that is not taken drops its sender.
        let _ = self.seams.executor().submit_background(GroupId(0), Box::new(move || drop(done.send(job(&disk)))));
        result.await.map_err(std::io::Error::other)?
    }
}

fn is_set_aside(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let is_checkpoint = name.contains(".checkpoint.") && !name.ends_with(".part");
    is_checkpoint || name.starts_with("set-aside-") || name.starts_with("keyed.unusable-")
}
