//! The ledger of a busy, old world.

use marchland::goods::LineClass;

use crate::ledger::read;
use crate::*;

const DAY: Duration = Duration::from_hours(24);

fn causes(world: &mut TestWorld, name: &str) -> Vec<String> {
    let lines = read(world, "ledger.statement", name).1;
    let mut causes = Vec::from_iter(lines.iter().map(|line| line["cause"].as_str().unwrap().to_owned()));
    causes.dedup();
    causes
}

fn counts(world: &mut TestWorld, name: &str) -> Vec<u64> {
    read(world, "ledger.statement", name).1.iter().map(|line| line["count"].as_u64().unwrap()).collect()
}

fn loot(world: &mut TestWorld, who: Entity, counts: std::ops::Range<u64>) {
    world.run(who, move |ctx| counts.clone().try_for_each(|count| ctx.mint(who, ("gem", count), "loot"))).unwrap();
}

fn churn(world: &mut TestWorld, who: Entity) {
    world.run(who, move |ctx| ctx.mint(who, ("sword", 100), "in").and(ctx.burn(who, ("sword", 100), "out"))).unwrap();
}

fn plain(app: &mut App) {
    app.assets(csv(ASSETS));
}

#[test]
fn loot_pushes_out_no_other_class_and_each_expires_in_its_time() {
    let (mut world, ada, bob) = start_with(|app| {
        app.keep_ledger(100).keep_ledger_for(LineClass::Purchase, 90 * DAY).ledger_class("raid", LineClass::Trade);
        app.character_command("shop", |ctx, who, (): ()| ctx.mint(who, ("gem", 5), "shop"));
    });
    world.restart_after_each_tick(false);
    smith(&mut world);
    crate::make_deal(&mut world, ada, "buy", &[]).unwrap();
    world.website_command("shop", "Ada", json!({}), "order 1").unwrap();
    world.run(ada, move |ctx| ctx.mint(ada, ("gem", 1), "raid")).unwrap();
    let to = world.character_id(bob);
    world.run(ada, move |ctx| ctx.give(ada, to, ("gem", 1), "gift")).unwrap();
    settle(&mut world);
    loot(&mut world, ada, 1..500);
    assert_eq!(causes(&mut world, "Ada"), ["vendor", "shop", "raid", "gift", "loot"]);
    for (days, left) in [(29, 5), (2, 4), (60, 3), (310, 1), (3300, 0)] {
        world.restart(days * DAY);
        assert_eq!(causes(&mut world, "Ada").len(), left, "{days} days later");
    }
    assert_eq!(world.service_command("ledger.statement", "Ada", json!({})).unwrap()["is_trimmed"], true);
    assert_eq!(world.supply("gem").minted["shop"], 5);
}

#[test]
fn the_arrival_of_an_order_that_waited_outlasts_loot() {
    let (mut world, ada, _) = start();
    fill_bag(&mut world, ada);
    world
        .website_command("goods.grant", "Ada", json!({ "asset": "sword", "count": 1, "reason": "paid" }), "1")
        .unwrap();
    burn(&mut world, ada, ("stone", 1));
    settle(&mut world);
    world.restart(100 * DAY);
    assert_eq!(causes(&mut world, "Ada"), ["granted", "had waited"]);
}

#[test]
fn a_burned_item_does_not_return_to_the_holder_of_an_older_line() {
    let (mut world, ada, bob) = start();
    let item = sword(&mut world, ada);
    let to = world.character_id(bob);
    world.run(ada, move |ctx| ctx.give(ada, to, lot_of(item), "gift")).unwrap();
    settle(&mut world);
    burn(&mut world, bob, ("sword", 1));
    settle(&mut world);
    world.restart(31 * DAY);
    let (holder, lines) = read(&mut world, "ledger.item", item);
    assert_eq!((holder, lines.len()), (json!("burned"), 2));
}

#[test]
fn a_patch_can_shorten_the_retention() {
    let mut world = TestWorld::new(plain);
    let ada = world.join("Ada");
    loot(&mut world, ada, 1..4);
    settle(&mut world);
    world.restart(2 * DAY);
    assert_eq!(counts(&mut world, "Ada"), [1, 2, 3]);
    world.upgrade(|app: &mut App| _ = app.plugin(plain).keep_ledger_for(LineClass::Routine, DAY)).unwrap();
    assert!(counts(&mut world, "Ada").is_empty());
}

#[test]
#[ignore = "slow"]
fn statements_are_complete_while_runs_are_merged() {
    let mut world = TestWorld::new(|app: &mut App| _ = app.plugin(plain).service_groups(1));
    let [ada, bob] = ["Ada", "Bob"].map(|name| world.join(name));
    for round in 0..75 {
        loot(&mut world, ada, round * 10 + 1..round * 10 + 11);
        loot(&mut world, bob, 1..1000);
        if round % 16 == 8 || round > 65 {
            assert_eq!(counts(&mut world, "Ada"), Vec::from_iter(1..round * 10 + 11));
        }
    }
    // The replies to all those reads are records too.
    world.restart(DAY);
    settle(&mut world);
    assert!(world.service_records() < 700, "{} records for 75,000 lines", world.service_records());
}

#[test]
fn a_full_ledger_stops_growing() {
    let mut world = TestWorld::new(|app: &mut App| _ = app.plugin(plain).keep_ledger(200));
    let ada = world.join("Ada");
    let [young, old] = [10, 30].map(|rounds| {
        (0..rounds).for_each(|_| churn(&mut world, ada));
        world.advance(Duration::from_secs(2));
        world.service_records()
    });
    assert!(old <= young + 15, "{young} records, and then {old}");
}
