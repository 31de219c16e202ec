//! A replica that restores another state than the majority is repaired from a peer, under load and without an operator.
//!
//! First the odd one has any role when all three start. Then it leads, with only one other replica running. Unless the
//! log has a hash after their checkpoints, the two cannot know which is right, and the region waits for the third.

use anyhow::ensure;
use marchland_jepsen::cluster::{Cluster, REGION};
use marchland_jepsen::plant;

use crate::desk::Desk;
use crate::scene::{Load, Outcome, Scene};

const PLAYERS: usize = 8;
const REPAIRED: &str = "replacing this replica's state with the one that the log names";
const NOBODY_KNOWS: &str = "waiting for a replica that may have the right state";

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    cluster.start_by_hand().await?;
    let mut load = Load::start(&cluster, PLAYERS)?;
    load.until_gathered(2).await?;

    load.fault("all nodes stop, and node 2 remembers another name");
    for node in 1..=3 {
        cluster.stop_node(node).await?;
    }
    plant::rename(&cluster.node_data(2), "demo-3", "dumo-3")?;
    for node in 1..=3 {
        cluster.start_node(node)?;
    }
    rebuilt(&cluster, 2, 1).await?;
    // Or the next repair on node 2 would only be counted.
    let desk = Desk::of(scene, &cluster);
    desk.fails("admin --ready-file READY health", "replicas diverged at tick").await?;
    cluster.until("the world is well", async || desk.admin("health --acknowledge").await.map(|_| true)).await?;
    load.healed();
    load.until_acknowledged(4 * PLAYERS).await?;

    load.fault("all nodes stop, and the one of two that will lead remembers another name");
    for node in 1..=3 {
        cluster.stop_node(node).await?;
    }
    // Who waits least leads, and that depends on node and group alone.
    cluster.start_node(1)?;
    cluster.start_node(2)?;
    let odd = cluster.leader(REGION).await?;
    let other = 3 - odd;
    for node in 1..=2 {
        cluster.node_ready(node).await?;
    }
    for node in 1..=2 {
        cluster.stop_node(node).await?;
    }
    plant::rename(&cluster.node_data(odd), "demo-3", "dumo-3")?;
    cluster.start_node(odd)?;
    cluster.start_node(other)?;
    let mut tries = 0;
    while cluster.leader(REGION).await? != odd {
        tries += 1;
        ensure!(tries < 20, "node {odd} never leads");
        cluster.kill_node(other).await?;
        cluster.start_node(other)?;
    }
    let times = if odd == 2 { 2 } else { 1 };
    let has_noticed = async || {
        let said = cluster.said(odd)?;
        Ok(said.contains(NOBODY_KNOWS) || said.matches(REPAIRED).count() == times)
    };
    cluster.until("the leader waits, or is repaired", has_noticed).await?;
    cluster.start_node(3)?;
    rebuilt(&cluster, odd, times).await?;
    load.healed();
    load.until_acknowledged(4 * PLAYERS).await?;
    load.settle().await?;
    cluster.unharmed()?;
    for node in 1..=3 {
        let times = usize::from(node == 2) + usize::from(node == odd);
        ensure!(cluster.said(node)?.matches(REPAIRED).count() == times, "node {node} was not repaired {times} times");
    }
    let verdict = load.judge(&cluster, &["gather"]).await?;
    cluster.stop().await?;
    Ok(Outcome::Shown(format!(
        "a replica was rebuilt, and leader {odd} ({tries} more attempts to make it one); {verdict}"
    )))
}

/// Waits until a node has said so often that it was odd and is not any more, and shows its old state aside.
async fn rebuilt(cluster: &Cluster, node: u32, times: usize) -> anyhow::Result<()> {
    let what = format!("node {node} is rebuilt");
    cluster.until(&what, async || Ok(cluster.said(node)?.matches(REPAIRED).count() == times)).await?;
    let has_set_aside = async || {
        let mut files = std::fs::read_dir(cluster.node_data(node).join("checkpoints"))?.flatten();
        Ok(files.any(|file| file.file_name().to_string_lossy().contains(".diverged")))
    };
    cluster.until("the old state is set aside", has_set_aside).await?;
    cluster.until(&what, async || Ok(!cluster.replica(node, REGION).await?.diverged)).await?;
    cluster.node_ready(node).await
}
