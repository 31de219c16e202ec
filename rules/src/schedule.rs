//! When a keyed timer runs. Regions and services share it.

use std::time::Duration;

use crate::limits::SERVICE_TIMER_MIN;
use crate::time::{DAY_MS, millis, time_of_day_ms};
use crate::{Message, Result, Rules, Time, Weekday};

/// A due timer whose message is kept unread looks this often for its handler.
pub(crate) const SHELVED_TIMER_EVERY: Duration = Duration::from_secs(60);

/// A repeating timer makes up for runs that are at most this late, so that a slow tick loses none.
const CATCH_UP_MAX: Duration = Duration::from_secs(1);

/// The weekday of 1 January 1970.
const FIRST_WEEKDAY: Weekday = Weekday::Thursday;
const DAYS_PER_WEEK: u64 = 7;

/// When a timer runs, in real time. If its character is offline or the world is down then, it runs once as soon as they
/// are back. See [`Ctx::start_timer`](crate::Ctx::start_timer).
#[derive(Clone, Copy, Debug)]
#[must_use = "pass it to `start_timer`"]
pub struct Schedule {
    first: First,
    period: Option<Duration>,
}

/// The first run of a timer.
#[derive(Clone, Copy, Debug)]
enum First {
    After(Duration),
    At(Time),
    /// Without a period, the later runs follow the zone's clocks too.
    Local {
        zone: &'static str,
        weekday: Option<Weekday>,
        hour: u8,
        minute: u8,
    },
}

impl Schedule {
    /// Once, after a delay.
    pub fn after(delay: Duration) -> Self {
        Self { first: First::After(delay), period: None }
    }

    /// Once, at a time such as `ctx.now().next_utc(20, 0)`.
    pub fn at(time: Time) -> Self {
        Self { first: First::At(time), period: None }
    }

    /// Repeatedly, starting one period from now. See [`Schedule::then_every`].
    pub fn every(period: Duration) -> Self {
        Self::after(period).then_every(period)
    }

    /// Once every day, when the clocks of a [zone](crate::TimeZone) such as `Europe/Berlin` show `hour:minute`.
    ///
    /// # Panics
    /// If that is not a time of day.
    pub fn daily(hour: u8, minute: u8, zone: &'static str) -> Self {
        Self::local(zone, None, hour, minute)
    }

    /// Like [`Schedule::daily`], on one day of each week.
    pub fn weekly(weekday: Weekday, hour: u8, minute: u8, zone: &'static str) -> Self {
        Self::local(zone, Some(weekday), hour, minute)
    }

    fn local(zone: &'static str, weekday: Option<Weekday>, hour: u8, minute: u8) -> Self {
        time_of_day_ms(hour, minute);
        Self { first: First::Local { zone, weekday, hour, minute }, period: None }
    }

    /// Repeats until it is stopped, even if its handler fails. Each run is due a whole number of periods after the
    /// first, so it does not drift. The period is at least 50 ms.
    pub fn then_every(self, period: Duration) -> Self {
        Self { period: Some(Duration::from_millis(millis(period)).max(SERVICE_TIMER_MIN)), ..self }
    }

    pub(crate) fn start(self, key: String, now: Time, rules: &Rules) -> Result<Running> {
        let starting_at = |due| Running { key, due, period: self.period, local: None };
        match self.first {
            First::After(delay) => Ok(starting_at(now + delay)),
            First::At(time) => Ok(starting_at(time)),
            First::Local { zone, weekday, hour, minute } => {
                let zone = rules.time_zone(zone)?;
                let mut day = zone.day(now, hour, minute) + 1;
                if let Some(weekday) = weekday {
                    let earliest = FIRST_WEEKDAY.wrapping_add((day % DAYS_PER_WEEK) as i64);
                    day += u64::from(earliest.until(weekday).unsigned_abs());
                }
                let mut running = starting_at(zone.time_on(day, hour, minute));
                if running.period.is_none() {
                    let days = if weekday.is_some() { DAYS_PER_WEEK } else { 1 };
                    running.period = Some(Duration::from_millis(days * DAY_MS));
                    running.local = Some(LocalRun { zone: zone.name().to_owned(), day, hour, minute });
                }
                Ok(running)
            }
        }
    }
}

/// A keyed timer, as it is stored.
#[derive(Message, Clone)]
pub(crate) struct Running {
    pub(crate) key: String,
    pub(crate) due: Time,
    pub(crate) period: Option<Duration>,
    /// If it is set, the period is a number of local days.
    local: Option<LocalRun>,
}

/// The local time at which a timer is due. The day is stored, so that no day has two runs if a zone's rules change.
#[derive(Message, Clone)]
#[message(name = "MarchlandLocalRun")]
struct LocalRun {
    zone: String,
    day: u64,
    hour: u8,
    minute: u8,
}

impl Running {
    /// The last run of a timer that repeats.
    pub(crate) fn previous(&self) -> Option<Self> {
        let period_ms = millis(self.period?);
        let mut previous = self.clone();
        previous.due = Time::from_unix_ms(self.due.unix_ms().saturating_sub(period_ms));
        if let Some(local) = &mut previous.local {
            local.day = local.day.saturating_sub(period_ms / DAY_MS);
        }
        Some(previous)
    }

    /// The run after the one that happens now.
    pub(crate) fn next(&self, now: Time, rules: &Rules) -> Option<Self> {
        let (period_ms, late) = (millis(self.period?), now - self.due);
        let periods = if late <= CATCH_UP_MAX { 1 } else { millis(late) / period_ms + 1 };
        let mut next = self.clone();
        next.due = self.due + Duration::from_millis(periods.saturating_mul(period_ms));
        let Some(local) = &mut next.local else { return Some(next) };
        let days = period_ms / DAY_MS;
        match rules.time_zone(&local.zone) {
            Ok(zone) => {
                let missed = zone.day(now, local.hour, local.minute).saturating_sub(local.day) / days;
                local.day += (missed + 1) * days;
                next.due = zone.time_on(local.day, local.hour, local.minute);
            }
            // The rules have retired the zone. The timer keeps its offset from UTC until the zone is back.
            Err(error) => {
                tracing::warn!(target: "marchland_rules", "the timer {:?} ignores daylight saving: {error}", self.key);
                local.day += periods * days;
            }
        }
        Some(next)
    }
}
