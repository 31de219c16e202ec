//! `Basis`, and its Euler angles.

use std::array::from_fn;
use std::f32::consts::FRAC_PI_2;
use std::ops::Mul;

use super::native::{ANGLE_STEPS, FromValue, IntoValue, MATRIX_STEPS, natives};
use super::quaternion::{Quaternion, SLERP_STEPS};
use super::trigonometry::{asin, atan2, sin_cos};
use super::vector::{UNIT_EPSILON, Vec3, Vec4, Vector, is_close, is_tiny, sign};
use crate::library::Table;
use crate::library::curves::lerp;
use crate::run::{Error, Evaluator, Outcome, Value, ensure};
use crate::types::Compound;

pub(super) const ROTATION_STEPS: usize = ANGLE_STEPS + 2 * MATRIX_STEPS;
pub(super) const EULER_STEPS: usize = 3 * ANGLE_STEPS + MATRIX_STEPS;
/// The steps of making the axes perpendicular, or of a conversion to a quaternion.
pub(super) const AXES_STEPS: usize = 2 * MATRIX_STEPS;

/// From this sine of the middle Euler angle on, the other two turn around the same axis.
const GIMBAL_LOCK: f32 = 1.0 - 0.000_000_25;
/// The axes of each `EulerOrder`, from the outermost rotation to the innermost.
const ORDERS: [[usize; 3]; 6] = [XYZ, XZY, YXZ, YZX, ZXY, [2, 1, 0]];
const XYZ: [usize; 3] = [0, 1, 2];
const XZY: [usize; 3] = [0, 2, 1];
const YXZ: [usize; 3] = [1, 0, 2];
const YZX: [usize; 3] = [1, 2, 0];
const ZXY: [usize; 3] = [2, 0, 1];

#[derive(Clone, Copy)]
pub(in crate::library) struct Basis {
    pub(super) rows: [Vec3; 3],
}

pub(super) const METHODS: Table = natives! {
    "inverse() -> Self" [MATRIX_STEPS] => Basis::inverse,
    "transposed() -> Self" => Basis::transposed,
    "orthonormalized() -> Self" [AXES_STEPS] => Basis::orthonormalized,
    "determinant() -> float" => Basis::determinant,
    "rotated(Vector3, float) -> Self" [ROTATION_STEPS] => |it: Basis, axis: Vec3, angle: f32| {
        Basis::rotation(axis, angle).map(|rotation| rotation * it)
    },
    "scaled(Vector3) -> Self" => Basis::scaled,
    "scaled_local(Vector3) -> Self" => Basis::scaled_local,
    "get_scale() -> Vector3" [MATRIX_STEPS] => Basis::scale,
    "get_euler(int?) -> Vector3" [EULER_STEPS] => Basis::euler,
    "get_rotation_quaternion() -> Quaternion" [2 * AXES_STEPS] => Basis::rotation_part,
    "tdotx(Vector3) -> float" => |it: Basis, with: Vec3| it.column(0).dot(with),
    "tdoty(Vector3) -> float" => |it: Basis, with: Vec3| it.column(1).dot(with),
    "tdotz(Vector3) -> float" => |it: Basis, with: Vec3| it.column(2).dot(with),
    "slerp(Self, float) -> Self" [SLERP_STEPS + 3 * AXES_STEPS] => |from: Basis, to: Basis, weight: f32| {
        let rotation = from.quaternion()?.slerp(to.quaternion()?, weight)?;
        let lengths = from_fn(|row| lerp(from.rows[row].length(), to.rows[row].length(), weight));
        Ok(Basis::from(rotation).scaled(Vector(lengths)))
    },
    "is_conformal() -> bool" [MATRIX_STEPS] => Basis::is_conformal,
    "is_finite() -> bool" => Vector::<f32, 9>::is_finite,
    "is_equal_approx(Self) -> bool" => Vector::<f32, 9>::is_close,
};

pub(in crate::library) const FUNCTIONS: Table = natives! {
    "Basis.from_scale(Vector3) -> Basis" => Basis::from_scale,
    "Basis.from_euler(Vector3, int?) -> Basis" [EULER_STEPS] => Basis::from_euler,
    "Basis.looking_at(Vector3, Vector3?, bool?) -> Basis" [AXES_STEPS] => Basis::looking_at,
    "Quaternion.from_euler(Vector3) -> Quaternion" [EULER_STEPS] => Quaternion::from_euler,
};

fn axes_of(order: Option<i32>) -> Outcome<[usize; 3]> {
    let Some(order) = order else { return Ok(YXZ) };
    let axes = usize::try_from(order).ok().and_then(|order| ORDERS.get(order));
    axes.copied().ok_or_else(|| Error::Invalid("the order must be one of the `EULER_ORDER_` constants").into())
}

impl Basis {
    pub(super) fn from_columns(x: Vec3, y: Vec3, z: Vec3) -> Self {
        Self { rows: [x, y, z] }.transposed()
    }

    pub(super) fn from_scale(scale: Vec3) -> Self {
        Self { rows: from_fn(|row| Vector(from_fn(|column| if row == column { scale[row] } else { 0.0 }))) }
    }

    pub(super) fn rotation(axis: Vec3, angle: f32) -> Outcome<Self> {
        Self::rodrigues(axis, sin_cos(angle))
    }

    /// The rotation around an axis by the angle that has this sine and cosine.
    pub(in crate::library) fn rodrigues(axis: Vec3, (sin, cos): (f32, f32)) -> Outcome<Self> {
        ensure(axis.is_normalized(), "the axis must be normalized")?;
        let entry = |row: usize, column: usize| match (3 + column - row) % 3 {
            0 => axis[row] * axis[row] + cos * (1.0 - axis[row] * axis[row]),
            turn => {
                axis[row] * axis[column] * (1.0 - cos) + axis[3 - row - column] * if turn == 1 { -sin } else { sin }
            }
        };
        Ok(Self { rows: from_fn(|row| Vector(from_fn(|column| entry(row, column)))) })
    }

    fn around(axis: usize, angle: f32) -> Self {
        let (sin, cos) = sin_cos(angle);
        let [next, last] = [(axis + 1) % 3, (axis + 2) % 3];
        let mut basis = Self::from_scale(Vec3::splat(cos));
        basis.rows[axis][axis] = 1.0;
        basis.rows[next][last] = -sin;
        basis.rows[last][next] = sin;
        basis
    }

    fn from_euler(angles: Vec3, order: Option<i32>) -> Outcome<Self> {
        let axes = axes_of(order)?;
        let [outer, middle, inner] = axes.map(|axis| Self::around(axis, angles[axis]));
        Ok(if axes == XYZ { outer * (middle * inner) } else { outer * middle * inner })
    }

    pub(super) fn looking_at(target: Vec3, up: Option<Vec3>, uses_model_front: Option<bool>) -> Outcome<Self> {
        let up = up.unwrap_or(Vec3::unit(1));
        ensure(!target.is_tiny(), "the direction to the target cannot be zero")?;
        ensure(!up.is_tiny(), "the up direction cannot be zero")?;
        let z = if uses_model_front == Some(true) { target.normalized() } else { -target.normalized() };
        let side = up.cross(z);
        let x = if side.is_tiny() { up.any_perpendicular() } else { side }.normalized();
        Ok(Self::from_columns(x, z.cross(x), z))
    }

    pub(super) fn column(self, index: usize) -> Vec3 {
        Vector(self.rows.map(|row| row[index]))
    }

    pub(super) fn transposed(self) -> Self {
        Self { rows: from_fn(|index| self.column(index)) }
    }

    pub(in crate::library) fn apply(self, vector: Vec3) -> Vec3 {
        Vector(self.rows.map(|row| row.dot(vector)))
    }

    pub(super) fn scaled(self, scale: Vec3) -> Self {
        Self { rows: from_fn(|row| self.rows[row] * scale[row]) }
    }

    pub(super) fn scaled_local(self, scale: Vec3) -> Self {
        Self { rows: self.rows.map(|row| row * scale) }
    }

    fn determinant(self) -> f32 {
        let [x, y, z] = self.transposed().rows;
        let minor = |i: usize, j: usize| y[i] * z[j] - y[j] * z[i];
        x[0] * minor(1, 2) - x[1] * minor(0, 2) + x[2] * minor(0, 1)
    }

    pub(super) fn inverse(self) -> Outcome<Self> {
        let [a, b, c] = self.rows;
        let determinant = a.dot(b.cross(c));
        ensure(determinant != 0.0, "a basis whose determinant is zero has no inverse")?;
        Ok(Self::from_columns(b.cross(c), c.cross(a), a.cross(b)).scaled(Vec3::splat(1.0 / determinant)))
    }

    pub(super) fn orthonormalized(self) -> Self {
        let [x, y, z] = self.transposed().rows;
        let x = x.normalized();
        let y = y.without(x).normalized();
        Self::from_columns(x, y, (z.without(x) - y * y.dot(z)).normalized())
    }

    pub(super) fn scale(self) -> Vec3 {
        Vector(self.transposed().rows.map(Vec3::length)) * sign(self.determinant())
    }

    fn is_conformal(self) -> bool {
        let [x, y, z] = self.transposed().rows;
        [y, z].iter().all(|other| is_close(x.length_squared(), other.length_squared()))
            && [x.dot(y), x.dot(z), y.dot(z)].into_iter().all(is_tiny)
    }

    /// Its rotation, without its scale or mirroring.
    pub(super) fn rotation_part(self) -> Outcome<Quaternion> {
        let axes = self.orthonormalized();
        if axes.determinant() < 0.0 { axes.scaled(Vec3::splat(-1.0)) } else { axes }.quaternion()
    }

    /// Shepperd's method, which divides by the largest component.
    pub(super) fn quaternion(self) -> Outcome<Quaternion> {
        let is_rotation = self.is_conformal() && (self.determinant() - 1.0).abs() < UNIT_EPSILON;
        ensure(
            is_rotation,
            "the basis must be a pure rotation; use `orthonormalized()` or `get_rotation_quaternion()`",
        )?;
        let m = self.rows;
        let diagonal = Vector([m[0][0], m[1][1], m[2][2]]);
        let skew = Vector([m[2][1] - m[1][2], m[0][2] - m[2][0], m[1][0] - m[0][1]]);
        let trace = diagonal[0] + diagonal[1] + diagonal[2];
        if trace > 0.0 {
            let root = (trace + 1.0).sqrt();
            return Ok(Quaternion((skew * (0.5 / root)).extend(root * 0.5)));
        }
        let largest = diagonal.best_axis(f32::gt);
        let root = (diagonal[largest] - diagonal[(largest + 1) % 3] - diagonal[(largest + 2) % 3] + 1.0).sqrt();
        let mut parts: Vec4 = (self.column(largest) + m[largest]).extend(skew[largest]) * (0.5 / root);
        parts[largest] = root * 0.5;
        Ok(Quaternion(parts))
    }

    pub(super) fn euler(self, order: Option<i32>) -> Outcome<Vec3> {
        let axes @ [outer, middle, inner] = axes_of(order)?;
        let m = self.rows;
        let parity = if middle == (outer + 1) % 3 { 1.0 } else { -1.0 };
        let entry = m[outer][inner];
        let mut angles = Vec3::zero();
        if entry.abs() < GIMBAL_LOCK {
            let unit = Vec3::unit(middle);
            if matches!(axes, XYZ | YXZ) && m[middle] == unit && self.column(middle) == unit {
                // A rotation around the middle axis alone can be larger than a quarter turn.
                angles[middle] = atan2(parity * entry, m[outer][outer]);
            } else {
                angles[outer] = atan2(-parity * m[middle][inner], m[inner][inner]);
                angles[middle] = asin(parity * entry);
                angles[inner] = atan2(-parity * m[outer][middle], m[outer][outer]);
            }
            return Ok(angles);
        }
        let side = if entry < GIMBAL_LOCK { -1.0 } else { 1.0 };
        angles[middle] = parity * side * FRAC_PI_2;
        match axes {
            XYZ => angles[0] = atan2(m[2][1], m[1][1]),
            XZY => angles[0] = -atan2(m[1][2], m[2][2]),
            YXZ => angles[1] = -side * atan2(m[0][1], m[0][0]),
            YZX => angles[0] = atan2(m[2][1], m[2][2]),
            ZXY => angles[1] = atan2(m[0][2], m[0][0]),
            _ => angles[2] = -atan2(m[0][1], m[1][1]),
        }
        Ok(angles)
    }
}

impl Mul for Basis {
    type Output = Self;

    fn mul(self, other: Self) -> Self {
        let columns = other.transposed();
        Self { rows: self.rows.map(|row| columns.apply(row)) }
    }
}

impl From<Quaternion> for Basis {
    fn from(Quaternion(parts): Quaternion) -> Self {
        let doubled = parts.xyz() * (2.0 / parts.length_squared());
        let [[xx, xy, xz], [_, yy, yz], [_, _, zz], [wx, wy, wz]] = parts.0.map(|part| (doubled * part).0);
        let rows = [
            [1.0 - (yy + zz), xy - wz, xz + wy],
            [xy + wz, 1.0 - (xx + zz), yz - wx],
            [xz - wy, yz + wx, 1.0 - (xx + yy)],
        ];
        Self { rows: rows.map(Vector) }
    }
}

/// It also reads the basis of a `Transform3D`.
impl FromValue for Basis {
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn from_value(e: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        let parts: [f32; 9] = e.floats(value);
        Ok(Self { rows: from_fn(|row| Vector(from_fn(|column| parts[3 * row + column]))) })
    }
}

impl IntoValue for Basis {
    #[cfg_attr(not(debug_assertions), inline(always))]
    fn into_value(self, e: &mut Evaluator<'_>) -> Outcome {
        e.make_floats::<9>(Compound::Basis, from_fn(|at| self.rows[at / 3][at % 3]))
    }
}
