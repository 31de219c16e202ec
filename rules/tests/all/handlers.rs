//! Routes, filters, timers, hooks, commands, and what clients are sent.

use std::sync::atomic::{AtomicU32, Ordering};

use marchland::json;
use marchland::prelude::*;

use crate::{Diary, Gold, Purse, SECOND, Sign, assert_contains, base, panic_of};

#[derive(Resource, Default)]
struct Trace {
    steps: Vec<String>,
}

fn note(ctx: &mut Ctx, step: impl Into<String>) -> Result {
    ctx.resource_mut::<Trace>().map(|trace| trace.steps.push(step.into()))
}

fn take_trace(world: &mut TestWorld, near: Entity) -> Vec<String> {
    world.run(near, |ctx| Ok(std::mem::take(&mut ctx.resource_mut::<Trace>()?.steps))).unwrap()
}

fn traced(app: &mut App) {
    app.plugin(base).resource::<Trace>().on(|ctx, _, Diary { text }| note(ctx, text));
}

#[test]
fn filters_run_in_order_around_the_routes_that_they_match_and_share_the_transaction() {
    let mut world = TestWorld::new(|app: &mut App| {
        app.plugin(traced).after("shop.*", |ctx, _, call| {
            let (Some(Gold { gold }), None) = (call.reply(), call.request::<Sign>()) else { panic!("wrong types") };
            (gold < 10).or_refuse("too much").and(note(ctx, "after"))
        });
        app.before("*", |ctx, _, call| note(ctx, call.route()));
        app.before("shop.buy", |ctx, _, call| note(ctx, format!("{:?}", call.request::<Gold>())));
        app.route("shop.buy", |ctx, _, gold: Gold| note(ctx, "route").map(|()| gold))
            .notify("shopping", |_, _, ()| Ok(()));
    });
    let ada = world.join("Ada");
    world.act(ada, "shop.buy", Gold { gold: 1 }).unwrap();
    assert_eq!(world.act(ada, "shop.buy", Gold { gold: 10 }).unwrap_err(), "too much");
    world.act(ada, "shopping", ()).unwrap();
    assert_eq!(take_trace(&mut world, ada), ["shop.buy", "Some(Gold { gold: 1 })", "route", "after", "shopping"]);
}

#[test]
fn a_rate_limit_allows_a_burst_and_survives_a_sign_in() {
    let mut world = TestWorld::new(|app: &mut App| {
        app.plugin(rate_limit("wave", 3, 30 * SECOND)).notify("wave", |_, _, ()| Ok(()));
    });
    let ada = world.join("Ada");
    assert_eq!([(); 4].map(|()| world.act(ada, "wave", ()).is_ok()), [true, true, true, false]);
    world.leave(ada);
    world.join("Ada");
    assert_contains(world.act(ada, "wave", ()).unwrap_err(), "wait 9.");
    world.advance(10 * SECOND);
    assert_eq!([(); 2].map(|()| world.act(ada, "wave", ()).is_ok()), [true, false]);
}

#[test]
fn a_failed_attempt_undoes_only_its_own_work() {
    let mut world = TestWorld::new(|app: &mut App| _ = app.plugin(traced).event::<Gold>());
    let ada = world.join("Ada");
    let done = world.run(ada, move |ctx| {
        ctx.get_mut::<Purse>(ada)?.gold = 1;
        let failed = ctx.attempt(|ctx| {
            ctx.get_mut::<Purse>(ada)?.gold = 2;
            ctx.spawn(Vec2::ONE, Sign::default())?;
            ctx.create_item(ada, 1, "")?;
            ctx.send(ada, Diary { text: "sent".into() })?;
            ctx.after(SECOND, ada, Diary { text: "a timer with a long message".into() })?;
            ctx.tell(ada, Gold { gold: 1 }).and(ctx.tell(To::near(ada), Gold { gold: 2 }))?;
            note(ctx, "noted").and(refuse::<()>("no"))
        });
        Ok((failed, ctx.items(ada)?.len()))
    });
    assert_eq!(done, Ok((refuse("no"), 0)));
    world.advance(2 * SECOND);
    assert_eq!((world.seen_by(ada, ada), world.all::<Sign>()), (Some(Purse { gold: 1 }), vec![]));
    assert!(take_trace(&mut world, ada).is_empty() && world.events::<Gold>(ada).is_empty());
}

#[test]
fn delays_pause_while_a_character_is_offline_and_fixed_times_do_not() {
    let mut world = TestWorld::new(traced);
    let (ada, bob) = (world.join("Ada"), world.join("Bob"));
    let start = move |ctx: &mut Ctx| {
        let text = |text: &str| Diary { text: text.into() };
        ctx.after(10 * SECOND, ada, text("short"))?;
        ctx.after(11 * SECOND, ada, text("longer than seven bytes"))?;
        ctx.at(ctx.now() + 20 * SECOND, ada, text("overdue"))?;
        ctx.at(ctx.now() + 45 * SECOND, ada, text("on time"))?;
        ctx.after(SECOND, bob, text("cancelled")).and(ctx.cancel::<Diary>(bob))
    };
    world.run(ada, start).unwrap();
    world.leave(ada);
    world.advance(30 * SECOND);
    world.join("Ada");
    world.advance(12 * SECOND);
    assert_eq!(take_trace(&mut world, ada), ["overdue", "short", "longer than seven bytes"]);
    world.advance(4 * SECOND);
    assert_eq!(take_trace(&mut world, ada), ["on time"]);
}

#[test]
fn hooks_follow_the_life_of_a_character() {
    let game = |app: &mut App| {
        app.plugin(traced).on_add::<Purse>(|ctx, _| note(ctx, "purse")).on_upgraded(|ctx| note(ctx, "upgraded"));
        app.on_character_created(|ctx, who| note(ctx, format!("created for {}", ctx.account(who)?)));
        app.on_entered(|ctx, _| note(ctx, "entered")).on_left(|ctx, _| note(ctx, "left"));
    };
    let mut world = TestWorld::new(game);
    let ada = world.join("Ada");
    world.leave(ada);
    world.upgrade(|app: &mut App| _ = app.plugin(game).version(2)).unwrap();
    world.join("Ada");
    assert_eq!(take_trace(&mut world, ada), ["purse", "created for Ada", "entered", "left", "upgraded", "entered"]);
    let failing = |app: &mut App| _ = app.plugin(game).version(3).on_upgraded(|_| refuse("not today"));
    assert_contains(world.upgrade(failing).unwrap_err(), "not today");
}

#[test]
fn periodic_systems_run_once_a_period_and_skip_what_was_despawned() {
    let mut world = TestWorld::new(|app: &mut App| {
        app.plugin(traced).every(2 * SECOND, |ctx| note(ctx, "beat"));
        app.each::<Sign>(|ctx, sign| {
            ctx.all::<Sign>()
                .into_iter()
                .filter(|it| *it != sign)
                .try_for_each(|it| ctx.despawn(it))
                .and(ctx.get::<Sign>(sign).map(drop))
        });
    });
    let ada = world.join("Ada");
    world.run(ada, |ctx| ctx.spawn(Vec2::ONE, Sign::default()).and(ctx.spawn(Vec2::ONE, Sign::default()))).unwrap();
    take_trace(&mut world, ada);
    world.advance(10 * SECOND);
    assert_eq!((take_trace(&mut world, ada).len(), world.all::<Sign>().len()), (5, 1));
}

#[test]
fn each_client_sees_what_the_audience_allows() {
    let mut world = TestWorld::new(base);
    let (ada, bob) = (world.join("Ada"), world.join("Bob"));
    world.insert(ada, (Purse { gold: 3 }, Sign { text: "hi".into() }, Diary { text: "secret".into() }));
    let seen = |world: &TestWorld, by| {
        [
            world.seen_by::<Purse>(by, ada).is_some(),
            world.seen_by::<Sign>(by, ada).is_some(),
            world.seen_by::<Diary>(by, ada).is_some(),
        ]
    };
    assert_eq!([seen(&world, ada), seen(&world, bob)], [[true, true, false], [false, true, false]]);
    world.join("Ada");
    assert_eq!(seen(&world, ada), [true, true, false], "a second sign-in is sent everything");
    world.run(ada, move |ctx| ctx.remove::<Sign>(ada).map(drop)).unwrap();
    assert_eq!([seen(&world, ada), seen(&world, bob)], [[true, false, false], [false; 3]]);
}

#[test]
fn a_client_that_fell_behind_catches_up() {
    let mut world = TestWorld::new(|app: &mut App| {
        app.plugin(base).each::<Sign>(|ctx, who| ctx.get_mut::<Purse>(who).map(|purse| purse.gold += 1));
    });
    let ada = world.join("Ada");
    world.stall(ada, true);
    world.insert(ada, Sign::default());
    world.advance(20 * SECOND);
    world.run(ada, move |ctx| ctx.remove::<Sign>(ada).map(drop)).unwrap();
    assert!(world.seen_by::<Purse>(ada, ada).unwrap().gold < 200 && world.get::<Purse>(ada).gold > 400);
    world.stall(ada, false);
    world.advance(SECOND);
    assert_eq!(
        (world.seen_by(ada, ada).as_ref(), world.seen_by::<Sign>(ada, ada)),
        (Some(world.get::<Purse>(ada)), None)
    );
}

#[test]
fn bad_requests_are_refused_before_the_handler() {
    let mut world = TestWorld::new(|app: &mut App| _ = app.route("aim", |_, _, _: Vec2| Ok(())));
    let ada = world.join("Ada");
    assert_contains(world.act(ada, "aim", Vec2::NAN).unwrap_err(), "infinite or NaN");
    assert_eq!(world.call_code(ada, 7, vec![]).unwrap_err(), "UnknownAction");
}

#[test]
fn commands_explain_wrong_arguments() {
    let mut world = TestWorld::new(|app: &mut App| {
        app.command("echo", |_, gold: Gold| Ok(gold)).character_command("poke", |_, _, ()| Ok(()));
    });
    world.join("Ada");
    for (name, arguments, expected) in [
        ("echo", json!({}), "`gold`: missing; expected u32"),
        ("echo", json!({ "gold": -1 }), "`gold`: expected an integer from 0 to 4294967295, found -1"),
        ("echo", json!({ "gold": 1, "glod": 1 }), "`glod`: unknown field; expected one of gold"),
        ("echo", json!([1]), "expected an object with gold"),
        ("ecco", json!({}), "the game has echo, poke"),
        ("poke", json!({}), "poke needs a character"),
    ] {
        assert_contains(world.command(name, arguments).unwrap_err(), expected);
    }
    assert_eq!(world.character_command("poke", "1", json!({})), Ok(json!({})));
    assert_contains(world.character_command("poke", "Bob", json!({})).unwrap_err(), "is not online");
}

#[test]
fn a_test_world_finds_non_determinism_and_panics() {
    static COUNTER: AtomicU32 = AtomicU32::new(0);
    let mut world = TestWorld::new(|app: &mut App| {
        app.plugin(base).route("boom", |_, _, ()| -> Result { panic!("boom") });
        app.route("count", |ctx, who, ()| ctx.insert(who, Purse { gold: COUNTER.fetch_add(1, Ordering::Relaxed) }));
    });
    let ada = world.join("Ada");
    assert_contains(panic_of(|| drop(world.act(ada, "boom", ()))), "panicked: boom");
    assert_contains(panic_of(|| drop(world.act(ada, "count", ()))), "differ in Purse");
}

#[test]
fn a_duration_is_rounded_on_every_replica_alike() {
    #[derive(Component, Default)]
    struct Age {
        lived: Duration,
    }
    let mut world = TestWorld::new(|app: &mut App| {
        let step = Duration::from_micros(1_600);
        app.every_character::<Age>().each::<Age>(move |ctx, who| ctx.get_mut::<Age>(who).map(|age| age.lived += step));
    });
    let ada = world.join("Ada");
    world.advance(10 * SECOND);
    assert_eq!(world.get::<Age>(ada).lived.subsec_nanos() % 1_000_000, 0);
}
