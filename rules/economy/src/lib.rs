//! Plugins for bags, vendors, trade, mail, a market and guild banks. A game changes them through [`EconomyHooks`].
//! `docs/economy-plugins.md` lists their routes and limits.

// The derives refer to `::marchland`.
extern crate marchland_rules as marchland;

mod bag;
mod book;
mod browse;
mod bulletin;
mod buy_back;
pub mod catalogue;
mod deals;
mod details;
mod game_mail;
pub mod guild_bank;
mod hooks;
pub mod inventory;
pub mod mail;
mod mailbox;
pub mod market;
mod migrate;
mod quotes;
mod reach;
mod selection;
pub mod trade;
mod trade_requests;
mod trade_table;
mod unseen;
pub mod vendors;

use marchland::goods::{AssetForm, Binding, Goods, Lot};
use marchland::limits::AMOUNT_MAX;
use marchland::prelude::*;

pub use crate::guild_bank::GuildBank;
pub use crate::hooks::{EconomyHooks, Exchange, Way};
pub use crate::inventory::Inventory;
pub use crate::mail::Mail;
pub use crate::market::Market;
pub use crate::reach::can_reach;
pub use crate::selection::tradable;
pub use crate::trade::Trade;
pub use crate::vendors::Vendors;

/// Stops a player from piling up goods that do not fit: `is_same` picks those that its request would add to.
fn check_none_waiting(ctx: &Ctx<'_>, who: Entity, is_same: impl Fn(&Lot) -> bool) -> Result {
    match ctx.waiting_goods(who).lots.into_iter().find(is_same) {
        Some(lot) => refuse(format!("first make room for the {} that is waiting for you", lot.asset)),
        None => Ok(()),
    }
}

/// The name of the character whose id is a key, for staff.
fn key_owner(cx: &ServiceCtx<'_>, key: &str) -> Result<String> {
    cx.display_name(CharacterId(key.parse().unwrap_or_default()))
}

fn check_some(goods: &Goods) -> Result {
    (!goods.is_empty()).or_refuse("the request names no goods")
}

fn product(a: u64, b: u64) -> Result<u64> {
    a.checked_mul(b).filter(|total| *total <= AMOUNT_MAX).or_refuse(format!("the total must not exceed {AMOUNT_MAX}"))
}

/// Ids follow the clock, so a world that is restored from a backup does not use those of the lost time again.
fn next_id(last: &mut u64, now: Time) -> u64 {
    *last = (*last + 1).max(now.unix_ms() * 1000);
    *last
}

/// As many as fit a reply, at most `limit`, and the first of the rest.
fn page<M: Message>(all: impl IntoIterator<Item = M>, limit: usize) -> (Vec<M>, Option<M>) {
    marchland_social::extend::fitting(all, limit, 256)
}

/// Starts all reads before it reports the first error, so that the handler needs only one more run.
fn read_all<T>(reads: impl Iterator<Item = Result<T>>) -> Result<Vec<T>> {
    Vec::from_iter(reads).into_iter().collect()
}

/// Names are looked up and never stored, so renames and erasures need no handler. An erased character has none.
fn name_of(cx: &ServiceCtx<'_>, id: CharacterId) -> Result<String> {
    Ok(cx.standing(id)?.and_then(|found| found.name).unwrap_or_default())
}

fn seconds(duration: Duration) -> String {
    format!("{} s", duration.as_secs_f64())
}

fn check_payable(cx: &ServiceCtx<'_>, priced_in: &str, currency: &str) -> Result {
    (cx.assets()?.current_id(priced_in) == currency)
        .or_refuse(format!("its price is in {priced_in}, but the game now uses {currency}"))
}

fn check_currency(app: &mut App, id: &'static str) {
    app.check(move |rules| {
        let asset = rules.assets()?.need(id)?;
        (asset.id == id).or_refuse(format!("its currency `{id}` is now called `{}`", asset.id))?;
        let is_money = asset.form != AssetForm::Unique && asset.binds != Some(Binding::Pickup);
        is_money.or_refuse(format!("`{id}` cannot be its currency, because it is unique or bound"))
    });
}
