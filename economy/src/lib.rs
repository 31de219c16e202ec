//! Plugins for bags, vendors, trade, mail, a market and guild banks. They use only the public API, so a game can copy
//! one and change it. `docs/economy-plugins.md` lists their routes and limits.

// The derives refer to `::marchland`.
extern crate marchland_rules as marchland;

mod bag;
mod book;
pub mod catalogue;
pub mod guild_bank;
pub mod inventory;
pub mod mail;
pub mod market;
pub mod trade;
pub mod vendors;

use marchland::goods::{AssetForm, Binding, Goods, Lot};
use marchland::limits::{AMOUNT_MAX, MESSAGE_MAX_BYTES};
use marchland::prelude::*;

use crate::bag::Bag;
pub use crate::guild_bank::GuildBank;
pub use crate::inventory::Inventory;
pub use crate::mail::Mail;
pub use crate::market::Market;
pub use crate::trade::Trade;
pub use crate::vendors::Vendors;

/// The goods that a player has named, if its character has them and may pass them on: they are neither equipped nor
/// bound. A game's own routes should call it before they move goods to another player.
pub fn tradable(ctx: &Ctx<'_>, who: Entity, wanted: impl Into<Goods>) -> Result<Goods> {
    let (assets, bag) = (ctx.assets()?, ctx.get::<Bag>(who).ok());
    let is_bound = |lot: &Lot| {
        assets.get(&lot.asset).is_ok_and(|asset| asset.binds == Some(Binding::Pickup))
            || bag.zip(lot.item).is_some_and(|(bag, item)| bag.bound.contains(&item))
    };
    let wanted = assets.current(wanted);
    let free = unworn(ctx, who, &wanted)?.lots.into_iter().filter(|lot| !is_bound(lot));
    Goods::from_iter(free).select(wanted).or_refuse("it is bound to you")
}

/// All that a character has and does not wear, if that includes `wanted`.
fn unworn(ctx: &Ctx<'_>, who: Entity, wanted: &Goods) -> Result<Goods> {
    let (mut held, bag) = (ctx.goods(who)?, ctx.get::<Bag>(who).ok());
    held.select(wanted)?;
    held.lots.retain(|lot| bag.is_none_or(|bag| bag.worn.values().all(|worn| worn.item != lot.item)));
    held.select(wanted).or_refuse("it is equipped").map(|_| held)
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
    let (mut page, mut size) = (Vec::new(), 256);
    for entry in all {
        size += entry.encode().len() + 4;
        if page.len() == limit || size > MESSAGE_MAX_BYTES {
            return (page, Some(entry));
        }
        page.push(entry);
    }
    (page, None)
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
