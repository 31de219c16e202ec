//! Rectangles, colors, transforms and the other [`Compound`] types.
//!
//! They compute in 32 bits, and the order of the operations decides the last bit. It is Godot's order, so an
//! expression here must not be simplified. Where Godot's debug build logs an error, the call fails.

mod basis;
mod bounds;
mod color;
mod color_names;
mod constants;
mod constructors;
mod members;
mod native;
mod okhsl;
mod operators;
mod plane;
mod quaternion;
mod transform_2d;
mod transform_3d;
mod trigonometry;
mod vector;
mod vector_methods;

pub(super) use self::basis::{Basis, FUNCTIONS as ROTATION_FUNCTIONS};
pub(super) use self::color::{FUNCTIONS as COLOR_FUNCTIONS, is_html};
pub(crate) use self::constants::{axis_constant, constant};
pub(crate) use self::constructors::has_constructor;
pub(crate) use self::members::Part;
use self::vector::Vec4;
pub(super) use self::vector::{Ints, Vec2, Vec3, Vector};
pub(super) use self::vector_methods::{FUNCTIONS as VECTOR_FUNCTIONS, OF_VECTOR2, OF_VECTOR2I, OF_VECTOR3};
use super::Table;
use crate::types::Compound;

pub(super) fn methods(compound: Compound) -> &'static [Table] {
    match compound {
        Compound::Rect2 => &[bounds::OF_RECT2],
        Compound::Rect2i => &[bounds::OF_RECT2I],
        Compound::Aabb => &[bounds::OF_AABB],
        Compound::Transform2D => &[transform_2d::METHODS],
        Compound::Transform3D => &[transform_3d::METHODS],
        Compound::Vector4 => &[Vec4::METHODS, vector_methods::OF_VECTOR4],
        Compound::Vector4i => &[Ints::<4>::METHODS, vector_methods::OF_VECTOR4I],
        Compound::Plane => &[plane::METHODS],
        Compound::Quaternion => &[quaternion::METHODS],
        Compound::Basis => &[basis::METHODS],
        Compound::Color => &[color::METHODS],
    }
}
