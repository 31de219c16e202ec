//! A 3D level on real processes.

use anyhow::ensure;
use marchland_edge::client::PlayerView;
use marchland_proto::client::Move;
use marchland_proto::client::input::What;
use marchland_types::limits::JUMP;
use marchland_types::{GroupId, RegionId, WorldId};

use crate::desk::Desk;
use crate::maps::{enter, sign_out, until};
use crate::scene::{Outcome, Scene};

const YARD: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../region-node/maps/tests/levels/yard.level");

fn feet(view: &PlayerView) -> [f32; 3] {
    [view.own().x, view.own().y, view.own().z]
}

pub async fn run(scene: &Scene) -> anyhow::Result<Outcome> {
    let mut cluster = scene.cluster(&["--map", YARD])?;
    cluster.start_by_hand().await?;
    let leader = cluster.leader(GroupId::region(WorldId(1), RegionId(1))).await?;
    let (desk, mut ada) = (Desk::of(scene, &cluster), enter(&cluster, leader % 3 + 1).await?);
    for (to, y) in [("", 0.0), (" --y 5", 3.0)] {
        desk.admin(&format!("player move Ada --x -2 --z -16{to}")).await?;
        until(&mut ada, "the move", |view| feet(view) == [-2.0, y, -16.0]).await?;
    }
    // She sends nothing more, so the next owner must complete the jump.
    ada.input(What::Move(Move { x: 1.0, z: 0.0, yaw: JUMP }), 50)?;
    ada.flush().await?;
    until(&mut ada, "the jump", |view| view.own().x > -2.0).await?;
    cluster.kill_node(leader).await?;
    let landing = [1.5, 3.0, -16.0];
    until(&mut ada, "the landing", |view| feet(view) == landing).await?;
    ensure!(sign_out(ada, &desk, &cluster).await?["height"] == 3.0);

    cluster.start_node(leader)?;
    desk.until_well(&cluster, 3).await?;
    desk.admin("backup --out ~/backups").await?;
    cluster.stop_all().await?;
    std::fs::remove_dir_all(cluster.data())?;
    desk.run("restore --from ~/backups --data ~/cluster").await?;
    cluster.start().await?;
    let ada = enter(&cluster, 1).await?;
    ensure!(feet(&ada.view) == landing, "after a restore she is at {:?}", feet(&ada.view));
    let found = cluster.verify().await?;
    ensure!(found.sound() && found.characters == 1, "verify: {found:?}");
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("node {leader} was killed, and Ada landed at {landing:?}, where a restore found her")))
}
