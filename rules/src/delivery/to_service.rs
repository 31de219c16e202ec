//! The way of a message from a region to a service group.

use marchland_proto::storage::GameMessage;
use marchland_region_core::service::MESSAGE_CODE;
use marchland_types::limits::CHANNEL_MESSAGES_MAX;
use marchland_types::{GroupId, ServiceLayout};

use crate::data::Terms;
use crate::mail::home::Home;
use crate::mail::{Address, Draft, Mail, Prepared};
use crate::service::behaviour::announcement;
use crate::shipment::Party;
use crate::{Ctx, Entity, Error, Message, Result};

/// How full a channel to a service group may be for each kind of message. What ends a piece of work has more room than
/// what begins one.
#[derive(Clone, Copy)]
pub(crate) enum Room {
    /// It can wait in the region.
    Kept = (CHANNEL_MESSAGES_MAX / 4) as isize,
    Game = (CHANNEL_MESSAGES_MAX / 2) as isize,
    Report = (CHANNEL_MESSAGES_MAX * 3 / 4) as isize,
    Reply = (CHANNEL_MESSAGES_MAX * 7 / 8) as isize,
}

impl Ctx<'_> {
    pub(crate) fn send_draft(&mut self, draft: Draft, terms: Terms) -> Result {
        self.enclosing(Party::of_draft(&draft), terms, |ctx, terms| {
            ctx.post_mail(&ctx.seal(ctx.subject, draft, terms)?, Room::Game)
        })
    }

    /// Checks a message, and names `sender` as its caller if that is a character.
    pub(super) fn seal(&self, sender: Option<Entity>, draft: Draft, terms: Prepared) -> Result<Mail> {
        let sender = sender.filter(|entity| self.raw.slot_of(*entity).is_some());
        let caller = sender.and_then(|entity| self.character(entity).ok());
        let home = caller.as_ref().map(|caller| Address::of::<Home>(caller.id));
        let mail = self.rules.seal(draft, home, self.behaviour())?;
        let fallback = Some(self.fallback(sender, mail.payload(), terms)?);
        let caller_entity = if caller.is_some() { sender } else { None };
        Ok(Mail { caller_entity, caller, fallback, ..mail })
    }

    pub(crate) fn has_room(&self, to: &Address, room: Room) -> bool {
        self.has_room_at(to.hash(), room)
    }

    pub(crate) fn has_room_at(&self, hash: u64, room: Room) -> bool {
        self.raw.unacknowledged(self.service_group_of(hash)) < room as usize
    }

    pub(crate) fn post_mail(&mut self, mail: &Mail, room: Room) -> Result {
        let hash = mail.hash();
        if !self.has_room_at(hash, room) {
            return Err(Error::Congested);
        }
        let message = GameMessage { code: MESSAGE_CODE, body: mail.encode().into(), ..GameMessage::default() };
        self.raw.post(self.service_group_of(hash), message).map_err(|_| Error::Congested)
    }

    pub(crate) fn layout(&self) -> ServiceLayout {
        self.raw.service_layout(self.rules.app.services.groups)
    }

    pub(crate) fn service_group_of(&self, hash: u64) -> GroupId {
        GroupId::service(self.raw.world(), self.layout().group_of(hash))
    }

    pub(crate) fn announce_behaviour(&mut self) {
        let body = announcement(self.behaviour());
        for number in 1..=self.layout().count() {
            let message = GameMessage { code: MESSAGE_CODE, body: body.clone(), ..GameMessage::default() };
            // All other messages leave an eighth of the channel free.
            let _ = self.raw.post(GroupId::service(self.raw.world(), number), message);
        }
    }
}
