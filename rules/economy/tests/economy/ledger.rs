//! Statements, items' histories, the supply, and game masters.

use marchland_economy::market::{MarketBuy, MarketListing, MarketSell};
use serde_json::Value;

use crate::*;

/// The holder, and the lines of all pages, oldest first.
pub fn read(world: &mut TestWorld, command: &str, key: impl ToString) -> (Value, Vec<Value>) {
    settle(world);
    let (mut lines, mut before) = (Vec::new(), Value::Null);
    loop {
        let mut page = world.service_command(command, &key.to_string(), json!({ "before": before })).unwrap();
        lines.extend(page["lines"].as_array().unwrap().clone());
        before = page["next"].take();
        if before.is_null() {
            return (page["holder"].take(), lines.into_iter().rev().collect());
        }
    }
}

#[test]
fn an_items_history_is_in_order_and_its_holder_outlasts_the_retention() {
    let (mut world, ada, bob) = start_with(|app| _ = app.keep_ledger(100));
    let item = sword(&mut world, ada);
    let listing: MarketListing =
        world.call(ada, "market.sell", MarketSell { lot: Lot::new("sword", 1), price: 5 }).unwrap();
    assert_eq!(read(&mut world, "ledger.item", item).0, r#"key "sword" of EconomyBook"#);
    world.act(bob, "market.buy", MarketBuy { listing: listing.id, count: 1 }).unwrap();
    let steps =
        json!(Vec::from_iter(read(&mut world, "ledger.item", item).1.iter().map(|it| [&it["stage"], &it["cause"]])));
    assert_eq!(
        steps,
        json!([
            ["Direct", "created"],
            ["Sent", "market.sell"],
            ["Received", "listed"],
            ["Sent", "market"],
            ["Received", "market"]
        ])
    );

    world.run(ada, move |ctx| (0..1000).try_for_each(|_| ctx.mint(ada, ("gem", 1), "quest"))).unwrap();
    assert!((100..228).contains(&read(&mut world, "ledger.statement", "Ada").1.len()) && world.service_records() < 260);
    world.restart(marchland::limits::LEDGER_KEPT);
    assert_eq!(read(&mut world, "ledger.item", item), (json!("character id:2"), vec![]));
    assert_eq!(world.supply("gem").minted["quest"], 1000);
    world.run(bob, move |ctx| ctx.destroy_item(item, bob)).unwrap();
    assert_eq!(read(&mut world, "ledger.item", item).0, "burned");
}

#[test]
fn a_shop_that_repeats_a_grant_pays_once_and_reasons_are_recorded() {
    let (mut world, ada, _) = start();
    let order = |asset: &str, count: u64, reason: &str| json!({ "asset": asset, "count": count, "reason": reason });
    world.leave(ada);
    for command in ["goods.grant", "goods.confiscate"] {
        for (order, why) in
            [(order("gld", 1, "x"), "no asset"), (order("gold", 0, "x"), "between"), (order("gold", 1, " "), "reason")]
        {
            refused(world.website_command(command, "Ada", order, why), why);
        }
    }
    for _ in 0..3 {
        world.website_command("goods.grant", "Ada", order("gold", 950, "order 17"), "17").unwrap();
        world.join("Ada");
    }
    assert_eq!(waiting(&mut world, ada), [Lot::new("gold", 50)]);
    assert_eq!(world.character_command("goods.confiscate", "Ada", order("wood", 99, "=stolen")).unwrap()["count"], 10);
    let mut lines = read(&mut world, "ledger.statement", "id:1").1;
    lines.retain(|it| it["note"] != "");
    let noted = json!(Vec::from_iter(lines.iter().map(|it| [&it["change"], &it["cause"], &it["note"]])));
    assert_eq!(
        noted,
        json!([[900, "granted", "order 17"], [0, "granted", "order 17"], [-10, "confiscated", "=stolen"]])
    );
}

#[test]
#[ignore = "slow"]
fn the_chart_has_each_cause_over_time_and_totals_exceed_64_bits() {
    let (mut world, ada, _) = start();
    world.restart_after_each_tick(false);
    for _ in 0..100 {
        settle(&mut world);
        world.restart(Duration::from_secs(86_400));
        world.run(ada, move |ctx| ctx.burn(ada, ("gold", 1), "rent")).unwrap();
    }
    settle(&mut world);
    let chart = world.service_command("ledger.chart", "", json!({ "asset": "gold", "period": "day" })).unwrap();
    let rent = Vec::from_iter((11..=100).map(|day| -f64::from(day)));
    assert_eq!(
        chart["series"],
        json!([{ "cause": "rent", "values": rent }, { "cause": "test", "values": vec![200.0; 90] }])
    );
    let supply = world.service_command("ledger.supply", "", json!({})).unwrap();
    assert_eq!(supply["assets"][0]["causes"][0], json!({ "cause": "rent", "minted": 0, "burned": 100 }));

    let most = ("gem", marchland::limits::AMOUNT_MAX);
    world
        .run(ada, move |ctx| (0..2100).try_for_each(|_| ctx.mint(ada, most, "in").and(ctx.burn(ada, most, "out"))))
        .unwrap();
    settle(&mut world);
    assert_eq!(world.supply("gem").minted["in"], 2100 * u128::from(most.1));
}

#[test]
#[ignore = "slow"]
fn an_unreachable_ledger_stops_new_movements_but_no_tick() {
    let mut world = TestWorld::new(|app: &mut App| _ = app.assets(csv(ASSETS)).keep_ledger(0));
    let ada = world.join("Ada");
    world.hold_messages(1, true);
    let churn =
        move |ctx: &mut Ctx| ctx.mint(ada, ("sword", 256), "in").and_then(|()| ctx.burn(ada, ("sword", 256), "out"));
    let rounds = (0..100).take_while(|_| world.run(ada, churn).is_ok()).count() as u128;
    refused(world.run(ada, churn), "unacknowledged");
    world.walk_to(ada, Vec2::new(101.0, 100.0));
    world.hold_messages(1, false);
    settle(&mut world);
    world.run(ada, churn).unwrap();
    assert_eq!(world.supply("sword").minted["in"], (rounds + 1) * 256);
}

#[test]
fn both_statements_name_the_other_player() {
    let (mut world, _, bob, take) = mail::sent(wood(4), 0);
    world.act(bob, "mail.take", take).unwrap();
    for (name, change) in [("Ada", 0), ("Bob", 4)] {
        let last = read(&mut world, "ledger.statement", name).1.pop().unwrap();
        assert_eq!(
            json!([last["from"], last["to"], last["change"]]),
            json!(["character id:1", "character id:2", change])
        );
    }
}

#[test]
fn a_mistaken_grant_can_be_taken_back_while_it_waits() {
    let (mut world, ada, _) = start();
    for (asset, count, beyond) in [("wood", 5000, 4970), ("sword", 100, 97)] {
        let order = json!({ "asset": asset, "count": count, "reason": "a typo" });
        assert_eq!(world.character_command("goods.grant", "Ada", order.clone()).unwrap()["waiting"], beyond);
        settle(&mut world);
        world.character_command("goods.confiscate", "Ada", order).unwrap();
        assert_eq!((waiting(&mut world, ada), world.goods(ada).to_string()), (vec![], "100 gold + 10 wood".into()));
    }
}
