//! Sends messages. [`crate::delivery`] carries them, and decides what becomes of one that fails.

use bytes::Bytes;

use super::Ctx;
use crate::data::Encoded;
use crate::mail::envelope::Kind;
use crate::mail::{Destination, Prepared};
use crate::{Entity, Error, Message, Outgoing, Result, Sendable, Target};

/// A message of any type, which a plugin stores until it is due. See [`Ctx::postpone`].
#[derive(Message, Clone, Debug)]
#[message(name = "MarchlandPostponed")]
pub struct Postponed {
    code: u32,
    body: Bytes,
}

impl Ctx<'_> {
    /// Sends a message to an entity, a character, a service's key, an instance or every region; see [`Target`]. Its
    /// handler runs exactly once, in a transaction of its own, after the current handler has succeeded. For an entity
    /// of this region that is within the same tick. A message to a character waits while the character is offline.
    ///
    /// If the handler fails or the receiver is gone, the sender gets the refund that it attached with
    /// [`Message::or_undo`]. A message without one is kept for operators.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, _, wolf| {
    /// ctx.send(wolf, Bite { damage: 10 })?;
    /// ctx.send("Ada", Heal)?;
    /// # Ok(()) });
    /// ```
    ///
    /// # Errors
    /// [`Error::NoEntity`] for an entity that is neither in this region nor near it, and
    /// [`Error::Congested`] if the receiver's group has not been taking messages for some
    /// time. Nothing is sent then.
    pub fn send<M: Message>(&mut self, to: impl Into<Target<M>>, message: impl Sendable<M>) -> Result {
        self.send_any(to.into().untyped(), message.into_outgoing().untyped())
    }

    pub(crate) fn send_any(&mut self, to: Target<Encoded>, Outgoing { message, terms }: Outgoing<Encoded>) -> Result {
        match to.draft(&message) {
            Destination::Group(draft) => self.send_draft(*draft, terms),
            Destination::Regions => self.send_to_all_regions(message, terms),
            Destination::Entity(entity) => self.enclosing((self.party(entity), message.name), terms, |ctx, terms| {
                ctx.post(entity, Kind::Message, message.code, ctx.checked_message(&message)?, terms)
            }),
        }
    }

    /// Attaches a refund to the call of the running route, like [`Forward::or_undo`](crate::Forward::or_undo). It is
    /// for a filter that uses up something other than goods for a route which another plugin forwards.
    pub fn or_undo(&mut self, refund: impl Message) -> Result {
        if self.route.is_none() {
            return Err(Error::Misused("`ctx.or_undo` is for routes and filters; use `message.or_undo` elsewhere"));
        }
        let fallback = self.fallback(self.subject, None, Prepared::new(().or_undo(refund).terms, []))?;
        self.refunds.extend(fallback.refunds);
        Ok(())
    }

    /// Checks and encodes a message for an entity, so that a component can hold it.
    pub fn postpone<M: Message>(&self, message: &M) -> Result<Postponed> {
        self.postpone_any(&Encoded::of(message))
    }

    pub(crate) fn postpone_any(&self, message: &Encoded) -> Result<Postponed> {
        Ok(Postponed { code: message.code, body: self.checked_message(message)? })
    }

    /// Like [`Ctx::send`], for such a message.
    pub fn send_postponed(&mut self, to: Entity, Postponed { code, body }: Postponed) -> Result {
        self.post(to, Kind::Message, code, body, Prepared::default())
    }
}
