//! `marchland up`: a whole cluster on one machine, as real processes.
//!
//! Makes (or takes up) a data folder, starts a process per node, waits until every region has an owner, writes the
//! ready file, shows figures, restarts nodes that die, and stops everything cleanly on Ctrl-C.

// The standard macros panic on a closed pipe. Use those of `marchland_types::output`.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

mod children;
mod claim;
pub mod cluster;
mod console;
mod figures;
mod first_start;
mod grow;
pub mod layout;
mod local;
mod plan;
pub mod ports;
pub mod ready;
mod reasons;
mod rules;
mod rules_log;
mod standstill;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail};
use clap::Args;
use futures::future::OptionFuture;
use marchland_admin::backup;
use marchland_bots::Drilled;
use marchland_bots::{Behaviour, BotOptions, Bots};
use marchland_node::config::{GridConfig, GroundConfig, NodeConfig, Override, Reader, WorldConfig};
use marchland_node::seams::SystemEntropy;
use marchland_node::{ServeAny, map_report, migrate, note};
use marchland_types::output::println;
use marchland_types::{WorldId, output};
use tokio::time::{Instant, sleep};

pub use self::children::{Launch, NodeProcess, pin_child};
use self::figures::Figures;
use self::first_start::{FirstStart, NotReadyYet};
use self::layout::{Asked, Claimed, ClusterFile, LayoutError, OwnMap};
pub use self::local::LocalCluster;
use self::ready::{ReadyFile, ReadyNode};
use self::rules_log::RulesLog;
use crate::cluster::Cluster;

/// Pause before a node that died is started again, so that one that dies at once does not spin.
const RESTART_PAUSE: Duration = Duration::from_millis(500);
const LAST_BACKUP_WITHIN: Duration = Duration::from_secs(10);

/// Arguments of `marchland up`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland up --bots 200 --ready-file ready.json\n\n\
    If the data folder already contains a cluster, it keeps its map, ports and TLS setting unless you give new \
    ones. The nodes, replicas, worlds, grid, vaults, terrain and animals apply to the first run only.")]
pub struct UpArgs {
    /// Data folder for the cluster. Created on the first run and reused on later runs.
    #[arg(long, default_value = "marchland-data")]
    pub data: PathBuf,
    /// Total number of nodes. Each world needs the same number: odd and at most 7, or up to 64 with --replicas.
    /// [default: 3 per world]
    #[arg(long)]
    pub nodes: Option<u32>,
    /// Replicas of each region and vault: 3, 5 or 7. [default: 3 for a world of three nodes, else one on every node]
    #[arg(long, value_name = "N")]
    pub replicas: Option<u32>,
    /// Keep a replica of every region and vault on every node, also on nodes that are added later.
    #[arg(long, conflicts_with = "replicas")]
    pub unplaced: bool,
    /// Add one node, or N nodes, to the first world of the cluster that another `up` is running in --data. Then exit.
    #[arg(long, value_name = "N", num_args = 0..=1, default_missing_value = "1")]
    #[arg(value_parser = clap::value_parser!(u32).range(1..64))]
    #[arg(conflicts_with_all = ["nodes", "replicas", "unplaced", "bots", "upgrade"])]
    pub add_node: Option<u32>,
    /// Names of the worlds. Each world runs on its own nodes. [default: aurora]
    #[arg(long, value_name = "NAME,…", value_delimiter = ',')]
    pub worlds: Option<Vec<String>>,
    /// Grid of regions, as columns x rows. Each region gets a copy of the map; open terrain is divided among the
    /// regions. [default: 1x1]
    #[arg(long, value_name = "WxH")]
    pub grid: Option<GridConfig>,
    /// Number of vaults, the groups that store logged-out characters, at most 64. [default: 4]
    #[arg(long, value_name = "N")]
    pub vaults: Option<u32>,
    /// Number of grazing animals per region, at most 10,000. [default: 0]
    #[arg(long, value_name = "N")]
    pub animals: Option<u32>,
    /// Post the event log to this URL, signed with website.key in the data folder.
    #[arg(long, value_name = "URL")]
    pub webhook: Option<String>,
    /// Number of bot players, spread across all worlds. They play the game's own bots, if it has any.
    #[arg(long, default_value_t = 0)]
    pub bots: usize,
    /// Write addresses and process ids to this file when every region has an owner.
    #[arg(long)]
    pub ready_file: Option<PathBuf>,
    /// Do not restart nodes that exit.
    #[arg(long)]
    pub no_restart: bool,
    /// Base port. Node k listens on base+100+k (gRPC), base+200+k (HTTP) and base+300+k (WebSocket). [default: 7000]
    #[arg(long)]
    pub base_port: Option<u16>,
    /// Use a square of open terrain with this side length, in metres, instead of the demo map.
    #[arg(long)]
    pub open_ground_m: Option<f32>,
    /// Use your own Tiled map (.tmx, .tmj or .json) instead of the demo map. A .level from Godot, or a side view, runs
    /// without the demo's rules.
    #[arg(long, value_name = "FILE", conflicts_with = "open_ground_m")]
    pub map: Option<PathBuf>,
    /// That map, as [`UpArgs::read_map`] found it.
    #[arg(skip)]
    own_map: Option<OwnMap>,
    /// The game is a folder of scripts, and the world has backups.
    #[arg(skip)]
    stores_rules: bool,
    /// Serve players over TLS, with certificates from the cluster's own certificate authority. Use `--tls=false` to
    /// turn it off again.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub tls: Option<bool>,
    /// Bootstrap a new world to replace one whose data was lost on every node. Refused if any node still has data from
    /// the old world.
    #[arg(long)]
    pub found_anew: bool,
    /// Upgrade the worlds in the data folder to this build's rules and content. The cluster must have been stopped with
    /// Ctrl-C. Nothing is changed if the new rules cannot load the existing state.
    #[arg(long, conflicts_with = "found_anew")]
    pub upgrade: bool,
    /// Print the rules' log messages and panics, once each.
    #[arg(long)]
    pub print_rules_log: bool,
    /// Run each tick twice, and print an error if the results differ. Implies --print-rules-log.
    #[arg(long)]
    pub check_determinism: bool,
}

impl UpArgs {
    /// Further options for each node.
    fn node_options(&self, rules_log: Option<&Path>) -> Vec<OsString> {
        let flags = [
            self.upgrade.then_some("--await-rules"),
            self.check_determinism.then_some("--check-determinism"),
            self.stores_rules.then_some("--store-rules"),
        ];
        let rules_log = rules_log.into_iter().flat_map(|path| ["--rules-log".into(), path.into()]);
        flags.into_iter().flatten().map(OsString::from).chain(rules_log).collect()
    }

    /// Loads the game once before any node starts, so that a bad map or grid is reported here instead of in each
    /// node's log, and prints how the map was read. Also refuses a world that only an earlier release can open.
    pub fn read_map(&mut self, serve: ServeAny<'_>) -> anyhow::Result<()> {
        // A damaged folder is reported when it is claimed.
        let found = ClusterFile::read(&self.data.join("cluster.toml")).ok().flatten();
        if let Some(cluster) = &found {
            self.check_logs(cluster, serve)?;
        }
        let stored = found.as_ref().and_then(|cluster| cluster.map.as_ref());
        let given = self.map.as_ref().map(|map| std::path::absolute(map).unwrap_or_else(|_| map.clone()));
        let world = WorldConfig {
            map: given.or_else(|| stored.map(|map| map.file.clone())),
            // An existing world keeps its walls until it is upgraded.
            map_reader: match stored {
                Some(map) if !self.upgrade => map.reader,
                Some(_) | None => Reader::LATEST.version(),
            },
            grid: self.grid.unwrap_or_default(),
            animals: self.animals.unwrap_or_default(),
            ..WorldConfig::new(1, "map")
        };
        let served = map_report::printed(|| serve(&world));
        let has_backups = Override::all().iter().any(|setting| setting.key[0] == "backup");
        self.stores_rules = has_backups && served.as_ref().is_ok_and(|served| !served.game.files().is_empty());
        let sets_map = self.map.is_some() || self.upgrade && stored.is_some();
        let is_new_grid = self.grid.is_some() && self.open_ground_m.is_none() && found.is_none();
        // Otherwise this is not exactly the nodes' world, and they report what is wrong with theirs.
        if sets_map || is_new_grid {
            let served = served?;
            served.first_map(WorldId(world.id), world.grid).map_err(anyhow::Error::msg)?;
            let content = format!("{:#018x}", served.game.former_content_hash());
            self.own_map = world.map.map(|file| OwnMap { file, content, reader: world.map_reader });
        }
        Ok(())
    }

    /// Each node checks its own log too, but by then `up` and the other nodes would have written to the folder.
    fn check_logs(&self, cluster: &ClusterFile, serve: ServeAny<'_>) -> anyhow::Result<()> {
        for node in 1..=cluster.nodes_in(&self.data) {
            let folder = self.data.join(format!("node-{node}"));
            migrate::check_log(&folder.join("data"), || serve(&NodeConfig::load(&folder.join("node.toml"))?.world))?;
        }
        Ok(())
    }

    /// A new world of three nodes is placed, like one of `init`.
    fn replicas(&self) -> Result<Option<u32>, LayoutError> {
        let worlds = self.worlds.as_ref().map_or(1, Vec::len) as u32;
        let has_three_nodes = self.nodes.is_none_or(|nodes| nodes == 3 * worlds);
        match ClusterFile::read(&self.data.join("cluster.toml"))? {
            Some(ClusterFile { replicas: Some(found), .. }) if self.unplaced => Err(LayoutError::Invalid(format!(
                "{} contains a cluster with {found} replicas, which cannot become unplaced: omit --unplaced or use \
                 another --data folder",
                self.data.display()
            ))),
            None if has_three_nodes && !self.unplaced => Ok(self.replicas.or(Some(3))),
            Some(_) | None => Ok(self.replicas),
        }
    }

    /// The cluster that is asked for. What is left out comes from the folder.
    fn asked(&self) -> Result<Asked, LayoutError> {
        Ok(Asked {
            data: self.data.clone(),
            nodes: self.nodes,
            worlds: self.worlds.clone(),
            ground: self.open_ground_m.map(|side_m| GroundConfig::Open { side_m }),
            map: self.own_map.clone(),
            changes_map: self.upgrade,
            grid: self.grid,
            vaults: self.vaults,
            replicas: self.replicas()?,
            animals: self.animals,
            webhook: self.webhook.clone(),
            base_port: self.base_port,
            tls: self.tls,
            ..Asked::default()
        })
    }
}

/// Runs `marchland up` until Ctrl-C.
pub async fn run(args: UpArgs) -> anyhow::Result<()> {
    run_game(args, |_| None).await
}

/// The same, with the bots of this game if it has any.
pub async fn run_game(args: UpArgs, game: impl Fn(&WorldConfig) -> Option<Box<dyn Drilled>>) -> anyhow::Result<()> {
    if let Some(count) = args.add_node {
        return grow::add_nodes(&args.data, count).await;
    }
    let started = Instant::now();
    let mut stop = std::pin::pin!(marchland_node::signals::stop_requested()?);
    Bots::check_count(args.bots)?;
    let mut first_start = FirstStart::before(&args.data);
    let claimed = Claimed::take(args.asked()?, &SystemEntropy)?;
    first_start.claimed(&claimed);
    claimed.ports_are_free()?;
    // A map that the worlds do not take is not theirs the next time, either.
    let before = if args.upgrade { claimed.written() } else { Vec::new() };
    let layout = claimed.write(&SystemEntropy)?;
    if args.found_anew {
        layout.nodes.iter().try_for_each(|(file, config)| note::take_away(file, config))?;
    }
    println!("cluster {} in {}", layout.cluster.cluster, layout.data.display());
    for (name, right) in Override::misspelled() {
        output::error_line(format_args!("note: {name} is ignored: did you mean {right}?"));
    }
    let log_path = (args.print_rules_log || args.check_determinism).then(|| layout.data.join("rules.log"));
    let mut rules_log = log_path.as_deref().map(RulesLog::create).transpose()?;
    let options = args.node_options(log_path.as_deref());
    let mut cluster = LocalCluster::start_with(layout, args.ready_file.clone(), None, &options)?;
    let view = cluster.ready();
    let begun = async {
        if args.upgrade {
            cluster.take_over(&view).await?;
        }
        cluster.until_ready().await
    };
    let ready = tokio::select! {
        ready = begun => ready,
        () = &mut stop => Err(NotReadyYet("stopped before the cluster was ready".into()).into()),
    };
    if let Err(error) = ready {
        cluster.stop().await;
        print_rest(rules_log);
        for (path, text) in before {
            std::fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()))?;
        }
        if error.is::<NotReadyYet>() {
            first_start.keep();
        }
        return Err(error);
    }
    first_start.keep();
    let view = cluster.ready();
    for node in &view.nodes {
        let world = if view.worlds.len() > 1 { format!("  world {}", node.world) } else { String::new() };
        println!(
            "node {}  pid {:<7} grpc {}  http {}  players {}{world}",
            node.id, node.pid, node.grpc, node.http, node.ws
        );
    }
    // A node that was drained or removed still runs, but serves no players.
    let current = Cluster::of(&view)?.admin().current().await;
    let is_inside = |node: &&ReadyNode| current.nodes.iter().any(|known| known.address() == node.grpc);
    let first = |world| view.of_world(world).find(is_inside).or_else(|| view.of_world(world).next());
    let pages: Vec<_> = view.worlds.iter().filter_map(|w| first(w)).map(|n| format!("{}/play", n.http)).collect();
    match console::link(&view).await {
        Ok(link) => println!("console at {link}"),
        Err(error) => println!("no link to the console: {error:#}; run `marchland admin dashboard`"),
    }
    rules::note_unused(&view).await;
    println!("ready after {:.1} s; play at {}", started.elapsed().as_secs_f64(), pages.join(", "));
    let bots = start_bots(&view, args.bots, || game(&cluster.layout.nodes[0].1.world))?;
    let data = cluster.layout.data.clone();
    let mut figures = Figures::new(Cluster::of(&view)?, bots.iter().map(Bots::counters).collect(), data);
    let mut follow = rules_log.as_mut().map(|log| Box::pin(log.follow(figures.printer())));
    loop {
        let next_marker = cluster.layout.next_marker();
        tokio::select! {
            () = &mut stop => break,
            () = grow::until_exists(&next_marker) => {
                let node = cluster.start_added(&options)?;
                figures.say(&format!("node {} started with pid {}", node.node, node.pid().unwrap_or(0)));
            }
            Some(()) = OptionFuture::from(follow.as_mut()) => {}
            () = figures.next() => if output::is_closed() { break },
            (index, status) = cluster.any_ended() => {
                let number = cluster.nodes[index].node;
                let status = status.map_or_else(|e| e.to_string(), |s| s.to_string());
                let reason = cluster.nodes[index].reason().map_or_else(String::new, |reason| format!("\n{reason}"));
                figures.say(&format!("node {number} exited ({status}){reason}"));
                if args.no_restart {
                    cluster.nodes.remove(index);
                    if cluster.nodes.is_empty() {
                        bail!("all nodes have exited");
                    }
                    continue;
                }
                sleep(RESTART_PAUSE).await;
                cluster.nodes[index].restart().with_context(|| format!("cannot restart node {number}"))?;
                cluster.write_ready_file()?;
                figures.say(&format!("node {number} restarted with pid {}", cluster.nodes[index].pid().unwrap_or(0)));
            }
        }
    }
    drop(follow);
    figures.finish();
    println!("stopping");
    let summaries = futures::future::join_all(bots.into_iter().map(Bots::stop)).await;
    back_up_before_stop(&cluster).await;
    let clean = cluster.stop().await;
    print_rest(rules_log);
    for summary in summaries {
        println!("{summary}");
    }
    if !clean {
        bail!("a node did not stop cleanly; see the logs in {}", cluster.layout.data.display());
    }
    println!("stopped; the next `up` resumes this world");
    Ok(())
}

/// The next start may be `up --upgrade`, whose build cannot read the state of the old rules.
async fn back_up_before_stop(cluster: &LocalCluster) {
    let is_configured = Override::all().iter().any(|setting| setting.key[0] == "backup");
    let Some(Ok(cluster)) = is_configured.then(|| Cluster::of(&cluster.ready())) else { return };
    match tokio::time::timeout(LAST_BACKUP_WITHIN, backup::request(cluster.admin())).await {
        Ok(Ok(made)) => println!("took backup {}", made.backup),
        Ok(Err(backup::BackupError::NoSchedule)) => {}
        Ok(Err(error)) => println!("the last backup failed: {error}"),
        Err(_) => println!("the last backup did not finish within {} s", LAST_BACKUP_WITHIN.as_secs()),
    }
}

fn print_rest(rules_log: Option<RulesLog>) {
    if let Some(mut log) = rules_log {
        log.print_new(|text| println!("{text}"));
    }
}

/// Players, as evenly over the worlds as they come out. Those of one world know nothing of the others.
fn start_bots(
    view: &ReadyFile,
    count: usize,
    game: impl Fn() -> Option<Box<dyn Drilled>>,
) -> anyhow::Result<Vec<Bots>> {
    let worlds = view.worlds.len().max(1);
    let shares =
        view.worlds.iter().enumerate().map(|(at, world)| (world, count / worlds + usize::from(at < count % worlds)));
    let start = |(world, count): (&String, usize)| {
        let targets = view.of_world(world).map(ReadyNode::target).collect::<anyhow::Result<_>>()?;
        let (authority, behaviour) = (Some(view.authority.clone()), Behaviour::Populate);
        Bots::start_game(BotOptions { count, targets, authority, behaviour, ..BotOptions::default() }, game())
    };
    shares.filter(|(_, count)| *count > 0).map(start).collect()
}
