//! A type at run time. A Rust type describes itself, and a script's class has a [`Description`].
//!
//! A class and a Rust type with the same name and fields are one type, so handlers in both languages can share it.

use std::any::{TypeId, type_name};
use std::collections::BTreeMap;
use std::sync::Arc;

use marchland_region_core::Loader;
use serde_json::Value as Json;

use crate::data::Encoded;
use crate::schema::{Origin, Shape, Type, Types};
use crate::stored::decode;
use crate::wire::{self, DecodeError};
use crate::{Bytes, Error, Message, Result, code_of};

/// A type that is known only at run time.
pub trait Description: Send + Sync {
    /// Adds it and its parts with [`Types::define_described`].
    fn describe(&self, types: &mut Types) -> Type;
    /// The versions from which it migrates, oldest first.
    fn earlier_versions(&self) -> Vec<Shape>;
    /// Checks a stored value of any version, and returns its stored form in the current one.
    fn load(&self, stored: &[u8]) -> Result<Vec<u8>, DecodeError>;
}

/// A message, a component or a resource.
#[derive(Clone)]
pub struct TypeInfo {
    /// See [`Message::NAME`].
    pub name: &'static str,
    /// See [`Message::CODE`].
    pub code: u32,
    /// See [`Message::VERSION`].
    pub version: u8,
    /// Where it is declared.
    pub(crate) path: &'static str,
    codec: Codec,
}

#[derive(Clone)]
enum Codec {
    Rust {
        id: TypeId,
        describe: fn(&mut Types) -> Type,
        earlier_versions: fn() -> Vec<Shape>,
        to_plain: fn(&[u8]) -> Result<Vec<u8>>,
    },
    Described(Arc<dyn Description>),
}

impl TypeInfo {
    /// A Rust type.
    pub fn of<M: Message>() -> Self {
        let codec = Codec::Rust {
            id: TypeId::of::<M>(),
            describe: M::describe,
            earlier_versions: M::earlier_versions,
            to_plain: |stored| decode::<M>(stored).map(|message| message.encode()),
        };
        Self { name: M::NAME, code: M::CODE, version: M::VERSION, path: type_name::<M>(), codec }
    }

    /// Any other type. No other one may have the same `path`.
    pub fn described(name: &'static str, path: &'static str, version: u8, description: Arc<dyn Description>) -> Self {
        Self { name, code: code_of(name), version, path, codec: Codec::Described(description) }
    }

    pub(crate) fn is_built_in(&self) -> bool {
        ["marchland_rules::", "marchland_social::", "marchland_economy::"].iter().any(|it| self.path.starts_with(it))
    }

    pub(crate) fn id(&self) -> Option<TypeId> {
        if let Codec::Rust { id, .. } = self.codec { Some(id) } else { None }
    }

    pub(crate) fn is<M: Message>(&self) -> bool {
        self.id() == Some(TypeId::of::<M>())
    }

    /// Whether it has this code, and is not another Rust type.
    pub(crate) fn matches(&self, code: u32, id: Option<TypeId>) -> bool {
        self.code == code && self.id().zip(id).is_none_or(|(own, other)| own == other)
    }

    pub(crate) fn can_be(&self, other: &Self) -> bool {
        self.matches(other.code, other.id())
    }

    pub(crate) fn stands_for<M: Message>(&self) -> bool {
        self.matches(M::CODE, Some(TypeId::of::<M>()))
    }

    /// Adds it and its parts.
    pub fn describe(&self, types: &mut Types) -> Type {
        match &self.codec {
            Codec::Rust { describe, .. } => describe(types),
            Codec::Described(description) => description.describe(types),
        }
    }

    /// It and its parts.
    #[must_use]
    pub fn types(&self) -> Types {
        Types::describing(|types| _ = self.describe(types))
    }

    /// Like [`Self::types`], but the first of two parts with one name stands for both. Release 0.2.0 accepted such a
    /// type unless it was stored or sent to clients, and its hashes have this form.
    pub(crate) fn unqualified_types(&self) -> Types {
        let mut types = Types::default();
        self.describe(&mut types);
        types
    }

    /// See [`Shape::versions_of`].
    #[must_use]
    pub fn versions(&self) -> Vec<Shape> {
        let mut versions = match &self.codec {
            Codec::Rust { earlier_versions, .. } => earlier_versions(),
            Codec::Described(description) => description.earlier_versions(),
        };
        versions.push(Shape { root: self.name.to_owned(), types: self.types().without_hints() });
        versions
    }

    /// Migrates a stored value, and returns it as plain protobuf.
    pub(crate) fn to_plain(&self, stored: &[u8]) -> Result<Vec<u8>> {
        match &self.codec {
            Codec::Rust { to_plain, .. } => to_plain(stored),
            Codec::Described(description) => match description.load(stored) {
                Ok(loaded) => Ok(wire::split_stored(&loaded).1.to_vec()),
                Err(error) => Err(Error::Unreadable { name: self.name, error }),
            },
        }
    }

    /// The stored form of a valid value in plain protobuf.
    pub(crate) fn to_stored(&self, plain: &[u8]) -> Vec<u8> {
        if self.version > 1 { [&[wire::VERSIONED, self.version], plain].concat() } else { plain.to_vec() }
    }

    pub(crate) fn to_json(&self, stored: &[u8]) -> Result<Json> {
        let json = self.types().to_json(self.name, &self.to_plain(stored)?);
        json.map_err(|error| Error::Unreadable { name: self.name, error })
    }

    /// Its fields with their types, for people.
    pub(crate) fn field_types(&self) -> BTreeMap<String, String> {
        let fields = self.types().definitions.remove(self.name).into_iter().flat_map(|definition| definition.fields);
        fields.map(|field| (field.name, field.ty.to_string())).collect()
    }

    /// The type with all that it refers to, from which the console builds a form.
    pub(crate) fn describe_json(&self, origin: Origin) -> Json {
        let mut types = self.types();
        if origin == Origin::EarlierCaller {
            types.definitions.values_mut().flat_map(|it| &mut it.fields).for_each(|field| field.spelling = None);
        }
        serde_json::json!({ "name": self.name, "types": types })
    }

    pub(crate) fn loader(&self) -> Loader {
        let ty = self.clone();
        Arc::new(move |stored| ty.to_plain(stored).ok().map(|plain| ty.to_stored(&plain)))
    }

    pub(crate) fn has_shape_of(&self, other: &Self) -> bool {
        let definitions = |ty: &Self| ty.types().without_hints().definitions;
        self.version == other.version && definitions(self) == definitions(other)
    }
}

impl Encoded {
    /// `stored` must be a valid value of the type's current version.
    pub fn new(ty: &TypeInfo, stored: impl Into<Bytes>) -> Self {
        Self { name: ty.name, code: ty.code, body: stored.into(), id: ty.id() }
    }
}
