//! `marchland completions`: shell completion scripts, generated from the command line's definition.

use std::io::{ErrorKind, Write};
use std::path::Path;
use std::process::ExitCode;

use anyhow::Context;
use clap::Args;
use clap_complete::Shell;

/// Arguments of `marchland completions`.
#[derive(Args, Debug)]
#[command(after_help = "Example: source <(marchland completions bash)")]
pub(crate) struct CompletionsArgs {
    /// The shell to generate the script for.
    shell: Shell,
}

/// Prints the script for `command`.
pub(crate) fn run(args: &CompletionsArgs, mut command: clap::Command) -> anyhow::Result<ExitCode> {
    // A game's server has the game's name, not Marchland's.
    let program = std::env::args_os().next().unwrap_or_default();
    let name = Path::new(&program).file_name().map_or("marchland".into(), |name| name.to_string_lossy());
    // Buffered, because the generator panics on a write error.
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut command, name, &mut script);
    match std::io::stdout().write_all(&script) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(error).context("cannot write the script"),
        _ => Ok(ExitCode::SUCCESS),
    }
}
