//! The methods of 4D vectors, and those that 2D and 3D vectors share with them or with rotations.

use std::array::from_fn;

use super::basis::Basis;
use super::native::{ANGLE_STEPS, MATRIX_STEPS, natives};
use super::transform_2d::Transform2D;
use super::trigonometry::atan2;
use super::vector::{Ints, Vec2, Vec3, Vec4, Vector, sign};
use crate::library::curves::{self, TIMED_STEPS, lerp};
use crate::library::{Table, math};
use crate::run::{Error, Outcome};

impl<const N: usize> Vector<f32, N> {
    pub(in crate::library) const METHODS: Table = natives! {
        "minf(float) -> Self" => |it: Self, limit: f32| it.min(Self::splat(limit)),
        "maxf(float) -> Self" => |it: Self, limit: f32| it.max(Self::splat(limit)),
        "min_axis_index() -> int" => |it: Self| {
            // The two forms differ for NaN.
            it.best_axis(|next, best| if N == 4 { next <= best } else { !best.lt(next) })
        },
        "max_axis_index() -> int" => |it: Self| it.best_axis(f32::gt),
        "posmod(float) -> Self" [ANGLE_STEPS] => |it: Self, modulus: f32| it.zip(Self::splat(modulus), posmod),
        "posmodv(Self) -> Self" [ANGLE_STEPS] => |it: Self, moduli: Self| it.zip(moduli, posmod),
        "cubic_interpolate(Self, Self, Self, float) -> Self" [MATRIX_STEPS] =>
            |from: Self, to: Self, before: Self, after: Self, weight: f32| {
                Self::along([from, to, before, after], |points| curves::cubic(points, weight))
            },
        "cubic_interpolate_in_time(Self, Self, Self, float, float, float, float) -> Self" [TIMED_STEPS] =>
            |from: Self, to: Self, before: Self, after: Self, weight: f32, end: f32, earlier: f32, later: f32| {
                let times = [end, earlier, later];
                Self::along([from, to, before, after], |points| curves::timed_cubic(points, weight, times))
            },
    };

    /// Only 2D and 3D vectors have them.
    pub(in crate::library) const BEZIER_METHODS: Table = natives! {
        "bezier_interpolate(Self, Self, Self, float) -> Self" [MATRIX_STEPS] =>
            |start: Self, first: Self, second: Self, end: Self, at: f32| {
                Self::along([start, first, second, end], |points| curves::bezier(points, at))
            },
        "bezier_derivative(Self, Self, Self, float) -> Self" [MATRIX_STEPS] =>
            |start: Self, first: Self, second: Self, end: Self, at: f32| {
                Self::along([start, first, second, end], |points| curves::bezier_slope(points, at))
            },
    };

    /// Evaluates a curve on each axis.
    pub(super) fn along(points: [Self; 4], curve: impl Fn([f32; 4]) -> f32) -> Self {
        Self(from_fn(|axis| curve(points.map(|point| point[axis]))))
    }

    fn inverse(self) -> Self {
        Self::splat(1.0) / self
    }

    fn snapped(self, steps: Self) -> Self {
        self.zip(steps, |it, step| math::snap(it.into(), step.into()) as f32)
    }

    /// `turned` is `self`, rotated by the weight's part of the angle between the two.
    fn slerp(self, to: Self, weight: f32, turned: Self) -> Self {
        if self.length_squared() == 0.0 || to.length_squared() == 0.0 {
            return self.lerp(to, weight);
        }
        turned * (lerp(self.length(), to.length(), weight) / self.length())
    }
}

impl<const N: usize> Ints<N> {
    pub(in crate::library) const METHODS: Table = natives! {
        "mini(int) -> Self" => |it: Self, limit: i32| it.min(Self::splat(limit.into())),
        "maxi(int) -> Self" => |it: Self, limit: i32| it.max(Self::splat(limit.into())),
        "clampi(int, int) -> Self" => |it: Self, low: i32, high: i32| {
            it.clamp(Self::splat(low.into()), Self::splat(high.into()))
        },
        "snappedi(int) -> Self" => |it: Self, step: i32| it.snapped(Self::splat(step.into())),
        "min_axis_index() -> int" => |it: Self| it.best_axis(i64::le),
        "max_axis_index() -> int" => |it: Self| it.best_axis(i64::gt),
    };

    fn snapped(self, steps: Self) -> Self {
        self.zip(steps, |it, step| math::snap(it as f64, step as f64) as i64)
    }

    fn length_squared(self) -> Outcome<i64> {
        let sum = self.0.iter().try_fold(0_i64, |sum, it| sum.checked_add(i64::from(i32::try_from(*it).ok()?).pow(2)));
        sum.ok_or_else(|| Error::Overflow.into())
    }

    fn length(self) -> Outcome<f64> {
        Ok((self.length_squared()? as f64).sqrt())
    }
}

pub(in crate::library) const OF_VECTOR2: Table = natives! {
    "aspect() -> float" => |it: Vec2| it[0] / it[1],
    "slerp(Self, float) -> Self" [2 * ANGLE_STEPS] => |from: Vec2, to: Vec2, weight: f32| {
        let angle = atan2(from.cross(to), from.dot(to));
        from.slerp(to, weight, Transform2D::rotation(angle * weight, Vec2::zero()).turn(from))
    },
};

pub(in crate::library) const OF_VECTOR2I: Table = natives! {
    "aspect() -> float" => |it: Ints<2>| it[0] as f32 / it[1] as f32,
};

pub(in crate::library) const OF_VECTOR3: Table = natives! {
    "inverse() -> Self" => Vec3::inverse,
    "outer(Self) -> Basis" => |it: Vec3, other: Vec3| Basis { rows: it.0.map(|factor| other * factor) },
    "slerp(Self, float) -> Self" [3 * ANGLE_STEPS] => |from: Vec3, to: Vec3, weight: f32| -> Outcome<Vec3> {
        let axis = from.cross(to);
        if [from, to, axis].iter().any(|it| it.length_squared() == 0.0) {
            return Ok(from.lerp(to, weight));
        }
        let angle = atan2(axis.length(), from.dot(to));
        Ok(from.slerp(to, weight, Basis::rotation(axis.normalized(), angle * weight)?.apply(from)))
    },
    "octahedron_encode() -> Vector2" => |it: Vec3| {
        let [x, y, z] = (it / it.map(f32::abs).dot(Vec3::splat(1.0))).0;
        let fold = |own: f32, other: f32| (1.0 - other.abs()) * if own >= 0.0 { 1.0 } else { -1.0 };
        Vector(if z >= 0.0 { [x, y] } else { [fold(x, y), fold(y, x)] }) * 0.5 + 0.5
    },
};

pub(in crate::library) const FUNCTIONS: Table = natives! {
    "Vector3.octahedron_decode(Vector2) -> Vector3" => |encoded: Vec2| {
        let [x, y] = (encoded * 2.0 - 1.0).0;
        let z = 1.0 - x.abs() - y.abs();
        let depth = math::clamp(-z, 0.0, 1.0);
        let unfold = |it: f32| if it >= 0.0 { it - depth } else { it + depth };
        Vector([unfold(x), unfold(y), z]).normalized()
    },
};

pub(super) const OF_VECTOR4: Table = natives! {
    "abs() -> Self" => |it: Vec4| it.map(f32::abs),
    "sign() -> Self" => |it: Vec4| it.map(sign),
    "floor() -> Self" => |it: Vec4| it.map(libm::floorf),
    "ceil() -> Self" => |it: Vec4| it.map(libm::ceilf),
    "round() -> Self" => |it: Vec4| it.map(libm::roundf),
    "snapped(Self) -> Self" => Vec4::snapped,
    "snappedf(float) -> Self" => |it: Vec4, step: f32| it.snapped(Vec4::splat(step)),
    "min(Self) -> Self" => Vec4::min,
    "max(Self) -> Self" => Vec4::max,
    "clamp(Self, Self) -> Self" => Vec4::clamp,
    "clampf(float, float) -> Self" => |it: Vec4, low: f32, high: f32| it.clamp(Vec4::splat(low), Vec4::splat(high)),
    "length() -> float" => Vec4::length,
    "length_squared() -> float" => Vec4::length_squared,
    "distance_to(Self) -> float" => |from: Vec4, to: Vec4| (to - from).length(),
    "distance_squared_to(Self) -> float" => |from: Vec4, to: Vec4| (to - from).length_squared(),
    "direction_to(Self) -> Self" => |from: Vec4, to: Vec4| (to - from).normalized(),
    "dot(Self) -> float" => Vec4::dot,
    "lerp(Self, float) -> Self" => Vec4::lerp,
    "inverse() -> Self" => Vec4::inverse,
    "normalized() -> Self" => Vec4::normalized,
    "is_normalized() -> bool" => Vec4::is_normalized,
    "is_finite() -> bool" => Vec4::is_finite,
    "is_zero_approx() -> bool" => Vec4::is_tiny,
    "is_equal_approx(Self) -> bool" => Vec4::is_close,
};

pub(super) const OF_VECTOR4I: Table = natives! {
    "abs() -> Self" => |it: Ints<4>| it.map(i64::abs),
    "sign() -> Self" => |it: Ints<4>| it.map(i64::signum),
    "snapped(Self) -> Self" => Ints::<4>::snapped,
    "min(Self) -> Self" => Ints::<4>::min,
    "max(Self) -> Self" => Ints::<4>::max,
    "clamp(Self, Self) -> Self" => Ints::<4>::clamp,
    "length() -> float" => Ints::<4>::length,
    "length_squared() -> int" => Ints::<4>::length_squared,
    "distance_to(Self) -> float" => |from: Ints<4>, to: Ints<4>| (to - from).length(),
    "distance_squared_to(Self) -> int" => |from: Ints<4>, to: Ints<4>| (to - from).length_squared(),
};

/// The sum is exact in 64 bits, or so close to the modulus that it rounds alike.
fn posmod(value: f32, modulus: f32) -> f32 {
    math::float_posmod(value.into(), modulus.into()) as f32
}
