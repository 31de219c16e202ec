//! The methods of vectors. Like Godot, they compute in 32 bits.

use super::compounds::{self, Basis};
use super::math::{self, abs, each, lerp, signum, snapped};
use super::{Arguments, Table, boolean, float, int};
use crate::run::{Error, Outcome, Value, ensure, make_vector};
use crate::tree::Binary;
use crate::types::Kind;

const EPSILON: f32 = math::EPSILON as f32;
const UNIT_EPSILON: f32 = 0.001;

pub(super) const OF_ALL: Table = &[
    ("abs() -> Self", |_, a| abs(a.this)),
    ("sign() -> Self", |_, a| signum(a.this)),
    ("snapped(Self) -> Self", |_, a| snapped(a.this, a.get(0))),
    ("min(Self) -> Self", |_, a| combine(a, |own, other, _| math::min(own, other))),
    ("max(Self) -> Self", |_, a| combine(a, |own, other, _| math::max(own, other))),
    ("clamp(Self, Self) -> Self", |_, a| combine(a, math::clamp)),
    ("length() -> float", |_, a| length(a.this)),
    ("length_squared() -> Item", |_, a| length_squared(a.this)),
    ("distance_to(Self) -> float", |e, a| length(e.binary(Binary::Subtract, a.get(0), a.this)?)),
    ("distance_squared_to(Self) -> Item", |e, a| length_squared(e.binary(Binary::Subtract, a.get(0), a.this)?)),
];

pub(super) const OF_FLOATS: Table = &[
    ("floor() -> Self", |_, a| each(a.this, Some, libm::floor)),
    ("ceil() -> Self", |_, a| each(a.this, Some, libm::ceil)),
    ("round() -> Self", |_, a| each(a.this, Some, libm::round)),
    ("clampf(float, float) -> Self", |_, a| {
        a.own().map(|it| math::clamp(it, a.float(0) as f32, a.float(1) as f32)).done()
    }),
    ("snappedf(float) -> Self", |_, a| snapped(a.this, a.own().map(|_| a.float(0) as f32).done()?)),
    ("dot(Self) -> float", |_, a| float(a.own().dot(a.other()))),
    ("lerp(Self, float) -> Self", |e, a| lerp(e, a.this, a.get(0), a.get(1))),
    ("normalized() -> Self", |_, a| a.own().normalized().done()),
    ("direction_to(Self) -> Self", |_, a| a.way().normalized().done()),
    ("limit_length(float?) -> Self", |_, a| {
        let limit = a.get(0).number().unwrap_or(1.0) as f32;
        let length = a.own().length();
        a.own().map(|it| if length > 0.0 && limit < length { it / length * limit } else { it }).done()
    }),
    ("move_toward(Self, float) -> Self", |_, a| {
        let reach = a.float(1) as f32;
        let length = a.way().length();
        let arrives = length <= reach || length < EPSILON;
        if arrives { Ok(a.get(0)) } else { a.own().zip(a.way(), |own, way| own + way / length * reach).done() }
    }),
    ("project(Self) -> Self", |_, a| a.other().map(|it| it * (a.own().dot(a.other()) / a.other().squared())).done()),
    ("slide(Self) -> Self", |_, a| along_normal(a, |own, normal, dot| own - normal * dot)),
    ("reflect(Self) -> Self", |_, a| along_normal(a, |own, normal, dot| 2.0 * normal * dot - own)),
    ("bounce(Self) -> Self", |_, a| along_normal(a, |own, normal, dot| -(2.0 * normal * dot - own))),
    ("is_normalized() -> bool", |_, a| boolean(a.own().is_normalized())),
    ("is_finite() -> bool", |_, a| boolean(a.own().is_finite())),
    ("is_zero_approx() -> bool", |_, a| boolean(a.own().parts.iter().all(|it| it.abs() < EPSILON))),
    ("is_equal_approx(Self) -> bool", |_, a| {
        let is_close = |(a, b): (f32, f32)| a == b || (a - b).abs() < math::max(EPSILON, EPSILON * a.abs());
        boolean(a.own().parts.into_iter().zip(a.other().parts).all(is_close))
    }),
];

pub(super) const OF_2D: Table = &[
    ("angle() -> float", |_, a| a.own().angle()),
    ("angle_to_point(Self) -> float", |_, a| a.way().angle()),
    ("angle_to(Self) -> float", |_, a| float(libm::atan2f(a.own().cross(a.other()).parts[2], a.own().dot(a.other())))),
    ("cross(Self) -> float", |_, a| float(a.own().cross(a.other()).parts[2])),
    ("orthogonal() -> Self", |_, a| Ok(Value::Vector2([a.own().parts[1], -a.own().parts[0]]))),
    ("rotated(float) -> Self", |_, a| {
        let [x, y, _] = a.own().parts;
        let (sin, cos) = libm::sincosf(a.float(0) as f32);
        Ok(Value::Vector2([x * cos - y * sin, x * sin + y * cos]))
    }),
];

pub(super) const OF_3D: Table = &[
    ("angle_to(Self) -> float", |_, a| float(libm::atan2f(a.own().cross(a.other()).length(), a.own().dot(a.other())))),
    ("signed_angle_to(Self, Self) -> float", |_, a| {
        let normal = a.own().cross(a.other());
        let angle = libm::atan2f(normal.length(), a.own().dot(a.other()));
        float(if normal.dot(Vector::of(a.get(1))) < 0.0 { -angle } else { angle })
    }),
    ("cross(Self) -> Self", |_, a| a.own().cross(a.other()).done()),
    ("rotated(Self, float) -> Self", |_, a| {
        let rotation = Basis::rodrigues(compounds::Vector(a.other().parts), libm::sincosf(a.float(1) as f32))?;
        Ok(Value::Vector3(rotation.apply(compounds::Vector(a.own().parts)).0))
    }),
];

#[derive(Clone, Copy)]
struct Vector {
    parts: [f32; 3],
    axes: usize,
}

impl Arguments<'_> {
    fn own(self) -> Vector {
        Vector::of(self.this)
    }

    fn other(self) -> Vector {
        Vector::of(self.get(0))
    }

    fn way(self) -> Vector {
        self.other().zip(self.own(), |to, from| to - from)
    }
}

impl Vector {
    fn of(value: Value) -> Self {
        Self { parts: value.parts().unwrap_or_default().map(|it| it as f32), axes: value.kind().axes() }
    }

    fn done(self) -> Outcome {
        Ok(if self.axes == 2 { Value::Vector2([self.parts[0], self.parts[1]]) } else { Value::Vector3(self.parts) })
    }

    fn map(self, change: impl Fn(f32) -> f32) -> Self {
        Self { parts: self.parts.map(change), ..self }
    }

    fn zip(self, other: Self, join: impl Fn(f32, f32) -> f32) -> Self {
        Self { parts: [0, 1, 2].map(|axis| join(self.parts[axis], other.parts[axis])), ..self }
    }

    fn dot(self, other: Self) -> f32 {
        let [x, y, z] = self.zip(other, |a, b| a * b).parts;
        if self.axes == 2 { x + y } else { x + y + z }
    }

    fn cross(self, other: Self) -> Self {
        let [a, b] = [self.parts, other.parts];
        Self { parts: [[1, 2], [2, 0], [0, 1]].map(|[i, j]| a[i] * b[j] - a[j] * b[i]), axes: 3 }
    }

    fn squared(self) -> f32 {
        self.dot(self)
    }

    fn length(self) -> f32 {
        self.squared().sqrt()
    }

    fn angle(self) -> Outcome {
        float(libm::atan2f(self.parts[1], self.parts[0]))
    }

    fn is_finite(self) -> bool {
        self.parts.iter().all(|it| it.is_finite())
    }

    fn normalized(self) -> Self {
        let length = self.length();
        self.map(|it| if length == 0.0 || !self.is_finite() { 0.0 } else { it / length })
    }

    fn is_normalized(self) -> bool {
        (self.squared() - 1.0).abs() < UNIT_EPSILON
    }
}

fn combine(a: Arguments<'_>, join: fn(f64, f64, f64) -> f64) -> Outcome {
    let [own, first, second] = [a.this, a.get(0), a.get(1)].map(|it| it.parts().unwrap_or_default());
    make_vector(a.this.kind(), &mut |axis| float(join(own[axis], first[axis], second[axis])))
}

fn along_normal(a: Arguments<'_>, join: fn(f32, f32, f32) -> f32) -> Outcome {
    ensure(a.other().is_normalized(), "the normal must be normalized")?;
    a.own().zip(a.other(), |own, normal| join(own, normal, a.own().dot(a.other()))).done()
}

fn length_squared(vector: Value) -> Outcome {
    if vector.kind().element() == Some(Kind::Float) {
        return float(Vector::of(vector).squared());
    }
    let squares = vector.parts().unwrap_or_default().map(|it| (it as i64).pow(2));
    int(squares.into_iter().try_fold(0, i64::checked_add).ok_or(Error::Overflow)?)
}

fn length(vector: Value) -> Outcome {
    if let Value::Int(squared) = length_squared(vector)? {
        float((squared as f64).sqrt())
    } else {
        float(Vector::of(vector).length())
    }
}
