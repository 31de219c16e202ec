//! The one rule for durable messages: each is handled, returned to its sender, or kept for an operator.
//!
//! A message carries a [`Fallback`] through all its hops. Any code that cannot deliver it calls [`Carrier::fail`],
//! and nothing else decides its fate. A refund is a message too, so the same rule covers it.
//!
//! | File | Job |
//! |---|---|
//! | `to_entity.rs` | the way of a message to an entity |
//! | `to_service.rs`, `from_service.rs` | the way of a message to a service, and from one |
//! | `batches.rs` | a region's records for the ledger and for the history of cells |
//! | `to_region.rs` | messages to every region, and the resources of one that was merged away |
//! | `mailbox.rs` | a character's calls to services, and its reports to its home |
//! | `replies.rs` | replies that do not pass through the home |
//! | `overdue.rs` | messages that wait for the steps of a later tick |
//! | `queued.rs` | lists and cancels the commands that wait for an offline character |
//! | `kept.rs` | kept messages, and their retries |
//! | `region.rs`, `service.rs` | the two carriers, and where each stores kept messages |

pub(crate) mod batches;
mod from_service;
pub(crate) mod kept;
pub(crate) mod mailbox;
pub(crate) mod overdue;
pub(crate) mod queued;
pub(crate) mod region;
mod replies;
pub(crate) mod service;
pub(crate) mod to_entity;
pub(crate) mod to_region;
pub(crate) mod to_service;

use bytes::Bytes;
use marchland_region_core::{Code, Refusal};
use marchland_types::planted;

use self::kept::{Kept, KeptState};
use crate::limits::REFUND_ATTEMPTS_MAX;
use crate::mail::{Fallback, Mail, Parcel, ReplyTo, Sender, outside};
use crate::{Change, Error, Result, Rules, Time, code_of};

/// A message that meets a full queue or an unfinished upgrade is retried for about three minutes.
const TEMPORARY_ATTEMPTS_MAX: u32 = 10;

impl Rules {
    /// Why a message has no handler. Unless its type is retired, the sender's group may just be upgraded first.
    pub(crate) fn unhandled(&self, code: u32) -> Error {
        match self.app.retired.iter().any(|name| code_of(name) == code) {
            true => Error::Undeliverable("the message's type is retired"),
            false => Error::NoHandler,
        }
    }
}

enum Fate {
    /// Its refunds are sent, and then the error to its caller.
    Return,
    Keep(KeptState),
    Drop,
}

fn fate(parcel: &Parcel, fallback: &Fallback, caller: &ReplyTo, error: &Error) -> Fate {
    let attempts = fallback.history.map_or(0, |history| history.attempts);
    let retry = |most| Fate::Keep(if attempts < most { KeptState::Retrying } else { KeptState::Failed });
    let is_from_player = matches!(fallback.from, Some(Sender::Entity { address, .. }) if address.is_character);
    let is_disposable = fallback.may_drop || parcel.is_transient(error);
    match caller {
        _ if !fallback.refunds.is_empty() => Fate::Return,
        ReplyTo::Session { .. } => Fate::Return,
        // Its result is remembered for good, so a lack of room must not become its result.
        ReplyTo::Outside { .. } => match error {
            _ if is_disposable => Fate::Return,
            Error::Congested => retry(TEMPORARY_ATTEMPTS_MAX),
            Error::MailboxFull => retry(REFUND_ATTEMPTS_MAX),
            _ if error.is_refusal() || !fallback.is_unattended => Fate::Return,
            Error::Item(_) => retry(REFUND_ATTEMPTS_MAX),
            _ => Fate::Keep(KeptState::Failed),
        },
        ReplyTo::Nobody if is_disposable => Fate::Drop,
        ReplyTo::Nobody if error.is_temporary() => retry(TEMPORARY_ATTEMPTS_MAX),
        ReplyTo::Nobody if fallback.is_refund => match error {
            // Planted: a refund that is refused is dropped.
            Error::Refused(_) if planted!("refund-not-retried") => Fate::Drop,
            Error::Refused(_) | Error::Invalid(_) | Error::Item(_) | Error::Limit { .. } => retry(REFUND_ATTEMPTS_MAX),
            Error::Undeliverable(_) if parcel.is_returned_to_object() => Fate::Keep(KeptState::Refused),
            _ => Fate::Keep(KeptState::Failed),
        },
        ReplyTo::Nobody => match error {
            // Players must not be able to fill the part of the store from which nothing is evicted.
            Error::MailboxFull if !is_from_player && !parcel.is_event() => retry(REFUND_ATTEMPTS_MAX),
            _ if error.is_refusal() => Fate::Keep(KeptState::Refused),
            _ => Fate::Keep(KeptState::Failed),
        },
    }
}

/// A region or a service's key, while it holds a message.
pub(crate) trait Carrier: Sized {
    fn world_behaviour(&self) -> u32;

    fn rules_and_time(&self) -> (&Rules, Time);

    /// Sends a message that ends a piece of work, and therefore cannot be refused.
    fn pass(&mut self, parcel: impl Into<Parcel>);

    /// Sends the message that brings a result to this caller.
    fn pass_reply(&mut self, _caller: &ReplyTo, mail: Mail) {
        self.pass(mail);
    }

    fn keep(&mut self, kept: Kept);

    /// Ends a message that was not handled.
    fn fail(&mut self, parcel: impl Into<Parcel>, error: &Error) {
        let (mut parcel, (rules, now)) = (parcel.into(), self.rules_and_time());
        if parcel.is_orphaned(rules, error) {
            return parcel.write_off(self, "owner gone");
        }
        let caller = parcel.caller();
        let fallback = parcel.fallback_mut(rules).clone();
        match fate(&parcel, &fallback, &caller, error) {
            Fate::Return => {
                // Like a stack, the last step is undone first.
                for refund in fallback.refunds.into_iter().rev() {
                    self.pass(refund.parcel(parcel.hops() + 1));
                }
                self.reply(&caller, Err(error.clone()));
            }
            Fate::Keep(state) => {
                let mut kept = Kept::new(rules, parcel, state, error, now);
                // A handler that has hung could halt its group again, so only an operator retries it.
                let has_hung = matches!(error, Error::Skipped | Error::Hung);
                kept.blame((Change::OwedWork.is_in(self.world_behaviour()) && !has_hung).then_some(rules));
                if state == KeptState::Failed {
                    rules.log.kept(kept.code, kept.parcel.describe(rules).0, error, now);
                }
                rules.explanations.add(error, || kept.explanation_key(rules));
                self.keep(kept);
                if let ReplyTo::Outside { key } = &caller {
                    self.pass(outside::queued(key));
                }
            }
            Fate::Drop => {}
        }
    }

    fn reply(&mut self, caller: &ReplyTo, result: Result<Bytes>) {
        if let (ReplyTo::Outside { key }, Err(error)) = (caller, &result) {
            self.rules_and_time().0.explanations.add(error, || outside::result_key(key, error.to_string().as_bytes()));
        }
        let result = result.map_err(|error| match caller {
            ReplyTo::Session { .. } => self.rules_and_time().0.for_player(error, self.world_behaviour()),
            ReplyTo::Outside { .. } | ReplyTo::Nobody => error,
        });
        if let Some(mail) = caller.mail(result.map_err(refusal)) {
            self.pass_reply(caller, mail);
        }
    }
}

/// What the caller of a failed handler receives.
fn refusal(error: Error) -> Refusal {
    let code = match error {
        Error::Panicked | Error::Hung | Error::Unreadable { .. } => Some(Code::Internal),
        Error::NoHandler => Some(Code::UnknownAction),
        Error::Congested => Some(Code::Unavailable),
        _ => None,
    };
    let refusal = Refusal::from(error);
    Refusal { code: code.unwrap_or(refusal.code), ..refusal }
}
