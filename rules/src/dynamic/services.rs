//! What the handler of a service can do, and how it passes a call on.

use crate::data::{Encoded, Terms};
use crate::mail::{Draft, Key, Outcome};
use crate::type_info::TypeInfo;
use crate::{Bytes, Forward, Outgoing, Recipients, Result, Rules, Schedule, ServiceCtx, Target, To};

#[doc(hidden)]
impl<'a> ServiceCtx<'a> {
    #[must_use]
    pub fn rules(&self) -> &'a Rules {
        self.rules
    }

    /// Runs `work` on the stored form of the key's state, for which it returns a new one.
    pub fn with_encoded_state<T>(
        &mut self,
        default: &Encoded,
        work: impl FnOnce(&mut Self, &[u8]) -> Result<(Bytes, T)>,
    ) -> Result<T> {
        let key = self.mail.to.state_key();
        let old = self.record(&key)?;
        let (new, value) = work(self, old.as_ref().unwrap_or(&default.body))?;
        self.replace_state(default.name, key, old, Some(new).filter(|new| *new != default.body)).map(|()| value)
    }

    pub fn send_encoded(&mut self, to: Target<Encoded>, message: Outgoing<Encoded>) -> Result {
        self.send_untyped(to, message)
    }

    pub fn tell_encoded(&mut self, to: Recipients, event: &Encoded) -> Result {
        self.tell_untyped(to, event)
    }

    pub fn emit_encoded(&mut self, event: Encoded) -> Result {
        self.emit_untyped(event)
    }

    /// Like [`ServiceCtx::row`]. `at` is what [`RowKey::write`](crate::RowKey::write) gives.
    pub fn encoded_row(&self, ty: &TypeInfo, at: &[u8]) -> Result<Option<Bytes>> {
        self.record(&self.key_of_row(ty.code, ty.name, at)?)
    }

    pub fn encoded_rows(&self, ty: &TypeInfo, from: &[u8], limit: usize) -> Result<Vec<Bytes>> {
        Ok(self.records_of(ty.code, ty.name, from, limit)?.into_iter().map(|(_, row)| row).collect())
    }

    /// Adds or replaces a row, or with `None` removes it.
    pub fn replace_encoded_row(&mut self, code: u32, name: &'static str, at: &[u8], row: Option<Bytes>) -> Result {
        self.replace_row(code, name, at, row)
    }

    pub fn start_encoded_timer(&mut self, key: String, schedule: Schedule, message: Encoded) -> Result {
        self.add_timer(None, key, schedule, message)
    }

    pub fn stop_timer_of(&mut self, code: u32, key: &str) -> Result {
        self.stop_timer_by_code(code, key)
    }

    pub fn encoded_timer(&self, code: u32, key: &str) -> Result<Option<Bytes>> {
        self.timer_body(code, key)
    }
}

#[doc(hidden)]
impl<R> Forward<R> {
    pub fn or_undo_encoded(self, refund: Encoded) -> Self {
        self.with_refund(refund)
    }

    pub fn untyped(self) -> Forward<Encoded> {
        Forward::with(self.outcome)
    }
}

#[doc(hidden)]
impl Forward<Encoded> {
    pub fn reply_encoded(reply: &Encoded) -> Self {
        Self::with(Outcome::Reply(reply.plain().into()))
    }

    /// Like [`forward_event`](crate::forward_event).
    pub fn event(to: To, event: &Encoded) -> Self {
        Forward::<()>::to(Draft::event(to, event)).untyped()
    }
}

#[doc(hidden)]
impl Outgoing<Encoded> {
    pub fn new(message: Encoded) -> Self {
        Self { message, terms: Terms::default() }
    }

    pub fn or_drop(mut self) -> Self {
        self.terms.may_drop = true;
        self
    }

    pub fn or_undo_encoded(mut self, refund: Encoded) -> Self {
        self.terms.refunds.push(refund);
        self
    }

    /// Like [`forward`](crate::forward), by the code of the service's state.
    pub fn forward(self, service: u32, key: Key) -> Forward<Encoded> {
        let Encoded { name, code, body, .. } = self.message;
        let mail = key.mail(service, code, body);
        Forward::with(Outcome::Forward(Box::new(Draft::ToKey(mail, name, None)), self.terms))
    }
}
