//! The version of the framework's behaviour in service groups.
//!
//! Regions get it from their logs, and announce it to every group. Each group stores it in a record of its own,
//! and passes it on. Channels keep their order, so no message reaches a group before its sender's behaviour.

use marchland_region_core::GroupId;

use super::ServiceCtx;
use crate::mail::{Address, Mail};
use crate::stored::decode;
use crate::{Bytes, Message};

#[derive(Message, Default)]
#[message(name = "MarchlandBehaviour")]
pub(crate) struct Behaviour {
    pub(crate) version: u32,
}

pub(crate) fn record_key() -> Bytes {
    Address::of::<Behaviour>("").state_key()
}

pub(crate) fn announcement(version: u32) -> Bytes {
    Mail::new::<Behaviour, _>("", &Behaviour { version }).encode().into()
}

impl ServiceCtx<'_> {
    /// The version in this group's record. It is 0 in a new world, and in one that was stored at behaviour 1.
    pub(crate) fn stored_behaviour(&self) -> u32 {
        let record = self.record(&record_key()).ok().flatten();
        record.and_then(|record| decode::<Behaviour>(&record).ok()).map_or(0, |stored| stored.version)
    }

    /// One for each service group, including this one.
    pub(crate) fn announcements(&self, version: u32) -> Vec<(GroupId, Bytes)> {
        let groups = (1..=self.layout().count()).map(|number| GroupId::service(self.conditions.world, number));
        groups.map(|group| (group, announcement(version))).collect()
    }
}
