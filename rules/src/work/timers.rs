//! Timers that deliver a message.
//!
//! The engine's timer has room for 64 bits. A message of up to seven bytes is stored there. A longer one, or one for a
//! fixed time, is stored in the entity's [`Pending`] component, and the timer holds its key.
//!
//! A timer whose handler fails stays with its entity until other rules run, so the game can still stop or replace it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use marchland_region_core::{TIMERS_MAX, Timer, TimerId, World};
use marchland_types::planted;

use super::tasks::Task;
use crate::data::{Encoded, Stored};
use crate::delivery::Carrier;
use crate::limits::ENTITY_TIMERS_MAX;
use crate::mail::check_key;
use crate::mail::envelope::{Envelope, Kind};
use crate::schedule::{Running, SHELVED_TIMER_EVERY};
use crate::time::millis;
use crate::{Change, CharacterId, Ctx, Entity, Error, Message, Result, Schedule, Time};

/// The top byte of a timer's argument is this, or else the length of the message in the other bytes.
const KEYED: u64 = 0xff << 56;

/// A change of one timer copies its entity's [`Pending`] up to three times. This also bounds the memory of the copies.
const STEPS_PER_TIMER: usize = 56;
const BODY_BYTES_PER_STEP: usize = 8;
/// The delay of a timer that has met a full queue, or a neighbour that is not seen.
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// The delay of a failed timer that does not repeat.
const NEVER: Duration = Duration::from_secs(100 * 365 * 24 * 3600);

#[derive(Message, Default)]
#[message(name = "MarchlandTimers")]
pub(crate) struct Pending {
    by_key: BTreeMap<u64, Entry>,
}

#[derive(Message, Default)]
struct Entry {
    body: Bytes,
    at: Option<Time>,
    /// Set by [`Ctx::start_timer`].
    running: Option<Running>,
    /// Whether its last run is owed.
    has_failed: bool,
    /// In a game with layers: the character that has started it, if that is not responsible for its entity.
    author: Option<CharacterId>,
}

impl Pending {
    pub(crate) fn failed_count(world: &World, entity: Entity) -> usize {
        let entries = world.get::<Stored<Self>>(entity).into_iter().flat_map(|pending| pending.0.by_key.values());
        entries.filter(|entry| entry.has_failed).count()
    }

    /// The schedule of one of its entity's timers, and whether its last run has failed.
    pub(crate) fn state_of(&self, timer: &Timer) -> Option<(Option<&Running>, bool)> {
        let entry = self.by_key.get(&key_of(timer)?)?;
        Some((entry.running.as_ref(), entry.has_failed))
    }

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
    pub(crate) fn after_any(&mut self, delay: Duration, entity: Entity, message: &Encoded) -> Result {
        let body = self.checked_message(message)?;
        self.add_timer(entity, message.code, delay, Entry { body, ..Entry::default() })
    }

    pub(crate) fn at_any(&mut self, time: Time, entity: Entity, message: &Encoded) -> Result {
        let body = self.checked_message(message)?;
        self.add_timer(entity, message.code, time - self.now(), Entry { body, at: Some(time), ..Entry::default() })
    }

    pub(crate) fn start_any_timer(
        &mut self,
        entity: Entity,
        key: String,
        schedule: Schedule,
        message: &Encoded,
    ) -> Result {
        let (body, running) = (self.checked_message(message)?, schedule.start(key, self.now(), self.rules)?);
        check_key(&running.key)?;
        self.attempt(|ctx| {
            ctx.stop_any_timers(entity, message.code, Some(&running.key))?;
            let delay = running.due - ctx.now();
            let entry = Entry { body, at: Some(running.due), running: Some(running), ..Entry::default() };
            ctx.add_timer(entity, message.code, delay, entry)
        })
    }

    /// Without a key, it stops all timers whose messages have this code.
    pub(crate) fn stop_any_timers(&mut self, entity: Entity, code: u32, key: Option<&str>) -> Result {
        self.local(entity)?;
        for (id, timer) in self.raw.timers_of(entity).into_iter().filter(|(_, timer)| timer.code == code) {
            if key.is_none() || key == self.entry(&timer).and_then(|entry| Some(&*entry.running.as_ref()?.key)) {
                self.raw.stop(id);
            }
        }
        self.drop_unused_entries(entity);
        self.review_owed(entity);
        Ok(())
    }

    fn add_timer(&mut self, entity: Entity, code: u32, delay: Duration, entry: Entry) -> Result {
        self.local(entity)?;
        Error::check_limit(self.raw.timer_count(entity) + 1, ENTITY_TIMERS_MAX, || {
            format!("the timers of entity {entity}")
        })?;
        let entry = Entry { author: self.other_author_than(entity), ..entry };
        let start = |ctx: &mut Self, argument| {
            let started = ctx.raw.after(millis(delay), Timer { entity: Some(entity), code, argument });
            let (found, limit) = (TIMERS_MAX + 1, TIMERS_MAX);
            started.map(drop).ok_or(Error::Limit { what: "the region's timers".into(), found, limit })
        };
        if let Entry { body, at: None, author: None, .. } = &entry
            && body.len() < 8
        {
            let mut argument = [body.len() as u8; 8];
            argument[..body.len()].copy_from_slice(body);
            return start(self, u64::from_le_bytes(argument));
        }
        self.attempt(|ctx| {
            let argument = ctx.add_entry(entity, entry);
            start(ctx, argument)?;
            ctx.settle_component::<Pending>(entity)
        })
    }

    /// Returns the argument of its timer.
    fn add_entry(&mut self, entity: Entity, entry: Entry) -> u64 {
        let mut pending = self.raw.get::<Stored<Pending>>(entity).cloned().unwrap_or(Stored(Pending::default()));
        let key = pending.0.by_key.last_key_value().map_or(0, |(last, _)| last + 1);
        pending.0.by_key.insert(key, entry);
        self.raw.set(entity, pending);
        KEYED + key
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

    fn entry_mut(&mut self, timer: &Timer) -> Option<&mut Entry> {
        self.raw.get_mut::<Stored<Pending>>(timer.entity?)?.0.by_key.get_mut(&key_of(timer)?)
    }

    pub(crate) fn fire(&mut self, entity: Entity, timer: &Timer) {
        let Some(body) = Pending::body(self.raw.get::<Stored<Pending>>(entity).map(|it| &it.0), timer) else { return };
        self.charge_lane(self.timer_steps(entity));
        let running = self.entry(timer).and_then(|entry| entry.running.clone());
        let author = self.entry(timer).and_then(|entry| entry.author);
        if self.rules.inherited.keeps_type(timer.code) {
            return self.put_back(
                entity,
                timer,
                Entry { body, running, author, ..Entry::default() },
                SHELVED_TIMER_EVERY,
            );
        }
        // Before the handler, which may stop or replace it.
        let next_run = self.repeat(timer);
        if next_run.is_none() && key_of(timer).is_some() {
            self.drop_unused_entries(entity);
        }
        // This run makes up for an earlier one that has failed.
        self.review_owed(entity);
        let Err(error) = self.caused_by(author, |ctx| ctx.handle(entity, timer.code, &body, false)) else { return };
        // Planted: the message of a timer whose handler fails is dropped.
        if planted!("timer-not-kept") {
            return;
        }
        let keeps_work = self.in_force(Change::OwedWork);
        // A handler that has hung could halt its region again, so only an operator retries it.
        let needs_fix = error.leaves_work_owed() && !matches!(error, Error::Skipped | Error::Hung | Error::NoHandler);
        let entry = Entry { body, at: None, running, has_failed: false, author };
        match error {
            Error::Congested | Error::Unseen | Error::Crossing | Error::Elsewhere if keeps_work => {
                if let Some(id) = next_run {
                    self.raw.stop(id);
                }
                // A loan lapses unless its handler keeps asking for it.
                let delay = if error == Error::Elsewhere { Duration::ZERO } else { RETRY_AFTER };
                self.put_back(entity, timer, entry, delay);
            }
            _ if keeps_work && needs_fix => {
                if next_run.is_none() {
                    self.put_back(entity, timer, Entry { has_failed: true, ..entry }, NEVER);
                } else if let Some(repeating) = self.entry_mut(timer) {
                    repeating.has_failed = true;
                }
                let name = self.rules.app.receiver(timer.code, false).map_or("a timer", |receiver| receiver.name);
                if error.is_refusal() {
                    self.rules.log.fault(name, &error, self.now());
                }
                self.owe(Some(entity), Task::Timers, name, &error);
            }
            _ if next_run.is_some() => {}
            _ => {
                if let Some(to) = self.address(entity) {
                    self.fail(Envelope::new(to, Kind::Message, timer.code, entry.body), &error);
                }
            }
        }
    }

    /// Starts a timer again that has just fired, so no limit applies.
    fn put_back(&mut self, entity: Entity, timer: &Timer, entry: Entry, delay: Duration) {
        self.drop_unused_entries(entity);
        let argument = self.add_entry(entity, entry);
        self.raw.after(millis(delay), Timer { argument, ..*timer });
    }

    /// Makes them due. One that repeats runs once for all that it has missed, and keeps its schedule.
    pub(crate) fn restart_failed_timers(&mut self, entity: Entity) {
        self.charge_lane(self.timer_steps(entity));
        for (id, timer) in self.raw.timers_of(entity) {
            if let Some(entry) = self.entry_mut(&timer).filter(|entry| entry.has_failed) {
                entry.has_failed = false;
                if let Some(previous) = entry.running.as_ref().and_then(Running::previous) {
                    (entry.at, entry.running) = (Some(previous.due), Some(previous));
                }
                self.raw.stop(id);
                self.raw.after(0, timer);
            }
        }
    }

    /// Schedules the next run of a repeating timer, unless its message is retired.
    fn repeat(&mut self, timer: &Timer) -> Option<TimerId> {
        let next = self.entry(timer)?.running.as_ref()?.next(self.now(), self.rules)?;
        self.rules.app.receiver(timer.code, false)?;
        let id = self.raw.after(millis(next.due - self.now()), *timer)?;
        let entry = self.entry_mut(timer)?;
        (entry.at, entry.running, entry.has_failed) = (Some(next.due), Some(next), false);
        Some(id)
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
