//! Empties a [personal key](crate::service::personal) of an erased character.

use std::ops::Range;

use marchland_region_core::service::{Query, Space};

use crate::mail::Address;
use crate::service::personal::{RECORDS_AT_ONCE, records_of};
use crate::shipment::Slot;
use crate::stored::decode;
use crate::{Message, Result, ServiceCtx};

/// Each takes a read and up to four messages.
const SLOTS_AT_ONCE: usize = 16;
const CAUSE: &str = "erased";

impl ServiceCtx<'_> {
    /// Removes the key's state, and a page of its timers and rows. Goods that others have put in go back to them.
    pub(super) fn forget(&mut self) -> Result {
        let (key, id) = (&self.mail.to, self.key_character()?);
        let [timers, rows] = [Space::Due, Space::Row].map(|space| {
            let Range { start, end } = records_of(space, key);
            self.read(Query::Range(start, end, RECORDS_AT_ONCE))
        });
        let (timers, rows) = (timers?, rows?);
        self.write(key.state_key(), None);
        for (record, due) in timers {
            self.remove_timer(&record[1..], due);
        }
        let is_slot = |row: &[u8]| Address::split_row(row).is_some_and(|(_, code, _)| code == Slot::CODE);
        let (slots, others): (Vec<_>, Vec<_>) = rows.iter().partition(|(row, _)| is_slot(row));
        others.into_iter().for_each(|(row, _)| self.write(row.clone(), None));
        for (_, slot) in slots.into_iter().take(SLOTS_AT_ONCE) {
            let Slot { name, goods, source, .. } = decode(slot)?;
            match source {
                Some(source) if source == id => self.burn(name, goods, CAUSE)?,
                Some(source) => self.give(name, source, goods, CAUSE)?,
                None => self.salvage(&name, "an erased character")?,
            }
        }
        if !timers.is_empty() || !rows.is_empty() {
            self.post_forget(key);
        }
        Ok(())
    }
}
