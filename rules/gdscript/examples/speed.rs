//! Times the evaluator next to Rust, and the compiler on 10,000 lines.

#![allow(clippy::disallowed_methods, reason = "a benchmark")]

use std::hint::black_box;
use std::time::{Duration, Instant};

use marchland_gdscript::{Machine, Printed, Source, Value, compile};

const SUM: &str = "static func sum(turns: int) -> int:
    var total := 0
    for i in turns:
        total = (total * 31 + i) % 1000003
    return total";
const TURNS: i64 = 500_000;
const LINES: usize = 10_000;

fn median(mut work: impl FnMut()) -> Duration {
    let mut times = [(); 9].map(|()| {
        let start = Instant::now();
        work();
        start.elapsed()
    });
    times.sort();
    times[times.len() / 2]
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let program = compile(&[Source::new("sum.gd", SUM)])?;
    let script = program.script("sum.gd").ok_or("no script")?;
    let mut machine = Machine::new(program.into())?;
    let mut total = 0;
    let native = median(|| total = black_box((0..black_box(TURNS)).fold(0, |total, i| (total * 31 + i) % 1_000_003)));
    let scripted = median(|| {
        machine.reset(u64::MAX);
        assert_eq!(
            machine.run(&mut Printed::default()).call_named(script, "sum", &[Value::Int(TURNS)]),
            Ok(Value::Int(total))
        );
    });
    println!("{TURNS} turns: {scripted:.1?}, {:.0} times Rust", scripted.div_duration_f64(native));

    let sample = include_str!("../tests/all/sample.gd");
    let files =
        Vec::from_iter((0..LINES.div_ceil(sample.lines().count())).map(|at| Source::new(&format!("{at}.gd"), sample)));
    println!("compiling {LINES} lines: {:.1?}", median(|| assert!(compile(&files).is_ok())));
    Ok(())
}
