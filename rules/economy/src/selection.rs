//! Decides which of a character's goods a request means, and whether it may part with them.

use marchland::goods::{Binding, BoundTo, Goods, Lot};
use marchland::prelude::*;

use crate::bag::Bag;
use crate::details;

/// The goods that a player has named, if its character has them and may pass them on: they are neither equipped nor
/// bound. A game's own routes should call it before they move goods to another player.
pub fn tradable(ctx: &Ctx<'_>, who: Entity, wanted: impl Into<Goods>) -> Result<Goods> {
    tradable_within(ctx, who, wanted.into(), None)
}

/// The same, but items that are bound to `account` count as free.
pub(crate) fn tradable_within(ctx: &Ctx<'_>, who: Entity, wanted: Goods, account: Option<BoundTo>) -> Result<Goods> {
    let assets = ctx.assets()?;
    let is_free = |lot: &Lot| {
        let binds_on_pickup = assets.get(&lot.asset).is_ok_and(|asset| asset.binds == Some(Binding::Pickup));
        !binds_on_pickup && !details::is_bound(ctx, who, lot) || account.is_some() && lot.bound_to() == account
    };
    let wanted = assets.current(wanted);
    let free = Goods::from_iter(unworn(ctx, who, &wanted)?.lots.into_iter().filter(is_free));
    free.select(&wanted).or_refuse("it is bound to you")?;
    choose(free, &wanted)
}

/// All that a character has and does not wear, if that includes `wanted`.
pub(crate) fn unworn(ctx: &Ctx<'_>, who: Entity, wanted: &Goods) -> Result<Goods> {
    crate::trade::check_not_ending(ctx, who)?;
    let mut held = ctx.goods(who)?;
    let bag = ctx.get::<Bag>(who).ok();
    held.select(wanted)?;
    held.lots.retain(|lot| bag.is_none_or(|bag| bag.worn.values().all(|worn| worn.item != lot.item)));
    held.select(wanted).or_refuse("it is equipped").map(|_| held)
}

/// [`Goods::select`] for a player's request.
pub(crate) fn choose(from: Goods, wanted: &Goods) -> Result<Goods> {
    let taken = from.select(wanted)?;
    let named = Vec::from_iter(wanted.lots.iter().filter_map(|lot| lot.item));
    check_unambiguous(from, &taken, &named).map(|()| taken)
}

/// Refuses if a count has selected an item, and left one that differs. The server cannot know which is worth more.
pub(crate) fn check_unambiguous(from: Goods, taken: &Goods, named: &[ItemId]) -> Result {
    let rest = from.without(taken)?;
    let mut unnamed = taken.lots.iter().filter(|lot| lot.item.is_some_and(|it| !named.contains(&it)));
    match unnamed.find(|lot| rest.lots.iter().any(|other| other.asset == lot.asset && other.data != lot.data)) {
        Some(lot) => refuse(format!("you have more than one {}, and they differ: choose the item", lot.asset)),
        None => Ok(()),
    }
}
