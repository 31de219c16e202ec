//! Each service group has an index of its slots by character: by the source of a slot's goods, and by its key if that
//! is a number.

use std::collections::BTreeSet;

use marchland_region_core::service::{Query, Space};

use crate::goods::depot::Depot;
use crate::goods::ledger::{Ledger, Part};
use crate::goods::slots::Slot;
use crate::service::decode;
use crate::service::events::Log;
use crate::service::home::Home;
use crate::service::mail::Address;
use crate::{Bytes, Change, CharacterId, Message, Result, ServiceCtx};

/// A row can have 32 KiB.
const ROWS_AT_ONCE: usize = 128;

/// Orders the slots of a character.
pub(super) fn position(address: &Address, slot: &str) -> Bytes {
    [&address.bytes(), slot.as_bytes()].concat().into()
}

fn entry(id: CharacterId, position: &[u8]) -> Bytes {
    Space::Custody.key(&[&id.0.to_be_bytes(), position])
}

fn characters(address: &Address, slot: &Slot) -> BTreeSet<CharacterId> {
    let source = slot.source.filter(|_| address.service != Depot::CODE);
    address.key.parse().map(CharacterId).into_iter().chain(source).filter(|_| !slot.goods.is_empty()).collect()
}

impl ServiceCtx<'_> {
    pub(in crate::goods) fn index_slot(&mut self, address: &Address, old: Option<&Slot>, new: &Slot) {
        if !self.in_force(Change::Custody) {
            return;
        }
        let before = old.map(|old| characters(address, old)).unwrap_or_default();
        for id in before.symmetric_difference(&characters(address, new)) {
            let value = (!before.contains(id)).then_some(Bytes::from_static(&[1]));
            self.write(entry(*id, &position(address, &new.name)), value);
        }
    }

    /// Indexes the slots in one page of this group's rows. Returns the start of the next page.
    pub(crate) fn index_old_slots(&mut self, from: Bytes) -> Result<Option<Bytes>> {
        let page = self.read(Query::Range(from.max(Space::Row.key(&[])), Space::Timer.key(&[]), ROWS_AT_ONCE + 1))?;
        for (key, value) in page {
            if let Some((address, Slot::CODE, _)) = Address::split_row(key) {
                let slot: Slot = decode(value)?;
                for id in characters(&address, &slot) {
                    self.write(entry(id, &position(&address, &slot.name)), Some(Bytes::from_static(&[1])));
                }
            }
        }
        let Some((next, _)) = page.get(ROWS_AT_ONCE) else { return Ok(None) };
        // It jumps over long runs of other rows.
        Ok(Some(match Address::split_row(next) {
            Some((Address { service: service @ (Ledger::CODE | Part::CODE | Home::CODE | Log::CODE), .. }, ..)) => {
                Space::Row.key(&[&(service + 1).to_be_bytes()])
            }
            Some((_, Slot::CODE, _)) | None => next.clone(),
            Some((address, code, _)) => Space::Row.key(&[&address.bytes(), &(code + 1).to_be_bytes()]),
        }))
    }

    /// The first slots of a character in this group, from a [`position`] on.
    pub(super) fn indexed_slots(&self, id: CharacterId, from: &[u8], limit: usize) -> Result<Vec<(Address, String)>> {
        let entries = self.read(Query::Range(entry(id, from), entry(id, &[u8::MAX; 5]), limit))?;
        let slots = entries.iter().filter_map(|(key, _)| Address::split(&key[entry(id, &[]).len()..]));
        Ok(slots.map(|(address, slot)| (address, String::from_utf8_lossy(slot).into_owned())).collect())
    }
}
