//! Where regions run on a simulated machine: on the caller, at once, unless the machine's workers are held up.
//!
//! A worker that is held up takes jobs and does none of them. On a real machine that is a thread which waits for
//! something else: memory that is paged in, another region's rule. The rest of the node goes on meanwhile, raft above
//! all.

use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_region::{Executor, ExecutorError};
use marchland_types::GroupId;
use tokio::time::sleep;

use crate::disk::MachineDisk;

type Job = Box<dyn FnOnce() + Send>;

/// Jobs that wait at most, as for a real worker.
const JOBS_MAX: usize = 4096;
/// How often it is looked whether a machine's workers go on.
const LOOK_EVERY: Duration = Duration::from_millis(5);

/// Whether a machine's workers are held up. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Workers(Arc<WorkersState>);

#[derive(Debug, Default)]
struct WorkersState {
    are_held: AtomicBool,
    kept_waiting: AtomicU64,
}

impl Workers {
    /// They do nothing from here on, or go on.
    pub fn hold(&self, held: bool) {
        self.0.are_held.store(held, Ordering::Relaxed);
    }

    /// How many jobs had to wait so far.
    #[must_use]
    pub fn kept_waiting(&self) -> u64 {
        self.0.kept_waiting.load(Ordering::Relaxed)
    }

    fn are_held(&self) -> bool {
        self.0.are_held.load(Ordering::Relaxed)
    }
}

/// Jobs that wait, in order, for as long as something holds them up.
#[derive(Default)]
struct Line {
    waiting: Mutex<VecDeque<Job>>,
}

impl Line {
    fn waiting(&self) -> MutexGuard<'_, VecDeque<Job>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Does a job, or has it wait behind the others.
    fn submit(self: &Arc<Self>, job: Job, is_held: impl Fn() -> bool + Send + 'static) -> Result<bool, ExecutorError> {
        let mut waiting = self.waiting();
        if waiting.is_empty() && !is_held() {
            drop(waiting);
            job();
            return Ok(false);
        }
        if waiting.len() >= JOBS_MAX {
            return Err(ExecutorError::Full);
        }
        waiting.push_back(job);
        if waiting.len() == 1 {
            tokio::spawn(self.clone().work_off(is_held));
        }
        Ok(true)
    }

    async fn work_off(self: Arc<Self>, is_held: impl Fn() -> bool + Send + 'static) {
        loop {
            while is_held() {
                sleep(LOOK_EVERY).await;
            }
            // It stays in the line while it is done, so that whatever comes meanwhile waits its turn.
            let Some(job) = self.waiting().front_mut().map(|job| std::mem::replace(job, Box::new(|| ()))) else {
                return;
            };
            // As on a real worker, a caller that waits for the result learns that there is none.
            if catch_unwind(AssertUnwindSafe(job)).is_err() {
                tracing::error!("a region's job panicked; that region stops");
            }
            let mut waiting = self.waiting();
            waiting.pop_front();
            if waiting.is_empty() {
                return;
            }
        }
    }
}

/// Runs the regions of one boot of a machine.
#[derive(Clone)]
pub struct MachineExecutor {
    workers: Workers,
    disk: MachineDisk,
    regions: Arc<Line>,
    background: Arc<Line>,
}

impl MachineExecutor {
    /// For a machine with these workers. What is done in the background writes to this disk, and hangs when it does.
    #[must_use]
    pub fn new(workers: Workers, disk: MachineDisk) -> Self {
        Self { workers, disk, regions: Arc::default(), background: Arc::default() }
    }
}

impl Executor for MachineExecutor {
    fn submit(&self, _group: GroupId, job: Job) -> Result<(), ExecutorError> {
        let workers = self.workers.clone();
        let waits = self.regions.submit(job, move || workers.are_held())?;
        self.workers.0.kept_waiting.fetch_add(u64::from(waits), Ordering::Relaxed);
        Ok(())
    }

    fn submit_background(&self, _group: GroupId, job: Job) -> Result<(), ExecutorError> {
        let disk = self.disk.clone();
        self.background.submit(job, move || disk.hangs()).map(drop)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use marchland_types::{RegionId, WorldId};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn jobs_wait_for_workers_that_are_held_up_and_keep_their_order() {
        let (workers, disk) = (Workers::default(), MachineDisk::new(1, Duration::ZERO, false));
        let executor = MachineExecutor::new(workers.clone(), disk);
        let group = GroupId::region(WorldId(1), RegionId(1));
        let (done, heard) = channel();
        let submit = |number: u32| {
            let done = done.clone();
            executor.submit(group, Box::new(move || done.send(number).unwrap())).unwrap();
        };
        submit(1);
        assert_eq!(heard.try_recv(), Ok(1), "at once");
        workers.hold(true);
        (2..5).for_each(submit);
        sleep(Duration::from_secs(60)).await;
        assert!(heard.try_recv().is_err() && workers.kept_waiting() == 3);
        workers.hold(false);
        submit(5);
        sleep(Duration::from_secs(1)).await;
        assert_eq!(heard.try_iter().collect::<Vec<_>>(), [2, 3, 4, 5]);
        submit(6);
        assert_eq!(heard.try_recv(), Ok(6), "at once again");
    }
}
