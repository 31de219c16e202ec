//! What a message carries in case it fails. [`crate::delivery`] decides what then becomes of it.

use bytes::Bytes;

use super::address::Address;
use super::envelope::{self, Envelope, Kind, Search};
use super::parcel::Parcel;
use super::to_key::{Mail, returned};
use crate::data::{Encoded, Terms};
use crate::limits::REFUNDS_MAX_BYTES;
use crate::{CharacterId, Error, Message, Result, Time};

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
    /// In a game with layers: the character that is responsible for its handler's edits.
    pub(crate) author: Option<CharacterId>,
}

#[derive(Message, Clone, Copy, Default)]
pub(crate) struct History {
    /// The region that numbered the message, or 0 for the service.
    pub(crate) store: u32,
    /// 0 until it is stored.
    pub(crate) number: u64,
    pub(crate) since: Time,
    pub(crate) attempts: u32,
    /// The [identity](crate::Rules::identity) of the rules that have failed on it, if other rules should try it again.
    pub(crate) failed_under: Option<u64>,
}

/// A sender's [`Terms`], once the goods that they ask for have left their places.
#[derive(Default)]
pub(crate) struct Prepared {
    pub(crate) refunds: Vec<Encoded>,
    pub(crate) may_drop: bool,
    /// They carry the goods.
    pub(crate) enclosed: Vec<Refund>,
}

impl Prepared {
    pub(crate) fn new(terms: Terms, enclosed: impl IntoIterator<Item = Refund>) -> Self {
        Self { refunds: terms.refunds, may_drop: terms.may_drop, enclosed: Vec::from_iter(enclosed) }
    }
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
