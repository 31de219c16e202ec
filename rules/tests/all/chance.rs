//! Random numbers under a test's fixed key. `jepsen-style-tests/tests/real/dice.rs` has real ones.

use std::collections::BTreeSet;

use marchland::prelude::*;

use crate::{Gold, base};

#[derive(Message)]
struct Den;

fn game(app: &mut App) {
    app.plugin(base).template(Template::<Den>::new("den").open_ground(20.0));
    app.route("enter", |ctx, who, (): ()| Ok(instances::lead([ctx.character(who)?.id], "", Den)));
    app.route("leave", |ctx, who, (): ()| ctx.lead_out(who));
    app.route("roll", |ctx, _, (): ()| Ok(Gold { gold: ctx.random().next_u32() }));
    app.route("toss", |ctx, _, (): ()| (ctx.random().below(2) == 0).or_refuse("tails"));
}

/// The first roll in each of two regions and three instances.
fn first_rolls(behaviour: u32) -> BTreeSet<u32> {
    let mut world = TestWorld::with_behaviour(game, 2, 1, behaviour);
    let ada = world.join("Ada");
    let roll = |world: &mut TestWorld| world.call::<Gold>(ada, "roll", ()).unwrap().gold;
    let mut rolls = BTreeSet::new();
    for x in [20.0, 300.0] {
        world.place(ada, Vec2::new(x, 50.0));
        rolls.insert(roll(&mut world));
    }
    for _ in 0..3 {
        world.act(ada, "enter", ()).unwrap();
        world.settle();
        rolls.insert(roll(&mut world));
        world.act(ada, "leave", ()).unwrap();
        world.settle();
    }
    rolls
}

#[test]
fn regions_and_instances_have_their_own_streams_and_tests_repeat() {
    assert_eq!(first_rolls(marchland::BEHAVIOUR).len(), 5);
    assert_eq!(first_rolls(marchland::BEHAVIOUR), first_rolls(marchland::BEHAVIOUR));
}

fn heads(world: &mut TestWorld, who: Entity) -> usize {
    (0..200).filter(|_| world.act(who, "toss", ()).is_ok()).count()
}

#[test]
fn a_refusal_does_not_hand_its_number_to_the_next_call_once_the_world_is_upgraded() {
    let mut world = TestWorld::with_behaviour(game, 1, 1, 6);
    let ada = world.join("Ada");
    assert!(heads(&mut world, ada) < 10, "logs of behaviour 6 must replay as they were");
    world.upgrade(game).unwrap();
    assert!((70..=130).contains(&heads(&mut world, ada)));
}

#[test]
fn nor_to_a_call_in_the_same_tick() {
    let mut world = TestWorld::new(game);
    let ada = world.join("Ada");
    let calls = [(); 30].map(|()| world.begin(ada, "toss", ()));
    let heads = calls.into_iter().filter_map(|call| world.outcome(call).ok()).count();
    assert!((6..=24).contains(&heads), "{heads}");
}
