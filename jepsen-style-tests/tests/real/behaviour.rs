//! A world of the released `App` template keeps behaviour 1 under this build, until it is upgraded.

use std::collections::BTreeSet;

use anyhow::ensure;
use marchland::BEHAVIOUR;
use marchland_jepsen::cluster::Cluster;
use serde_json::{Value, json};

use crate::desk::Desk;
use crate::fixtures::APP;
use crate::scene::{Outcome, Scene};

pub async fn running(scene: &Scene) -> anyhow::Result<Outcome> {
    let scene = &scene.with_game("meadow")?;
    let mut cluster = scene.cluster(&[])?;
    let desk = Desk::of(scene, &cluster);
    APP.unpack(&scene.binary, &cluster.data()).await?;
    let hashes = replay(&desk).await?;
    ensure!(hashes == 730, "{hashes} hashes were compared");

    cluster.start_by_hand().await?;
    desk.until_well(&cluster, 3).await?;
    has_behaviour(&cluster, 1).await?;
    let health = desk.admin("health").await?;
    ensure!(health["notices"][0]["kind"] == "upgrade_due", "{health}");
    desk.refuses("message list", "behaviour 1").await?;
    cluster.stop_node(3).await?;
    desk.refuses("world upgrade", "run an older one or do not respond: 3").await?;
    cluster.start_node(3)?;
    desk.until_well(&cluster, 3).await?;

    let upgraded = desk.admin("world upgrade").await?;
    ensure!(upgraded["changed"] == 2 && upgraded["raised_behaviour"] == BEHAVIOUR, "{upgraded}");
    has_behaviour(&cluster, BEHAVIOUR).await?;
    let notices = desk.admin("health").await?["notices"].take();
    ensure!(notices == json!([]), "{notices}");
    desk.refuses("world upgrade", "no reachable node has newer rules").await?;
    cluster.stop_all().await?;
    replay(&desk).await?;
    Ok(Outcome::Shown(format!("{hashes} recorded hashes match; the upgrade waited for all nodes")))
}

pub async fn stopped(scene: &Scene) -> anyhow::Result<Outcome> {
    let scene = &scene.with_game("meadow")?;
    let mut cluster = scene.cluster(&["--upgrade"])?;
    APP.unpack(&scene.binary, &cluster.data()).await?;
    cluster.start().await?;
    has_behaviour(&cluster, BEHAVIOUR).await?;
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("behaviour {BEHAVIOUR}, with the same rules")))
}

/// Replays the stored regions from their genesis, and returns the number of hashes that match.
async fn replay(desk: &Desk<'_>) -> anyhow::Result<u64> {
    let mut hashes = 0;
    for region in 1..=2 {
        let report = desk.run(&format!("replay --data ~/cluster/node-1 --region {region} --summary --json")).await?;
        hashes += serde_json::from_str::<Value>(&report)?["summary"]["hashes_equal"].as_u64().unwrap_or(0);
    }
    Ok(hashes)
}

async fn has_behaviour(cluster: &Cluster, version: u32) -> anyhow::Result<()> {
    // Its cut also brings every replica up to date.
    APP.has_all(cluster).await?;
    let groups = cluster.status(1).await?.groups;
    let found: BTreeSet<_> = groups.iter().filter(|it| it.rules.is_some()).map(|it| it.behaviour).collect();
    ensure!(found == [version].into(), "the regions have behaviours {found:?}");
    Ok(())
}
