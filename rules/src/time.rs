//! Points in time.

use std::fmt;
use std::ops::{Add, Sub};
use std::time::Duration;

const MINUTE_MS: u64 = 60_000;
pub(crate) const DAY_MS: u64 = 24 * 60 * MINUTE_MS;

/// A point in real time, with millisecond precision. Rules get it from [`Ctx::now`](crate::Ctx::now).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Time(u64);

impl Time {
    /// From milliseconds since 1970.
    #[must_use]
    pub const fn from_unix_ms(ms: u64) -> Self {
        Self(ms)
    }

    /// Milliseconds since 1970.
    #[must_use]
    pub const fn unix_ms(self) -> u64 {
        self.0
    }

    /// Days since 1970 in UTC, for example to allow something once a day.
    #[must_use]
    pub const fn day(self) -> u64 {
        self.0 / DAY_MS
    }

    /// The first time after this one at which a UTC clock shows `hour:minute`.
    ///
    /// # Panics
    /// If that is not a time of day.
    #[must_use]
    pub fn next_utc(self, hour: u8, minute: u8) -> Self {
        let today = self.day() * DAY_MS + time_of_day_ms(hour, minute);
        Self(if today > self.0 { today } else { today + DAY_MS })
    }
}

/// The milliseconds since midnight. It panics unless `hour:minute` is a time of day.
pub(crate) fn time_of_day_ms(hour: u8, minute: u8) -> u64 {
    assert!(hour < 24 && minute < 60, "{hour}:{minute:02} is not a time of day");
    (u64::from(hour) * 60 + u64::from(minute)) * MINUTE_MS
}

pub(crate) fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

impl Add<Duration> for Time {
    type Output = Self;

    fn add(self, later: Duration) -> Self {
        Self(self.0.saturating_add(millis(later)))
    }
}

/// Zero if the other time is later.
impl Sub for Time {
    type Output = Duration;

    fn sub(self, earlier: Self) -> Duration {
        Duration::from_millis(self.0.saturating_sub(earlier.0))
    }
}

/// The time of day in UTC.
impl fmt::Display for Time {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.0 % DAY_MS / 1000;
        write!(f, "{:02}:{:02}:{:02} UTC", seconds / 3600, seconds / 60 % 60, seconds % 60)
    }
}
