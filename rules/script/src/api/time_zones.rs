//! Local time.

use marchland::{Content, Time, TimeZone};

use super::Function;
use super::convert::{NULL, Name, Text};
use crate::handler::OnRegion;
use crate::limits::WORK_STEPS;
use crate::run::{Env, Failure, Outcome, Scope, misuse};

pub(super) fn check_time_of_day(hour: u8, minute: u8) -> Outcome<()> {
    if hour < 24 && minute < 60 { Ok(()) } else { misuse(format!("{hour}:{minute:02} is not a time of day")) }
}

impl Env<'_, '_, '_> {
    /// An unknown name ends the handler, because the search for a similar one is not charged.
    pub(super) fn time_zone(&mut self, name: &str) -> Outcome<&TimeZone> {
        self.values.spend(WORK_STEPS)?;
        self.rules()?.time_zone(name).map_err(|error| Failure::Misuse(error.to_string()))
    }

    fn time_or_now(&mut self, time: Option<Time>) -> Outcome<Time> {
        match (time, &self.host.scope) {
            (Some(time), _) => Ok(time),
            (None, Scope::Test(_)) => Ok(self.world()?.now()),
            (None, Scope::Service(cx)) => Ok(cx.now()),
            (None, _) => Ok(self.view()?.now()),
        }
    }
}

pub(super) const APP: &[Function] = functions! {
    /// Loads the time zones that the game can name, from the file that `marchland time-zones` writes.
    fn time_zones(e, path: Content) { e.app()?.time_zones(path); }
    /// Like `every`, once a day, when the clocks of a time zone show this hour and minute.
    fn every_day(e, hour: u8, minute: u8, time_zone: Name, system: OnRegion) {
        check_time_of_day(hour, minute)?;
        e.add(system.0, |app, it| app.every_day(hour, minute, time_zone, it.on_region()))?;
    }
};

pub(super) const CLOCK: &[Function] = functions! {
    /// The next time at which the clocks of a time zone show this hour and minute.
    fn next_local(e, hour: u8, minute: u8, time_zone: Text) -> Time {
        check_time_of_day(hour, minute)?;
        let now = e.time_or_now(None)?;
        e.time_zone(&time_zone)?.next(now, hour, minute)
    }
    /// Today's number in a time zone, if days begin at this hour and minute. Store it to allow something once a day.
    fn local_day(e, hour: u8, minute: u8, time_zone: Text) -> u64 {
        check_time_of_day(hour, minute)?;
        let now = e.time_or_now(None)?;
        e.time_zone(&time_zone)?.day(now, hour, minute)
    }
    /// The seconds by which a time zone is ahead of UTC, now or at another time. Add them to that time to get the local
    /// date from `Time`.
    fn utc_offset(e, time_zone: Text, time: Option<Time> = NULL) -> i64 {
        let time = e.time_or_now(time)?;
        e.time_zone(&time_zone)?.offset_s(time).into()
    }
};
