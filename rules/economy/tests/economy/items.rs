//! The data, the binding and the places of unique items.

use marchland::goods::BoundTo;
use marchland_economy::catalogue::ItemData;
use marchland_economy::inventory::{Bag, BagDetails, BagItem, BagWear, Pile};
use marchland_economy::mail::{MailSend, MailTake};
use marchland_economy::market::{MarketPage, MarketSearch, MarketSell};
use marchland_economy::tradable;
use marchland_economy::trade::TradeOpen;
use marchland_economy::vendors::{VendorBrowse, VendorOffers};

use crate::*;

fn is_tradable(world: &mut TestWorld, who: Entity, item: ItemId) -> bool {
    world.run(who, move |ctx| tradable(ctx, who, item)).is_ok()
}

fn try_on(world: &mut TestWorld, who: Entity, item: ItemId) {
    ["bag.equip", "bag.unequip"].into_iter().for_each(|route| world.act(who, route, BagItem { item }).unwrap());
}

#[test]
fn every_source_gives_an_item_its_initial_data() {
    #[derive(Message)]
    struct Row {
        id: String,
        level: u32,
    }
    let (mut world, ada, _) = start_with(|app| {
        app.item_table(csv("id,level\nsword,3"), |row: &Row| Runes { level: row.level, maker: String::new() });
        app.on_new_item(|ctx, who, _, runes: &mut Runes| ctx.name(who).map(|name| runes.maker = name.repeat(40)));
    });
    world.mint(ada, ("sword", 1));
    crate::make_deal(&mut world, ada, "carve", &[]).unwrap();
    world.character_command("goods.grant", "Ada", json!({ "asset": "sword", "count": 1, "reason": "x" })).unwrap();
    let BagDetails { items } = world.seen_by(ada, ada).unwrap();
    let expected = json!({ "level": 3, "maker": "Ada".repeat(40) }).to_string();
    assert_eq!(Vec::from_iter(items.iter().map(|it| &it.json)), [&expected; 3]);
    let mut open: VendorOffers = world.call(ada, "vendor.offers", VendorBrowse::default()).unwrap();
    let shown: ItemData = world.call(ada, "assets.describe", open.offers[0].gives.remove(0)).unwrap();
    assert_eq!(shown.json, r#"{"level":3,"maker":""}"#);

    let misspelt =
        App::new("test").plugin(game).item_table(csv("id,level\nswrod,3"), |_: &Row| Runes::default()).build();
    assert!(misspelt.err().unwrap().to_string().contains("table.csv: there is no asset `swrod`"));
}

#[test]
fn the_ledger_shows_what_a_lost_item_was_so_that_it_can_be_replaced() {
    let (mut world, ada, _) = start_with(with_runes);
    let item = rune_sword(&mut world, ada, 0);
    let runes = Runes { level: 9, maker: "Wayland".into() };
    world
        .run(ada, move |ctx| ctx.change_item(ada, item, &runes, "enchanted").and(ctx.burn(ada, item, "lost")))
        .unwrap();
    let lines = ledger::read(&mut world, "ledger.item", item).1;
    assert!(lines.iter().map(|it| &it["cause"]).eq(["test", "enchanted", "lost"]));
    assert_eq!(lines[0]["data"], r#"{"level":0,"maker":""}"#);
    let order = json!({ "asset": "sword", "data": lines[2]["data"], "reason": "a bug" });
    world.website_command("goods.grant_item", "Ada", order, "1").unwrap();
    assert_eq!(world.get::<BagDetails>(ada).items[0].json, r#"{"level":9,"maker":"Wayland"}"#);
}

#[test]
fn a_binding_goes_with_its_item_and_leaves_its_data_alone() {
    let (mut world, ada, bob) = start();
    let item = world.run(ada, move |ctx| ctx.create_item(ada, 7, vec![1, 2, 3])).unwrap();
    try_on(&mut world, ada, item);
    let chest = world.spawn(Vec2::new(90.0, 100.0), Pile::default());
    let id = world.character_id(bob);
    world.run(ada, move |ctx| ctx.move_item(item, ada, chest).and(ctx.give(chest, id, item, "gift"))).unwrap();
    settle(&mut world);
    assert_eq!([ada, bob].map(|who| world.get::<Bag>(who).bound.len()), [0, 1]);
    assert!(!is_tradable(&mut world, bob, item));
    refused(world.act(bob, "bag.equip", BagItem { item }), "another character");
    assert_eq!(world.run(bob, move |ctx| Ok(ctx.items(bob)?[0].data.to_vec())), Ok(vec![1, 2, 3]));
    world.run(bob, move |ctx| ctx.bind(bob, item, None)).unwrap();
    assert!(is_tradable(&mut world, bob, item));
}

#[test]
fn older_bindings_and_edits_of_the_list_still_count() {
    let mut world = TestWorld::with_behaviour(game, 1, 1, 6);
    let ada = world.join("Ada");
    let item = sword(&mut world, ada);
    // Before behaviour 6, only the bag's list had the binding.
    world.run(ada, move |ctx| ctx.get_mut::<Bag>(ada).map(|bag| bag.bound.insert(item))).unwrap();
    assert_eq!(world.goods(ada).lots[0].bound_to(), None);
    world.upgrade(game).unwrap();
    assert_eq!(world.goods(ada).lots[0].bound_to(), Some(BoundTo::Character { id: world.character_id(ada) }));
    world.run(ada, move |ctx| ctx.get_mut::<Bag>(ada).map(|bag| bag.bound.clear())).unwrap();
    assert!(is_tradable(&mut world, ada, item));
    world.mint(ada, wood(1));
    assert_eq!(world.goods(ada).select(item).unwrap().lots[0].bound_to(), None);
}

#[test]
fn an_heirloom_is_mailed_only_within_its_account() {
    let (mut world, ada, _) = start_with(with_runes);
    let alt = world.join_as("Ada", "Alt");
    let item = rune_sword(&mut world, ada, 2);
    world.run(ada, move |ctx| ctx.bind(ada, item, Some(BoundTo::account(ctx, ada)?))).unwrap();
    refused(world.act(ada, "mail.send", mail::letter(lot_of(item), 0)), "bound to your account");
    world.act(ada, "mail.send", MailSend { to: "Alt".into(), ..mail::letter(lot_of(item), 0) }).unwrap();
    let letter = mail::letters(&mut world, alt).remove(0);
    world.act(alt, "mail.take", MailTake { id: letter.id, lots: letter.lots, price: 0 }).unwrap();
    try_on(&mut world, alt, item);
    assert!(matches!(world.goods(alt).lots[0].bound_to(), Some(BoundTo::Account { .. })));
    assert_eq!(world.run(alt, move |ctx| Ok(ctx.item_data::<Runes>(alt, item)?.level)), Ok(2));
}

#[test]
fn two_hands_replace_both_items_and_a_choice_passes_the_old_filters() {
    let mut world = TestWorld::new(|app: &mut App| {
        app.assets(csv("id,form,equip\naxe,unique,left + right\nknife,unique,left|right\nstone,unique,"));
        app.plugin(Inventory { slots: 3, ..Inventory::default() });
        app.before("bag.equip", |ctx, who, _| (ctx.name(who)? == "Ada").or_refuse("too weak"));
    });
    let [ada, bob] = ["Ada", "Bob"].map(|name| world.join(name));
    let [axe, one, two] =
        ["axe", "knife", "knife"].map(|id| world.run(ada, move |ctx| ctx.mint_item(ada, id, &(), "test")).unwrap());
    let worn = |world: &TestWorld| Vec::from_iter(world.get::<Bag>(ada).worn.values().filter_map(|lot| lot.item));
    let wear = |item, place: &str| BagWear { item, place: place.into() };
    refused(world.act(bob, "bag.wear", wear(one, "right")), "too weak");
    refused(world.act(ada, "bag.wear", wear(one, "head")), "cannot be worn there");
    world.act(ada, "bag.wear", wear(one, "right")).unwrap();
    world.act(ada, "bag.equip", BagItem { item: two }).unwrap();
    assert_eq!(worn(&world), [two, one]);
    fill_bag(&mut world, ada);
    refused(world.act(ada, "bag.equip", BagItem { item: axe }), "the bag is full");
    burn(&mut world, ada, ("stone", 1));
    world.act(ada, "bag.equip", BagItem { item: axe }).unwrap();
    assert_eq!(worn(&world), [axe]);
    world.act(ada, "bag.wear", wear(two, "right")).unwrap();
    assert_eq!(worn(&world), [two]);
}

#[test]
fn the_largest_data_fits_every_reply() {
    let (mut world, ada, bob) = start_with(|app| {
        app.plugin(with_runes).bag_size(|_, _, _| 1000).on_new_item(|_, _, _, runes: &mut Runes| {
            runes.maker = "x".repeat(253);
            Ok(())
        });
    });
    world.restart_after_each_tick(false);
    world.mint(ada, ("sword", 64));
    let BagDetails { items } = world.seen_by(ada, ada).unwrap();
    assert_eq!([0, 63].map(|at| items[at].json.is_empty()), [false, true]);
    world.act(ada, "trade.open", TradeOpen { partner: bob }).unwrap();
    world.act(bob, "trade.open", TradeOpen { partner: ada }).unwrap();
    refused(world.act(ada, "trade.offer", Goods::of("sword", 16)), "no room for more item data");
    world.act(ada, "guild.create", by("Smiths")).unwrap();
    refused(world.act(ada, "guild_bank.deposit", Goods::of("sword", 32)), "the bank is full");
    (0..30).for_each(|_| world.act(ada, "market.sell", MarketSell { lot: Lot::new("sword", 1), price: 1 }).unwrap());
    assert_eq!(world.call::<MarketPage>(ada, "market.mine", ()).unwrap().listings.len(), 30);
    world.act(bob, "market.search", MarketSearch { asset: "sword".into(), ..MarketSearch::default() }).unwrap();
    assert!(ledger::read(&mut world, "ledger.statement", "Ada").1.len() > 64);
    assert_eq!((world.balance(ada, "sword"), world.kept()), (34, vec![]));
}
