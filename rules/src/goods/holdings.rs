//! The goods on an entity. Its unique items are in the engine's inventory, and its amounts in a private component.

use std::collections::BTreeMap;

use marchland_region_core::{INVENTORY_MAX_ITEMS, Record};

use super::waiting::Scan;
use super::{AssetForm, Assets, BoundTo, Goods, Lot};
use crate::data::Stored;
use crate::limits::HELD_ASSETS_MAX;
use crate::{Component, Ctx, Entity, Error, Item, ItemId, Message, Result, SavedCharacter, refuse};

pub(super) const NO_SLOTS: Error = Error::Misused("only a service's key has slots; a region keeps goods on entities");

pub(super) const MOVED_IN_HOOK: Error =
    Error::Misused("`on_goods_changed` cannot move goods; send the entity a message instead");

#[derive(Message, Clone, Default)]
#[message(name = "MarchlandHoldings")]
pub(crate) struct Holdings {
    pub(super) amounts: BTreeMap<String, u64>,
    /// That of its last line in the ledger.
    pub(super) order: u64,
    /// A copy of the first lots in its depot, less those that it has claimed.
    pub(crate) waiting: Goods,
    pub(super) bound: BTreeMap<ItemId, BoundTo>,
    /// They are on their way from its depot, and no other goods may take their room.
    pub(super) claimed: Vec<Lot>,
    pub(super) scan: Scan,
    /// The number of the last errand that has confiscated from it, and how much that took.
    pub(super) last_errand: u64,
    pub(super) last_taken: u64,
}

impl Holdings {
    pub(crate) fn renamed(&self, assets: &Assets) -> Self {
        let amounts = assets.held(Some(self), &[]).lots.into_iter().map(|lot| (lot.asset, lot.count)).collect();
        let claimed = self.claimed.iter().map(|lot| assets.current_lot(lot)).collect();
        Self { amounts, waiting: assets.current(&self.waiting), claimed, ..self.clone() }
    }

    /// Keeps the amounts and bindings of these goods, and returns their items.
    pub(super) fn replace(&mut self, goods: Goods) -> Vec<Item> {
        let items = || goods.lots.iter().filter_map(|lot| Some((lot.item?, lot)));
        let amounts = goods.lots.iter().filter(|lot| lot.item.is_none());
        self.amounts = amounts.map(|lot| (lot.asset.clone(), lot.count)).collect();
        self.bound = items().filter_map(|(item, lot)| Some((item, lot.bound_to()?))).collect();
        items().map(|(item, lot)| Item { item, kind: lot.kind, data: lot.own_data() }).collect()
    }
}

/// A character's currencies and stacks, for its player. It is a copy: changing it moves no goods.
#[derive(Component, Clone, Debug, Default, PartialEq, Eq)]
#[component(seen_by = owner)]
pub struct Wallet {
    /// By the asset's id. An amount of zero is left out.
    pub amounts: BTreeMap<String, u64>,
    /// The first of the goods that arrive as soon as the character has room.
    pub waiting: Vec<Lot>,
}

impl Assets {
    pub(super) fn held(&self, holdings: Option<&Holdings>, items: &[Item]) -> Goods {
        let amounts = holdings.iter().flat_map(|it| &it.amounts).map(|(asset, count)| Lot::new(asset, *count));
        let lot =
            |item: &Item| self.lot_of(item).with_binding(holdings.and_then(|it| it.bound.get(&item.item).copied()));
        self.current(Goods::from_iter(amounts.chain(items.iter().map(lot))))
    }

    pub(crate) fn in_record(&self, record: &Record) -> Goods {
        self.held(record.get::<Stored<Holdings>>().as_ref().map(|it| &it.0), &record.inventory.items)
    }
}

impl SavedCharacter<'_> {
    /// See [`Ctx::goods`].
    #[must_use]
    pub fn goods(&self) -> Goods {
        self.rules.app.goods.assets.in_record(self.record)
    }
}

impl Ctx<'_> {
    pub(super) fn check_free_room(&self, entity: Entity, goods: Goods) -> Result {
        let assets = self.assets()?;
        let mut goods = assets.current(goods);
        let mut all = self.goods(entity)?;
        goods.lots.iter_mut().filter(|lot| lot.item.is_some()).for_each(|lot| lot.count = 1);
        all.add(goods.clone())?;
        if let Some(lot) = goods.lots.iter().find(|lot| all.count(&lot.asset) > assets.limit(&lot.asset)) {
            return refuse(format!("there is no room for more than {} {:.32}", assets.limit(&lot.asset), lot.asset));
        }
        let is_unique =
            |lot: &&Lot| lot.item.is_some() || assets.get(&lot.asset).is_ok_and(|it| it.form == AssetForm::Unique);
        let (items, amounts): (Vec<_>, Vec<_>) = all.lots.iter().partition(is_unique);
        if items.iter().map(|lot| u128::from(lot.count)).sum::<u128>() > INVENTORY_MAX_ITEMS as u128 {
            return refuse(format!("there is no room for more than {INVENTORY_MAX_ITEMS} items"));
        }
        if amounts.len() > HELD_ASSETS_MAX {
            return refuse(format!("there is no room for more than {HELD_ASSETS_MAX} different currencies and stacks"));
        }
        self.check_held_data(&all)?;
        self.rules.app.goods.room_checks.iter().try_for_each(|check| check(self, entity, &goods))
    }

    /// [`Ctx::check_room`] for the methods that are older than assets.
    pub(crate) fn check_room_for_item(&self, entity: Entity, kind: u32) -> Result {
        let Ok(assets) = self.assets() else { return Ok(()) };
        // The engine reports its own limit.
        if self.raw.items(entity).len() >= INVENTORY_MAX_ITEMS {
            return Ok(());
        }
        self.check_ledger()?;
        self.check_room(entity, assets.lot_of(&Item { item: ItemId(0), kind, data: crate::Bytes::new() }))
    }

    pub(super) fn holdings(&self, entity: Entity) -> Option<&Holdings> {
        self.raw.get::<Stored<Holdings>>(entity).map(|stored| &stored.0)
    }

    pub(super) fn change_holdings(&mut self, entity: Entity, change: impl FnOnce(&mut Holdings)) {
        let mut holdings = self.holdings(entity).cloned().unwrap_or_default();
        change(&mut holdings);
        self.raw.set(entity, Stored(holdings));
        self.moves.changed.push(entity);
    }

    pub(super) fn set_goods(&mut self, entity: Entity, goods: Goods) -> Result {
        let mut new = self.holdings(entity).cloned().unwrap_or_default();
        let items = new.replace(goods);
        if items != self.raw.items(entity) {
            self.raw.set_items(entity, items)?;
        }
        self.change_holdings(entity, |holdings| *holdings = new);
        Ok(())
    }

    /// Updates the components that show an entity's goods.
    pub(crate) fn show_goods(&mut self, entity: Entity) -> Result {
        let was_in_hook = std::mem::replace(&mut self.moves.is_in_hook, true);
        let mut hooks = self.rules.app.goods.changed.iter();
        let result = self.attempt_guarded(entity, |ctx| {
            hooks.try_for_each(|hook| (hook.run)(ctx, entity))?;
            // It would run again for its own changes, without end.
            if ctx.raw.has_goods_changes() { Err(MOVED_IN_HOOK) } else { Ok(()) }
        });
        self.moves.is_in_hook = was_in_hook;
        result?;
        let Some(character) = self.character_id(entity) else { return Ok(()) };
        self.claim_waiting(entity, character)?;
        let Holdings { amounts, waiting, .. } = self.holdings(entity).cloned().unwrap_or_default();
        let wallet = Wallet { amounts, waiting: waiting.lots };
        if self.get(entity) == Ok(&wallet) { Ok(()) } else { self.insert(entity, wallet) }
    }

    /// An entity has arrived, or the rules have changed.
    pub(crate) fn catch_up_goods(&mut self, entity: Entity) -> Result {
        self.record_engine_changes();
        let may_be_renamed = self.rename_holdings(entity);
        for hook in &self.rules.app.goods.conversions {
            let convert = |ctx: &mut Self| ctx.run_or_postpone_goods(entity, |it| (hook.run)(it, entity));
            if let Err(error) = self.timed(hook.name, convert) {
                self.list_failure(hook.name, Some(entity), &error);
            }
        }
        if may_be_renamed || self.rules.app.goods.is_on && self.character_id(entity).is_some() {
            self.run_or_postpone_goods(entity, |ctx| ctx.show_goods(entity))?;
        }
        Ok(())
    }

    fn rename_holdings(&mut self, entity: Entity) -> bool {
        let assets = &self.rules.app.goods.assets;
        if assets.renamed.is_empty() {
            return false;
        }
        let Some(old) = self.holdings(entity) else { return false };
        let new = old.renamed(assets);
        self.raw.set(entity, Stored(new))
    }
}
