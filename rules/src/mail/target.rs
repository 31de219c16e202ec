//! The receivers of `send` and `tell`.

use std::fmt::Display;
use std::marker::PhantomData;

use super::address::{HandlerId, Key};
use super::forward::Draft;
use super::instance::{Name, Relay};
use crate::data::Encoded;
use crate::{CharacterId, Entity, Message, To};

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
    pub(crate) fn handled_by(handler: HandlerId, service: u32, key: Key) -> Self {
        Self(Place::Key(service, key, Some(handler)), PhantomData)
    }

    pub(crate) fn untyped(self) -> Target<Encoded> {
        Target(self.0, PhantomData)
    }
}

#[derive(Message)]
pub(crate) enum Listeners {
    Subscribers,
    Everyone,
    Characters { ids: Vec<CharacterId> },
}
