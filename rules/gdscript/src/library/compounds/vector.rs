//! Arithmetic on a fixed number of components, from which the larger types are built.

use std::array::from_fn;
use std::ops::{Add, Div, Index, IndexMut, Mul, Neg, Sub};

use super::native::{FromValue, IntoValue, narrow};
use super::trigonometry::atan2;
use crate::library::curves::lerp;
use crate::library::math::{self, max, min};
use crate::run::{Evaluator, Outcome, Value};
use crate::types::Compound;

pub(super) const EPSILON: f32 = math::EPSILON as f32;
/// How far a squared length or a determinant may be from 1.
pub(super) const UNIT_EPSILON: f32 = 0.001;

#[derive(Clone, Copy, PartialEq)]
pub(in crate::library) struct Vector<T, const N: usize>(pub(in crate::library) [T; N]);

pub(in crate::library) type Vec2 = Vector<f32, 2>;
pub(in crate::library) type Vec3 = Vector<f32, 3>;
pub(super) type Vec4 = Vector<f32, 4>;
/// It has 64 bits for each component of 32, so that an overflow is found when the result is stored.
pub(in crate::library) type Ints<const N: usize> = Vector<i64, N>;

/// A component.
pub(in crate::library) trait Scalar:
    Copy + Default + PartialOrd + Add<Output = Self> + Sub<Output = Self> + Mul<Output = Self>
{
}

impl Scalar for f32 {}
impl Scalar for i64 {}

pub(super) fn is_close(a: f32, b: f32) -> bool {
    a == b || (a - b).abs() < max(EPSILON, EPSILON * a.abs())
}

pub(super) fn is_tiny(value: f32) -> bool {
    value.abs() < EPSILON
}

pub(super) fn sign(value: f32) -> f32 {
    math::sign(value.into()) as f32
}

impl<T: Scalar, const N: usize> Vector<T, N> {
    pub(super) fn splat(value: T) -> Self {
        Self([value; N])
    }

    pub(super) fn zero() -> Self {
        Self::splat(T::default())
    }

    pub(super) fn map(self, change: impl FnMut(T) -> T) -> Self {
        Self(self.0.map(change))
    }

    pub(super) fn zip(self, other: Self, join: impl Fn(T, T) -> T) -> Self {
        Self(from_fn(|axis| join(self[axis], other[axis])))
    }

    /// Whether the test holds on any axis.
    pub(super) fn any(self, other: Self, test: impl Fn(&T, &T) -> bool) -> bool {
        (0..N).any(|axis| test(&self[axis], &other[axis]))
    }

    /// Whether the test holds on all axes.
    pub(super) fn all(self, other: Self, test: impl Fn(&T, &T) -> bool) -> bool {
        (0..N).all(|axis| test(&self[axis], &other[axis]))
    }

    /// If they are not ordered, `other` wins.
    pub(super) fn min(self, other: Self) -> Self {
        self.zip(other, min)
    }

    /// If they are not ordered, `other` wins.
    pub(super) fn max(self, other: Self) -> Self {
        self.zip(other, max)
    }

    pub(super) fn clamp(self, low: Self, high: Self) -> Self {
        Self(from_fn(|axis| math::clamp(self[axis], low[axis], high[axis])))
    }

    pub(super) fn dot(self, other: Self) -> T {
        (1..N).fold(self[0] * other[0], |sum, axis| sum + self[axis] * other[axis])
    }

    /// Goes through the axes, and keeps the best so far unless `is_better(next, best)`.
    pub(super) fn best_axis(self, is_better: impl Fn(&T, &T) -> bool) -> usize {
        (1..N).fold(0, |best, axis| if is_better(&self[axis], &self[best]) { axis } else { best })
    }
}

impl<const N: usize> Vector<f32, N> {
    pub(super) fn unit(axis: usize) -> Self {
        Self(from_fn(|at| f32::from(at == axis)))
    }

    pub(super) fn length_squared(self) -> f32 {
        self.dot(self)
    }

    pub(super) fn length(self) -> f32 {
        self.length_squared().sqrt()
    }

    pub(super) fn normalized(self) -> Self {
        let length = self.length();
        if length == 0.0 { Self::zero() } else { self / length }
    }

    pub(super) fn is_normalized(self) -> bool {
        (self.length_squared() - 1.0).abs() < UNIT_EPSILON
    }

    pub(super) fn is_finite(self) -> bool {
        self.0.iter().all(|it| it.is_finite())
    }

    pub(super) fn is_tiny(self) -> bool {
        self.0.into_iter().all(is_tiny)
    }

    pub(super) fn is_close(self, other: Self) -> bool {
        self.all(other, |a, b| is_close(*a, *b))
    }

    pub(super) fn lerp(self, to: Self, weight: f32) -> Self {
        self.zip(to, |from, to| lerp(from, to, weight))
    }

    /// The part of it that is perpendicular to a unit vector.
    pub(super) fn without(self, unit: Self) -> Self {
        self - unit * unit.dot(self)
    }
}

impl Vec2 {
    pub(super) fn angle(self) -> f32 {
        atan2(self[1], self[0])
    }

    pub(super) fn cross(self, other: Self) -> f32 {
        self[0] * other[1] - self[1] * other[0]
    }
}

impl Vec3 {
    pub(super) fn cross(self, other: Self) -> Self {
        Self([[1, 2], [2, 0], [0, 1]].map(|[i, j]| self[i] * other[j] - self[j] * other[i]))
    }

    pub(super) fn any_perpendicular(self) -> Self {
        let [x, y, z] = self.0.map(f32::abs);
        self.cross(Self::unit(if x <= y && x <= z { 0 } else { 1 })).normalized()
    }

    pub(super) fn extend(self, w: f32) -> Vec4 {
        Vector([self[0], self[1], self[2], w])
    }
}

impl Vec4 {
    pub(super) fn xyz(self) -> Vec3 {
        Vector([self[0], self[1], self[2]])
    }
}

impl<T, const N: usize> Index<usize> for Vector<T, N> {
    type Output = T;

    fn index(&self, axis: usize) -> &T {
        &self.0[axis]
    }
}

impl<T, const N: usize> IndexMut<usize> for Vector<T, N> {
    fn index_mut(&mut self, axis: usize) -> &mut T {
        &mut self.0[axis]
    }
}

macro_rules! implement_operator {
    ($operator:ident $method:ident) => {
        impl<T: Scalar + $operator<Output = T>, const N: usize> $operator for Vector<T, N> {
            type Output = Self;

            fn $method(self, other: Self) -> Self {
                self.zip(other, T::$method)
            }
        }

        impl<T: Scalar + $operator<Output = T>, const N: usize> $operator<T> for Vector<T, N> {
            type Output = Self;

            fn $method(self, other: T) -> Self {
                self.map(|it| T::$method(it, other))
            }
        }
    };
}

implement_operator!(Add add);
implement_operator!(Sub sub);
implement_operator!(Mul mul);
implement_operator!(Div div);

impl<const N: usize> Neg for Vector<f32, N> {
    type Output = Self;

    fn neg(self) -> Self {
        self.map(f32::neg)
    }
}

/// It also reads all components of a compound.
impl<const N: usize> FromValue for Vector<f32, N> {
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn from_value(e: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        let first = |parts: &[f32]| parts.first_chunk().copied().unwrap_or([0.0; N]);
        Ok(Self(match value {
            Value::Vector2(parts) => first(&parts),
            Value::Vector3(parts) => first(&parts),
            _ => e.floats(value),
        }))
    }
}

impl<const N: usize> FromValue for Ints<N> {
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn from_value(e: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        let parts = match value {
            Value::Vector2i([x, y]) => [x, y, 0, 0],
            Value::Vector3i([x, y, z]) => [x, y, z, 0],
            _ => e.ints(value),
        };
        Ok(Self(from_fn(|axis| parts[axis].into())))
    }
}

impl<const N: usize> IntoValue for Vector<f32, N> {
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn into_value(self, e: &mut Evaluator<'_>) -> Outcome {
        match self.0[..] {
            [x, y] => Ok(Value::Vector2([x, y])),
            [x, y, z] => Ok(Value::Vector3([x, y, z])),
            _ => e.make_floats(Compound::Vector4, self.0),
        }
    }
}

impl<const N: usize> IntoValue for Ints<N> {
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn into_value(self, e: &mut Evaluator<'_>) -> Outcome {
        let mut parts = [0; 4];
        for (part, wide) in parts.iter_mut().zip(self.0) {
            *part = narrow(wide)?;
        }
        let [x, y, z, _] = parts;
        match N {
            2 => Ok(Value::Vector2i([x, y])),
            3 => Ok(Value::Vector3i([x, y, z])),
            _ => e.make_ints(Compound::Vector4i, parts),
        }
    }
}
