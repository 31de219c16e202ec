//! The disks of all nodes are not mounted after a reboot: no node bootstraps a new world, and nothing of two worlds is
//! ever mixed.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::ensure;
use marchland_jepsen::cluster::{Cluster, DIRECTORY, REGION};

use crate::scene::{Load, Outcome, Scene};

/// Longer than a node looks for its world.
const END_WITHIN: Duration = Duration::from_secs(60);

/// Where a node's folder is while its disk is away.
fn away(cluster: &Cluster, node: u32, world: &str) -> PathBuf {
    cluster.node_data(node).with_extension(world)
}

/// Unmounts or mounts: what stands at the mount point is what was there.
fn move_folder(from: &PathBuf, to: &PathBuf) -> anyhow::Result<()> {
    if to.exists() {
        std::fs::remove_dir_all(to)?;
    }
    Ok(std::fs::rename(from, to)?)
}

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    cluster.start_by_hand().await?;
    let mut load = Load::start(&cluster, 4)?;
    load.until_acknowledged(40).await?;
    load.settle().await?;
    let tick = cluster.region().await?.tick;
    cluster.stop_all().await?;

    // All disks are away. One of the mount points is a disk of its own, without a file.
    for node in 1..=3 {
        move_folder(&cluster.node_data(node), &away(&cluster, node, "old"))?;
    }
    std::fs::create_dir_all(cluster.node_data(2).join("lost+found"))?;
    for node in 1..=3 {
        cluster.start_node(node)?;
    }
    let doubts = async || {
        let said = cluster.admin()?.nodes[0].status().await;
        Ok(said.is_ok_and(|status| status.waits_for.contains("the disk mounted?")))
    };
    cluster.until("a node that looks for its world says that its disk may not be mounted", doubts).await?;
    for node in 1..=3 {
        let status = cluster.node_ended(node, END_WITHIN).await?;
        let said = cluster.said(node)?;
        ensure!(status.code() == Some(1), "node {node} ended with {status}:\n{}", cluster.last_words());
        for word in ["is empty, but this node was part of world", "not mounted", "--found-anew"] {
            ensure!(said.contains(word), "node {node} does not say {word:?}:\n{}", cluster.last_words());
        }
        let left =
            std::fs::read_dir(cluster.node_data(node)).into_iter().flatten().flatten().map(|entry| entry.file_name());
        ensure!(
            left.into_iter().all(|name| name == "lost+found"),
            "node {node} has made something where its disk belongs"
        );
    }

    // The operator insists. The new world is created, and then the old disk of one node returns, and of another.
    for node in 1..=3 {
        let config = cluster.node_config(node);
        let arguments = ["node", "--config", config.to_str().unwrap_or_default(), "--found-anew"];
        let (status, text) = scene.binary.run(&arguments, END_WITHIN).await?;
        ensure!(status.success(), "{text}");
        cluster.start_node(node)?;
    }
    for node in 1..=3 {
        cluster.node_ready(node).await?;
    }
    let new_tick = cluster.region().await?.tick;
    ensure!(new_tick < tick, "it is no new world: tick {new_tick} after {tick}");
    cluster.kill_node(1).await?;
    move_folder(&cluster.node_data(1), &away(&cluster, 1, "new"))?;
    move_folder(&away(&cluster, 1, "old"), &cluster.node_data(1))?;
    cluster.start_node(1)?;
    let status = cluster.node_ended(1, END_WITHIN).await?;
    ensure!(
        !status.success() && cluster.said(1)?.contains("another data folder"),
        "{status}:\n{}",
        cluster.last_words()
    );
    for group in [DIRECTORY, REGION] {
        let replica = cluster.replica(2, group).await?;
        ensure!(replica.fault.is_empty(), "{group} suffered from it: {}", replica.fault);
    }
    ensure!(cluster.region().await?.tick >= new_tick, "the new world went back");

    // The old world's majority is back: it goes on, and the one node with the new one stays out of it.
    cluster.kill_node(2).await?;
    move_folder(&cluster.node_data(2), &away(&cluster, 2, "new"))?;
    move_folder(&away(&cluster, 2, "old"), &cluster.node_data(2))?;
    cluster.start_node(1)?;
    cluster.start_node(2)?;
    cluster.node_ready(1).await?;
    cluster.kill_node(3).await?;
    cluster.start_node(3)?;
    let status = cluster.node_ended(3, END_WITHIN).await?;
    ensure!(!status.success(), "node 3 ended with {status}");
    cluster.kill_node(1).await?;
    cluster.kill_node(2).await?;
    move_folder(&cluster.node_data(3), &away(&cluster, 3, "new"))?;
    move_folder(&away(&cluster, 3, "old"), &cluster.node_data(3))?;
    for node in 1..=3 {
        cluster.start_node(node)?;
    }
    for node in 1..=3 {
        cluster.node_ready(node).await?;
    }
    let region = cluster.region().await?;
    ensure!(region.tick >= tick, "the old world went back: tick {} after {tick}", region.tick);
    let verdict = load.judge(&cluster, &[]).await?;
    ensure!(cluster.verify().await?.sound(), "the old world is damaged");
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("three nodes refused an empty world, two foundings stayed apart; {verdict}")))
}
