//! Where regions run: worker threads fed by crossbeam channels, or inline in the simulator.
//!
//! A region is pinned to one worker by its group id, so its jobs run one after the other in the order of their
//! submission and its state never moves between cores. A worker whose job takes long is replaced by a fresh one, which
//! goes on with the jobs that wait; when it does not end at all, the thread is left behind at the lowest priority, for
//! a thread cannot be ended from outside. Work that may take long without the region's state (encoding and writing a
//! checkpoint) goes to a background worker, so that it never delays a tick. Trials of new rules have another, because a
//! region waits for them.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicI32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use crossbeam_channel::{Receiver, Sender, TryRecvError, TrySendError, bounded};
use marchland_storage::doorbell::Doorbell;
use marchland_types::{GroupId, GroupKind};

/// Something to run on a worker.
pub type Job = Box<dyn FnOnce() + Send>;

/// Jobs that may wait for one worker. A region has at most a handful under way (an apply, a tick, messages of each
/// edge), so this is room for thousands that a node opens at once; a full queue means that the worker hangs.
const JOBS_MAX: usize = 65_536;
/// Threads that may still run an abandoned trial. Each can hold a copy of a region.
const ABANDONED_MAX: usize = 4;

/// A job was not taken: the worker has gone, or its queue is full.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ExecutorError {
    /// More jobs wait than a live worker would ever let pile up.
    #[error("region worker has {JOBS_MAX} jobs waiting")]
    Full,
    /// The executor was shut down.
    #[error("region worker is gone")]
    Gone,
}

/// Runs jobs of regions.
pub trait Executor: Clone + Send + Sync + 'static {
    /// Runs a job after all earlier ones of the same group.
    fn submit(&self, group: GroupId, job: Job) -> Result<(), ExecutorError>;

    /// Runs a job that touches no region's state, in order with others of the same group, aside from the ticks.
    fn submit_background(&self, group: GroupId, job: Job) -> Result<(), ExecutorError>;

    /// Like [`Executor::submit_background`], for a trial of new rules. Neither kind has to wait for the other.
    fn submit_trial(&self, group: GroupId, job: Job) -> Result<(), ExecutorError> {
        self.submit_background(group, job)
    }

    /// The job of this group that runs now takes long: others, which wait for the same worker, must not wait for it any
    /// longer.
    fn replace(&self, _group: GroupId) {}

    /// That job will not end. Whatever runs it gets the least that there is.
    fn leave_behind(&self, _group: GroupId) {}

    /// Lets the other trials pass the running one, whose result is no longer needed.
    fn abandon_trial(&self) {}
}

/// Runs every job at once, on the caller: for the simulator, which has no threads.
#[derive(Clone, Copy, Debug, Default)]
pub struct InlineExecutor;

impl Executor for InlineExecutor {
    fn submit(&self, _group: GroupId, job: Job) -> Result<(), ExecutorError> {
        job();
        Ok(())
    }

    fn submit_background(&self, _group: GroupId, job: Job) -> Result<(), ExecutorError> {
        job();
        Ok(())
    }
}

/// Worker threads. Dropping the last clone ends them after the jobs that wait.
#[derive(Clone)]
pub struct ThreadExecutor {
    workers: Arc<[Worker]>,
    /// Runs the handlers of all service groups, so that a slow one delays no tick.
    services: Arc<Worker>,
    background: Arc<Worker>,
    trials: Arc<Worker>,
    /// Threads that were replaced, by the group that kept them busy; the last one of each.
    busy: Arc<Mutex<BTreeMap<GroupId, i32>>>,
}

struct Worker {
    name: String,
    jobs: Sender<Job>,
    waiting: Receiver<Job>,
    /// Which thread's turn it is, and held while that one waits for a job.
    turn: Arc<Turn>,
}

struct Turn {
    thread: Mutex<u64>,
    /// The system's id of that thread.
    id: AtomicI32,
    bell: Arc<Doorbell>,
}

impl Drop for Worker {
    fn drop(&mut self) {
        // The thread must find its queue closed when it wakes.
        self.jobs = bounded(0).0;
        self.turn.bell.ring();
    }
}

impl Worker {
    fn start(name: String) -> std::io::Result<Self> {
        let (jobs, waiting) = bounded(JOBS_MAX);
        let turn = Arc::new(Turn { thread: Mutex::new(0), id: AtomicI32::new(0), bell: Arc::default() });
        let worker = Self { name, jobs, waiting, turn };
        worker.spawn(0)?;
        Ok(worker)
    }

    fn spawn(&self, number: u64) -> std::io::Result<()> {
        let (waiting, turn) = (self.waiting.clone(), self.turn.clone());
        std::thread::Builder::new().name(self.name.clone()).spawn(move || work(&waiting, &turn, number)).map(drop)
    }

    /// The number of replaced threads that have not finished their job.
    fn replaced_threads(&self) -> usize {
        // This worker and its current thread also share the turn.
        Arc::strong_count(&self.turn).saturating_sub(2)
    }

    /// Returns the system's id of the thread that is busy.
    fn replace(&self) -> Option<i32> {
        // A thread that waits for a job, and so holds the turn, is not busy.
        let mut thread = self.turn.thread.try_lock().ok()?;
        let busy = self.turn.id.load(Ordering::Relaxed);
        match self.spawn(*thread + 1) {
            Ok(()) => {
                *thread += 1;
                Some(busy)
            }
            // It goes on by itself when its job ends.
            Err(error) => {
                tracing::error!(
                    %error, "a region's worker has been busy for too long, and a replacement cannot be started"
                );
                None
            }
        }
    }
}

/// Gives a thread the lowest priority.
fn yield_to_all(thread: i32) {
    if thread > 0
        && let Err(error) = marchland_os::set_niceness(thread, 19)
    {
        tracing::warn!(%error, "cannot lower the priority of an abandoned thread");
    }
}

impl ThreadExecutor {
    /// Starts `workers` threads for regions, and one each for services, background work and trials.
    pub fn start(workers: usize) -> std::io::Result<Self> {
        Ok(Self {
            workers: (0..workers.max(1)).map(|i| Worker::start(format!("region-{i}"))).collect::<Result<_, _>>()?,
            services: Arc::new(Worker::start("services".to_owned())?),
            background: Arc::new(Worker::start("checkpoint".to_owned())?),
            trials: Arc::new(Worker::start("trials".to_owned())?),
            busy: Arc::default(),
        })
    }

    /// Those of the regions' workers.
    pub fn doorbells(&self) -> impl Iterator<Item = Arc<Doorbell>> {
        self.workers.iter().map(|worker| worker.turn.bell.clone())
    }

    fn worker(&self, group: GroupId) -> &Worker {
        match group.kind() {
            Some(GroupKind::Service) => &self.services,
            _ => &self.workers[group.0 as usize % self.workers.len()],
        }
    }
}

fn work(jobs: &Receiver<Job>, turn: &Turn, number: u64) {
    let id = marchland_os::thread_id();
    loop {
        let job = {
            let thread = turn.thread.lock().unwrap_or_else(PoisonError::into_inner);
            if *thread != number {
                return;
            }
            turn.id.store(id, Ordering::Relaxed);
            loop {
                match jobs.try_recv() {
                    Ok(job) => break job,
                    Err(TryRecvError::Empty) => turn.bell.wait(None),
                    Err(TryRecvError::Disconnected) => return,
                }
            }
        };
        // A job that panics must not take the worker's other regions with it. The job's own answer channel is dropped,
        // which its region sees as a fault and stops, alone.
        if std::panic::catch_unwind(std::panic::AssertUnwindSafe(job)).is_err() {
            tracing::error!("a region's job panicked; that region stops");
        }
    }
}

impl Executor for ThreadExecutor {
    fn submit(&self, group: GroupId, job: Job) -> Result<(), ExecutorError> {
        send(self.worker(group), job)
    }

    fn submit_background(&self, _group: GroupId, job: Job) -> Result<(), ExecutorError> {
        send(&self.background, job)
    }

    fn submit_trial(&self, _group: GroupId, job: Job) -> Result<(), ExecutorError> {
        send(&self.trials, job)
    }

    fn replace(&self, group: GroupId) {
        if let Some(busy) = self.worker(group).replace() {
            self.busy.lock().unwrap_or_else(PoisonError::into_inner).insert(group, busy);
        }
    }

    fn leave_behind(&self, group: GroupId) {
        if let Some(busy) = self.busy.lock().unwrap_or_else(PoisonError::into_inner).remove(&group) {
            yield_to_all(busy);
        }
    }

    fn abandon_trial(&self) {
        if self.trials.replaced_threads() < ABANDONED_MAX
            && let Some(busy) = self.trials.replace()
        {
            yield_to_all(busy);
        }
    }
}

fn send(worker: &Worker, job: Job) -> Result<(), ExecutorError> {
    worker.jobs.try_send(job).map(|()| worker.turn.bell.ring_soon()).map_err(|e| match e {
        TrySendError::Full(_) => ExecutorError::Full,
        TrySendError::Disconnected(_) => ExecutorError::Gone,
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use marchland_types::{RegionId, WorldId};

    #[test]
    fn jobs_of_a_group_run_in_order_and_a_panic_stops_no_other() {
        let executor = ThreadExecutor::start(2).unwrap();
        let group = GroupId::region(WorldId(1), RegionId(1));
        let (sender, receiver) = bounded(200);
        for i in 0..100 {
            let sender = sender.clone();
            executor
                .submit(
                    group,
                    Box::new(move || {
                        sender.send(i).unwrap();
                        assert!(i != 50, "planted");
                    }),
                )
                .unwrap();
        }
        let seen: Vec<i32> =
            (0..100).map(|_| receiver.recv_timeout(std::time::Duration::from_secs(5)).unwrap()).collect();
        assert_eq!(seen, (0..100).collect::<Vec<_>>());
    }

    #[test]
    fn a_worker_whose_job_does_not_end_is_replaced_and_its_jobs_go_on_in_order() {
        let executor = ThreadExecutor::start(1).unwrap();
        let group = GroupId::region(WorldId(1), RegionId(1));
        let (free, waits) = bounded::<()>(0);
        let (sender, receiver) = bounded(200);
        let (begun, begins) = bounded(0);
        executor
            .submit(
                group,
                Box::new(move || {
                    begun.send(()).unwrap();
                    waits.recv().unwrap();
                }),
            )
            .unwrap();
        begins.recv_timeout(std::time::Duration::from_secs(5)).unwrap();
        let say = |i: i32| {
            let sender = sender.clone();
            executor.submit(group, Box::new(move || sender.send((i, std::thread::current().id())).unwrap())).unwrap();
        };
        (0..50).for_each(&say);
        assert!(receiver.recv_timeout(std::time::Duration::from_millis(100)).is_err(), "nothing passes it before");
        executor.replace(group);
        let seen: Vec<_> = (0..50).map(|_| receiver.recv_timeout(std::time::Duration::from_secs(5)).unwrap()).collect();
        assert_eq!(seen.iter().map(|(i, _)| *i).collect::<Vec<_>>(), (0..50).collect::<Vec<_>>());
        // The first one returns at last: it is not needed any more, and takes nothing.
        free.send(()).unwrap();
        (50..100).for_each(&say);
        let more: Vec<_> = (0..50).map(|_| receiver.recv_timeout(std::time::Duration::from_secs(5)).unwrap()).collect();
        assert!(more.iter().all(|(_, thread)| *thread == seen[0].1), "two threads for one worker");
        // One that is not stuck is not replaced.
        executor.replace(group);
        say(100);
        assert_eq!(receiver.recv_timeout(std::time::Duration::from_secs(5)).unwrap().1, seen[0].1);
    }
}
