//! Runs a game's handler on the executor, and gives up on one that hangs.
//!
//! A thread cannot be stopped from outside, so an abandoned one keeps running at the lowest priority. A handler with
//! too many such threads is not run again until one of them ends.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use marchland_proto::cluster::TroubleKind;
use marchland_region::{Executor, ExecutorError};
use marchland_types::GroupId;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

use super::ServiceHub;

/// A handler that takes this long gets the worker to itself, so that other groups go on.
const SLOW: Duration = Duration::from_millis(250);
/// It is abandoned after this many such periods. Counting them keeps a paused process from blaming the handler.
const HUNG_AFTER: u32 = 8;
const ABANDONED_PER_HANDLER_MAX: usize = 2;
const ABANDONED_MAX: usize = 16;

impl ServiceHub {
    /// The result of `work`, or `None` if the handler has hung, now or too often before.
    pub(crate) async fn guard<T: Send + 'static>(
        &self,
        executor: impl Executor,
        (group, handler): (GroupId, &'static str),
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<Option<T>, ExecutorError> {
        if self.is_barred(handler) {
            return Ok(None);
        }
        let (has_started, (done, mut result)) = (Arc::new(AtomicBool::new(false)), oneshot::channel());
        let (starts, hub) = (has_started.clone(), self.clone());
        let loads = self.handler_loads.clone();
        let job = move || {
            starts.store(true, Ordering::Relaxed);
            let began = Instant::now();
            let result = work();
            loads.add(handler, began.elapsed());
            drop(done.send(result));
        };
        executor.submit(group, Box::new(job))?;
        // Its own task, because the worker must be replaced even if this node stops leading in the meantime.
        let watch = tokio::spawn(async move {
            let mut periods = 0;
            while periods < HUNG_AFTER {
                match timeout(SLOW, &mut result).await {
                    Ok(result) => return result.map(Some).map_err(|_| ExecutorError::Gone),
                    Err(_) if !has_started.load(Ordering::Relaxed) => continue,
                    Err(_) if periods == 0 => executor.replace(group),
                    Err(_) => {}
                }
                periods += 1;
            }
            tracing::error!(%group, handler, "a service's handler hangs; its call fails and its thread is abandoned");
            executor.leave_behind(group);
            hub.count_hung(handler, 1);
            tokio::spawn(async move {
                drop(result.await);
                hub.count_hung(handler, -1);
            });
            Ok(None)
        });
        watch.await.unwrap_or(Err(ExecutorError::Gone))
    }

    pub(super) fn is_barred(&self, handler: &str) -> bool {
        let hung = &self.tables().hung;
        hung.get(handler) >= Some(&ABANDONED_PER_HANDLER_MAX) || hung.values().sum::<usize>() >= ABANDONED_MAX
    }

    fn count_hung(&self, handler: &'static str, change: isize) {
        let threads = {
            let hung = &mut self.tables().hung;
            let threads = hung.entry(handler).or_default();
            *threads = threads.saturating_add_signed(change);
            *threads
        };
        let barred = if self.is_barred(handler) { ", and its further calls fail at once" } else { "" };
        let detail = (threads > 0).then(|| format!("{threads} of its calls did not return{barred}"));
        self.set_trouble(TroubleKind::HandlerHangs, handler, detail);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use marchland_region::ThreadExecutor;
    use marchland_types::WorldId;

    use super::*;

    #[tokio::test]
    async fn a_hanging_handler_is_abandoned_twice_and_others_go_on() {
        let (hub, executor) = (ServiceHub::default(), ThreadExecutor::start(1).unwrap());
        let (group, mut releases) = (GroupId::service(WorldId(1), 1), Vec::new());
        for _ in 0..2 {
            let (release, held) = channel::<()>();
            releases.push(release);
            assert_eq!(hub.guard(executor.clone(), (group, "stuck"), move || held.recv()).await, Ok(None));
        }
        assert_eq!(hub.guard(executor.clone(), (group, "stuck"), || 1).await, Ok(None));
        assert_eq!(hub.guard(executor.clone(), (group, "other"), || 2).await, Ok(Some(2)));
        assert_eq!(hub.troubles()[0].detail, "2 of its calls did not return, and its further calls fail at once");
        drop(releases);
        while !hub.troubles().is_empty() {
            tokio::task::yield_now().await;
        }
        assert_eq!(hub.guard(executor, (group, "stuck"), || 3).await, Ok(Some(3)));
    }
}
