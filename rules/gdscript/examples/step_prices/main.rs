//! Repeats the most expensive calls of the library until a handler's budget ends. It fails if a loop takes much longer
//! than the first one, or uses much more than a handler's memory. It needs Linux.
//!
//! ```sh
//! cargo run --release -p marchland-gdscript --example step_prices [PART-OF-A-NAME [CASES]]
//! ```

use std::error::Error;
use std::time::Duration;

use marchland_gdscript::limits::{MEMORY_MAX_BYTES, STEPS_MAX};
use marchland_gdscript::{Machine, Printed, Source, compile};
use peak_alloc::PeakAlloc;

#[global_allocator]
static HEAP: PeakAlloc = PeakAlloc;

const RATIO_MAX: f64 = 5.0;
/// A vector that grows has up to twice the room that it needs.
const PEAK_MAX_BYTES: usize = 2 * MEMORY_MAX_BYTES;
/// A busy machine only ever adds time, so the least of several runs counts.
const RUNS: usize = 3;

struct Cost {
    time: Duration,
    bytes: usize,
    /// Why the loop has ended.
    end: marchland_gdscript::Error,
}

fn cpu_time() -> Result<Duration, Box<dyn Error>> {
    let counters = std::fs::read_to_string("/proc/thread-self/schedstat")?;
    Ok(Duration::from_nanos(counters.split(' ').next().unwrap_or_default().parse()?))
}

/// The setup has a budget of its own, as if a constant or a resource held its result.
fn measure(setup: &str, statement: &str) -> Result<Cost, Box<dyn Error>> {
    let helpers = include_str!("helpers.gd");
    let source = format!("{helpers}\nfunc set_up(): {setup}\nfunc repeat():\n\tfor i in 1 << 30: {statement}\n");
    let program = compile(&[Source::new("case.gd", &source)])?;
    let script = program.script("case.gd").ok_or("no script")?;
    let mut machine = Machine::new(program.into())?;
    let host = &mut Printed::default();
    let budget = machine.budget();
    machine.reset(10 * STEPS_MAX);
    let case = machine.run(host).call_named(script, "new", &[])?;
    machine.run(host).call_named(case, "set_up", &[])?;
    machine.set_budget(budget);
    HEAP.reset_peak_usage();
    let bytes_before = HEAP.current_usage();
    let began = cpu_time()?;
    let end = machine.run(host).call_named(case, "repeat", &[]).err().ok_or("the loop has ended")?.error;
    Ok(Cost { time: cpu_time()? - began, bytes: HEAP.peak_usage() - bytes_before, end })
}

fn main() -> Result<(), Box<dyn Error>> {
    let wanted = std::env::args().nth(1).unwrap_or_default();
    let cases = std::env::args().nth(2).map_or(Ok(include_str!("cases.txt").into()), std::fs::read_to_string)?;
    let mut baseline = None;
    let mut over = Vec::new();
    println!("{:<28} {:>6} {:>6} {:>6}  end", "case", "ms", "ratio", "MiB");
    for line in cases.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let [name, setup, statement] = Vec::from_iter(line.split(" | "))[..] else { return Err(line.into()) };
        if baseline.is_some() && !name.contains(&wanted) {
            continue;
        }
        let mut cost = measure(setup, statement).map_err(|error| format!("{name}: {error}"))?;
        for _ in 1..RUNS {
            if baseline.is_none_or(|it| (RATIO_MAX..2.0 * RATIO_MAX).contains(&cost.time.div_duration_f64(it))) {
                cost.time = cost.time.min(measure(setup, statement)?.time);
            }
        }
        let Cost { time, bytes, end } = cost;
        let ratio = time.div_duration_f64(*baseline.get_or_insert(time));
        println!("{name:<28} {:>6} {ratio:>6.2} {:>6}  {end}", time.as_millis(), bytes >> 20);
        let used_its_budget = matches!(end, marchland_gdscript::Error::Steps | marchland_gdscript::Error::Memory);
        if ratio > RATIO_MAX || bytes > PEAK_MAX_BYTES || !used_its_budget {
            over.push(name);
        }
    }
    if over.is_empty() { Ok(()) } else { Err(format!("over a limit, or wrong: {}", over.join(", ")).into()) }
}
