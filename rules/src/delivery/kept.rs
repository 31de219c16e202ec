//! Messages that were neither handled nor returned, and the commands with which operators list and retry them.
//!
//! A message leaves the store in the transaction that sends it again, so two retries cannot deliver it twice.

use std::collections::BTreeMap;
use std::time::Duration;

use marchland_region_core::service::KeptCounts;
use marchland_region_core::{hash, mix};

use super::Carrier;
use crate::limits::{MESSAGE_MAX_BYTES, RETRY_EVERY_MAX};
use crate::mail::home::{Home, LatePresence};
use crate::mail::{Content, History, Letter, Mail, Parcel, ReplyTo, outside};
use crate::{Change, Error, Message, OrRefuse, Presence, Result, Rules, Time};

/// The commands are not the game's, so lists of commands leave out the names that start with this.
pub(crate) const PREFIX: &str = "marchland.kept.";
pub(crate) const LIST: &str = "marchland.kept.list";
pub(crate) const RETRY: &str = "marchland.kept.retry";
pub(crate) const DISCARD: &str = "marchland.kept.discard";

/// Longer reasons and contents are cut, so that every message fits on a page.
const TEXT_MAX_BYTES: usize = 1024;
const PAGE_MAX: usize = 64;
/// A slot is a state in its top byte and then a number, so that each state is one range in the order of arrival.
const STATE_SHIFT: u32 = 56;

/// Why a message is kept.
#[derive(Message, Clone, Copy, Debug, PartialEq, Eq)]
#[message(name = "MarchlandKeptState")]
pub enum KeptState {
    /// The rules failed on it, or its retries ran out. It stays until an operator retries or discards it.
    Failed,
    /// It waits for room, and is retried automatically.
    Retrying,
    /// Its receiver refused it or is gone, and its sender asked for no refund. The oldest make room for new ones.
    Refused,
}

impl KeptState {
    pub(super) fn slot(self, number: u64) -> u64 {
        (self as u64) << STATE_SHIFT | number
    }
}

/// A kept message, as operators see it.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "MarchlandKeptMessage")]
#[non_exhaustive]
pub struct KeptMessage {
    /// It stays the same if a retry fails.
    pub id: String,
    /// Decides whether it needs an operator.
    pub state: KeptState,
    /// The name of its type, or of its command.
    pub message: String,
    /// Its sender, in words.
    pub from: String,
    /// Its receiver, in words.
    pub to: String,
    /// The error of the last attempt.
    pub reason: String,
    /// How often it has failed.
    pub attempts: u32,
    /// When it first failed.
    pub since: Time,
    /// Its fields as JSON, cut to 1 KiB.
    pub content: String,
}

#[derive(Message, Clone)]
#[message(name = "MarchlandKept")]
pub(crate) struct Kept {
    pub(crate) parcel: Parcel,
    pub(super) state: KeptState,
    pub(crate) reason: String,
    history: History,
    /// When it is retried, in the state `Retrying`.
    pub(super) due: Time,
    /// Of its payload.
    pub(crate) code: u32,
}

fn cut(mut text: String) -> String {
    text.truncate(text.floor_char_boundary(TEXT_MAX_BYTES));
    text
}

impl Kept {
    pub(crate) fn new(rules: &Rules, mut parcel: Parcel, state: KeptState, error: &Error, now: Time) -> Self {
        let mut history = parcel.fallback_mut(rules).history.take().unwrap_or(History { since: now, ..<_>::default() });
        let due = now + Duration::from_secs(1 << history.attempts.min(16)).min(RETRY_EVERY_MAX);
        history.attempts = history.attempts.saturating_add(1);
        let code = parcel.payload(rules).map_or(0, |(code, _)| code);
        Self { parcel, state, reason: cut(error.to_string()), history, due, code }
    }

    /// Lets other rules than these try it again.
    pub(super) fn blame(&mut self, rules: Option<&Rules>) {
        self.history.failed_under = rules.map(Rules::identity);
    }

    pub(super) fn awaits_other_rules_than(&self, rules: u64) -> bool {
        self.state == KeptState::Failed && self.history.failed_under.is_some_and(|failed| failed != rules)
    }

    pub(super) fn slot(&self) -> u64 {
        self.state.slot(self.history.number)
    }

    pub(super) fn id(&self) -> String {
        let History { store, number, .. } = self.history;
        if store == 0 { number.to_string() } else { format!("{store}-{number}") }
    }

    /// It leaves out all that changes on the way to a store.
    pub(super) fn explanation_key(&self, rules: &Rules) -> u64 {
        let (code, body) = self.parcel.payload(rules).unwrap_or_default();
        let attempt = mix(mix(code.into(), self.history.since.unix_ms()), self.history.attempts.into());
        let receiver = self.parcel.describe_receiver(rules);
        [&body[..], receiver.as_bytes(), self.reason.as_bytes()].into_iter().fold(attempt, hash)
    }

    /// The [full text](crate::explanations) of its reason.
    pub(crate) fn explanation(&self, rules: &Rules) -> Option<String> {
        rules.explanations.get(self.explanation_key(rules))
    }

    pub(crate) fn describe(&self, rules: &Rules) -> KeptMessage {
        let Self { mut parcel, state, reason, history: History { since, attempts, .. }, .. } = self.clone();
        let (to, (message, content)) = (parcel.describe_receiver(rules), parcel.describe(rules));
        let from = match (parcel.caller(), parcel.fallback_mut(rules)) {
            (ReplyTo::Outside { key }, _) => outside::describe(&key),
            (_, fallback) if fallback.is_refund => "a refund".into(),
            (_, fallback) => fallback.from.as_ref().map_or_else(|| "the rules".into(), |from| from.describe(rules)),
        };
        KeptMessage { id: self.id(), state, message, from, to, reason, attempts, since, content: cut(content) }
    }

    pub(super) fn retry(mut self, carrier: &mut impl Carrier) -> KeptMessage {
        let rules = carrier.rules_and_time().0;
        let (described, fallback) = (self.describe(rules), self.parcel.fallback_mut(rules));
        (fallback.history, fallback.is_unattended) = (Some(self.history), true);
        let is_built_in = fallback.from.is_none();
        if let Parcel::Mail(mail) = &mut self.parcel {
            mail.hops = 0;
            // A message for an online character would be dropped if that has signed out since.
            if let Some(letter @ Letter { content: Content::Message, .. }) = mail.letter() {
                mail.body = Letter { is_transient: false, ..letter }.encode().into();
            }
            if mail.code == Presence::CODE && is_built_in && Change::OwedWork.is_in(carrier.world_behaviour()) {
                *mail = Mail::new::<Home, _>(&mail.to.key, &LatePresence { mail: mail.clone() });
            }
        }
        carrier.pass(self.parcel);
        described
    }
}

#[derive(Message)]
#[message(name = "MarchlandKeptList")]
pub(super) struct List {
    after: Option<String>,
    state: Option<KeptState>,
}

#[derive(Message)]
#[message(name = "MarchlandKeptRetry")]
pub(super) struct Retry {
    pub(super) id: String,
}

#[derive(Message)]
#[message(name = "MarchlandKeptPage")]
pub(crate) struct Page {
    pub(crate) messages: Vec<KeptMessage>,
    pub(crate) next: Option<String>,
    refused: u64,
    retrying: u64,
    failed: u64,
    dropped: u64,
}

/// Storage for kept messages, by slot.
pub(crate) trait Slots {
    /// How many `Refused` messages it holds, and how many bytes of them.
    const REFUSED_MAX: (u64, u64);

    fn read(&self, from: u64, limit: usize) -> Result<Vec<Kept>>;
    fn insert(&mut self, kept: &Kept) -> Result;
    fn remove(&mut self, kept: &Kept) -> Result;
}

/// The counters of one store.
#[derive(Message, Clone, Default)]
#[message(name = "MarchlandKeptIndex")]
pub(crate) struct Index {
    last: u64,
    failed: u64,
    retrying: u64,
    refused: u64,
    refused_bytes: u64,
    dropped: u64,
    /// The messages that cannot be evicted, by the code of their type.
    pub(super) pinned: BTreeMap<u32, u64>,
    /// The last patch, in the service's store.
    pub(super) patch: Option<super::service::Patched>,
}

impl Index {
    pub(crate) fn counts(&self) -> KeptCounts {
        KeptCounts { refused: self.refused, retrying: self.retrying, failed: self.failed }
    }

    fn count(&mut self, kept: &Kept, sign: i64) {
        let (count, (other, by)) = match kept.state {
            KeptState::Failed => (&mut self.failed, (self.pinned.entry(kept.code).or_default(), 1)),
            KeptState::Retrying => (&mut self.retrying, (self.pinned.entry(kept.code).or_default(), 1)),
            KeptState::Refused => (&mut self.refused, (&mut self.refused_bytes, kept.encode().len() as i64)),
        };
        (*count, *other) = (count.saturating_add_signed(sign), other.saturating_add_signed(sign * by));
        self.pinned.retain(|_, count| *count > 0);
    }

    /// `store` is the number of the region, or 0 for the service.
    pub(super) fn add<S: Slots>(&mut self, slots: &mut S, store: u32, mut kept: Kept) -> Result {
        // After a recovery from several nodes, a retried message can be ahead of its store.
        if !(1..=self.last).contains(&kept.history.number) || kept.history.store != store {
            self.last += 1;
            (kept.history.store, kept.history.number) = (store, self.last);
        }
        while kept.state == KeptState::Refused
            && (self.refused >= S::REFUSED_MAX.0 || self.refused_bytes >= S::REFUSED_MAX.1)
            && let Some(oldest) = slots.read(KeptState::Refused.slot(0), 1)?.pop()
        {
            self.dropped += 1;
            self.remove(slots, &oldest)?;
        }
        self.count(&kept, 1);
        slots.insert(&kept)
    }

    pub(super) fn remove(&mut self, slots: &mut impl Slots, kept: &Kept) -> Result {
        self.count(kept, -1);
        slots.remove(kept)
    }

    pub(crate) fn take(&mut self, slots: &mut impl Slots, id: &str) -> Result<Kept> {
        let number = id.rsplit('-').next().and_then(|number| number.parse().ok()).unwrap_or_default();
        for state in [KeptState::Retrying, KeptState::Failed, KeptState::Refused] {
            if let Some(kept) = slots.read(state.slot(number), 1)?.pop().filter(|kept| kept.id() == id) {
                return self.remove(slots, &kept).map(|()| kept);
            }
        }
        crate::refuse(format!("no message {id:?} is kept: it was delivered or discarded, or a retry is on its way"))
    }

    pub(super) fn list(&self, slots: &impl Slots, rules: &Rules, List { after, state }: List) -> Result<Page> {
        let after = after.map(|slot| slot.parse::<u64>().or_refuse("`after` is not from a page")).transpose()?;
        let found =
            slots.read(after.or(state.map(|state| state.slot(0))).unwrap_or(0).saturating_add(1), PAGE_MAX + 1)?;
        let Self { refused, retrying, failed, dropped, .. } = *self;
        let mut page = Page { messages: Vec::new(), next: None, refused, retrying, failed, dropped };
        // The rest is for the cursor and the counts.
        let mut room = MESSAGE_MAX_BYTES - 128;
        for kept in found.iter().take_while(|kept| state.is_none_or(|state| state == kept.state)) {
            let mut message = kept.describe(rules);
            message.reason = kept.explanation(rules).unwrap_or(message.reason);
            let size = message.encode().len() + 4;
            if size > room || page.messages.len() >= PAGE_MAX {
                return Ok(page);
            }
            room -= size;
            page.next = Some(kept.slot().to_string());
            page.messages.push(message);
        }
        Ok(Page { next: None, ..page })
    }
}
