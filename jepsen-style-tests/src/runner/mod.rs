//! The command line of the runner. `docs/jepsen.md` is its manual.

pub mod chaos;
pub(crate) mod players;
mod rounds;
mod selftest;
mod unserved;

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context;
use clap::builder::PossibleValuesParser;
use clap::{Args, Parser, value_parser};
use marchland::prelude::{App, Run};
use marchland_server::command::{block_on, report};
use marchland_server::drill::history::History;
use marchland_server::drill::verdict::Verdict;
use marchland_server::seams::SystemClock;
use marchland_types::seam::Clock;
use serde_json::json;

use self::rounds::Schedule;
use crate::cluster::Binary;
use crate::testbed::Setup;
use crate::workload::{LAYER_VARIABLE, PLANT_VARIABLE, RULES_VARIABLE};
use crate::{nemesis, workload};

/// Stands for every workload, or for every nemesis that the machine permits.
const ALL: &str = "all";

/// Jepsen-style tests: clients run workloads on a real cluster under faults, and checkers judge their history.
#[derive(Parser)]
#[command(name = "marchland-jepsen", max_term_width = 100)]
#[command(after_help = "Exit code 0: valid. Exit code 1: there are anomalies, or the run could not start.")]
enum Cli {
    /// Run workloads under nemeses, and write the history, the nodes' logs and a report.
    Run(RunArgs),
    /// List the workloads and the nemeses.
    List {
        /// Print one JSON document and nothing else.
        #[arg(long)]
        json: bool,
    },
    /// Check the history of an earlier run again.
    Check {
        /// The file history.jsonl, or the folder that has it.
        history: PathBuf,
        /// Print one JSON document and nothing else.
        #[arg(long)]
        json: bool,
    },
    /// Plant bugs in the server, and show that the workloads catch them and pass without them.
    Selftest(selftest::SelftestArgs),
}

#[derive(Args)]
struct RunArgs {
    /// Workloads, which all run at once.
    #[arg(long, value_name = "W,…", value_delimiter = ',', default_value = ALL, hide_possible_values = true)]
    #[arg(value_parser = PossibleValuesParser::new(workload::all().map(|it| it.name).chain([ALL])))]
    workload: Vec<String>,
    /// Nemeses. `all` skips those that the machine does not permit, and `none` injects no fault.
    #[arg(long, value_name = "N,…", value_delimiter = ',', default_value = ALL, hide_possible_values = true)]
    #[arg(value_parser = PossibleValuesParser::new(nemesis::ALL.iter().map(|it| it.name).chain([ALL, "none"])))]
    nemesis: Vec<String>,
    /// How long to inject faults, at most 600. The run lasts until every nemesis has had an effect.
    #[arg(long, default_value_t = 2.0, value_parser = parse_minutes)]
    minutes: f64,
    /// Run this many rounds of faults instead.
    #[arg(long, value_name = "N", conflicts_with = "minutes", value_parser = value_parser!(u32).range(1..=1_000))]
    rounds: Option<u32>,
    /// Chooses the faults and the clients' actions. [default: the time]
    #[arg(long)]
    seed: Option<u64>,
    /// The most faults in one round. 1 injects each alone.
    #[arg(long, value_name = "N", default_value_t = 2, value_parser = value_parser!(u32).range(1..=4))]
    at_once: u32,
    /// The shortest and the longest duration of a fault, in seconds.
    #[arg(long, value_name = "MIN-MAX", default_value = "2-10", value_parser = parse_range)]
    fault_seconds: (u64, u64),
    /// Every client must be served this soon after a healing, and while only one node is down.
    #[arg(long, value_name = "SECONDS", default_value_t = 5, value_parser = value_parser!(u64).range(1..=90))]
    recover_within: u64,
    /// Number of nodes. Each group has three replicas.
    #[arg(long, default_value_t = 5, value_parser = value_parser!(u32).range(3..=9))]
    nodes: u32,
    /// Regions along each side of the world.
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u32).range(2..=3))]
    grid: u32,
    /// Clients of each workload.
    #[arg(long, default_value_t = 4, value_parser = value_parser!(u32).range(2..=8))]
    clients: u32,
    /// Run the nodes with a planted bug. `ack-before-fsync` turns off fsync for log entries.
    #[arg(long, value_name = "BUG", value_parser = PossibleValuesParser::new(selftest::CASES.iter().map(|it| it.bug)))]
    plant: Option<String>,
    /// Folder for the history, the logs and the report. It replaces those of the previous run.
    #[arg(long, value_name = "DIR", default_value = "target/jepsen")]
    out: PathBuf,
    /// Print one JSON document and nothing else.
    #[arg(long)]
    json: bool,
}

fn parse_minutes(text: &str) -> Result<f64, &'static str> {
    text.parse().ok().filter(|minutes| (0.0..=600.0).contains(minutes)).ok_or("expected a number from 0 to 600")
}

fn parse_range(text: &str) -> Result<(u64, u64), &'static str> {
    let (low, high) = text.split_once('-').unwrap_or((text, text));
    let range = low.parse().ok().zip(high.parse().ok()).filter(|(low, high)| 1 <= *low && low <= high && *high <= 600);
    range.ok_or("expected seconds from 1 to 600, such as 2-10")
}

fn seed_or_time(seed: Option<u64>) -> u64 {
    seed.unwrap_or_else(|| SystemClock::start().wall_ms() / 1000)
}

/// Runs the command line. With a server's command, the program is the server of the workloads' game.
pub fn main() -> ExitCode {
    if std::env::args_os()
        .nth(1)
        .is_some_and(|word| ["init", "node", "admin", "verify", "replay", "publish"].iter().any(|it| word == *it))
    {
        if let Ok(bug) = std::env::var(PLANT_VARIABLE) {
            marchland_types::planted::install_in_process(bug);
        }
        let version = std::env::var(RULES_VARIABLE).ok().and_then(|version| version.parse().ok());
        let has_layer = std::env::var_os(LAYER_VARIABLE).is_some();
        let game = move |app: &mut App| {
            workload::game(app.version(version.unwrap_or(1)), has_layer);
            app.plugin(nemesis::publish::plugin);
        };
        return App::publishable("jepsen", game).run();
    }
    report(match Cli::parse() {
        Cli::Run(args) => block_on(run(args)),
        Cli::List { json } => Ok(list(json)),
        Cli::Check { history, json } => check(history, json),
        Cli::Selftest(args) => selftest::run(&args),
    })
}

async fn run(args: RunArgs) -> anyhow::Result<ExitCode> {
    let is_chosen = |names: &[String], name: &str| names.iter().any(|chosen| chosen == name || chosen == ALL);
    let (seed, words) = (seed_or_time(args.seed), Vec::from_iter(std::env::args().skip(1)).join(" "));
    let program = std::env::current_exe()?;
    let workloads = Vec::from_iter(workload::all().filter(|it| is_chosen(&args.workload, it.name)));
    let mut binary = Binary::at(program.to_str().context("the program's path is not UTF-8")?)?;
    if workloads.iter().any(|workload| workload.needs_layer()) {
        binary = binary.with_variable(LAYER_VARIABLE, "1");
    }
    let setup = Setup {
        binary,
        nodes: args.nodes,
        grid: args.grid,
        plant: selftest::CASES.iter().map(|case| case.bug).find(|bug| args.plant.as_deref() == Some(*bug)),
        needs: [].into(),
        out: args.out,
    };
    let schedule = Schedule {
        command: format!(
            "marchland-jepsen {words}{}",
            if args.seed.is_some() { String::new() } else { format!(" --seed {seed}") }
        ),
        seed,
        workloads,
        clients: args.clients as usize,
        nemeses: nemesis::ALL.iter().filter(|it| is_chosen(&args.nemesis, it.name)).collect(),
        may_skip: args.nemesis.iter().any(|name| name == ALL),
        minutes: if args.rounds.is_some() { 0.0 } else { args.minutes },
        rounds: args.rounds.unwrap_or(0) as usize,
        at_once: args.at_once as usize,
        fault_seconds: args.fault_seconds,
        recover_within_s: args.recover_within,
        json: args.json,
    };
    rounds::run(schedule, setup).await
}

fn list(as_json: bool) -> ExitCode {
    let workloads = Vec::from_iter(workload::all().map(|it| (it.name, it.purpose)));
    let nemeses = Vec::from_iter(nemesis::ALL.iter().map(|it| (it.name, it.purpose)));
    let entries =
        |all: &[(&str, &str)]| Vec::from_iter(all.iter().map(|(name, it)| json!({ "name": name, "purpose": it })));
    let lines = |all: &[(&str, &str)]| String::from_iter(all.iter().map(|(name, it)| format!("\n  {name:<21}{it}")));
    marchland_types::output::line(format_args!(
        "{}",
        match as_json {
            true => json!({ "workloads": entries(&workloads), "nemeses": entries(&nemeses) }).to_string(),
            false => format!("Workloads:{}\n\nNemeses:{}", lines(&workloads), lines(&nemeses)),
        }
    ));
    ExitCode::SUCCESS
}

fn check(path: PathBuf, as_json: bool) -> anyhow::Result<ExitCode> {
    let history = History::read(&if path.is_dir() { path.join(marchland_server::drill::history::FILE) } else { path })?;
    Verdict::of(&history, workload::check(&history)).publish(&history, None, as_json)
}
