//! The one rule for durable messages: each is handled, returned to its sender, or kept for an operator.
//!
//! A message carries a [`Fallback`] through all its hops. Any code that cannot deliver it calls [`Carrier::fail`],
//! and nothing else decides its fate. A refund is a message too, so the same rule covers it.
//!
//! | File | Job |
//! |---|---|
//! | `target.rs` | the receivers of `send` and `tell`, and what a sender can ask for |
//! | `envelope.rs` | the way of a message to an entity |
//! | `to_service.rs` | the way of a message to a service |
//! | `mailbox.rs`, `letters.rs` | a character's calls to services, and the letters from its home |
//! | `parcel.rs` | one view of the messages to entities, characters, keys and instances |
//! | `overdue.rs` | messages that wait for the steps of a later tick |
//! | `queues.rs` | every place in which a message can wait |
//! | `kept.rs` | kept messages, and what operators do with them |
//! | `region.rs`, `service.rs` | the two carriers, and where each stores kept messages |
//! | `to_region.rs` | messages to every region, and the resources of one that was merged away |

pub(crate) mod envelope;
pub(crate) mod kept;
mod letters;
pub(crate) mod mailbox;
pub(crate) mod overdue;
mod parcel;
pub(crate) mod queues;
pub(crate) mod region;
pub(crate) mod service;
pub(crate) mod target;
pub(crate) mod to_region;
pub(crate) mod to_service;

use bytes::Bytes;
use marchland_types::planted;

use self::envelope::{Envelope, Kind, Search};
use self::kept::{History, Kept, KeptState};
pub(crate) use self::parcel::Parcel;
use self::target::{Encoded, Terms};
use crate::limits::{MESSAGE_MAX_BYTES, REFUND_ATTEMPTS_MAX, REFUNDS_MAX_BYTES};
use crate::service::mail::{Address, Mail, ReplyTo, returned};
use crate::service::run::refusal;
use crate::service::{Selector, outside};
use crate::{Change, Error, Message, Result, Rules, Time, code_of};

/// A message that meets a full queue or an unfinished upgrade is retried for about three minutes.
const TEMPORARY_ATTEMPTS_MAX: u32 = 10;

/// The entity or key that sent a message.
#[derive(Message, Clone)]
pub(crate) enum Sender {
    Key {
        address: Address,
    },
    Entity {
        address: envelope::Address,
        /// Where the search for it starts. `None` if it is close to the receiver.
        region: Option<u32>,
    },
}

/// A message for a sender whose own message has failed.
#[derive(Message, Clone)]
pub(crate) struct Refund {
    pub(crate) to: Sender,
    pub(crate) code: u32,
    pub(crate) body: Bytes,
    /// It is the sender's own message, for its `on_returned` or `serve_returned` handler.
    pub(crate) is_by_type: bool,
}

/// What happens to a message if it fails. The framework's own messages have none, nor do those that a
/// world stored at behaviour 1.
#[derive(Message, Clone, Default)]
pub(crate) struct Fallback {
    pub(crate) from: Option<Sender>,
    /// Those of all hops so far.
    pub(crate) refunds: Vec<Refund>,
    pub(crate) is_refund: bool,
    /// See [`Message::or_drop`].
    pub(crate) may_drop: bool,
    /// It is an order whose caller was told that it is queued, and may never ask again.
    pub(crate) is_unattended: bool,
    /// Set once it has been kept.
    pub(crate) history: Option<History>,
}

impl Refund {
    pub(crate) fn parcel(self, hops: u32) -> Parcel {
        let Self { to, code, body, is_by_type } = self;
        let fallback = Some(Fallback::of_refund());
        match to {
            Sender::Key { address } => {
                let mail = if is_by_type { returned(address, code, body) } else { Mail::encoded(address, code, body) };
                Mail { hops, fallback, ..mail }.into()
            }
            Sender::Entity { address, region } => {
                let envelope =
                    Envelope::new(address, if is_by_type { Kind::Returned } else { Kind::Message }, code, body);
                Envelope { fallback, search: region.map(Search::from), ..envelope }.into()
            }
        }
    }
}

impl Fallback {
    pub(crate) fn of_refund() -> Self {
        Self { is_refund: true, ..Self::default() }
    }

    pub(crate) fn unattended() -> Self {
        Self { is_unattended: true, ..Self::default() }
    }

    /// Whether a sender has used `or_undo`.
    pub(crate) fn is_paid(&self) -> bool {
        self.refunds.iter().any(|refund| !refund.is_by_type)
    }

    /// Adds the refunds of a further hop. A hop that takes its message back by type is from then on responsible for
    /// earlier ones that did, because returning the same goods to both would double them.
    pub(crate) fn add(&mut self, refunds: Vec<Refund>) -> Result {
        if refunds.iter().any(|refund| refund.is_by_type) {
            self.refunds.retain(|refund| !refund.is_by_type);
        }
        self.refunds.extend(refunds);
        let size = self.refunds.iter().map(|refund| refund.encode().len()).sum();
        Error::check_limit(size, REFUNDS_MAX_BYTES, || "the bytes of the refunds of one message".into())
    }

    /// Senders with `on_returned` are often projectiles that are gone, and searching for each would wake many regions.
    pub(crate) fn for_neighbour(mut self) -> Self {
        for refund in self.refunds.iter_mut().filter(|refund| refund.is_by_type) {
            if let Sender::Entity { address: envelope::Address { is_character: false, .. }, region } = &mut refund.to {
                *region = None;
            }
        }
        self
    }
}

impl Rules {
    fn handles(&self, sender: &Sender, message: u32, is_returned: bool) -> bool {
        match sender {
            Sender::Key { address } => {
                self.app.services.handlers.contains_key(&Selector { service: address.service, message, is_returned })
            }
            Sender::Entity { .. } => self.app.receiver(message, is_returned).is_some(),
        }
    }

    /// Checks now that a refund can be handled later.
    pub(crate) fn refund(&self, to: Option<&Sender>, Encoded { name, code, body, .. }: Encoded) -> Result<Refund> {
        let to = to.ok_or(Error::Misused("a refund needs a sender, but this handler runs for no entity or key"))?;
        if !self.handles(to, code, false) {
            return Err(Error::NotRegistered {
                name,
                method: if matches!(to, Sender::Key { .. }) { "serve" } else { "on" },
            });
        }
        Error::check_limit(body.len(), MESSAGE_MAX_BYTES, || format!("the bytes of message {name}"))?;
        Ok(Refund { to: to.clone(), code, body, is_by_type: false })
    }

    /// The fallback of a new message, whose code and body are `payload`.
    pub(crate) fn fallback(
        &self,
        from: Option<Sender>,
        payload: Option<(u32, Bytes)>,
        terms: Terms,
    ) -> Result<Fallback> {
        let mut refunds =
            terms.refunds.into_iter().map(|it| self.refund(from.as_ref(), it)).collect::<Result<Vec<_>>>()?;
        if let (Some(sender), Some((code, body))) = (&from, payload)
            && refunds.is_empty()
            && !terms.may_drop
            && self.handles(sender, code, true)
        {
            refunds.push(Refund { to: sender.clone(), code, body, is_by_type: true });
        }
        refunds.extend(terms.enclosed.refunds());
        let mut fallback = Fallback { from, may_drop: terms.may_drop, ..Fallback::default() };
        fallback.add(refunds).map(|()| fallback)
    }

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
                self.keep(kept);
                if let ReplyTo::Outside { key } = &caller {
                    self.pass(outside::queued(key));
                }
            }
            Fate::Drop => {}
        }
    }

    fn reply(&mut self, caller: &ReplyTo, result: Result<Bytes>) {
        let result = result.map_err(|error| match caller {
            ReplyTo::Session { .. } => self.rules_and_time().0.for_player(error, self.world_behaviour()),
            ReplyTo::Outside { .. } | ReplyTo::Nobody => error,
        });
        caller.mail(result.map_err(refusal)).into_iter().for_each(|mail| self.pass(mail));
    }
}
