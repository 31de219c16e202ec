//! How a service's handlers keep and move goods.

use marchland_types::planted;

use super::enclosure::letter;
use super::ledger::Ledger;
use super::{Assets, Goods, Lot, Place};
use crate::data::Terms;
use crate::effort::STEPS_PER_LOT;
use crate::limits::{SLOT_LOTS_MAX, STATE_MAX_BYTES};
use crate::mail::{Address, Draft, Mail, Prepared, Sender, check_key};
use crate::shipment::{Enclosure, Enclosures, Party, Shipment, Slot};
use crate::{CharacterId, Error, Message, OrRefuse, Result, ServiceCtx};

const NO_ENTITIES: Error = Error::Misused("a service keeps goods in slots; use `give` to reach a character");

/// Planted: what one of the plugins gives is sent twice, or not at all. A plugin's own code cannot do either.
fn planted_copies(cause: &str) -> usize {
    let (doubles, loses) = match cause {
        "trade" => (planted!("trade-duplicates"), planted!("trade-loses")),
        "mail" => (planted!("mail-duplicates"), planted!("mail-loses")),
        "market" => (planted!("market-duplicates"), planted!("market-loses")),
        _ => (false, false),
    };
    1 + usize::from(doubles) - usize::from(loses)
}

impl<'a> ServiceCtx<'a> {
    /// See [`Ctx::assets`](crate::Ctx::assets).
    pub fn assets(&self) -> Result<&'a Assets> {
        self.rules.assets()
    }

    /// The goods in one of this key's slots, or those that are still [enclosed](Place::Enclosed) in the message.
    pub fn goods(&self, at: impl Into<Place>) -> Result<Goods> {
        match at.into() {
            Place::Slot(name) => Ok(self.slot(&name)?.goods),
            Place::Enclosed => self.moves.enclosed.goods(),
            Place::Entity(_) => Err(NO_ENTITIES),
        }
    }

    /// This key's first `limit` slots in the order of their names, starting at `from`.
    pub fn slots(&self, from: &str, limit: usize) -> Result<Vec<(String, Goods)>> {
        let assets = self.assets()?;
        Ok(self.rows::<Slot>(from, limit)?.into_iter().map(|slot| (slot.name, assets.current(slot.goods))).collect())
    }

    /// Moves goods from a slot or from the message into a slot. It is a refusal if any are missing, or do not fit.
    pub fn transfer(
        &mut self,
        from: impl Into<Place>,
        to: impl AsRef<str>,
        goods: impl Into<Goods>,
        cause: &str,
    ) -> Result {
        self.move_each(from.into(), goods.into(), |cx, shipment| {
            cx.deposit(to.as_ref(), shipment, cause)?;
            cx.goods(to.as_ref())?.lots.iter().try_for_each(Lot::check_count)
        })
    }

    /// See [`Ctx::burn`](crate::Ctx::burn). Only regions can mint.
    pub fn burn(&mut self, from: impl Into<Place>, goods: impl Into<Goods>, cause: &str) -> Result {
        self.move_each(from.into(), goods.into(), |cx, mut shipment| {
            cx.moves.lines.extend(shipment.arrive(&Party::Nowhere, 0, cause, cx.now()));
            Ok(())
        })
    }

    /// See [`Ctx::give`](crate::Ctx::give). Goods for the caller arrive before the reply.
    pub fn give(&mut self, from: impl Into<Place>, to: CharacterId, goods: impl Into<Goods>, cause: &str) -> Result {
        self.move_each(from.into(), goods.into(), |cx, mut shipment| {
            cx.moves.lines.extend(shipment.depart(&Party::Character { id: to }, cause, cx.now()));
            if let Party::Key { slot, .. } = &shipment.from
                && let Some(id) = cx.moves.slots.get(slot).and_then(|slot| slot.source).filter(|id| *id != to)
            {
                shipment.from = Party::Character { id };
            }
            let parts = std::iter::repeat_n(shipment.parts(cause), planted_copies(cause));
            parts.flatten().try_for_each(|part| cx.post(letter(to, &part)))
        })
    }

    pub(super) fn slot(&self, name: &str) -> Result<Slot> {
        self.assets().and(check_key(name))?;
        let found = self.moves.slots.get(name).map_or_else(|| self.row(name), |slot| Ok(Some(slot.clone())))?;
        let slot = found.unwrap_or_else(|| Slot { name: name.to_owned(), ..Slot::default() });
        // A slot is also decoded and encoded.
        self.effort.add(4 * STEPS_PER_LOT * slot.goods.lots.len());
        Ok(Slot { goods: self.assets()?.current(slot.goods), ..slot })
    }

    /// The transaction around one movement. A handler may ignore its error and continue.
    pub(super) fn moving(&mut self, work: impl FnOnce(&mut Self) -> Result) -> Result {
        let (enclosed, lines, posts) = (self.moves.enclosed.clone(), self.moves.lines.len(), self.out.posts.len());
        let (result, slots) = (work(self), std::mem::take(&mut self.moves.slots));
        if result.is_err() {
            self.moves.enclosed = enclosed;
            self.moves.lines.truncate(lines);
            self.out.posts.truncate(posts);
            return result;
        }
        for (name, mut slot) in slots {
            slot.order = self.moves.lines[lines..].iter().map(|line| line.order).fold(slot.order, u64::max);
            let old = self.row::<Slot>(&name).expect("the movement has read the slot");
            self.index_slot(&self.mail.to, old.as_ref(), &slot);
            let written = if slot.goods.is_empty() { self.remove_row::<Slot>(name) } else { self.put_row(name, &slot) };
            written.expect("the slot's name and size were checked");
        }
        Ok(())
    }

    pub(super) fn move_each(
        &mut self,
        from: Place,
        goods: Goods,
        end: impl Fn(&mut Self, Shipment) -> Result,
    ) -> Result {
        self.moving(|cx| cx.withdraw(from, goods)?.into_iter().try_for_each(|it| end(cx, it.shipment)))
    }

    fn withdraw(&mut self, from: Place, wanted: Goods) -> Result<Vec<Enclosure>> {
        let ledger = self.group_of(Address::of::<Ledger>("").hash());
        let wanted = self.rules.app.goods.assets.current(wanted);
        match from {
            _ if wanted.is_empty() => Ok(Vec::new()),
            _ if self.conditions.congested.contains(&ledger) => Err(Error::Congested),
            Place::Entity(_) => Err(NO_ENTITIES),
            Place::Enclosed => self.moves.enclosed.take(wanted),
            Place::Slot(name) => {
                let (mut slot, address) = (self.slot(&name)?, self.mail.to.clone());
                let shipment = Shipment::new(slot.goods.take(wanted)?, Party::slot(&address, &name), slot.order);
                self.moves.slots.insert(name, slot);
                Ok(vec![Enclosure { back_to: Sender::Key { address }, shipment }])
            }
        }
    }

    pub(super) fn deposit(&mut self, name: &str, shipment: Shipment, cause: &str) -> Result {
        let mut shipment = shipment.renamed(self.assets()?);
        self.notify_if_retired(self.mail.to.clone());
        let mut slot = self.slot(name)?;
        self.moves.lines.extend(shipment.arrive(&Party::slot(&self.mail.to, name), slot.order, cause, self.now()));
        // The plugins' services know the owners of their slots.
        let is_games = self.rules.app.codes.get(&self.mail.to.service).is_some_and(|ty| !ty.is_built_in());
        slot.add_sources(&self.sources_of(&shipment.from), is_games);
        slot.goods.add(shipment.goods)?;
        let fits = slot.goods.lots.len() <= SLOT_LOTS_MAX;
        // Its order grows later.
        (slot.encode().len() + 16 <= STATE_MAX_BYTES).or_refuse("there is no room for more item data")?;
        self.moves.slots.insert(name.to_owned(), slot);
        fits.or_refuse(format!("there is no room for more than {SLOT_LOTS_MAX} different things"))
    }

    /// Goods keep their sources when they move between the slots of one key.
    fn sources_of(&self, from: &Party) -> Slot {
        if let Party::Key { slot, .. } = from
            && *from == Party::slot(&self.mail.to, slot)
            && let Some(slot) = self.moves.slots.get(slot)
        {
            return Slot { source: slot.source, givers: slot.givers.clone(), ..Slot::default() };
        }
        Slot { source: if let Party::Character { id } = from { Some(*id) } else { None }, ..Slot::default() }
    }

    /// Handles goods that come back to their slot, for any service.
    pub(crate) fn restock(&mut self) -> Result {
        let shipment: Shipment = crate::stored::decode(&self.mail.body)?;
        let Party::Key { slot, .. } = &shipment.from else { return Err(Error::NoHandler) };
        self.moving(|cx| cx.deposit(slot, shipment.clone(), &shipment.cause))
    }

    /// Runs `post` with a message and the goods that `terms` ask for, in one transaction.
    pub(crate) fn enclosing(
        &mut self,
        draft: Draft,
        mut terms: Terms,
        post: impl FnOnce(&mut Self, Mail) -> Result,
    ) -> Result {
        self.moving(|cx| {
            let mut enclosed = Enclosures::default();
            for (from, goods) in std::mem::take(&mut terms.goods) {
                let (to, cause) = Party::of_draft(&draft);
                for mut enclosure in cx.withdraw(from, goods)? {
                    cx.moves.lines.extend(enclosure.shipment.depart(&to, cause, cx.now()));
                    enclosed.0.push(enclosure);
                }
                enclosed.check_size()?;
            }
            let mail = cx.seal(draft, Prepared::new(terms, enclosed.refunds()))?;
            post(cx, mail)
        })
    }

    /// Ends a handler that has succeeded.
    pub(crate) fn post_lines(&mut self) {
        let lines = std::mem::take(&mut self.moves.lines);
        for mail in super::ledger::filing::mails(self.rules, self.layout(), lines) {
            self.post_always(&mail);
        }
    }
}
