//! Waits for a region to apply entries, and notices when a rule does not return.
//!
//! The watchdog counts its own beats instead of reading a clock. So a process that was suspended for a minute is not
//! taken to have looped, and a node short of CPU counts more slowly. The watchdog never touches the state. The caller,
//! and finally an operator, decides what to do about a stuck rule.

use std::time::Duration;

use futures::FutureExt;
use marchland_raft::Halt;
use marchland_region_core::Doing;
use marchland_types::{GroupId, Tick};

/// How long rules may take.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StepBudget {
    /// An entry that took longer is counted.
    pub step: Duration,
    /// An entry that is not applied after this long is given up: the region halts there, on this node.
    pub stuck: Duration,
}

impl Default for StepBudget {
    fn default() -> Self {
        Self { step: Duration::from_millis(marchland_types::limits::TICK_MS), stuck: Duration::from_secs(5) }
    }
}

const BEAT: Duration = Duration::from_millis(100);
/// From here on, others on the same worker are served by a fresh thread.
const SLOW_BEATS: u32 = 3;

/// Waits until a job has applied its entries, or one of them has taken `stuck_after`. It calls `slow` much earlier,
/// because other regions wait for the same worker. A halt comes with the last tick before its entry.
pub(crate) async fn watch<T>(
    group: GroupId,
    stuck_after: impl Fn() -> Duration,
    doing: &Doing,
    slow: impl Fn(),
    job: impl Future<Output = T>,
) -> Result<T, (Halt, Tick)> {
    let mut job = std::pin::pin!(job);
    // Where jobs run at once there is nothing to watch, and no timer to start.
    if let Some(done) = (&mut job).now_or_never() {
        return Ok(done);
    }
    let (mut beats, mut last, mut told) = (0u32, None, false);
    loop {
        tokio::select! {
            biased;
            done = &mut job => return Ok(done),
            () = tokio::time::sleep(BEAT) => {}
        }
        let now = doing.entry();
        if now != last {
            (beats, last, told) = (0, now, false);
        }
        let Some((index, tick)) = now else { continue };
        beats += 1;
        if beats == SLOW_BEATS {
            slow();
        }
        let limit = stuck_after();
        if BEAT * beats >= limit {
            return Err((Halt { index, reason: said(doing, tick, limit) }, tick));
        }
        if !told && BEAT * beats >= limit / 5 {
            told = true;
            tracing::warn!(%group, entry = %index, "rules are slow: {}", said(doing, tick, BEAT * beats));
        }
    }
}

fn said(doing: &Doing, tick: Tick, after: Duration) -> String {
    let what =
        doing.running().map_or_else(|| "code outside the game's handlers".to_owned(), |handler| handler.to_string());
    format!("tick {}: {what} has not returned after {after:?}", tick.next())
}
