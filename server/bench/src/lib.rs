//! `marchland bench`: repeatable measurements, each beside its own baseline in the same run.
//!
//! Machines differ and are noisy; the ratio to a baseline that ran beside the measurement is what can be compared.

// The standard macros panic on a closed pipe. Use those of `marchland_types::output`.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

// For the derive macros.
extern crate marchland_rules as marchland;

mod backup;
mod border;
mod calls;
mod chat;
mod commit;
mod crowd;
mod directory;
mod disk;
mod dormant;
mod failover;
mod game;
mod handoff;
mod idle;
mod instances;
mod land;
mod level;
mod log;
mod login;
mod login_accounts;
mod login_client;
mod market;
mod metrics;
mod npc;
mod overload;
mod pools;
mod process;
mod rebalance;
mod scale;
mod sharding;
mod site;
mod sizing;
mod social;
mod spread;
mod surge;
mod transfers;
mod upgrade;
mod watchers;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, ensure};
use clap::{Args, Subcommand};
use indicatif::ProgressBar;
use marchland_admin::client::{AdminCluster, cluster_status};
use marchland_admin::verify::verify;
use marchland_bots::{Behaviour, BotOptions, Bots, Report, Target};
use marchland_types::GroupId;
use marchland_types::output::{eprintln, println};
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use marchland_up::layout::Asked;
use marchland_up::ready::ReadyNode;
use serde::Serialize;
use serde_json::Value;
use tokio::time::{Instant, sleep};

pub use self::land::game::plugin as land_game;
use self::site::{Site, WorldKind};
pub use self::sizing::SizeArgs;
pub use self::transfers::game::plugin as transfers_game;

/// Under this name, the `marchland` program is the server of the standard workload.
pub const WORKLOAD_PROGRAM: &str = "marchland-workload";
/// Under this one, it is the server of [`land_game`].
pub const LAND_PROGRAM: &str = "marchland-land";
/// And under this one, of [`transfers_game`].
pub const TRANSFERS_PROGRAM: &str = "marchland-transfers";

/// Arguments of `marchland bench`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland bench crowd --players 500 --json")]
pub struct BenchArgs {
    #[command(subcommand)]
    what: What,
    /// Print one JSON document and nothing else.
    #[arg(long, global = true)]
    json: bool,
    /// Folder on the disk to benchmark. A temporary subfolder is created in it and removed afterwards.
    #[arg(long, global = true)]
    dir: Option<PathBuf>,
    /// Kind of world to measure. [default: shipped]
    #[arg(long, global = true, value_enum, value_name = "KIND")]
    world: Option<WorldKind>,
    /// Executable that the nodes run, to measure another build with this build's benchmark. [default: this one]
    #[arg(long, global = true, value_name = "FILE")]
    server: Option<PathBuf>,
}

#[derive(Subcommand, Clone, Debug)]
enum What {
    /// Durable appends to the raft log, versus the raw disk limit.
    Log(log::LogArgs),
    /// Commit latency of many groups on three nodes, versus a bare fdatasync.
    Commit(commit::CommitArgs),
    /// A crowd of players, versus a bare WebSocket server.
    Crowd(crowd::CrowdArgs),
    /// A crowd where four regions meet, versus the same crowd in one region.
    Border(border::BorderArgs),
    /// Load on a region's owner with a crowd spread across one, two and three edges.
    Watchers(watchers::WatchersArgs),
    /// How long players wait when a region's owner fails, versus normal operation.
    Failover(failover::FailoverArgs),
    /// How long players wait when a region is moved to another node, versus normal operation.
    Move(failover::MoveArgs),
    /// How long players wait during a rules upgrade while nodes are killed, versus normal operation.
    Upgrade(upgrade::UpgradeArgs),
    /// How long players wait during region and node changes, versus normal operation.
    Rebalance(rebalance::RebalanceArgs),
    /// How the balancer responds to a crowd that gathers in one corner and then leaves.
    Surge(surge::SurgeArgs),
    /// Frame latency during backups, versus between backups. Also restores and verifies the last backup.
    Backup(backup::BackupArgs),
    /// Delay for a player who crosses into another region, versus the latency budget.
    Handoff(handoff::HandoffArgs),
    /// Resource use and login time with many logged-out characters, versus none.
    Dormant(dormant::DormantArgs),
    /// Login time when many players log in at once, versus a single login.
    Login(login::LoginArgs),
    /// Resource use and region wake-up time in a nearly empty world, versus a one-region world.
    Idle(idle::IdleArgs),
    /// Tick cost of a lightly populated region in a world with many regions, versus a world with few.
    Spread(spread::SpreadArgs),
    /// CPU time for players who are spread over many regions, versus the same players in one region.
    Sharding(sharding::ShardingArgs),
    /// CPU time of a crowd on a 3D level versus flat ground, and the memory of 4 square kilometres of height map.
    #[command(after_help = "Example: marchland bench level --json")]
    Level(crowd::CrowdArgs),
    /// Time until a player has the land in view, and frames while players sprint into new land, versus standing.
    Land(land::LandArgs),
    /// The directory's CPU time for a sign-in and for a border crossing, above that of an idle replica.
    Directory(directory::DirectoryArgs),
    /// Useful work when twice as many players come as the nodes can serve, versus the peak.
    Overload(overload::OverloadArgs),
    /// Work per node when the same world runs on 3, 6, 9 and 12 nodes.
    Scale(scale::ScaleArgs),
    /// The machines needed for 1,000 to 1,000,000 players, computed from costs that it measures.
    Sizing(sizing::SizingArgs),
    /// Cost of thousands of roaming animals, versus the same players and terrain without animals.
    Npc(npc::NpcArgs),
    /// Latency of a call to a service, versus an action that the region answers. Also the memory of keys at rest.
    Calls(calls::CallsArgs),
    /// Durable transfers between accounts by routes and by service calls, versus PostgreSQL with two standbys.
    Transfers(transfers::TransfersArgs),
    /// Latency and CPU time of a purchase, versus the call of `calls`. Also a search as the market grows tenfold.
    Market(market::MarketArgs),
    /// Cost of a line of world chat, versus a broadcast by a bare WebSocket server.
    Chat(chat::ChatArgs),
    /// Parties that enter and leave instances while nodes are killed. Also sleeping instances, versus sleeping regions.
    Instances(instances::InstancesArgs),
    /// The bare WebSocket server used by `crowd`.
    #[command(hide = true)]
    Bare(crowd::bare::BareArgs),
}

/// What a measurement found. The shape is stable: scripts rely on it.
#[derive(Clone, Debug, Serialize)]
pub struct Outcome {
    /// Which measurement.
    pub name: &'static str,
    /// What it was run with, the durability among it.
    pub params: Value,
    /// What was measured.
    pub results: Value,
    /// What was measured beside it.
    pub baseline: Value,
    /// The first over the second.
    pub ratios: BTreeMap<String, f64>,
}

/// A folder that is removed with everything in it.
struct Scratch(PathBuf);

impl Scratch {
    fn new(dir: Option<&PathBuf>) -> std::io::Result<Self> {
        let base = dir.cloned().unwrap_or_else(std::env::temp_dir);
        let path = base.join(format!("marchland-bench-{}", std::process::id()));
        std::fs::create_dir_all(&path)?;
        Ok(Self(path))
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        if let Err(error) = std::fs::remove_dir_all(&self.0) {
            eprintln!("could not remove {}: {error}", self.0.display());
        }
    }
}

/// Runs `marchland bench`.
pub fn run(args: BenchArgs) -> futures::future::LocalBoxFuture<'static, anyhow::Result<ExitCode>> {
    // An `async fn` is compiled in the crate that polls it, and the server's crate is the last one to compile.
    Box::pin(measure_and_print(args))
}

async fn measure_and_print(args: BenchArgs) -> anyhow::Result<ExitCode> {
    ensure!(marchland_os::IS_LINUX, "benchmarks run only on Linux, like production nodes");
    let has_world = !matches!(args.what, What::Log(_) | What::Commit(_) | What::Bare(_));
    ensure!(has_world || args.world.is_none(), "--world does not apply: this benchmark runs no world");
    ensure!(has_world || args.server.is_none(), "--server does not apply: this benchmark runs no world");
    let find = |path: &PathBuf| path.canonicalize().with_context(|| format!("--server {}", path.display()));
    let server = args.server.as_ref().map(find).transpose()?;
    let (scratch, talk) = (Scratch::new(args.dir.as_ref())?, !args.json);
    let dir = &Site { path: scratch.0.clone(), world: args.world.unwrap_or(WorldKind::Shipped), server };
    let mut outcome = match &args.what {
        What::Bare(it) => {
            // It runs until it is killed.
            drop(scratch);
            return crowd::bare::run(it).map(|()| ExitCode::SUCCESS);
        }
        What::Log(it) => log::run(it, dir)?,
        What::Commit(it) => commit::run(it, dir).await?,
        What::Crowd(it) => crowd::run(it, dir, talk).await?,
        What::Border(it) => border::run(it, dir, talk).await?,
        What::Watchers(it) => watchers::run(it, dir, talk).await?,
        What::Failover(it) => failover::failover(it, dir, talk).await?,
        What::Move(it) => failover::relocate(it, dir, talk).await?,
        What::Upgrade(it) => upgrade::run(it, dir, talk).await?,
        What::Rebalance(it) => rebalance::run(it, dir, talk).await?,
        What::Surge(it) => surge::run(it, dir).await?,
        What::Backup(it) => backup::run(it, dir).await?,
        What::Handoff(it) => handoff::run(it, dir, talk).await?,
        What::Dormant(it) => dormant::run(it, dir, talk).await?,
        What::Login(it) => login::run(it, dir, talk).await?,
        What::Idle(it) => idle::run(it, dir, talk).await?,
        What::Spread(it) => spread::run(it, dir, talk).await?,
        What::Level(it) => level::run(it, dir, talk).await?,
        What::Land(it) => land::run(it, dir).await?,
        What::Sharding(it) => sharding::run(it, dir).await?,
        What::Directory(it) => directory::run(it, dir).await?,
        What::Overload(it) => overload::run(it, dir).await?,
        What::Scale(it) => scale::run(it, dir, talk).await?,
        What::Sizing(it) => sizing::run(it, dir, talk).await?,
        What::Calls(it) => calls::run(it, dir).await?,
        What::Transfers(it) => transfers::run(it, dir, talk).await?,
        What::Market(it) => market::run(it, dir).await?,
        What::Chat(it) => chat::run(it, dir).await?,
        What::Instances(it) => instances::run(it, dir).await?,
        What::Npc(it) => npc::run(it, dir, talk).await?,
    };
    if has_world {
        outcome.params["world"] = serde_json::json!(dir.world);
    }
    match args.json {
        true => println!("{}", serde_json::to_string(&outcome)?),
        // These have printed their own tables.
        false if matches!(args.what, What::Scale(_) | What::Sizing(_) | What::Transfers(_)) => {}
        false => print_outcome(&outcome),
    }
    Ok(ExitCode::SUCCESS)
}

/// Measures on a cluster that is ready, and stops it whatever comes of that.
async fn on_cluster<T>(
    dir: &Site,
    asked: Asked,
    measure: impl AsyncFnOnce(&mut LocalCluster) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    on_started(LocalCluster::start(dir.layout(asked)?, None, None)?, measure).await
}

/// The same for a cluster that the caller has started.
async fn on_started<T>(
    mut servers: LocalCluster,
    measure: impl AsyncFnOnce(&mut LocalCluster) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let outcome = match servers.until_ready().await {
        Ok(()) => measure(&mut servers).await,
        Err(error) => Err(error),
    };
    ensure!(servers.stop().await || outcome.is_err(), "a node did not stop cleanly");
    outcome
}

fn targets(servers: &LocalCluster) -> anyhow::Result<Vec<Target>> {
    servers.ready().nodes.iter().map(ReadyNode::target).collect()
}

/// Players on all edges, once they are in the world and its regions have settled.
async fn players(servers: &LocalCluster, count: u32, behaviour: Behaviour) -> anyhow::Result<Bots> {
    let ready = servers.ready();
    let targets = targets(servers)?;
    let bots = Bots::start(BotOptions { count: count as usize, targets, behaviour, ..BotOptions::default() })?;
    bots.until_here(SETTLED_WITHIN).await?;
    settled_owners(&Cluster::of(&ready)?, servers.layout.cluster.grid.regions() as usize).await?;
    Ok(bots)
}

/// Ends the players. Fails unless the world is sound and they have lost nothing.
async fn conclude(admin: &AdminCluster, bots: Bots) -> anyhow::Result<Report> {
    let verdict = verify(&admin.current().await, SETTLED_WITHIN).await.context("cannot verify the world")?;
    let report = dismiss(bots).await;
    ensure!(verdict.sound(), "not sound: {verdict:?}");
    report
}

/// Ends the players. Fails unless they have lost nothing.
async fn dismiss(bots: Bots) -> anyhow::Result<Report> {
    let report = bots.stop().await;
    ensure!(report.sound(), "commands were lost, duplicated or rolled back: {}", report.complaints.join("; "));
    Ok(report)
}

/// The node that owns the region.
async fn owner(cluster: &Cluster) -> anyhow::Result<u32> {
    let view = cluster_status(cluster.admin()).await;
    let nodes = view.nodes.iter().filter_map(|n| n.status.as_ref());
    nodes.into_iter().find(|s| s.groups.iter().any(|g| g.owner)).map(|s| s.node).context("the region has no owner")
}

/// How long leadership may take to come to where it stays.
const SETTLED_WITHIN: Duration = Duration::from_secs(60);
/// For so long it must not have moved: leaders of a new world are handed over a moment after they were elected.
const SETTLED_FOR: Duration = Duration::from_secs(3);

/// The node that owns each region, once all have owners and none has changed hands for a while.
async fn settled_owners(cluster: &Cluster, regions: usize) -> anyhow::Result<BTreeMap<GroupId, u32>> {
    let deadline = Instant::now() + SETTLED_WITHIN;
    let (mut owners, mut since) = (BTreeMap::new(), Instant::now());
    // A single region is nobody's to hand over.
    let settled_for = if regions > 1 { SETTLED_FOR } else { Duration::ZERO };
    loop {
        let now = owners_now(cluster.admin()).await;
        if now.len() < regions || now != owners {
            (owners, since) = (now, Instant::now());
        }
        if owners.len() == regions && since.elapsed() >= settled_for {
            return Ok(owners);
        }
        ensure!(Instant::now() < deadline, "{} of {regions} regions have a stable owner", owners.len());
        sleep(Duration::from_millis(250)).await;
    }
}

async fn owners_now(cluster: &AdminCluster) -> BTreeMap<GroupId, u32> {
    let mut owners = BTreeMap::new();
    for node in &cluster.nodes {
        // A node that does not answer owns nothing that could be told.
        let Ok(status) = node.status().await else { continue };
        owners
            .extend(status.groups.iter().filter(|group| group.owner).map(|group| (GroupId(group.group), status.node)));
    }
    owners
}

/// Waits, and shows it.
async fn pass(bar: &ProgressBar, seconds: u64) {
    for _ in 0..seconds {
        sleep(Duration::from_secs(1)).await;
        bar.inc(1);
    }
}

/// Prints a table in Markdown, so that it can be pasted into a document.
fn print_table(title: &str, header: &[&str], rows: impl IntoIterator<Item = Vec<String>>) {
    let mut table = comfy_table::Table::new();
    table.load_style(comfy_table::presets::ASCII_MARKDOWN).set_header(header).add_rows(rows);
    println!("{title}\n\n{table}\n");
}

fn print_outcome(outcome: &Outcome) {
    use comfy_table::{Table, presets};
    let mut table = Table::new();
    table.load_style(presets::UTF8_HORIZONTAL_ONLY).set_header(vec![outcome.name, "", ""]);
    let mut rows = |title: &str, value: &Value| {
        flatten("", value, &mut |key, text| {
            table.add_row(vec![title.to_owned(), key.to_owned(), text]);
        })
    };
    rows("params", &outcome.params);
    rows("results", &outcome.results);
    rows("baseline", &outcome.baseline);
    for (name, ratio) in &outcome.ratios {
        table.add_row(vec!["ratio".to_owned(), name.clone(), format!("{ratio:.2}")]);
    }
    println!("{table}");
}

fn flatten(prefix: &str, value: &Value, row: &mut impl FnMut(&str, String)) {
    match value {
        Value::Object(map) => {
            for (key, value) in map {
                let key = if prefix.is_empty() { key.clone() } else { format!("{prefix}.{key}") };
                flatten(&key, value, row);
            }
        }
        Value::Number(number) if number.is_f64() => row(prefix, format!("{:.2}", number.as_f64().unwrap_or(f64::NAN))),
        other => row(prefix, other.to_string()),
    }
}
