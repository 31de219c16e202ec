//! `Transform3D`.

use std::array::from_fn;
use std::ops::Mul;

use super::basis::{AXES_STEPS, Basis, ROTATION_STEPS};
use super::bounds::{Aabb, CORNERS};
use super::native::{FromValue, IntoValue, MATRIX_STEPS, natives};
use super::plane::Plane;
use super::quaternion::SLERP_STEPS;
use super::transform_2d::Transform2D;
use super::vector::{Vec3, Vector};
use crate::library::Table;
use crate::run::{Evaluator, Outcome, Value, ensure};
use crate::types::Compound;

#[derive(Clone, Copy)]
pub(super) struct Transform3D {
    pub(super) basis: Basis,
    pub(super) origin: Vec3,
}

pub(super) const METHODS: Table = natives! {
    "inverse() -> Self" [MATRIX_STEPS] => |it: Transform3D| it.undone_by(it.basis.transposed()),
    "affine_inverse() -> Self" [2 * MATRIX_STEPS] => Transform3D::affine_inverse,
    "orthonormalized() -> Self" [AXES_STEPS] => |it: Transform3D| {
        Transform3D { basis: it.basis.orthonormalized(), ..it }
    },
    "rotated(Vector3, float) -> Self" [ROTATION_STEPS] => |it: Transform3D, axis: Vec3, angle: f32| {
        let rotation = Basis::rotation(axis, angle)?;
        Ok(Transform3D { basis: rotation * it.basis, origin: rotation.apply(it.origin) })
    },
    "rotated_local(Vector3, float) -> Self" [ROTATION_STEPS] => |it: Transform3D, axis: Vec3, angle: f32| {
        Ok(Transform3D { basis: it.basis * Basis::rotation(axis, angle)?, ..it })
    },
    "scaled(Vector3) -> Self" [MATRIX_STEPS] => |it: Transform3D, scale: Vec3| {
        Transform3D { basis: it.basis.scaled(scale), origin: it.origin * scale }
    },
    "scaled_local(Vector3) -> Self" [MATRIX_STEPS] => |it: Transform3D, scale: Vec3| {
        Transform3D { basis: it.basis.scaled_local(scale), ..it }
    },
    "translated(Vector3) -> Self" [MATRIX_STEPS] => |it: Transform3D, offset: Vec3| {
        Transform3D { origin: it.origin + offset, ..it }
    },
    "translated_local(Vector3) -> Self" [MATRIX_STEPS] => |it: Transform3D, offset: Vec3| {
        Transform3D { origin: it.apply(offset), ..it }
    },
    "looking_at(Vector3, Vector3?, bool?) -> Self" [AXES_STEPS] =>
        |it: Transform3D, target: Vec3, up: Option<Vec3>, uses_model_front: Option<bool>| {
            ensure(!it.origin.is_close(target), "the target cannot be at the transform's origin")?;
            Ok(Transform3D { basis: Basis::looking_at(target - it.origin, up, uses_model_front)?, ..it })
        },
    "interpolate_with(Self, float) -> Self" [SLERP_STEPS + 6 * AXES_STEPS] =>
        |from: Transform3D, to: Transform3D, weight: f32| {
            let rotation = from.basis.rotation_part()?.slerp(to.basis.rotation_part()?, weight)?.normalized();
            let scale = Basis::from_scale(from.basis.scale().lerp(to.basis.scale(), weight));
            Ok(Transform3D { basis: Basis::from(rotation) * scale, origin: from.origin.lerp(to.origin, weight) })
        },
    "is_finite() -> bool" => Vector::<f32, 12>::is_finite,
    "is_equal_approx(Self) -> bool" => Vector::<f32, 12>::is_close,
};

impl Transform3D {
    pub(super) fn apply(self, point: Vec3) -> Vec3 {
        self.basis.apply(point) + self.origin
    }

    /// Like Godot, it assumes that there is no scale or skew.
    pub(super) fn undo(self, point: Vec3) -> Vec3 {
        self.basis.transposed().apply(point - self.origin)
    }

    /// Arvo's method: each column moves both ends of the box by its smaller and its larger product.
    pub(super) fn apply_to_box(self, aabb: Aabb) -> Aabb {
        let mut low = self.origin;
        let mut high = self.origin;
        for axis in 0..3 {
            let [first, second] = [aabb.position, aabb.end()].map(|end| self.basis.column(axis) * end[axis]);
            low = low + first.min(second);
            high = high + second.max(first);
        }
        Aabb::between(low, high)
    }

    pub(super) fn undo_on_box(self, aabb: Aabb) -> Aabb {
        let corner = |index| self.undo(aabb.corner(index));
        (0..CORNERS - 1).rev().map(corner).fold(Aabb::at(corner(CORNERS - 1)), Aabb::expand)
    }

    pub(super) fn apply_to_plane(self, plane: Plane) -> Outcome<Plane> {
        Ok(self.move_plane(plane, self.basis.inverse()?))
    }

    pub(super) fn undo_on_plane(self, plane: Plane) -> Outcome<Plane> {
        Ok(self.affine_inverse()?.move_plane(plane, self.basis))
    }

    fn move_plane(self, plane: Plane, inverse: Basis) -> Plane {
        Plane::through(inverse.transposed().apply(plane.normal).normalized(), self.apply(plane.center()))
    }

    /// The inverse that has this basis.
    fn undone_by(self, basis: Basis) -> Self {
        Self { basis, origin: basis.apply(-self.origin) }
    }

    fn affine_inverse(self) -> Outcome<Self> {
        Ok(self.undone_by(self.basis.inverse()?))
    }

    /// Its part in the XY plane.
    pub(super) fn flattened(self) -> Transform2D {
        let [x, y, origin] = [self.basis.column(0), self.basis.column(1), self.origin].map(|it| Vector([it[0], it[1]]));
        Transform2D { x, y, origin }
    }
}

impl From<Basis> for Transform3D {
    fn from(basis: Basis) -> Self {
        Self { basis, origin: Vec3::zero() }
    }
}

impl From<Transform2D> for Transform3D {
    fn from(flat: Transform2D) -> Self {
        let [x, y, origin] = [flat.x, flat.y, flat.origin].map(|it| Vector([it[0], it[1], 0.0]));
        Self { basis: Basis::from_columns(x, y, Vec3::unit(2)), origin }
    }
}

impl Mul for Transform3D {
    type Output = Self;

    fn mul(self, other: Self) -> Self {
        Self { basis: self.basis * other.basis, origin: self.apply(other.origin) }
    }
}

impl FromValue for Transform3D {
    #[inline]
    fn from_value(e: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        let [.., x, y, z] = e.floats::<12>(value);
        Ok(Self { basis: Basis::from_value(e, value)?, origin: Vector([x, y, z]) })
    }
}

impl IntoValue for Transform3D {
    #[inline]
    fn into_value(self, e: &mut Evaluator<'_>) -> Outcome {
        let [first, second, third] = self.basis.rows;
        let vectors = [first, second, third, self.origin];
        e.make_floats::<12>(Compound::Transform3D, from_fn(|at| vectors[at / 3][at % 3]))
    }
}
