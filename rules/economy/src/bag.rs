//! Arranges a character's goods in slots. A bag is only a view, so no mistake here can create or lose anything.

use marchland::goods::{AssetForm, Assets, Goods, Lot};
use marchland::prelude::*;

/// A character's stacks and unique items, without their data. Currencies are only in its wallet.
#[derive(Component, Clone, Debug, Default, PartialEq, Eq)]
#[component(seen_by = owner)]
pub struct Bag {
    /// The number of slots.
    pub size: u32,
    /// The slots that are in use, numbered from 0.
    pub slots: BTreeMap<u32, Lot>,
    /// Equipped items by their place, or the first of several. They take no slot.
    pub worn: BTreeMap<String, Lot>,
    /// The character's bound items.
    pub bound: BTreeSet<ItemId>,
    /// How many things have no slot yet, for example because an upgrade has made the bag smaller.
    pub overflow: u64,
}

/// How much of a lot fits a slot, or `None` if it needs none.
fn stack_of(assets: &Assets, lot: &Lot) -> Option<u64> {
    match assets.get(&lot.asset).map(|asset| (asset.form, asset.stack)) {
        Ok((AssetForm::Currency, _)) => None,
        Ok((AssetForm::Unique, _)) => Some(1),
        Ok((AssetForm::Stack, stack)) => Some(stack.unwrap_or(u64::MAX)),
        Err(_) => Some(if lot.item.is_some() { 1 } else { u64::MAX }),
    }
}

/// The places that an item takes while it is worn at `first`. There are none if it cannot be.
fn way_of<'a>(assets: &'a Assets, first: &str, lot: &Lot) -> Vec<&'a str> {
    assets.get(&lot.asset).ok().and_then(|asset| asset.places().find(|way| way[0] == first)).unwrap_or_default()
}

impl Bag {
    /// Bounds the list of bindings, which in an old world can also name items that have left the bag.
    pub(crate) fn forget_bindings(&mut self, goods: &Goods, most: usize) {
        let excess = self.bound.len().saturating_sub(most);
        let is_away = |item: &ItemId| goods.lots.iter().all(|lot| lot.item != Some(*item));
        self.bound.extract_if(.., is_away).take(excess).for_each(drop);
    }

    /// Equips an item at a place, or where it replaces the fewest others. Those go into the bag.
    pub(crate) fn wear(&mut self, assets: &Assets, item: ItemId, place: Option<&str>) -> Result {
        let found = self.slots.extract_if(.., |_, lot| lot.item == Some(item)).next();
        // With a place, a worn item can move there.
        let worn = self.worn.extract_if(.., |_, lot| place.is_some() && lot.item == Some(item)).next();
        let found = found.map(|(slot, lot)| (Some(slot), lot)).or(worn.map(|(_, lot)| (None, lot)));
        let (slot, lot) = found.or_refuse("it is not in the bag")?;
        let asset = assets.get(&lot.asset)?;
        asset.equip.as_ref().or_refuse("it cannot be equipped")?;
        let blocks = |way: &[&str], first: &str, worn: &Lot| {
            way.contains(&first) || way_of(assets, first, worn).iter().any(|place| way.contains(place))
        };
        let ways = asset.places().filter(|way| place.is_none_or(|place| way.contains(&place)));
        let way = ways.min_by_key(|way| self.worn.iter().filter(|(first, worn)| blocks(way, first, worn)).count());
        let way = way.or_refuse("it cannot be worn there")?;
        for (_, replaced) in self.worn.extract_if(.., |first, worn| blocks(&way, first, worn)) {
            let free = slot.into_iter().chain(0..self.size).find(|slot| !self.slots.contains_key(slot));
            self.slots.insert(free.or_refuse("the bag is full")?, replaced);
        }
        self.worn.insert(way[0].to_owned(), lot);
        Ok(())
    }

    /// Keeps renamed goods in their places. An item is found by its id, which also works in a region with older rules.
    pub(crate) fn rename(&mut self, assets: &Assets, goods: &Goods) {
        for lot in self.slots.values_mut().chain(self.worn.values_mut()) {
            if !assets.get(&lot.asset).is_ok_and(|asset| asset.id == lot.asset) {
                let item = goods.lots.iter().find(|held| held.item.is_some() && held.item == lot.item);
                lot.asset = item.map_or(assets.current_id(&lot.asset), |item| &item.asset).to_owned();
            }
        }
    }

    /// This bag with exactly these goods, changed as little as possible.
    pub(crate) fn holding(mut self, assets: &Assets, goods: &Goods) -> Self {
        let mut left = BTreeMap::<_, (u64, u64)>::new();
        for (lot, stack) in goods.lots.iter().filter_map(|lot| Some((lot, stack_of(assets, lot)?))) {
            let (count, _) = left.entry((lot.item, lot.asset.clone())).or_insert((0, stack));
            *count = count.saturating_add(lot.count);
        }
        // Adds up to `wanted` to a slot that has `has`.
        let mut draw = |lot: &Lot, has: u64, wanted: u64| {
            let Some((count, stack)) = left.get_mut(&(lot.item, lot.asset.clone())) else { return has };
            let drawn = wanted.min(*count).min(*stack - has);
            *count -= drawn;
            has + drawn
        };
        // A patch can make two worn items need the same place.
        let mut taken = BTreeSet::new();
        self.worn.retain(|place, lot| {
            let way = way_of(assets, place, lot);
            let stays = !way.is_empty() && way.iter().all(|place| !taken.contains(place)) && draw(lot, 0, 1) == 1;
            if stays {
                taken.extend(way);
            }
            stays
        });
        self.slots.retain(|slot, lot| {
            lot.count = if *slot < self.size { draw(lot, 0, lot.count) } else { 0 };
            lot.count > 0
        });
        self.slots.values_mut().for_each(|lot| lot.count = draw(lot, lot.count, u64::MAX));

        let mut free = Vec::from_iter((0..self.size).rev().filter(|slot| !self.slots.contains_key(slot)));
        self.overflow = 0;
        for ((item, asset), (mut count, stack)) in left {
            while count > 0
                && let Some(slot) = free.pop()
            {
                self.slots.insert(slot, Lot { item, ..Lot::new(&asset, count.min(stack)) });
                count -= count.min(stack);
            }
            self.overflow = self.overflow.saturating_add(count);
        }
        self
    }

    /// Splits, merges or swaps.
    pub(crate) fn shift(&mut self, assets: &Assets, from: u32, to: u32, count: Option<u64>) -> Result {
        (to < self.size && to != from).or_refuse("choose another slot of the bag")?;
        let mut source = self.slots.remove(&from).or_refuse("the slot is empty")?;
        let count = count.unwrap_or(source.count);
        (1..=source.count).contains(&count).or_refuse(format!("the count must be between 1 and {}", source.count))?;
        let target = self.slots.entry(to).or_insert(Lot { count: 0, ..source.clone() });
        if (&target.asset, target.item) == (&source.asset, source.item) {
            let moved = count.min(stack_of(assets, &source).unwrap_or(0).saturating_sub(target.count));
            (moved > 0).or_refuse("the stack is full")?;
            (source.count, target.count) = (source.count - moved, target.count + moved);
        } else {
            (count == source.count).or_refuse("the slot is taken")?;
            std::mem::swap(target, &mut source);
        }
        self.slots.extend((source.count > 0).then_some((from, source)));
        Ok(())
    }
}
