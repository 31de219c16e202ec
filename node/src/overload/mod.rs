//! Detects overload from the time that work waits on this node's threads.
//!
//! The result is one [`Level`]. It first slows sign-ins and replica moves, and then lengthens ticks. It is never part
//! of replicated state, and resumes, commands and heartbeats ignore it.

mod level;

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_edge::Edge;
use marchland_proto::cluster::{Trouble, TroubleKind};
use marchland_region::Executor;
use marchland_types::limits::TICK_MS;
use marchland_types::seam::Clock;
use marchland_types::{GroupId, NodeId, RegionId, WorldId};
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep_until, timeout};

use self::level::{FEW_PLAYERS, Level, Signal};

/// Spreads the probes of a window evenly over a tick of any level: at most seven fall into one half of it.
const PROBE_EVERY: Duration = Duration::from_millis(82);
const CALM_PROBE_EVERY: Duration = Duration::from_millis(313);
const IDLE_CHECK_EVERY: Duration = Duration::from_secs(1);
/// A node that has just started is busy with elections and with catching up.
const FIRST_PROBE_AFTER: Duration = Duration::from_secs(3);
/// A commit passes through about this many tasks. One turn would be short even on a runtime that is never idle.
const TURNS: usize = 12;
/// A thread that hangs must not stop the probes.
const ANSWER_WITHIN: Duration = Duration::from_secs(2);

/// A node's level of overload. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct Overload(Arc<Mutex<Signal>>);

impl Overload {
    fn signal(&self) -> MutexGuard<'_, Signal> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn level(&self) -> Level {
        self.signal().level
    }

    /// What peers pass to [`Overload::hear`].
    pub(crate) fn own(&self) -> u32 {
        self.signal().own.number()
    }

    pub(crate) fn set_peer_count(&self, count: usize) {
        self.signal().peer_count = count;
    }

    pub(crate) fn hear(&self, now: Duration, node: NodeId, level: u32) {
        self.signal().handle_peer(now, node, level);
    }

    /// For `health`. A small world on a busy machine still works, and scripts that wait for it must not hang.
    pub(crate) fn trouble(&self, count_players: impl FnOnce() -> u32) -> Option<Trouble> {
        let level = Some(self.signal()).filter(|signal| signal.is_reported)?.level;
        let kind = if count_players() > FEW_PLAYERS { TroubleKind::Overloaded } else { TroubleKind::Starved };
        let detail = match level.tick().as_millis() as u64 {
            TICK_MS => "new players are queued".to_owned(),
            tick_ms => format!("new players are queued, and ticks are {tick_ms} ms apart"),
        };
        Some(Trouble { kind: kind.into(), name: String::new(), detail, failure: 0 })
    }

    /// Probes until it is dropped. A node without players is never overloaded, because it has nobody to protect.
    pub(crate) async fn watch(
        self,
        clock: impl Clock,
        executor: impl Executor,
        edge: Option<Edge>,
        count_players: impl Fn() -> u32,
    ) {
        let mut due = Instant::now() + FIRST_PROBE_AFTER;
        for thread in (0..=u16::MAX).cycle() {
            sleep_until(due).await;
            let players = count_players();
            let (is_idle, limit) = (players == 0, self.level().late_after(players));
            let delay =
                if is_idle { Duration::ZERO } else { probe(due, limit, thread, &executor, edge.as_ref()).await };
            let mut signal = self.signal();
            let was_reported = signal.is_reported;
            signal.handle_probe(clock.monotonic(), delay, players);
            edge.iter().for_each(|edge| edge.limit_sign_ins(signal.level.sign_ins_per_mille()));
            metrics::gauge!("marchland_overload_level").set(signal.level.number());
            match (was_reported, signal.is_reported) {
                (false, true) => tracing::warn!("overloaded: new players are queued, and ticks may be lengthened"),
                (true, false) => tracing::info!("no longer overloaded"),
                _ => {}
            }
            // Missed probes are skipped, so that a pause of any length counts once.
            let every = match signal.is_calm() {
                true if is_idle => IDLE_CHECK_EVERY,
                true => CALM_PROBE_EVERY,
                false => PROBE_EVERY,
            };
            due += every * (due.elapsed().div_duration_f64(every) as u32 + 1);
        }
    }
}

/// The longest that work waits on this runtime, one region thread and one edge thread. It is exact up to `limit`.
async fn probe(due: Instant, limit: Duration, thread: u16, executor: &impl Executor, edge: Option<&Edge>) -> Duration {
    let sent = Instant::now();
    let ((on_region, of_region), (on_edge, of_edge)) = (oneshot::channel(), oneshot::channel());
    let group = GroupId::region(WorldId(0), RegionId(thread.into()));
    let is_full = executor.submit(group, Box::new(move || _ = on_region.send(sent.elapsed()))).is_err();
    match edge {
        Some(edge) => edge.run_on(thread.into(), Box::pin(async move { _ = on_edge.send(turns(sent, limit).await) })),
        None => _ = on_edge.send(Duration::ZERO),
    }
    let here = turns(due, limit).await;
    match timeout(ANSWER_WITHIN, async { (of_region.await, of_edge.await) }).await {
        Ok((Ok(region), Ok(edge))) if !is_full => here.max(region).max(edge),
        _ => Duration::MAX,
    }
}

/// The time from `start` until the caller has had [`TURNS`] turns on its runtime. Gives up after `limit`.
async fn turns(start: Instant, limit: Duration) -> Duration {
    for _ in (0..TURNS).take_while(|_| start.elapsed() <= limit) {
        tokio::task::yield_now().await;
    }
    start.elapsed()
}

#[cfg(test)]
mod tests {
    use marchland_region::InlineExecutor;
    use tokio::time::{advance, sleep};

    use super::*;
    use crate::seams::SystemClock;

    #[test]
    fn overload_with_few_players_is_only_a_notice() {
        let overload = Overload::default();
        assert_eq!(overload.trouble(|| 1_000), None);
        (0..20).for_each(|second| overload.signal().handle_probe(Duration::from_secs(second), Duration::MAX, 1_000));
        let kinds = [FEW_PLAYERS, FEW_PLAYERS + 1].map(|players| overload.trouble(|| players).unwrap().kind());
        assert_eq!(kinds, [TroubleKind::Starved, TroubleKind::Overloaded]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_runtime_that_is_never_idle_is_overloaded_but_not_after_one_pause_or_with_few_players() {
        let nodes = [FEW_PLAYERS + 1, FEW_PLAYERS].map(|players| {
            let overload = Overload::default();
            tokio::spawn(overload.clone().watch(SystemClock::start(), InlineExecutor, None, move || players));
            overload
        });
        let raised = || nodes.each_ref().map(|node| node.level().is_raised());
        sleep(FIRST_PROBE_AFTER).await;
        advance(Duration::from_secs(60)).await;
        sleep(PROBE_EVERY).await;
        assert_eq!(raised(), [false, false]);
        for _ in 0..1_000 {
            advance(Duration::from_millis(5)).await;
        }
        assert_eq!(raised(), [true, false]);
        sleep(Duration::from_secs(10)).await;
        assert_eq!(raised(), [false, false]);
    }
}
