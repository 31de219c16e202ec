//! One triangle, as the step and the rays see it.

use marchland_types::exact::Exact;

use super::Kind;

pub(super) type Point = [f64; 3];

pub(super) fn minus(a: Point, b: Point) -> Point {
    [a[0] - b[0], a[1] - b[1], a[2] - b[2]]
}

pub(super) fn dot(a: Point, b: Point) -> f64 {
    a[0] * b[0] + a[1] * b[1] + a[2] * b[2]
}

pub(super) fn cross(a: Point, b: Point) -> Point {
    [a[1] * b[2] - a[2] * b[1], a[2] * b[0] - a[0] * b[2], a[0] * b[1] - a[1] * b[0]]
}

/// Where a sphere that is lowered touches something.
#[derive(Clone, Copy)]
pub(super) struct Touch {
    /// From the sphere's centre, east and south.
    pub(super) offset: [f64; 2],
    pub(super) y: f64,
    pub(super) is_edge: bool,
}

pub(super) struct Face {
    corners: [Point; 3],
    pub(super) kind: Kind,
    pub(super) low: Point,
    pub(super) high: Point,
    /// It points into a solid, and has any length.
    pub(super) normal: Point,
    /// Rise over run. It is infinite for a vertical face.
    pub(super) slope: f64,
}

impl Face {
    /// `None` for a triangle without an area.
    #[inline(always)]
    pub(super) fn new([a, b, c]: [Point; 3], kind: Kind) -> Option<Self> {
        let normal @ [x, y, z] = cross(minus(b, a), minus(c, a));
        let slope = (x * x + z * z).sqrt() / y.abs();
        let low = [
            a[0].exact_min(b[0]).exact_min(c[0]),
            a[1].exact_min(b[1]).exact_min(c[1]),
            a[2].exact_min(b[2]).exact_min(c[2]),
        ];
        let high = [
            a[0].exact_max(b[0]).exact_max(c[0]),
            a[1].exact_max(b[1]).exact_max(c[1]),
            a[2].exact_max(b[2]).exact_max(c[2]),
        ];
        (!slope.is_nan()).then_some(Self { corners: [a, b, c], kind, low, high, normal, slope })
    }

    /// A quick test on its bounding box, seen from above.
    pub(super) fn is_within(&self, x: f64, z: f64, reach: f64) -> bool {
        (self.low[0] < x + reach) & (x - reach < self.high[0]) & (self.low[2] < z + reach) & (z - reach < self.high[2])
    }

    /// The horizontal offset to its nearest point between two heights, which it must overlap.
    pub(super) fn offset_between(&self, x: f64, z: f64, bottom: f64, top: f64) -> [f64; 2] {
        let (mut outline, mut count) = ([[0.0; 3]; 6], 0);
        for edge in 0..3 {
            let (a, b) = (self.corners[edge], self.corners[(edge + 1) % 3]);
            if a[1] < bottom && b[1] < bottom || a[1] > top && b[1] > top {
                continue;
            }
            for end in [a, b] {
                let y = end[1].exact_max(bottom).exact_min(top);
                let share = if y == end[1] { 0.0 } else { (y - end[1]) / (b[1] - a[1]) };
                outline[count] = [end[0] + (b[0] - a[0]) * share, y, end[2] + (b[2] - a[2]) * share];
                count += 1;
            }
        }
        offset_to(&outline[..count], x, z)
    }

    fn plane_at(&self, x: f64, z: f64) -> f64 {
        let [a, n] = [self.corners[0], self.normal];
        a[1] - (n[0] * (x - a[0]) + n[2] * (z - a[2])) / n[1]
    }

    /// The squared horizontal distance to it, the height of its plane at (`x`, `z`), and that of its nearest point.
    pub(super) fn heights(&self, x: f64, z: f64) -> (f64, f64, f64) {
        let [dx, dz] = offset_to(&self.corners, x, z);
        let n = self.normal;
        let plane = self.plane_at(x, z);
        (dx * dx + dz * dz, plane, plane - (n[0] * dx + n[2] * dz) / n[1])
    }

    /// The start and the direction of each edge.
    fn edges(&self) -> [[Point; 2]; 3] {
        let [a, b, c] = self.corners;
        [[a, minus(b, a)], [b, minus(c, b)], [c, minus(a, c)]]
    }

    /// Whether the projection of a point onto its plane is inside it.
    fn covers(&self, at: Point) -> bool {
        let is_inside = |start, end| dot(cross(minus(end, start), minus(at, start)), self.normal) >= 0.0;
        let [a, b, c] = self.corners;
        is_inside(a, b) & is_inside(b, c) & is_inside(c, a)
    }

    /// A quick test of whether its plane is further than `reach` from a line that rises from `bottom`.
    pub(super) fn is_plane_beyond(&self, bottom: Point, length: f64, reach: f64) -> bool {
        let a = dot(self.normal, minus(bottom, self.corners[0]));
        let b = a + self.normal[1] * length;
        a * b > 0.0 && (a * a).exact_min(b * b) > reach * reach * dot(self.normal, self.normal)
    }

    /// A quick test of whether a sphere at or above `centre` stays clear of its plane.
    pub(super) fn is_plane_below(&self, centre: Point, radius: f64) -> bool {
        let side = dot(self.normal, minus(centre, self.corners[0]));
        (side * self.normal[1] >= 0.0) & (side * side > radius * radius * dot(self.normal, self.normal))
    }

    /// `None` if a sphere that is lowered at (`x`, `z`) passes it.
    pub(super) fn touch(&self, x: f64, z: f64, radius: f64) -> Option<Touch> {
        let n = self.normal;
        if n[1] != 0.0 {
            let scale = if n[1] > 0.0 { -radius } else { radius } / dot(n, n).sqrt();
            let offset @ [dx, dz] = [n[0] * scale, n[2] * scale];
            let y = self.plane_at(x + dx, z + dz);
            if self.covers([x + dx, y, z + dz]) {
                return Some(Touch { offset, y, is_edge: false });
            }
        }
        let mut best = None;
        let mut highest = f64::NEG_INFINITY;
        for [start, [ex, ey, ez]] in self.edges() {
            let [ax, az] = [start[0] - x, start[2] - z];
            let run_sq = ex * ex + ez * ez;
            let turn = ax * ez - az * ex;
            // The edge's vertical plane cuts a circle from the sphere, which touches the edge uphill of its centre.
            let room = radius * radius * run_sq - turn * turn;
            if room <= 0.0 {
                continue;
            }
            let along = ey * (room / (run_sq + ey * ey)).sqrt() - (ax * ex + az * ez);
            let share = (along / run_sq).clamp(0.0, 1.0);
            let [dx, y, dz] = [ax + ex * share, start[1] + ey * share, az + ez * share];
            let below_sq = radius * radius - (dx * dx + dz * dz);
            if below_sq > 0.0 && y + below_sq.sqrt() > highest {
                highest = y + below_sq.sqrt();
                best = Some(Touch { offset: [dx, dz], y, is_edge: true });
            }
        }
        best
    }

    /// The offset from a point to its nearest point.
    pub(super) fn offset_from(&self, at: Point) -> Point {
        if self.covers(at) {
            let scale = dot(self.normal, minus(self.corners[0], at)) / dot(self.normal, self.normal);
            return self.normal.map(|part| part * scale);
        }
        let offsets = self.edges().map(|[start, edge]| {
            let start = minus(start, at);
            let share = (-dot(start, edge) / dot(edge, edge)).clamp(0.0, 1.0);
            [0, 1, 2].map(|axis| start[axis] + edge[axis] * share)
        });
        offsets.into_iter().fold(offsets[0], |best, it| if dot(it, it) < dot(best, best) { it } else { best })
    }

    /// The share of `by` at which a ray hits either side (Möller and Trumbore, 1997).
    pub(super) fn hit(&self, from: Point, by: Point) -> Option<f64> {
        // No ray may slip between two neighbours.
        const SLACK: f64 = 1e-9;
        let [a, b, c] = self.corners;
        let (offset, facing) = (minus(from, a), -dot(by, self.normal));
        let (across, share) = (cross(offset, by), dot(offset, self.normal) / facing);
        let (u, v) = (dot(minus(c, a), across) / facing, -dot(minus(b, a), across) / facing);
        (u >= -SLACK && v >= -SLACK && u + v <= 1.0 + SLACK && (0.0..=1.0).contains(&share)).then_some(share)
    }
}

/// The offset from (`x`, `z`) to the nearest point of a convex outline, seen from above.
fn offset_to(outline: &[Point], x: f64, z: f64) -> [f64; 2] {
    let (mut nearest, mut nearest_sq, mut left, mut right) = ([0.0; 2], f64::INFINITY, 0.0, 0.0);
    let last = outline[outline.len() - 1];
    let (mut ax, mut az) = (last[0] - x, last[2] - z);
    for corner in outline {
        let (bx, bz) = (corner[0] - x, corner[2] - z);
        let (ex, ez, turn) = (bx - ax, bz - az, ax * bz - az * bx);
        *if turn > 0.0 { &mut left } else { &mut right } += turn.abs();
        let along = -(ax * ex + az * ez);
        let share = if along > 0.0 { (along / (ex * ex + ez * ez)).exact_min(1.0) } else { 0.0 };
        let (px, pz) = (ax + ex * share, az + ez * share);
        if px * px + pz * pz < nearest_sq {
            (nearest, nearest_sq) = ([px, pz], px * px + pz * pz);
        }
        (ax, az) = (bx, bz);
    }
    // A vertical face has no inside, whatever rounding makes of its turns.
    if (left == 0.0 || right == 0.0) && left + right > 1e-7 { [0.0; 2] } else { nearest }
}
