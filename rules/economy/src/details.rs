//! Shows a player the data and bindings of its items, and keeps [`Bag::bound`] in step with the items' own bindings.

use marchland::goods::{BoundTo, Lot};
use marchland::prelude::*;

use crate::bag::Bag;

/// JSON is left out once the component has this size.
const SHOWN_MAX_BYTES: usize = 4000;
/// An entry without its JSON.
const ENTRY_MAX_BYTES: usize = 24;

/// What [`Bag`] leaves out. A character has it while any of its items has data or is bound.
#[derive(Component, Clone, Debug, Default, PartialEq, Eq)]
#[component(name = "EconomyBagDetails", seen_by = owner)]
pub struct BagDetails {
    /// The equipped ones come first.
    pub items: Vec<ItemDetails>,
}

/// One of those items.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "EconomyItemDetails")]
pub struct ItemDetails {
    /// As in the bag.
    pub item: ItemId,
    /// It changes with the data.
    pub revision: u32,
    /// The data. If it is empty, it did not fit, and `assets.describe` returns it.
    pub json: String,
    /// Whether the item itself is bound. Its asset may also bind on pickup.
    pub is_bound: bool,
}

fn shown<'a>(ctx: &'a Ctx<'_>, who: Entity) -> &'a [ItemDetails] {
    ctx.get::<BagDetails>(who).map_or(&[], |details| &details.items)
}

/// An edit of [`Bag::bound`] since the item was last shown wins over the item's own binding.
pub(crate) fn is_bound(ctx: &Ctx<'_>, who: Entity, lot: &Lot) -> bool {
    let Some(item) = lot.item else { return false };
    let is_listed = ctx.get::<Bag>(who).is_ok_and(|bag| bag.bound.contains(&item));
    let was_listed = shown(ctx, who).iter().any(|it| it.item == item && it.is_bound);
    if is_listed == was_listed { lot.bound_to().is_some() } else { is_listed }
}

/// Runs before `bag` replaces the character's.
pub(crate) fn show(ctx: &mut Ctx<'_>, who: Entity, bag: &mut Bag) -> Result {
    let assets = ctx.assets()?;
    let old = shown(ctx, who).to_vec();
    let mut lots = ctx.goods(who)?.lots;
    lots.retain(|lot| {
        lot.item.is_some() && (assets.has_data(&lot.asset) || lot.bound_to().is_some() || is_bound(ctx, who, lot))
    });
    lots.sort_by_key(|lot| bag.worn.values().all(|worn| worn.item != lot.item));
    // An item that has left has taken its binding along.
    old.iter().filter(|it| it.is_bound).for_each(|it| _ = bag.bound.remove(&it.item));

    let mut items = Vec::new();
    let mut room = SHOWN_MAX_BYTES.checked_sub(ENTRY_MAX_BYTES * lots.len());
    for (item, lot) in lots.iter().filter_map(|lot| Some((lot.item?, lot))) {
        let is_bound = is_bound(ctx, who, lot);
        if is_bound != lot.bound_to().is_some() {
            ctx.bind(who, item, is_bound.then_some(BoundTo::character(ctx, who)?))?;
        }
        bag.bound.extend(is_bound.then_some(item));
        let revision = assets.data_revision(lot);
        let known = old.iter().find(|it| it.item == item && it.revision == revision && !it.json.is_empty());
        let json = room.map(|_| known.map_or_else(|| assets.data_json(lot).to_string(), |it| it.json.clone()));
        room = room.zip(json.as_ref()).and_then(|(room, json)| room.checked_sub(json.len()));
        items.push(ItemDetails { item, revision, json: room.and(json).unwrap_or_default(), is_bound });
    }
    if items == old {
        Ok(())
    } else if items.is_empty() {
        ctx.remove::<BagDetails>(who).map(drop)
    } else {
        ctx.insert(who, BagDetails { items })
    }
}
