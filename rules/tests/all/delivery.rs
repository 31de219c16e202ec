//! What becomes of a message that fails, and what cannot make one fail.

use marchland::engine::testing::Country;
use marchland::engine::{Game, Region};
use marchland::limits::{BACKLOG_MAX_BYTES, LETTERS_MAX, REGION_KEPT_MAX, RETRY_EVERY_MAX};
use marchland::prelude::*;
use marchland::{KeptState, json};
use marchland_proto::storage::{RegionEntry, TickEntry, region_entry};

use crate::{Gold, Purse, SECOND, assert_contains, base};

const FULL: u32 = 10_000;
/// The first version of the rules panics on this amount.
const CURSED: u32 = 13;

#[derive(Message)]
struct Refund {
    gold: u32,
}

#[derive(Message)]
struct Give {
    to: String,
    gold: u32,
}

#[derive(Message, Default)]
struct Bank {
    gold: u32,
}

#[derive(Message, Default)]
struct Clerk;

fn earn(ctx: &mut Ctx, who: Entity, gold: u32) -> Result {
    assert!(gold != CURSED || *ctx.setting::<u64>()? > 1, "planted");
    let purse = ctx.get_mut::<Purse>(who)?;
    purse.gold += gold;
    (purse.gold <= FULL).or_refuse("the purse is full")
}

fn deposit(_: &mut ServiceCtx, bank: &mut Bank, Gold { gold }: Gold) -> Result {
    bank.gold += gold;
    (bank.gold < 5).or_refuse("the bank is full")
}

fn pass_on(_: &mut ServiceCtx, _: &mut Clerk, gold: Gold) -> Result<Forward<()>> {
    Ok(forward(deposit, "", gold))
}

/// Senders pay nothing here, so a purse shows exactly what was refunded.
fn regions_only(app: &mut App) {
    app.plugin(base).setting(1_u64).event::<Gold>();
    app.on(|ctx, who, Gold { gold }| earn(ctx, who, gold)).on(|ctx, who, Refund { gold }| earn(ctx, who, gold));
    app.route("keep", |ctx, who, gold: Gold| ctx.send(who, gold));
    app.route("overpay", |ctx, who, Gold { gold }| ctx.send(who, Gold { gold: 2 * FULL }.or_undo(Refund { gold })));
}

fn game(app: &mut App) {
    app.plugin(regions_only).serve(deposit).serve(pass_on);
    app.on(|ctx, _, Give { to, gold }| ctx.send(to, Gold { gold }.or_undo(Refund { gold })));
    app.route("paid", |_, _, Gold { gold }| Ok(forward(pass_on, "", Gold { gold }).or_undo(Refund { gold })));
    app.route("free", |_, _, gold: Gold| Ok(forward(pass_on, "", gold)));
    app.character_command("grant", |ctx, who, Gold { gold }| earn(ctx, who, gold));
    app.character_command("cards", |ctx, who, Gold { gold }| {
        (0..gold).try_for_each(|gold| ctx.tell(who, Gold { gold }))
    });
    app.character_command("flood", |ctx, _, (): ()| {
        (0..600).try_for_each(|_| ctx.send(To::key(deposit, ""), Gold::default()))
    });
}

fn fixed(game: fn(&mut App)) -> impl FnOnce(&mut App) {
    move |app| _ = app.plugin(game).version(2).setting(2_u64)
}

fn start(game: impl Plugin) -> (TestWorld, Entity) {
    let mut world = TestWorld::with_grid(game, 3, 1);
    world.allow_failures();
    let ada = world.join("Ada");
    (world, ada)
}

fn gold(world: &mut TestWorld, who: Entity) -> u32 {
    world.advance(SECOND);
    world.get::<Purse>(who).gold
}

fn states(world: &mut TestWorld) -> Vec<KeptState> {
    world.kept().iter().map(|kept| kept.state).collect()
}

fn numbers(world: &mut TestWorld, who: Entity) -> Vec<u32> {
    world.events::<Gold>(who).iter().map(|event| event.gold).collect()
}

/// Runs `work` for each number, in batches that fit into a channel.
fn repeat(world: &mut TestWorld, near: Entity, count: u32, work: fn(&mut Ctx, u32) -> Result) {
    for first in (0..count).step_by(64) {
        world.run(near, move |ctx| (first..count.min(first + 64)).try_for_each(|number| work(ctx, number))).unwrap();
        world.advance(SECOND / 5);
    }
}

#[test]
fn a_refund_belongs_to_the_call_that_paid_and_arrives_before_the_refusal() {
    let (mut world, ada) = start(game);
    assert_eq!(world.act(ada, "paid", Gold { gold: 7 }).unwrap_err(), "the bank is full");
    assert_eq!(world.get::<Purse>(ada).gold, 7);
    world.act(ada, "free", Gold { gold: 7 }).unwrap_err();
    world.act(ada, "paid", Gold { gold: 1 }).unwrap();
    assert_eq!((gold(&mut world, ada), states(&mut world)), (7, vec![]));
}

#[test]
fn filters_add_refunds_also_to_a_call_that_waits_behind_a_border() {
    let (mut world, ada) = start(|app: &mut App| {
        app.plugin(game).before("paid", |ctx, _, _| ctx.or_undo(Refund { gold: 100 }));
        app.after("paid", |ctx, _, _| ctx.or_undo(Refund { gold: 1000 }));
    });
    world.hold_messages(2, true);
    world.begin(ada, "paid", Gold { gold: 7 });
    world.tick();
    world.place(ada, Vec2::new(20.0, 20.0));
    world.begin(ada, "paid", Gold { gold: 7 });
    assert_eq!(gold(&mut world, ada), 0);
    world.hold_messages(2, false);
    assert_eq!(gold(&mut world, ada), 2 * 1107);
}

#[test]
fn a_message_returns_by_type_to_only_one_of_its_senders() {
    let by_type = |app: &mut App| _ = app.plugin(game).on_returned(|ctx, who, Gold { gold }| earn(ctx, who, gold));
    let clerk_refunds = |app: &mut App| {
        app.plugin(by_type).serve_returned(|cx: &mut ServiceCtx, _: &mut Clerk, gold: Gold| cx.send("Ada", gold));
    };
    for (mut world, ada) in [start(by_type), start(clerk_refunds)] {
        world.act(ada, "free", Gold { gold: 7 }).unwrap_err();
        assert_eq!(gold(&mut world, ada), 7);
    }
}

#[test]
fn a_refund_waits_for_room_and_follows_its_character() {
    for game in [game, regions_only] {
        let (mut world, ada) = start(game);
        world.insert(ada, Purse { gold: FULL });
        world.act(ada, "overpay", Gold { gold: 5 }).unwrap();
        world.advance(5 * SECOND);
        assert_eq!(states(&mut world), [KeptState::Retrying]);
        world.place(ada, Vec2::new(10.0, 10.0));
        world.insert(ada, Purse::default());
        world.leave(ada);
        world.advance(Duration::from_hours(48));
        world.join("Ada");
        world.advance(RETRY_EVERY_MAX);
        assert_eq!((gold(&mut world, ada), states(&mut world)), (5, vec![]));
    }
}

#[test]
fn a_refund_finds_an_object_that_has_moved_far_away() {
    let (mut world, ada) = start(game);
    world.leave(ada);
    let cart = world.spawn(Vec2::new(10.0, 10.0), Purse::default());
    world.run(cart, move |ctx| ctx.send(cart, Give { to: "Ada".into(), gold: 5 })).unwrap();
    world.place(cart, Vec2::new(310.0, 10.0));
    world.change_character(ada, None);
    assert_eq!(gold(&mut world, cart), 5);
}

#[test]
fn a_failed_message_runs_again_after_each_patch_and_is_handled_once() {
    for game in [game, regions_only] {
        let (mut world, ada) = start(game);
        world.act(ada, "keep", Gold { gold: CURSED }).unwrap();
        let kept = world.kept().remove(0);
        assert_eq!((kept.state, &*kept.message, &*kept.content), (KeptState::Failed, "Gold", r#"{"gold":13}"#));
        assert_eq!([kept.from, kept.to, kept.reason], ["character id:1", "character id:1", "the handler panicked"]);
        world.retry_kept(&kept.id).unwrap();
        assert_eq!(Vec::from_iter(world.kept().into_iter().map(|it| (it.id, it.attempts))), [(kept.id.clone(), 2)]);
        world.redraw(1, 1);
        world.upgrade(move |app: &mut App| _ = app.plugin(game).version(7)).unwrap();
        world.advance(60 * SECOND);
        let again = world.kept().remove(0);
        assert_eq!((again.state, again.attempts), (KeptState::Failed, 3), "the patch has not fixed it");
        world.upgrade(fixed(game)).unwrap();
        world.settle();
        assert_contains(world.retry_kept(&kept.id).unwrap_err(), "no message");
        assert_eq!((gold(&mut world, ada), states(&mut world)), (CURSED, vec![]));
    }
}

#[test]
fn messages_that_fail_while_services_are_unreachable_are_kept_all_the_same() {
    let (mut world, ada) = start(game);
    world.hold_messages(2, true);
    world.run(ada, move |ctx| (0..700).try_for_each(|_| ctx.send(ada, Gold { gold: 2 * FULL }))).unwrap();
    world.run(ada, move |ctx| ctx.send(ada, Gold { gold: 2 * FULL }.or_drop())).unwrap();
    world.hold_messages(2, false);
    world.advance(2 * SECOND);
    assert!(world.kept().into_iter().map(|kept| kept.id).eq((1..=700).map(|id| id.to_string())));
}

#[test]
fn a_region_evicts_only_refused_messages_and_otherwise_stops_their_senders() {
    let (mut world, ada) = start(|app: &mut App| _ = app.plugin(regions_only).on(|_, _, _: Clerk| Err(Error::Hung)));
    world.run(ada, move |ctx| (0..REGION_KEPT_MAX).try_for_each(|_| ctx.send(ada, Clerk))).unwrap();
    assert_contains(world.run(ada, move |ctx| ctx.send(ada, Clerk)).unwrap_err(), "undelivered messages Clerk");
    world.run(ada, move |ctx| (0..=REGION_KEPT_MAX).try_for_each(|_| ctx.send(ada, Gold { gold: 2 * FULL }))).unwrap();
    let is_kept =
        [1, REGION_KEPT_MAX + 1, REGION_KEPT_MAX + 2].map(|id| world.discard_kept(&format!("2-{id}")).is_ok());
    assert_eq!(is_kept, [true, false, true]);
    world.run(ada, move |ctx| ctx.send(ada, Clerk)).unwrap();
}

#[test]
fn a_queued_order_that_fails_stays_open_until_an_operator_decides() {
    let (mut world, ada) = start(game);
    let order = |world: &mut TestWorld, key| world.website_command("grant", "Ada", json!({ "gold": CURSED }), key);
    world.leave(ada);
    assert_eq!([order(&mut world, "a"), order(&mut world, "b")], [Ok(None), Ok(None)]);
    world.join("Ada");
    assert_eq!(order(&mut world, "while online").unwrap_err(), "the handler panicked");
    assert_eq!((order(&mut world, "a"), &*world.kept()[0].from), (Ok(None), r#"test, with the idempotency key "a""#));
    world.discard_kept("2").unwrap();
    world.upgrade(fixed(game)).unwrap();
    world.settle();
    assert_eq!((order(&mut world, "a"), gold(&mut world, ada)), (Ok(Some(json!({}))), CURSED));
    assert_contains(order(&mut world, "b").unwrap_err(), "an operator discarded it");
}

#[test]
fn an_order_that_can_never_succeed_blocks_nothing_and_ends_up_with_the_operator() {
    let mut world = TestWorld::new(game);
    world.allow_failures();
    let ada = world.join("Ada");
    assert_eq!(world.website_command("flood", "Ada", json!({}), "a"), Ok(None));
    world.act(ada, "free", Gold { gold: 1 }).unwrap();
    world.advance(240 * SECOND);
    assert_eq!(states(&mut world), [KeptState::Failed]);
}

#[test]
fn a_flood_of_one_type_leaves_room_for_orders_and_other_types() {
    let (mut world, ada) = start(game);
    let bob = world.join("Bob");
    world.leave(ada);
    repeat(&mut world, bob, LETTERS_MAX as u32 + 1, |ctx, gold| ctx.tell("Ada", Gold { gold }));
    assert_eq!(states(&mut world), [KeptState::Refused]);
    assert_eq!(world.website_command("grant", "Ada", json!({ "gold": 1 }), "a"), Ok(None));
    world.run(bob, |ctx| ctx.send("Ada", Gold { gold: 2 })).unwrap();
    world.join("Ada");
    world.advance(5 * SECOND);
    assert_eq!((gold(&mut world, ada), numbers(&mut world, ada)), (3, Vec::from_iter(0..LETTERS_MAX as u32)));
}

#[test]
fn a_stalled_client_delays_no_message_and_later_gets_its_events_in_order() {
    let (mut world, ada) = start(game);
    world.advance(SECOND);
    let (records, count) = (world.service_records(), LETTERS_MAX as u32 + 100);
    world.stall(ada, true);
    repeat(&mut world, ada, 400, |ctx, gold| ctx.tell("Ada", Gold { gold }));
    let call = world.begin(ada, "free", Gold::default());
    world.place(ada, Vec2::new(10.0, 10.0));
    repeat(&mut world, ada, count, |ctx, _| ctx.send("Ada", Gold { gold: 1 }));
    assert_eq!(gold(&mut world, ada), count);
    world.stall(ada, false);
    world.outcome(call).unwrap();
    world.advance(6 * SECOND);
    assert_eq!((gold(&mut world, ada), numbers(&mut world, ada)), (count, Vec::from_iter(0..400)));
    assert_eq!(world.service_records(), records);
}

#[test]
fn telling_never_fails_and_only_events_beyond_the_backlog_are_dropped() {
    let (mut world, ada) = start(game);
    world.stall(ada, true);
    world.website_command("cards", "Ada", json!({ "gold": 9000 }), "a").unwrap().unwrap();
    world.insert(ada, crate::Diary { text: "x".repeat(30_000) });
    world.place(ada, Vec2::new(10.0, 10.0));
    world.stall(ada, false);
    world.advance(6 * SECOND);
    let told = numbers(&mut world, ada);
    assert!((BACKLOG_MAX_BYTES / 15..9000).contains(&told.len()) && told.iter().copied().eq(0..told.len() as u32));
    world.run(ada, move |ctx| ctx.tell(ada, Gold { gold: 1 })).unwrap();
    assert_eq!(numbers(&mut world, ada), [1]);
}

#[test]
fn mistakes_fail_the_sender_before_anything_is_sent() {
    fn withdraw(_: &mut ServiceCtx, _: &mut Bank, _: Gold) -> Result {
        Ok(())
    }
    let (mut world, ada) = start(|app: &mut App| {
        app.plugin(game).route("other", |_, _, gold: Gold| Ok(forward(withdraw, "", gold)));
        app.route("unhandled", |_, _, gold: Gold| Ok(forward(deposit, "", gold).or_undo(Clerk)));
    });
    assert_contains(world.act(ada, "other", Gold { gold: 1 }).unwrap_err(), "deposit handles this state and message");
    assert_contains(world.act(ada, "unhandled", Gold { gold: 1 }).unwrap_err(), "Clerk is not registered");
    let ownerless = world.run(ada, |ctx| ctx.send(To::key(deposit, ""), Gold { gold: 1 }.or_undo(Refund { gold: 1 })));
    assert_contains(ownerless.unwrap_err(), "a refund needs a sender");
    assert_eq!(world.state::<Bank>("").gold, 0);
}

#[test]
fn a_message_in_a_skipped_entry_is_kept_without_running_its_handler() {
    let mut app = App::new("game");
    app.plugin(regions_only).on_world_created(|ctx| ctx.spawn(Vec2::new(145.0, 160.0), Purse::default()).map(drop));
    app.route("tip", |ctx, who, (): ()| ctx.send(ctx.nearest_with::<Purse>(who, 30.0).unwrap(), Gold { gold: 1 }));
    let rules = std::sync::Arc::new(app.build().unwrap());
    let mut country = Country::with_behaviour(rules.clone(), &[], [2, 1], [[0.0; 2], [160.0, 320.0]], 6);
    country.enter(2, 1, "Ada");
    country.ticks(60);
    country.act(1, marchland::code_of("tip"), vec![]);
    country.tick();
    let mut region = Region::decode(rules.clone(), &country.region(1).view().encode()).unwrap();
    let outbox = country.region(2).outbox().filter(|(to, _)| *to == region.world().group());
    let messages = outbox.flat_map(|(_, messages)| messages).map(|message| (**message).clone()).collect();
    let tick = TickEntry { now_ms: country.now_ms() + 50, messages, ..TickEntry::default() };
    let entry = RegionEntry { format: 1, body: Some(region_entry::Body::Tick(tick)) };
    region.skip(region.applied().next(), &prost::Message::encode_to_vec(&entry)).unwrap();
    assert_eq!(rules.kept(region.world()).failed, 1);
}

#[test]
fn a_retry_waits_for_a_character_that_was_online_at_the_first_attempt() {
    let (mut world, ada) = start(game);
    world.run(ada, |ctx| ctx.send(To::if_online("Ada"), Gold { gold: CURSED })).unwrap();
    world.advance(SECOND);
    world.leave(ada);
    world.upgrade(fixed(game)).unwrap();
    world.settle();
    world.join("Ada");
    assert_eq!(gold(&mut world, ada), CURSED);
}
