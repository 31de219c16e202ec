//! A player gets what it saw, and gains nothing from walls, offers or a full bag.

use marchland::Wall;
use marchland_economy::inventory::{Bag, BagItem, BagPickUp, BagRemove, BagWear, Pile};
use marchland_economy::market::MarketSell;
use marchland_economy::trade::{TradeOpen, Trading, cancel_then};
use marchland_economy::vendors::{Vendor, VendorBrowse, VendorOffers, VendorQuote};

use crate::*;

#[test]
fn a_count_never_chooses_between_items_that_differ() {
    let (mut world, ada, _) = start_with(with_runes);
    smith(&mut world);
    let [best, plain] = [9, 0].map(|level| rune_sword(&mut world, ada, level));
    let any = || Lot::new("sword", 1);
    refused(world.act(ada, "vendor.deal", deal("sell", &[])), "choose the item");
    refused(world.act(ada, "bag.destroy", BagRemove { lot: any(), slot: None }), "choose the item");
    refused(world.act(ada, "market.sell", MarketSell { lot: any(), price: 1 }), "choose the item");
    let quote: VendorQuote = world.call(ada, "vendor.quote", deal("sell", &[plain])).unwrap();
    world.act(ada, "vendor.accept", quote.clone()).unwrap();
    refused(world.act(ada, "vendor.accept", quote), "is not there");
    world.goods(ada).select(best).unwrap();
}

#[test]
fn a_patched_price_or_fee_must_be_seen_first() {
    let game = |price: u64| {
        move |app: &mut App| {
            let deals = csv(&format!("id,takes,gives\nbuy,{price} gold,1 wood\nsame,1 gold,1 gem"));
            app.assets(csv(ASSETS)).plugin(Vendors::new(deals)).plugin(Mail { postage: price, ..Mail::new("gold") });
            app.plugin(Market { listing_fee: price, ..Market::new("gold") });
        }
    };
    let mut world = TestWorld::new(game(4));
    let [ada, _] = ["Ada", "Bob"].map(|name| world.join(name));
    world.mint(ada, Goods::of("gold", 1000).and(wood(5)));
    let look = |world: &mut TestWorld| {
        world.act(ada, "vendor.offers", VendorBrowse::default()).unwrap();
        world.act(ada, "mail.terms", ()).and(world.act(ada, "market.terms", ())).unwrap();
    };
    let pay = |world: &mut TestWorld| {
        [
            world.act(ada, "vendor.deal", deal("buy", &[])),
            world.act(ada, "mail.send", mail::letter(wood(1), 0)),
            world.act(ada, "market.sell", MarketSell { lot: wood(1), price: 1 }),
        ]
    };
    look(&mut world);
    let old: VendorQuote = world.call(ada, "vendor.quote", deal("buy", &[])).unwrap();
    world.upgrade(game(90)).unwrap();
    pay(&mut world).into_iter().for_each(|result| refused(result, "the price has changed"));
    world.act(ada, "vendor.deal", deal("same", &[])).unwrap();
    look(&mut world);
    refused(world.act(ada, "vendor.accept", old), "the price has changed");
    pay(&mut world).into_iter().for_each(Result::unwrap);
    assert_eq!(world.balance(ada, "gold"), 729);
}

#[test]
fn a_closed_door_is_in_the_way_but_a_vendors_own_body_is_not() {
    let (mut world, ada, bob) = start_with(|app| _ = app.component::<Wall>());
    let wall = Wall::new(Vec2::new(0.5, 20.0));
    let door = world.spawn(Vec2::new(100.0, 100.0), wall);
    let pile = world.spawn(Vec2::new(101.0, 100.0), Pile::default());
    world.mint(pile, ("gem", 1));
    world.spawn(Vec2::new(103.0, 100.0), (Vendor { name: "smith".into() }, Wall::new(Vec2::ONE)));
    for is_open in [false, true] {
        world.insert(door, Wall { is_open, ..wall });
        settle(&mut world);
        assert_eq!(crate::make_deal(&mut world, ada, "buy", &[]).is_ok(), is_open);
        assert_eq!(world.act(ada, "trade.open", TradeOpen { partner: bob }).is_ok(), is_open);
        assert_eq!(world.act(ada, "bag.pick_up", BagPickUp::default()).is_ok(), is_open);
    }
}

#[test]
fn partners_must_stay_near_unless_the_rules_allow_more() {
    let (mut world, ada, bob) = trade::offered();
    world.act(ada, "trade.confirm", trade::seen(&world, ada)).unwrap();
    world.place(ada, Vec2::splat(5.0));
    refused(world.act(ada, "trade.offer", Goods::of("gold", 1)), "not within reach");
    refused(world.act(bob, "trade.confirm", trade::seen(&world, bob)), "not within reach");
    world.upgrade(|app: &mut App| _ = app.plugin(game).trade_range_m(f32::INFINITY)).unwrap();
    world.act(bob, "trade.confirm", trade::seen(&world, bob)).unwrap();
    assert_eq!(has(&mut world, bob), [70, 14]);
}

#[test]
fn an_offer_does_not_escape_a_penalty_even_with_a_full_bag() {
    #[derive(Message)]
    struct Die;
    let (mut world, ada, bob) = start_with(|app| _ = app.on(|ctx, who, Die| ctx.burn(who, ctx.goods(who)?, "death")));
    let offer = Goods::of("gold", 50).and(wood(10));
    world.act(ada, "trade.open", TradeOpen { partner: bob }).unwrap();
    refused(world.act(ada, "trade.offer", offer.clone()), "not joined");
    world.act(bob, "trade.open", TradeOpen { partner: ada }).unwrap();
    world.act(ada, "trade.offer", offer).unwrap();
    fill_bag(&mut world, ada);
    refused(world.act(ada, "trade.retract", Goods::from(wood(10))), "the bag is full");

    let region = world.region_of(ada).unwrap();
    world.hold_messages(region, true);
    world.run(ada, move |ctx| cancel_then(ctx, ada, Die)).unwrap();
    refused(world.act(ada, "mail.send", mail::letter(Lot::new("gold", 40), 0)), "trade has ended");
    world.leave(ada);
    world.hold_messages(region, false);
    world.join("Ada");
    assert_eq!((has(&mut world, ada), world.has::<Trading>(bob)), ([0, 0], false));
    world.run(bob, move |ctx| cancel_then(ctx, bob, Die)).unwrap();
    assert_eq!(has(&mut world, bob), [0, 0]);
}

#[test]
fn a_cancelled_offer_returns_to_a_full_bag_only_once() {
    let (mut world, ada, bob) = start_with(|_| {});
    let offer = |world: &mut TestWorld| {
        world.act(ada, "trade.open", TradeOpen { partner: bob }).unwrap();
        world.act(bob, "trade.open", TradeOpen { partner: ada }).unwrap();
        world.act(ada, "trade.offer", Goods::from(wood(10)))
    };
    offer(&mut world).unwrap();
    fill_bag(&mut world, ada);
    let before = world.balance(ada, "wood");
    world.act(ada, "trade.cancel", ()).unwrap();
    assert_eq!(world.balance(ada, "wood"), before + 10);
    refused(offer(&mut world), "overfull");
}

#[test]
fn waiting_goods_get_a_free_slot_first() {
    let (mut world, ada, bob, take) = mail::sent(Lot::new("gold", 1), 1);
    fill_bag(&mut world, bob);
    world.run(bob, move |ctx| ctx.grant(bob, ("sword", 1), "test")).unwrap();
    settle(&mut world);
    refused(world.act(bob, "mail.take", take), "first make room");
    let swap = move |ctx: &mut Ctx| {
        ctx.burn(bob, ("stone", 1), "test")?;
        Ok(["stone", "gold"].map(|asset| ctx.mint(bob, (asset, 1), "test").is_ok()))
    };
    assert_eq!(world.run(bob, swap), Ok([false, true]));
    assert_eq!((waiting(&mut world, bob), world.balance(bob, "sword")), (vec![], 1));

    world.run(ada, move |ctx| ctx.grant(ada, ("gold", 2000), "test")).unwrap();
    settle(&mut world);
    refused(world.act(ada, "market.sell", MarketSell { lot: wood(1), price: 1 }), "first make room");
}

#[test]
fn goods_that_never_fit_do_not_hold_up_the_others() {
    let mut world = TestWorld::new(|app: &mut App| {
        app.assets(csv("id,form,limit\nkey,unique,1\nhat,unique,\nstone,unique,"));
        app.plugin(Inventory { slots: 2, ..Inventory::default() });
    });
    let ada = world.join("Ada");
    world.mint(ada, ("stone", 1));
    world.run(ada, move |ctx| ctx.grant(ada, Goods::of("key", 100).and(("hat", 1)), "test")).unwrap();
    settle(&mut world);
    burn(&mut world, ada, ("stone", 1));
    settle(&mut world);
    assert!(world.get::<Bag>(ada).slots.values().map(|lot| &lot.asset).eq(["hat", "key"]));
}

#[test]
fn an_item_that_is_called_gold_gets_no_room() {
    let (mut world, ada, _) = trade::offered();
    let item = sword(&mut world, ada);
    world.act(ada, "trade.offer", Goods::from(item)).unwrap();
    fill_bag(&mut world, ada);
    for (asset, reason) in [("gold", "no item ids"), ("wood", "the bag is full"), ("", "the bag is full")] {
        refused(world.act(ada, "trade.retract", Goods::from(Lot { asset: asset.into(), ..lot_of(item) })), reason);
    }
}

#[test]
fn a_quote_keeps_the_item_that_the_server_chose() {
    let (mut world, ada, _) = start_with(with_runes);
    smith(&mut world);
    let [best, plain] = [9, 0].map(|level| rune_sword(&mut world, ada, level));
    world.act(ada, "bag.equip", BagItem { item: best }).unwrap();
    let quote: VendorQuote = world.call(ada, "vendor.quote", deal("sell", &[])).unwrap();
    world.act(ada, "bag.equip", BagItem { item: plain }).unwrap();
    refused(world.act(ada, "vendor.accept", quote), "is not there");
}

#[test]
fn a_forgotten_price_needs_a_quote() {
    let deals = String::from_iter((0..300).map(|id| format!("\nd{id},3 gold,1 wood")));
    let mut world = TestWorld::new(|app: &mut App| {
        app.assets(csv(ASSETS)).plugin(Vendors::new(csv(&format!("id,takes,gives{deals}"))));
        app.adjust_deals(|ctx, who, terms| ctx.goods(who).map(|all| terms.takes = all));
    });
    let ada = world.join("Ada");
    let mut next = Some(String::new());
    while let Some(from) = next {
        let page: VendorOffers = world.call(ada, "vendor.offers", VendorBrowse { from }).unwrap();
        next = Some(page.next).filter(|it| !it.is_empty());
    }
    world.mint(ada, ("gold", 90));
    refused(world.act(ada, "vendor.deal", deal("d0", &[])), "look at the price first");
    world.act(ada, "vendor.quote", deal("d0", &[])).unwrap();
    world.act(ada, "vendor.deal", deal("d0", &[])).unwrap();
}

#[test]
fn a_vendor_in_a_solid_block_is_not_reached_through_another_wall() {
    let (mut world, ada, _) = start_with(|app| _ = app.component::<Wall>());
    world.spawn(Vec2::new(97.0, 100.0), Vendor { name: "smith".into() });
    for (x, is_reached) in [(97.0, true), (98.0, false)] {
        world.spawn(Vec2::new(x, 100.0), Wall::new(Vec2::splat(0.6)));
        settle(&mut world);
        assert_eq!(crate::make_deal(&mut world, ada, "buy", &[]).is_ok(), is_reached);
    }
}

#[test]
fn an_heirloom_changes_hands_and_stays_in_its_account() {
    let mut world = TestWorld::new(|app: &mut App| {
        app.assets(csv("id,form,kind,equip,binds\ngold,currency,,,\nring,unique,7,left|right,pickup"));
        app.plugin(Inventory::default()).plugin(Mail::new("gold"));
    });
    let [ada, _] = ["Ada", "Bob"].map(|name| world.join_as("family", name));
    let item = sword(&mut world, ada);
    for place in ["left", "right"] {
        world.act(ada, "bag.wear", BagWear { item, place: place.into() }).unwrap();
        assert!(world.get::<Bag>(ada).worn.keys().eq([place]));
    }
    world.act(ada, "bag.unequip", BagItem { item }).unwrap();
    refused(world.act(ada, "mail.send", mail::letter(lot_of(item), 0)), "bound");
    world.run(ada, move |ctx| ctx.bind(ada, item, Some(marchland::goods::BoundTo::account(ctx, ada)?))).unwrap();
    world.act(ada, "mail.send", mail::letter(lot_of(item), 0)).unwrap();
}
