//! Code that ignores borders works across them.

use marchland::prelude::*;

use crate::{Diary, Gold, Purse, SECOND, Sign, assert_contains, base, panic_of};

#[derive(Message)]
struct Pair {
    a: Entity,
    b: Entity,
}

/// Purses hold at most 100.
fn game(app: &mut App) {
    app.plugin(base).event::<Gold>();
    app.route("give", |ctx, who, Gold { gold }| {
        let friend = ctx.nearest_with::<Purse>(who, 2.5).or_refuse("nobody is within reach")?;
        let purse = ctx.get_mut::<Purse>(who)?;
        purse.gold = purse.gold.checked_sub(gold).or_refuse("too poor")?;
        ctx.get_mut::<Purse>(friend)?.gold += gold;
        Ok(Gold { gold: ctx.get::<Purse>(who)?.gold })
    });
    app.route("post", |ctx, who, Gold { gold }| {
        let friend = ctx.nearest_with::<Purse>(who, 30.0).or_refuse("nobody is within reach")?;
        let purse = ctx.get_mut::<Purse>(who)?;
        purse.gold = purse.gold.checked_sub(gold).or_refuse("too poor")?;
        ctx.send(friend, Gold { gold })
    });
    app.on(|ctx, who, Gold { gold }| {
        let purse = ctx.get_mut::<Purse>(who)?;
        purse.gold += gold;
        (purse.gold <= 100).or_refuse("the purse is full")
    });
    app.on_returned(|ctx, who, Gold { gold }| ctx.get_mut::<Purse>(who).map(|purse| purse.gold += gold));
    app.route("swap", |ctx, _, Pair { a, b }| {
        let (first, second) = (ctx.remove::<Diary>(a)?, ctx.remove::<Diary>(b)?);
        ctx.insert(a, second.unwrap_or_default()).and(ctx.insert(b, first.unwrap_or_default()))
    });
    app.route("lenient", |ctx, _, Pair { a, .. }| {
        let length = ctx.get::<Diary>(a).map_or(999, |diary| diary.text.len() as u32);
        Ok(Gold { gold: length })
    });
    app.route("hand", |ctx, who, Pair { b, .. }| ctx.move_item(ctx.items(who)?[0].item, who, b));
    app.route("read", |ctx, _, Pair { a, .. }| Ok(Diary { text: ctx.get::<Diary>(a).or_refuse("none")?.text.clone() }));
}

/// Ada and Bob have 10 gold each, and stand 1.6 m apart in two regions.
fn neighbours() -> (TestWorld, Entity, Entity) {
    let mut world = TestWorld::with_grid(game, 2, 1);
    let [ada, bob] = [("Ada", -1.0), ("Bob", 1.0)].map(|(name, side)| {
        let who = world.join(name);
        world.insert(who, Purse { gold: 10 });
        world.place(who, Vec2::new(160.0 + side * 20.0, 50.0));
        world.place(who, Vec2::new(160.0 + side * 0.8, 50.0));
        who
    });
    assert_eq!([world.region_of(ada), world.region_of(bob)], [Some(1), Some(2)]);
    (world, ada, bob)
}

fn gold<const N: usize>(world: &TestWorld, players: [Entity; N]) -> [u32; N] {
    players.map(|who| world.get::<Purse>(who).gold)
}

#[test]
fn a_route_that_changes_a_ghost_runs_once_in_its_region() {
    let (mut world, ada, bob) = neighbours();
    assert_eq!(world.act(ada, "give", Gold { gold: 11 }).unwrap_err(), "too poor");
    assert_eq!(world.region_of(ada), Some(1), "a refusal that involves no ghost moves nobody");
    assert_eq!(world.call(ada, "give", Gold { gold: 3 }), Ok(Gold { gold: 7 }));
    world.advance(3 * SECOND);
    assert_eq!(gold(&world, [ada, bob]), [7, 13]);
    assert_eq!([world.seen_by(ada, ada), world.seen_by(bob, bob)], [7, 13].map(|gold| Some(Purse { gold })));
}

#[test]
fn items_and_private_components_are_reached_across_a_border() {
    let (mut world, ada, bob) = neighbours();
    let item = world.run(ada, move |ctx| ctx.create_item(ada, 1, "")).unwrap();
    world.act(ada, "hand", Pair { a: ada, b: bob }).unwrap();
    assert_eq!(world.run(bob, move |ctx| Ok(ctx.items(bob)?[0].item)), Ok(item));

    let (mut world, ada, bob) = neighbours();
    world.insert(bob, Diary { text: "secret".into() });
    assert_eq!(world.call(ada, "read", Pair { a: bob, b: bob }), Ok(Diary { text: "secret".into() }));
}

#[test]
fn a_route_that_ignores_a_ghosts_error_still_gets_the_real_value() {
    let (mut world, ada, bob) = neighbours();
    world.insert(bob, Diary { text: "secret".into() });
    assert_eq!(world.call(ada, "lenient", Pair { a: bob, b: bob }), Ok(Gold { gold: 6 }));
}

#[test]
fn a_route_that_needs_two_regions_or_a_distant_one_is_refused() {
    let (mut world, ada, _) = neighbours();
    let [a, b] = [150.0, 170.0].map(|x| world.spawn(Vec2::new(x, 50.0), Diary { text: x.to_string() }));
    assert_contains(world.act(ada, "swap", Pair { a, b }).unwrap_err(), "is across a region border");
    world.place(ada, Vec2::new(125.0, 50.0));
    assert_contains(world.act(ada, "swap", Pair { a: b, b }).unwrap_err(), "is across a region border");
    assert_eq!([a, b].map(|diary| world.get::<Diary>(diary).text.as_str()), ["150", "170"]);
    world.place(ada, Vec2::new(140.0, 50.0));
    world.act(ada, "swap", Pair { a: b, b }).unwrap();
    world.advance(2 * SECOND);
    assert_eq!(world.region_of(ada), Some(1), "the caller returns to the region of its place");
}

#[test]
fn ghosts_show_names_public_components_and_those_of_a_fixed_size() {
    let (mut world, ada, bob) = neighbours();
    world.insert(bob, (Sign { text: "hello".into() }, Diary::default()));
    let seen = world.run(ada, move |ctx| {
        let private = (ctx.has::<Diary>(bob), ctx.get::<Diary>(bob).err());
        Ok((ctx.name(bob)?.to_owned(), ctx.get::<Sign>(bob)?.text.clone(), ctx.get::<Purse>(bob)?.gold, private))
    });
    assert_eq!(seen, Ok(("Bob".into(), "hello".into(), 10, (true, Some(Error::Remote(bob))))));
    world.run(ada, move |ctx| ctx.tell(bob, Gold { gold: 4 })).unwrap();
    world.advance(SECOND);
    assert_eq!(world.events::<Gold>(bob), [Gold { gold: 4 }]);
}

#[test]
fn a_refused_message_returns_to_its_sender_with_or_without_a_border() {
    for is_across in [true, false] {
        let (mut world, ada, bob) = neighbours();
        if !is_across {
            world.place(bob, Vec2::new(150.0, 50.0));
        }
        world.insert(bob, Purse { gold: 97 });
        for _ in 0..2 {
            world.act(ada, "post", Gold { gold: 2 }).unwrap();
        }
        world.advance(SECOND);
        assert_eq!(gold(&world, [ada, bob]), [8, 99]);
    }
}

#[test]
fn a_message_waits_for_a_character_that_has_just_left() {
    let (mut world, ada, bob) = neighbours();
    world.leave(bob);
    world.act(ada, "post", Gold { gold: 2 }).unwrap();
    world.leave(ada);
    world.restart(3600 * SECOND);
    world.advance(3600 * SECOND);
    world.join("Bob");
    world.advance(SECOND);
    assert_eq!(gold(&world, [bob]), [12]);
}

#[test]
fn a_waiting_message_survives_the_merge_of_the_region_that_holds_it() {
    let (mut world, ada, bob) = neighbours();
    world.leave(ada);
    world.act(bob, "post", Gold { gold: 2 }).unwrap();
    world.advance(SECOND);
    world.redraw(1, 1);
    world.join("Ada");
    world.advance(SECOND);
    assert_eq!((gold(&world, [ada, bob]), world.region_of(bob)), ([12, 8], Some(1)));
}

#[test]
fn a_message_to_a_despawned_entity_returns() {
    let (mut world, ada, bob) = neighbours();
    world.place(bob, Vec2::new(300.0, 50.0));
    let chest = world.spawn(Vec2::new(170.0, 50.0), Purse::default());
    world.run(chest, move |ctx| ctx.despawn(chest)).unwrap();
    world.act(ada, "post", Gold { gold: 2 }).unwrap();
    assert_eq!(gold(&world, [ada]), [8]);
    world.advance(11 * SECOND);
    assert_eq!(gold(&world, [ada]), [10]);
}

#[test]
#[ignore = "runs in .ci/run"]
fn gold_is_conserved_while_players_trade_cross_and_sign_out_at_a_corner() {
    let trading = |app: &mut App| {
        app.plugin(game).on_character_created(|ctx, who| ctx.insert(who, Purse { gold: 50 }));
        app.before("hand", |_, _, _| refuse("nobody has items"));
        // It keeps them near the corner.
        app.each::<Purse>(|ctx, who| match ctx.position(who)?.distance(Vec2::splat(160.0)) > 8.0 {
            true => ctx.teleport(who, Vec2::splat(160.0)),
            false => Ok(()),
        });
    };
    for seed in 0..4 {
        let mut world = TestWorld::with_grid(trading, 2, 2);
        // A random pair can be in two regions, and in this crowd a call can find another friend after each move.
        world.allow_failures();
        world.play_randomly(seed, 60 * SECOND, |_| {});
        let players = [1, 2, 3, 4, 5, 6].map(|number| world.join(&format!("Random {number}")));
        world.advance(3 * SECOND);
        let gold = gold(&world, players);
        assert!(gold.iter().sum::<u32>() == 300 && gold != [50; 6], "seed {seed}: {gold:?}");
        assert_eq!(players.map(|who| world.seen_by::<Purse>(who, who).unwrap().gold), gold);
    }
}

#[test]
fn a_teleport_arrives_however_far_it_goes_or_says_why_not() {
    for (columns, rows) in [(2, 1), (8, 8)] {
        let mut world = TestWorld::with_grid(game, columns, rows);
        let ada = world.join("Ada");
        for at in [[29.0, 41.0], [269.0, 41.0], [3.0, 317.0]].map(Vec2::from) {
            world.place(ada, at);
            assert_eq!(world.position(ada), at);
        }
        assert_eq!(world.region_of(ada), Some(columns * (rows - 1) + 1));
        for at in [Vec2::new(400.0, 41.0), Vec2::NAN] {
            assert_contains(world.run(ada, move |ctx| ctx.teleport(ada, at)).unwrap_err(), "outside the map");
        }
    }
}

#[test]
fn the_world_is_created_once_and_its_entities_travel_to_their_places() {
    let game = |app: &mut App| {
        app.plugin(base).on_world_created(|ctx| ctx.spawn(Vec2::new(5.0, 5.0), Sign::default()).map(drop));
    };
    let mut world = TestWorld::with_grid(game, 4, 4);
    world.advance(10 * SECOND);
    let [sign] = world.all::<Sign>()[..] else { panic!("{:?}", world.all::<Sign>()) };
    assert_eq!((world.region_of(sign), world.position(sign)), (Some(1), Vec2::new(5.0, 5.0)));
}

#[test]
fn a_system_that_changes_a_ghost_fails_the_test_and_names_the_remedy() {
    let (mut world, _, _) = neighbours();
    let stealing = |app: &mut App| {
        app.plugin(game).each::<Purse>(|ctx, who| match ctx.nearest_with::<Purse>(who, 5.0) {
            Some(other) => ctx.get_mut::<Purse>(other).map(drop),
            None => Ok(()),
        });
    };
    assert_contains(panic_of(|| drop(world.upgrade(stealing))), "use `ctx.send`");
}
