//! Times the same game in Rust and in GDScript, on one region of the real engine:
//!
//! ```sh
//! cargo run --release -p marchland-script --example script_cost
//! ```

#![allow(clippy::disallowed_methods, reason = "a benchmark")]

// The derives refer to `::marchland`.
extern crate marchland_rules as marchland;

use std::sync::Arc;
use std::time::Instant;

use marchland::Rules;
use marchland::dynamic::Encoded;
use marchland::engine::testing::Script;
use marchland::engine::{Effects, LogIndex, Region};
use marchland::prelude::*;
use marchland_script::Pack;

const PLAYERS: u32 = 100;
const TICKS: u64 = 200;
const ROUNDS: usize = 9;
const ASSETS: &[u8] = b"id,form\ngold,currency";
const SCRIPT: &str = r#"extends MarchlandRules
class Hero extends Component: pass
class Refill extends Message: pass
class Well extends Component:
	var gold: int
class Monster extends Component:
	var home: Vector2
	var leg: int
func plugin(app: App) -> void:
	app.open_ground(400).assets("content/assets.csv").every_character(Hero).route("draw", draw).on(refill)
	app.each(Monster, patrol)
func draw(ctx: Ctx, who: Entity) -> void:
	var found := ctx.nearest_where(who, 2.5, func(it: Well) -> bool: return it.gold > 0)
	require(found != null, "no gold")
	var well: Well = ctx.component(found, Well)
	well.gold -= 1
	ctx.after(0.05, found, Refill.new())
	ctx.mint(who, {"gold": 1}, "well")
func refill(ctx: Ctx, entity: Entity, _message: Refill) -> void:
	var well: Well = ctx.component(entity, Well)
	well.gold += 1
func patrol(ctx: Ctx, entity: Entity) -> void:
	var monster: Monster = ctx.component(entity, Monster)
	var prey := ctx.nearest_with(entity, 8.0, Hero)
	if prey != null:
		ctx.walk_towards(entity, ctx.position(prey), 3.0)
	elif ctx.walk_towards(entity, monster.home + Vector2(monster.leg * 4, 0), 2.0) != Marchland.Walk.WALKING:
		monster.leg = 1 - monster.leg
"#;

#[derive(Component, Default)]
struct Hero;

#[derive(Message)]
struct Refill;

#[derive(Component)]
struct Well {
    gold: i64,
}

#[derive(Component)]
struct Monster {
    home: Vec2,
    leg: i64,
}

fn rust(app: &mut App) {
    app.open_ground(400.0).assets(marchland::Content { path: "content/assets.csv", bytes: ASSETS });
    app.every_character::<Hero>().component::<Well>().route("draw", draw).each::<Monster>(patrol);
    app.on(|ctx, well, Refill| ctx.get_mut::<Well>(well).map(|well| well.gold += 1));
}

fn draw(ctx: &mut Ctx, who: Entity, (): ()) -> Result {
    let well = ctx.nearest_where(who, 2.5, |well: &Well| well.gold > 0).or_refuse("no gold")?;
    ctx.get_mut::<Well>(well)?.gold -= 1;
    ctx.after(Duration::from_millis(50), well, Refill)?;
    ctx.mint(who, ("gold", 1), "well")
}

fn patrol(ctx: &mut Ctx, entity: Entity) -> Result {
    let &Monster { home, leg } = ctx.get(entity)?;
    if let Some(prey) = ctx.nearest_with::<Hero>(entity, 8.0) {
        ctx.walk_towards(entity, ctx.position(prey)?, 3.0)?;
    } else if ctx.walk_towards(entity, home + Vec2::new(leg as f32 * 4.0, 0.0), 2.0)? != Walk::Walking {
        ctx.get_mut::<Monster>(entity)?.leg = 1 - leg;
    }
    Ok(())
}

/// The place of one of `count` things that are spread over the ground.
fn place(number: u32, count: u32) -> Vec2 {
    let side = count.isqrt() + 1;
    (Vec2::new((number % side) as f32, (number / side) as f32) + 0.5) * (380.0 / side as f32)
}

/// Rust fills the world in both cases. It needs no type, so the scripts' components stay classes.
fn rules(game: impl Plugin, monsters: u32) -> Rules {
    let mut app = App::new("bench");
    app.plugin(game).on_character_created(|ctx, who| {
        ctx.teleport(who, place(ctx.character_id(who).unwrap_or_default().0 as u32, PLAYERS))
    });
    app.on_world_created(move |ctx| {
        let wells = (1..=PLAYERS).map(|at| (place(at, PLAYERS), Encoded::of(&Well { gold: 5 })));
        let homes = (0..monsters).map(|at| place(at, monsters));
        let mut all = wells.chain(homes.map(|home| (home, Encoded::of(&Monster { home, leg: 1 }))));
        all.try_for_each(|(at, component)| ctx.spawn_encoded(ctx.ground_at(at)?, &[component]).map(drop))
    });
    app.build().expect("a valid game")
}

struct Run {
    region: Region<Rules>,
    log: Vec<Vec<u8>>,
    spent: Duration,
    draws: usize,
}

impl Run {
    /// Without monsters, each player draws gold in every tick.
    fn new(game: impl Plugin, monsters: u32) -> Self {
        let rules = rules(game, monsters);
        let mut script = Script::new(&rules, Vec::new());
        script.tick();
        (1..=PLAYERS).for_each(|who| script.enter(who.into(), "player"));
        for _ in 0..TICKS {
            script.tick();
            if monsters > 0 {
                continue;
            }
            for who in 1..=u64::from(PLAYERS) {
                script.acknowledge(who, u64::MAX);
                script.act(who, marchland::code_of("draw"), Vec::new());
            }
        }
        Self { log: script.log().to_vec(), region: Region::new(Arc::new(rules)), spent: Duration::ZERO, draws: 0 }
    }

    /// The first entries create the world, and are not timed.
    fn apply(&mut self, at: usize, effects: &mut Effects<Rules>) {
        let began = Instant::now();
        self.region.apply_into(LogIndex(at as u64 + 1), &self.log[at], effects).expect("a valid entry");
        self.spent += if at > 2 { began.elapsed() } else { Duration::ZERO };
        self.draws += effects.replies.iter().filter(|it| it.reply.command_seq > 0 && it.reply.code == 0).count();
    }
}

fn main() {
    let pack = Pack::compile("bench", [("rules/main.gd", SCRIPT.as_bytes()), ("content/assets.csv", ASSETS)]);
    let pack = pack.expect("a valid script");
    for (name, monsters) in [("100 calls of a route, with their timers", 0), ("1,000 monsters", 1000)] {
        let round = |_| {
            let (mut runs, effects) =
                ([Run::new(rust, monsters), Run::new(pack.clone(), monsters)], &mut Effects::default());
            // In turns, so that a busy machine slows both.
            (0..runs[0].log.len()).for_each(|at| runs.iter_mut().for_each(|run| run.apply(at, effects)));
            let [native, script] = runs;
            assert!(native.draws == script.draws && (native.draws > 0) == (monsters == 0), "the two games differ");
            (script.spent.div_duration_f64(native.spent), native.spent / TICKS as u32, script.spent / TICKS as u32)
        };
        let mut rounds = Vec::from_iter((0..ROUNDS).map(round));
        rounds.sort_by(|a, b| a.0.total_cmp(&b.0));
        let (ratio, native, script) = rounds[ROUNDS / 2];
        println!("a tick with {name}: Rust {native:.2?}, GDScript {script:.2?}, {ratio:.2} times");
    }
}
