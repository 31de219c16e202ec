//! [`Mail`]: a message to a key, and the caller that waits for its result.

use std::fmt::Display;

use bytes::Bytes;
use marchland_region_core::{Code, Refusal};

use super::address::{Address, Character, Selector, To};
use super::fallback::Fallback;
use super::home::Home;
use super::letter::{Content, Letter};
use super::outside;
use crate::schedule::Running;
use crate::stored::encode;
use crate::{CharacterId, Entity, Message, Result, Time};

/// Who waits for the result of a handler.
#[derive(Message, Clone, PartialEq, Eq)]
pub(crate) enum ReplyTo {
    Nobody,
    /// `seq` is the number of the client's command, or 0 if only the region waits.
    Session {
        character: CharacterId,
        epoch: u64,
        seq: u64,
    },
    Outside {
        key: String,
    },
}

impl ReplyTo {
    /// The message that brings the result to the caller.
    pub(crate) fn mail(&self, result: Result<Bytes, Refusal>) -> Option<Mail> {
        let (code, body) = result.map_or_else(|refusal| (refusal.code, refusal.body), |body| (Code::Ok, body));
        match self {
            Self::Nobody => None,
            &Self::Session { character, epoch, seq } => {
                Some(Letter::new(Content::Reply { epoch, seq }, code as u32, body).mail(character.into()))
            }
            Self::Outside { key } => Some(outside::finished(key, code, body, Vec::new())),
        }
    }
}

/// A message to a key.
#[derive(Message, Clone)]
pub(crate) struct Mail {
    pub(crate) to: Address,
    pub(crate) code: u32,
    pub(crate) body: Bytes,
    pub(crate) is_returned: bool,
    /// Its sender, if that takes it back by type. Only a message without a fallback needs it.
    pub(crate) returns_to: Option<Address>,
    pub(crate) caller: Option<Character>,
    pub(crate) caller_entity: Option<Entity>,
    pub(crate) reply_to: ReplyTo,
    /// How many handlers in a row have led to it.
    pub(crate) hops: u32,
    pub(crate) fallback: Option<Fallback>,
    /// Set by [`ServiceCtx::start_timer`](crate::ServiceCtx::start_timer).
    pub(crate) timer: Option<Running>,
    /// Selects the group instead of the address.
    pub(crate) placed_by: Option<u64>,
    /// When the run of a timer that it stands for has failed.
    pub(crate) owed_since: Option<Time>,
    /// Its key, or the id of the instance that it asks for, was given as a [`CharacterId`].
    pub(crate) is_personal: bool,
    /// Set if the reply may go straight to this region.
    pub(crate) calling_region: Option<u32>,
}

impl Mail {
    pub(crate) fn encoded(to: Address, code: u32, body: Bytes) -> Self {
        let (returns_to, caller, caller_entity) = Default::default();
        Self {
            to,
            code,
            body,
            is_returned: false,
            returns_to,
            caller,
            caller_entity,
            reply_to: ReplyTo::Nobody,
            hops: 0,
            fallback: None,
            timer: None,
            placed_by: None,
            owed_since: None,
            is_personal: false,
            calling_region: None,
        }
    }

    pub(crate) fn new<S: Message, M: Message>(key: impl Display, message: &M) -> Self {
        Self::to_service(S::CODE, key, message)
    }

    pub(super) fn to_service<M: Message>(service: u32, key: impl Display, message: &M) -> Self {
        Self::encoded(Address { service, key: key.to_string() }, M::CODE, encode(message).into())
    }

    pub(crate) fn selector(&self) -> Selector {
        Selector { service: self.to.service, message: self.code, is_returned: self.is_returned }
    }
}

/// The message that gives a sender its own message back.
pub(super) fn returned(sender: Address, code: u32, body: Bytes) -> Mail {
    if sender.service == Home::CODE {
        return Letter::new(Content::Returned, code, body).mail(To { home: sender, is_transient: false });
    }
    Mail { is_returned: true, ..Mail::encoded(sender, code, body) }
}
