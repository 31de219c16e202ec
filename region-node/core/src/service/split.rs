//! What nodes, regions and rules must agree on when a service group is split into a parent and a child.

use bytes::Bytes;
use marchland_proto::storage::split_message::What;
use marchland_proto::storage::{GameMessage, ServiceSplit, SplitFence, SplitMessage};
use marchland_types::{GroupId, ServiceLayout};
use prost::Message;

use super::Services;

/// The code of a `SplitMessage`.
pub const SPLIT_CODE: u32 = 1_000_012;
/// The key of a group's `ServiceSplit`. It is the lowest one, so a reader of all records sees it first.
pub static SPLIT_KEY: Bytes = Bytes::from_static(&[0]);

/// Which groups a job or a record concerns.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Placement {
    /// The one where it is.
    #[default]
    Local,
    /// The one that has this hash.
    Hashed(u64),
    /// The one where it is, and all its descendants.
    Everywhere,
}

/// One of the two sides of a split.
#[derive(Clone, Copy, Debug)]
pub struct Share {
    /// Its last group is the child.
    layout: ServiceLayout,
    /// Otherwise it is the parent's.
    pub is_child: bool,
}

impl Share {
    /// The keys that move.
    #[must_use]
    pub fn of_child(split: &ServiceSplit) -> Self {
        Self { layout: ServiceLayout::new(split.first_groups, split.child), is_child: true }
    }

    /// The keys that stay.
    #[must_use]
    pub fn of_parent(split: &ServiceSplit) -> Self {
        Self { is_child: false, ..Self::of_child(split) }
    }

    /// Whether it gets one of the hashes that the parent had.
    #[must_use]
    pub fn has(self, hash: u64) -> bool {
        (self.layout.group_of(hash) == self.layout.count()) == self.is_child
    }

    /// Whether it may get any of a record.
    #[must_use]
    pub fn concerns(self, record: Placement) -> bool {
        match record {
            Placement::Local => !self.is_child,
            Placement::Hashed(hash) => self.has(hash),
            Placement::Everywhere => true,
        }
    }

    /// Its part of a record.
    pub fn of(self, services: &dyn Services, key: &[u8], value: Bytes) -> Option<Bytes> {
        match services.placement_of(key) {
            Placement::Everywhere => services.divide(key, &value, self),
            whole @ (Placement::Local | Placement::Hashed(_)) => self.concerns(whole).then_some(value),
        }
    }
}

/// Encodes a message for a channel.
#[must_use]
pub fn split_message(what: What) -> GameMessage {
    let body = SplitMessage { what: Some(what) }.encode_to_vec().into();
    GameMessage { code: SPLIT_CODE, body, ..GameMessage::default() }
}

/// A child takes a sender's messages only once this has come through its parent.
#[must_use]
pub fn fence(sender: GroupId, child: u32) -> GameMessage {
    split_message(What::Fence(SplitFence { sender: sender.0, child }))
}
