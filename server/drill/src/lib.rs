//! `marchland drill`: a game's own bots play on a real cluster while its nodes are killed and paused.
//!
//! The Jepsen-style tests share its [`session`], [`history`], [`verdict`] and report.

// The standard macros panic on a closed pipe. Use those of `marchland_types::output`.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod game;
pub mod history;
mod promises;
mod report;
pub mod session;
pub mod verdict;

use std::cell::Cell;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use clap::{Args, value_parser};
use futures::future::join_all;
use marchland_admin::client::AdminCluster;
use marchland_admin::verify::{AssetReport, verify};
use marchland_bots::fetch_token;
pub use marchland_bots::{Audit, Drilled, ServiceStates, observe};
use marchland_node::ServeAny;
use marchland_node::config::{GridConfig, WorldConfig};
use marchland_node::seams::{SystemClock, SystemEntropy};
use marchland_os as os;
use marchland_region_core::{Pcg, Turn};
use marchland_types::output::println;
use marchland_types::seam::Clock;
use marchland_types::{WorldId, text};
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use marchland_up::layout::{Asked, Layout};
use marchland_up::ports::free_base_port;
use marchland_up::ready::ReadyNode;
use tokio::time::{Instant, sleep, timeout};

use self::history::{Anomaly, Fault, Kind, Line, Plan, Recorder};
use self::session::Session;
pub use self::session::step_towards;
use self::verdict::{Verdict, until_served};
pub use marchland_bots::step_or_jump;

const WORKLOAD: &str = "bot";
const NODES: u32 = 3;
/// A history, or the log of a node.
const FILE_MAX_MIB: u64 = 4096;
/// What is not back after this time is reported as never having come back.
const PATIENCE: Duration = Duration::from_secs(60);
/// Between a recovery and the next fault, and for the world to come to rest at the end.
const CALM: Duration = Duration::from_secs(2);
/// The signal, and the number of nodes that get it. The first round has each of them once.
const FAULTS: [(i32, u32); 4] = [(os::SIGKILL, 1), (os::SIGSTOP, 1), (os::SIGKILL, NODES), (os::SIGSTOP, 2)];

/// Arguments of `marchland drill`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland drill --seconds 300 --bots 50\n\n\
    Exit code 0: the drill passed. Exit code 1: it found an anomaly, or could not run.")]
pub struct DrillArgs {
    /// How long to inject faults. The drill lasts until each kind has been injected once.
    #[arg(long, default_value_t = 45, value_parser = value_parser!(u64).range(1..=7_200))]
    seconds: u64,
    /// Number of bots.
    #[arg(long, default_value_t = 12, value_parser = value_parser!(u32).range(1..=500))]
    bots: u32,
    /// Grid of regions, as columns x rows. [default: 2x2 if the map is large enough, otherwise 1x1]
    #[arg(long, value_name = "WxH")]
    grid: Option<GridConfig>,
    /// Chooses the faults and the bots' actions. [default: the time]
    #[arg(long)]
    seed: Option<u64>,
    /// Fail unless every bot is served this soon after a fault has ended, in seconds.
    #[arg(long, value_name = "SECONDS", default_value_t = 20, value_parser = value_parser!(u64).range(1..=60))]
    recover_within: u64,
    /// Folder for the report, the history and the nodes' logs and data. It replaces those of the previous drill.
    #[arg(long, value_name = "DIR", default_value = "target/marchland-drill")]
    out: PathBuf,
    /// Print one JSON document and nothing else.
    #[arg(long)]
    json: bool,
}

impl DrillArgs {
    /// The arguments that choose what a drill does.
    fn words(&self) -> Vec<String> {
        let Self { seconds, bots, grid, seed, recover_within, .. } = self;
        let fixed = format!("drill --seconds {seconds} --bots {bots} --recover-within {recover_within}");
        let optional = [grid.map(|grid| format!("--grid={grid}")), seed.map(|seed| format!("--seed={seed}"))];
        fixed.split(' ').map(str::to_owned).chain(optional.into_iter().flatten()).collect()
    }

    /// Replaces this process by the drill of a game's server.
    pub fn exec(&self, program: &Path) -> anyhow::Result<ExitCode> {
        let mut command = std::process::Command::new(program);
        command.args(self.words()).arg("--out").arg(&self.out).args(self.json.then_some("--json"));
        // In Marchland's own checkout, the project is this program.
        command.args(program.with_extension("").ends_with("marchland").then_some("--demo"));
        os::exec(&mut command).with_context(|| format!("cannot start {}", program.display()))
    }
}

/// Runs `marchland drill` with this program's game. `selection` has the options that chose the game.
pub async fn run(
    mut args: DrillArgs,
    serve: ServeAny<'_>,
    game: &dyn Fn(&WorldConfig) -> anyhow::Result<Box<dyn Drilled>>,
    selection: &str,
) -> anyhow::Result<ExitCode> {
    let mut stop = std::pin::pin!(marchland_node::signals::stop_requested()?);
    let seed = *args.seed.get_or_insert(SystemClock::start().wall_ms() / 1000);
    let grid = choose_grid(args.grid, serve)?;
    let plan = Plan {
        command: format!("marchland {}{selection}", args.words().join(" ")),
        seed,
        workloads: vec![WORKLOAD.into()],
        nemeses: vec!["kill".into(), "pause".into()],
        recover_within_ms: args.recover_within * 1000,
        ..Plan::default()
    };
    let (recorder, data) = (Recorder::create(&args.out, plan)?, args.out.join("cluster"));
    if data.exists() {
        marchland_os::remove_dir_all(&data).with_context(|| format!("cannot remove {}", data.display()))?;
    }
    let asked =
        Asked { data, replicas: Some(NODES), grid: Some(grid), base_port: Some(free_base_port()?), ..Asked::default() };
    let layout = Layout::open(asked, &SystemEntropy)?;
    let game = game(&layout.nodes[0].1.world)?;
    let mut servers = LocalCluster::start(layout, None, None)?;
    let result = tokio::select! {
        result = exercise(&args, &*game, &mut servers, &recorder) => result,
        () = &mut stop => Err(anyhow::anyhow!("the drill was interrupted")),
    };
    for node in 1..=NODES {
        let _ = servers.node(node).map(|process| process.signal(os::SIGCONT));
    }
    if !servers.stop().await && result.is_ok() {
        recorder.alarm(Kind::Crash, "a node did not stop cleanly");
    }
    for node in 1..=NODES {
        let log = args.out.join(format!("node-{node}.log"));
        std::fs::copy(servers.layout.data.join(format!("node-{node}/node.log")), &log)?;
        report_panics(&recorder, node, &String::from_utf8_lossy(&text::read_at_most(&log, FILE_MAX_MIB)?));
    }
    let history = recorder.finish(result)?;
    Verdict::of(&history, Vec::new()).publish(&history, Some(&args.out), args.json)
}

fn choose_grid(wanted: Option<GridConfig>, serve: ServeAny<'_>) -> anyhow::Result<GridConfig> {
    let fit = |grid| {
        let served = serve(&WorldConfig { grid, ..WorldConfig::new(1, "drill") })?;
        served.first_map(WorldId(1), grid).map(|_| grid).map_err(anyhow::Error::msg)
    };
    wanted.map_or_else(|| fit(GridConfig { columns: 2, rows: 2 }).or_else(|_| fit(GridConfig::default())), fit)
}

/// Records the panics in a node's log.
pub fn report_panics(recorder: &Recorder, node: u32, log: &str) {
    for line in log.lines().filter(|line| line.contains("panicked")) {
        recorder.alarm(Kind::Crash, format!("node {node}: {line}"));
    }
}

/// Records it if replicas differ, or if goods or characters are missing or duplicated.
pub async fn report_unsoundness(recorder: &Recorder, admin: &AdminCluster) {
    balanced_assets(recorder, admin).await;
}

/// The same, with the assets of a sound world.
async fn balanced_assets(recorder: &Recorder, admin: &AdminCluster) -> Vec<AssetReport> {
    match verify(&admin.current().await, PATIENCE).await {
        Ok(report) if report.sound() => return report.assets,
        Ok(report) => recorder.alarm(Kind::Unsound, format!("verify: {}", serde_json::json!(report))),
        Err(error) => recorder.alarm(Kind::Undecided, format!("verify: {error}")),
    }
    Vec::new()
}

async fn exercise(
    args: &DrillArgs,
    game: &dyn Drilled,
    servers: &mut LocalCluster,
    recorder: &Recorder,
) -> anyhow::Result<()> {
    servers.until_ready().await?;
    let (ready, seed, count) = (servers.ready(), args.seed.unwrap_or(0), args.bots as usize);
    let edges: Arc<[_]> = ready.nodes.iter().map(ReadyNode::target).collect::<anyhow::Result<_>>()?;
    let (names, rests) = (game.action_names(), Cell::new(false));
    let bots = join_all((0..count).map(|number| {
        let session = Session::new(WORKLOAD, number, edges.clone(), recorder.clone());
        game::play(session, game.bot(number), Turn::new(Pcg::new(seed, 1 + number as u64)), &names, &rests)
    }));
    let say = |text: String| (!args.json).then(|| println!("{text}"));
    let drill = async {
        ensure!(until_served(recorder, count, 0, PATIENCE).await, "not all bots could sign in");
        say(format!("{count} bots are playing on {NODES} nodes, with a grid of {}", servers.layout.cluster.grid));
        let (mut random, end) = (Pcg::new(seed, 0), Instant::now() + Duration::from_secs(args.seconds));
        for (round, fault) in FAULTS.into_iter().cycle().enumerate() {
            if round >= FAULTS.len() && Instant::now() >= end {
                break;
            }
            sleep(CALM).await;
            let fault = inject(servers, fault, &mut random, recorder).await?;
            let healed_ns = fault.end_ns;
            say(format!("{:>4} s  {}", fault.start_ns / 1_000_000_000, fault.what));
            recorder.add(Line::Fault(fault));
            ensure!(until_served(recorder, count, healed_ns, PATIENCE).await, "the world did not recover");
            servers.until_ready().await?;
        }
        rests.set(true);
        sleep(CALM).await;
        ensure!(until_served(recorder, count, recorder.now_ns(), PATIENCE).await, "the bots did not come to rest");
        let cluster = Cluster::of(&ready)?;
        for AssetReport { asset, minted, burned, held, in_flight, .. } in
            balanced_assets(recorder, cluster.admin()).await
        {
            say(format!("{asset} balances: {minted} minted, {burned} burned, {held} held, {in_flight} in flight"));
        }
        let audit = game::audit(game, cluster.admin(), &servers.layout.data.join("backup")).await?;
        if audit.is_empty() {
            say("the game has no invariants of its own: add them with `app.invariant`".into());
        }
        for (name, result) in audit {
            match result {
                Ok(()) => drop(say(format!("invariant holds: {name}"))),
                Err(why) => recorder.add(Line::Anomaly(Anomaly::new(name, Kind::Invariant, why))),
            }
        }
        Ok(())
    };
    tokio::select! {
        result = drill => result,
        _ = bots => bail!("the bots have stopped"),
    }
}

/// Kills or pauses `count` nodes for some seconds.
async fn inject(
    servers: &mut LocalCluster,
    (signal, count): (i32, u32),
    random: &mut Pcg,
    recorder: &Recorder,
) -> anyhow::Result<Fault> {
    let (first, is_kill, ready) = (random.below(NODES), signal == os::SIGKILL, servers.ready());
    let mut nodes = Vec::from_iter((first..first + count).map(|at| at % NODES + 1));
    nodes.sort_unstable();
    let start_ns = recorder.now_ns();
    for node in &nodes {
        let process = servers.node(*node).context("a node is missing")?;
        if process.has_ended() {
            bail!("node {node} exited by itself:\n{}", process.last_words());
        }
        process.signal(signal)?;
    }
    let lasts = Duration::from_millis(u64::from(2_000 + random.below(3_000)));
    let probe = fetch_token(&ready.nodes[nodes[0] as usize - 1].http, "probe");
    let (is_silent, ()) = tokio::join!(is_silent(lasts, probe), sleep(lasts));
    for node in &nodes {
        let process = servers.node(*node).context("a node is missing")?;
        if is_kill {
            process.ended().await?;
            process.restart()?;
        } else {
            process.signal(os::SIGCONT)?;
        }
    }
    let nemesis = if is_kill { "kill" } else { "pause" };
    Ok(Fault {
        nemesis: nemesis.into(),
        what: format!("{nemesis} {} for {:.1} s", name_nodes(&nodes), lasts.as_secs_f32()),
        start_ns,
        end_ns: recorder.now_ns(),
        effect: is_silent.then(|| format!("node {} did not answer", nodes[0])),
        ..Fault::default()
    })
}

/// Whether a probe gets no answer in the second half of a fault that begins now. An earlier probe could be answered,
/// because `kill` returns before the signal has stopped all threads.
pub async fn is_silent<T, E>(lasts: Duration, probe: impl Future<Output = Result<T, E>>) -> bool {
    sleep(lasts / 2).await;
    !matches!(timeout(lasts / 2, probe).await, Ok(Ok(_)))
}

/// `node 2`, or `nodes 1, 3`.
#[must_use]
pub fn name_nodes(nodes: &[u32]) -> String {
    format!(
        "node{} {}",
        if nodes.len() == 1 { "" } else { "s" },
        Vec::from_iter(nodes.iter().map(u32::to_string)).join(", ")
    )
}
