//! `Transform2D`.

use std::f32::consts::{FRAC_PI_2, TAU};
use std::ops::Mul;

use super::bounds::Rect2;
use super::native::{ANGLE_STEPS, FromValue, IntoValue, MATRIX_STEPS, natives};
use super::trigonometry::{acos, sin_cos};
use super::vector::{Vec2, Vector, sign};
use crate::library::Table;
use crate::run::{Evaluator, Outcome, Value, ensure};
use crate::types::Compound;

#[derive(Clone, Copy)]
pub(super) struct Transform2D {
    pub(super) x: Vec2,
    pub(super) y: Vec2,
    pub(super) origin: Vec2,
}

pub(super) const METHODS: Table = natives! {
    "inverse() -> Self" => |it: Transform2D| it.undone_by(Vector([it.x[0], it.y[0]]), Vector([it.x[1], it.y[1]])),
    "affine_inverse() -> Self" [MATRIX_STEPS] => Transform2D::affine_inverse,
    "determinant() -> float" => Transform2D::determinant,
    "get_origin() -> Vector2" => |it: Transform2D| it.origin,
    "get_rotation() -> float" [ANGLE_STEPS] => |it: Transform2D| it.x.angle(),
    "get_scale() -> Vector2" => Transform2D::scale,
    "get_skew() -> float" [ANGLE_STEPS] => Transform2D::skew,
    "orthonormalized() -> Self" [MATRIX_STEPS] => |it: Transform2D| {
        let x = it.x.normalized();
        Transform2D { x, y: it.y.without(x).normalized(), ..it }
    },
    "rotated(float) -> Self" [ANGLE_STEPS] => |it: Transform2D, angle: f32| {
        Transform2D::rotation(angle, Vec2::zero()) * it
    },
    "rotated_local(float) -> Self" [ANGLE_STEPS] => |it: Transform2D, angle: f32| {
        it * Transform2D::rotation(angle, Vec2::zero())
    },
    "scaled(Vector2) -> Self" => |it: Transform2D, scale: Vec2| {
        Transform2D { x: it.x * scale, y: it.y * scale, origin: it.origin * scale }
    },
    "scaled_local(Vector2) -> Self" => Transform2D::scaled_local,
    "translated(Vector2) -> Self" => |it: Transform2D, offset: Vec2| Transform2D { origin: it.origin + offset, ..it },
    "translated_local(Vector2) -> Self" => |it: Transform2D, offset: Vec2| {
        Transform2D { origin: it.apply(offset), ..it }
    },
    "basis_xform(Vector2) -> Vector2" => Transform2D::turn,
    "basis_xform_inv(Vector2) -> Vector2" => Transform2D::turn_back,
    "interpolate_with(Self, float) -> Self" [8 * ANGLE_STEPS] => |from: Transform2D, to: Transform2D, weight: f32| {
        let angle = lerp_angle(from.x.angle(), to.x.angle(), weight);
        let skew = lerp_angle(from.skew(), to.skew(), weight);
        Transform2D::composed(angle, from.scale().lerp(to.scale(), weight), skew, from.origin.lerp(to.origin, weight))
    },
    "looking_at(Vector2?) -> Self" [6 * ANGLE_STEPS] => |it: Transform2D, target: Option<Vec2>| {
        let unscaled = Transform2D::rotation(it.x.angle(), it.origin);
        let way = it.affine_inverse()?.apply(target.unwrap_or(Vec2::zero())) * it.scale();
        let turned = Transform2D::rotation(unscaled.x.angle() + way.angle(), it.origin);
        // Godot keeps the scale of `unscaled`, which rounding has moved away from 1.
        Ok(Transform2D { x: turned.x.normalized(), y: turned.y.normalized(), ..it }.scaled_local(unscaled.scale()))
    },
    "is_conformal() -> bool" => |it: Transform2D| {
        let across = Vector([it.y[1], -it.y[0]]);
        it.x.is_close(across) || it.x.is_close(-across)
    },
    "is_finite() -> bool" => Vector::<f32, 6>::is_finite,
    "is_equal_approx(Self) -> bool" => Vector::<f32, 6>::is_close,
};

fn lerp_angle(from: f32, to: f32, weight: f32) -> f32 {
    let difference = libm::fmodf(to - from, TAU);
    from + (libm::fmodf(2.0 * difference, TAU) - difference) * weight
}

impl Transform2D {
    pub(super) fn rotation(angle: f32, origin: Vec2) -> Self {
        let (sin, cos) = sin_cos(angle);
        Self { x: Vector([cos, sin]), y: Vector([-sin, cos]), origin }
    }

    pub(super) fn composed(angle: f32, scale: Vec2, skew: f32, origin: Vec2) -> Self {
        Self { y: Self::rotation(angle + skew, origin).y, ..Self::rotation(angle, origin) }.scaled_local(scale)
    }

    fn scaled_local(self, scale: Vec2) -> Self {
        Self { x: self.x * scale[0], y: self.y * scale[1], ..self }
    }

    /// Applies it without its origin.
    pub(super) fn turn(self, vector: Vec2) -> Vec2 {
        self.x * vector[0] + self.y * vector[1]
    }

    fn turn_back(self, vector: Vec2) -> Vec2 {
        Vector([self.x.dot(vector), self.y.dot(vector)])
    }

    pub(super) fn apply(self, point: Vec2) -> Vec2 {
        self.turn(point) + self.origin
    }

    /// Like Godot, it assumes that there is no scale or skew.
    pub(super) fn undo(self, point: Vec2) -> Vec2 {
        self.turn_back(point - self.origin)
    }

    pub(super) fn apply_to_rect(self, rect: Rect2) -> Rect2 {
        let start = self.apply(rect.position);
        let [x, y] = [self.x * rect.size[0], self.y * rect.size[1]];
        Rect2::at(start).expand(start + x).expand(start + y).expand(start + x + y)
    }

    pub(super) fn undo_on_rect(self, rect: Rect2) -> Rect2 {
        let [first, others @ ..] = [0, 1, 3, 2].map(|index| self.undo(rect.corner(index)));
        others.into_iter().fold(Rect2::at(first), Rect2::expand)
    }

    fn determinant(self) -> f32 {
        self.x.cross(self.y)
    }

    fn scale(self) -> Vec2 {
        Vector([self.x.length(), sign(self.determinant()) * self.y.length()])
    }

    fn skew(self) -> f32 {
        acos(self.x.normalized().dot(self.y.normalized() * sign(self.determinant()))) - FRAC_PI_2
    }

    /// The inverse that has these axes.
    fn undone_by(self, x: Vec2, y: Vec2) -> Self {
        let axes = Self { x, y, ..self };
        Self { origin: axes.turn(-self.origin), ..axes }
    }

    fn affine_inverse(self) -> Outcome<Self> {
        ensure(self.determinant() != 0.0, "a transform whose determinant is zero has no inverse")?;
        let factor = 1.0 / self.determinant();
        Ok(self.undone_by(Vector([self.y[1], -self.x[1]]) * factor, Vector([-self.y[0], self.x[0]]) * factor))
    }
}

impl Mul for Transform2D {
    type Output = Self;

    fn mul(self, other: Self) -> Self {
        Self { x: self.turn(other.x), y: self.turn(other.y), origin: self.apply(other.origin) }
    }
}

impl FromValue for Transform2D {
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn from_value(e: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        let [xx, xy, yx, yy, origin_x, origin_y] = e.floats(value);
        Ok(Self { x: Vector([xx, xy]), y: Vector([yx, yy]), origin: Vector([origin_x, origin_y]) })
    }
}

impl IntoValue for Transform2D {
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn into_value(self, e: &mut Evaluator<'_>) -> Outcome {
        let Self { x, y, origin } = self;
        e.make_floats(Compound::Transform2D, [x[0], x[1], y[0], y[1], origin[0], origin[1]])
    }
}
