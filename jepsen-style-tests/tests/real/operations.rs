//! An operator splits, merges and moves regions by command and by HTTP, and lets the balancer do it. Players stay
//! connected. The regions that were made outlive a crash of all nodes, and the loss of one node's folder.

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::Cluster;
use marchland_jepsen::web;
use serde_json::{Value, json};

use crate::desk::Desk;
use crate::failover::{all_here, end_bots, start_bots};
use crate::moving_borders::judge;
use crate::scene::{Outcome, Scene};

const PLAYERS: usize = 16;

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--open-ground-m", "256", "--animals", "20"])?;
    cluster.start_by_hand().await?;
    let desk = Desk::of(scene, &cluster);
    let mut bots = start_bots(scene, &cluster, "gather", PLAYERS)?;
    all_here(&cluster, PLAYERS).await?;
    let entities = desk.admin("region list").await?["regions"][0]["entities"].clone();
    by_command(&desk).await?;
    by_http(&desk, &cluster).await?;
    let is_whole = async || Ok(desk.admin("region list").await?["regions"][0]["entities"] == entities);
    cluster.until("one region has what the world began with", is_whole).await?;
    by_balancer(&desk, &cluster).await?;
    let report = end_bots(&mut bots).await?;
    let acked = judge(&report)?;
    ensure!(report["disconnects"] == 0, "connections ended: {report}");

    for node in 1..=3 {
        cluster.kill_node(node).await?;
    }
    std::fs::remove_dir_all(cluster.node_data(3))?;
    (1..=3).try_for_each(|node| cluster.start_node(node))?;
    for node in 1..=3 {
        cluster.node_ready(node).await?;
    }
    // The players come back out of their vaults, some through regions that have become spare meanwhile.
    desk.admin("balancer resume").await?;
    cluster.until("the balancer has undone its split", async || Ok(desk.regions().await? == 1)).await?;
    desk.admin("balancer set --mode off").await?;
    let mut bots = start_bots(scene, &cluster, "gather", PLAYERS)?;
    cluster.until("everybody is back in the one region", is_whole).await?;
    end_bots(&mut bots).await?;
    direct_changes_are_recorded(&desk).await?;
    let verified = cluster.verify().await?;
    ensure!(verified.sound() && verified.regions == 3, "verify: {verified:?}");
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("{PLAYERS} players, {acked} commands acknowledged, 0 lost, 0 doubled, 0 disconnects")))
}

async fn by_command(desk: &Desk<'_>) -> anyhow::Result<()> {
    let shown = desk.admin("region split --region 1 --x 80 --dry-run").await?;
    ensure!(shown["after"][1]["min_x"] == 80.0 && desk.admin("operation list").await? == json!([]), "{shown}");
    let order = "region split --region 1 --x 80 --key first --reason crowd";
    let split = desk.admin(order).await?;
    ensure!(split["state"] == "done" && split["reason"] == "crowd" && split["after"][1]["region"] == 2, "{split}");
    ensure!(desk.admin(order).await? == split, "the same order began another operation");
    desk.admin("region split --region 2 --x 170").await?;
    let moved = desk.admin("region move --region 3 --reason test").await?;
    ensure!(moved["what"].to_string().contains("move region 3 from node"), "{moved}");
    for (order, why) in [
        ("region merge --region 3 --into 1", "whole edge"),
        ("region split --region 1 --x 40", "too small"),
        ("region move --region 1 --to 9 --dry-run", "node 9 has no replicas"),
        ("operation cancel 1", "not running"),
        ("operation show 99", "no operation 99"),
    ] {
        desk.refuses(order, why).await?;
    }
    desk.admin("region merge --region 1 --into 2").await.map(drop)
}

async fn direct_changes_are_recorded(desk: &Desk<'_>) -> anyhow::Result<()> {
    let record = async |command: &str| {
        let answer = desk.admin(command).await?;
        let id = answer["operation"].as_u64().with_context(|| format!("not recorded: {answer}"))?;
        anyhow::Ok((desk.admin(&format!("operation show {id}")).await?, answer))
    };
    let (moved, answer) = record("region move --region 2").await?;
    ensure!(moved["what"] == format!("move region 2 from node {} to node {}", answer["from"], answer["to"]), "{moved}");
    let (seeded, _) = record("character seed --count 3").await?;
    ensure!(seeded["kind"] == "seed" && seeded["what"] == "create 3 characters", "{seeded}");

    let other = desk.admin("region split --region 2 --x 100").await?["after"][1]["region"].clone();
    let (map, _) = record(&format!("map --border 2,{other} --by 20 --reason wider")).await?;
    let east = |side: &str| map[side].as_array()?.iter().find(|ground| ground["region"] == 2)?["max_x"].as_f64();
    ensure!([east("before"), east("after")] == [Some(100.0), Some(120.0)] && map["reason"] == "wider", "{map}");
    Ok(())
}

async fn by_http(desk: &Desk<'_>, cluster: &Cluster) -> anyhow::Result<()> {
    let signed_in = desk.admin("dashboard sign-in").await?;
    let ticket = signed_in["ticket"].as_str().context("no ticket")?;
    let order = json!({ "change": { "kind": "merge", "region": 3, "into": 2 }, "key": "by http" }).to_string();
    let nodes = &cluster.ready()?.nodes;
    for http in nodes.iter().map(|node| &node.http) {
        ensure!(
            web::call(http, "/api/v1/operations", "wrong", Some(&order)).await?.0 == 401,
            "a stranger gives orders"
        );
        let (code, world) = web::get(http, "/api/v1/world").await?;
        ensure!(code == 200 && !world.contains("positions"), "a stranger is told {world}");
        let (code, begun) = web::call(http, "/api/v1/operations", ticket, Some(&order)).await?;
        ensure!(code == 200 && serde_json::from_str::<Value>(&begun)?["id"] == 5, "{code} {begun}");
    }
    desk.admin("operation watch 5").await?;
    ensure!(
        web::call(&nodes[0].http, "/api/v1/world", ticket, None).await?.1.contains("positions"),
        "no players are shown"
    );
    desk.admin("dashboard sign-out").await?;
    ensure!(
        web::call(&nodes[0].http, "/api/v1/operations", ticket, None).await?.0 == 401,
        "the ticket outlives the sign-out"
    );
    Ok(())
}

async fn by_balancer(desk: &Desk<'_>, cluster: &Cluster) -> anyhow::Result<()> {
    desk.admin(&format!("balancer set --mode suggest --players-max {}", PLAYERS - 1)).await?;
    let advice = async || anyhow::Ok(desk.admin("balancer status").await?["advice"].to_string());
    cluster.until("the balancer suggests a split", async || Ok(advice().await?.contains("split region 2"))).await?;
    desk.admin("balancer pause 2s").await?;
    desk.admin("balancer set --mode automatic").await?;
    cluster.until("the balancer has resumed, and split", async || Ok(desk.regions().await? == 2)).await?;
    desk.admin("balancer pause 10m").await?;
    desk.admin("balancer set --players-max 500").await?;
    ensure!(advice().await?.contains("it is paused"), "it does not say why it does nothing");
    Ok(())
}
