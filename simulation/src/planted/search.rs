//! Looks for planted bugs: how many seeds each takes, from several first seeds on.
//!
//! A seed counts only if it fails with the bug and passes without it, under the same plan: what fails anyway proves
//! nothing.

use std::io;
use std::ops::Range;
use std::process::ExitCode;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use serde::Serialize;

use super::{ALL, Bug, by_name};
use crate::report::SeedReport;
use crate::run::RunOptions;
use crate::scenario::{self, Scenario};
use crate::sweep::{FirstFailure, Sweep, find, jobs_of_this_machine};
use crate::world_kind::WorldKind;

/// From the first seed of one try to that of the next: far more than any budget.
const SEEDS_BETWEEN_TRIES: u64 = 1_000_000;

/// Options for the planted bug search.
#[derive(Clone, Debug, clap::Args)]
pub struct Args {
    /// Search only for this bug; may be repeated.
    #[arg(long, value_name = "NAME")]
    bug: Vec<String>,
    /// Maximum number of seeds per bug and attempt, instead of the bug's own budget.
    #[arg(long, value_name = "MAX")]
    seeds: Option<u64>,
    /// Number of attempts per bug, each starting from a different seed.
    #[arg(long, default_value_t = 1)]
    tries: u64,
    /// A seed that found the bug before, to try ahead of the other seeds in its budget; may be repeated.
    #[arg(long, value_name = "NAME=SEED", value_parser = hint)]
    first: Vec<(&'static str, u64)>,
    /// Number of parallel processes. Defaults to the number of CPUs.
    #[arg(long)]
    jobs: Option<usize>,
    /// Print one JSON document to standard output.
    #[arg(long)]
    json: bool,
    /// List the bugs without searching for them.
    #[arg(long)]
    list: bool,
}

fn hint(text: &str) -> Result<(&'static str, u64), String> {
    let (name, seed) = text.split_once('=').ok_or("expected a bug and a seed, such as late-frame=245")?;
    let bug = by_name(name).ok_or_else(|| format!("no planted bug {name:?}; see `planted --list`"))?;
    Ok((bug.name, seed.parse().map_err(|_| format!("{seed:?} is not a valid seed"))?))
}

/// One search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Try {
    /// The first seed.
    pub from: u64,
    /// How many seeds it took, the failing one included; none if the budget did not suffice. Seeds that `--first`
    /// spared count too.
    pub seeds_needed: Option<u64>,
    /// What was violated.
    pub invariant: Option<String>,
    /// How it is seen again.
    pub command: Option<String>,
}

/// What became of one bug.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Verdict {
    /// Its name.
    pub bug: &'static str,
    /// Where it was looked for.
    pub scenario: &'static str,
    /// Whether every try found it.
    pub found: bool,
    /// Seeds that a try may take.
    pub budget: u64,
    /// Seeds that it took: the median of the tries.
    pub seeds_needed: Option<u64>,
    /// The most that a try took.
    pub worst: Option<u64>,
    /// What was violated, in the first try that found it.
    pub invariant: Option<String>,
    /// All tries.
    pub tries: Vec<Try>,
}

impl Verdict {
    fn of(bug: &'static Bug, budget: u64, tries: Vec<Try>) -> Self {
        let mut needed: Vec<u64> = tries.iter().filter_map(|t| t.seeds_needed).collect();
        needed.sort_unstable();
        Self {
            bug: bug.name,
            scenario: bug.scenario,
            found: !tries.is_empty() && needed.len() == tries.len(),
            budget,
            seeds_needed: needed.get(needed.len() / 2).copied(),
            worst: needed.last().copied(),
            invariant: tries.iter().find_map(|t| t.invariant.clone()),
            tries,
        }
    }
}

/// Carries out the command `planted`.
pub fn main(args: &Args) -> ExitCode {
    if args.list {
        for bug in ALL {
            println!("{:<28} {:<20} {:>6} seeds  {}", bug.name, bug.scenario, bug.budget, bug.mistake);
        }
        return ExitCode::SUCCESS;
    }
    let mut bugs = Vec::new();
    for name in &args.bug {
        let Some(bug) = by_name(name) else {
            eprintln!("no planted bug {name:?}; see `planted --list`");
            return ExitCode::from(2);
        };
        bugs.push(bug);
    }
    if bugs.is_empty() {
        bugs.extend(ALL);
    }
    match search(args, &bugs) {
        Ok(verdicts) if verdicts.iter().all(|v| v.found) => ExitCode::SUCCESS,
        Ok(_) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("simulation: {error}");
            ExitCode::FAILURE
        }
    }
}

fn search(args: &Args, bugs: &[&'static Bug]) -> io::Result<Vec<Verdict>> {
    let jobs = args.jobs.unwrap_or_else(jobs_of_this_machine);
    let bar = progress(args, bugs.len() as u64 * args.tries);
    let mut verdicts = Vec::new();
    for bug in bugs {
        let budget = args.seeds.unwrap_or(bug.budget);
        let mut tries = Vec::new();
        for number in 0..args.tries {
            bar.set_message(bug.name);
            let from = 1 + number * SEEDS_BETWEEN_TRIES;
            let first = args.first.iter().find(|(name, _)| *name == bug.name).map(|(_, seed)| *seed);
            tries.push(one_try(bug, from..from.saturating_add(budget), first, jobs)?);
            bar.inc(1);
        }
        let verdict = Verdict::of(bug, budget, tries);
        if !args.json {
            bar.suspend(|| print(&verdict));
        }
        verdicts.push(verdict);
    }
    bar.finish_and_clear();
    if args.json {
        println!("{}", serde_json::to_string(&verdicts).map_err(io::Error::other)?);
    }
    Ok(verdicts)
}

fn one_try(bug: &'static Bug, seeds: Range<u64>, first: Option<u64>, jobs: usize) -> io::Result<Try> {
    let from = seeds.start;
    for part in parts(seeds, first) {
        if let Some(report) = first_to_find(bug, part, jobs)? {
            return Ok(Try {
                from,
                seeds_needed: Some(report.seed - from + 1),
                invariant: report.violation.map(|v| v.invariant),
                command: Some(format!(
                    "cargo run --release -p simulation -- --scenario {} --bug {} --seed {}",
                    bug.scenario, bug.name, report.seed
                )),
            });
        }
    }
    Ok(Try { from, seeds_needed: None, invariant: None, command: None })
}

/// The order of a search. It has the same seeds with and without `first`, and so the same verdict.
fn parts(seeds: Range<u64>, first: Option<u64>) -> Vec<Range<u64>> {
    match first.filter(|seed| seeds.contains(seed)) {
        Some(seed) => vec![seed..seed + 1, seeds.start..seed, seed + 1..seeds.end],
        None => vec![seeds],
    }
}

fn first_to_find(bug: &'static Bug, mut seeds: Range<u64>, jobs: usize) -> io::Result<Option<SeedReport>> {
    let scenario = scenario::by_name(bug.scenario).ok_or_else(|| {
        io::Error::other(format!("{} is looked for in {:?}, which is no scenario", bug.name, bug.scenario))
    })?;
    while !seeds.is_empty() {
        let options = RunOptions { planted: Some(bug.name), ..RunOptions::default() };
        let sweep = Sweep { scenario, options, seeds: seeds.clone(), lasts_at_most: None, jobs };
        let Some(FirstFailure { report, .. }) = find(&sweep, |report| report.violation.is_some())? else { break };
        if !fails_anyway(scenario, report.seed)? {
            return Ok(Some(report));
        }
        eprintln!("{}: seed {} fails without the bug as well", bug.name, report.seed);
        seeds.start = report.seed + 1;
    }
    Ok(None)
}

fn fails_anyway(scenario: &'static Scenario, seed: u64) -> io::Result<bool> {
    let options = RunOptions { world: Some(WorldKind::Classic), ..RunOptions::default() };
    let sweep = Sweep { scenario, options, seeds: seed..seed + 1, lasts_at_most: None, jobs: 1 };
    Ok(find(&sweep, |report: &SeedReport| report.violation.is_some())?.is_some())
}

fn progress(args: &Args, searches: u64) -> ProgressBar {
    let target = if args.json { ProgressDrawTarget::hidden() } else { ProgressDrawTarget::stderr() };
    let bar = ProgressBar::with_draw_target(Some(searches), target);
    if let Ok(style) = ProgressStyle::with_template("{bar:40} {pos}/{len} searches, now {msg}") {
        bar.set_style(style);
    }
    bar
}

fn print(verdict: &Verdict) {
    let needed: Vec<String> =
        verdict.tries.iter().map(|t| t.seeds_needed.map_or_else(|| "-".to_owned(), |n| n.to_string())).collect();
    let verb = if verdict.found { "found" } else { "NOT FOUND" };
    let invariant = verdict.invariant.as_deref().unwrap_or("nothing");
    println!(
        "{:<28} {:<18} {verb:<9} after {:>5} of {:>5} seeds (worst {:>5}; {}) by {invariant}",
        verdict.bug,
        verdict.scenario,
        verdict.seeds_needed.unwrap_or(0),
        verdict.budget,
        verdict.worst.unwrap_or(0),
        needed.join(" "),
    );
    if let Some(command) = verdict.tries.iter().find_map(|t| t.command.as_ref()) {
        println!("    {command}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tried(needed: &[Option<u64>]) -> Verdict {
        let tries = needed.iter().map(|n| Try { from: 1, seeds_needed: *n, invariant: None, command: None }).collect();
        Verdict::of(&ALL[0], 100, tries)
    }

    #[test]
    fn a_bug_is_found_only_if_every_try_found_it() {
        let all = tried(&[Some(9), Some(1), Some(4)]);
        assert_eq!((all.found, all.seeds_needed, all.worst), (true, Some(4), Some(9)));
        assert!(!tried(&[Some(9), None, Some(4)]).found);
        assert!(!tried(&[]).found);
    }

    #[test]
    fn a_seed_that_is_tried_first_changes_the_order_alone() {
        let order = |first| parts(1..6, first).into_iter().flatten().collect::<Vec<_>>();
        assert_eq!(order(Some(4)), [4, 1, 2, 3, 5]);
        assert_eq!(order(Some(5)), [5, 1, 2, 3, 4]);
        assert_eq!(order(Some(6)), [1, 2, 3, 4, 5], "a seed beyond the budget proves nothing");
        assert_eq!(order(None), [1, 2, 3, 4, 5]);
        assert_eq!(hint("late-frame=245"), Ok(("late-frame", 245)));
        assert!(["late-frame", "late-frame=x", "early-frame=1"].iter().all(|text| hint(text).is_err()));
    }

    #[test]
    fn names_are_unique_and_scenarios_are_there() {
        for (at, bug) in ALL.iter().enumerate() {
            assert!(ALL[..at].iter().all(|other| other.name != bug.name), "{} twice", bug.name);
            assert!(scenario::by_name(bug.scenario).is_some(), "{} is looked for in {}", bug.name, bug.scenario);
        }
    }
}
