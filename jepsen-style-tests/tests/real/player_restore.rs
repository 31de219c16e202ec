//! A game master helps one player from a backup, with the plain binary against a game's own cluster.

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::Cluster;
use serde_json::json;

use crate::desk::Desk;
use crate::economy::coins;
use crate::maps::sign_out;
use crate::patron::{PASSWORD, Patron, credentials};
use crate::scene::{Outcome, Scene};

async fn start(cluster: &mut Cluster) -> anyhow::Result<Patron> {
    cluster.start().await?;
    let ada = Patron::at(cluster, 1)?.by("POST /sign-up", credentials("ada", PASSWORD)).await?;
    ada.does("POST /characters", json!({ "name": "Ada" })).await?;
    Ok(ada)
}

/// The start of a command line with a certificate of this role.
pub async fn staff(desk: &Desk<'_>, cluster: &Cluster, role: &str) -> anyhow::Result<String> {
    let plan: toml::Table = std::fs::read_to_string(cluster.data().join("cluster.toml"))?.parse()?;
    let (name, node) = (plan["cluster"].as_str().context("no name")?, &cluster.ready()?.nodes[0]);
    desk.run(&format!("certs operator --cluster {name} --name gil --role {role} --authority ~/cluster --out ~/{role}"))
        .await?;
    let files = format!("--certificate ~/{role}.pem --key ~/{role}.key --token-file ~/cluster/admin.token");
    Ok(format!("admin --endpoint {} --authority ~/cluster/authority.pem {files}", node.grpc))
}

/// Leaves a backup of another world, in which another Ada is in a pooled region.
async fn in_the_demo(scene: &Scene) -> anyhow::Result<()> {
    let scene = Scene { folder: scene.folder.join("demo"), binary: scene.binary.clone() };
    std::fs::create_dir(&scene.folder)?;
    let mut cluster = scene.cluster(&[])?;
    let (ada, desk) = (start(&mut cluster).await?, Desk::of(&scene, &cluster));
    let _session = ada.enter("Ada").await??;
    desk.admin("player move Ada --map inn").await?;
    cluster.until("Ada is in the inn", async || Ok(desk.admin("maps").await?["maps"][0]["players"] == 1)).await?;
    desk.admin("backup --out ~/backups").await?;
    let same = desk.run("admin --ready-file READY player compare Ada --from ~/backups").await?;
    // A cooldown moves whenever its region stalls.
    let is_expected = |line: &str| line.starts_with("  ") || ["no differences", "component hands"].contains(&line);
    ensure!(same.starts_with("Ada (id 1) in backup 1") && same.lines().skip(1).all(is_expected), "{same}");
    desk.refuses("player restore Ada --from ~/backups --backup 1 --component Bag --reason x", "not among").await?;
    cluster.stop().await.map(drop)
}

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    in_the_demo(scene).await?;
    let mut cluster = scene.with_game("skills")?.cluster(&["--grid", "2x1"])?;
    let (ada, desk) = (start(&mut cluster).await?, Desk::of(scene, &cluster));
    let (master, viewer) = (staff(&desk, &cluster, "game-master").await?, staff(&desk, &cluster, "viewer").await?);
    let until_done = async |line: &str| {
        let is_done = async || Ok(desk.run(&format!("{master} {line}")).await?.contains("done"));
        cluster.until(line, is_done).await
    };
    let train = |level| format!(r#"service call train {{"level":{level}}} --character Ada --once train-{level}"#);
    let compare = async |backup| desk.admin(&format!("player compare --id 1 --from ~/backups --backup {backup}")).await;
    let restore = |name, backup| {
        format!(
            "player restore {name} --from ~/backups --backup {backup} --component Skills --reason bug --once {backup}"
        )
    };

    // She has not played in backup 1, is online in 2, and is in a vault in 3.
    desk.admin("backup --out ~/backups").await?;
    let session = ada.enter("Ada").await??;
    until_done(&train(7)).await?;
    until_done("ledger grant Ada coin 50 --reason quest --once quest").await?;
    desk.admin("backup --out ~/backups").await?;
    until_done(&train(3)).await?;
    until_done("ledger confiscate Ada coin 20 --reason mistake --once mistake").await?;
    sign_out(session, &desk, &cluster).await?;
    desk.admin("backup --out ~/backups").await?;
    desk.refuses(&restore("Ada", 1), "not in backup 1").await?;
    desk.refuses("player compare Ada --from ~/demo/backups", "another character").await?;
    desk.refuses("player restore Ada --from ~/backups --component Skills --reason bug", "--backup").await?;
    desk.fails(&format!("{viewer} player compare Ada --from ~/backups"), "game-master role").await?;
    desk.fails(&format!("{viewer} service call marchland.character.restore --character Ada"), "game-master role")
        .await?;

    desk.admin("player rename Ada --to Eve").await?;
    let (found, skills) =
        (compare(2).await?, json!({ "then": { "level": 7 }, "now": { "level": 3 }, "refusal": null }));
    ensure!(found["components"] == json!({ "Skills": skills }), "{found}");
    let shown = desk.run(&format!("{master} player compare Eve --from ~/backups --backup 2")).await?;
    ensure!(shown.contains("asset coin: 50 then, 30 now") && shown.contains("ledger statement id:1"), "{shown}");
    ensure!(desk.run(&format!("{master} {}", restore("Eve", 2))).await?.contains("queued"));
    let session = ada.enter("Eve").await??;
    for _ in 0..2 {
        until_done(&restore("Eve", 2)).await?;
        until_done(found["grants"][0].as_str().context("no grant")?).await?;
    }
    desk.admin(found["grants"][0].as_str().context("no grant")?).await?;
    let history = desk.admin("player history Eve").await?.to_string();
    ensure!(history.matches("20 granted").count() == 1, "two game masters have made good one loss: {history}");
    let found = compare(2).await?;
    ensure!(found["components"] == json!({}) && found["goods"] == json!({}), "{found}");
    until_done(&restore("Eve", 3)).await?;
    ensure!(compare(2).await?["components"]["Skills"] == skills && coins(&cluster).await?["held"] == 50);
    let audit = desk.admin("operation list --lookups --count 50").await?.to_string();
    ensure!(audit.contains(r#"on id:1 [\"Skills\"] from backup 3"#) && audit.contains("compare --id 1"), "{audit}");

    drop(session);
    ada.does("DELETE /characters/1", json!(null)).await?;
    desk.refuses(&restore("--id 1", 2), "undelete").await?;
    let account = desk.admin("player show --user ada").await?["account"].take();
    desk.admin(&format!("player erase --user ada --confirm {}", account.as_str().context("no account")?)).await?;
    desk.refuses("player compare --id 1 --from ~/backups", "no such character").await?;
    cluster.stop().await?;
    Ok(Outcome::Shown(shown))
}
