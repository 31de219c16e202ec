//! Where `print` writes.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use marchland::dynamic::unless_repeated;
use marchland::testing::is_second_replica;

use crate::limits::{PRINTED_BURST_BYTES, PRINTED_BYTES_PER_SECOND, PRINTED_LINE_MAX_BYTES};
use crate::run::Scope;

/// The time, level, target and region that the log adds to a line.
const PREFIX_BYTES: usize = 128;
const REPORT_EVERY: Duration = Duration::from_secs(10);
const TAB_COLUMNS: usize = 8;

/// The lines of the running test.
pub(crate) type TestOutput = Arc<Mutex<Vec<String>>>;

#[derive(Clone)]
pub(crate) enum Output {
    Log(Arc<Mutex<Allowance>>),
    Test(TestOutput),
}

impl Output {
    pub(crate) fn log() -> Self {
        Self::Log(Arc::default())
    }

    /// A test shows no log, so it gets the line with what scripts print.
    pub(crate) fn show_in_test(&self, line: String) {
        if let Self::Test(_) = self {
            self.print(&Scope::None, vec![line]);
        }
    }

    /// Whether `breakpoint` prints the stack. A node turns this target on if it has a log for the rules, as in `dev`.
    pub(crate) fn shows_breakpoints(&self) -> bool {
        matches!(self, Self::Test(_)) || tracing::enabled!(target: "marchland_breakpoint", tracing::Level::DEBUG)
    }

    /// Whether the next line would be shown, however long it is.
    pub(crate) fn has_room(&self) -> bool {
        let Self::Log(allowance) = self else { return true };
        let allowance = allowance.lock().unwrap_or_else(PoisonError::into_inner);
        allowance.full_after(clock(), PRINTED_LINE_MAX_BYTES).is_some()
    }

    pub(crate) fn print(&self, scope: &Scope<'_, '_>, lines: Vec<String>) {
        if matches!(self, Self::Test(_)) && (matches!(scope, Scope::Setup(..)) || is_second_replica()) {
            return;
        }
        let (output, is_service) = (self.clone(), matches!(scope, Scope::Service(_)));
        unless_repeated(move || output.write(is_service, lines));
    }

    fn write(&self, is_service: bool, mut lines: Vec<String>) {
        match self {
            Self::Test(output) => output.lock().unwrap_or_else(PoisonError::into_inner).extend(lines),
            Self::Log(allowance) => {
                if !marchland::dynamic::logs_everything() {
                    allowance.lock().unwrap_or_else(PoisonError::into_inner).limit(clock(), &mut lines);
                }
                for line in lines {
                    if is_service {
                        tracing::info!(target: "marchland_service", "{line}");
                    } else {
                        tracing::info!(target: "marchland_script", "{line}");
                    }
                }
            }
        }
    }
}

/// A printed line as it is shown. Logs and terminals escape control characters, so its tabs become spaces.
pub(crate) fn shown_line(line: &str) -> String {
    let (mut shown, mut column) = (String::new(), 0);
    for c in line.chars() {
        let (c, count) = if c == '\t' { (' ', TAB_COLUMNS - column % TAB_COLUMNS) } else { (c, 1) };
        if shown.len() + count * c.len_utf8() > PRINTED_LINE_MAX_BYTES {
            break;
        }
        shown.extend(std::iter::repeat_n(c, count));
        column = if c == '\n' { 0 } else { column + count };
    }
    shown
}

#[allow(clippy::disallowed_methods, reason = "it decides only what is logged")]
fn clock() -> Instant {
    Instant::now()
}

/// Keeps a `print` that was left in a system from filling the disk.
#[derive(Default)]
pub(crate) struct Allowance {
    /// When the whole burst is available again.
    full_at: Option<Instant>,
    dropped: u64,
    reported_at: Option<Instant>,
}

impl Allowance {
    /// What [`Self::full_at`] becomes with a line. `None` if the line does not fit.
    fn full_after(&self, now: Instant, line_bytes: usize) -> Option<Instant> {
        let time_for = |bytes: usize| Duration::from_secs_f64(bytes as f64 / PRINTED_BYTES_PER_SECOND as f64);
        let full_at = self.full_at.unwrap_or(now).max(now) + time_for(PREFIX_BYTES + line_bytes);
        (full_at <= now + time_for(PRINTED_BURST_BYTES)).then_some(full_at)
    }

    /// Drops the lines that exceed it, and now and then adds one that counts them.
    fn limit(&mut self, now: Instant, lines: &mut Vec<String>) {
        lines.retain(|line| {
            let full_at = self.full_after(now, line.len());
            if full_at.is_some() {
                self.full_at = full_at;
            } else {
                self.dropped += 1;
            }
            full_at.is_some()
        });
        if self.dropped > 0 && self.reported_at.is_none_or(|at| now >= at + REPORT_EVERY) {
            let dropped = std::mem::take(&mut self.dropped);
            lines.push(format!("scripts print more than a node logs; {dropped} lines were dropped"));
            self.reported_at = Some(now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_is_cut_to_the_rate_and_counted() {
        let (mut allowance, start) = (Allowance::default(), clock());
        let mut logged = Vec::new();
        for tick in 0..=1200 {
            let mut lines = vec!["x".repeat(1024 - PREFIX_BYTES); 100];
            allowance.limit(start + Duration::from_millis(50 * tick), &mut lines);
            logged.extend(lines);
        }
        let reports = logged.iter().filter(|line| line.ends_with("lines were dropped")).count();
        assert_eq!((logged.len() - reports, reports), (1024 + 60 * 16, 6));
    }
}
