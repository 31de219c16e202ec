//! Adds the refunds of filters and fees to a call that a route has forwarded.

use marchland_region_core::service::MESSAGE_CODE;

use crate::delivery::mailbox::Mailbox;
use crate::goods::fee::wrap_refunds;
use crate::mail::{Mail, ReplyTo};
use crate::{Change, Ctx, Entity, Message, Result};

impl Ctx<'_> {
    /// Adds those of [`Ctx::or_undo`], and one for what the route has burned since the ledger's `first_line`.
    /// The call is posted before the last filters run, to keep the order of messages.
    pub(super) fn attach_refunds(&mut self, who: Entity, first_line: usize) -> Result {
        let mut refunds = std::mem::take(&mut self.refunds);
        if self.is_forwarded && self.in_force(Change::RefundedFees) {
            refunds.extend(self.fees(first_line)?);
        }
        if refunds.is_empty() || !self.is_forwarded {
            return Ok(());
        }
        let attach = |mail: &mut Mail| {
            let fallback = mail.fallback.get_or_insert_default();
            fallback.add(refunds).map(|()| wrap_refunds(&mut fallback.refunds))
        };
        // Other calls of this handler have the number 0.
        let is_call = |mail: &Mail| matches!(mail.reply_to, ReplyTo::Session { seq: 1.., .. });
        for posted in self.raw.posted_mut().filter(|posted| posted.code == MESSAGE_CODE) {
            if let Some(mut mail) = Mail::decode(&posted.body).ok().filter(is_call) {
                return attach(&mut mail).map(|()| posted.body = mail.encode().into());
            }
        }
        let mail = self.mailbox_mut(who).waiting.iter_mut().rfind(|mail| is_call(mail));
        attach(mail.expect("a call is posted or waits"))?;
        self.settle_component::<Mailbox>(who)
    }
}
