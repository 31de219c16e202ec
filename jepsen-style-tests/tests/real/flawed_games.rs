//! Seeded games with failing and expensive handlers. Their work is done or reported, and after a restore, a fix and a
//! restart, all of it has been done once.

use std::path::Path;

use anyhow::ensure;
use marchland_jepsen::cluster::Cluster;
use rand::seq::SliceRandom;
use rand::{RngExt, SeedableRng};
use rand_pcg::Pcg64;
use serde_json::json;

use crate::desk::Desk;
use crate::mistakes::{publish, until_found};
use crate::scene::{Outcome, Scene, setting};
use crate::stored::with_server_of;

const RULES: &str = r#"extends MarchlandRules
class Chest extends Component: pass
class Post extends Component: pass
class Alarm extends Message: pass
class Note extends Message: pass
class Runs extends RegionResource:
	var counts: Array[int] = [0, 0, 0, 0]
func plugin(app: App) -> void:
	app.open_ground(200.0).map_object("chests", Chest).on_add(Chest, chest).on_world_created(world)
	app.on(timer).on(message).command("start", start)
	app.command("tally", func(ctx: Ctx) -> Array[int]: return ctx.resource(Runs).counts)
	for i in CHESTS: app.add_map_object(i + 1, "chests", Vector2(5 + i, 5), Vector2.ONE)
	if HAS_SERVICES: app.services()
func start(ctx: Ctx) -> void:
	var post := ctx.spawn(Vector2(50, 50), Post.new())
	for i in NOTES:
		ctx.after(0.1, post, Alarm.new())
		ctx.send(post, Note.new())
func chest(ctx: Ctx, _chest: Entity) -> void: work(ctx, 0)
func world(ctx: Ctx) -> void: work(ctx, 1)
func timer(ctx: Ctx, _post: Entity, _alarm: Alarm) -> void: work(ctx, 2)
func message(ctx: Ctx, _post: Entity, _note: Note) -> void: work(ctx, 3)
func work(ctx: Ctx, kind: int) -> void:
	ctx.resource(Runs).counts[kind] += 1
	assert(MILLIONS[kind] >= 0)
	for i in MILLIONS[kind]:
		var text := "x".repeat(4_000_000)
"#;
/// The millions of steps of a handler: none, a third of a tick, more than it has, and an error instead.
const FLAWS: [i64; 4] = [0, 4, 6, -1];

#[derive(Clone, Copy, Debug)]
struct Game {
    /// Of map objects, the world's hook, timers and messages.
    flaws: [i64; 4],
    chests: i64,
    notes: i64,
    has_services: bool,
}

impl Game {
    fn of_seed(seed: u64) -> Self {
        let mut random = Pcg64::seed_from_u64(seed);
        let mut flaws = FLAWS;
        flaws.shuffle(&mut random);
        Self {
            flaws,
            chests: random.random_range(1..8),
            notes: random.random_range(1..5),
            has_services: random.random(),
        }
    }

    fn fails(&self, kind: usize) -> bool {
        !(0..5).contains(&self.flaws[kind])
    }

    fn fixed(self) -> Self {
        Self { flaws: self.flaws.map(|millions| millions.clamp(0, 4)), ..self }
    }

    fn write(&self, folder: &Path) -> std::io::Result<()> {
        let Self { flaws, chests, notes, has_services } = self;
        let constants = format!(
            "const MILLIONS: Array[int] = {flaws:?}\nconst CHESTS := {chests}\nconst NOTES := {notes}\n\
             const HAS_SERVICES := {has_services}\n"
        );
        std::fs::create_dir_all(folder.join("rules"))?;
        std::fs::write(folder.join("marchland.toml"), "name = \"flawed\"\n")?;
        std::fs::write(folder.join("rules/main.gd"), format!("{RULES}{constants}"))
    }

    async fn until_done_or_reported(&self, desk: &Desk<'_>, cluster: &Cluster) -> anyhow::Result<()> {
        let all = [self.chests, 1, self.notes, self.notes];
        let done = json!(Vec::from_iter((0..all.len()).map(|kind| if self.fails(kind) { 0 } else { all[kind] })));
        let is_done = async || {
            let tally = &desk.admin("call tally --region 1").await?["results"][0]["result"]["value"];
            ensure!(*tally == done, "{tally}");
            Ok(true)
        };
        cluster.until(&format!("{self:?} has done {done}"), is_done).await?;
        for (finding, kinds) in [("work_failed", 0..3), ("messages_failed", 3..4)] {
            until_found(desk, cluster, finding, kinds.into_iter().any(|kind| self.fails(kind)).then_some("")).await?;
        }
        Ok(())
    }
}

pub async fn run(demo: &Scene) -> anyhow::Result<Outcome> {
    let games = Vec::from_iter((1..=setting("MARCHLAND_GAMES", 2)?).map(Game::of_seed));
    let folder = demo.folder.join("game");
    for game in &games {
        game.write(&folder)?;
        let scene = &with_server_of(demo, &folder).await?;
        let mut cluster = scene.cluster(&[])?;
        let desk = Desk::of(scene, &cluster);
        cluster.start().await?;
        desk.admin("call start --region 1").await?;
        game.until_done_or_reported(&desk, &cluster).await?;

        desk.admin("backup --out ~/backups").await?;
        cluster.stop().await?;
        std::fs::remove_dir_all(cluster.data())?;
        desk.run("restore --from ~/backups --data ~/cluster").await?;
        cluster.start().await?;
        game.until_done_or_reported(&desk, &cluster).await?;

        game.fixed().write(&folder)?;
        publish(demo, &cluster, &folder).await?;
        cluster.stop().await?;
        cluster.start().await?;
        game.fixed().until_done_or_reported(&desk, &cluster).await?;
        desk.run("verify --ready-file READY").await?;
        cluster.stop().await?;
        std::fs::remove_dir_all(cluster.data())?;
        std::fs::remove_dir_all(demo.folder.join("backups"))?;
    }
    Ok(Outcome::Shown(format!("all work was done once in {games:?}")))
}
