//! The bare disk, as a baseline. All nodes of a measurement share it, so when it stalls no majority can commit.

use std::path::Path;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use marchland_storage::disk::{Disk, DiskFile, RealDisk};
use marchland_types::limits::TICK_MS;
use tokio::time::Instant;

use crate::bots::{Times, histogram};

const PAGE_BYTES: usize = 4096;
const PAGES: usize = 1024;

/// Times of writing and syncing so many bytes, in microseconds. `again` is told how many there are.
pub(super) fn fdatasync_us(dir: &Path, size_bytes: usize, again: impl Fn(usize) -> bool) -> anyhow::Result<Vec<u64>> {
    let path = dir.join("probe");
    let mut file = RealDisk.create(&path)?;
    file.write_all_at(&vec![0; PAGES * PAGE_BYTES], 0)?;
    file.sync_data()?;
    let bytes = vec![0x5a; size_bytes];
    let mut times = Vec::new();
    while again(times.len()) {
        let at = Instant::now();
        file.write_all_at(&bytes, (times.len() % PAGES * PAGE_BYTES) as u64)?;
        file.sync_data()?;
        times.push(at.elapsed().as_micros() as u64);
    }
    RealDisk.remove(&path)?;
    Ok(times)
}

/// Syncs once a tick during a measurement. Returns its result, and the times in milliseconds.
pub(super) async fn probed<T>(dir: &Path, measurement: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<(T, Times)> {
    let ((running, ended), dir) = (channel::<()>(), dir.to_owned());
    let again = move |_| ended.recv_timeout(Duration::from_millis(TICK_MS)) == Err(RecvTimeoutError::Timeout);
    #[expect(clippy::disallowed_methods, reason = "a real disk is measured, and never in the simulator")]
    let probe = tokio::task::spawn_blocking(move || fdatasync_us(&dir, PAGE_BYTES, again));
    let measured = measurement.await;
    drop(running);
    let mut times = histogram();
    for us in probe.await?? {
        times.saturating_record(us / 1000);
    }
    Ok((measured?, Times::of(&times)))
}
