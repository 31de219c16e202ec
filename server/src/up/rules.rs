//! `up --upgrade`: the worlds of a folder get the rules of this build.

use std::time::Duration;

use anyhow::{Context, bail};
use marchland_admin::upgrade::{UpgradeError, upgrade};
use marchland_types::{GroupId, GroupKind, NodeId};
use tokio::time::sleep;

use super::ready::ReadyFile;
use crate::cluster::Cluster;

const LOOK_AGAIN: Duration = Duration::from_millis(50);

/// Gives every world the rules of its nodes, as soon as these can be asked.
pub(super) async fn give(view: &ReadyFile) -> anyhow::Result<()> {
    for world in &view.worlds {
        to_world(view, world).await.with_context(|| format!("world {world} keeps its rules, and nothing was changed"))?;
    }
    Ok(())
}

async fn to_world(view: &ReadyFile, world: &str) -> anyhow::Result<()> {
    let nodes: Vec<_> = view.of_world(world).cloned().collect();
    let first = NodeId(nodes.first().context("it has no nodes")?.id);
    let cluster = Cluster::of(&ReadyFile { nodes, ..view.clone() })?;
    while !is_led(&cluster).await {
        sleep(LOOK_AGAIN).await;
    }
    let upgraded = loop {
        match upgrade(cluster.admin(), Some(first), |_, _| {}).await {
            Ok(upgraded) => break upgraded,
            Err(UpgradeError::NotStarted(_)) => sleep(LOOK_AGAIN).await,
            // It is being made.
            Err(UpgradeError::NoRegions) => return Ok(()),
            Err(error) => return Err(error.into()),
        }
    };
    if let Some(kept) = upgraded.kept.first() {
        bail!("{}: {}", kept.group, kept.reason);
    }
    if upgraded.changed > 0 {
        println!("world {world} has rules {} from here on", upgraded.rules);
    }
    Ok(())
}

/// Whether every node has started, and every region has a leader.
async fn is_led(cluster: &Cluster) -> bool {
    let mut led = std::collections::BTreeMap::new();
    for node in &cluster.admin().nodes {
        let Some(status) = node.status().await.ok().filter(|status| status.waits_for.is_empty()) else { return false };
        for replica in status.groups.iter().filter(|replica| GroupId(replica.group).kind() == Some(GroupKind::Region)) {
            *led.entry(replica.group).or_insert(false) |= replica.role == "leader";
        }
    }
    led.values().all(|led| *led)
}
