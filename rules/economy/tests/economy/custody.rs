//! Game masters find, follow and confiscate goods.

use marchland::goods::{Custody, Enclosed};
use marchland_economy::guild_bank::{BankLog, GAME_MASTER};
use marchland_economy::market::{MarketBrowse, MarketPage, MarketSell, MarketWares};
use serde_json::Value;

use crate::*;

fn owned(world: &mut TestWorld, name: &str) -> Vec<Value> {
    settle(world);
    let mut page = json!({ "next": "" });
    let mut all = Vec::new();
    while page["next"].is_string() {
        page = world.service_command("goods.owned", name, json!({ "from": page["next"] })).unwrap();
        all.extend(page["goods"].as_array().unwrap().clone());
    }
    all
}

fn summary(rows: &[Value], asset: &str, name: &str) -> BTreeSet<String> {
    let rows = rows.iter().filter(|it| it["asset"] == asset);
    rows.map(|it| format!("{} {}", it["count"], it[name].as_str().unwrap())).collect()
}

#[track_caller]
fn assert_places(world: &mut TestWorld, name: &str, asset: &str, expected: &[&str]) {
    assert_eq!(Vec::from_iter(summary(&owned(world, name), asset, "place_name")), expected);
}

fn confiscate(world: &mut TestWorld, name: &str, asset: &str, count: Option<u64>) -> Result<Value, Refused> {
    let order = json!({ "asset": asset, "count": count, "reason": "cheating" });
    let key = format!("{name} {order} {}", world.now().unix_ms());
    world.website_command("goods.confiscate", name, order, &key).map(|result| result.expect("it was queued"))
}

#[test]
fn an_offline_character_loses_its_goods_everywhere_but_in_a_shared_bank() {
    let (mut world, ada, bob) = guild_bank::stocked();
    world.act(ada, "mail.send", mail::letter(wood(1), 0)).unwrap();
    world.act(ada, "market.sell", MarketSell { lot: wood(2), price: 5 }).unwrap();
    world.act(ada, "guild_bank.deposit", Goods::from(wood(3))).unwrap();
    world.run(ada, move |ctx| ctx.grant(ada, wood(41), "test")).unwrap();
    world.leave(ada);
    let id = world.character_id(ada);
    world.run(bob, move |ctx| ctx.give(bob, id, wood(6), "gift")).unwrap();
    let places = [
        "1 mailbox of Bob",
        "2 the market",
        "3 bank of guild miners",
        "40 carried",
        "5 waiting for Ada",
        "6 arrives at the next sign-in",
    ];
    assert_places(&mut world, "Ada", "wood", &places);

    let taken = confiscate(&mut world, "Ada", "wood", None).unwrap();
    assert_eq!([&taken["total"], &taken["count"]], [54, 40]);
    assert_eq!(taken["left"], json!([{ "place": "SocialRoster/guild miners/bank", "count": 3 }]));
    refused(confiscate(&mut world, "Ada", "wood", None), "not taken: 3 in SocialRoster/guild miners/bank;");
    let bank = owned(&mut world, "Ada").into_iter().find(|it| it["asset"] == "wood").unwrap();
    let order = json!({ "place": bank["place"], "asset": "wood", "reason": "cheating" });
    assert_eq!(world.service_command("goods.seize", "", order).unwrap()["total"], 3);
    refused(confiscate(&mut world, "Ada", "wood", None), "owns none");

    world.join("Ada");
    assert_eq!(has(&mut world, ada)[1], 0);
    assert_eq!(world.supply("wood").burned["confiscated"], 57);
    assert_eq!(world.call::<MarketPage>(ada, "market.mine", ()).unwrap().listings, []);
    assert_eq!(world.call::<MarketWares>(ada, "market.browse", MarketBrowse::default()).unwrap().wares, []);
    assert_eq!((waiting(&mut world, ada), world.kept()), (vec![], vec![]));
}

#[test]
fn an_errand_that_is_repeated_burns_once() {
    let (mut world, ada, _) = start();
    let region = world.region_of(ada).unwrap();
    sword(&mut world, ada);
    world.leave(ada);
    assert_eq!(confiscate(&mut world, "Ada", "sword", None).unwrap()["total"], 1);
    world.hold_messages(region, true);
    let order = |world: &mut TestWorld| {
        world.website_command("goods.confiscate", "Ada", json!({ "asset": "gold", "count": 7, "reason": "x" }), "once")
    };
    world.restart_after_each_tick(false);
    // Without a reply, the test world gives up after several repeats.
    std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| order(&mut world))).unwrap_err();
    world.hold_messages(region, false);
    assert_eq!(order(&mut world).unwrap().unwrap()["total"], 7);
    assert_eq!(world.balance(ada, "gold"), 93);
}

#[test]
fn honest_players_never_pay_for_what_was_confiscated() {
    let (mut world, ada, bob) = trade::offered();
    let old = trade::seen(&world, bob);
    world.act(ada, "trade.confirm", old.clone()).unwrap();
    confiscate(&mut world, "Ada", "wood", Some(8)).unwrap();
    refused(world.act(bob, "trade.confirm", old), "the offers have changed");

    let (mut world, _, bob, buy) = market::listed();
    confiscate(&mut world, "Ada", "wood", Some(7)).unwrap();
    refused(world.act(bob, "market.buy", buy(4)), "only 3 left");
    world.act(bob, "market.buy", buy(3)).unwrap();

    let (mut world, ada, bob, take) = mail::sent(wood(4), 50);
    let taken = confiscate(&mut world, "Bob", "wood", None).unwrap();
    assert_eq!(json!([taken["total"], taken["warning"]]), json!([10, null]));
    confiscate(&mut world, "Ada", "wood", Some(7)).unwrap();
    refused(world.act(bob, "mail.take", take), "no such letter");
    assert_eq!([ada, bob].map(|who| has(&mut world, who)), [[99, 3], [100, 0]]);
}

#[test]
fn the_trail_names_a_seller_once_before_and_after_its_sign_in() {
    let (mut world, ada, bob, buy) = market::listed();
    world.leave(ada);
    world.act(bob, "market.buy", buy(8)).unwrap();
    for _ in 0..2 {
        settle(&mut world);
        let page = world.service_command("ledger.trail", "Bob", json!({})).unwrap();
        assert!(
            summary(page["receivers"].as_array().unwrap(), "gold", "name").iter().eq(["36 Ada", "4 burned"]),
            "{page}"
        );
        world.join("Ada");
    }
}

#[test]
fn long_lists_have_every_item_once() {
    let mut world = TestWorld::new(|app: &mut App| _ = app.assets(csv(ASSETS)).plugin(with_runes));
    let ada = world.join("Ada");
    let runes = Runes { level: 1, maker: "ж".repeat(120) };
    world
        .run(ada, move |ctx| (0..110).try_for_each(|_| ctx.grant_item(ada, "sword", &runes, "test").map(drop)))
        .unwrap();
    assert_eq!(world.balance(ada, "sword"), 66, "no more data fits a character");
    let all = owned(&mut world, "Ada");
    assert_eq!([all.len(), summary(&all, "sword", "item").len()], [110, 110]);
    assert_eq!(confiscate(&mut world, "Ada", "sword", None).unwrap()["total"], 110);
}

#[test]
fn an_upgrade_indexes_older_listings_and_letters() {
    let mut world = TestWorld::with_behaviour(game, 1, 1, 6);
    let [ada, _] = ["Ada", "Bob"].map(|name| world.join(name));
    world.mint(ada, Goods::of("gold", 9).and(wood(3)));
    world.act(ada, "mail.send", mail::letter(wood(1), 0)).unwrap();
    world.act(ada, "market.sell", MarketSell { lot: wood(2), price: 5 }).unwrap();
    settle(&mut world);
    world.remove_rows("EconomyMarketLowest");
    assert_eq!(world.call::<MarketWares>(ada, "market.browse", MarketBrowse::default()).unwrap().wares, []);
    world.rewind_services(5);
    world.upgrade(game).unwrap();
    assert_places(&mut world, "Ada", "wood", &["1 mailbox of Bob", "2 the market"]);
    assert_eq!(world.call::<MarketWares>(ada, "market.browse", MarketBrowse::default()).unwrap().wares[0].price, 5);
}

#[test]
fn a_service_that_objects_is_reported_and_the_search_goes_on() {
    #[derive(Message, Default)]
    struct Safe;
    impl Custody for Safe {
        fn key_name(_: &ServiceCtx<'_>, _: &str) -> Result<String> {
            Ok("safe".into())
        }
        fn confiscated(&mut self, cx: &mut ServiceCtx<'_>, _: &str) -> Result {
            (!cx.key().starts_with("locked")).or_refuse(format!("it is {}", cx.key()))
        }
    }
    fn store(cx: &mut ServiceCtx<'_>, _: &mut Safe, (): ()) -> Result {
        cx.transfer(Enclosed, "box", wood(1), "safe")
    }
    let (mut world, ada, _) = start_with(|app| _ = app.serve(store).custody::<Safe>());
    for key in ["a/b", "locked", "locked too", "unlocked"] {
        world.run(ada, move |ctx| ctx.send(To::key(store, key), ().enclose(ada, wood(1)))).unwrap();
    }
    let taken = confiscate(&mut world, "Ada", "wood", None).unwrap();
    assert!(taken["total"] == 8 && taken["warning"].as_str().unwrap().matches("it is locked").count() == 2, "{taken}");
    assert_places(&mut world, "Ada", "wood", &["1 safe"]);
}

#[test]
fn a_waiting_grant_is_cancelled_and_a_deleted_character_gets_none() {
    let (mut world, ada, _) = start();
    let grant = |world: &mut TestWorld, count: u64| {
        let order = json!({ "asset": "gold", "count": count, "reason": "shop" });
        world.website_command("goods.grant", "Ada", order, &count.to_string())
    };
    world.leave(ada);
    assert_eq!([1, 20].map(|count| grant(&mut world, count)), [Ok(None), Ok(None)]);
    let first = json!({ "id": world.service_command("goods.queued", "Ada", json!({})).unwrap()["commands"][0]["id"] });
    world.service_command("goods.cancel", "Ada", first.clone()).unwrap();
    refused(world.service_command("goods.cancel", "Ada", first), "is waiting");
    refused(grant(&mut world, 1), "cancelled");

    world.set_deleted(ada, true);
    refused(grant(&mut world, 300), "deleted");
    confiscate(&mut world, "Ada", "wood", None).unwrap();
    world.set_deleted(ada, false);
    grant(&mut world, 300).unwrap();
    world.join("Ada");
    assert_eq!((has(&mut world, ada), world.kept()), ([420, 0], vec![]));
}

/// The cause, count, change, receiver and note of each line, newest first.
fn statement(world: &mut TestWorld, name: &str) -> Vec<Value> {
    settle(world);
    let page = world.service_command("ledger.statement", name, json!({})).unwrap();
    let brief = |it: &Value| json!([it["cause"], it["count"], it["change"], it["to"], it["note"]]);
    page["lines"].as_array().unwrap().iter().map(brief).collect()
}

#[test]
fn queued_grants_are_listed_and_confiscated_in_part_or_in_full() {
    let (mut world, ada, _) = start();
    let grant = |world: &mut TestWorld, count: u64| {
        let order = json!({ "asset": "gold", "count": count, "reason": "shop" });
        world.website_command("goods.grant", "Ada", order, &count.to_string())
    };
    world.leave(ada);
    assert_eq!([500, 30].map(|count| grant(&mut world, count)), [Ok(None), Ok(None)]);
    let places = ["100 carried", "30 granted at the next sign-in", "500 granted at the next sign-in"];
    assert_places(&mut world, "Ada", "gold", &places);

    let taken = confiscate(&mut world, "Ada", "gold", Some(510)).unwrap();
    assert_eq!([&taken["total"], &taken["revoked"]], [0, 510]);
    refused(grant(&mut world, 500), "cancelled");
    let lines = statement(&mut world, "Ada");
    for count in [500, 10] {
        assert!(lines.contains(&json!(["revoked", count, 0, "nowhere", "cheating"])), "{lines:?}");
    }
    world.join("Ada");
    settle(&mut world);
    assert_eq!(grant(&mut world, 30).unwrap().unwrap()["count"], 20);

    world.leave(ada);
    assert_eq!(grant(&mut world, 7), Ok(None));
    let taken = confiscate(&mut world, "Ada", "gold", None).unwrap();
    assert_eq!([&taken["total"], &taken["revoked"]], [120, 7]);
    world.join("Ada");
    assert_eq!((has(&mut world, ada)[0], world.kept()), (0, vec![]));
    let supply = world.supply("gold");
    assert_eq!((supply.minted["granted"], supply.burned.get("revoked")), (20, None));
}

#[test]
fn an_unknown_id_has_no_statement_but_an_erased_character_keeps_its_own() {
    let (mut world, ada, _) = start();
    let id = format!("id:{}", world.character_id(ada));
    for command in ["ledger.statement", "ledger.trail", "goods.owned"] {
        refused(world.service_command(command, "id:999", json!({})), "there is no character");
    }
    refused(world.service_command("ledger.statement", "", json!({ "holder": "character id:999" })), "no character");
    world.erase(ada);
    assert!(!statement(&mut world, &id).is_empty());
}

#[test]
fn a_failing_hook_does_not_block_later_searches() {
    let (mut world, ..) = start_with(|app| {
        app.on_goods_changed(|ctx, who| (ctx.balance(who, "gold")? != 13).or_refuse("unlucky"));
    });
    refused(confiscate(&mut world, "Ada", "gold", Some(87)), "unlucky");
    assert_eq!(confiscate(&mut world, "Ada", "gold", None).unwrap()["total"], 100);
}

#[test]
fn what_the_games_letters_promise_is_listed_and_revoked_even_after_they_expire() {
    let (mut world, ada, _) = start();
    world.leave(ada);
    for goods in ["5 gem + 1 sword", "900 gem"] {
        world.service_command("mail.post", "Ada", json!({ "text": "", "goods": goods })).unwrap();
    }
    world.restart(2 * EXPIRY);
    assert_places(&mut world, "Ada", "gem", &["905 mailbox of Ada (promised)"]);
    let taken = confiscate(&mut world, "Ada", "gem", Some(902)).unwrap();
    assert_eq!([&taken["total"], &taken["revoked"]], [0, 902]);
    assert_eq!(statement(&mut world, "Ada")[0], json!(["revoked", 902, 0, "nowhere", "cheating"]));
    world.join("Ada");
    settle(&mut world);
    assert_places(&mut world, "Ada", "gem", &["3 carried"]);
    assert_eq!(world.balance(ada, "sword"), 1);
}

#[test]
fn a_place_from_the_trail_can_be_seized_but_not_under_an_unknown_name() {
    let (mut world, ada, _) = guild_bank::stocked();
    world.act(ada, "guild_bank.deposit", Goods::from(wood(3))).unwrap();
    settle(&mut world);
    let trail = world.service_command("ledger.trail", "Ada", json!({})).unwrap();
    let order = json!({ "place": trail["receivers"][0]["place"], "asset": "wood", "reason": "cheating" });
    refused(world.service_command("goods.seize", "Nobody", order.clone()), "no character");
    assert_eq!(world.service_command("goods.seize", "Ada", order).unwrap()["total"], 3);
    let entry = world.call::<BankLog>(ada, "guild_bank.log", ()).unwrap().entries.remove(0);
    assert_eq!((entry.by, &*entry.name, entry.is_deposit, entry.lot), (GAME_MASTER, "a game master", false, wood(3)));
}

/// A service without custody.
#[derive(Message, Default)]
struct Pot;

#[derive(Message)]
struct Stake {
    slot: String,
}

#[derive(Message)]
struct Gather {
    is_burned: bool,
}

fn stake(cx: &mut ServiceCtx<'_>, _: &mut Pot, Stake { slot }: Stake) -> Result {
    cx.transfer(Enclosed, slot, wood(1), "bet")
}

fn gather(cx: &mut ServiceCtx<'_>, _: &mut Pot, Gather { is_burned }: Gather) -> Result {
    cx.slots("", 50)?.into_iter().try_for_each(|(slot, goods)| match is_burned {
        true => cx.burn(slot, goods, "lost"),
        false => cx.transfer(slot, "pot", goods, "bet"),
    })
}

fn pots() -> (TestWorld, Entity, Entity) {
    start_with(|app| _ = app.serve(stake).serve(gather))
}

fn bet(world: &mut TestWorld, who: Entity, slot: &str) {
    let slot = slot.to_owned();
    let send =
        move |ctx: &mut Ctx<'_>| ctx.send(To::key(stake, "main"), Stake { slot: slot.clone() }.enclose(who, wood(1)));
    world.run(who, send).unwrap();
}

fn gather_bets(world: &mut TestWorld, near: Entity, is_burned: bool) {
    world.run(near, move |ctx| ctx.send(To::key(gather, "main"), Gather { is_burned })).unwrap();
    settle(world);
}

fn indexed_slots(world: &mut TestWorld) -> usize {
    let space = marchland::engine::service::Space::Custody as u8;
    world.stored_records().values().flat_map(BTreeMap::keys).filter(|key| key[0] == space).count()
}

#[test]
fn a_slot_that_several_have_filled_is_named_for_each_until_it_is_empty() {
    let (mut world, ada, bob) = pots();
    for who in [ada, bob] {
        bet(&mut world, who, "a");
    }
    bet(&mut world, ada, "b");
    gather_bets(&mut world, ada, false);
    for name in ["Ada", "Bob"] {
        let taken = confiscate(&mut world, name, "wood", None).unwrap();
        assert_eq!(taken["left"], json!([{ "place": "Pot/main/pot", "count": 3 }]));
    }
    assert_eq!(indexed_slots(&mut world), 2);
    gather_bets(&mut world, ada, true);
    assert_eq!(indexed_slots(&mut world), 0);
}

#[test]
fn the_first_of_many_givers_is_not_forgotten() {
    let (mut world, ada, _) = pots();
    world.restart_after_each_tick(false);
    bet(&mut world, ada, "pot");
    for number in 0..65 {
        let who = world.join(&format!("Guest{number}"));
        world.mint(who, wood(1));
        bet(&mut world, who, "pot");
        world.leave(who);
    }
    assert_eq!(confiscate(&mut world, "Ada", "wood", None).unwrap()["left"][0]["count"], 66);
    assert_eq!(confiscate(&mut world, "Bob", "wood", None).unwrap()["warning"], Value::Null);
}

#[test]
fn many_slots_that_are_left_add_up_and_a_gift_in_a_personal_key_counts() {
    let (mut world, ada, bob) = pots();
    for slot in ["a", "b", "c", "d", "e", "f"] {
        bet(&mut world, ada, slot);
    }
    let left = confiscate(&mut world, "Ada", "wood", None).unwrap()["left"].take();
    assert_eq!([&left[3]["place"], &left[4]], [&json!("Pot/main/d"), &json!({ "place": "other places", "count": 2 })]);

    world.mint(ada, wood(1));
    let id = world.character_id(bob);
    world
        .run(ada, move |ctx| ctx.send(To::key(stake, id), Stake { slot: "gift".into() }.enclose(ada, wood(1))))
        .unwrap();
    settle(&mut world);
    assert_eq!(confiscate(&mut world, "Bob", "wood", None).unwrap()["left"][0]["place"], format!("Pot/{id}/gift"));
}
