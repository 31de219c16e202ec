//! `marchland dev` on a game in GDScript.

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, ensure};
use marchland_admin::client::ask_all;
use marchland_admin::health::Finding;
use marchland_jepsen::cluster::{ReadyFile, free_base_port, signal};
use marchland_region_core::Pcg;
use tokio::process::Child;

use crate::scene::{Outcome, Scene};

const STOPPED_WITHIN: Duration = Duration::from_secs(60);

const POSTS: &str = "extends MarchlandRules

func plugin(app: App) -> void:
	app.component(Wall).on_character_created(fence)

func fence(ctx: Ctx, who: Entity) -> void:
	for i in 300:
		var post := Wall.new()
		post.size = Vector2(0.1, 0.1)
		ctx.spawn(ctx.position(who) + Vector2(i * 0.01, 1), post)
";

/// A map of random walls. They take 148 KiB, and cannot be compressed.
fn maze() -> String {
    const SIDE: u32 = 1100;
    let mut random = Pcg::new(1, 0);
    let tiles = Vec::from_iter((0..SIDE * SIDE).map(|_| ["0", "1"][random.below(2) as usize])).join(",");
    format!(
        r#"<map orientation="orthogonal" width="{SIDE}" height="{SIDE}" tilewidth="16" tileheight="16">
 <tileset firstgid="1" name="rock" tilewidth="16" tileheight="16" tilecount="1" columns="0"><tile id="0"/></tileset>
 <layer name="solid" width="{SIDE}" height="{SIDE}"><data encoding="csv">{tiles}</data></layer>
</map>"#
    )
}

/// Returns the game's folder.
async fn new_game(scene: &Scene) -> anyhow::Result<PathBuf> {
    let created =
        scene.binary.command().args(["new", "game", "--gdscript"]).current_dir(&scene.folder).output().await?;
    ensure!(created.status.success(), "{created:?}");
    Ok(scene.folder.join("game"))
}

fn start(scene: &Scene, game: &Path, output: &Path, options: &[&str]) -> anyhow::Result<Child> {
    let mut dev = scene.binary.command();
    dev.args(["dev", "--data", "..", "--", "--base-port", &free_base_port()?.to_string()]).args(options);
    Ok(dev.current_dir(game).stdout(std::fs::File::create(output)?).spawn()?)
}

async fn stop(mut dev: Child) -> anyhow::Result<()> {
    signal(dev.id().context("dev has exited")?, libc::SIGTERM)?;
    ensure!(tokio::time::timeout(STOPPED_WITHIN, dev.wait()).await??.success(), "dev did not stop cleanly");
    Ok(())
}

pub async fn cut_view(scene: &Scene) -> anyhow::Result<Outcome> {
    let (game, output) = (new_game(scene).await?, scene.folder.join("dev.log"));
    std::fs::write(game.join("rules/posts.gd"), POSTS)?;
    std::fs::write(game.join("content/maze.tmx"), maze())?;
    let dev = start(scene, &game, &output, &["--bots", "1"])?;
    let cluster = scene.cluster(&[])?;
    for warning in ["warning: a player has more than 256", "warning: the walls of \"maze\" exceed 128 KiB"] {
        let has_warned = async || Ok(std::fs::read_to_string(&output)?.contains(warning));
        cluster.until(&format!("dev prints {warning:?}"), has_warned).await?;
    }
    let notices = ask_all(&cluster.admin()?).await.health().notices;
    let maps =
        notices.iter().filter(|it| matches!(&it.finding, Finding::ViewCut { limit, .. } if limit == "map_walls"));
    ensure!(maps.count() == 1, "`health` must name the maze, and no other map: {notices:?}");
    stop(dev).await?;
    let printed = std::fs::read_to_string(&output)?;
    ensure!(!printed.contains("visible_max"), "still entities have cut the view: {printed}");
    Ok(Outcome::Shown("300 placed walls and a maze were reported, and no limit of moving entities".into()))
}

pub async fn saved_during_an_outage(scene: &Scene) -> anyhow::Result<Outcome> {
    let (game, output) = (new_game(scene).await?, scene.folder.join("dev.log"));
    let dev = start(scene, &game, &output, &[])?;

    // Only its ready file and its patience are used.
    let cluster = scene.cluster(&[])?;
    cluster.until("the world is ready", async || Ok(cluster.ready_file().exists())).await?;
    let ready: ReadyFile = serde_json::from_slice(&std::fs::read(cluster.ready_file())?)?;
    let node = ready.nodes[0].pid;
    let has_printed = |text: &str| Ok(std::fs::read_to_string(&output)?.contains(text));
    signal(node, libc::SIGSTOP)?;
    let script = game.join("rules/well.gd");
    std::fs::write(&script, std::fs::read_to_string(&script)? + "\nconst SAVED := 1\n")?;
    let retried = cluster.until("dev tries again", async || has_printed("trying again")).await;
    signal(node, libc::SIGKILL)?;
    retried?;
    cluster.until("the change is in force", async || has_printed("reloaded")).await?;

    stop(dev).await?;
    Ok(Outcome::Shown("a script that was saved while the node was down took effect".into()))
}
