//! [`Envelope`]: a message to an entity, or to a region.

use bytes::Bytes;

use super::fallback::Fallback;
use super::letter::{Content, Letter};
use super::to_key::Mail;
use crate::{CharacterId, Entity, Message, Time};

#[derive(Message, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Message,
    Returned,
    /// See [`Ctx::tell`](crate::Ctx::tell).
    Event,
}

#[derive(Message, Clone, Copy)]
pub(crate) struct Address {
    pub(crate) entity: Entity,
    pub(crate) is_character: bool,
    /// `None` for any other entity, and in a message that a world stored in behaviour 1.
    pub(crate) character: Option<CharacterId>,
    /// For any other entity of an instance: the serial if it can be parked, and otherwise 0.
    pub(crate) instance: Option<u64>,
}

#[derive(Message, Clone)]
pub(crate) struct Envelope {
    pub(crate) to: Address,
    /// Where it returns to if it has no fallback, as in a message that a world stored in behaviour 1.
    pub(crate) from: Option<Address>,
    pub(crate) kind: Kind,
    pub(crate) code: u32,
    pub(crate) body: Bytes,
    /// Set when it is first held.
    pub(crate) expires: Option<Time>,
    pub(crate) fallback: Option<Fallback>,
    pub(crate) search: Option<Search>,
    /// If this is set, `to` means nothing.
    pub(crate) to_region: Option<ToRegion>,
    /// Set while its handler waits for another region's land: the time at which it gives up.
    pub(crate) awaits_land_until: Option<Time>,
}

/// A breadth-first search of regions, from the one in which an entity was last seen.
#[derive(Message, Clone)]
pub(crate) struct Search {
    pub(crate) regions: Vec<u32>,
    /// How many of them have been visited.
    pub(crate) visited: u32,
}

impl From<u32> for Search {
    fn from(region: u32) -> Self {
        Self { regions: vec![region], visited: 0 }
    }
}

impl Search {
    pub(crate) fn start(&self) -> u32 {
        self.regions.first().copied().unwrap_or(1)
    }
}

impl Envelope {
    pub(crate) fn new(to: Address, kind: Kind, code: u32, body: Bytes) -> Self {
        Self {
            to,
            from: None,
            kind,
            code,
            body,
            expires: None,
            fallback: None,
            search: None,
            to_region: None,
            awaits_land_until: None,
        }
    }

    /// The same message as a letter, if it is for a character.
    pub(crate) fn via_home(&self) -> Option<Mail> {
        let content = match self.kind {
            Kind::Message => Content::Message,
            Kind::Returned => Content::Returned,
            Kind::Event => return None,
        };
        let mail = Letter::new(content, self.code, self.body.clone()).mail(self.to.character?.into());
        Some(Mail { fallback: self.fallback.clone(), ..mail })
    }
}

#[derive(Message, Clone, Copy)]
pub(crate) struct ToRegion {
    pub(crate) region: u32,
    pub(crate) step: Step,
}

#[derive(Message, Clone, Copy)]
pub(crate) enum Step {
    Number,
    Spread { number: u64 },
    Handle,
    Merge,
    Revert,
}
