//! The methods that move goods, and what becomes of enclosed ones.

use marchland::goods::Enclosed;
use marchland::limits::AMOUNT_MAX;

use crate::*;

#[derive(Component)]
struct Chest;

#[derive(Message, Default)]
struct Safe;

#[derive(Message)]
struct Room;

#[derive(Message, Clone, Copy)]
enum Then {
    Succeed,
    Refuse,
    Panic,
}

/// Its handlers take 3 gold.
#[derive(Message)]
struct Gift(Then);

#[derive(Message)]
struct Relay(Then);

#[derive(Message)]
struct Lend(Then);

fn end(then: Then) -> Result {
    match then {
        Then::Succeed => Ok(()),
        Then::Refuse => refuse("no"),
        Then::Panic => panic!("on purpose"),
    }
}

fn keep(cx: &mut ServiceCtx, _: &mut Safe, Gift(then): Gift) -> Result {
    // A failed movement must leave nothing behind.
    cx.transfer(Enclosed, "a", Goods::of("gold", 1).and(("gem", 1)), "test").unwrap_err();
    cx.transfer(Enclosed, "a", ("gold", 3), "test").and_then(|()| end(then))
}

fn relay(cx: &mut ServiceCtx, _: &mut Safe, Relay(then): Relay) -> Result<Forward<()>> {
    cx.burn(Enclosed, ("gold", 1), "toll").map(|()| forward(keep, "far", Gift(then)))
}

fn lend(cx: &mut ServiceCtx, _: &mut Safe, Lend(then): Lend) -> Result {
    cx.transfer(Enclosed, "a", cx.goods(Enclosed)?, "test")?;
    cx.send("Bob", Gift(then).enclose("a", cx.goods("a")?))
}

fn gifts(app: &mut App) {
    app.component::<Chest>().serve(keep).serve(relay).serve(lend);
    app.service_command("safe.show", |cx: &mut ServiceCtx, _: &mut Safe, (): ()| cx.goods("a"));
    app.on(|ctx, who, Gift(then)| {
        ctx.attempt(|ctx| ctx.burn(Enclosed, ctx.goods(Enclosed)?, "undone").and(end(Then::Refuse))).unwrap_err();
        ctx.transfer(Enclosed, who, ("gold", 3), "test").and_then(|()| end(then))
    });
    let room = Template::<Room>::new("room").open_ground(10.0);
    app.standbys(0)
        .template(room.on(|ctx, Gift(then)| ctx.burn(Enclosed, ("gold", 3), "test").and_then(|()| end(then))));
    app.route("enter", |ctx, who, fee: Goods| {
        Ok(instances::lead([ctx.character(who)?.id], "r", Room).enclose(who, fee))
    });
}

#[test]
fn what_a_handler_does_not_keep_goes_back_from_every_kind_of_receiver() {
    let (mut world, ada, bob) = start_with(gifts);
    let (chest, item) = (world.spawn(Vec2::new(90.0, 100.0), Chest), sword(&mut world, ada));
    world.run(ada, |ctx| ctx.dispatch(instances::spawn("r", Room))).unwrap();
    world.allow_failures();
    let mut gold = has(&mut world, ada)[0];
    for (then, kept) in [(Then::Succeed, 3), (Then::Refuse, 0), (Then::Panic, 0)] {
        for (way, cost) in [kept, kept, kept, kept, kept, kept + 1, 0, 0].into_iter().enumerate() {
            let send = move |ctx: &mut Ctx| {
                let goods = Goods::of("gold", 10).and(item);
                let gift = Gift(then).or_drop().enclose(ada, &goods);
                match way {
                    0 => ctx.send(chest, gift),
                    1 => ctx.send(bob, gift),
                    2 => ctx.send("Bob", gift),
                    3 => ctx.send(To::key(keep, "k"), gift),
                    4 => ctx.send(To::instance::<Room>("r"), gift),
                    5 => ctx.send(To::key(relay, "k"), Relay(then).enclose(ada, goods)),
                    6 => ctx.send("Nobody", gift),
                    _ => ctx.send(To::instance::<Room>("none"), gift),
                }
            };
            world.run(ada, send).unwrap();
            gold -= cost;
            assert_eq!((has(&mut world, ada)[0], world.balance(ada, "sword")), (gold, 1), "way {way}");
        }
    }
    assert_eq!(world.kept(), []);
}

#[test]
fn a_key_gets_its_goods_back_in_their_slot() {
    let (mut world, ada, _) = start_with(gifts);
    for (key, then, left) in [("1", Then::Succeed, 7), ("2", Then::Refuse, 10)] {
        world.run(ada, move |ctx| ctx.send(To::key(lend, key), Lend(then).enclose(ada, ("gold", 10)))).unwrap();
        settle(&mut world);
        assert_eq!(world.service_command("safe.show", key, json!({})).unwrap()["lots"][0]["count"], left);
    }
}

#[test]
fn bad_amounts_and_forged_goods_are_refused() {
    let (mut world, ada, bob) = start_with(gifts);
    let (chest, own, foreign) =
        (world.spawn(Vec2::new(90.0, 100.0), Chest), sword(&mut world, ada), sword(&mut world, bob));
    world.insert(ada, Wallet { amounts: [("gold".into(), 999)].into(), waiting: vec![wood(5)] });
    let cases: [(Goods, _); _] = [
        (("gold", 0).into(), "between 1 and"),
        (("gold", u64::MAX).into(), "between 1 and"),
        (Goods::of("gold", 60).and(("gold", 60)), "not enough gold: 20 more needed"),
        (Goods::from(own).and(own), "is not there"),
        (foreign.into(), "is not there"),
    ];
    for (goods, why) in cases {
        let ignored = world.run(ada, move |ctx| Ok(ctx.transfer(ada, chest, &goods, "test"))).unwrap();
        assert!(ignored.unwrap_err().to_string().contains(why), "{why}");
    }
    let forged = Lot { item: Some(own), data: "sharp".into(), ..Lot::new("gem", 500) };
    world.run(ada, move |ctx| ctx.transfer(ada, chest, forged.clone(), "test")).unwrap();
    assert_eq!(world.goods(chest).lots, [Lot { item: Some(own), kind: 7, ..Lot::new("sword", 1) }]);
    world.mint(ada, ("gem", AMOUNT_MAX));
    for (goods, why) in [(("gem", 1), "no room"), (("gld", 1), "no asset `gld`"), (("sword", 1 << 40), "at most 256")] {
        refused(world.run(ada, move |ctx| ctx.mint(ada, goods, "test")), why);
    }
    refused(world.run(ada, move |ctx| ctx.transfer(ada, ada, wood(1), "test")), "the same");
    refused(world.act(ada, "enter", Goods::of("gold", 5)), "cannot enclose");
    assert_eq!(has(&mut world, ada), [100, 10]);
}

#[test]
fn a_refund_waits_if_the_receiver_is_full_and_then_the_sender_is() {
    let (mut world, ada, bob) = start_with(gifts);
    world.mint(bob, ("gold", 900));
    world
        .run(ada, move |ctx| {
            ctx.send(bob, Gift(Then::Succeed).enclose(ada, ("gold", 50))).and(ctx.mint(ada, ("gold", 930), "test"))
        })
        .unwrap();
    assert_eq!((waiting(&mut world, ada), has(&mut world, ada)[0]), (vec![Lot::new("gold", 30)], 1000));
    // It blocks nothing else, and survives a sign-out.
    let id = world.character_id(ada);
    world.run(bob, move |ctx| ctx.give(bob, id, wood(4), "test")).unwrap();
    world.leave(ada);
    world.join("Ada");
    burn(&mut world, ada, ("gold", 10));
    assert_eq!((waiting(&mut world, ada), has(&mut world, ada)), (vec![Lot::new("gold", 20)], [1000, 14]));
    burn(&mut world, ada, ("gold", 500));
    assert_eq!((waiting(&mut world, ada), has(&mut world, ada)[0], world.kept()), (vec![], 520, vec![]));
}

#[test]
fn a_flood_of_gifts_reaches_an_offline_or_stalled_character_and_takes_bounded_room() {
    let (mut world, ada, bob) = start_with(|app| _ = app.keep_ledger(0));
    let id = world.character_id(bob);
    world.restart_after_each_tick(false);
    world.mint(ada, ("gem", 3000));
    let flood = |world: &mut TestWorld| {
        (0..6).for_each(|_| {
            world.run(ada, move |ctx| (0..200).try_for_each(|_| ctx.give(ada, id, ("gem", 1), "test"))).unwrap()
        });
        world.advance(Duration::from_secs(8));
    };
    world.leave(bob);
    flood(&mut world);
    assert!(world.service_records() < 400, "{}", world.service_records());
    world.join("Bob");
    world.stall(bob, true);
    flood(&mut world);
    assert_eq!((world.balance(bob, "gem"), world.kept()), (2400, vec![]));
    world.stall(bob, false);
    settle(&mut world);
    assert_eq!(world.seen_by::<Wallet>(bob, bob).unwrap().amounts["gem"], 2400);
}

#[test]
fn despawning_and_closing_an_instance_burn_with_a_cause() {
    let (mut world, ada, _) = start_with(gifts);
    let stock = move |ctx: &mut Ctx| {
        let chest = ctx.spawn(ctx.position(ada)?, Chest)?;
        ctx.mint(chest, Goods::of("gem", 5).and(("sword", 1)), "loot").map(|()| chest)
    };
    let chest = world.run(ada, stock).unwrap();
    world
        .run(ada, move |ctx| {
            ctx.send(To::key(keep, "k"), Gift(Then::Refuse).enclose(chest, ("gem", 2)))
                .map(|()| ctx.engine().despawn(chest))
        })
        .unwrap();
    world.act(ada, "enter", Goods::default()).unwrap();
    assert!(world.instance_of(ada).is_some());
    world.run(ada, stock).unwrap();
    world
        .run(ada, move |ctx| ctx.send("Bob", Gift(Then::Refuse).enclose(ada, ("gold", 9))).and(ctx.close_instance()))
        .unwrap();
    settle(&mut world);
    world.restart(EXPIRY);
    assert_eq!(has(&mut world, ada), [100, 10]);
    assert_eq!(json!(world.supply("gem").burned), json!({ "despawned": 3, "owner gone": 2, "instance closed": 5 }));
    assert_eq!(json!(world.supply("sword").burned), json!({ "despawned": 1, "instance closed": 1 }));
}

#[test]
fn an_erasure_burns_the_characters_goods_and_returns_those_of_others() {
    for is_online in [false, true] {
        let (mut world, ada, bob) = start_with(gifts);
        world.run(bob, move |ctx| ctx.grant(bob, ("sword", 40), "test")).unwrap();
        assert_eq!(waiting(&mut world, bob).len(), 24);
        if !is_online {
            world.leave(bob);
        }
        let id = world.character_id(bob);
        world.run(ada, move |ctx| ctx.send(id, Gift(Then::Refuse).enclose(ada, ("gold", 9)))).unwrap();
        world.erase(bob);
        for id in [id, CharacterId(99)] {
            world.run(ada, move |ctx| ctx.give(ada, id, wood(1), "test")).unwrap();
        }
        assert_eq!((has(&mut world, ada), world.kept()), ([100, 8], vec![]));
        assert_eq!(json!(world.supply("wood").burned), json!({ "character erased": 10, "owner gone": 2 }));
        assert_eq!(world.supply("sword").burned["character erased"], 40);
    }
}

#[test]
fn goods_that_can_never_arrive_are_kept_for_an_operator() {
    let (mut world, ada, bob) = start_with(|app| {
        _ = app.limit_goods(|_, _, goods| end(if goods.count("wood") == 2 { Then::Panic } else { Then::Succeed }))
    });
    let id = world.character_id(bob);
    world.allow_failures();
    world.run(ada, move |ctx| [2, 3].into_iter().try_for_each(|count| ctx.give(ada, id, wood(count), "test"))).unwrap();
    assert_eq!((has(&mut world, bob), world.supply("wood").in_flight), ([100, 13], 2));
    let [kept] = &world.kept()[..] else { panic!("not one kept message") };
    assert_eq!(kept.state, marchland::KeptState::Failed);
    world.discard_kept(&kept.id).unwrap();
    assert_eq!(world.supply("wood").burned["discarded"], 2);
}

#[test]
fn a_hook_cannot_move_goods() {
    let (mut world, ada, _) = start_with(|app| {
        app.on_goods_changed(|ctx, who| match ctx.balance(who, "gem")? {
            1 => ctx.mint(who, wood(1), "test"),
            2 => ctx.create_item(who, 7, Vec::new()).map(drop),
            _ => Ok(()),
        });
    });
    (1..=2).for_each(|count| {
        refused(world.run(ada, move |ctx| ctx.mint(ada, ("gem", count), "test")), "cannot move goods")
    });
}

#[test]
fn minting_an_existing_item_and_a_misspelt_asset_are_refused_by_name() {
    let (mut world, ada, _) = start();
    let item = sword(&mut world, ada);
    refused(world.run(ada, move |ctx| ctx.grant(ada, ctx.goods(ada)?.select(item)?, "copy")), "minted again");
    refused(world.run(ada, move |ctx| ctx.burn(ada, ("Gold", 1), "typo")), "no asset `Gold`");
}
