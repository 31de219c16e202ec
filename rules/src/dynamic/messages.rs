//! Messages, events and timers in their stored form.

use std::time::Duration;

use crate::data::Encoded;
use crate::{Ctx, Entity, Error, Outgoing, Postponed, Recipients, Result, Schedule, Target, Time};

#[doc(hidden)]
impl Ctx<'_> {
    /// Like [`Ctx::send`].
    pub fn send_encoded(&mut self, to: Target<Encoded>, message: Outgoing<Encoded>) -> Result {
        self.send_any(to, message)
    }

    /// Like [`Ctx::postpone`].
    pub fn postpone_encoded(&self, message: &Encoded) -> Result<Postponed> {
        self.postpone_any(message)
    }

    /// Like [`Ctx::tell`].
    pub fn tell_encoded(&mut self, to: Recipients, event: &Encoded) -> Result {
        self.tell_any(to, event)
    }

    /// Like [`Ctx::emit`].
    pub fn emit_encoded(&mut self, event: Encoded) -> Result {
        self.emit_any(event)
    }

    /// Like [`Ctx::after`].
    pub fn after_encoded(&mut self, delay: Duration, entity: Entity, message: &Encoded) -> Result {
        self.after_any(delay, entity, message)
    }

    /// Like [`Ctx::at`].
    pub fn at_encoded(&mut self, time: Time, entity: Entity, message: &Encoded) -> Result {
        self.at_any(time, entity, message)
    }

    /// Like [`Ctx::start_timer`].
    pub fn start_encoded_timer(
        &mut self,
        entity: Entity,
        key: String,
        schedule: Schedule,
        message: &Encoded,
    ) -> Result {
        self.start_any_timer(entity, key, schedule, message)
    }

    /// Like [`Ctx::stop_timer`], or without a key like [`Ctx::cancel`].
    pub fn stop_timers(&mut self, entity: Entity, code: u32, key: Option<&str>) -> Result {
        self.stop_any_timers(entity, code, key)
    }

    /// The text of an error that may reach a player.
    #[must_use]
    pub fn text_for_player(&self, error: Error) -> String {
        self.rules.for_player(error, self.behaviour()).to_string()
    }
}
