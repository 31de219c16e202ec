//! Backups of a busy world, in turns with as much time without one. The last backup is restored under another name.

use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::ensure;
use clap::{Args, value_parser};
use marchland_admin::backup::back_up;
use marchland_admin::seed::seed;
use marchland_admin::verify::verify;
use marchland_bots::{Behaviour, Window};
use marchland_node::config::GridConfig;
use marchland_up::LocalCluster;
use marchland_up::cluster::Cluster;
use marchland_up::layout::{Asked, ClusterPlan};
use serde_json::json;
use tokio::process::Command;
use tokio::time::{Instant, sleep};

use super::failover::plan;
use super::{Outcome, conclude, on_cluster, players};
use crate::site::Site;

const QUIET: Duration = Duration::from_secs(2);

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
    /// Number of backups.
    #[arg(long, default_value_t = 10, value_parser = value_parser!(u32).range(1..=1000))]
    rounds: u32,
}

pub(super) async fn run(args: &BackupArgs, dir: &Site) -> anyhow::Result<Outcome> {
    let plan = ClusterPlan { grid: GridConfig { columns: 2, rows: 2 }, ..plan("backup", dir)? };
    let (backups, copy) = (dir.join("backups"), dir.join("copy"));
    let mut outcome = on_cluster(dir, dir.asked(&plan), async |servers| measure(args, servers, &backups).await).await?;
    let (began, mut restore) =
        (Instant::now(), Command::new(dir.server.clone().map_or_else(std::env::current_exe, Ok)?));
    restore.args(["restore", "--name", "copy", "--from"]).arg(&backups).arg("--data").arg(&copy).stdout(Stdio::null());
    ensure!(restore.status().await?.success(), "cannot restore the backup with matching hashes");
    let asked = Asked { data: copy, base_port: Some(plan.base_port), ..Asked::default() };
    let check = async |servers: &mut LocalCluster| {
        Ok(verify(Cluster::of(&servers.ready())?.admin(), Duration::from_secs(60)).await?)
    };
    let verdict = on_cluster(dir, asked, check).await?;
    ensure!(
        verdict.sound() && verdict.characters == args.characters + u64::from(args.players),
        "the restored copy failed verification: {verdict:?}"
    );
    outcome.results["restored_and_verified_s"] = began.elapsed().as_secs_f64().into();
    Ok(outcome)
}

async fn measure(args: &BackupArgs, servers: &LocalCluster, folder: &Path) -> anyhow::Result<Outcome> {
    let cluster = Cluster::of(&servers.ready())?;
    seed(cluster.admin(), args.characters, "sleeper", |_| ()).await?;
    let bots = players(servers, args.players, Behaviour::Cross).await?;
    let (mut took, mut last) = (Duration::ZERO, None);
    for _ in 0..args.rounds {
        bots.begin_window(Window::Struck);
        let began = Instant::now();
        ensure!(last.insert(back_up(cluster.admin(), folder, None).await?).sound, "not sound: {last:?}");
        took += began.elapsed();
        bots.begin_window(Window::Quiet);
        sleep(began.elapsed().max(QUIET)).await;
    }
    let [quiet, busy] = [Window::Quiet, Window::Struck].map(|window| bots.delays(window));
    conclude(cluster.admin(), bots).await?;
    Ok(Outcome {
        name: "backup",
        params: json!({ "players": args.players, "characters": args.characters, "rounds": args.rounds, "fsync": true }),
        results: json!({ "tick_to_client_ms": busy, "backup_s": (took / args.rounds).as_secs_f64(), "last": last }),
        baseline: json!({ "tick_to_client_ms": quiet }),
        ratios: [("p99_to_quiet".to_owned(), busy.p99 as f64 / quiet.p99.max(1) as f64)].into(),
    })
}
