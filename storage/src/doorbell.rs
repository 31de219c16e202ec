//! Wakes a worker thread once for a whole batch of work.
//!
//! A node's regions tick together. If the first region's job woke the worker, and the first result woke the runtime,
//! each region would get a sync, a message and several context switches of its own. With [`Doorbell::batch`], they pass
//! through each stage of a commit together:
//!
//! ```text
//! runtime   submit submit submit │ waits       │ send send send, in one message
//! worker                         │ job job job │
//! ```

use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::task::Poll;
use std::time::Duration;

use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::Notify;

/// How long an otherwise idle runtime waits for a batch. It does not read its sockets meanwhile.
const BATCH_WAIT_MAX: Duration = Duration::from_millis(2);

/// The signal between the submitters of work and one worker thread.
#[derive(Debug, Default)]
pub struct Doorbell {
    worker: Mutex<Worker>,
    rung: Condvar,
    idle: Condvar,
    is_batched: AtomicBool,
    /// Submissions for which the bell has not been rung yet.
    deferred: AtomicUsize,
    due: Notify,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Worker {
    #[default]
    Busy,
    /// It must check its queue before it sleeps.
    Rung,
    Idle,
}

impl Doorbell {
    fn worker(&self) -> MutexGuard<'_, Worker> {
        self.worker.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn is_batched(&self) -> bool {
        self.is_batched.load(SeqCst)
    }

    /// Wakes the worker now.
    pub fn ring(&self) {
        let before = std::mem::replace(&mut *self.worker(), Worker::Rung);
        if before == Worker::Idle {
            self.rung.notify_one();
        }
    }

    /// Wakes the worker when the runtime's other ready tasks have run, or now if [`Doorbell::batch`] is not running.
    pub fn ring_soon(&self) {
        if !self.is_batched() {
            self.ring();
        } else if self.deferred.fetch_add(1, SeqCst) == 0 {
            self.due.notify_one();
        }
    }

    /// For the worker, when its queue is empty. Returns at once if the bell was rung since the last call.
    pub fn wait(&self, timeout: Option<Duration>) {
        let mut worker = self.worker();
        if *worker != Worker::Rung {
            *worker = Worker::Idle;
            drop(worker);
            self.idle.notify_one();
            let is_idle = |worker: &mut Worker| *worker == Worker::Idle;
            let woken = self.rung.wait_timeout_while(self.worker(), timeout.unwrap_or(Duration::MAX), is_idle);
            worker = woken.unwrap_or_else(PoisonError::into_inner).0;
        }
        *worker = Worker::Busy;
    }

    /// Batches [`Doorbell::ring_soon`] until it is dropped. Spawn it on the runtime that submits the work.
    pub async fn batch(self: Arc<Self>) {
        struct Ends<'a>(&'a Doorbell);
        impl Drop for Ends<'_> {
            fn drop(&mut self) {
                self.0.is_batched.store(false, SeqCst);
                self.0.ring();
            }
        }
        let _ends = Ends(&self);
        self.is_batched.store(true, SeqCst);
        // With several threads, another one would take the first result anyway.
        let may_block = Handle::current().runtime_flavor() == RuntimeFlavor::CurrentThread;
        loop {
            self.due.notified().await;
            tokio::task::yield_now().await;
            // A worker that is still busy batches by itself, or hangs.
            let waits = self.deferred.swap(0, SeqCst) > 1 && may_block && *self.worker() == Worker::Idle;
            self.ring();
            if waits {
                // Other bells ring first, so that their workers run in parallel.
                requeue().await;
                drop(self.idle.wait_timeout_while(self.worker(), BATCH_WAIT_MAX, |worker| *worker != Worker::Idle));
            }
        }
    }
}

/// Unlike `yield_now`, this lets only those tasks run that are ready already.
async fn requeue() {
    let mut is_queued = false;
    let poll = |cx: &mut std::task::Context<'_>| {
        if std::mem::replace(&mut is_queued, true) {
            return Poll::Ready(());
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    };
    std::future::poll_fn(poll).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_rung(bell: &Doorbell) -> bool {
        std::mem::take(&mut *bell.worker()) == Worker::Rung
    }

    #[tokio::test]
    async fn ready_tasks_share_one_ring_and_none_is_lost_when_batching_ends() {
        let bell = Arc::new(Doorbell::default());
        let batching = tokio::spawn(bell.clone().batch());
        let submit = |bell: Arc<Doorbell>| async move {
            bell.ring_soon();
            requeue().await;
            assert!(!is_rung(&bell), "other tasks are still ready");
        };
        for task in [(); 5].map(|()| tokio::spawn(submit(bell.clone()))) {
            task.await.unwrap();
        }
        while bell.deferred.load(SeqCst) > 0 {
            tokio::task::yield_now().await;
        }
        assert!(is_rung(&bell));

        bell.ring_soon();
        batching.abort();
        batching.await.unwrap_err();
        assert!(is_rung(&bell));
        bell.ring_soon();
        assert!(is_rung(&bell));
    }
}
