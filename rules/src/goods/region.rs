//! How a region's handlers move goods. Each movement withdraws shipments from one place, and ends each of them.

use marchland_region_core::INVENTORY_MAX_ITEMS;

use super::holdings::{MOVED_IN_HOOK, NO_SLOTS};
use super::{AssetForm, Goods, Lot, Place};
use crate::data::{Encoded, Terms};
use crate::mail::{Fallback, Prepared, Sender};
use crate::shipment::{Enclosure, Enclosures, Line, Party, Shipment};
use crate::{Bytes, Ctx, Entity, Error, ItemId, OrRefuse, Result};

/// What one call from the engine has done with goods. The lists only grow, so a rollback truncates them.
#[derive(Default)]
pub(crate) struct Moves {
    pub(super) lines: Vec<Line>,
    /// Each state that the goods of the current message have had.
    enclosed: Vec<Enclosures>,
    /// Entities whose goods are not shown yet.
    pub(super) changed: Vec<Entity>,
    pub(super) is_in_hook: bool,
}

impl Moves {
    #[inline]
    pub(crate) fn savepoint(&self) -> [usize; 2] {
        [self.lines.len(), self.enclosed.len()]
    }

    pub(crate) fn line_count(&self) -> usize {
        self.lines.len()
    }

    pub(crate) fn roll_back_to(&mut self, [lines, enclosed]: [usize; 2]) {
        self.lines.truncate(lines);
        self.enclosed.truncate(enclosed);
    }

    pub(super) fn enclosed(&self) -> Enclosures {
        self.enclosed.last().cloned().unwrap_or_default()
    }
}

impl Ctx<'_> {
    pub(crate) fn mint_untyped_item(&mut self, to: Entity, asset: &str, data: &Encoded, cause: &str) -> Result<ItemId> {
        self.new_item(asset, |ctx| ctx.checked_item_data(asset, data), |ctx, new| ctx.deposit(to, new, cause))
    }

    pub(crate) fn grant_untyped_item(
        &mut self,
        to: Entity,
        asset: &str,
        data: &Encoded,
        cause: &str,
    ) -> Result<ItemId> {
        self.new_item(asset, |ctx| ctx.checked_item_data(asset, data), |ctx, new| ctx.deposit_or_store(to, new, cause))
    }

    pub(super) fn new_item(
        &mut self,
        asset: &str,
        data: impl FnOnce(&Self) -> Result<Bytes>,
        deposit: impl FnOnce(&mut Self, Shipment) -> Result,
    ) -> Result<ItemId> {
        let goods = self.mintable((asset, 1))?;
        self.moving(|ctx| {
            let mut new = ctx.create(goods, None)?;
            let item = new.goods.lots[0].item.ok_or(Error::Misused("`mint_item` takes a unique asset"))?;
            new.goods.lots[0].data = data(ctx)?;
            deposit(ctx, new).map(|()| item)
        })
    }

    pub(super) fn grant_with_note(&mut self, to: Entity, goods: Goods, cause: &str, note: &str) -> Result {
        self.noting(note, |ctx| {
            ctx.moving(|ctx| ctx.create(goods, Some(to)).and_then(|new| ctx.deposit_or_store(to, new, cause)))
        })
    }

    pub(super) fn noting(&mut self, note: &str, work: impl FnOnce(&mut Self) -> Result) -> Result {
        let first = self.moves.lines.len();
        work(self).map(|()| self.moves.lines[first..].iter_mut().for_each(|line| note.clone_into(&mut line.note)))
    }

    /// The transaction around one movement.
    pub(super) fn moving<T>(&mut self, work: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        self.assets()?;
        if self.moves.is_in_hook {
            return Err(MOVED_IN_HOOK);
        }
        self.attempt(|ctx| {
            ctx.record_engine_changes();
            let value = work(ctx)?;
            ctx.take_changed().into_iter().try_for_each(|entity| ctx.show_goods(entity)).map(|()| value)
        })
    }

    pub(super) fn move_each(
        &mut self,
        from: Place,
        goods: Goods,
        end: impl Fn(&mut Self, Shipment) -> Result,
    ) -> Result {
        self.check_ledger()?;
        self.moving(|ctx| ctx.withdraw(from, goods)?.into_iter().try_for_each(|it| end(ctx, it.shipment)))
    }

    pub(super) fn mintable(&self, goods: impl Into<Goods>) -> Result<Goods> {
        self.check_ledger()?;
        let goods = goods.into();
        goods.lots.iter().try_for_each(|lot| self.rules.app.goods.assets.check_mintable(&lot.asset)).map(|()| goods)
    }

    /// Items get their initial data only if `holder` is given.
    pub(super) fn create(&mut self, wanted: Goods, holder: Option<Entity>) -> Result<Shipment> {
        let mut goods = Goods::default();
        for lot in wanted.lots {
            (lot.item.is_none() && lot.data.is_empty())
                .or_refuse("an existing item cannot be minted again; `mint_item` creates a new one with data")?;
            let asset = lot.check_count().and(self.assets()?.get(&lot.asset))?;
            if asset.form != AssetForm::Unique {
                goods.add((asset.id.as_str(), lot.count).into())?;
                continue;
            }
            (goods.lots.len() as u64 + lot.count <= INVENTORY_MAX_ITEMS as u64)
                .or_refuse(format!("at most {INVENTORY_MAX_ITEMS} items can be created at once"))?;
            for _ in 0..lot.count {
                let (item, kind) = (Some(self.raw.mint_outside()?), asset.item_kind().unwrap_or_default());
                let data = holder.map_or(Ok(Bytes::new()), |holder| self.initial_data(holder, asset))?;
                goods.lots.push(Lot { item, kind, data, ..Lot::new(&asset.id, 1) });
            }
        }
        goods.lots.iter().try_for_each(Lot::check_count).map(|()| Shipment::new(goods, Party::Nowhere, 0))
    }

    fn withdraw(&mut self, from: Place, wanted: Goods) -> Result<Vec<Enclosure>> {
        let wanted = self.rules.app.goods.assets.current(wanted);
        match from {
            _ if wanted.is_empty() => Ok(Vec::new()),
            Place::Slot(_) => Err(NO_SLOTS),
            Place::Enclosed => {
                let mut rest = self.moves.enclosed();
                let taken = rest.take(wanted)?;
                self.moves.enclosed.push(rest);
                Ok(taken)
            }
            Place::Entity(entity) => {
                let mut rest = self.goods(entity)?;
                // Goods of a retired asset can still move.
                let mut absent = wanted.lots.iter().filter(|lot| lot.item.is_none() && rest.count(&lot.asset) == 0);
                absent.try_for_each(|lot| self.assets()?.get(&lot.asset).map(drop))?;
                let shipment = Shipment::new(rest.take(wanted)?, self.party(entity), self.order_of(entity));
                self.set_goods(entity, rest)?;
                let address = self.address(entity).ok_or(Error::NoEntity(entity))?;
                Ok(vec![Enclosure { back_to: Sender::Entity { address, region: Some(self.raw.region().0) }, shipment }])
            }
        }
    }

    pub(super) fn deposit(&mut self, to: Entity, mut shipment: Shipment, cause: &str) -> Result {
        if shipment.goods.is_empty() {
            return Ok(());
        }
        self.check_room(to, &shipment.goods)?;
        let lines = shipment.arrive(&self.party(to), self.order_of(to), cause, self.now());
        let mut held = self.goods(to)?;
        held.add(shipment.goods)?;
        self.set_goods(to, held).map(|()| self.record(lines))
    }

    pub(super) fn depart(&mut self, shipment: &mut Shipment, to: &Party, cause: &str) {
        shipment.order = shipment.order.max(self.last_order());
        let lines = shipment.depart(to, cause, self.now());
        self.record(lines);
    }

    /// Runs `send` with the goods that `terms` ask for, in one transaction.
    pub(crate) fn enclosing(
        &mut self,
        (to, cause): (Party, &str),
        mut terms: Terms,
        send: impl FnOnce(&mut Self, Prepared) -> Result,
    ) -> Result {
        if terms.goods.is_empty() {
            return send(self, Prepared::new(terms, []));
        }
        self.check_ledger()?;
        self.moving(|ctx| {
            let mut enclosed = Enclosures::default();
            for (from, goods) in std::mem::take(&mut terms.goods) {
                enclosed.0.extend(ctx.withdraw(from, goods)?);
            }
            enclosed.check_size()?;
            enclosed.0.iter_mut().for_each(|it| ctx.depart(&mut it.shipment, &to, ctx.route.unwrap_or(cause)));
            send(ctx, Prepared::new(terms, enclosed.refunds()))
        })
    }

    /// Runs the handler of a message, and sends back the goods that it leaves.
    pub(crate) fn opening(&mut self, fallback: Option<&Fallback>, handle: impl FnOnce(&mut Self) -> Result) -> Result {
        self.moves.enclosed.extend(
            Some(Enclosures::of(fallback, &self.rules.app.goods.assets)).filter(|enclosed| !enclosed.is_empty()),
        );
        let result = self.caused_by(fallback.and_then(|fallback| fallback.author), handle);
        let rest = self.moves.enclosed();
        self.moves.enclosed.clear();
        result.map(|()| rest.send_back(self))
    }
}
