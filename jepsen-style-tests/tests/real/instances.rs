//! Instances on real processes: the operator's commands, and a backup that is taken with players inside.

use std::time::Duration;

use anyhow::{Context, ensure};
use frontier::instances::CaveEnter;
use marchland::{Message, code_of};
use marchland_proto::client::Action;
use marchland_proto::client::input::What;
use serde_json::{Value, json};
use tokio::time::{Instant, timeout};

use crate::attempt::Client;
use crate::desk::{Desk, WITHIN};
use crate::patron::Patron;
use crate::scene::{Outcome, Scene};

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    cluster.start().await?;
    let desk = Desk::of(scene, &cluster);
    commands(&desk).await?;

    let guest = Patron::at(&cluster, 1)?.by("POST /guest", json!({ "device": "the secret of a device" })).await?;
    let (mut ada, mut bob) = (guest.enter("Ada").await??, guest.enter("Bob").await??);
    let doors = [profile(&desk, "Ada").await?, profile(&desk, "Bob").await?].map(|it| it["position"].clone());
    go(&mut ada, "cave.enter", CaveEnter { level: 3 }, Some("cave")).await?;
    go(&mut bob, "house.enter", (), Some("house")).await?;
    let take_backup = async {
        desk.admin(r#"service call shop.grant {"ore":2} --character Ada"#).await?;
        desk.admin("backup --out ~/backups").await?;
        anyhow::Ok([profile(&desk, "Ada").await?, profile(&desk, "Bob").await?])
    };
    let before = tokio::select! {
        before = take_backup => before?,
        Err(error) = stay(&mut ada) => return Err(error),
        Err(error) = stay(&mut bob) => return Err(error),
    };
    cluster.stop().await?;

    std::fs::remove_dir_all(cluster.data())?;
    desk.run("restore --from ~/backups --data ~/cluster").await?;
    cluster.start().await?;
    desk.until_well(&cluster, 3).await?;
    let caves = desk.admin("instance list --where boss_health=600").await?;
    ensure!(caves["instances"].as_array().map(Vec::len) == Some(1), "the cave is gone: {caves}");
    let guest = Patron::at(&cluster, 2)?.by("POST /guest", json!({ "device": "the secret of a device" })).await?;
    // A restored character stays inside only until its session times out, so each of them is brought in again.
    for (at, name) in ["Ada", "Bob"].into_iter().enumerate() {
        let mut client = guest.enter(name).await??;
        go(&mut client, "house.enter", (), Some("house")).await?;
        go(&mut client, "instance.leave", (), None).await?;
        let after = profile(&desk, name).await?;
        ensure!((&after["items"], &after["position"]) == (&before[at]["items"], &doors[at]), "{name} is {after}");
    }
    let houses = desk.admin("instance list --template house").await?;
    ensure!(houses["instances"].as_array().map(Vec::len) == Some(2), "{houses}");
    let found = cluster.verify().await?;
    ensure!(found.sound() && (found.characters, found.items) == (2, 2), "verify: {found:?}");
    cluster.stop().await?;
    Ok(Outcome::Shown("a cave and a house were restored, and their players returned with their items".into()))
}

async fn commands(desk: &Desk<'_>) -> anyhow::Result<()> {
    desk.refuses("instance spawn cellar", "cellar").await?;
    desk.refuses("instance spawn cave --param depth=1", "depth").await?;
    desk.refuses("instance spawn cave --param level=11", "`level` must be between 1 and 10").await?;
    let first = desk.admin("instance spawn cave --param level=2 --id test").await?;
    let again = desk.admin("instance spawn cave --id test").await?;
    ensure!(first["serial"].is_u64() && first["serial"] == again["serial"], "{first} and {again}");
    let shown = desk.admin("instance show test").await?;
    ensure!(shown["properties"]["boss"] == "alive", "{shown}");
    desk.admin("instance despawn test").await?;
    desk.refuses("instance show test", "test").await
}

async fn profile(desk: &Desk<'_>, name: &str) -> anyhow::Result<Value> {
    Ok(desk.admin(&format!("service query profile --character {name}")).await?["result"].clone())
}

/// Calls a route, and reads until it has succeeded and the client is shown this template, or the world.
pub async fn go(client: &mut Client, route: &str, request: impl Message, template: Option<&str>) -> anyhow::Result<()> {
    let seq = client.input(What::Action(Action { code: code_of(route), body: request.encode().into() }), 0)?;
    let arrived = async {
        let mut is_answered = false;
        while !is_answered || client.view.instance().map(|instance| instance.template.as_str()) != template {
            client.flush().await?;
            client.next().await?;
            for reply in client.view.take_replies().into_iter().filter(|reply| reply.command_seq == seq) {
                ensure!(reply.code == 0, "{route}: {}", String::from_utf8_lossy(&reply.body));
                is_answered = true;
            }
        }
        Ok(())
    };
    timeout(WITHIN, arrived).await.with_context(|| format!("{route} leads nowhere"))?
}

/// Keeps the connection alive, and fails if the client is no longer in an instance.
async fn stay(client: &mut Client) -> anyhow::Result<()> {
    let mut pinged = Instant::now();
    loop {
        client.next().await?;
        ensure!(client.view.instance().is_some(), "a player was sent out of its instance");
        if pinged.elapsed() > Duration::from_secs(2) {
            pinged = Instant::now();
            client.ping(0).await?;
        }
    }
}
