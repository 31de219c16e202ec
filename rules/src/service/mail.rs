//! The messages between regions and the keys of services. All of them are stored, so fields are only ever added.

use std::fmt::Display;
use std::marker::PhantomData;

use bytes::Bytes;
use marchland_region_core::service::Space;
use marchland_region_core::{Code, Refusal};
use marchland_types::limits::TYPED_NAME_MAX_BYTES;

use super::home::{Home, Names};
use super::personal::Key;
use super::{Handler, HandlerId, Selector, outside};
use crate::delivery::Fallback;
use crate::delivery::target::{Encoded, Terms};
use crate::goods::{Goods, Place};
use crate::instances::registry::Registry;
use crate::limits::{KEY_MAX_BYTES, MESSAGE_MAX_BYTES};
use crate::schedule::Running;
use crate::stored::encode;
use crate::{Change, CharacterId, Entity, Error, Message, Result, Rules, Time};

/// A character, as services know it.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
#[message(name = "MarchlandCharacter")]
pub struct Character {
    /// Never changes.
    pub id: CharacterId,
    /// As its player first wrote it.
    pub name: String,
}

/// The character that receives a message, wherever it is. A [`CharacterId`] or a name converts to it.
///
/// Its functions also name the other receivers of `send` and `tell`.
#[derive(Clone, Debug)]
pub struct To {
    pub(crate) home: Address,
    is_transient: bool,
}

impl To {
    /// The message is dropped or returned if the character is offline. By default it waits.
    #[must_use]
    pub fn if_online(character: impl Into<Self>) -> Self {
        Self { is_transient: true, ..character.into() }
    }
}

impl From<CharacterId> for To {
    fn from(id: CharacterId) -> Self {
        Self { home: Address::of::<Home>(id), is_transient: false }
    }
}

impl From<String> for To {
    fn from(name: String) -> Self {
        name.as_str().into()
    }
}

impl From<&str> for To {
    fn from(name: &str) -> Self {
        // Whatever is longer than a name matches none, also after the cut.
        let name = &name[..name.floor_char_boundary(2 * TYPED_NAME_MAX_BYTES)];
        Self { home: Address::of::<Names>(name), is_transient: false }
    }
}

/// One key of one service.
#[derive(Message, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Address {
    pub(crate) service: u32,
    pub(crate) key: String,
}

impl Address {
    pub(crate) fn of<S: Message>(key: impl Display) -> Self {
        Self { service: S::CODE, key: key.to_string() }
    }

    /// The start of its records' keys, and the name of its topic. None is a prefix of another.
    pub(crate) fn bytes(&self) -> Vec<u8> {
        [&self.service.to_be_bytes()[..], &(self.key.len() as u16).to_be_bytes(), self.key.as_bytes()].concat()
    }

    pub(crate) fn state_key(&self) -> Bytes {
        Space::State.key(&[&self.bytes()])
    }

    /// The owner of a row, the code of its type, and its own key.
    pub(crate) fn split_row(record: &[u8]) -> Option<(Self, u32, &[u8])> {
        let (address, rest) = Self::split(record.strip_prefix(&[Space::Row as u8])?)?;
        rest.split_first_chunk().map(|(code, key)| (address, u32::from_be_bytes(*code), key))
    }

    /// The inverse of [`Address::bytes`]. It also returns what follows.
    pub(crate) fn split(bytes: &[u8]) -> Option<(Self, &[u8])> {
        let (service, rest) = bytes.split_first_chunk()?;
        let (length, rest) = rest.split_first_chunk()?;
        let (key, rest) = rest.split_at_checked(u16::from_be_bytes(*length).into())?;
        Some((Self { service: u32::from_be_bytes(*service), key: String::from_utf8(key.to_vec()).ok()? }, rest))
    }
}

/// Who waits for the result of a handler.
#[derive(Message, Clone)]
pub(crate) enum ReplyTo {
    Nobody,
    /// `seq` is the number of the client's command, or 0 if only the region waits.
    Session {
        character: CharacterId,
        epoch: u64,
        seq: u64,
    },
    Outside {
        key: String,
    },
}

impl ReplyTo {
    /// The message that brings the result to the caller.
    pub(crate) fn mail(&self, result: Result<Bytes, Refusal>) -> Option<Mail> {
        let (code, body) = result.map_or_else(|refusal| (refusal.code, refusal.body), |body| (Code::Ok, body));
        match self {
            Self::Nobody => None,
            &Self::Session { character, epoch, seq } => {
                Some(Letter::new(Content::Reply { epoch, seq }, code as u32, body).mail(character.into()))
            }
            Self::Outside { key } => Some(outside::finished(key, code, body, Vec::new())),
        }
    }
}

/// A message to a key.
#[derive(Message, Clone)]
pub(crate) struct Mail {
    pub(crate) to: Address,
    pub(crate) code: u32,
    pub(crate) body: Bytes,
    pub(crate) is_returned: bool,
    /// Its sender, if that takes it back by type. Only a message without a fallback needs it.
    pub(crate) returns_to: Option<Address>,
    pub(crate) caller: Option<Character>,
    pub(crate) caller_entity: Option<Entity>,
    pub(crate) reply_to: ReplyTo,
    /// How many handlers in a row have led to it.
    pub(crate) hops: u32,
    pub(crate) fallback: Option<Fallback>,
    /// Set by [`ServiceCtx::start_timer`](super::ServiceCtx::start_timer).
    pub(crate) timer: Option<Running>,
    /// Selects the group instead of the address.
    pub(crate) placed_by: Option<u64>,
    /// When the run of a timer that it stands for has failed.
    pub(crate) owed_since: Option<Time>,
    /// Its key, or the id of the instance that it asks for, was given as a [`CharacterId`].
    pub(crate) is_personal: bool,
}

impl Mail {
    pub(crate) fn encoded(to: Address, code: u32, body: Bytes) -> Self {
        let (returns_to, caller, caller_entity) = Default::default();
        Self {
            to,
            code,
            body,
            is_returned: false,
            returns_to,
            caller,
            caller_entity,
            reply_to: ReplyTo::Nobody,
            hops: 0,
            fallback: None,
            timer: None,
            placed_by: None,
            owed_since: None,
            is_personal: false,
        }
    }

    pub(crate) fn new<S: Message, M: Message>(key: impl Display, message: &M) -> Self {
        Self::encoded(Address::of::<S>(key), M::CODE, encode(message).into())
    }

    pub(crate) fn selector(&self) -> Selector {
        Selector { service: self.to.service, message: self.code, is_returned: self.is_returned }
    }
}

/// What a letter asks of a character's region.
#[derive(Message, Clone)]
pub(crate) enum Content {
    /// A transient letter that was on its way when its character left. It keeps its number, so that there are no gaps.
    Expired,
    Event,
    Message,
    Returned,
    Reply {
        epoch: u64,
        seq: u64,
    },
    /// The body is JSON, so that it fits whichever rules are in force when the character returns.
    Command {
        name: String,
        caller: String,
    },
    Query {
        name: String,
        caller: String,
    },
    /// It leads the character into an instance. For character 0, it is the registry's order to a pooled region.
    Instance,
    /// For character 0: a message for an entity in or near the region.
    Envelope,
}

/// A message to a character. Its home stores it until the character has confirmed it.
#[derive(Message, Clone)]
#[message(name = "MarchlandLetter")]
pub(crate) struct Letter {
    pub(crate) content: Content,
    pub(crate) code: u32,
    pub(crate) body: Bytes,
    pub(crate) is_transient: bool,
    /// See [`Mail::returns_to`].
    pub(crate) returns_to: Option<Address>,
    /// On the way to the home, the [`Mail`] has it.
    pub(crate) fallback: Option<Fallback>,
    /// The quota that it counts towards in its home, or 0.
    pub(crate) quota: u32,
    /// The other character whose call ended with this event.
    pub(crate) author: Option<CharacterId>,
}

impl Letter {
    pub(crate) fn new(content: Content, code: u32, body: Bytes) -> Self {
        Self { content, code, body, is_transient: false, returns_to: None, fallback: None, quota: 0, author: None }
    }

    /// The message that brings a stored letter to its home again.
    pub(crate) fn resent(mut self, character: CharacterId) -> Mail {
        let (fallback, to) = (self.fallback.take(), To { is_transient: self.is_transient, ..character.into() });
        Mail { fallback, ..self.mail(to) }
    }

    pub(crate) fn mail(self, to: To) -> Mail {
        Mail::encoded(to.home, Self::CODE, Self { is_transient: to.is_transient, ..self }.encode().into())
    }
}

/// A message that a handler wants to send. [`Rules::seal`] checks it.
pub(crate) enum Draft {
    ToKey(Mail, &'static str, Option<HandlerId>),
    ToCharacter(To, Letter, &'static str),
    /// The framework made it, or has checked it before.
    Sealed(Mail),
}

impl Draft {
    pub(crate) fn to_key<S: Message, M: Message>(key: impl Display, message: &M) -> Self {
        Self::ToKey(Mail::new::<S, M>(key, message), M::NAME, None)
    }

    pub(crate) fn message(to: To, message: &Encoded) -> Self {
        Self::ToCharacter(to, Letter::new(Content::Message, message.code, message.body.clone()), message.name)
    }

    pub(crate) fn event(to: To, event: &Encoded) -> Self {
        Self::ToCharacter(to, Letter::new(Content::Event, event.code, event.plain()), event.name)
    }
}

pub(crate) enum Outcome {
    Reply(Vec<u8>),
    Forward(Box<Draft>, Terms),
}

/// What a route or a service's handler returns to pass its call on. The caller receives the reply `R` of the last
/// handler. See [`forward`].
#[must_use = "the call is only passed on if the handler returns this"]
pub struct Forward<R> {
    pub(crate) outcome: Outcome,
    reply: PhantomData<R>,
}

impl<R> Forward<R> {
    /// Attaches a refund. If the call is refused or fails, here or at any later hop, the current entity or key gets
    /// `refund` before the caller gets the error. See [`Message::or_undo`].
    pub fn or_undo(self, refund: impl Message) -> Self {
        self.with_refund(Encoded::of(&refund))
    }

    pub(crate) fn with_refund(mut self, refund: Encoded) -> Self {
        if let Outcome::Forward(_, terms) = &mut self.outcome {
            terms.refunds.push(refund);
        }
        self
    }

    pub(crate) fn with(outcome: Outcome) -> Self {
        Self { outcome, reply: PhantomData }
    }

    /// Sends goods along. See [`Message::enclose`]. Goods that a service's handler has left in its own message travel
    /// on with the call anyway.
    pub fn enclose(mut self, from: impl Into<Place>, goods: impl Into<Goods>) -> Self {
        if let Outcome::Forward(_, terms) = &mut self.outcome {
            terms.goods.push((from.into(), goods.into()));
        }
        self
    }

    pub(crate) fn into_draft(self) -> Option<(Draft, Terms)> {
        if let Outcome::Forward(draft, terms) = self.outcome { Some((*draft, terms)) } else { None }
    }
}

impl<R: Message> Forward<R> {
    /// Replies at once, for a handler that passes on only some calls.
    pub fn reply(reply: R) -> Self {
        Self { outcome: Outcome::Reply(reply.encode()), reply: PhantomData }
    }

    pub(crate) fn to(draft: Draft) -> Self {
        Self { outcome: Outcome::Forward(Box::new(draft), Terms::default()), reply: PhantomData }
    }
}

/// Passes the current call on to a key of a service: `Ok(forward(deposit, "main", request))`.
///
/// What the current handler has done stays, even if the next one refuses. Undo it with [`Forward::or_undo`].
pub fn forward<S: Message, M: Message, A: Answer>(
    handler: impl Handler<S, M, A>,
    key: impl Display,
    message: M,
) -> Forward<A::Reply> {
    let mail = Key::of(key).mail(S::CODE, M::CODE, encode(&message).into());
    Forward::to(Draft::ToKey(mail, M::NAME, Some(HandlerId::of(&handler))))
}

/// Ends the current call by sending an event to a character's player. The call succeeds once the event is stored, and
/// is refused if there is no such character or its mailbox is full.
pub fn forward_event<E: Message>(to: impl Into<To>, event: E) -> Forward<()> {
    Forward::to(Draft::event(to.into(), &Encoded::of(&event)))
}

/// A [`Message`] to reply with, or a [`Forward`].
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a message",
    label = "expected a struct with `#[derive(Message)]`, or `()`",
    note = "wrap a number, a string, a list or an enum without data in a struct"
)]
pub trait Answer: 'static {
    /// What the caller receives.
    type Reply: Message;

    #[doc(hidden)]
    fn into_forward(self) -> Forward<Self::Reply>;
}

#[diagnostic::do_not_recommend]
impl<M: Message> Answer for M {
    type Reply = M;

    fn into_forward(self) -> Forward<M> {
        Forward::reply(self)
    }
}

#[diagnostic::do_not_recommend]
impl<R: Message> Answer for Forward<R> {
    type Reply = R;

    fn into_forward(self) -> Self {
        self
    }
}

impl Rules {
    pub(crate) fn has_services(&self) -> bool {
        self.app.services.groups > 0
    }

    pub(crate) fn require_services(&self, name: &'static str) -> Result {
        if self.has_services() { Ok(()) } else { Err(Error::NotRegistered { name, method: "services" }) }
    }

    /// Checks a message against the catalogue and the limits, and notes its sender.
    pub(crate) fn seal(&self, draft: Draft, sender: Option<Address>, behaviour: u32) -> Result<Mail> {
        let check = |body: &Bytes, name, is_registered: bool, method| {
            self.require_services(name)?;
            Error::check_limit(body.len(), MESSAGE_MAX_BYTES, || format!("the bytes of message {name}"))?;
            if is_registered { Ok(()) } else { Err(Error::NotRegistered { name, method }) }
        };
        let wants_back = |code| sender.clone().filter(|sender| self.handles_returned(sender, code));
        match draft {
            Draft::Sealed(mail) => Ok(mail),
            Draft::ToKey(mail, name, handler) => {
                check(&mail.body, name, self.app.services.handlers.contains_key(&mail.selector()), "serve")?;
                if let Some(handler) = handler {
                    self.app.services.check_handler(mail.selector(), handler)?;
                }
                check_key(&mail.to.key)?;
                let is_request = mail.to.service == Registry::CODE && Change::PersonalKeys.is_in(behaviour);
                let is_personal =
                    mail.is_personal && (is_request || self.takes_personal_keys(mail.to.service, behaviour));
                Ok(Mail { returns_to: wants_back(mail.code), is_personal, ..mail })
            }
            Draft::ToCharacter(to, letter @ Letter { content: Content::Event, .. }, name) => {
                check(&letter.body, name, self.app.events.contains_key(&letter.code), "event")?;
                Ok(letter.mail(to))
            }
            Draft::ToCharacter(to, letter, name) => {
                check(&letter.body, name, self.app.messages.contains_key(&letter.code), "on")?;
                Ok(Letter { returns_to: wants_back(letter.code), ..letter }.mail(to))
            }
        }
    }

    fn handles_returned(&self, sender: &Address, message: u32) -> bool {
        let selector = Selector { service: sender.service, message, is_returned: true };
        let is_for_character = || self.app.messages.get(&message).is_some_and(|handler| handler.returned.is_some());
        if sender.service == Home::CODE {
            is_for_character()
        } else {
            self.app.services.handlers.contains_key(&selector)
        }
    }
}

/// A key often comes from a player, so one that is too long is a refusal and not a mistake in the rules.
pub(crate) fn check_key(key: &str) -> Result {
    match key.len() {
        ..=KEY_MAX_BYTES => Ok(()),
        found => crate::refuse(format!("the key has {found} bytes, but the limit is {KEY_MAX_BYTES}")),
    }
}

/// The message that gives a sender its own message back.
pub(crate) fn returned(sender: Address, code: u32, body: Bytes) -> Mail {
    if sender.service == Home::CODE {
        return Letter::new(Content::Returned, code, body).mail(To { home: sender, is_transient: false });
    }
    Mail { is_returned: true, ..Mail::encoded(sender, code, body) }
}
