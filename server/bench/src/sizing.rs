//! Computes the machines that a number of players needs, from costs measured on this machine.
//!
//! The model is linear: usage = nodes × node cost + regions × region cost + players × player cost. Three small worlds
//! on three nodes give the three costs. The runs of `bench scale` take no part in the fit, so they can check it.
//! `bench directory` gives the costs of sign-ins and crossings. Each thread pool has a budget of its own.

use anyhow::ensure;
use clap::Args;
use marchland_admin::map::MAP_REGIONS_MAX;
use marchland_node::config::NODES_MAX;
use marchland_region::RegionsServiceOptions;
use marchland_types::output::println;
use serde::Serialize;
use serde_json::json;

use super::directory::{self, DirectoryArgs, DirectoryCosts, EventCost};
use super::pools::{Pool, Pools};
use super::scale::{REPLICAS, ScaleArgs, Shape, USAGE_HEADER, Usage};
use super::{Outcome, print_table};
use crate::site::Site;

const SIZES: [u32; 7] = [1_000, 3_000, 10_000, 30_000, 100_000, 300_000, 1_000_000];
const SMALL: Shape = Shape { nodes: 3, regions: 4, players: 4 };
const WIDE: Shape = Shape { regions: 36, players: 36, ..SMALL };
const CROWDED: Shape = Shape { players: 400, ..SMALL };
/// The share of a node's free cores, and of each pool's, that is planned for. The rest absorbs peaks, and the regions
/// of a failed node.
const LOAD: f64 = 0.5;
/// The precision of the largest size, in players.
const STEP: u32 = 1_000;

/// Arguments of `marchland bench sizing`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland bench sizing --cores 32 --players-per-region 200")]
pub(super) struct SizingArgs {
    #[command(flatten)]
    assumed: Assumed,
    /// Skip the run of `bench scale` that checks the model.
    #[arg(long)]
    no_check: bool,
    #[command(flatten, next_help_heading = "The run of `bench directory`")]
    directory: DirectoryArgs,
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
    /// Average seconds between two border crossings of a player.
    #[arg(long, default_value_t = 60, value_parser = clap::value_parser!(u32).range(1..))]
    crossing_every: u32,
    /// Average seconds between two sign-ins of a player.
    #[arg(long, default_value_t = 1_800, value_parser = clap::value_parser!(u32).range(1..))]
    sign_in_every: u32,
}

/// A region and a player cost this much on all of their replicas together.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
struct Costs {
    node: Usage,
    region: Usage,
    player: Usage,
    directory: DirectoryCosts,
    /// The rate at which sign-ins alone would reach [`Limit::Directory`].
    sign_ins_per_s: f64,
}

/// A limit that adding nodes does not raise.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
enum Limit {
    /// A replica applies entries one after the other, so all of its work counts against one core.
    Directory,
    /// The leader also serves all calls and checks tokens, within the reserve of its node's pools.
    DirectoryLeader,
    /// Each service group runs its handlers on one thread.
    Services,
    Regions,
    Nodes,
    EdgeThreads,
}

impl Limit {
    fn name(self) -> &'static str {
        match self {
            Self::Directory => "directory",
            Self::DirectoryLeader => "directory's leader",
            Self::Services => "services",
            Self::Regions => "regions",
            Self::Nodes => "nodes",
            Self::EdgeThreads => "edge threads",
        }
    }
}

#[derive(Clone, Debug, Serialize)]
struct Size {
    #[serde(flatten)]
    shape: Shape,
    per_node: Usage,
    /// The pool whose threads are busiest, and their load.
    busiest_pool: (Pool, f64),
    /// The share of each limit that is used, highest first. Above 1, the size does not fit into one world.
    limits: Vec<(Limit, f64)>,
}

impl Costs {
    /// Solves the model for the totals of [`SMALL`], [`WIDE`] and [`CROWDED`].
    fn fit([small, wide, crowded]: [Usage; 3], directory: DirectoryCosts) -> Self {
        // Noise must not make a cost negative.
        let less = |a: Usage, b: Usage| a.with(b, |a, b| (a - b).max(0.0));
        let player = less(crowded, small).times(1.0 / f64::from(CROWDED.players - SMALL.players));
        let region = less(less(wide, small).times(1.0 / f64::from(WIDE.regions - SMALL.regions)), player);
        let sign_ins_per_s = 1e6 / directory.sign_in.follower_us.total();
        let costs = Self { node: Usage::default(), region, player, directory, sign_ins_per_s };
        Self { node: less(small, costs.total(SMALL)).times(1.0 / f64::from(SMALL.nodes)), ..costs }
    }

    fn total(&self, shape: Shape) -> Usage {
        let parts = [(self.node, shape.nodes), (self.region, shape.regions), (self.player, shape.players)];
        parts
            .iter()
            .fold(Usage::default(), |sum, (cost, count)| sum.with(*cost, |sum, cost| sum + cost * f64::from(*count)))
    }

    fn size(&self, players: u32, assumed: Assumed) -> Size {
        let DirectoryCosts { sign_in, crossing, rest_of_sign_in_us, service_groups, .. } = self.directory;
        let percent = |sign_in_us: Pools, crossing_us: Pools| {
            let per_s = |every_s: u32| f64::from(players) / f64::from(every_s);
            (sign_in_us.times(per_s(assumed.sign_in_every)) + crossing_us.times(per_s(assumed.crossing_every)))
                .times(1e-4)
        };
        let follower = percent(sign_in.follower_us, crossing.follower_us);
        let leader = percent(sign_in.leader_us, crossing.leader_us);
        // Outside the directory, a crossing cannot be told from the walking, so it is charged as a whole sign-in.
        let rest = percent(rest_of_sign_in_us, rest_of_sign_in_us);

        let world = Shape { nodes: 0, regions: players.div_ceil(assumed.players_per_region), players };
        let divided = self.total(world).pool_cpu_percent + rest;
        // More nodes do not divide the directory. Beyond its limit, the table shows what the rest would need.
        let fixed = self.node.pool_cpu_percent + follower.times((100.0 / follower.total()).min(1.0));
        let full = Pools(Pool::ALL.map(|pool| f64::from(pool.threads(assumed.cores)) * 100.0));
        let needed = |divided: f64, fixed: f64, full: f64| (divided / (LOAD * (full - fixed).max(1.0))).ceil() as u32;
        let by_cores = needed(divided.total(), fixed.total(), f64::from(assumed.cores) * 100.0);
        let by_pools = Pool::ALL.map(|pool| needed(divided[pool], fixed[pool], full[pool]));
        let shape = Shape { nodes: by_pools.into_iter().fold(by_cores.max(REPLICAS), u32::max), ..world };

        let share = 1.0 / f64::from(shape.nodes);
        let cpu = fixed + divided.times(share);
        let busiest = |cpu: Pools| {
            let loads = Pool::ALL.map(|pool| (pool, cpu[pool] / full[pool]));
            loads.into_iter().fold(loads[0], |most, it| if it.1 > most.1 { it } else { most })
        };
        let edge_threads = f64::from(shape.nodes) * f64::from(Pool::Edge.threads(assumed.cores));
        let mut limits = vec![
            (Limit::Directory, follower.total() / 100.0),
            (Limit::DirectoryLeader, busiest(leader).1 / (1.0 - LOAD)),
            (Limit::Services, rest[Pool::Services] / 100.0 / f64::from(service_groups.max(1))),
            (Limit::Regions, f64::from(shape.regions) / MAP_REGIONS_MAX as f64),
            (Limit::Nodes, f64::from(shape.nodes) / NODES_MAX as f64),
            (Limit::EdgeThreads, edge_threads / RegionsServiceOptions::default().edge_streams_max as f64),
        ];
        limits.sort_by(|a, b| b.1.total_cmp(&a.1));
        Size { shape, per_node: self.total(shape).times(share).with_cpu(cpu), busiest_pool: busiest(cpu), limits }
    }

    /// The most players that fit into one world, and the limit that more would exceed.
    fn largest(&self, assumed: Assumed) -> (u32, Limit) {
        // The limit on regions ends the search.
        let mut players = 0;
        loop {
            match self.size(players + STEP, assumed).limits[0] {
                (limit, used) if used > 1.0 => return (players, limit),
                _ => players += STEP,
            }
        }
    }
}

pub(super) async fn run(args: &SizingArgs, dir: &Site, talk: bool) -> anyhow::Result<Outcome> {
    let runs = if args.no_check { Vec::new() } else { args.scale.measure_all(dir, talk).await? };
    let mut totals = [Usage::default(); 3];
    for (total, shape) in totals.iter_mut().zip([SMALL, WIDE, CROWDED]) {
        *total = args.scale.measure(shape, dir, talk).await?.all;
    }
    let costs = Costs::fit(totals, directory::costs(&args.directory, dir).await?);
    ensure!(costs.player.edge_cpu_percent > 0.0, "players cost nothing: nothing was measured");
    let checks: Vec<_> =
        runs.iter().map(|run| (run.shape.nodes, costs.total(run.shape).with(run.all, |a, b| a / b))).collect();
    let sizes = SIZES.map(|players| costs.size(players, args.assumed));
    let (players_max, first_limit) = costs.largest(args.assumed);
    if talk {
        print(&costs, &checks, &sizes);
        println!("Extrapolated: {players_max} players fit into one world. First limit: {}.", first_limit.name());
    }
    let ratios = checks.iter().flat_map(|(nodes, ratios)| {
        [("replica_cpu", ratios.replica_cpu_percent), ("edge_cpu", ratios.edge_cpu_percent)]
            .map(|(name, ratio)| (format!("model_to_measured_{name}_{nodes}_nodes"), ratio))
    });
    Ok(Outcome {
        name: "sizing",
        params: json!({
            "assumed": args.assumed, "load": LOAD, "scale": args.scale.params(), "directory": args.directory,
        }),
        results: json!({ "costs": costs, "sizes": sizes, "players_max": players_max, "first_limit": first_limit }),
        baseline: json!({ "runs": runs }),
        ratios: ratios.collect(),
    })
}

fn print(costs: &Costs, checks: &[(u32, Usage)], sizes: &[Size]) {
    let parts = [("a node", costs.node), ("a region", costs.region), ("100 players", costs.player.times(100.0))];
    let rows = parts.map(|(name, cost)| [name.to_owned()].into_iter().chain(cost.cells(2)).collect());
    print_table("Measured costs", &[&["Cost of"], &USAGE_HEADER[..]].concat(), rows);

    let DirectoryCosts { sign_in, crossing, rest_of_sign_in_us, .. } = costs.directory;
    let events =
        [("sign-in", sign_in), ("crossing", crossing)].map(|(name, EventCost { leader_us, follower_us, .. })| {
            [(format!("a {name}, leader, µs"), leader_us), (format!("a {name}, follower, µs"), follower_us)]
        });
    let rows = parts.map(|(name, cost)| (format!("{name}, %"), cost.pool_cpu_percent)).into_iter();
    let rows = rows.chain(events.concat()).chain([("a sign-in, elsewhere, µs".to_owned(), rest_of_sign_in_us)]);
    let rows = rows.map(|(name, cost)| [name].into_iter().chain(cost.0.map(|it| format!("{it:.2}"))).collect());
    print_table("Measured CPU time by thread pool", &[&["Cost of"], &Pool::NAMES[..]].concat(), rows);

    let rows = checks.iter().map(|(nodes, ratios)| {
        let ratios = [ratios.replica_cpu_percent, ratios.edge_cpu_percent, ratios.rss_bytes, ratios.log_bytes_per_s];
        [nodes.to_string()].into_iter().chain(ratios.map(|ratio| format!("{ratio:.2}"))).collect()
    });
    if !checks.is_empty() {
        print_table(
            "The model, divided by the measurement",
            &["Nodes", "Replica CPU", "Edge CPU", "Memory", "Log"],
            rows,
        );
    }

    let rows = sizes.iter().map(|Size { shape, per_node, busiest_pool: (pool, load), limits }| {
        let named = limits.iter().enumerate().filter(|(rank, (_, used))| *rank == 0 || *used > 1.0);
        let named = named.map(|(_, (limit, used))| format!("{} {:.0}%", limit.name(), used * 100.0));
        let pool = format!("{} {:.0}%", Pool::NAMES[*pool as usize], load * 100.0);
        let cores = (per_node.replica_cpu_percent + per_node.edge_cpu_percent) / 100.0;
        let figures =
            [cores, per_node.rss_bytes / 1e9, per_node.log_bytes_per_s / 1e6].map(|value| format!("{value:.1}"));
        let counts = [shape.players, shape.regions, shape.nodes].map(|count| count.to_string());
        counts.into_iter().chain(figures).chain([pool, named.collect::<Vec<_>>().join(", ")]).collect()
    });
    let header =
        ["Players", "Regions", "Nodes", "Busy cores", "Memory, GB", "Log, MB/s", "Busiest pool", "Tightest limits"];
    print_table("Extrapolated sizes. Cores, memory and log are per node.", &header, rows);
}

#[cfg(test)]
mod tests {
    use super::*;

    const ASSUMED: Assumed = Assumed { cores: 16, players_per_region: 100, crossing_every: 60, sign_in_every: 1_800 };

    fn on(pool: Pool, cost: f64) -> Pools {
        Pools(Pool::ALL.map(|each| if each == pool { cost } else { 0.0 }))
    }

    fn costs() -> Costs {
        let cost = |cpu| {
            Usage { rss_bytes: 8.0 * cpu, ..Usage::default() }.with_cpu(on(Pool::Raft, cpu) + on(Pool::Edge, cpu))
        };
        let event = EventCost { follower_us: on(Pool::Raft, 1_000.0), ..EventCost::default() };
        let directory = DirectoryCosts { sign_in: event, crossing: event, ..DirectoryCosts::default() };
        Costs { node: cost(2.0), region: cost(0.5), player: cost(0.0625), directory, sign_ins_per_s: 1_000.0 }
    }

    #[test]
    fn the_fit_recovers_the_costs_of_linear_measurements() {
        let fitted = Costs::fit([SMALL, WIDE, CROWDED].map(|shape| costs().total(shape)), costs().directory);
        for (found, wanted) in
            [(fitted.node, costs().node), (fitted.region, costs().region), (fitted.player, costs().player)]
        {
            assert_eq!(found.cells(6), wanted.cells(6));
        }
    }

    #[test]
    fn a_size_has_enough_nodes_and_names_its_tightest_limit() {
        assert_eq!(costs().size(1_000, ASSUMED).shape, Shape { nodes: 3, regions: 10, players: 1_000 });
        // 1,000 regions and 100,000 players take 67.5 raft threads, and a node has room for 3.49.
        let size = costs().size(100_000, ASSUMED);
        assert_eq!((size.shape.nodes, size.busiest_pool.0, size.limits[0].0), (20, Pool::Raft, Limit::Directory));
        assert_eq!(costs().size(100_000, Assumed { players_per_region: 10, ..ASSUMED }).limits[0].0, Limit::Regions);
    }

    #[test]
    fn the_largest_world_ends_at_its_first_limit_even_if_that_is_one_thread() {
        // 58,064 players make 1,000 events a second.
        assert_eq!(costs().largest(ASSUMED), (58_000, Limit::Directory));
        // Half of a log thread holds five such regions.
        let costs = Costs { region: Usage::default().with_cpu(on(Pool::Log, 10.0)), ..costs() };
        assert_eq!(costs.largest(ASSUMED), (32_000, Limit::Nodes));
    }
}
