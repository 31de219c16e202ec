//! Messages between entities. Each is handled exactly once, or returned to its sender.
//!
//! ```text
//! send ─▶ receiver is here ────▶ its handler ── fails ──▶ returned to the sender, by the same path
//!      └▶ receiver is a ghost ─▶ its region ── receiver has left ──▶ held here until it is near again, or expires
//! ```
//!
//! A character returns to the place where it left the world. That place is near the region that holds its messages, so
//! they arrive after the next sign-in.

use std::time::Duration;

use bytes::Bytes;
use marchland_proto::storage::GameMessage;
use marchland_region_core::GroupId;

use super::Ctx;
use crate::data::{FRAMEWORK_CODE, Stored};
use crate::limits::{MESSAGE_MAX_BYTES, MESSAGES_MAX};
use crate::{Entity, Error, Message, Result, Time, wire};

/// How long a message waits for an offline character.
const CHARACTER_WAIT: Duration = Duration::from_secs(30 * 24 * 3600);
/// How long it waits for any other entity, which is either crossing a border or despawned.
const ENTITY_WAIT: Duration = Duration::from_secs(10);
/// Beyond these, the oldest held message expires early. They keep the resource cheap to copy.
const HELD_MAX: usize = 1024;
const HELD_MAX_BYTES: usize = 1024 * 1024;

#[derive(Message, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Message,
    Returned,
    /// See [`Ctx::tell`].
    Event,
}

#[derive(Message, Clone, Copy)]
struct Address {
    entity: Entity,
    is_character: bool,
}

#[derive(Message)]
pub(crate) struct Envelope {
    to: Address,
    from: Option<Address>,
    kind: Kind,
    code: u32,
    body: Bytes,
    /// Set when it is first held.
    expires: Option<Time>,
}

/// Messages whose receivers are neither in this region nor near it, oldest first.
#[derive(Message, Default)]
#[message(name = "MarchlandHeldMail")]
pub(crate) struct Held {
    envelopes: Vec<Envelope>,
}

impl Held {
    pub(crate) fn is_empty(&self) -> bool {
        self.envelopes.is_empty()
    }
}

impl Ctx<'_> {
    /// Sends a message to an entity or a ghost. The handler that [`App::on`](crate::App::on) registered runs exactly
    /// once, in a transaction of its own, after the current handler has succeeded. In this region that is within the
    /// same tick. It fails with [`Error::NoEntity`] if the receiver is offline, or neither in this region nor near it.
    ///
    /// A character that signs out while the message is on its way gets it when it returns. If the handler fails, or
    /// the entity is despawned in the meantime, the message goes to
    /// [`App::on_returned`](crate::App::on_returned).
    pub fn send<M: Message>(&mut self, to: Entity, message: M) -> Result {
        let body = self.encode_message(&message)?;
        self.post(to, Kind::Message, M::CODE, body)
    }

    pub(super) fn encode_message<M: Message>(&self, message: &M) -> Result<Vec<u8>> {
        if !self.rules.app.messages.contains_key(&M::CODE) {
            return Err(Error::NotRegistered { name: M::NAME, method: "on" });
        }
        let mut body = Vec::new();
        wire::write_stored(message, &mut body);
        Error::check_limit(body.len(), MESSAGE_MAX_BYTES, || format!("the bytes of message {}", M::NAME)).map(|()| body)
    }

    pub(super) fn post(&mut self, to: Entity, kind: Kind, code: u32, body: Vec<u8>) -> Result {
        self.sent += 1;
        Error::check_limit(self.sent, MESSAGES_MAX, || "the messages that one route or tick causes".into())?;
        let address = |entity: Entity| {
            self.raw.entity(entity).map(|view| Address { entity, is_character: view.identity.character.is_some() })
        };
        let (to, from) = (address(to).ok_or(Error::NoEntity(to))?, self.subject.and_then(address));
        let envelope = Envelope { to, from, kind, code, body: body.into(), expires: None };
        if self.is_ghost(to.entity) {
            return self.raw.send(to.entity, FRAMEWORK_CODE, envelope.encode()).map_err(|_| Error::Congested);
        }
        self.outbox.push_back(envelope);
        Ok(())
    }

    /// Takes an envelope that another region sent, or sent back.
    pub(crate) fn receive(&mut self, bytes: &[u8], was_returned: bool) {
        match Envelope::decode(bytes) {
            // The ghost may still be here, but the entity is not behind it.
            Ok(envelope) if was_returned && self.is_ghost(envelope.to.entity) => self.hold(envelope),
            Ok(envelope) => self.outbox.push_back(envelope),
            Err(error) => self.log_failure("a message from another region", &Error::Malformed(error.to_string())),
        }
    }

    pub(super) fn deliver(&mut self, envelope: Envelope) {
        let Envelope { to: Address { entity, .. }, kind, code, ref body, .. } = envelope;
        if self.raw.slot_of(entity).is_none() {
            if self.raw.send(entity, FRAMEWORK_CODE, envelope.encode()).is_err() {
                self.hold(envelope);
            }
            return;
        }
        let handler = self.rules.app.messages.get(&code);
        let receiver = match kind {
            Kind::Event => return drop(self.tell_encoded(entity, code, body.clone())),
            Kind::Message => handler.and_then(|handler| handler.received.as_ref()),
            Kind::Returned => handler.and_then(|handler| handler.returned.as_ref()),
        };
        // The message was retired, or the sender's region is already upgraded.
        let Some((receiver, _)) = receiver else { return self.send_back(envelope) };
        // Held messages are delivered in a tick, where a panic would halt the region every time.
        if let Err(error) = self.attempt_guarded(entity, |ctx| (receiver.run)(ctx, entity, body)) {
            self.log_failure(receiver.name, &error);
            self.send_back(envelope);
        }
    }

    fn send_back(&mut self, envelope: Envelope) {
        let is_wanted = self.rules.app.messages.get(&envelope.code).is_none_or(|handler| handler.returned.is_some());
        if let Some(sender) = envelope.from.filter(|_| is_wanted && envelope.kind == Kind::Message) {
            let (to, from) = (sender, Some(envelope.to));
            self.outbox.push_back(Envelope { to, from, kind: Kind::Returned, expires: None, ..envelope });
        }
    }

    fn hold(&mut self, mut envelope: Envelope) {
        // A region that was merged away has no ticks in which to retry.
        let heir = self.raw.map().1.first().filter(|_| self.raw.is_spare()).map(|heir| GroupId(heir.group));
        let message = || GameMessage { code: FRAMEWORK_CODE, body: envelope.encode().into(), ..GameMessage::default() };
        if heir.is_some_and(|heir| self.raw.post(heir, message()).is_ok()) {
            return;
        }
        let waits_long = envelope.to.is_character && envelope.kind != Kind::Event;
        envelope.expires.get_or_insert(self.now() + if waits_long { CHARACTER_WAIT } else { ENTITY_WAIT });
        let held = self.held_mut();
        held.push(envelope);
        if held.len() > HELD_MAX || held.iter().map(|envelope| envelope.body.len()).sum::<usize>() > HELD_MAX_BYTES {
            let soonest = (0..held.len()).min_by_key(|at| held[*at].expires).unwrap_or_default();
            let envelope = held.remove(soonest);
            self.expire(envelope);
        }
    }

    fn expire(&mut self, envelope: Envelope) {
        if envelope.to.is_character && envelope.kind != Kind::Event {
            let name = self.rules.app.messages.get(&envelope.code).map_or("a retired message", |handler| handler.name);
            self.log_failure(name, &Error::NoEntity(envelope.to.entity));
        }
        self.send_back(envelope);
    }

    fn held_mut(&mut self) -> &mut Vec<Envelope> {
        &mut self.raw.resource_mut(|| Stored(Held::default())).expect("the framework registers it").0.envelopes
    }

    /// Delivers the held messages whose receivers are near again, and returns those that have expired.
    pub(crate) fn retry_held(&mut self) {
        let Some(Stored(held)) = self.raw.resource::<Stored<Held>>() else { return };
        let (now, is_spare) = (Some(self.now()), self.raw.is_spare());
        if !held.envelopes.iter().any(|held| is_spare || self.exists(held.to.entity) || held.expires <= now) {
            return;
        }
        let mut waiting = Vec::new();
        for envelope in std::mem::take(self.held_mut()) {
            if envelope.expires <= now && self.raw.slot_of(envelope.to.entity).is_none() {
                self.expire(envelope);
            } else if is_spare || self.exists(envelope.to.entity) {
                self.outbox.push_back(envelope);
            } else {
                waiting.push(envelope);
            }
        }
        *self.held_mut() = waiting;
    }
}
