//! Backups of a busy world, in turns with time without one. The last backup is restored under another name.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::ensure;
use clap::{Args, value_parser};
use marchland_admin::backup::{Made, back_up, generate_key, request};
use marchland_admin::seed::seed;
use marchland_admin::verify::verify;
use marchland_bots::{Behaviour, BotOptions, Bots, Window};
use marchland_node::config::{BackupConfig, GridConfig};
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use marchland_up::layout::{Asked, ClusterPlan};
use serde_json::json;
use tokio::process::Command;
use tokio::time::{Instant, sleep};

use super::failover::plan;
use super::process::{rss_bytes, server_cpu_us};
use super::{Outcome, conclude, on_cluster, on_started, players, targets};
use crate::site::Site;

/// Part of each backup's window, so that it includes what the backup has delayed.
const AFTERMATH: Duration = Duration::from_secs(1);
/// One scheduled backup in so many is a full one.
const CHAIN: f64 = 60.0;

/// Arguments of `marchland bench backup`.
#[derive(Args, Clone, Debug)]
#[command(after_help = "Example: marchland bench backup --players 100 --json")]
pub(super) struct BackupArgs {
    /// Number of players crossing the borders of four regions.
    #[arg(long, default_value_t = 300, value_parser = value_parser!(u32).range(1..=2000))]
    players: u32,
    /// Number of logged-out characters.
    #[arg(long, default_value_t = 50_000, value_parser = value_parser!(u64).range(1..=10_000_000))]
    characters: u64,
    /// Number of backups after the first.
    #[arg(long, default_value_t = 3, value_parser = value_parser!(u32).range(1..=1000))]
    rounds: u32,
    /// Seconds between two backups.
    #[arg(long, default_value_t = 60, value_parser = value_parser!(u64).range(1..=3600))]
    every: u64,
    /// Measure `admin backup --out`, which reads and verifies everything, instead of the nodes' own encrypted backups.
    #[arg(long)]
    by_hand: bool,
}

pub(super) async fn run(args: &BackupArgs, dir: &Site) -> anyhow::Result<Outcome> {
    let plan = ClusterPlan { grid: GridConfig { columns: 2, rows: 2 }, ..plan("backup", dir)? };
    let (backups, copy) = (dir.join("backups"), dir.join("copy"));
    let (mut layout, key) = (dir.layout(dir.asked(&plan))?, dir.join("backup.key"));
    // The benchmark requests each backup, so that it knows when they run.
    let schedule = BackupConfig {
        local: false,
        to: std::path::absolute(&backups)?,
        every: "1d".into(),
        encrypt_to: vec![generate_key(&key)?],
        keep_days: 1,
    };
    if !args.by_hand {
        for (path, config) in &mut layout.nodes {
            config.backup = Some(schedule.clone());
            std::fs::write(path, config.to_toml()?)?;
        }
    }
    let servers = LocalCluster::start(layout, None, None)?;
    let mut outcome = on_started(servers, async |servers| measure(args, servers, &backups).await).await?;
    let (began, mut restore) =
        (Instant::now(), Command::new(dir.server.clone().map_or_else(std::env::current_exe, Ok)?));
    restore.args(["restore", "--name", "copy", "--from"]).arg(&backups).arg("--data").arg(&copy).stdout(Stdio::null());
    if !args.by_hand {
        restore.arg("--identity").arg(key);
    }
    ensure!(restore.status().await?.success(), "cannot restore the backup with matching hashes");
    let asked = Asked { data: copy, base_port: Some(plan.base_port), ..Asked::default() };
    let check = async |servers: &mut LocalCluster| {
        Ok(verify(Cluster::of(&servers.ready())?.admin(), Duration::from_secs(60)).await?)
    };
    let verdict = on_cluster(dir, asked, check).await?;
    ensure!(
        verdict.sound() && verdict.characters == args.characters + u64::from(args.players * (1 + args.rounds)),
        "the restored copy failed verification: {verdict:?}"
    );
    outcome.results["restored_and_verified_s"] = began.elapsed().as_secs_f64().into();
    Ok(outcome)
}

/// What all nodes have used during some work.
#[derive(Default)]
struct Cost {
    seconds: f64,
    cpu_s: f64,
    /// Of the largest node.
    peak_rss_bytes: u64,
}

impl Cost {
    async fn add<T>(
        &mut self,
        servers: &LocalCluster,
        work: impl Future<Output = anyhow::Result<T>>,
    ) -> anyhow::Result<T> {
        let cpu_us = || servers.pids().into_iter().map(|pid| Ok(server_cpu_us(pid)?.0)).sum::<std::io::Result<f64>>();
        let (began, before, mut work) = (Instant::now(), cpu_us()?, std::pin::pin!(work));
        let done = loop {
            self.peak_rss_bytes = servers.pids().into_iter().flat_map(rss_bytes).fold(self.peak_rss_bytes, u64::max);
            if let Ok(done) = tokio::time::timeout(Duration::from_millis(50), &mut work).await {
                break done;
            }
        };
        self.seconds += began.elapsed().as_secs_f64();
        self.cpu_s += (cpu_us()? - before) / 1e6;
        done
    }
}

async fn measure(args: &BackupArgs, servers: &LocalCluster, folder: &Path) -> anyhow::Result<Outcome> {
    let cluster = Cluster::of(&servers.ready())?;
    seed(cluster.admin(), args.characters, "sleeper", |_| ()).await?;
    let bots = players(servers, args.players, Behaviour::Cross).await?;
    let take = async |window| {
        bots.begin_window(window);
        let made =
            if args.by_hand { back_up(cluster.admin(), folder, None).await? } else { request(cluster.admin()).await? };
        ensure!(made.flaw().is_none(), "not sound: {made:?}");
        sleep(AFTERMATH).await;
        Ok(made)
    };
    if !args.by_hand {
        // The nodes have backed up the empty world, and the first measured backup must be a full one.
        take(Window::Nodes).await?;
        // A rename is atomic, so it cannot collide with the scrub.
        std::fs::rename(folder, folder.with_extension("unused"))?;
    }
    let [mut full, mut later, mut quiet] = <[Cost; 3]>::default();
    let first = full.add(servers, take(Window::Redrawn)).await?;
    let (mut last, mut moved_bytes) = (Made::default(), 0);
    for round in 0..args.rounds {
        // As many players again sign in and out, so that the vaults change too.
        bots.begin_window(Window::Nodes);
        let count = args.players as usize;
        let visitors = Bots::start(BotOptions {
            count,
            targets: targets(servers)?,
            name: format!("visitor{round}"),
            ..BotOptions::default()
        })?;
        visitors.until_here(Duration::from_secs(60)).await?;
        visitors.stop().await;
        sleep(AFTERMATH).await;
        bots.begin_window(Window::Quiet);
        quiet
            .add(servers, async {
                sleep(Duration::from_secs(args.every)).await;
                Ok(())
            })
            .await?;
        last = later.add(servers, take(Window::Struck)).await?;
        moved_bytes += last.new_bytes + folder.join(format!("backup-{:06}.json", last.backup)).metadata()?.len();
    }
    bots.begin_window(Window::Nodes);
    let [calm, busy, during_full] = [Window::Quiet, Window::Struck, Window::Redrawn].map(|window| bots.delays(window));
    conclude(cluster.admin(), bots).await?;
    let (rounds, cores) = (f64::from(args.rounds), quiet.cpu_s / quiet.seconds);
    let [full_cpu_s, later_cpu_s] = [&full, &later].map(|cost| cost.cpu_s - cores * cost.seconds);
    let ratios = [
        ("p99_to_quiet", busy.p99 as f64 / calm.p99.max(1) as f64),
        ("full_p99_to_quiet", during_full.p99 as f64 / calm.p99.max(1) as f64),
        ("cpu_to_quiet", 1.0 + (later_cpu_s / rounds + full_cpu_s / CHAIN) / (cores * args.every as f64)),
        ("moved_to_world", moved_bytes as f64 / rounds / first.bytes as f64),
    ];
    Ok(Outcome {
        name: "backup",
        params: json!({
            "players": args.players, "characters": args.characters, "rounds": args.rounds, "every_s": args.every,
            "by_hand": args.by_hand, "fsync": true,
        }),
        results: json!({
            "tick_to_client_ms": busy, "backup_s": later.seconds / rounds - AFTERMATH.as_secs_f64(), "last": last,
            "added_cpu_s": later_cpu_s / rounds, "peak_rss_bytes": later.peak_rss_bytes,
            "moved_bytes": moved_bytes / u64::from(args.rounds),
            "full": {
                "tick_to_client_ms": during_full, "backup_s": full.seconds - AFTERMATH.as_secs_f64(),
                "added_cpu_s": full_cpu_s, "peak_rss_bytes": full.peak_rss_bytes, "bytes": first.bytes,
            },
        }),
        baseline: json!({ "tick_to_client_ms": calm, "cores": cores, "peak_rss_bytes": quiet.peak_rss_bytes }),
        ratios: ratios.map(|(name, ratio)| (name.to_owned(), ratio)).into(),
    })
}
