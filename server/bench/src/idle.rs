//! Measures a nearly empty world: processor time and memory of many sleeping regions, the time to wake one, and the
//! nodes' restart time. The baseline is a world of one region.
//!
//! A region wakes when its first player enters. The time runs from the connection to the first frame, and counts only
//! for regions that reported being asleep just before. A single region never sleeps, so the baseline is the log-in
//! alone.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::Args;
use indicatif::ProgressBar;
use marchland_admin::client::cluster_status;
use marchland_admin::seed::seed;
use marchland_admin::status::ReplicaView;
use marchland_bots::{Behaviour, BotOptions, Bots, Target, Times, fetch_token, histogram};
use marchland_edge::client::{Heard, Login};
use marchland_node::config::{GridConfig, GroundConfig, REGIONS_MAX};
use marchland_types::{GroupId, RegionId, WorldId};
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use marchland_up::layout::ClusterPlan;
use marchland_up::ports::free_base_port;
use marchland_up::ready::ReadyNode;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep, timeout};

use super::login_client::connect;
use super::process::{cpu_us, rss_bytes};
use super::{Outcome, on_cluster, owners_now, pass, settled_owners};
use crate::site::Site;

/// Side of a region, in metres: those around a player's are few.
pub(super) const REGION_M: f32 = 200.0;
/// How long a cluster may take to be ready.
pub(super) const READY_WITHIN: Duration = Duration::from_secs(300);
/// How long all regions may take to fall asleep, and players to join.
const SLEEP_WITHIN: Duration = Duration::from_secs(180);
/// How long their checkpoints may take: a minute passes before the first of them is due.
const DURABLE_WITHIN: Duration = Duration::from_secs(180);
const JOIN_WITHIN: Duration = Duration::from_secs(60);
/// How long one may wait for a first frame.
const FRAME_WITHIN: Duration = Duration::from_secs(30);
/// Newcomers for each region that is to be woken, at most.
const ATTEMPTS: u32 = 4;
/// Between two looks at who owns what, after a restart: each look costs the nodes a little.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// Time for nodes to give back what they do not need, and for players' first ticks.
const SETTLE: Duration = Duration::from_secs(5);
/// Beginning of the names of characters who never come, and whose places in the round over all regions are left out by
/// that.
pub(super) const ABSENT: &str = "absent";
/// The only world's number.
const WORLD: WorldId = WorldId(1);

const HELP: &str = "\
Fields of --json:
- rss_bytes_per_node: mean resident memory per node, before any player has joined
- rss_bytes_per_replica: its increase per additional region. Every node has a replica of every
  region
- cpu_percent_per_node: CPU usage as a percentage of one core, while the players walk around
- asleep: regions that sleep at that time. Those in a player's view stay awake
- first_frame_ms: from connecting to the first frame, for the count new players whose region was
  asleep
- first_start_ms: from starting the nodes of a new world until all are ready and every region
  has an owner
- restart_ms: the same after a clean shutdown
- restart_awake_ms: until the regions that had players have an owner. They start first

Example: marchland bench idle --regions 1000 --players 10 --json";

/// Arguments of `marchland bench idle`.
#[derive(Args, Clone, Debug)]
#[command(after_help = HELP)]
pub(super) struct IdleArgs {
    /// Number of regions.
    #[arg(long, default_value_t = 1000)]
    regions: u32,
    /// Number of players, each starting in a different region; may be 0.
    #[arg(long, default_value_t = 10)]
    players: usize,
    /// How long to measure the idle world, in seconds.
    #[arg(long, default_value_t = 30)]
    seconds: u64,
    /// Number of sleeping regions to wake.
    #[arg(long, default_value_t = 20)]
    wakes: u32,
    /// Measure only the CPU time of nodes without players, as soon as all regions sleep.
    #[arg(long, conflicts_with_all = ["players", "wakes"])]
    cpu_only: bool,
}

/// What one cluster took.
#[derive(Clone, Debug, Serialize)]
struct Taken {
    /// With nobody in the world, the mean of the nodes.
    rss_bytes_per_node: f64,
    /// With the players in it, percent of one core.
    cpu_percent_per_node: PerNode,
    /// Regions that slept then.
    asleep: usize,
    /// From the connection to the first frame.
    first_frame_ms: Times,
    /// From the start of three new nodes until every region has an owner.
    first_start_ms: u64,
    /// The same of three nodes that were stopped.
    #[serde(flatten)]
    restart: Restart,
}

/// From the start of three nodes that were stopped while players were there.
#[derive(Clone, Copy, Debug, Serialize)]
struct Restart {
    /// Until every region has an owner.
    restart_ms: u64,
    /// Until those have one that had players; absent when none had.
    #[serde(skip_serializing_if = "Option::is_none")]
    restart_awake_ms: Option<u64>,
}

#[derive(Clone, Copy, Debug, Serialize)]
struct PerNode {
    mean: f64,
    max: f64,
}

/// The grid with so many regions that is nearest to a square.
pub(super) fn grid_of(regions: u32) -> anyhow::Result<GridConfig> {
    ensure!((2..=REGIONS_MAX).contains(&regions), "--regions must be between 2 and {REGIONS_MAX}");
    let rows = (1..=regions.isqrt()).rev().find(|rows| regions.is_multiple_of(*rows)).unwrap_or(1);
    let grid = GridConfig { columns: regions / rows, rows };
    ensure!(grid.columns <= 500, "--regions {regions} gives a narrow {grid} grid: choose a number with more divisors");
    Ok(grid)
}

/// A new world of open ground, with so much of it for each region.
pub(super) fn plan_of(dir: &Site, name: &str, grid: GridConfig) -> anyhow::Result<ClusterPlan> {
    Ok(ClusterPlan {
        data: dir.to_path_buf(),
        nodes: 3,
        worlds: vec![name.into()],
        grid,
        animals: 0,
        ground: GroundConfig::Open { side_m: REGION_M * grid.columns.max(grid.rows) as f32 },
        map: None,
        base_port: free_base_port()?,
        tls: false,
    })
}

pub(super) async fn run(args: &IdleArgs, dir: &Site, talk: bool) -> anyhow::Result<Outcome> {
    let grid = grid_of(args.regions)?;
    ensure!(args.players <= 1000, "--players must be at most 1000");
    ensure!((1..=3600).contains(&args.seconds), "--seconds must be between 1 and 3600");
    ensure!((1..=1000).contains(&args.wakes), "--wakes must be between 1 and 1000");
    if args.cpu_only {
        let asked = dir.asked(&plan_of(&dir.below("many"), "idle", grid)?);
        return on_cluster(dir, asked, async |servers| cpu_only(args, grid, servers).await).await;
    }
    let one = cluster(args, GridConfig::default(), &dir.below("one"), talk).await.context("with one region")?;
    let many = cluster(args, grid, &dir.below("many"), talk)
        .await
        .with_context(|| format!("with {} regions", args.regions))?;
    ensure!(many.asleep > 0, "no region slept: nothing was measured");
    let replicas_more = f64::from(args.regions - 1);
    let mut results = serde_json::to_value(&many)?;
    results["rss_bytes_per_replica"] = json!((many.rss_bytes_per_node - one.rss_bytes_per_node) / replicas_more);
    let ratio = |name: &str, many: f64, one: f64| (name.to_owned(), many / one);
    Ok(Outcome {
        name: "idle",
        params: params(args, grid),
        results,
        baseline: serde_json::to_value(&one)?,
        ratios: [
            ratio("cpu_to_one_region", many.cpu_percent_per_node.mean, one.cpu_percent_per_node.mean.max(0.001)),
            ratio("wake_p99_to_log_in_p99", many.first_frame_ms.p99 as f64, one.first_frame_ms.p99.max(1) as f64),
            ratio("restart_to_one_region", many.restart.restart_ms as f64, one.restart.restart_ms.max(1) as f64),
        ]
        .into(),
    })
}

async fn cpu_only(args: &IdleArgs, grid: GridConfig, servers: &LocalCluster) -> anyhow::Result<Outcome> {
    let (cluster, regions) = (Cluster::of(&servers.ready())?, grid.regions() as usize);
    settled_owners(&cluster, regions).await?;
    until_all_sleep(&cluster, regions).await?;
    sleep(SETTLE).await;
    let cpu = cpu_percent(&servers.pids(), args.seconds, &ProgressBar::hidden()).await?;
    let (params, results) =
        (params(&IdleArgs { players: 0, wakes: 0, ..*args }, grid), json!({ "cpu_percent_per_node": cpu }));
    Ok(Outcome { name: "idle", params, results, baseline: json!({}), ratios: [].into() })
}

fn params(args: &IdleArgs, grid: GridConfig) -> Value {
    json!({
        "regions": args.regions, "grid": grid.to_string(), "region_m": REGION_M, "players": args.players,
        "seconds": args.seconds, "wakes": args.wakes, "nodes": 3, "fsync": true,
    })
}

/// Measures one cluster, and stops it whatever happens.
async fn cluster(args: &IdleArgs, grid: GridConfig, dir: &Site, talk: bool) -> anyhow::Result<Taken> {
    let began = Instant::now();
    let mut servers = LocalCluster::start(dir.layout(dir.asked(&plan_of(dir, "idle", grid)?))?, None, None)?;
    let taken = taken(args, grid, &mut servers, began, talk).await;
    let clean = servers.stop().await;
    let taken = taken?;
    ensure!(clean, "a node did not stop cleanly");
    Ok(taken)
}

async fn taken(
    args: &IdleArgs,
    grid: GridConfig,
    servers: &mut LocalCluster,
    began: Instant,
    talk: bool,
) -> anyhow::Result<Taken> {
    let bar = if talk { ProgressBar::new(args.seconds + u64::from(args.wakes)) } else { ProgressBar::hidden() };
    servers.until_ready_within(READY_WITHIN).await?;
    let first_start_ms = began.elapsed().as_millis() as u64;
    let ready = servers.ready();
    let cluster = Cluster::of(&ready)?;
    let targets: Vec<Target> = ready.nodes.iter().map(ReadyNode::target).collect::<anyhow::Result<_>>()?;
    let regions = grid.regions() as usize;
    settled_owners(&cluster, regions).await?;
    if regions > 1 {
        until_all_sleep(&cluster, regions).await?;
        until_all_durable(&cluster).await?;
    }
    sleep(SETTLE).await;
    let rss = servers.pids().into_iter().map(rss_bytes).collect::<std::io::Result<Vec<u64>>>()?;
    ensure!(rss.len() == ready.nodes.len(), "a node has exited");

    let bots = walk(args.players, &targets).await?;
    sleep(SETTLE).await;
    let cpu_percent_per_node = cpu_percent(&servers.pids(), args.seconds, &bar).await?;
    let asleep = sleepers(&cluster).await.len();
    let first_frame_ms = wake(args.wakes, grid, &cluster, &targets, &bar).await?;
    bar.finish_and_clear();
    let restart = restart(servers, &cluster, regions).await?;
    if let Some(bots) = bots {
        bots.stop().await;
    }
    let rss_bytes_per_node = rss.iter().sum::<u64>() as f64 / rss.len() as f64;
    Ok(Taken { rss_bytes_per_node, cpu_percent_per_node, asleep, first_frame_ms, first_start_ms, restart })
}

/// Regions that sleep, by what their owners say.
async fn sleepers(cluster: &Cluster) -> BTreeSet<String> {
    regions_that(cluster, |group| group.asleep).await
}

async fn regions_that(cluster: &Cluster, holds: impl Fn(&ReplicaView) -> bool) -> BTreeSet<String> {
    let view = cluster_status(cluster.admin()).await;
    let groups = view.nodes.iter().filter_map(|node| node.status.as_ref()).flat_map(|status| &status.groups);
    groups.filter(|group| group.is_region() && group.owner && holds(group)).map(|group| group.group.clone()).collect()
}

async fn until_all_sleep(cluster: &Cluster, regions: usize) -> anyhow::Result<()> {
    let began = Instant::now();
    loop {
        let asleep = sleepers(cluster).await.len();
        if asleep == regions {
            return Ok(());
        }
        ensure!(
            began.elapsed() < SLEEP_WITHIN,
            "{asleep} of {regions} regions are asleep after {} s",
            SLEEP_WITHIN.as_secs()
        );
        sleep(Duration::from_secs(1)).await;
    }
}

/// What the start has left in the log is in checkpoints a minute later: a region that sleeps adds nothing to it.
async fn until_all_durable(cluster: &Cluster) -> anyhow::Result<()> {
    let began = Instant::now();
    loop {
        let view = cluster_status(cluster.admin()).await;
        let groups = view.nodes.iter().filter_map(|node| node.status.as_ref()).flat_map(|status| &status.groups);
        let behind = groups.filter(|group| group.asleep && group.durable_index < group.applied_index).count();
        if behind == 0 {
            return Ok(());
        }
        let waited_s = began.elapsed().as_secs();
        ensure!(
            began.elapsed() < DURABLE_WITHIN,
            "{behind} replicas of sleeping regions have no new checkpoint after {waited_s} s"
        );
        sleep(Duration::from_secs(1)).await;
    }
}

/// Players who walk about.
async fn walk(players: usize, targets: &[Target]) -> anyhow::Result<Option<Bots>> {
    if players == 0 {
        return Ok(None);
    }
    let options =
        BotOptions { count: players, targets: targets.to_vec(), behaviour: Behaviour::Wander, ..BotOptions::default() };
    let bots = Bots::start(options)?;
    bots.until_here(JOIN_WITHIN).await?;
    Ok(Some(bots))
}

/// Processor time of each node, in percent of a core.
async fn cpu_percent(pids: &[u32], seconds: u64, bar: &ProgressBar) -> anyhow::Result<PerNode> {
    let read = || pids.iter().map(|pid| Ok(cpu_us(*pid)?.values().sum::<f64>())).collect::<std::io::Result<Vec<f64>>>();
    let (before, began) = (read()?, Instant::now());
    pass(bar, seconds).await;
    let (after, elapsed_us) = (read()?, began.elapsed().as_micros() as f64);
    let each: Vec<f64> =
        before.iter().zip(&after).map(|(before, after)| (after - before) / elapsed_us * 100.0).collect();
    ensure!(
        !each.is_empty() && each.iter().all(|percent| *percent > 0.0),
        "the nodes used no CPU time: nothing was measured"
    );
    Ok(PerNode { mean: each.iter().sum::<f64>() / each.len() as f64, max: each.iter().copied().fold(0.0, f64::max) })
}

/// Lets newcomers into the world, one after the other, and times how long those wait who come into a region that slept;
/// or all, in a world of one region.
async fn wake(
    wakes: u32,
    grid: GridConfig,
    cluster: &Cluster,
    targets: &[Target],
    bar: &ProgressBar,
) -> anyhow::Result<Times> {
    let mut times = histogram();
    // Some come into regions that are awake, around players.
    for number in 0..wakes.saturating_mul(ATTEMPTS) {
        if grid.regions() > 1 {
            // Newcomers go round over all regions, and wake those around theirs: the next one comes two rows and two
            // columns further.
            let absent = u64::from(2 * grid.columns + 1);
            seed(cluster.admin(), absent, ABSENT, |_| {}).await?;
        }
        let before = sleepers(cluster).await;
        let (region, took) = first_frame(&targets[number as usize % targets.len()], &format!("waker{number}")).await?;
        if grid.regions() == 1 || before.contains(&GroupId::region(WORLD, region).to_string()) {
            times.record(took.as_millis() as u64).context("time to first frame is too large to record")?;
            bar.inc(1);
        }
        if times.len() >= u64::from(wakes) {
            break;
        }
    }
    ensure!(!times.is_empty(), "no player entered a sleeping region: nothing was measured");
    Ok(Times::of(&times))
}

/// The time from the connection to the first frame, and its region. The player leaves again.
async fn first_frame(target: &Target, name: &str) -> anyhow::Result<(RegionId, Duration)> {
    let token = fetch_token(&target.http, name).await?;
    let login = Login::SignIn { token, character_name: name.to_owned() };
    let began = Instant::now();
    let coming = async {
        let mut client = connect(target, &login).await?;
        loop {
            if let Heard::Frame(frame) = client.next().await? {
                return anyhow::Ok((client, RegionId(frame.region)));
            }
        }
    };
    let (mut client, region) = timeout(FRAME_WITHIN, coming)
        .await
        .with_context(|| format!("timed out waiting for the first frame for {name}"))??;
    let took = began.elapsed();
    client.goodbye().await?;
    let farewell = async { while client.next().await.is_ok() {} };
    timeout(FRAME_WITHIN, farewell).await.with_context(|| format!("timed out logging out {name}"))?;
    Ok((region, took))
}

/// Stops all nodes, even with players online, and starts them again.
async fn restart(servers: &mut LocalCluster, cluster: &Cluster, regions: usize) -> anyhow::Result<Restart> {
    // Other regions that are awake may fall asleep while the nodes stop.
    let played = regions_that(cluster, |group| group.sessions > 0).await;
    let awake: BTreeSet<GroupId> =
        owners_now(cluster.admin()).await.into_keys().filter(|region| played.contains(&region.to_string())).collect();
    ensure!(servers.stop().await, "a node did not stop cleanly before its restart");
    let began = Instant::now();
    for number in 1..=3 {
        servers.node(number).with_context(|| format!("there is no node {number}"))?.restart()?;
    }
    let first = until_owned(cluster, began, |owned| awake.is_subset(owned));
    let (restart_awake_ms, ()) = tokio::try_join!(first, servers.until_ready_within(READY_WITHIN))?;
    // Nodes know of the regions that they have opened; here it is known how many there are.
    let restart_ms = until_owned(cluster, began, |owned| owned.len() == regions).await?;
    Ok(Restart { restart_ms, restart_awake_ms: (!awake.is_empty()).then_some(restart_awake_ms) })
}

/// Waits until as many regions have owners as are wanted; returns how long ago it began then.
async fn until_owned(
    cluster: &Cluster,
    began: Instant,
    is_enough: impl Fn(&BTreeSet<GroupId>) -> bool,
) -> anyhow::Result<u64> {
    loop {
        let owned: BTreeSet<GroupId> = owners_now(cluster.admin()).await.into_keys().collect();
        if is_enough(&owned) {
            return Ok(began.elapsed().as_millis() as u64);
        }
        ensure!(began.elapsed() < READY_WITHIN, "only {} regions have owners after the restart", owned.len());
        sleep(LOOK_EVERY).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grids_are_as_square_as_their_number_allows() {
        let of = |regions| grid_of(regions).map(|grid| grid.to_string()).ok();
        assert_eq!(
            (of(1000).as_deref(), of(64).as_deref(), of(6).as_deref()),
            (Some("40x25"), Some("8x8"), Some("3x2"))
        );
        assert_eq!((of(1), of(0), of(5000), of(997)), (None, None, None, None));
    }
}
