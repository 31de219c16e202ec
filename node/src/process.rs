//! A node as a process: runtimes, allocator, signals, and the order of its start and its end.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use clap::Args;
use marchland_edge::EdgeLimits;
use marchland_proto::net::ClusterSecurity;
use marchland_region_core::Game;
use marchland_storage::disk::RealDisk;
use marchland_storage::folder::{DataFolder, FolderOwner};
use marchland_types::seam::Clock;

use super::admin::NodeAdmin;
use super::assembly::Node;
use super::open_files;
use super::pages::PagesServer;
use super::settings::NodeSettings;
use super::{metrics, note, renewal, site_keys};
use crate::config::{NodeConfig, WorldConfig, flaws, other_node};
use crate::seams::{Production, Seams, SystemClock};
use crate::served::{AnyServed, Serve};
use crate::signals::{NodeSignals, StopKind};

/// How long a clean stop may take before the process ends anyway, with an error.
const STOP_WITHIN: Duration = Duration::from_secs(15);
/// How long a node that stops together with the others waits for the second request: longer than `up` waits for them.
const STILL_FOR: Duration = Duration::from_secs(10);

/// Arguments of `marchland node`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland node --config node-1/node.toml")]
pub struct NodeArgs {
    /// The node's configuration.
    #[arg(long)]
    pub config: PathBuf,
    /// Check the configuration and the files that it names, certificates above all, and end.
    #[arg(long)]
    pub check: bool,
    /// Put aside everything that the node keeps, and end: its next start rejoins the cluster as a new replica. For a log that is
    /// damaged. Never on more than a minority of the nodes at a time: what only they had is lost.
    #[arg(long, conflicts_with = "check")]
    pub rejoin: bool,
    /// Forget that the node was part of a world, and end: its next start may found a new one in its place. For a world whose data is lost on
    /// every node; to be done on each. Refused while the data folder has anything of it.
    #[arg(long, conflicts_with_all = ["check", "rejoin"])]
    pub found_anew: bool,
    /// Do not end if the world has other rules than this build, but keep its log and wait until it gets these: for nodes with new rules for a
    /// world that runs, before `marchland admin … world upgrade`.
    #[arg(long, conflicts_with_all = ["check", "rejoin", "found_anew"])]
    pub await_rules: bool,
}

/// Makes the game that a node runs, whose type is forgotten.
pub type ServeAny<'a> = &'a dyn Fn(&WorldConfig) -> anyhow::Result<AnyServed<Production>>;

/// Runs a node of a game until it is asked to stop, or cannot go on.
///
/// # Errors
/// Whatever stands in its way, for a person to read.
pub fn main<G: Game>(args: NodeArgs, serve: Serve<G>) -> anyhow::Result<ExitCode> {
    main_any(args, &|world| Ok(serve(world)?.into()))
}

/// [`main`], compiled here once for all games.
///
/// # Errors
/// Whatever stands in its way, for a person to read.
pub fn main_any(args: NodeArgs, serve: ServeAny<'_>) -> anyhow::Result<ExitCode> {
    let config = NodeConfig::load(&args.config)?;
    // Only the game knows the limits of its worlds.
    let serve = &|world: &WorldConfig| serve(world).with_context(|| format!("configuration {}", args.config.display()));
    if args.check {
        serve(&config.world)?;
        return check(&args.config, &config);
    }
    if args.rejoin {
        return start_anew(&config);
    }
    if args.found_anew {
        note::take_away(&args.config, &config)?;
        println!(
            "node {} has forgotten its world: start it again, and it founds a new one if no other node knows one",
            config.node
        );
        return Ok(ExitCode::SUCCESS);
    }
    crate::logs::start();
    keep_files_private();
    give_memory_back();
    let runtime = runtime().context("cannot start the runtime")?;
    let code = runtime.block_on(run(&args, config, serve));
    // Whatever still runs has had its time.
    runtime.shutdown_timeout(Duration::from_secs(1));
    code
}

/// Tells everything that is wrong with the files of a configuration that is valid by itself.
fn check(path: &Path, config: &NodeConfig) -> anyhow::Result<ExitCode> {
    let flaws = flaws(config, now());
    for flaw in &flaws {
        eprintln!("{flaw}");
    }
    anyhow::ensure!(
        flaws.is_empty(),
        "{} cannot be used: {} of what it names must be mended",
        path.display(),
        flaws.len()
    );
    println!("{} is valid", path.display());
    Ok(ExitCode::SUCCESS)
}

pub(super) fn now() -> Duration {
    Duration::from_millis(SystemClock::start().wall_ms())
}

/// Makes the node somebody else at its next start.
fn start_anew(config: &NodeConfig) -> anyhow::Result<ExitCode> {
    // Refuses a folder that is not there, is not this node's, or is in use.
    FolderOwner::read(&RealDisk, &config.data)?;
    let entropy = crate::seams::SystemEntropy;
    let aside =
        DataFolder::open(RealDisk, &config.data, config.node_id(), 0, &entropy)?.start_anew("rejoin", &entropy)?;
    println!(
        "what node {} kept is in {} now; start it again, and it takes its place as a new replica",
        config.node,
        aside.display()
    );
    Ok(ExitCode::SUCCESS)
}

/// What the node writes from here on is its owner's alone to read: names and accounts of players, and all that they own.
pub fn keep_files_private() {
    // SAFETY: plain call that cannot fail; called before any other thread is started.
    unsafe { libc::umask(0o077) };
}

/// Tells the allocator to keep less for later. Buffers of a tick are made on one thread and dropped on another, which by
/// default leaves every thread with a heap of its own that only grows: measured, a third of a crowd's memory.
fn give_memory_back() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    for (option, value) in
        [(libc::M_ARENA_MAX, 2), (libc::M_TRIM_THRESHOLD, 256 * 1024), (libc::M_MMAP_THRESHOLD, 128 * 1024)]
    {
        // SAFETY: plain call; called before any other thread is started.
        if unsafe { libc::mallopt(option, value) } == 0 {
            tracing::warn!(option, value, "the allocator does not take an option");
        }
    }
}

/// Raft, gRPC and HTTP; regions and players' sockets have threads of their own. On a small machine one thread does it all:
/// a commit passes through a dozen tasks, and waking them on another processor would cost more than their work.
fn runtime() -> std::io::Result<tokio::runtime::Runtime> {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    match cores / 4 {
        0 | 1 => tokio::runtime::Builder::new_current_thread().enable_all().build(),
        workers => tokio::runtime::Builder::new_multi_thread()
            .worker_threads(workers)
            .thread_name("cluster")
            .enable_all()
            .build(),
    }
}

async fn run(args: &NodeArgs, config: NodeConfig, serve: ServeAny<'_>) -> anyhow::Result<ExitCode> {
    let file = &args.config;
    // One request waits at most: the files are read after the last one in any case.
    let (read_again, asked) = std::sync::mpsc::sync_channel(1);
    let mut signals = NodeSignals::take(read_again)?;
    let metrics = metrics::install().context("cannot install the metrics recorder")?;
    let security = ClusterSecurity::load(&config.tls_files())?;
    if let Some(reason) = other_node(&config, &security) {
        anyhow::bail!(reason);
    }
    // No reason to end: a node whose certificate has ended is as good as new when it has another one.
    for flaw in flaws(&config, now()) {
        tracing::error!(flaw, "peers or players will refuse this node");
    }
    let http = super::pages::listen(&config)?;
    let seams = Production::start()?;
    let mut settings = NodeSettings {
        world_exists: note::was_part(file, &config),
        accounts: site_keys::accounts(file, &config)?,
        awaits_rules: args.await_rules,
        ..NodeSettings::from_config(&config)?
    };
    settings.edge_limits = edge_limits(&settings);
    let number = config.node;
    let admin = Arc::new(NodeAdmin::new(&settings, seams.clock()));
    admin.set_certificates(super::certificates::certificates(&config)?);
    renewal::watch(renewal::replaceable(&config, &settings, &security, &admin), asked)?;
    let upkeep = metrics.clone();
    // Or what is measured is kept until somebody asks for it.
    admin.host.watch(settings.shard.then(|| settings.data.clone()), move || upkeep.run_upkeep())?;
    let pages = PagesServer::start(http, admin.clone())?;
    let mut served = serve(&config.world)?;
    let [map_json, guide_json] = [&mut served.map_json, &mut served.guide_json].map(std::mem::take);
    admin.set_pages(super::pages::pages(&config, metrics, [map_json, guide_json], &admin)?);
    let node = tokio::select! {
        biased;
        kind = signals.stop() => {
            tracing::info!(node = number, ?kind, "node stops before it has started");
            pages.stop().await;
            return Ok(ExitCode::SUCCESS);
        }
        node = Node::start_as(admin, seams, settings, served, security) => node?,
    };
    if config.is_shard() {
        note::leave(file, &config);
    }
    tracing::info!(node = number, "node is up");
    let (kind, fault) = tokio::select! {
        kind = signals.stop() => (kind, None),
        reason = node.fatal() => (StopKind::AtOnce, Some(reason)),
    };
    tracing::info!(node = number, ?kind, fault = fault.as_deref(), "node stops");
    if kind == StopKind::HandOver {
        let groups = node.hand_over().await;
        tracing::info!(node = number, groups.handed_over, groups.kept, "what this node led is with others");
    }
    if kind == StopKind::Together {
        let still = async {
            node.stand_still().await;
            signals.stop().await
        };
        if tokio::time::timeout(STILL_FOR, still).await.is_err() {
            tracing::warn!(node = number, "no second request to stop has come");
        }
    }
    let stopped = tokio::time::timeout(STOP_WITHIN, node.stop_as(kind)).await;
    pages.stop().await;
    anyhow::ensure!(fault.is_none(), "node {number} cannot go on: {}", fault.unwrap_or_default());
    stopped.with_context(|| format!("node {number} did not stop within {} s", STOP_WITHIN.as_secs()))??;
    tracing::info!(node = number, "node has stopped");
    Ok(ExitCode::SUCCESS)
}

/// What players may take of this process's open files.
fn edge_limits(settings: &NodeSettings) -> EdgeLimits {
    let asked = settings.edge_limits.clone();
    let open_files = match open_files::raise_limit() {
        Ok(limit) => limit,
        Err(error) => {
            tracing::warn!(%error, "the limit of open files is not known");
            return asked;
        }
    };
    let (limits, needed) = open_files::fit(asked.clone(), open_files, settings.edge_workers);
    if let Some(needed) = needed.filter(|_| settings.listen_ws.is_some()) {
        tracing::warn!(
            open_files,
            connections = limits.connections_max,
            "edge.connections_max is {}, and this process may not have as many files open: it takes fewer connections. Start it with a \
             limit of {needed} open files (ulimit -n, LimitNOFILE), or lower edge.connections_max",
            asked.connections_max
        );
    }
    limits
}
