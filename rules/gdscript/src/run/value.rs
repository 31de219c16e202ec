//! Values. Anything larger than three words of 32 bits is an index into a machine's heap.

use crate::tree::ClassId;
use crate::types::{Compound, Kind, Packed};

/// An index into a heap.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Handle(pub(super) usize);

impl Handle {
    pub(super) fn at(self) -> usize {
        self.0
    }
}

/// Godot's `Variant`. One with a handle is valid until its machine is reset, and `==` compares only the handle.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
#[expect(missing_docs, reason = "Godot defines them")]
// Values are copied in pieces of 4, 4 and 8 bytes. Reading a piece that was just stored in smaller parts stalls the
// processor, so the tag, the kinds and the handles each fill one.
#[repr(u32)]
pub enum Value {
    #[default]
    Null,
    Bool(bool),
    Int(i64),
    Float(f64),
    String(Handle),
    StringName(Handle),
    Vector2([f32; 2]),
    Vector2i([i32; 2]),
    Vector3([f32; 3]),
    Vector3i([i32; 3]),
    Object(ClassId, Handle),
    Class(ClassId),
    Callable(Handle),
    Dictionary(Handle),
    Array(Handle),
    Packed(Packed, Handle),
    Compound(Compound, Handle),
}

const _: () = assert!(size_of::<Value>() == super::VALUE_BYTES);

impl Value {
    /// What `typeof` gives.
    #[must_use]
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn kind(self) -> Kind {
        match self {
            Self::Null => Kind::Nil,
            Self::Bool(_) => Kind::Bool,
            Self::Int(_) => Kind::Int,
            Self::Float(_) => Kind::Float,
            Self::String(_) => Kind::String,
            Self::StringName(_) => Kind::StringName,
            Self::Vector2(_) => Kind::Vector2,
            Self::Vector2i(_) => Kind::Vector2i,
            Self::Vector3(_) => Kind::Vector3,
            Self::Vector3i(_) => Kind::Vector3i,
            Self::Object(..) | Self::Class(_) => Kind::Object,
            Self::Callable(_) => Kind::Callable,
            Self::Dictionary(_) => Kind::Dictionary,
            Self::Array(_) => Kind::Array,
            Self::Packed(packed, _) => Kind::Packed(packed),
            Self::Compound(compound, _) => Kind::Compound(compound),
        }
    }

    #[inline]
    pub(crate) fn int(self) -> Option<i64> {
        if let Self::Int(int) = self { Some(int) } else { None }
    }

    #[inline]
    pub(crate) fn number(self) -> Option<f64> {
        if let Self::Float(float) = self { Some(float) } else { self.int().map(|int| int as f64) }
    }

    /// A transform starts with its basis, so the two can share their components.
    pub(crate) fn basis_of_transform(self) -> Self {
        if let Self::Compound(Compound::Transform3D, first) = self {
            Self::Compound(Compound::Basis, first)
        } else {
            self
        }
    }

    /// An index and `in` convert less for a packed array than its methods do.
    pub(crate) fn can_hold(self, item: Self) -> bool {
        self.kind()
            .element()
            .is_none_or(|kind| kind == item.kind() || item.number().is_some() && kind.converts_to(Kind::Int))
    }

    /// The components of any vector, without loss. The third of a 2D vector is 0.
    pub(crate) fn parts(self) -> Option<[f64; 3]> {
        match self {
            Self::Vector2([x, y]) => Some([x, y, 0.0].map(f64::from)),
            Self::Vector2i([x, y]) => Some([x, y, 0].map(f64::from)),
            Self::Vector3(parts) => Some(parts.map(f64::from)),
            Self::Vector3i(parts) => Some(parts.map(f64::from)),
            _ => None,
        }
    }

    /// A vector's component as a script sees it. `None` if the value has no such axis.
    #[inline]
    pub(crate) fn component(self, axis: usize) -> Option<Self> {
        match self {
            Self::Vector2(parts) => Some(Self::Float((*parts.get(axis)?).into())),
            Self::Vector2i(parts) => Some(Self::Int((*parts.get(axis)?).into())),
            Self::Vector3(parts) => Some(Self::Float((*parts.get(axis)?).into())),
            Self::Vector3i(parts) => Some(Self::Int((*parts.get(axis)?).into())),
            _ => None,
        }
    }

    /// Like [`Value::component`], but a number stands for itself on each axis.
    #[inline]
    pub(crate) fn part(self, axis: usize) -> Self {
        self.component(axis).unwrap_or(self)
    }
}
