//! A message that is not checked yet, and a call that a handler passes on.

use std::fmt::Display;
use std::marker::PhantomData;

use super::address::{HandlerId, To};
use super::letter::{Content, Letter};
use super::to_key::Mail;
use crate::Message;
use crate::data::{Encoded, Goods, Place, Terms};

/// A message that a handler wants to send. [`Rules::seal`](crate::Rules::seal) checks it.
pub(crate) enum Draft {
    ToKey(Mail, &'static str, Option<HandlerId>),
    ToCharacter(To, Letter, &'static str),
    /// The framework made it, or has checked it before.
    Sealed(Mail),
}

impl Draft {
    pub(crate) fn to_key<S: Message, M: Message>(key: impl Display, message: &M) -> Self {
        Self::ToKey(Mail::new::<S, M>(key, message), M::NAME, None)
    }

    pub(crate) fn message(to: To, message: &Encoded) -> Self {
        Self::ToCharacter(to, Letter::new(Content::Message, message.code, message.body.clone()), message.name)
    }

    pub(crate) fn event(to: To, event: &Encoded) -> Self {
        Self::ToCharacter(to, Letter::new(Content::Event, event.code, event.plain()), event.name)
    }
}

pub(crate) enum Outcome {
    Reply(Vec<u8>),
    Forward(Box<Draft>, Terms),
}

/// What a route or a service's handler returns to pass its call on. The caller receives the reply `R` of the last
/// handler. See [`forward`](crate::forward).
#[must_use = "the call is only passed on if the handler returns this"]
pub struct Forward<R> {
    pub(crate) outcome: Outcome,
    reply: PhantomData<R>,
}

impl<R> Forward<R> {
    /// Attaches a refund. If the call is refused or fails, here or at any later hop, the current entity or key gets
    /// `refund` before the caller gets the error. See [`Message::or_undo`].
    pub fn or_undo(self, refund: impl Message) -> Self {
        self.with_refund(Encoded::of(&refund))
    }

    pub(crate) fn with_refund(mut self, refund: Encoded) -> Self {
        if let Outcome::Forward(_, terms) = &mut self.outcome {
            terms.refunds.push(refund);
        }
        self
    }

    pub(crate) fn with(outcome: Outcome) -> Self {
        Self { outcome, reply: PhantomData }
    }

    /// Sends goods along. See [`Message::enclose`]. Goods that a service's handler has left in its own message travel
    /// on with the call anyway.
    pub fn enclose(mut self, from: impl Into<Place>, goods: impl Into<Goods>) -> Self {
        if let Outcome::Forward(_, terms) = &mut self.outcome {
            terms.goods.push((from.into(), goods.into()));
        }
        self
    }

    pub(crate) fn into_draft(self) -> Option<(Draft, Terms)> {
        if let Outcome::Forward(draft, terms) = self.outcome { Some((*draft, terms)) } else { None }
    }
}

impl<R: Message> Forward<R> {
    /// Replies at once, for a handler that passes on only some calls.
    pub fn reply(reply: R) -> Self {
        Self { outcome: Outcome::Reply(reply.encode()), reply: PhantomData }
    }

    pub(crate) fn to(draft: Draft) -> Self {
        Self { outcome: Outcome::Forward(Box::new(draft), Terms::default()), reply: PhantomData }
    }
}

/// Ends the current call by sending an event to a character's player. The call succeeds once the event is stored, and
/// is refused if there is no such character or its mailbox is full.
pub fn forward_event<E: Message>(to: impl Into<To>, event: E) -> Forward<()> {
    Forward::to(Draft::event(to.into(), &Encoded::of(&event)))
}

/// A [`Message`] to reply with, or a [`Forward`].
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a message",
    label = "expected a struct with `#[derive(Message)]`, or `()`",
    note = "wrap a number, a string, a list or an enum without data in a struct"
)]
pub trait Answer: 'static {
    /// What the caller receives.
    type Reply: Message;

    #[doc(hidden)]
    fn into_forward(self) -> Forward<Self::Reply>;
}

#[diagnostic::do_not_recommend]
impl<M: Message> Answer for M {
    type Reply = M;

    fn into_forward(self) -> Forward<M> {
        Forward::reply(self)
    }
}

#[diagnostic::do_not_recommend]
impl<R: Message> Answer for Forward<R> {
    type Reply = R;

    fn into_forward(self) -> Self {
        self
    }
}
