//! The demo's door and inn on real processes, with the commands that know maps by name.

use std::time::Duration;

use anyhow::{Context, ensure};
use frontier::movement::{DOOR, Sprint};
use marchland_edge::client::PlayerView;
use marchland_jepsen::cluster::Cluster;
use marchland_proto::client::Move;
use marchland_proto::client::input::What;
use marchland_types::{GroupId, RegionId, WorldId};
use serde_json::{Value, json};
use tokio::time::{Instant, timeout};

use crate::attempt::Client;
use crate::desk::{Desk, WITHIN};
use crate::instances::go;
use crate::patron::Patron;
use crate::scene::{Outcome, Scene};

/// Signs Ada in, and reads her first frame.
pub async fn enter(cluster: &Cluster, node: u32) -> anyhow::Result<Client> {
    let guest =
        Patron::at(cluster, node as usize)?.by("POST /guest", json!({ "device": "the secret of a device" })).await?;
    let mut client = guest.enter("Ada").await??;
    until(&mut client, "a frame", |view| view.tick() > 0).await.map(|()| client)
}

pub async fn until(client: &mut Client, what: &str, holds: impl Fn(&PlayerView) -> bool) -> anyhow::Result<()> {
    let read = async {
        let mut pinged = Instant::now();
        while !holds(&client.view) {
            client.next().await?;
            if pinged.elapsed() > Duration::from_secs(2) {
                pinged = Instant::now();
                client.ping(0).await?;
            }
        }
        Ok(())
    };
    timeout(WITHIN, read).await.with_context(|| format!("waiting for {what} at {:?}", client.view.own()))?
}

/// One second at this share of the speed.
async fn walk_south(client: &mut Client, z: f32) -> anyhow::Result<()> {
    for _ in 0..4 {
        let seq = client.input(What::Move(Move { x: 0.0, z, yaw: 0 }), 250)?;
        client.flush().await?;
        until(client, "a move", |view| (view.own().move_seq, view.own().move_left_ms) == (seq, 0)).await?;
    }
    Ok(())
}

pub fn place(view: &PlayerView) -> (&str, f32, f32) {
    (view.instance().map_or("world", |it| &it.template), view.own().x, view.own().z)
}

/// Returns her character as a game master sees it afterwards.
pub async fn sign_out(mut client: Client, desk: &Desk<'_>, cluster: &Cluster) -> anyhow::Result<Value> {
    client.goodbye().await?;
    let shown = async || anyhow::Ok(desk.admin("player show Ada").await?["characters"][0].clone());
    cluster
        .until("Ada is stored", async || shown().await.map(|it| it["online"] == false && it["position"].is_array()))
        .await?;
    shown().await
}

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&[])?;
    cluster.start_by_hand().await?;
    let (desk, mut ada) = (Desk::of(scene, &cluster), enter(&cluster, 1).await?);
    for (command, is_closed) in [("maps", false), ("maps --close inn", true), ("maps --open inn", false)] {
        let maps = desk.admin(command).await?["maps"].take();
        ensure!(maps == json!([{ "name": "inn", "region": null, "players": 0, "is_closed": is_closed }]), "{maps}");
    }
    desk.refuses("player move Ada --map inm", "no map").await?;
    desk.refuses("player move Ada --map inn --x 17 --z 1", "16 by 12 m").await?;
    desk.refuses("call anything --map inm", "no map").await?;
    desk.admin("player move Ada --x 143 --z 87").await?;
    until(&mut ada, "the closed door", |view| view.own().x == DOOR.x && view.obstacles().len() == 1).await?;
    go(&mut ada, "move.sprint", Sprint { is_on: true }, None).await?;
    ensure!(ada.view.own().gait.map(|gait| gait.speed) == Some(8.0), "{:?}", ada.view.own());
    walk_south(&mut ada, 1.0).await?;
    ensure!(ada.view.own().z < DOOR.y, "the closed door let her through");
    go(&mut ada, "door.toggle", (), None).await?;
    ensure!(ada.view.obstacles().is_empty());
    walk_south(&mut ada, 0.3).await?;
    until(&mut ada, "the inn", |view| view.instance().is_some()).await?;
    walk_south(&mut ada, 0.25).await?;
    let (inside, region) = (("inn", 8.0, ada.view.own().z), ada.view.newest().region);

    let leader = cluster.leader(GroupId::region(WorldId(1), RegionId(region))).await?;
    cluster.kill_node(leader).await?;
    let other = leader % 3 + 1;
    let stored = sign_out(enter(&cluster, other).await?, &desk, &cluster).await?;
    ensure!(stored["map"] == "inn" && stored["position"][0] == 8.0, "{stored}");
    let ada = enter(&cluster, other).await?;
    ensure!(place(&ada.view) == inside, "her first frame shows {:?}", place(&ada.view));
    sign_out(ada, &desk, &cluster).await?;
    let called = desk.admin("call --map inn").await?;
    ensure!(called["results"][0]["region"] == region, "{called}");

    cluster.start_node(leader)?;
    desk.until_well(&cluster, 3).await?;
    desk.admin("backup --out ~/backups").await?;
    cluster.stop_all().await?;
    std::fs::remove_dir_all(cluster.data())?;
    desk.run("restore --from ~/backups --data ~/cluster").await?;
    cluster.start().await?;
    let mut ada = enter(&cluster, 1).await?;
    ensure!(place(&ada.view) == inside, "after a restore she is at {:?}", place(&ada.view));
    for (to, expected) in [
        ("--x 2 --z 2", ("inn", 2.0, 2.0)),
        ("--map world --x 130 --z 86", ("world", 130.0, 86.0)),
        ("--map inn", ("inn", 8.0, 3.0)),
    ] {
        sign_out(ada, &desk, &cluster).await?;
        desk.admin(&format!("player move Ada {to}")).await?;
        ada = enter(&cluster, 1).await?;
        until(&mut ada, to, |view| place(view) == expected).await?;
    }
    let found = cluster.verify().await?;
    ensure!(found.sound() && found.characters == 1, "verify: {found:?}");
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("node {leader} was killed, and Ada came back at {inside:?}, also after a restore")))
}
