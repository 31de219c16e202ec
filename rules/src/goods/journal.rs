//! A region's lines on their way to the ledger. They are stored in the same transaction as their movement, and sent in
//! batches, so a tick never waits for the ledger.

use std::collections::BTreeSet;

use marchland_region_core::{Destruction, GoodsChange, Record, World};

use super::holdings::Holdings;
use super::ledger::filing;
use super::line::Append;
use super::{AssetForm, LineClass};
use crate::data::Stored;
use crate::delivery::batches::{Batches, Packed};
use crate::delivery::mailbox::Mailbox;
use crate::mail::{Mail, Parcel};
use crate::shipment::{Line, Party, Shipment};
use crate::{Ctx, Entity, Error, ItemId, Message, Result};

/// With so many unsent messages, about 16,000 lines, the region refuses new movements.
const UNSENT_MAX: usize = 256;

#[derive(Message, Default)]
#[message(name = "MarchlandJournal")]
pub(crate) struct Journal {
    unsent: Vec<Packed>,
    /// That of the region's last line.
    order: u64,
}

impl Journal {
    fn of(world: &World) -> Option<&Self> {
        world.resource::<Stored<Self>>().map(|stored| &stored.0)
    }

    pub(crate) fn unsent(world: &World) -> impl Iterator<Item = Mail> {
        Self::of(world).into_iter().flat_map(|journal| &journal.unsent).map(Packed::mail)
    }

    pub(crate) fn unsent_since_ms(world: &World) -> Option<u64> {
        Self::of(world)?.unsent.first()?.first_written_ms()
    }

    pub(crate) fn check_room(world: &World) -> Result {
        if Self::of(world).is_some_and(|it| it.unsent.len() >= UNSENT_MAX) { Err(Error::Congested) } else { Ok(()) }
    }
}

impl Batches for Journal {
    fn batches(&self) -> &[Packed] {
        &self.unsent
    }

    fn batches_mut(&mut self) -> &mut Vec<Packed> {
        &mut self.unsent
    }

    fn mails(ctx: &Ctx<'_>, batch: &Packed) -> Vec<Mail> {
        filing::mails(ctx.rules, ctx.layout(), batch.lines())
    }
}

impl Ctx<'_> {
    pub(crate) fn check_ledger(&self) -> Result {
        Journal::check_room(&self.raw)
    }

    pub(crate) fn party(&self, entity: Entity) -> Party {
        Party::entity(entity, self.character_id(entity))
    }

    pub(super) fn last_order(&self) -> u64 {
        self.moves.lines.last().map(|line| line.order).or(Journal::of(&self.raw).map(|it| it.order)).unwrap_or(0)
    }

    pub(super) fn order_of(&self, entity: Entity) -> u64 {
        self.holdings(entity).map_or(0, |holdings| holdings.order).max(self.last_order())
    }

    pub(super) fn record(&mut self, lines: Vec<Line>) {
        self.moves.lines.extend(lines);
    }

    /// The entities whose goods have changed. They take the order of the last line with them to other regions.
    pub(super) fn take_changed(&mut self) -> Vec<Entity> {
        let mut changed = std::mem::take(&mut self.moves.changed);
        changed.sort_unstable();
        changed.dedup();
        changed.retain(|entity| self.raw.slot_of(*entity).is_some());
        for &entity in &changed {
            let order = self.order_of(entity);
            self.change_holdings(entity, |holdings| holdings.order = order);
        }
        self.moves.changed.clear();
        changed
    }

    /// Writes the lines for despawns, for the older methods of items, and for a wrapped game. Those have happened, so
    /// a failing hook cannot undo them.
    pub(crate) fn record_engine_changes(&mut self) {
        if !self.moves.is_in_hook && self.raw.has_goods_changes() {
            while let Some(change) = self.raw.next_goods_change() {
                self.record_change(change);
            }
            for entity in self.take_changed() {
                let show = |ctx: &mut Self| ctx.run_or_postpone_goods(entity, |it| it.show_goods(entity));
                if let Err(error) = self.timed("showing goods", show) {
                    self.log_failure("showing goods", &error);
                }
            }
        }
    }

    fn record_change(&mut self, change: GoodsChange) {
        let (assets, now) = (&self.rules.app.goods.assets, self.now());
        let lines = match change {
            GoodsChange::Moved(item, from, to) => {
                let cause = from.map_or("created", |_| to.map_or("destroyed", |_| "moved"));
                self.move_binding(item.item, from, to);
                self.moves.changed.extend(from.into_iter().chain(to));
                let [(from, order), (to, after)] =
                    [from, to].map(|it| it.map_or((Party::Nowhere, 0), |it| (self.party(it), self.order_of(it))));
                Shipment::new(assets.lot_of(&item).into(), from, order).arrive(&to, after, cause, now)
            }
            GoodsChange::Destroyed(record, Destruction::Despawned) => self.burn_all(&record, "despawned"),
            GoodsChange::Destroyed(record, Destruction::Cleared) => self.burn_all(&record, "instance closed"),
            GoodsChange::Destroyed(record, Destruction::Erased) => self.burn_all(&record, "character erased"),
        };
        self.record(lines.into_iter().map(|line| Line { by_engine: true, ..line }).collect());
    }

    /// Follows an item that the engine has moved or destroyed.
    fn move_binding(&mut self, item: ItemId, from: Option<Entity>, to: Option<Entity>) {
        let Some((from, owner)) = from.and_then(|it| Some((it, *self.holdings(it)?.bound.get(&item)?))) else { return };
        self.change_holdings(from, |holdings| _ = holdings.bound.remove(&item));
        if let Some(to) = to {
            self.change_holdings(to, |holdings| _ = holdings.bound.insert(item, owner));
        }
    }

    fn burn_all(&mut self, record: &Record, cause: &str) -> Vec<Line> {
        for call in record.get::<Stored<Mailbox>>().into_iter().flat_map(|mailbox| mailbox.0.waiting) {
            Parcel::from(call).write_off(self, cause);
        }
        let from = Party::entity(record.entity(), record.identity.character);
        let order = record.get::<Stored<Holdings>>().map_or(0, |holdings| holdings.0.order);
        let mut all = Shipment::new(self.rules.app.goods.assets.in_record(record), from, order);
        all.arrive(&Party::Nowhere, self.last_order(), cause, self.now())
    }

    /// Stores the lines of one call from the engine, with one copy of the resource.
    pub(crate) fn store_lines(&mut self) {
        if self.moves.lines.is_empty() {
            return;
        }
        let order = self.last_order();
        let mut lines = std::mem::take(&mut self.moves.lines);
        self.mark_purchases(&mut lines);
        for line in lines.iter().filter(|line| line.is_mint()) {
            self.note_minted(&line.lot.asset);
        }
        let journal = self.batches_mut::<Journal>();
        journal.order = order;
        Append::pack(&mut journal.unsent, lines);
        self.send_batches_soon::<Journal>();
    }

    fn mark_purchases(&self, lines: &mut [Line]) {
        let is_payment = |line: &&Line| {
            line.is_burn()
                && matches!(line.from, Party::Character { .. })
                && self.rules.app.goods.assets.get(&line.lot.asset).is_ok_and(|it| it.form == AssetForm::Currency)
        };
        let causes = BTreeSet::from_iter(lines.iter().filter(is_payment).map(|line| line.cause.clone()));
        for line in lines.iter_mut().filter(|line| causes.contains(&line.cause)) {
            line.class.get_or_insert(LineClass::Purchase);
        }
    }

    pub(crate) fn send_lines(&mut self, are_due: bool) {
        self.send_batches::<Journal>(are_due);
    }
}
