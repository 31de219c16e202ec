//! Descriptions of a game's types, routes and events.
//!
//! Clients and generators read a [`Schema`] as JSON. Each region also records the [`Shape`] of every stored type, so
//! that an upgrade can refuse rules that would misread it.

pub(crate) mod calls;
mod change;
mod clients;
mod history;
mod inherited;
pub(crate) mod json;
mod layers;
mod members;
mod names;
mod queued;
mod sample;
pub(crate) mod seen_by;
pub(crate) mod sent;
pub mod values;

use std::any::TypeId;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

pub(crate) use self::change::Refused;
pub use self::change::{Incompatible, Shape};
pub(crate) use self::change::{Role, StoredType};
pub(crate) use self::inherited::Inherited;
pub use self::json::JsonError;
pub(crate) use self::json::{Origin, plain_name};
pub use self::layers::LayerSchema;
pub use self::members::flag_mask;
pub use self::names::Names;
pub(crate) use self::queued::{Queue, QueuedType};
pub(crate) use self::sample::Surroundings;
use self::seen_by::SeenBy;
use crate::protobuf::DecodeError;
use crate::{Bytes, Pcg};

/// What a client can know about a game. It has no server-only types.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "the types describe the fields")]
pub struct Schema {
    /// [`Schema::FORMAT`].
    pub format: u32,
    pub name: String,
    pub types: Types,
    pub components: Vec<ComponentSchema>,
    pub routes: Vec<RouteSchema>,
    pub events: Vec<EventSchema>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub layers: Vec<LayerSchema>,
    /// The enums among `types` that a script in `rules/shared/` declares, by their names there.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub shared_enums: BTreeMap<String, SharedEnum>,
}

/// Where a client's copy of the shared scripts has an enum.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SharedEnum {
    /// The part after `res://`.
    pub script: String,
    /// The classes around it and its own name, such as `Door` and `State`.
    pub path: Vec<String>,
}

impl Schema {
    /// The version of the JSON.
    pub const FORMAT: u32 = 1;

    /// A random, valid message of the named type.
    pub fn sample(&self, type_name: &str, random: &mut Pcg) -> Vec<u8> {
        self.types.sample(type_name, random, None)
    }

    /// Decodes a message of the named type. See [`Types::to_json`].
    pub fn to_json(&self, type_name: &str, bytes: &[u8]) -> Result<serde_json::Value, DecodeError> {
        self.types.to_json(type_name, bytes)
    }
}

/// A component. Its code is also the kind of entities that are spawned with it first.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "see the `Component` trait")]
pub struct ComponentSchema {
    pub name: String,
    pub code: u32,
    pub seen_by: SeenBy,
    /// Absent if no client sees it.
    #[serde(rename = "type", default, skip_serializing_if = "Option::is_none")]
    pub ty: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub colour: Option<String>,
    /// The nearest of a script's base classes that clients see too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base: Option<String>,
    /// See [`EventSchema::shape`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shape: Option<u32>,
}

/// A route, with the names of its types.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "see `App::route`")]
pub struct RouteSchema {
    pub name: String,
    pub code: u32,
    pub request: String,
    pub reply: String,
    pub notify: bool,
    /// The bytes that a client puts before each request, so that it is refused if the route has changed since.
    #[serde(default)]
    pub shape: Vec<u8>,
}

/// An event.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "see `App::event`")]
pub struct EventSchema {
    pub name: String,
    pub code: u32,
    #[serde(rename = "type")]
    pub ty: String,
    /// A hash of the type's fields. If a value begins with a list of such hashes, only those clients may read it.
    #[serde(default)]
    pub shape: u32,
}

/// Named types, and all that they refer to.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Types {
    /// By name.
    pub definitions: BTreeMap<String, Definition>,
    /// The Rust type behind each name, if there is one, and the path of its declaration.
    #[serde(skip)]
    owners: BTreeMap<String, (Option<TypeId>, &'static str)>,
    /// Names that two different types have, with the paths of both.
    #[serde(skip)]
    pub(crate) conflicts: BTreeMap<String, [&'static str; 2]>,
    /// The names in place of which the parts of scripts' types have [qualified ones](Names).
    #[serde(skip)]
    clashing: BTreeSet<String>,
    #[serde(skip)]
    pub(crate) notes: Notes,
    #[serde(skip)]
    earlier: BTreeMap<String, EarlierVersions>,
}

/// Facts that change the meaning of stored bytes, but are in neither the client schema nor the content hash.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Notes {
    /// The lists that are sets, by type and field.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    sets: BTreeSet<(String, String)>,
    /// Of the types that have a `from`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    versions: BTreeMap<String, u8>,
    /// For each field of a script's class: its encoded initial value. Only that of a container has its keys.
    #[serde(skip)]
    pub(crate) blanks: BTreeMap<(String, String), Bytes>,
    /// For its other fields that have an initial value: that value with its keys. Only tables use it.
    #[serde(skip)]
    pub(crate) initial: BTreeMap<(String, String), Bytes>,
    /// The containers that write [`EMPTY_MARK`](crate::wire::EMPTY_MARK).
    #[serde(skip)]
    pub(crate) marked: BTreeSet<(String, String)>,
    /// For each of a script's classes that has a `migrate`: a hash of that code.
    #[serde(skip)]
    pub(crate) migrations: BTreeMap<String, u64>,
    /// Of each of a script's types.
    #[serde(skip)]
    names: BTreeMap<String, Names>,
    /// For each of a script's classes: the stored names of the game's classes that it extends, the nearest first.
    #[serde(skip)]
    pub(crate) bases: BTreeMap<String, Vec<&'static str>>,
    #[serde(skip)]
    pub(crate) shared_enums: BTreeMap<String, SharedEnum>,
}

/// Whether an encoded value is that of a field which was left out.
pub(crate) fn is_zero(value: &[u8]) -> bool {
    value.iter().all(|byte| *byte == 0)
}

/// A function, because an earlier version may contain the current one.
#[derive(Clone, Debug)]
struct EarlierVersions(fn() -> Vec<Shape>);

impl PartialEq for EarlierVersions {
    /// They follow from the Rust type, which [`Types`] compares.
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Types {
    #[doc(hidden)]
    pub fn note_field(&mut self, type_name: &str, field: &str, is_set: bool) {
        self.notes.sets.extend(is_set.then(|| (type_name.to_owned(), field.to_owned())));
    }

    #[doc(hidden)]
    pub fn note_blank(&mut self, type_name: &str, field: &str, value: &[u8]) {
        self.notes.blanks.insert((type_name.to_owned(), field.to_owned()), Bytes::copy_from_slice(value));
    }

    #[doc(hidden)]
    pub fn note_initial(&mut self, type_name: &str, field: &str, encoded: &[u8]) {
        self.notes.initial.insert((type_name.to_owned(), field.to_owned()), Bytes::copy_from_slice(encoded));
    }

    #[doc(hidden)]
    pub fn note_marked(&mut self, type_name: &str, field: &str) {
        self.notes.marked.insert((type_name.to_owned(), field.to_owned()));
    }

    #[doc(hidden)]
    pub fn note_migration(&mut self, type_name: &str, code_hash: u64) {
        self.notes.migrations.insert(type_name.to_owned(), code_hash);
    }

    #[doc(hidden)]
    pub fn note_bases(&mut self, type_name: &str, bases: &[&'static str]) {
        self.notes.bases.insert(type_name.to_owned(), bases.to_vec());
    }

    #[doc(hidden)]
    pub fn note_shared_enum(&mut self, type_name: &str, place: SharedEnum) {
        self.notes.shared_enums.insert(type_name.to_owned(), place);
    }

    /// The type of a field, without the names and parts of other types. Empty for a container or an optional value.
    pub(crate) fn layout_of(&self, type_name: &str, field: &str) -> String {
        match self.definitions[type_name].fields.iter().find(|it| it.name == field).map(|it| &it.ty) {
            Some(Type::Named(name)) => format!("{:?}", self.definitions[name].kind),
            Some(Type::Scalar(scalar)) => format!("{:?}", scalar.widest()),
            Some(Type::Optional(_) | Type::List(_) | Type::Map(..)) | None => String::new(),
        }
    }

    /// Where a script declares a type. `None` for a Rust type.
    fn script_path(&self, type_name: &str) -> Option<&'static str> {
        self.owners.get(type_name).filter(|(id, _)| id.is_none()).map(|(_, path)| *path)
    }

    pub(crate) fn note_earlier_versions(&mut self, type_name: &str, version: u8, earlier: fn() -> Vec<Shape>) {
        self.notes.versions.insert(type_name.to_owned(), version);
        self.earlier.insert(type_name.to_owned(), EarlierVersions(earlier));
    }

    #[doc(hidden)]
    pub fn define<T: 'static>(
        &mut self,
        name: &str,
        doc: &str,
        kind: Kind,
        fields: impl FnOnce(&mut Self) -> Vec<Field>,
    ) -> Type {
        let owner = (Some(TypeId::of::<T>()), std::any::type_name::<T>());
        if self.needs_definition(name, owner) {
            let fields = fields(self);
            self.add(name, owner, Definition { doc: doc.to_owned(), kind, fields });
        }
        Type::Named(name.to_owned())
    }

    /// Like [`Types::define`], for a type that is known only at run time.
    #[doc(hidden)]
    pub fn define_described(
        &mut self,
        name: &str,
        path: &'static str,
        version: u8,
        definition: impl FnOnce(&mut Self) -> Definition,
    ) -> Type {
        if self.needs_definition(name, (None, path)) {
            self.notes.versions.extend((version > 1).then(|| (name.to_owned(), version)));
            let definition = definition(self);
            self.add(name, (None, path), definition);
        }
        Type::Named(name.to_owned())
    }

    /// Whether the name is new, or has a definition in the other language that must be compared.
    fn needs_definition(&mut self, name: &str, (id, path): (Option<TypeId>, &'static str)) -> bool {
        match self.owners.get(name) {
            None => return self.owners.insert(name.to_owned(), (id, path)).is_none(),
            Some((owner, _)) if owner.is_some() != id.is_some() => return true,
            Some((owner, other)) if *owner == id && (id.is_some() || *other == path) => {}
            Some((_, other)) => _ = self.conflicts.insert(name.to_owned(), [other, path]),
        }
        false
    }

    fn add(&mut self, name: &str, (_, path): (Option<TypeId>, &'static str), definition: Definition) {
        let shape = |it: &Definition| {
            let fields =
                it.fields.iter().map(|field| (field.name.clone(), field.number, field.ty.clone(), field.default));
            (it.kind, Vec::from_iter(fields))
        };
        match self.definitions.get(name) {
            None => _ = self.definitions.insert(name.to_owned(), definition),
            Some(known) if shape(known) == shape(&definition) => {}
            Some(_) => _ = self.conflicts.insert(name.to_owned(), [self.owners[name].1, path]),
        }
    }

    /// Keeps only what decides the encoding.
    #[doc(hidden)]
    pub fn without_hints(mut self) -> Self {
        for definition in self.definitions.values_mut() {
            definition.doc.clear();
            for field in &mut definition.fields {
                field.doc.clear();
                field.bar = None;
                field.spelling = None;
            }
        }
        self
    }
}

/// A struct or an enum.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Definition {
    /// Its doc comment, on one line.
    pub doc: String,
    /// How it is encoded.
    pub kind: Kind,
    /// Its fields or variants, in the order of the source.
    pub fields: Vec<Field>,
}

/// How a named type is encoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// A protobuf message.
    Struct,
    /// A protobuf enum.
    Enum,
    /// A message with one `oneof`, whose members are messages.
    Oneof,
}

/// A field or a variant.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[expect(missing_docs, reason = "see the attributes of `Message`")]
pub struct Field {
    pub name: String,
    /// As a script writes it, if generated code would otherwise give it another style.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spelling: Option<String>,
    /// For a member of an enum, its value. That is sent as protobuf's `int64`.
    #[serde(with = "members::exact_number")]
    pub number: i64,
    pub doc: String,
    #[serde(rename = "type")]
    pub ty: Type,
    /// Whether it has a default, and so is always written.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub default: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bar: Option<f64>,
}

impl Field {
    /// One without options or a doc comment.
    #[must_use]
    pub fn new(name: &str, number: i64, ty: Type) -> Self {
        Self { name: name.to_owned(), spelling: None, number, doc: String::new(), ty, default: false, bar: None }
    }

    /// The number of a field, which unlike the value of an enum's member has at most 29 bits.
    #[must_use]
    pub fn tag(&self) -> u32 {
        self.number as u32
    }
}

/// The type of a field. A container never holds another container.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "the names are enough")]
pub enum Type {
    Named(String),
    Optional(Box<Type>),
    List(Box<Type>),
    Map(Box<Type>, Box<Type>),
    #[serde(untagged)]
    Scalar(Scalar),
}

/// Signed integers use the zigzag encoding. Ids, durations and times are `uint64`, the last two in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[expect(missing_docs, reason = "they are named after the Rust types")]
pub enum Scalar {
    Bool,
    U8,
    U16,
    U32,
    U64,
    I8,
    I16,
    I32,
    I64,
    F32,
    F64,
    String,
    Bytes,
    Entity,
    Character,
    Item,
    Duration,
    Time,
    /// A variant of an enum without data.
    Unit,
}

impl Scalar {
    /// The widest type that has the same encoding.
    fn widest(self) -> Self {
        match self {
            Self::U8 | Self::U16 | Self::U32 => Self::U64,
            Self::I8 | Self::I16 | Self::I32 => Self::I64,
            other => other,
        }
    }

    /// The values of an integer type, an id, a duration or a time.
    fn range(self) -> Option<(i128, i128)> {
        Some(match self {
            Self::U8 => (0, u8::MAX.into()),
            Self::U16 => (0, u16::MAX.into()),
            Self::U32 => (0, u32::MAX.into()),
            Self::U64 | Self::Entity | Self::Character | Self::Item | Self::Duration | Self::Time => {
                (0, u64::MAX.into())
            }
            Self::I8 => (i8::MIN.into(), i8::MAX.into()),
            Self::I16 => (i16::MIN.into(), i16::MAX.into()),
            Self::I32 => (i32::MIN.into(), i32::MAX.into()),
            Self::I64 => (i64::MIN.into(), i64::MAX.into()),
            Self::Bool | Self::F32 | Self::F64 | Self::String | Self::Bytes | Self::Unit => return None,
        })
    }
}

impl fmt::Display for Type {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Scalar(scalar) => f.write_str(&format!("{scalar:?}").to_lowercase()),
            Self::Named(name) => f.write_str(name),
            Self::Optional(value) => write!(f, "optional {value}"),
            Self::List(value) => write!(f, "list of {value}"),
            Self::Map(key, value) => write!(f, "map from {key} to {value}"),
        }
    }
}
