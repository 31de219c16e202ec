//! The receivers of `send` and `tell`, and what a sender can ask for in case its message fails.

use std::any::TypeId;
use std::fmt::Display;
use std::marker::PhantomData;

use bytes::Bytes;

use crate::goods::enclosure::Enclosures;
use crate::goods::{self, Goods};
use crate::instances::registry::{Name, Relay};
use crate::service::HandlerId;
use crate::service::mail::Draft;
use crate::service::personal::Key;
use crate::service::topics::Listeners;
use crate::stored::encode;
use crate::type_info::TypeInfo;
use crate::{Answer, CharacterId, Entity, Handler, Message, To};

/// The receiver of a message `M`. These convert to it: an [`Entity`], a character's id or name, [`To::if_online`],
/// [`To::key`], [`To::instance`] and [`To::regions`].
pub struct Target<M>(Place, PhantomData<M>);

enum Place {
    Entity(Entity),
    Character(To),
    Key(u32, Key, Option<HandlerId>),
    Instance(Name),
    Regions,
}

/// Where a message goes first.
pub(crate) enum Destination {
    Group(Box<Draft>),
    /// Only its region can reach it.
    Entity(Entity),
    Regions,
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
        Target(Place::Key(S::CODE, Key::of(key), Some(HandlerId::of(&handler))), PhantomData)
    }

    /// The open instance with this id, of the template whose parameters are `P`.
    pub fn instance<P: Message>(id: impl Display) -> InstanceTarget {
        InstanceTarget(Name::of::<P>(id))
    }

    /// Every region of the main map, and every further map. See [`App::on_region`](crate::App::on_region).
    #[must_use]
    pub fn regions<M>() -> Target<M> {
        Target(Place::Regions, PhantomData)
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

impl Target<Encoded> {
    /// Like [`To::key`], by the code of the service's state.
    #[doc(hidden)]
    pub fn key(service: u32, key: Key) -> Self {
        Self(Place::Key(service, key, None), PhantomData)
    }

    /// Like [`To::instance`], by the code of the template's parameters.
    #[doc(hidden)]
    pub fn instance(template: u32, id: &str) -> Self {
        Self(Place::Instance(Name { template, id: id.to_owned() }), PhantomData)
    }

    pub(crate) fn draft(self, message: &Encoded) -> Destination {
        let Encoded { name, code, ref body, .. } = *message;
        let draft = match self.0 {
            Place::Entity(entity) => return Destination::Entity(entity),
            Place::Regions => return Destination::Regions,
            Place::Character(to) => Draft::message(to, message),
            Place::Key(service, key, handler) => Draft::ToKey(key.mail(service, code, body.clone()), name, handler),
            Place::Instance(to) => Draft::ToKey(Relay { name: to, code, body: body.clone() }.mail(), name, None),
        };
        Destination::Group(draft.into())
    }
}

impl<M> Target<M> {
    pub(crate) fn untyped(self) -> Target<Encoded> {
        Target(self.0, PhantomData)
    }
}

/// A value in its stored form, without its Rust type.
#[derive(Clone)]
pub struct Encoded {
    pub(crate) name: &'static str,
    pub(crate) code: u32,
    pub(crate) body: Bytes,
    pub(crate) id: Option<TypeId>,
}

impl Encoded {
    /// `stored` must be a valid value of the type's current version.
    pub fn new(ty: &TypeInfo, stored: impl Into<Bytes>) -> Self {
        Self { name: ty.name, code: ty.code, body: stored.into(), id: ty.id() }
    }

    /// A value of a Rust type.
    pub fn of<M: Message>(message: &M) -> Self {
        Self { name: M::NAME, code: M::CODE, body: encode(message).into(), id: Some(TypeId::of::<M>()) }
    }

    /// The name of its type.
    pub fn name(&self) -> &'static str {
        self.name
    }

    /// The code of its type.
    pub fn code(&self) -> u32 {
        self.code
    }

    /// Its stored form.
    pub fn stored(&self) -> &Bytes {
        &self.body
    }

    /// Without its version, as clients get it.
    pub fn plain(&self) -> Bytes {
        self.body.slice_ref(crate::wire::split_stored(&self.body).1)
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

impl<M: Message> Outgoing<M> {
    pub(crate) fn untyped(self) -> Outgoing<Encoded> {
        Outgoing { message: Encoded::of(&self.message), terms: self.terms }
    }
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
