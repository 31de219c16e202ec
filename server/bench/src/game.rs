//! Measures any game under the load of its own bots, with backups. It needs only the game's server program.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use anyhow::{Context, bail, ensure};
use futures::future::try_join_all;
use marchland_admin::backup::generate_key;
use marchland_admin::handlers::handler_times;
use marchland_node::config::{BackupConfig, GridConfig};
use marchland_proto::cluster::GroupStatus;
use marchland_types::GroupId;
use marchland_types::limits::TICK_MS;
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use marchland_up::layout::Asked;
use marchland_up::ports::free_base_port;
use serde::Deserialize;
use tokio::process::Command;
use tokio::time::{Duration, Instant, sleep, timeout};

use super::idle::{READY_WITHIN, grid_of};
use super::metrics::Metrics;
use super::scale::{REPLICAS, Run, ScaleArgs, Shape, totals};
use super::{SETTLED_WITHIN, WORKLOAD_PROGRAM, on_started};
use crate::site::Site;

/// Bots form their guilds in this time, and regions need 10 s to know their tick rate.
const SETTLE: Duration = Duration::from_secs(12);
const POLL: Duration = Duration::from_millis(250);

/// The part of the bots' report that is read.
#[derive(Deserialize)]
struct Report {
    complaints: Vec<String>,
}

/// Links a name to the `marchland` program, under which that serves one of the benchmarks' games.
pub(super) fn linked(dir: &Site, name: &str) -> anyhow::Result<PathBuf> {
    let program = std::path::absolute(dir.join(name))?;
    marchland_os::symlink_file(&dir.server.clone().map_or_else(std::env::current_exe, Ok)?, &program)?;
    Ok(program)
}

/// Whether a [`linked`] program serves its game. An earlier build would ignore its name, and run the demo.
pub(super) fn has_route(program: &Path, route: &str) -> anyhow::Result<bool> {
    let schema = std::process::Command::new(program).arg("schema").output()?.stdout;
    Ok(String::from_utf8_lossy(&schema).contains(route))
}

/// A game's server program.
pub(super) struct Game(pub(super) PathBuf);

impl Game {
    pub(super) fn standard(dir: &Site) -> anyhow::Result<Self> {
        let program = linked(dir, WORKLOAD_PROGRAM)?;
        let has_workload = has_route(&program, "dungeon.enter")?;
        ensure!(has_workload, "--server is a build without the standard workload: add --walkers");
        Ok(Self(program))
    }

    pub(super) async fn measure(&self, args: &ScaleArgs, shape: Shape, dir: &Site) -> anyhow::Result<Run> {
        let folder = std::path::absolute(dir.join("game"))?;
        let mut layout = dir.layout(Asked {
            data: folder.join("cluster"),
            nodes: Some(shape.nodes),
            replicas: Some(REPLICAS),
            grid: Some(if shape.regions == 1 { GridConfig::default() } else { grid_of(shape.regions)? }),
            base_port: Some(free_base_port()?),
            ..Asked::default()
        })?;
        layout.server = Some(self.0.clone());
        let encrypt_to = vec![generate_key(&folder.join("backup.key"))?];
        let backup = BackupConfig { to: folder.join("backups"), encrypt_to, ..BackupConfig::default() };
        std::fs::create_dir(&backup.to)?;
        layout.nodes.iter_mut().for_each(|(_, config)| config.backup = Some(backup.clone()));
        let run = on_started(args.start(layout)?, async |servers| self.play(args, shape, servers, &folder).await).await;
        std::fs::remove_dir_all(&folder)?;
        run.with_context(|| format!("with {shape}"))
    }

    async fn play(&self, args: &ScaleArgs, shape: Shape, servers: &LocalCluster, folder: &Path) -> anyhow::Result<Run> {
        let ready_file = folder.join("ready.json");
        servers.ready().write(&ready_file)?;
        let mut command = Command::new(&self.0);
        command.args(["bots", "--json", "--seconds", "86400", "--count", &shape.players.to_string()]);
        command.arg("--ready-file").arg(ready_file).stdout(Stdio::piped()).kill_on_drop(true);
        marchland_os::stop_with_parent(command.as_std_mut(), marchland_os::SIGKILL);
        let bots = command.spawn().context("cannot start the bots")?;
        let pid = bots.id().context("the bots have exited")?;
        let mut ended = std::pin::pin!(bots.wait_with_output());
        let run = tokio::select! {
            run = observe(args, shape, servers) => run?,
            ended = &mut ended => bail!("the bots ended early: {}", ended?.status),
        };
        marchland_os::send_signal(pid, marchland_os::SIGTERM)?;
        let output = timeout(SETTLED_WITHIN, ended).await.context("the bots did not stop")??;
        let Report { complaints } = serde_json::from_slice(&output.stdout).context("the bots printed no report")?;
        let has_panicked = complaints.iter().any(|it| it.contains("panic"));
        ensure!(output.status.success() && !has_panicked, "the bots have failed: {}", complaints.join("; "));
        Ok(run)
    }
}

async fn observe(args: &ScaleArgs, shape: Shape, servers: &LocalCluster) -> anyhow::Result<Run> {
    let deadline = Instant::now() + READY_WITHIN;
    while Metrics::of(&servers.ready().nodes).await?.sum("marchland_edge_clients") < f64::from(shape.players) {
        ensure!(Instant::now() < deadline, "not all bots have joined: use fewer --players");
        sleep(POLL).await;
    }
    sleep(SETTLE + Duration::from_secs(args.warm_up)).await;
    let before = totals(servers).await?;
    let began = Instant::now();
    // Regions without players tick slowly or sleep, so a count of ticks would not show an overload.
    let mut ticks = 0.0;
    let mut ticks_due = 0.0;
    let samples = args.seconds.div_ceil(10) as u32;
    let mut instances = 0;
    let mut statuses = Vec::new();
    let cluster = Cluster::of(&servers.ready())?;
    let is_instance = |it: &&GroupStatus| it.owner && it.sessions > 0 && GroupId(it.group).serial() > shape.regions;
    for _ in 0..samples {
        sleep(Duration::from_secs(args.seconds) / samples).await;
        let metrics = Metrics::of(&servers.ready().nodes).await?;
        ticks += metrics.sum("marchland_region_tick_rate");
        ticks_due += metrics.sum("marchland_region_due_tick_rate");
        statuses = try_join_all(cluster.admin().nodes.iter().map(|node| node.status())).await?;
        instances += statuses.iter().flat_map(|status| &status.groups).filter(is_instance).count() as u32;
    }
    ensure!(ticks_due > 0.0, "no region was awake: nothing was measured");
    let ticks_per_s = ticks / ticks_due * 1000.0 / TICK_MS as f64;
    let mut run = Run::between(shape, [before, totals(servers).await?], began.elapsed().as_secs_f64(), ticks_per_s)?;
    run.all.instances = f64::from(instances) / f64::from(samples);
    run.handlers = handler_times(&statuses);
    Ok(run)
}
