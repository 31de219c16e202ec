//! Gives a fallback to a message that has none.
//!
//! At behaviour 1, a failed message returned only to its last sender, and only if that had a handler for its type.
//! Messages and letters from that time keep this promise.

use crate::Rules;
use crate::mail::envelope::Kind;
use crate::mail::{Content, Fallback, Parcel, Refund, Sender};

impl Parcel {
    pub(crate) fn implied_fallback(&self, rules: &Rules) -> Fallback {
        let key = |address| Sender::Key { address };
        let (from, code, body, is_refund) = match (self, self.letter()) {
            (_, Some(it)) => (it.returns_to.map(key), it.code, it.body, matches!(it.content, Content::Returned)),
            (Self::Mail(it), _) => (it.returns_to.clone().map(key), it.code, it.body.clone(), it.is_returned),
            (Self::Envelope(it), _) => {
                let is_wanted = rules.app.messages.get(&it.code).is_none_or(|handler| handler.returned.is_some());
                let from = if is_wanted && it.kind == Kind::Message { it.from } else { None };
                let from = from.map(|address| Sender::Entity { address, region: None });
                (from, it.code, it.body.clone(), it.kind == Kind::Returned)
            }
        };
        let refunds = Vec::from_iter(from.clone().map(|to| Refund { to, code, body, is_by_type: true }));
        Fallback { from, refunds, is_refund, ..Fallback::default() }
    }
}
