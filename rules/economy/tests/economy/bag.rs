//! The inventory and vendors.

use marchland_economy::catalogue::{AssetPage, AssetSearch, ItemData};
use marchland_economy::inventory::{Bag, BagItem, BagMove, BagPickUp, BagRemove, Pile};
use marchland_economy::market::MarketSell;
use marchland_economy::vendors::{Vendor, VendorBrowse, VendorDeal, VendorOffers};

use crate::*;

fn counts(world: &TestWorld, who: Entity) -> [u64; SLOTS as usize] {
    let bag = world.seen_by::<Bag>(who, who).unwrap();
    std::array::from_fn(|slot| bag.slots.get(&(slot as u32)).map_or(0, |lot| lot.count))
}

fn deal(offer: &str, times: u64) -> VendorDeal {
    VendorDeal { offer: offer.into(), times, items: Vec::new() }
}

#[test]
fn a_stack_that_is_split_and_listed_is_still_gone_after_signing_in_again() {
    let (mut world, ada, _) = start();
    world.act(ada, "bag.move", BagMove { from: 0, to: 2, count: Some(4) }).unwrap();
    assert_eq!(counts(&world, ada), [6, 0, 4, 0]);
    world.act(ada, "market.sell", MarketSell { lot: wood(4), price: 1 }).unwrap();
    world.leave(ada);
    world.join("Ada");
    assert_eq!(counts(&world, ada), [6, 0, 0, 0]);
}

#[test]
fn stacks_merge_and_swap_and_the_bag_fills() {
    let (mut world, ada, _) = start();
    world.mint(ada, Goods::from(wood(7)).and(("stone", 1)));
    assert_eq!(counts(&world, ada), [10, 1, 7, 0]);
    for (from, to, after) in [(0, 2, [7, 1, 10, 0]), (0, 1, [1, 7, 10, 0])] {
        world.act(ada, "bag.move", BagMove { from, to, count: None }).unwrap();
        assert_eq!(counts(&world, ada), after);
    }
    for (from, to, count, why) in [
        (1, 1, 1, "another"),
        (1, 4, 1, "another"),
        (3, 0, 1, "empty"),
        (1, 3, 0, "between"),
        (1, 3, 8, "between"),
        (1, 2, 1, "full"),
        (1, 0, 1, "taken"),
    ] {
        refused(world.act(ada, "bag.move", BagMove { from, to, count: Some(count) }), why);
    }
    world.act(ada, "bag.destroy", BagRemove { lot: wood(2), slot: Some(1) }).unwrap();
    assert_eq!(counts(&world, ada), [1, 5, 10, 0]);
    refused(world.run(ada, move |ctx| ctx.mint(ada, wood(16), "test")), "the bag is full");
    world.mint(ada, wood(15));
    refused(world.run(ada, move |ctx| ctx.create_item(ada, 7, Vec::new())), "the bag is full");
}

#[test]
fn equipped_and_bound_goods_stay() {
    let (mut world, ada, _) = start();
    let item = sword(&mut world, ada);
    world.mint(ada, ("badge", 1));
    let drop = |asset| BagRemove { lot: Lot::new(asset, 1), slot: None };
    refused(world.act(ada, "bag.drop", drop("badge")), "bound");
    world.run(ada, move |ctx| ctx.grant(ada, ("stone", 2), "test")).unwrap();
    assert_eq!(waiting(&mut world, ada).len(), 1);
    world.act(ada, "bag.equip", BagItem { item }).unwrap();
    assert_eq!((waiting(&mut world, ada), world.get::<Bag>(ada).worn["hand"].item), (vec![], Some(item)));
    refused(world.act(ada, "bag.drop", drop("sword")), "equipped");
    refused(world.act(ada, "bag.unequip", BagItem { item }), "full");
    burn(&mut world, ada, ("stone", 2));
    world.act(ada, "bag.unequip", BagItem { item }).unwrap();
    refused(world.act(ada, "bag.drop", drop("sword")), "bound");
    sword(&mut world, ada);
    world.act(ada, "bag.drop", drop("sword")).unwrap();
    world.goods(ada).select(item).unwrap();
}

#[test]
fn of_two_players_at_a_border_one_picks_a_pile_up() {
    let (mut world, ada, bob) = start();
    world.act(ada, "bag.drop", BagRemove { lot: wood(4), slot: None }).unwrap();
    settle(&mut world);
    assert_eq!(world.seen_by::<Pile>(bob, world.all::<Pile>()[0]).unwrap().lots, [wood(4)]);
    refused(world.act(bob, "bag.pick_up", BagPickUp { pile: Some(ada), lots: Vec::new() }), "nothing");
    world.act(bob, "bag.pick_up", BagPickUp { pile: None, lots: vec![wood(1)] }).unwrap();
    let calls = [ada, bob].map(|who| world.begin(who, "bag.pick_up", BagPickUp::default()));
    assert_eq!(calls.into_iter().filter_map(|call| world.outcome(call).ok()).count(), 1);
    assert_eq!((has(&mut world, ada)[1] + has(&mut world, bob)[1], world.all::<Pile>()), (20, vec![]));
    world.act(ada, "bag.drop", BagRemove { lot: wood(2), slot: None }).unwrap();
    world.restart_after_each_tick(false);
    world.advance(EXPIRY);
    assert_eq!(world.supply("wood").burned["despawned"], 2);
}

#[test]
fn a_short_stack_cannot_be_used_many_times_at_once() {
    let (mut world, ada, _) = start();
    world.act(ada, "vendor.quote", deal("carve", 1)).unwrap();
    let calls = [(); 8].map(|()| world.begin(ada, "vendor.deal", deal("carve", 1)));
    assert_eq!(calls.into_iter().filter_map(|call| world.outcome(call).ok()).count(), 2);
    assert_eq!((has(&mut world, ada), world.supply("sword").minted["vendor"]), ([98, 2], 2));
}

#[test]
fn a_vendor_deals_completely_or_not_at_all() {
    let (mut world, ada, _) = start();
    refused(world.act(ada, "vendor.deal", deal("buy", 1)), "not within reach");
    world.spawn(Vec2::new(102.0, 100.0), Vendor { name: "smith".into() });
    assert_eq!(world.call::<VendorOffers>(ada, "vendor.offers", VendorBrowse::default()).unwrap().offers.len(), 3);
    for (times, why) in [(0, "at least 1"), (u64::MAX / 3 + 1, "too large"), (34, "not enough gold"), (31, "full")] {
        refused(world.act(ada, "vendor.deal", deal("buy", times)), why);
    }
    world.act(ada, "vendor.deal", deal("buy", 5)).unwrap();
    let [old, new] = [(); 2].map(|()| sword(&mut world, ada));
    let sell = VendorDeal { items: vec![new], ..deal("sell", 1) };
    world.act(ada, "vendor.deal", sell.clone()).unwrap();
    refused(world.act(ada, "vendor.deal", sell), "is not there");
    assert_eq!((has(&mut world, ada), world.goods(ada).select(old).is_ok()), ([95, 15], true));
}

#[derive(Message, Debug, PartialEq)]
struct Blade {
    sharpness: u32,
}

#[test]
fn typed_data_travels_with_its_item() {
    let (mut world, ada, bob) = start_with(|app| _ = app.item_data::<Blade>(&["sword"]));
    let (item, id) = (
        world.run(ada, move |ctx| ctx.mint_item(ada, "sword", &Blade { sharpness: 9 }, "test")).unwrap(),
        world.character_id(bob),
    );
    refused(world.run(ada, move |ctx| ctx.set_item_data(ada, item, &by("other"))), "item_data");
    world.run(ada, move |ctx| ctx.give(ada, id, item, "test")).unwrap();
    settle(&mut world);
    assert_eq!(world.run(bob, move |ctx| ctx.item_data(bob, item)), Ok(Blade { sharpness: 9 }));
    world.run(bob, move |ctx| ctx.set_item_data(bob, item, &Blade { sharpness: 8 })).unwrap();
    let lot = world.get::<Bag>(bob).slots[&1].clone();
    assert_eq!(world.call::<ItemData>(bob, "assets.describe", lot).unwrap().json, r#"{"sharpness":8}"#);
    let found: AssetPage =
        world.call(bob, "assets.list", AssetSearch { text: "WO".into(), from: String::new() }).unwrap();
    assert_eq!(Vec::from_iter(found.assets.iter().map(|it| &it.id)), ["sword", "wood"]);
}

#[test]
#[ignore = "slow"]
fn the_largest_bag_and_wallet_reach_the_client() {
    let id = |kind: &str, number: u32| format!("{kind}{number:031}");
    let rows = (0..152)
        .map(|at| format!("{},currency,,\n", id("c", at)))
        .chain((0..16).map(|at| format!("{0},unique,{0},equip\n", id("u", at))));
    let table = csv(&format!("id,form,equip,binds\n{}", String::from_iter(rows)));
    let mut world =
        TestWorld::new(|app: &mut App| _ = app.assets(table).plugin(Inventory { slots: 100, ..Inventory::default() }));
    let ada = world.join("Ada");
    for at in 0..116 {
        let item = world.run(ada, move |ctx| ctx.mint_item(ada, &id("u", at % 16), &(), "test")).unwrap();
        world.act(ada, "bag.equip", BagItem { item }).unwrap();
    }
    let all = Goods::from_iter((0..152).map(|at| Lot::new(id("c", at), marchland::limits::AMOUNT_MAX)));
    world.run(ada, move |ctx| ctx.grant(ada, &all, "test")).unwrap();
    assert_eq!((waiting(&mut world, ada).len(), world.seen_by::<Bag>(ada, ada).unwrap().bound.len()), (24, 116));
}

#[test]
fn an_item_that_leaves_and_returns_is_still_bound() {
    let (mut world, ada, _) = start();
    let (item, id) = (sword(&mut world, ada), world.character_id(ada));
    for route in ["bag.equip", "bag.unequip"] {
        world.act(ada, route, BagItem { item }).unwrap();
    }
    world.run(ada, move |ctx| ctx.give(ada, id, item, "repair")).unwrap();
    settle(&mut world);
    refused(world.run(ada, move |ctx| marchland_economy::tradable(ctx, ada, item).map(drop)), "bound");
}

#[test]
fn a_pile_falls_to_the_floor_and_cannot_be_taken_from_the_room_below() {
    let mut world = TestWorld::new(|app: &mut App| {
        _ = app.plugin(game).map(content!("../../region-node/maps/tests/levels/yard.level"))
    });
    let (ada, bob) = (world.join("Ada"), world.join("Bob"));
    world.mint(ada, wood(2));
    world.place_3d(bob, [7.0, 0.0, 7.0].into());
    world.place_3d(ada, [7.0, 30.0, 7.0].into());
    world.act(ada, "bag.drop", BagRemove { lot: wood(2), slot: None }).unwrap();
    world.advance(Duration::from_secs(2));
    for pile in [None, Some(world.all::<Pile>()[0])] {
        refused(world.act(bob, "bag.pick_up", BagPickUp { pile, lots: Vec::new() }), "within reach");
    }
    world.act(ada, "bag.pick_up", BagPickUp::default()).unwrap();
}
