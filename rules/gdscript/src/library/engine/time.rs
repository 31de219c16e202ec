//! `Time`. Its clock is the host's, and the system's zone is UTC.

use jiff::SignedDuration;
use jiff::civil::{Date, date};

use super::EngineClass;
use crate::library::numerals::read_int;
use crate::library::{float, int};
use crate::run::{Error, Evaluator, Outcome, Value, ensure};
use crate::types::Kind;

const SECONDS_PER_DAY: i64 = 86_400;
/// The calendar repeats after an era, which extends the years of `jiff` to all that Godot has.
const YEARS_PER_ERA: i64 = 400;
const DAYS_PER_ERA: i64 = 146_097;
const EPOCH: Date = date(1970, 1, 1);
const CALENDAR_STEPS: usize = 32;

const ALL_KEYS: &[&str] = &["year", "month", "day", "weekday", "hour", "minute", "second"];
const DATE_KEYS: &[&str] = &["year", "month", "day", "weekday"];
const TIME_KEYS: &[&str] = &["hour", "minute", "second"];
/// In the order of [`Moment::parts`].
const PART_KEYS: [&str; 6] = ["year", "month", "day", "hour", "minute", "second"];

pub(super) const CLASS: EngineClass = EngineClass {
    name: "Time",
    base: "RefCounted",
    is_singleton: true,
    declarations: "enum Month { MONTH_JANUARY = 1, MONTH_FEBRUARY, MONTH_MARCH, MONTH_APRIL, MONTH_MAY, MONTH_JUNE, \
        MONTH_JULY, MONTH_AUGUST, MONTH_SEPTEMBER, MONTH_OCTOBER, MONTH_NOVEMBER, MONTH_DECEMBER }\n\
        enum Weekday { WEEKDAY_SUNDAY, WEEKDAY_MONDAY, WEEKDAY_TUESDAY, WEEKDAY_WEDNESDAY, WEEKDAY_THURSDAY, \
        WEEKDAY_FRIDAY, WEEKDAY_SATURDAY }",
    methods: &[
        ("get_datetime_dict_from_unix_time(unix_time_val: int) -> Dictionary", |e, a| {
            Moment::at(a.int(0)).to_dictionary(e, ALL_KEYS)
        }),
        ("get_date_dict_from_unix_time(unix_time_val: int) -> Dictionary", |e, a| {
            Moment::at(a.int(0)).to_dictionary(e, DATE_KEYS)
        }),
        ("get_time_dict_from_unix_time(unix_time_val: int) -> Dictionary", |e, a| {
            Moment::at(a.int(0)).to_dictionary(e, TIME_KEYS)
        }),
        ("get_datetime_string_from_unix_time(unix_time_val: int, use_space: bool = false) -> String", |e, a| {
            text(e, &Moment::at(a.int(0)).text(a.flag(1, false)))
        }),
        ("get_date_string_from_unix_time(unix_time_val: int) -> String", |e, a| {
            text(e, &Moment::at(a.int(0)).date_text())
        }),
        ("get_time_string_from_unix_time(unix_time_val: int) -> String", |e, a| {
            text(e, &Moment::at(a.int(0)).time_text())
        }),
        ("get_datetime_dict_from_datetime_string(datetime: String, weekday: bool) -> Dictionary", |e, a| {
            Moment::parse(e, a.get(0))?.to_dictionary(e, if a.flag(1, false) { ALL_KEYS } else { &PART_KEYS })
        }),
        ("get_datetime_string_from_datetime_dict(datetime: Dictionary, use_space: bool) -> String", |e, a| {
            let moment = Moment::from_dictionary(e, a.get(0))?.validated()?;
            text(e, &moment.text(a.flag(1, false)))
        }),
        ("get_unix_time_from_datetime_dict(datetime: Dictionary) -> int", |e, a| {
            int(Moment::from_dictionary(e, a.get(0))?.validated()?.unix_time()?)
        }),
        ("get_unix_time_from_datetime_string(datetime: String) -> int", |e, a| {
            int(Moment::parse(e, a.get(0))?.validated()?.unix_time()?)
        }),
        ("get_offset_string_from_offset_minutes(offset_minutes: int) -> String", |e, a| {
            let sign = if a.int(0) < 0 { '-' } else { '+' };
            let minutes = a.int(0).unsigned_abs();
            text(e, &format!("{sign}{:02}:{:02}", minutes / 60, minutes % 60))
        }),
        ("get_datetime_dict_from_system(utc: bool = false) -> Dictionary", |e, _| {
            let dictionary = now(e)?.to_dictionary(e, ALL_KEYS)?;
            let key = e.string("dst")?;
            e.insert(dictionary, key, Value::Bool(false)).map(|()| dictionary)
        }),
        ("get_date_dict_from_system(utc: bool = false) -> Dictionary", |e, _| now(e)?.to_dictionary(e, DATE_KEYS)),
        ("get_time_dict_from_system(utc: bool = false) -> Dictionary", |e, _| now(e)?.to_dictionary(e, TIME_KEYS)),
        ("get_datetime_string_from_system(utc: bool = false, use_space: bool = false) -> String", |e, a| {
            now(e).and_then(|now| text(e, &now.text(a.flag(1, false))))
        }),
        ("get_date_string_from_system(utc: bool = false) -> String", |e, _| {
            now(e).and_then(|now| text(e, &now.date_text()))
        }),
        ("get_time_string_from_system(utc: bool = false) -> String", |e, _| {
            now(e).and_then(|now| text(e, &now.time_text()))
        }),
        ("get_time_zone_from_system() -> Dictionary", |e, _| {
            let entries = [[e.string("bias")?, Value::Int(0)], [e.string("name")?, e.string("UTC")?]];
            e.map(Kind::Dictionary.into(), &entries)
        }),
        ("get_unix_time_from_system() -> float", |e, _| float(e.host.unix_time_ms()? as f64 / 1000.0)),
        // Ticks count from 1970, so their differences stay valid across restarts and regions.
        ("get_ticks_msec() -> int", |e, _| int(e.host.unix_time_ms()?)),
        ("get_ticks_usec() -> int", |e, _| int(e.host.unix_time_ms()?.checked_mul(1000).ok_or(Error::Overflow)?)),
    ],
};

fn now(e: &mut Evaluator<'_>) -> Outcome<Moment> {
    Ok(Moment::at(e.host.unix_time_ms()?.div_euclid(1000)))
}

fn text(e: &mut Evaluator<'_>, text: &str) -> Outcome {
    e.spend(CALENDAR_STEPS)?;
    e.string(text)
}

/// A date and a time of day, which need not exist.
#[derive(Clone, Copy)]
struct Moment {
    year: i64,
    month: i64,
    day: i64,
    hour: i64,
    minute: i64,
    second: i64,
}

impl Moment {
    const START: Self = Self { year: 1970, month: 1, day: 1, hour: 0, minute: 0, second: 0 };

    fn parts(&mut self) -> [&mut i64; 6] {
        [&mut self.year, &mut self.month, &mut self.day, &mut self.hour, &mut self.minute, &mut self.second]
    }

    fn at(unix_time: i64) -> Self {
        let days = unix_time.div_euclid(SECONDS_PER_DAY);
        let seconds = unix_time.rem_euclid(SECONDS_PER_DAY);
        let date = EPOCH + SignedDuration::from_secs(days.rem_euclid(DAYS_PER_ERA) * SECONDS_PER_DAY);
        Self {
            year: i64::from(date.year()) + days.div_euclid(DAYS_PER_ERA) * YEARS_PER_ERA,
            month: date.month().into(),
            day: date.day().into(),
            hour: seconds / 3600,
            minute: seconds / 60 % 60,
            second: seconds % 60,
        }
    }

    /// Like Godot, it ignores a zone and the fraction of a second, and reads other text as the start of 1970.
    fn parse(e: &mut Evaluator<'_>, string: Value) -> Outcome<Self> {
        let text = e.text(string)?;
        e.spend(CALENDAR_STEPS + text.len() / 4)?;
        let has_inner = |sign: &char| text.find(*sign).is_some_and(|at| at > 0);
        let (date, time) = if let Some(separator) = ['T', ' '].into_iter().find(has_inner) {
            let mut halves = text.split(separator);
            (halves.next(), halves.next())
        } else if text.chars().skip(1).any(|c| c == '-') {
            (Some(&*text), None)
        } else {
            (None, has_inner(&':').then_some(&*text))
        };
        let mut moment = Self::START;
        if let Some(date) = date {
            [moment.year, moment.month, moment.day] = numbers(date, '-', "a date must look like 2030-12-31")?;
            if text.starts_with('-') {
                moment.year = -moment.year;
            }
        }
        if let Some(time) = time {
            [moment.hour, moment.minute, moment.second] = numbers(time, ':', "a time must look like 23:59:00")?;
        }
        Ok(moment)
    }

    fn from_dictionary(e: &mut Evaluator<'_>, dictionary: Value) -> Outcome<Self> {
        ensure(e.size(dictionary)? > 0, "the dictionary of a date and time is empty")?;
        e.spend(CALENDAR_STEPS)?;
        let mut moment = Self::START;
        for (key, part) in PART_KEYS.into_iter().zip(moment.parts()) {
            let key = e.string(key)?;
            match e.find_entry(dictionary, key)? {
                Some((_, Value::Null)) => *part = 0,
                Some((_, value)) => *part = e.coerce(Kind::Int, value)?.int().unwrap_or_default(),
                None => {}
            }
        }
        Ok(moment)
    }

    fn to_dictionary(mut self, e: &mut Evaluator<'_>, keys: &[&str]) -> Outcome {
        e.spend(CALENDAR_STEPS + keys.len())?;
        let mut entries = Vec::with_capacity(keys.len());
        for key in keys {
            let value = match PART_KEYS.iter().position(|part| part == key) {
                Some(at) => *self.parts()[at],
                None => self.weekday()?,
            };
            entries.push([e.string(key)?, Value::Int(value)]);
        }
        e.map(Kind::Dictionary.into(), &entries)
    }

    /// The first day of the same month in the first era.
    fn month_start(self) -> Outcome<Date> {
        let year = self.year.rem_euclid(YEARS_PER_ERA) as i16;
        let start = i8::try_from(self.month).ok().and_then(|month| Date::new(year, month, 1).ok());
        start.ok_or_else(|| Error::Invalid("the month must be from 1 to 12").into())
    }

    fn weekday(self) -> Outcome<i64> {
        Ok((i64::from(self.month_start()?.weekday().to_sunday_zero_offset()) + self.day - 1).rem_euclid(7))
    }

    fn validated(self) -> Outcome<Self> {
        let days = self.month_start()?.days_in_month().into();
        ensure((1..=days).contains(&self.day), "the month has no such day")?;
        ensure((0..24).contains(&self.hour), "the hour must be from 0 to 23")?;
        ensure((0..60).contains(&self.minute), "the minute must be from 0 to 59")?;
        ensure((0..60).contains(&self.second), "the second must be from 0 to 59")?;
        Ok(self)
    }

    /// Of a validated moment.
    fn unix_time(self) -> Outcome<i64> {
        let of_month = (self.day - 1) * SECONDS_PER_DAY + self.hour * 3600 + self.minute * 60 + self.second;
        let in_first_era = self.month_start()?.duration_since(EPOCH).as_secs() + of_month;
        let of_eras = i128::from(self.year.div_euclid(YEARS_PER_ERA)) * i128::from(DAYS_PER_ERA * SECONDS_PER_DAY);
        i64::try_from(of_eras + i128::from(in_first_era)).map_err(|_| Error::Overflow.into())
    }

    fn date_text(self) -> String {
        format!("{:04}-{:02}-{:02}", self.year, self.month, self.day)
    }

    fn time_text(self) -> String {
        format!("{:02}:{:02}:{:02}", self.hour, self.minute, self.second)
    }

    fn text(self, uses_space: bool) -> String {
        [self.date_text(), self.time_text()].join(if uses_space { " " } else { "T" })
    }
}

/// The first number of each of the first three parts.
fn numbers(text: &str, separator: char, otherwise: &'static str) -> Outcome<[i64; 3]> {
    let mut parts = text.split(separator).filter(|part| !part.is_empty());
    let mut next = || -> Outcome<i64> {
        let part = parts.next().ok_or(Error::Invalid(otherwise))?;
        let part = part.trim_start_matches(|c| !matches!(c, '0'..='9' | '+' | '-'));
        let after = part.strip_prefix(['+', '-']).unwrap_or(part).trim_start_matches(|c: char| c.is_ascii_digit());
        let number = read_int(&part[..part.len() - after.len()])?;
        Ok(i32::try_from(number).map_err(|_| Error::Overflow)?.into())
    };
    Ok([next()?, next()?, next()?])
}
