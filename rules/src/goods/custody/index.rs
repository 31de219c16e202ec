//! Each service group has an index of its slots by character: by the sources of a slot's goods, and by its key if that
//! is a number. The entries of givers that a crowded slot no longer names are never removed.

use std::collections::BTreeSet;

use marchland_region_core::service::{Query, Space};

use crate::goods::depot::Depot;
use crate::mail::Address;
use crate::shipment::Slot;
use crate::{Bytes, CharacterId, Message, Result, ServiceCtx};

/// Orders the slots of a character.
pub(super) fn position(address: &Address, slot: &str) -> Bytes {
    [&address.bytes(), slot.as_bytes()].concat().into()
}

fn entry(id: CharacterId, position: &[u8]) -> Bytes {
    Space::Custody.key(&[&id.0.to_be_bytes(), position])
}

fn characters(address: &Address, slot: &Slot) -> BTreeSet<CharacterId> {
    if slot.goods.is_empty() {
        return BTreeSet::new();
    }
    let mut characters = BTreeSet::from_iter(address.key.parse().map(CharacterId));
    if address.service != Depot::CODE {
        characters.extend(slot.sources());
    }
    characters
}

impl ServiceCtx<'_> {
    pub(crate) fn index_slot(&mut self, address: &Address, old: Option<&Slot>, new: &Slot) {
        let before = old.map(|old| characters(address, old)).unwrap_or_default();
        for id in before.symmetric_difference(&characters(address, new)) {
            let is_indexed = !before.contains(id) || new.is_crowded() && !new.goods.is_empty();
            let value = is_indexed.then_some(Bytes::from_static(&[1]));
            self.write(entry(*id, &position(address, &new.name)), value);
        }
    }

    /// The first slots of a character in this group, from a [`position`] on.
    pub(super) fn indexed_slots(&self, id: CharacterId, from: &[u8], limit: usize) -> Result<Vec<(Address, String)>> {
        let entries = self.read(Query::Range(entry(id, from), entry(id, &[u8::MAX; 5]), limit))?;
        let slots = entries.iter().filter_map(|(key, _)| Address::split(&key[entry(id, &[]).len()..]));
        Ok(slots.map(|(address, slot)| (address, String::from_utf8_lossy(slot).into_owned())).collect())
    }
}
