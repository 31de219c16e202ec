//! The members and indexes of compounds, such as `rect.end`, `color.h` and `basis[0]`.

use super::bounds::{Aabb, Bounds, Rect2, Rect2i};
use super::color::{ALPHA, BYTE_MAX, Color, level};
use super::native::{FromValue, IntoValue, MATRIX_STEPS};
use super::okhsl;
use super::vector::{Scalar, Vector};
use crate::library::math::clamp;
use crate::run::{Evaluator, Outcome, Value, axis_at, mismatch, to_i32};
use crate::types::{Compound, Kind};

/// Something that a script can read from a compound, and replace in a copy of it.
#[derive(Clone, Copy)]
pub(crate) enum Part {
    /// Components that are `stride` apart.
    Stored {
        kind: Kind,
        first: u8,
        stride: u8,
    },
    /// The far corner of a rectangle or a box.
    End(Kind),
    /// A color's channel from 0 to 255.
    Byte(u8),
    Hsv(u8),
    Okhsl(u8),
}

const fn stored(kind: Kind, first: u8) -> Part {
    Part::Stored { kind, first, stride: 1 }
}

impl Part {
    #[inline]
    pub(crate) fn named(owner: Kind, name: &str) -> Option<Self> {
        let Kind::Compound(compound) = owner else { return None };
        let among = |names: &[&str]| names.iter().position(|it| *it == name).map(|at| at as u8);
        let of_bounds = |kind: Kind| match name {
            "position" => Some(stored(kind, 0)),
            "size" => Some(stored(kind, kind.axes() as u8)),
            "end" => Some(Self::End(kind)),
            _ => None,
        };
        match compound {
            Compound::Rect2 => of_bounds(Kind::Vector2),
            Compound::Rect2i => of_bounds(Kind::Vector2i),
            Compound::Aabb => of_bounds(Kind::Vector3),
            Compound::Vector4 | Compound::Vector4i | Compound::Quaternion => {
                Self::at(compound, among(&["x", "y", "z", "w"])?)
            }
            Compound::Transform2D => Self::at(compound, among(&["x", "y", "origin"])?),
            Compound::Basis => Self::at(compound, among(&["x", "y", "z"])?),
            Compound::Transform3D => match name {
                "basis" => Some(stored(Compound::Basis.into(), 0)),
                "origin" => Some(stored(Kind::Vector3, Compound::Basis.components() as u8)),
                _ => None,
            },
            Compound::Plane if name == "normal" => Some(stored(Kind::Vector3, 0)),
            Compound::Plane => Some(stored(Kind::Float, among(&["x", "y", "z", "d"])?)),
            Compound::Color => among(&["r", "g", "b", "a"])
                .map(|channel| stored(Kind::Float, channel))
                .or_else(|| among(&["r8", "g8", "b8", "a8"]).map(Self::Byte))
                .or_else(|| among(&["h", "s", "v"]).map(Self::Hsv))
                .or_else(|| among(&["ok_hsl_h", "ok_hsl_s", "ok_hsl_l"]).map(Self::Okhsl)),
        }
    }

    /// `None` if the type has no numeric indexes.
    #[inline]
    fn at(compound: Compound, index: u8) -> Option<Self> {
        match compound {
            Compound::Vector4 | Compound::Quaternion | Compound::Color => Some(stored(Kind::Float, index)),
            Compound::Vector4i => Some(stored(Kind::Int, index)),
            Compound::Transform2D => Some(stored(Kind::Vector2, 2 * index)),
            Compound::Basis => Some(Self::Stored { kind: Kind::Vector3, first: index, stride: 3 }),
            Compound::Rect2 | Compound::Rect2i | Compound::Aabb | Compound::Plane | Compound::Transform3D => None,
        }
    }

    /// What `owner[key]` stands for, if the key is not a name.
    pub(crate) fn indexed(compound: Compound, key: Value) -> Outcome<Self> {
        let width = Self::at(compound, 0).map_or(1, |first| first.kind().components().max(1));
        let index = axis_at(key, compound.components() / width)?;
        Self::at(compound, index as u8).map_or_else(|| mismatch("the name of a member", key.kind()), Ok)
    }

    pub(crate) fn kind(self) -> Kind {
        match self {
            Self::Stored { kind, .. } | Self::End(kind) => kind,
            Self::Byte(_) => Kind::Int,
            Self::Hsv(_) | Self::Okhsl(_) => Kind::Float,
        }
    }
}

impl Evaluator<'_> {
    #[inline]
    pub(crate) fn read_part(&mut self, owner: Value, part: Part) -> Outcome {
        match part {
            Part::Stored { kind, first, stride } => {
                let words = &self.words(owner)[first.into()..];
                let word = |at: usize| words[at * usize::from(stride)];
                let float = |at| f32::from_bits(word(at));
                Ok(match kind {
                    Kind::Int => Value::Int(word(0).cast_signed().into()),
                    Kind::Float => Value::Float(float(0).into()),
                    Kind::Vector2 => Value::Vector2([0, 1].map(float)),
                    Kind::Vector2i => Value::Vector2i([0, 1].map(|at| word(at).cast_signed())),
                    Kind::Vector3 => Value::Vector3([0, 1, 2].map(float)),
                    _ => owner.basis_of_transform(),
                })
            }
            Part::End(Kind::Vector2) => Rect2::from_value(self, owner)?.end().into_value(self),
            Part::End(Kind::Vector2i) => Rect2i::from_value(self, owner)?.end().into_value(self),
            Part::End(_) => Aabb::from_value(self, owner)?.end().into_value(self),
            Part::Byte(channel) => {
                let channel = clamp(Color::from_value(self, owner)?.0[channel.into()], 0.0, 1.0);
                Ok(Value::Int(level(channel, BYTE_MAX)?.into()))
            }
            Part::Hsv(at) => Color::from_value(self, owner)?.hsv()[at.into()].into_value(self),
            Part::Okhsl(at) => {
                self.spend(okhsl::STEPS)?;
                Color::from_value(self, owner)?.okhsl()[at.into()].into_value(self)
            }
        }
    }

    /// A copy of `owner` in which the part has this value. Like Godot, it converts only between numbers.
    pub(crate) fn with_part(&mut self, owner: Value, part: Part, value: Value) -> Outcome {
        let takes_any_number = matches!(part.kind(), Kind::Int | Kind::Float);
        if value.kind() != part.kind() && !(takes_any_number && value.number().is_some()) {
            return mismatch(part.kind(), value.kind());
        }
        let number = value.number().unwrap_or_default();
        match part {
            Part::Stored { kind, first, stride } => {
                let mut words = [0; Compound::Basis.components()];
                let count = kind.components().max(1);
                match value {
                    Value::Compound(..) => words.copy_from_slice(self.words(value)),
                    Value::Vector2(parts) => words[..count].copy_from_slice(&parts.map(f32::to_bits)),
                    Value::Vector2i(parts) => words[..count].copy_from_slice(&parts.map(i32::cast_unsigned)),
                    Value::Vector3(parts) => words[..count].copy_from_slice(&parts.map(f32::to_bits)),
                    _ if kind == Kind::Int => words[0] = to_i32(number)?.cast_unsigned(),
                    _ => words[0] = (number as f32).to_bits(),
                }
                self.with_words(owner, first.into(), stride.into(), &words[..count])
            }
            Part::End(Kind::Vector2) => self.with_end::<f32, 2>(owner, value),
            Part::End(Kind::Vector2i) => self.with_end::<i64, 2>(owner, value),
            Part::End(_) => self.with_end::<f32, 3>(owner, value),
            Part::Byte(channel) => {
                let mut color = Color::from_value(self, owner)?;
                color.0[channel.into()] = clamp(to_i32(number)? as f32, 0.0, BYTE_MAX) / BYTE_MAX;
                color.into_value(self)
            }
            Part::Hsv(at) => {
                self.spend(MATRIX_STEPS)?;
                let color = Color::from_value(self, owner)?;
                let mut hsv = color.hsv();
                hsv[at.into()] = number as f32;
                Color::from_hsv(hsv, color.0[ALPHA]).into_value(self)
            }
            Part::Okhsl(at) => {
                self.spend(2 * okhsl::STEPS)?;
                let color = Color::from_value(self, owner)?;
                let mut hsl = color.okhsl();
                hsl[at.into()] = number as f32;
                Color::from_okhsl(hsl, color.0[ALPHA]).into_value(self)
            }
        }
    }

    fn with_end<T: Scalar, const N: usize>(&mut self, owner: Value, end: Value) -> Outcome
    where
        Bounds<T, N>: FromValue + IntoValue,
        Vector<T, N>: FromValue,
    {
        let position = Bounds::<T, N>::from_value(self, owner)?.position;
        Bounds::between(position, Vector::<T, N>::from_value(self, end)?).into_value(self)
    }
}
