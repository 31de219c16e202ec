//! Path searches on a map share a budget in each tick.

use marchland::Wall;

use crate::*;

#[derive(Component)]
struct Seeker {
    target: Vec2,
    is_blocked: bool,
}

#[derive(Resource, Default)]
struct Worst {
    tiles: u32,
}

fn game(app: &mut App) {
    app.open_ground(60.0).component::<Wall>().resource::<Worst>().each::<Seeker>(|ctx, it| {
        let is_blocked = ctx.walk_towards(it, ctx.get::<Seeker>(it)?.target, 5.0)? == Walk::NoPath;
        ctx.get_mut::<Seeker>(it)?.is_blocked = is_blocked;
        Ok(())
    });
    app.every_tick(|ctx| {
        let tiles = ctx.engine().searched_tiles();
        ctx.resource_mut::<Worst>().map(|worst| worst.tiles = worst.tiles.max(tiles))
    });
}

fn seeker(x: f32, y: f32) -> Seeker {
    Seeker { target: Vec2::new(x, y), is_blocked: false }
}

/// A wall divides the map, and the monsters want to cross it. Returns the part that is out of their straight way.
fn divided(monsters: usize) -> (TestWorld, Entity) {
    let mut world = TestWorld::new(game);
    // An empty region would fall asleep.
    world.join("Ada");
    let parts = [5.0, 15.0, 25.0, 35.0, 45.0, 55.0];
    let [gate, ..] = parts.map(|y| world.spawn(Vec2::new(30.0, y), Wall::new(Vec2::new(2.0, 10.0))));
    for _ in 0..monsters / 50 {
        let spawn =
            |ctx: &mut Ctx| (0..50).try_for_each(|_| ctx.spawn(Vec2::splat(25.5), seeker(35.5, 25.5)).map(drop));
        world.run(gate, spawn).unwrap();
    }
    (world, gate)
}

#[test]
fn ten_times_the_blocked_monsters_take_no_more_work_in_a_tick() {
    let [few, many] = [100, 1_000].map(|monsters| {
        let (mut world, gate) = divided(monsters);
        world.advance(Duration::from_millis(500));
        world.run(gate, |ctx| Ok(ctx.resource::<Worst>()?.tiles)).unwrap()
    });
    println!("tiles in the worst tick: {few} with 100 monsters, {many} with 1,000");
    assert!(few > 0 && many * 10 <= few * 12);
}

#[test]
fn blocked_monsters_do_not_delay_a_chase_and_all_get_their_turn() {
    let [_, mut world] = [0, 150].map(|monsters| {
        let (mut world, _) = divided(monsters);
        world.spawn(Vec2::new(10.0, 50.0), Wall::new(Vec2::new(2.0, 4.0)));
        world.advance(Duration::from_millis(300));
        let chaser = world.spawn(Vec2::new(7.5, 50.5), seeker(12.5, 50.5));
        world.advance(Duration::from_secs(2));
        assert_eq!(world.position(chaser), Vec2::new(12.5, 50.5), "with {monsters} others");
        world
    });
    world.tick();
    assert_eq!(world.all::<Seeker>().iter().filter(|it| world.get::<Seeker>(**it).is_blocked).count(), 150);
}

#[test]
fn a_blocked_monster_finds_a_gate_that_has_opened() {
    let (mut world, gate) = divided(0);
    let monster = world.spawn(Vec2::new(25.5, 15.5), seeker(35.5, 15.5));
    world.restart_after_each_tick(true);
    world.tick();
    assert!(world.get::<Seeker>(monster).is_blocked);
    world.run(gate, move |ctx| ctx.despawn(gate)).unwrap();
    world.advance(Duration::from_secs(6));
    assert_eq!(world.position(monster), Vec2::new(35.5, 15.5));
}

#[test]
fn a_handler_that_fails_does_not_get_its_share_back() {
    let (mut world, gate) = divided(0);
    let tiles = world.run(gate, |ctx| {
        let _: Result = ctx.attempt(|ctx| {
            let monster = ctx.spawn(Vec2::splat(25.5), seeker(0.0, 0.0))?;
            ctx.walk_towards(monster, Vec2::new(35.5, 25.5), 5.0).and(refuse("there is no path"))
        });
        Ok(ctx.engine().searched_tiles())
    });
    assert!(tiles.unwrap() > 0);
}
