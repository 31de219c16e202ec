//! Nodes run out of file descriptors for a minute, the region's owner first and then all at once. Connected players
//! keep playing, no process exits, and when descriptors are free again, everything is as before without a restart.
//!
//! Takes three minutes, and so is run when `MARCHLAND_ROOT_TESTS` is set, with the others that take long.

use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::{Cluster, REGION};
use marchland_jepsen::host::limit_open_files;
use tokio::time::{Instant, sleep};

use crate::attempt::sign_in;
use crate::scene::{Load, Outcome, Scene};

const PLAYERS: usize = 10;
/// Longer than any group goes without a checkpoint, so that each has one refused.
const SHORT_FOR: Duration = Duration::from_secs(75);
const SIGN_IN_WITHIN: Duration = Duration::from_secs(15);
/// Standard input, output and error: no other descriptor may be opened.
const NONE: libc::rlim_t = 3;

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    if std::env::var_os("MARCHLAND_ROOT_TESTS").is_none() {
        return Ok(Outcome::Skipped("MARCHLAND_ROOT_TESTS is not set".into()));
    }
    let mut cluster = scene.cluster(&[])?;
    cluster.start().await?;
    let mut load = Load::start(&cluster, PLAYERS)?;
    load.until_gathered(3).await?;

    let first = cluster.leader(REGION).await?;
    load.fault("the owner has no file descriptor left");
    missing(&cluster, &load, &[first]).await?;
    load.healed();
    all_is_well(&cluster, &load).await?;

    load.fault("no node has a file descriptor left");
    missing(&cluster, &load, &[1, 2, 3]).await?;
    load.healed();
    all_is_well(&cluster, &load).await?;

    load.settle().await?;
    let verdict = load.judge(&cluster, &["gather"]).await?;
    cluster.unharmed()?;
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("one node, then all, for {SHORT_FOR:?} each; {verdict}")))
}

/// Takes the free descriptors from the nodes for a while, during which players are served.
async fn missing(cluster: &Cluster, load: &Load, nodes: &[u32]) -> anyhow::Result<()> {
    let refusals = |node| Ok::<_, anyhow::Error>(cluster.said(node)?.matches("os error 24").count());
    let mut taken = Vec::new();
    for node in nodes {
        let pid = cluster.ready()?.nodes.iter().find(|ready| ready.id == *node).context("no such node")?.pid;
        taken.push((*node, pid, refusals(*node)?, limit_open_files(pid, NONE)?));
    }
    let until = Instant::now() + SHORT_FOR;
    while Instant::now() < until {
        sleep(Duration::from_secs(1)).await;
        load.until_acknowledged(PLAYERS).await?;
    }
    for (node, pid, refused_before, limit) in taken {
        limit_open_files(pid, limit)?;
        ensure!(refusals(node)? > refused_before, "node {node} was refused nothing, or does not say so");
    }
    Ok(())
}

/// Every node writes checkpoints again and takes new players, and those who were there go on.
async fn all_is_well(cluster: &Cluster, load: &Load) -> anyhow::Result<()> {
    load.until_acknowledged(8 * PLAYERS).await?;
    for node in &cluster.ready()?.nodes {
        cluster.node_ready(node.id).await?;
        let now = cluster.replica(node.id, REGION).await?.applied_index;
        let written = async || Ok(cluster.replica(node.id, REGION).await?.durable_index >= now);
        cluster.until(&format!("node {} writes a checkpoint", node.id), written).await?;
        let name = format!("late-{}", node.id);
        sign_in(node, &name, SIGN_IN_WITHIN).await?.with_context(|| format!("{name} cannot sign in"))?;
    }
    Ok(())
}
