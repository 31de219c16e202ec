//! `marchland bots`: headless players in a running cluster.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::bail;
use clap::Args;
use indicatif::ProgressBar;
pub use marchland_bots::*;
use marchland_types::output::println;
use tokio::time::{Instant, sleep};

use crate::up::ready::{ReadyFile, ReadyNode};

/// Arguments of `marchland bots`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example:\n  \
    marchland bots --url ws://127.0.0.1:7301,ws://127.0.0.1:7302 --count 100 --seconds 30 --json\n\n\
    Exit code 0: nothing was lost, duplicated or rolled back. Exit code 1: something was, or no bot could play.")]
pub struct BotsArgs {
    /// URLs of the edges to spread the players across.
    #[arg(long, value_delimiter = ',', required_unless_present = "ready_file")]
    pub url: Vec<String>,
    /// Read the edge URLs from the ready file of `marchland up` instead.
    #[arg(long, conflicts_with = "url")]
    pub ready_file: Option<PathBuf>,
    /// World to join; required if the ready file lists more than one.
    #[arg(long, value_name = "NAME", requires = "ready_file", conflicts_with = "url")]
    pub world: Option<String>,
    /// HTTP URLs of the nodes that issue tokens, in the same order as --url. [default: the edge's port minus 100, as
    /// with `up`]
    #[arg(long, value_delimiter = ',', requires = "url", conflicts_with = "ready_file")]
    pub http: Vec<String>,
    /// Number of players.
    #[arg(long)]
    pub count: usize,
    /// How long to play, in seconds.
    #[arg(long, value_parser = clap::value_parser!(u64).range(..=u64::from(u32::MAX)))]
    pub seconds: u64,
    /// What the players do.
    #[arg(long, value_enum, default_value = "wander")]
    pub behaviour: Behaviour,
    /// Prefix for player names.
    #[arg(long, default_value = "bot")]
    pub name: String,
    /// Print one JSON document and nothing else.
    #[arg(long)]
    pub json: bool,
}

/// Runs `marchland bots`.
pub async fn run(args: BotsArgs) -> anyhow::Result<ExitCode> {
    run_game(args, None).await
}

/// The same in a game's own server.
pub(crate) async fn run_game(args: BotsArgs, game: Option<Box<dyn Drilled>>) -> anyhow::Result<ExitCode> {
    let (targets, authority) = match &args.ready_file {
        Some(path) => {
            let ready = ReadyFile::read(path)?;
            let nodes = ready.one_world(args.world.as_deref())?;
            (nodes.into_iter().map(ReadyNode::target).collect::<anyhow::Result<Vec<_>>>()?, Some(ready.authority))
        }
        None => {
            if !args.http.is_empty() && args.http.len() != args.url.len() {
                bail!("--http lists {} URLs, but --url lists {}", args.http.len(), args.url.len());
            }
            let pair = |(i, url): (usize, &String)| Target::parse(url, args.http.get(i).map(String::as_str));
            (args.url.iter().enumerate().map(pair).collect::<anyhow::Result<Vec<_>>>()?, None)
        }
    };
    let options =
        BotOptions { count: args.count, targets, authority, behaviour: args.behaviour, name: args.name.clone() };
    let bots = Bots::start_game(options, game)?;
    let counters = bots.counters();
    let mut stop = std::pin::pin!(crate::signals::stop_requested()?);
    let bar = if args.json { ProgressBar::hidden() } else { ProgressBar::new(args.seconds) };
    let end = Instant::now() + Duration::from_secs(args.seconds);
    while Instant::now() < end {
        tokio::select! {
            () = &mut stop => break,
            () = sleep(Duration::from_secs(1).min(end - Instant::now())) => {}
        }
        bar.inc(1);
        bar.set_message(counters.line());
    }
    bar.finish_and_clear();
    let report = bots.stop().await;
    match args.json {
        true => println!("{}", serde_json::to_string(&report)?),
        false => println!("{report}"),
    }
    Ok(if report.sound() && report.frames > 0 { ExitCode::SUCCESS } else { ExitCode::from(1) })
}
