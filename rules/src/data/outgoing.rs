//! A message before it is sent: its stored form, and what its sender asks for in case it fails.

use std::any::TypeId;

use bytes::Bytes;

use super::codec::write_stored;
use super::{Goods, Message, Place};
use crate::protobuf::split_stored;

/// A value in its stored form, without its Rust type.
#[derive(Clone)]
pub struct Encoded {
    pub(crate) name: &'static str,
    pub(crate) code: u32,
    pub(crate) body: Bytes,
    pub(crate) id: Option<TypeId>,
}

impl Encoded {
    /// A value of a Rust type.
    pub fn of<M: Message>(message: &M) -> Self {
        let mut body = Vec::new();
        write_stored(message, &mut body);
        Self { name: M::NAME, code: M::CODE, body: body.into(), id: Some(TypeId::of::<M>()) }
    }

    /// The name of its type.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// The code of its type.
    pub fn code(&self) -> u32 {
        self.code
    }

    /// Its stored form.
    pub fn stored(&self) -> &Bytes {
        &self.body
    }

    /// Without its version, as clients get it.
    pub fn plain(&self) -> Bytes {
        self.body.slice_ref(split_stored(&self.body).1)
    }
}

/// What a sender has asked for.
#[derive(Default)]
pub(crate) struct Terms {
    pub(crate) refunds: Vec<Encoded>,
    pub(crate) may_drop: bool,
    pub(crate) goods: Vec<(Place, Goods)>,
}

/// A message with what should happen if it fails. See [`Message::or_undo`].
#[must_use = "pass it to `send`"]
pub struct Outgoing<M> {
    pub(crate) message: M,
    pub(crate) terms: Terms,
}

impl<M: Message> Outgoing<M> {
    pub(crate) fn untyped(self) -> Outgoing<Encoded> {
        Outgoing { message: Encoded::of(&self.message), terms: self.terms }
    }
}

impl<M> Outgoing<M> {
    /// See [`Message::enclose`].
    pub fn enclose(mut self, from: impl Into<Place>, goods: impl Into<Goods>) -> Self {
        self.terms.goods.push((from.into(), goods.into()));
        self
    }

    /// See [`Message::or_undo`].
    pub fn or_undo(mut self, refund: impl Message) -> Self {
        self.terms.refunds.push(Encoded::of(&refund));
        self
    }
}

/// A message `M`, alone or as an [`Outgoing`].
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a message that this receiver takes",
    label = "expected a struct with `#[derive(Message)]`"
)]
pub trait Sendable<M> {
    #[doc(hidden)]
    fn into_outgoing(self) -> Outgoing<M>;
}

impl<M: Message> Sendable<M> for M {
    fn into_outgoing(self) -> Outgoing<M> {
        Outgoing { message: self, terms: Terms::default() }
    }
}

impl<M: Message> Sendable<M> for Outgoing<M> {
    fn into_outgoing(self) -> Self {
        self
    }
}
