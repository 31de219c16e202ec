//! Random splits, merges, moves and changes of nodes under players who cross borders. Now and then a node is killed in
//! the middle of one.
//!
//! What counts is each player's longest gap between two frames during each operation. The run fails if anything is lost
//! or doubled, if an operation does not end, or if a connection ends whose edge was not killed or drained.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::ensure;
use clap::{Args, value_parser};
use indicatif::ProgressBar;
use marchland_admin::client::AdminCluster;
use marchland_admin::operations::drill::{any_change, any_node_change, covers_exactly};
use marchland_admin::operations::{self, Kind, OperateError, OperationView, State};
use marchland_bots::{Behaviour, Bots, Times, Window, histogram};
use marchland_node::config::GridConfig;
use marchland_node::seams::SystemEntropy;
use marchland_proto::storage::OperationOrder;
use marchland_types::seam::Entropy;
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use marchland_up::layout::ClusterPlan;
use serde::Serialize;
use serde_json::json;
use tokio::time::{Instant, sleep, sleep_until};

use super::disk::{LongestSync, probed};
use super::failover::plan;
use super::handoff::kill;
use super::{Outcome, conclude, on_cluster, players};
use crate::site::Site;

const GRID: GridConfig = GridConfig { columns: 2, rows: 2 };
const REGIONS_MAX: usize = 8;
/// Three or four of them have replicas at a time.
const MACHINES: u32 = 4;
/// For players to come back, and for an operation to end.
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
    /// Number of players, spread across all edges.
    #[arg(long, default_value_t = 300, value_parser = value_parser!(u32).range(1..=2000))]
    players: u32,
    /// Number of splits, merges and moves. Every tenth operation adds, drains, removes or replaces a node.
    #[arg(long, default_value_t = 200, value_parser = value_parser!(u32).range(1..=100_000))]
    operations: u32,
    /// Time over which to spread the operations, in seconds.
    #[arg(long, default_value_t = 600, value_parser = value_parser!(u64).range(1..=86_400))]
    seconds: u64,
    /// Kill and restart one node at this interval, taking the nodes in turn; 0 disables this.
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
    /// Of each kind, without those in which a node was killed.
    slowest: BTreeMap<Kind, Slowest>,
}

/// The operation with the longest gap. A long bare sync in the same time shows that the disk stood still.
#[derive(Serialize)]
struct Slowest {
    operation: u64,
    what: String,
    gap_ms: u64,
    fdatasync_ms: u64,
}

pub(super) async fn run(args: &RebalanceArgs, dir: &Site, talk: bool) -> anyhow::Result<Outcome> {
    let plan = ClusterPlan { grid: GRID, ..plan("rebalance", dir)? };
    on_cluster(dir, dir.asked(&plan), async |servers| measure(args, servers, dir, talk).await).await
}

async fn measure(args: &RebalanceArgs, servers: &mut LocalCluster, dir: &Site, talk: bool) -> anyhow::Result<Outcome> {
    servers.start_newcomer()?;
    let cluster = Cluster::of(&servers.ready())?;
    let bots = players(servers, args.players, Behaviour::Cross).await?;
    bots.begin_window(Window::Quiet);
    sleep(QUIET).await;
    let longest = LongestSync::default();
    let (tally, syncs) =
        probed(dir, longest.clone(), operate(args, servers, cluster.admin(), &bots, &longest, talk)).await?;
    bots.begin_window(Window::Quiet);
    sleep(AFTERMATH).await;
    let [quiet, moved, redrawn, killed, of_nodes] =
        [Window::Quiet, Window::Struck, Window::Redrawn, Window::Killed, Window::Nodes].map(|window| bots.gaps(window));
    let sent_away = bots.sent_away();
    let report = conclude(cluster.admin(), bots).await?;
    let complaints = report.complaints.join("; ");
    ensure!(
        report.disconnects <= tally.cut_off + sent_away,
        "{} disconnects, but only {} from killed edges and {sent_away} from drained edges: {complaints}",
        report.disconnects,
        tally.cut_off
    );
    let (mut kinds, mut took) = (BTreeMap::<Kind, u32>::new(), histogram());
    for operation in &tally.done {
        *kinds.entry(operation.kind).or_default() += 1;
        let _ = took.record(operation.changed_ms - operation.ordered_ms);
    }
    let to_quiet = |gaps: &Times| gaps.p99 as f64 / quiet.p99.max(1) as f64;
    Ok(Outcome {
        name: "rebalance",
        params: json!({
            "players": args.players,
            "operations": args.operations,
            "seconds": args.seconds,
            "kill_every": args.kill_every,
            "nodes": MACHINES,
            "fsync": true,
        }),
        results: json!({
            "operations": kinds,
            "took_ms": Times::of(&took),
            "longest_gap_ms": { "move": moved, "split_or_merge": redrawn, "nodes": of_nodes, "kill": killed },
            "slowest": tally.slowest,
            "kills": tally.kills,
            "handoffs": report.handoffs,
            "commands_acked": report.commands_acked,
            "commands_lost": report.commands_lost,
            "commands_duplicated": report.commands_duplicated,
            "disconnects": report.disconnects,
            "players_of_killed_edges": tally.cut_off,
            "players_of_drained_edges": sent_away,
        }),
        baseline: json!({ "longest_gap_ms": quiet, "fdatasync_ms": syncs }),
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
    longest_sync: &LongestSync,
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
            Kind::Nodes => Window::Nodes,
            _ => Window::Redrawn,
        });
        let sent_away = bots.sent_away();
        let id = operations::order(admin, order, false).await?.id;
        if kills {
            sleep(Duration::from_millis(SystemEntropy.next_u64() % KILLED_WITHIN_MS)).await;
            tally.cut_off += u64::from(admin.nodes[(tally.kills % MACHINES) as usize].status().await?.clients);
            kill(servers, tally.kills % MACHINES + 1).await?;
            // Those of a drained edge may have come to the killed one after it was asked.
            tally.cut_off += bots.sent_away() - sent_away;
            tally.kills += 1;
            servers.until_ready().await?;
            bots.until_here(WITHIN).await?;
        }
        let ended = operations::watch(admin, id, WITHIN, |_| ()).await?;
        ensure!(ended.state == State::Done && (ended.note.is_empty() || kind == Kind::Nodes), "{ended:?}");
        let world = operations::world(admin).await?;
        ensure!(covers_exactly(&world, &first), "the regions do not cover the world's area exactly: {world:?}");
        bar.inc(1);
        sleep(AFTERMATH).await;
        sleep_until(began + Duration::from_secs(args.seconds) * number / args.operations).await;
        let (gap_ms, fdatasync_ms) = (bots.take_longest_gap_ms(), longest_sync.take_ms());
        if !kills && tally.slowest.get(&kind).is_none_or(|slowest| slowest.gap_ms < gap_ms) {
            tally.slowest.insert(kind, Slowest { operation: id, what: ended.what.clone(), gap_ms, fdatasync_ms });
        }
        tally.done.push(ended);
    }
    bar.finish_and_clear();
    Ok(tally)
}

/// Draws orders until one passes its dry run.
async fn possible_order(admin: &AdminCluster, number: u32) -> anyhow::Result<(OperationOrder, Kind)> {
    let (world, began) = (operations::world(admin).await?, Instant::now());
    loop {
        let below = |below| SystemEntropy.next_u64() as usize % below;
        let change = match number % 10 {
            5 => any_node_change(&operations::nodes(admin).await?, below),
            _ => any_change(&world, REGIONS_MAX, below),
        };
        let order = OperationOrder { key: number.to_string(), change: Some(change), ..OperationOrder::default() };
        match operations::order(admin, order.clone(), true).await {
            Err(OperateError::Refused(_)) if began.elapsed() < WITHIN => {}
            shown => return Ok((order, shown?.kind)),
        }
    }
}
