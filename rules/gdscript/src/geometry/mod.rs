//! The algorithms of `Geometry2D`. They give Godot's results bit for bit, so the precision and the order of each
//! floating-point operation matter. Those whose work is not constant charge for it before they do it.

pub(crate) mod atlas;
pub(crate) mod clipping;
pub(crate) mod convex;
pub(crate) mod offset;
pub(crate) mod polygons;
pub(crate) mod segments;
pub(crate) mod triangles;
mod wide;

use glam::Vec2;

/// Godot's tolerance for comparing coordinates.
const EPSILON: f32 = 0.00001;

/// Each corner of a polygon with the next one.
fn edges<T: Copy>(polygon: &[T]) -> impl Iterator<Item = (T, T)> {
    polygon.iter().copied().zip(polygon.iter().copied().cycle().skip(1))
}

/// Positive if the way from `a` through `b` to `c` turns from the x axis towards the y axis.
fn turn(a: Vec2, b: Vec2, c: Vec2) -> f32 {
    (b - a).perp_dot(c - a)
}

/// The steps for sorting `count` items.
fn sorting_steps(count: usize) -> usize {
    count * (2 + count.max(1).ilog2() as usize) / 2
}
