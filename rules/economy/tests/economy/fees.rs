//! Players pay only for what they get.

use marchland::goods::Lot;
use marchland::prelude::*;
use marchland_economy::mail::MailSend;
use marchland_economy::market::MarketSell;
use marchland_economy::vendors::VendorDeal;

use crate::{Runes, game, rune_sword, with_runes};

#[derive(Message, Default)]
struct Order {
    is_refused: bool,
    /// The gold that the game's own refund returns.
    undo: Option<u64>,
    gives_key: bool,
    burns_sword: bool,
    /// It gets 90 gold of the fee.
    host: Option<Entity>,
}

#[derive(Message)]
struct Undo {
    gold: u64,
}

#[derive(Message, Default)]
struct Desk;

#[derive(Component, Default)]
struct Apologies {
    count: u32,
}

fn desk(_: &mut ServiceCtx<'_>, _: &mut Desk, order: Order) -> Result {
    (!order.is_refused).or_refuse("closed")
}

fn shop(app: &mut App) {
    app.plugin(game).plugin(with_runes).serve(desk).every_character::<Apologies>();
    app.route("order", |ctx, who, order: Order| {
        ctx.burn(who, ("gold", 100), "fee")?;
        if order.gives_key {
            ctx.mint(who, ("gem", 1), "key")?;
        }
        if order.burns_sword {
            ctx.burn(who, ("sword", 1), "fee")?;
        }
        if let Some(host) = order.host {
            ctx.mint(host, ("gold", 90), "commission")?;
        }
        let undo = order.undo;
        let call = forward(desk, "", order);
        Ok(if let Some(gold) = undo { call.or_undo(Undo { gold }) } else { call })
    });
    app.after("order", |ctx, who, _| ctx.burn(who, ("gold", 10), "tax"));
    app.on(|ctx, who, Undo { gold }| {
        ctx.get_mut::<Apologies>(who)?.count += 1;
        if gold > 0 { ctx.grant(who, ("gold", gold), "undo") } else { Ok(()) }
    });
}

fn customer() -> (TestWorld, Entity) {
    let mut world = TestWorld::new(shop);
    let ada = world.join("Ada");
    world.mint(ada, ("gold", 500));
    world.restart_after_each_tick(true);
    (world, ada)
}

#[test]
fn a_refused_call_returns_what_its_route_and_filters_burned_before_the_reply() {
    let (mut world, ada) = customer();
    assert_eq!(world.act(ada, "order", Order { is_refused: true, ..Order::default() }).unwrap_err(), "closed");
    assert_eq!(world.balance(ada, "gold"), 500);
    world.act(ada, "order", Order::default()).unwrap();
    world.settle();
    assert_eq!(world.balance(ada, "gold"), 390);
}

#[test]
fn what_the_game_refunds_itself_is_not_returned_twice() {
    let (mut world, ada) = customer();
    for (count, gold) in (1..).zip([0, 40, 110]) {
        world.act(ada, "order", Order { is_refused: true, undo: Some(gold), ..Order::default() }).unwrap_err();
        assert_eq!((world.balance(ada, "gold"), world.get::<Apologies>(ada).count), (500, count));
    }
}

#[test]
fn a_refusal_is_no_free_purchase() {
    let (mut world, ada) = customer();
    world.act(ada, "order", Order { is_refused: true, gives_key: true, ..Order::default() }).unwrap_err();
    assert_eq!([world.balance(ada, "gold"), world.balance(ada, "gem")], [500, 0]);
}

#[test]
fn a_commission_is_taken_back_or_else_deducted() {
    let (mut world, ada) = customer();
    let bob = world.join("Bob");
    let order = || Order { is_refused: true, host: Some(bob), ..Order::default() };
    world.act(ada, "order", order()).unwrap_err();
    assert_eq!([ada, bob].map(|who| world.balance(who, "gold")), [500, 0]);

    world.hold_messages(1, true);
    let call = world.begin(ada, "order", order());
    world.tick();
    world.run(bob, move |ctx| ctx.burn(bob, ("gold", 90), "spent")).unwrap();
    world.hold_messages(1, false);
    world.outcome(call).unwrap_err();
    assert_eq!([ada, bob].map(|who| world.balance(who, "gold")), [410, 0]);
}

#[test]
fn an_item_returns_with_its_data() {
    let (mut world, ada) = customer();
    rune_sword(&mut world, ada, 7);
    world.act(ada, "order", Order { is_refused: true, burns_sword: true, ..Order::default() }).unwrap_err();
    let sword = world.goods(ada).lots.into_iter().find(|lot| lot.asset == "sword").unwrap();
    assert_eq!(world.rules().assets().unwrap().data::<Runes>(&sword).unwrap().level, 7);
}

#[test]
fn a_price_that_was_never_shown_is_not_charged() {
    let (mut world, ada) = customer();
    world.join("Bob");
    world.mint(ada, ("wood", 5));
    let deal = || VendorDeal { offer: "carve".into(), times: 1, items: Vec::new() };
    let letter = || MailSend { to: "Bob".into(), text: "hello".into(), ..MailSend::default() };
    let listing = || MarketSell { lot: Lot::new("wood", 1), price: 5 };
    let refusals = [
        world.act(ada, "vendor.deal", deal()),
        world.act(ada, "mail.send", letter()),
        world.act(ada, "market.sell", listing()),
    ];
    for (refusal, route) in refusals.into_iter().zip(["vendor.quote", "mail.terms", "market.terms"]) {
        assert_eq!(refusal.unwrap_err().to_string(), format!("look at the price first, with `{route}`"));
    }
    assert_eq!(world.balance(ada, "gold"), 500);
    world.act(ada, "vendor.quote", deal()).and(world.act(ada, "vendor.deal", deal())).unwrap();
    world.act(ada, "mail.terms", ()).and(world.act(ada, "mail.send", letter())).unwrap();
    world.act(ada, "market.terms", ()).and(world.act(ada, "market.sell", listing())).unwrap();
    assert_eq!(world.balance(ada, "gold"), 496);
}
