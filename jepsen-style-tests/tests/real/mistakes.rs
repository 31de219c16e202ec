//! `health` names a studio's ordinary mistakes, a locked-out player is told why, and a fix ends both.

use std::path::Path;

use anyhow::{Context, ensure};
use marchland_admin::files::read_bundle;
use marchland_admin::upgrade::publish::{Source, plan};
use marchland_edge::client::ClientError;
use marchland_jepsen::cluster::Cluster;
use marchland_proto::codes::Code;

use crate::attempt::sign_in;
use crate::desk::{Desk, WITHIN};
use crate::scene::{Outcome, Scene};
use crate::stored::with_server_of;

const FIRST: &str = r#"extends MarchlandRules
class Chest extends Component: pass
class Hero extends Component:
	var job := "bard"
func plugin(app: App) -> void:
	app.open_ground(100.0).linger(0.0).assets("content/assets.csv").every_character(Hero).map_object("chests", Chest)
	app.on_add(Chest, func(ctx: Ctx, chest: Entity) -> void: ctx.mint(chest, {"gold": 5}, "start"))
	app.add_map_object(1, "chests", Vector2(5, 5), Vector2.ONE)
"#;
/// It has no chest.
const PATCH: &str = r#"extends MarchlandRules
class Chest extends Component: pass
class OldHero extends Message:
	var job := "bard"
class Hero extends Component:
	var job: int
	static func migrate(old: OldHero) -> Hero:
		var hero := Hero.new()
		hero.job = {"JOB": 1}[old.job]
		return hero
func plugin(app: App) -> void:
	app.open_ground(100.0).linger(0.0).assets("content/assets.csv").every_character(Hero).every_tick(weather)
func weather(_ctx: Ctx) -> void:
	assert("JOB" == "bard")
"#;

/// Waits until `health` has a finding of this kind with the `cause`, or without one, until it has none.
pub async fn until_found(desk: &Desk<'_>, cluster: &Cluster, kind: &str, cause: Option<&str>) -> anyhow::Result<()> {
    let is_as_wanted = async || {
        // Its exit code is 1 while it has a finding.
        let printed = desk.run("admin --ready-file READY --json health").await.unwrap_or_else(|it| it.to_string());
        let has_kind = printed.contains(&format!("\"{kind}\""));
        let is_right = cause.map_or(!has_kind && printed.contains("findings"), |it| has_kind && printed.contains(it));
        ensure!(is_right, "{printed}");
        Ok(true)
    };
    cluster.until(&format!("{kind} has the cause {cause:?}"), is_as_wanted).await
}

pub async fn publish(demo: &Scene, cluster: &Cluster, game: &Path) -> anyhow::Result<()> {
    let mut command = demo.binary.command();
    command.args(["publish", "--yes", "--ready-file"]).arg(cluster.ready_file()).current_dir(game);
    let output = command.output().await?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

pub async fn run(demo: &Scene) -> anyhow::Result<Outcome> {
    let game = demo.folder.join("game");
    for (path, text) in [
        ("marchland.toml", "name = \"flawed\"\n"),
        ("content/assets.csv", "id,form\ngold,currency\n"),
        ("rules/main.gd", FIRST),
    ] {
        std::fs::create_dir_all(game.join(path).parent().context("no folder")?)?;
        std::fs::write(game.join(path), text)?;
    }
    let scene = &with_server_of(demo, &game).await?;
    let mut cluster = scene.cluster(&["--nodes", "1"])?;
    cluster.start().await?;
    let (desk, node) = (Desk::of(scene, &cluster), &cluster.ready()?.nodes[0]);
    let patch = async |cluster: &Cluster, job: &str| {
        std::fs::write(game.join("rules/main.gd"), PATCH.replace("JOB", job))?;
        publish(demo, cluster, &game).await
    };
    // Bo is created after the trial of this patch.
    std::fs::write(game.join("rules/main.gd"), PATCH.replace("JOB", "smith"))?;
    let mut export = demo.binary.command();
    let exported = export.args(["publish", "--export", "../bundle"]).current_dir(&game).output().await?;
    ensure!(exported.status.success(), "{exported:?}");
    let files = read_bundle(&std::fs::read(demo.folder.join("bundle"))?.into())?;
    let admin = cluster.admin()?;
    let tried = plan(&admin, Source::Files(files)).await?;
    drop(sign_in(node, "Bo", WITHIN).await??);
    let is_offline = async || Ok(desk.run("admin --ready-file READY player find Bo").await?.contains("offline"));
    cluster.until("Bo has left", is_offline).await?;
    let refusal = patch(&cluster, "smith").await.err().context("the trial has missed Bo")?.to_string();
    ensure!(refusal.contains("\"Bo\": cannot migrate a Hero") && refusal.contains("rules/main.gd:9"), "{refusal}");
    let published = tried.carry_out(&admin, false, "", &|_| ()).await?;
    ensure!(published.failure.is_none(), "{published:?}");

    let refusal = sign_in(node, "Bo", WITHIN).await?.err();
    ensure!(refusal.as_ref().and_then(ClientError::code) == Some(Code::Unloadable), "{refusal:?}");
    until_found(&desk, &cluster, "locked_out", Some("its Hero cannot be read or migrated")).await?;
    desk.replay(&desk.failure_of(&cluster, "locked_out").await?, &["cannot migrate a Hero", "rules/main.gd:9"]).await?;
    until_found(&desk, &cluster, "handler_fails", Some("in weather (rules/main.gd:14)")).await?;
    until_found(&desk, &cluster, "unclaimed_goods", Some("held some goods")).await?;

    patch(&cluster, "bard").await?;
    until_found(&desk, &cluster, "locked_out", None).await?;
    let _bo = sign_in(node, "Bo", WITHIN).await??;
    desk.admin("ledger hand-out Bo 1 --reason chest").await?;
    until_found(&desk, &cluster, "unclaimed_goods", None).await?;
    cluster.stop().await?;
    Ok(Outcome::Shown("health has named a failing system, a failed migration and unclaimed goods".into()))
}
