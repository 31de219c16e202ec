//! Events for clients.

use marchland_region_core::{AREA_EVENTS_MAX, TellError};

use super::Ctx;
use super::mail::Kind;
use crate::limits::{ANNOUNCEMENT_MAX_BYTES, MESSAGE_MAX_BYTES};
use crate::{Audience, Entity, Error, Message, Result, Rules};

impl Ctx<'_> {
    /// Sends an event to one character's player, also across a border. It survives reconnects. It fails with
    /// [`Error::Congested`] if the client is far behind; across a border the event is dropped in that case.
    pub fn tell<E: Message>(&mut self, character: Entity, event: E) -> Result {
        let body = self.rules.encode_event(&event, MESSAGE_MAX_BYTES)?;
        if self.is_ghost(character) && self.character_id(character).is_some() {
            return self.post(character, Kind::Event, E::CODE, body);
        }
        self.tell_encoded(character, E::CODE, body.into())
    }

    pub(super) fn tell_encoded(&mut self, entity: Entity, code: u32, body: bytes::Bytes) -> Result {
        self.position(entity)?;
        let character = self.character_id(entity).ok_or(Error::NotACharacter(entity))?;
        self.raw.tell(character, code, body).map_err(|error| match error {
            TellError::Absent(_) => Error::NoEntity(entity),
            TellError::Full(_) | TellError::TooLarge(_) => Error::Congested,
        })
    }

    /// Sends an event to every player who sees the place of an entity. A player who is reconnecting misses it.
    pub fn announce<E: Message>(&mut self, near: Entity, event: E) -> Result {
        let body = self.rules.encode_event(&event, ANNOUNCEMENT_MAX_BYTES)?;
        let position = self.raw.position(near).ok_or(Error::NoEntity(near))?;
        let found = AREA_EVENTS_MAX + usize::from(!self.raw.can_announce());
        Error::check_limit(found, AREA_EVENTS_MAX, || "the announcements of one route or tick".into())?;
        self.raw.announce(position, E::CODE, body, &Audience::Public);
        Ok(())
    }
}

impl Rules {
    pub(crate) fn encode_event<E: Message>(&self, event: &E, limit: usize) -> Result<Vec<u8>> {
        if !self.app.events.get(&E::CODE).is_some_and(|known| known.is::<E>()) {
            return Err(Error::NotRegistered { name: E::NAME, method: "event" });
        }
        let body = event.encode();
        Error::check_limit(body.len(), limit, || format!("the bytes of event {}", E::NAME)).map(|()| body)
    }
}
