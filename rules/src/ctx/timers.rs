//! Timers that deliver a message.
//!
//! The engine's timer has room for 64 bits. A message of up to seven bytes is stored there. A longer one, or one for a
//! fixed time, is stored in the entity's [`Pending`] component, and the timer holds its key.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::time::Duration;

use bytes::Bytes;
use marchland_region_core::{TIMERS_MAX, Timer};
use marchland_types::planted;

use super::Ctx;
use super::mail::{Envelope, Kind};
use super::transaction::settle_component;
use crate::data::Stored;
use crate::delivery::Carrier;
use crate::delivery::target::Encoded;
use crate::limits::ENTITY_TIMERS_MAX;
use crate::schedule::Running;
use crate::service::mail::check_key;
use crate::time::millis;
use crate::{Change, Entity, Error, Message, Result, Schedule, Time};

/// The top byte of a timer's argument is this, or else the length of the message in the other bytes.
const KEYED: u64 = 0xff << 56;

/// A change of one timer copies its entity's [`Pending`] up to three times. This also bounds the memory of the copies.
const STEPS_PER_TIMER: usize = 40;
const BODY_BYTES_PER_STEP: usize = 8;

#[derive(Message, Default)]
#[message(name = "MarchlandTimers")]
pub(crate) struct Pending {
    by_key: BTreeMap<u64, Entry>,
}

#[derive(Message)]
struct Entry {
    body: Bytes,
    at: Option<Time>,
    /// Set by [`Ctx::start_timer`].
    running: Option<Running>,
}

impl Pending {
    /// The message of one of its entity's timers.
    pub(crate) fn body(pending: Option<&Self>, timer: &Timer) -> Option<Bytes> {
        let inline = timer.argument.to_le_bytes();
        match key_of(timer) {
            Some(key) => Some(pending?.by_key.get(&key)?.body.clone()),
            None => inline.get(..usize::from(inline[7])).map(Bytes::copy_from_slice),
        }
    }
}

fn key_of(timer: &Timer) -> Option<u64> {
    timer.argument.checked_sub(KEYED)
}

impl Ctx<'_> {
    /// Delivers a message to an entity after a delay of game time. The timer crosses borders with the entity, ends with
    /// it, and pauses while the character is offline or the world is down.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, _| {
    /// ctx.after(Duration::from_secs(10), who, Heal)?;
    /// # Ok(()) });
    /// ```
    pub fn after<M: Message>(&mut self, delay: Duration, entity: Entity, message: M) -> Result {
        self.after_encoded(delay, entity, &Encoded::of(&message))
    }

    #[doc(hidden)]
    pub fn after_encoded(&mut self, delay: Duration, entity: Entity, message: &Encoded) -> Result {
        let body = self.checked_message(message)?;
        self.add_timer(entity, message.code, delay, Entry { body, at: None, running: None })
    }

    /// Delivers a message to an entity at a point in real time, such as `ctx.now().next_utc(20, 0)`. If the character
    /// is offline or the world is down then, it is delivered as soon as they are back.
    pub fn at<M: Message>(&mut self, time: Time, entity: Entity, message: M) -> Result {
        self.at_encoded(time, entity, &Encoded::of(&message))
    }

    #[doc(hidden)]
    pub fn at_encoded(&mut self, time: Time, entity: Entity, message: &Encoded) -> Result {
        let body = self.checked_message(message)?;
        self.add_timer(entity, message.code, time - self.now(), Entry { body, at: Some(time), running: None })
    }

    /// Delivers a message to an entity on a schedule. It replaces the entity's timer with the same key and type of
    /// message. The timer crosses borders with the entity, and ends with it.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, _| {
    /// let each_second = Schedule::every(Duration::from_secs(1));
    /// ctx.start_timer(who, "poison", each_second, Bite { damage: 1 })?;
    /// # Ok(()) });
    /// ```
    pub fn start_timer<M: Message>(
        &mut self,
        entity: Entity,
        key: impl Display,
        schedule: Schedule,
        message: M,
    ) -> Result {
        self.start_encoded_timer(entity, key.to_string(), schedule, &Encoded::of(&message))
    }

    #[doc(hidden)]
    pub fn start_encoded_timer(
        &mut self,
        entity: Entity,
        key: String,
        schedule: Schedule,
        message: &Encoded,
    ) -> Result {
        let (body, running) = (self.checked_message(message)?, schedule.start(key, self.now()));
        check_key(&running.key)?;
        self.attempt(|ctx| {
            ctx.stop_timers(entity, message.code, Some(&running.key))?;
            let delay = running.due - ctx.now();
            ctx.add_timer(entity, message.code, delay, Entry { body, at: Some(running.due), running: Some(running) })
        })
    }

    /// Stops the entity's timer with this key and type of message, if there is one.
    pub fn stop_timer<M: Message>(&mut self, entity: Entity, key: impl Display) -> Result {
        self.stop_timers(entity, M::CODE, Some(&key.to_string()))
    }

    /// Stops all of an entity's timers with messages of this type.
    pub fn cancel<M: Message>(&mut self, entity: Entity) -> Result {
        self.stop_timers(entity, M::CODE, None)
    }

    /// Without a key, it stops all timers whose messages have this code.
    #[doc(hidden)]
    pub fn stop_timers(&mut self, entity: Entity, code: u32, key: Option<&str>) -> Result {
        self.local(entity)?;
        for (id, timer) in self.raw.timers_of(entity).into_iter().filter(|(_, timer)| timer.code == code) {
            if key.is_none() || key == self.entry(&timer).and_then(|entry| Some(&*entry.running.as_ref()?.key)) {
                self.raw.stop(id);
            }
        }
        self.drop_unused_entries(entity);
        Ok(())
    }

    fn add_timer(&mut self, entity: Entity, code: u32, delay: Duration, entry: Entry) -> Result {
        self.local(entity)?;
        Error::check_limit(self.raw.timer_count(entity) + 1, ENTITY_TIMERS_MAX, || {
            format!("the timers of entity {entity}")
        })?;
        let start = |ctx: &mut Self, argument| {
            let started = ctx.raw.after(millis(delay), Timer { entity: Some(entity), code, argument });
            let (found, limit) = (TIMERS_MAX + 1, TIMERS_MAX);
            started.map(drop).ok_or(Error::Limit { what: "the region's timers".into(), found, limit })
        };
        if let Entry { body, at: None, .. } = &entry
            && body.len() < 8
        {
            let mut argument = [body.len() as u8; 8];
            argument[..body.len()].copy_from_slice(body);
            return start(self, u64::from_le_bytes(argument));
        }
        self.attempt(|ctx| {
            let mut pending = ctx.raw.get::<Stored<Pending>>(entity).cloned().unwrap_or(Stored(Pending::default()));
            let key = pending.0.by_key.last_key_value().map_or(0, |(last, _)| last + 1);
            pending.0.by_key.insert(key, entry);
            ctx.raw.set(entity, pending);
            start(ctx, KEYED + key)?;
            settle_component::<Pending>(ctx, entity)
        })
    }

    /// Also clears what a handler that panicked has left behind.
    fn drop_unused_entries(&mut self, entity: Entity) {
        let used: BTreeSet<u64> = self.raw.timers_of(entity).iter().filter_map(|(_, timer)| key_of(timer)).collect();
        if used.is_empty() {
            self.raw.remove::<Stored<Pending>>(entity);
        } else if let Some(pending) = self.raw.get_mut::<Stored<Pending>>(entity) {
            pending.0.by_key.retain(|key, _| used.contains(key));
        }
    }

    /// The steps that starting, stopping or firing one of an entity's timers takes, beyond a flat price.
    #[doc(hidden)]
    #[must_use]
    pub fn timer_steps(&self, entity: Entity) -> usize {
        if !self.in_force(Change::RealCosts) {
            return 0;
        }
        let entries = self.raw.get::<Stored<Pending>>(entity).into_iter().flat_map(|it| it.0.by_key.values());
        let copies = entries.map(|entry| STEPS_PER_TIMER + entry.body.len() / BODY_BYTES_PER_STEP);
        2 * self.raw.timer_count(entity) + copies.sum::<usize>()
    }

    fn entry(&self, timer: &Timer) -> Option<&Entry> {
        self.raw.get::<Stored<Pending>>(timer.entity?)?.0.by_key.get(&key_of(timer)?)
    }

    pub(crate) fn fire(&mut self, entity: Entity, timer: &Timer) {
        let Some(body) = Pending::body(self.raw.get::<Stored<Pending>>(entity).map(|it| &it.0), timer) else { return };
        self.charge_lane(self.timer_steps(entity));
        // Before the handler, which may stop or replace it.
        let repeats = self.repeat(entity, timer).is_some();
        if !repeats && key_of(timer).is_some() {
            self.drop_unused_entries(entity);
        }
        if !self.keeps_messages() {
            let Some(receiver) = self.rules.app.receiver(timer.code, false) else { return };
            return self.run_logged(receiver.name, Some(entity), |ctx| (receiver.run)(ctx, entity, &body));
        }
        // A timer that repeats has its next run, unless this one has failed only for the moment.
        let is_owed = |ctx: &Self, error: &Error| !repeats || error.is_temporary() && ctx.in_force(Change::OwedWork);
        // Planted: the message of a timer whose handler fails is dropped.
        if let Err(error) = self.handle(entity, timer.code, &body, false)
            && is_owed(self, &error)
            && !planted!("timer-not-kept")
            && let Some(to) = self.address(entity)
        {
            self.fail(Envelope::new(to, Kind::Message, timer.code, body), &error);
        }
    }

    /// Schedules the next run of a repeating timer, unless its message is retired.
    fn repeat(&mut self, entity: Entity, timer: &Timer) -> Option<()> {
        let next = self.entry(timer)?.running.as_ref()?.next(self.now())?;
        self.rules.app.receiver(timer.code, false)?;
        self.raw.after(millis(next.due - self.now()), *timer)?;
        let entry = self.raw.get_mut::<Stored<Pending>>(entity)?.0.by_key.get_mut(&key_of(timer)?)?;
        (entry.at, entry.running) = (Some(next.due), Some(next));
        Some(())
    }

    /// The engine postpones timers by the time that an entity was absent. This moves those in real time back.
    pub(crate) fn restart_fixed_timers(&mut self, entity: Entity) {
        for (id, timer) in self.raw.timers_of(entity) {
            if let Some(at) = self.entry(&timer).and_then(|entry| entry.at) {
                self.raw.stop(id);
                self.raw.after(millis(at - self.now()), timer);
            }
        }
    }
}
