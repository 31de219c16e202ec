//! The way of a message to an entity.
//!
//! ```text
//! send ─▶ receiver is here ────▶ its handler
//!      └▶ receiver is a ghost ─▶ its region ── receiver has left ─┬▶ a character's home, if the game has services
//!                                                                 └▶ held here until it is near again, or expires
//! ```
//!
//! A character returns to the place where it left the world, which is near the region that holds its messages. A refund
//! or a retry can come much later, so it searches the surrounding regions before it is held.

use std::time::Duration;

use bytes::Bytes;
use marchland_proto::storage::GameMessage;
use marchland_region_core::GroupId;
use marchland_types::{RegionId, planted};

use super::Carrier;
use crate::data::{Encoded, FRAMEWORK_CODE, Stored};
use crate::limits::{LOAN_WAIT_MAX, MESSAGE_MAX_BYTES, MESSAGES_MAX};
use crate::mail::envelope::{Address, Envelope, Kind};
use crate::mail::{Fallback, Prepared, Sender};
use crate::{Ctx, Entity, Error, Message, Result};

/// How long a message waits for an offline character.
const CHARACTER_WAIT: Duration = Duration::from_secs(30 * 24 * 3600);
/// How long it waits for any other entity, which is either crossing a border or despawned.
const ENTITY_WAIT: Duration = Duration::from_secs(10);
/// Beyond these, the oldest held message expires early. They keep the resource cheap to copy.
const HELD_MAX: usize = 1024;
const HELD_MAX_BYTES: usize = 1024 * 1024;
/// A search wakes each region that it visits.
const SEARCHED_MAX: usize = 64;

/// Messages whose receivers are neither in this region nor near it, or whose handlers wait for land, oldest first.
#[derive(Message, Default)]
#[message(name = "MarchlandHeldMail")]
pub(crate) struct Held {
    pub(crate) envelopes: Vec<Envelope>,
}

impl Held {
    pub(crate) fn is_empty(&self) -> bool {
        self.envelopes.is_empty()
    }
}

fn size_of_bodies(envelopes: &[Envelope]) -> usize {
    envelopes.iter().map(|envelope| envelope.body.len()).sum()
}

impl Ctx<'_> {
    pub(crate) fn checked_message(&self, &Encoded { name, code, ref body, .. }: &Encoded) -> Result<Bytes> {
        if !self.rules.app.messages.contains_key(&code) {
            return Err(Error::NotRegistered { name, method: "on" });
        }
        self.check_room_to_keep(code, name)?;
        Error::check_limit(body.len(), MESSAGE_MAX_BYTES, || format!("the bytes of message {name}"))
            .map(|()| body.clone())
    }

    pub(crate) fn address(&self, entity: Entity) -> Option<Address> {
        let character = self.raw.entity(entity)?.identity.character;
        let is_character = character.is_some();
        let instance = if is_character { None } else { self.parking_address() };
        Some(Address { entity, is_character, character, instance })
    }

    /// The fallback of a message from `from`.
    pub(crate) fn fallback(
        &self,
        from: Option<Entity>,
        payload: Option<(u32, Bytes)>,
        terms: Prepared,
    ) -> Result<Fallback> {
        terms.refunds.iter().try_for_each(|refund| self.check_room_to_keep(refund.code, refund.name))?;
        let address = from.and_then(|entity| self.address(entity));
        let from = address.map(|address| Sender::Entity { address, region: Some(self.raw.region().0) });
        Ok(Fallback { author: self.author(), ..self.rules.fallback(from, payload, terms)? })
    }

    pub(crate) fn post(&mut self, to: Entity, kind: Kind, code: u32, body: Bytes, terms: Prepared) -> Result {
        self.sent += 1;
        Error::check_limit(self.sent, MESSAGES_MAX, || "the messages that one route or tick causes".into())?;
        let to = self.address(to).ok_or(Error::NoEntity(to))?;
        let fallback = self.fallback(self.subject, (kind == Kind::Message).then(|| (code, body.clone())), terms)?;
        let from = self.subject.and_then(|it| self.address(it));
        let fallback = Some(fallback.for_neighbour());
        let envelope = Envelope { from, fallback, ..Envelope::new(to, kind, code, body) };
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
            Ok(envelope) if was_returned && self.is_ghost(envelope.to.entity) => self.miss(envelope),
            Ok(envelope) => self.outbox.push_back(envelope),
            Err(error) => self.log_failure("a message from another region", &Error::Malformed(error.to_string())),
        }
    }

    pub(crate) fn deliver(&mut self, envelope: Envelope) {
        if let Some(to) = envelope.to_region {
            return self.deliver_to_region(envelope, to);
        }
        let Envelope { to: Address { entity, .. }, kind, code, ref body, .. } = envelope;
        if self.raw.slot_of(entity).is_none() {
            if self.raw.send(entity, FRAMEWORK_CODE, envelope.encode()).is_err() {
                self.miss(envelope);
            }
            return;
        }
        if kind == Kind::Event {
            return drop(self.tell_bytes(entity, code, body.clone()));
        }
        if self.has_message_awaiting_land(entity) && self.has_room_to_await_land() {
            return self.wait_or_fail(envelope, &Error::Elsewhere);
        }
        let handle = |ctx: &mut Self| ctx.handle(entity, code, body, kind == Kind::Returned);
        // Planted: a message whose handler fails is dropped.
        if let Err(error) = self.opening(envelope.fallback.as_ref(), handle)
            && !planted!("envelope-not-returned")
        {
            self.wait_or_fail(envelope, &error);
        }
    }

    /// Later messages for the entity wait behind such a one, so that a border does not change their order.
    fn has_message_awaiting_land(&self, entity: Entity) -> bool {
        !self.rules.app.layers.is_empty()
            && self.held().iter().any(|held| held.awaits_land_until.is_some() && held.to.entity == entity)
    }

    /// The rest of the room is for messages that wait for their receivers.
    fn has_room_to_await_land(&self) -> bool {
        self.held().len() < HELD_MAX / 2 && size_of_bodies(self.held()) < HELD_MAX_BYTES / 2
    }

    /// Holds a message whose handler has lacked land, for as long as a call would wait. Any other one has failed.
    pub(super) fn wait_or_fail(&mut self, mut envelope: Envelope, error: &Error) {
        let until = envelope.awaits_land_until.take();
        let until = until.unwrap_or(self.now() + LOAN_WAIT_MAX);
        if *error != Error::Elsewhere || until <= self.now() {
            return self.fail(envelope, error);
        }
        if self.raw.is_spare() {
            return self.hold(envelope);
        }
        if !self.has_room_to_await_land() {
            return self.fail(envelope, error);
        }
        envelope.awaits_land_until = Some(until);
        self.set_alarm(Some(self.now()));
        self.held_mut().push(envelope);
    }

    /// Runs the handler of a message. This can happen in a tick, where a panic would halt the region every time.
    pub(crate) fn handle(&mut self, entity: Entity, code: u32, body: &[u8], is_returned: bool) -> Result {
        let receiver = self.rules.app.receiver(code, is_returned).ok_or_else(|| self.rules.unhandled(code))?;
        let result =
            self.timed(receiver.name, |ctx| ctx.attempt_guarded(entity, |ctx| (receiver.run)(ctx, entity, body)));
        if let Err(error) = &result {
            self.log_failure(receiver.name, error);
        }
        result
    }

    /// Returns whether the channel had room.
    pub(crate) fn pass_to_region(&mut self, region: u32, envelope: &Envelope) -> bool {
        let message = GameMessage { code: FRAMEWORK_CODE, body: envelope.encode().into(), ..GameMessage::default() };
        self.raw.post(GroupId::region(self.raw.world(), RegionId(region)), message).is_ok()
    }

    /// The receiver is not here, and cannot be reached through a ghost.
    fn miss(&mut self, mut envelope: Envelope) {
        if self.rules.has_services()
            && let Some(mail) = envelope.via_home()
        {
            return self.pass(mail);
        }
        if let Some(mut search) = envelope.search.take() {
            let here = self.raw.region().0;
            if search.regions.get(search.visited as usize) == Some(&here) {
                let near = self.raw.map().1.iter().map(|neighbour| neighbour.region);
                let new: Vec<_> = near.filter(|region| !search.regions.contains(region)).collect();
                search.regions.extend(new);
                search.regions.truncate(SEARCHED_MAX);
                search.visited += 1;
            }
            // A search that finds nothing ends at its start, where the envelope is held.
            let next = search.regions.get(search.visited as usize).copied();
            let region = next.unwrap_or(search.start());
            envelope.search = next.map(|_| search);
            if region != here && self.pass_to_region(region, &envelope) {
                return;
            }
        }
        if self.may_be_parked(&envelope) {
            return self.send_stray(envelope);
        }
        // An instance has no borders from which the entity could return.
        if self.raw.is_pooled() { self.expire(envelope) } else { self.hold(envelope) }
    }

    fn hold(&mut self, mut envelope: Envelope) {
        envelope.awaits_land_until = None;
        // A region that was merged away has no ticks in which to retry.
        if self.raw.is_spare()
            && let Some(heir) = self.raw.map().1.first().map(|heir| heir.region)
            && self.pass_to_region(heir, &envelope)
        {
            return;
        }
        let waits_long = envelope.to.is_character && envelope.kind != Kind::Event;
        envelope.expires.get_or_insert(self.now() + if waits_long { CHARACTER_WAIT } else { ENTITY_WAIT });
        self.set_alarm(envelope.expires);
        let held = self.held_mut();
        held.push(envelope);
        if held.len() > HELD_MAX || size_of_bodies(held) > HELD_MAX_BYTES {
            let absent = (0..held.len()).filter(|at| held[*at].awaits_land_until.is_none());
            let soonest = absent.min_by_key(|at| held[*at].expires).unwrap_or_default();
            let envelope = held.remove(soonest);
            self.expire(envelope);
        }
    }

    fn expire(&mut self, envelope: Envelope) {
        if envelope.to.is_character && envelope.kind != Kind::Event {
            let name = self.rules.app.messages.get(&envelope.code).map_or("a retired message", |handler| handler.name);
            self.log_failure(name, &Error::NoEntity(envelope.to.entity));
        }
        // Planted: a message whose receiver is gone is dropped.
        if !planted!("expiry-not-returned") {
            self.fail(envelope, &Error::Undeliverable("the receiver is despawned or out of reach"));
        }
    }

    fn held(&self) -> &[Envelope] {
        self.raw.resource::<Stored<Held>>().map_or(&[], |held| &held.0.envelopes)
    }

    fn held_mut(&mut self) -> &mut Vec<Envelope> {
        &mut self.raw.resource_mut(|| Stored(Held::default())).expect("the framework registers it").0.envelopes
    }

    /// Delivers the held messages that wait for land or whose receivers are near, and returns the expired ones.
    pub(crate) fn retry_held(&mut self) {
        let Some(Stored(held)) = self.raw.resource::<Stored<Held>>() else { return };
        let (now, is_spare) = (Some(self.now()), self.raw.is_spare());
        let is_due = |it: &Envelope| it.awaits_land_until.is_some() || self.exists(it.to.entity) || it.expires <= now;
        if !held.envelopes.iter().any(|held| is_spare || is_due(held)) {
            return self.set_alarm(held.envelopes.iter().filter_map(|held| held.expires).min());
        }
        let mut waiting = Vec::new();
        for mut envelope in std::mem::take(self.held_mut()) {
            if let Some(until) = &mut envelope.awaits_land_until {
                // It has not waited for the time that the clock has skipped.
                if self.raw.has_leapt() {
                    *until = self.now() + LOAN_WAIT_MAX;
                }
                self.outbox.push_back(envelope);
            } else if envelope.expires <= now && self.raw.slot_of(envelope.to.entity).is_none() {
                self.expire(envelope);
            } else if is_spare || self.exists(envelope.to.entity) {
                self.outbox.push_back(envelope);
            } else {
                waiting.push(envelope);
            }
        }
        self.set_alarm(waiting.iter().filter_map(|held| held.expires).min());
        *self.held_mut() = waiting;
    }
}
