//! Measures how the work of one world divides among more and more nodes. Each region and vault has three replicas.
//!
//! All processes share this machine's cores and disk, so the result is work per node, not throughput. Nothing is
//! pinned. If the machine is saturated, regions tick more slowly and nodes would seem to work less. CPU time and log
//! bytes are therefore scaled up to the full tick rate. That overstates them, because players send as much as before.

use std::time::Duration;

use anyhow::{Context, ensure};
use clap::Args;
use futures::future::try_join_all;
use indicatif::ProgressBar;
use marchland_bots::{Behaviour, BotOptions, Bots};
use marchland_node::config::NODES_MAX;
use marchland_types::limits::TICK_MS;
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use marchland_up::layout::{Asked, Layout};
use serde::Serialize;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::idle::{READY_WITHIN, REGION_M, grid_of, plan_of};
use super::metrics::Metrics;
use super::pools::{Pool, Pools};
use super::process::{rss_bytes, written_bytes};
use super::{Outcome, SETTLED_WITHIN, dismiss, pass, print_table, settled_owners, spread, targets};
use crate::site::Site;

pub(super) const REPLICAS: u32 = 3;
/// Short, so that players are at the edges of their areas when the measurement begins.
const STEER_AFTER_S: u32 = 2;
/// Players join larger clusters in waves, so that most are steered before the machine is busy.
const WAVE: u32 = 90;
/// Below this share of the full tick rate, scaling up would say little.
const TICK_RATE_MIN: f64 = 0.5;

/// Arguments of `marchland bench scale`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland bench scale --nodes 3,6,9,12 --json")]
pub(super) struct ScaleArgs {
    /// Cluster sizes to measure. The first one is the baseline.
    #[arg(long, value_delimiter = ',', default_values_t = [3, 6, 9, 12])]
    pub(super) nodes: Vec<u32>,
    /// Number of regions.
    #[arg(long, default_value_t = 36)]
    pub(super) regions: u32,
    /// Number of players, spread evenly across the regions.
    #[arg(long, default_value_t = 360)]
    pub(super) players: u32,
    /// Measurement time in seconds, for each cluster size.
    #[arg(long, default_value_t = 15)]
    pub(super) seconds: u64,
    /// Warm-up time in seconds.
    #[arg(long, default_value_t = 3)]
    pub(super) warm_up: u64,
    /// Leave players at the edge that they first connect to.
    #[arg(long)]
    no_steering: bool,
}

/// The size of a world and of its cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Shape {
    pub(super) nodes: u32,
    pub(super) regions: u32,
    pub(super) players: u32,
}

impl std::fmt::Display for Shape {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} players in {} regions on {} nodes", self.players, self.regions, self.nodes)
    }
}

/// What one node uses, or several together.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub(super) struct Usage {
    /// In percent of a core, of all threads but the edge's: rules, raft, the log and streams to edges.
    pub(super) replica_cpu_percent: f64,
    pub(super) edge_cpu_percent: f64,
    pub(super) rss_bytes: f64,
    pub(super) log_bytes_per_s: f64,
    /// With backups. The log counts twice, because it first fills its files with zeros.
    pub(super) disk_bytes_per_s: f64,
    /// Between nodes. Like the next, it lacks the overhead of TLS and TCP.
    pub(super) cluster_bytes_per_s: f64,
    pub(super) player_bytes_per_s: f64,
    /// The share of its time that one service group would need for these jobs, including the waits for their reads.
    pub(super) service_load: f64,
    /// Those with players. Only the sum over all nodes has them.
    pub(super) instances: f64,
    pub(super) pool_cpu_percent: Pools,
}

impl std::iter::Sum for Usage {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), |sum, one| sum.with(one, |a, b| a + b))
    }
}

impl Usage {
    /// The rates between two of a node's [`totals`].
    pub(super) fn since(self, before: Self, seconds: f64) -> Self {
        Self { rss_bytes: self.rss_bytes, ..self.with(before, |after, before| (after - before) / seconds) }
    }

    /// Combines each figure with the same figure of `other`.
    pub(super) fn with(self, other: Self, combine: impl Fn(f64, f64) -> f64) -> Self {
        Self {
            replica_cpu_percent: combine(self.replica_cpu_percent, other.replica_cpu_percent),
            edge_cpu_percent: combine(self.edge_cpu_percent, other.edge_cpu_percent),
            rss_bytes: combine(self.rss_bytes, other.rss_bytes),
            log_bytes_per_s: combine(self.log_bytes_per_s, other.log_bytes_per_s),
            disk_bytes_per_s: combine(self.disk_bytes_per_s, other.disk_bytes_per_s),
            cluster_bytes_per_s: combine(self.cluster_bytes_per_s, other.cluster_bytes_per_s),
            player_bytes_per_s: combine(self.player_bytes_per_s, other.player_bytes_per_s),
            service_load: combine(self.service_load, other.service_load),
            instances: combine(self.instances, other.instances),
            pool_cpu_percent: self.pool_cpu_percent.with(other.pool_cpu_percent, &combine),
        }
    }

    pub(super) fn with_cpu(self, pool_cpu_percent: Pools) -> Self {
        let (all, edge_cpu_percent) = (pool_cpu_percent.total(), pool_cpu_percent[Pool::Edge]);
        Self { replica_cpu_percent: all - edge_cpu_percent, edge_cpu_percent, pool_cpu_percent, ..self }
    }

    pub(super) fn times(self, factor: f64) -> Self {
        self.with(self, |value, _| value * factor)
    }

    /// The figures under [`TRAFFIC_HEADER`].
    pub(super) fn traffic(self) -> [f64; 3] {
        [self.disk_bytes_per_s, self.cluster_bytes_per_s, self.player_bytes_per_s]
    }

    /// The cells under [`USAGE_HEADER`].
    pub(super) fn cells(self, decimals: usize) -> [String; 4] {
        [self.replica_cpu_percent, self.edge_cpu_percent, self.rss_bytes / 1e6, self.log_bytes_per_s / 1e3]
            .map(|value| format!("{value:.decimals$}"))
    }
}

pub(super) const TRAFFIC_HEADER: [&str; 3] = ["Disk writes", "Between nodes", "To players"];
pub(super) const USAGE_HEADER: [&str; 4] = ["Replica CPU, %", "Edge CPU, %", "Memory, MB", "Log, kB/s"];

/// One cluster's measurement.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Run {
    #[serde(flatten)]
    pub(super) shape: Shape,
    /// The highest value of each figure on any node.
    pub(super) busiest: Usage,
    pub(super) all: Usage,
    pub(super) ticks_per_region_s: f64,
    #[serde(skip)]
    pub(super) handlers: Vec<marchland_admin::handlers::HandlerTime>,
}

impl Run {
    /// From two results of [`totals`].
    pub(super) fn between(
        shape: Shape,
        [before, after]: [Vec<Usage>; 2],
        elapsed_s: f64,
        ticks_per_region_s: f64,
    ) -> anyhow::Result<Self> {
        let rate = (ticks_per_region_s * TICK_MS as f64 / 1000.0).min(1.0);
        ensure!(
            rate >= TICK_RATE_MIN,
            "regions ticked only {ticks_per_region_s:.1} times a second: use a release build, or fewer --players"
        );
        let nodes = after.into_iter().zip(before).map(|(after, before)| after.since(before, elapsed_s * rate));
        let busiest = nodes.clone().fold(Usage::default(), |most, node| most.with(node, f64::max));
        Ok(Self { shape, busiest, all: nodes.sum(), ticks_per_region_s, handlers: Vec::new() })
    }
}

pub(super) async fn run(args: &ScaleArgs, dir: &Site, talk: bool) -> anyhow::Result<Outcome> {
    let runs = args.measure_all(dir, talk).await?;
    let (first, last) = (&runs[0], &runs[runs.len() - 1]);
    let (fall, growth) = (first.busiest.with(last.busiest, |a, b| a / b), last.all.with(first.all, |a, b| a / b));
    if talk {
        let title = format!("From {} to {} nodes", first.shape.nodes, last.shape.nodes);
        let rows = [("busiest node: falls by a factor of", fall), ("all nodes: grows by a factor of", growth)];
        let rows = rows.map(|(name, ratios)| {
            let Usage { replica_cpu_percent, edge_cpu_percent, rss_bytes, log_bytes_per_s, .. } = ratios;
            let ratios = [replica_cpu_percent, edge_cpu_percent, rss_bytes, log_bytes_per_s];
            [name.to_owned()].into_iter().chain(ratios.map(|ratio| format!("{ratio:.2}"))).collect()
        });
        print_table(&title, &["", "Replica CPU", "Edge CPU", "Memory", "Log"], rows);
    }
    let ratios = [
        ("busiest_replica_cpu_first_to_last", fall.replica_cpu_percent),
        ("busiest_log_bytes_first_to_last", fall.log_bytes_per_s),
        ("all_replica_cpu_last_to_first", growth.replica_cpu_percent),
        ("all_edge_cpu_last_to_first", growth.edge_cpu_percent),
        ("all_log_bytes_last_to_first", growth.log_bytes_per_s),
    ];
    Ok(Outcome {
        name: "scale",
        params: args.params(),
        results: json!({ "runs": runs }),
        baseline: serde_json::to_value(first)?,
        ratios: ratios.map(|(name, ratio)| (name.to_owned(), ratio)).into(),
    })
}

impl ScaleArgs {
    pub(super) fn params(&self) -> serde_json::Value {
        json!({
            "nodes": self.nodes, "replicas": REPLICAS, "regions": self.regions, "region_m": REGION_M,
            "players": self.players, "seconds": self.seconds, "steering": !self.no_steering, "fsync": true,
        })
    }

    pub(super) fn validate(&self) -> anyhow::Result<()> {
        let fits = |nodes: &u32| (REPLICAS..=NODES_MAX as u32).contains(nodes);
        ensure!(!self.nodes.is_empty() && self.nodes.iter().all(fits), "--nodes must be between 3 and {NODES_MAX}");
        ensure!((self.regions..=10_000).contains(&self.players), "--players must be between --regions and 10000");
        ensure!((1..=3600).contains(&self.seconds), "--seconds must be between 1 and 3600");
        Ok(())
    }

    pub(super) fn start(&self, mut layout: Layout) -> anyhow::Result<LocalCluster> {
        for (path, config) in &mut layout.nodes {
            config.edge.steer_after_s = (!self.no_steering).then_some(STEER_AFTER_S);
            // Elections on a saturated machine would be measured as work.
            config.raft.election_ms = 2_000;
            std::fs::write(path, config.to_toml()?)?;
        }
        LocalCluster::start(layout, None, None)
    }

    /// Measures every cluster size, and prints the results if `talk`.
    pub(super) async fn measure_all(&self, dir: &Site, talk: bool) -> anyhow::Result<Vec<Run>> {
        self.validate()?;
        let mut runs = Vec::new();
        for &nodes in &self.nodes {
            runs.push(self.measure(Shape { nodes, regions: self.regions, players: self.players }, dir, talk).await?);
        }
        if !talk {
            return Ok(runs);
        }
        for (title, is_busiest) in [("The busiest node", true), ("All nodes", false)] {
            let row = |run: &Run| {
                let first = [run.shape.nodes.to_string(), format!("{:.1}", run.ticks_per_region_s)];
                first.into_iter().chain(if is_busiest { run.busiest } else { run.all }.cells(1)).collect()
            };
            print_table(title, &[&["Nodes", "Ticks/s"], &USAGE_HEADER[..]].concat(), runs.iter().map(row));
        }
        Ok(runs)
    }

    /// Measures one cluster, and stops it whatever happens.
    pub(super) async fn measure(&self, shape: Shape, dir: &Site, talk: bool) -> anyhow::Result<Run> {
        let plan = plan_of(&dir.below("cluster"), "scale", grid_of(shape.regions)?)?;
        let asked = Asked { nodes: Some(shape.nodes), replicas: Some(REPLICAS), ..dir.asked(&plan) };
        let mut servers = self.start(dir.layout(asked)?)?;
        let run = self.play(shape, &mut servers, talk).await;
        ensure!(servers.stop().await || run.is_err(), "a node did not stop cleanly");
        std::fs::remove_dir_all(&plan.data)?;
        run.with_context(|| format!("with {shape}"))
    }

    async fn play(&self, shape: Shape, servers: &mut LocalCluster, talk: bool) -> anyhow::Result<Run> {
        servers.until_ready_within(READY_WITHIN).await?;
        let cluster = Cluster::of(&servers.ready())?;
        let waves = join(servers, shape).await?;
        settled_owners(&cluster, shape.regions as usize).await?;
        let bar = if talk { ProgressBar::new(self.warm_up + self.seconds) } else { ProgressBar::hidden() };
        pass(&bar, self.warm_up).await;
        let (ticks_before, began) = (spread::ticks(&cluster, shape.regions).await?, Instant::now());
        let before = totals(servers).await?;
        pass(&bar, self.seconds).await;
        let (ticks, elapsed_s) = (spread::ticks(&cluster, shape.regions).await?, began.elapsed().as_secs_f64());
        let after = totals(servers).await?;
        bar.finish_and_clear();
        try_join_all(waves.into_iter().map(dismiss)).await?;

        let ticks_per_region_s = ticks.saturating_sub(ticks_before) as f64 / elapsed_s / f64::from(shape.regions);
        Run::between(shape, [before, after], elapsed_s, ticks_per_region_s)
    }
}

async fn join(servers: &LocalCluster, Shape { nodes, players, .. }: Shape) -> anyhow::Result<Vec<Bots>> {
    let targets = targets(servers)?;
    let mut waves = Vec::new();
    for first in (0..players).step_by(WAVE as usize) {
        let (count, name) = (WAVE.min(players - first) as usize, format!("wave{}", waves.len()));
        let options = BotOptions { count, name, behaviour: Behaviour::Crowd, ..BotOptions::default() };
        let bots = Bots::start(BotOptions { targets: targets.clone(), ..options })?;
        bots.until_here(SETTLED_WITHIN).await?;
        waves.push(bots);
        if nodes > REPLICAS || first + WAVE >= players {
            sleep(Duration::from_secs((STEER_AFTER_S + 1).into())).await;
        }
    }
    Ok(waves)
}

/// What each node has used since it started. Dividing a difference by its seconds gives the units of [`Usage`].
pub(super) async fn totals(servers: &LocalCluster) -> anyhow::Result<Vec<Usage>> {
    let ready = servers.ready();
    let mut totals = Vec::new();
    for (client, node) in Cluster::of(&ready)?.admin().nodes.iter().zip(&ready.nodes) {
        let metrics = Metrics::of(std::slice::from_ref(node)).await?;
        let log_bytes = client.status().await?.log_bytes;
        let usage = Usage {
            rss_bytes: rss_bytes(node.pid)? as f64,
            log_bytes_per_s: log_bytes as f64,
            disk_bytes_per_s: (written_bytes(node.pid)? + 2 * log_bytes) as f64,
            cluster_bytes_per_s: metrics.sum("marchland_cluster_received_bytes_total"),
            player_bytes_per_s: metrics.sum("marchland_edge_frame_bytes_total"),
            service_load: metrics.sum("marchland_service_job_seconds_sum"),
            ..Usage::default()
        };
        totals.push(usage.with_cpu(Pools::used_us(node.pid)?.times(1e-4)));
    }
    Ok(totals)
}
