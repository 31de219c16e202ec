//! Parties enter and leave the demo's caves on a placed world: first without standbys, then in a round during which
//! nodes are killed, then in two quiet rounds whose use of resources is compared. Two further clusters compare sleeping
//! instances with sleeping regions.

mod party;

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use anyhow::ensure;
use clap::{Args, value_parser};
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt, stream};
use hdrhistogram::Histogram;
use marchland_admin::client::AdminCluster;
use marchland_admin::verify::verify;
use marchland_bots::{Times, histogram};
use marchland_node::config::GridConfig;
use marchland_proto::cluster::outside_call::Target;
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use marchland_up::layout::Asked;
use marchland_up::ready::ReadyNode;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

use self::party::Party;
use super::handoff::kill;
use super::process::{rss_bytes, server_cpu_us};
use super::social::{call_service, world};
use super::{Outcome, SETTLED_WITHIN};
use crate::site::Site;

const PARTY: usize = 4;
/// Between the first entries of two parties.
const STAGGER: Duration = Duration::from_millis(200);
/// Time for regions to fall asleep, and for their groups to become quiescent.
const SETTLE: Duration = Duration::from_secs(20);
const MEASURE: Duration = Duration::from_secs(10);
const READY_WITHIN: Duration = Duration::from_secs(300);

/// Arguments of `marchland bench instances`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland bench instances --players 200 --instances 1000 --json")]
pub(super) struct InstancesArgs {
    /// Number of players, in parties of four.
    #[arg(long, default_value_t = 200, value_parser = value_parser!(u32).range(4..=1000))]
    players: u32,
    /// Instances that each of the three rounds opens and closes.
    #[arg(long, default_value_t = 1000, value_parser = value_parser!(u32).range(1..=100_000))]
    instances: u32,
    /// Number of nodes.
    #[arg(long, default_value_t = 6, value_parser = value_parser!(u32).range(3..=12))]
    nodes: u32,
    /// Kill and restart a node at this interval in the first round, in seconds.
    #[arg(long, default_value_t = 10, value_parser = value_parser!(u64).range(1..=3600))]
    kill_every: u64,
    /// Time that a party spends in the world between two instances, in milliseconds.
    #[arg(long, default_value_t = 7000, value_parser = value_parser!(u64).range(..=60_000))]
    pause_ms: u64,
    /// Number of sleeping instances and of sleeping regions to compare; 0 skips this.
    #[arg(long, default_value_t = 1000, value_parser = value_parser!(u32).range(..=2000))]
    sleepers: u32,
}

/// Sums over all nodes.
#[derive(Clone, Copy, Default, Serialize)]
struct Usage {
    rss_bytes: u64,
    /// The keyed stores, and the newest checkpoint of each replica.
    state_bytes: u64,
    /// Raft logs and older checkpoints, which are kept for replay and grow until `storage.retain_mb`.
    history_bytes: u64,
    descriptors: usize,
    replicas: usize,
    cpu_percent: f64,
}

pub(super) async fn run(args: &InstancesArgs, dir: &Site) -> anyhow::Result<Outcome> {
    // The short measurements come first, so that their failure does not waste the long one.
    let mut sleeping = None;
    if args.sleepers > 0 {
        let grid = super::idle::grid_of(args.sleepers)?;
        let regions = on_placed(args, dir, grid, async |servers| sleepers(0, servers).await).await?;
        let instances =
            on_placed(args, dir, GridConfig::default(), async |servers| sleepers(args.sleepers, servers).await).await?;
        sleeping = Some((instances, regions));
    }
    let mut results = on_placed(args, dir, GridConfig::default(), async |servers| visit(args, servers).await).await?;
    let second_round = |what: &str| {
        results["after_second_round"][what].as_f64().unwrap_or(0.0)
            / results["after_first_round"][what].as_f64().unwrap_or(1.0)
    };
    let mut ratios: Vec<_> = ["rss_bytes", "state_bytes", "descriptors", "replicas"]
        .map(|what| (format!("second_round_{what}"), second_round(what)))
        .into();
    let mut baseline = json!({});
    if let Some((instances, regions)) = sleeping {
        ratios.push(("sleeping_rss_to_regions".into(), instances.rss_bytes as f64 / regions.rss_bytes as f64));
        ratios.push(("sleeping_cpu_to_regions".into(), instances.cpu_percent / regions.cpu_percent));
        (results["sleeping"], baseline["sleeping"]) = (json!(instances), json!(regions));
    }
    let InstancesArgs { players, instances, nodes, kill_every, pause_ms, sleepers } = args;
    let params = json!({
        "players": players, "instances": instances, "nodes": nodes, "kill_every": kill_every, "pause_ms": pause_ms,
        "sleepers": sleepers, "replicas": 3, "fsync": true,
    });
    Ok(Outcome { name: "instances", params, results, baseline, ratios: ratios.into_iter().collect() })
}

async fn on_placed<T>(
    args: &InstancesArgs,
    dir: &Site,
    grid: GridConfig,
    measure: impl AsyncFnOnce(&mut LocalCluster) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let asked = Asked { nodes: Some(args.nodes), replicas: Some(3), grid: Some(grid), ..world(dir)? };
    let mut servers = LocalCluster::start(dir.layout(asked)?, None, None)?;
    let outcome = match servers.until_ready_within(READY_WITHIN).await {
        Ok(()) => measure(&mut servers).await,
        Err(error) => Err(error),
    };
    ensure!(servers.stop().await || outcome.is_err(), "a node did not stop cleanly");
    outcome.and_then(|outcome| Ok(std::fs::remove_dir_all(&servers.layout.data).map(|()| outcome)?))
}

async fn command(admin: &AdminCluster, name: &str, arguments: Value) -> anyhow::Result<Value> {
    call_service(admin, name, Target::Key(String::new()), arguments).await
}

/// Keeps the parties' connections alive while `work` runs.
async fn meanwhile<T>(parties: &mut [Party], work: impl Future<Output = anyhow::Result<T>>) -> anyhow::Result<T> {
    let is_done = watch::Sender::new(false);
    let idle = async |party: &mut Party| {
        while !*is_done.borrow() {
            party.idle(Instant::now() + STAGGER).await?;
        }
        anyhow::Ok(())
    };
    let work = async { (work.await, is_done.send_replace(true)).0 };
    Ok(tokio::try_join!(work, try_join_all(parties.iter_mut().map(&idle)))?.0)
}

async fn visit(args: &InstancesArgs, servers: &mut LocalCluster) -> anyhow::Result<Value> {
    let cluster = Cluster::of(&servers.ready())?;
    let (admin, count) = (cluster.admin(), args.players as usize / PARTY);
    let targets: Arc<[_]> = servers.ready().nodes.iter().map(ReadyNode::target).collect::<anyhow::Result<_>>()?;
    let mut parties =
        try_join_all((0..count).map(|at| Party::form(targets.clone(), at * PARTY..(at + 1) * PARTY))).await?;
    let names: Vec<_> = parties.iter().flat_map(|party| &party.members).map(|member| member.name.clone()).collect();
    let grants =
        stream::iter(names).map(|name| call_service(admin, "shop.grant", Target::Character(name), json!({ "ore": 2 })));
    meanwhile(&mut parties, grants.buffer_unordered(16).try_collect::<Vec<_>>()).await?;
    let items = try_join_all(parties.iter_mut().map(Party::items)).await?;

    let cold = first_entries(&mut parties).await?;
    let mut kills = 0;
    let is_over = watch::Sender::new(false);
    let killer = async {
        let mut is_over = is_over.subscribe();
        while timeout(Duration::from_secs(args.kill_every), is_over.wait_for(|is_over| *is_over)).await.is_err() {
            kill(servers, kills % args.nodes + 1).await?;
            kills += 1;
        }
        anyhow::Ok(())
    };
    let killed = async { (round(args, &mut parties).await, is_over.send_replace(true)).0 };
    let (killed, ()) = tokio::try_join!(killed, killer)?;
    meanwhile(&mut parties, servers.until_ready_within(READY_WITHIN)).await?;
    let (mut warm, mut usages) = (histogram(), Vec::new());
    for _ in 0..2 {
        warm.add(round(args, &mut parties).await?)?;
        usages.push(meanwhile(&mut parties, usage(servers)).await?);
    }

    ensure!(try_join_all(parties.iter_mut().map(Party::items)).await? == items, "a player has lost or gained items");
    let visited: Vec<_> = parties.iter().flat_map(|party| &party.serials).collect();
    ensure!(BTreeSet::from_iter(&visited).len() == visited.len(), "two parties were in the same instance");
    let (visited, resumes) = (visited.len(), parties.iter().map(|party| party.resumes).sum::<u64>());
    let left = command(admin, "instance.list", json!({})).await?;
    ensure!(left["regions"] == left["standbys"], "instances are left over: {left}");
    let verdict = meanwhile(&mut parties, async { Ok(verify(admin, SETTLED_WITHIN).await?) }).await?;
    ensure!(verdict.sound() && verdict.items == 2 * (count * PARTY) as u64, "the world is not sound: {verdict:?}");
    Ok(json!({
        "entry_ms": {
            "without_standby": Times::of(&cold),
            "from_standby": Times::of(&warm),
            "during_kills": Times::of(&killed),
        },
        "instances": visited, "regions": left["regions"], "kills": kills, "resumed_sessions": resumes,
        "items": verdict.items, "sound": verdict.sound(),
        "after_first_round": usages[0], "after_second_round": usages[1],
    }))
}

/// Each party enters while all earlier ones are still inside, so that none finds a standby.
async fn first_entries(parties: &mut [Party]) -> anyhow::Result<Histogram<u64>> {
    let (began, count, mut times) = (Instant::now(), parties.len() as u32, histogram());
    let enter = async |(at, party): (u32, &mut Party)| {
        party.idle(began + STAGGER * at).await?;
        let took = party.enter().await?;
        party.idle(began + STAGGER * count).await.map(|()| took)
    };
    for took in try_join_all((0..).zip(parties.iter_mut()).map(&enter)).await? {
        let _ = times.record(took.as_millis() as u64);
    }
    try_join_all(parties.iter_mut().map(Party::leave)).await?;
    Ok(times)
}

/// Returns the times of the entries in milliseconds.
async fn round(args: &InstancesArgs, parties: &mut [Party]) -> anyhow::Result<Histogram<u64>> {
    let (pause, count) = (Duration::from_millis(args.pause_ms), parties.len() as u32);
    let (started, times) = (std::cell::Cell::new(0), std::cell::RefCell::new(histogram()));
    let play = async |(at, party): (u32, &mut Party)| {
        party.idle(Instant::now() + pause * at / count).await?;
        while started.replace(started.get() + 1) < args.instances {
            let took = party.enter().await?;
            let _ = times.borrow_mut().record(took.as_millis() as u64);
            party.idle(Instant::now() + STAGGER).await?;
            party.leave().await?;
            party.idle(Instant::now() + pause).await?;
        }
        anyhow::Ok(())
    };
    try_join_all((0..).zip(parties).map(&play)).await?;
    Ok(times.into_inner())
}

async fn sleepers(count: u32, servers: &LocalCluster) -> anyhow::Result<Usage> {
    let cluster = Cluster::of(&servers.ready())?;
    let houses =
        stream::iter(0..count).map(|_| command(cluster.admin(), "instance.spawn", json!({ "template": "house" })));
    houses.buffer_unordered(16).try_collect::<Vec<_>>().await?;
    usage(servers).await
}

async fn usage(servers: &LocalCluster) -> anyhow::Result<Usage> {
    let (pids, cluster, mut usage) = (servers.pids(), Cluster::of(&servers.ready())?, Usage::default());
    let cpu_us = || pids.iter().map(|pid| Ok(server_cpu_us(*pid)?.0)).sum::<anyhow::Result<f64>>();
    sleep(SETTLE).await;
    let before_us = cpu_us()?;
    sleep(MEASURE).await;
    usage.cpu_percent = (cpu_us()? - before_us) / MEASURE.as_secs_f64() / 10_000.0;
    for (node, pid) in cluster.admin().nodes.iter().zip(&pids) {
        usage.rss_bytes += rss_bytes(*pid)?;
        usage.descriptors += std::fs::read_dir(format!("/proc/{pid}/fd"))?.count();
        usage.replicas += node.status().await?.groups.len();
    }
    add_files(&servers.layout.data, &mut usage)?;
    Ok(usage)
}

fn add_files(folder: &Path, usage: &mut Usage) -> std::io::Result<()> {
    let paths: BTreeSet<_> =
        std::fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<std::io::Result<_>>()?;
    let mut groups = BTreeSet::new();
    // A checkpoint is named GROUP-INDEX-TERM, so the newest comes first.
    for path in paths.iter().rev() {
        // A node may have removed it meanwhile.
        let Ok(file) = path.metadata() else { continue };
        let group = path.file_name().and_then(|name| name.to_str()?.split('-').next());
        if file.is_dir() {
            add_files(path, usage)?;
        } else if folder.ends_with("log") || folder.ends_with("checkpoints") && !groups.insert(group) {
            usage.history_bytes += file.len();
        } else if path.extension().is_none_or(|extension| extension != "log") {
            usage.state_bytes += file.len();
        }
    }
    Ok(())
}
