//! Topics and pushes. Every key is a topic.
//!
//! A group stores each character's subscriptions to its own keys. Edges receive changes of subscriptions and pushes in
//! one ordered stream, so a character that was unsubscribed gets no later push.

use bytes::Bytes;
use marchland_proto::cluster::{Notice, Publication, notice};
use marchland_proto::storage::Subscriptions;
use marchland_region_core::service::subscriptions_key;

use super::{Catalogue, ServiceCtx};
use crate::data::Encoded;
use crate::limits::{PUSH_MAX_BYTES, PUSH_RECIPIENTS_MAX, SERVICE_SENDS_MAX, SUBSCRIPTIONS_MAX};
use crate::mail::{Address, Draft, Listeners, Mail};
use crate::wire::DecodeError;
use crate::{CharacterId, Error, Message, Result, Rules};

/// The topics that regions use by name.
#[derive(Message, Default)]
#[message(name = "MarchlandTopic")]
pub(crate) struct Topic;

/// The subscribers of such a key do not receive pushes from the character or account that it names.
#[derive(Message)]
#[message(name = "MarchlandMuted")]
pub(super) struct Muted;

pub(crate) fn muting(speaker: CharacterId) -> Address {
    Address::of::<Muted>(speaker)
}

pub(crate) fn muting_account(account: u64) -> Address {
    Address::of::<Muted>(format!("a{account:x}"))
}

#[derive(Message)]
#[message(name = "MarchlandSubscribe")]
pub(crate) struct Subscribe {
    pub(crate) character: CharacterId,
    pub(crate) is_wanted: bool,
}

#[derive(Message)]
#[message(name = "MarchlandUnmute")]
struct Unmute {
    listener: CharacterId,
    topic: Address,
}

#[derive(Message)]
#[message(name = "MarchlandPublish")]
pub(crate) struct Publish {
    to: Listeners,
    code: u32,
    body: Bytes,
    /// See [`ServiceCtx::speak_for`].
    speaker: Option<CharacterId>,
}

impl Publish {
    /// The message that makes a named topic's key push it.
    pub(crate) fn via(self, topic: impl std::fmt::Display, speaker: Option<CharacterId>) -> Draft {
        Draft::to_key::<Topic, _>(topic, &Self { speaker, ..self })
    }
}

impl Rules {
    pub(crate) fn publication(&self, to: Listeners, event: &Encoded) -> Result<Publish> {
        if let Listeners::Characters { ids } = &to {
            Error::check_limit(ids.len(), PUSH_RECIPIENTS_MAX, || "the recipients of one push".into())?;
        }
        Ok(Publish { to, code: event.code, body: self.checked_event(event, PUSH_MAX_BYTES)?, speaker: None })
    }
}

pub(super) fn register(catalogue: &mut Catalogue) {
    catalogue.built_in(|cx: &mut ServiceCtx<'_>, _: &mut Topic, publish: Publish| cx.notify_edges(publish));
    catalogue.built_in(|cx: &mut ServiceCtx<'_>, _: &mut Topic, Subscribe { character, is_wanted }| {
        cx.set_subscribed(character, &cx.mail.to, is_wanted).map(drop)
    });
    catalogue.built_in(|cx: &mut ServiceCtx<'_>, _: &mut Topic, Unmute { listener, topic }| {
        cx.set_muted(listener, topic, false)
    });
}

impl ServiceCtx<'_> {
    /// Subscribes a character to this key's topic until it is unsubscribed, also across sign-ins. Returns whether it
    /// was not subscribed before.
    pub fn subscribe(&mut self, character: CharacterId) -> Result<bool> {
        self.set_subscribed(character, &self.mail.to, true)
    }

    /// Ends a subscription. The character receives nothing that is published after this. Returns whether it was
    /// subscribed.
    pub fn unsubscribe(&mut self, character: CharacterId) -> Result<bool> {
        self.set_subscribed(character, &self.mail.to, false)
    }

    /// Whether a character is subscribed to this key's topic.
    pub fn is_subscribed(&self, character: CharacterId) -> Result<bool> {
        Ok(self.subscriptions(character)?.topics.binary_search(&self.mail.to.bytes().into()).is_ok())
    }

    /// Hides the pushes that are sent [for](ServiceCtx::speak_for) a speaker from a listener, or shows them again. Only
    /// the key that has muted a speaker can undo it.
    pub fn mute(&mut self, listener: CharacterId, speaker: CharacterId, is_muted: bool) -> Result {
        self.set_muted(listener, muting(speaker), is_muted)
    }

    /// Like [`ServiceCtx::mute`], for all characters of an [account](crate::Standing::account).
    pub fn mute_account(&mut self, listener: CharacterId, account: u64, is_muted: bool) -> Result {
        self.set_muted(listener, muting_account(account), is_muted)
    }

    fn set_muted(&mut self, listener: CharacterId, topic: Address, is_muted: bool) -> Result {
        self.set_subscribed(listener, &topic, is_muted)?;
        // A mute stays behind when its key moves to a new group.
        if !is_muted && let Some(parent) = self.layout().parent_of(self.conditions.group) {
            self.post_always(&Mail::new::<Topic, _>("", &Unmute { listener, topic }).in_group(parent));
        }
        Ok(())
    }

    /// Marks this handler's further pushes as a character's words, so that [`ServiceCtx::mute`] applies to them.
    pub fn speak_for(&mut self, speaker: CharacterId) {
        self.speaker = Some(speaker);
    }

    pub(super) fn notify_edges(&mut self, Publish { to, code, body, speaker }: Publish) -> Result {
        let is_push = |notice: &&Notice| matches!(notice.what, Some(notice::What::Publication(_)));
        let found = self.out.notices.iter().filter(is_push).count() + 1;
        Error::check_limit(found, SERVICE_SENDS_MAX, || "the pushes of one handler".into())?;
        let (topic, characters) = match to {
            Listeners::Subscribers => (self.mail.to.bytes().into(), Vec::new()),
            Listeners::Everyone => Default::default(),
            Listeners::Characters { ids } if ids.is_empty() => return Ok(()),
            Listeners::Characters { ids } => (Bytes::new(), ids.iter().map(|id| id.0).collect()),
        };
        let (code, body) = self.rules.inherited.marks.apply(code, body);
        let mut publication = Publication { topic, characters, code, body, ..Publication::default() };
        if let Some(speaker) = speaker.or(self.speaker) {
            let account = self.standing(speaker)?.map(|it| muting_account(it.account).bytes());
            publication.unless = muting(speaker).bytes().into();
            publication.unless_account = account.unwrap_or_default().into();
        }
        self.out.notices.push(Notice { what: Some(notice::What::Publication(publication)) });
        Ok(())
    }

    pub(super) fn subscriptions(&self, character: CharacterId) -> Result<Subscriptions> {
        let stored = self.record(&subscriptions_key(character))?.unwrap_or_default();
        let unreadable = |_| Error::Unreadable { name: "Subscriptions", error: DecodeError::Invalid };
        Ok(Subscriptions { character: character.0, ..prost::Message::decode(stored).map_err(unreadable)? })
    }

    /// Returns whether anything has changed.
    fn set_subscribed(&mut self, character: CharacterId, topic: &Address, is_wanted: bool) -> Result<bool> {
        let (mut all, topic) = (self.subscriptions(character)?, Bytes::from(topic.bytes()));
        match (all.topics.binary_search(&topic), is_wanted) {
            (Err(at), true) => all.topics.insert(at, topic),
            (Ok(at), false) => drop(all.topics.remove(at)),
            _ => return Ok(false),
        }
        Error::check_limit(all.topics.len(), SUBSCRIPTIONS_MAX, || "the subscriptions of one character".into())?;
        let record = (!all.topics.is_empty()).then(|| prost::Message::encode_to_vec(&all).into());
        self.write(subscriptions_key(character), record);
        self.out.notices.push(Notice { what: Some(notice::What::Subscriptions(all)) });
        Error::check_limit(self.out.notices.len(), 4 * SERVICE_SENDS_MAX, || "the notices of one handler".into())?;
        Ok(true)
    }
}
