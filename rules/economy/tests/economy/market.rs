//! The market. A listing costs 2 gold, and a sale a tenth.

use marchland_economy::market::{
    LISTINGS_MAX, MarketBuy, MarketCancel, MarketListing, MarketPage, MarketSearch, MarketSell, supply,
};

use crate::*;

/// Ada sells 8 wood for 5 gold each.
pub fn listed() -> (TestWorld, Entity, Entity, impl Fn(u64) -> MarketBuy) {
    let (mut world, ada, bob) = start();
    let MarketListing { id, .. } = world.call(ada, "market.sell", MarketSell { lot: wood(8), price: 5 }).unwrap();
    (world, ada, bob, move |count| MarketBuy { listing: id.clone(), count })
}

fn mine(world: &mut TestWorld, who: Entity) -> Vec<Lot> {
    world.call::<MarketPage>(who, "market.mine", ()).unwrap().listings.into_iter().map(|it| it.lot).collect()
}

#[test]
fn small_purchases_do_not_avoid_the_fee() {
    let (mut world, ada, bob, buy) = listed();
    (0..4).for_each(|_| world.act(bob, "market.buy", buy(1)).unwrap());
    assert_eq!(mine(&mut world, ada), [wood(4)]);
    world.act(ada, "market.cancel", MarketCancel { listing: buy(0).listing }).unwrap();
    assert_eq!([ada, bob].map(|who| has(&mut world, who)), [[116, 6], [80, 14]]);
    assert_eq!((world.supply("gold").burned["market fee"], mine(&mut world, ada)), (2, vec![]));
}

#[test]
fn a_listing_that_expires_around_a_crash_returns_once() {
    for early_ms in [0, 100, 200] {
        let (mut world, ada, bob, buy) = listed();
        world.restart(EXPIRY - Duration::from_millis(early_ms));
        world.restart(EXPIRY);
        refused(world.act(bob, "market.buy", buy(1)), "gone");
        assert_eq!([ada, bob].map(|who| has(&mut world, who)), [[98, 10], [100, 10]]);
    }
}

#[test]
fn of_two_buyers_a_cancel_and_the_expiry_one_wins() {
    let mut winners = BTreeSet::new();
    for (first, ticks_left) in [(0, 3), (1, 3), (2, 3), (0, 2), (1, 2), (2, 1)] {
        let (mut world, ada, bob, buy) = listed();
        let (expires, cid) =
            (world.call::<MarketPage>(ada, "market.mine", ()).unwrap().listings[0].expires, world.join("Cid"));
        world.mint(cid, Goods::of("gold", 100).and(wood(10)));
        world.restart(expires - (world.now() + Duration::from_millis(50 * ticks_left + 50)));
        let calls = [0, 1, 2].map(|turn| {
            let call = match [ada, bob, cid][(first + turn) % 3] {
                who if who == ada => (who, world.begin(who, "market.cancel", MarketCancel { listing: buy(0).listing })),
                who => (who, world.begin(who, "market.buy", buy(8))),
            };
            (turn == 0).then(|| world.tick());
            call
        });
        let won = Vec::from_iter(calls.into_iter().filter_map(|(who, call)| world.outcome(call).ok().map(|()| who)));
        let expected = match won[..] {
            [who] if who == bob => [[134, 2], [60, 18], [100, 10]],
            [who] if who == cid => [[134, 2], [100, 10], [60, 18]],
            [] | [_] => [[98, 10], [100, 10], [100, 10]],
            _ => panic!("{won:?} have all won"),
        };
        assert_eq!([ada, bob, cid].map(|who| has(&mut world, who)), expected);
        winners.insert(won);
    }
    assert_eq!(winners.len(), 4, "{winners:?}");
}

#[test]
fn overflowing_and_other_bad_requests_cost_nothing() {
    let (mut world, ada, bob, buy) = listed();
    for (lot, price, why) in [
        (wood(2), 1 << 63, "too large"),
        (wood(2), 0, "at least 1"),
        (wood(0), 1, "at least 1"),
        (Lot::new("gold", 1), 1, "currency"),
    ] {
        refused(world.act(ada, "market.sell", MarketSell { lot, price }), why);
    }
    for (count, why) in
        [(0, "at least 1"), (u64::MAX / 5 + 1, "too large"), (9, "only 8 left"), (21, "not enough gold")]
    {
        refused(world.act(bob, "market.buy", buy(count)), why);
    }
    refused(
        world.act(bob, "market.buy", MarketBuy { listing: buy(0).listing.replace("/5/", "/1/"), count: 1 }),
        "gone",
    );
    refused(world.act(ada, "market.buy", buy(1)), "your own");
    refused(world.act(bob, "market.cancel", MarketCancel { listing: buy(0).listing }), "not your");
    fill_bag(&mut world, bob);
    refused(world.act(bob, "market.buy", buy(1)), "the bag is full");
    assert_eq!([ada, bob].map(|who| has(&mut world, who)), [[98, 2], [100, 10]]);
}

#[test]
fn proceeds_wait_for_an_offline_seller_whose_purse_is_at_its_limit() {
    let (mut world, ada, bob, buy) = listed();
    world.mint(ada, ("gold", 902));
    world.leave(ada);
    world.act(bob, "market.buy", buy(8)).unwrap();
    world.join("Ada");
    assert_eq!(waiting(&mut world, ada), [Lot::new("gold", 36)]);
    burn(&mut world, ada, ("gold", 1000));
    assert_eq!(has(&mut world, ada), [36, 2]);
}

#[test]
fn two_updates_of_one_purse_at_once_both_count() {
    let (mut world, ada, bob, buy) = listed();
    let calls = [
        world.begin(bob, "market.buy", buy(2)),
        world.begin(ada, "market.sell", MarketSell { lot: wood(1), price: 1 }),
    ];
    world.mint(ada, ("gold", 50));
    calls.into_iter().for_each(|call| world.outcome(call).unwrap());
    assert_eq!(has(&mut world, ada)[0], 98 + 9 - 2 + 50);
}

#[test]
fn a_deleted_sellers_listings_close_and_wait_for_it() {
    let (mut world, ada, bob, buy) = listed();
    world.leave(ada);
    assert!(json!(world.export(ada)).to_string().contains(&buy(0).listing));
    world.set_deleted(ada, true);
    refused(world.act(bob, "market.buy", buy(1)), "gone");
    world.set_deleted(ada, false);
    world.join("Ada");
    assert_eq!(has(&mut world, ada), [98, 10]);
}

#[test]
fn a_thousand_listings_are_paged_by_price_and_expire_together() {
    let (mut world, ada, bob) = start();
    world.restart_after_each_tick(false);
    world.mint(ada, ("gem", 2000));
    let sell = MarketSell { lot: Lot::new("gem", 1), price: 50 };
    (0..LISTINGS_MAX).for_each(|_| world.act(ada, "market.sell", sell.clone()).unwrap());
    refused(world.act(ada, "market.sell", sell), "more than 30");
    (0..10).for_each(|_| {
        world.run(ada, move |ctx| (1..=100).try_for_each(|price| supply(ctx, ada, Lot::new("gem", 1), price))).unwrap()
    });
    let (mut found, mut from) = (Vec::new(), String::new());
    while found.is_empty() || !from.is_empty() {
        let page: MarketPage =
            world.call(bob, "market.search", MarketSearch { asset: "gem".into(), price_max: Some(50), from }).unwrap();
        found.extend(page.listings);
        from = page.next;
    }
    assert!(found.is_sorted_by_key(|it| it.price));
    assert_eq!([found.len(), BTreeSet::from_iter(found.iter().map(|it| &it.id)).len()], [530; 2]);
    world.restart(EXPIRY);
    assert_eq!(
        (has(&mut world, ada)[0], world.balance(ada, "gem"), world.supply("gem").burned["unsold"]),
        (40, 1000, 1000)
    );
}

/// A restored world has an earlier state and a later clock.
#[test]
fn the_id_of_a_listing_that_a_restore_has_undone_is_not_used_again() {
    let ((.., buy), (mut world, ada, bob)) = (listed(), start());
    world.restart(EXPIRY);
    world.act(ada, "market.sell", MarketSell { lot: wood(8), price: 5 }).unwrap();
    refused(world.act(bob, "market.buy", buy(1)), "gone");
}

#[test]
fn browsing_finds_the_lowest_prices_by_category_and_name() {
    use marchland_economy::market::{MarketBrowse, MarketWares};
    let filler = String::from_iter((0..1500).map(|it| format!("b{it},stack,,\n")));
    let rows = "gold,currency,,\naxe,stack,Große Axt,Weapon/Axe\nmace,stack,,Weapon\noil,stack,Großes Öl,Weaponry";
    let assets = csv(&format!("id,form,name,category\n{filler}{rows}"));
    let mut world = TestWorld::new(|app: &mut App| _ = app.assets(assets).plugin(Market::new("gold")));
    let ada = world.join("Ada");
    world.act(ada, "market.terms", ()).unwrap();
    let [cheap, ..] = [("axe", 3), ("axe", 5), ("mace", 7), ("oil", 9)].map(|(asset, price)| {
        world.mint(ada, (asset, 1));
        world.call::<MarketListing>(ada, "market.sell", MarketSell { lot: Lot::new(asset, 1), price }).unwrap()
    });
    let prices = |world: &mut TestWorld, text: &str, category: &str| {
        let request = MarketBrowse { text: text.into(), category: category.into(), from: String::new() };
        Vec::from_iter(
            world.call::<MarketWares>(ada, "market.browse", request).unwrap().wares.iter().map(|it| it.price),
        )
    };
    assert_eq!(prices(&mut world, "", "weapon"), [3, 7]);
    assert_eq!(prices(&mut world, " groß", ""), [3, 9]);
    world.act(ada, "market.cancel", MarketCancel { listing: cheap.id }).unwrap();
    assert_eq!(prices(&mut world, "", ""), [5, 7, 9]);
}
