//! Computes the machines that a number of players needs, from costs measured on this machine.
//!
//! A game is fitted at a quarter of the requested size. The runs at the full size take no part in the fit, so they can
//! check it.

mod model;
mod tables;

use std::path::PathBuf;

use anyhow::ensure;
use clap::Args;
use marchland_admin::handlers::HandlerTime;
use marchland_types::output::{eprintln, println};
use serde_json::json;
use tokio::time::{Duration, Instant, sleep};

use self::model::{Assumed, CROWDED, Costs, LOAD, SMALL, WIDE};
use super::directory::{self, DirectoryArgs};
use super::game::Game;
use super::idle::{grid_of, plan_of};
use super::scale::{REPLICAS, Run, ScaleArgs, Shape, Usage, totals};
use super::{BenchArgs, Outcome, What, on_cluster};
use crate::site::{Site, WorldKind};

const SIZES: [u32; 7] = [1_000, 3_000, 10_000, 30_000, 100_000, 300_000, 1_000_000];
const CHECKED_AT_TIMES: u32 = 4;
/// The costs are fitted to a quarter of the players, whose CPU time must stand out from that of idle nodes.
const RELIABLE_PLAYERS_MIN: u32 = 100;
/// The longest run of the walkers next to a game. They take no backups, so their cost is steady.
const WALKERS_S: u64 = 10;
/// A new world's regions are asleep after this time.
const IDLE: Duration = Duration::from_secs(10);

/// Arguments of `marchland bench sizing`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland bench sizing --nodes 3 --cores 32 --players-per-region 200")]
#[command(mut_arg("regions", |it| it.default_value("16")), mut_arg("players", |it| it.default_value("176")))]
// That includes one backup.
#[command(mut_arg("seconds", |it| it.default_value("60")))]
pub(super) struct SizingArgs {
    #[command(flatten)]
    assumed: Assumed,
    /// Skip the runs that check the model.
    #[arg(long)]
    no_check: bool,
    /// Measure players who only walk on open ground, instead of the standard workload.
    #[arg(long)]
    walkers: bool,
    #[command(flatten, next_help_heading = "The run of `bench directory`")]
    directory: DirectoryArgs,
    #[command(
        flatten,
        next_help_heading = "The runs that check the model, which is fitted at a quarter of their size"
    )]
    scale: ScaleArgs,
    #[arg(skip)]
    own_game: Option<PathBuf>,
}

/// Arguments of `marchland size`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland size --regions 4 --players 400 --cores 32")]
#[command(mut_arg("regions", |it| it.default_value("1")), mut_arg("nodes", |it| it.default_value("3")))]
#[command(mut_arg("walkers", |it| it.hide(true)))]
pub struct SizeArgs {
    /// Print one JSON document and nothing else.
    #[arg(long)]
    json: bool,
    /// Folder on the disk to measure. A temporary subfolder is created in it and removed afterwards.
    #[arg(long)]
    dir: Option<PathBuf>,
    #[command(flatten)]
    sizing: SizingArgs,
}

impl SizeArgs {
    /// The benchmark of a game's server program.
    #[must_use]
    pub fn of(self, program: PathBuf) -> BenchArgs {
        let what = What::Sizing(SizingArgs { own_game: Some(program), walkers: false, ..self.sizing });
        BenchArgs { what, json: self.json, dir: self.dir, world: None, server: None }
    }
}

pub(super) async fn run(args: &SizingArgs, dir: &Site, talk: bool) -> anyhow::Result<Outcome> {
    args.scale.validate()?;
    let has_walkers = args.walkers || matches!(dir.world, WorldKind::Classic);
    let Measured { costs, runs, handlers } =
        if has_walkers { walkers(args, dir, talk).await? } else { game(args, dir, talk).await? };
    ensure!(costs.player.edge_cpu_percent > 0.0, "players cost nothing: use more --players");
    let checks: Vec<_> =
        runs.iter().map(|run| (run.shape.nodes, costs.total(run.shape).with(run.all, |a, b| a / b))).collect();
    let sizes = SIZES.map(|players| costs.size(players, args.assumed));
    let (players_max, first_limit) = costs.largest(args.assumed);
    if talk {
        tables::print_handlers(&handlers);
        tables::print(&costs, &checks, &sizes);
        println!("Extrapolated: {players_max} players fit into one world. First limit: {}.", first_limit.name());
        if args.scale.players < RELIABLE_PLAYERS_MIN {
            println!("Warning: with fewer than {RELIABLE_PLAYERS_MIN} --players, these figures are mostly noise.");
        }
    }
    let ratios = checks.iter().flat_map(|(nodes, ratios)| {
        [
            ("replica_cpu", ratios.replica_cpu_percent),
            ("edge_cpu", ratios.edge_cpu_percent),
            ("log_bytes", ratios.log_bytes_per_s),
            ("disk_bytes", ratios.disk_bytes_per_s),
            ("cluster_bytes", ratios.cluster_bytes_per_s),
            ("player_bytes", ratios.player_bytes_per_s),
        ]
        .map(|(name, ratio)| (format!("model_to_measured_{name}_{nodes}_nodes"), ratio))
    });
    Ok(Outcome {
        name: "sizing",
        params: json!({
            "assumed": args.assumed, "load": LOAD, "scale": args.scale.params(), "directory": args.directory,
            "walkers": has_walkers,
        }),
        results: json!({
            "costs": costs, "sizes": sizes, "players_max": players_max, "first_limit": first_limit,
            "handlers": handlers,
        }),
        baseline: json!({ "runs": runs }),
        ratios: ratios.collect(),
    })
}

struct Measured {
    costs: Costs,
    /// They check the costs.
    runs: Vec<Run>,
    /// In the run that the costs are fitted to.
    handlers: Vec<HandlerTime>,
}

async fn walkers(args: &SizingArgs, dir: &Site, talk: bool) -> anyhow::Result<Measured> {
    let runs = if args.no_check { Vec::new() } else { args.scale.measure_all(dir, talk).await? };
    Ok(Measured { costs: walkers_costs(&args.scale, &args.directory, dir, talk).await?, runs, handlers: Vec::new() })
}

async fn walkers_costs(scale: &ScaleArgs, directory: &DirectoryArgs, dir: &Site, talk: bool) -> anyhow::Result<Costs> {
    let mut totals = [Usage::default(); 3];
    for (total, shape) in totals.iter_mut().zip([SMALL, WIDE, CROWDED]) {
        *total = scale.measure(shape, dir, talk).await?.all;
    }
    Ok(Costs::fit(totals, directory::costs(directory, dir).await?))
}

async fn game(args: &SizingArgs, dir: &Site, talk: bool) -> anyhow::Result<Measured> {
    let ScaleArgs { regions, players, .. } = args.scale;
    // Only the standard workload's map grows with its regions.
    let (game, fitted_regions) = match &args.own_game {
        Some(program) => (Game(program.clone()), regions),
        None => (Game::standard(dir)?, regions.div_ceil(CHECKED_AT_TIMES)),
    };
    let fitted_players = (players / CHECKED_AT_TIMES).max(2 * fitted_regions);
    let fitted = Shape { nodes: REPLICAS, regions: fitted_regions, players: fitted_players };
    let announce = |what: &str| talk.then(|| eprintln!("Measuring {what}"));
    let measure = async |shape: Shape| {
        announce(&shape.to_string());
        game.measure(&args.scale, shape, dir).await
    };
    let sparse = measure(Shape { players: fitted.regions, ..fitted }).await?;
    let full = measure(fitted).await?;
    let mut runs = Vec::new();
    if !args.no_check {
        for &nodes in &args.scale.nodes {
            runs.push(measure(Shape { nodes, regions, players }).await?);
        }
    }
    announce("nodes, sign-ins and crossings");
    let totals = [idle_nodes(dir).await?, sparse.all, full.all];
    let mut briefly = args.scale.clone();
    briefly.seconds = briefly.seconds.min(WALKERS_S);
    let walkers = walkers_costs(&briefly, &args.directory, &dir.below("walkers"), false).await?;
    let costs = Costs::fit_game(totals, fitted, &walkers);
    Ok(Measured { costs, runs, handlers: full.handlers })
}

/// With the demo, because a game with a single region never sleeps.
async fn idle_nodes(dir: &Site) -> anyhow::Result<Usage> {
    let asked = dir.asked(&plan_of(&dir.below("idle"), "idle", grid_of(2)?)?);
    on_cluster(dir, asked, async |servers| {
        sleep(IDLE).await;
        let before = totals(servers).await?;
        let began = Instant::now();
        sleep(IDLE).await;
        let nodes = totals(servers).await?.into_iter().zip(before);
        Ok(nodes.map(|(after, before)| after.since(before, began.elapsed().as_secs_f64())).sum())
    })
    .await
}
