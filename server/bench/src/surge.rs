//! A crowd walks into one corner of four regions, and leaves again. Nobody gives an order but the balancer.
//!
//! The run fails unless the corner's region is split until no part is overloaded, and is whole again at the end.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::{Args, value_parser};
use marchland_admin::client::{AdminCluster, cluster_status};
use marchland_admin::operations::{self, Mode, PAGE_MAX, WorldView};
use marchland_bots::{Behaviour, Window};
use marchland_node::config::{GridConfig, GroundConfig};
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{BalancerChange, OperationOrder};
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use marchland_up::layout::ClusterPlan;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::failover::plan;
use super::{Outcome, conclude, on_cluster, players};
use crate::site::Site;

const REGION_M: f32 = 224.0;
/// Goals keep so far from a region's borders, because players walk about them.
const MARGIN_M: f32 = 24.0;
const PHASE_WITHIN: Duration = Duration::from_secs(300);
/// A phase ends when its goal has held for so many looks, a second apart.
const HOLDS_FOR: u32 = 8;
const PANELS_IN_ROW: usize = 4;
const COLOURS: [&str; 3] = ["#cfe3f7", "#d5eecb", "#fbe2bd"];

/// Arguments of `marchland bench surge`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland bench surge --players 200 --picture surge.svg")]
pub(super) struct SurgeArgs {
    /// Number of players. The balancer splits any region that holds two fifths of them.
    #[arg(long, default_value_t = 1000, value_parser = value_parser!(u32).range(40..=4000))]
    players: u32,
    /// Draw the map over time into this SVG file.
    #[arg(long, value_name = "FILE")]
    picture: Option<PathBuf>,
}

struct Watch<'a> {
    admin: &'a AdminCluster,
    began: Instant,
    /// The world whenever map or owners changed, and at the end of each phase.
    panels: Vec<(Duration, WorldView)>,
    /// Of the slowest region, at each look.
    time_rates: Vec<u32>,
}

impl Watch<'_> {
    async fn until(&mut self, what: &str, holds: impl Fn(&WorldView) -> bool) -> anyhow::Result<WorldView> {
        let shape =
            |world: &WorldView| world.regions.iter().map(|region| (region.ground, region.owner)).collect::<Vec<_>>();
        let (end, mut held) = (Instant::now() + PHASE_WITHIN, 0);
        loop {
            let (world, status) = (operations::world_with_players(self.admin).await?, cluster_status(self.admin).await);
            let groups = status.nodes.iter().flat_map(|node| &node.status).flat_map(|node| &node.groups);
            self.time_rates
                .extend(groups.filter(|group| group.owner && group.sessions > 0).map(|group| group.time_rate).min());
            held = if holds(&world) { held + 1 } else { 0 };
            if held == HOLDS_FOR || self.panels.last().is_some_and(|(_, last)| shape(last) != shape(&world)) {
                self.panels.push((self.began.elapsed(), world.clone()));
            }
            if held == HOLDS_FOR {
                return Ok(world);
            }
            ensure!(
                Instant::now() < end,
                "timed out after {PHASE_WITHIN:?} waiting until {what}; balancer advice: {}",
                world.balancer.advice
            );
            sleep(Duration::from_secs(1)).await;
        }
    }
}

pub(super) async fn run(args: &SurgeArgs, dir: &Site) -> anyhow::Result<Outcome> {
    let (grid, ground) = (GridConfig { columns: 2, rows: 2 }, GroundConfig::Open { side_m: 2.0 * REGION_M });
    on_cluster(dir, dir.asked(&ClusterPlan { grid, ground, ..plan("surge", dir)? }), async |servers| {
        measure(args, servers).await
    })
    .await
}

async fn measure(args: &SurgeArgs, servers: &LocalCluster) -> anyhow::Result<Outcome> {
    let (cluster, players_max) = (Cluster::of(&servers.ready())?, args.players * 2 / 5);
    let (admin, bots) = (cluster.admin(), players(servers, args.players, Behaviour::Wander).await?);
    let automatic = BalancerChange {
        mode: Some(Mode::Automatic.into()),
        players_max: Some(players_max),
        ..BalancerChange::default()
    };
    let order =
        OperationOrder { key: "on".into(), change: Some(Change::Balancer(automatic)), ..OperationOrder::default() };
    operations::order(admin, order, false).await?;
    let mut watch = Watch { admin, began: Instant::now(), panels: Vec::new(), time_rates: Vec::new() };
    let mut random = SmallRng::seed_from_u64(1);
    let mut place_in = |quarter: usize| {
        [quarter % 2, quarter / 2].map(|at| at as f32 * REGION_M + random.random_range(MARGIN_M..REGION_M - MARGIN_M))
    };
    let corner = |world: &WorldView| -> Vec<_> {
        world
            .regions
            .iter()
            .filter(|region| region.ground.max_x.max(region.ground.max_z) <= REGION_M)
            .cloned()
            .collect()
    };
    bots.begin_window(Window::Quiet);
    watch.until("the baseline is measured", |_| true).await?;
    let rate_before = watch.time_rates.drain(..).min();
    bots.begin_window(Window::Struck);
    bots.send_to(|_| place_in(0));
    let is_spread = |world: &WorldView| {
        let counts: Vec<u32> = corner(world).iter().map(|region| region.players).collect();
        counts.iter().sum::<u32>() >= args.players * 98 / 100 && counts.iter().all(|count| *count <= players_max)
    };
    let crowded = corner(&watch.until("the crowd is in the corner, and no region is overloaded", is_spread).await?);
    bots.send_to(|number| place_in(1 + number % 3));
    // A region that the crowd passes may be split as well, and stays so while a third of the players live there.
    watch.until("the crowd has left, and the corner is one region", |world| corner(world).len() == 1).await?;
    let [quiet, busy] = [Window::Quiet, Window::Struck].map(|window| bots.delays(window));
    let ordered: Vec<_> =
        operations::list(admin, None, PAGE_MAX).await?.into_iter().rev().skip(1).map(|each| each.what).collect();
    let report = conclude(admin, bots).await?;
    if let Some(path) = &args.picture {
        std::fs::write(path, picture(&watch.panels)).with_context(|| format!("cannot write {}", path.display()))?;
    }
    let rates = &watch.time_rates;
    Ok(Outcome {
        name: "surge",
        params: json!({ "players": args.players, "players_max": players_max, "nodes": 3, "fsync": true }),
        results: json!({
            "operations": ordered,
            "regions_in_corner": crowded.len(),
            "owners_in_corner": crowded.iter().map(|region| region.owner).collect::<BTreeSet<_>>().len(),
            "time_rate": {
                "min": rates.iter().min(),
                "looks": rates.len(),
                "at_100": rates.iter().filter(|r| **r >= 100).count(),
            },
            "tick_to_client_ms": busy,
            "commands_acked": report.commands_acked,
            "disconnects": report.disconnects,
            "complaints": report.complaints,
        }),
        baseline: json!({ "tick_to_client_ms": quiet, "time_rate": { "min": rate_before } }),
        ratios: [("p99_to_quiet".to_owned(), busy.p99 as f64 / quiet.p99.max(1) as f64)].into(),
    })
}

/// Regions in the colours of their owners, with their number of players; players as dots.
fn picture(panels: &[(Duration, WorldView)]) -> String {
    let [across, down] = [24, 64].map(|gap| 2 * REGION_M as usize + gap);
    let [width, height] = [across * PANELS_IN_ROW, down * panels.len().div_ceil(PANELS_IN_ROW)];
    let mut lines = vec![
        format!(
            "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 {width} {height}' \
             font-family='sans-serif' font-size='26'>"
        ),
        "<rect width='100%' height='100%' fill='white'/>".to_owned(),
    ];
    for (at, (time, world)) in panels.iter().enumerate() {
        let (x, y, title) = (at % PANELS_IN_ROW * across + 12, at / PANELS_IN_ROW * down + 48, time.as_secs());
        lines.push(format!(
            "<g transform='translate({x} {y})'><text y='-10'>{title} s: {} regions</text>",
            world.regions.len()
        ));
        for region in &world.regions {
            let (g, fill) =
                (region.ground, region.owner.map_or("white", |node| COLOURS[node as usize % COLOURS.len()]));
            let dots: String = region.positions.iter().map(|[x, z]| format!("M{x:.0} {z:.0}h2")).collect();
            lines.push(format!(
                "<path d='M{0} {1}H{2}V{3}H{0}Z' fill='{fill}' stroke='black'/>",
                g.min_x, g.min_z, g.max_x, g.max_z
            ));
            lines.push(format!("<path d='{dots}' stroke='#667' stroke-width='2'/>"));
            lines.push(format!(
                "<text x='{}' y='{}' font-weight='bold'>{}</text>",
                g.min_x + 4.0,
                g.min_z + 24.0,
                region.players
            ));
        }
        lines.push("</g>".to_owned());
    }
    lines.join("\n") + "\n</svg>\n"
}
