//! Mistakes in the setup, and worlds whose rules change.

use marchland_economy::inventory::Bag;

use crate::*;

#[derive(Component, Default)]
struct Purse {
    gold: u64,
}

fn converting(app: &mut App) {
    app.plugin(game).convert_to_goods(|purse: Purse| ("gold", purse.gold));
}

#[test]
fn purses_and_items_become_goods_online_and_offline() {
    for behaviour in [6, marchland::BEHAVIOUR] {
        let mut world = TestWorld::with_behaviour(|app: &mut App| _ = app.every_character::<Purse>(), 2, 1, behaviour);
        let [ada, bob, cid] = ["Ada", "Bob", "Cid"].map(|name| world.join(name));
        let chest = world.spawn(Vec2::splat(5.0), Purse { gold: 3 });
        world.insert(ada, Purse { gold: 70 });
        world.insert(bob, Purse { gold: 1200 });
        let swords = [(); 6].map(|()| sword(&mut world, bob));
        world.run(ada, move |ctx| ctx.create_item(ada, 8, Vec::new())).unwrap();
        world.leave(bob);
        world.upgrade(converting).unwrap();
        world.restart_after_each_tick(true);
        world.join("Bob");
        world.place(ada, Vec2::splat(20.0));
        assert_eq!([ada, bob, cid, chest].map(|it| world.balance(it, "gold")), [70, 1000, 0, 3]);
        assert_eq!((waiting(&mut world, bob), world.all::<Purse>()), (vec![Lot::new("gold", 200)], vec![]));
        assert_eq!((world.get::<Bag>(bob).overflow, world.goods(ada).count("#8")), (2, 1));

        let id = world.character_id(cid);
        world.run(bob, move |ctx| ctx.give(bob, id, swords[0], "test").and(ctx.burn(bob, swords[1], "test"))).unwrap();
        settle(&mut world);
        assert_eq!(world.run(cid, move |ctx| Ok(ctx.items(cid)?[0].item)), Ok(swords[0]));
        assert_eq!((world.get::<Bag>(bob).overflow, world.supply("sword").minted["before the ledger"]), (0, 6));
    }
}

#[test]
fn an_upgrade_cannot_change_what_waiting_goods_are() {
    let with = |table: String| move |app: &mut App| _ = app.version(2).assets(csv(&table));
    let mut world = TestWorld::new(with(ASSETS.into()));
    let [ada, bob] = ["Ada", "Bob"].map(|name| world.join(name));
    let id = world.character_id(bob);
    world.leave(bob);
    world.run(ada, move |ctx| ctx.mint(ada, wood(5), "test").and(ctx.give(ada, id, wood(5), "test"))).unwrap();
    for (old, new, why) in [
        ("wood,stack", "wood,unique", "cannot become"),
        (",7,", ",71,", "kind 71"),
        ("wood", "timber", "`wood` is missing"),
    ] {
        let error = world.upgrade(with(ASSETS.replace(old, new))).unwrap_err().to_string();
        assert!(error.contains(why), "{error}");
    }
    assert!(world.upgrade(|app: &mut App| _ = app.services()).unwrap_err().to_string().contains("must keep"));
    let without = |id| move |app: &mut App| _ = app.plugin(with(ASSETS.replace(id, "timber"))).retire(id);
    assert!(world.upgrade(without("wood")).unwrap_err().to_string().contains("players may have it"));
    world.upgrade(without("stone")).unwrap();
    world.join("Bob");
    assert_eq!(world.goods(bob).lots, [wood(5)]);
}

#[test]
fn a_listing_keeps_its_terms_through_an_upgrade_and_a_merge() {
    let (mut world, ada, bob, buy) = market::listed();
    world
        .upgrade(|app: &mut App| {
            _ = app.plugin(game).version(2).untracked_setting(Market { fee_percent: 90, ..Market::new("gold") })
        })
        .unwrap();
    let call = world.begin(bob, "market.buy", buy(8));
    world.redraw(1, 1);
    world.outcome(call).unwrap();
    assert_eq!([ada, bob].map(|who| has(&mut world, who)), [[134, 2], [60, 18]]);
}

#[test]
fn a_listing_in_an_old_currency_cannot_be_bought_and_returns() {
    let (mut world, ada, bob, buy) = market::listed();
    let without_market = world.upgrade(|app: &mut App| _ = app.assets(csv(ASSETS))).unwrap_err().to_string();
    assert!(without_market.contains("empty its slots first"), "{without_market}");
    world.upgrade(|app: &mut App| _ = app.plugin(game).version(2).untracked_setting(Market::new("gem"))).unwrap();
    refused(world.act(bob, "market.buy", buy(8)), "its price is in gold, but the game now uses gem");
    world.restart(EXPIRY);
    assert_eq!([ada, bob].map(|who| has(&mut world, who)), [[98, 10], [100, 10]]);
}

#[test]
fn mistakes_stop_the_start() {
    let fails = |setup: &dyn Fn(&mut App) -> &mut App, why: &str| {
        let error = setup(&mut App::new("test")).build().err().expect(why).to_string();
        assert!(error.contains(why), "{error}");
    };
    for (old, new, why) in [
        ("gem,", "Gem Stone,", "lower-case"),
        ("gem,", "gold,", "earlier row"),
        (",10,", ",0,", "between 1"),
        ("stone,stack,,1,", "stone,unique,,1,7", "same `kind`"),
    ] {
        fails(&|app| app.assets(csv(&ASSETS.replace(old, new))), why);
    }
    for (new, why) in [
        ("3 gld", r#"row 2: deal "buy": there is no asset `gld`; the nearest is `gold`"#),
        ("gold 3", "such as"),
        ("0 gold", "between"),
    ] {
        fails(&|app| app.assets(csv(ASSETS)).plugin(Vendors::new(csv(&DEALS.replace("3 gold", new)))), why);
    }
    fails(&|app| app.plugin(Trade::default()), "app.assets");
    fails(&|app| app.assets(csv(ASSETS)).plugin(Market::new("sword")), "cannot be its currency");
    fails(&|app| app.assets(csv(ASSETS)).plugin(GuildBank::default()), "requires");
    fails(&|app| app.assets(csv(ASSETS)).item_data::<Purse>(&["wood"]), "`wood`");
    fails(&|app| app.assets(csv(ASSETS)).convert_to_goods(|purse: Purse| ("glod", purse.gold)), "no asset `glod`");
    fails(&|app| app.plugin(converting).every_character::<Purse>(), "remove its `every_character`");
}

#[test]
fn a_table_works_as_a_spreadsheet_saves_it() {
    let table = csv("\u{feff}ID;Form;Name;Limit\r\ngold;Currency;\"Gold; fine\";5\r\n;;;\r\n");
    let rules = App::new("test").assets(table).build().unwrap();
    let gold = rules.assets().unwrap().get("gold").unwrap();
    assert_eq!((gold.name.as_deref(), gold.limit), (Some("Gold; fine"), Some(5)));
}
