//! The command line of `marchland`, the demo world's server: for nodes, operators and load.
//!
//! It is in the library because two binaries have it, and would each compile all that it does.

use std::path::Path;
use std::process::ExitCode;

use anyhow::Context;
use clap::{CommandFactory, Parser, Subcommand};
pub use marchland_embed::sources;
use marchland_launcher as launcher;
use marchland_script::Pack;

use crate::command::{self, block_on, report};
use crate::{arguments, bots, completions, demo, dev, drill, generate, new, publish, scripts, time_zones};
#[cfg(feature = "bench")]
use crate::{bench, workload};

/// The server for online worlds that cannot be rolled back.
#[derive(Parser)]
#[command(name = "marchland", version = crate::VERSION, about, max_term_width = 100)]
#[command(after_help = "Example: marchland up --bots 200")]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
#[allow(clippy::large_enum_variant, reason = "a process has one")]
enum Command {
    #[command(flatten)]
    AnyGame(command::Command),
    /// Create a new game project that is ready to build, run and test.
    New(new::NewArgs),
    /// Copy this version of Marchland into the game in the current folder, to update it.
    Vendor(new::VendorArgs),
    /// Run the game in the current folder, and rebuild and reload it on every change.
    Dev(dev::DevArgs),
    /// Run the tests of the GDScript game in the current folder.
    Test(scripts::test::TestArgs),
    /// Give a running world the scripts, tables and maps of the game in the current folder.
    Publish(marchland_admin::command::PublishArgs),
    /// Write the server of the GDScript game in the current folder, as one file.
    Build(scripts::BuildArgs),
    /// Copy the rules of time zones into the game in the current folder, or update them.
    TimeZones(time_zones::TimeZonesArgs),
    /// Play the game in the current folder on a new cluster while its nodes are killed and paused, and check it.
    Drill {
        #[command(flatten)]
        args: drill::DrillArgs,
        /// Build the game in release mode.
        #[arg(long)]
        release: bool,
        /// Binary to run, if the project has more than one.
        #[arg(long, value_name = "NAME")]
        bin: Option<String>,
        /// Drill the demo game instead.
        #[arg(long, conflicts_with_all = ["release", "bin"])]
        demo: bool,
    },
    /// Measure the game in the current folder with its own bots, and estimate the machines that it needs.
    #[cfg(feature = "bench")]
    Size {
        /// Binary to run, if the project has more than one.
        #[arg(long, value_name = "NAME")]
        bin: Option<String>,
        /// Measure this server program, instead of building the game in release mode.
        #[arg(long, value_name = "FILE", conflicts_with = "bin")]
        program: Option<std::path::PathBuf>,
        #[command(flatten)]
        args: bench::SizeArgs,
    },
    /// Write typed GDScript and TypeScript for the game in the current folder.
    Generate(generate::GenerateArgs),
    /// Publish a game's files for a static web server, from which launchers install and update it.
    Manifest(launcher::manifest::ManifestArgs),
    /// Update a game, sign a player in, and start the game.
    Launcher(launcher::LauncherArgs),
    /// Connect headless players to a running cluster and check the responses they get.
    Bots(bots::BotsArgs),
    /// Run a benchmark and compare it with a baseline from the same run.
    #[cfg(feature = "bench")]
    Bench(bench::BenchArgs),
    /// Print a shell completion script.
    Completions(completions::CompletionsArgs),
}

/// Does what the command line says.
pub fn main() -> ExitCode {
    main_with(&[])
}

/// [`main`] for a binary that has embedded Marchland's [`sources!`].
pub fn main_with(embedded: new::Embedded<'_>) -> ExitCode {
    #[cfg(feature = "bench")]
    if workload::is_invoked() {
        return command::main_of_app(workload::serve);
    }
    // A program that cannot read itself still works as `marchland`, which no world of another game accepts.
    let own = std::env::current_exe().and_then(|program| scripts::program::pack_of(&program));
    match own.map(|pack| pack.map(|bytes| Pack::decode(&bytes))) {
        Ok(Some(Ok(pack))) => {
            marchland_os::with_main_stack(|| crate::app::run(&mut marchland_script::host(pack.to_files()).app()))
        }
        Ok(Some(Err(error))) => report(Err(error).context("cannot load the game in this program")),
        Err(error) if error.kind() == std::io::ErrorKind::Other => {
            report(Err(error).context("cannot load this program"))
        }
        Ok(None) | Err(_) => {
            marchland_os::restrict_name_service();
            marchland_os::with_main_stack(|| run(embedded))
        }
    }
}

fn run(embedded: new::Embedded<'_>) -> ExitCode {
    report(match arguments::parse::<Cli>(std::env::args_os(), &[]).command {
        Command::AnyGame(command) if command.needs_rules() && scripts::is_game(Path::new(".")) => scripts::pass_on(),
        Command::Bots(_) if scripts::is_game(Path::new(".")) => scripts::pass_on(),
        Command::Test(args) => scripts::test::run(&args),
        Command::Publish(args) => publish::run(&args),
        Command::Build(args) => scripts::run_build(&args).map(|()| ExitCode::SUCCESS),
        Command::TimeZones(args) => time_zones::run(&args).map(|()| ExitCode::SUCCESS),
        Command::AnyGame(command) => command.run_demo(),
        Command::New(args) => new::run_with(&args, embedded).map(|()| ExitCode::SUCCESS),
        Command::Vendor(args) => new::vendor_with(&args, embedded).map(|()| ExitCode::SUCCESS),
        Command::Dev(args) => block_on(dev::run(args)).map(|()| ExitCode::SUCCESS),
        Command::Drill { args, demo: true, .. } => command::run_drill(args, &demo::Demo, " --demo"),
        Command::Drill { args, release, bin, .. } => block_on(async {
            args.exec(&dev::Project::here(release, bin)?.build().await?.context("the game does not compile")?)
        }),
        #[cfg(feature = "bench")]
        Command::Size { bin, program, args } => block_on(async {
            let program = match program {
                Some(program) => program.canonicalize().with_context(|| format!("--program {}", program.display()))?,
                None => dev::Project::here(true, bin)?.build().await?.context("the game does not compile")?,
            };
            bench::run(args.of(program)).await
        }),
        Command::Generate(args) => block_on(generate::run(args)).map(|()| ExitCode::SUCCESS),
        Command::Manifest(args) => launcher::manifest::publish(args).map(|()| ExitCode::SUCCESS),
        Command::Launcher(args) => launcher::run(&args).map(|()| ExitCode::SUCCESS),
        Command::Bots(args) => block_on(bots::run(args)),
        #[cfg(feature = "bench")]
        Command::Bench(args) => block_on(bench::run(args)),
        Command::Completions(args) => completions::run(&args, Cli::command()),
    })
}
