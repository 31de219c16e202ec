//! Logs failed handlers. Nothing here is part of the state.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use marchland_region_core::{HANDLER_FAILED, MESSAGE_KEPT};

use crate::{Entity, Error, Time};

/// A system that fails does so twenty times a second for each entity. `health` counts the logged failures, and
/// reports a handler that has failed for this long.
const REPEAT_AFTER: Duration = Duration::from_secs(5);
/// Players can make a check fail at will. After this many failures, one is logged whenever their number has doubled.
const FAILURES_LOGGED: u64 = 16;

thread_local! {
    static DETAILS: Cell<Option<(Error, String)>> = const { Cell::new(None) };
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
    logged: Mutex<BTreeMap<&'static str, Logged>>,
    /// By the code of a message's type.
    kept: Mutex<BTreeMap<u32, Logged>>,
    /// The first panic of a service, or failure of a handler without a caller, since a test last looked.
    unseen: Mutex<Option<String>>,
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
        if let Some(text) = self.write(handler, error, is_mistake, now) {
            self.unseen.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(text);
        }
    }

    /// A route failed. A malformed request is the client's mistake, and is not logged.
    pub(crate) fn route_failure(&self, route: &'static str, caller: Option<Entity>, error: &Error, now: Time) {
        match error {
            _ if is_normal(route, error) => {}
            Error::Malformed(_) => {}
            Error::Panicked | Error::Script(_) | Error::TooFar { .. } | Error::NoTimeZone(_) | Error::Layer(_) => {
                self.failure(route, error, now);
            }
            Error::Congested => drop(self.write(route, error, false, now)),
            _ if self.is_strict.load(Ordering::Relaxed) => self.failure(route, error, now),
            // A player can cause the others with a wrong argument.
            _ => {
                let is_mistake = matches!(error, Error::Misused(_) | Error::NotRegistered { .. })
                    || matches!(error, Error::NoComponent { entity, .. } if Some(*entity) == caller);
                self.write(route, error, is_mistake, now);
            }
        }
    }

    fn write(&self, handler: &'static str, error: &Error, is_mistake: bool, now: Time) -> Option<String> {
        let details = take_details(error);
        let mut all = self.logged.lock().unwrap_or_else(PoisonError::into_inner);
        let logged = all.entry(handler).or_default();
        logged.mistakes += u64::from(is_mistake);
        if !logged.add(now) {
            return None;
        }
        let times = is_mistake.then(|| std::mem::take(&mut logged.mistakes));
        let hint = if matches!(error, Error::Remote(_)) { "; use `ctx.send` to change it" } else { "" };
        let text =
            format!("{handler} failed and was rolled back: {}{hint}", details.unwrap_or_else(|| error.to_string()));
        tracing::warn!(name: HANDLER_FAILED, target: "marchland_rules", times, "{text}");
        Some(text)
    }

    /// A message is kept as failed. Its handler's own event may be left out, and does not say what became of it.
    pub(crate) fn kept(&self, code: u32, name: impl FnOnce() -> String, error: &Error, now: Time) {
        if self.kept.lock().unwrap_or_else(PoisonError::into_inner).entry(code).or_default().add(now) {
            tracing::warn!(name: HANDLER_FAILED, target: "marchland_rules", "{}{MESSAGE_KEPT}: {error}", name());
        }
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
