//! Decides which service group has a message or a record, so that a group can be split.

use marchland_proto::storage::Subscriptions;
use marchland_region_core::service::{Placement, Share, Space, hash_of};
use marchland_types::{GroupId, ServiceLayout};

use super::ServiceCtx;
use super::behaviour::Behaviour;
use super::changes::News;
use super::personal::{Mark, Personal};
use super::topics::Muted;
use crate::mail::{Address, Mail};
use crate::shipment::LEDGER_PART;
use crate::{Bytes, Message};

/// A time or a character's id, by which some spaces are ordered.
const ORDER_BYTES: usize = 8;

impl Address {
    pub(crate) fn hash(&self) -> u64 {
        match self.service {
            LEDGER_PART => ServiceLayout::hash_in(self.key.parse().unwrap_or(1)),
            service => hash_of(service, &self.key),
        }
    }

    /// Whether several groups have a key with this address.
    fn is_shared(&self) -> bool {
        [Behaviour::CODE, News::CODE, Personal::CODE, LEDGER_PART].contains(&self.service)
    }
}

impl Mail {
    pub(crate) fn hash(&self) -> u64 {
        self.placed_by.unwrap_or_else(|| self.to.hash())
    }

    /// Sends it to the group that has this hash, whatever its address.
    pub(crate) fn placed_by(self, hash: u64) -> Self {
        Self { placed_by: (hash != self.to.hash()).then_some(hash), ..self }
    }

    pub(crate) fn in_group(self, group: u32) -> Self {
        self.placed_by(ServiceLayout::hash_in(group))
    }

    pub(crate) fn placement(&self) -> Placement {
        match (self.to.service, self.code) {
            (Behaviour::CODE, Behaviour::CODE) | (Personal::CODE, Mark::CODE) => Placement::Everywhere,
            _ if self.to.is_shared() && self.placed_by.is_none() => Placement::Local,
            _ => Placement::Hashed(self.hash()),
        }
    }
}

fn owner_of(record: &[u8]) -> Option<Address> {
    let (space, rest) = record.split_first()?;
    let is_in = |spaces: [Space; 3]| spaces.iter().any(|it| *it as u8 == *space);
    let address = match is_in([Space::Timer, Space::Tracked, Space::Custody]) {
        true => rest.get(ORDER_BYTES..),
        false => is_in([Space::State, Space::Row, Space::Due]).then_some(rest),
    };
    Address::split(address?).map(|(address, _)| address)
}

fn is_subscriptions(record: &[u8]) -> bool {
    record.first() == Some(&(Space::Subscriptions as u8))
}

pub(crate) fn placement_of(record: &[u8]) -> Placement {
    match owner_of(record) {
        Some(address) if address.is_shared() => Placement::Everywhere,
        Some(address) => Placement::Hashed(address.hash()),
        None if is_subscriptions(record) => Placement::Everywhere,
        None => Placement::Local,
    }
}

/// A record that cannot be decoded goes whole to both groups.
pub(crate) fn divide(record: &[u8], value: &Bytes, share: Share) -> Option<Bytes> {
    let decoded = is_subscriptions(record).then(|| <Subscriptions as prost::Message>::decode(value.clone()));
    let Some(Ok(mut all)) = decoded else { return Some(value.clone()) };
    all.topics.retain(|topic| match Address::split(topic) {
        Some((topic, _)) if topic.service != Muted::CODE => share.has(topic.hash()),
        // A mute does not name the key that has set it, and works from any group.
        Some(_) | None => !share.is_child,
    });
    (!all.topics.is_empty()).then(|| prost::Message::encode_to_vec(&all).into())
}

impl ServiceCtx<'_> {
    pub(crate) fn layout(&self) -> ServiceLayout {
        ServiceLayout::new(self.rules.app.services.groups, self.conditions.groups)
    }

    pub(crate) fn group_of(&self, hash: u64) -> GroupId {
        GroupId::service(self.conditions.world, self.layout().group_of(hash))
    }
}
