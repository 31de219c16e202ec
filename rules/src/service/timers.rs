//! A key's timers. Each is a message to the key itself, stored under its due time.

use bytes::Bytes;
use marchland_region_core::service::Space;

use super::mail::{Draft, Mail};
use super::{Answer, Handler, ServiceCtx};
use crate::{Message, OrRefuse, Result, Time};

impl ServiceCtx<'_> {
    /// Delivers a message to this key at a point in real time, or as soon as possible if the world is down then. A key
    /// has one timer for each type of message, so this replaces an earlier one.
    pub fn at<S: Message, M: Message, A: Answer>(
        &mut self,
        time: Time,
        _handler: impl Handler<S, M, A>,
        message: M,
    ) -> Result {
        (S::CODE == self.mail.to.service).or_refuse("a timer must be for the service that starts it")?;
        let mut mail = Mail::new::<S, M>(self.key(), &message);
        if self.rules.app.services.handlers.get(&mail.selector()).is_none_or(|handler| handler.plugin.is_some()) {
            mail = self.rules.seal(Draft::ToKey(mail, M::NAME), None)?;
        }
        self.cancel::<M>()?;
        // A timer that is always due would keep its group busy for ever.
        self.put_timer(time.max(self.now() + crate::limits::SERVICE_TIMER_MIN), &mail);
        Ok(())
    }

    /// Stops this key's timer with a message of this type, if there is one.
    pub fn cancel<M: Message>(&mut self) -> Result {
        let name = self.timer_name(M::CODE);
        if let Some(due) = self.record(&Space::Due.key(&[&name]))? {
            self.write(Space::Timer.key(&[&due, &name]), None);
            self.write(Space::Due.key(&[&name]), None);
        }
        Ok(())
    }

    fn timer_name(&self, code: u32) -> Vec<u8> {
        [self.mail.to.bytes(), code.to_be_bytes().into()].concat()
    }

    pub(super) fn put_timer(&mut self, time: Time, mail: &Mail) {
        let (name, due) = (self.timer_name(mail.code), time.unix_ms().to_be_bytes());
        self.write(Space::Timer.key(&[&due, &name]), Some(mail.encode().into()));
        self.write(Space::Due.key(&[&name]), Some(Bytes::copy_from_slice(&due)));
    }

    pub(super) fn consume_timer(&mut self, record: &Bytes) {
        self.write(record.clone(), None);
        self.write(Space::Due.key(&[&self.timer_name(self.mail.code)]), None);
    }
}
