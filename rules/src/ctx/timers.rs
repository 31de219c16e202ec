//! Starts and stops an entity's timers. [`crate::work::timers`] stores and fires them.

use std::fmt::Display;
use std::time::Duration;

use super::Ctx;
use crate::data::Encoded;
use crate::{Entity, Message, Result, Schedule, Time};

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
        self.after_any(delay, entity, &Encoded::of(&message))
    }

    /// Delivers a message to an entity at a point in real time, such as `ctx.now().next_utc(20, 0)`. If the character
    /// is offline or the world is down then, it is delivered as soon as they are back.
    pub fn at<M: Message>(&mut self, time: Time, entity: Entity, message: M) -> Result {
        self.at_any(time, entity, &Encoded::of(&message))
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
        self.start_any_timer(entity, key.to_string(), schedule, &Encoded::of(&message))
    }

    /// Stops the entity's timer with this key and type of message, if there is one.
    pub fn stop_timer<M: Message>(&mut self, entity: Entity, key: impl Display) -> Result {
        self.stop_any_timers(entity, M::CODE, Some(&key.to_string()))
    }

    /// Stops all of an entity's timers with messages of this type.
    pub fn cancel<M: Message>(&mut self, entity: Entity) -> Result {
        self.stop_any_timers(entity, M::CODE, None)
    }
}
