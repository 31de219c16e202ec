//! A search gives the same answer wherever the borders are, or fails.

use marchland::prelude::*;

use crate::{Diary, Gold, Purse, assert_contains, base};

#[derive(Message)]
struct Search {
    east: f32,
    radius: f32,
}

#[derive(Message)]
struct Den;

fn searches(app: &mut App) {
    app.route("count", |ctx, who, Search { east, radius }| {
        let found = ctx.near(ctx.position(who)? + Vec2::X * east, radius);
        Ok(Gold { gold: found.into_iter().filter(|it| ctx.has::<Diary>(*it)).count() as u32 })
    });
    app.route("nearest", |ctx, who, Search { radius, .. }| {
        ctx.get_mut::<Purse>(who)?.gold += 1;
        // The failure must not be mistaken for this refusal, nor be swallowed by a later transaction.
        let found = ctx.nearest_with::<Diary>(who, radius);
        let _ = ctx.attempt(|_| Ok(()));
        found.map(drop).or_refuse("nothing")
    });
    app.route("shoot", |ctx, who, Search { east, radius }| {
        let from = ctx.position(who)?;
        Ok(Gold { gold: ctx.raycast(from, from + Vec2::X * east, radius).len() as u32 })
    });
}

fn game(app: &mut App) {
    app.plugin(base).plugin(searches).template(Template::<Den>::new("den").open_ground(400.0));
    app.route("enter", |ctx, who, (): ()| Ok(instances::lead([ctx.character(who)?.id], "", Den)));
}

#[test]
fn a_search_beyond_the_ghosts_fails_in_a_world_of_one_region() {
    let mut world = TestWorld::new(game);
    world.allow_failures();
    let ada = world.join("Ada");
    for (route, east, radius) in [("count", 0.0, 36.0), ("count", 30.0, 6.0), ("shoot", 35.0, 1.0)] {
        world.act(ada, route, Search { east, radius }).unwrap();
    }
    let too_far = [("count", 0.0, 37.0), ("count", 30.0, 7.0), ("shoot", 36.0, 1.0), ("nearest", 0.0, f32::MAX)];
    for (route, east, radius) in too_far {
        assert_contains(world.act(ada, route, Search { east, radius }).unwrap_err(), "To.regions()");
    }
    assert_eq!(world.get::<Purse>(ada).gold, 0);
}

#[test]
fn a_map_that_cannot_be_split_has_no_limit() {
    let wide = || Search { east: 0.0, radius: 500.0 };
    let mut world = TestWorld::new(game);
    let ada = world.join("Ada");
    world.act(ada, "enter", ()).unwrap();
    world.settle();
    world.act(ada, "count", wide()).unwrap();

    let mut world = TestWorld::new(|app: &mut App| _ = app.open_ground(127.0).plugin(searches));
    let ada = world.join("Ada");
    world.act(ada, "count", wide()).unwrap();
}

#[test]
fn a_handler_without_an_entity_fails_where_its_region_does_not_see() {
    let mut world = TestWorld::with_grid(game, 2, 1);
    let post = world.spawn(Vec2::new(20.0, 50.0), Diary::default());
    let count = |x: f32| move |ctx: &mut Ctx<'_>| Ok(ctx.near(Vec2::new(x, 50.0), 10.0).len());
    assert_eq!(world.run(post, count(190.0)), Ok(0));
    assert_contains(world.run(post, count(191.0)).unwrap_err(), "does not see");
}

#[test]
fn a_crowded_border_hides_nothing() {
    const CROWD: u32 = 5_000;
    let mut world = TestWorld::with_grid(game, 2, 1);
    let ada = world.join("Ada");
    world.place(ada, Vec2::new(140.0, 50.0));
    let first = world.spawn(Vec2::new(170.0, 50.0), Diary::default());
    let crowd =
        |ctx: &mut Ctx<'_>| (1..CROWD).try_for_each(|_| ctx.spawn(Vec2::new(170.0, 50.0), Diary::default()).map(drop));
    world.run(first, crowd).unwrap();
    world.settle();
    assert_eq!(world.call(ada, "count", Search { east: 0.0, radius: 36.0 }), Ok(Gold { gold: CROWD }));
}

fn hunt(app: &mut App) {
    app.plugin(base).plugin(searches).route("strike", |ctx, who, Search { radius, .. }| {
        let prey = ctx.nearest_with::<Prey>(who, radius).or_refuse("nothing")?;
        ctx.get_mut::<Prey>(prey).map(|prey| prey.wounds += 1)
    });
    app.component::<Prey>().route("blink", |ctx, who, Search { east, radius }| {
        let to = ctx.position(who)? + Vec2::X * east;
        ctx.teleport(who, to).map(|()| Gold { gold: ctx.near(to, radius).len() as u32 })
    });
    app.on(|ctx, it, Gold { .. }| {
        let gold = ctx.near(ctx.position(it)?, 20.0).len() as u32;
        ctx.insert(it, Purse { gold })
    });
}

#[derive(Component, Default)]
struct Prey {
    wounds: u32,
}

#[test]
fn a_call_that_moves_to_its_target_finds_it_again() {
    // The border is at 160 m.
    for (hunter, prey) in [(140.0, 165.0), (137.0, 161.0), (157.0, 165.0)] {
        let mut world = TestWorld::with_grid(hunt, 2, 1);
        let (ada, prey) = (world.join("Ada"), world.spawn(Vec2::new(prey, 50.0), Prey::default()));
        world.place(ada, Vec2::new(hunter, 50.0));
        world.act(ada, "strike", Search { east: 0.0, radius: 36.0 }).unwrap();
        assert_eq!(world.get::<Prey>(prey).wounds, 1);
    }
}

#[test]
fn a_teleport_does_not_carry_a_search_beyond_the_ghosts() {
    let mut world = TestWorld::new(hunt);
    world.allow_failures();
    let ada = world.join("Ada");
    world.place(ada, Vec2::new(50.0, 50.0));
    world.act(ada, "blink", Search { east: 20.0, radius: 5.0 }).unwrap();
    assert_contains(world.act(ada, "blink", Search { east: 100.0, radius: 5.0 }).unwrap_err(), "reaches 105 m");
}

#[test]
fn a_search_waits_for_a_neighbour_that_is_down_instead_of_missing_its_entities() {
    let mut world = TestWorld::with_grid(hunt, 2, 1);
    let ada = world.join("Ada");
    let net = world.spawn(Vec2::new(150.0, 50.0), Diary::default());
    world.spawn(Vec2::new(166.0, 50.0), Prey::default());
    world.place(ada, Vec2::new(150.0, 200.0));
    world.pause_region(2, true);
    world.advance(2 * crate::SECOND);
    assert_contains(world.act(ada, "count", Search { east: 0.0, radius: 20.0 }).unwrap_err(), "try again");
    world.act(ada, "count", Search { east: 0.0, radius: 5.0 }).unwrap();
    world.run(net, move |ctx| ctx.send(net, Gold { gold: 0 })).unwrap();
    world.pause_region(2, false);
    world.advance(3 * crate::SECOND);
    assert_eq!(world.get::<Purse>(net).gold, 2);
}
