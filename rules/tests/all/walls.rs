//! Doors and walls that rules place.

use marchland::{Audience, Wall};
use proptest::prelude::*;

use super::*;

fn game(app: &mut App) {
    app.plugin(base).component::<Wall>();
}

/// Ada stands 5 m west of a wall that is 20 m long.
fn before_a_wall(world: &mut TestWorld, x: f32) -> (Entity, Entity) {
    let (ada, wall) = (world.join("Ada"), world.spawn(Vec2::new(x, 100.0), Wall::new(Vec2::new(0.25, 20.0))));
    world.place(ada, Vec2::new(x - 5.0, 100.0));
    (ada, wall)
}

fn open(world: &mut TestWorld, door: Entity, is_open: bool) {
    world.run(door, move |ctx| ctx.get_mut::<Wall>(door).map(|door| door.is_open = is_open)).unwrap();
    world.advance(SECOND / 2);
}

#[test]
fn a_door_beyond_a_border_stays_closed_while_its_region_is_down() {
    let mut world = TestWorld::with_grid(game, 2, 1);
    let (ada, door) = before_a_wall(&mut world, 161.0);
    assert_eq!((world.region_of(ada), world.region_of(door)), (Some(1), Some(2)));
    let sees = move |ctx: &mut Ctx<'_>| Ok(ctx.line_of_sight(ctx.position(ada)?, Vec2::new(170.0, 100.0)));
    world.pause_region(2, true);
    world.restart_after_each_tick(true);
    world.walk_for(ada, Vec2::X, 15 * SECOND);
    world.run(ada, move |ctx| ctx.dash(ada, Vec2::X * 10.0, Duration::ZERO)).unwrap();
    assert_near(world.position(ada), [160.575, 100.0]);
    assert_eq!(world.run(ada, sees), Ok(false));
    world.pause_region(2, false);
    open(&mut world, door, true);
    assert_eq!(world.run(ada, sees), Ok(true));
    world.walk_to(ada, Vec2::new(170.0, 100.0));
}

#[test]
fn a_wall_has_no_gap_in_a_merge_or_a_split_and_leaves_nothing_behind() {
    for x in [158.0, 164.3, 170.0, 300.0] {
        let pushes = |app: &mut App| _ = app.plugin(game).each::<Purse>(|ctx, who| ctx.walk(who, Vec2::X));
        let mut world = TestWorld::with_grid(pushes, 2, 1);
        let (ada, wall) = before_a_wall(&mut world, x);
        for columns in [1, 2, 1, 2] {
            world.redraw(columns, 1);
            world.advance(2 * SECOND);
            assert_near(world.position(ada), [x - 0.425, 100.0]);
        }
        world.redraw(1, 1);
        world.run(wall, move |ctx| ctx.despawn(wall)).unwrap();
        world.advance(SECOND);
        assert!(world.position(ada).x > x + 5.0);
    }
}

#[test]
fn a_region_that_gains_area_knows_the_walls_of_a_neighbour_that_is_down() {
    let mut world = TestWorld::with_grid(game, 4, 1);
    world.redraw(2, 1);
    let ada = world.join("Ada");

    world.spawn(Vec2::new(161.0, 200.0), Wall::new(Vec2::new(0.25, 20.0)));
    world.place(ada, Vec2::new(156.0, 200.0));
    world.pause_region(2, true);
    world.redraw(2, 2);
    assert_eq!(world.region_of(ada), Some(3));
    world.walk_for(ada, Vec2::X, 2 * SECOND);
    assert_near(world.position(ada), [160.575, 200.0]);
}

#[test]
fn a_closing_door_moves_a_character_aside_and_a_failed_handler_moves_no_door() {
    let mut world = TestWorld::new(game);
    let (ada, door) = before_a_wall(&mut world, 50.0);
    open(&mut world, door, true);
    world.walk_to(ada, Vec2::new(50.1, 100.0));
    open(&mut world, door, false);
    assert_near(world.position(ada), [50.425, 100.0]);
    let at = Vec2::new(50.0, 100.0);
    let failed = world.run(door, move |ctx| {
        ctx.despawn(door)?;
        refuse::<()>(ctx.is_free(at).to_string())
    });
    assert_eq!(failed.unwrap_err(), "true");
    assert_eq!(world.run(ada, move |ctx| Ok(ctx.raycast(at - Vec2::X, at + Vec2::X, 0.5))), Ok(vec![]));
    world.run(ada, move |ctx| ctx.teleport(ada, at)).unwrap_err();
    world.place(door, Vec2::new(40.0, 100.0));
    world.walk_for(ada, -Vec2::X, 3 * SECOND);
    assert_near(world.position(ada), [40.425, 100.0]);
    world.upgrade(|app: &mut App| _ = app.plugin(base).retire("Wall")).unwrap();
    world.walk_to(ada, Vec2::new(35.0, 100.0));
}

#[test]
fn bad_walls_are_refused() {
    let mut world = TestWorld::new(game);
    let (ada, door) = before_a_wall(&mut world, 50.0);
    for size in [Vec2::ZERO, Vec2::NAN, -Vec2::ONE, Vec2::new(1.0, 33.0)] {
        assert_contains(world.run(ada, move |ctx| ctx.insert(door, Wall::new(size))).unwrap_err(), "up to 32 m");
    }
    assert_contains(world.run(ada, move |ctx| ctx.insert(ada, Wall::new(Vec2::ONE))).unwrap_err(), "character");
    assert_contains(world.run(ada, move |ctx| ctx.show_to(door, Audience::group("red"))).unwrap_err(), "hidden");
    assert_contains(world.run(ada, move |ctx| ctx.walk_towards(door, Vec2::ONE, 1.0)).unwrap_err(), "its own path");
    let many = world.run(ada, |ctx| (0..4096).try_for_each(|_| ctx.spawn(Vec2::ONE, Wall::new(Vec2::ONE)).map(drop)));
    assert_contains(many.unwrap_err(), "closed walls");
}

proptest! {
    #![proptest_config(seeded(48))]

    /// Both ends lie close to the wall, often in a tile that it divides. The start can also be inside it.
    #[test]
    fn a_path_leads_around_a_wall(x in 50.0..51.0_f32, gaps in [0.01..2.0_f32, 0.4..2.0], y in 48.0..52.0_f32) {
        let mut world = TestWorld::new(game);
        world.spawn(Vec2::new(x, 50.0), Wall::new(Vec2::new(0.1, 6.5)));
        let (wolf, to) = (world.spawn(Vec2::new(x - gaps[0], y), Sign::default()), Vec2::new(x + gaps[1], 50.2));
        let steps = world.run(wolf, move |ctx| {
            Ok((0..100).position(|_| ctx.walk_towards(wolf, to, 5.0).is_ok_and(|walk| walk == Walk::Arrived)))
        });
        prop_assert!(steps.unwrap() > Some(18), "stuck at {}", world.position(wolf));
        assert_near(world.position(wolf), to.into());
    }
}
