//! Timers that deliver a message.
//!
//! The engine's timer has room for 64 bits. A message of up to seven bytes is stored there. A longer one, or one for a
//! fixed time, is stored in the entity's [`Pending`] component, and the timer holds its key.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use marchland_region_core::{TIMERS_MAX, Timer};

use super::Ctx;
use super::transaction::settle_component;
use crate::data::Stored;
use crate::limits::ENTITY_TIMERS_MAX;
use crate::time::millis;
use crate::{Entity, Error, Message, Result, Time};

/// The top byte of a timer's argument is this, or else the length of the message in the other bytes.
const KEYED: u64 = 0xff << 56;

#[derive(Message, Default)]
#[message(name = "MarchlandTimers")]
pub(crate) struct Pending {
    by_key: BTreeMap<u64, Entry>,
}

#[derive(Message)]
struct Entry {
    body: Bytes,
    at: Option<Time>,
}

fn key_of(timer: &Timer) -> Option<u64> {
    timer.argument.checked_sub(KEYED)
}

impl Ctx<'_> {
    /// Delivers a message to an entity after a delay of game time. The timer crosses borders with the entity, ends with
    /// it, and pauses while the character is offline or the world is down.
    pub fn after<M: Message>(&mut self, delay: Duration, entity: Entity, message: M) -> Result {
        let body = self.encode_message(&message)?;
        self.start_timer(entity, M::CODE, body, delay, None)
    }

    /// Delivers a message to an entity at a point in real time, such as `ctx.now().next_utc(20, 0)`. If the character
    /// is offline or the world is down then, it is delivered as soon as they are back.
    pub fn at<M: Message>(&mut self, time: Time, entity: Entity, message: M) -> Result {
        let body = self.encode_message(&message)?;
        self.start_timer(entity, M::CODE, body, time - self.now(), Some(time))
    }

    /// Stops all of an entity's timers with messages of this type.
    pub fn cancel<M: Message>(&mut self, entity: Entity) -> Result {
        self.local(entity)?;
        for (id, _) in self.raw.timers_of(entity).into_iter().filter(|(_, timer)| timer.code == M::CODE) {
            self.raw.stop(id);
        }
        self.drop_unused_entries(entity);
        Ok(())
    }

    fn start_timer(&mut self, entity: Entity, code: u32, body: Vec<u8>, delay: Duration, at: Option<Time>) -> Result {
        self.local(entity)?;
        Error::check_limit(self.raw.timer_count(entity) + 1, ENTITY_TIMERS_MAX, || {
            format!("the timers of entity {entity}")
        })?;
        let start = |ctx: &mut Self, argument| {
            let started = ctx.raw.after(millis(delay), Timer { entity: Some(entity), code, argument });
            let (found, limit) = (TIMERS_MAX + 1, TIMERS_MAX);
            started.map(drop).ok_or(Error::Limit { what: "the region's timers".into(), found, limit })
        };
        if body.len() < 8 && at.is_none() {
            let mut argument = [body.len() as u8; 8];
            argument[..body.len()].copy_from_slice(&body);
            return start(self, u64::from_le_bytes(argument));
        }
        self.attempt(|ctx| {
            let mut pending = ctx.raw.get::<Stored<Pending>>(entity).cloned().unwrap_or(Stored(Pending::default()));
            let key = pending.0.by_key.last_key_value().map_or(0, |(last, _)| last + 1);
            pending.0.by_key.insert(key, Entry { body: body.into(), at });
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

    fn entry(&self, timer: &Timer) -> Option<&Entry> {
        self.raw.get::<Stored<Pending>>(timer.entity?)?.0.by_key.get(&key_of(timer)?)
    }

    pub(crate) fn fire(&mut self, entity: Entity, timer: &Timer) {
        let inline = timer.argument.to_le_bytes();
        let keyed = self.entry(timer).map(|entry| entry.body.clone());
        if keyed.is_some() {
            self.drop_unused_entries(entity);
        }
        let body = keyed.as_deref().or(inline.get(..usize::from(inline[7])));
        let handler = self.rules.app.messages.get(&timer.code).and_then(|handler| handler.received.as_ref());
        if let (Some(body), Some((receiver, _))) = (body, handler) {
            self.run_logged(receiver.name, Some(entity), |ctx| (receiver.run)(ctx, entity, body));
        }
    }

    /// The engine postpones timers by the time that an entity was absent. This moves those of [`Ctx::at`] back.
    pub(crate) fn restart_fixed_timers(&mut self, entity: Entity) {
        for (id, timer) in self.raw.timers_of(entity) {
            if let Some(at) = self.entry(&timer).and_then(|entry| entry.at) {
                self.raw.stop(id);
                self.raw.after(millis(at - self.now()), timer);
            }
        }
    }
}
