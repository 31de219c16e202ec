//! Measures useful work, in frames that reach players, when twice as many players come as the nodes can serve.
//!
//! The nodes share one core, and the players get the others. Players join in waves until frames fall behind. The best
//! rate so far is the peak, and the capacity is the number of players that it would serve at the full tick rate.

use std::collections::BTreeMap;

use anyhow::ensure;
use clap::{Args, value_parser};
use futures::future::try_join_all;
use marchland_admin::health::Finding;
use marchland_bots::{Behaviour, BotOptions, Bots, Window};
use marchland_node::config::GridConfig;
use marchland_types::limits::TICK_MS;
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use marchland_up::layout::ClusterPlan;
use serde_json::json;
use tokio::time::{Duration, Instant, sleep};

use super::failover::plan;
use super::pools::{during, growth};
use super::process::pin_apart;
use super::{Outcome, SETTLED_WITHIN, dismiss, on_started, settled_owners, targets};
use crate::site::Site;

const TICKS_PER_S: f64 = 1_000.0 / TICK_MS as f64;
/// Players who get fewer frames a second are falling behind.
const KEEPS_UP: f64 = 0.9 * TICKS_PER_S;
/// A wave has this many seconds to reach that rate, so that its sign-ins, or one stall, do not end the ramp.
const WAVE_S: u32 = 4;
/// Lets the nodes react before the overload is measured.
const REACTION: Duration = Duration::from_secs(4);

const HELP: &str = "\
Fields of --json:
- useful_work_to_peak: the ratio at twice the capacity. Above 1, the waves ended before the true
  peak
- offered, playing: players who came, and those in the world at the end of the measurement
- elections: new raft terms of all groups during the whole run, including transfers of
  leadership
- reported_by_health: whether health reported the overload
- first_wave: the longest gap of each of its players during the overload, and their
  acknowledgement latency
- recovery_s: time until the first wave has its frame rate again, and health no longer reports
  overload

Example: marchland bench overload --json";

/// Arguments of `marchland bench overload`.
#[derive(Args, Clone, Debug)]
#[command(after_help = HELP)]
pub(super) struct OverloadArgs {
    /// Number of players in each wave. The first wave must fit.
    #[arg(long, default_value_t = 150, value_parser = value_parser!(u32).range(1..=4_000))]
    wave: u32,
    /// Grid of regions, as columns x rows.
    #[arg(long, value_name = "WxH", default_value = "4x3")]
    grid: GridConfig,
    /// Number of players who want to play, as a multiple of the capacity.
    #[arg(long, default_value_t = 2, value_parser = value_parser!(u32).range(2..=10))]
    factor: u32,
    /// Measurement time in seconds.
    #[arg(long, default_value_t = 8, value_parser = value_parser!(u64).range(1..=3_600))]
    seconds: u64,
}

pub(super) async fn run(args: &OverloadArgs, dir: &Site) -> anyhow::Result<Outcome> {
    let (asked, pin) = (dir.with_services(&ClusterPlan { grid: args.grid, ..plan("overload", dir)? }), pin_apart()?);
    let servers = LocalCluster::start(dir.layout(asked)?, None, pin)?;
    let mut outcome = on_started(servers, async |servers| measure(args, servers).await).await?;
    outcome.params["pinned_apart"] = json!(pin.is_some());
    Ok(outcome)
}

async fn measure(args: &OverloadArgs, servers: &LocalCluster) -> anyhow::Result<Outcome> {
    let cluster = Cluster::of(&servers.ready())?;
    settled_owners(&cluster, args.grid.regions() as usize).await?;
    let terms_before = terms(&cluster).await?;
    let (mut waves, peak) = ramp(args.wave, servers).await?;
    let (capacity, came) = ((peak / TICKS_PER_S) as u32, waves.len() as u32 * args.wave);
    let offered = came.max(capacity * args.factor);
    waves[0].begin_window(Window::Struck);
    waves.push(wave(servers, waves.len(), offered - came)?);
    sleep(REACTION).await;
    let (frames_per_s, [cpu_percent]) = during([&servers.pids()], growth(args.seconds, || frames(&waves))).await?;
    let playing: u64 = waves.iter().map(|wave| wave.counters().here()).sum();
    let was_reported = is_reported(&cluster).await;

    let left = Instant::now();
    waves[0].begin_window(Window::Quiet);
    let later = try_join_all(waves.drain(1..).map(dismiss)).await?;
    while frame_rate(&waves).await? < f64::from(args.wave) * KEEPS_UP || is_reported(&cluster).await {
        ensure!(left.elapsed() < SETTLED_WITHIN, "the world has not recovered after {SETTLED_WITHIN:?}");
    }
    let (recovery_s, gaps) = (left.elapsed().as_secs_f64(), waves[0].gaps(Window::Struck));
    let elections = terms(&cluster).await?.saturating_sub(terms_before);
    let first = dismiss(waves.remove(0)).await?;
    Ok(Outcome {
        name: "overload",
        params: json!({
            "wave": args.wave, "grid": args.grid.to_string(), "factor": args.factor, "seconds": args.seconds,
            "nodes": 3, "fsync": true,
        }),
        results: json!({
            "offered": offered, "playing": playing, "frames_per_s": frames_per_s, "cpu_percent": cpu_percent,
            "elections": elections, "reported_by_health": was_reported, "recovery_s": recovery_s,
            "disconnects": later.iter().chain([&first]).map(|report| report.disconnects).sum::<u64>(),
            "first_wave": { "longest_gap_ms": gaps, "ack_ms": first.ack_ms },
        }),
        baseline: json!({ "capacity": capacity, "frames_per_s": peak }),
        ratios: [("useful_work_to_peak".to_owned(), frames_per_s / peak)].into(),
    })
}

/// Adds waves until frames fall behind. Returns them, and the most frames in one second.
async fn ramp(size: u32, servers: &LocalCluster) -> anyhow::Result<(Vec<Bots>, f64)> {
    let (mut waves, mut peak) = (Vec::new(), 0.0_f64);
    'waves: loop {
        waves.push(wave(servers, waves.len(), size)?);
        for _ in 0..WAVE_S {
            peak = peak.max(frame_rate(&waves).await?);
            if peak >= waves.len() as f64 * f64::from(size) * KEEPS_UP {
                continue 'waves;
            }
        }
        ensure!(waves.len() > 1, "the first wave already falls behind: use a smaller --wave or --grid");
        return Ok((waves, peak));
    }
}

fn wave(servers: &LocalCluster, number: usize, count: u32) -> anyhow::Result<Bots> {
    let (count, name, targets) = (count as usize, format!("wave{number}"), targets(servers)?);
    Bots::start(BotOptions { count, name, targets, behaviour: Behaviour::Wander, ..BotOptions::default() })
}

fn frames(waves: &[Bots]) -> u64 {
    waves.iter().map(|wave| wave.counters().frames()).sum()
}

/// During the next second.
async fn frame_rate(waves: &[Bots]) -> anyhow::Result<f64> {
    Ok(during([], growth(1, || frames(waves))).await?.0)
}

async fn is_reported(cluster: &Cluster) -> bool {
    cluster.look().await.1.findings.iter().any(|told| matches!(told.finding, Finding::Overloaded { .. }))
}

/// The sum of all groups' terms. Every election and every transfer of leadership raises it.
async fn terms(cluster: &Cluster) -> anyhow::Result<u64> {
    let mut terms = BTreeMap::new();
    for node in &cluster.admin().nodes {
        for replica in node.status().await?.groups {
            terms.entry(replica.group).and_modify(|term| *term = replica.term.max(*term)).or_insert(replica.term);
        }
    }
    Ok(terms.values().sum())
}
