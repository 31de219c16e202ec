//! What a region's handlers can send to services, and through them to the whole world.

use bytes::Bytes;

use super::Ctx;
use crate::data::{FRAMEWORK_CODE, Stored};
use crate::delivery::target::{Encoded, Terms};
use crate::limits::PINNED_MAX;
use crate::service::mail::Draft;
use crate::service::topics::{Subscribe, Topic};
use crate::{Character, Entity, Error, Forward, Message, Result};

#[derive(Message)]
#[message(name = "MarchlandPinned")]
pub(crate) struct Pinned {
    pub(crate) entities: Vec<Entity>,
}

impl Ctx<'_> {
    /// Starts a call without waiting for its reply, such as one from [`instances`](crate::instances). If it fails, it
    /// is refunded or kept like a [message](Ctx::send).
    pub fn dispatch<R>(&mut self, call: Forward<R>) -> Result {
        call.into_draft().map_or(Ok(()), |(draft, terms)| self.send_draft(draft, terms))
    }

    /// Appends an event to the world's event log, which the studio's website reads.
    pub fn emit<E: Message>(&mut self, event: E) -> Result {
        self.emit_any(Encoded::of(&event))
    }

    pub(crate) fn emit_any(&mut self, event: Encoded) -> Result {
        self.send_draft(self.rules.export(event, self.now())?, Terms::default())
    }

    /// Subscribes a character to a topic until it is unsubscribed, also across borders and sign-ins.
    pub fn subscribe(&mut self, character: Entity, topic: &str) -> Result {
        self.set_subscribed(character, topic, true)
    }

    /// Ends a subscription.
    pub fn unsubscribe(&mut self, character: Entity, topic: &str) -> Result {
        self.set_subscribed(character, topic, false)
    }

    fn set_subscribed(&mut self, who: Entity, topic: &str, is_wanted: bool) -> Result {
        let subscribe = Subscribe { character: self.character(who)?.id, is_wanted };
        // As a call, so that it stays in order with the character's other changes across a border.
        self.call_service(who, Draft::to_key::<Topic, _>(topic, &subscribe), Terms::default(), 0)
    }

    /// Keeps these entities in a player's view whenever they are in range, however crowded it is. It replaces the
    /// earlier list.
    pub fn pin(&mut self, character: Entity, entities: Vec<Entity>) -> Result {
        self.rules.require_services("pinning")?;
        Error::check_limit(entities.len(), PINNED_MAX, || "the entities that are pinned for a character".into())?;
        let id = self.character(character)?.id;
        self.raw.set(character, Stored(Pinned { entities }));
        // The list travels with any event. A client that is far behind gets it with a later one.
        let _ = self.raw.tell(id, FRAMEWORK_CODE, Bytes::new());
        Ok(())
    }

    /// The id and name of a character in this region.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, _| {
    /// // Unlike an entity, an id reaches a character that is far away or offline.
    /// let id = ctx.character(who)?.id;
    /// ctx.send(id, Heal)?;
    /// # Ok(()) });
    /// ```
    pub fn character(&self, entity: Entity) -> Result<Character> {
        self.local(entity)?;
        let id = self.character_id(entity).ok_or(Error::NotACharacter(entity))?;
        Ok(Character { id, name: self.name(entity)?.to_owned() })
    }
}
