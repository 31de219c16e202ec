//! What the rules know about each of a game's components and resources.

use std::any::Any;

use marchland_region_core::{OnGhosts, Registry};

use crate::ctx::transaction::{Settle, settle_of, settle_resource_of};
use crate::data::Stored;
use crate::patch::values::{Follow, follow};
use crate::stored::{decode, encode};
use crate::type_info::TypeInfo;
use crate::{Bytes, Component, Resource, SeenBy};

type Register = Box<dyn Fn(&mut Registry) + Send + Sync>;
type AnyValue = Box<dyn Any + Send + Sync>;

pub(crate) struct ComponentInfo {
    pub(crate) ty: TypeInfo,
    pub(crate) seen_by: SeenBy,
    pub(crate) on_ghosts: bool,
    pub(crate) is_fixed_size: bool,
    pub(crate) colour: Option<&'static str>,
    pub(crate) register: Register,
    pub(crate) follow: Follow,
    pub(crate) settle: Option<Settle>,
}

pub(crate) fn shown(on_ghosts: bool) -> OnGhosts {
    if on_ghosts { OnGhosts::Value } else { OnGhosts::Presence }
}

impl ComponentInfo {
    pub(crate) fn of<C: Component>() -> Self {
        Self {
            ty: TypeInfo::of::<C>(),
            seen_by: C::SEEN_BY,
            on_ghosts: C::ON_GHOSTS,
            is_fixed_size: C::FIXED_SIZE,
            colour: C::COLOUR,
            register: Box::new(|registry| registry.add_on_ghosts::<Stored<C>>(shown(C::ON_GHOSTS))),
            follow: follow::<C>,
            settle: settle_of::<C>(),
        }
    }
}

pub(crate) struct ResourceInfo {
    pub(crate) ty: TypeInfo,
    pub(crate) default: AnyValue,
    pub(crate) stored_default: Bytes,
    pub(crate) decode: fn(&[u8]) -> Option<AnyValue>,
    pub(crate) register: Register,
    pub(crate) settle: Option<Settle>,
}

impl ResourceInfo {
    pub(crate) fn of<R: Resource>() -> Self {
        Self {
            ty: TypeInfo::of::<R>(),
            default: Box::new(R::default()),
            stored_default: encode(&R::default()).into(),
            decode: |bytes| Some(Box::new(decode::<R>(bytes).ok()?)),
            register: Box::new(Registry::add_resource::<Stored<R>>),
            settle: settle_resource_of::<R>(),
        }
    }
}
