//! Delivery in worlds of behaviour 1. Their logs must replay to the same hashes, so it cannot be corrected.
//!
//! A failed message returns only to its last sender, and only if that has a handler for its type. A letter that cannot
//! be opened blocks those behind it.

use bytes::Bytes;
use marchland_region_core::{Code, Refusal};

use super::target::Terms;
use super::{Fallback, Parcel, Refund, Sender};
use crate::ctx::mail::{Envelope, Kind};
use crate::ctx::services::Room;
use crate::service::mail::{Address, Content, Letter, Mail, ReplyTo, returned};
use crate::service::outside::Outside;
use crate::service::run::refusal;
use crate::{Ctx, Entity, Error, Result, Rules};

impl Terms {
    /// Behaviour 1 has no fallbacks, so it refuses a refund that it would not pay.
    pub(crate) fn without_fallback(&self) -> Result<Option<Fallback>> {
        let error = Error::Misused("`or_undo` needs behaviour 2: run `admin world upgrade` or `up --upgrade`");
        if self.refunds.is_empty() && self.enclosed.is_empty() { Ok(None) } else { Err(error) }
    }
}

/// For a message that was sent before its world's upgrade.
pub(super) fn fallback(rules: &Rules, parcel: &Parcel) -> Fallback {
    let key = |address| Sender::Key { address };
    let (from, code, body, is_refund) = match (parcel, parcel.letter()) {
        (_, Some(it)) => (it.returns_to.map(key), it.code, it.body, matches!(it.content, Content::Returned)),
        (Parcel::Mail(it), _) => (it.returns_to.clone().map(key), it.code, it.body.clone(), it.is_returned),
        (Parcel::Envelope(it), _) => {
            let is_wanted = rules.app.messages.get(&it.code).is_none_or(|handler| handler.returned.is_some());
            let from = it.from.filter(|_| is_wanted && it.kind == Kind::Message);
            let from = from.map(|address| Sender::Entity { address, region: None });
            (from, it.code, it.body.clone(), it.kind == Kind::Returned)
        }
    };
    let refunds = Vec::from_iter(from.clone().map(|to| Refund { to, code, body, is_by_type: true }));
    Fallback { from, refunds, is_refund, ..Fallback::default() }
}

pub(super) fn returned_parcel(rules: &Rules, parcel: Parcel) -> Option<Parcel> {
    let Refund { to, code, body, .. } = fallback(rules, &parcel).refunds.pop()?;
    Some(match to {
        Sender::Key { address } => Mail { hops: parcel.hops() + 1, ..returned(address, code, body) }.into(),
        Sender::Entity { address, .. } => {
            let from = if let Parcel::Envelope(failed) = parcel { Some(failed.to) } else { None };
            Envelope { from, ..Envelope::new(address, Kind::Returned, code, body) }.into()
        }
    })
}

impl Ctx<'_> {
    /// Fails, without an effect, if the letter must come again later.
    pub(crate) fn open_letter_v1(&mut self, who: Entity, number: u64, letter: Letter) -> Result {
        let Letter { content, code, body, returns_to, .. } = letter.clone();
        match content {
            Content::Expired => returns_to.map_or(Ok(()), |to| self.post_mail(&returned(to, code, body), Room::Reply)),
            Content::Event | Content::Reply { .. } | Content::Instance | Content::Envelope => {
                self.show_letter(who, number, &letter).and_then(|()| self.apply_letter(who, &letter))
            }
            Content::Message | Content::Returned => {
                let is_known = self.rules.app.messages.contains_key(&code) || self.rules.unhandled(code).is_refusal();
                let is_early = !is_known && matches!(content, Content::Message);
                if is_early || returns_to.as_ref().is_some_and(|sender| !self.has_room(sender, Room::Reply)) {
                    return Err(Error::Congested);
                }
                match (self.apply_letter(who, &letter), returns_to) {
                    (Err(Error::Congested), _) => Err(Error::Congested),
                    (Ok(()), _) | (_, None) => Ok(()),
                    (_, Some(sender)) => self.post_mail(&returned(sender, code, body), Room::Reply),
                }
            }
            Content::Query { name, caller } => self.answer(caller, |ctx| ctx.run_query(who, &name).map_err(refusal)),
            Content::Command { name, caller } => {
                self.answer(caller, |ctx| ctx.rules.call_queued(ctx, who, &name, &body)?.map_err(refusal))
            }
        }
    }

    fn answer(&mut self, key: String, run: impl FnOnce(&mut Self) -> Result<Bytes, Refusal>) -> Result {
        if !self.has_room(&Address::of::<Outside>(&key), Room::Reply) {
            return Err(Error::Congested);
        }
        match run(self) {
            Err(refusal) if refusal.code == Code::Unavailable => Err(Error::Congested),
            result => ReplyTo::Outside { key }.mail(result).map_or(Ok(()), |mail| self.post_mail(&mail, Room::Reply)),
        }
    }
}
