//! Clocks that are wrong: the owner's by an hour, and then all of them by the day for which the world was down. Region
//! time passes like time, and a player who lost the connection when the world went down resumes the same session.
//!
//! Needs `libfaketime` (Debian's package `faketime`); reported as skipped without it.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use anyhow::{Context, ensure};
use marchland_edge::client::{Heard, Login};
use marchland_jepsen::cluster::{Cluster, REGION};
use marchland_jepsen::host::libfaketime;
use tokio::time::{Instant, sleep, timeout};

use crate::attempt::{self, Client};
use crate::scene::{Outcome, Scene};

const HOUR_S: i64 = 3_600;
const DAY_S: i64 = 24 * HOUR_S;
const MOVED_WITHIN: Duration = Duration::from_secs(30);
const ANSWER_WITHIN: Duration = Duration::from_secs(20);
/// How long region time is watched.
const WATCHED: Duration = Duration::from_secs(5);
/// Region time may be off from the true time by this, in milliseconds: a tick, its commit, and a busy machine.
const OFF_MAX_MS: i64 = 1_500;

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let Some(library) = libfaketime() else { return Ok(Outcome::Skipped("libfaketime is not installed".into())) };
    let library = library.display().to_string();
    let wrong = |offset_s: i64| {
        let offset = format!("{offset_s:+}s");
        [("LD_PRELOAD", library.clone()), ("FAKETIME", offset), ("FAKETIME_DONT_FAKE_MONOTONIC", "1".to_owned())]
    };
    let mut cluster = scene.cluster(&[])?;
    cluster.start_by_hand().await?;

    let mut shown = Vec::new();
    for offset_s in [HOUR_S, -HOUR_S] {
        cluster.stop_node(1).await?;
        cluster.start_node_with(1, &wrong(offset_s))?;
        cluster.node_ready(1).await?;
        own_by_first(scene, &cluster).await?;
        let mut watcher = sign_in(&cluster, "watcher").await?;
        let off_ms =
            runs_like_time(&mut watcher, 0).await.with_context(|| format!("the owner's clock is {offset_s} s off"))?;
        watcher.goodbye().await?;
        shown.push(format!("{off_ms} ms off with an owner whose clock is {offset_s} s off"));
        let word = if offset_s > 0 { "ahead of" } else { "behind" };
        let said = || Ok(cluster.said(1)?.contains(&format!("{word} the other nodes' clocks")));
        cluster.until("the node says that its clock is wrong", async || said()).await?;
    }

    let mut player = sign_in(&cluster, "sleeper").await?;
    runs_like_time(&mut player, 0).await?;
    let key = player.resume_key();
    for node in 1..=3 {
        cluster.kill_node(node).await?;
    }
    drop(player);
    for node in 1..=3 {
        cluster.start_node_with(node, &wrong(DAY_S))?;
    }
    for node in 1..=3 {
        cluster.node_ready(node).await?;
    }
    // Long enough for region time to have run away, if it did.
    sleep(Duration::from_secs(2)).await;
    let mut player = connect(&cluster, &Login::Resume(key)).await.context("after a day, which nobody lived through")?;
    let off_ms = runs_like_time(&mut player, DAY_S).await.context("after a day")?;
    player.goodbye().await?;
    shown.push(format!("a day later {off_ms} ms off, and the session goes on"));
    let verified = cluster.verify().await?;
    ensure!(verified.sound(), "verify: {}", serde_json::to_string_pretty(&verified)?);
    cluster.stop_all().await?;
    Ok(Outcome::Shown(shown.join("; ")))
}

/// Has node 1 own the region.
async fn own_by_first(scene: &Scene, cluster: &Cluster) -> anyhow::Result<()> {
    let ready_file = cluster.ready_file().display().to_string();
    let arguments = ["admin", "--ready-file", &ready_file, "region", "move", "--region", "1", "--to", "1"];
    let owns = async || {
        if cluster.leader(REGION).await? != 1 {
            // It may not have caught up yet.
            scene.binary.run(&arguments, MOVED_WITHIN).await?;
        }
        Ok(cluster.leader(REGION).await? == 1)
    };
    cluster.until("node 1 owns the region", owns).await
}

async fn sign_in(cluster: &Cluster, name: &str) -> anyhow::Result<Client> {
    // The token is of the node whose clock is wrong.
    connect(cluster, &attempt::login(&cluster.ready()?.nodes[0], name).await?).await
}

async fn connect(cluster: &Cluster, login: &Login) -> anyhow::Result<Client> {
    Ok(attempt::connect(cluster.ready()?.nodes[1].players(), login, ANSWER_WITHIN).await??)
}

#[allow(clippy::disallowed_methods, reason = "the true time, by which the nodes are judged")]
fn true_ms() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as i64)
}

/// Watches region time, which should be the true time and `later_s`; by how many milliseconds it is off.
async fn runs_like_time(client: &mut Client, later_s: i64) -> anyhow::Result<i64> {
    let (begun, mut first_ms) = (Instant::now(), None);
    loop {
        let heard = timeout(ANSWER_WITHIN, client.next()).await.context("no frame")??;
        let Heard::Frame(frame) = heard else { continue };
        let (now_ms, passed_ms) = (frame.server_ms as i64, begun.elapsed().as_millis() as i64);
        let (from_ms, from_passed_ms) = *first_ms.get_or_insert((now_ms, passed_ms));
        if begun.elapsed() < WATCHED {
            continue;
        }
        let (ran_ms, off_ms) = (now_ms - from_ms, now_ms - later_s * 1000 - true_ms());
        let should_ms = passed_ms - from_passed_ms;
        ensure!(ran_ms.abs_diff(should_ms) < OFF_MAX_MS as u64, "region time ran {ran_ms} ms in {should_ms} ms");
        ensure!(off_ms.abs() < OFF_MAX_MS, "region time is {off_ms} ms off");
        return Ok(off_ms);
    }
}
