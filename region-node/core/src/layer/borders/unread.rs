//! Sets aside the messages that a region cannot read, and tries them again whenever it gets new rules.
//!
//! That happens when a patch adds layers and changes the size of the tiles, and the sender has that patch first. The
//! ground of such a deed has no holder meanwhile, so it is neither written nor generated again.

use bytes::Bytes;
use marchland_types::GroupId;

use super::coded::Coded;
use super::message::Message;
use crate::codec::{CodecError, Reader, Writer};
use crate::component::{Component, RESOURCE_SLOT};
use crate::world::World;

/// With this many, further messages about plots wait in their channels.
const UNREAD_MAX: usize = 64;

/// A resource, which exists while it is not empty. It has each message with its sender, in the order of their arrival.
#[derive(Clone, Default)]
pub(crate) struct Unread(Vec<(GroupId, Bytes)>);

impl Component for Unread {
    const TAG: u32 = 1_000_019;
    const NAME: &'static str = "MarchlandUnreadPlots";

    fn put(&self, out: &mut Writer) {
        self.0.write(out);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Coded::read(input).map(Self)
    }
}

fn is_transfer(message: &Message) -> bool {
    matches!(message, Message::Part(_) | Message::Deed { .. })
}

impl World {
    pub(super) fn unread(&self) -> impl Iterator<Item = (GroupId, Message)> {
        let unread = self.resource::<Unread>().into_iter().flat_map(|unread| &unread.0);
        unread.filter_map(|(from, bytes)| Some((*from, Message::decode(bytes).ok()?)))
    }

    /// Whether any message about plots can be either used or set aside.
    pub(crate) fn can_settle_plots(&self) -> bool {
        self.resource::<Unread>().is_none_or(|unread| unread.0.len() < UNREAD_MAX)
    }

    /// Whether a message continues a deed of which a part is set aside. One that does not decode may be such a part.
    pub(super) fn follows_unread_part(&self, from: GroupId, message: &Message) -> bool {
        let unread = self.resource::<Unread>().into_iter().flat_map(|unread| &unread.0);
        let mut earlier = unread.filter(|(sender, _)| *sender == from).map(|(_, bytes)| Message::decode(bytes).ok());
        let last = earlier.rfind(|earlier| earlier.as_ref().is_none_or(is_transfer));
        is_transfer(message) && matches!(last, Some(None | Some(Message::Part(_))))
    }

    pub(super) fn keep_unread(&mut self, from: GroupId, bytes: Bytes) {
        if let Some(Unread(unread)) = self.resource_mut(Unread::default) {
            unread.push((from, bytes));
        }
    }

    /// Takes the messages that new rules can read, and keeps the others.
    pub(crate) fn retry_unread_plots(&mut self) {
        let table = self.state.components.resource_mut::<Unread>();
        let Some(stored) = table.and_then(|table| table.replace(RESOURCE_SLOT, None)) else { return };
        let Unread(unread) = stored.0;
        for (from, bytes) in unread {
            if self.take_plots_message(from, &bytes).is_err() {
                self.keep_unread(from, bytes);
            }
        }
    }

    /// Says whose land is set aside, for health checks.
    pub(crate) fn unread_land(&self) -> Option<String> {
        let (from, _) = self.resource::<Unread>()?.0.first()?;
        Some(format!("land from {from} is set aside, because these rules cannot read it; finish the upgrade"))
    }
}
