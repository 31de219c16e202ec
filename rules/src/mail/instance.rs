//! Messages to instances, and requests to open or enter one. They pass through the
//! [registry](crate::instances::registry).

use std::collections::BTreeSet;

use bytes::Bytes;
use glam::Vec3;

use super::fallback::Fallback;
use super::to_key::{Mail, ReplyTo};
use crate::{CharacterId, Message, code_of};

/// The code of the registry's state.
pub(crate) const REGISTRY: u32 = code_of("MarchlandInstances");

#[derive(Message, Clone)]
#[message(name = "MarchlandInstanceName")]
pub(crate) struct Name {
    pub(crate) template: u32,
    pub(crate) id: String,
}

impl Name {
    pub(crate) fn of<P: Message>(id: impl std::fmt::Display) -> Self {
        Self { template: P::CODE, id: id.to_string() }
    }
}

#[derive(Message, Clone, Default)]
#[message(name = "MarchlandMembers")]
pub(crate) struct Members {
    pub(crate) ids: BTreeSet<CharacterId>,
    /// Those of them that did not ask to come.
    pub(crate) followers: BTreeSet<CharacterId>,
    pub(crate) passage: Option<Passage>,
}

/// The part of a request to enter that only maps have.
#[derive(Message, Clone, Copy)]
#[message(name = "MarchlandPassage")]
pub(crate) struct Passage {
    pub(crate) map: u32,
    pub(crate) at: Option<Vec3>,
    /// The serial of the instance in which the character asked. If it has left that meanwhile, it stays where it is.
    pub(crate) origin: u64,
    /// The last position before the portal. The character keeps walking until the map sends for it.
    pub(crate) from: Option<Vec3>,
}

#[derive(Message, Clone)]
#[message(name = "MarchlandInstanceRequest")]
pub(crate) struct Request {
    pub(crate) name: Name,
    pub(crate) parameters: Bytes,
    /// `None` if it only spawns the instance.
    pub(crate) members: Option<Members>,
    pub(crate) reply_to: ReplyTo,
    pub(crate) fallback: Option<Fallback>,
}

impl Request {
    pub(crate) fn new(name: Name, parameters: Vec<u8>, members: Option<Members>) -> Self {
        Self { name, parameters: parameters.into(), members, reply_to: ReplyTo::Nobody, fallback: None }
    }

    pub(crate) fn mail(&self) -> Mail {
        let mail = Mail::to_service(REGISTRY, "", &Self { fallback: None, ..self.clone() });
        Mail { reply_to: self.reply_to.clone(), fallback: self.fallback.clone(), ..mail }
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = CharacterId> {
        self.members.iter().flat_map(|members| &members.ids).copied()
    }
}

#[derive(Message)]
#[message(name = "MarchlandRelay")]
pub(crate) struct Relay {
    pub(crate) name: Name,
    pub(crate) code: u32,
    pub(crate) body: Bytes,
}

impl Relay {
    pub(crate) fn mail(&self) -> Mail {
        Mail::to_service(REGISTRY, "", self)
    }
}

/// The instance that a message is for, and the game's part of it: a handler's message, or the template's parameters.
pub(crate) fn unwrap(mail: &Mail) -> Option<Relay> {
    match mail.code {
        Relay::CODE => Relay::decode(&mail.body).ok(),
        Request::CODE => Request::decode(&mail.body).ok().map(|it| Relay {
            code: it.name.template,
            name: it.name,
            body: it.parameters,
        }),
        _ => None,
    }
}
