//! Runs a crowd against a dedicated cluster and measures the cost to its servers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use hdrhistogram::Histogram;
use indicatif::ProgressBar;
use marchland_admin::client::cluster_status;
use marchland_bots::Target;
use marchland_edge::InterestConfig;
use marchland_edge::client::ClientOptions;
use marchland_node::config::{GridConfig, GroundConfig};
use marchland_node::seams::SystemClock;
use marchland_proto::net::ClusterSecurity;
use marchland_types::GroupId;
use marchland_types::output::eprintln;
use marchland_up::LocalCluster;
use marchland_up::cluster::{Cluster, player_tls};
use marchland_up::layout::ClusterPlan;
use marchland_up::ports::free_base_port;
use marchland_up::ready::ReadyNode;
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::judge::judge_all;
use super::observer::{Observer, follow};
use super::truth::{Shown, World, Wrong};
use super::walker::{Counts, Walker, side_m};
use crate::process::{cpu_us, rss_bytes};
use crate::site::Site;
use crate::spread::ticks;
use crate::{pass, settled_owners};

/// Frames that wait to be judged.
const JUDGE_MAX: usize = 65_536;
/// How long all players may take to join.
const JOIN_WITHIN: Duration = Duration::from_secs(60);
/// Nodes of the cluster, and so edges.
pub(crate) const NODES: u32 = 3;

/// A crowd that is to be measured.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Scene {
    /// How many walk about.
    pub(crate) players: usize,
    /// Animals of each region.
    pub(crate) animals: u32,
    /// So many are spread over the square when about 40 of them lie within 50 m of each.
    pub(crate) square_for: usize,
    /// How long is measured.
    pub(crate) seconds: u64,
    /// How long they walk before.
    pub(crate) warm_up: u64,
    /// They connect by TLS.
    pub(crate) tls: bool,
    /// Regions that their square is cut into.
    pub(crate) grid: GridConfig,
    /// Edges that they are spread over, first those of nodes that own no region.
    pub(crate) edges: usize,
    /// The processor that all servers are kept on.
    pub(crate) servers_on: Option<usize>,
}

impl Scene {
    /// Side of the square that they walk in, in metres.
    pub(crate) fn side_m(&self) -> f32 {
        side_m(self.square_for)
    }

    /// What it is, in a measurement's parameters.
    pub(crate) fn params(&self) -> Value {
        let interest = InterestConfig::default();
        json!({
            "players": self.players, "seconds": self.seconds, "nodes": NODES, "fsync": true, "tls_players": self.tls,
            "tls_cluster": true, "pinned_apart": self.servers_on.is_some(), "side_m": self.side_m(),
            "radius_m": interest.radius_m, "visible_max": interest.visible_max,
            "repick_every_ticks": interest.repick_every_ticks,
        })
    }
}

/// Processor time of the servers, in microseconds.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Cpu {
    /// Of all their threads.
    pub(crate) all: f64,
    /// Of the threads that serve players' sockets.
    pub(crate) edges: f64,
    /// Of all other threads of processes that own a region.
    pub(crate) owner: f64,
    /// Of all threads of those processes.
    pub(crate) owner_node: f64,
}

impl Cpu {
    fn read(pids: &[u32], owners: &BTreeSet<u32>) -> anyhow::Result<Self> {
        let mut cpu = Self::default();
        for pid in pids {
            for (thread, us) in cpu_us(*pid).with_context(|| format!("server process {pid}"))? {
                cpu.all += us;
                cpu.owner_node += if owners.contains(pid) { us } else { 0.0 };
                if thread.starts_with("edge-") {
                    cpu.edges += us;
                } else if owners.contains(pid) {
                    cpu.owner += us;
                }
            }
        }
        Ok(cpu)
    }

    fn since(self, before: Self) -> Self {
        Self {
            all: self.all - before.all,
            edges: self.edges - before.edges,
            owner: self.owner - before.owner,
            owner_node: self.owner_node - before.owner_node,
        }
    }
}

/// What was measured.
#[derive(Clone, Debug)]
pub(crate) struct Measured {
    /// Of the servers, while it was measured.
    pub(crate) cpu: Cpu,
    /// Frames that were right.
    pub(crate) updates: u64,
    /// Times that a player's frames began to be another region's.
    pub(crate) crossings: u64,
    /// Ticks of all regions.
    pub(crate) ticks: u64,
    /// Entities of all regions, as it ended.
    pub(crate) entities: u64,
    /// Resident memory of the processes that own a region, with the crowd in it.
    pub(crate) owner_rss_bytes: u64,
    /// Of how long was measured.
    pub(crate) elapsed_s: f64,
    /// Bytes of frames for one player in one second.
    pub(crate) bytes_per_player_s: f64,
    players: usize,
    rss_bytes_per_connection: f64,
    p50_ms: u64,
    p99_ms: u64,
    wrong: BTreeMap<Wrong, u64>,
    unjudged: u64,
    sent_away: u64,
    visible: f64,
    disconnects: u64,
}

impl Measured {
    /// The figure to quote.
    pub(crate) fn cpu_us_per_update(&self) -> f64 {
        self.cpu.all / self.updates as f64
    }

    /// All of it, as results.
    pub(crate) fn results(&self) -> Value {
        let updates = self.updates as f64;
        json!({
            "cpu_us_per_update": self.cpu_us_per_update(),
            "edge_cpu_us_per_update": self.cpu.edges / updates,
            "owner_cpu_us_per_update": self.cpu.owner / updates,
            "rss_bytes_per_connection": self.rss_bytes_per_connection,
            "bytes_per_player_s": self.bytes_per_player_s,
            "tick_to_client_ms": { "p50": self.p50_ms, "p99": self.p99_ms },
            "updates": self.updates,
            "wrong": self.wrong,
            "unjudged": self.unjudged,
            "sent_away": self.sent_away,
            "updates_per_player_s": updates / self.elapsed_s / self.players as f64,
            "visible": self.visible,
            "disconnects": self.disconnects,
        })
    }
}

/// Makes a cluster in a folder, lets the crowd walk, and stops the cluster.
pub(crate) async fn measure(scene: &Scene, dir: &Site, talk: bool) -> anyhow::Result<Measured> {
    measure_on(scene, None, dir, talk).await
}

/// The same on a level that covers the square.
pub(crate) async fn measure_on(
    scene: &Scene,
    map: Option<marchland_up::layout::OwnMap>,
    dir: &Site,
    talk: bool,
) -> anyhow::Result<Measured> {
    let plan = ClusterPlan {
        data: dir.to_path_buf(),
        nodes: NODES,
        worlds: vec!["crowd".into()],
        grid: scene.grid,
        animals: scene.animals,
        ground: if map.is_some() { GroundConfig::Map } else { GroundConfig::Open { side_m: scene.side_m() } },
        map,
        base_port: free_base_port()?,
        tls: scene.tls,
    };
    let layout = dir.layout(dir.asked(&plan))?;
    let mut servers = LocalCluster::start(layout, None, scene.servers_on)?;
    let measured = walk(scene, &mut servers, talk).await;
    let clean = servers.stop().await;
    let measured = measured?;
    ensure!(clean, "a node did not stop cleanly");
    Ok(measured)
}

async fn walk(scene: &Scene, servers: &mut LocalCluster, talk: bool) -> anyhow::Result<Measured> {
    servers.until_ready().await?;
    let ready = servers.ready();
    let pids: Vec<u32> = ready.nodes.iter().map(|n| n.pid).collect();
    let (cluster, regions) = (Cluster::of(&ready)?, scene.grid.regions());
    let owners = settled_owners(&cluster, regions as usize).await?;
    let owner_nodes: BTreeSet<u32> = owners.values().copied().collect();
    let owner_pids = ready.nodes.iter().filter(|n| owner_nodes.contains(&n.id)).map(|n| n.pid).collect();
    let world = Arc::new(Mutex::new(World::default()));
    let mut observers = observe(servers, &owners, scene.side_m(), &world).await?;
    // Memory of an idle cluster, after its first checkpoints' worth of ticks.
    sleep(Duration::from_secs(2)).await;
    let rss = |pids: &[u32]| pids.iter().map(|pid| rss_bytes(*pid)).sum::<std::io::Result<u64>>();
    let rss_before = rss(&pids)?;

    let counts = Arc::new(Counts::default());
    let times = Arc::new(Mutex::new(Histogram::<u64>::new(3)?));
    let (judge, shown) = mpsc::channel(JUDGE_MAX);
    let judged = judge_all(shown, world, owners.len());
    let mut edges: Vec<&ReadyNode> = ready.nodes.iter().collect();
    edges.sort_by_key(|node| owner_nodes.contains(&node.id));
    let targets: Vec<Target> =
        edges.into_iter().take(scene.edges).map(ReadyNode::target).collect::<anyhow::Result<_>>()?;
    let tls = scene.tls.then(|| player_tls(&ready.authority)).transpose()?;
    let mut walkers = join(scene, &targets, tls, &counts, &times, judge).await?;

    let bar = if talk { ProgressBar::new(scene.warm_up + scene.seconds) } else { ProgressBar::hidden() };
    pass(&bar, scene.warm_up).await;
    let ticks_before = ticks(&cluster, regions).await?;
    let before = Cpu::read(&pids, &owner_pids)?;
    let began = Instant::now();
    counts.measuring.store(true, Ordering::Relaxed);
    pass(&bar, scene.seconds).await;
    counts.measuring.store(false, Ordering::Relaxed);
    let elapsed_s = began.elapsed().as_secs_f64();
    let cpu = Cpu::read(&pids, &owner_pids)?.since(before);
    let ticks = ticks(&cluster, regions).await?.saturating_sub(ticks_before);
    let entities = entities(&cluster).await;
    let rss_after = rss(&pids)?;
    let owner_rss_bytes = rss(&owner_pids.iter().copied().collect::<Vec<u32>>())?;
    bar.finish_and_clear();
    still_there(&mut observers).await?;
    let disconnects = counts.ended.load(Ordering::Relaxed);
    while let Some(ended) = walkers.try_join_next() {
        if let Ok(Err(error)) = ended {
            eprintln!("a player was disconnected: {error}");
        }
    }
    // The judge needs the observers' last ticks before it ends.
    sleep(Duration::from_millis(500)).await;
    walkers.shutdown().await;
    let (right, wrong) = judged.await?;
    observers.iter().for_each(Observer::abort);
    let frames = counts.frames.load(Ordering::Relaxed);
    let unjudged = counts.unjudged.load(Ordering::Relaxed);
    all_judged(frames, unjudged, &wrong)?;
    ensure!(right > 0, "no frame was correct: {wrong:?}");
    let times = times.lock().unwrap_or_else(PoisonError::into_inner);
    Ok(Measured {
        cpu,
        updates: right,
        crossings: counts.crossings.load(Ordering::Relaxed),
        ticks,
        entities,
        owner_rss_bytes,
        elapsed_s,
        bytes_per_player_s: counts.frame_bytes.load(Ordering::Relaxed) as f64 / elapsed_s / scene.players as f64,
        players: scene.players,
        rss_bytes_per_connection: rss_after.saturating_sub(rss_before) as f64 / scene.players as f64,
        p50_ms: times.value_at_quantile(0.5),
        p99_ms: times.value_at_quantile(0.99),
        wrong,
        unjudged,
        sent_away: counts.sent_away.load(Ordering::Relaxed),
        visible: counts.visible.load(Ordering::Relaxed) as f64 / frames.max(1) as f64,
        disconnects,
    })
}

/// Frames that nobody could judge would count as neither right nor wrong, and make each right one look dearer.
fn all_judged(frames: u64, dropped: u64, wrong: &BTreeMap<Wrong, u64>) -> anyhow::Result<()> {
    ensure!(
        dropped == 0,
        "{dropped} of {frames} frames could not be checked: the checker fell {JUDGE_MAX} frames behind; \
         reduce --players"
    );
    let unknown = wrong.get(&Wrong::Unknown).copied().unwrap_or(0);
    ensure!(
        unknown == 0,
        "{unknown} of {frames} frames could not be checked: the committed state of their ticks is unknown; \
         reduce --players"
    );
    Ok(())
}

/// Entities of all regions, by what their owners say.
async fn entities(cluster: &Cluster) -> u64 {
    let view = cluster_status(cluster.admin()).await;
    let groups = view.nodes.iter().filter_map(|node| node.status.as_ref()).flat_map(|status| &status.groups);
    groups.filter(|group| group.is_region() && group.owner).map(|group| u64::from(group.entities)).sum()
}

/// Follows a region. Ends with an error when it missed anything.
/// Follows every region at its owner.
async fn observe(
    servers: &LocalCluster,
    owners: &BTreeMap<GroupId, u32>,
    side_m: f32,
    world: &Arc<Mutex<World>>,
) -> anyhow::Result<Vec<Observer>> {
    let mut observers = Vec::new();
    for (group, node) in owners {
        let config = &servers.layout.nodes[*node as usize - 1].1;
        // A node's own certificate has the role edge.
        let security = ClusterSecurity::load(&config.tls_files())?;
        observers.push(follow(&security, &config.listen.grpc, *group, side_m, world.clone()).await?);
    }
    Ok(observers)
}

async fn still_there(observers: &mut [Observer]) -> anyhow::Result<()> {
    match observers.iter_mut().find(|observer| observer.is_finished()) {
        Some(ended) => bail!("an observer stopped: {:?}", ended.await),
        None => Ok(()),
    }
}

/// Lets all players join.
async fn join(
    scene: &Scene,
    targets: &[Target],
    tls: PlayerTls,
    counts: &Arc<Counts>,
    times: &Arc<Mutex<Histogram<u64>>>,
    judge: mpsc::Sender<Shown>,
) -> anyhow::Result<JoinSet<anyhow::Result<()>>> {
    let clock = SystemClock::start();
    let options = ClientOptions { tls, client_name: "marchland bench crowd".into() };
    let mut walkers = JoinSet::new();
    for number in 0..scene.players {
        let target = &targets[number % targets.len()];
        let token = marchland_bots::fetch_token(&target.http, &format!("crowd-{number}")).await?;
        let walker = Walker {
            number,
            address: target.address.clone(),
            options: options.clone(),
            token,
            side_m: scene.side_m(),
            clock,
            counts: counts.clone(),
            judge: judge.clone(),
        };
        walker.start(&mut walkers, times.clone());
    }
    let deadline = Instant::now() + JOIN_WITHIN;
    while counts.joined.load(Ordering::Relaxed) < scene.players as u64 {
        if let Some(ended) = walkers.try_join_next() {
            ended?.context("a player could not join")?;
        }
        ensure!(Instant::now() < deadline, "not all players joined within {} s", JOIN_WITHIN.as_secs());
        sleep(Duration::from_millis(50)).await;
    }
    Ok(walkers)
}

/// How players check an edge's certificate.
type PlayerTls = Option<(tokio_rustls::TlsConnector, rustls::pki_types::ServerName<'static>)>;
