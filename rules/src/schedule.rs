//! When a keyed timer runs. Regions and services share it.

use std::time::Duration;

use crate::limits::SERVICE_TIMER_MIN;
use crate::time::millis;
use crate::{Message, Time};

/// A due timer whose message is kept unread looks this often for its handler.
pub(crate) const SHELVED_TIMER_EVERY: Duration = Duration::from_secs(60);

/// A repeating timer makes up for runs that are at most this late, so that a slow tick loses none.
const CATCH_UP_MAX: Duration = Duration::from_secs(1);

/// When a timer runs, in real time. If its character is offline or the world is down then, it runs once as soon as they
/// are back. See [`Ctx::start_timer`](crate::Ctx::start_timer).
#[derive(Clone, Copy, Debug)]
#[must_use = "pass it to `start_timer`"]
pub struct Schedule {
    at: Option<Time>,
    delay: Duration,
    period: Option<Duration>,
}

impl Schedule {
    /// Once, after a delay.
    pub fn after(delay: Duration) -> Self {
        Self { at: None, delay, period: None }
    }

    /// Once, at a time such as `ctx.now().next_utc(20, 0)`.
    pub fn at(time: Time) -> Self {
        Self { at: Some(time), ..Self::after(Duration::ZERO) }
    }

    /// Repeatedly, starting one period from now. See [`Schedule::then_every`].
    pub fn every(period: Duration) -> Self {
        Self::after(period).then_every(period)
    }

    /// Repeats until it is stopped, even if its handler fails. Each run is due a whole number of periods after the
    /// first, so it does not drift. The period is at least 50 ms.
    pub fn then_every(self, period: Duration) -> Self {
        Self { period: Some(Duration::from_millis(millis(period)).max(SERVICE_TIMER_MIN)), ..self }
    }

    pub(crate) fn start(self, key: String, now: Time) -> Running {
        Running { key, due: self.at.unwrap_or(now) + self.delay, period: self.period }
    }
}

/// A keyed timer, as it is stored.
#[derive(Message, Clone)]
pub(crate) struct Running {
    pub(crate) key: String,
    pub(crate) due: Time,
    period: Option<Duration>,
}

impl Running {
    /// The last run of a timer that repeats.
    pub(crate) fn previous(&self) -> Option<Self> {
        let due = Time::from_unix_ms(self.due.unix_ms().saturating_sub(millis(self.period?)));
        Some(Self { due, ..self.clone() })
    }

    /// The run after the one that happens now.
    pub(crate) fn next(&self, now: Time) -> Option<Self> {
        let (period_ms, late) = (millis(self.period?), now - self.due);
        let periods = if late <= CATCH_UP_MAX { 1 } else { millis(late) / period_ms + 1 };
        Some(Self { due: self.due + Duration::from_millis(periods.saturating_mul(period_ms)), ..self.clone() })
    }
}
