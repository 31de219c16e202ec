//! `Rect2`, `Rect2i` and `AABB`.

use std::array::from_fn;

use super::native::{FromValue, IntoValue, MATRIX_STEPS, narrow, natives};
use super::plane::Plane;
use super::vector::{Ints, Scalar, Vec2, Vec3, Vec4, Vector};
use crate::library::Table;
use crate::library::math::{max, min};
use crate::run::{Evaluator, Outcome, Value, ensure};
use crate::types::Compound;

pub(super) const CORNERS: usize = 8;
/// A ray ends at this multiple of its direction.
const RAY_REACH: f32 = 1e20;

#[derive(Clone, Copy)]
pub(super) struct Bounds<T, const N: usize> {
    pub(super) position: Vector<T, N>,
    pub(super) size: Vector<T, N>,
}

pub(super) type Rect2 = Bounds<f32, 2>;
pub(super) type Rect2i = Bounds<i64, 2>;
pub(super) type Aabb = Bounds<f32, 3>;

/// An argument whose size is not negative, and whose end fits into its components.
#[derive(Clone, Copy)]
struct Valid<B>(B);

pub(super) const OF_RECT2: Table = natives! {
    "abs() -> Self" => |it: Rect2| it.flipped(f32::abs),
    "get_center() -> Vector2" => Rect2::center,
    "get_area() -> float" => |it: Rect2| it.size[0] * it.size[1],
    "get_support(Vector2) -> Vector2" => Rect2::support,
    "has_area() -> bool" => Rect2::has_content,
    "has_point(Vector2) -> bool" => Valid::<Rect2>::has_point,
    "is_finite() -> bool" => Vec4::is_finite,
    "is_equal_approx(Self) -> bool" => Vec4::is_close,
    "intersects(Self, bool?) -> bool" => |it: Valid<Rect2>, other: Valid<Rect2>, with_borders: Option<bool>| {
        if with_borders == Some(true) { it.touches(other) } else { it.overlaps(other) }
    },
    "encloses(Self) -> bool" => Valid::<Rect2>::encloses,
    "intersection(Self) -> Self" => Valid::<Rect2>::intersection,
    "merge(Self) -> Self" => |it: Valid<Rect2>, other: Valid<Rect2>| other.merge(it),
    "expand(Vector2) -> Self" => |Valid(it): Valid<Rect2>, point: Vec2| it.expand(point),
    "grow(float) -> Self" => Rect2::grow,
    "grow_side(int, float) -> Self" => Rect2::grow_side,
    "grow_individual(float, float, float, float) -> Self" => |it: Rect2, left: f32, top: f32, right: f32, bottom: f32| {
        it.grow_sides([left, top, right, bottom])
    },
};

pub(super) const OF_RECT2I: Table = natives! {
    "abs() -> Self" => |it: Rect2i| it.flipped(i64::abs),
    "get_center() -> Vector2i" => |it: Rect2i| it.position + it.size / 2,
    "get_area() -> int" => |it: Rect2i| narrow(it.size[0] * it.size[1]).map(i64::from),
    "has_area() -> bool" => Rect2i::has_content,
    "has_point(Vector2i) -> bool" => Valid::<Rect2i>::has_point,
    "intersects(Self) -> bool" => Valid::<Rect2i>::overlaps,
    "encloses(Self) -> bool" => Valid::<Rect2i>::encloses,
    "intersection(Self) -> Self" => Valid::<Rect2i>::intersection,
    "merge(Self) -> Self" => Valid::<Rect2i>::merge,
    "expand(Vector2i) -> Self" => |Valid(it): Valid<Rect2i>, point: Ints<2>| it.expand(point),
    "grow(int) -> Self" => |it: Rect2i, amount: i32| it.grow(amount.into()),
    "grow_side(int, int) -> Self" => |it: Rect2i, side: i32, amount: i32| it.grow_side(side, amount.into()),
    "grow_individual(int, int, int, int) -> Self" => |it: Rect2i, left: i32, top: i32, right: i32, bottom: i32| {
        it.grow_sides([left, top, right, bottom].map(i64::from))
    },
};

pub(super) const OF_AABB: Table = natives! {
    "abs() -> Self" => |it: Aabb| it.flipped(f32::abs),
    "get_center() -> Vector3" => Aabb::center,
    "get_volume() -> float" => |it: Aabb| it.size[0] * it.size[1] * it.size[2],
    "get_support(Vector3) -> Vector3" => Aabb::support,
    "get_endpoint(int) -> Vector3" => |it: Aabb, index: i32| {
        ensure((0..CORNERS as i32).contains(&index), "the index of a corner must be 0 to 7")?;
        Ok(it.corner(index as usize))
    },
    "get_longest_axis() -> Vector3" => |it: Aabb| Vec3::unit(it.size.best_axis(f32::gt)),
    "get_longest_axis_index() -> int" => |it: Aabb| it.size.best_axis(f32::gt),
    "get_longest_axis_size() -> float" => |it: Aabb| it.size[it.size.best_axis(f32::gt)],
    "get_shortest_axis() -> Vector3" => |it: Aabb| Vec3::unit(it.size.best_axis(f32::lt)),
    "get_shortest_axis_index() -> int" => |it: Aabb| it.size.best_axis(f32::lt),
    "get_shortest_axis_size() -> float" => |it: Aabb| it.size[it.size.best_axis(f32::lt)],
    "has_volume() -> bool" => Aabb::has_content,
    "has_surface() -> bool" => |it: Aabb| it.size.any(Vec3::zero(), f32::gt),
    "has_point(Vector3) -> bool" => |Valid(it): Valid<Aabb>, point: Vec3| {
        !point.any(it.position, f32::lt) && !point.any(it.end(), f32::gt)
    },
    "is_finite() -> bool" => Vector::<f32, 6>::is_finite,
    "is_equal_approx(Self) -> bool" => Vector::<f32, 6>::is_close,
    "intersects(Self) -> bool" => Valid::<Aabb>::overlaps,
    "intersects_plane(Plane) -> bool" [MATRIX_STEPS] => |it: Aabb, plane: Plane| {
        let above = (0..CORNERS).filter(|index| plane.distance_to(it.corner(*index)) > 0.0).count();
        (1..CORNERS).contains(&above)
    },
    "intersects_segment(Vector3, Vector3) -> Variant" [MATRIX_STEPS] => Valid::hit_by_segment,
    "intersects_ray(Vector3, Vector3) -> Variant" [MATRIX_STEPS] => Valid::hit_by_ray,
    "encloses(Self) -> bool" => Valid::<Aabb>::encloses,
    "intersection(Self) -> Self" => |it: Valid<Aabb>, other: Valid<Aabb>| {
        if it.touches(other) { it.common(other) } else { Aabb::at(Vec3::zero()) }
    },
    "merge(Self) -> Self" => Valid::<Aabb>::merge,
    "expand(Vector3) -> Self" => |Valid(it): Valid<Aabb>, point: Vec3| it.expand(point),
    "grow(float) -> Self" => Aabb::grow,
};

impl<T: Scalar, const N: usize> Bounds<T, N> {
    pub(super) fn new(position: Vector<T, N>, size: Vector<T, N>) -> Self {
        Self { position, size }
    }

    pub(super) fn at(position: Vector<T, N>) -> Self {
        Self { position, size: Vector::zero() }
    }

    pub(super) fn between(position: Vector<T, N>, end: Vector<T, N>) -> Self {
        Self { position, size: end - position }
    }

    pub(super) fn end(self) -> Vector<T, N> {
        self.position + self.size
    }

    pub(super) fn expand(self, point: Vector<T, N>) -> Self {
        Self::between(point.min(self.position), point.max(self.end()))
    }

    /// The last axis is the lowest bit of the index.
    pub(super) fn corner(self, index: usize) -> Vector<T, N> {
        let end = self.end();
        Vector(from_fn(|axis| if index >> (N - 1 - axis) & 1 == 1 { end[axis] } else { self.position[axis] }))
    }

    fn support(self, direction: Vector<T, N>) -> Vector<T, N> {
        let end = self.end();
        Vector(from_fn(|axis| if direction[axis] > T::default() { end[axis] } else { self.position[axis] }))
    }

    fn has_content(self) -> bool {
        self.size.all(Vector::zero(), T::gt)
    }

    fn flipped(self, abs: fn(T) -> T) -> Self {
        Self::new(self.position + self.size.min(Vector::zero()), self.size.map(abs))
    }

    fn grow(self, amount: T) -> Self {
        Self::new(self.position - amount, self.size + (amount + amount))
    }

    fn checked(self) -> Outcome<Valid<Self>> {
        ensure(!self.size.any(Vector::zero(), T::lt), "the size cannot be negative; call `abs()` first")?;
        Ok(Valid(self))
    }
}

impl<T: Scalar> Bounds<T, 2> {
    fn grow_sides(self, [left, top, right, bottom]: [T; 4]) -> Self {
        Self::new(self.position - Vector([left, top]), self.size + Vector([left + right, top + bottom]))
    }

    fn grow_side(self, side: i32, amount: T) -> Self {
        self.grow_sides(from_fn(|at| if at as i32 == side { amount } else { T::default() }))
    }
}

impl<const N: usize> Bounds<f32, N> {
    fn center(self) -> Vector<f32, N> {
        self.position + self.size * 0.5
    }
}

impl<T: Scalar, const N: usize> Valid<Bounds<T, N>> {
    fn has_point(self, point: Vector<T, N>) -> bool {
        !point.any(self.0.position, T::lt) && !point.any(self.0.end(), T::ge)
    }

    fn overlaps(self, Self(other): Self) -> bool {
        !self.0.position.any(other.end(), T::ge) && !self.0.end().any(other.position, T::le)
    }

    fn touches(self, Self(other): Self) -> bool {
        !self.0.position.any(other.end(), T::gt) && !self.0.end().any(other.position, T::lt)
    }

    fn encloses(self, Self(other): Self) -> bool {
        self.0.position.all(other.position, T::le) && self.0.end().all(other.end(), T::ge)
    }

    fn merge(self, Self(other): Self) -> Bounds<T, N> {
        Bounds::between(self.0.position.min(other.position), self.0.end().max(other.end()))
    }

    fn common(self, Self(other): Self) -> Bounds<T, N> {
        Bounds::between(self.0.position.max(other.position), self.0.end().min(other.end()))
    }

    fn intersection(self, other: Self) -> Bounds<T, N> {
        if self.overlaps(other) { other.common(self) } else { Bounds::at(Vector::zero()) }
    }
}

impl Valid<Aabb> {
    /// The first point of the segment within the box.
    fn hit_by_segment(self, from: Vec3, to: Vec3) -> Option<Vec3> {
        let mut enters = 0.0;
        let mut leaves = 1.0;
        for axis in 0..3 {
            // Mirroring an axis is exact, and leaves only the case of a rising segment.
            let ends = [from[axis], to[axis], self.0.position[axis], self.0.end()[axis]];
            let [start, stop, low, high] =
                if ends[0] < ends[1] { ends } else { [-ends[0], -ends[1], -ends[3], -ends[2]] };
            if start > high || stop < low {
                return None;
            }
            if start < low {
                enters = max((low - start) / (stop - start), enters);
            }
            if stop > high {
                leaves = min((high - start) / (stop - start), leaves);
            }
        }
        (leaves >= enters).then(|| from + (to - from) * enters)
    }

    /// The first point of the ray within the box.
    fn hit_by_ray(self, from: Vec3, direction: Vec3) -> Option<Vec3> {
        let [low, high] = [self.0.position, self.0.end()];
        let mut enters = -RAY_REACH;
        let mut leaves = RAY_REACH;
        let mut face = 0;
        for axis in 0..3 {
            if direction[axis] == 0.0 {
                if from[axis] < low[axis] || from[axis] > high[axis] {
                    return None;
                }
                continue;
            }
            let [a, b] = [low, high].map(|side| (side[axis] - from[axis]) / direction[axis]);
            let [near, far] = if a > b { [b, a] } else { [a, b] };
            if near >= enters {
                enters = near;
                face = axis;
            }
            leaves = min(far, leaves);
        }
        if leaves < 0.0 || enters > leaves {
            return None;
        }
        if enters < 0.0 {
            return Some(from);
        }
        // The point must be on the face despite rounding.
        let mut hit = from + direction * enters;
        hit[face] = if direction[face] >= 0.0 { low[face] } else { high[face] };
        Some(hit)
    }
}

impl FromValue for Rect2 {
    #[inline]
    fn from_value(e: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        let [x, y, width, height] = e.floats(value);
        Ok(Self::new(Vector([x, y]), Vector([width, height])))
    }
}

impl FromValue for Rect2i {
    #[inline]
    fn from_value(e: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        let [x, y, width, height] = e.ints(value).map(i64::from);
        Ok(Self::new(Vector([x, y]), Vector([width, height])))
    }
}

impl FromValue for Aabb {
    #[inline]
    fn from_value(e: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        let [x, y, z, width, height, depth] = e.floats(value);
        Ok(Self::new(Vector([x, y, z]), Vector([width, height, depth])))
    }
}

impl<const N: usize> FromValue for Valid<Bounds<f32, N>>
where
    Bounds<f32, N>: FromValue,
{
    #[inline]
    fn from_value(e: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        Bounds::<f32, N>::from_value(e, value)?.checked()
    }
}

impl FromValue for Valid<Rect2i> {
    #[inline]
    fn from_value(e: &mut Evaluator<'_>, value: Value) -> Outcome<Self> {
        let rect = Rect2i::from_value(e, value)?;
        narrow(rect.end()[0].max(rect.end()[1]))?;
        rect.checked()
    }
}

impl IntoValue for Rect2 {
    #[inline]
    fn into_value(self, e: &mut Evaluator<'_>) -> Outcome {
        e.make_floats(Compound::Rect2, [self.position[0], self.position[1], self.size[0], self.size[1]])
    }
}

impl IntoValue for Rect2i {
    #[inline]
    fn into_value(self, e: &mut Evaluator<'_>) -> Outcome {
        let [[x, y], [width, height]] = [self.position.0, self.size.0];
        e.make_ints(Compound::Rect2i, [narrow(x)?, narrow(y)?, narrow(width)?, narrow(height)?])
    }
}

impl IntoValue for Aabb {
    #[inline]
    fn into_value(self, e: &mut Evaluator<'_>) -> Outcome {
        let [[x, y, z], [width, height, depth]] = [self.position.0, self.size.0];
        e.make_floats(Compound::Aabb, [x, y, z, width, height, depth])
    }
}
