//! Keeps a leader from purging its log while a large snapshot is on its way.
//!
//! Such a transfer can outlast the entries that are normally kept. The receiver would then need another snapshot as
//! soon as it had installed this one, and would never catch up.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use tokio::time::Instant;

use crate::api::{BoxFuture, MachineFault, SnapshotBody};
use crate::options::Timings;

/// A smaller snapshot is installed within seconds. A peer that is down takes no chunks, so it never holds the log.
const LARGE_BYTES: u64 = 8 * 1024 * 1024;

/// The log is in memory.
const ALLOWANCE_MAX_BYTES: u64 = 1024 * 1024 * 1024;

/// How one group's log is held. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct LogHold(Arc<Mutex<Hold>>);

#[derive(Debug, Default)]
struct Hold {
    until: Option<Instant>,
    allowance_bytes: u64,
}

impl LogHold {
    fn lock(&self) -> MutexGuard<'_, Hold> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// How far the log may exceed its usual limit: by the size of the snapshot. A log that grows by more is written
    /// faster than the group can be copied.
    pub(crate) fn allowance_bytes(&self) -> u64 {
        self.lock().allowance_bytes
    }

    /// Whether a log of this size must not be purged. A full log would stop the group, which is worse than sending a
    /// snapshot again, so the hold ends well before the limit.
    pub(crate) fn holds(&self, log_bytes: u64, limit_bytes: u64) -> bool {
        let mut hold = self.lock();
        let is_wanted = hold.until.is_some_and(|until| Instant::now() < until);
        if !is_wanted && log_bytes < limit_bytes / 2 {
            hold.allowance_bytes = 0;
        }
        is_wanted && log_bytes < limit_bytes / 2 + hold.allowance_bytes
    }

    /// Holds the log while `body` is read, and for as long afterwards as its receiver may take to install it.
    pub(crate) fn during(&self, body: Box<dyn SnapshotBody>, timings: Timings) -> Box<dyn SnapshotBody> {
        Box::new(Holding { body, hold: self.clone(), timings, read_bytes: 0 })
    }
}

struct Holding {
    body: Box<dyn SnapshotBody>,
    hold: LogHold,
    timings: Timings,
    read_bytes: u64,
}

impl SnapshotBody for Holding {
    fn next(&mut self) -> BoxFuture<'_, Result<Option<Bytes>, MachineFault>> {
        Box::pin(async move {
            if self.read_bytes > LARGE_BYTES {
                let mut hold = self.hold.lock();
                hold.until = hold.until.max(Some(Instant::now() + self.timings.install_time(self.read_bytes)));
                hold.allowance_bytes = hold.allowance_bytes.max(self.read_bytes).min(ALLOWANCE_MAX_BYTES);
            }
            let chunk = self.body.next().await?;
            self.read_bytes += chunk.as_ref().map_or(0, |chunk| chunk.len() as u64);
            Ok(chunk)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Endless;

    impl SnapshotBody for Endless {
        fn next(&mut self) -> BoxFuture<'_, Result<Option<Bytes>, MachineFault>> {
            Box::pin(async { Ok(Some(vec![0; LARGE_BYTES as usize].into())) })
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_large_snapshot_holds_the_log_and_not_for_ever() {
        let hold = LogHold::default();
        let mut body = hold.during(Box::new(Endless), Timings::default());
        for is_held in [false, false, true] {
            body.next().await.unwrap();
            assert_eq!(hold.holds(LARGE_BYTES, 100), is_held);
        }
        assert!(!hold.holds(3 * LARGE_BYTES, 100));
        tokio::time::advance(Timings::default().install_time(0)).await;
        assert!(!hold.holds(LARGE_BYTES, 100) && hold.allowance_bytes() > 0);
        assert!(!hold.holds(0, 100) && hold.allowance_bytes() == 0);
    }
}
