//! A bot that uses every plugin of the economy, for `bots --behaviour trade` and for the simulator.

use marchland::goods::{Goods, Lot};
use marchland::prelude::*;
use marchland_economy::guild_bank::BankContents;
use marchland_economy::inventory::{Bag, BagMove, BagPickUp, BagRemove};
use marchland_economy::mail::{MailBrowse, MailId, MailPage, MailSend, MailTake};
use marchland_economy::market::{
    MarketBrowse, MarketBuy, MarketCancel, MarketPage, MarketSearch, MarketSell, MarketWares,
};
use marchland_economy::trade::{TradeAsked, TradeConfirm, TradeOpen, Trading};
use marchland_economy::vendors::{VendorBrowse, VendorDeal, VendorQuote, VendorSales};
use marchland_social::ByName;

use super::COIN;

/// For each plugin, a route whose success shows that it was used.
pub const TRADER_ROUTES: [&str; 6] =
    ["bag.pick_up", "vendor.deal", "trade.confirm", "mail.take", "market.buy", "guild_bank.withdraw"];

/// One turn. It does not walk, and keeps no state, so a new session needs no special care.
pub fn trader(bot: &mut Bot<'_>) {
    follow_up(bot);
    let own = Vec::from_iter(bot.get::<Bag>().unwrap_or_default().slots);
    let (slot, lot) =
        pick(bot, &own).map_or((0, Lot::new(COIN, 3)), |(at, lot)| (at, Lot { count: lot.count.min(3), ..lot }));
    let others = Vec::from_iter(bot.names().map(|(entity, name)| (entity, name.to_owned())));
    let (partner, to) = pick(bot, &others).unwrap_or_default();
    let (roll, price) = (bot.random().below(40), u64::from(bot.random().below(4)));
    match bot.get::<Trading>() {
        Some(_) if roll == 0 => bot.call("trade.cancel", ()),
        Some(trading) if !trading.theirs.has_joined && trading.mine.has_joined && roll < 4 => {
            bot.call("trade.cancel", ())
        }
        Some(trading) if !trading.theirs.has_joined || trading.mine.has_confirmed => {}
        // Each offer voids the confirmations, so frequent ones would prevent a deal on a slow server.
        Some(trading) if trading.mine.lots.is_empty() && roll < 8 => bot.call("trade.offer", Goods::from(lot.clone())),
        Some(trading) if trading.mine.lots.is_empty() && trading.theirs.lots.is_empty() && roll >= 12 || roll >= 30 => {
        }
        Some(trading) => bot.call("trade.confirm", TradeConfirm { revision: trading.revision }),
        None if roll < 8 => bot.call("trade.open", TradeOpen { partner }),
        None => {}
    }
    match roll {
        _ if own.is_empty() && roll % 2 == 0 => bot.call("kit.claim", ()),
        20 => bot.call("bag.move", BagMove { from: slot, to: price as u32, count: Some(1) }),
        21 => {
            bot.call("bag.drop", BagRemove { lot, slot: Some(slot) });
            bot.call("bag.pick_up", BagPickUp::default());
        }
        22 => {
            let offer = ["buy_plank", "buy_plank", "sell_plank", "make_torches"][price as usize].to_owned();
            bot.call("vendor.offers", VendorBrowse::default());
            bot.call("vendor.deal", VendorDeal { offer, times: 1, items: Vec::new() });
        }
        23 | 24 => bot.call("mail.send", MailSend { to, text: "For you".into(), lots: vec![lot], price }),
        25 | 26 => bot.call("mail.list", MailBrowse::default()),
        27 | 28 => {
            bot.call("market.terms", ());
            bot.call("market.sell", MarketSell { lot, price: 1 + 4 * price });
        }
        29..32 => bot.call("market.search", MarketSearch { asset: lot.asset, ..MarketSearch::default() }),
        32 => bot.call("market.mine", ()),
        33 => bot.call("guild_bank.deposit", Goods::from(lot)),
        34 | 35 => bot.call("guild_bank.show", ()),
        36 => bot.call("vendor.quote", VendorDeal { offer: "sell_plank".into(), times: 1 + price, items: Vec::new() }),
        37 => bot.call("vendor.sold", ()),
        38 => bot.call("market.browse", MarketBrowse::default()),
        _ => {}
    }
}

/// A [`trader`] that walks, except during a trade, which needs its partner within reach.
pub fn walking_trader(bot: &mut Bot<'_>) {
    trader(bot);
    match bot.get::<Trading>() {
        Some(_) => bot.stop(),
        None => bot.walk_to(bot.position() + Vec2::X),
    }
}

fn pick<T: Clone>(bot: &mut Bot<'_>, all: &[T]) -> Option<T> {
    all.get(bot.random().below(all.len().max(1) as u32) as usize).cloned()
}

fn follow_up(bot: &mut Bot<'_>) {
    if let Some(TradeAsked { partner, .. }) = bot.events().last() {
        bot.call("trade.open", TradeOpen { partner });
    }
    for letter in bot.replies::<MailPage>("mail.list").into_iter().flatten().flat_map(|page| page.letters).take(2) {
        // Now and then it asks twice, or not at all.
        for _ in 0..[0, 1, 1, 2][bot.random().below(4) as usize] {
            bot.call("mail.take", MailTake { id: letter.id, lots: letter.lots.clone(), price: letter.price });
        }
        bot.call("mail.send_back", MailId { id: letter.id });
    }
    for page in bot.replies::<MarketPage>("market.search").into_iter().flatten() {
        pick(bot, &page.listings)
            .into_iter()
            .for_each(|it| bot.call("market.buy", MarketBuy { listing: it.id, count: it.lot.count.min(2) }));
    }
    for page in bot.replies::<MarketPage>("market.mine").into_iter().flatten() {
        pick(bot, &page.listings).into_iter().for_each(|it| bot.call("market.cancel", MarketCancel { listing: it.id }));
    }
    for quote in bot.replies::<VendorQuote>("vendor.quote").into_iter().flatten() {
        bot.call("vendor.accept", quote);
    }
    for sold in bot.replies::<VendorSales>("vendor.sold").into_iter().flatten() {
        pick(bot, &sold.sales).into_iter().for_each(|sale| bot.call("vendor.buy_back", sale));
    }
    for page in bot.replies::<MarketWares>("market.browse").into_iter().flatten() {
        let Some(ware) = pick(bot, &page.wares) else { continue };
        bot.call("market.search", MarketSearch { asset: ware.asset, ..MarketSearch::default() });
    }
    for shown in bot.replies::<BankContents>("guild_bank.show") {
        match shown {
            Ok(BankContents { lots, .. }) => {
                bot.call("guild_bank.withdraw", Goods::from_iter(lots.into_iter().take(4)))
            }
            Err(_) => bot.call("guild.create", ByName { name: format!("G{:x}", bot.entity().0) }),
        }
    }
}
