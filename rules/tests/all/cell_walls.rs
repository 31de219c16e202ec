//! Cells that block movement, paths and sight, by the kind of mover.

use marchland::{Vec3, Wall};

use super::*;

#[derive(Message, Default, Debug, PartialEq)]
struct Land {
    kind: u32,
}

const GRASS: u32 = 0;
const ROCK: u32 = 1;
const WATER: u32 = 2;
const HEDGE: u32 = 3;

#[derive(Component)]
struct Seeker {
    target: Vec2,
    has_no_path: bool,
}

fn seeker(x: f32, y: f32) -> Seeker {
    Seeker { target: Vec2::new(x, y), has_no_path: false }
}

/// Open ground whose cells start as `kind_at` says. Characters appear in its middle.
fn land(app: &mut App, side_m: f32, kind_at: fn(IVec2) -> u32) {
    let generate = move |chunk: &mut Chunk<Land>| {
        let mut cells = chunk.cells().iter().filter(|cell| kind_at(*cell) != GRASS);
        cells.try_for_each(|cell| chunk.set_cell(cell, Land { kind: kind_at(cell) }))
    };
    app.open_ground(side_m).component::<Wall>().component::<Sign>();
    app.layer::<Land>("land")
        .generate(generate)
        .blocks(|land| land.kind == ROCK)
        .blocks_mover("walker", |land| land.kind == WATER)
        .blocks_mover("boat", |land| land.kind != WATER)
        .blocks_sight(|land| land.kind == HEDGE);
    app.each::<Seeker>(|ctx, it| {
        let walk = ctx.walk_towards(it, ctx.get::<Seeker>(it)?.target, 5.0)?;
        ctx.get_mut::<Seeker>(it).map(|seeker| seeker.has_no_path = walk == Walk::NoPath)
    });
}

fn world_of(side_m: f32, kind_at: fn(IVec2) -> u32) -> (TestWorld, Entity) {
    let mut world = TestWorld::new(move |app: &mut App| land(app, side_m, kind_at));
    let ada = world.join("Ada");
    (world, ada)
}

/// Ada stands at (32, 32) on 64 m of grass.
fn meadow() -> (TestWorld, Entity) {
    world_of(64.0, |_| GRASS)
}

fn fill(world: &mut TestWorld, near: Entity, first: [i32; 2], size: [i32; 2], kind: u32) {
    let cells = IRect::new(first.into(), size.into());
    world.run(near, move |ctx| cells.iter().try_for_each(|cell| ctx.set_cell("land", cell, Land { kind }))).unwrap();
}

fn set_mover(world: &mut TestWorld, entity: Entity, kind: &'static str) {
    world.run(entity, move |ctx| ctx.set_mover(entity, kind)).unwrap();
}

fn has_no_path(world: &mut TestWorld, it: Entity) -> bool {
    world.run(it, move |ctx| Ok(ctx.get::<Seeker>(it)?.has_no_path)).unwrap()
}

#[test]
fn a_wall_stops_moves_dashes_and_walks_and_a_gap_of_one_cell_does_not() {
    // Positions are 4 mm apart at 64 km, and the gap before a wall is 15 mm there.
    for (side_m, x) in [(64.0, 40), (64_000.0, 63_990)] {
        let (mut world, ada) = world_of(side_m, |_| GRASS);
        let wall = x as f32;
        world.place(ada, Vec2::new(wall - 3.0, wall + 0.5));
        fill(&mut world, ada, [x, x - 4], [1, 9], ROCK);
        world.walk_for(ada, Vec2::X, 2 * SECOND);
        assert_near(world.position(ada), [wall - 0.3, wall + 0.5]);
        world.run(ada, move |ctx| ctx.dash(ada, Vec2::X * 8.0, Duration::ZERO)).unwrap();
        world.advance(SECOND / 2);
        world.run(ada, move |ctx| ctx.walk(ada, Vec2::X * 1e30)).unwrap();
        assert_near(world.position(ada), [wall - 0.3, wall + 0.5]);
        fill(&mut world, ada, [x, x], [1, 1], GRASS);
        world.walk_to(ada, Vec2::new(wall + 3.0, wall + 0.5));
        world.walk_for(ada, Vec2::new(-0.8, 0.6), SECOND);
        assert_near(world.position(ada) * Vec2::X, [wall + 1.3, 0.0]);
        assert!(world.position(ada).y > wall + 3.4, "it slides along the wall");
    }
}

#[test]
fn a_boat_stays_on_water_across_a_border_and_a_sign_in() {
    let river = |app: &mut App| land(app, 128.0, |cell| if (70..74).contains(&cell.y) { WATER } else { GRASS });
    let mut world = TestWorld::with_grid(river, 2, 1);
    let ada = world.join("Ada");
    world.place(ada, Vec2::new(55.5, 68.0));
    world.walk_for(ada, Vec2::Y, SECOND);
    assert_near(world.position(ada), [55.5, 69.7]);
    set_mover(&mut world, ada, "boat");
    assert_near(world.position(ada), [55.5, 70.3]);
    let on_land = Vec2::new(55.0, 60.0);
    let free = world.run(ada, move |ctx| Ok([ctx.is_free(on_land), ctx.is_free_for(ada, on_land)?]));
    assert_eq!(free, Ok([true, false]));
    world.run(ada, move |ctx| ctx.teleport(ada, on_land)).unwrap_err();

    world.walk_to(ada, Vec2::new(80.5, 72.0));
    assert_eq!(world.region_of(ada), Some(2));
    world.leave(ada);
    let ada = world.join("Ada");
    world.walk_for(ada, Vec2::Y, SECOND);
    assert_near(world.position(ada), [80.5, 73.7]);
    set_mover(&mut world, ada, "walker");
    assert_near(world.position(ada), [80.5, 74.3]);
}

#[test]
fn a_character_leaves_a_cell_that_is_built_on_it_but_not_through_a_wall() {
    let (mut world, ada) = meadow();
    world.place(ada, Vec2::new(20.9, 20.5));
    fill(&mut world, ada, [21, 20], [1, 1], ROCK);
    assert_near(world.position(ada), [20.7, 20.5]);

    // The nearest free place is diagonally behind the corner.
    fill(&mut world, ada, [20, 21], [1, 1], ROCK);
    world.place(ada, Vec2::new(20.65, 20.6));
    fill(&mut world, ada, [20, 20], [1, 1], ROCK);
    assert_near(world.position(ada), [20.65, 19.7]);

    fill(&mut world, ada, [10, 10], [25, 25], ROCK);
    world.advance(SECOND / 4);
    assert_near(world.position(ada), [20.65, 9.7]);
}

#[test]
fn a_character_that_is_walled_in_comes_out_on_open_ground_and_never_in_a_closed_room() {
    // It walks through rock, but is lifted out of water.
    for under in [ROCK, WATER] {
        let (mut world, ada) = meadow();
        world.place(ada, Vec2::new(20.5, 20.5));
        fill(&mut world, ada, [10, 10], [10, 21], ROCK);
        fill(&mut world, ada, [16, 19], [3, 3], GRASS);
        let bury = move |ctx: &mut Ctx<'_>| {
            let mut cells = IRect::new(IVec2::new(20, 10), IVec2::new(5, 21)).iter();
            cells.try_for_each(|cell| ctx.set_cell("land", cell, Land { kind: ROCK }))?;
            ctx.set_cell("land", IVec2::splat(20), Land { kind: under })
        };
        world.run(ada, bury).unwrap();
        assert_near(world.position(ada), [25.3, 20.5]);
    }
}

#[test]
fn characters_that_are_buried_between_closed_rooms_cannot_walk_in_and_go_to_the_spawn_point() {
    // The vault begins at x = 22.
    let mountain = |cell: IVec2| {
        let is_dug = (17..21).contains(&cell.x) || (22..25).contains(&cell.x);
        if cell.x >= 120 || (is_dug && cell.y == 20) { GRASS } else { ROCK }
    };
    let (mut world, ada) = world_of(256.0, mountain);
    let spawn = world.position(ada);
    let players = [ada, world.join("Bo"), world.join("Cy"), world.join("Di")];
    players.into_iter().for_each(|who| world.place(who, Vec2::new(20.6, 20.5)));
    let bury = move |ctx: &mut Ctx<'_>| {
        (17..21).try_for_each(|x| ctx.set_cell("land", IVec2::new(x, 20), Land { kind: ROCK }))?;
        players.into_iter().try_for_each(|who| ctx.dash(who, Vec2::X * 2.0, Duration::ZERO))
    };
    world.run(ada, bury).unwrap();
    world.advance(SECOND);
    assert_eq!(players.map(|who| world.position(who)), [spawn; 4]);
}

#[test]
fn a_sailor_lands_on_the_shore_that_it_can_reach_unless_there_is_none() {
    for (western_end, landing) in [(GRASS, 15.7), (ROCK, 22.3)] {
        let (mut world, ada) = meadow();
        // A canal through rock, with a thin wall at its eastern end.
        fill(&mut world, ada, [16, 16], [6, 9], ROCK);
        fill(&mut world, ada, [16, 20], [5, 1], WATER);
        fill(&mut world, ada, [15, 20], [1, 1], western_end);
        let embark = move |ctx: &mut Ctx<'_>| {
            ctx.set_mover(ada, "boat")?;
            ctx.teleport(ada, Vec2::new(20.5, 20.5))
        };
        world.run(ada, embark).unwrap();
        set_mover(&mut world, ada, "walker");
        assert_near(world.position(ada), [landing, 20.5]);
    }
}

#[test]
fn a_character_that_appears_or_signs_in_inside_rock_is_put_beside_it() {
    let mountain = |cell: IVec2| if cell.x < 44 { ROCK } else { GRASS };
    let (mut world, ada) = world_of(64.0, mountain);
    assert_near(world.position(ada), [44.3, 32.3]);
    world.walk_to(ada, Vec2::new(50.5, 32.5));
    let respawn = move |ctx: &mut Ctx<'_>| {
        let at = ctx.spawn_point();
        ctx.teleport(ada, at)
    };
    world.run(ada, respawn).unwrap();
    assert_near(world.position(ada), [44.3, 32.3]);

    let bo = world.join("Bo");
    world.leave(ada);
    fill(&mut world, bo, [44, 20], [2, 24], ROCK);
    let ada = world.join("Ada");
    assert_near(world.position(ada), [46.3, 32.3]);
}

#[test]
fn a_walker_far_from_any_land_swims_but_not_through_rock() {
    let (mut world, ada) = world_of(12.0, |cell| if cell.x == 9 { ROCK } else { WATER });
    world.walk_for(ada, Vec2::X, SECOND);
    assert_near(world.position(ada), [8.7, 6.0]);
}

#[test]
fn sight_and_rays_pass_over_water_and_end_at_hedges_and_solid_occupants() {
    let (mut world, ada) = meadow();
    let [from, to] = [Vec2::new(10.5, 10.5), Vec2::new(20.5, 10.5)];
    let post = world.spawn(to, Sign::default());
    let look = move |ctx: &mut Ctx<'_>| Ok((ctx.line_of_sight(from, to), ctx.raycast(from, to + Vec2::X, 0.5)));
    fill(&mut world, ada, [15, 10], [1, 1], WATER);
    assert_eq!(world.run(post, look), Ok((true, vec![post])));
    fill(&mut world, ada, [15, 10], [1, 1], HEDGE);
    assert_eq!(world.run(post, look), Ok((false, vec![])));
    assert_eq!(world.run(post, |ctx| Ok(ctx.is_free(Vec2::new(15.5, 10.5)))), Ok(true));
    let hit = world.run(post, |ctx| Ok(ctx.first_hit(Vec3::new(10.5, 0.0, 10.5), Vec3::new(20.5, 0.0, 10.5))));
    assert!((hit.unwrap().unwrap().x - 14.95).abs() < 0.001);

    fill(&mut world, ada, [15, 10], [1, 1], GRASS);
    let hut = world.spawn(Vec2::new(15.5, 10.5), Sign::default());
    world.run(hut, move |ctx| ctx.occupy(hut, IRect::around(IVec2::new(15, 10), 1), true)).unwrap();
    assert_eq!(world.run(post, look), Ok((false, vec![hut])));
    assert_eq!(world.run(post, |ctx| Ok(ctx.is_free(Vec2::new(16.5, 11.5)))), Ok(false));

    let sights = move |ctx: &mut Ctx<'_>| Ok([ctx.has_sight_of(hut, post)?, ctx.has_sight_of(post, hut)?]);
    assert_eq!(world.run(post, sights), Ok([true; 2]), "a hut does not hide itself");
    fill(&mut world, ada, [16, 10], [1, 1], HEDGE);
    assert_eq!(world.run(post, sights), Ok([false; 2]));
}

#[test]
fn a_path_to_a_solid_occupant_ends_at_a_side_that_can_be_reached() {
    let (mut world, ada) = meadow();
    let hut = world.spawn(Vec2::new(15.5, 10.5), Sign::default());
    world.run(hut, move |ctx| ctx.occupy(hut, IRect::around(IVec2::new(15, 10), 1), true)).unwrap();
    fill(&mut world, ada, [17, 8], [1, 8], ROCK);
    let wolf = world.spawn(Vec2::new(20.5, 10.5), seeker(15.5, 10.5));
    world.advance(3 * SECOND);
    let step = world.run(wolf, move |ctx| ctx.walk_towards(wolf, Vec2::new(15.5, 10.5), 5.0));
    let at = world.position(wolf);
    assert!(step == Ok(Walk::Arrived) && at.x < 17.0 && (8.6..8.71).contains(&at.y), "{step:?} at {at}");
}

#[test]
fn a_path_leads_through_a_gap_and_is_dropped_as_soon_as_a_cell_cuts_it() {
    let (mut world, ada) = meadow();
    fill(&mut world, ada, [20, 0], [1, 64], ROCK);
    fill(&mut world, ada, [20, 18], [1, 1], GRASS);
    let wolf = world.spawn(Vec2::new(18.5, 10.5), seeker(22.5, 10.5));
    world.advance(SECOND / 2);
    let before = world.position(wolf);
    assert!(before.y > 12.0, "it heads for the gap from {before}");
    fill(&mut world, ada, [20, 18], [1, 1], ROCK);
    assert!(has_no_path(&mut world, wolf));
    fill(&mut world, ada, [20, 6], [1, 1], GRASS);
    world.advance(6 * SECOND);
    assert_near(world.position(wolf), [22.5, 10.5]);
}

#[test]
fn a_path_at_64_km_leads_between_a_cell_and_a_placed_wall() {
    let (mut world, ada) = world_of(64_000.0, |_| GRASS);
    world.place(ada, Vec2::splat(63_980.0));
    // A pen in the corner of the world, whose only opening is the cell (63,990, 63,995).
    fill(&mut world, ada, [63_990, 63_990], [10, 1], ROCK);
    fill(&mut world, ada, [63_990, 63_996], [1, 4], ROCK);
    world.spawn(Vec2::new(63_990.5, 63_993.0), Wall::new(Vec2::new(1.0, 4.0)));
    let wolf = world.spawn(Vec2::new(63_987.5, 63_991.5), seeker(63_993.5, 63_991.5));
    world.advance(4 * SECOND);
    assert_near(world.position(wolf), [63_993.5, 63_991.5]);
}

#[test]
fn a_monster_follows_its_own_kind_of_ground_and_walks_out_of_a_new_wall() {
    let (mut world, ada) = meadow();
    fill(&mut world, ada, [10, 10], [1, 6], WATER);
    fill(&mut world, ada, [10, 15], [6, 1], WATER);
    let spawn = |ctx: &mut Ctx<'_>| {
        let shark = ctx.spawn(Vec2::splat(10.5), seeker(15.5, 15.5))?;
        ctx.set_mover(shark, "boat").map(|()| shark)
    };
    let shark = world.run(ada, spawn).unwrap();
    for _ in 0..50 {
        world.tick();
        let at = world.position(shark);
        assert!(at.x < 10.7 || at.y > 15.3, "it is on land at {at}");
    }
    assert_near(world.position(shark), [15.5, 15.5]);

    fill(&mut world, ada, [40, 40], [5, 5], ROCK);
    let wolf = world.spawn(Vec2::new(41.5, 42.5), seeker(46.5, 42.5));
    world.advance(4 * SECOND);
    assert_near(world.position(wolf), [46.5, 42.5]);
}

#[test]
fn unexplored_land_has_its_walls_for_queries_and_for_monsters() {
    let ridge = |cell: IVec2| if cell.x == 900 && (96..104).contains(&cell.y) { ROCK } else { GRASS };
    let (mut world, ada) = world_of(1024.0, ridge);
    let [west, rock, east] = [890.5, 900.5, 910.5].map(|x| Vec2::new(x, 100.5));
    let asked = world.run(ada, move |ctx| Ok([ctx.is_free(west), ctx.is_free(rock), ctx.line_of_sight(west, east)]));
    assert_eq!(asked, Ok([true, false, false]));

    let wolf = world.spawn(Vec2::new(895.5, 100.5), seeker(935.5, 100.5));
    for _ in 0..220 {
        assert!(!has_no_path(&mut world, wolf));
    }
    world.advance(SECOND);
    assert_near(world.position(wolf), [935.5, 100.5]);

    let barrel = world.spawn(Vec2::new(100.5, 900.5), Sign::default());
    world.run(barrel, move |ctx| ctx.dash(barrel, Vec2::X * 40.0, SECOND)).unwrap();
    world.advance(SECOND);
    assert_near(world.position(barrel), [140.5, 900.5]);
}
