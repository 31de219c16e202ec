//! Layers of cells: a small game of digging, building and farming, and what holds for it in one region.

mod borders;
mod growth;
mod history;
mod hooks;
mod instances;
mod isolation;
mod occupants;
mod patches;
mod setup;

use std::sync::atomic::{AtomicBool, Ordering};

use marchland::{Content, json};

use crate::*;

const GRASS: u32 = 0;
const ROCK: u32 = 1;
const WALL: u32 = 2;
const WHEAT: u32 = 3;

#[derive(Message, Default, Clone, Copy, Debug, PartialEq)]
struct Ground {
    kind: u32,
    ore: u32,
}

#[derive(Component)]
struct House;

#[derive(Component)]
struct Crop;

/// Sets a cell, whatever it had.
#[derive(Message, Clone, Copy)]
struct Paint {
    cell: IVec2,
    kind: u32,
}

const fn cell(x: i32, y: i32) -> IVec2 {
    IVec2::new(x, y)
}

const fn ground(kind: u32) -> Ground {
    Ground { kind, ore: 0 }
}

/// Row 10 is rock with ore, and all other land is grass.
fn make_chunk(chunk: &mut Chunk<Ground>) -> Result {
    for at in chunk.cells().iter().filter(|at| at.y == 10) {
        chunk.set_cell(at, Ground { kind: ROCK, ore: 7 })?;
    }
    Ok(())
}

fn build(ctx: &mut Ctx, who: Entity, at: IVec2) -> Result {
    ctx.burn(who, ("stone", 1), "building")?;
    (ctx.cell::<Ground>("ground", at)?.kind == GRASS).or_refuse("something is there")?;
    ctx.set_cell("ground", at, ground(WALL))
}

/// Turns the walls within 3 cells into stone for its caller. It ignores the cells that it cannot change.
fn blast(ctx: &mut Ctx, who: Entity, centre: IVec2) -> Result<Gold> {
    let mut walls = 0;
    for at in IRect::around(centre, 3).iter() {
        let is_wall = ctx.cell::<Ground>("ground", at).is_ok_and(|found| found.kind == WALL);
        if is_wall && ctx.attempt(|ctx| ctx.set_cell("ground", at, ground(GRASS))).is_ok() {
            ctx.mint(who, ("stone", 1), "blasting")?;
            walls += 1;
        }
    }
    Ok(Gold { gold: walls })
}

/// A house has 4 by 4 cells.
fn build_house(ctx: &mut Ctx, who: Entity, corner: IVec2) -> Result {
    ctx.burn(who, ("stone", 5), "building")?;
    let house = ctx.spawn(ctx.cell_center(corner)?, House)?;
    ctx.occupy(house, IRect::new(corner, IVec2::splat(4)), true)
}

/// After five seconds, its cell has wheat.
fn plant(ctx: &mut Ctx, _: Entity, at: IVec2) -> Result {
    let crop = ctx.spawn(ctx.cell_center(at)?, Crop)?;
    ctx.occupy(crop, at, false)?;
    ctx.after(5 * SECOND, crop, Paint { cell: at, kind: WHEAT })
}

fn paint(ctx: &mut Ctx, Paint { cell, kind }: Paint) -> Result {
    ctx.set_cell("ground", cell, ground(kind))
}

/// All of the game but its layer.
fn routes(app: &mut App) {
    app.plugin(base).assets(Content { path: "assets.csv", bytes: b"id,form\nstone,stack" });
    app.component::<House>().component::<Crop>().on(|ctx, _, order: Paint| paint(ctx, order));
    app.route("build", build).route("blast", blast).route("house", build_house).route("plant", plant);
}

fn game(app: &mut App) {
    app.plugin(routes);
    app.layer::<Ground>("ground").generate(make_chunk).blocks(|it| matches!(it.kind, ROCK | WALL)).server_only("ore");
}

/// A player with 100 stones, in the region that contains the place.
fn builder(world: &mut TestWorld, name: &str, at: [f32; 2]) -> Entity {
    let who = world.join(name);
    world.mint(who, ("stone", 100));
    let at = Vec2::from(at);
    // Within 4 m of a border, a character stays in its region.
    world.place(who, at + (at - 160.0).signum() * 8.0);
    world.place(who, at);
    who
}

#[track_caller]
fn kind(world: &mut TestWorld, at: IVec2) -> u32 {
    world.cell::<Ground>("ground", at).kind
}

#[test]
fn an_edit_and_its_price_commit_together() {
    let mut world = TestWorld::new(|app: &mut App| {
        app.plugin(game).route("sloppy", |ctx, who, at: IVec2| {
            ctx.set_cell("ground", at, ground(WALL))?;
            ctx.burn(who, ("stone", 1000), "building")
        });
    });
    let ada = builder(&mut world, "Ada", [20.0, 20.0]);
    assert_contains(world.act(ada, "sloppy", cell(22, 20)).unwrap_err(), "not enough stone");
    assert_eq!(kind(&mut world, cell(22, 20)), GRASS);
    world.act(ada, "build", cell(22, 20)).unwrap();
    assert_eq!(world.act(ada, "build", cell(22, 20)).unwrap_err(), "something is there");
    assert_eq!((kind(&mut world, cell(22, 20)), world.balance(ada, "stone")), (WALL, 99));
}

#[test]
fn a_mistake_fails_its_handler_with_the_cause_and_changes_nothing() {
    #[derive(Message, Default)]
    struct Note {
        text: String,
    }
    let mut world = TestWorld::new(|app: &mut App| _ = app.plugin(game).layer::<Note>("notes"));
    let ada = builder(&mut world, "Ada", [20.0, 20.0]);
    type Mistake = fn(&mut Ctx, Entity) -> Result;
    let mistakes: [(Mistake, &str); 8] = [
        (|ctx, _| ctx.set_cell("ground", cell(320, 0), ground(WALL)), "cell [320, 0] is outside the world"),
        (|ctx, _| ctx.occupant(IVec2::MIN).map(drop), "is outside the world"),
        (|ctx, _| ctx.set_cell("gruond", cell(1, 1), ground(WALL)), "no layer `gruond`; add it with `app.layer`; the"),
        (|ctx, _| ctx.cell::<Note>("ground", cell(1, 1)).map(drop), "are Ground, not Note"),
        (|ctx, _| ctx.set_cell("notes", cell(1, 1), Note { text: "x".repeat(63) }), "would be 65, but the limit is 64"),
        (|ctx, who| ctx.occupy(who, cell(1, 1), true), "is a character"),
        (|ctx, who| ctx.set_mover(who, "boat"), "no `blocks_mover` names the kind of mover `boat`"),
        (
            |ctx, _| {
                let cells = IRect::new(cell(30, 30), IVec2::splat(64)).iter();
                cells.for_each(|at| _ = ctx.set_cell("ground", at, ground(WALL)));
                Ok(())
            },
            "at most 4096 cells",
        ),
    ];
    for (mistake, cause) in mistakes {
        let outcome = world.run(ada, move |ctx| {
            ctx.set_cell("ground", cell(25, 25), ground(WALL))?;
            mistake(ctx, ada)
        });
        assert_contains(outcome.unwrap_err(), cause);
        assert_eq!([cell(25, 25), cell(30, 30)].map(|at| kind(&mut world, at)), [GRASS; 2]);
    }
}

#[test]
fn each_entity_of_a_system_has_its_own_limit_of_edits() {
    let mut world = TestWorld::new(|app: &mut App| {
        app.plugin(game).each::<Sign>(|ctx, sign| {
            let corner = ctx.cell_at(ctx.position(sign)?)?;
            IRect::new(corner, cell(64, 40)).iter().try_for_each(|at| ctx.set_cell("ground", at, ground(WHEAT)))?;
            ctx.despawn(sign)
        });
        app.on_world_created(|ctx| {
            [32.0, 96.0].into_iter().try_for_each(|y| ctx.spawn(Vec2::new(0.0, y), Sign::default()).map(drop))
        });
    });
    assert_eq!([cell(63, 71), cell(63, 135)].map(|at| kind(&mut world, at)), [WHEAT; 2]);
}

#[test]
fn clients_get_no_server_only_field() {
    let mut world = TestWorld::new(game);
    let ada = builder(&mut world, "Ada", [20.0, 20.0]);
    assert_eq!(world.cell::<Ground>("ground", cell(20, 10)), Ground { kind: ROCK, ore: 7 });
    assert_eq!(world.cell_seen_by(ada, "ground", cell(20, 10)), Some(ground(ROCK)));
    assert_eq!(world.cell_seen_by::<Ground>(ada, "ground", cell(300, 10)), None);

    let schema = serde_json::to_value(world.rules().client_schema()).unwrap();
    assert_eq!([&schema["layers"][0]["name"], &schema["layers"][0]["type"]], ["ground", "Ground"]);
    let fields = schema["types"]["Ground"]["fields"].as_array().unwrap();
    assert_eq!(Vec::from_iter(fields.iter().map(|field| &field["name"])), ["kind"]);
}

#[test]
fn a_cell_has_one_occupant_until_that_leaves() {
    let mut world = TestWorld::new(game);
    let ada = builder(&mut world, "Ada", [20.0, 20.0]);
    world.act(ada, "house", cell(22, 22)).unwrap();
    let house = world.all::<House>()[0];
    assert_eq!(world.act(ada, "house", cell(25, 25)).unwrap_err(), "that place is taken");
    assert_eq!((world.all::<House>().len(), world.balance(ada, "stone")), (1, 95));
    assert_eq!([cell(25, 25), cell(26, 25)].map(|at| world.occupant(at).unwrap()), [Some(house), None]);
    assert_eq!(world.run(ada, move |ctx| ctx.footprint(house)), Ok(Some(IRect::new(cell(22, 22), cell(4, 4)))));

    world.run(ada, move |ctx| ctx.vacate(house)).unwrap();
    world.act(ada, "plant", cell(25, 25)).unwrap();
    let crop = world.all::<Crop>()[0];
    world.run(ada, move |ctx| ctx.despawn(crop)).unwrap();
    assert_eq!(world.occupant(cell(25, 25)), Ok(None));
}

#[test]
fn open_ground_of_64_km_is_generated_where_players_are() {
    let mut world = TestWorld::new(|app: &mut App| _ = app.plugin(game).open_ground(64_000.0));
    let ada = world.join("Ada");
    world.mint(ada, ("stone", 1));
    world.place(ada, Vec2::new(63_990.0, 12.0));
    assert_eq!(world.cell_seen_by(ada, "ground", cell(63_999, 10)), Some(ground(ROCK)));
    assert_eq!(world.cell_seen_by::<Ground>(ada, "ground", cell(50_000, 10)), None);
    world.act(ada, "build", cell(63_999, 63_999)).unwrap();
    assert_eq!(kind(&mut world, cell(63_999, 63_999)), WALL);
    assert_eq!(world.run(ada, |ctx| ctx.cell_bounds()), Ok(IRect::new(IVec2::ZERO, IVec2::splat(64_000))));
}

#[test]
fn a_generator_that_fails_is_reported_and_stores_nothing() {
    let broken = |app: &mut App| {
        app.plugin(routes).layer::<Ground>("ground").generate(|chunk| {
            chunk.fill(ground(WHEAT))?;
            (chunk.cells().position.x > 0).or_refuse("the west is not ready")
        });
    };
    assert_contains(panic_of(|| _ = builder(&mut TestWorld::new(broken), "Ada", [40.0, 20.0])), "west is not ready");

    let mut world = TestWorld::new(broken);
    world.allow_failures();
    let ada = builder(&mut world, "Ada", [40.0, 20.0]);
    assert_contains(&world.failed_work()[0], "the west is not ready");
    assert_contains(world.act(ada, "build", cell(5, 5)).unwrap_err(), "the west is not ready");
    world.upgrade(game).unwrap();
    assert_eq!([cell(5, 5), cell(40, 20)].map(|at| kind(&mut world, at)), [GRASS, WHEAT]);
}

#[test]
fn random_players_build_at_a_corner_and_every_stone_is_somewhere() {
    const STONES: u64 = 20;
    // Blasts can remove all walls again.
    static HAS_BUILT: AtomicBool = AtomicBool::new(false);
    let mut world = TestWorld::with_grid(
        |app: &mut App| {
            app.plugin(game).on_character_created(|ctx, who| ctx.mint(who, ("stone", STONES), "starter"));
            app.invariant("stones", |world| {
                let walls = world.cell_counts::<Ground>("ground")?.into_iter().filter(|(it, _)| it.kind == WALL);
                let walls: u64 = walls.map(|(_, cells)| cells).sum();
                let held: u64 = world.goods().map(|(_, goods)| goods.count("stone")).sum();
                let houses = world.all::<House>().count() as u64;
                (walls + held + 5 * houses == 6 * STONES).or_refuse(format!("{walls} walls and {held} stones"))
            });
            app.after("build", |_, _, _| {
                HAS_BUILT.store(true, Ordering::Relaxed);
                Ok(())
            });
            // Wheat would replace a wall that is built on a crop.
            app.before("plant", |_, _, _| refuse("it is winter"));
        },
        2,
        2,
    );
    world.play_randomly(1, 3 * SECOND, |_| {});
    assert!(HAS_BUILT.load(Ordering::Relaxed), "no random call has built a wall");
    world.advance(2 * SECOND);
    world.check_invariants().unwrap();
}

#[test]
fn a_generator_reads_a_table() {
    #[derive(Message)]
    struct Vein {
        id: String,
        ore: u32,
    }
    let mut world = TestWorld::new(|app: &mut App| {
        app.layer::<Ground>("ground").generate(|chunk| {
            let veins = chunk.table::<Vein>()?;
            chunk.fill(Ground { kind: GRASS, ore: veins.by_id("iron").or_refuse("there is no iron")?.ore })
        });
        app.table::<Vein>(Content { path: "veins.csv", bytes: b"id,ore\ntin,2\niron,5" });
    });
    assert_eq!(world.cell::<Ground>("ground", cell(1, 1)).ore, 5);
}
