//! Returns the goods that the services of retired plugins hold.
//!
//! After an upgrade, each group walks through the rows of those services, and notifies the keys that have slots.
//! Regions with the old rules may still send goods, so a later deposit notifies its key too.

use marchland_region_core::service::{Query, Space};

use crate::mail::{Address, Mail, Selector};
use crate::shipment::Slot;
use crate::stored::{decode, encode};
use crate::{Bytes, Message, Result, ServiceCtx};

/// A row can have 32 KiB.
const ROWS_AT_ONCE: usize = 64;
/// Each takes a read and up to four messages.
const SLOTS_AT_ONCE: usize = 16;

/// See [`App::on_retired`](crate::App::on_retired).
#[derive(Message, Clone, Copy, Debug)]
#[message(name = "MarchlandPluginRetired")]
pub struct PluginRetired;

/// For a key without such a handler.
#[derive(Message)]
#[message(name = "MarchlandReturnSlots")]
pub(crate) struct ReturnSlots {
    from: String,
}

impl ServiceCtx<'_> {
    /// Notifies the keys in one page of rows. Returns the start of the next page.
    pub(crate) fn notify_retired_keys(&mut self, from: &Bytes) -> Result<Option<Bytes>> {
        let rows_of = |service: &u32| [*service, service + 1].map(|it| Space::Row.key(&[&it.to_be_bytes()]));
        let Some([start, end]) = self.rules.app.services.retired.iter().map(rows_of).find(|[_, end]| from < end) else {
            return Ok(None);
        };
        let page = self.read(Query::Range(start.max(from.clone()), end.clone(), ROWS_AT_ONCE + 1))?;
        let rows = page.iter().take(ROWS_AT_ONCE).filter_map(|(key, _)| Address::split_row(key));
        let mut keys = Vec::from_iter(rows.filter(|(_, code, _)| *code == Slot::CODE).map(|(address, ..)| address));
        keys.dedup_by(|a, b| a.key == b.key);
        keys.into_iter().for_each(|key| self.notify_if_retired(key));
        Ok(Some(page.get(ROWS_AT_ONCE).map_or(end, |(next, _)| next.clone())))
    }

    pub(crate) fn notify_if_retired(&mut self, key: Address) {
        let services = &self.rules.app.services;
        if services.retired.contains(&key.service) && self.mail.code != PluginRetired::CODE {
            let own = Selector { service: key.service, message: PluginRetired::CODE, is_returned: false };
            let code = if services.handlers.contains_key(&own) { own.message } else { ReturnSlots::CODE };
            self.post_always(&Mail::encoded(key, code, Bytes::new()));
        }
    }

    /// Handles either message for any service. A later upgrade may have brought the plugin back.
    pub(crate) fn return_slots(&mut self) -> Result {
        if !self.rules.app.services.retired.contains(&self.mail.to.service) {
            return Ok(());
        }
        let ReturnSlots { from } = decode(&self.mail.body)?;
        let mut slots = self.rows::<Slot>(from, SLOTS_AT_ONCE + 1)?.into_iter();
        for Slot { name, goods, source, .. } in slots.by_ref().take(SLOTS_AT_ONCE) {
            match source {
                Some(source) => self.give(name, source, goods, "plugin retired")?,
                None => self.salvage(&name, "a retired plugin")?,
            }
        }
        if let Some(Slot { name: from, .. }) = slots.next() {
            let rest = encode(&ReturnSlots { from }).into();
            self.post_always(&Mail::encoded(self.mail.to.clone(), ReturnSlots::CODE, rest));
        }
        Ok(())
    }
}
