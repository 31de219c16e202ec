//! Computes the machines that a number of players needs, from costs measured on this machine.
//!
//! The model is linear: usage = nodes × node cost + regions × region cost + players × player cost. Three small worlds
//! on three nodes give the three costs. The runs of `bench scale` take no part in the fit, so they can check it.

use anyhow::ensure;
use clap::Args;
use marchland_admin::map::MAP_REGIONS_MAX;
use marchland_node::config::NODES_MAX;
use marchland_region::RegionsServiceOptions;
use serde::Serialize;
use serde_json::json;

use super::scale::{REPLICAS, ScaleArgs, Shape, USAGE_HEADER, Usage};
use super::{Outcome, login, print_table};
use crate::site::Site;

const SIZES: [u32; 7] = [1_000, 3_000, 10_000, 30_000, 100_000, 300_000, 1_000_000];
const SMALL: Shape = Shape { nodes: 3, regions: 4, players: 4 };
const WIDE: Shape = Shape { regions: 36, players: 36, ..SMALL };
const CROWDED: Shape = Shape { players: 400, ..SMALL };
/// The share of a node's cores that is planned for. The rest absorbs peaks, and the regions of a failed node.
const LOAD: f64 = 0.5;

/// Arguments of `marchland bench sizing`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland bench sizing --cores 32 --players-per-region 200")]
pub(super) struct SizingArgs {
    #[command(flatten)]
    assumed: Assumed,
    #[command(flatten, next_help_heading = "The run of `bench scale` that checks the model")]
    scale: ScaleArgs,
}

#[derive(Args, Clone, Copy, Debug, Serialize)]
struct Assumed {
    /// Cores of each node.
    #[arg(long, default_value_t = 16, value_parser = clap::value_parser!(u32).range(1..=1024))]
    cores: u32,
    /// Average number of players in a region.
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=4096))]
    players_per_region: u32,
    /// Average seconds between two border crossings or sign-ins of a player.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u32).range(1..))]
    crossing_every: u32,
}

/// A region and a player cost this much on all of their replicas together.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
struct Costs {
    node: Usage,
    region: Usage,
    player: Usage,
    /// Taken as the directory's capacity for crossings too, although a crossing is less work than a sign-in.
    sign_ins_per_s: f64,
}

/// A limit that adding nodes does not raise.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Limit {
    Directory,
    Regions,
    Nodes,
    EdgeThreads,
}

#[derive(Clone, Debug, Serialize)]
struct Size {
    #[serde(flatten)]
    shape: Shape,
    per_node: Usage,
    /// The share of each limit that is used, highest first. Above 1, the size does not fit into one world.
    limits: Vec<(Limit, f64)>,
}

impl Costs {
    /// Solves the model for the totals of [`SMALL`], [`WIDE`] and [`CROWDED`].
    fn fit([small, wide, crowded]: [Usage; 3], sign_ins_per_s: f64) -> Self {
        // Noise must not make a cost negative.
        let less = |a: Usage, b: Usage| a.with(b, |a, b| (a - b).max(0.0));
        let player = less(crowded, small).times(1.0 / f64::from(CROWDED.players - SMALL.players));
        let region = less(less(wide, small).times(1.0 / f64::from(WIDE.regions - SMALL.regions)), player);
        let costs = Self { node: Usage::default(), region, player, sign_ins_per_s };
        Self { node: less(small, costs.total(SMALL)).times(1.0 / f64::from(SMALL.nodes)), ..costs }
    }

    fn total(&self, shape: Shape) -> Usage {
        let parts = [(self.node, shape.nodes), (self.region, shape.regions), (self.player, shape.players)];
        parts
            .iter()
            .fold(Usage::default(), |sum, (cost, count)| sum.with(*cost, |sum, cost| sum + cost * f64::from(*count)))
    }

    fn size(&self, players: u32, assumed: Assumed) -> Size {
        let cpu_percent = |usage: Usage| usage.replica_cpu_percent + usage.edge_cpu_percent;
        let world = Shape { nodes: 0, regions: players.div_ceil(assumed.players_per_region), players };
        let room_percent = f64::from(assumed.cores) * 100.0 * LOAD - cpu_percent(self.node);
        let shape =
            Shape { nodes: REPLICAS.max((cpu_percent(self.total(world)) / room_percent).ceil() as u32), ..world };
        let edge_threads = f64::from(shape.nodes) * f64::from((assumed.cores / 2).max(1));
        let mut limits = vec![
            (Limit::Directory, f64::from(players) / f64::from(assumed.crossing_every) / self.sign_ins_per_s),
            (Limit::Regions, f64::from(shape.regions) / MAP_REGIONS_MAX as f64),
            (Limit::Nodes, f64::from(shape.nodes) / NODES_MAX as f64),
            (Limit::EdgeThreads, edge_threads / RegionsServiceOptions::default().edge_streams_max as f64),
        ];
        limits.sort_by(|a, b| b.1.total_cmp(&a.1));
        Size { shape, per_node: self.total(shape).times(1.0 / f64::from(shape.nodes)), limits }
    }
}

pub(super) async fn run(args: &SizingArgs, dir: &Site, talk: bool) -> anyhow::Result<Outcome> {
    let runs = args.scale.measure_all(dir, talk).await?;
    let mut totals = [Usage::default(); 3];
    for (total, shape) in totals.iter_mut().zip([SMALL, WIDE, CROWDED]) {
        *total = args.scale.measure(shape, dir, talk).await?.all;
    }
    let costs = Costs::fit(totals, login::rate_per_s(dir).await?);
    ensure!(costs.player.edge_cpu_percent > 0.0, "players cost nothing: nothing was measured");
    let checks: Vec<_> =
        runs.iter().map(|run| (run.shape.nodes, costs.total(run.shape).with(run.all, |a, b| a / b))).collect();
    let sizes = SIZES.map(|players| costs.size(players, args.assumed));
    if talk {
        print(&costs, &checks, &sizes);
    }
    let ratios = checks.iter().flat_map(|(nodes, ratios)| {
        [("replica_cpu", ratios.replica_cpu_percent), ("edge_cpu", ratios.edge_cpu_percent)]
            .map(|(name, ratio)| (format!("model_to_measured_{name}_{nodes}_nodes"), ratio))
    });
    Ok(Outcome {
        name: "sizing",
        params: json!({ "assumed": args.assumed, "load": LOAD, "scale": args.scale.params() }),
        results: json!({ "costs": costs, "sizes": sizes }),
        baseline: json!({ "runs": runs }),
        ratios: ratios.collect(),
    })
}

fn print(costs: &Costs, checks: &[(u32, Usage)], sizes: &[Size]) {
    let rows = [("a node", costs.node), ("a region", costs.region), ("100 players", costs.player.times(100.0))];
    let rows = rows.map(|(name, cost)| [name.to_owned()].into_iter().chain(cost.cells(2)).collect());
    let title = format!("Measured costs. The directory took {:.0} sign-ins a second.", costs.sign_ins_per_s);
    print_table(&title, &[&["Cost of"], &USAGE_HEADER[..]].concat(), rows);

    let rows = checks.iter().map(|(nodes, ratios)| {
        let ratios = [ratios.replica_cpu_percent, ratios.edge_cpu_percent, ratios.rss_bytes, ratios.log_bytes_per_s];
        [nodes.to_string()].into_iter().chain(ratios.map(|ratio| format!("{ratio:.2}"))).collect()
    });
    print_table("The model, divided by the measurement", &["Nodes", "Replica CPU", "Edge CPU", "Memory", "Log"], rows);

    let rows = sizes.iter().map(|Size { shape, per_node, limits }| {
        let named = limits.iter().enumerate().filter(|(rank, (_, used))| *rank == 0 || *used > 1.0);
        let named = named.map(|(_, (limit, used))| {
            let name = match limit {
                Limit::Directory => "directory",
                Limit::Regions => "regions",
                Limit::Nodes => "nodes",
                Limit::EdgeThreads => "edge threads",
            };
            format!("{name} {:.0}%", used * 100.0)
        });
        let cores = (per_node.replica_cpu_percent + per_node.edge_cpu_percent) / 100.0;
        let figures =
            [cores, per_node.rss_bytes / 1e9, per_node.log_bytes_per_s / 1e6].map(|value| format!("{value:.1}"));
        let counts = [shape.players, shape.regions, shape.nodes].map(|count| count.to_string());
        counts.into_iter().chain(figures).chain([named.collect::<Vec<_>>().join(", ")]).collect()
    });
    let header = ["Players", "Regions", "Nodes", "Busy cores", "Memory, GB", "Log, MB/s", "Tightest limits"];
    print_table("Extrapolated sizes. Cores, memory and log are per node.", &header, rows);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn costs() -> Costs {
        let cost =
            |cpu| Usage { replica_cpu_percent: cpu, edge_cpu_percent: cpu, rss_bytes: 8.0 * cpu, log_bytes_per_s: 0.0 };
        Costs { node: cost(2.0), region: cost(0.5), player: cost(0.0625), sign_ins_per_s: 1_000.0 }
    }

    #[test]
    fn the_fit_recovers_the_costs_of_linear_measurements() {
        let fitted = Costs::fit([SMALL, WIDE, CROWDED].map(|shape| costs().total(shape)), 1_000.0);
        for (found, wanted) in
            [(fitted.node, costs().node), (fitted.region, costs().region), (fitted.player, costs().player)]
        {
            assert_eq!(found.cells(6), wanted.cells(6));
        }
    }

    #[test]
    fn a_size_has_enough_nodes_and_names_its_tightest_limit() {
        let assumed = Assumed { cores: 16, players_per_region: 100, crossing_every: 60 };
        assert_eq!(costs().size(1_000, assumed).shape, Shape { nodes: 3, regions: 10, players: 1_000 });
        // 1,000 regions and 100,000 players take 135 cores, and a node has room for 7.96.
        let size = costs().size(100_000, assumed);
        assert_eq!((size.shape.nodes, size.limits[0].0), (17, Limit::Directory));
        assert_eq!(costs().size(100_000, Assumed { players_per_region: 10, ..assumed }).limits[0].0, Limit::Regions);
    }
}
