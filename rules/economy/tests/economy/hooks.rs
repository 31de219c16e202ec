//! Rules refuse, observe and price what the plugins do.

use marchland_economy::inventory::{Bag, BagItem};
use marchland_economy::mail::MailTake;
use marchland_economy::market::{MarketBuy, MarketListing, MarketSell};
use marchland_economy::trade::TradeOpen;
use marchland_economy::vendors::{VendorBrowse, VendorOffers, VendorSale, VendorSales};

use crate::*;

#[derive(Component, Default)]
struct Diary {
    lines: Vec<String>,
}

fn watched(app: &mut App) {
    app.check_exchange(|_, _, it| (it.gives.count("gem") == 0).or_refuse("no gems"));
    app.every_character::<Diary>().on_exchanged(|ctx, who, it| {
        let line = format!("{:?} {}: {} for {}", it.way, it.partner.unwrap_or_default(), it.gives, it.gets);
        ctx.get_mut::<Diary>(who).map(|diary| diary.lines.push(line))
    });
}

#[test]
fn both_sides_hear_of_each_finished_exchange_once_and_of_no_other() {
    let (mut world, ada, bob) = start_with(watched);
    let gem = || Lot::new("gem", 1);
    world.mint(ada, gem());
    world.act(ada, "trade.open", TradeOpen { partner: bob }).unwrap();
    world.act(bob, "trade.open", TradeOpen { partner: ada }).unwrap();
    refused(world.act(ada, "trade.offer", Goods::from(gem())), "no gems");
    refused(world.act(ada, "mail.send", mail::letter(gem(), 0)), "no gems");
    refused(world.act(ada, "market.sell", MarketSell { lot: gem(), price: 1 }), "no gems");
    world.act(ada, "trade.offer", Goods::from(wood(1))).unwrap();
    [ada, bob].into_iter().for_each(|who| world.act(who, "trade.confirm", trade::seen(&world, who)).unwrap());
    world.act(ada, "mail.send", mail::letter(wood(2), 7)).unwrap();
    let MarketListing { id, .. } = world.call(ada, "market.sell", MarketSell { lot: wood(3), price: 10 }).unwrap();
    world.leave(ada);

    let letter = mail::letters(&mut world, bob).remove(0);
    refused(world.act(bob, "mail.take", MailTake { id: letter.id, lots: vec![wood(1)], price: 7 }), "must name");
    world.act(bob, "mail.take", MailTake { id: letter.id, lots: letter.lots, price: 7 }).unwrap();
    assert_eq!(
        [3, 1].map(|count| world.act(bob, "market.buy", MarketBuy { listing: id.clone(), count }).is_ok()),
        [true, false]
    );
    world.join("Ada");
    settle(&mut world);
    let expected =
        ["Trade 2: 1 wood for ", "Mail 2: 2 wood for ", "Mail 2:  for 7 gold", "Market 2: 3 wood for 27 gold"];
    assert_eq!(world.get::<Diary>(ada).lines, expected);
    assert_eq!(
        world.get::<Diary>(bob).lines,
        ["Trade 1:  for 1 wood", "Mail 1: 7 gold for 2 wood", "Market 1: 30 gold for 3 wood"]
    );
}

#[test]
fn two_buyers_across_a_border_share_one_stock() {
    #[derive(Component)]
    struct Stock {
        left: u64,
    }
    let (mut world, ada, bob) = start_with(|app| {
        app.component::<Stock>().adjust_deals(|ctx, _, terms| {
            terms.stock = Some(ctx.get::<Stock>(terms.vendor.or_refuse("you cannot carve")?)?.left);
            Ok(())
        });
        app.on_exchanged(|ctx, _, it| ctx.get_mut::<Stock>(it.entity.unwrap()).map(|stock| stock.left -= 1));
    });
    let vendor = smith(&mut world);
    world.insert(vendor, Stock { left: 1 });
    for who in [bob, ada] {
        assert_eq!(world.call::<VendorOffers>(who, "vendor.offers", VendorBrowse::default()).unwrap().offers.len(), 2);
    }
    let [first, second] = [ada, bob].map(|who| world.begin(who, "vendor.deal", deal("buy", &[])));
    world.outcome(first).unwrap();
    refused(world.outcome(second), "sold out");
}

#[test]
fn a_sold_item_comes_back_as_it_was_for_the_price_that_the_rules_set() {
    let (mut world, ada, _) = start_with(|app| {
        app.plugin(with_runes).adjust_deals(|ctx, _, terms| {
            terms.gives = Goods::of("gold", ctx.assets()?.data::<Runes>(&terms.takes.lots[0])?.level.into());
            terms.buy_back = Some(Goods::of("gold", 20));
            Ok(())
        });
    });
    smith(&mut world);
    let items = [0, 9].map(|level| rune_sword(&mut world, ada, level));
    let best = world.goods(ada).select(items[1]);
    items.into_iter().for_each(|item| crate::make_deal(&mut world, ada, "sell", &[item]).unwrap());
    let sale = world.call::<VendorSales>(ada, "vendor.sold", ()).unwrap().sales.remove(0);
    refused(world.act(ada, "vendor.buy_back", VendorSale { price: Vec::new(), ..sale.clone() }), "not enough");
    refused(world.act(ada, "vendor.buy_back", VendorSale { vendor: String::new(), ..sale.clone() }), "no longer");
    assert_eq!([(); 2].map(|()| world.act(ada, "vendor.buy_back", sale.clone()).is_ok()), [true, false]);
    assert_eq!((world.goods(ada).select(items[1]), world.balance(ada, "gold")), (best, 89));
    world.restart(Duration::from_secs(3600));
    settle(&mut world);
    assert_eq!(world.supply("sword").burned["vendor"], 1);
}

#[test]
fn a_worn_item_that_adds_slots_stays_on_while_they_are_needed() {
    let (mut world, ada, _) = start_with(|app| {
        app.bag_size(|ctx, who, slots| slots + ctx.get::<Bag>(who).map_or(0, |bag| 3 * bag.worn.len() as u32));
    });
    let item = sword(&mut world, ada);
    world.act(ada, "bag.equip", BagItem { item }).unwrap();
    world.mint(ada, ("stone", 5));
    refused(world.act(ada, "bag.unequip", BagItem { item }), "the bag is full");
    burn(&mut world, ada, ("sword", 1));
    assert!(matches!(world.get::<Bag>(ada), Bag { size: 4, overflow: 2, .. }));
}
