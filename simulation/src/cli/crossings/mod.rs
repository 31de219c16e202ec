//! Measures how the round trip between nodes limits crossings. Computing takes no simulated time, so CPU is no limit.

mod node;
mod regions;

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use clap::value_parser;
use serde::Serialize;
use simulation::oracle::Violation;
use simulation::plan::Plan;
use simulation::process::{Job, Pool};
use simulation::run::RunOptions;
use simulation::scenario::{Outcome, Scenario};
use simulation::seed::Seed;
use simulation::world::{NetworkOptions, World};

use super::Failure;

const NODES: u32 = 3;
const SYNC: Duration = Duration::from_millis(1);
/// By then the directory has a leader and all characters.
const LOAD_FROM: Duration = Duration::from_secs(3);
const WARM_UP: Duration = Duration::from_millis(1_500);

#[derive(Clone, Copy, Debug, Serialize, clap::Args)]
pub(super) struct Args {
    /// Number of regions.
    #[arg(long, default_value_t = 1_000, value_parser = value_parser!(u32).range(16..=4_096))]
    regions: u32,
    /// Crossings a second that players attempt.
    #[arg(long, default_value_t = 5_000, value_parser = value_parser!(u64).range(1..=10_000))]
    offered: u64,
    /// Measurement time in simulated seconds.
    #[arg(long, default_value_t = 5, value_parser = value_parser!(u64).range(1..=30))]
    seconds: u64,
    /// Print one JSON document to standard output.
    #[arg(long)]
    #[serde(skip)]
    json: bool,
}

/// A scenario has no parameters, so its process inherits them here.
static ARGS: OnceLock<Args> = OnceLock::new();
static SCENARIOS: [(u64, Scenario); 2] = [scenario::<2>(), scenario::<30>()];

const fn scenario<const ROUND_TRIP_MS: u64>() -> (u64, Scenario) {
    let scenario = Scenario {
        name: "crossings",
        purpose: "the directory and its channels under a steady rate of crossings",
        draw: |_, _| Plan::default(),
        run: |seed, _, outcome| run(seed, Duration::from_millis(ROUND_TRIP_MS), outcome),
        expects: Vec::new,
    };
    (ROUND_TRIP_MS, scenario)
}

/// What the nodes of one run share.
struct Trial {
    args: Args,
    round_trip: Duration,
    /// A crossing is complete when the region that was left has dropped its stub.
    crossings: AtomicU64,
    /// In the directory's log.
    entries: AtomicU64,
}

fn run(seed: Seed, round_trip: Duration, outcome: &mut Outcome) -> Result<(), Violation> {
    let args = *ARGS.get().expect("set before the first run");
    let trial = Arc::new(Trial { args, round_trip, crossings: 0.into(), entries: 0.into() });
    let mut world = World::new(seed, NetworkOptions { latency_min: round_trip / 2, latency_max: round_trip / 2 });
    for node in 1..=NODES {
        let trial = trial.clone();
        world.add(&format!("n{node}"), move |boot| node::run(node, boot, trial.clone()));
    }
    let mut world = std::mem::ManuallyDrop::new(world);
    let mut counts_after = |time: Duration| {
        (0..time.as_millis()).try_for_each(|_| world.step())?;
        Ok([&trial.crossings, &trial.entries].map(|count| count.load(Ordering::Relaxed)))
    };
    let (before, after) = (counts_after(LOAD_FROM + WARM_UP)?, counts_after(Duration::from_secs(args.seconds))?);
    outcome.sometimes.insert("crossings".into(), after[0] - before[0]);
    outcome.sometimes.insert("entries".into(), after[1] - before[1]);
    Ok(())
}

#[derive(Serialize)]
struct Rates {
    round_trip_ms: u64,
    crossings_per_s: u64,
    entries_per_s: u64,
}

/// Runs both round trips, and prints the rates. Returns false if a run failed.
pub(super) fn compare(args: Args) -> Result<bool, Failure> {
    ARGS.get_or_init(|| args);
    let jobs = SCENARIOS.iter().map(|(_, scenario)| Job { scenario, seed: Seed(1), options: RunOptions::default() });
    let mut runs = Vec::new();
    Pool::new(1).run(jobs, |number, report| {
        if let Some(violation) = &report.violation {
            eprintln!("simulation: {}", violation.what);
            return false;
        }
        let [crossings_per_s, entries_per_s] = ["crossings", "entries"].map(|it| report.sometimes[it] / args.seconds);
        runs.push(Rates { round_trip_ms: SCENARIOS[number].0, crossings_per_s, entries_per_s });
        true
    })?;
    let [near, far] = &runs[..] else { return Ok(false) };
    let ratio = far.crossings_per_s as f64 / near.crossings_per_s.max(1) as f64;
    if args.json {
        println!("{}", serde_json::json!({ "params": args, "runs": runs, "ratio": ratio }));
        return Ok(true);
    }
    println!("{} regions, {} crossings a second offered", args.regions, args.offered);
    for Rates { round_trip_ms, crossings_per_s, entries_per_s } in runs {
        println!("round trip {round_trip_ms:>2} ms: {crossings_per_s} crossings and {entries_per_s} entries a second");
    }
    println!("ratio {ratio:.2}");
    Ok(true)
}
