//! When to repeat a failed request.
//!
//! A node gives up within seconds, because its schedule tries again. A patient command waits for minutes, but only for
//! an endpoint that has behaved like a store, so a mistyped address still fails quickly.

#![allow(clippy::disallowed_methods, reason = "the simulator uses no bucket")]

use std::hash::{BuildHasher, RandomState};
use std::io::{self, Write};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::failure::{Failure, Retry};

const FIRST_PAUSE: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(15);
const NOTICE_EVERY: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, PartialEq, Eq)]
struct Budget {
    attempts: u32,
    /// No attempt starts later than this after the first.
    time: Duration,
}

const DOUBTFUL: Budget = Budget { attempts: 4, time: Duration::from_secs(8) };
const BRIEF: Budget = Budget { attempts: 4, time: Duration::from_secs(30) };
const PATIENT: Budget = Budget { attempts: u32::MAX, time: Duration::from_secs(300) };

#[derive(Clone, Copy, PartialEq, Eq)]
enum Endpoint {
    Unproven,
    Store,
    /// One request has waited in vain. A command with a thousand more must not wait as long for each.
    Down,
}

pub(super) struct Retries {
    pub(super) is_patient: bool,
    pub(super) sleep: Box<dyn Fn(Duration) + Send + Sync>,
    pub(super) notify: Box<dyn Fn(&str) + Send + Sync>,
    endpoint: Mutex<Endpoint>,
    /// Shared, so that parallel requests do not each print the same line.
    last_notice: Mutex<Option<Instant>>,
}

impl Retries {
    pub(super) fn new() -> Self {
        Self {
            is_patient: false,
            sleep: Box::new(std::thread::sleep),
            // Only commands are patient, and they have no log.
            notify: Box::new(|line| drop(writeln!(io::stderr(), "{line}"))),
            endpoint: Mutex::new(Endpoint::Unproven),
            last_notice: Mutex::new(None),
        }
    }

    /// `attempt` gets the number of failures so far.
    pub(super) fn run<T>(&self, may_wait: bool, attempt: impl Fn(u32) -> Result<T, Failure>) -> Result<T, Failure> {
        let mut failures = 0;
        let mut spent = Duration::ZERO;
        loop {
            let start = Instant::now();
            let failure = match attempt(failures) {
                Ok(value) => {
                    *lock(&self.endpoint) = Endpoint::Store;
                    return Ok(value);
                }
                Err(failure) => failure,
            };
            let pause = match failure.retry {
                Retry::Never => return Err(failure),
                Retry::Maybe => backoff(failures),
                Retry::After(requested) => backoff(failures).max(requested + jitter(FIRST_PAUSE)),
            };
            failures += 1;
            spent += start.elapsed() + pause;
            let budget = self.budget(failure.retry, may_wait);
            if failures >= budget.attempts || spent > budget.time {
                if budget == PATIENT {
                    *lock(&self.endpoint) = Endpoint::Down;
                }
                return Err(failure);
            }
            if budget == PATIENT && spent > Duration::from_secs(2) {
                self.explain(&failure, budget.time - spent + pause);
            }
            (self.sleep)(pause);
        }
    }

    fn budget(&self, retry: Retry, may_wait: bool) -> Budget {
        let mut endpoint = lock(&self.endpoint);
        if *endpoint == Endpoint::Unproven && matches!(retry, Retry::After(_)) {
            *endpoint = Endpoint::Store;
        }
        match *endpoint {
            Endpoint::Unproven | Endpoint::Down => DOUBTFUL,
            Endpoint::Store if self.is_patient && may_wait => PATIENT,
            Endpoint::Store => BRIEF,
        }
    }

    fn explain(&self, failure: &Failure, left: Duration) {
        let mut last = lock(&self.last_notice);
        if last.is_none_or(|it| it.elapsed() >= NOTICE_EVERY) {
            *last = Some(Instant::now());
            (self.notify)(&format!("{failure}; retrying for up to {} s", left.as_secs()));
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

fn backoff(earlier_failures: u32) -> Duration {
    jitter(FIRST_PAUSE.saturating_mul(4_u32.saturating_pow(earlier_failures)).min(PAUSE_MAX))
}

/// Between half and all of a pause, so that parallel requests do not return together.
fn jitter(pause: Duration) -> Duration {
    let thousandths = 500 + RandomState::new().hash_one(()) % 501;
    pause * thousandths as u32 / 1000
}
