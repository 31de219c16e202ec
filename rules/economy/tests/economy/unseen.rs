//! What a client learns after a reload or a sign-in, and what it is told of a mistyped form.

use marchland_economy::mail::{GameLetter, MailSend, MailUnread, TEXT_MAX};
use marchland_economy::market::{MarketBuy, MarketListing, MarketSales, MarketSell};
use marchland_economy::trade::{TradeOpen, TradeRequests};
use marchland_economy::vendors::VendorDeal;

use crate::mail::{letter, letters};
use crate::*;

fn askers(world: &mut TestWorld, who: Entity) -> Vec<(Entity, String)> {
    settle(world);
    let TradeRequests { requests } = world.call(who, "trade.requests", ()).unwrap();
    requests.into_iter().map(|asker| (asker.partner, asker.name)).collect()
}

#[test]
fn a_request_to_trade_is_listed_until_it_ends_in_any_way() {
    let endings: [fn(&mut TestWorld, Entity, Entity); 6] = [
        |world, ada, bob| world.act(bob, "trade.open", TradeOpen { partner: ada }).unwrap(),
        |world, ada, bob| world.act(bob, "trade.decline", TradeOpen { partner: ada }).unwrap(),
        |world, _, bob| world.act(bob, "friends.block", by("Ada")).unwrap(),
        |world, ada, _| world.act(ada, "trade.cancel", ()).unwrap(),
        |world, ada, _| world.leave(ada),
        |world, _, _| world.advance(EXPIRY),
    ];
    for end in endings {
        let (mut world, ada, bob) = start();
        world.restart_after_each_tick(false);
        world.act(ada, "trade.open", TradeOpen { partner: bob }).unwrap();
        world.join("Bob");
        assert_eq!([ada, bob].map(|who| askers(&mut world, who)), [vec![], vec![(ada, "Ada".to_owned())]]);
        end(&mut world, ada, bob);
        assert!(askers(&mut world, bob).is_empty());
    }
}

#[test]
fn letters_are_unread_until_they_are_listed() {
    let (mut world, ada, bob) = start();
    let unread = |world: &mut TestWorld, who| world.call::<MailUnread>(who, "mail.unread", ()).unwrap().count;
    let id = world.character_id(bob);
    world.leave(bob);
    world.act(ada, "mail.send", letter(wood(1), 0)).unwrap();
    world.run(ada, move |ctx| ctx.dispatch(GameLetter::new("Shop", "Thanks").to(id))).unwrap();
    let bob = world.join("Bob");
    assert_eq!([ada, bob, bob].map(|who| unread(&mut world, who)), [0, 2, 2]);
    assert_eq!((letters(&mut world, bob).len(), unread(&mut world, bob)), (2, 0));
    world.act(ada, "mail.send", letter(wood(1), 0)).unwrap();
    assert_eq!(unread(&mut world, bob), 1);
}

#[test]
fn sales_are_summed_and_reported_once() {
    let (mut world, ada, bob) = start();
    let listing: MarketListing = world.call(ada, "market.sell", MarketSell { lot: wood(8), price: 10 }).unwrap();
    world.leave(ada);
    for count in [1, 2] {
        world.act(bob, "market.buy", MarketBuy { listing: listing.id.clone(), count }).unwrap();
    }
    let ada = world.join("Ada");
    let mut sales = || {
        let MarketSales { sales } = world.call(ada, "market.sales", ()).unwrap();
        Vec::from_iter(sales.into_iter().map(|sale| (sale.lot, sale.proceeds)))
    };
    assert_eq!([sales(), sales()], [vec![(wood(3), 27)], vec![]]);
}

#[test]
fn a_letter_has_its_whole_text_and_the_sum_of_its_lots() {
    let (mut world, ada, bob) = start();
    let text = "я".repeat(TEXT_MAX);
    world.act(ada, "mail.send", MailSend { to: "Bob".into(), text: text.clone(), ..MailSend::default() }).unwrap();
    world.act(ada, "mail.send", MailSend { lots: vec![wood(5), wood(3)], ..letter(wood(1), 0) }).unwrap();
    let received = letters(&mut world, bob);
    assert_eq!((&received[0].lots, &received[1].text), (&vec![wood(8)], &text));
}

#[test]
fn letters_to_everyone_can_have_the_largest_text() {
    let (mut world, ada, _) = start();
    world.restart_after_each_tick(false);
    for name in ["a", "b", "c", "d", "e", "f", "g"] {
        world.service_command("mail.post_to_all", name, json!({ "text": "鉱".repeat(TEXT_MAX) })).unwrap();
    }
    assert_eq!(letters(&mut world, ada).len(), 5, "as many as fit a page");
}

/// A replica of 0.2.0 refuses these calls, so one of this release must too.
#[test]
fn the_routes_exist_from_the_upgrade_on() {
    let mut world = TestWorld::with_behaviour(game, 1, 1, 6);
    let ada = world.join("Ada");
    let routes = ["trade.requests", "mail.unread", "market.sales"];
    assert_eq!(routes.map(|route| world.act(ada, route, ()).unwrap_err().0), ["UnknownAction"; 3]);
    world.upgrade(game).unwrap();
    assert_eq!(routes.map(|route| world.act(ada, route, ())), [Ok(()), Ok(()), Ok(())]);
}

/// The engine recognises these refusals by their text, which is all that a service returns.
#[test]
fn a_mistyped_amount_is_refused_in_plain_words_from_behaviour_7() {
    let refusals = |behaviour| {
        let mut world = TestWorld::with_behaviour(game, 1, 1, behaviour);
        let ada = world.join("Ada");
        let carve = |times| VendorDeal { times, ..deal("carve", &[]) };
        [
            world.act(ada, "vendor.quote", carve(0)),
            world.act(ada, "vendor.quote", carve(u64::MAX)),
            world.act(ada, "mail.send", letter(wood(0), 0)),
            world.act(ada, "mail.send", letter(wood(u64::MAX), 0)),
        ]
        .map(|outcome| outcome.unwrap_err().0)
    };
    let (zero, excess) = ("the amount must be at least 1", "the amount is too large");
    assert_eq!(refusals(7), [zero, excess, zero, excess]);
    let released = [
        "`times` must be at least 1",
        "the total must not exceed 9007199254740991",
        "the amount of wood must be between 1 and 9007199254740991, not 0",
        "the amount of wood must be between 1 and 9007199254740991, not 18446744073709551615",
    ];
    assert_eq!(refusals(6), released);
}
