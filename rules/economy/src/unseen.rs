//! The letters and sales that a player has not seen. Their events reach only a connected client.

use std::cmp::Reverse;

use marchland::goods::Lot;
use marchland::prelude::*;

use crate::book::Stall;
use crate::game_mail;
use crate::mail::MailPage;
use crate::mailbox::Mailbox;
use crate::market::MarketSold;

/// The assets of one seller's unseen sales. They fit one reply.
const ASSETS_MAX: usize = 100;

/// The reply of `mail.unread`.
#[derive(Message, Clone, Debug)]
#[message(name = "EconomyMailUnread")]
pub struct MailUnread {
    /// The letters that have arrived since `mail.list` last returned its first page.
    pub count: u32,
}

/// The reply of `market.sales`, and a row of the seller's stall until then.
#[derive(Message, Clone, Debug, Default)]
#[message(name = "EconomyMarketSales")]
pub struct MarketSales {
    /// The total for each asset since the last call, the most recently sold one last.
    pub sales: Vec<MarketSold>,
}

/// A row of a mailbox.
#[derive(Message, PartialEq, Eq)]
#[message(name = "EconomyMailListed")]
pub(crate) struct Listed {
    newest: u64,
}

#[derive(Message)]
#[message(name = "EconomyMarketTakeSales")]
struct TakeSales;

pub(crate) fn register_mail(app: &mut App) {
    app.rows::<Listed>().serve(count_unread);
    app.route("mail.unread", |ctx, who, (): ()| Ok(forward(count_unread, ctx.character(who)?.id, ())));
}

pub(crate) fn register_market(app: &mut App) {
    app.rows::<MarketSales>().serve(take_sales);
    app.route("market.sales", |ctx, who, (): ()| Ok(forward(take_sales, ctx.character(who)?.id, TakeSales)));
}

/// Ids only grow, so the newest letter of the first page separates the unread ones from the others.
pub(crate) fn note_listed(cx: &mut ServiceCtx<'_>, first_page: &MailPage) -> Result {
    match first_page.letters.first().map(|letter| Listed { newest: letter.id }) {
        listed if listed == cx.row(())? => Ok(()),
        Some(listed) => cx.put_row((), &listed),
        None => cx.remove_row::<Listed>(()),
    }
}

fn count_unread(cx: &mut ServiceCtx<'_>, mailbox: &mut Mailbox, (): ()) -> Result<MailUnread> {
    let (listed, from_game) = (cx.row::<Listed>(()), game_mail::letters(cx, Reverse(u64::MAX), game_mail::KEPT_MAX));
    let newest = listed?.map_or(0, |listed| listed.newest);
    let ids = from_game?.into_iter().map(|letter| letter.id).chain(mailbox.senders.keys().copied());
    Ok(MailUnread { count: ids.filter(|id| *id > newest).count() as u32 })
}

pub(crate) fn note_sale(cx: &mut ServiceCtx<'_>, MarketSold { lot, proceeds }: &MarketSold) -> Result {
    // A client that cannot fetch its sales announces their events, and would repeat them after the upgrade.
    if !cx.in_force(marchland::Change::PendingLists) {
        return Ok(());
    }
    let MarketSales { mut sales } = cx.row(())?.unwrap_or_default();
    let mut total = MarketSold { lot: Lot::new(&lot.asset, lot.count), proceeds: *proceeds };
    for earlier in sales.extract_if(.., |sale| sale.lot.asset == lot.asset) {
        total.lot.count = total.lot.count.saturating_add(earlier.lot.count);
        total.proceeds = total.proceeds.saturating_add(earlier.proceeds);
    }
    sales.drain(..(sales.len() + 1).saturating_sub(ASSETS_MAX));
    sales.push(total);
    cx.put_row((), &MarketSales { sales })
}

fn take_sales(cx: &mut ServiceCtx<'_>, _: &mut Stall, _: TakeSales) -> Result<MarketSales> {
    let Some(mut unseen) = cx.row::<MarketSales>(())? else { return Ok(MarketSales::default()) };
    let assets = cx.assets()?;
    unseen.sales.iter_mut().for_each(|sale| sale.lot = assets.current_lot(&sale.lot));
    cx.remove_row::<MarketSales>(()).map(|()| unseen)
}
