//! Pushes a point out of one or two surfaces. Both clients repeat this file bit for bit.

use super::face::{Point, cross, dot};
use super::step::GAP_M;

/// Below this, a squared length or a determinant is taken for zero.
const TINY: f64 = 1.0 / 1_048_576.0;

/// A push must satisfy `normal · push ≥ depth`. The normal has any length.
#[derive(Clone, Copy)]
pub(super) struct Limit {
    normal: Point,
    depth: f64,
}

impl Limit {
    /// The limit of a surface that is still penetrated by `depth` after the push `from`.
    pub(super) fn new(normal: Point, from: Point, depth: f64) -> Self {
        Self { normal, depth: dot(normal, from) + depth }
    }

    /// The shortest push onto this limit that also satisfies the other. `None` if they leave no room.
    pub(super) fn push(self, other: Option<Self>) -> Option<Point> {
        let a = self.normal;
        let aa = dot(a, a);
        if aa < TINY {
            return None;
        }
        let s = self.depth / aa;
        let Some(Self { normal: b, depth }) = other.filter(|it| s * dot(a, it.normal) < it.depth - GAP_M) else {
            return Some(a.map(|part| part * s));
        };
        let ab = dot(a, b);
        let bb = dot(b, b);
        let determinant = aa * bb - ab * ab;
        let s = (self.depth * bb - depth * ab) / determinant;
        let t = (depth * aa - self.depth * ab) / determinant;
        (determinant >= TINY).then(|| [0, 1, 2].map(|axis| a[axis] * s + b[axis] * t))
    }

    /// The push onto both limits, if they form a gully whose bed is no steeper than `slope`. It has no part along the
    /// bed, so a character can rest there.
    pub(super) fn into_crease(self, other: Self, slope: f64) -> Option<Point> {
        let [a, b] = [self.normal, other.normal];
        let [x, y, z] = cross(a, b);
        let run_sq = x * x + z * z;
        let [a_across, b_across] = [a, b].map(|normal| normal[0] * z - normal[2] * x);
        if run_sq < TINY || y * y > run_sq * slope * slope || a_across <= 0.0 || b_across >= 0.0 {
            return None;
        }
        let across = (self.depth * b[1] - other.depth * a[1]) / run_sq;
        Some([across * z, (other.depth * a_across - self.depth * b_across) / run_sq, -across * x])
    }
}
