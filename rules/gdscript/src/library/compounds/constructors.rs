//! The constructors of compounds, and the conversions to them.

use std::sync::{Arc, LazyLock};

use super::basis::{AXES_STEPS, Basis, ROTATION_STEPS};
use super::bounds::{Aabb, Rect2, Rect2i};
use super::color::{Color, TEXT_STEPS};
use super::native::{ANGLE_STEPS, FromValue, IntoValue, MATRIX_STEPS, natives};
use super::plane::Plane;
use super::quaternion::Quaternion;
use super::transform_2d::Transform2D;
use super::transform_3d::Transform3D;
use super::vector::{Vec2, Vec3, Vector};
use crate::library::{Arguments, Builtin, Table};
use crate::run::{Evaluator, Outcome, Value, mismatch};
use crate::types::{Compound, Kind, Plain, Type};

const ARGUMENTS_MAX: usize = 4;

/// Without those that only copy, convert or list components.
const CONSTRUCTORS: Table = natives! {
    "Rect2(Vector2, Vector2)" => Rect2::new,
    "Rect2i(Vector2i, Vector2i)" => Rect2i::new,
    "AABB(Vector3, Vector3)" => Aabb::new,
    "Plane(Vector3)" => |normal: Vec3| Plane { normal, d: 0.0 },
    "Plane(Vector3, float)" => |normal: Vec3, d: f32| Plane { normal, d },
    "Plane(Vector3, Vector3)" => Plane::through,
    "Plane(Vector3, Vector3, Vector3)" [MATRIX_STEPS] => |a: Vec3, b: Vec3, c: Vec3| {
        Plane::through((a - c).cross(a - b).normalized(), a)
    },
    "Quaternion(Basis)" [AXES_STEPS] => Basis::quaternion,
    "Quaternion(Vector3, float)" [ANGLE_STEPS] => Quaternion::rotation,
    "Quaternion(Vector3, Vector3)" [AXES_STEPS] => Quaternion::arc,
    "Basis(Quaternion)" [MATRIX_STEPS] => |rotation: Quaternion| Basis::from(rotation),
    "Basis(Vector3, float)" [ROTATION_STEPS] => Basis::rotation,
    "Basis(Vector3, Vector3, Vector3)" [MATRIX_STEPS] => Basis::from_columns,
    "Transform2D(float, Vector2)" [ANGLE_STEPS] => Transform2D::rotation,
    "Transform2D(float, Vector2, float, Vector2)" [2 * ANGLE_STEPS] => Transform2D::composed,
    "Transform2D(Vector2, Vector2, Vector2)" => |x: Vec2, y: Vec2, origin: Vec2| Transform2D { x, y, origin },
    "Transform3D(Transform2D)" [MATRIX_STEPS] => |flat: Transform2D| Transform3D::from(flat),
    "Transform3D(Basis)" [MATRIX_STEPS] => |basis: Basis| Transform3D::from(basis),
    "Transform3D(Basis, Vector3)" [MATRIX_STEPS] => |basis: Basis, origin: Vec3| Transform3D { basis, origin },
    "Transform3D(Vector3, Vector3, Vector3, Vector3)" [MATRIX_STEPS] => |x: Vec3, y: Vec3, z: Vec3, origin: Vec3| {
        Transform3D { basis: Basis::from_columns(x, y, z), origin }
    },
    "Color(float, float, float)" => |red: f32, green: f32, blue: f32| Color(Vector([red, green, blue, 1.0])),
    "Color(String)" [TEXT_STEPS] => Color::from_text,
    "Color(Color, float)" => Color::with_alpha,
    "Color(String, float)" [TEXT_STEPS] => |text: Arc<str>, alpha: f32| {
        Color::from_text(text).map(|color| color.with_alpha(alpha))
    },
};

/// The position of a compound in its enum is the index of its constructors.
static BY_COMPOUND: LazyLock<Vec<Vec<Builtin>>> = LazyLock::new(|| {
    let mut all = Vec::new();
    for builtin in CONSTRUCTORS.iter().map(|row| Builtin::new(None, *row)) {
        let Some(Kind::Compound(compound)) = Kind::named(builtin.name) else { panic!("{}", builtin.name) };
        all.resize_with(all.len().max(compound as usize + 1), Vec::new);
        all[compound as usize].push(builtin);
    }
    all
});

/// The first one that can take arguments of these kinds. `None` stands for any kind.
fn find(compound: Compound, kinds: impl ExactSizeIterator<Item = Option<Kind>> + Clone) -> Option<&'static Builtin> {
    let fits = |(from, to): (Option<Kind>, &Type)| from.zip(to.kind()).is_none_or(|(from, to)| from.converts_to(to));
    let takes = |it: &&Builtin| it.parameters.len() == kinds.len() && kinds.clone().zip(&it.parameters).all(fits);
    BY_COMPOUND.get(compound as usize)?.iter().find(takes)
}

/// Whether a script may call it with arguments of these kinds. `None` stands for any kind.
pub(crate) fn has_constructor(compound: Compound, kinds: &[Option<Kind>]) -> bool {
    let all_convert = |to: Kind| kinds.iter().flatten().all(|kind| kind.converts_to(to));
    kinds.len() <= 1 && all_convert(compound.into())
        || kinds.len() == ARGUMENTS_MAX && compound.components() == ARGUMENTS_MAX && all_convert(Kind::Float)
        || find(compound, kinds.iter().copied()).is_some()
}

impl Evaluator<'_> {
    /// It needs at least one argument. For constants, it also takes all components of a larger compound.
    pub(crate) fn construct_compound(&mut self, compound: Compound, arguments: &[Value]) -> Outcome {
        let number = |value: &Value| if let Value::Bool(it) = value { Some(f64::from(*it)) } else { value.number() };
        match *arguments {
            [only] if only.kind() == compound.into() => return Ok(only),
            [Value::Int(rgba)] if compound == Compound::Color => {
                return self.make_floats(compound, Color::from_rgba32(rgba).0.0);
            }
            // In the table, it would also take what converts to a `Transform3D`.
            [only @ Value::Compound(Compound::Transform3D, _)] if compound == Compound::Transform2D => {
                return Transform3D::from_value(self, only)?.flattened().into_value(self);
            }
            [only @ Value::Compound(other, _)] if other.twin() == Some(compound) => {
                let mut parts = [0.0; ARGUMENTS_MAX];
                parts.iter_mut().zip(self.parts_of(only)).for_each(|(part, found)| *part = found);
                return self.make_compound(compound, parts);
            }
            _ if arguments.len() == compound.components() && arguments.iter().all(|it| number(it).is_some()) => {
                return self.make_compound(compound, arguments.iter().filter_map(number));
            }
            _ => {}
        }
        let Some(constructor) = find(compound, arguments.iter().map(|it| Some(it.kind()))) else {
            let kinds = Vec::from_iter(arguments.iter().map(|it| it.kind().to_string()));
            return mismatch(format!("the arguments of a constructor of {}", Kind::from(compound)), kinds.join(", "));
        };
        if arguments.iter().zip(&constructor.parameters).all(|(it, ty)| ty.base == Plain::Of(it.kind())) {
            return (constructor.run)(self, Arguments { this: Value::Null, values: arguments });
        }
        let mut values = [Value::Null; ARGUMENTS_MAX];
        for ((value, argument), ty) in values.iter_mut().zip(arguments).zip(&constructor.parameters) {
            *value = self.convert(*ty, *argument)?;
        }
        (constructor.run)(self, Arguments { this: Value::Null, values: &values[..arguments.len()] })
    }
}
