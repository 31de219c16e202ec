//! `marchland replay`, and the trait through which all commands reach the game.

use std::process::ExitCode;

use marchland_bots::Drilled;
use marchland_region_core::Game;
pub use marchland_replay::*;
use marchland_types::output::println;
use marchland_types::text::printable;

use crate::command::block_on;
use crate::config::WorldConfig;
use crate::seams::Production;
use crate::served::{AnyServed, Serve, Served};

const NO_SCRIPTS: &str = "--debug stops only in published GDScript, and this tick ran none. To stop in Rust, run the \
    command without it in a native debugger";

/// Asks the cluster first, because a failed tick decides which game is needed.
pub(crate) fn run(mut args: ReplayArgs, serve: &dyn AnyServe) -> anyhow::Result<ExitCode> {
    if args.failures {
        return block_on(args.list()).map(|()| ExitCode::SUCCESS);
    }
    if let Some(id) = args.failure {
        block_on(args.fetch(id))?;
    }
    serve.replay(&args)
}

/// Runs `marchland replay` with a game's rules.
///
/// # Errors
/// Whatever keeps the replay from being exact, for a person to read.
pub fn main<G: Game>(
    args: &ReplayArgs,
    serve: impl Fn(&WorldConfig) -> anyhow::Result<Served<G>>,
) -> anyhow::Result<ExitCode> {
    let Some(replay) = FailureReplay::prepare(args, &serve)? else { return replay_log(args, serve) };
    if args.debug || args.debug_port.is_some() {
        return debug(args, replay);
    }
    replay.run(&|line| println!("{}", printable(line)))
}

#[cfg(not(feature = "debugger"))]
fn debug<G: Game>(_: &ReplayArgs, _: FailureReplay<G>) -> anyhow::Result<ExitCode> {
    anyhow::bail!(NO_SCRIPTS)
}

/// The editor gets a copy of the scripts of that time, because the game's folder may have changed since.
#[cfg(feature = "debugger")]
fn debug<G: Game>(args: &ReplayArgs, replay: FailureReplay<G>) -> anyhow::Result<ExitCode> {
    use crate::debugger;

    let Some(pack) = marchland_script::Pack::of_files(&replay.files()).transpose()? else { anyhow::bail!(NO_SCRIPTS) };
    let folder = std::path::Path::new("target").join(format!("failure-{}", replay.id()));
    debugger::write_scripts(&pack, &folder)?;
    println!("The scripts of that time are in {}.", folder.display());
    let port = args.debug_port.unwrap_or(debugger::PORT);
    debugger::serve(Some(port), &pack, &folder, |console| replay.run(&|line| console.say(line)))
}

/// [`Serve`], for commands that do not know the game's type.
pub trait AnyServe {
    /// Makes the game that a node runs.
    ///
    /// # Errors
    /// Those of [`Serve`].
    fn serve(&self, world: &WorldConfig) -> anyhow::Result<AnyServed<Production>>;
    /// Runs `marchland replay`.
    ///
    /// # Errors
    /// Those of [`main`].
    fn replay(&self, args: &ReplayArgs) -> anyhow::Result<ExitCode>;
    /// Makes the game for `marchland drill`.
    ///
    /// # Errors
    /// Those of [`Serve`].
    fn drilled(&self, _world: &WorldConfig) -> anyhow::Result<Box<dyn Drilled>> {
        anyhow::bail!("this server does not support drills")
    }
}

impl<G: Game> AnyServe for Serve<G> {
    fn serve(&self, world: &WorldConfig) -> anyhow::Result<AnyServed<Production>> {
        Ok(self(world)?.into())
    }

    fn replay(&self, args: &ReplayArgs) -> anyhow::Result<ExitCode> {
        main(args, *self)
    }

    fn drilled(&self, world: &WorldConfig) -> anyhow::Result<Box<dyn Drilled>> {
        Ok(Box::new(self(world)?.game))
    }
}
