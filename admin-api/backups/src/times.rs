//! Times as operators type and paste them. A time without a zone is refused, because a guess could cost hours.

use time::format_description::well_known::{Iso8601, Rfc3339};
use time::{OffsetDateTime, PrimitiveDateTime, format_description};

use crate::manifest::{DAY_MS, HOUR_MS};

/// Allows for a node's clock that is a little ahead of this machine's.
const AHEAD_MAX_MS: u64 = 60_000;
const WEEKDAYS: [&str; 7] = ["MON", "TUE", "WED", "THU", "FRI", "SAT", "SUN"];
const MONTH: &str = "[first [[month repr:long case_sensitive:false]] [[month repr:short case_sensitive:false]]]";
const MINUTE: &str = "[minute][optional [:[second][optional [.[subsecond]]]]]";
const CLOCKS: [&str; 2] = ["[hour padding:none]:MINUTE", "[hour padding:none repr:12]:MINUTE[optional [ ]][period]"];
/// None has a numeric day and month before the year, because their order depends on the country.
const LAYOUTS: [&str; 6] = [
    "[year]-[month]-[day][first [T] [ ]]CLOCK",
    "[year]/[month]/[day] CLOCK",
    "[day padding:none] MONTH [year] CLOCK",
    "[day]/MONTH/[year]:CLOCK",
    "MONTH [day padding:none] [year] CLOCK",
    "MONTH [day padding:none] CLOCK [year]",
];

/// Why a text is not a time in the past.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe them")]
pub enum TimeError {
    #[error(
        "expected a time with its zone as UTC or an offset, such as 2027-01-31T14:05:00Z, '2027-01-31 15:05 +01:00' \
         or '20 minutes ago'"
    )]
    Malformed,
    #[error("{} is in the future, since it is now {}: check the time zone", timestamp(*.at_ms), timestamp(*.now_ms))]
    Future { at_ms: u64, now_ms: u64 },
}

/// This machine's Unix time.
#[must_use]
pub fn now_ms() -> u64 {
    std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}

/// A Unix time in RFC 3339, to the second.
#[must_use]
pub fn timestamp(unix_ms: u64) -> String {
    let time = OffsetDateTime::from_unix_timestamp((unix_ms / 1000) as i64).ok();
    time.and_then(|time| time.format(&Rfc3339).ok()).unwrap_or_default()
}

/// Returns Unix milliseconds. A whole second means its end, so that the time in a list selects that row's backup.
pub fn parse_time(text: &str) -> Result<u64, TimeError> {
    parse(text, now_ms())
}

fn parse(text: &str, now_ms: u64) -> Result<u64, TimeError> {
    let text = text.trim().to_uppercase().replace('\u{2212}', "-");
    match relative(&text, now_ms).or_else(|| unix(&text)).or_else(|| calendar(&text)) {
        None => Err(TimeError::Malformed),
        Some(at_ms) if at_ms > now_ms + AHEAD_MAX_MS => Err(TimeError::Future { at_ms, now_ms }),
        Some(at_ms) => Ok(at_ms),
    }
}

fn relative(text: &str, now_ms: u64) -> Option<u64> {
    if text == "NOW" {
        return Some(now_ms);
    }
    let (count, unit) = text.strip_suffix("AGO")?.split_at(text.find(|c: char| !c.is_ascii_digit())?);
    let unit_ms = match unit.trim() {
        "S" | "SECOND" | "SECONDS" => 1000,
        "M" | "MIN" | "MINUTE" | "MINUTES" => 60_000,
        "H" | "HOUR" | "HOURS" => HOUR_MS,
        "D" | "DAY" | "DAYS" => DAY_MS,
        _ => return None,
    };
    now_ms.checked_sub(count.parse::<u64>().ok()?.checked_mul(unit_ms)?)
}

fn unix(text: &str) -> Option<u64> {
    let digits = text.trim_start_matches('@');
    let number: u64 = digits.parse().ok()?;
    match digits.len() {
        10 => Some(number * 1000 + 999),
        13 => Some(number),
        _ => None,
    }
}

fn calendar(text: &str) -> Option<u64> {
    let time = OffsetDateTime::parse(text, &Iso8601::PARSING).ok().or_else(|| informal(text))?;
    let rest_ms = if text.contains('.') || time.nanosecond() != 0 { 0 } else { 999 };
    u64::try_from(time.unix_timestamp_nanos() / 1_000_000 + rest_ms).ok()
}

fn informal(text: &str) -> Option<OffsetDateTime> {
    // JavaScript and Java append the zone's name in brackets.
    let text = text.split(['(', '[']).next()?.replace(", ", " ").replace(',', ".");
    let text = text.replace("UTC", "Z").replace("GMT", "Z");
    let clock = text.find(':')?;
    let (before, rest) = text.split_at(clock + text[clock..].find(['Z', '+', '-'])?);
    let rest = rest.replace("Z +", "+").replace("Z -", "-");
    let (zone, after) = rest.split_once(' ').unwrap_or((&rest, ""));
    // `date` puts the year after the zone, and Go the zone's name.
    let local = format!("{before} {}", after.trim_end_matches(char::is_alphabetic));
    let words = local.split_whitespace().filter(|word| !WEEKDAYS.iter().any(|day| word.starts_with(day)));
    let local = Vec::from_iter(words).join(" ");
    let mut layouts = LAYOUTS.iter().flat_map(|layout| CLOCKS.map(|clock| layout.replace("CLOCK", clock)));
    let time = layouts.find_map(|layout| {
        let layout = layout.replace("MONTH", MONTH).replace("MINUTE", MINUTE);
        PrimitiveDateTime::parse(&local, &format_description::parse_owned::<2>(&layout).ok()?).ok()
    })?;
    Some(time.assume_offset(offset(zone.trim_start_matches('Z'))?))
}

fn offset(text: &str) -> Option<time::UtcOffset> {
    if text.is_empty() {
        return Some(time::UtcOffset::UTC);
    }
    let layout = "[offset_hour sign:mandatory padding:none][optional [[optional [:]][offset_minute]]]";
    time::UtcOffset::parse(text, &format_description::parse_owned::<2>(layout).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const AT_MS: u64 = 1_799_330_700_999;
    const NOW_MS: u64 = AT_MS + HOUR_MS;

    #[test]
    fn times_are_read_as_people_and_tools_write_them() {
        for text in [
            "2027-01-07T14:05:00Z",
            "2027-01-07T14:05:00.999Z",
            "20270107T140500Z",
            " 2027-01-07 14:05 utc",
            "2027-01-07 15:05 +01:00",
            "2027-01-07T15:05 +01:00",
            "2027-01-07 15:05:00 +0100",
            "2027-01-07 15:05:00.999+01",
            "2027-01-07 14:05:00,999 GMT",
            "2027-01-07 15:05:00 UTC+01:00",
            "2027-01-07 15:05:00 UTC +1",
            "2027-01-07 10:35 \u{2212}03:30",
            "2027-01-07 15:05:00 +0100 CET",
            "2027-01-07T15:05+01:00[Europe/Paris]",
            "2027/01/07 9:05 GMT-5",
            "Thu, 07 Jan 2027 14:05:00 +0000",
            "Thu Jan 7 19:35:00 2027 +0530",
            "Thu Jan  7 14:05:00 UTC 2027",
            "Thu Jan 07 2027 15:05:00 GMT+0100 (Central European Standard Time)",
            "January 7, 2027, 2:05\u{202f}PM UTC",
            "07/Jan/2027:14:05:00 +0000",
            "@1799330700",
            "1799330700999",
            "60 minutes ago",
            "1h ago",
        ] {
            assert_eq!(parse(text, NOW_MS), Ok(AT_MS), "{text}");
        }
    }

    #[test]
    fn a_time_needs_its_zone() {
        for text in [
            "2027-01-07 14:05",
            "2027-01-07T14:05:00",
            "2027-01-07 14:05 CST",
            "2027-01-07 14:05 NZDT",
            "01/07/2027 14:05 UTC",
            "2026-02-30 14:05 UTC",
            "1969-01-01T00:01Z",
            "вчера в 12:00",
            "42",
            "ago",
            "",
        ] {
            assert_eq!(parse(text, NOW_MS), Err(TimeError::Malformed), "{text}");
        }
    }

    #[test]
    fn a_time_in_the_future_is_refused() {
        assert!(matches!(parse("2027-01-07 16:05 UTC", NOW_MS), Err(TimeError::Future { .. })));
    }
}
