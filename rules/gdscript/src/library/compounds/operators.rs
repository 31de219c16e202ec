//! The arithmetic operators of compounds, also with vectors and packed arrays.

use std::ops::Mul;

use super::basis::{AXES_STEPS, Basis};
use super::native::{FromValue, IntoValue, MATRIX_STEPS};
use super::quaternion::Quaternion;
use super::transform_2d::Transform2D;
use super::transform_3d::Transform3D;
use super::vector::{Ints, Vec3};
use crate::run::{Error, Evaluator, Outcome, Value, mismatch, of_components};
use crate::tree::{Binary, Unary};
use crate::types::{Compound, Kind, Packed};

const RECT2: Kind = Kind::Compound(Compound::Rect2);
const AABB: Kind = Kind::Compound(Compound::Aabb);
const PLANE: Kind = Kind::Compound(Compound::Plane);
const QUATERNION: Kind = Kind::Compound(Compound::Quaternion);
const BASIS: Kind = Kind::Compound(Compound::Basis);
const TRANSFORM_2D: Kind = Kind::Compound(Compound::Transform2D);
const TRANSFORM_3D: Kind = Kind::Compound(Compound::Transform3D);
const POINTS_2D: Kind = Kind::Packed(Packed::Vector2);
const POINTS_3D: Kind = Kind::Packed(Packed::Vector3);

impl Evaluator<'_> {
    /// For `+` and `-`.
    pub(crate) fn compound_unary(&mut self, operator: Unary, compound: Compound, value: Value) -> Outcome {
        match compound {
            Compound::Rect2
            | Compound::Rect2i
            | Compound::Aabb
            | Compound::Basis
            | Compound::Transform2D
            | Compound::Transform3D => mismatch("a value that has a sign", value.kind()),
            _ if operator == Unary::Plus => Ok(value),
            Compound::Vector4i => (Ints::<4>::from_value(self, value)? * -1).into_value(self),
            Compound::Color => self.make_floats(compound, self.floats::<4>(value).map(|channel| 1.0 - channel)),
            Compound::Vector4 | Compound::Quaternion | Compound::Plane => {
                self.make_floats(compound, self.floats::<4>(value).map(|part| -part))
            }
        }
    }

    /// In a product, a rotation or a transform on the right applies its inverse.
    #[inline(never)]
    pub(crate) fn compound_binary(&mut self, operator: Binary, operands @ [a, b]: &[Value; 2]) -> Outcome {
        match (a.kind(), b.kind()) {
            _ if operator != Binary::Multiply => self.each_component(operator, operands),
            (QUATERNION, QUATERNION) => self.native(0, Quaternion::mul, a, b),
            (QUATERNION, Kind::Vector3) => self.native(0, Quaternion::apply, a, b),
            (Kind::Vector3, QUATERNION) => self.native(0, |it: Quaternion, to: Vec3| it.inverse()?.apply(to), b, a),
            (BASIS, BASIS) => self.native(MATRIX_STEPS, Basis::mul, a, b),
            (BASIS, Kind::Vector3) => self.native(0, Basis::apply, a, b),
            (Kind::Vector3, BASIS) => self.native(0, |it: Basis, to: Vec3| it.transposed().apply(to), b, a),
            (TRANSFORM_2D, TRANSFORM_2D) => self.native(MATRIX_STEPS, Transform2D::mul, a, b),
            (TRANSFORM_2D, Kind::Vector2) => self.native(0, Transform2D::apply, a, b),
            (Kind::Vector2, TRANSFORM_2D) => self.native(0, Transform2D::undo, b, a),
            (TRANSFORM_2D, RECT2) => self.native(MATRIX_STEPS, Transform2D::apply_to_rect, a, b),
            (RECT2, TRANSFORM_2D) => self.native(MATRIX_STEPS, Transform2D::undo_on_rect, b, a),
            (TRANSFORM_2D, POINTS_2D) => self.each_point(Transform2D::apply, a, b),
            (POINTS_2D, TRANSFORM_2D) => self.each_point(Transform2D::undo, b, a),
            (TRANSFORM_3D, TRANSFORM_3D) => self.native(AXES_STEPS, Transform3D::mul, a, b),
            (TRANSFORM_3D, Kind::Vector3) => self.native(0, Transform3D::apply, a, b),
            (Kind::Vector3, TRANSFORM_3D) => self.native(0, Transform3D::undo, b, a),
            (TRANSFORM_3D, AABB) => self.native(MATRIX_STEPS, Transform3D::apply_to_box, a, b),
            (AABB, TRANSFORM_3D) => self.native(AXES_STEPS, Transform3D::undo_on_box, b, a),
            (TRANSFORM_3D, PLANE) => self.native(AXES_STEPS, Transform3D::apply_to_plane, a, b),
            (PLANE, TRANSFORM_3D) => self.native(AXES_STEPS, Transform3D::undo_on_plane, b, a),
            (TRANSFORM_3D, POINTS_3D) => self.each_point(Transform3D::apply, a, b),
            (POINTS_3D, TRANSFORM_3D) => self.each_point(Transform3D::undo, b, a),
            _ => self.each_component(operator, operands),
        }
    }

    fn each_component(&mut self, operator: Binary, [left, right]: &[Value; 2]) -> Outcome {
        let refuse = || Err(operator.refusal(*left, *right));
        let is_swapped = operator == Binary::Multiply && left.number().is_some();
        let a = if is_swapped { *right } else { *left };
        let b = if is_swapped { *left } else { *right };
        let Value::Compound(compound, _) = a else { return refuse() };
        let scales = matches!(operator, Binary::Multiply | Binary::Divide) && b.number().is_some();
        let adds = matches!(operator, Binary::Add | Binary::Subtract) && a.kind() == b.kind();
        let is_pairwise = adds || matches!(operator, Binary::Multiply | Binary::Divide) && a.kind() == b.kind();
        match compound {
            Compound::Vector4i if scales && b.kind() == Kind::Float => {
                let floats = self.construct_compound(Compound::Vector4, &[a])?;
                self.each_component(operator, &[floats, b])
            }
            Compound::Vector4i if a.kind() == b.kind() || b.kind() == Kind::Int => {
                if !(scales || is_pairwise || operator == Binary::Remainder) {
                    return refuse();
                }
                self.of_int_vectors(operator, a, b)
            }
            Compound::Quaternion if scales && operator == Binary::Divide => self.native(0, Quaternion::divided, &a, &b),
            Compound::Quaternion if scales || adds => self.by_component::<4>(compound, operator, a, b),
            Compound::Vector4 | Compound::Color if scales || is_pairwise => {
                self.by_component::<4>(compound, operator, a, b)
            }
            Compound::Transform2D if scales && !is_swapped => self.by_component::<6>(compound, operator, a, b),
            Compound::Basis if scales && !is_swapped => self.by_component::<9>(compound, operator, a, b),
            Compound::Transform3D if scales && !is_swapped => self.by_component::<12>(compound, operator, a, b),
            Compound::Vector4 | Compound::Vector4i | Compound::Quaternion | Compound::Color | Compound::Plane => {
                refuse()
            }
            Compound::Rect2 | Compound::Rect2i | Compound::Aabb => refuse(),
            Compound::Transform2D | Compound::Basis | Compound::Transform3D => refuse(),
        }
    }

    #[cfg_attr(not(debug_assertions), inline(always))]
    fn native<A: FromValue, B: FromValue, R: IntoValue>(
        &mut self,
        steps: usize,
        function: impl FnOnce(A, B) -> R,
        first: &Value,
        second: &Value,
    ) -> Outcome {
        self.spend(steps)?;
        function(A::from_value(self, *first)?, B::from_value(self, *second)?).into_value(self)
    }

    fn each_point<T, P>(&mut self, change: fn(T, P) -> P, transform: &Value, points: &Value) -> Outcome
    where
        T: FromValue + Copy,
        P: FromValue + IntoValue,
    {
        let transform = T::from_value(self, *transform)?;
        let mut items = self.items(*points)?;
        for item in &mut items {
            *item = change(transform, P::from_value(self, *item)?).into_value(self)?;
        }
        self.list(points.kind().into(), items)
    }

    /// `b` is a number, or has the type of `a`.
    #[inline]
    fn by_component<const N: usize>(&mut self, compound: Compound, operator: Binary, a: Value, b: Value) -> Outcome {
        let b = b.number().map_or_else(|| self.floats(b), |number| [number as f32; N]);
        let result = of_components(operator, self.floats(a), b).expect("the operator adds or scales");
        self.make_floats(compound, result)
    }

    fn of_int_vectors(&mut self, operator: Binary, a: Value, b: Value) -> Outcome {
        let a = Ints::<4>::from_value(self, a)?;
        let b =
            if b.int().is_some() { Ints::splat(i32::from_value(self, b)?.into()) } else { Ints::from_value(self, b)? };
        let result = match operator {
            Binary::Add => a + b,
            Binary::Subtract => a - b,
            Binary::Multiply => a * b,
            _ if b.0.contains(&0) => return Err(Error::DivisionByZero.into()),
            Binary::Divide => a / b,
            _ => a.zip(b, |a, b| a % b),
        };
        result.into_value(self)
    }
}
