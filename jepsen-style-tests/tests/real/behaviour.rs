//! How a stored world reaches this build's behaviour: by an upgrade, by a migration at its opening, or not at all.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::ensure;
use marchland_jepsen::cluster::Cluster;
use marchland_types::behaviour::{LATEST, OLDEST};
use serde_json::Value;

use crate::desk::Desk;
use crate::fixtures::{INSTANCES, MAPS, RELEASE_0_2, Stored, unpack_cluster};
use crate::lost_folder::lose_folder;
use crate::scene::{Outcome, Scene};

/// A world of the previous release keeps its behaviour until all nodes can take the upgrade.
pub async fn running(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    let desk = Desk::of(scene, &cluster);
    RELEASE_0_2.unpack(&scene.binary, &cluster.data()).await?;
    cluster.start_by_hand().await?;
    desk.until_well(&cluster, 3).await?;
    has_behaviour(&RELEASE_0_2, &cluster, OLDEST).await?;
    let is_due = async || anyhow::Ok(desk.admin("health").await?["notices"].to_string().contains("upgrade_due"));
    ensure!(is_due().await?, "health does not report that an upgrade is due");
    cluster.stop_node(3).await?;
    desk.refuses("world upgrade", "run an older one or do not respond: 3").await?;
    cluster.start_node(3)?;
    desk.until_well(&cluster, 3).await?;

    let upgraded = desk.admin("world upgrade").await?;
    ensure!(upgraded["raised_behaviour"] == LATEST, "{upgraded}");
    ensure!(upgraded["changed"] == upgraded["regions"] && upgraded["operation"].is_u64(), "{upgraded}");
    has_behaviour(&RELEASE_0_2, &cluster, LATEST).await?;
    ensure!(!is_due().await?, "health still reports that an upgrade is due");
    let repeated = desk.admin("world upgrade").await?;
    ensure!(repeated["changed"] == 0 && repeated["operation"] == upgraded["operation"], "{repeated}");
    let has_no_name = async || {
        // The other fields show present names in place of the stored ids.
        let stored = |record: &Value| format!("{} {} {}\n", record["what"], record["reason"], record["note"]);
        let list = desk.admin("operation list").await?;
        let records: String = list.as_array().into_iter().flatten().map(stored).collect();
        Ok(records.contains("player mute --id ") && !records.contains("talker-0"))
    };
    cluster.until("the audit log names the muted character by its id", has_no_name).await?;
    cluster.stop_all().await?;
    desk.run("replay --data ~/cluster/node-1 --region 1 --summary").await?;
    Ok(Outcome::Shown("the upgrade waited for all nodes, and the log replays across it".into()))
}

/// `up --upgrade` takes a stopped world from behaviour 4 to the latest.
pub async fn stopped(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--upgrade"])?;
    MAPS.unpack(&scene.binary, &cluster.data()).await?;
    cluster.start().await?;
    has_behaviour(&MAPS, &cluster, LATEST).await?;
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("behaviour {LATEST}, with the same rules")))
}

/// The logs of a migrated world begin with entries that this build cannot apply, so a new replica needs a peer's state.
pub async fn migrated(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    let desk = Desk::of(scene, &cluster);
    INSTANCES.unpack(&scene.binary, &cluster.data()).await?;
    cluster.start_by_hand().await?;
    has_behaviour(&INSTANCES, &cluster, OLDEST).await?;
    lose_folder(&mut cluster, 1).await?;
    cluster.start_node(1)?;
    cluster.node_ready(1).await?;
    desk.until_well(&cluster, 3).await?;
    has_behaviour(&INSTANCES, &cluster, OLDEST).await?;
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("behaviour {OLDEST}, also on a node that lost its folder")))
}

/// A killed world whose log has ticks of an older behaviour is refused, and none of its files changes.
pub async fn killed(demo: &Scene) -> anyhow::Result<Outcome> {
    let meadow = &demo.with_game("meadow")?;
    for (scene, name) in [(demo, "killed-behaviour-5"), (demo, "upgraded-behaviour-5"), (meadow, "cluster-app")] {
        let cluster = scene.cluster(&[])?;
        let (desk, data) = (Desk::of(scene, &cluster), cluster.data());
        unpack_cluster(name, &scene.binary, &data).await?;
        let before = files_in(&data)?;
        for command in ["up --data ~/cluster", "up --data ~/cluster --upgrade"] {
            desk.fails(command, "Start the world with Marchland 0.2.0, run `marchland admin world upgrade`").await?;
        }
        desk.fails("replay --data ~/cluster/node-1 --region 1 --summary", "0.2.0").await?;
        let after = files_in(&data)?;
        let is_changed = |path: &&PathBuf| before.get(*path) != after.get(*path);
        let changed = BTreeSet::from_iter(before.keys().chain(after.keys()).filter(is_changed));
        ensure!(changed.is_empty(), "the refusal of {name} has changed {changed:?}");
        std::fs::remove_dir_all(data)?;
    }
    Ok(Outcome::Shown("worlds of behaviours 5 and 1 are refused, byte for byte as they were".into()))
}

fn files_in(folder: &Path) -> anyhow::Result<BTreeMap<PathBuf, Vec<u8>>> {
    let mut files = BTreeMap::new();
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            files.extend(files_in(&path)?);
        } else {
            files.insert(path.clone(), std::fs::read(path)?);
        }
    }
    Ok(files)
}

async fn has_behaviour(stored: &Stored, cluster: &Cluster, version: u32) -> anyhow::Result<()> {
    // Its cut also brings every replica up to date.
    stored.has_all(cluster).await?;
    let groups = cluster.status(1).await?.groups;
    let found: BTreeSet<_> = groups.iter().filter(|it| it.rules.is_some()).map(|it| it.behaviour).collect();
    ensure!(found == [version].into(), "the regions have behaviours {found:?}");
    Ok(())
}
