//! Services, mail to characters, topics, and calls from the website.

use marchland::json;
use marchland::limits::{KEY_MAX_BYTES, LETTERS_MAX, STATE_MAX_BYTES};
use marchland::prelude::*;

use super::{Gold, Purse, SECOND, assert_contains, base};

#[derive(Message, Default, Debug, PartialEq)]
struct Vault {
    deposits: Vec<u32>,
    note: String,
}

#[derive(Message, Clone)]
struct Deposit {
    key: String,
    gold: u32,
}

#[derive(Message)]
struct Note {
    bytes: u32,
}

#[derive(Message)]
struct Echo;

#[derive(Message)]
struct Clear;

#[derive(Message)]
struct Gift {
    gold: u32,
}

fn deposit(cx: &mut ServiceCtx<'_>, vault: &mut Vault, Deposit { gold, .. }: Deposit) -> Result<Gold> {
    vault.deposits.push(gold);
    cx.emit(Gold { gold })?;
    assert!(gold != 13, "unlucky");
    (gold != 0).or_refuse("nothing to deposit")?;
    Ok(Gold { gold: vault.deposits.iter().sum() })
}

fn echo(cx: &mut ServiceCtx<'_>, vault: &mut Vault, _: Echo) -> Result {
    vault.deposits.push(1);
    cx.send(To::key(echo, cx.key()), Echo).or(Ok(()))
}

fn clear(_: &mut ServiceCtx<'_>, vault: &mut Vault, _: Clear) -> Result {
    *vault = Vault::default();
    Ok(())
}

fn add_gold(ctx: &mut Ctx<'_>, who: Entity, gold: u32) -> Result {
    ctx.get_mut::<Purse>(who)?.gold += gold;
    Ok(())
}

fn game(app: &mut App) {
    app.plugin(base).export::<Gold>().event::<Gold>().serve(clear);
    app.route("deposit", |_, _, request: Deposit| Ok(forward(deposit, request.key.clone(), request)));
    app.service_command("deposit", deposit).service_command("echo", echo);
    app.service_command("note", |cx: &mut ServiceCtx<'_>, vault: &mut Vault, Note { bytes }| {
        vault.note = "x".repeat(bytes as usize);
        cx.start_timer(clear, "", Schedule::at(cx.now() + Duration::from_hours(24)), Clear)
    });
    app.on(|ctx, who, Gift { gold }| add_gold(ctx, who, gold))
        .on_returned(|ctx, who, Gift { gold }| add_gold(ctx, who, gold));
    app.route("give", |ctx, _, Deposit { key, gold }| ctx.send(key.as_str(), Gift { gold }));
    app.route("toss", |ctx, _, Deposit { key, gold }| ctx.send(To::if_online(key.as_str()), Gift { gold }));
    app.character_command("grant", |ctx, who, Gold { gold }| add_gold(ctx, who, gold));
    app.character_query("purse", |ctx, who| Ok(Gold { gold: ctx.get::<Purse>(who)?.gold }));
}

fn to(key: &str, gold: u32) -> Deposit {
    Deposit { key: key.into(), gold }
}

/// Ada is in the first region and Bo in the second.
fn two_players() -> (TestWorld, Entity, Entity) {
    let mut world = TestWorld::with_grid(game, 2, 1);
    let (ada, bo) = (world.join("Ada"), world.join("Bo"));
    world.place(ada, Vec2::new(100.0, 10.0));
    world.place(bo, Vec2::new(200.0, 10.0));
    (world, ada, bo)
}

#[test]
fn calls_apply_once_and_in_order_although_the_first_region_is_slow() {
    let (mut world, ada, _) = two_players();
    world.restart_after_each_tick(true);
    world.hold_messages(1, true);
    let first = world.begin(ada, "deposit", to("main", 1));
    world.place(ada, Vec2::new(200.0, 10.0));
    let second = world.begin(ada, "deposit", to("main", 2));
    world.advance(SECOND);
    world.hold_messages(1, false);
    [first, second].into_iter().for_each(|call| world.outcome(call).unwrap());
    assert_eq!(world.state::<Vault>("main").deposits, [1, 2]);
}

#[test]
fn a_handler_that_refuses_or_panics_fails_its_call_only() {
    let (mut world, ada, _) = two_players();
    world.act(ada, "deposit", to("main", 5)).unwrap();
    assert_eq!(world.act(ada, "deposit", to("main", 0)).unwrap_err(), "nothing to deposit");
    let call = world.begin(ada, "deposit", to("main", 13));
    assert_contains(super::panic_of(|| world.advance(SECOND)), "deposit failed and was rolled back");
    assert!(world.outcome(call).is_err());
    assert_eq!(world.call(ada, "deposit", to("main", 1)), Ok(Gold { gold: 6 }));
    let events = Vec::from_iter(world.emitted(0).into_iter().map(|event| (event.id, event.data)));
    assert_eq!(events, [(1, json!({ "gold": 5 })), (2, json!({ "gold": 1 }))]);
}

#[test]
fn handlers_that_send_to_each_other_forever_are_stopped() {
    let mut world = TestWorld::new(game);
    world.service_command("echo", "main", json!({})).unwrap();
    assert!((2..=marchland::limits::HOPS_MAX + 1).contains(&world.state::<Vault>("main").deposits.len()));
}

#[test]
fn a_key_or_state_beyond_its_limit_is_refused() {
    let (mut world, ada, _) = two_players();
    world.act(ada, "deposit", to(&"k".repeat(KEY_MAX_BYTES), 1)).unwrap();
    assert_contains(world.act(ada, "deposit", to(&"k".repeat(KEY_MAX_BYTES + 1), 1)).unwrap_err(), "64");
    assert_contains(world.service_command("note", "main", json!({ "bytes": STATE_MAX_BYTES })).unwrap_err(), "32768");
    assert_eq!(world.state::<Vault>("main"), Vault::default());
}

#[test]
fn a_timer_that_falls_into_an_outage_runs_after_it() {
    let mut world = TestWorld::new(game);
    world.service_command("note", "main", json!({ "bytes": 3 })).unwrap();
    world.advance(Duration::from_hours(23));
    assert_eq!(world.state::<Vault>("main").note, "xxx");
    world.restart(Duration::from_hours(24 * 8));
    assert_eq!((world.state::<Vault>("main"), world.service_records()), (Vault::default(), 0));
}

#[test]
fn a_message_waits_for_an_offline_character_unless_it_is_transient() {
    let (mut world, ada, bo) = two_players();
    world.leave(bo);
    world.advance(SECOND);
    for (route, name, gold) in [("give", "bo", 1), ("toss", "Bo", 20), ("give", "Nobody", 300)] {
        world.act(ada, route, to(name, gold)).unwrap();
    }
    let bo = world.join("Bo");
    world.advance(SECOND);
    assert_eq!([ada, bo].map(|who| world.get::<Purse>(who).gold), [320, 1]);
}

#[test]
fn what_is_on_its_way_when_a_character_leaves_is_answered_or_returned() {
    let (mut world, ada, bo) = two_players();
    world.hold_messages(2, true);
    world.leave(bo);
    world.act(ada, "toss", to("Bo", 20)).unwrap();
    world.advance(SECOND);
    // The query reaches the home before the report that Bo has left.
    world.hold_messages(2, false);
    assert_eq!(world.query("purse", "Bo"), Ok(json!({ "gold": 0 })));
    let bo = world.join("Bo");
    world.advance(SECOND);
    assert_eq!([ada, bo].map(|who| world.get::<Purse>(who).gold), [20, 0]);
}

#[test]
fn letters_that_pile_up_while_a_region_is_cut_off_arrive_once_or_return() {
    let (mut world, ada, bo) = two_players();
    world.hold_messages(2, true);
    let sent = LETTERS_MAX as u32 + 40;
    for _ in 0..sent / 8 {
        let calls = [(); 8].map(|()| world.begin(ada, "give", to("Bo", 1)));
        calls.into_iter().for_each(|call| world.outcome(call).unwrap());
    }
    world.advance(SECOND);
    assert_eq!(world.get::<Purse>(ada).gold, 40);
    world.hold_messages(2, false);
    world.place(bo, Vec2::new(100.0, 10.0));
    world.advance(20 * SECOND);
    assert_eq!(world.get::<Purse>(bo).gold, sent - 40);
}

#[test]
fn a_repeated_grant_applies_once_also_to_an_offline_character() {
    let (mut world, _, bo) = two_players();
    let grant = |world: &mut TestWorld, gold| world.website_command("grant", "Bo", json!({ "gold": gold }), "order 1");
    world.leave(bo);
    world.advance(SECOND);
    assert_eq!([grant(&mut world, 5), grant(&mut world, 5)], [Ok(None), Ok(None)]);
    assert_eq!(grant(&mut world, 6).unwrap_err(), "this idempotency key was used for a different call");
    assert_eq!(world.query("purse", "Bo"), Ok(json!({ "gold": 0 })));
    let bo = world.join("Bo");
    world.advance(SECOND);
    assert!(matches!(grant(&mut world, 5), Ok(Some(_))));
    assert_eq!(world.query("purse", "Bo"), Ok(json!({ "gold": 5 })));
    world.leave(bo);
    world.advance(SECOND);
    assert_eq!(world.query("purse", "Bo"), Ok(json!({ "gold": 5 })));
}

#[test]
fn a_numeric_name_is_not_taken_for_an_id() {
    let (mut world, ada, _) = two_players();
    let number = world.join("1");
    for (character, gold) in [("id:1", 5), ("1", 70)] {
        world.website_command("grant", character, json!({ "gold": gold }), character).unwrap();
    }
    assert_eq!([ada, number].map(|who| world.get::<Purse>(who).gold), [5, 70]);
    assert_eq!(world.query("purse", "2").unwrap_err(), "there is no character \"2\"; write an id as id:2");
    assert_eq!(world.query("grant", "Ada").unwrap_err(), "\"grant\" is a character command, not a character query");
}

#[test]
fn a_subscription_lasts_across_borders_and_sign_ins() {
    let (mut world, ada, bo) = two_players();
    let publish = |world: &mut TestWorld, gold| {
        world.advance(SECOND);
        world.run(bo, move |ctx| ctx.tell(To::topic("prices"), Gold { gold })).unwrap();
        world.advance(SECOND);
    };
    world.run(ada, move |ctx| ctx.subscribe(ada, "prices")).unwrap();
    world.place(ada, Vec2::new(200.0, 10.0));
    world.leave(ada);
    publish(&mut world, 1);
    world.join("Ada");
    publish(&mut world, 2);
    world.run(ada, move |ctx| ctx.unsubscribe(ada, "prices")).unwrap();
    publish(&mut world, 3);
    assert_eq!((world.events(ada), world.events::<Gold>(bo)), (vec![Gold { gold: 2 }], vec![]));
}

#[test]
fn the_event_log_keeps_its_newest_events() {
    let mut world = TestWorld::new(|app: &mut App| _ = app.plugin(game).keep_events(3));
    (1..=5)
        .for_each(|gold| drop(world.service_command("deposit", "main", json!({ "key": "", "gold": gold })).unwrap()));
    assert_eq!(Vec::from_iter(world.emitted(0).iter().map(|event| event.id)), [3, 4, 5]);
    assert_eq!(Vec::from_iter(world.emitted(4).iter().map(|event| event.id)), [5]);
}

#[test]
fn a_world_gains_services_by_an_upgrade_and_its_players_need_not_sign_in_again() {
    let mut world = TestWorld::with_grid(base, 2, 1);
    let (ada, bo) = (world.join("Ada"), world.join("Bo"));
    world.upgrade(|app: &mut App| _ = app.plugin(game).version(2)).unwrap();
    world.act(ada, "give", to("Bo", 4)).unwrap();
    world.advance(2 * SECOND);
    assert_eq!(world.get::<Purse>(bo).gold, 4);
}

#[test]
fn equal_messages_get_different_random_numbers() {
    #[derive(Message, Default)]
    struct Rolls {
        seen: BTreeSet<u64>,
    }
    fn roll(cx: &mut ServiceCtx<'_>, rolls: &mut Rolls, (): ()) -> Result {
        rolls.seen.extend([cx.random().next_u64(), cx.random().next_u64()]);
        Ok(())
    }
    let mut world = TestWorld::new(|app: &mut App| _ = app.serve(roll));
    let ada = world.join("Ada");
    world.run(ada, |ctx| (0..10).try_for_each(|_| ctx.send(To::key(roll, "dice"), ()))).unwrap();
    assert_eq!(world.state::<Rolls>("dice").seen.len(), 20);
}
