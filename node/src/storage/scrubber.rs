//! Reads checkpoints and finished segments of the log again, slowly, in the background: rot is found while there are
//! others to repair it from.
//!
//! - A rotten checkpoint is put aside, and the group's state is made durable anew.
//! - A rotten segment that raft may still need: what lives in it is in memory, and is written anew; the segment becomes
//!   journal.
//! - A rotten journal is reported: replay will miss that part.
//!
//! What cannot be read for another reason is not called rot, and looked at again in the next round.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use marchland_raft::RaftNode;
use marchland_region::Executor;
use marchland_storage::checkpoint::{CheckpointError, CheckpointInfo, CheckpointReader, Checkpoints};
use marchland_storage::disk::Disk;
use marchland_storage::log::{OpenError, SegmentFile, SegmentScrub, SharedLog, finished_segments, no_longer_retained};
use marchland_types::GroupId;
use tokio::sync::oneshot;
use tokio::time::sleep;

/// Bytes read a second.
const BYTES_PER_SECOND: u64 = 1024 * 1024;
/// Bytes read at once.
const STEP_BYTES: u64 = 64 * 1024;
/// To open a file costs as much as so many bytes of it, however small it is: there may be thousands of small ones.
const OPEN_BYTES: u64 = 256 * 1024;
/// Pause between two rounds over everything.
const ROUND_PAUSE: Duration = Duration::from_secs(10);
/// How long a rotten segment's content may take to be written anew before that is tried again.
const SUPERSEDE_WITHIN: Duration = Duration::from_secs(30);

/// How often rot was found since the start.
#[derive(Clone, Default)]
pub(crate) struct RotCount(Arc<AtomicU64>);

impl RotCount {
    pub(crate) fn count(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// What looks for rot on one node.
pub(crate) struct Scrubber<D: Disk, X> {
    pub(crate) disk: D,
    pub(crate) log_dir: PathBuf,
    pub(crate) log: SharedLog,
    pub(crate) checkpoints: Checkpoints<D>,
    pub(crate) raft: RaftNode,
    /// Reading is work for its background.
    pub(crate) executor: X,
    pub(crate) found: RotCount,
}

/// What one look at a file came to.
enum Look {
    Sound,
    Rot(String),
    /// It could not be read, or the node is stopping.
    Unknown(String),
}

impl<D: Disk, X: Executor> Scrubber<D, X> {
    /// Runs until it is dropped.
    pub(crate) async fn run(self) {
        // Journals stay where they are: each is told once.
        let mut told = BTreeSet::new();
        loop {
            sleep(ROUND_PAUSE).await;
            self.retire_checkpoints().await;
            match self.checkpoints.list() {
                Ok(infos) => {
                    for info in infos {
                        self.checkpoint(info).await;
                    }
                }
                Err(error) => tracing::warn!(%error, "cannot scrub checkpoints"),
            }
            match finished_segments(&self.disk, &self.log_dir) {
                Ok(segments) => {
                    for at in 0..segments.len() {
                        if !told.contains(&segments[at].number) {
                            self.segment(&segments, at, &mut told).await;
                        }
                    }
                    told.retain(|number| segments.iter().any(|segment| segment.number == *number));
                }
                Err(error) => tracing::warn!(%error, "cannot scrub the log"),
            }
        }
    }

    /// Deletes those from which the log no longer continues. Damage to the log is reported later in the round.
    async fn retire_checkpoints(&self) {
        let disk = self.disk.clone();
        let log_dir = self.log_dir.clone();
        let checkpoints = self.checkpoints.clone();
        let retire = move || (0, checkpoints.retire(&no_longer_retained(&disk, &log_dir).unwrap_or_default()));
        if let Some(Err(error)) = self.step(retire).await {
            tracing::warn!(%error, "cannot remove old checkpoints");
        }
    }

    fn rotten(&self, what: &'static str, reason: &str) {
        self.found.0.fetch_add(1, Ordering::Relaxed);
        metrics::counter!("marchland_rot_found_total", "in" => what).increment(1);
        tracing::error!(%reason, "corruption detected: data changed on disk after it was written");
    }

    /// Runs a step in the background, and then pauses for as long as what it read costs.
    async fn step<T: Send + 'static>(&self, job: impl FnOnce() -> (u64, T) + Send + 'static) -> Option<T> {
        let (done, result) = oneshot::channel();
        let job = Box::new(move || {
            // The caller may have gone.
            let _ = done.send(job());
        });
        self.executor.submit_background(GroupId(0), job).ok()?;
        let (bytes, value) = result.await.ok()?;
        pause_after(bytes).await;
        Some(value)
    }

    async fn checkpoint(&self, info: CheckpointInfo) {
        let look = self.look_at_checkpoint(&info).await;
        match look {
            Look::Sound => {}
            Look::Unknown(reason) => {
                tracing::debug!(path = %info.path.display(), reason, "checkpoint was not scrubbed")
            }
            Look::Rot(reason) => {
                self.rotten("checkpoint", &reason);
                match self.checkpoints.set_one_aside(&info, "rotten") {
                    Ok(to) => tracing::warn!(to = %to.display(), "corrupt checkpoint moved aside"),
                    Err(error) => return tracing::error!(%error, "cannot move the corrupt checkpoint aside"),
                }
                let Some(group) = self.raft.group(info.group) else { return };
                match group.persist_again().await {
                    Ok(durable) => tracing::warn!(group = %info.group, ?durable, "new checkpoint written"),
                    Err(error) => tracing::error!(group = %info.group, %error, "cannot write a new checkpoint"),
                }
            }
        }
    }

    async fn look_at_checkpoint(&self, info: &CheckpointInfo) -> Look {
        pause_after(OPEN_BYTES).await;
        let opened = self.checkpoints.read(info);
        let mut reader: CheckpointReader<D::File> = match opened {
            Ok(reader) => reader,
            Err(error) => return of_checkpoint(error),
        };
        loop {
            let read = self.step(move || {
                let chunk = reader.next_chunk();
                let bytes = chunk.as_ref().ok().and_then(Option::as_ref).map_or(0, bytes::Bytes::len);
                (bytes as u64, (reader, chunk.map(|chunk| chunk.is_some())))
            });
            match read.await {
                Some((again, Ok(true))) => reader = again,
                Some((_, Ok(false))) => return Look::Sound,
                Some((_, Err(error))) => return of_checkpoint(error),
                None => return Look::Unknown("the node is stopping".into()),
            }
        }
    }

    async fn segment(&self, segments: &[SegmentFile], at: usize, told: &mut BTreeSet<u64>) {
        let segment = &segments[at];
        match self.look_at_segment(segments, at).await {
            Look::Sound => {}
            Look::Unknown(reason) => {
                tracing::debug!(path = %segment.path.display(), reason, "segment was not scrubbed")
            }
            Look::Rot(reason) => {
                self.rotten(if segment.live { "log" } else { "journal" }, &reason);
                if segment.live {
                    self.supersede(segment).await;
                } else {
                    told.insert(segment.number);
                }
            }
        }
    }

    async fn look_at_segment(&self, segments: &[SegmentFile], at: usize) -> Look {
        let last = self.log_dir.join(format!("{:012}.log", segments.last().map_or(0, |last| last.number + 1)));
        let mut scrub = match SegmentScrub::begin(&self.disk, segments, at, &last) {
            Ok(Some(scrub)) => scrub,
            Ok(None) => return Look::Unknown("it was removed in the meantime".into()),
            Err(error) => return of_segment(error),
        };
        loop {
            let read = self.step(move || {
                let read = scrub.read(STEP_BYTES);
                (read.as_ref().map_or(0, |bytes| *bytes), (scrub, read))
            });
            match read.await {
                Some((_, Ok(0))) => return Look::Sound,
                Some((again, Ok(_))) => scrub = again,
                Some((_, Err(error))) => return of_segment(error),
                None => return Look::Unknown("the node is stopping".into()),
            }
        }
    }

    /// Has what lives in the segment written anew.
    async fn supersede(&self, segment: &SegmentFile) {
        self.log.supersede(segment.number);
        let pause = Duration::from_millis(100);
        let mut left = SUPERSEDE_WITHIN.as_millis() / pause.as_millis();
        while self.disk.exists(&segment.path).unwrap_or(true) {
            if left == 0 {
                tracing::error!(
                    path = %segment.path.display(), "the corrupt segment is still needed; will check it again"
                );
                return;
            }
            left -= 1;
            sleep(pause).await;
        }
        tracing::warn!(
            path = %segment.path.display(),
            "live data of the corrupt segment was rewritten; the segment is no longer needed"
        );
    }
}

/// What so many bytes cost.
async fn pause_after(bytes: u64) {
    sleep(Duration::from_millis(bytes * 1000 / BYTES_PER_SECOND)).await;
}

fn of_checkpoint(error: CheckpointError) -> Look {
    match error {
        CheckpointError::Damaged { .. } => Look::Rot(error.to_string()),
        CheckpointError::Io { .. } | CheckpointError::Full { .. } | CheckpointError::NewerVersion { .. } => {
            Look::Unknown(error.to_string())
        }
    }
}

fn of_segment(error: OpenError) -> Look {
    let reason = error.to_string();
    if matches!(error, OpenError::Rot { .. }) { Look::Rot(reason) } else { Look::Unknown(reason) }
}
