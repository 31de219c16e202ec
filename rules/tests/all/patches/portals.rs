//! Locks, tolls and arrivals.

use marchland::Arrival;
use marchland::instances::EntryRefused;

use super::*;

const TO_CAVE: &[(&str, &str)] = &[("to_map", "cave")];

fn with_portal(app: &mut App) {
    app.plugin(game(&object(1, "portal", [8, 4, 1, 2], TO_CAVE)));
}

#[test]
fn a_closed_gate_locks_its_portal_at_any_width_and_speed() {
    for width in [2, 6, 16] {
        let (mut world, ada) = start(game(&object(1, "door", [12, 15, 1, width], TO_CAVE)));
        for y in [13.0, 14.2, 15.0] {
            world.place(ada, Vec2::new(11.5, y));
            world.run(ada, move |ctx| ctx.dash(ada, Vec2::new(0.8, 9.0), SECOND / 5)).unwrap();
            world.advance(SECOND / 2);
            assert_eq!(world.map_of(ada), "world", "width {width}, from {y}");
        }
        world.place(ada, Vec2::new(10.0, 15.4));
        world.walk_for(ada, Vec2::X, SECOND);
        assert_eq!(world.map_of(ada), "world", "width {width}");
        let gate = world.all::<Wall>()[0];
        world.run(gate, move |ctx| ctx.insert(gate, Wall { is_open: true, ..*ctx.get(gate)? })).unwrap();
        world.walk_for(ada, Vec2::X, SECOND / 10);
        assert_eq!(world.map_of(ada), "cave");
    }
}

#[test]
fn a_toll_is_taken_once_and_only_for_a_passage() {
    let (mut world, ada) = start(|app: &mut App| {
        app.plugin(with_portal).on_portal(|ctx, who, _| ctx.burn(who, ("gold", 10), "toll"));
    });
    world.restart_after_each_tick(true);
    for (is_closed, map, gold) in [(false, "world", 6), (true, "world", 12), (false, "cave", 8)] {
        world.service_command("instance.close_map", "", json!({ "map": "cave", "is_closed": is_closed })).unwrap();
        world.mint(ada, ("gold", 6));
        world.place(ada, Vec2::new(3.0, 5.0));
        world.walk_to(ada, Vec2::new(8.5, 5.0));
        assert_eq!((world.map_of(ada).as_str(), world.balance(ada, "gold")), (map, gold));
        assert_eq!(world.events::<EntryRefused>(ada).len(), usize::from(map == "world"));
    }
    world.mint(ada, ("gold", 10));
    world.leave(ada);
    world.join("Ada");
    assert_eq!((world.map_of(ada).as_str(), world.balance(ada, "gold")), ("cave", 18));
}

#[test]
fn rules_learn_how_a_character_has_arrived() {
    let (mut world, ada) = start(|app: &mut App| {
        app.plugin(with_portal).on_arrived(|ctx, who, how| {
            let line = match how {
                Arrival::Portal { map, portal } => format!("{} by {map}/{}, ", ctx.map_name(), portal.id),
                other => format!("{} by {other:?}, ", ctx.map_name()),
            };
            ctx.get_mut::<Diary>(who).map(|diary| diary.text += &line)
        });
    });
    world.walk_to(ada, Vec2::new(8.5, 5.0));
    assert_eq!(world.map_of(ada), "cave");
    world.leave(ada);
    world.join("Ada");
    assert_eq!(world.map_of(ada), "cave");
    travel(&mut world, ada, "world", None);
    assert_eq!(world.get::<Diary>(ada).text, "world by SignIn, cave by world/1, cave by SignIn, world by Travel, ");
}

#[test]
fn a_decision_of_the_rules_wins_over_a_portal() {
    type Decision = fn(&mut Ctx<'_>, Entity) -> Result;
    let cases: [(Decision, _); 2] = [
        (|ctx, who| ctx.teleport(who, Vec2::splat(15.0)), "world"),
        (|ctx, who| ctx.travel(who, "jail", None), "jail"),
    ];
    for (decide, destination) in cases {
        // In the tick of the touch, and while the cave is being asked.
        for is_at_once in [true, false] {
            let (mut world, ada) = start(|app: &mut App| {
                app.plugin(with_portal).maps([map("jail.tmx", "")]);
                app.on_area_entered("portal", move |ctx, who, _| if is_at_once { decide(ctx, who) } else { Ok(()) });
            });
            world.hold_messages(1, true);
            world.walk_for(ada, Vec2::X, SECOND * 6 / 10);
            if !is_at_once {
                world.run(ada, move |ctx| decide(ctx, ada)).unwrap();
            }
            world.hold_messages(1, false);
            world.advance(2 * SECOND);
            assert_eq!(world.map_of(ada), destination, "at once: {is_at_once}");
        }
    }
}

#[test]
fn moves_that_a_client_sent_before_it_saw_the_new_map_do_not_run() {
    let (mut world, ada) = start(with_portal);
    world.stall(ada, true);
    world.walk_for(ada, Vec2::X, 2 * SECOND);
    assert_at(&mut world, ada, "cave", [5.0, 5.0]);
    world.stall(ada, false);
    world.advance(SECOND / 5);
    world.walk_for(ada, Vec2::X, SECOND);
    assert_near(world.position(ada), [10.0, 5.0]);
}
