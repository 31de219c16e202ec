//! Placed worlds: they grow and shrink with players inside, an outage stops only its own regions, and the operator's
//! tools never leave out a group.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_edge::client::Heard;
use marchland_jepsen::broken::RULES_FILE;
use marchland_jepsen::cluster::{Binary, Cluster, ReadyFile, kill};
use marchland_types::{GroupId, GroupKind};
use serde_json::Value;
use tokio::time::timeout;

use crate::attempt::{Client, sign_in};
use crate::desk::{Desk, WITHIN};
use crate::failover::{all_here, end_bots, start_bots};
use crate::moving_borders::judge;
use crate::scene::{Outcome, Scene, setting};

/// Region 1 is on nodes 1 to 3, and region 2 on nodes 4 to 6.
const TWO_TEAMS: [&str; 8] = ["--nodes", "6", "--replicas", "3", "--grid", "2x1", "--open-ground-m", "512"];

pub async fn grow_and_shrink(scene: &Scene) -> anyhow::Result<Outcome> {
    // A development build has no time for more on nine nodes.
    let (grid, players) = if setting("MARCHLAND_ROUNDS", 1)? > 1 { ("4x3", 120) } else { ("3x1", 4) };
    let mut cluster = scene.cluster(&["--open-ground-m", "512", "--grid", grid])?.unplaced();
    cluster.start().await?;
    let desk = Desk::of(scene, &cluster);
    let mut bots = start_bots(scene, &cluster, "cross", players)?;
    all_here(&cluster, players).await?;

    desk.refuses("region move-replica --region 1 --from 1 --to 2", "run `world replicas 3` first").await?;
    desk.refuses("world replicas 5", "add nodes first").await?;
    desk.admin("world replicas 3 --repair-after 10s").await?;
    desk.run("up --data ~/cluster --add-node 6").await?;
    let grown = until_even(&cluster, &[1, 2, 3, 4, 5, 6, 7, 8, 9]).await?;

    let ready = ReadyFile::read(&cluster.ready_file())?;
    kill(ready.nodes[4].pid)?;
    until_even(&cluster, &[1, 2, 3, 4, 6, 7, 8, 9]).await?;
    // The bots know only the first three edges.
    for node in [5, 1, 8, 9] {
        desk.admin(&format!("node remove {node}")).await?;
    }
    let shrunk = until_even(&cluster, &[2, 3, 4, 6, 7]).await?;

    let verified = cluster.verify().await?;
    let report = end_bots(&mut bots).await?;
    let acked = judge(&report)?;
    ensure!(verified.sound() && verified.characters == players as u64, "verify: {verified:?}");
    ensure!(verified.replicas == 3 * verified.regions, "verify: {verified:?}");
    Ok(Outcome::Shown(format!(
        "replicas of regions by node: {grown:?}, then {shrunk:?}; {} handoffs, {acked} commands, 0 lost, 0 doubled",
        report["handoffs"]
    )))
}

/// Waits until no replica moves, and the regions and the vaults each have three replicas, spread evenly over `nodes`.
/// Returns the replicas of regions by node.
pub async fn until_even(cluster: &Cluster, nodes: &[u32]) -> anyhow::Result<BTreeMap<u32, usize>> {
    let counts = async || {
        let admin = cluster.admin()?.current().await;
        let said = futures::future::join_all(admin.nodes.iter().map(|node| node.status())).await;
        let said: Vec<_> = said.into_iter().flatten().filter(|status| nodes.contains(&status.node)).collect();
        let table = said.iter().filter_map(|status| status.placement.as_ref()).max_by_key(|table| table.epoch);
        let table = table.context("the world is not placed")?;
        ensure!(said.len() == nodes.len() && table.groups.iter().all(|entry| !entry.moving), "{table:?}");
        let mut open = BTreeMap::new();
        for kind in [GroupKind::Vault, GroupKind::Region] {
            let of_kind = |group: u64| GroupId(group).kind() == Some(kind);
            open = said.iter().map(|s| (s.node, s.groups.iter().filter(|g| of_kind(g.group)).count())).collect();
            let wanted = 3 * table.groups.iter().filter(|entry| of_kind(entry.group)).count();
            let is_share = |count: &usize| (wanted / nodes.len()..=wanted.div_ceil(nodes.len())).contains(count);
            ensure!(open.values().all(is_share) && open.values().sum::<usize>() == wanted, "{kind:?}: {open:?}");
        }
        Ok(open)
    };
    let is_even = async || {
        tokio::time::sleep(Duration::from_millis(250)).await;
        counts().await.map(|_| true)
    };
    cluster.until(&format!("the replicas are even on {nodes:?}"), is_even).await?;
    counts().await
}

pub async fn outage(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&TWO_TEAMS)?;
    cluster.start_by_hand().await?;
    let desk = Desk::of(scene, &cluster);
    until_well(&desk, &cluster).await?;
    desk.admin("character seed --count 100").await?;
    // New characters enter the regions in turn.
    let (mut west, mut east) = (join(&cluster, "West").await?, join(&cluster, "East").await?);
    let health = desk.admin("health").await?;
    ensure!(health["may_fail"] == 1, "{health}");

    cluster.kill_node(6).await?;
    until_health_says(&desk, &cluster, "at risk, with fewer running replicas").await?;
    desk.refuses("health", "cannot tolerate a node failure").await?;
    desk.admin("backup --out ~/backups").await?;
    cluster.kill_node(5).await?;
    until_health_says(&desk, &cluster, "stopped, because most of their hosts are down").await?;
    desk.refuses("health", "Start these nodes: 5, 6.").await?;
    let is_ownerless = async || Ok(desk.admin("region list").await?["regions"][1]["owner"].is_null());
    cluster.until("region 2 is listed without an owner", is_ownerless).await?;
    ensure!(stalled_ms(&mut west).await? == 0 && stalled_ms(&mut east).await? > 0, "the wrong player is told");
    let tick = west.view.newest().tick;
    while west.view.newest().tick < tick + 20 {
        timeout(WITHIN, west.next()).await.context("the rest of the world has stopped")??;
    }
    ensure!(cluster.status(1).await?.ready, "a node is not ready because of a region elsewhere");
    desk.fails("verify --ready-file READY --timeout-s 3", "127.0.0.1").await?;
    desk.fails("replay --data ~/cluster/node-1 --region 2 --summary", "`region list` shows its hosts").await?;
    desk.run("replay --data ~/cluster/node-4 --region 2 --summary").await?;

    for node in 1..=4 {
        cluster.kill_node(node).await?;
    }
    let recover = "recover --config ~/cluster/node-1/node.toml --accept-loss";
    desk.fails(recover, "region(1,2), hosted by nodes 4, 5, 6").await?;
    let said = desk.run(&format!("{recover} --survivor ~/cluster/node-4 --survivor ~/cluster/node-2")).await?;
    ensure!(said.contains("region(1,2): from node 4"), "{said}");
    (2..=6).try_for_each(|node| std::fs::remove_dir_all(cluster.node_data(node)))?;
    cluster.start().await?;
    is_whole(&cluster, 1).await?;
    desk.admin("node add 2").await?;
    cluster.stop().await?;

    std::fs::rename(cluster.data(), scene.folder.join("lost"))?;
    desk.run("restore --from ~/backups --data ~/cluster").await?;
    let mut restored = scene.cluster(&[])?;
    restored.start().await?;
    until_even(&restored, &[1, 2, 3]).await?;
    is_whole(&restored, 3).await?;
    restored.stop().await?;
    Ok(Outcome::Shown("one region stopped; the world was recovered from three folders, and restored".into()))
}

/// One host of every group gets the new rules first. The upgrade names the groups that still lack one.
pub async fn upgrade(scene: &Scene) -> anyhow::Result<Outcome> {
    replace_nodes(scene, [2, 5, 3, 6, 4, 1], async |desk, node| {
        match node {
            2 => {
                desk.refuses("world upgrade", "for 1 of the regions: also start the new build").await?;
                desk.refuses("region move-replica --region 2 --from 4 --to 2", "finish the upgrade first").await?;
            }
            5 => ensure!(desk.admin("world upgrade").await?["changed"] == 2, "not every region has the new rules"),
            _ => {}
        }
        Ok(())
    })
    .await
}

/// All hosts of one region are replaced before any host of the other.
pub async fn upgrade_in_steps(scene: &Scene) -> anyhow::Result<Outcome> {
    replace_nodes(scene, [4, 5, 6, 2, 3, 1], async |desk, node| {
        let result = desk.admin(&format!("world upgrade --partial --like {node}")).await?;
        let (changed, remaining) = (u64::from(node == 4 || node == 2), u64::from(node >= 4));
        ensure!(result["changed"] == changed && result["remaining"] == remaining, "after node {node}: {result}");
        Ok(())
    })
    .await
}

async fn replace_nodes(
    scene: &Scene,
    nodes: [u32; 6],
    after: impl AsyncFn(&Desk<'_>, u32) -> anyhow::Result<()>,
) -> anyhow::Result<Outcome> {
    let mut cluster =
        Cluster::new(&Binary::at(env!("CARGO_BIN_EXE_marchland-broken-rules"))?, &scene.folder, &TWO_TEAMS)?;
    cluster.start_by_hand().await?;
    let desk = Desk::of(scene, &cluster);
    until_well(&desk, &cluster).await?;
    let mut players = [join(&cluster, "West").await?, join(&cluster, "East").await?];
    for node in nodes {
        cluster.stop_node(node).await?;
        std::fs::write(cluster.node_config(node).with_file_name(RULES_FILE), "2")?;
        cluster.start_node_awaiting_rules(node)?;
        cluster.node_ready(node).await?;
        after(&desk, node).await?;
        // Their edge is replaced last.
        if node != 1 {
            for player in players.iter_mut() {
                stalled_ms(player).await?;
            }
        }
    }
    until_well(&desk, &cluster).await?;
    let verified = cluster.verify().await?;
    ensure!(verified.sound() && (verified.replicas, verified.characters) == (6, 2), "verify: {verified:?}");
    cluster.stop_all().await?;
    Ok(Outcome::Shown("six nodes were replaced one at a time".into()))
}

async fn join(cluster: &Cluster, name: &str) -> anyhow::Result<Client> {
    Ok(sign_in(&cluster.ready()?.nodes[0], name, WITHIN).await??)
}

/// For how long the edge tells a player that their region has been stopped.
async fn stalled_ms(player: &mut Client) -> anyhow::Result<u32> {
    player.ping(0).await?;
    loop {
        if let Heard::Pong { stands_still_ms, .. } = timeout(WITHIN, player.next()).await?? {
            return Ok(stands_still_ms);
        }
    }
}

async fn until_well(desk: &Desk<'_>, cluster: &Cluster) -> anyhow::Result<()> {
    cluster.until("the world is well", async || desk.admin("health").await.map(|_: Value| true)).await
}

async fn until_health_says(desk: &Desk<'_>, cluster: &Cluster, cause: &str) -> anyhow::Result<()> {
    let says = async || {
        let said = desk.run("admin --ready-file READY health").await.err().context("the world is well")?.to_string();
        ensure!(said.lines().any(|line| line.contains(cause) && line.contains("region(1,2)")), "{said}");
        Ok(!said.contains("region(1,1)"))
    };
    cluster.until(&format!("health says of region 2 alone: {cause}"), says).await
}

async fn is_whole(cluster: &Cluster, replicas: u64) -> anyhow::Result<()> {
    let verified = cluster.verify().await?;
    ensure!(
        verified.sound() && (verified.replicas, verified.characters) == (2 * replicas, 102),
        "verify: {verified:?}"
    );
    Ok(())
}
