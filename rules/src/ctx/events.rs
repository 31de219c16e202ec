//! Events for clients.

use marchland_region_core::AREA_EVENTS_MAX;

use super::Ctx;
use crate::data::{Encoded, Terms};
use crate::limits::{ANNOUNCEMENT_MAX_BYTES, MESSAGE_MAX_BYTES};
use crate::mail::envelope::Kind;
use crate::mail::{Draft, Listeners, Players, Prepared};
use crate::service::standing::account_number;
use crate::service::topics::{muting, muting_account};
use crate::{Entity, Error, Message, Recipients, Result, Rules};

impl Ctx<'_> {
    /// Sends an event to players, if the current handler succeeds. A slow client never makes it fail.
    ///
    /// | Recipients | The event |
    /// |---|---|
    /// | a character's entity, in this region or near it | survives reconnects, and ends with the session |
    /// | a character's id or name | waits while it is offline, and is repeated until a session acknowledges it |
    /// | any other [`Recipients`] | reaches those who are connected |
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, wolf| {
    /// ctx.tell(who, Howl)?;
    /// ctx.tell(To::near(wolf), Howl)?;
    /// # Ok(()) });
    /// ```
    pub fn tell<E: Message>(&mut self, to: impl Into<Recipients>, event: E) -> Result {
        self.tell_any(to.into(), &Encoded::of(&event))
    }

    pub(crate) fn tell_any(&mut self, to: Recipients, event: &Encoded) -> Result {
        let speaker = self.speaker.and_then(|who| self.character_id(who));
        let draft = match to.0 {
            Players::Session(character) => return self.tell_session(character, event),
            Players::Near(entity) => return self.tell_near(entity, event),
            Players::Character(to) => Draft::event(to, event),
            Players::Topic(topic) => self.rules.publication(Listeners::Subscribers, event)?.via(topic, speaker),
            Players::Listeners(Listeners::Subscribers) => {
                return Err(Error::Misused("only a service's key has subscribers; use `To::topic` in a region"));
            }
            Players::Listeners(to) => self.rules.publication(to, event)?.via(self.raw.region(), speaker),
        };
        self.send_draft(draft, Terms::default())
    }

    /// Marks this handler's further events to [`To::near`](crate::To::near), topics and all players as a character's
    /// words. Players who have blocked its account do not get them.
    pub fn speak_for(&mut self, character: Entity) {
        self.speaker = Some(character);
    }

    /// The topics whose subscribers do not hear a character.
    pub(crate) fn muting(&self, who: Entity) -> Result<Vec<bytes::Bytes>> {
        let account = self.account(who).ok().map(|account| muting_account(account_number(account)));
        Ok([muting(self.character(who)?.id)].iter().chain(&account).map(|topic| topic.bytes().into()).collect())
    }

    fn tell_session(&mut self, character: Entity, event: &Encoded) -> Result {
        let body = self.rules.checked_event(event, MESSAGE_MAX_BYTES)?;
        if self.is_ghost(character) && self.character_id(character).is_some() {
            return self.post(character, Kind::Event, event.code, body, Prepared::default());
        }
        self.tell_bytes(character, event.code, body)
    }

    pub(crate) fn tell_bytes(&mut self, entity: Entity, code: u32, body: bytes::Bytes) -> Result {
        self.position(entity)?;
        let character = self.character_id(entity).ok_or(Error::NotACharacter(entity))?;
        let (code, body) = self.rules.inherited.marks.apply(code, body);
        self.tell_or_queue(entity, character, code, body);
        Ok(())
    }

    fn tell_near(&mut self, near: Entity, event: &Encoded) -> Result {
        let body = self.rules.checked_event(event, ANNOUNCEMENT_MAX_BYTES)?;
        let position = self.raw.position(near).ok_or(Error::NoEntity(near))?;
        let found = AREA_EVENTS_MAX + usize::from(!self.raw.can_announce());
        Error::check_limit(found, AREA_EVENTS_MAX, || "the announcements of one route or tick".into())?;
        let muting = self.speaker.map(|who| self.muting(who)).transpose()?.unwrap_or_default();
        let (code, body) = self.rules.inherited.marks.apply(event.code, body);
        self.raw.hiding_from(&muting, |raw| raw.announce(position, code, body, &raw.audience_of(near)));
        Ok(())
    }
}

impl Rules {
    pub(crate) fn checked_event(&self, event: &Encoded, limit: usize) -> Result<bytes::Bytes> {
        if !self.app.events.get(&event.code).is_some_and(|known| known.matches(event.code, event.id)) {
            return Err(Error::NotRegistered { name: event.name, method: "event" });
        }
        let body = event.plain();
        let (_, prefix) = self.inherited.marks.of(event.code);
        Error::check_limit(prefix.len() + body.len(), limit, || format!("the bytes of event {}", event.name))
            .map(|()| body)
    }
}
