//! Random play, and planted bugs that show that the count of goods can fail.

use std::panic::catch_unwind;

use marchland::Pcg;
use marchland_economy::inventory::{BagPickUp, BagRemove};
use marchland_economy::mail::{MailBrowse, MailPage, MailSend, MailTake};
use marchland_economy::market::{MarketBuy, MarketPage, MarketSearch, MarketSell};
use marchland_economy::trade::{TradeOpen, Trading};

use crate::*;

fn step(world: &mut TestWorld, random: &mut Pcg, [(who, name), (partner, to)]: [(Entity, &str); 2]) -> Option<()> {
    let lot = Lot::new(["wood", "sword", "stone", "gold"][random.below(4) as usize], 1 + u64::from(random.below(2)));
    let price = random.below(4).into();
    match random.below(14) {
        0 => _ = world.begin(who, "mail.send", MailSend { to: to.into(), text: String::new(), lots: vec![lot], price }),
        1 => {
            let it =
                world.call::<MailPage>(who, "mail.list", MailBrowse::default()).ok()?.letters.into_iter().next()?;
            world.begin(who, "mail.take", MailTake { id: it.id, lots: it.lots, price: it.price });
        }
        2 => _ = world.begin(who, "market.sell", MarketSell { lot, price }),
        3 => {
            let mut page: MarketPage =
                world.call(who, "market.search", MarketSearch { asset: lot.asset, ..<_>::default() }).ok()?;
            world.begin(who, "market.buy", MarketBuy { listing: page.listings.pop()?.id, count: 1 });
        }
        4..8 if world.seen_by::<Trading>(who, who).is_none() => {
            _ = world.begin(who, "trade.open", TradeOpen { partner })
        }
        4 => _ = world.begin(who, "trade.offer", Goods::from(lot)),
        5..8 => _ = world.begin(who, "trade.confirm", trade::seen(world, who)),
        8 => _ = world.begin(who, "bag.drop", BagRemove { lot, slot: None }),
        9 => _ = world.begin(who, "bag.pick_up", BagPickUp::default()),
        10 => world.run(who, move |ctx| ctx.grant(who, lot.clone(), "test")).ok()?,
        11 => world.run(who, move |ctx| ctx.teleport(who, Vec2::new(95.5 + 3.0 * price as f32, 100.0))).ok()?,
        12 if price == 0 => {
            world.tick();
            world.leave(who);
            world.join(name);
        }
        _ => world.tick(),
    }
    Some(())
}

#[test]
#[ignore = "slow"]
fn statements_add_up_to_what_characters_hold() {
    for seed in 0..3 {
        let ((mut world, ada, bob), mut random) = (start(), Pcg::new(seed, 0));
        let mut players = [(ada, "Ada"), (bob, "Bob")];
        for _ in 0..400 {
            players.reverse();
            step(&mut world, &mut random, players);
        }
        settle(&mut world);
        world.restart(EXPIRY);
        settle(&mut world);
        for (who, name) in players {
            let lines = ledger::read(&mut world, "ledger.statement", name).1;
            for asset in ["gold", "wood", "sword", "stone"] {
                let mut changes =
                    lines.iter().filter(|it| it["asset"] == asset).map(|it| it["change"].as_i64().unwrap());
                assert_eq!(
                    changes.try_fold(0, u64::checked_add_signed),
                    Some(world.balance(who, asset)),
                    "seed {seed}"
                );
            }
        }
        assert_eq!((world.kept(), world.supply("gold").in_flight), (vec![], 0), "seed {seed}");
    }
}

#[test]
#[ignore = "slow"]
fn random_requests_break_nothing() {
    let mut world = TestWorld::with_grid(game, 2, 2);
    world.play_randomly(1, Duration::from_secs(60), |_| {});
    world.check_invariants().unwrap();
}

#[test]
fn planted_duplications_and_losses_are_caught() {
    fn trade() {
        let (mut world, ada, bob) = trade::offered();
        [ada, bob].into_iter().for_each(|who| world.act(who, "trade.confirm", trade::seen(&world, who)).unwrap());
    }
    fn mail() {
        let (mut world, _, bob, take) = mail::sent(wood(1), 0);
        world.act(bob, "mail.take", take).unwrap();
    }
    fn market() {
        let (mut world, _, bob, buy) = market::listed();
        // Dropping the world is enough.
        world.restart_after_each_tick(false);
        world.act(bob, "market.buy", buy(1)).unwrap();
    }
    let cases: [(_, fn()); _] = [
        (["trade-duplicates", "trade-loses"], trade),
        (["mail-duplicates", "mail-loses"], mail),
        (["market-duplicates", "market-loses"], market),
    ];
    for (bug, play) in cases.into_iter().flat_map(|(bugs, play)| bugs.map(|bug| (bug, play))) {
        marchland_types::planted::install(Some(bug));
        let text = catch_unwind(play).expect_err(bug).downcast::<String>().unwrap();
        assert_eq!((text.contains("is off by"), text.contains("off by -")), (true, bug.ends_with("loses")), "{text}");
    }
}
