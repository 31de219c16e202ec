//! The constants of vectors and compounds, such as `Vector2.UP` and `Color.RED`.

use super::color_names;
use crate::types::{Compound, Kind};

/// Its components.
pub(crate) fn constant(kind: Kind, name: &str) -> Option<Vec<f64>> {
    let Kind::Compound(compound) = kind else { return of_vector(kind, name) };
    let mut parts = compound.default_components().to_vec();
    match (compound, name) {
        (Compound::Vector4 | Compound::Vector4i, _) => return of_vector(kind, name),
        (Compound::Color, _) => parts = color_names::constant(name)?.0.0.to_vec(),
        (Compound::Quaternion | Compound::Basis | Compound::Transform2D | Compound::Transform3D, "IDENTITY") => {}
        (Compound::Basis | Compound::Transform2D | Compound::Transform3D, "FLIP_X") => parts[0] = -1.0,
        (Compound::Transform2D, "FLIP_Y") => parts[3] = -1.0,
        (Compound::Basis | Compound::Transform3D, "FLIP_Y") => parts[4] = -1.0,
        (Compound::Basis | Compound::Transform3D, "FLIP_Z") => parts[8] = -1.0,
        (Compound::Plane, "PLANE_YZ") => parts[0] = 1.0,
        (Compound::Plane, "PLANE_XZ") => parts[1] = 1.0,
        (Compound::Plane, "PLANE_XY") => parts[2] = 1.0,
        _ => return None,
    }
    Some(parts.into_iter().map(f64::from).collect())
}

fn of_vector(kind: Kind, name: &str) -> Option<Vec<f64>> {
    let count = kind.components();
    let all = |part: f64| Some(vec![part; count]);
    let along = |axis: usize, part: f64| Some((0..count).map(|at| if at == axis { part } else { 0.0 }).collect());
    match (name, count) {
        (_, 0) => None,
        ("ZERO", _) => all(0.0),
        ("ONE", _) => all(1.0),
        ("INF", _) => all(f64::INFINITY),
        ("MIN", _) if kind.has_integer_components() => all(i32::MIN.into()),
        ("MAX", _) if kind.has_integer_components() => all(i32::MAX.into()),
        ("LEFT", 2 | 3) | ("MODEL_RIGHT", 3) => along(0, -1.0),
        ("RIGHT", 2 | 3) | ("MODEL_LEFT", 3) => along(0, 1.0),
        ("UP", 2) | ("DOWN" | "MODEL_BOTTOM", 3) => along(1, -1.0),
        ("DOWN", 2) | ("UP" | "MODEL_TOP", 3) => along(1, 1.0),
        ("FORWARD" | "MODEL_REAR", 3) => along(2, -1.0),
        ("BACK" | "MODEL_FRONT", 3) => along(2, 1.0),
        _ => None,
    }
}

/// A value of a vector's enum `Axis`.
pub(crate) fn axis_constant(kind: Kind, name: &str) -> Option<i64> {
    let axes = if kind.is_4d_vector() { kind.components() } else { kind.axes() };
    ["AXIS_X", "AXIS_Y", "AXIS_Z", "AXIS_W"][..axes].iter().position(|axis| *axis == name).map(|axis| axis as i64)
}
