//! One patch renames an asset, moves a door, removes a map and grows the main one, while a node is killed.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;

use anyhow::{Context, bail, ensure};
use marchland_admin::client::ask_all;
use marchland_admin::health::Finding;
use marchland_jepsen::cluster::{Cluster, regions};
use marchland_types::{GroupId, GroupKind};
use serde_json::json;
use tokio::process::Child;
use tokio::time::timeout;

use crate::attempt::Client;
use crate::desk::{Desk, WITHIN};
use crate::failover::{all_here, end_bots, start_bots};
use crate::fixtures::{FIRST_SEASON, SECOND_SEASON};
use crate::maps::{enter, place, sign_out, until};
use crate::moving_borders::judge;
use crate::scene::{Outcome, Scene};
use crate::stored::start_four_bots;

const BOTS: usize = 4;
const WELL: (&str, f32, f32) = ("world", 40.0, 25.0);
/// West of where the first season's map ends.
const NEW_LAND: (&str, f32, f32) = ("world", -10.0, 10.0);

pub async fn run(demo: &Scene) -> anyhow::Result<Outcome> {
    let scene = &demo.with_game("first-season")?;
    let mut cluster = scene.cluster(&["--grid", "2x1"])?;
    cluster.start_by_hand().await?;
    let mut ada = enter(&cluster, 1).await?;
    Desk::of(scene, &cluster).admin("player move Ada --map cellar").await?;
    until(&mut ada, "the cellar", |view| view.instance().is_some()).await?;
    let bots = start_bots(scene, &cluster, "populate", BOTS)?;
    play(scene, cluster, ada, bots).await
}

/// The same for a world that the previous release has left.
pub async fn stored(demo: &Scene) -> anyhow::Result<Outcome> {
    let scene = &demo.with_game("first-season")?;
    let mut cluster = scene.cluster(&[])?;
    FIRST_SEASON.unpack(&scene.binary, &cluster.data()).await?;
    cluster.start_by_hand().await?;
    FIRST_SEASON.has_all(&cluster).await?;
    let bots = start_four_bots(scene, &mut cluster, "populate", "bot").await?;
    let desk = Desk::of(scene, &cluster);
    desk.until_well(&cluster, 3).await?;
    desk.admin("world upgrade").await?;
    let ada = enter(&cluster, 1).await?;
    play(scene, cluster, ada, bots).await
}

/// A stored world that has had the patch.
pub async fn patched(demo: &Scene) -> anyhow::Result<Outcome> {
    let scene = &demo.with_game("second-season")?;
    let mut cluster = scene.cluster(&[])?;
    SECOND_SEASON.unpack(&scene.binary, &cluster.data()).await?;
    cluster.start().await?;
    SECOND_SEASON.has_all(&cluster).await?;
    let found = has_second_season(&Desk::of(scene, &cluster), &cluster).await?;
    ensure!(place(&enter(&cluster, 1).await?.view) == NEW_LAND);
    cluster.stop().await?;
    Ok(Outcome::Shown(found))
}

async fn play(scene: &Scene, mut cluster: Cluster, mut ada: Client, mut bots: Child) -> anyhow::Result<Outcome> {
    let desk = Desk::of(scene, &cluster);
    let is_at_well = Cell::new(false);
    let operate = async {
        all_here(&cluster, BOTS + 1).await?;
        desk.until_crossing(&cluster, "bot-0").await?;
        let before = sessions(&cluster).await?;
        let preview = patch(scene, &mut cluster).await?;
        cluster.until("Ada is at the well", async || Ok(is_at_well.get())).await?;
        desk.until_crossing(&cluster, "bot-0").await?;
        let after = sessions(&cluster).await?;
        ensure!(before == after, "the sessions were {before:?}, and are {after:?}");
        Ok(preview)
    };
    let preview = tokio::select! {
        preview = operate => preview?,
        failed = watch(&mut ada, &is_at_well) => bail!("Ada: {failed:?}"),
    };
    sign_out(ada, &desk, &cluster).await?;
    cluster.stop_node(1).await?;
    start_patched(scene, &mut cluster, 1).await?;
    let acknowledged = judge(&end_bots(&mut bots).await?)?;
    let has_recovered = async || {
        let health = ask_all(&cluster.admin()?).await.health();
        let findings = Vec::from_iter(health.findings.iter().map(|it| &it.finding));
        ensure!(health.serving == 3 && matches!(findings[..], [Finding::UnclaimedGoods]), "{findings:?}");
        Ok(true)
    };
    cluster.until("`health` reports only the goods that the patch has left", has_recovered).await?;

    let mut ada = enter(&cluster, 1).await?;
    desk.admin("player move Ada --x -10 --z 10").await?;
    until(&mut ada, "the new land", |view| place(view) == NEW_LAND).await?;
    sign_out(ada, &desk, &cluster).await?;
    let found = has_second_season(&desk, &cluster).await?;
    cluster.stop_all().await?;
    Ok(Outcome::Shown(format!("{acknowledged} commands kept, and no session ended; {found}\n{preview}")))
}

/// Keeps the connection alive. Returns only with an error.
async fn watch(ada: &mut Client, is_at_well: &Cell<bool>) -> anyhow::Result<()> {
    loop {
        let tick = ada.view.tick();
        until(ada, "a frame", |view| view.tick().abs_diff(tick) > 10).await?;
        is_at_well.set(place(&ada.view) == WELL);
        ada.ping(0).await?;
    }
}

/// The epoch of each character's session, which a new sign-in would raise.
async fn sessions(cluster: &Cluster) -> anyhow::Result<BTreeMap<u64, u64>> {
    let found = RefCell::new(BTreeMap::new());
    // A character that is crossing a border is in neither region.
    let has_all = async || {
        let all = regions(&cluster.admin()?).await?.into_values().flat_map(|region| region.sessions);
        found.borrow_mut().extend(all.map(|it| (it.character, it.epoch)));
        Ok(found.borrow().len() == BOTS + 1)
    };
    cluster.until("all players have sessions", has_all).await?;
    Ok(found.take())
}

async fn start_patched(scene: &Scene, cluster: &mut Cluster, node: u32) -> anyhow::Result<()> {
    let mut launch = scene.with_game("second-season")?.binary.launch();
    launch.options.push("--await-rules".into());
    cluster.launch_as(node, launch)?;
    cluster.node_ready(node).await
}

/// Node 1, which has Ada's connection, keeps the old build. Returns the output of the dry run.
async fn patch(scene: &Scene, cluster: &mut Cluster) -> anyhow::Result<String> {
    let desk = Desk::of(scene, cluster);
    for node in [2, 3] {
        desk.admin(&format!("node safe-to-stop {node} --wait 60")).await?;
        cluster.stop_node(node).await?;
        start_patched(scene, cluster, node).await?;
    }
    desk.admin("node safe-to-stop 2 --wait 60").await?;
    let preview = desk.run("admin --ready-file READY world upgrade --dry-run").await?;
    for part in ["asset wood: renamed", "moved (entities: 1)", "map cellar: removed (characters: 1", "-> (-16, 0)"] {
        ensure!(preview.contains(part), "{preview}");
    }
    let as_json = desk.admin("world upgrade --dry-run").await?;
    ensure!(as_json["changed"] == 0 && as_json["patch"][0]["goods"] == 100 * (BOTS + 1), "{as_json}");
    ensure!(upgraded_owner(cluster).await?.is_none(), "the dry run has upgraded a region");

    let kill_first_owner = async {
        loop {
            if let Some(node) = upgraded_owner(cluster).await? {
                return cluster.kill_node(node).await.map(|()| node);
            }
        }
    };
    let (first_try, killed) = tokio::join!(desk.admin("world upgrade"), timeout(WITHIN, kill_first_owner));
    start_patched(scene, cluster, killed.with_context(|| format!("no region was upgraded: {first_try:?}"))??).await?;
    if first_try.is_err() {
        desk.admin("world upgrade --like 2").await?;
    }
    Ok(preview)
}

/// A node with the new build that owns a region.
async fn upgraded_owner(cluster: &Cluster) -> anyhow::Result<Option<u32>> {
    for node in [2, 3] {
        let status = cluster.status(node).await?;
        let mut own = status.groups.iter().filter(|it| GroupId(it.group).kind() == Some(GroupKind::Region));
        if own.any(|it| it.owner && it.rules == status.rules) {
            return Ok(Some(node));
        }
    }
    Ok(None)
}

async fn has_second_season(desk: &Desk<'_>, cluster: &Cluster) -> anyhow::Result<String> {
    let doors = desk.admin("call doors").await?;
    let by_region = [0, 1].map(|region| &doors["results"][region]["result"]["x"]);
    ensure!(by_region == [&json!([]), &json!([51.0])], "{doors}");
    let unclaimed = desk.admin("ledger unclaimed").await?;
    ensure!(unclaimed["parcels"][0]["goods"].as_str().is_some_and(|it| it.ends_with(" timber")), "{unclaimed}");
    ensure!(desk.admin("maps").await?["maps"] == json!([]));
    let found = cluster.verify().await?;
    ensure!(found.sound() && found.assets.iter().map(|it| &it.asset).eq(["coin", "timber"]), "verify: {found:?}");
    Ok(json!(found.assets).to_string())
}
