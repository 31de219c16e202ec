//! Measures the directory's CPU time for a sign-in and for a border crossing, in a world with services.
//!
//! The directory shares its threads with all other groups, so it gets nodes of its own. Two nodes join a world of
//! three while replica moves are paused. They host only the directory and serve no players, and one of them becomes its
//! leader. Their CPU time, less that of an idle period, is the cost of a leader and of a follower.

use anyhow::{Context, ensure};
use clap::{Args, value_parser};
use futures::{StreamExt, TryStreamExt, stream};
use marchland_admin::client::AdminCluster;
use marchland_admin::operations::{self, OperateError, State};
use marchland_bots::{Behaviour, BotOptions, Bots, Target, fetch_token};
use marchland_edge::client::Login;
use marchland_node::config::{GridConfig, GroundConfig};
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{BalancerChange, NodeChange, OperationOrder};
use marchland_types::{GroupId, NodeId, ReplicaId, WorldId};
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use marchland_up::layout::ClusterPlan;
use serde::Serialize;
use serde_json::json;
use tokio::time::{Duration, Instant, sleep, timeout};

use super::failover::plan;
use super::login_client::connect;
use super::pools::{Pools, during, growth};
use super::{Outcome, SETTLED_WITHIN, dismiss, on_cluster, targets};
use crate::site::Site;

const GRID: GridConfig = GridConfig { columns: 4, rows: 4 };
/// Small regions, so that every player soon reaches a border.
const GROUND: GroundConfig = GroundConfig::Open { side_m: 512.0 };
const LEADER: NodeId = NodeId(4);
const SIGN_INS_AT_ONCE: usize = 200;
/// Lets the messages that follow a sign-in or a sign-out arrive. Some wait a second for a batch.
const AFTERMATH: Duration = Duration::from_secs(2);
/// Players who cross more rarely are in a stalled world, and the result would be noise.
const CROSSES_EVERY_MAX_S: f64 = 20.0;
const IDLE_S: u64 = 2;
const POLL: Duration = Duration::from_millis(100);

/// Arguments of `marchland bench directory`.
#[derive(Args, Clone, Debug, Serialize)]
#[command(after_help = "Example: marchland bench directory --json")]
pub(super) struct DirectoryArgs {
    /// Number of new characters that sign in, 200 at a time.
    #[arg(long, default_value_t = 1_000, value_parser = value_parser!(u32).range(1..=10_000))]
    sign_ins: u32,
    /// Number of players who walk back and forth across borders.
    #[arg(long, default_value_t = 500, value_parser = value_parser!(u32).range(1..=4_000))]
    crossers: u32,
    /// How long to measure crossings, in seconds.
    #[arg(long, default_value_t = 5, value_parser = value_parser!(u64).range(1..=3_600))]
    crossing_seconds: u64,
}

/// CPU time for one sign-in or one crossing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub(super) struct EventCost {
    pub(super) leader_us: Pools,
    pub(super) follower_us: Pools,
    /// The rate during the measurement. A higher one puts more events into each entry.
    pub(super) per_s: f64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub(super) struct DirectoryCosts {
    pub(super) sign_in: EventCost,
    pub(super) crossing: EventCost,
    /// All that the other three nodes used for a sign-in besides the directory, including their regions' ticks.
    pub(super) rest_of_sign_in_us: Pools,
    pub(super) service_groups: u32,
    #[serde(skip)]
    pub(super) idle_percent: [f64; 2],
}

pub(super) async fn run(args: &DirectoryArgs, dir: &Site) -> anyhow::Result<Outcome> {
    let costs = costs(args, dir).await?;
    let ratio = costs.crossing.follower_us.total() / costs.sign_in.follower_us.total();
    Ok(Outcome {
        name: "directory",
        params: json!({ "load": args, "grid": GRID.to_string(), "nodes": 5, "fsync": true }),
        results: json!(costs),
        baseline: json!({ "idle_cpu_percent": { "leader": costs.idle_percent[0], "follower": costs.idle_percent[1] } }),
        ratios: [("crossing_to_sign_in".to_owned(), ratio)].into(),
    })
}

pub(super) async fn costs(args: &DirectoryArgs, dir: &Site) -> anyhow::Result<DirectoryCosts> {
    let plan = ClusterPlan { grid: GRID, ground: GROUND, ..plan("directory", &dir.below("directory"))? };
    on_cluster(dir, dir.with_services(&plan), async |servers| measure(args, servers).await).await
}

async fn measure(args: &DirectoryArgs, servers: &mut LocalCluster) -> anyhow::Result<DirectoryCosts> {
    let targets = targets(servers)?;
    let cluster = isolate(servers).await?;
    let (admin, pids) = (cluster.admin(), servers.pids());
    ensure!(pids.len() == 5, "a node has exited");
    let sets = [&pids[3..4], &pids[4..], &pids[..3]];
    let logins: Vec<_> = stream::iter(0..args.sign_ins).then(|number| login(&targets, number)).try_collect().await?;
    let (_, idle) = during(sets, growth(IDLE_S, || 0)).await?;

    let options = BotOptions { count: args.crossers as usize, behaviour: Behaviour::Cross, ..BotOptions::default() };
    let bots = Bots::start(BotOptions { targets: targets.clone(), ..options })?;
    bots.until_here(SETTLED_WITHIN).await?;
    // The walk to the first border takes about ten seconds.
    let joined = Instant::now();
    while bots.counters().handoffs() < u64::from(args.crossers) {
        ensure!(joined.elapsed() < SETTLED_WITHIN, "the players have not reached the borders");
        sleep(POLL).await;
    }
    let crossings = during(sets, growth(args.crossing_seconds, || bots.counters().handoffs())).await?;
    dismiss(bots).await?;
    let is_enough = crossings.0 * CROSSES_EVERY_MAX_S >= f64::from(args.crossers);
    ensure!(is_enough, "only {:.1} crossings a second: use an idle machine, or fewer --crossers", crossings.0);
    sleep(AFTERMATH).await;
    let sign_ins = during(sets, sign_in(logins)).await?;

    ensure!(leader(admin).await? == LEADER, "the directory changed its leader during the measurement");
    for node in &admin.nodes[3..] {
        let status = node.status().await?;
        ensure!(status.groups.len() == 1, "node {} hosts more than the directory", status.node);
    }
    let [(sign_in, others_us), (crossing, _)] = [sign_ins, crossings].map(|(per_s, used)| {
        let [leader_us, follower_us, others_us] = [0, 1, 2].map(|set| (used[set] - idle[set]).times(1e4 / per_s));
        (EventCost { leader_us, follower_us, per_s }, others_us)
    });
    Ok(DirectoryCosts {
        sign_in,
        crossing,
        rest_of_sign_in_us: others_us - sign_in.follower_us.times(3.0),
        service_groups: admin.nodes[0].status().await?.service_groups.context("the world has no services")?,
        idle_percent: [idle[0].total(), idle[1].total()],
    })
}

/// Adds the directory's two nodes, and makes one of them its leader.
async fn isolate(servers: &mut LocalCluster) -> anyhow::Result<Cluster> {
    let added = [servers.start_newcomer()?, servers.start_newcomer()?];
    let (cluster, began) = (Cluster::of(&servers.ready())?, Instant::now());
    let admin = cluster.admin();
    let pause = Change::Balancer(BalancerChange { pause_s: Some(86_400), ..BalancerChange::default() });
    let additions = added.map(|add| Change::Nodes(NodeChange { add, ..NodeChange::default() }));
    for (number, change) in [pause].into_iter().chain(additions).enumerate() {
        let order = OperationOrder { key: number.to_string(), change: Some(change), ..OperationOrder::default() };
        let id = loop {
            match operations::order(admin, order.clone(), false).await {
                // A node cannot be added before it has introduced itself.
                Err(OperateError::Refused(_)) if began.elapsed() < SETTLED_WITHIN => sleep(POLL).await,
                ordered => break ordered?.id,
            }
        };
        let ended = operations::watch(admin, id, SETTLED_WITHIN, |_| ()).await?;
        ensure!(ended.state == State::Done, "{ended:?}");
    }
    loop {
        let has_voters = admin.nodes[4].status().await?.groups.iter().any(|group| group.voters.len() == 5);
        match leader(admin).await? {
            LEADER if has_voters => return Ok(cluster),
            NodeId(node @ 1..=5) if has_voters => {
                admin.nodes[node as usize - 1].move_owner(GroupId::directory(WorldId(1)), Some(LEADER)).await?;
            }
            _ => {}
        }
        ensure!(began.elapsed() < SETTLED_WITHIN, "node {LEADER} has not become the leader of five voters");
        sleep(POLL).await;
    }
}

/// Node 0 while the directory has no leader.
async fn leader(admin: &AdminCluster) -> anyhow::Result<NodeId> {
    let groups = admin.nodes[0].status().await?.groups;
    let directory = groups.iter().find(|group| GroupId(group.group) == GroupId::directory(WorldId(1)));
    Ok(ReplicaId(directory.context("node 1 does not host the directory")?.leader).node())
}

async fn login(targets: &[Target], number: u32) -> anyhow::Result<(&Target, Login)> {
    let (target, character_name) = (&targets[number as usize % targets.len()], format!("new{number}"));
    Ok((target, Login::SignIn { token: fetch_token(&target.http, &character_name).await?, character_name }))
}

/// Each player disconnects at its `Welcome`, so that no crowd receives frames.
async fn sign_in(logins: Vec<(&Target, Login)>) -> anyhow::Result<u64> {
    let all = stream::iter(&logins).map(|(target, login)| connect(target, login)).buffer_unordered(SIGN_INS_AT_ONCE);
    timeout(SETTLED_WITHIN, all.map_ok(drop).try_collect::<()>()).await.context("the sign-ins timed out")??;
    sleep(AFTERMATH).await;
    Ok(logins.len() as u64)
}
