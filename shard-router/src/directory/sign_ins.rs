//! A world's sign-in queue. It keeps the order of arrival and batches many sign-ins into one log entry.
//!
//! ```text
//! sign_in ─┐
//! sign_in ─┼─▶ queue ─▶ one entry ─▶ committed ─▶ an answer for each
//! sign_in ─┘              ▲  └── no room towards a region: back to the front, after a pause
//!                         └───── the next entry holds all that came meanwhile
//! ```
//!
//! One batch is in flight at a time, so slower commits make larger batches. A large batch takes several entries, which
//! are proposed together. A lone sign-in does not wait for a batch to fill.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::join_all;
use marchland_proto::codes::Code;
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::{DirectoryAnswer, SignInOrder, SignIns};
use marchland_router_core::{SIGN_INS_PER_ENTRY_MAX, encode_entry};
use marchland_types::seam::Clock;
use tokio::sync::oneshot;
use tokio::time::Instant;

use crate::keyed::group::KeyedGroup;
use crate::keyed::orders::{OrderError, Orders};

/// A sign-in in the queue.
struct Waiting {
    order: SignInOrder,
    /// Until then the order is tried again when there is no room for it.
    until: Instant,
    tell: oneshot::Sender<Result<DirectoryAnswer, OrderError>>,
}

#[derive(Default)]
struct Queue {
    waiting: VecDeque<Waiting>,
    /// A task empties the queue.
    is_served: bool,
    /// How long the last batch took.
    batch_took: Duration,
}

/// The queue of one directory.
pub(crate) struct SignInQueue<G, C> {
    orders: Arc<Orders<G, C>>,
    queue: Arc<Mutex<Queue>>,
}

/// The queue is full.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TooMany {
    /// When it is likely to have room.
    pub(crate) retry_after: Duration,
}

impl<G: KeyedGroup, C: Clock> SignInQueue<G, C> {
    pub(crate) fn new(orders: Arc<Orders<G, C>>) -> Self {
        Self { orders, queue: Arc::default() }
    }

    /// Signs a player in when it is their turn.
    pub(crate) async fn sign_in(&self, order: SignInOrder) -> Result<Result<DirectoryAnswer, OrderError>, TooMany> {
        let (tell, told) = oneshot::channel();
        let until = Instant::now() + Duration::from_millis(self.orders.options.order_ms);
        {
            let mut queue = lock(&self.queue);
            if queue.waiting.len() >= self.orders.options.sign_ins_waiting {
                let batches = queue.waiting.len() / BATCH_MAX + 1;
                return Err(TooMany { retry_after: queue.batch_took.max(ENTRY_MIN) * batches as u32 });
            }
            queue.waiting.push_back(Waiting { order, until, tell });
            if !std::mem::replace(&mut queue.is_served, true) {
                tokio::spawn(serve(self.orders.clone(), self.queue.clone()));
            }
        }
        // The task ends without an answer only with its runtime.
        Ok(told.await.unwrap_or_else(|_| Err(OrderError::Unknown("this node is stopping".into()))))
    }
}

/// Enough for 7,000 sign-ins a second if a commit takes 35 ms.
const BATCH_MAX: usize = 4 * SIGN_INS_PER_ENTRY_MAX;
/// Less than any commit takes.
const ENTRY_MIN: Duration = Duration::from_millis(5);

fn lock(queue: &Mutex<Queue>) -> MutexGuard<'_, Queue> {
    queue.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Commits what waits, until nobody does.
async fn serve<G: KeyedGroup, C: Clock>(orders: Arc<Orders<G, C>>, queue: Arc<Mutex<Queue>>) {
    loop {
        let mut next = Vec::new();
        {
            let mut queue = lock(&queue);
            // A client that has given up is not signed in: that would end the session that it may have by now.
            while next.len() < BATCH_MAX
                && let Some(waiting) = queue.waiting.pop_front()
            {
                if !waiting.tell.is_closed() {
                    next.push(waiting);
                }
            }
            if next.is_empty() {
                queue.is_served = false;
                return;
            }
        }
        let began = Instant::now();
        let mut entries = Vec::new();
        while !next.is_empty() {
            entries.push(commit(&orders, next.drain(..next.len().min(SIGN_INS_PER_ENTRY_MAX)).collect()));
        }
        let again: Vec<_> = join_all(entries).await.into_iter().flatten().collect();
        let has_room = again.is_empty();
        {
            let mut queue = lock(&queue);
            queue.batch_took = began.elapsed();
            again.into_iter().rev().for_each(|waiting| queue.waiting.push_front(waiting));
        }
        if !has_room {
            tokio::time::sleep(Duration::from_millis(orders.options.retry_ms)).await;
        }
    }
}

/// Commits an entry and tells everybody their answer. Returns those for whom there is no room at the moment.
async fn commit<G: KeyedGroup, C: Clock>(orders: &Orders<G, C>, signing_in: Vec<Waiting>) -> Vec<Waiting> {
    let all: Vec<SignInOrder> = signing_in.iter().map(|waiting| waiting.order.clone()).collect();
    // One alone is what it has always been in the log.
    let body = match &all[..] {
        [one] => Body::SignIn(one.clone()),
        _ => Body::SignIns(SignIns { orders: all }),
    };
    let answer: Result<DirectoryAnswer, OrderError> =
        orders.order(true, |now_ms| encode_entry(now_ms, body.clone())).await;
    let answers = match answer {
        Ok(answer) if signing_in.len() == 1 => vec![Ok(answer)],
        Ok(answer) if answer.each.len() == signing_in.len() => answer.each.into_iter().map(Ok).collect(),
        Ok(answer) => {
            let odd = OrderError::Fault(format!("{} answers for {} sign-ins", answer.each.len(), signing_in.len()));
            vec![Err(odd); signing_in.len()]
        }
        Err(error) => vec![Err(error); signing_in.len()],
    };
    let mut again = Vec::new();
    for (waiting, answer) in signing_in.into_iter().zip(answers) {
        let no_room = matches!(&answer, Ok(answer) if answer.code == Code::Unavailable as u32);
        if no_room && Instant::now() < waiting.until {
            again.push(waiting);
        } else {
            // The caller may have gone.
            let _ = waiting.tell.send(answer);
        }
    }
    again
}
