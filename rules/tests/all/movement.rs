//! Speeds and dashes.

use super::*;

/// The metres that a character walks in a second, whose client claims this direction.
fn walked(world: &mut TestWorld, who: Entity, direction: Vec2) -> f32 {
    let from = world.position(who);
    world.walk_for(who, direction, SECOND);
    (world.position(who).distance(from) * 100.0).round() / 100.0
}

#[test]
fn factors_multiply_and_each_ends_by_itself() {
    let mut world = TestWorld::new(base);
    world.restart_after_each_tick(true);
    let ada = world.join("Ada");
    world.run(ada, move |ctx| ctx.scale_speed(ada, "mount", 2.0)).unwrap();
    assert_eq!(walked(&mut world, ada, Vec2::X * 100.0), 10.0);
    world.run(ada, move |ctx| ctx.scale_speed_for(ada, "frost", 0.25, 5 * SECOND)).unwrap();
    world.run(ada, move |ctx| ctx.scale_speed_for(ada, "root", 0.0, 2 * SECOND)).unwrap();
    assert_eq!(walked(&mut world, ada, Vec2::X), 0.0);
    world.advance(SECOND);
    assert_eq!(walked(&mut world, ada, Vec2::X), 2.5);
    world.leave(ada);
    world.advance(3 * SECOND);
    let ada = world.join("Ada");
    assert_eq!(walked(&mut world, ada, Vec2::X), 10.0);
    for (factor, speed) in [(f32::INFINITY, 50.0), (f32::NAN, 0.0), (-1.0, 0.0), (1.0, 5.0)] {
        assert_eq!(world.run(ada, move |ctx| ctx.scale_speed(ada, "mount", factor).and(ctx.speed(ada))), Ok(speed));
    }
    let many = world.run(ada, move |ctx| (0..17).try_for_each(|at| ctx.scale_speed(ada, &at.to_string(), 2.0)));
    assert_contains(many.unwrap_err(), "speed factors");
}

#[test]
fn set_speed_can_make_a_character_faster() {
    let mut world = TestWorld::new(base);
    let ada = world.join("Ada");
    world.run(ada, move |ctx| ctx.set_speed(ada, 3.0)).unwrap();
    assert_eq!(walked(&mut world, ada, Vec2::X), 15.0);
}

#[test]
fn a_dash_crosses_a_border_without_any_input_and_delays_the_moves() {
    let mut world = TestWorld::with_grid(base, 2, 1);
    world.restart_after_each_tick(true);
    let (ada, post) = (world.join("Ada"), world.spawn(Vec2::new(150.0, 50.0), Sign::default()));
    world.place(ada, Vec2::new(150.0, 60.0));
    world.advance(SECOND);
    world.run(ada, move |ctx| [ada, post].into_iter().try_for_each(|it| ctx.dash(it, Vec2::X * 30.0, SECOND))).unwrap();
    world.advance(2 * SECOND);
    assert_near(world.position(ada), [180.0, 60.0]);
    assert_near(world.position(post), [180.0, 50.0]);

    world.run(ada, move |ctx| ctx.dash(ada, Vec2::X * 10.0, SECOND)).unwrap();
    world.walk_for(ada, Vec2::Y, SECOND / 2);
    assert_eq!(world.position(ada).y, 60.0);
    world.advance(SECOND);
    assert_near(world.position(ada), [190.0, 62.5]);
}

#[test]
fn a_teleport_ends_a_dash_and_a_bad_one_is_refused() {
    let mut world = TestWorld::new(base);
    let ada = world.join("Ada");
    assert_eq!(world.run(ada, move |ctx| ctx.dash(ada, Vec2::X * 10.0, SECOND).and(ctx.is_dashing(ada))), Ok(true));
    world.place(ada, Vec2::splat(20.0));
    for (by, duration) in [(Vec2::NAN, SECOND), (Vec2::X, 3 * SECOND), (Vec2::MAX, SECOND)] {
        world.run(ada, move |ctx| ctx.dash(ada, by, duration)).unwrap_err();
    }
    world.run(ada, move |ctx| ctx.dash(ada, Vec2::Y * 5.0, Duration::ZERO)).unwrap();
    world.advance(SECOND);
    assert_near(world.position(ada), [20.0, 25.0]);
}

#[test]
fn a_slow_works_on_a_monster_until_it_expires() {
    #[derive(Component)]
    struct Snail;
    let mut world = TestWorld::new(|app: &mut App| {
        app.each::<Snail>(|ctx, it| ctx.walk_towards(it, Vec2::new(50.0, 10.0), 4.0).map(drop));
    });
    world.join("Ada");
    let snail = world.spawn(Vec2::splat(10.0), Snail);
    world.run(snail, move |ctx| ctx.scale_speed_for(snail, "frost", 0.25, Duration::from_secs(2))).unwrap();
    let [slowed, _, free] = [(); 3].map(|()| {
        let before = world.position(snail).x;
        world.advance(Duration::from_secs(1));
        (world.position(snail).x - before).round()
    });
    assert_eq!([slowed, free], [1.0, 4.0]);
}
