//! What a region's handlers can send to services, and through them to the whole world.

use super::Ctx;
use crate::data::{Encoded, Terms};
use crate::mail::{Draft, Prepared};
use crate::service::topics::{Subscribe, Topic};
use crate::{Entity, Forward, Message, Result};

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
        self.call_service(who, Draft::to_key::<Topic, _>(topic, &subscribe), Prepared::default(), 0)
    }
}
