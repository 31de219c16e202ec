//! [`Parcel`]: a durable message, whatever its receiver.

use std::collections::BTreeSet;

use bytes::Bytes;

use super::address::Address;
use super::envelope::{Envelope, Kind};
use super::fallback::{Fallback, Sender};
use super::home::{Home, Names};
use super::instance;
use super::letter::{Content, Letter};
use super::to_key::{Mail, ReplyTo};
use crate::{CharacterId, Error, Message, Rules};

/// A message in the form in which it can be sent again.
#[derive(Message, Clone)]
pub(crate) enum Parcel {
    Envelope(Envelope),
    /// Also to a character or an instance, through its home or the registry.
    Mail(Mail),
}

impl From<Envelope> for Parcel {
    fn from(envelope: Envelope) -> Self {
        Self::Envelope(envelope)
    }
}

impl From<Mail> for Parcel {
    fn from(mail: Mail) -> Self {
        Self::Mail(mail)
    }
}

impl Mail {
    pub(crate) fn letter(&self) -> Option<Letter> {
        (self.code == Letter::CODE).then(|| Letter::decode(&self.body).ok())?
    }

    /// The code and body of the message for a handler, without the framework's wrapping.
    pub(crate) fn payload(&self) -> Option<(u32, Bytes)> {
        match self.letter() {
            Some(Letter { content: Content::Message | Content::Returned, code, body, .. }) => Some((code, body)),
            Some(_) => None,
            None => {
                Some(instance::unwrap(self).map_or_else(|| (self.code, self.body.clone()), |it| (it.code, it.body)))
            }
        }
    }
}

impl Parcel {
    pub(crate) fn letter(&self) -> Option<Letter> {
        if let Self::Mail(mail) = self { mail.letter() } else { None }
    }

    /// See [`Mail::payload`]. That of an order is its arguments.
    pub(crate) fn payload(&self, rules: &Rules) -> Option<(u32, Bytes)> {
        match (self, self.letter()) {
            (_, Some(Letter { content: Content::Command { name, .. }, body, .. })) => {
                rules.stored_arguments(&name, &body)
            }
            (Self::Mail(mail), _) => mail.payload(),
            (Self::Envelope(it), _) => (it.kind != Kind::Event).then(|| (it.code, it.body.clone())),
        }
    }

    pub(crate) fn fallback(&self) -> Option<&Fallback> {
        let (Self::Envelope(Envelope { fallback, .. }) | Self::Mail(Mail { fallback, .. })) = self;
        fallback.as_ref()
    }

    /// A message that has none gets its [implied one](Self::implied_fallback).
    pub(crate) fn fallback_mut(&mut self, rules: &Rules) -> &mut Fallback {
        let implied = self.fallback().is_none().then(|| self.implied_fallback(rules));
        let (Self::Envelope(Envelope { fallback, .. }) | Self::Mail(Mail { fallback, .. })) = self;
        fallback.get_or_insert(implied.unwrap_or_default())
    }

    pub(crate) fn caller(&self) -> ReplyTo {
        match (self, self.letter().map(|letter| letter.content)) {
            (_, Some(Content::Command { caller, .. } | Content::Query { caller, .. })) => {
                ReplyTo::Outside { key: caller }
            }
            (Self::Mail(mail), _) => mail.reply_to.clone(),
            (Self::Envelope(_), _) => ReplyTo::Nobody,
        }
    }

    /// The characters that sent it or were to receive it.
    pub(crate) fn characters(&self) -> BTreeSet<CharacterId> {
        let (fallback, ends) = match self {
            Self::Envelope(envelope) => (&envelope.fallback, [envelope.to.character, None]),
            Self::Mail(mail) => {
                let receiver =
                    if mail.to.service == Home::CODE { mail.to.key.parse().ok().map(CharacterId) } else { None };
                (&mail.fallback, [receiver, mail.caller.as_ref().map(|caller| caller.id)])
            }
        };
        let sender = match fallback.as_ref().and_then(|fallback| fallback.from.as_ref()) {
            Some(Sender::Entity { address, .. }) => address.character,
            Some(Sender::Key { .. }) | None => None,
        };
        ends.into_iter().flatten().chain(sender).collect()
    }

    pub(crate) fn hops(&self) -> u32 {
        if let Self::Mail(mail) = self { mail.hops } else { 0 }
    }

    pub(crate) fn is_event(&self) -> bool {
        self.letter().is_some_and(|letter| matches!(letter.content, Content::Event))
    }

    /// Whether it was only of use at the time, so that this error loses nothing.
    pub(crate) fn is_transient(&self, error: &Error) -> bool {
        let is_absent = matches!(error, Error::Undeliverable(_));
        match self.letter() {
            Some(Letter { content: Content::Message, is_transient, .. }) => is_transient && is_absent,
            Some(Letter { content: Content::Reply { .. }, .. }) => is_absent,
            Some(letter) => letter.is_transient,
            None => matches!(self, Self::Envelope(Envelope { kind: Kind::Event, .. })),
        }
    }

    pub(crate) fn is_returned_to_object(&self) -> bool {
        matches!(self, Self::Envelope(Envelope { kind: Kind::Returned, to, .. }) if !to.is_character)
    }

    /// The name of its type and its fields as JSON, for operators.
    pub(crate) fn describe(&self, rules: &Rules) -> (String, String) {
        let (code, body) = match self.letter() {
            Some(Letter { content: Content::Command { name, .. }, body, .. }) => {
                return (name, String::from_utf8_lossy(&body).into_owned());
            }
            Some(letter) => (letter.code, letter.body),
            None => self.payload(rules).unwrap_or_default(),
        };
        let json = rules.app.codes.get(&code).and_then(|ty| match self.is_event() {
            true => ty.types().to_json(ty.name, &body).ok(),
            false => ty.to_json(&body).ok(),
        });
        (rules.name_of(code), json.unwrap_or_default().to_string())
    }

    pub(crate) fn describe_receiver(&self, rules: &Rules) -> String {
        match self {
            Self::Envelope(Envelope { to_region: Some(to), .. }) => format!("region {}", to.region),
            Self::Envelope(envelope) => Sender::Entity { address: envelope.to, region: None }.describe(rules),
            Self::Mail(mail) => match instance::unwrap(mail) {
                Some(relay) => format!("instance {:?} of {}", relay.name.id, rules.name_of(relay.name.template)),
                None => Sender::Key { address: mail.to.clone() }.describe(rules),
            },
        }
    }
}

impl Sender {
    pub(crate) fn describe(&self, rules: &Rules) -> String {
        match self {
            Self::Key { address: Address { service: Home::CODE, key } } => format!("character id:{key}"),
            Self::Key { address: Address { service: Names::CODE, key } } => format!("character {key:?}"),
            Self::Key { address } => format!("key {:?} of {}", address.key, rules.name_of(address.service)),
            Self::Entity { address, .. } => match address.character {
                Some(id) => format!("character id:{id}"),
                None => format!("entity {}", address.entity),
            },
        }
    }
}

impl Rules {
    fn name_of(&self, code: u32) -> String {
        let retired = || self.app.retired.iter().copied().find(|name| crate::code_of(name) == code);
        self.app
            .codes
            .get(&code)
            .map(|ty| ty.name)
            .or_else(retired)
            .map_or_else(|| format!("type {code}"), str::to_owned)
    }
}
