//! `marchland dev`: runs the game in a folder, and puts each saved change into the running world.
//!
//! ```text
//! GDScript  save ─▶ compile ─▶ publish                                                   players stay connected
//! Rust      save ─▶ cargo build ─▶ the server stops, and the new one takes its world over ─▶ players resume
//! ```
//!
//! The world has one node, so it stops and starts within a second. A change that does not compile, or that cannot take
//! the world over, leaves the previous rules running.

mod files;
mod project;
mod server;

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context;
use clap::Args;
use marchland_types::output::println;
use marchland_types::seam::Clock;
use tokio::time::{Instant, sleep};

use self::files::Files;
pub(crate) use self::project::Project;
use self::server::Server;
use crate::seams::SystemClock;

/// Between two looks at the files.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// With thousands of files, the pause is this many times as long as the look, so that `dev` stays nearly idle.
const PAUSE_PER_LOOK: u32 = 10;

/// Arguments of `marchland dev`.
#[derive(Args, Debug)]
#[command(after_help = "Example: marchland dev -- --bots 20\n\n\
    Run this in your game's folder. Ctrl-C stops the world, and the next run resumes it.")]
pub struct DevArgs {
    /// Folder for the world's data and copies of the server binary.
    #[arg(long, default_value = "target/marchland-dev")]
    data: PathBuf,
    /// Build in release mode: slower to compile, but runs at production speed.
    #[arg(long)]
    release: bool,
    /// Binary to run, if the project has more than one.
    #[arg(long, value_name = "NAME")]
    bin: Option<String>,
    /// Run each tick only once. By default it runs twice, to detect rules that are not deterministic.
    #[arg(long)]
    no_determinism_check: bool,
    /// Options to pass to `up`.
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
    std::fs::create_dir_all(&args.data).with_context(|| format!("cannot create folder {}", args.data.display()))?;
    let flag = if args.no_determinism_check { "--print-rules-log" } else { "--check-determinism" };
    let mut server = Server::new(&args.data, args.up, flag);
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
    #[cfg(feature = "tools")]
    if server.runs() && crate::scripts::is_game(std::path::Path::new(".")) {
        if publish(server).await {
            let reloaded = saved_ms.map(since);
            if let Some(program) = project.build().await? {
                crate::generate::after_build(&program).await;
            }
            reloaded.inspect(|took| println!("reloaded {took:.1} s after the change was saved"));
        }
        return Ok(());
    }
    let begun_ms = clock.wall_ms();
    let Some(program) = project.build().await? else {
        println!(
            "build failed; {}",
            if server.runs() { "the previous build is still running" } else { "waiting for changes" }
        );
        return Ok(());
    };
    let built = since(begun_ms);
    if !server.replace(&program).await? {
        let waiting = "waiting for changes. If a panic has halted a region, first fix only that handler";
        println!("reload failed; {}", if server.runs() { "the world is running the previous build" } else { waiting });
        return Ok(());
    }
    // Only now, because clients must keep matching the previous build if the world refuses this one.
    #[cfg(feature = "tools")]
    crate::generate::after_build(&program).await;
    if let Some(saved_ms) = saved_ms {
        println!("reloaded {:.1} s after the change was saved; the build took {built:.1} s", since(saved_ms));
    }
    Ok(())
}

/// Returns whether the world runs the scripts as they are saved. If not, it has printed why.
#[cfg(feature = "tools")]
async fn publish(server: &Server) -> bool {
    let (error, outcome) = match crate::publish::files_of(std::path::Path::new("."), true) {
        Err(error) => (error, "build failed; the previous build is still running"),
        Ok(files) => match crate::publish::to_local_worlds(&server.ready_file(), &files).await {
            Ok(()) => return true,
            Err(error) => (error, "reload failed; the world is running the previous build"),
        },
    };
    marchland_types::output::eprintln!("{error:#}");
    println!("{outcome}");
    false
}

/// Waits for a change; returns when it was saved, in milliseconds since 1970. An editor may empty a file before it
/// writes it, and save several.
async fn change(project: &Project, files: &mut Files) -> u64 {
    let mut changed = None;
    let mut pause = LOOK_EVERY;
    loop {
        sleep(pause).await;
        let begun = Instant::now();
        let found = files.look(&project.watched());
        pause = if found.is_some() { LOOK_EVERY } else { LOOK_EVERY.max(begun.elapsed() * PAUSE_PER_LOOK) };
        match (found, changed) {
            (None, Some(saved_ms)) => return saved_ms,
            (found, _) => changed = found.or(changed),
        }
    }
}
