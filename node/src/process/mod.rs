//! A node as a process: runtimes, allocator, signals, and the order of its start and its end.

mod acme;
mod backups;
mod certificates;
mod check;
mod crash_mark;
mod discovery;
mod logs;
pub mod map_report;
pub mod note;
pub mod open_files;
mod pages;
mod renewal;
mod rules_log;
mod site_keys;
mod steam;
mod tasks;
mod traces;
mod webhook;

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use clap::Args;
use futures::future::OptionFuture;
use marchland_edge::EdgeLimits;
pub use marchland_os::keep_files_private;
use marchland_proto::net::ClusterSecurity;
use marchland_region_core::Game;
use marchland_storage::disk::RealDisk;
use marchland_storage::folder::{DataFolder, FolderOwner};
use marchland_types::output;
use marchland_types::seam::{Clock, Entropy};

use self::discovery::Discovery;
use self::pages::PagesServer;
use self::rules_log::RulesLog;
use crate::admin::NodeAdmin;
use crate::admin::safeguards::Safeguards;
use crate::config::{DEFAULT_FILE, LogFormat, NodeConfig, Override, WorldConfig, flaws, other_node};
use crate::game::served::{AnyServed, Serve};
use crate::lifecycle::Node;
use crate::lifecycle::signals::{NodeSignals, StopKind};
use crate::metrics::{self, failures::Failures};
use crate::seams::{Production, Seams, SystemClock, SystemEntropy};
use crate::settings::NodeSettings;

/// How long a clean stop may take before the process ends anyway, with an error.
const STOP_WITHIN: Duration = Duration::from_secs(15);
/// How long a node that stops together with the others waits for the second request: longer than `up` waits for them.
const STILL_FOR: Duration = Duration::from_secs(10);

/// Arguments of `marchland node`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland node --config node-1/node.toml")]
pub struct NodeArgs {
    /// Path to the node's configuration file. Variables such as MARCHLAND_EDGE__THREADS override its keys.
    #[arg(long, env = "MARCHLAND_CONFIG", default_value = DEFAULT_FILE)]
    pub config: PathBuf,
    /// Check the configuration, the files it refers to, its listen addresses and its data folder, then exit.
    #[arg(long)]
    pub check: bool,
    /// Move all of the node's data aside, then exit. On its next start the node rejoins the cluster as a new replica.
    /// Use this when the log is damaged, or to give up a lineage. Data that only the cleared nodes had is lost, so
    /// clear only a minority of the nodes of a lineage that you keep.
    #[arg(long, conflicts_with = "check")]
    pub rejoin: bool,
    /// Forget that the node was part of a world, then exit. On its next start the node may bootstrap a new world. Use
    /// this on every node when the world's data is lost on all of them. Refused while the data folder still holds
    /// any of the world's data.
    #[arg(long, conflicts_with_all = ["check", "rejoin"])]
    pub found_anew: bool,
    /// If the world's rules differ from this build's, keep its log and wait for the upgrade instead of exiting. Use
    /// this to start nodes with new rules in a running world, before `marchland admin … world upgrade`.
    #[arg(long, conflicts_with_all = ["check", "rejoin", "found_anew"])]
    pub await_rules: bool,
    /// If the data folder is empty, take over this node number even while another machine is running with it. That
    /// machine's node then exits.
    #[arg(long, conflicts_with_all = ["check", "rejoin", "found_anew"])]
    pub replace: bool,
    /// Also append the rules' log messages and panics to this file. Only a region's owner writes them, so each appears
    /// once.
    #[arg(long, value_name = "FILE")]
    pub rules_log: Option<PathBuf>,
    /// Run each tick twice, and log an error if the results differ. For development: it doubles the cost of a tick.
    #[arg(long)]
    pub check_determinism: bool,
    /// As `world.published`. Without it, a backup of `up` would need the game's folder as it was.
    #[arg(long, hide = true)]
    pub store_rules: bool,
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
    main_with_version(args, serve, env!("CARGO_PKG_VERSION"))
}

/// [`main_any`], with the version for the node's status. It is an argument so that a new commit does not recompile
/// this crate.
///
/// # Errors
/// As for [`main_any`].
pub fn main_with_version(args: NodeArgs, serve: ServeAny<'_>, version: &'static str) -> anyhow::Result<ExitCode> {
    let mut config = NodeConfig::load_with_environment(&args.config)?;
    config.world.published |= args.store_rules;
    // Only the game knows the limits of its worlds.
    let serve = &|world: &WorldConfig| {
        let served = serve(world).and_then(|served| {
            if config.is_shard() {
                served.first_map(config.world_id(), world.grid).map_err(anyhow::Error::msg)?;
            }
            Ok(served)
        });
        served.with_context(|| format!("configuration {}", args.config.display()))
    };
    if config.is_shard() && !(args.rejoin || args.found_anew) {
        crate::migrate::check_log(&config.data, || serve(&config.world))?;
    }
    acme::prepare(&config, !(args.check || args.rejoin || args.found_anew))?;
    if args.check {
        map_report::printed(|| serve(&config.world))?;
        return check::run(&args.config, &config);
    }
    if args.rejoin || args.found_anew {
        output::error_line(format_args!("using cluster {} ({})", config.cluster, args.config.display()));
    }
    if args.rejoin {
        return start_anew(&config);
    }
    if args.found_anew {
        note::take_away(&args.config, &config)?;
        output::line(format_args!(
            "node {} has forgotten its world: on its next start it will bootstrap a new one, unless another node knows \
             one, or backup.to has backups of one",
            config.node
        ));
        return Ok(ExitCode::SUCCESS);
    }
    check::suits_this_system(&config)?;
    check::has_sign_in(&args.config, &config)?;
    keep_files_private();
    let is_json = config.telemetry.log_format == Some(LogFormat::Json);
    let failures = Failures::default();
    logs::start(args.rules_log.as_deref().map(RulesLog::open).transpose()?, is_json, failures.clone());
    Override::all().iter().for_each(|it| tracing::info!("{} sets {}", it.variable, it.key.join(".")));
    Override::misspelled().for_each(|(name, right)| tracing::warn!("{name} is ignored: did you mean {right}?"));
    give_memory_back();
    let _traces = traces::start(&config).context("cannot start the export of traces")?;
    let runtime = runtime().context("cannot start the runtime")?;
    let code = runtime.block_on(run(&args, config.clone(), serve, failures, version));
    // Whatever still runs has had its time.
    backups::abandon();
    runtime.shutdown_timeout(Duration::from_secs(1));
    match code {
        Err(error) if is_json => {
            tracing::error!("{error:#}");
            Ok(ExitCode::FAILURE)
        }
        code => code,
    }
}

pub(crate) fn now() -> Duration {
    Duration::from_millis(SystemClock::start().wall_ms())
}

/// Gives the node a new incarnation at its next start.
fn start_anew(config: &NodeConfig) -> anyhow::Result<ExitCode> {
    // Refuses a folder that is not there, is not this node's, or is in use.
    FolderOwner::read(&RealDisk, &config.data)?;
    let entropy = SystemEntropy;
    let aside =
        DataFolder::open(RealDisk, &config.data, config.node_id(), 0, &entropy)?.start_anew("rejoin", &entropy)?;
    output::line(format_args!(
        "the data of node {} was moved to {}; start the node again to rejoin as a new replica",
        config.node,
        aside.display()
    ));
    Ok(ExitCode::SUCCESS)
}

/// A tick's buffers are allocated on one thread and freed on another. By default, each thread then has an arena that
/// only grows, which was a third of a crowd's memory. With fewer arenas than cores, threads would wait for locks.
fn give_memory_back() {
    if let Err(error) = marchland_os::limit_allocator(cores().max(2) as i32) {
        tracing::warn!(%error, "cannot set an allocator option");
    }
}

/// Raft, gRPC and HTTP; regions and players' sockets have threads of their own. On a small machine one thread does it
/// all: a commit passes through a dozen tasks, and waking them on another processor would cost more than their work.
fn runtime() -> std::io::Result<tokio::runtime::Runtime> {
    use tokio::runtime::Builder;
    let workers = cores() / 2;
    let mut builder = if workers < 3 { Builder::new_current_thread() } else { Builder::new_multi_thread() };
    // All tasks that a worker's batch has woken must run before the tasks that they wake in turn, and before a doorbell
    // rings. Otherwise each region sends a message of its own.
    builder.global_queue_interval(1).event_interval(512);
    builder.worker_threads(workers.max(1)).thread_name("cluster").enable_all().build()
}

fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

async fn run(
    args: &NodeArgs,
    config: NodeConfig,
    serve: ServeAny<'_>,
    failures: Failures,
    version: &'static str,
) -> anyhow::Result<ExitCode> {
    let file = &args.config;
    // One request waits at most: the files are read after the last one in any case.
    let (read_again, asked) = std::sync::mpsc::sync_channel(1);
    let mut signals = NodeSignals::take(read_again)?;
    let metrics = metrics::install().context("cannot install the metrics recorder")?;
    let (cluster, world, node) = (config.cluster.clone(), config.world.name.clone(), config.node.to_string());
    ::metrics::gauge!("marchland_node_info", "deployment" => cluster, "world" => world, "number" => node).set(1.0);
    let security = ClusterSecurity::load(&config.tls_files())?;
    if let Some(reason) = other_node(&config, &security) {
        anyhow::bail!(reason);
    }
    // No reason to end: a node whose certificate has ended is as good as new when it has another one.
    for flaw in flaws(&config, now()) {
        tracing::error!(flaw, "peers or players will refuse this node");
    }
    let http = pages::listen(&config)?;
    let seams = Production::start()?;
    let mut settings = NodeSettings {
        world_exists: note::was_part(file, &config),
        accounts: site_keys::accounts(file, &config)?,
        awaits_rules: args.await_rules,
        replaces: args.replace,
        checks_determinism: args.check_determinism,
        build: executable_checksum(),
        ..NodeSettings::from_config(&config)?
    };
    let safeguards = Safeguards::of(&config);
    let mut steam_key = None;
    if let Some(built_in) = &mut settings.built_in
        && let Some(steam) = steam::web_api(&config, safeguards.is_steam_key_refused.clone())?
    {
        steam_key = Some(steam.clone().watched());
        built_in.steam = Some(steam);
    }
    settings.edge_limits = edge_limits(&settings);
    let (number, data) = (config.node, settings.data.clone());
    let mut admin = NodeAdmin::new(&settings, seams.clock());
    (admin.failures, admin.http_address) = (failures, http.local_addr().ok());
    admin.version = version;
    admin.safeguards = safeguards;
    let admin = Arc::new(admin);
    let failed_ticks = crate::admin::failed_ticks::Keeper::new(&admin, &settings);
    note::recall_peers(file, &config, &admin.members);
    admin.set_certificates(certificates::certificates(&config)?);
    drop(admin.api_keys.set(config.website.api_keys()?));
    if config.is_shard() {
        renewal::restore_tickets(&config, &data, &admin)?;
    }
    let mut watched = renewal::replaceable(&config, &settings, &security, &admin);
    watched.extend(steam_key);
    renewal::watch(watched, asked)?;
    drop(admin.renewals.set(renewal::serve(config.tls_files())?));
    let (upkeep, sampled) = (metrics.clone(), Arc::downgrade(&admin));
    admin.host.watch(settings.shard.then(|| settings.data.clone()), move || {
        // Otherwise samples pile up until the metrics are scraped.
        upkeep.run_upkeep();
        if let Some(admin) = sampled.upgrade() {
            admin.sample_load();
        }
    })?;
    let privacy = pages::privacy(&config, settings.edge_tls.clone())?;
    let pages = PagesServer::start(http, marchland_admin::http::router(admin.clone()), privacy)?;
    let acme = acme::start(&config, &admin)?;
    let mut served = serve(&config.world)?;
    admin.set_pages(pages::pages(&config, metrics, &mut served, &admin)?);
    let tasks = tasks::start(&config, &served, &admin).context("cannot start the background tasks")?;
    backups::start(&config, &admin).context("cannot start the backup schedule")?;
    let discovery = Discovery::start(&config, &security, &admin).context("cannot start discovery")?;
    let node = tokio::select! {
        biased;
        kind = signals.stop() => {
            tracing::info!(node = number, ?kind, "node is stopping before startup completed");
            pages.stop().await;
            return Ok(ExitCode::SUCCESS);
        }
        node = Node::start_as(admin.clone(), seams, settings, served, security) => node?,
    };
    if config.is_shard() {
        note::leave(file, &config);
        note::keep_current(file, &config, &admin).context("cannot start a thread")?;
    }
    let (crash_mark, start) = crash_mark::CrashMark::set(&data);
    admin.note_start(start);
    let failed_ticks = tokio::spawn(failed_ticks.run());
    tracing::info!(node = number, "node is up");
    let (kind, fault) = tokio::select! {
        kind = signals.stop() => (kind, None),
        reason = node.fatal() => (StopKind::AtOnce, Some(reason)),
        Some(()) = OptionFuture::from(discovery.as_ref().map(Discovery::failed)) => {
            (StopKind::HandOver, Some("the discovery thread has failed".into()))
        }
        _ = failed_ticks => (StopKind::HandOver, Some("the task that keeps failed ticks has failed".into())),
        Some(_) = OptionFuture::from(acme) => (StopKind::HandOver, Some("the renewal by ACME has failed".into())),
    };
    tracing::info!(node = number, ?kind, fault = fault.as_deref(), "node is stopping");
    // `up` takes the last backup itself.
    if kind != StopKind::Together && fault.is_none() {
        tokio::select! {
            () = backups::before_stop(&config, &admin) => {}
            _ = signals.stop() => {}
        }
    }
    if kind == StopKind::HandOver {
        let groups = node.hand_over().await;
        tracing::info!(node = number, groups.handed_over, groups.kept, "leadership handover finished");
    }
    if kind == StopKind::Together {
        let still = async {
            node.stand_still().await;
            signals.stop().await
        };
        if tokio::time::timeout(STILL_FOR, still).await.is_err() {
            tracing::warn!(node = number, "timed out waiting for a second stop request");
        }
    }
    let stopped = tokio::time::timeout(STOP_WITHIN, node.stop_as(kind)).await;
    tasks.stopped().await;
    OptionFuture::from(discovery.as_ref().map(Discovery::stop)).await;
    pages.stop().await;
    anyhow::ensure!(fault.is_none(), "node {number} cannot continue: {}", fault.unwrap_or_default());
    stopped.with_context(|| format!("node {number} did not stop within {} s", STOP_WITHIN.as_secs()))??;
    crash_mark.clear();
    tracing::info!(node = number, "node has stopped");
    Ok(ExitCode::SUCCESS)
}

/// Never 0, which stands for an earlier release. Random if the executable cannot be read, so that every log counts as
/// another build's.
fn executable_checksum() -> u32 {
    let checksum = || -> std::io::Result<u32> {
        // The path of the executable may lead to a newer build by now.
        let file = File::open("/proc/self/exe").or_else(|_| File::open(std::env::current_exe()?))?;
        let (mut reader, mut crc) = (BufReader::with_capacity(1 << 16, file), crc32fast::Hasher::new());
        while let chunk @ [_, ..] = reader.fill_buf()? {
            let read = chunk.len();
            crc.update(chunk);
            reader.consume(read);
        }
        Ok(crc.finalize())
    };
    let random = |_| {
        let mut bytes = [0; 4];
        SystemEntropy.fill(&mut bytes);
        u32::from_le_bytes(bytes)
    };
    checksum().unwrap_or_else(random).max(1)
}

/// What players may take of this process's open files.
fn edge_limits(settings: &NodeSettings) -> EdgeLimits {
    let asked = settings.edge_limits.clone();
    let open_files = match open_files::raise_limit() {
        Ok(limit) => limit,
        Err(error) => {
            tracing::warn!(%error, "cannot determine the open file limit");
            return asked;
        }
    };
    let (limits, needed) = open_files::fit(asked.clone(), open_files, settings.edge_workers);
    if let Some(needed) = needed
        && settings.listen_ws.is_some()
    {
        tracing::warn!(
            open_files,
            connections = limits.connections_max,
            "edge.connections_max is {}, which the open file limit does not allow; the node will accept fewer \
             connections. Start it with a limit of {needed} open files (ulimit -n, LimitNOFILE), or lower \
             edge.connections_max",
            asked.connections_max
        );
    }
    limits
}
