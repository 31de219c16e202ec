//! Keeps a leader from purging its log while a large snapshot is on its way.
//!
//! Such a transfer can outlast the entries that are normally kept. The receiver would then need another snapshot as
//! soon as it had installed this one, and would never catch up.

use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use tokio::time::Instant;

use crate::api::{BoxFuture, MachineFault, SnapshotBody};
use crate::options::Timings;

/// A smaller snapshot is installed within seconds. A peer that is down takes no chunks, so it never holds the log.
const LARGE_BYTES: u64 = 8 * 1024 * 1024;

/// Until when one group's log is held. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct LogHold(Arc<Mutex<Option<Instant>>>);

impl LogHold {
    pub(crate) fn is_held(&self) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).is_some_and(|until| Instant::now() < until)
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
                let mut until = self.hold.0.lock().unwrap_or_else(PoisonError::into_inner);
                *until = (*until).max(Some(Instant::now() + self.timings.install_time(self.read_bytes)));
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
            assert_eq!(hold.is_held(), is_held);
        }
        tokio::time::advance(Timings::default().install_time(0)).await;
        assert!(!hold.is_held());
    }
}
