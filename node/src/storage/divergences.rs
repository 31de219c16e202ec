//! Saves the divergences that no operator has acknowledged in the file `divergences`, so that they outlast a restart.
//!
//! Other nodes have copies of its findings, so a damaged file is logged and counts as empty.

use std::io;
use std::path::Path;
use std::time::Duration;

use marchland_proto::cluster::{DivergenceReport, DivergenceReports};
use marchland_region::{Divergences, Executor};
use marchland_storage::disk::{Disk, read_small_file, replace_file};
use marchland_types::GroupId;
use prost::Message;
use tokio::sync::oneshot;

const FILE: &str = "divergences";
const FILE_MAX_BYTES: u64 = 1 << 20;
/// Between two writes that only change counts, and after a write has failed.
const PAUSE: Duration = Duration::from_secs(5);

/// Reads the file at once. The future keeps it up to date until it is dropped.
pub(crate) fn keep<D: Disk, X: Executor>(
    divergences: Divergences,
    disk: D,
    executor: X,
    data: &Path,
) -> impl Future<Output = ()> + use<D, X> {
    let path = data.join(FILE);
    let mut written = read(&disk, &path).unwrap_or_else(|error| {
        if error.kind() != io::ErrorKind::NotFound {
            tracing::error!(%error, path = %path.display(), "cannot read the unacknowledged divergences");
        }
        DivergenceReports::default()
    });
    for report in &written.reports {
        divergences.record(report.clone());
    }
    async move {
        let mut known = divergences.watch();
        while let Ok(reports) = known.wait_for(|known| *known != written.reports).await.map(|known| known.clone()) {
            let changed = DivergenceReports { reports, accepts_loss: false };
            let (done, result) = oneshot::channel();
            let write = {
                let (disk, path, bytes) = (disk.clone(), path.clone(), changed.encode_to_vec());
                move || drop(done.send(replace_file(&disk, &path, &bytes)))
            };
            // A job that is not taken drops its sender.
            let _ = executor.submit_background(GroupId(0), Box::new(write));
            match result.await.map_err(io::Error::other).flatten() {
                Ok(()) => written = changed,
                Err(error) => {
                    tracing::warn!(%error, path = %path.display(), "cannot save the divergences");
                    tokio::time::sleep(PAUSE).await;
                }
            }
            let saved = outline(&written.reports);
            let _ = tokio::time::timeout(PAUSE, known.wait_for(|known| outline(known) != saved)).await;
        }
    }
}

fn read(disk: &impl Disk, path: &Path) -> io::Result<DivergenceReports> {
    Ok(DivergenceReports::decode(&read_small_file(disk, path, FILE_MAX_BYTES)?[..])?)
}

/// What is saved without a pause: which findings there are, and how serious they are.
fn outline(reports: &[DivergenceReport]) -> Vec<(u64, bool)> {
    reports.iter().map(|report| (report.group, report.may_have_undone)).collect()
}
