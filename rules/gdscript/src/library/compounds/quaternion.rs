//! `Quaternion`.

use std::ops::Mul;

use super::basis::{AXES_STEPS, Basis, EULER_STEPS};
use super::native::{ANGLE_STEPS, FromValue, IntoValue, natives};
use super::trigonometry::{acos, sin, sin_cos};
use super::vector::{EPSILON, Vec3, Vec4, Vector};
use crate::library::{Table, curves, math};
use crate::run::{Evaluator, Outcome, Value, ensure};
use crate::types::Compound;

pub(super) const SLERP_STEPS: usize = 4 * ANGLE_STEPS;
const SPLINE_STEPS: usize = 8 * AXES_STEPS + 10 * ANGLE_STEPS + SLERP_STEPS;

/// Beyond this cosine, two directions count as the same or as opposite.
const PARALLEL_COSINE: f32 = 0.999_999_75;
/// Beyond this cosine, `slerpni` stays at its start.
const STILL_COSINE: f32 = 0.9999;

#[derive(Clone, Copy)]
pub(super) struct Quaternion(pub(super) Vec4);

pub(super) const METHODS: Table = natives! {
    "length() -> float" => Vec4::length,
    "length_squared() -> float" => Vec4::length_squared,
    "dot(Self) -> float" => Vec4::dot,
    "normalized() -> Self" => Quaternion::normalized,
    "is_normalized() -> bool" => Vec4::is_normalized,
    "is_finite() -> bool" => Vec4::is_finite,
    "is_equal_approx(Self) -> bool" => Vec4::is_close,
    "inverse() -> Self" => Quaternion::inverse,
    "log() -> Self" [ANGLE_STEPS] => |it: Quaternion| Quaternion(it.log().extend(0.0)),
    "exp() -> Self" [2 * ANGLE_STEPS] => |it: Vec4| Quaternion::exp(it.xyz()),
    "get_axis() -> Vector3" => Quaternion::axis,
    "get_angle() -> float" [ANGLE_STEPS] => Quaternion::angle,
    "get_euler(int?) -> Vector3" [EULER_STEPS] => |it: Quaternion, order: Option<i32>| {
        Basis::from(it.checked()?).euler(order)
    },
    "angle_to(Self) -> float" [ANGLE_STEPS] => |from: Vec4, to: Vec4| {
        let cosine = from.dot(to);
        acos(cosine * cosine * 2.0 - 1.0)
    },
    "slerp(Self, float) -> Self" [SLERP_STEPS] => Quaternion::slerp,
    "slerpni(Self, float) -> Self" [SLERP_STEPS] => Quaternion::slerp_without_flip,
    "spherical_cubic_interpolate(Self, Self, Self, float) -> Self" [SPLINE_STEPS] =>
        |from: Quaternion, to: Quaternion, before: Quaternion, after: Quaternion, weight: f32| {
            spline([from, to, before, after], weight, |points| curves::cubic(points, weight))
        },
    "spherical_cubic_interpolate_in_time(Self, Self, Self, float, float, float, float) -> Self" [SPLINE_STEPS] =>
        |from: Quaternion, to: Quaternion, before: Quaternion, after: Quaternion,
         weight: f32, end: f32, earlier: f32, later: f32| {
            let times = [end, earlier, later];
            spline([from, to, before, after], weight, |points| curves::timed_cubic(points, weight, times))
        },
};

/// Evaluates a curve in the tangent spaces of both ends, and blends the two results.
fn spline(points: [Quaternion; 4], weight: f32, curve: impl Fn([f32; 4]) -> f32) -> Outcome<Quaternion> {
    let canonical = |point: Quaternion| Basis::from(point).rotation_part();
    let from = canonical(points[0].checked()?)?;
    let to = canonical(points[1].checked()?)?;
    let before = canonical(points[2])?;
    let after = canonical(points[3])?;
    // Each point takes the sign that is nearer to its neighbor.
    let before = before.negated_if(from.0.dot(before.0).is_sign_negative());
    let is_far = from.0.dot(to.0).is_sign_negative();
    let to = to.negated_if(is_far);
    let cosine = to.0.dot(after.0);
    let after = after.negated_if(cosine.is_sign_negative() || is_far && cosine == 0.0);
    let points = [from, to, before, after];
    let seen_from = |end: usize| -> Outcome<Quaternion> {
        let inverse = points[end].inverse()?;
        let mut tangents = points.map(|point| (inverse * point).log());
        tangents[end] = Vec3::zero();
        Ok(points[end] * Quaternion::exp(Vec3::along(tangents, &curve))?)
    };
    seen_from(0)?.slerp(seen_from(1)?, weight)
}

impl Quaternion {
    const IDENTITY: Self = Self(Vector([0.0, 0.0, 0.0, 1.0]));

    pub(super) fn rotation(axis: Vec3, angle: f32) -> Outcome<Self> {
        ensure(axis.is_normalized(), "the axis must be normalized")?;
        let (sin, cos) = sin_cos(angle * 0.5);
        Ok(Self((axis * (sin / axis.length())).extend(cos)))
    }

    /// The shortest rotation from one direction to another.
    pub(super) fn arc(from: Vec3, to: Vec3) -> Outcome<Self> {
        ensure(!from.is_tiny() && !to.is_tiny(), "the directions cannot be zero")?;
        let [from, to] = [from, to].map(Vec3::normalized);
        let cosine = from.dot(to);
        if cosine > PARALLEL_COSINE {
            return Ok(Self::IDENTITY);
        }
        if cosine < -PARALLEL_COSINE {
            return Ok(Self(from.any_perpendicular().extend(0.0)).normalized());
        }
        let root = ((1.0 + cosine) * 2.0).sqrt();
        Ok(Self((from.cross(to) * (1.0 / root)).extend(root * 0.5)).normalized())
    }

    pub(super) fn from_euler(angles: Vec3) -> Self {
        let [(sin_x, cos_x), (sin_y, cos_y), (sin_z, cos_z)] = (angles * 0.5).0.map(sin_cos);
        Self(Vector([
            sin_y * cos_x * sin_z + cos_y * sin_x * cos_z,
            sin_y * cos_x * cos_z - cos_y * sin_x * sin_z,
            cos_y * cos_x * sin_z - sin_y * sin_x * cos_z,
            sin_y * sin_x * sin_z + cos_y * cos_x * cos_z,
        ]))
    }

    fn checked(self) -> Outcome<Self> {
        ensure(self.0.is_normalized(), "the quaternion must be normalized").map(|()| self)
    }

    fn negated_if(self, is_negated: bool) -> Self {
        if is_negated { Self(-self.0) } else { self }
    }

    pub(super) fn divided(self, divisor: f32) -> Self {
        Self(self.0 * (1.0 / divisor))
    }

    pub(super) fn normalized(self) -> Self {
        self.divided(self.0.length())
    }

    pub(super) fn inverse(self) -> Outcome<Self> {
        Ok(Self((-self.checked()?.0.xyz()).extend(self.0[3])))
    }

    pub(super) fn apply(self, vector: Vec3) -> Outcome<Vec3> {
        let axis = self.checked()?.0.xyz();
        let side = axis.cross(vector);
        Ok(vector + (side * self.0[3] + axis.cross(side)) * 2.0)
    }

    fn axis(self) -> Vec3 {
        let w = self.0[3];
        if f64::from(w.abs()) > 1.0 - math::EPSILON {
            self.0.xyz()
        } else {
            self.0.xyz() * (1.0 / (1.0 - w * w).sqrt())
        }
    }

    fn angle(self) -> f32 {
        2.0 * acos(self.0[3])
    }

    fn log(self) -> Vec3 {
        self.axis() * self.angle()
    }

    fn exp(tangent: Vec3) -> Outcome<Self> {
        let axis = tangent.normalized();
        if f64::from(tangent.length()) < math::EPSILON || !axis.is_normalized() {
            return Ok(Self::IDENTITY);
        }
        Self::rotation(axis, tangent.length())
    }

    pub(super) fn slerp(self, to: Self, weight: f32) -> Outcome<Self> {
        let cosine = self.checked()?.0.dot(to.checked()?.0);
        let to = to.negated_if(cosine < 0.0);
        if 1.0 - cosine.abs() <= EPSILON {
            return Ok(Self(self.0 * (1.0 - weight) + to.0 * weight));
        }
        let angle = acos(cosine.abs());
        let sine = sin(angle);
        // Godot computes only this share in 64 bits.
        let own_share = libm::sin((1.0 - f64::from(weight)) * f64::from(angle)) / f64::from(sine);
        Ok(Self(self.0 * own_share as f32 + to.0 * (sin(weight * angle) / sine)))
    }

    fn slerp_without_flip(self, to: Self, weight: f32) -> Outcome<Self> {
        let cosine = self.checked()?.0.dot(to.checked()?.0);
        if cosine.abs() > STILL_COSINE {
            return Ok(self);
        }
        let angle = acos(cosine);
        let scale = 1.0 / sin(angle);
        Ok(Self(self.0 * (sin((1.0 - weight) * angle) * scale) + to.0 * (sin(weight * angle) * scale)))
    }
}

impl Mul for Quaternion {
    type Output = Self;

    fn mul(self, other: Self) -> Self {
        let [a, b] = [self.0, other.0];
        let parts =
            [[0, 1, 2], [1, 2, 0], [2, 0, 1]].map(|[i, j, k]| a[3] * b[i] + a[i] * b[3] + a[j] * b[k] - a[k] * b[j]);
        Self(Vector(parts).extend(a[3] * b[3] - a[0] * b[0] - a[1] * b[1] - a[2] * b[2]))
    }
}

impl FromValue for Quaternion {
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn from_value(e: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        Ok(Self(Vector(e.floats(value))))
    }
}

impl IntoValue for Quaternion {
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn into_value(self, e: &mut Evaluator<'_>) -> Outcome {
        e.make_floats(Compound::Quaternion, self.0.0)
    }
}
