//! Extrapolates from measured costs to worlds of any size.
//!
//! The model is linear: usage = nodes × node cost + regions × region cost + players × player cost. `bench directory`
//! gives the costs of sign-ins and crossings. Each thread pool has a budget of its own.

use clap::Args;
use marchland_admin::map::MAP_REGIONS_MAX;
use marchland_node::config::NODES_MAX;
use marchland_region::RegionsServiceOptions;
use marchland_types::limits::SERVICE_GROUPS_MAX;
use serde::Serialize;

use crate::directory::DirectoryCosts;
use crate::pools::{Pool, Pools};
use crate::scale::{REPLICAS, Shape, Usage};

pub(super) const SMALL: Shape = Shape { nodes: 3, regions: 4, players: 4 };
pub(super) const WIDE: Shape = Shape { regions: 36, players: 36, ..SMALL };
pub(super) const CROWDED: Shape = Shape { players: 400, ..SMALL };
/// The share of a node's free cores, and of each pool's, that is planned for. The rest absorbs peaks, and the regions
/// of a failed node.
pub(super) const LOAD: f64 = 0.5;
/// The precision of the largest size, in players.
const STEP: u32 = 1_000;

#[derive(Args, Clone, Copy, Debug, Serialize)]
pub(super) struct Assumed {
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
pub(super) struct Costs {
    pub(super) node: Usage,
    pub(super) region: Usage,
    pub(super) player: Usage,
    pub(super) directory: DirectoryCosts,
    /// The rate at which sign-ins alone would reach [`Limit::Directory`].
    sign_ins_per_s: f64,
}

/// A limit that adding nodes does not raise.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Limit {
    /// A replica applies entries one after the other, so all of its work counts against one core.
    Directory,
    /// The leader also serves all calls and checks tokens, within the reserve of its node's pools.
    DirectoryLeader,
    /// Each service group runs one job at a time, and a world can have only so many.
    Services,
    /// Each instance takes one too.
    Regions,
    Nodes,
    EdgeThreads,
}

impl Limit {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Directory => "directory",
            Self::DirectoryLeader => "directory's leader",
            Self::Services => "services",
            Self::Regions => "regions and instances",
            Self::Nodes => "nodes",
            Self::EdgeThreads => "edge threads",
        }
    }
}

#[derive(Clone, Debug, Serialize)]
pub(super) struct Size {
    #[serde(flatten)]
    pub(super) shape: Shape,
    pub(super) service_groups: u32,
    pub(super) per_node: Usage,
    /// The pool whose threads are busiest, and their load.
    pub(super) busiest_pool: (Pool, f64),
    /// The share of each limit that is used, highest first. Above 1, the size does not fit into one world.
    pub(super) limits: Vec<(Limit, f64)>,
}

/// Noise must not make a cost negative.
fn less(a: Usage, b: Usage) -> Usage {
    a.with(b, |a, b| (a - b).max(0.0))
}

impl Costs {
    /// Solves the model for the totals of idle nodes, of a shape with only one player for each region, and of the
    /// shape itself. A game's map has a fixed size, so the number of regions cannot be varied.
    ///
    /// A node whose regions are awake has a fixed CPU cost that an idle one lacks, because they share its wake-ups,
    /// messages and syncs. The costs of `walkers` tell that apart from the cost of the regions.
    pub(super) fn fit_game([idle, sparse, full]: [Usage; 3], shape: Shape, walkers: &Self) -> Self {
        let directory = walkers.directory;
        let regions = f64::from(shape.regions);
        let player = less(full, sparse).times(1.0 / f64::from(shape.players - shape.regions));
        let fixed = less(sparse, player.times(regions));
        // No region is cheaper than one of the walkers.
        let awake = walkers.node.times(shape.nodes.into()).with(less(fixed, walkers.region.times(regions)), f64::min);
        let nodes = idle.with_cpu(awake.pool_cpu_percent);
        Self {
            node: nodes.times(1.0 / f64::from(shape.nodes)),
            region: less(fixed, nodes).times(1.0 / regions),
            player,
            directory,
            sign_ins_per_s: 1e6 / directory.sign_in.follower_us.total(),
        }
    }

    /// Solves the model for the totals of [`SMALL`], [`WIDE`] and [`CROWDED`].
    pub(super) fn fit([small, wide, crowded]: [Usage; 3], directory: DirectoryCosts) -> Self {
        let player = less(crowded, small).times(1.0 / f64::from(CROWDED.players - SMALL.players));
        let region = less(less(wide, small).times(1.0 / f64::from(WIDE.regions - SMALL.regions)), player);
        let sign_ins_per_s = 1e6 / directory.sign_in.follower_us.total();
        let costs = Self { node: Usage::default(), region, player, directory, sign_ins_per_s };
        Self { node: less(small, costs.total(SMALL)).times(1.0 / f64::from(SMALL.nodes)), ..costs }
    }

    pub(super) fn total(&self, shape: Shape) -> Usage {
        let parts = [(self.node, shape.nodes), (self.region, shape.regions), (self.player, shape.players)];
        parts
            .iter()
            .fold(Usage::default(), |sum, (cost, count)| sum.with(*cost, |sum, cost| sum + cost * f64::from(*count)))
    }

    pub(super) fn size(&self, players: u32, assumed: Assumed) -> Size {
        let DirectoryCosts { sign_in, crossing, rest_of_sign_in_us, .. } = self.directory;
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
        let service_load = self.total(world).service_load + rest[Pool::Services] / 100.0;
        let mut limits = vec![
            (Limit::Directory, follower.total() / 100.0),
            (Limit::DirectoryLeader, busiest(leader).1 / (1.0 - LOAD)),
            (Limit::Services, service_load / f64::from(SERVICE_GROUPS_MAX)),
            (Limit::Regions, (f64::from(shape.regions) + self.total(world).instances) / MAP_REGIONS_MAX as f64),
            (Limit::Nodes, f64::from(shape.nodes) / NODES_MAX as f64),
            (Limit::EdgeThreads, edge_threads / RegionsServiceOptions::default().edge_streams_max as f64),
        ];
        limits.sort_by(|a, b| b.1.total_cmp(&a.1));
        let service_groups = ((service_load / LOAD).ceil() as u32).max(1).next_power_of_two().min(SERVICE_GROUPS_MAX);
        Size {
            shape,
            service_groups,
            per_node: self.total(shape).times(share).with_cpu(cpu),
            busiest_pool: busiest(cpu),
            limits,
        }
    }

    /// The most players that fit into one world, and the limit that more would exceed.
    pub(super) fn largest(&self, assumed: Assumed) -> (u32, Limit) {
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::directory::EventCost;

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
    fn so_does_the_fit_of_a_game() {
        let idle = costs().node.times(3.0).with_cpu(Pools::default());
        let walkers = Costs { region: costs().region.times(0.5), ..costs() };
        let fitted = Costs::fit_game([idle, costs().total(SMALL), costs().total(CROWDED)], CROWDED, &walkers);
        let cells = |it: Costs| [it.node, it.region, it.player].map(|cost| cost.cells(6));
        assert_eq!(cells(fitted), cells(costs()));
    }

    #[test]
    fn the_jobs_of_players_count_against_the_service_groups() {
        let mut costs = costs();
        costs.player.service_load = 0.004_8;
        assert_eq!(costs.size(1_000, ASSUMED).service_groups, 16);
        assert_eq!(costs.largest(ASSUMED), (13_000, Limit::Services));
        costs.player.instances = 0.7;
        assert_eq!(costs.largest(ASSUMED), (5_000, Limit::Regions));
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
