//! Runs each function of the scripts' API in an endless loop, in a world at its limits. It fails if a loop takes more
//! than nine times as long as an empty one, or more than a handler's memory.
//!
//! ```sh
//! cargo run --release -p marchland-script --example api_cost [PART-OF-A-NAME]
//! ```

extern crate marchland_rules as marchland;

mod rows;
mod world;

use std::process::ExitCode;
use std::time::Duration;

use marchland_gdscript::limits::MEMORY_MAX_BYTES;
use peak_alloc::PeakAlloc;

use crate::rows::Row;
use crate::world::Bench;

#[global_allocator]
static HEAP: PeakAlloc = PeakAlloc;

/// An empty loop has the cheapest steps. Prices cannot rise to close the gap, because stored logs must replay.
const RATIO_MAX: f64 = 9.0;
/// A busy machine only ever adds time, so near the limit the least of several runs counts.
const RUNS: usize = 3;

struct Cost {
    time: Duration,
    bytes: usize,
    /// Why the loop has ended.
    end: String,
}

fn cpu_time() -> Duration {
    let counters = std::fs::read_to_string("/proc/thread-self/schedstat").expect("the benchmark needs Linux");
    Duration::from_nanos(counters.split(' ').next().and_then(|it| it.parse().ok()).expect("it starts with the time"))
}

fn measure(work: impl FnOnce() -> String) -> Cost {
    HEAP.reset_peak_usage();
    let (began, before) = (cpu_time(), HEAP.current_usage());
    let end = work();
    Cost { time: cpu_time() - began, bytes: HEAP.peak_usage().saturating_sub(before), end }
}

fn main() -> ExitCode {
    let wanted = std::env::args().nth(1).unwrap_or_default();
    let (all, missing) = (rows::all(), rows::missing());
    assert!(missing.is_empty(), "rows.txt lacks {missing:?}");
    let rows = Vec::from_iter(all.iter().filter(|row| row.is_baseline() || row.name.contains(&wanted)));
    let mut bench = Bench::new(&rows);
    let (mut empty, mut over) = (Duration::ZERO, Vec::new());
    println!("{:<36} {:<12} {:>6} {:>6} {:>6}  end", "function", "loop", "ms", "ratio", "MiB");
    for (number, row @ Row { name, place, .. }) in rows.iter().enumerate() {
        for form in place.forms() {
            let mut cost = bench.run(number, row, *form);
            for _ in 1..RUNS {
                if row.is_baseline() || (RATIO_MAX..2.0 * RATIO_MAX).contains(&cost.time.div_duration_f64(empty)) {
                    cost.time = cost.time.min(bench.run(number, row, *form).time);
                }
            }
            if row.is_baseline() && *form == rows::Form::Plain {
                empty = cost.time;
            }
            let (ratio, Cost { time, bytes, end }) = (cost.time.div_duration_f64(empty), cost);
            let (form, ms) = (format!("{form:?}"), time.as_millis());
            println!("{name:<36} {form:<12} {ms:>6} {ratio:>6.2} {:>6}  {end:.70}", bytes >> 20);
            if ratio > RATIO_MAX || bytes > MEMORY_MAX_BYTES || end.contains("has an error") {
                over.push(name);
            }
        }
    }
    over.dedup();
    println!("{} of {} rows are over a limit, or wrong: {over:?}", over.len(), rows.len());
    if over.is_empty() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}
