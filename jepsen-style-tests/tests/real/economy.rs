//! The demo's economy on real processes: kills, backups, restores, an erasure, new machines and a staging copy.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::{Cluster, kill};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep_until};

use crate::desk::Desk;
use crate::failover::{all_here, end_bots, start_bots};
use crate::moving_borders::judge;
use crate::patron::{PASSWORD, Patron, credentials};
use crate::placement::until_even;
use crate::scene::{Outcome, Scene, setting};

const KILL_EVERY: Duration = Duration::from_secs(10);

/// Verifies the world, and returns the balance of its currency.
pub async fn coins(cluster: &Cluster) -> anyhow::Result<Value> {
    let found = cluster.verify().await?;
    ensure!(found.sound(), "verify: {found:?}");
    Ok(json!(found.assets.iter().find(|it| it.asset == "coin").context("verify has not counted the coins")?))
}

pub async fn kills(scene: &Scene) -> anyhow::Result<Outcome> {
    let kills = setting("MARCHLAND_KILLS", 6)? as u32;
    // Twelve traders overload a development build, and then finish no trade.
    let players =
        setting("MARCHLAND_PLAYERS", if std::env::var_os("MARCHLAND_BIN").is_some() { 12 } else { 4 })? as usize;
    let mut cluster = scene.cluster(&["--grid", "2x2", "--open-ground-m", "64"])?;
    cluster.start_by_hand().await?;
    let (desk, mut bots) = (Desk::of(scene, &cluster), start_bots(scene, &cluster, "trade", players)?);
    all_here(&cluster, players).await?;
    let began = Instant::now();
    let mut confiscated = 0;
    for round in 1..=kills {
        sleep_until(began + KILL_EVERY * round).await;
        let node = round % 3 + 1;
        let (killed, taken) = tokio::join!(cluster.kill_node(node), police(&desk, round));
        confiscated += killed.and(taken)?;
        if round == kills.div_ceil(2) {
            let backup = desk.admin("backup --out ~/backups").await?;
            ensure!(backup["sound"] == true, "{backup}");
        }
        cluster.start_node(node)?;
        cluster.node_ready(node).await?;
        coins(&cluster).await?;
    }
    let (took, report) = (began.elapsed(), end_bots(&mut bots).await?);
    judge(&report)?;
    let (trade, before) = (&report["trade"], coins(&cluster).await?);
    let has_used_all = trade["succeeded"].as_object().is_some_and(|all| all.values().all(|count| count != 0));
    ensure!(has_used_all && trade["failed"] == 0, "{trade}");
    ensure!(before["burned_by_cause"]["confiscated"] == confiscated, "{confiscated} were reported: {before}");
    desk.until_well(&cluster, 3).await?;
    cluster.stop_all().await?;
    let (restored, handoffs) = (restore(scene, &mut cluster).await?, &report["handoffs"]);
    cluster.stop().await?;
    Ok(Outcome::Shown(format!(
        "{kills} kills in {took:.0?}, {handoffs} handoffs; {trade}; {before}; restored: {restored}"
    )))
}

/// Mails coins to everyone, and confiscates some from one bot. Returns how many that has taken.
async fn police(desk: &Desk<'_>, round: u32) -> anyhow::Result<u64> {
    let letter = json!({ "text": "Sorry", "goods": "coin" });
    desk.admin(&format!("service call mail.post_to_all {letter} --on outage-{round}")).await?;
    let taken = desk.admin(&format!("ledger confiscate id:{} coin 7 --reason cheating", round % 4 + 1)).await?;
    taken["result"]["total"].as_u64().with_context(|| format!("no total in {taken}"))
}

async fn restore(scene: &Scene, cluster: &mut Cluster) -> anyhow::Result<Value> {
    std::fs::remove_dir_all(cluster.data())?;
    Desk::of(scene, cluster).run("restore --from ~/backups --data ~/cluster").await?;
    cluster.start().await?;
    coins(cluster).await
}

/// Repeats a grant, as a shop does, until it has run.
async fn grant(desk: &Desk<'_>, cluster: &Cluster, asset: &str, key: &str) -> anyhow::Result<()> {
    let command = format!("ledger grant Ida {asset} 7 --reason paid --once {asset}-{key}");
    cluster.until("the grant has run", async || Ok(desk.admin(&command).await?["status"] == "done")).await
}

/// The ids of Ida's items, once the ledger has so many lines for her.
async fn items(desk: &Desk<'_>, cluster: &Cluster, count: usize) -> anyhow::Result<BTreeSet<String>> {
    let lines = async || desk.admin("ledger statement Ida").await?["lines"].as_array().cloned().context("no lines");
    cluster.until("the ledger has all lines", async || Ok(lines().await?.len() == count)).await?;
    Ok(lines().await?.iter().filter_map(|line| Some(line["item"].as_str()?.to_owned())).collect())
}

pub async fn ledger(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--open-ground-m", "64"])?;
    cluster.start().await?;
    let (desk, ida) =
        (Desk::of(scene, &cluster), Patron::at(&cluster, 1)?.by("POST /sign-up", credentials("ida", PASSWORD)).await?);
    ida.does("POST /characters", json!({ "name": "Ida" })).await?;
    desk.refuses("ledger grant Ida coins 1 --reason typo", "no asset").await?;
    let _session = ida.enter("Ida").await??;
    grant(&desk, &cluster, "coin", "early").await?;
    desk.admin("backup --out ~/backups").await?;
    let _session = ida.enter("Ida").await??;
    grant(&desk, &cluster, "hat", "late").await?;
    let lost = items(&desk, &cluster, 8).await?;
    cluster.stop().await?;

    // The shop repeats both grants. Only the one that the restore has undone applies, and its items get new ids.
    restore(scene, &mut cluster).await?;
    let ida = Patron::at(&cluster, 1)?.by("POST /sign-in", credentials("ida", PASSWORD)).await?;
    let _session = ida.enter("Ida").await??;
    grant(&desk, &cluster, "coin", "early").await?;
    grant(&desk, &cluster, "hat", "late").await?;
    let hats = items(&desk, &cluster, 8).await?;
    ensure!(hats.len() == 7 && hats.is_disjoint(&lost), "{hats:?} after {lost:?}");
    let supply = desk.admin("ledger supply coin").await?;
    ensure!(supply["chart"]["series"][0]["values"][89] == 7.0, "{supply}");

    desk.admin("player ban Ida --for 1h --reason cheating").await?;
    ensure!(coins(&cluster).await?["burned"] == 0);
    let is_offline = async || Ok(desk.admin("player show Ida").await?["characters"][0]["online"] == false);
    cluster.until("Ida has left", is_offline).await?;
    for command in ["coin 2", "coin 2", "hat 1"] {
        desk.admin(&format!("ledger confiscate Ida {command} --reason cheating --once {}", &command[..3])).await?;
    }
    let owned = desk.admin("ledger owned Ida").await?;
    ensure!(owned["goods"][0]["count"] == 5 && owned["goods"].as_array().map(Vec::len) == Some(7), "{owned}");
    let export = desk.admin("player export --user ida").await?;
    desk.admin(&format!("player erase --user ida --confirm {}", export["account"].as_str().context("no account")?))
        .await?;
    let history = format!("ledger item {}", hats.last().context("no hat")?);
    cluster.until("the hat is burned", async || Ok(desk.admin(&history).await?["holder"] == "burned")).await?;
    ensure!(coins(&cluster).await?["burned_by_cause"]["character erased"] == 5);
    cluster.stop().await?;
    Ok(Outcome::Shown("grants apply once around a restore, and an erasure in a vault burns".into()))
}

pub async fn machines(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--open-ground-m", "64"])?;
    cluster.start().await?;
    let (desk, ida) =
        (Desk::of(scene, &cluster), Patron::at(&cluster, 1)?.by("POST /sign-up", credentials("ida", PASSWORD)).await?);
    ida.does("POST /characters", json!({ "name": "Ida" })).await?;
    let _session = ida.enter("Ida").await??;
    grant(&desk, &cluster, "coin", "live").await?;
    grant(&desk, &cluster, "hat", "live").await?;
    let before = (items(&desk, &cluster, 8).await?, coins(&cluster).await?);
    desk.admin("backup --out ~/backups").await?;

    let staging = Scene { folder: scene.folder.join("staging"), binary: scene.binary.clone() };
    std::fs::create_dir(&staging.folder)?;
    desk.run("restore --from ~/backups --data ~/staging/cluster --name staging").await?;
    let mut copy = staging.cluster(&[])?;
    copy.start().await?;
    let ida = Patron::at(&copy, 1)?.by("POST /sign-in", credentials("ida", PASSWORD)).await?;
    let _session = ida.enter("Ida").await??;
    grant(&Desk::of(&staging, &copy), &copy, "coin", "staging").await?;
    ensure!(coins(&copy).await?["held"] == 14);
    copy.stop().await?;

    desk.run("up --data ~/cluster --add-node 3").await?;
    until_even(&cluster, &[1, 2, 3, 4, 5, 6]).await?;
    kill(cluster.ready()?.nodes[0].pid)?;
    for node in 1..=3 {
        desk.admin(&format!("node remove {node}")).await?;
    }
    until_even(&cluster, &[4, 5, 6]).await?;
    let verified: Value = serde_json::from_str(&desk.run("verify --ready-file READY --json").await?)?;
    ensure!(verified["assets"].as_array().is_some_and(|all| all.contains(&before.1)), "{verified} after {before:?}");
    ensure!(items(&desk, &cluster, 8).await? == before.0);
    Ok(Outcome::Shown("a copy has its own goods, and the ledger outlives the first three machines".into()))
}
