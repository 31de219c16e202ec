//! [`Letter`]: a message to a character.

use bytes::Bytes;

use super::address::{Address, To};
use super::fallback::Fallback;
use super::to_key::Mail;
use crate::{CharacterId, Message};

/// What a letter asks of a character's region.
#[derive(Message, Clone)]
pub(crate) enum Content {
    /// A transient letter that was on its way when its character left. It keeps its number, so that there are no gaps.
    Expired,
    Event,
    Message,
    Returned,
    Reply {
        epoch: u64,
        seq: u64,
    },
    /// The body is JSON, so that it fits whichever rules are in force when the character returns.
    Command {
        name: String,
        caller: String,
    },
    Query {
        name: String,
        caller: String,
    },
    /// It leads the character into an instance. For character 0, it is the registry's order to a pooled region.
    Instance,
    /// For character 0: a message for an entity in or near the region.
    Envelope,
}

/// A message to a character. Its home stores it until the character has confirmed it.
#[derive(Message, Clone)]
#[message(name = "MarchlandLetter")]
pub(crate) struct Letter {
    pub(crate) content: Content,
    pub(crate) code: u32,
    pub(crate) body: Bytes,
    pub(crate) is_transient: bool,
    /// See [`Mail::returns_to`].
    pub(crate) returns_to: Option<Address>,
    /// On the way to the home, the [`Mail`] has it.
    pub(crate) fallback: Option<Fallback>,
    /// The quota that it counts towards in its home, or 0.
    pub(crate) quota: u32,
    /// The other character whose call ended with this event.
    pub(crate) author: Option<CharacterId>,
    /// It is a reply that was sent straight to the calling region.
    pub(crate) is_direct: bool,
}

impl Letter {
    pub(crate) fn new(content: Content, code: u32, body: Bytes) -> Self {
        Self {
            content,
            code,
            body,
            is_transient: false,
            returns_to: None,
            fallback: None,
            quota: 0,
            author: None,
            is_direct: false,
        }
    }

    /// The message that brings a stored letter to its home again.
    pub(crate) fn resent(mut self, character: CharacterId) -> Mail {
        let (fallback, to) = (self.fallback.take(), To { is_transient: self.is_transient, ..character.into() });
        Mail { fallback, ..self.mail(to) }
    }

    pub(crate) fn mail(self, to: To) -> Mail {
        Mail::encoded(to.home, Self::CODE, Self { is_transient: to.is_transient, ..self }.encode().into())
    }
}
