//! The bare disk, as a baseline. All nodes of a measurement share it, so when it stalls no majority can commit.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

use marchland_bots::{Times, histogram};
use marchland_storage::disk::{Disk, DiskFile, RealDisk};
use marchland_types::limits::TICK_MS;
use tokio::time::Instant;

const PAGE_BYTES: usize = 4096;
const PAGES: usize = 1024;

/// Times of writing and syncing so many bytes, in microseconds. `again` is told those so far.
pub(super) fn fdatasync_us(dir: &Path, size_bytes: usize, again: impl Fn(&[u64]) -> bool) -> anyhow::Result<Vec<u64>> {
    let path = dir.join("probe");
    let mut file = RealDisk.create(&path)?;
    file.write_all_at(&vec![0; PAGES * PAGE_BYTES], 0)?;
    file.sync_data()?;
    let bytes = vec![0x5a; size_bytes];
    let mut times = Vec::new();
    while again(&times) {
        let at = Instant::now();
        file.write_all_at(&bytes, (times.len() % PAGES * PAGE_BYTES) as u64)?;
        file.sync_data()?;
        times.push(at.elapsed().as_micros() as u64);
    }
    RealDisk.remove(&path)?;
    Ok(times)
}

/// The longest sync since the last look.
#[derive(Clone, Default)]
pub(super) struct LongestSync(Arc<AtomicU64>);

impl LongestSync {
    pub(super) fn take_ms(&self) -> u64 {
        self.0.swap(0, Ordering::Relaxed) / 1000
    }
}

/// Syncs once a tick during a measurement. Returns its result, and the times in milliseconds.
pub(super) async fn probed<T>(
    dir: &Path,
    longest: LongestSync,
    measurement: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<(T, Times)> {
    let ((running, ended), dir) = (channel::<()>(), dir.to_owned());
    let again = move |done: &[u64]| {
        longest.0.fetch_max(done.last().copied().unwrap_or(0), Ordering::Relaxed);
        ended.recv_timeout(Duration::from_millis(TICK_MS)) == Err(RecvTimeoutError::Timeout)
    };
    #[expect(clippy::disallowed_methods, reason = "a real disk is measured, and never in the simulator")]
    let probe = tokio::task::spawn_blocking(move || fdatasync_us(&dir, PAGE_BYTES, again));
    let measured = measurement.await;
    drop(running);
    let mut times = histogram();
    for us in probe.await?? {
        let _ = times.record(us / 1000);
    }
    Ok((measured?, Times::of(&times)))
}
