//! Random splits, merges and moves under players who cross borders. Now and then a node is killed in the middle of one.
//!
//! What counts is each player's longest gap between two frames during each operation. The run fails if anything is lost
//! or doubled, if an operation does not end, or if a connection ends whose edge was not killed.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::{Args, value_parser};
use indicatif::ProgressBar;
use marchland_admin::client::AdminCluster;
use marchland_admin::operations::drill::{any_change, covers_exactly};
use marchland_admin::operations::{self, Kind, OperateError, OperationView, State};
use marchland_admin::verify::verify;
use marchland_proto::storage::OperationOrder;
use marchland_types::seam::Entropy;
use serde_json::json;
use tokio::time::{Instant, sleep, sleep_until};

use super::failover::plan;
use super::handoff::kill;
use super::{Outcome, settled_owners};
use crate::bots::{Behaviour, BotOptions, Bots, Target, Times, Window, histogram};
use crate::cluster::Cluster;
use crate::config::GridConfig;
use crate::seams::SystemEntropy;
use crate::up::LocalCluster;
use crate::up::layout::{ClusterPlan, Layout};

const GRID: GridConfig = GridConfig { columns: 2, rows: 2 };
const REGIONS_MAX: usize = 8;
/// For players to join, for an operation to end, and for `verify`.
const WITHIN: Duration = Duration::from_secs(60);
/// The baseline is measured for so long.
const QUIET: Duration = Duration::from_secs(3);
/// What an operation does to players may show so long after its end.
const AFTERMATH: Duration = Duration::from_millis(500);
/// A kill falls into so many milliseconds after the order.
const KILLED_WITHIN_MS: u64 = 300;

/// Arguments of `marchland bench rebalance`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland bench rebalance --players 100 --operations 20 --seconds 30 --json")]
pub(super) struct RebalanceArgs {
    /// Players, on all three edges.
    #[arg(long, default_value_t = 300, value_parser = value_parser!(u32).range(1..=2000))]
    players: u32,
    /// Splits, merges and moves.
    #[arg(long, default_value_t = 200, value_parser = value_parser!(u32).range(1..=100_000))]
    operations: u32,
    /// They are spread over this time.
    #[arg(long, default_value_t = 600, value_parser = value_parser!(u64).range(1..=86_400))]
    seconds: u64,
    /// Kill a node every so many seconds, one after the other, and start it again; 0 kills none.
    #[arg(long, value_name = "SECONDS", default_value_t = 30)]
    kill_every: u64,
}

/// What was done to the world.
#[derive(Default)]
struct Tally {
    done: Vec<OperationView>,
    kills: u32,
    /// Players whose edge was killed.
    cut_off: u64,
}

pub(super) async fn run(args: &RebalanceArgs, dir: &Path, talk: bool) -> anyhow::Result<Outcome> {
    let plan = ClusterPlan { grid: GRID, ..plan("rebalance", dir)? };
    let mut servers = LocalCluster::start(Layout::open(&plan, &SystemEntropy)?, None, None)?;
    let outcome = measure(args, &mut servers, talk).await;
    let clean = servers.stop().await;
    let outcome = outcome?;
    ensure!(clean, "a node did not stop cleanly");
    Ok(outcome)
}

async fn measure(args: &RebalanceArgs, servers: &mut LocalCluster, talk: bool) -> anyhow::Result<Outcome> {
    servers.until_ready().await?;
    let ready = servers.ready();
    let cluster = Cluster::of(&ready)?;
    let targets = ready.nodes.iter().map(Target::of).collect::<anyhow::Result<_>>()?;
    let bots =
        Bots::start(BotOptions { count: args.players as usize, targets, behaviour: Behaviour::Cross, ..BotOptions::default() })?;
    bots.until_here(WITHIN).await?;
    settled_owners(&cluster, GRID.regions() as usize).await?;
    bots.begin_window(Window::Quiet);
    sleep(QUIET).await;
    let tally = operate(args, servers, cluster.admin(), &bots, talk).await?;
    bots.begin_window(Window::Quiet);
    sleep(AFTERMATH).await;
    let [quiet, moved, redrawn, killed] =
        [Window::Quiet, Window::Struck, Window::Redrawn, Window::Killed].map(|window| bots.gaps(window));
    let verdict = verify(cluster.admin(), WITHIN).await.context("the world cannot be verified")?;
    let report = bots.stop().await;
    ensure!(verdict.sound(), "not sound: {verdict:?}");
    let complaints = report.complaints.join("; ");
    ensure!(
        report.commands_lost + report.commands_duplicated + report.rollbacks == 0,
        "lost, doubled or taken back: {complaints}"
    );
    ensure!(
        report.disconnects <= tally.cut_off,
        "{} disconnects, {} of killed edges: {complaints}",
        report.disconnects,
        tally.cut_off
    );
    let (mut kinds, mut took) = (BTreeMap::<Kind, u32>::new(), histogram());
    for operation in &tally.done {
        *kinds.entry(operation.kind).or_default() += 1;
        took.saturating_record(operation.changed_ms - operation.ordered_ms);
    }
    let to_quiet = |gaps: &Times| gaps.p99 as f64 / quiet.p99.max(1) as f64;
    Ok(Outcome {
        name: "rebalance",
        params: json!({
            "players": args.players,
            "operations": args.operations,
            "seconds": args.seconds,
            "kill_every": args.kill_every,
            "nodes": 3,
            "fsync": true,
        }),
        results: json!({
            "operations": kinds,
            "took_ms": Times::of(&took),
            "longest_gap_ms": { "move": moved, "split_or_merge": redrawn, "kill": killed },
            "kills": tally.kills,
            "handoffs": report.handoffs,
            "commands_acked": report.commands_acked,
            "commands_lost": report.commands_lost,
            "commands_duplicated": report.commands_duplicated,
            "disconnects": report.disconnects,
            "players_of_killed_edges": tally.cut_off,
        }),
        baseline: json!({ "longest_gap_ms": quiet }),
        ratios: [
            ("move_p99_to_quiet".to_owned(), to_quiet(&moved)),
            ("split_or_merge_p99_to_quiet".to_owned(), to_quiet(&redrawn)),
        ]
        .into(),
    })
}

async fn operate(
    args: &RebalanceArgs,
    servers: &mut LocalCluster,
    admin: &AdminCluster,
    bots: &Bots,
    talk: bool,
) -> anyhow::Result<Tally> {
    let bar = if talk { ProgressBar::new(args.operations.into()) } else { ProgressBar::hidden() };
    let (first, began, mut tally) = (operations::world(admin).await?, Instant::now(), Tally::default());
    for number in 1..=args.operations {
        let (order, kind) = possible_order(admin, number).await?;
        let kills = began.elapsed().as_secs().checked_div(args.kill_every).is_some_and(|due| due > tally.kills.into());
        bots.begin_window(match kind {
            _ if kills => Window::Killed,
            Kind::Move => Window::Struck,
            _ => Window::Redrawn,
        });
        let id = operations::order(admin, order, false).await?.id;
        if kills {
            sleep(Duration::from_millis(SystemEntropy.next_u64() % KILLED_WITHIN_MS)).await;
            tally.cut_off += u64::from(admin.nodes[tally.kills as usize % 3].status().await?.clients);
            kill(servers, tally.kills % 3 + 1).await?;
            tally.kills += 1;
            servers.until_ready().await?;
            bots.until_here(WITHIN).await?;
        }
        let ended = operations::watch(admin, id, WITHIN, |_| ()).await?;
        ensure!(ended.state == State::Done && ended.note.is_empty(), "{ended:?}");
        let world = operations::world(admin).await?;
        ensure!(covers_exactly(&world, &first), "the map does not cover the ground: {world:?}");
        tally.done.push(ended);
        bar.inc(1);
        sleep(AFTERMATH).await;
        sleep_until(began + Duration::from_secs(args.seconds) * number / args.operations).await;
    }
    bar.finish_and_clear();
    Ok(tally)
}

/// Draws orders until one passes its dry run.
async fn possible_order(admin: &AdminCluster, number: u32) -> anyhow::Result<(OperationOrder, Kind)> {
    let (world, began) = (operations::world(admin).await?, Instant::now());
    loop {
        let change = any_change(&world, REGIONS_MAX, |below| SystemEntropy.next_u64() as usize % below);
        let order = OperationOrder { key: number.to_string(), change: Some(change), ..OperationOrder::default() };
        match operations::order(admin, order.clone(), true).await {
            Err(OperateError::Refused(_)) if began.elapsed() < WITHIN => {}
            shown => return Ok((order, shown?.kind)),
        }
    }
}
