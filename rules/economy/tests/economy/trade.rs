//! Trade across a border.

use marchland_economy::trade::{TradeAsked, TradeConfirm, TradeEnded, TradeOpen, TradeWithdrawn, Trading};

use crate::*;

/// Ada offers 4 wood for 30 gold.
pub fn offered() -> (TestWorld, Entity, Entity) {
    let (mut world, ada, bob) = start();
    world.act(ada, "trade.open", TradeOpen { partner: bob }).unwrap();
    let partner = world.events::<TradeAsked>(bob)[0].partner;
    world.act(bob, "trade.open", TradeOpen { partner }).unwrap();
    world.act(ada, "trade.offer", Goods::from(wood(4))).unwrap();
    world.act(bob, "trade.offer", Goods::of("gold", 30)).unwrap();
    (world, ada, bob)
}

pub fn seen(world: &TestWorld, who: Entity) -> TradeConfirm {
    TradeConfirm { revision: world.seen_by::<Trading>(who, who).unwrap().revision }
}

#[test]
fn a_change_clears_the_confirmations_and_outdates_one_on_its_way() {
    let (mut world, ada, bob) = offered();
    let old = seen(&world, ada);
    world.act(ada, "trade.confirm", old.clone()).unwrap();
    world.act(bob, "trade.retract", Goods::of("gold", 29)).unwrap();
    world.act(bob, "trade.confirm", seen(&world, bob)).unwrap();
    refused(world.act(ada, "trade.confirm", old), "the offers have changed");
    refused(world.act(bob, "trade.retract", Goods::from(wood(1))), "not enough");
    assert_eq!([ada, bob].map(|who| has(&mut world, who)), [[100, 6], [99, 10]]);
    world.act(ada, "trade.confirm", seen(&world, ada)).unwrap();
    assert_eq!([ada, bob].map(|who| has(&mut world, who)), [[101, 6], [99, 14]]);
    assert_eq!((world.events(bob), world.has::<Trading>(bob)), (vec![TradeEnded { is_done: true }], false));
}

#[test]
fn it_continues_when_a_party_crosses_or_is_taken_over() {
    let (mut world, ada, bob) = offered();
    world.act(ada, "trade.confirm", seen(&world, ada)).unwrap();
    world.join("Bob");
    world.run(ada, move |ctx| ctx.teleport(ada, Vec2::new(110.0, 100.0))).unwrap();
    settle(&mut world);
    assert_eq!(world.region_of(ada), Some(2));
    world.act(bob, "trade.confirm", seen(&world, bob)).unwrap();
    assert_eq!([ada, bob].map(|who| has(&mut world, who)), [[130, 6], [70, 14]]);
}

#[test]
fn a_cancel_a_sign_out_an_erasure_and_a_timeout_return_the_offers() {
    for way in 0..4 {
        let (mut world, ada, bob) = offered();
        world.act(ada, "trade.confirm", seen(&world, ada)).unwrap();
        match way {
            0 => world.act(bob, "trade.cancel", ()).unwrap(),
            1 => world.leave(bob),
            2 => world.restart(EXPIRY),
            _ => world.erase(bob),
        }
        assert_eq!((has(&mut world, ada), world.events(ada)), ([100, 10], vec![TradeEnded { is_done: false }]));
        assert!(world.kept().is_empty());
        if way < 3 {
            world.join("Bob");
            assert_eq!((has(&mut world, bob), world.has::<Trading>(bob)), ([100, 10], false));
        }
    }
}

#[test]
fn an_offer_that_comes_after_the_end_returns() {
    let (mut world, ada, bob) = offered();
    let region = world.region_of(bob).unwrap();
    world.hold_messages(region, true);
    let late = world.begin(bob, "trade.offer", Goods::of("gold", 5));
    world.act(ada, "trade.cancel", ()).unwrap();
    world.hold_messages(region, false);
    refused(world.outcome(late), "the trade has ended");
    assert_eq!(has(&mut world, bob), [100, 10]);
}

#[test]
fn oneself_a_second_trade_and_a_full_bag_are_refused() {
    let (mut world, ada, bob) = offered();
    refused(world.act(ada, "trade.open", TradeOpen { partner: ada }), "yourself");
    refused(world.act(ada, "trade.open", TradeOpen { partner: bob }), "already");
    world.act(bob, "trade.confirm", seen(&world, bob)).unwrap();
    fill_bag(&mut world, bob);
    refused(world.act(bob, "trade.confirm", seen(&world, bob)), "the bag is full");
    world.act(ada, "trade.confirm", seen(&world, ada)).unwrap();
    assert_eq!(waiting(&mut world, bob), [wood(4)]);

    world.act(bob, "friends.block", by("Ada")).unwrap();
    world.act(ada, "trade.open", TradeOpen { partner: bob }).unwrap();
    assert!(world.events::<TradeAsked>(bob).is_empty());
    refused(world.act(ada, "trade.confirm", seen(&world, ada)), "not joined");
}

#[test]
fn both_players_learn_that_a_request_was_declined_cancelled_or_has_expired() {
    for way in 0..3 {
        let (mut world, ada, bob) = start();
        world.act(ada, "trade.open", TradeOpen { partner: bob }).unwrap();
        refused(world.act(ada, "trade.offer", Goods::from(wood(4))), "not joined");
        match way {
            0 => world.act(bob, "trade.decline", TradeOpen { partner: ada }).unwrap(),
            1 => world.act(ada, "trade.cancel", ()).unwrap(),
            _ => world.restart(EXPIRY),
        }
        assert_eq!((has(&mut world, ada), world.events(ada)), ([100, 10], vec![TradeEnded { is_done: false }]));
        assert_eq!(world.events::<TradeWithdrawn>(bob), [TradeWithdrawn { partner: ada }]);
    }
}
