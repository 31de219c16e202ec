//! What is damaged on purpose is found: by `marchland verify`, the command itself, report and exit code; and a world
//! that went back by what players remember, because every replica of it is sound.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use marchland_admin::client::ask_all;
use marchland_admin::health::{Divergence, Finding};
use marchland_admin::verify::VerifyReport;
use marchland_jepsen::cluster::{Cluster, REGION};
use marchland_jepsen::plant;
use marchland_proto::cluster::DeliverRequest;
use marchland_proto::cluster::regions_client::RegionsClient;
use marchland_proto::codes::Code;
use marchland_proto::net::{ClusterClient, Role, TokioTransport, cluster_channel};
use tokio::time::{sleep, timeout};

use crate::certificates::peer;
use crate::desk::Desk;
use crate::scene::{Load, Outcome, Scene};

const PLAYERS: usize = 6;
const VERIFY_WITHIN: Duration = Duration::from_secs(60);
const ANSWER_WITHIN: Duration = Duration::from_secs(5);

/// A stopped cluster in whose world a player has walked and gathered.
async fn lived_in(scene: &Scene) -> anyhow::Result<(Cluster, Vec<u64>)> {
    let mut cluster = scene.cluster(&[])?;
    cluster.start().await?;
    let mut load = Load::start(&cluster, PLAYERS)?;
    let mut items = Vec::new();
    for _ in 0..60 {
        sleep(Duration::from_millis(500)).await;
        items = cluster.region().await?.items;
        if items.len() >= 4 {
            break;
        }
    }
    ensure!(items.len() >= 2, "nobody gathered anything");
    load.settle().await?;
    let report = verdict(scene, &cluster, 0).await?;
    ensure!(report.sound() && report.items >= 2, "before anything was planted: {report:?}");
    let items = cluster.region().await?.items;
    cluster.stop().await?;
    Ok((cluster, items))
}

/// A killed cluster whose log has hashes for ticks after its last checkpoints, so damage to those changes a state that
/// players have seen. The checkpoints of a clean stop may be of a tick that was never confirmed, and any state will do.
async fn killed_in_play(scene: &Scene) -> anyhow::Result<Cluster> {
    let (mut cluster, _) = lived_in(scene).await?;
    cluster.start_by_hand().await?;
    let load = Load::start(&cluster, 1)?;
    load.until_acknowledged(3).await?;
    for node in 1..=3 {
        cluster.kill_node(node).await?;
    }
    Ok(cluster)
}

/// What `marchland verify` says, with the exit code that it must have.
async fn verdict(scene: &Scene, cluster: &Cluster, code: i32) -> anyhow::Result<VerifyReport> {
    let ready_file = cluster.ready_file().display().to_string();
    let (status, text) = scene.binary.run(&["verify", "--ready-file", &ready_file, "--json"], VERIFY_WITHIN).await?;
    ensure!(status.code() == Some(code), "verify ended with {status}, expected {code}:\n{text}");
    serde_json::from_str(&text).with_context(|| format!("not one JSON document:\n{text}"))
}

/// A character has another name on each node. Only node 1 has the state that a majority has confirmed, so it wins.
pub async fn divergence(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = killed_in_play(scene).await?;
    plant::rename(&cluster.node_data(2), "demo-3", "dumo-3")?;
    plant::rename(&cluster.node_data(3), "demo-3", "dimo-3")?;
    cluster.start_all_by_hand().await?;
    ensure!(verdict(scene, &cluster, 0).await?.sound());
    Desk::of(scene, &cluster).admin("player show demo-3").await?;
    let found = divergences(&cluster).await?;
    let names_part = |part: &String| part == "identities" || part == "dormant characters";
    ensure!(found.iter().any(|it| it.components.iter().any(names_part)), "{found:?}");
    ensure!(found.iter().all(|it| !it.may_have_undone), "{found:?}");
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("three names for one character became the right one: {found:?}")))
}

/// No node has the state that players saw. The region halts until the operator accepts the loss.
pub async fn lost_state(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = killed_in_play(scene).await?;
    for (node, name) in [(1, "damo-3"), (2, "dumo-3"), (3, "dimo-3")] {
        plant::rename(&cluster.node_data(node), "demo-3", name)?;
        cluster.start_node(node)?;
    }
    let desk = Desk::of(scene, &cluster);
    let has_halted = async || desk.refuses("health", "is HALTED").await.map(|()| true);
    cluster.until("the region halts", has_halted).await?;
    desk.refuses("health --acknowledge", "is HALTED").await?;

    let accepted = desk.admin("health --accept-loss").await?;
    ensure!(accepted["resumed"].as_array().is_some_and(|regions| regions.len() == 1), "{accepted}");
    for node in 1..=3 {
        cluster.node_ready(node).await?;
    }
    ensure!(verdict(scene, &cluster, 0).await?.sound());
    let found = divergences(&cluster).await?;
    ensure!(found.iter().any(|it| it.may_have_undone) && found.iter().all(|it| !it.is_halted), "{found:?}");
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("the region halted, and resumed when told to: {found:?}")))
}

async fn divergences(cluster: &Cluster) -> anyhow::Result<Vec<Divergence>> {
    let findings = ask_all(&cluster.admin()?).await.health().findings.into_iter();
    let divergences = findings.filter_map(|told| match told.finding {
        Finding::Divergence(divergence) => Some(divergence),
        _ => None,
    });
    Ok(divergences.collect())
}

/// An item is there twice. In a stored state that contradicts itself: refused by name. Sent by a peer, in good form:
/// found.
pub async fn duplicate(scene: &Scene) -> anyhow::Result<Outcome> {
    let (mut cluster, items) = lived_in(scene).await?;
    let (kept, lost) = (items[0], items[items.len() - 1]);
    let mut undo = Vec::new();
    for node in 1..=3 {
        undo.push(plant::double_item(&cluster.node_data(node), kept, lost)?);
    }
    // Every node sets it aside, says why, and has the log.
    cluster.start().await?;
    let says = format!("item {kept} is there twice");
    for node in 1..=3 {
        ensure!(cluster.said(node)?.contains(&says), "node {node} does not say {says:?}:\n{}", cluster.last_words());
        let aside = undo[node as usize - 1].0.with_extension("checkpoint.unusable");
        ensure!(aside.is_file(), "{} is not there", aside.display());
    }
    ensure!(verdict(scene, &cluster, 0).await?.sound(), "the world is not as it was before the damage");
    smuggle(&cluster, kept).await?;
    let report = verdict(scene, &cluster, 1).await?;
    ensure!(report.duplicated_items == 1 && report.duplicated_item_ids == [kept], "{report:?}");
    ensure!(report.divergent == 0, "all replicas took the same message: {report:?}");
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("stored twice: refused, \"{says}\"; sent by a peer: found twice, item {kept}")))
}

/// Delivers an entity from a region that is not there, as a node of the cluster would.
async fn smuggle(cluster: &Cluster, item: u64) -> anyhow::Result<()> {
    let security = peer(cluster, Role::Shard, 1)?;
    let request = DeliverRequest { to_group: REGION.0, messages: vec![plant::smuggled(item)] };
    let mut answers = Vec::new();
    for node in &cluster.ready()?.nodes {
        let mut client = RegionsClient::over(cluster_channel(&TokioTransport, &security, &node.grpc));
        let answer = timeout(ANSWER_WITHIN, client.deliver(request.clone())).await.context("no answer")??.into_inner();
        if Code::from_u32(answer.code) == Some(Code::Ok) {
            return Ok(());
        }
        answers.push(answer);
    }
    bail!("nobody took the message: {answers:?}")
}

/// Every node gets the disk back that it had before anybody played: the replicas agree, and the players know better.
pub async fn rollback(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    cluster.start().await?;
    cluster.stop().await?;
    for node in 1..=3 {
        copy(&cluster.node_data(node), &before(&cluster, node))?;
    }
    cluster.start().await?;
    let mut load = Load::start(&cluster, PLAYERS)?;
    load.until_acknowledged(8 * PLAYERS).await?;
    load.fault("every disk as it was before");
    cluster.kill_all().await?;
    for node in 1..=3 {
        std::fs::remove_dir_all(cluster.node_data(node))?;
        std::fs::rename(before(&cluster, node), cluster.node_data(node))?;
    }
    cluster.start().await?;
    load.settle().await?;
    ensure!(verdict(scene, &cluster, 0).await?.sound(), "this damage is not for replicas to see");
    let found = load.judge(&cluster, &[]).await.unwrap_or_else(|error| error.to_string());
    ensure!(found.contains("was acknowledged, but the server now expects"), "nobody noticed: {found}");
    cluster.stop().await?;
    Ok(Outcome::Shown("players found that acknowledged inputs were lost".into()))
}

fn before(cluster: &Cluster, node: u32) -> PathBuf {
    cluster.node_data(node).with_extension("before")
}

fn copy(from: &Path, to: &Path) -> anyhow::Result<()> {
    std::fs::create_dir_all(to)?;
    for entry in std::fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy(&entry.path(), &target)?;
        } else {
            std::fs::copy(entry.path(), target)?;
        }
    }
    Ok(())
}
