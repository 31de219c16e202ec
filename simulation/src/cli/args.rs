//! Arguments of the command line.

use std::path::PathBuf;

use clap::{Parser, Subcommand, ValueEnum};
use simulation::interpose::Taken;
use simulation::planted;
use simulation::scenario;
use simulation::trace::Detail;
use simulation::world_kind::WorldKind;

const EXAMPLES: &str = "\
Examples:
  cargo run --release -p simulation -- --seeds 200             # run 200 seeds of the standard scenario
  cargo run --release -p simulation -- --minutes 30            # run as many seeds as fit in 30 minutes
  cargo run --release -p simulation -- --seed 7 --trace 7.txt  # run one seed and write its trace
  cargo run --release -p simulation -- --seed 7 --shrink       # minimise a failing seed's fault plan
  cargo run --release -p simulation -- --seed 7 --plan 7.json  # run the same seed with a different plan
  cargo run --release -p simulation -- list                    # list all scenarios

Exit codes: 0 no failures; 1 an invariant was violated, or an event expected in a sweep of this length
never happened; 2 usage error.";

/// Runs a whole Marchland cluster in one process, deterministically from a seed.
#[derive(Debug, Parser)]
#[command(name = "simulation", after_help = EXAMPLES, args_conflicts_with_subcommands = true)]
pub(super) struct Args {
    #[command(subcommand)]
    pub(super) command: Option<Command>,
    /// Run only this seed.
    #[arg(long, conflicts_with_all = ["seeds", "from", "minutes"])]
    pub(super) seed: Option<u64>,
    /// Number of seeds. Defaults to 20, or with --minutes to as many as fit in that time.
    #[arg(long)]
    pub(super) seeds: Option<u64>,
    /// First seed.
    #[arg(long, default_value_t = 1)]
    pub(super) from: u64,
    /// Keep starting new seeds for this many minutes.
    #[arg(long, value_name = "M")]
    pub(super) minutes: Option<f64>,
    /// Number of parallel processes. Defaults to the number of CPUs.
    #[arg(long)]
    pub(super) jobs: Option<usize>,
    /// Scenario to run; `list` shows all scenarios.
    #[arg(long, default_value = scenario::ALL[0].name)]
    pub(super) scenario: String,
    /// Kind of world. By default the seed chooses, and seven in ten choose `shipped`.
    #[arg(long, value_enum, value_name = "KIND")]
    pub(super) world: Option<WorldKind>,
    /// Read the fault plan from a file instead of generating it from the seed.
    #[arg(long, value_name = "FILE")]
    pub(super) plan: Option<PathBuf>,
    /// Number of faults to inject, instead of the few that the scenario generates.
    #[arg(long, value_name = "N", conflicts_with = "plan")]
    pub(super) faults: Option<usize>,
    /// Folder to write the plans of failing seeds to.
    #[arg(long, value_name = "DIR", default_value = "target/simulation")]
    pub(super) plans: PathBuf,
    /// Minimise the plan of the first failing seed.
    #[arg(long)]
    pub(super) shrink: bool,
    /// Write the trace of a single seed to a file.
    #[arg(long, value_name = "FILE", requires = "seed")]
    pub(super) trace: Option<PathBuf>,
    /// Level of detail in the trace and its hash.
    #[arg(long, value_enum, default_value_t)]
    pub(super) detail: Detail,
    /// Print one JSON document to standard output.
    #[arg(long)]
    pub(super) json: bool,
    /// Print the hash of every seed's trace.
    #[arg(long, conflicts_with = "json")]
    pub(super) hashes: bool,
    /// Plant a bug, to check that it is detected.
    #[arg(long, value_name = "NAME", hide = true)]
    pub(super) bug: Option<String>,
    /// Use the real clock or entropy source, to check that the run then becomes nondeterministic.
    #[arg(long, value_delimiter = ',', hide = true)]
    pub(super) leave: Vec<Seam>,
}

/// Something else than running seeds.
#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// List all scenarios.
    List,
    /// Search for every planted bug, to check that the simulator detects them.
    Planted(planted::search::Args),
    /// Measure how many crossings a second the directory completes, with 2 ms and with 30 ms between nodes.
    Crossings(super::crossings::Args),
}

/// A seam that can be left open.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Seam {
    Clock,
    Entropy,
}

impl Args {
    pub(super) fn taken(&self) -> Taken {
        Taken { clock: !self.leave.contains(&Seam::Clock), entropy: !self.leave.contains(&Seam::Entropy) }
    }
}
