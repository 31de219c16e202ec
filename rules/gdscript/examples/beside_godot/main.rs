//! Runs each workload of `workloads.gd`, or of the given file, here and in Godot. It compares their CPU time, and fails
//! if a result differs. It needs Linux, and Godot 4.6 in `MARCHLAND_GODOT`.
//!
//! The last column checks the prices of calls: a step should take about as long as in `arithmetic`.

use std::error::Error;
use std::process::{Command, Stdio};

use marchland_gdscript::limits::STEPS_MAX;
use marchland_gdscript::{Machine, Printed, Source, Value, compile};

/// The fastest round counts, because other processes slow even the CPU time of a core that they share.
const ROUNDS: usize = 5;
/// In a round, each workload is repeated for this long. The kernel counts CPU time in ticks of a few milliseconds.
const DURATION_NS: u64 = 60_000_000;
/// Reading the clock takes time too, so each batch between two readings adds this fraction of the earlier runs.
const BATCH_DIVISOR: u64 = 2;

struct Timing {
    result: String,
    each_ns: f64,
    steps: u64,
}

fn cpu_time_ns() -> Result<u64, Box<dyn Error>> {
    Ok(std::fs::read_to_string("/proc/thread-self/schedstat")?.split(' ').next().unwrap_or_default().parse()?)
}

/// Like a handler, each run starts with a reset and has the usual budget.
fn time_here(machine: &mut Machine, script: Value, name: &str) -> Result<Timing, Box<dyn Error>> {
    let host = &mut Printed::default();
    let mut run = |machine: &mut Machine| {
        machine.reset(STEPS_MAX);
        machine.run(host).call_named(script, name, &[])
    };
    let value = run(machine)?;
    let steps = STEPS_MAX - machine.steps_left();
    let result = machine.run(&mut Printed::default()).show(value)?;
    let start = cpu_time_ns()?;
    let mut runs = 0;
    while cpu_time_ns()? - start < DURATION_NS {
        for _ in 0..=runs / BATCH_DIVISOR {
            run(machine)?;
            runs += 1;
        }
    }
    Ok(Timing { result, each_ns: (cpu_time_ns()? - start) as f64 / runs as f64, steps })
}

/// The result and the nanoseconds of each workload.
fn time_in_godot(source: &str, names: &[&str]) -> Result<Vec<(String, f64)>, Box<dyn Error>> {
    let folder = tempfile::tempdir()?;
    std::fs::write(folder.path().join("timer.gd"), include_str!("timer.gd"))?;
    std::fs::write(folder.path().join("workloads.gd"), source)?;
    let mut godot = Command::new(std::env::var("MARCHLAND_GODOT").or(Err("MARCHLAND_GODOT must name Godot 4.6"))?);
    godot.args(["--headless", "--quit", "-s", "timer.gd", "--", &DURATION_NS.to_string()]).args(names);
    godot.current_dir(&folder).stdout(Stdio::null()).status()?;
    Ok(serde_json::from_slice(&std::fs::read(folder.path().join("times.json"))?)?)
}

fn main() -> Result<(), Box<dyn Error>> {
    let source = std::env::args().nth(1).map_or(Ok(include_str!("workloads.gd").into()), std::fs::read_to_string)?;
    let functions = source.lines().filter_map(|line| line.strip_prefix("static func ")?.split('(').next());
    let names = Vec::from_iter(functions.filter(|name| !name.starts_with('_')));
    let program = compile(&[Source::new("workloads.gd", &source)])?;
    let script = program.script("workloads.gd").ok_or("no script")?;
    let mut machine = Machine::new(program.into())?;
    let mut here = Vec::new();
    let mut in_godot = Vec::new();
    for _ in 0..ROUNDS {
        in_godot.push(time_in_godot(&source, &names)?);
        here.push(names.iter().map(|name| time_here(&mut machine, script, name)).collect::<Result<Vec<_>, _>>()?);
    }
    let mut differences = Vec::new();
    println!("{:24}{:>10}{:>10}{:>7}{:>10}{:>9}", "workload", "here µs", "Godot µs", "ratio", "steps", "ns/step");
    for (at, name) in names.into_iter().enumerate() {
        let here_ns = here.iter().map(|round| round[at].each_ns).fold(f64::INFINITY, f64::min);
        let godot_ns = in_godot.iter().map(|round| round[at].1).fold(f64::INFINITY, f64::min);
        let Timing { result, steps, .. } = &here[0][at];
        let [here_us, godot_us] = [here_ns, godot_ns].map(|ns| ns / 1000.0);
        let [ratio, step_ns] = [godot_ns, *steps as f64].map(|divisor| here_ns / divisor);
        println!("{name:24}{here_us:10.0}{godot_us:10.0}{ratio:7.2}{steps:10}{step_ns:9.1}");
        let (godot_result, _) = &in_godot[0][at];
        if result != godot_result {
            differences.push(format!("{name} gives {result} here, and {godot_result} in Godot"));
        }
    }
    if differences.is_empty() { Ok(()) } else { Err(differences.join("; ").into()) }
}
