//! `Plane`.

use super::native::{FromValue, IntoValue, MATRIX_STEPS, natives};
use super::vector::{EPSILON, Vec3, Vec4, Vector, is_tiny};
use crate::library::Table;
use crate::run::{Evaluator, Outcome, Value};
use crate::types::Compound;

#[derive(Clone, Copy)]
pub(super) struct Plane {
    pub(super) normal: Vec3,
    /// The distance from the origin.
    pub(super) d: f32,
}

pub(super) const METHODS: Table = natives! {
    "normalized() -> Self" => |it: Plane| {
        let length = it.normal.length();
        Plane { normal: it.normal.normalized(), d: if length == 0.0 { 0.0 } else { it.d / length } }
    },
    "get_center() -> Vector3" => Plane::center,
    "is_finite() -> bool" => Vec4::is_finite,
    "is_equal_approx(Self) -> bool" => Vec4::is_close,
    "is_point_over(Vector3) -> bool" => |it: Plane, point: Vec3| it.normal.dot(point) > it.d,
    "distance_to(Vector3) -> float" => Plane::distance_to,
    "has_point(Vector3, float?) -> bool" => |it: Plane, point: Vec3, tolerance: Option<f32>| {
        it.distance_to(point).abs() <= tolerance.unwrap_or(EPSILON)
    },
    "project(Vector3) -> Vector3" => |it: Plane, point: Vec3| point - it.normal * it.distance_to(point),
    "intersect_3(Self, Self) -> Variant" [MATRIX_STEPS] => |a: Plane, b: Plane, c: Plane| {
        let volume = a.normal.cross(b.normal).dot(c.normal);
        let sum = b.normal.cross(c.normal) * a.d + c.normal.cross(a.normal) * b.d + a.normal.cross(b.normal) * c.d;
        (!is_tiny(volume)).then(|| sum / volume)
    },
    "intersects_ray(Vector3, Vector3) -> Variant" => |it: Plane, from: Vec3, direction: Vec3| {
        it.hit(from, direction, |back| back > EPSILON)
    },
    "intersects_segment(Vector3, Vector3) -> Variant" => |it: Plane, from: Vec3, to: Vec3| {
        it.hit(from, from - to, |back| back.lt(&-EPSILON) || back > 1.0 + EPSILON)
    },
};

impl Plane {
    pub(super) fn through(normal: Vec3, point: Vec3) -> Self {
        Self { normal, d: normal.dot(point) }
    }

    pub(super) fn center(self) -> Vec3 {
        self.normal * self.d
    }

    pub(super) fn distance_to(self, point: Vec3) -> f32 {
        self.normal.dot(point) - self.d
    }

    /// Where a line meets it. `is_outside` gets the multiple of `direction` that leads from there to `from`.
    fn hit(self, from: Vec3, direction: Vec3, is_outside: fn(f32) -> bool) -> Option<Vec3> {
        let slope = self.normal.dot(direction);
        let back = self.distance_to(from) / slope;
        (!is_tiny(slope) && !is_outside(back)).then(|| from - direction * back)
    }
}

impl FromValue for Plane {
    #[inline]
    fn from_value(e: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        let [x, y, z, d] = e.floats(value);
        Ok(Self { normal: Vector([x, y, z]), d })
    }
}

impl IntoValue for Plane {
    #[inline]
    fn into_value(self, e: &mut Evaluator<'_>) -> Outcome {
        e.make_floats(Compound::Plane, self.normal.extend(self.d).0)
    }
}
