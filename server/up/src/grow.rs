//! `marchland up --add-node`: adds nodes to the cluster that another `up` is running.
//!
//! This process writes the new node's folder and orders `node add`. The running `up` notices the folder and starts the
//! node, so that it is restarted and stopped with the others.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use marchland_admin::operations::{self, Membership, State};
use marchland_node::seams::SystemEntropy;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{NodeChange, OperationOrder};
use marchland_types::output::println;
use marchland_types::seam::Entropy;
use tokio::time::{Instant, sleep};

use super::claim::Claim;
use super::layout::{ClusterFile, LayoutError};
use crate::cluster::Cluster;

/// How often the running `up` looks for a new folder.
const LOOK_EVERY: Duration = Duration::from_millis(250);
const STARTED_WITHIN: Duration = Duration::from_secs(60);
/// A node of a world that is not placed first copies every group.
const ADDED_WITHIN: Duration = Duration::from_mins(30);

/// Cancel-safe.
pub(super) async fn until_exists(marker: &Path) {
    while !marker.exists() {
        sleep(LOOK_EVERY).await;
    }
}

pub(super) async fn add_nodes(data: &Path, count: u32) -> anyhow::Result<()> {
    let file = ClusterFile::read(&data.join("cluster.toml"))?;
    let file = file.with_context(|| format!("{} contains no cluster: start one with `up` first", data.display()))?;
    match Claim::take(data) {
        Err(LayoutError::InUse { .. }) => {}
        Err(error) => return Err(error.into()),
        Ok(_) => bail!("the cluster in {} is not running: start it with `up`, and add the node then", data.display()),
    }
    for _ in 0..count {
        let config = file.write_added(data)?;
        let (node, addresses) = (config.node, config.members.iter().map(|member| member.grpc.clone()).collect());
        let cluster = Cluster::in_folder(data, addresses)?;
        until_listed(&cluster, node).await.with_context(|| format!("see {}/node-{node}/node.log", data.display()))?;
        let order = OperationOrder {
            key: format!("up {:016x}", SystemEntropy.next_u64()),
            reason: "up --add-node".into(),
            change: Some(Change::Nodes(NodeChange { add: node, ..NodeChange::default() })),
            ..OperationOrder::default()
        };
        let unadded = || format!("node {node} runs, but was not added; add it later with `admin node add {node}`");
        let begun = operations::order(cluster.admin(), order, false).await.with_context(unadded)?;
        let ended = operations::watch(cluster.admin(), begun.id, ADDED_WITHIN, |_| ()).await?;
        ensure!(ended.state == State::Done, "{}: {}", unadded(), ended.note);
        println!(
            "node {node} added: grpc {}  http http://{}  ({})",
            config.listen.grpc, config.listen.http, ended.note
        );
    }
    Ok(())
}

async fn until_listed(cluster: &Cluster, node: u32) -> anyhow::Result<()> {
    let end = Instant::now() + STARTED_WITHIN;
    loop {
        let nodes = operations::nodes(cluster.admin()).await?;
        if nodes.iter().any(|other| other.node == node && other.answers && other.state == Membership::Outside) {
            return Ok(());
        }
        ensure!(Instant::now() < end, "node {node} did not start within {} s", STARTED_WITHIN.as_secs());
        sleep(LOOK_EVERY).await;
    }
}
