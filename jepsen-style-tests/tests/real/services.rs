//! Services on real processes: nodes that are killed, handlers that fail, backups, and a world that gains them.

use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::{Binary, Cluster};
use marchland_jepsen::web;
use serde_json::{Value, json};
use tokio::time::sleep;

use crate::desk::Desk;
use crate::failover::{all_here, end_bots, start_bots};
use crate::fixtures::GROWN;
use crate::moving_borders::judge;
use crate::scene::{Outcome, Scene, setting};

const KILL_EVERY: Duration = Duration::from_secs(10);

pub async fn kills(scene: &Scene) -> anyhow::Result<Outcome> {
    let (kills, players) = (setting("MARCHLAND_KILLS", 3)?, setting("MARCHLAND_PLAYERS", 8)? as usize);
    let mut cluster = scene.cluster(&["--grid", "2x2", "--open-ground-m", "128"])?;
    cluster.start_by_hand().await?;
    let mut bots = start_bots(scene, &cluster, "social", players)?;
    all_here(&cluster, players).await?;
    for node in (1..=3).cycle().take(kills as usize) {
        sleep(KILL_EVERY * 3 / 4).await;
        cluster.kill_node(node).await?;
        sleep(KILL_EVERY / 4).await;
        cluster.start_node(node)?;
        cluster.node_ready(node).await?;
    }
    let report = end_bots(&mut bots).await?;
    let social = &report["social"];
    judge(&report)?;
    ensure!(["lost", "duplicated", "reordered", "failed"].iter().all(|name| social[name] == 0), "{social}");
    ensure!(social["whispers"].as_u64() > Some(0), "nobody whispered: {social}");
    let found = cluster.verify().await?;
    ensure!(found.sound(), "verify: {found:?}");
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("{kills} kills, {} handoffs; {social}", report["handoffs"])))
}

/// Adds to a key of `marchland-broken-services`, and returns its total.
async fn add(desk: &Desk<'_>, key: &str, count: u32) -> anyhow::Result<Value> {
    let reply = desk.admin(&format!(r#"service call add {{"count":{count}}} --on {key}"#)).await?;
    Ok(reply["result"]["count"].clone())
}

/// Adds 1 to the key `a` by HTTP, always with the same idempotency key.
async fn add_once(cluster: &Cluster) -> anyhow::Result<Value> {
    let (http, secret) =
        (&cluster.ready()?.nodes[0].http, std::fs::read_to_string(cluster.data().join("website.key"))?);
    let (header, body) = (&[("idempotency-key", "first")], Some(r#"{"count":1}"#));
    let (_, reply) = web::call_with(http, "/api/v1/services/add/a", secret.trim(), header, body).await?;
    Ok(serde_json::from_str::<Value>(&reply)?["result"]["count"].clone())
}

pub async fn faults(scene: &Scene) -> anyhow::Result<Outcome> {
    let binary = Binary::at(env!("CARGO_BIN_EXE_marchland-broken-services"))?;
    let scene = &Scene { binary, folder: scene.folder.clone() };
    let mut cluster = scene.cluster(&[])?;
    cluster.start_by_hand().await?;
    let desk = Desk::of(scene, &cluster);
    ensure!(add_once(&cluster).await? == 1);
    desk.refuses("service call panic --on a", "panicked").await?;
    desk.replay_panic(&cluster, "in service group").await?;
    // More often than threads may be abandoned.
    for _ in 0..4 {
        desk.refuses("service call hang --on a", "did not return").await?;
    }
    desk.refuses("health", "hangs hangs").await?;
    desk.replay_hang(&cluster, "handler_hangs").await?;
    ensure!(add(&desk, "a", 1).await? == 2, "a failed handler had an effect");

    // The task moves with its node, and counts each event once.
    for node in 1..=3 {
        cluster.kill_node(node).await?;
        cluster.start_node(node)?;
        cluster.node_ready(node).await?;
        add(&desk, "b", 1).await?;
    }
    cluster.until("the task has counted 5 events", async || Ok(add(&desk, "events", 0).await? == 5)).await?;
    desk.until_well(&cluster, 3).await?;

    desk.admin("backup --out ~/backups").await?;
    let is_copy = async |flags| {
        let said = desk.run(&format!("restore --from ~/backups --json {flags}")).await?;
        anyhow::Ok(serde_json::from_str::<Value>(&said)?["copy"] == true)
    };
    ensure!(is_copy("--data ~/beside").await?, "a restored world would run tasks beside its original");
    cluster.stop_all().await?;
    ensure!(is_copy("--data ~/renamed --name other").await?, "a renamed world would run the original's tasks");
    std::fs::remove_dir_all(cluster.data())?;
    desk.run("restore --from ~/backups --data ~/cluster").await?;
    cluster.start().await?;
    let totals = [add_once(&cluster).await?, add(&desk, "a", 1).await?];
    ensure!(totals == [json!(1), json!(3)], "after the restore: {totals:?}");
    cluster.until("the task has counted 6 events", async || Ok(add(&desk, "events", 0).await? == 6)).await?;
    ensure!(cluster.verify().await?.sound(), "the replicas differ");
    cluster.stop().await?;
    Ok(Outcome::Shown("failed handlers had no effect; keys, events and a task outlived kills and a restore".into()))
}

pub async fn gained(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    GROWN.unpack(&scene.binary, &cluster.data()).await?;
    cluster.start().await?;
    Desk::of(scene, &cluster).refuses("service list", "no services").await?;
    cluster.stop().await?;
    let mut cluster = Cluster::new(&scene.binary, &scene.folder, &["--upgrade"])?;
    cluster.start().await?;
    GROWN.has_all(&cluster).await?;
    let grant = r#"service call shop.grant {"ore":1} --character id:1"#;
    let status = Desk::of(scene, &cluster).admin(grant).await?.get("status").cloned().context("no status")?;
    ensure!(status == "queued", "a grant to a stored character is {status}");
    cluster.stop().await?;
    Ok(Outcome::Shown("the stored world takes a grant for an offline character".into()))
}
