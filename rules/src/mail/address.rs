//! The addresses of characters, of keys, and of their handlers.

use std::any::{TypeId, type_name, type_name_of_val};
use std::fmt::Display;

use bytes::Bytes;
use marchland_region_core::service::Space;
use marchland_types::limits::TYPED_NAME_MAX_BYTES;

use super::home::{Home, Names};
use super::to_key::Mail;
use crate::limits::KEY_MAX_BYTES;
use crate::{CharacterId, Message, Result};

/// A character, as services know it.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "MarchlandCharacter")]
pub struct Character {
    /// Never changes.
    pub id: CharacterId,
    /// As its player first wrote it.
    pub name: String,
}

/// The character that receives a message, wherever it is. A [`CharacterId`] or a name converts to it.
///
/// Its functions also name the other receivers of `send` and `tell`.
#[derive(Clone, Debug)]
pub struct To {
    pub(crate) home: Address,
    pub(super) is_transient: bool,
}

impl To {
    /// The message is dropped or returned if the character is offline. By default it waits.
    #[must_use]
    pub fn if_online(character: impl Into<Self>) -> Self {
        Self { is_transient: true, ..character.into() }
    }
}

impl From<CharacterId> for To {
    fn from(id: CharacterId) -> Self {
        Self { home: Address::of::<Home>(id), is_transient: false }
    }
}

impl From<String> for To {
    fn from(name: String) -> Self {
        name.as_str().into()
    }
}

impl From<&str> for To {
    fn from(name: &str) -> Self {
        // Whatever is longer than a name matches none, also after the cut.
        let name = &name[..name.floor_char_boundary(2 * TYPED_NAME_MAX_BYTES)];
        Self { home: Address::of::<Names>(name), is_transient: false }
    }
}

/// One key of one service.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Address {
    pub(crate) service: u32,
    pub(crate) key: String,
}

impl Address {
    pub(crate) fn of<S: Message>(key: impl Display) -> Self {
        Self { service: S::CODE, key: key.to_string() }
    }

    /// The start of its records' keys, and the name of its topic. None is a prefix of another.
    pub(crate) fn bytes(&self) -> Vec<u8> {
        [&self.service.to_be_bytes()[..], &(self.key.len() as u16).to_be_bytes(), self.key.as_bytes()].concat()
    }

    pub(crate) fn state_key(&self) -> Bytes {
        Space::State.key(&[&self.bytes()])
    }

    /// The owner of a row, the code of its type, and its own key.
    pub(crate) fn split_row(record: &[u8]) -> Option<(Self, u32, &[u8])> {
        let (address, rest) = Self::split(record.strip_prefix(&[Space::Row as u8])?)?;
        rest.split_first_chunk().map(|(code, key)| (address, u32::from_be_bytes(*code), key))
    }

    /// The inverse of [`Address::bytes`]. It also returns what follows.
    pub(crate) fn split(bytes: &[u8]) -> Option<(Self, &[u8])> {
        let (service, rest) = bytes.split_first_chunk()?;
        let (length, rest) = rest.split_first_chunk()?;
        let (key, rest) = rest.split_at_checked(u16::from_be_bytes(*length).into())?;
        Some((Self { service: u32::from_be_bytes(*service), key: String::from_utf8(key.to_vec()).ok()? }, rest))
    }
}

/// A key often comes from a player, so one that is too long is a refusal and not a mistake in the rules.
pub(crate) fn check_key(key: &str) -> Result {
    match key.len() {
        ..=KEY_MAX_BYTES => Ok(()),
        found => crate::refuse(format!("the key has {found} bytes, but the limit is {KEY_MAX_BYTES}")),
    }
}

/// The key of a service, or the id of an instance.
#[derive(Clone)]
pub struct Key {
    /// As it is stored.
    pub text: String,
    /// Whether it was given as a [`CharacterId`].
    pub is_personal: bool,
}

impl Key {
    /// Keys may borrow, so they have no `TypeId`.
    pub fn of(key: impl Display) -> Self {
        let is_personal = type_name_of_val(&key).trim_start_matches('&') == type_name::<CharacterId>();
        Self { text: key.to_string(), is_personal }
    }

    pub(crate) fn mail(self, service: u32, code: u32, body: Bytes) -> Mail {
        Mail { is_personal: self.is_personal, ..Mail::encoded(Address { service, key: self.text }, code, body) }
    }
}

/// Selects a handler.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Selector {
    pub(crate) service: u32,
    pub(crate) message: u32,
    pub(crate) is_returned: bool,
}

impl Selector {
    pub(crate) fn of<S: Message, M: Message>() -> Self {
        Self { service: S::CODE, message: M::CODE, is_returned: false }
    }
}

/// The function that a sender named. A [`Selector`] alone would select any function with the same types.
#[derive(Clone, Copy)]
pub(crate) struct HandlerId {
    pub(crate) name: &'static str,
    /// `None` for a pointer, a reference or a box, whose type does not tell which function it is.
    pub(crate) ty: Option<TypeId>,
}

impl HandlerId {
    /// One that matches any function.
    pub(crate) fn named(name: &'static str) -> Self {
        Self { name, ty: None }
    }

    pub(crate) fn of<F: 'static>(_: &F) -> Self {
        let name = type_name::<F>();
        let is_indirect = size_of::<F>() > 0 && (name.starts_with('&') || !name.ends_with("{{closure}}"));
        Self { name, ty: (!is_indirect).then(TypeId::of::<F>) }
    }
}
