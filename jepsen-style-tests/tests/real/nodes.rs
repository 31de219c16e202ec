//! Three machines become four, and an old one is switched off, as `docs/nodes.md` says. Then a dead one is replaced,
//! and one gets another address. Players stay inside, and no other node's file is edited.

use std::net::SocketAddr;

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::Cluster;
use marchland_jepsen::web;
use marchland_server::config::{ListenConfig, MemberConfig, NodeConfig};

use crate::desk::Desk;
use crate::failover::{all_here, end_bots, start_bots};
use crate::moving_borders::judge;
use crate::scene::{Outcome, Scene};

const PLAYERS: usize = 12;

pub async fn run(scene: &Scene, is_placed: bool) -> anyhow::Result<Outcome> {
    let cluster = scene.cluster(&["--open-ground-m", "256", "--grid", "2x1"])?;
    let mut cluster = if is_placed { cluster } else { cluster.unplaced() };
    cluster.start_by_hand().await?;
    let desk = Desk::of(scene, &cluster);
    let mut bots = start_bots(scene, &cluster, "cross", PLAYERS)?;
    all_here(&cluster, PLAYERS).await?;
    desk.refuses("node drain 3", if is_placed { "add another one" } else { "add a fourth" }).await?;
    desk.refuses("node add 4", "node 4 does not respond").await?;

    start_new(&desk, &mut cluster, 4).await?;
    desk.admin("node add 4").await?;
    let drained = desk.admin("node drain 3 --once once").await?;
    ensure!(drained["note"] == "0 regions led, 0 players; safe to stop", "{drained}");
    ensure!(desk.admin("node drain 3 --key once").await? == drained, "the same order began another operation");
    // Only now does a placed world have every region on the new node.
    desk.admin("region move --region 1 --to 4 --reason new").await?;
    let http = cluster.ready()?.nodes[2].http.clone();
    cluster
        .until("node 3 says why it is not ready", async || Ok(web::get(&http, "/readyz").await?.1.contains("drained")))
        .await?;
    desk.admin("region split --region 1 --z 128").await?;
    desk.admin("node add 3").await?;
    desk.until_well(&cluster, 4).await?;
    desk.admin("node remove 3").await?;
    cluster
        .until("node 3 logs its removal", async || Ok(cluster.said(3)?.contains("was removed from the world")))
        .await?;
    cluster.stop_node(3).await?;
    desk.until_well(&cluster, 3).await?;

    // Its number is free for other machines. The last one has the address that the ready file lists.
    for place in [7, 3] {
        std::fs::remove_dir_all(cluster.node_data(3))?;
        configure(&cluster, 3, place)?;
        cluster.start_node(3)?;
        desk.until_addable(&cluster, 3).await?;
        desk.admin("node add 3").await?;
        desk.admin("node remove 3").await?;
        cluster.stop_node(3).await?;
    }

    start_new(&desk, &mut cluster, 5).await?;
    cluster.kill_node(2).await?;
    match is_placed {
        true => drop(desk.admin("node replace 1 --with 5 --dry-run").await?),
        false => desk.refuses("node replace 1 --with 5", "node 2 does not respond").await?,
    }
    desk.admin("node replace 2 --with 5").await?;
    cluster.stop_node(4).await?;
    configure(&cluster, 4, 6)?;
    cluster.start_node(4)?;
    desk.until_well(&cluster, 3).await?;
    let acked = judge(&end_bots(&mut bots).await?)?;

    // The realm has followed: it issues the last founder a new incarnation. That one's file names no node that runs.
    for node in [1, 4, 5] {
        cluster.kill_node(node).await?;
    }
    std::fs::remove_dir_all(cluster.node_data(1))?;
    [1, 4, 5].into_iter().try_for_each(|node| cluster.start_node(node))?;
    desk.until_well(&cluster, 3).await?;
    let verified = cluster.verify().await?;
    ensure!(
        verified.sound() && (verified.replicas, verified.characters) == (9, PLAYERS as u64),
        "verify: {verified:?}"
    );
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("nodes 1, 2, 3 became 1, 4, 5; {acked} commands acknowledged, 0 lost, 0 doubled")))
}

pub async fn start_new(desk: &Desk<'_>, cluster: &mut Cluster, node: u32) -> anyhow::Result<()> {
    let name = configure(cluster, node, node as u16)?.cluster;
    let files = format!("--authority ~/cluster --out ~/cluster/node-{node}/node");
    desk.run(&format!("certs node --cluster {name} --node {node} --roles shard,edge --worlds 1 {files}")).await?;
    cluster.start_node(node)?;
    desk.until_addable(cluster, node).await
}

/// Writes the file of a node that knows node 1 alone. It listens where `up` would put node `place`.
fn configure(cluster: &Cluster, node: u32, place: u16) -> anyhow::Result<NodeConfig> {
    let first: NodeConfig = toml::from_str(&std::fs::read_to_string(cluster.node_config(1))?)?;
    let base = first.listen.grpc.parse::<SocketAddr>()?.port() - 1 + place;
    let [grpc, http, ws] = [0, 100, 200].map(|offset| format!("127.0.0.1:{}", base + offset));
    let own = MemberConfig { node, grpc: grpc.clone(), ws: format!("ws://{ws}"), http: None };
    let members = vec![first.members[0].clone(), own];
    let config =
        NodeConfig { node, join: true, members, realm: None, listen: ListenConfig { grpc, http, ws }, ..first };
    std::fs::create_dir_all(cluster.node_config(node).parent().context("no folder")?)?;
    std::fs::write(cluster.node_config(node), toml::to_string(&config)?)?;
    Ok(config)
}
