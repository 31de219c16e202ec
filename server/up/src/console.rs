//! The signed-in link to the console that `up` prints.

use anyhow::Context;
use marchland_admin::{MINUTES_MAX, sign_in};

use super::ready::ReadyFile;
use crate::cluster::Cluster;

pub(super) async fn link(view: &ReadyFile) -> anyhow::Result<String> {
    let mut worlds = Vec::new();
    for world in &view.worlds {
        let nodes = view.of_world(world).cloned().collect();
        let cluster = Cluster::of(&ReadyFile { nodes, ..view.clone() })?.admin().current().await;
        let id = cluster.nodes.first().context("a world has no nodes")?.status().await?.lineage_of;
        worlds.push((id, sign_in::sign_in(&cluster, MINUTES_MAX).await?));
    }
    worlds.split_first().and_then(|((_, first), others)| sign_in::link(first, others)).context("no node serves pages")
}
