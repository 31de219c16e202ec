//! The receivers of `send` and `tell`, and what a sender can ask for in case its message fails.

use std::fmt::Display;
use std::marker::PhantomData;

use bytes::Bytes;

use crate::goods::enclosure::Enclosures;
use crate::goods::{self, Goods};
use crate::instances::registry::{Name, Relay};
use crate::service::mail::{Address, Draft, Mail};
use crate::service::topics::Listeners;
use crate::service::{HandlerId, encode};
use crate::{Answer, CharacterId, Entity, Handler, Message, To};

/// The receiver of a message `M`. These convert to it: an [`Entity`], a character's id or name, [`To::if_online`],
/// [`To::key`] and [`To::instance`].
pub struct Target<M>(Place, PhantomData<M>);

enum Place {
    Entity(Entity),
    Character(To),
    Key(Address, HandlerId),
    Instance(Name),
}

/// See [`To::instance`].
pub struct InstanceTarget(Name);

/// The players who get an event. These convert to it: a character's [`Entity`], id or name, [`To::if_online`],
/// [`To::near`], [`To::online`], [`To::topic`], [`To::subscribers`] and [`To::everyone`].
pub struct Recipients(pub(crate) Players);

pub(crate) enum Players {
    Session(Entity),
    Character(To),
    Near(Entity),
    Topic(String),
    Listeners(Listeners),
}

impl To {
    /// One key of the service to which a handler belongs.
    pub fn key<S: Message, M: Message, A: Answer>(handler: impl Handler<S, M, A>, key: impl Display) -> Target<M> {
        Target(Place::Key(Address::of::<S>(key), HandlerId::of(&handler)), PhantomData)
    }

    /// The open instance with this id, of the template whose parameters are `P`.
    pub fn instance<P: Message>(id: impl Display) -> InstanceTarget {
        InstanceTarget(Name::of::<P>(id))
    }

    /// The connected players who see the place of an entity. Only regions know them.
    #[must_use]
    pub fn near(entity: Entity) -> Recipients {
        Recipients(Players::Near(entity))
    }

    /// Those of these characters that are connected.
    pub fn online(characters: impl IntoIterator<Item = CharacterId>) -> Recipients {
        Recipients(Players::Listeners(Listeners::Characters { ids: characters.into_iter().collect() }))
    }

    /// The connected subscribers of a named topic. See [`Ctx::subscribe`](crate::Ctx::subscribe).
    pub fn topic(name: impl Display) -> Recipients {
        Recipients(Players::Topic(name.to_string()))
    }

    /// The connected subscribers of the key whose handler is running. See
    /// [`ServiceCtx::subscribe`](crate::ServiceCtx::subscribe).
    #[must_use]
    pub fn subscribers() -> Recipients {
        Recipients(Players::Listeners(Listeners::Subscribers))
    }

    /// Every connected player of the world.
    #[must_use]
    pub fn everyone() -> Recipients {
        Recipients(Players::Listeners(Listeners::Everyone))
    }
}

macro_rules! conversions {
    ($($ty:ty => $place:ident, $players:ident;)*) => {$(
        impl<M> From<$ty> for Target<M> {
            fn from(to: $ty) -> Self {
                Self(Place::$place(to.into()), PhantomData)
            }
        }

        impl From<$ty> for Recipients {
            fn from(to: $ty) -> Self {
                Self(Players::$players(to.into()))
            }
        }
    )*};
}

conversions! {
    Entity => Entity, Session;
    CharacterId => Character, Character;
    String => Character, Character;
    &str => Character, Character;
    To => Character, Character;
}

impl<M> From<InstanceTarget> for Target<M> {
    fn from(InstanceTarget(name): InstanceTarget) -> Self {
        Self(Place::Instance(name), PhantomData)
    }
}

impl<M: Message> Target<M> {
    /// The message for a service group, or else the entity, which only its region can reach.
    pub(crate) fn draft(self, message: &M) -> Result<Draft, Entity> {
        let body = || encode(message).into();
        match self.0 {
            Place::Entity(entity) => Err(entity),
            Place::Character(to) => Ok(Draft::message(to, message)),
            Place::Key(to, handler) => Ok(Draft::ToKey(Mail::encoded(to, M::CODE, body()), M::NAME, Some(handler))),
            Place::Instance(name) => {
                Ok(Draft::ToKey(Relay { name, code: M::CODE, body: body() }.mail(), M::NAME, None))
            }
        }
    }
}

/// A message without its type.
pub(crate) struct Encoded {
    pub(crate) name: &'static str,
    pub(crate) code: u32,
    pub(crate) body: Bytes,
}

impl Encoded {
    pub(crate) fn of<M: Message>(message: &M) -> Self {
        Self { name: M::NAME, code: M::CODE, body: encode(message).into() }
    }
}

/// What a sender has asked for.
#[derive(Default)]
pub(crate) struct Terms {
    pub(crate) refunds: Vec<Encoded>,
    pub(crate) may_drop: bool,
    pub(crate) goods: Vec<(goods::Place, Goods)>,
    /// Those goods, once they have left their places.
    pub(crate) enclosed: Enclosures,
}

/// A message with what should happen if it fails. See [`Message::or_undo`].
#[must_use = "pass it to `send`"]
pub struct Outgoing<M> {
    pub(crate) message: M,
    pub(crate) terms: Terms,
}

impl<M> Outgoing<M> {
    /// See [`Message::enclose`].
    pub fn enclose(mut self, from: impl Into<goods::Place>, goods: impl Into<Goods>) -> Self {
        self.terms.goods.push((from.into(), goods.into()));
        self
    }

    /// See [`Message::or_undo`].
    pub fn or_undo(mut self, refund: impl Message) -> Self {
        self.terms.refunds.push(Encoded::of(&refund));
        self
    }
}

/// A message `M`, alone or as an [`Outgoing`].
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a message that this receiver takes",
    label = "expected a struct with `#[derive(Message)]`"
)]
pub trait Sendable<M> {
    #[doc(hidden)]
    fn into_outgoing(self) -> Outgoing<M>;
}

impl<M: Message> Sendable<M> for M {
    fn into_outgoing(self) -> Outgoing<M> {
        Outgoing { message: self, terms: Terms::default() }
    }
}

impl<M: Message> Sendable<M> for Outgoing<M> {
    fn into_outgoing(self) -> Self {
        self
    }
}
