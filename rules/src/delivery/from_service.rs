//! The way of a message from a service's handler.

use super::Carrier;
use crate::data::Encoded;
use crate::limits::SERVICE_SENDS_MAX;
use crate::mail::{Destination, Draft};
use crate::{Error, Forward, Message, Outgoing, Result, Sendable, ServiceCtx, Target};

impl ServiceCtx<'_> {
    /// Sends a message to a character, a key of any service, an instance or every region. See
    /// [`Ctx::send`](crate::Ctx::send). One to the caller arrives before the reply. The only entity that a service can
    /// reach is its caller's.
    pub fn send<M: Message>(&mut self, to: impl Into<Target<M>>, message: impl Sendable<M>) -> Result {
        self.send_untyped(to.into().untyped(), message.into_outgoing().untyped())
    }

    pub(crate) fn send_untyped(
        &mut self,
        to: Target<Encoded>,
        Outgoing { message, terms }: Outgoing<Encoded>,
    ) -> Result {
        let draft = match to.draft(&message) {
            Destination::Group(draft) => *draft,
            Destination::Entity(entity) => Draft::message(self.character_of(entity)?.into(), &message),
            Destination::Regions => {
                let envelope = self.rules.for_all_regions(message, terms, self.behaviour())?;
                Error::check_limit(self.out.posts.len() + 1, SERVICE_SENDS_MAX, || {
                    "the messages of one handler".into()
                })?;
                self.pass(envelope);
                return Ok(());
            }
        };
        self.enclosing(draft, terms, Self::post)
    }

    /// Starts a call without waiting for its reply. See [`Ctx::dispatch`](crate::Ctx::dispatch).
    pub fn dispatch<R>(&mut self, call: Forward<R>) -> Result {
        call.into_draft().map_or(Ok(()), |(draft, terms)| self.enclosing(draft, terms, Self::post))
    }
}
