//! `marchland dev`: the game in a folder runs, and a change of it is in the running world some seconds after it is
//! saved.
//!
//! ```text
//! save ─▶ cargo build ─▶ it compiles ─▶ the server stops, and the new one takes its world over ─▶ players resume by themselves
//!                    └─▶ it does not ─▶ the world goes on as it is
//! ```
//!
//! The world has one node: it stops and starts within a second, and no replica ever has other rules than another. Rules
//! that cannot take the world over change nothing, and the server before them goes on.

mod files;
mod project;
mod server;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use clap::Args;
use marchland_types::seam::Clock;
use tokio::time::sleep;

use self::files::Files;
use self::project::Project;
use self::server::Server;
use crate::seams::SystemClock;

/// Between two looks at the files.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// Arguments of `marchland dev`.
#[derive(Args, Debug)]
#[command(after_help = "Example: marchland dev -- --bots 20\n\n\
    Run it in the folder of your game. Ctrl-C ends the world; the next time it goes on.")]
pub struct DevArgs {
    /// Folder for the world and the programs that ran it.
    #[arg(long, default_value = "target/marchland-dev")]
    data: PathBuf,
    /// Build with optimisation: slower to build, and as fast as what players get.
    #[arg(long)]
    release: bool,
    /// The program to run, if the project has several.
    #[arg(long, value_name = "NAME")]
    bin: Option<String>,
    /// Options of `up` for the world.
    #[arg(last = true, value_name = "OPTIONS OF UP")]
    up: Vec<String>,
}

/// Runs `marchland dev` until Ctrl-C.
///
/// # Errors
/// There is no project, or neither its server nor the one before it starts.
pub async fn run(args: DevArgs) -> anyhow::Result<()> {
    let mut stop = std::pin::pin!(crate::signals::stop_requested()?);
    let clock = SystemClock::start();
    let project = Project::here(args.release, args.bin)?;
    std::fs::create_dir_all(&args.data).with_context(|| format!("cannot make the folder {}", args.data.display()))?;
    let mut server = Server::new(&args.data, args.up);
    let mut files = Files::default();
    let mut saved_ms = None;
    loop {
        // Before the build: what is saved while it runs is the next change.
        files.look(&project.watched());
        tokio::select! {
            () = &mut stop => break,
            done = follow(&project, &mut server, saved_ms, clock) => done?,
        }
        saved_ms = tokio::select! {
            () = &mut stop => break,
            ended = server.ended() => return ended,
            saved_ms = change(&project, &mut files) => Some(saved_ms),
        };
    }
    server.stop().await
}

/// Builds the game as it is saved, and has it take the world over.
async fn follow(
    project: &Project,
    server: &mut Server,
    saved_ms: Option<u64>,
    clock: SystemClock,
) -> anyhow::Result<()> {
    let since = |begun_ms: u64| clock.wall_ms().saturating_sub(begun_ms) as f64 / 1000.0;
    let begun_ms = clock.wall_ms();
    let Some(program) = project.build().await? else {
        println!(
            "it does not compile; {}",
            if server.runs() { "the world goes on as it is" } else { "save it when it should" }
        );
        return Ok(());
    };
    let built = since(begun_ms);
    if !server.replace(&program).await? {
        println!("the world goes on with the rules that it had");
    } else if let Some(saved_ms) = saved_ms {
        println!("the change is in the world {:.1} s after it was saved; the build took {built:.1} s", since(saved_ms));
    }
    Ok(())
}

/// Waits for a change; returns when it was saved, in milliseconds since 1970. An editor may empty a file before it writes it, and save several.
async fn change(project: &Project, files: &mut Files) -> u64 {
    let mut changed = None;
    loop {
        sleep(LOOK_EVERY).await;
        match (files.look(&project.watched()), changed) {
            (None, Some(saved_ms)) => return saved_ms,
            (found, _) => changed = found.or(changed),
        }
    }
}
