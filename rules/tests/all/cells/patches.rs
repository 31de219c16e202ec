//! Cells outlast patches like components do, and a patch that would lose them is refused.

use super::instances::{leave, open_homes, tiled_homes, visit};
use super::*;

const BUILT: IVec2 = cell(30, 30);

/// The next version of [`Ground`].
#[derive(Message, Default, Debug, PartialEq)]
#[message(name = "Ground", from = GroundV1)]
pub(super) struct Named {
    pub(super) name: String,
}

#[derive(Message)]
struct GroundV1 {
    kind: u32,
    ore: u32,
}

impl From<GroundV1> for Named {
    fn from(GroundV1 { kind, ore }: GroundV1) -> Self {
        Self { name: format!("kind {kind}{}", "*".repeat(ore as usize)) }
    }
}

fn named(app: &mut App) {
    app.plugin(routes).layer::<Named>("ground");
}

/// Ada has built a wall.
fn start(game: impl Plugin) -> (TestWorld, Entity) {
    let mut world = TestWorld::new(game);
    let ada = builder(&mut world, "Ada", [20.0, 20.0]);
    world.act(ada, "build", BUILT).unwrap();
    (world, ada)
}

fn is_free(world: &mut TestWorld, who: Entity) -> bool {
    world.run(who, |ctx| Ok(ctx.is_free(BUILT.as_vec2() + 0.5))).unwrap()
}

#[test]
fn cells_migrate_and_earlier_clients_are_kept_from_misreading_them() {
    let (mut world, ada) = start(game);
    let old_schema = world.rules().client_schema().clone();
    let reordered = |app: &mut App| {
        #[derive(Message, Default)]
        struct Ground {
            ore: u32,
            kind: u32,
        }
        app.plugin(routes).layer::<Ground>("ground");
    };
    assert_contains(world.publish(reordered).unwrap_err(), "`kind` moved from number 1 to 2");
    world.publish(named).unwrap();
    assert_eq!(world.cell::<Named>("ground", cell(30, 10)).name, "kind 1*******");
    assert_eq!(world.cell_seen_by(ada, "ground", BUILT), Some(Named { name: "kind 2".into() }));

    let schema = world.rules().client_schema().clone();
    assert_contains(old_schema.breaks_with(&schema).join("\n"), "layer ground: ");
    let code = schema.layers[0].code;
    let shown = world.run(ada, move |ctx| Ok(ctx.world().stored_cell(code, BUILT.into()).unwrap().shown.clone()));
    let lists = |shape: u32| shown.as_ref().unwrap().windows(4).any(|bytes| bytes == shape.to_le_bytes());
    assert_eq!([old_schema.layers[0].shape, schema.layers[0].shape].map(lists), [false, true]);
}

#[test]
fn a_migration_that_makes_a_cell_too_large_is_refused_also_for_a_parked_home() {
    let (mut world, ada) = start(|app: &mut App| _ = app.plugin(game).plugin(open_homes));
    let next = |app: &mut App| _ = app.plugin(named).plugin(open_homes);
    let rich = Ground { kind: GRASS, ore: 70 };
    world.set_cell("ground", BUILT, rich);
    assert_contains(world.publish(next).unwrap_err(), "but the limit is 64");
    world.set_cell("ground", BUILT, ground(WALL));

    for value in [rich, ground(WHEAT)] {
        visit(&mut world, ada, "hut");
        world.run(ada, move |ctx| ctx.set_cell("ground", BUILT, value)).unwrap();
        assert!(leave(&mut world, ada));
        if value == rich {
            assert_contains(world.publish(next).unwrap_err(), "a parked instance: a cell of layer ground");
            assert_contains(world.upgrade(next).unwrap_err(), "a parked instance: a cell of layer ground");
        }
    }
    world.publish(next).unwrap();
    visit(&mut world, ada, "hut");
    assert_eq!(world.cell_seen_by(ada, "ground", BUILT), Some(Named { name: "kind 3".into() }));
}

#[test]
fn a_layer_cannot_get_another_type() {
    let (mut world, _) = start(game);
    let refusal = world.upgrade(|app: &mut App| _ = app.plugin(routes).retire("Ground").layer::<Gold>("ground"));
    assert_contains(refusal.unwrap_err(), "layer ground stores Ground, but the new rules give it Gold");
}

#[test]
fn a_renamed_layer_keeps_its_cells() {
    let (mut world, _) = start(game);
    let refusal = world.upgrade(|app: &mut App| _ = app.plugin(routes).layer::<Ground>("soil")).unwrap_err();
    assert_contains(refusal, "If you renamed it, add .stored_as(\"ground\")");
    let renamed = |app: &mut App| _ = app.plugin(routes).layer::<Ground>("soil").stored_as("ground");
    assert_contains(world.preview(renamed).unwrap(), "name: ground -> soil");
    world.upgrade(renamed).unwrap();
    assert_eq!(world.cell::<Ground>("soil", BUILT), ground(WALL));
}

#[test]
fn a_retired_layer_blocks_nothing_and_returns_with_its_cells() {
    let (mut world, ada) = start(game);
    assert_contains(world.upgrade(routes).unwrap_err(), "app.retire(\"ground\")");
    let retired = |app: &mut App| _ = app.plugin(routes).retire("ground");
    assert_contains(world.preview(retired).unwrap(), "layer ground: retired");
    world.upgrade(retired).unwrap();
    assert!(is_free(&mut world, ada));
    world.restart(SECOND);
    world.upgrade(game).unwrap();
    assert!(!is_free(&mut world, ada));
}

#[test]
fn an_added_layer_covers_explored_land_and_is_kept_when_the_world_goes_back() {
    let (mut world, ada) = start(game);
    let more = |app: &mut App| _ = app.plugin(game).layer::<Gold>("veins").generate(|it| it.fill(Gold { gold: 3 }));
    assert_contains(world.preview(more).unwrap(), "layer veins: added");
    world.publish(more).unwrap();
    assert_eq!(world.cell_seen_by(ada, "veins", BUILT), Some(Gold { gold: 3 }));
    world.set_cell("veins", BUILT, Gold { gold: 1 });
    world.go_back(game).unwrap();
    world.publish(|app: &mut App| _ = app.plugin(game).version(2)).unwrap();
    world.publish(more).unwrap();
    assert_eq!((world.cell("veins", BUILT), kind(&mut world, BUILT)), (Gold { gold: 1 }, WALL));
}

#[test]
fn a_new_generator_changes_only_unexplored_land_but_new_tests_apply_everywhere() {
    let (mut world, ada) = start(game);
    let fields = |app: &mut App| {
        app.plugin(routes).layer::<Ground>("ground").generate(|chunk| chunk.fill(ground(WHEAT)));
    };
    assert_contains(world.preview(fields).unwrap(), "blocks: everything -> nothing");
    world.upgrade(fields).unwrap();
    assert_eq!([cell(31, 30), BUILT, cell(300, 30)].map(|at| kind(&mut world, at)), [GRASS, WALL, WHEAT]);
    assert!(is_free(&mut world, ada));
    assert_eq!(world.cell_seen_by(ada, "ground", cell(30, 10)), Some(Ground { kind: ROCK, ore: 7 }));
}

#[test]
fn a_patch_with_a_broken_generator_is_refused_although_the_players_land_is_explored() {
    let (mut world, _) = start(game);
    type Generator = fn(&mut Chunk<Ground>) -> Result;
    let generators: [(Generator, &str); 3] = [
        (|_| refuse("no noise"), "layer `ground` cannot generate chunk"),
        (|chunk| (chunk.cells().position.x < 288).or_refuse("off the table"), "off the table"),
        (|chunk| panic!("no biome for {}", chunk.map()), "no biome for world"),
    ];
    for (generator, cause) in generators {
        let broken = |app: &mut App| _ = app.plugin(routes).version(2).layer("ground").generate(generator);
        assert_contains(world.publish(broken).unwrap_err(), cause);
    }
}

#[test]
fn a_first_layer_that_a_patch_adds_has_one_seed_in_all_regions() {
    let mut world = TestWorld::with_grid(routes, 2, 1);
    let seeded = |chunk: &mut Chunk<Ground>| chunk.fill(ground(chunk.seed() as u32));
    world.upgrade(|app: &mut App| _ = app.plugin(routes).layer("ground").generate(seeded)).unwrap();
    world.advance(SECOND);
    assert_eq!(kind(&mut world, cell(0, 0)), kind(&mut world, cell(319, 0)));
}

#[test]
fn stored_cells_cannot_change_their_size() {
    let (mut world, ada) = start(|app: &mut App| _ = app.plugin(game).plugin(open_homes));
    let tiled = |app: &mut App| _ = app.plugin(game).plugin(open_homes).map(setup::quarry("main.tmx", 2.0));
    assert_contains(world.upgrade(tiled).unwrap_err(), "cells of 1 m, so its cells cannot change to 2 m");
    visit(&mut world, ada, "hut");
    assert!(leave(&mut world, ada));
    let refusal = world.upgrade(|app: &mut App| _ = app.plugin(game).plugin(tiled_homes)).unwrap_err();
    assert_contains(refusal, "a parked instance of home has stored layers with cells of 1 m");
}

#[test]
fn an_offline_boat_stays_one_when_movers_are_added() {
    let with_movers = |movers: &'static [&'static str]| {
        move |app: &mut App| {
            let mut layer = app.plugin(routes).layer::<Ground>("ground");
            for mover in movers {
                layer.blocks_mover(mover, move |it| it.kind == WALL && *mover == "boat");
            }
        }
    };
    let (mut world, ada) = start(with_movers(&["boat"]));
    world.run(ada, move |ctx| ctx.set_mover(ada, "boat")).unwrap();
    world.leave(ada);
    world.upgrade(with_movers(&["bird", "boat"])).unwrap();
    world.join("Ada");
    let state = move |ctx: &mut Ctx| Ok((ctx.mover(ada)?, ctx.is_free_for(ada, BUILT.as_vec2() + 0.5)?));
    assert_eq!(world.run(ada, state), Ok(("boat", false)));
    world.upgrade(with_movers(&["bird"])).unwrap();
    assert_eq!(world.run(ada, state), Ok(("walker", true)));
}
