//! Types, and which of them convert into each other.

use serde::{Deserialize, Serialize};

use crate::tree::{ClassId, EnumId};

/// Godot's `Variant.Type`, as far as it is supported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[expect(missing_docs, reason = "Godot defines them")]
pub enum Kind {
    Nil,
    Bool,
    Int,
    Float,
    String,
    StringName,
    Vector2,
    Vector2i,
    Vector3,
    Vector3i,
    Object,
    Callable,
    Dictionary,
    Array,
    Packed(Packed),
    Compound(Compound),
}

/// A type whose values have more than three components of 32 bits. They are immutable, and live on the heap.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[expect(missing_docs, reason = "Godot defines them")]
// See the layout of `Value`.
#[repr(u32)]
pub enum Compound {
    Rect2,
    Rect2i,
    Transform2D,
    Vector4,
    Vector4i,
    Plane,
    Quaternion,
    Aabb,
    Basis,
    Transform3D,
    Color,
}

impl Compound {
    pub(crate) const COUNT: usize = Self::Color as usize + 1;

    /// The components of the value that a constructor without arguments gives.
    #[must_use]
    pub const fn default_components(self) -> &'static [f32] {
        match self {
            Self::Rect2 | Self::Rect2i | Self::Vector4 | Self::Vector4i | Self::Plane => &[0.0; 4],
            Self::Quaternion | Self::Color => &[0.0, 0.0, 0.0, 1.0],
            Self::Aabb => &[0.0; 6],
            Self::Transform2D => &[1.0, 0.0, 0.0, 1.0, 0.0, 0.0],
            Self::Basis => &[1.0, 0.0, 0.0, 0.0, 1.0, 0.0, 0.0, 0.0, 1.0],
            Self::Transform3D => &[1.0, 0.0, 0.0, 0.0, 1.0, 0.0, 0.0, 0.0, 1.0, 0.0, 0.0, 0.0],
        }
    }

    pub(crate) const fn components(self) -> usize {
        self.default_components().len()
    }

    /// The type of the same shape with the other kind of components.
    pub(crate) const fn twin(self) -> Option<Self> {
        match self {
            Self::Rect2 => Some(Self::Rect2i),
            Self::Rect2i => Some(Self::Rect2),
            Self::Vector4 => Some(Self::Vector4i),
            Self::Vector4i => Some(Self::Vector4),
            Self::Transform2D | Self::Plane | Self::Quaternion | Self::Aabb => None,
            Self::Basis | Self::Transform3D | Self::Color => None,
        }
    }

    /// Whether an assignment converts a value of another kind to it.
    fn converts_from(self, kind: Kind) -> bool {
        let Kind::Compound(other) = kind else {
            return self == Self::Color && matches!(kind, Kind::Int | Kind::String);
        };
        self.twin() == Some(other)
            || matches!(
                (other, self),
                (Self::Basis, Self::Quaternion)
                    | (Self::Quaternion, Self::Basis)
                    | (Self::Transform3D, Self::Transform2D)
                    | (Self::Transform2D | Self::Quaternion | Self::Basis, Self::Transform3D)
            )
    }

    pub(crate) const fn has_integers(self) -> bool {
        matches!(self, Self::Rect2i | Self::Vector4i)
    }
}

/// The element of a packed array.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[expect(missing_docs, reason = "Godot defines them")]
// See the layout of `Value`.
#[repr(u32)]
pub enum Packed {
    Byte,
    Int32,
    Int64,
    Float32,
    Float64,
    String,
    Vector2,
    Vector3,
    Color,
    Vector4,
}

/// Each kind with its name, its constant and the constant's value.
pub(crate) const KINDS: [(Kind, &str, &str, i64); 35] = [
    (Kind::Nil, "Nil", "TYPE_NIL", 0),
    (Kind::Bool, "bool", "TYPE_BOOL", 1),
    (Kind::Int, "int", "TYPE_INT", 2),
    (Kind::Float, "float", "TYPE_FLOAT", 3),
    (Kind::String, "String", "TYPE_STRING", 4),
    (Kind::Vector2, "Vector2", "TYPE_VECTOR2", 5),
    (Kind::Vector2i, "Vector2i", "TYPE_VECTOR2I", 6),
    (Kind::Compound(Compound::Rect2), "Rect2", "TYPE_RECT2", 7),
    (Kind::Compound(Compound::Rect2i), "Rect2i", "TYPE_RECT2I", 8),
    (Kind::Vector3, "Vector3", "TYPE_VECTOR3", 9),
    (Kind::Vector3i, "Vector3i", "TYPE_VECTOR3I", 10),
    (Kind::Compound(Compound::Transform2D), "Transform2D", "TYPE_TRANSFORM2D", 11),
    (Kind::Compound(Compound::Vector4), "Vector4", "TYPE_VECTOR4", 12),
    (Kind::Compound(Compound::Vector4i), "Vector4i", "TYPE_VECTOR4I", 13),
    (Kind::Compound(Compound::Plane), "Plane", "TYPE_PLANE", 14),
    (Kind::Compound(Compound::Quaternion), "Quaternion", "TYPE_QUATERNION", 15),
    (Kind::Compound(Compound::Aabb), "AABB", "TYPE_AABB", 16),
    (Kind::Compound(Compound::Basis), "Basis", "TYPE_BASIS", 17),
    (Kind::Compound(Compound::Transform3D), "Transform3D", "TYPE_TRANSFORM3D", 18),
    (Kind::Compound(Compound::Color), "Color", "TYPE_COLOR", 20),
    (Kind::StringName, "StringName", "TYPE_STRING_NAME", 21),
    (Kind::Object, "Object", "TYPE_OBJECT", 24),
    (Kind::Callable, "Callable", "TYPE_CALLABLE", 25),
    (Kind::Dictionary, "Dictionary", "TYPE_DICTIONARY", 27),
    (Kind::Array, "Array", "TYPE_ARRAY", 28),
    (Kind::Packed(Packed::Byte), "PackedByteArray", "TYPE_PACKED_BYTE_ARRAY", 29),
    (Kind::Packed(Packed::Int32), "PackedInt32Array", "TYPE_PACKED_INT32_ARRAY", 30),
    (Kind::Packed(Packed::Int64), "PackedInt64Array", "TYPE_PACKED_INT64_ARRAY", 31),
    (Kind::Packed(Packed::Float32), "PackedFloat32Array", "TYPE_PACKED_FLOAT32_ARRAY", 32),
    (Kind::Packed(Packed::Float64), "PackedFloat64Array", "TYPE_PACKED_FLOAT64_ARRAY", 33),
    (Kind::Packed(Packed::String), "PackedStringArray", "TYPE_PACKED_STRING_ARRAY", 34),
    (Kind::Packed(Packed::Vector2), "PackedVector2Array", "TYPE_PACKED_VECTOR2_ARRAY", 35),
    (Kind::Packed(Packed::Vector3), "PackedVector3Array", "TYPE_PACKED_VECTOR3_ARRAY", 36),
    (Kind::Packed(Packed::Color), "PackedColorArray", "TYPE_PACKED_COLOR_ARRAY", 37),
    (Kind::Packed(Packed::Vector4), "PackedVector4Array", "TYPE_PACKED_VECTOR4_ARRAY", 38),
];

impl Kind {
    /// The type that scripts and resource files call by this name, such as `AABB`.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        KINDS[1..].iter().find(|row| row.1 == name).map(|row| row.0)
    }

    /// Numbers the kinds from 0 without gaps, for tables and sets of them.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(crate) fn ordinal(self) -> usize {
        const FIRST_COMPOUND: usize = 14;
        match self {
            Self::Nil => 0,
            Self::Bool => 1,
            Self::Int => 2,
            Self::Float => 3,
            Self::String => 4,
            Self::StringName => 5,
            Self::Vector2 => 6,
            Self::Vector2i => 7,
            Self::Vector3 => 8,
            Self::Vector3i => 9,
            Self::Object => 10,
            Self::Callable => 11,
            Self::Dictionary => 12,
            Self::Array => 13,
            Self::Compound(compound) => FIRST_COMPOUND + compound as usize,
            Self::Packed(packed) => FIRST_COMPOUND + Compound::COUNT + packed as usize,
        }
    }

    /// The number of components of a vector or a [`Compound`], or 0.
    #[must_use]
    pub fn components(self) -> usize {
        if let Self::Compound(compound) = self { compound.components() } else { self.axes() }
    }

    /// Whether its components are 32-bit integers instead of 32-bit floats.
    #[must_use]
    pub fn has_integer_components(self) -> bool {
        matches!(self, Self::Vector2i | Self::Vector3i) || matches!(self, Self::Compound(it) if it.has_integers())
    }

    /// Whether a script's own declaration can have its name, as it could before the type was supported.
    pub(crate) fn can_be_hidden(self) -> bool {
        matches!(self, Self::Compound(_) | Self::Packed(Packed::Color | Packed::Vector4))
    }

    pub(crate) fn number(self) -> i64 {
        KINDS.iter().find(|row| row.0 == self).map_or(0, |row| row.3)
    }

    pub(crate) fn is_text(self) -> bool {
        matches!(self, Self::String | Self::StringName)
    }

    pub(crate) fn is_4d_vector(self) -> bool {
        matches!(self, Self::Compound(Compound::Vector4 | Compound::Vector4i))
    }

    pub(crate) fn is_list(self) -> bool {
        matches!(self, Self::Array | Self::Packed(_))
    }

    /// Whether an assignment shares the value instead of copying it.
    pub(crate) fn is_shared(self) -> bool {
        self.is_list() || matches!(self, Self::Object | Self::Dictionary)
    }

    /// Otherwise, changing a part of a value assigns the whole again, which calls a setter.
    pub(crate) fn changes_in_place(self) -> bool {
        matches!(self, Self::Object | Self::Dictionary | Self::Array)
    }

    /// The number of components of a 2D or 3D vector, or 0.
    pub(crate) fn axes(self) -> usize {
        2 * usize::from(matches!(self, Self::Vector2 | Self::Vector2i))
            + 3 * usize::from(matches!(self, Self::Vector3 | Self::Vector3i))
    }

    /// What an index gives, if the kind alone decides that.
    pub(crate) fn element(self) -> Option<Self> {
        match self {
            Self::Vector2i | Self::Vector3i | Self::Packed(Packed::Byte | Packed::Int32 | Packed::Int64) => {
                Some(Self::Int)
            }
            Self::Vector2 | Self::Vector3 | Self::Packed(Packed::Float32 | Packed::Float64) => Some(Self::Float),
            Self::String | Self::Packed(Packed::String) => Some(Self::String),
            Self::Packed(Packed::Vector2) => Some(Self::Vector2),
            Self::Packed(Packed::Vector3) => Some(Self::Vector3),
            Self::Packed(Packed::Color) => Some(Self::Compound(Compound::Color)),
            Self::Packed(Packed::Vector4) => Some(Self::Compound(Compound::Vector4)),
            Self::Compound(Compound::Vector4 | Compound::Quaternion) => Some(Self::Float),
            Self::Compound(Compound::Vector4i) => Some(Self::Int),
            Self::Compound(Compound::Transform2D | Compound::Rect2) => Some(Self::Vector2),
            Self::Compound(Compound::Rect2i) => Some(Self::Vector2i),
            Self::Compound(Compound::Basis | Compound::Aabb) => Some(Self::Vector3),
            Self::Compound(Compound::Plane | Compound::Transform3D | Compound::Color) => None,
            Self::Nil | Self::Bool | Self::Int | Self::Float | Self::StringName => None,
            Self::Object | Self::Callable | Self::Dictionary | Self::Array => None,
        }
    }

    /// Whether an assignment converts it.
    pub(crate) fn converts_to(self, to: Self) -> bool {
        let both = [self, to];
        self == to
            || both == [Self::Nil, Self::Object]
            || both.iter().all(|kind| matches!(kind, Self::Bool | Self::Int | Self::Float))
            || self.is_text() && to.is_text()
            || self.axes() > 0 && self.axes() == to.axes()
            || matches!(to, Self::Compound(compound) if compound.converts_from(self))
            || self.is_list() && to.is_list() && both.contains(&Self::Array)
    }
}

impl std::fmt::Display for Kind {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(KINDS.iter().find(|row| row.0 == *self).map_or("", |row| row.1))
    }
}

/// A type without parameters, which is all that a typed container can hold.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Plain {
    /// `Variant`, or no type.
    #[default]
    Any,
    /// A built-in type. `void` is [`Kind::Nil`].
    Of(Kind),
    /// A class of a script.
    Class(ClassId),
    /// An enum with a name.
    Enum(EnumId),
    /// `GDScript`, whose values are classes.
    Script,
}

impl Plain {
    pub(crate) fn kind(self) -> Option<Kind> {
        match self {
            Self::Any => None,
            Self::Of(kind) => Some(kind),
            Self::Class(_) | Self::Script => Some(Kind::Object),
            Self::Enum(_) => Some(Kind::Int),
        }
    }

    /// At run time, an enum is an integer.
    pub(crate) fn erased(self) -> Self {
        if let Self::Enum(_) = self { Self::Of(Kind::Int) } else { self }
    }
}

/// A declared or inferred type.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Type {
    /// The type without its parameters.
    pub base: Plain,
    /// Of a dictionary.
    pub key: Plain,
    /// Of an array or a dictionary.
    pub item: Plain,
}

impl Type {
    pub(crate) const ANY: Self = Self { base: Plain::Any, key: Plain::Any, item: Plain::Any };

    pub(crate) fn kind(self) -> Option<Kind> {
        self.base.kind()
    }

    pub(crate) fn is(self, kind: Kind) -> bool {
        self.kind() == Some(kind)
    }

    pub(crate) fn has_parameters(self) -> bool {
        self != self.base.into()
    }

    pub(crate) fn erased(self) -> Self {
        Self { base: self.base.erased(), key: self.key.erased(), item: self.item.erased() }
    }

    /// `Array[item]`.
    #[must_use]
    pub fn array_of(item: Plain) -> Self {
        Self { item, ..Kind::Array.into() }
    }
}

impl From<Plain> for Type {
    fn from(base: Plain) -> Self {
        Self { base, ..Self::ANY }
    }
}

impl From<Compound> for Kind {
    fn from(compound: Compound) -> Self {
        Self::Compound(compound)
    }
}

impl From<Compound> for Type {
    fn from(compound: Compound) -> Self {
        Kind::Compound(compound).into()
    }
}

impl From<Kind> for Type {
    fn from(kind: Kind) -> Self {
        Plain::Of(kind).into()
    }
}
