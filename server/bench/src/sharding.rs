//! Measures what sharding costs: the same wandering players in many regions and in one, placed and with services.
//!
//! Nothing is pinned. Nodes that fall behind use less CPU time, so the result also has the cost of a frame.

use anyhow::ensure;
use clap::{Args, value_parser};
use marchland_bots::{Behaviour, Times};
use marchland_node::config::GridConfig;
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use marchland_up::layout::ClusterPlan;
use serde::Serialize;
use serde_json::json;
use tokio::time::{Duration, sleep};

use super::failover::plan;
use super::pools::{Pools, during, growth};
use super::{Outcome, dismiss, on_cluster, players, settled_owners};
use crate::site::Site;

const HELP: &str = "\
Fields of --json:
- cpu_percent: CPU usage of all three nodes, in percent of one core, by thread pool
- frames_per_player_s: 20 if the nodes keep up
- ack_ms: time from sending a command to the frame that acknowledges it
- cpu_to_one_region: the ratio of the CPU usage
- cpu_per_frame_to_one_region: the same per frame, which does not reward nodes that fall behind

Example: marchland bench sharding --world classic --json";

/// Arguments of `marchland bench sharding`.
#[derive(Args, Clone, Debug)]
#[command(after_help = HELP)]
pub(super) struct ShardingArgs {
    /// Number of players, spread across all three edges.
    #[arg(long, default_value_t = 300, value_parser = value_parser!(u32).range(1..=4_000))]
    players: u32,
    /// Grid of regions, as columns x rows.
    #[arg(long, value_name = "WxH", default_value = "6x6")]
    grid: GridConfig,
    /// Measurement time in seconds, for each world.
    #[arg(long, default_value_t = 8, value_parser = value_parser!(u64).range(1..=3_600))]
    seconds: u64,
    /// Warm-up time in seconds.
    #[arg(long, default_value_t = 2, value_parser = value_parser!(u64).range(..=3_600))]
    warm_up: u64,
}

#[derive(Serialize)]
struct Measured {
    /// Of all three nodes.
    cpu_percent: Pools,
    frames_per_player_s: f64,
    /// These two cover the players' whole stay.
    ack_ms: Times,
    tick_to_client_ms: Times,
}

pub(super) async fn run(args: &ShardingArgs, dir: &Site) -> anyhow::Result<Outcome> {
    let world = async |name: &str, grid| {
        let asked = dir.with_services(&ClusterPlan { grid, ..plan("aurora", &dir.below(name))? });
        on_cluster(dir, asked, async |servers| measure(args, grid, servers).await).await
    };
    let (one, many) = (world("one", GridConfig::default()).await?, world("many", args.grid).await?);
    let cpu = many.cpu_percent.total() / one.cpu_percent.total();
    let per_frame = cpu * one.frames_per_player_s / many.frames_per_player_s;
    Ok(Outcome {
        name: "sharding",
        params: json!({
            "players": args.players, "grid": args.grid.to_string(), "seconds": args.seconds, "nodes": 3, "fsync": true,
        }),
        results: json!(many),
        baseline: json!(one),
        ratios: [("cpu_to_one_region".into(), cpu), ("cpu_per_frame_to_one_region".into(), per_frame)].into(),
    })
}

async fn measure(args: &ShardingArgs, grid: GridConfig, servers: &LocalCluster) -> anyhow::Result<Measured> {
    // Before the players come too, or the first transfers of leadership would be in their latencies.
    settled_owners(&Cluster::of(&servers.ready())?, grid.regions() as usize).await?;
    let bots = players(servers, args.players, Behaviour::Wander).await?;
    sleep(Duration::from_secs(args.warm_up)).await;
    let frames = growth(args.seconds, || bots.counters().frames());
    let (frames_per_s, [cpu_percent]) = during([&servers.pids()], frames).await?;
    let (report, frames_per_player_s) = (dismiss(bots).await?, frames_per_s / f64::from(args.players));
    ensure!(frames_per_s > 0.0, "no frame arrived: nothing was measured");
    Ok(Measured {
        cpu_percent,
        frames_per_player_s,
        ack_ms: report.ack_ms,
        tick_to_client_ms: report.tick_to_client_ms,
    })
}
