//! For tests: the opt-in to slow tests and latency checks, `cargo test -- --include-ignored`.

use std::time::Duration;

/// How long a test waits for something that has a tighter bound in a soak run.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Whether this test binary was asked to run the slow tests.
#[must_use]
pub fn is_requested() -> bool {
    std::env::args_os().any(|argument| argument == "--include-ignored" || argument == "--ignored")
}

/// The bound for a latency that a test measures by the wall clock: `milliseconds` in a soak run, which has the machine
/// to itself, and a generous timeout otherwise.
#[must_use]
pub fn latency_bound(milliseconds: u64) -> Duration {
    if is_requested() { Duration::from_millis(milliseconds) } else { TIMEOUT }
}
