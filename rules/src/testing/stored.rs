//! Gives a [`TestWorld`] the records that the services of an earlier release stored, for the tests of migrations.

use std::collections::BTreeMap;

use marchland_region_core::service::{Services, Space, group_of};
use marchland_types::GroupId;

use super::TestWorld;
use crate::mail::Address;
use crate::service::behaviour::{Behaviour, record_key};
use crate::stored::encode;
use crate::{Bytes, Message, RowKey, code_of};

/// The first behaviour whose keys tracked characters.
const TRACKED_SINCE: u32 = 3;

#[doc(hidden)]
impl TestWorld {
    pub fn stored_records(&mut self) -> &mut BTreeMap<GroupId, BTreeMap<Bytes, Bytes>> {
        &mut self.services.records
    }

    /// Stores a state, which can have an old shape.
    pub fn put_state<S: Message>(&mut self, key: &str, state: &S) {
        let address = Address::of::<S>(key);
        self.put_record(&address, address.state_key(), encode(state).into());
    }

    /// The same for a row. `service` is the name of the key's state.
    pub fn put_row<R: Message>(&mut self, service: &str, key: &str, at: impl RowKey, row: &R) {
        let address = Address { service: code_of(service), key: key.to_owned() };
        let mut position = Vec::new();
        at.write(&mut position);
        let record = Space::Row.key(&[&address.bytes(), &R::CODE.to_be_bytes(), &position]);
        self.put_record(&address, record, encode(row).into());
    }

    /// Removes all states whose type has this name.
    pub fn remove_states(&mut self, name: &str) {
        let prefix = Space::State.key(&[&code_of(name).to_be_bytes()]);
        self.remove_records(|key| key.starts_with(&prefix));
    }

    /// Removes all rows whose type has this name.
    pub fn remove_rows(&mut self, name: &str) {
        self.remove_records(|key| Address::split_row(key).is_some_and(|(_, code, _)| code == code_of(name)));
    }

    /// Makes every service group record a behaviour below 6, and removes the built-in records that it did not have.
    pub fn rewind_services(&mut self, behaviour: u32) {
        self.remove_records(|key| key[0] == Space::Custody as u8 || *key == record_key());
        self.remove_rows("MarchlandEmptied");
        self.remove_rows("MarchlandLedgerReviewed");
        if behaviour < TRACKED_SINCE {
            self.remove_records(|key| key[0] == Space::Tracked as u8);
        }
        if behaviour > 1 {
            for records in self.services.records.values_mut() {
                records.insert(record_key(), encode(&Behaviour { version: behaviour }).into());
            }
        }
    }

    pub(crate) fn put_record(&mut self, owner: &Address, key: Bytes, value: Bytes) {
        let group = self.group_of(owner);
        self.services.records.entry(group).or_default().insert(key, value);
    }

    /// Adds a message to the channel of its group.
    #[cfg(test)]
    pub(crate) fn queue_mail(&mut self, mail: &crate::mail::Mail) {
        let group = self.group_of(&mail.to);
        self.services.queue.push_back((group, mail.encode().into()));
    }

    fn group_of(&self, address: &Address) -> GroupId {
        group_of(self.world_id(), self.rules.groups(), address.service, &address.key)
    }

    fn remove_records(&mut self, is_removed: impl Fn(&Bytes) -> bool) {
        for records in self.services.records.values_mut() {
            records.retain(|key, _| !is_removed(key));
        }
    }
}
