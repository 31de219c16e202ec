//! Nodes that die, stall or are replaced.

use std::time::Duration;

use marchland_server::drill::{is_silent, name_nodes};

use super::{SILENT, Stage};
use crate::cluster::signal;
use crate::web;

pub async fn kill(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let nodes = stage.some_nodes();
    (stage.fault.what, stage.fault.is_tolerated) = (format!("kill {}", name_nodes(&nodes)), nodes.len() == 1);
    for node in &nodes {
        if stage.bed.machine(*node).await.kill().await? {
            stage.fault.effect = Some("the signal ended a running node".into());
        }
    }
    stage.hold(&nodes, SILENT).await;
    start(stage, &nodes).await
}

pub async fn start(stage: &Stage<'_>, nodes: &[u32]) -> anyhow::Result<()> {
    for node in nodes {
        stage.bed.machine(*node).await.start()?;
    }
    Ok(())
}

pub async fn pause(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let (nodes, bed) = (stage.some_nodes(), stage.bed);
    (stage.fault.what, stage.fault.is_tolerated) = (format!("pause {}", name_nodes(&nodes)), nodes.len() == 1);
    let send = async |number| {
        for node in &nodes {
            signal(bed.machine(*node).await.pid()?, number)?;
        }
        anyhow::Ok(())
    };
    send(libc::SIGSTOP).await?;
    let (http, patience) = (bed.http(nodes[0]), stage.lasts.min(Duration::from_secs(2)));
    let (is_silent, ()) = tokio::join!(is_silent(patience, web::get(&http, "/healthz")), stage.hold(&nodes, SILENT));
    stage.fault.effect = is_silent.then(|| format!("node {} did not answer", nodes[0]));
    send(libc::SIGCONT).await
}

/// Restarts a node with these rules, and waits until it is ready, as the manual asks.
async fn restart(stage: &Stage<'_>, node: u32, rules: u64) -> anyhow::Result<()> {
    let mut machine = stage.bed.machine(node).await;
    machine.stop().await?;
    machine.rules = rules;
    machine.start()?;
    drop(machine);
    stage.bed.until_ready(node).await
}

pub async fn rolling_restart(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let (nodes, rules) = (stage.nodes(stage.bed.setup.nodes), stage.bed.machine(1).await.rules);
    (stage.fault.what, stage.fault.is_tolerated) = (format!("restart {}", name_nodes(&nodes)), true);
    for node in &nodes {
        restart(stage, *node, rules).await?;
    }
    stage.fault.effect = Some(format!("{} nodes stopped and came back", nodes.len()));
    Ok(())
}

pub async fn upgrade(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let (nodes, rules) = (stage.nodes(stage.bed.setup.nodes), stage.bed.machine(1).await.rules + 1);
    stage.fault.what = format!("upgrade {} to rules {rules}", name_nodes(&nodes));
    let mut changed = 0;
    for node in nodes {
        restart(stage, node, rules).await?;
        let result = stage.bed.insist(&format!("world upgrade --partial --like {node}")).await?;
        changed += result["changed"].as_u64().unwrap_or(0);
    }
    stage.fault.effect = (changed > 0).then(|| format!("{changed} regions changed their rules"));
    Ok(())
}
