//! Moves an upright cylinder: the character of side views, and of levels of version 1. Both clients repeat this file
//! bit for bit.
//!
//! Anything between its knee and its head pushes it sideways, and it stands on the highest gentle face below its knee.

use marchland_types::exact::Exact;

use super::Kind;
use super::face::Point;
use super::step::{Figure, GAP_M, ONE_WAY_M, PUSHES_MAX, Phase, offset_to, rounded};

impl Figure<'_> {
    /// `wanted` is the height that the shift leads to.
    pub(super) fn shift_cylinder(&mut self, dx: f64, dz: f64, wanted: f64) -> bool {
        let level = self.level;
        let radius = level.radius;
        let [x0, y0, z0] = self.feet;
        let [low, high] = level.bounds;
        let lowest = if self.phase == Phase::Standing { y0 - self.knee } else { wanted };
        let (mut x, mut y, mut z) = (x0 + dx, y0, z0 + dz);
        for _ in 0..PUSHES_MAX {
            x = rounded(x.exact_max(low[0] + radius).exact_min(high[0] - radius));
            z = if level.is_side_view {
                0.0
            } else {
                rounded(z.exact_max(low[2] + radius).exact_min(high[2] - radius))
            };
            if (x - x0) * (x - x0) + (z - z0) * (z - z0) > radius * radius {
                return false;
            }
            self.gather(x, z, [dx, dz]);
            let (mut wall, mut floor) = (self.wall([x, y, z]), None);
            if wall.is_none() {
                floor = self.floor(x, z, lowest, dx.abs());
                let next = floor.map_or(wanted, rounded);
                wall = if next == y { None } else { self.wall([x, next, z]) };
                y = next;
            }
            let Some([wx, wz]) = wall else {
                self.arrive([x, y, z], floor.is_some());
                return true;
            };
            let distance = (wx * wx + wz * wz).sqrt();
            if distance < GAP_M {
                return false;
            }
            let push = (radius + GAP_M - distance) / distance;
            (x, z) = (x - wx * push, z - wz * push);
        }
        false
    }

    /// Raises the knee only for the slopes that it stands on.
    pub(super) fn find_cylinder_knee(&mut self) {
        let level = self.level;
        let [x, y, z] = self.feet;
        self.knee = level.step;
        if level.knee_on(level.slope) > level.step {
            self.gather(x, z, [0.0; 2]);
            for face in self.nearby.faces.iter().filter(|face| face.slope <= level.slope) {
                let (distance_sq, _, nearest) = face.heights(x, z);
                if distance_sq < level.radius * level.radius && (nearest - y).abs() <= level.step {
                    self.knee = self.knee.exact_max(level.knee_on(face.slope));
                }
            }
        }
    }

    /// The offset to the nearest thing that reaches into the character at this place.
    fn wall(&self, [x, y, z]: Point) -> Option<[f64; 2]> {
        let (radius, top) = (self.level.radius, y + self.level.height);
        let mut nearest = (radius * radius, 0.0, 0.0);
        let mut consider = |[dx, dz]: [f64; 2]| {
            if (dx * dx + dz * dz, dx, dz) < nearest {
                nearest = (dx * dx + dz * dz, dx, dz);
            }
        };
        for face in &self.nearby.faces {
            // The feet must not sink into a steep hillside. The bevel of a stair is too small for that.
            let is_hillside = face.slope > self.level.slope && face.high[1] - face.low[1] > radius / 2.0;
            let bottom = y + if is_hillside { self.knee.exact_min(radius * face.slope) } else { self.knee };
            let is_level = face.high[1] > bottom && face.low[1] < top;
            if is_level && face.kind != Kind::OneWay && face.is_within(x, z, radius + GAP_M) {
                consider(face.offset_between(x, z, bottom, top));
            }
        }
        for block in self.blocks.iter().filter(|block| self.is_level_with(block, y)) {
            consider(offset_to(block, x, z));
        }
        (nearest.0 < radius * radius).then_some([nearest.1, nearest.2])
    }

    /// The height at which the character would stand, from `lowest` up to its knee. `run` is its shift along x.
    fn floor(&mut self, x: f64, z: f64, lowest: f64, run: f64) -> Option<f64> {
        let (radius, y) = (self.level.radius, self.feet[1]);
        let (mut highest, mut overhang_sq) = (f64::NEG_INFINITY, f64::INFINITY);
        let mut consider = |distance_sq: f64, height: f64| {
            if distance_sq < radius * radius && lowest <= height && height <= y + self.knee {
                (highest, overhang_sq) = (highest.exact_max(height), overhang_sq.exact_min(distance_sq));
            }
        };
        for face in &self.nearby.faces {
            if face.slope <= self.level.slope && face.low[1] <= y + self.knee && face.is_within(x, z, radius + GAP_M) {
                // The lower one keeps the feet on a slope, and still lifts them onto a stair that the rim touches.
                let (distance_sq, plane, nearest) = face.heights(x, z);
                let height = plane.exact_min(nearest);
                let comes_from_above = self.phase == Phase::Falling && height <= y + ONE_WAY_M + run * face.slope;
                if face.kind != Kind::OneWay || self.phase == Phase::Standing || comes_from_above {
                    consider(distance_sq, height);
                }
            }
        }
        for block in &self.blocks {
            let [dx, dz] = offset_to(block, x, z);
            consider(dx * dx + dz * dz, block[1][1]);
        }
        self.cylinder_overhang_sq = overhang_sq;
        highest.is_finite().then_some(highest)
    }
}
