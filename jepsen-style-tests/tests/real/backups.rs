//! A busy world is backed up, and comes back on its own nodes. Then two of them are lost, and it is recovered from the
//! third. Data folders from before are kept out both times.

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::Cluster;
use marchland_jepsen::plant::forget_log;
use marchland_types::{GroupId, WorldId};

use crate::desk::{Desk, WITHIN};
use crate::failover::{all_here, end_bots, start_bots};
use crate::scene::{Outcome, Scene};

const PLAYERS: usize = 12;
const CHARACTERS: u64 = 3_000 + PLAYERS as u64;

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--open-ground-m", "256", "--grid", "2x1"])?;
    cluster.start_by_hand().await?;
    let desk = Desk::of(scene, &cluster);
    desk.admin("character seed --count 3000").await?;
    let mut bots = start_bots(scene, &cluster, "gather", PLAYERS)?;
    all_here(&cluster, PLAYERS).await?;
    desk.admin("region split --region 1 --z 128").await?;
    desk.admin("backup --out ~/backups").await?;
    cluster.kill_node(3).await?;
    let made = desk.admin("backup --out ~/backups --keep 1").await?;
    let [bytes, new_bytes] = ["bytes", "new_bytes"].map(|key| made[key].as_u64().unwrap_or(0));
    ensure!(made["backup"] == 2 && made["characters"] == CHARACTERS && new_bytes < bytes, "{made}");
    desk.admin("character seed --count 10 --prefix later").await?;
    end_bots(&mut bots).await?;
    cluster.stop_all().await?;

    restore(&desk, &mut cluster).await?;
    let mut bots = start_bots(scene, &cluster, "gather", PLAYERS)?;
    all_here(&cluster, PLAYERS).await?;
    is_whole(&cluster).await?;
    end_bots(&mut bots).await?;
    recover(&desk, &mut cluster).await?;
    is_whole(&cluster).await?;
    cluster.stop_all().await?;

    let chunk = std::fs::read_dir(scene.folder.join("backups/chunks"))?.next().context("no chunk")??;
    std::fs::write(chunk.path(), "rot")?;
    desk.fails("restore --from ~/backups --data ~/copy", "checksum mismatch").await?;
    ensure!(!scene.folder.join("copy").exists(), "a damaged backup has left a cluster");
    Ok(Outcome::Shown(format!("{CHARACTERS} characters restored and recovered; {new_bytes} of {bytes} bytes were new")))
}

/// The survivor's directory has planned a vault, but its log has nothing of that group.
pub async fn recover_new_group(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--open-ground-m", "256"])?;
    cluster.start_by_hand().await?;
    let desk = Desk::of(scene, &cluster);
    desk.admin("world grow --vaults 5").await?;
    desk.until_well(&cluster, 3).await?;
    for node in [2, 3, 1] {
        cluster.kill_node(node).await?;
    }
    let (vault, order) = (GroupId::vault(WorldId(1), 5), "recover --config ~/cluster/node-1/node.toml");
    forget_log(&cluster.node_data(1), vault)?;
    desk.fails(order, &format!("{vault} starts empty")).await?;
    desk.fails(&format!("{order} --survivor ~/cluster/node-2"), &format!("{vault}: from node 2")).await?;
    desk.run(&format!("{order} --accept-loss")).await?;
    cluster.start_node(1)?;
    desk.until_well(&cluster, 1).await?;
    desk.admin("character seed --count 100").await?;
    let found = cluster.verify().await?;
    ensure!(found.sound() && found.characters == 100, "verify: {found:?}");
    cluster.stop_node(1).await?;
    Ok(Outcome::Shown("the survivor has bootstrapped the vault alone".into()))
}

async fn restore(desk: &Desk<'_>, cluster: &mut Cluster) -> anyhow::Result<()> {
    let order = "restore --from ~/backups --config ~/cluster/node-2/node.toml";
    desk.fails(order, "is not empty").await?;
    [1, 2].into_iter().try_for_each(|node| std::fs::remove_dir_all(cluster.node_data(node)))?;
    desk.run(order).await?;
    cluster.start_node(2)?;
    rejoin(desk, cluster, 3).await?;
    ensure!(!cluster.status(2).await?.ready, "a world on one disk lets players in");
    [1, 3].into_iter().try_for_each(|node| cluster.start_node(node))?;
    desk.until_well(cluster, 3).await
}

async fn recover(desk: &Desk<'_>, cluster: &mut Cluster) -> anyhow::Result<()> {
    let order = "recover --config ~/cluster/node-1/node.toml";
    // What is on its way when the others are lost may be lost with them.
    let rests = async || Ok(cluster.status(1).await?.groups.iter().all(|group| group.asleep || group.tick == 0));
    cluster.until("the regions sleep", rests).await?;
    cluster.kill_node(3).await?;
    cluster.kill_node(1).await?;
    desk.fails(&format!("{order} --accept-loss"), "node 2 is responding").await?;
    cluster.kill_node(2).await?;
    desk.fails(order, "nothing was changed").await?;
    desk.run(&format!("{order} --accept-loss")).await?;
    cluster.start_node(1)?;
    desk.until_well(cluster, 1).await?;
    for node in [2, 3] {
        rejoin(desk, cluster, node).await?;
        cluster.start_node(node)?;
        desk.until_addable(cluster, node).await?;
        desk.admin(&format!("node add {node}")).await?;
    }
    desk.until_well(cluster, 3).await
}

/// A node with its folder from before ends, and says what to do.
async fn rejoin(desk: &Desk<'_>, cluster: &mut Cluster, node: u32) -> anyhow::Result<()> {
    cluster.start_node(node)?;
    let status = cluster.node_ended(node, WITHIN).await?;
    ensure!(!status.success() && cluster.said(node)?.trim_end().ends_with("use --rejoin"), "{}", cluster.last_words());
    desk.run(&format!("node --config ~/cluster/node-{node}/node.toml --rejoin")).await.map(drop)
}

async fn is_whole(cluster: &Cluster) -> anyhow::Result<()> {
    let verified = cluster.verify().await?;
    ensure!(verified.sound() && (verified.replicas, verified.characters) == (9, CHARACTERS), "verify: {verified:?}");
    Ok(())
}
