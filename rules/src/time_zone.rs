//! Local time, by the rules that are in the game's content.
//!
//! A zone's rules never come from the machine or from the build. They are rows of a table, so the content hash covers
//! them, backups have them, and they change only by a publish or an upgrade.

use std::collections::BTreeMap;

use jiff::Timestamp;
use jiff::tz::{self, Offset};
use marchland_region_core::hash;

use crate::content::keep;
use crate::spelling::suggest;
use crate::time::{DAY_MS, time_of_day_ms};
use crate::{App, Bytes, Content, Ctx, Error, Message, OrRefuse, Result, Rules, ServiceCtx, SetupError, Time};

static UTC: TimeZone = TimeZone { name: "UTC", rules: tz::TimeZone::UTC, file: Bytes::new() };

/// The result for a date after the year 9999.
const NEVER: Time = Time::from_unix_ms(u64::MAX);

#[derive(Message)]
#[message(name = "MarchlandTimeZone")]
struct Row {
    id: String,
    /// The zone's file in the format of RFC 9636, in hexadecimal.
    tzif: String,
}

/// A game's zones, by their names.
#[derive(Default)]
pub(crate) struct Zones {
    own: BTreeMap<&'static str, TimeZone>,
    /// Those of later rules from which the world has gone back. Timers may still follow them.
    kept: BTreeMap<&'static str, TimeZone>,
}

impl Zones {
    pub(crate) fn names(&self) -> impl Iterator<Item = &'static str> {
        self.own.keys().chain(self.kept.keys()).copied()
    }

    /// The files of its own zones, and those of the kept ones.
    pub(crate) fn files(&self) -> [BTreeMap<String, Bytes>; 2] {
        [&self.own, &self.kept].map(|zones| zones.values().map(|it| (it.name.to_owned(), it.file.clone())).collect())
    }
}

/// One of the zones of [`App::time_zones`], or UTC.
///
/// Each day has each time of day exactly once. A time that the clocks skip is later by the length of the gap, so 2:30
/// becomes 3:30. A time that they repeat is the first of the two.
///
/// The methods panic if `hour:minute` is not a time of day.
#[derive(Debug)]
pub struct TimeZone {
    name: &'static str,
    rules: tz::TimeZone,
    file: Bytes,
}

impl TimeZone {
    fn read(name: &str, file: Bytes) -> Result<Self> {
        let rules = tz::TimeZone::tzif(name, &file).ok();
        let rules = rules.or_refuse("the zone's rules are damaged; run `marchland time-zones` to write them again")?;
        Ok(Self { name: keep(name), rules, file })
    }

    /// Such as `Europe/Berlin`.
    #[must_use]
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// How many seconds its clocks are ahead of UTC at a time.
    #[must_use]
    pub fn offset_s(&self, time: Time) -> i32 {
        self.rules.to_offset(timestamp(time.unix_ms()).unwrap_or(Timestamp::MAX)).seconds()
    }

    /// The local day that includes `time`, in days since 1970, if days begin at `hour:minute`.
    #[must_use]
    pub fn day(&self, time: Time, hour: u8, minute: u8) -> u64 {
        /// Clocks have been set back and forward by a whole day.
        const SHIFT_MAX_DAYS: u64 = 2;
        let date = time.unix_ms().saturating_add_signed(1000 * i64::from(self.offset_s(time))) / DAY_MS;
        let mut candidates = (date.saturating_sub(SHIFT_MAX_DAYS)..=date + 1).rev();
        candidates.find(|day| self.time_on(*day, hour, minute) <= time).unwrap_or(date)
    }

    /// When its clocks show `hour:minute` on a [day](TimeZone::day).
    #[must_use]
    pub fn time_on(&self, day: u64, hour: u8, minute: u8) -> Time {
        let shown = timestamp(day.saturating_mul(DAY_MS).saturating_add(time_of_day_ms(hour, minute)));
        let found = shown.and_then(|shown| self.rules.to_timestamp(Offset::UTC.to_datetime(shown)).ok());
        found.map_or(NEVER, |time| Time::from_unix_ms(u64::try_from(time.as_millisecond()).unwrap_or(0)))
    }

    /// The first time after `time` at which its clocks show `hour:minute`.
    #[must_use]
    pub fn next(&self, time: Time, hour: u8, minute: u8) -> Time {
        self.time_on(self.day(time, hour, minute) + 1, hour, minute)
    }
}

fn timestamp(unix_ms: u64) -> Option<Timestamp> {
    Timestamp::from_millisecond(unix_ms.try_into().ok()?).ok()
}

impl App {
    /// Loads the time zones that schedules can name, from the file that `marchland time-zones` writes.
    pub fn time_zones(&mut self, file: Content) -> &mut Self {
        let Some(table) = self.load_table::<Row>(file) else { return self };
        let mut zones = BTreeMap::new();
        let errors = table.errors(|row| {
            let zone = TimeZone::read(&row.id, hex::decode(&row.tzif).unwrap_or_default().into())?;
            zones.insert(zone.name, zone);
            Ok(())
        });
        self.errors.extend(errors.into_iter().map(SetupError::Table));
        self.add_table(table);
        self.time_zones.own = zones;
        self
    }

    /// Adds a zone of later rules, unless these have it or have retired it.
    pub(crate) fn keep_time_zone(&mut self, name: &str, file: Bytes) {
        if self.time_zones.own.contains_key(name) || self.retired.contains(&name) {
            return;
        }
        if let Ok(zone) = TimeZone::read(name, file) {
            self.track_setting(&format!("kept time zone {name}"), format_args!("{:016x}", hash(0, &zone.file)));
            self.time_zones.kept.insert(zone.name, zone);
        }
    }
}

impl Rules {
    /// See [`Ctx::time_zone`].
    pub fn time_zone(&self, name: &str) -> Result<&TimeZone> {
        /// The error is stored, and a player may have chosen the name.
        const SHOWN_MAX_BYTES: usize = 64;
        if name == UTC.name {
            return Ok(&UTC);
        }
        let zones = &self.app.time_zones;
        zones.own.get(name).or(zones.kept.get(name)).ok_or_else(|| {
            let name = &name[..name.floor_char_boundary(SHOWN_MAX_BYTES)];
            let hint = suggest(name, zones.names());
            Error::NoTimeZone(format!("`{name}`{hint}"))
        })
    }
}

impl<'a> Ctx<'a> {
    /// `UTC`, or a zone of [`App::time_zones`] such as `Europe/Berlin`.
    pub fn time_zone(&self, name: &str) -> Result<&'a TimeZone> {
        self.rules.time_zone(name)
    }
}

impl<'a> ServiceCtx<'a> {
    /// See [`Ctx::time_zone`].
    pub fn time_zone(&self, name: &str) -> Result<&'a TimeZone> {
        self.rules.time_zone(name)
    }
}
