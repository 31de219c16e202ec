//! Times as operators type them. A time without an offset is refused, because a guess could cost hours.

use jiff::{Span, SpanRelativeTo, Timestamp};

/// Allows for a node's clock that is a little ahead of this machine's.
const AHEAD_MAX_MS: u64 = 60_000;

/// Why a text is not a time in the past.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "the messages describe them")]
pub enum TimeError {
    #[error(
        "expected a time with Z or an offset, such as 2027-01-31T14:05:00Z or '2027-01-31 15:05+01:00', \
         or one such as '20 minutes ago'"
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
    Timestamp::from_second((unix_ms / 1000) as i64).map(|time| time.to_string()).unwrap_or_default()
}

/// Returns Unix milliseconds. A whole second means its end, so that the time in a list selects that row's backup.
pub fn parse_time(text: &str) -> Result<u64, TimeError> {
    parse(text, now_ms())
}

fn parse(text: &str, now_ms: u64) -> Result<u64, TimeError> {
    let at_ms = match text.trim() {
        "now" => Some(now_ms),
        // The library reads the comma of `1,000 seconds` as a decimal point.
        text if text.ends_with("ago") && !text.contains(',') => relative(text, now_ms),
        text => absolute(text),
    };
    match at_ms {
        None => Err(TimeError::Malformed),
        Some(at_ms) if at_ms > now_ms + AHEAD_MAX_MS => Err(TimeError::Future { at_ms, now_ms }),
        Some(at_ms) => Ok(at_ms),
    }
}

fn relative(text: &str, now_ms: u64) -> Option<u64> {
    let span: Span = text.parse().ok()?;
    let duration = span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?;
    now_ms.checked_add_signed(duration.as_millis().try_into().ok()?)
}

fn absolute(text: &str) -> Option<u64> {
    let time: Timestamp = text.parse().ok()?;
    let rest_ms = if text.contains(['.', ',']) { 0 } else { 999 };
    (time.as_millisecond() + rest_ms).try_into().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const AT_MS: u64 = 1_799_330_700_999;
    const NOW_MS: u64 = AT_MS + crate::manifest::HOUR_MS;

    #[test]
    fn standard_and_relative_times_are_read() {
        assert_eq!(timestamp(AT_MS), "2027-01-07T14:05:00Z");
        assert_eq!(parse("now", NOW_MS), Ok(NOW_MS));
        for text in [
            "2027-01-07T14:05:00Z",
            "2027-01-07T14:05:00.999Z",
            "20270107T140500Z",
            " 2027-01-07 14:05Z",
            "2027-01-07 15:05+01:00",
            "2027-01-07 15:05:00+0100",
            "2027-01-07 15:05:00.999+01",
            "2027-01-07T15:05+01:00[Europe/Paris]",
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
            "2026-02-30 14:05Z",
            "1969-01-01T00:01Z",
            "1,000 seconds ago",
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
        assert!(matches!(parse("2027-01-07 16:05Z", NOW_MS), Err(TimeError::Future { .. })));
    }
}
