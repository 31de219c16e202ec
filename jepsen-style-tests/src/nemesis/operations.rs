//! An operator changes the nodes, the replicas and the regions.

use anyhow::Context;
use rand::seq::{IndexedRandom, IteratorRandom, SliceRandom};
use serde::Deserialize;
use tokio::time::sleep;

use super::Stage;
use super::process::start;

/// The narrowest region that a split may leave, in metres.
const SIDE_MIN_M: f32 = 64.0;
/// The number of regions stays within so many of the grid's, or the workloads would lose their borders.
const DRIFT_MAX: usize = 1;

#[derive(Clone, Deserialize)]
struct Region {
    region: u32,
    #[serde(rename = "min_x")]
    west: f32,
    #[serde(rename = "min_z")]
    north: f32,
    #[serde(rename = "max_x")]
    east: f32,
    #[serde(rename = "max_z")]
    south: f32,
    hosts: Vec<u32>,
    players: u32,
}

/// In random order, with those that have players first.
async fn regions(stage: &mut Stage<'_>) -> anyhow::Result<Vec<Region>> {
    let mut regions: Vec<Region> = serde_json::from_value(stage.bed.insist("region list").await?["regions"].take())?;
    regions.shuffle(&mut stage.random);
    regions.sort_by_key(|region| region.players == 0);
    Ok(regions)
}

/// Runs an operation once. Under other faults it may be refused or fail, and then it has had no effect.
async fn operate(stage: &mut Stage<'_>, line: String) {
    let end = tokio::time::Instant::now() + stage.lasts;
    let keyed = format!("{line} --key {}", stage.recorder.now_ns());
    stage.fault.what += &format!("{}{line}", if stage.fault.what.is_empty() { "" } else { "; " });
    loop {
        match stage.bed.admin(&keyed).await {
            Ok(done) => return stage.fault.effect = Some(format!("operation {} is done", done["id"])),
            Err(_) if tokio::time::Instant::now() < end => sleep(std::time::Duration::from_millis(500)).await,
            Err(error) => return stage.fault.what += &format!(" ({error})"),
        }
    }
}

pub async fn split(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    if regions(stage).await?.len() >= stage.bed.setup.grid.pow(2) as usize + DRIFT_MAX {
        merge_any(stage).await?;
    }
    split_any(stage).await
}

pub async fn merge(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    if regions(stage).await?.len() + DRIFT_MAX <= stage.bed.setup.grid.pow(2) as usize {
        split_any(stage).await?;
    }
    merge_any(stage).await
}

/// Halves the longer side, so that a split can undo a merge.
async fn split_any(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let longer = |it: &Region| (it.east - it.west).max(it.south - it.north);
    let all = regions(stage).await?;
    let Region { region, west, north, east, south, .. } = all
        .iter()
        .rev()
        .max_by(|a, b| longer(a).total_cmp(&longer(b)))
        .filter(|it| longer(it) >= 2.0 * SIDE_MIN_M)
        .context("no region can be split")?;
    let (axis, at) = if east - west > south - north { ("x", west + east) } else { ("z", north + south) };
    stage.fault.is_tolerated = true;
    operate(stage, format!("region split --region {region} --{axis} {}", at / 2.0)).await;
    Ok(())
}

async fn merge_any(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let adjoin = |a: &Region, b: &Region| {
        (a.east, a.north, a.south) == (b.west, b.north, b.south)
            || (a.south, a.west, a.east) == (b.north, b.west, b.east)
    };
    let all = regions(stage).await?;
    let mut pairs = all.iter().flat_map(|a| all.iter().map(move |b| (a, b)));
    let (one, other) = pairs.find(|(a, b)| adjoin(a, b) || adjoin(b, a)).context("no regions can be merged")?;
    stage.fault.is_tolerated = true;
    operate(stage, format!("region merge --region {} --into {}", one.region, other.region)).await;
    Ok(())
}

/// The command for a move, and a host that keeps its replica.
async fn plan_move(stage: &mut Stage<'_>) -> anyhow::Result<(String, u32)> {
    let Region { region, hosts, .. } = regions(stage).await?.swap_remove(0);
    let to = stage.bed.nodes().filter(|node| !hosts.contains(node)).choose(&mut stage.random);
    let [from, stays] = hosts.sample_array(&mut stage.random).context("the region has too few hosts")?;
    Ok((
        format!("region move-replica --region {region} --from {from} --to {}", to.context("all nodes are hosts")?),
        stays,
    ))
}

pub async fn replica_move(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let (line, _) = plan_move(stage).await?;
    stage.fault.is_tolerated = true;
    operate(stage, line).await;
    Ok(())
}

/// The region then needs the replica that is leaving, until its successor has caught up.
pub async fn degraded_move(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let (line, down) = plan_move(stage).await?;
    (stage.fault.what, stage.fault.is_tolerated) = (format!("kill node {down}"), true);
    stage.bed.machine(down).await.kill().await?;
    operate(stage, format!("{line} --no-wait")).await;
    stage.fault.effect = stage.fault.effect.take().map(|_| "the move began while the node was down".into());
    stage.hold(&[], &[]).await;
    start(stage, &[down]).await
}

pub async fn node_change(stage: &mut Stage<'_>) -> anyhow::Result<()> {
    let (node, bed, key) = (stage.one_node(), stage.bed, stage.fault.start_ns);
    (stage.fault.what, stage.fault.is_tolerated) = (format!("remove node {node}, and add it with an empty disk"), true);
    bed.insist(&format!("node remove {node} --key remove-{key}")).await?;
    let mut machine = bed.machine(node).await;
    machine.kill().await?;
    machine.wipe()?;
    machine.configure(toml::toml! { join = true })?;
    machine.start()?;
    drop(machine);
    let added = bed.insist(&format!("node add {node} --key add-{key}")).await?;
    stage.fault.effect = Some(format!("operation {} is done", added["id"]));
    Ok(())
}
