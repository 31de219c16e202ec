//! Audiences.

use marchland::Audience;

use super::*;

#[test]
fn only_its_group_sees_and_hears_an_entity_on_either_side_of_a_border() {
    let mut world = TestWorld::with_grid(|app: &mut App| _ = app.plugin(base).event::<Gold>(), 2, 1);
    let [ada, bo, spy] = [("Ada", 150.0), ("Bo", 150.0), ("Spy", 170.0)].map(|(name, x)| {
        let who = world.join(name);
        world.place(who, Vec2::new(x, 100.0));
        who
    });
    world.insert(spy, Sign::default());
    world.run(spy, move |ctx| ctx.show_to(spy, Audience::group("red").or(Audience::group("staff")))).unwrap();
    world.run(ada, move |ctx| ctx.join_audience(ada, "red").and(ctx.join_audience(bo, "blue"))).unwrap();
    world.leave(ada);
    world.join("Ada");
    for expected in [[true, false, true], [false, true, true]] {
        world.advance(SECOND);
        assert_eq!([ada, bo, spy].map(|who| world.seen_by::<Sign>(who, spy).is_some()), expected);
        for side in [ada, spy] {
            assert_eq!(world.run(side, move |ctx| Ok([ada, bo, spy].map(|who| ctx.can_see(who, spy)))), Ok(expected));
            world.run(side, move |ctx| ctx.tell(To::near(spy), Gold::default())).unwrap();
            assert_eq!([ada, bo, spy].map(|who| world.events::<Gold>(who).len() == 1), expected);
        }
        world.run(ada, move |ctx| ctx.leave_audience(ada, "red").and(ctx.join_audience(bo, "staff"))).unwrap();
    }
    let many = world.run(ada, move |ctx| (0..65).try_for_each(|at| ctx.join_audience(ada, &at.to_string())));
    assert_contains(many.unwrap_err(), "audiences of a character");
}
