//! Messages whose receiver is a region: one for every region, or the resources of a region that was merged away.
//!
//! A region knows only its neighbours. So region 1 numbers each message for all, and every region passes on the numbers
//! that are new to it. That also works while borders move, and through regions that have no area.
//!
//! ```text
//! sender ── Number ─▶ region 1 ── Spread ─▶ neighbours ── Spread ─▶ …     each then takes `Handle` itself
//!                         └── registry ─▶ further maps
//! ```

use std::collections::BTreeMap;

use bytes::Bytes;
use marchland_region_core::GroupId;
use marchland_types::RegionId;

use super::Carrier;
use super::to_service::Room;
use crate::data::{Encoded, Stored, Terms};
use crate::limits::{MESSAGE_MAX_BYTES, MESSAGES_MAX};
use crate::mail::envelope::{Address, Envelope, Kind, Step, ToRegion};
use crate::mail::instance::{Name, Relay};
use crate::mail::{Fallback, Mail};
use crate::{Change, Ctx, Entity, Error, Message, Result, Rules};

/// The region that numbers the messages. Every world has it.
const FIRST: u32 = 1;
/// A gap stays for good only if the region had no area at the time. Beyond this many, the oldest counts as seen.
const GAPS_MAX: usize = 16 * 1024;

#[derive(Message, Default)]
#[message(name = "MarchlandRegionPost")]
pub(crate) struct Post {
    /// The numbers of the messages for all that it has seen: the last of each run, by its first.
    seen: BTreeMap<u64, u64>,
    /// The region that took this one's area when it was last merged.
    heir: Option<u32>,
}

impl Post {
    /// Returns whether the number is new. After a full channel, they arrive in any order.
    fn see(&mut self, number: u64) -> bool {
        let earlier = self.seen.range(..=number).next_back().map(|(first, last)| (*first, *last));
        let first = match earlier {
            Some((_, last)) if number <= last => return false,
            Some((first, last)) if number == last + 1 => first,
            Some(_) | None => number,
        };
        let last = self.seen.remove(&(number + 1)).unwrap_or(number);
        self.seen.insert(first, last);
        if self.seen.len() > GAPS_MAX
            && let Some(((first, _), (_, last))) = self.seen.pop_first().zip(self.seen.pop_first())
        {
            self.seen.insert(first, last);
        }
        true
    }
}

impl Envelope {
    pub(crate) fn to_region(region: u32, step: Step, code: u32, body: Bytes, fallback: Fallback) -> Self {
        let nobody = Address { entity: Entity(0), is_character: false, character: None, instance: None };
        let envelope = Self::new(nobody, Kind::Message, code, body);
        Self { to_region: Some(ToRegion { region, step }), fallback: Some(fallback), ..envelope }
    }

    fn at_step(&self, region: u32, step: Step) -> Self {
        Self { to_region: Some(ToRegion { region, step }), search: None, ..self.clone() }
    }
}

impl Rules {
    /// Checks a message for every region, and addresses it to the first.
    pub(crate) fn for_all_regions(&self, message: Encoded, terms: Terms, behaviour: u32) -> Result<Envelope> {
        let Encoded { name, code, body, .. } = message;
        if !Change::MergedResources.is_in(behaviour) {
            return Err(Error::Misused("a message to every region needs behaviour 7; run `marchland world upgrade`"));
        }
        if !self.app.hooks.region_messages.contains_key(&code) {
            return Err(Error::NotRegistered { name, method: "on_region" });
        }
        if !terms.refunds.is_empty() || !terms.goods.is_empty() {
            return Err(Error::Misused("a message to every region can have neither a refund nor goods"));
        }
        Error::check_limit(body.len(), MESSAGE_MAX_BYTES, || format!("the bytes of message {name}"))?;
        let fallback = Fallback { may_drop: terms.may_drop, ..Fallback::default() };
        Ok(Envelope::to_region(FIRST, Step::Number, code, body, fallback))
    }
}

impl Ctx<'_> {
    fn region_post(&mut self) -> &mut Post {
        &mut self.raw.resource_mut(|| Stored(Post::default())).expect("the framework registers it").0
    }

    /// Most of a channel stays free for entities that cross.
    fn has_room_for_region(&self, region: u32) -> bool {
        self.raw.unacknowledged(GroupId::region(self.raw.world(), RegionId(region))) < Room::Kept as usize
    }

    pub(crate) fn send_to_all_regions(&mut self, message: Encoded, terms: Terms) -> Result {
        self.check_room_to_keep(message.code, message.name)?;
        let envelope = self.rules.for_all_regions(message, terms, self.behaviour())?;
        self.sent += 1;
        Error::check_limit(self.sent, MESSAGES_MAX, || "the messages that one route or tick causes".into())?;
        // Region 1 itself looks at the channels through which the message leaves it.
        let is_first = self.raw.region().0 == FIRST;
        let next = if is_first { self.neighbours() } else { vec![FIRST] };
        if !next.is_empty() && !next.iter().any(|region| self.has_room_for_region(*region)) {
            return Err(Error::Congested);
        }
        if is_first {
            self.outbox.push_back(envelope);
            return Ok(());
        }
        if self.pass_to_region(FIRST, &envelope) { Ok(()) } else { Err(Error::Congested) }
    }

    fn neighbours(&self) -> Vec<u32> {
        let here = self.raw.region().0;
        self.raw.map().1.iter().map(|neighbour| neighbour.region).filter(|region| *region != here).collect()
    }

    pub(crate) fn set_heir(&mut self, region: Option<u32>) {
        self.region_post().heir = region;
    }

    /// Like a refund, a resource is retried if its hook refuses, and is never evicted.
    pub(crate) fn send_to_heir(&mut self, code: u32, stored: Bytes) {
        let here = self.raw.region().0;
        self.outbox.push_back(Envelope::to_region(here, Step::Merge, code, stored, Fallback::of_refund()));
    }

    /// Takes a message for all that the registry has passed on to this further map.
    pub(crate) fn take_on_map(&mut self, code: u32, body: Bytes) {
        let here = self.raw.region().0;
        self.outbox.push_back(Envelope::to_region(here, Step::Handle, code, body, Fallback::default()));
    }

    pub(crate) fn deliver_to_region(&mut self, envelope: Envelope, ToRegion { region, step }: ToRegion) {
        let hooks = &self.rules.app.hooks;
        if region != self.raw.region().0 {
            if !(self.has_room_for_region(region) && self.pass_to_region(region, &envelope)) {
                self.fail(envelope, &Error::Congested);
            }
            return;
        }
        let handler = match step {
            Step::Number => {
                let number = self.region_post().seen.last_key_value().map_or(1, |(_, last)| last + 1);
                self.relay_to_maps(&envelope);
                return self.spread(&envelope, number);
            }
            Step::Spread { number } => return self.spread(&envelope, number),
            Step::Revert => {
                if let Some(rest) = self.take_revert(envelope) {
                    self.wait_or_fail(rest, &Error::Elsewhere);
                }
                return;
            }
            Step::Handle | Step::Merge if self.raw.is_spare() => {
                // The region that has its area has got a new message too, but not one that has failed here before.
                let was_kept = envelope.fallback.as_ref().is_some_and(|fallback| fallback.history.is_some());
                if was_kept || matches!(step, Step::Merge) {
                    let heir = self.region_post().heir.unwrap_or(self.raw.map().1[0].region);
                    self.outbox.push_back(envelope.at_step(heir, step));
                }
                return;
            }
            Step::Handle if self.instance().is_some() => return,
            Step::Handle => hooks.region_messages.get(&envelope.code),
            Step::Merge => hooks.merged.get(&envelope.code),
        };
        let result = match handler {
            Some(handler) => self.receive_guarded(handler, &envelope.body),
            None => Err(self.rules.unhandled(envelope.code)),
        };
        if let Err(error) = result {
            self.wait_or_fail(envelope, &error);
        }
    }

    fn spread(&mut self, envelope: &Envelope, number: u64) {
        if !self.region_post().see(number) {
            return;
        }
        // Attempts to get here do not count against the next hop or the handler.
        let fallback = envelope.fallback.as_ref().map(|it| Fallback { may_drop: it.may_drop, ..Fallback::default() });
        let envelope = Envelope { fallback, ..envelope.clone() };
        for neighbour in self.neighbours() {
            self.outbox.push_back(envelope.at_step(neighbour, Step::Spread { number }));
        }
        self.outbox.push_back(envelope.at_step(self.raw.region().0, Step::Handle));
    }

    /// A map that nobody has entered yet has no region, and its copy is dropped.
    fn relay_to_maps(&mut self, Envelope { code, body, .. }: &Envelope) {
        for (template, plan) in self.rules.app.templates.maps() {
            let relay = Relay { name: Name { template, id: plan.name.to_owned() }, code: *code, body: body.clone() };
            self.pass(Mail { fallback: Some(Fallback { may_drop: true, ..Fallback::default() }), ..relay.mail() });
        }
    }
}
