//! A key's timers. Each is a message to the key itself, stored under its due time.
//!
//! A second record has that time under the timer's name. A failed run becomes a kept message, and the time of the
//! failure is appended to this record. Stopping or replacing the timer removes that, and the message is then dropped.

use std::fmt::Display;

use bytes::Bytes;
use marchland_region_core::service::Space;

use super::{Handler, ServiceCtx};
use crate::data::Encoded;
use crate::limits::SERVICE_TIMER_MIN;
use crate::mail::{Address, Draft, HandlerId, Mail, check_key};
use crate::stored::decode;
use crate::{Answer, Message, OrRefuse, Result, Schedule, Time};

const TIME_BYTES: usize = 8;

fn timer_name(of: &Address, code: u32, key: &str) -> Vec<u8> {
    [&of.bytes(), &code.to_be_bytes()[..], key.as_bytes()].concat()
}

fn name_of_timer(mail: &Mail) -> Vec<u8> {
    timer_name(&mail.to, mail.code, mail.timer.as_ref().map_or("", |running| &running.key))
}

pub(crate) fn timer_records(time: Time, mail: &Mail) -> [(Bytes, Bytes); 2] {
    let (name, due) = (name_of_timer(mail), time.unix_ms().to_be_bytes());
    [(Space::Timer.key(&[&due, &name]), mail.encode().into()), (Space::Due.key(&[&name]), Bytes::copy_from_slice(&due))]
}

impl ServiceCtx<'_> {
    /// Delivers a message to a handler of the current key on a schedule. It replaces the timer with the same `key` and
    /// type of message. See [`Ctx::start_timer`](crate::Ctx::start_timer).
    pub fn start_timer<S: Message, M: Message, A: Answer>(
        &mut self,
        handler: impl Handler<S, M, A>,
        key: impl Display,
        schedule: Schedule,
        message: M,
    ) -> Result {
        (S::CODE == self.mail.to.service).or_refuse("a timer must be for the service that starts it")?;
        self.add_timer(Some(HandlerId::of(&handler)), key.to_string(), schedule, Encoded::of(&message))
    }

    pub(crate) fn add_timer(
        &mut self,
        handler: Option<HandlerId>,
        key: String,
        schedule: Schedule,
        message: Encoded,
    ) -> Result {
        let mut mail = Mail::encoded(self.mail.to.clone(), message.code, message.body);
        // The keys of built-in services can be longer than a game's.
        if self.rules.app.services.handlers.get(&mail.selector()).is_none_or(|handler| handler.plugin.is_some()) {
            mail = self.rules.seal(Draft::ToKey(mail, message.name, handler), None, self.behaviour())?;
        }
        let running = schedule.start(key, self.now(), self.rules)?;
        self.stop_timer_by_code(message.code, &running.key)?;
        // A timer that is always due would keep its group busy for ever.
        self.put_timer(running.due.max(self.now() + SERVICE_TIMER_MIN), &Mail { timer: Some(running), ..mail });
        Ok(())
    }

    /// Stops the timer with this key and type of message, if there is one.
    pub fn stop_timer<M: Message>(&mut self, key: impl Display) -> Result {
        self.stop_timer_by_code(M::CODE, &key.to_string())
    }

    pub(crate) fn stop_timer_by_code(&mut self, code: u32, key: &str) -> Result {
        let name = check_key(key).map(|()| timer_name(&self.mail.to, code, key))?;
        if let Some(due) = self.record(&Space::Due.key(&[&name]))? {
            self.remove_timer(&name, &due);
        }
        Ok(())
    }

    pub(crate) fn remove_timer(&mut self, name: &[u8], due: &[u8]) {
        self.write(Space::Timer.key(&[&due[..TIME_BYTES], name]), None);
        self.write(Space::Due.key(&[name]), None);
    }

    /// The message of the timer with this key, if it is running.
    pub fn timer<M: Message>(&self, key: impl Display) -> Result<Option<M>> {
        self.timer_body(M::CODE, &key.to_string())?.map(|body| decode(&body)).transpose()
    }

    pub(crate) fn timer_body(&self, code: u32, key: &str) -> Result<Option<Bytes>> {
        let name = check_key(key).map(|()| timer_name(&self.mail.to, code, key))?;
        let Some(due) = self.record(&Space::Due.key(&[&name]))? else { return Ok(None) };
        let mail = self.record(&Space::Timer.key(&[&due[..TIME_BYTES], &name]))?;
        mail.map(|mail| Ok(decode::<Mail>(&mail)?.body)).transpose()
    }

    pub(crate) fn put_timer(&mut self, time: Time, mail: &Mail) {
        for (key, value) in timer_records(time, mail) {
            self.write(key, Some(value));
        }
    }

    /// Removes the timer that is running, or schedules its next run. Returns whether it repeats.
    pub(crate) fn consume_timer(&mut self, record: &Bytes) -> bool {
        self.write(record.clone(), None);
        self.write(Space::Due.key(&[&name_of_timer(self.mail)]), None);
        if !self.rules.app.services.handlers.contains_key(&self.mail.selector()) {
            return false;
        }
        let next = self.mail.timer.as_ref().and_then(|running| running.next(self.now(), self.rules));
        let Some(next) = next else { return false };
        self.put_timer(next.due, &Mail { timer: Some(next), ..self.mail.clone() });
        true
    }

    /// The due time of the current message's timer, and the time of its failure, as they are stored.
    fn times(&self) -> (Bytes, Bytes) {
        let record = self.record(&Space::Due.key(&[&name_of_timer(self.mail)])).ok().flatten();
        let mut due = record.unwrap_or(Bytes::from_static(&[0; TIME_BYTES]));
        let failed = due.split_off(TIME_BYTES);
        (due, failed)
    }

    /// Ends a run that has failed. Returns the message to keep, unless an earlier one still stands for the timer.
    pub(crate) fn owe_timer(&mut self, record: &Bytes) -> Option<Mail> {
        let (_, earlier) = self.times();
        self.consume_timer(record);
        let ((due, _), now) = (self.times(), self.now().unix_ms().to_be_bytes());
        let failed = if earlier.is_empty() { &now[..] } else { &earlier };
        self.write(Space::Due.key(&[&name_of_timer(self.mail)]), Some([&due, failed].concat().into()));
        earlier.is_empty().then(|| Mail { owed_since: Some(self.now()), ..self.mail.clone() })
    }

    /// For a retry of a failed run: whether that is still owed. Afterwards it is not.
    pub(crate) fn claim_timer(&mut self, since: Time) -> bool {
        let (due, failed) = self.times();
        let is_owed = failed[..] == since.unix_ms().to_be_bytes();
        if is_owed {
            let repeats = due[..] != [0; TIME_BYTES];
            self.write(Space::Due.key(&[&name_of_timer(self.mail)]), repeats.then_some(due));
        }
        is_owed
    }
}
