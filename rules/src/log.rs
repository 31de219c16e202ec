//! Logs failed handlers. Nothing here is part of the state.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::fmt;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use marchland_region_core::{HANDLER_FAILED, MESSAGE_KEPT};

use crate::reruns::unless_repeated;
use crate::{Entity, Error, Time};

/// A system that fails does so twenty times a second for each entity. `health` counts the logged failures, and
/// reports a handler that has failed for this long.
const REPEAT_AFTER: Duration = Duration::from_secs(5);
/// Players can make a check fail at will. After this many failures, one is logged whenever their number has doubled.
const FAILURES_LOGGED: u64 = 16;

thread_local! {
    static DETAILS: RefCell<Option<(Error, String)>> = const { RefCell::new(None) };
    /// Also if a limit has kept it out of the log.
    static LAST_FAILURE: RefCell<Option<Rc<Failure>>> = const { RefCell::new(None) };
    static LOAD_FAILURE: Cell<Option<String>> = const { Cell::new(None) };
}

/// Gives the log a longer text for the error with which this thread's handler is about to fail. Errors are stored and
/// compared, so they cannot carry a stack trace themselves.
pub fn add_details(error: &Error, details: String) {
    DETAILS.set(Some((error.clone(), details)));
}

/// What [`add_details`] was last given, if that was for this error.
pub fn take_details(error: &Error) -> Option<String> {
    DETAILS.take().filter(|(known, _)| known == error).map(|(_, details)| details)
}

/// An error with its stack trace, for where the text is shown and not stored.
pub fn with_details(error: &Error) -> String {
    take_details(error).unwrap_or_else(|| error.to_string())
}

/// Like [`take_details`], but it leaves them, and still finds them once the failure is logged.
pub(crate) fn last_details(error: &Error) -> Option<String> {
    let unlogged = DETAILS.with_borrow(Clone::clone).filter(|(known, _)| known == error);
    unlogged.map(|(_, details)| details).or_else(|| last_failure(error)?.details.clone())
}

fn last_failure(error: &Error) -> Option<Rc<Failure>> {
    LAST_FAILURE.with_borrow(Clone::clone).filter(|failure| failure.error == *error)
}

/// Like [`add_details`], for a stored value that this thread is about to find unreadable, or with `None` has read.
pub fn set_load_failure(details: Option<String>) {
    LOAD_FAILURE.set(details);
}

pub(crate) fn take_load_failure() -> Option<String> {
    LOAD_FAILURE.take()
}

/// Whether no limit applies to the log. A replay must show its tick's messages, whatever earlier ticks have logged.
#[must_use]
pub fn logs_everything() -> bool {
    tracing::enabled!(target: "marchland_replay", tracing::Level::TRACE)
}

/// Limits the log of a function that has no clock.
#[derive(Default)]
pub struct FailureCount(AtomicU64);

impl FailureCount {
    /// Returns whether this failure is logged.
    pub fn add(&self) -> bool {
        let count = self.0.fetch_add(1, Ordering::Relaxed) + 1;
        count <= FAILURES_LOGGED || count.is_power_of_two() || logs_everything()
    }
}

fn is_normal(handler: &str, error: &Error) -> bool {
    let is_normal = error.is_refusal() || matches!(error, Error::Crossing | Error::Elsewhere);
    if is_normal {
        tracing::debug!(target: "marchland_rules", "{handler} refused: {error}");
    }
    is_normal
}

struct Failure {
    handler: &'static str,
    error: Error,
    details: Option<String>,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { handler, error, details } = self;
        let cause: &dyn fmt::Display = if let Some(details) = details { details } else { error };
        let hint = if matches!(error, Error::Remote(_)) { "; use `ctx.send` to change it" } else { "" };
        write!(f, "{handler} failed and was rolled back: {cause}{hint}")
    }
}

/// A handler that has failed.
#[derive(Default)]
struct Logged {
    at: Option<Time>,
    /// Its mistakes since then.
    mistakes: u64,
}

impl Logged {
    /// Returns whether a failure at this time is logged.
    fn add(&mut self, now: Time) -> bool {
        let is_due = self.at.is_none_or(|last| now - last >= REPEAT_AFTER) || logs_everything();
        if is_due {
            self.at = Some(now);
        }
        is_due
    }
}

#[derive(Default)]
pub(crate) struct Log {
    logged: Arc<Mutex<BTreeMap<&'static str, Logged>>>,
    /// By the code of a message's type.
    kept: Arc<Mutex<BTreeMap<u32, Logged>>>,
    /// The first panic of a service, or failure of a handler without a caller, since a test last looked.
    unseen: Arc<Mutex<Option<String>>>,
    /// Whether a test also fails on a route's error, unless that is a refusal.
    pub(crate) is_strict: AtomicBool,
}

impl Log {
    /// A handler that has no caller failed.
    pub(crate) fn failure(&self, handler: &'static str, error: &Error, now: Time) {
        if !is_normal(handler, error) {
            self.fault(handler, error, now);
        }
    }

    /// The same for an error that is no normal outcome here, whatever it is elsewhere.
    pub(crate) fn fault(&self, handler: &'static str, error: &Error, now: Time) {
        let is_mistake = !matches!(error, Error::NoEntity(_) | Error::Congested | Error::Unseen | Error::Skipped);
        let unseen = self.unseen.clone();
        self.write(handler, error, is_mistake, now, move |text| {
            unseen.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(text);
        });
    }

    /// A route failed. A malformed request is the client's mistake, and is not logged.
    pub(crate) fn route_failure(&self, route: &'static str, caller: Option<Entity>, error: &Error, now: Time) {
        match error {
            _ if is_normal(route, error) => {}
            Error::Malformed(_) => {}
            Error::Panicked | Error::Script(_) | Error::TooFar { .. } | Error::NoTimeZone(_) | Error::Layer(_) => {
                self.failure(route, error, now);
            }
            Error::Congested => self.write(route, error, false, now, drop),
            _ if self.is_strict.load(Ordering::Relaxed) => self.failure(route, error, now),
            // A player can cause the others with a wrong argument.
            _ => {
                let is_mistake = matches!(error, Error::Misused(_) | Error::NotRegistered { .. })
                    || matches!(error, Error::NoComponent { entity, .. } if Some(*entity) == caller);
                self.write(route, error, is_mistake, now, drop);
            }
        }
    }

    /// `written` gets the text, unless a limit leaves it out.
    fn write(
        &self,
        handler: &'static str,
        error: &Error,
        is_mistake: bool,
        now: Time,
        written: impl FnOnce(String) + 'static,
    ) {
        let failure = Rc::new(Failure { handler, error: error.clone(), details: take_details(error) });
        LAST_FAILURE.set(Some(failure.clone()));
        let all = self.logged.clone();
        unless_repeated(move || {
            let mut all = all.lock().unwrap_or_else(PoisonError::into_inner);
            let logged = all.entry(handler).or_default();
            logged.mistakes += u64::from(is_mistake);
            if logged.add(now) {
                let times = is_mistake.then(|| std::mem::take(&mut logged.mistakes));
                tracing::warn!(name: HANDLER_FAILED, target: "marchland_rules", times, "{failure}");
                written(failure.to_string());
            }
        });
    }

    /// A message is kept as failed. Its handler's own event may be left out, and does not say what became of it. This
    /// one ends with that event's text, so that both get one id for a replay.
    pub(crate) fn kept(&self, code: u32, name: String, error: &Error, now: Time) {
        // A temporary error also comes from a queue, without any handler.
        let failure = if error.is_temporary() { None } else { last_failure(error) };
        let cause = failure.map_or_else(|| error.to_string(), |failure| failure.to_string());
        let all = self.kept.clone();
        unless_repeated(move || {
            if all.lock().unwrap_or_else(PoisonError::into_inner).entry(code).or_default().add(now) {
                tracing::warn!(name: HANDLER_FAILED, target: "marchland_rules", "{name}{MESSAGE_KEPT}: {cause}");
            }
        });
    }

    /// Forgets what an earlier test has caused.
    pub(crate) fn clear(&self) {
        self.logged.lock().unwrap_or_else(PoisonError::into_inner).clear();
        self.kept.lock().unwrap_or_else(PoisonError::into_inner).clear();
        self.take_unseen();
        self.is_strict.store(false, Ordering::Relaxed);
    }

    pub(crate) fn take_unseen(&self) -> Option<String> {
        self.unseen.lock().unwrap_or_else(PoisonError::into_inner).take()
    }
}
