//! Upgrades that rename, merge and retire assets, or retire plugins.

mod random;

use marchland::engine::Game;
use marchland::goods::Enclosed;
use marchland_economy::inventory::{Bag, BagItem};
use marchland_economy::mail::MailTake;
use marchland_economy::market::{MarketListing, MarketPage, MarketSearch, MarketSell};
use marchland_economy::vendors::{SpawnedVendors, Vendor};

use crate::*;

/// [`ASSETS`] after a season.
const PATCHED: &str = "id,form,limit,stack,kind,equip,binds,was,retired
coin,currency,1000,,,,,gold,
gem,currency,,,,,,,
timber,stack,,10,,,,wood stone,
badge,stack,,,,,pickup,,true
blade,unique,,,7,hand,equip,sword,
";

fn with_assets(table: &str) -> impl Plugin + use<> {
    let table = csv(table);
    move |app: &mut App| {
        app.assets(table).plugin(unchanged).plugin(Trade::default()).plugin(GuildBank::default());
        app.plugin(Mail::new("coin")).plugin(Market::new("coin"));
    }
}

fn unchanged(app: &mut App) {
    app.plugin(Inventory::default()).plugin(Vendors::new(csv(DEALS))).setting(SpawnedVendors(&["smith"]));
    app.plugin(marchland_social::friends).plugin(marchland_social::guilds);
}

fn patch(world: &mut TestWorld) {
    world.upgrade_in_steps(with_assets(PATCHED), &[2, 1], TestWorld::tick).unwrap();
}

#[test]
fn staff_can_list_all_assets_in_pages() {
    let (mut world, ..) = start();
    let added = Vec::from_iter((0..400).map(|number| format!("an_asset_with_a_long_id_{number:03}")));
    let table = PATCHED.to_owned() + &String::from_iter(added.iter().map(|id| format!("{id},stack,,,,,,,\n")));
    world.upgrade(with_assets(&table)).unwrap();
    let first = world.service_command("goods.assets", "", json!({})).unwrap();
    let second = world.service_command("goods.assets", "", json!({ "from": first["next"] })).unwrap();
    assert!(first["next"].is_string() && second["next"].is_null());
    let listed = Vec::from_iter([&first, &second].into_iter().flat_map(|page| page["assets"].as_array().unwrap()));
    let ids = Vec::from_iter(listed.iter().map(|asset| asset["id"].as_str().unwrap()));
    assert_eq!(ids[..400], added[..]);
    assert_eq!(ids[400..], ["badge", "blade", "coin", "gem", "timber"]);
    assert_eq!([400, 401].map(|at| listed[at]["is_retired"] == true), [true, false]);
}

#[test]
fn worn_bound_and_offline_goods_follow_their_assets() {
    let (mut world, ada, bob) = start();
    world.mint(bob, Goods::of("stone", 1).and(("badge", 1)));
    let item = sword(&mut world, bob);
    world.act(bob, "bag.equip", BagItem { item }).unwrap();
    world.leave(bob);
    let preview = world.preview(with_assets(PATCHED)).unwrap().to_string();
    for line in ["gold: renamed (characters: 1, goods: 100)", "stone: merged", "badge: retired", "4 -> 24"] {
        assert!(preview.contains(line), "{preview}");
    }
    patch(&mut world);
    world.join("Bob");
    let bag = world.get::<Bag>(bob);
    assert_eq!((bag.worn["hand"].asset.as_str(), bag.bound.contains(&item)), ("blade", true));
    assert!(bag.slots.values().all(|lot| ["timber", "badge"].contains(&lot.asset.as_str())), "{bag:?}");
    assert_eq!(["coin", "timber", "badge", "blade"].map(|id| world.goods(bob).count(id)), [100, 11, 1, 1]);
    assert_eq!(world.supply("timber").minted["test"], 21);

    refused(world.act(bob, "market.sell", MarketSell { lot: Lot::new("badge", 1), price: 1 }), "bound");
    refused(world.run(ada, move |ctx| ctx.mint(ada, ("badge", 1), "test")), "retired");
    world.character_command("goods.confiscate", "Bob", json!({ "asset": "badge", "reason": "cheated" })).unwrap();
}

#[test]
fn listings_of_both_ids_are_found_and_bought() {
    let (mut world, ada, bob, buy) = market::listed();
    patch(&mut world);
    world.act(ada, "market.terms", ()).unwrap();
    let _: MarketListing = world.call(ada, "market.sell", MarketSell { lot: Lot::new("timber", 1), price: 9 }).unwrap();
    for asset in ["timber", "wood"] {
        let search = MarketSearch { asset: asset.into(), ..MarketSearch::default() };
        let MarketPage { listings, .. } = world.call(bob, "market.search", search).unwrap();
        assert_eq!(Vec::from_iter(listings.into_iter().map(|it| it.lot)), [8, 1].map(|it| Lot::new("timber", it)));
    }
    world.act(bob, "market.buy", buy(8)).unwrap();
    assert_eq!([ada, bob].map(|who| has(&mut world, who)), [[134, 1], [60, 18]]);
}

#[test]
fn mailed_offered_and_banked_goods_follow_their_assets() {
    let (mut world, ada, bob, take) = mail::sent(wood(4), 30);
    patch(&mut world);
    let lots = mail::letters(&mut world, bob).remove(0).lots;
    assert_eq!(lots, [Lot::new("timber", 4)]);
    world.act(bob, "mail.take", MailTake { lots, ..take }).unwrap();
    assert_eq!([ada, bob].map(|who| has(&mut world, who)), [[129, 6], [70, 14]]);

    let (mut world, ada, bob) = trade::offered();
    patch(&mut world);
    [ada, bob].into_iter().for_each(|who| world.act(who, "trade.confirm", trade::seen(&world, who)).unwrap());
    assert_eq!([ada, bob].map(|who| has(&mut world, who)), [[130, 6], [70, 14]]);

    let (mut world, ada, _) = guild_bank::stocked();
    patch(&mut world);
    world.act(ada, "guild_bank.withdraw", Goods::of("coin", 60)).unwrap();
    assert_eq!(has(&mut world, ada)[0], 160);
}

#[test]
fn no_edit_of_the_table_changes_what_stored_goods_are() {
    let (mut world, ada, _) = start();
    world.mint(ada, ("stone", 1));
    let refuses = |world: &mut TestWorld, table: String, why| {
        let error = world.upgrade(|app: &mut App| _ = app.plugin(with_assets(&table)).retire("stone")).unwrap_err();
        assert!(error.to_string().contains(why), "{error}");
    };
    let without_stone = PATCHED.replace("wood stone", "wood");
    refuses(&mut world, without_stone.replace("sword", "sword stone"), "was an amount");
    refuses(&mut world, PATCHED.replace(",7,", ",,"), "add #7");
    patch(&mut world);
    refuses(&mut world, without_stone.clone() + "stone,stack,,,,,,,", "must stay in the column `was`");
    refuses(&mut world, without_stone, "players may have it");
}

#[test]
fn retired_plugins_return_what_they_hold() {
    let (mut world, ada, bob) = guild_bank::stocked();
    world.act(ada, "mail.send", mail::letter(wood(2), 5)).unwrap();
    let _: MarketListing = world.call(bob, "market.sell", MarketSell { lot: wood(8), price: 5 }).unwrap();
    world.leave(bob);
    let retired = |app: &mut App| {
        app.assets(csv(ASSETS)).plugin(unchanged).retire_plugin(Trade::default()).retire_plugin(GuildBank::default());
        app.retire_plugin(Mail::new("gold")).retire_plugin(Market::new("gold"));
    };
    assert!(world.preview(retired).unwrap().to_string().contains("plugin Market: retired"));
    world.upgrade(retired).unwrap();
    world.join("Bob");
    assert_eq!([ada, bob].map(|who| has(&mut world, who)), [[159, 10], [38, 10]]);
    assert!(world.call_code(ada, marchland::code_of("market.mine"), Vec::new()).is_err());
    world.upgrade(game).unwrap();
    assert!(world.call::<MarketPage>(bob, "market.mine", ()).unwrap().listings.is_empty());

    let (mut world, ada, bob) = trade::offered();
    world.upgrade(retired).unwrap();
    assert_eq!([ada, bob].map(|who| has(&mut world, who)), [[100, 10]; 2]);
}

#[test]
fn a_games_own_plugin_returns_its_slots_or_leaves_them_unclaimed() {
    #[derive(Message, Default)]
    struct Bank;

    fn deposit(cx: &mut ServiceCtx<'_>, _: &mut Bank, (): ()) -> Result {
        cx.transfer(Enclosed, "counter", wood(5), "test")?;
        cx.transfer("counter", cx.caller()?.name.clone(), wood(4), "test")?;
        cx.transfer("counter", "fees", wood(1), "test")
    }
    fn bank(app: &mut App) {
        app.serve(deposit).route("deposit", |_, who, (): ()| Ok(forward(deposit, "", ()).enclose(who, wood(5))));
    }
    fn without_plugin(app: &mut App) {
        app.plugin(game).retire_plugin(bank);
    }
    fn without_types(app: &mut App) {
        app.plugin(game).retire("Bank").retire("Empty");
    }
    for (patched, warning) in [(without_plugin as fn(&mut App), "returns any goods"), (without_types, "its slots")] {
        let (mut world, ada, bob) = start_with(bank);
        [ada, bob].into_iter().for_each(|who| world.act(who, "deposit", ()).unwrap());
        let preview = world.preview(patched).unwrap().to_string();
        assert!(preview.contains(warning), "{preview}");
        world.upgrade(patched).unwrap();
        assert_eq!([ada, bob].map(|who| has(&mut world, who)[1]), [9, 9]);
        assert_eq!(world.service_command("goods.unclaimed", "", json!({})).unwrap()["parcels"][0]["goods"], "2 wood");
    }
}

#[test]
fn deals_for_two_assets_that_were_merged_stop_the_start() {
    let deals = Vendors::new(csv(&format!("{DEALS}profit,smith,stone,9 gold")));
    let error = App::new("test").assets(csv(PATCHED)).plugin(deals).build().err().unwrap().to_string();
    assert!(error.contains("`wood` and `stone` are now one asset"), "{error}");
}

#[test]
fn settings_are_part_of_the_identity() {
    fn hash(plugin: impl Plugin) -> u64 {
        App::new("test").assets(csv(ASSETS)).plugin(plugin).build().unwrap().content_hash()
    }
    assert_ne!(hash(Inventory::default()), hash(Inventory { slots: 30, ..Inventory::default() }));
    assert_ne!(hash(Mail::new("gold")), hash(Mail { postage: 5, ..Mail::new("gold") }));
    assert_ne!(hash(Market::new("gold")), hash(Market::new("gem")));
    assert_ne!(hash(Trade::default()), hash(Trade { reach_m: 1.0, ..Trade::default() }));
}

#[test]
fn a_games_own_setting_is_part_of_the_identity_unless_it_says_otherwise() {
    #[derive(Message)]
    struct Tax {
        percent: u32,
    }
    let hash = |add: &dyn Fn(&mut App) -> &mut App| {
        marchland::engine::Game::content_hash(&add(&mut App::new("test")).build().unwrap())
    };
    assert_ne!(hash(&|app| app.setting(Tax { percent: 5 })), hash(&|app| app.setting(Tax { percent: 6 })));
    assert_eq!(hash(&|app| app.untracked_setting(Tax { percent: 5 })), hash(&|app| app));
}

#[test]
fn an_asset_is_renamed_by_its_id_and_not_by_its_kind() {
    let game = |row: &'static str| {
        move |app: &mut App| _ = app.retire("sword").assets(csv(&format!("id,form,kind,was\n{row}")))
    };
    let mut world = TestWorld::new(game("sword,unique,7,"));
    let ada = world.join("Ada");
    world.mint(ada, ("sword", 1));
    assert!(world.upgrade(game("blade,unique,7,")).unwrap_err().0.contains("put `sword` into the column `was`"));
    world.upgrade(game("blade,unique,7,sword")).unwrap();
    assert_eq!(world.balance(ada, "blade"), 1);
}

#[test]
fn a_deal_of_an_unknown_vendor_stops_the_start() {
    let error = |vendor, spawned: Option<SpawnedVendors>| {
        let mut app = App::new("test");
        app.assets(csv(ASSETS)).plugin(Vendors::new(csv(&DEALS.replacen("smith", vendor, 1))));
        app.add_map_object(MapObject::new(1, "shop", Vec2::ONE, Vec2::ZERO));
        app.map_object("shop", |_| Ok(Vendor { name: "smith".into() }));
        if let Some(spawned) = spawned {
            app.setting(spawned);
        }
        app.build().err().map(|error| error.to_string())
    };
    let typo = error("Smith", None).unwrap();
    assert!(["table.csv", "row 2", "the nearest is `smith`"].iter().all(|part| typo.contains(part)), "{typo}");
    assert!(error("pedlar", None).unwrap().contains("SpawnedVendors"));
    assert_eq!(error("pedlar", Some(SpawnedVendors(&["pedlar"]))), None);
}
