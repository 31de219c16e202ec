//! The goods of a [`TestWorld`], and the proof that none are lost or duplicated.

use std::collections::BTreeSet;

use marchland_proto::goods::{Balance, Balances};
use marchland_proto::storage::{Admit, channel_message};
use marchland_region_core::{GoodsCounter, GroupId, World};

use super::{Refused, TestWorld};
use crate::audit::goods::Counter;
use crate::audit::queues::Visitor;
use crate::goods::Goods;
use crate::{CharacterId, Entity};

impl TestWorld {
    /// The goods on an entity, also while it is offline or crossing a border.
    #[must_use]
    #[track_caller]
    pub fn goods(&self, entity: Entity) -> Goods {
        let record = self.whole().entities.into_iter().find(|record| record.entity() == entity);
        self.rules.app.goods.assets.in_record(&record.expect("the entity does not exist"))
    }

    /// How much of an asset an entity holds.
    #[must_use]
    #[track_caller]
    pub fn balance(&self, entity: Entity, asset: &str) -> u64 {
        let asset = self.rules.assets().and_then(|assets| assets.need(asset)).unwrap_or_else(|error| panic!("{error}"));
        self.goods(entity).count(&asset.id)
    }

    /// Creates goods on an entity, with the cause `test`.
    #[track_caller]
    pub fn mint(&mut self, to: Entity, goods: impl Into<Goods>) {
        let goods = goods.into();
        self.run(to, move |ctx| ctx.mint(to, &goods, "test")).expect("cannot mint");
    }

    /// The totals of an asset, as `marchland verify` counts them.
    #[must_use]
    #[track_caller]
    pub fn supply(&self, asset: &str) -> Balance {
        self.balances().assets.remove(asset).expect("there is no such asset")
    }

    /// The id of a player's character.
    #[must_use]
    #[track_caller]
    pub fn character_id(&self, character: Entity) -> CharacterId {
        CharacterId(self.clients.get(&character).expect("it is not a player's character").character)
    }

    /// Erases a character with its goods, and tells the services.
    #[track_caller]
    pub fn erase(&mut self, character: Entity) {
        let region = self.client(character).kept_in.unwrap_or_else(|| self.wait_for(character));
        self.client(character).kept_in = Some(region);
        let order = Admit { character: self.character_id(character).0, erase: true, ..Admit::default() };
        self.country.tell(region, channel_message::Body::Admit(order));
        self.change_character(character, None);
        self.settle();
    }

    /// By the ids of the assets, including those of which nothing exists.
    fn balances(&self) -> Balances {
        self.count_goods(|counter, region| counter.region(region))
    }

    /// By account. Its time does not depend on the number of assets that the game declares.
    fn balances_in_use(&self) -> Balances {
        self.count_goods(|counter, region| counter.visit_region(region))
    }

    fn count_goods(&self, count_region: impl Fn(&mut Counter<'_>, &World)) -> Balances {
        let (world, mut counter) = (self.whole(), Counter::new(&self.rules));
        world.regions.iter().for_each(|region| count_region(&mut counter, region));
        world.entities.iter().for_each(|record| counter.entity(record));
        world.messages.iter().for_each(|(to, message)| counter.message(*to, message));
        world.records.iter().for_each(|(key, value)| counter.record(key, value));
        let ledgers = || world.regions.iter().map(|region| region.ledger());
        let items = [ledgers().map(|it| it.minted).sum(), ledgers().map(|it| it.destroyed).sum()];
        let mut all = Balances::of([(GroupId(0), &counter.finish())].into_iter(), |_, _| 0, items);
        all.items.extend(world.entities.iter().flat_map(|it| &it.inventory.items).map(|it| (it.item.0, false)));
        all
    }

    pub(super) fn check_goods(&self) -> Result<(), Refused> {
        if !self.rules.app.goods.is_on {
            return Ok(());
        }
        let mut balances = self.balances_in_use();
        // The accounts of a renamed asset balance only in sum.
        if balances.assets.values().any(|balance| balance.surplus() != 0) {
            balances = self.balances();
        }
        let Balances { assets, items, items_expected } = balances;
        if let Some((asset, balance)) = assets.iter().find(|(_, balance)| balance.surplus() != 0) {
            return Err(Refused(format!("{asset} is off by {}: {balance:?}", balance.surplus())));
        }
        let found = [items.len(), BTreeSet::from_iter(items.iter().map(|(item, _)| item)).len()];
        match found.map(|count| count as i128) {
            found if found == [items_expected; 2] => Ok(()),
            [all, distinct] => {
                Err(Refused(format!("{all} items with {distinct} ids exist, but {items_expected} should")))
            }
        }
    }
}
