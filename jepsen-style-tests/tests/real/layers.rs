//! Layers on real processes: a world's land is its own, and its edits survive whatever happens to the cluster.

use anyhow::{Context, ensure};
use marchland_jepsen::cluster::{Cluster, REGION};
use serde_json::Value;

use crate::desk::Desk;
use crate::scene::{Outcome, Scene};
use crate::stored::with_server_of;

/// Each cell has a long value of its own, so 80 chunks exceed the size from which backups cut a state by content.
const RULES: &str = r#"extends MarchlandRules

class Ground extends Message:
	var depth: int
	var ore: String

class Hut extends Component:
	pass

func plugin(app: App) -> void:
	app.open_ground(512.0).command("dig", dig).command("build", build).command("survey", survey)
	app.layer("ground", Ground).generate(make_chunk).server_only("ore")

func make_chunk(chunk: MarchlandChunk) -> void:
	var ground := Ground.new()
	for y in range(chunk.cells.position.y, chunk.cells.end.y):
		for x in range(chunk.cells.position.x, chunk.cells.end.x):
			ground.ore = str(chunk.seed ^ (x * 7919 + y * 104729)).repeat(2)
			chunk.set_cell(Vector2i(x, y), ground)

func dig(ctx: Ctx, x: int, y: int, length: int) -> void:
	for i in length:
		var ground: Ground = ctx.cell("ground", Vector2i(x, y + i))
		ground.depth += 1
		ctx.set_cell("ground", Vector2i(x, y + i), ground)

func build(ctx: Ctx, x: int, y: int) -> void:
	ctx.occupy(ctx.spawn(ctx.cell_center(Vector2i(x, y)), [Hut.new()]), Rect2i(x, y, 4, 4), true)

func survey(ctx: Ctx, x: int, y: int) -> String:
	var ground: Ground = ctx.cell("ground", Vector2i(x, y))
	return "depth %d, hut %s, ore %s" % [ground.depth, ctx.occupant(Vector2i(x, y)) != null, ground.ore]
"#;
/// Region 1 digs along these. Its border is at 256 m.
const COLUMNS: [u32; 5] = [16, 48, 80, 112, 144];

async fn call(desk: &Desk<'_>, region: u32, command: &str) -> anyhow::Result<Value> {
    Ok(desk.admin(&format!("call {command} --region {region}")).await?["results"][0]["result"]["value"].take())
}

/// A cell that region 1 has dug on its own side, and one that it has dug and built on across the border.
async fn survey(desk: &Desk<'_>) -> anyhow::Result<[String; 2]> {
    let cell = async |region, x| {
        let found = call(desk, region, &format!(r#"survey {{"x":{x},"y":100}}"#)).await?;
        found.as_str().map(str::to_owned).with_context(|| format!("no cell in {found}"))
    };
    Ok([cell(1, 48).await?, cell(2, 257).await?])
}

async fn is_unchanged(desk: &Desk<'_>, cluster: &Cluster, cells: &[String; 2], after: &str) -> anyhow::Result<()> {
    let (found, verdict) = (survey(desk).await?, cluster.verify().await?);
    ensure!(found == *cells && verdict.sound(), "after {after}, {cells:?} are {found:?}: {verdict:?}");
    Ok(())
}

async fn with_pits(demo: &Scene) -> anyhow::Result<Scene> {
    let game = demo.folder.join("pits");
    std::fs::create_dir_all(game.join("rules"))?;
    std::fs::write(game.join("marchland.toml"), "name = \"pits\"\n")?;
    std::fs::write(game.join("rules/main.gd"), RULES)?;
    with_server_of(demo, &game).await
}

/// Digs and builds across the border, and returns the two cells of the survey. `fresh` is how they were before.
async fn edit_border(desk: &Desk<'_>, cluster: &Cluster, fresh: &[String; 2]) -> anyhow::Result<[String; 2]> {
    call(desk, 1, r#"dig {"x":257,"y":80,"length":32}"#).await?;
    call(desk, 1, r#"build {"x":254,"y":100}"#).await?;
    let cells = [
        fresh[0].replace("depth 0, hut false", "depth 1, hut false"),
        fresh[1].replace("depth 0, hut false", "depth 1, hut true"),
    ];
    cluster.until("the loan has returned", async || Ok(survey(desk).await? == cells)).await?;
    Ok(cells)
}

async fn border_is_editable(desk: &Desk<'_>) -> anyhow::Result<()> {
    call(desk, 1, r#"dig {"x":257,"y":100,"length":1}"#).await?;
    desk.refuses(r#"call build {"x":257,"y":102} --region 2"#, "that place is taken").await
}

pub async fn run(demo: &Scene) -> anyhow::Result<Outcome> {
    let scene = &with_pits(demo).await?;
    let mut cluster = scene.cluster(&["--grid", "2x1"])?;
    let desk = Desk::of(scene, &cluster);
    cluster.start().await?;
    let other_world = survey(&desk).await?;
    cluster.stop().await?;
    std::fs::remove_dir_all(cluster.data())?;

    cluster.start_by_hand().await?;
    let fresh = survey(&desk).await?;
    ensure!(fresh[0] != other_world[0], "two worlds have the same land: {fresh:?}");
    // A development build needs long to generate such land, so each call touches only two chunks.
    for x in COLUMNS {
        for y in (0..512).step_by(64) {
            call(&desk, 1, &format!(r#"dig {{"x":{x},"y":{y},"length":64}}"#)).await?;
        }
    }
    let cells = edit_border(&desk, &cluster, &fresh).await?;
    let first = desk.admin("backup --out ~/backups").await?;

    let leader = cluster.leader(REGION).await?;
    cluster.kill_node(leader).await?;
    cluster.start_node(leader)?;
    desk.until_well(&cluster, 3).await?;
    is_unchanged(&desk, &cluster, &cells, "a kill").await?;
    desk.admin("region split --region 1 --z 256").await?;
    ensure!(
        call(&desk, 3, r#"survey {"x":16,"y":500}"#).await?.to_string().contains("depth 1"),
        "the split lost a pit"
    );
    desk.admin("region merge --region 3 --into 1").await?;
    is_unchanged(&desk, &cluster, &cells, "a split and a merge").await?;

    let second = desk.admin("backup --out ~/backups").await?;
    let [bytes, new_bytes] = ["bytes", "new_bytes"].map(|key| second[key].as_u64().unwrap_or(0));
    ensure!(2 * new_bytes < bytes, "the land was backed up again: {first} and then {second}");
    cluster.stop_all().await?;
    std::fs::remove_dir_all(cluster.data())?;
    desk.run("restore --from ~/backups --data ~/cluster").await?;
    cluster.start().await?;
    is_unchanged(&desk, &cluster, &cells, "a restore").await?;
    border_is_editable(&desk).await?;
    cluster.stop().await?;
    Ok(Outcome::Shown(format!("pits and a hut across a border; {new_bytes} of {bytes} bytes of a backup were new")))
}

pub async fn recover(demo: &Scene) -> anyhow::Result<Outcome> {
    let scene = &with_pits(demo).await?;
    let mut cluster = scene.cluster(&["--grid", "2x1"])?;
    let desk = Desk::of(scene, &cluster);
    cluster.start_by_hand().await?;
    let fresh = survey(&desk).await?;
    call(&desk, 1, r#"dig {"x":48,"y":100,"length":1}"#).await?;
    let cells = edit_border(&desk, &cluster, &fresh).await?;
    // A sound verdict shows that the survivor has all edits.
    is_unchanged(&desk, &cluster, &cells, "the edits").await?;
    for node in [2, 3, 1] {
        cluster.kill_node(node).await?;
    }
    desk.run("recover --config ~/cluster/node-1/node.toml --accept-loss").await?;
    cluster.start_node(1)?;
    desk.until_well(&cluster, 1).await?;
    let is_repaired = async || Ok(cluster.verify().await.is_ok_and(|verdict| verdict.sound()));
    cluster.until("the land is repaired", is_repaired).await?;
    is_unchanged(&desk, &cluster, &cells, "a recovery").await?;
    border_is_editable(&desk).await?;
    cluster.stop_node(1).await?;
    Ok(Outcome::Shown("a pit and a hut across a border, whose land can be edited again".into()))
}
