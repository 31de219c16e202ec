//! Measures the wait when all players log in at once, as after a restart. The baseline is a single log-in.
//!
//! Each player has a token and connects. If refused, it retries at the time it was given, as the protocol says.
//! Admitted players keep reading frames until all are in. Players who were already connected are monitored throughout.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::Args;
use futures::{StreamExt, TryStreamExt};
use hdrhistogram::Histogram;
use indicatif::ProgressBar;
use marchland_admin::client::cluster_status;
use marchland_bots::{BotOptions, Bots, Target, Times, Window, fetch_token, histogram};
use marchland_edge::client::Login;
use marchland_node::config::{GridConfig, GroundConfig};
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use marchland_up::layout::ClusterPlan;
use marchland_up::ports::free_base_port;
use marchland_up::ready::ReadyNode;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::Outcome;
use super::login_client::{GIVEN_UP_AFTER, Met, connect, play};
use super::metrics::Metrics;
use crate::site::Site;

/// Within this time everybody is to be in.
const WANTED_WITHIN: Duration = Duration::from_secs(20);
/// How long players who were there before may take to join.
const JOIN_WITHIN: Duration = Duration::from_secs(60);
/// Tokens that are asked for at a time.
const TOKENS_AT_ONCE: usize = 16;
/// Log-ins of the baseline, one after the other.
const QUIET_LOG_INS: usize = 20;
/// How often the world's rate is asked for.
pub(super) const LOOK_EVERY: Duration = Duration::from_millis(500);

const HELP: &str = "\
Fields of --json:
- all_in_s, within_limit: time until the last Welcome, and whether it was within 20 s
- log_ins_per_s: sign-in rate over that time
- wait_ms: time from the common start to each player's Welcome
- throttled_at_players: players who were in when a node first reported overload, or null
- refused_for_good: players not signed in after 60 s, or refused without a retry delay
- refusals, lost_connections: attempts that had to be retried
- present: the longest gap of each existing player, and the lowest time rate of any region, in
  percent

Example: marchland bench login --players 2000 --json";

/// Arguments of `marchland bench login`.
#[derive(Args, Clone, Debug)]
#[command(after_help = HELP)]
pub(super) struct LoginArgs {
    /// Number of players who log in at once, spread across all three edges.
    #[arg(long, default_value_t = 2_000)]
    players: usize,
    /// Number of players already in the world.
    #[arg(long, default_value_t = 20)]
    present: usize,
    /// Grid of regions, as columns x rows.
    #[arg(long, value_name = "WxH", default_value_t)]
    grid: GridConfig,
    /// Repeat the run with built-in accounts, and also measure passwords and a flood of wrong ones.
    #[arg(long)]
    accounts: bool,
}

struct Measured {
    quiet_ms: Times,
    wait_ms: Times,
    took: Duration,
    met: Arc<Met>,
    present: Present,
    /// The players who were in when a node first slowed sign-ins because it was overloaded.
    throttled_at: Option<u64>,
    /// With built-in accounts.
    passwords: Value,
}

/// How those fared who were there before.
struct Present {
    gap_ms: Times,
    quiet_gap_ms: Times,
    time_rate_min: u32,
}

pub(super) async fn run(args: &LoginArgs, dir: &Site, talk: bool) -> anyhow::Result<Outcome> {
    ensure!((1..=10_000).contains(&args.players), "--players must be between 1 and 10000");
    ensure!(args.present <= 1_000, "--present must be at most 1000");
    let mut outcome = one_run(&LoginArgs { accounts: false, ..args.clone() }, &dir.below("cluster"), talk).await?;
    if args.accounts {
        let built_in = one_run(args, &dir.below("accounts"), talk).await?.results;
        let rate = |results: &Value| results["log_ins_per_s"].as_f64().unwrap_or_default();
        outcome.ratios.insert("built_in_rate_to_development".into(), rate(&built_in) / rate(&outcome.results));
        outcome.results["built_in"] = built_in;
    }
    Ok(outcome)
}

async fn one_run(args: &LoginArgs, dir: &Site, talk: bool) -> anyhow::Result<Outcome> {
    let plan = ClusterPlan {
        data: dir.to_path_buf(),
        nodes: 3,
        worlds: vec!["login".into()],
        grid: args.grid,
        animals: 0,
        ground: GroundConfig::Map,
        map: None,
        base_port: free_base_port()?,
        tls: false,
    };
    let mut servers = LocalCluster::start(dir.layout(dir.asked(&plan))?, None, None)?;
    let measured = measure(args, &mut servers, talk).await;
    let clean = servers.stop().await;
    let Measured { quiet_ms, wait_ms, took, met, present, throttled_at, passwords } = measured?;
    ensure!(clean, "a node did not stop cleanly");
    let inside = met.inside.load(Relaxed);
    let mut outcome = Outcome {
        name: "login",
        params: json!({
            "players": args.players, "present": args.present, "grid": args.grid.to_string(), "nodes": 3, "fsync": true,
        }),
        results: json!({
            "all_in_s": took.as_secs_f64(),
            "within_limit": took <= WANTED_WITHIN,
            "log_ins_per_s": inside as f64 / took.as_secs_f64(),
            "wait_ms": wait_ms,
            "throttled_at_players": throttled_at,
            "refused_for_good": args.players as u64 - inside,
            "refusals": met.refusals.load(Relaxed),
            "refusals_without_time": met.without_time.load(Relaxed),
            "lost_connections": met.lost.load(Relaxed),
            "present": { "longest_gap_ms": present.gap_ms, "time_rate_min": present.time_rate_min },
        }),
        baseline: json!({ "wait_ms": quiet_ms, "present": { "longest_gap_ms": present.quiet_gap_ms } }),
        ratios: [("wait_p99_to_quiet".to_owned(), wait_ms.p99 as f64 / quiet_ms.p99.max(1) as f64)].into(),
    };
    if args.accounts {
        outcome.results["passwords"] = passwords;
    }
    Ok(outcome)
}

async fn measure(args: &LoginArgs, servers: &mut LocalCluster, talk: bool) -> anyhow::Result<Measured> {
    servers.until_ready().await?;
    let ready = servers.ready();
    let cluster = Cluster::of(&ready)?;
    let targets: Arc<[Target]> = ready.nodes.iter().map(ReadyNode::target).collect::<anyhow::Result<_>>()?;
    let bots = Bots::start(BotOptions { count: args.present, targets: targets.to_vec(), ..BotOptions::default() })?;
    bots.until_here(JOIN_WITHIN).await?;
    bots.begin_window(Window::Quiet);

    let mut quiet: Histogram<u64> = histogram();
    for number in 0..QUIET_LOG_INS {
        let (target, name) = (&targets[number % targets.len()], format!("early{number}"));
        let token = fetch_token(&target.http, &name).await?;
        let began = Instant::now();
        let login = Login::SignIn { token, character_name: name };
        let mut client =
            timeout(GIVEN_UP_AFTER, connect(target, &login)).await.context("the baseline login timed out")??;
        quiet.record(began.elapsed().as_millis() as u64)?;
        client.goodbye().await?;
    }
    let name_of = |number: usize| format!("crowd{number}");
    let tokens = (0..args.players).map(|number| {
        let target = targets[number % targets.len()].clone();
        async move { fetch_token(&target.http, &name_of(number)).await }
    });
    let (tokens, passwords) = match args.accounts {
        true => super::login_accounts::measure(&targets, &cluster, args.players).await?,
        false => (futures::stream::iter(tokens).buffered(TOKENS_AT_ONCE).try_collect().await?, Value::Null),
    };

    bots.begin_window(Window::Struck);
    let (met, (stop, stopped), began) = (Arc::<Met>::default(), watch::channel(false), Instant::now());
    let mut players = JoinSet::new();
    for (number, token) in tokens.into_iter().enumerate() {
        players.spawn(play(number, targets.clone(), (name_of(number), token), (met.clone(), stopped.clone()), began));
    }
    let bar = if talk { ProgressBar::new(args.players as u64) } else { ProgressBar::hidden() };
    let mut throttled_at = None;
    let mut time_rate_min = 100;
    while met.inside.load(Relaxed) < args.players as u64 && began.elapsed() < GIVEN_UP_AFTER {
        let next = Instant::now() + LOOK_EVERY;
        bar.set_position(met.inside.load(Relaxed));
        time_rate_min = time_rate_min.min(time_rate(&cluster).await);
        if throttled_at.is_none()
            && Metrics::of(&ready.nodes).await.is_ok_and(|it| it.sum("marchland_overload_level") > 0.0)
        {
            throttled_at = Some(met.inside.load(Relaxed));
        }
        sleep_until(next).await;
    }
    bar.finish_and_clear();
    bots.begin_window(Window::Quiet);
    sleep(Duration::from_millis(500)).await;
    stop.send_replace(true);
    let mut waits: Histogram<u64> = histogram();
    let mut last = Duration::ZERO;
    while let Some(waited) = players.join_next().await {
        if let Some(waited) = waited? {
            waits.record(waited.as_millis() as u64)?;
            last = last.max(waited);
        }
    }
    let took = if met.inside.load(Relaxed) < args.players as u64 { GIVEN_UP_AFTER } else { last };
    let present = Present { gap_ms: bots.gaps(Window::Struck), quiet_gap_ms: bots.gaps(Window::Quiet), time_rate_min };
    bots.stop().await;
    Ok(Measured {
        quiet_ms: Times::of(&quiet),
        wait_ms: Times::of(&waits),
        took,
        met,
        present,
        throttled_at,
        passwords,
    })
}

/// The lowest rate at which a region ticks, in percent.
pub(super) async fn time_rate(cluster: &Cluster) -> u32 {
    let view = cluster_status(cluster.admin()).await;
    let groups = view.nodes.iter().filter_map(|node| node.status.as_ref()).flat_map(|status| &status.groups);
    groups.filter(|group| group.owner).map(|group| group.time_rate).min().unwrap_or(100)
}
