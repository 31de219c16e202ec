//! The ways of a service's reply: straight to the calling region, or through the character's home.

use marchland::prelude::*;
use marchland::testing::Pending;

use super::{Gold, Purse, SECOND, base};

const WEST: Vec2 = Vec2::new(100.0, 10.0);
const EAST: Vec2 = Vec2::new(200.0, 10.0);
/// The home stores a reply, and then takes the report that lets it delete the reply.
const HOME_JOBS: u64 = 2;

#[derive(Message, Default)]
struct Tally {
    gold: u32,
}

#[derive(Message, Default)]
struct Desk;

#[derive(Message, Clone, Default)]
struct Add {
    key: String,
    is_refused: bool,
    route_gives: bool,
    desk_gives: bool,
    tally_gives: bool,
}

#[derive(Message)]
struct Gift;

fn add(cx: &mut ServiceCtx<'_>, tally: &mut Tally, request: Add) -> Result<Gold> {
    (!request.is_refused).or_refuse("not today")?;
    if request.tally_gives {
        cx.send(cx.caller()?.id, Gift)?;
    }
    tally.gold += 1;
    Ok(Gold { gold: tally.gold })
}

fn pass_on(cx: &mut ServiceCtx<'_>, _: &mut Desk, request: Add) -> Result<Forward<Gold>> {
    if request.desk_gives {
        cx.send(cx.caller()?.id, Gift)?;
    }
    Ok(forward(add, request.key.clone(), request))
}

fn game(app: &mut App) {
    app.plugin(base).event::<Gold>().serve(add).serve(pass_on);
    app.route("add", |_, _, request: Add| Ok(forward(add, request.key.clone(), request)));
    app.route("ask", |ctx, who, request: Add| {
        if request.route_gives {
            ctx.send(ctx.character(who)?.id, Gift)?;
        }
        Ok(forward(pass_on, "", request))
    });
    app.route("give", |ctx, _, _: ()| ctx.send("Ada", Gift));
    app.on(|ctx, who, Gift| ctx.get_mut::<Purse>(who).map(|purse| purse.gold += 1));
}

fn start(behaviour: u32) -> (TestWorld, Entity) {
    let mut world = TestWorld::with_behaviour(game, 2, 1, behaviour);
    let ada = world.join("Ada");
    world.place(ada, WEST);
    world.restart_after_each_tick(true);
    (world, ada)
}

fn jobs_of(behaviour: u32, route: &str, request: Add) -> u64 {
    let (mut world, ada) = start(behaviour);
    let (before, is_refused) = (world.service_jobs(), request.is_refused);
    assert_eq!(world.act(ada, route, request).is_err(), is_refused);
    world.advance(SECOND);
    world.service_jobs() - before
}

/// Ada makes these calls in the first region, and is in the second before any service has seen them.
fn call_and_cross<const N: usize>(world: &mut TestWorld, ada: Entity, keys: [&str; N]) -> [Pending; N] {
    world.hold_messages(1, true);
    let calls = keys.map(|key| world.begin(ada, "add", Add { key: key.into(), ..Add::default() }));
    world.tick();
    world.place(ada, EAST);
    calls
}

/// Each call was answered once and in order, and a later one is answered directly again.
#[track_caller]
fn assert_answered(world: &mut TestWorld, ada: Entity, calls: &[Pending]) {
    world.advance(2 * SECOND);
    let numbers = Vec::from_iter(calls.iter().map(|call| world.reply_number(call).expect("a reply")));
    assert!(numbers.is_sorted(), "{numbers:?}");
    for (call, gold) in calls.iter().zip(1..) {
        assert_eq!(Gold::decode(&world.await_reply(call).unwrap()).unwrap(), Gold { gold });
    }
    let before = world.service_jobs();
    assert_eq!(world.call::<Gold>(ada, "add", Add::default()).unwrap().gold as usize, calls.len() + 1);
    world.advance(SECOND);
    assert_eq!(world.service_jobs() - before, 1);
    assert!(calls.iter().all(|call| world.reply_number(call).is_none()), "a reply came twice");
}

/// Leaves Ada's client without room for another reply.
fn flood(world: &mut TestWorld, ada: Entity) {
    world.stall(ada, true);
    world.run(ada, move |ctx| (0..300).try_for_each(|gold| ctx.tell(ada, Gold { gold }))).unwrap();
}

#[test]
fn a_call_that_sends_nothing_else_needs_no_home() {
    assert_eq!(jobs_of(marchland::BEHAVIOUR, "add", Add::default()), 1);
    assert_eq!(jobs_of(marchland::BEHAVIOUR, "add", Add { is_refused: true, ..Add::default() }), 1);
    assert_eq!(jobs_of(marchland::BEHAVIOUR, "ask", Add::default()), 2);
    assert_eq!(jobs_of(6, "add", Add::default()), 1 + HOME_JOBS);
}

#[test]
fn a_reply_follows_what_any_hop_of_its_call_has_sent() {
    for request in [
        Add { route_gives: true, ..Add::default() },
        Add { desk_gives: true, ..Add::default() },
        Add { tally_gives: true, ..Add::default() },
    ] {
        assert_eq!(jobs_of(marchland::BEHAVIOUR, "ask", request.clone()), jobs_of(6, "ask", request));
    }
}

#[test]
fn a_later_reply_does_not_overtake_one_that_goes_through_the_home() {
    let (mut world, ada) = start(marchland::BEHAVIOUR);
    let calls = [true, false].map(|tally_gives| world.begin(ada, "add", Add { tally_gives, ..Add::default() }));
    assert_answered(&mut world, ada, &calls);
}

#[test]
fn replies_follow_a_character_across_a_border_in_order() {
    let (mut world, ada) = start(marchland::BEHAVIOUR);
    let calls = call_and_cross(&mut world, ada, ["", "", ""]);
    world.hold_messages(1, false);
    assert_answered(&mut world, ada, &calls);
}

#[test]
fn a_reply_finds_a_character_that_has_come_back() {
    let (mut world, ada) = start(marchland::BEHAVIOUR);
    let calls = call_and_cross(&mut world, ada, ["", ""]);
    world.place(ada, WEST);
    world.hold_messages(1, false);
    assert_answered(&mut world, ada, &calls);
}

#[test]
fn a_region_that_was_merged_away_passes_a_reply_on() {
    let (mut world, ada) = start(marchland::BEHAVIOUR);
    world.place(ada, EAST);
    world.hold_messages(2, true);
    let call = world.begin(ada, "add", Add::default());
    world.tick();
    world.redraw(1, 1);
    assert_eq!(world.region_of(ada), Some(1));
    world.hold_messages(2, false);
    assert_answered(&mut world, ada, &[call]);
}

#[test]
fn another_key_does_not_wait_for_a_reply_in_a_stopped_region() {
    let (mut world, ada) = start(marchland::BEHAVIOUR);
    let [first, other] = call_and_cross(&mut world, ada, ["", "other"]);
    world.pause_region(1, true);
    world.hold_messages(1, false);
    world.outcome(other).unwrap();
    assert_eq!(world.reply_number(&first), None);
    world.pause_region(1, false);
    assert_answered(&mut world, ada, &[first]);
}

#[test]
fn the_same_key_waits_for_a_reply_in_a_stopped_region() {
    let (mut world, ada) = start(marchland::BEHAVIOUR);
    let bo = world.join("Bo");
    world.place(bo, EAST);
    let calls = call_and_cross(&mut world, ada, ["", ""]);
    world.pause_region(1, true);
    world.hold_messages(1, false);
    world.advance(SECOND);
    world.act(bo, "give", ()).unwrap();
    world.advance(SECOND);
    assert_eq!(world.get::<Purse>(ada).gold, 1, "messages continue");
    assert!(calls.iter().all(|call| world.reply_number(call).is_none()));

    let before = world.service_jobs();
    world.advance(SECOND);
    assert_eq!(world.service_jobs(), before, "the wait is free");
    world.pause_region(1, false);
    assert_answered(&mut world, ada, &calls);
}

#[test]
fn replies_wait_for_a_client_without_room() {
    let (mut world, ada) = start(marchland::BEHAVIOUR);
    world.hold_messages(1, true);
    let calls = [(); 2].map(|()| world.begin(ada, "add", Add::default()));
    world.tick();
    flood(&mut world, ada);
    world.hold_messages(1, false);
    world.advance(SECOND);
    assert!(calls.iter().all(|call| world.reply_number(call).is_none()));
    world.stall(ada, false);
    assert_answered(&mut world, ada, &calls);
}

#[test]
fn a_client_that_loses_its_room_while_a_later_reply_waits_gets_both() {
    let (mut world, ada) = start(marchland::BEHAVIOUR);
    let calls = call_and_cross(&mut world, ada, ["", ""]);
    world.pause_region(1, true);
    world.hold_messages(1, false);
    world.advance(SECOND);
    flood(&mut world, ada);
    world.pause_region(1, false);
    world.advance(SECOND);
    assert!(calls.iter().all(|call| world.reply_number(call).is_none()));
    world.stall(ada, false);
    assert_answered(&mut world, ada, &calls);
}

#[test]
fn a_new_session_does_not_get_the_reply_of_the_last_one() {
    for is_back_before_the_reply in [false, true] {
        let (mut world, ada) = start(marchland::BEHAVIOUR);
        let records = world.service_records();
        world.hold_messages(1, true);
        let _unanswered = world.begin(ada, "add", Add::default());
        world.tick();
        world.leave(ada);
        world.hold_messages(1, is_back_before_the_reply);
        world.advance(SECOND);
        let ada = world.join("Ada");
        // It has the same number as the last session's call.
        let call = world.begin(ada, "add", Add::default());
        world.tick();
        world.hold_messages(1, false);
        assert_eq!(Gold::decode(&world.await_reply(&call).unwrap()).unwrap(), Gold { gold: 2 });
        world.advance(SECOND);
        assert_eq!(world.service_records(), records + 1, "only the tally is new");
    }
}
