//! Rays, distances and free places in a level.

use marchland_types::exact::Exact;

use super::face::{Face, Point, dot, minus};
use super::step::{Figure, Phase, rounded};
use super::{Block, Kind, Level, Pose, STEP_MS};

/// Two places with a floor between them count as at least this far apart, which is beyond any reach of a hand.
pub const THROUGH_FLOOR_M: f32 = 10.5;
/// A ray reads the index in pieces of this length.
const PIECE_M: f64 = 4.0;
/// A ray ignores what is this near to its ends, such as the floor that it starts on.
const END_M: f64 = 0.01;
/// A fall through the tallest level at the weakest gravity takes fewer steps.
const FALL_STEPS_MAX: usize = 16_000;

pub(crate) fn distance(a: [f32; 3], b: [f32; 3]) -> f32 {
    let by = minus(a.map(f64::from), b.map(f64::from));
    dot(by, by).sqrt() as f32
}

/// The shares of a ray between which it is in a block.
fn crossing([low, high]: &Block, from: Point, by: Point) -> Option<[f64; 2]> {
    let [enters, leaves] = (0..3).fold([0.0_f64, 1.0], |[enters, leaves], axis| {
        let [a, b] = [low[axis] - 1e-9, high[axis] + 1e-9].map(|side| (side - from[axis]) / by[axis]);
        [enters.exact_max(a.exact_min(b)), leaves.exact_min(a.exact_max(b))]
    });
    (enters <= leaves).then_some([enters, leaves])
}

impl Level {
    fn point(&self, at: [f32; 3]) -> Point {
        let [x, y, z] = at.map(f64::from);
        if self.is_side_view { [x, -z, 0.0] } else { [x, y, z] }
    }

    /// Whether a position is within the level's bounds.
    #[must_use]
    pub fn contains(&self, at: [f32; 3]) -> bool {
        let (feet, [low, high]) = (self.feet(at), self.bounds);
        at[1].is_finite() && (0..3).all(|axis| (low[axis]..=high[axis]).contains(&feet[axis]))
    }

    /// Whether a body has fallen to the bottom.
    #[must_use]
    pub fn is_out(&self, at: [f32; 3]) -> bool {
        self.feet(at)[1] <= self.bounds[0][1] + END_M
    }

    /// The share of the way, from 0 to 1, at which a ray first hits something. It passes one-way platforms.
    #[must_use]
    pub fn ray(&self, from: [f32; 3], to: [f32; 3], blocks: &[Block]) -> f32 {
        let (from, to) = (self.point(from), self.point(to));
        let blocked = blocks.iter().filter_map(|block| Some(crossing(block, from, minus(to, from))?[0]));
        blocked.fold(self.first_hit(from, to, f64::INFINITY), f64::exact_min) as f32
    }

    fn first_hit(&self, from: Point, to: Point, slope_max: f64) -> f64 {
        let (by, mut nearest) = (minus(to, from), 1.0_f64);
        let (length, [low, high]) = (dot(by, by).sqrt(), self.bounds);
        let inside = crossing(&[low, [high[0], high[1] + self.height, high[2]]], from, by);
        if length.is_nan() || length >= 1e7 {
            return 0.0;
        }
        let Some([first, last]) = inside else { return 1.0 };
        let pieces = ((last - first) * length / PIECE_M).floor() + 1.0;
        for piece in 0..pieces as u32 {
            let shares = [piece, piece + 1].map(|it| first + (last - first) * f64::from(it) / pieces);
            if nearest < shares[0] {
                break;
            }
            let [a, b] = shares.map(|share| [0, 1, 2].map(|axis| from[axis] + by[axis] * share));
            let low = [0, 1, 2].map(|axis| a[axis].exact_min(b[axis]) - END_M);
            self.index.each_face([low, [0, 1, 2].map(|axis| a[axis].exact_max(b[axis]) + END_M)], &mut |face| {
                let hit = face.hit(from, by).filter(|share| share.exact_min(1.0 - share) * length > END_M);
                if let Some(share) = hit
                    && face.kind != Kind::OneWay
                    && face.slope <= slope_max
                {
                    nearest = nearest.exact_min(share);
                }
            });
        }
        nearest
    }

    /// A point above another, or just below the ceiling.
    fn raised(&self, at @ [x, y, z]: Point, by: f64) -> Point {
        [x, y + 0.0.exact_max(by * self.first_hit(at, [x, y + by, z], f64::INFINITY) - 2.0 * END_M), z]
    }

    /// The point from which a body sees, and at which it is seen.
    #[must_use]
    pub fn chest(&self, at: [f32; 3]) -> [f32; 3] {
        if self.is_side_view { at } else { self.position(self.raised(self.feet(at), 0.7 * self.height)) }
    }

    /// The straight distance between two bodies, but at least [`THROUGH_FLOOR_M`] if a floor is between them.
    #[must_use]
    pub fn separation(&self, a: [f32; 3], b: [f32; 3], blocks: &[Block]) -> f32 {
        let (straight, a, b) = (distance(a, b), self.point(a), self.point(b));
        let (lower, upper) = if a[1] < b[1] { (a, b) } else { (b, a) };
        let may_be_divided = straight < THROUGH_FLOOR_M && upper[1] - lower[1] > END_M;
        if may_be_divided && self.has_floor_between(lower, upper, blocks) { THROUGH_FLOOR_M } else { straight }
    }

    /// Looks from the eyes of one to the waist of the other, so that a crate or a staircase does not count.
    fn has_floor_between(&self, lower @ [x, y, z]: Point, upper: Point, blocks: &[Block]) -> bool {
        let (half, centre) = (self.height / 2.0, if self.is_side_view { self.height / 2.0 } else { 0.0 });
        let eyes = || self.raised(upper, self.height - centre);
        let is_trapdoor = |[low, high]: &&Block| low[1] > y + END_M && high[1] < upper[1] + END_M;
        if blocks.iter().filter(is_trapdoor).any(|block| crossing(block, lower, minus(eyes(), lower)).is_some()) {
            return true;
        }
        let mut waist = self.raised(lower, half);
        let is_covered = waist[1] < y + half - 3.0 * END_M;
        let is_buried = is_covered && self.is_buried(lower);
        if is_buried {
            waist[1] = y + half;
        }
        // At much the same height, a lamp under the ceiling is on another storey, but a coin under a table is not.
        let is_over_room = || self.floors([x as f32, z as f32]).into_iter().any(|floor| self.feet(floor)[1] < y - half);
        let is_below = upper[1] - y > 0.4 || is_covered && !is_buried && is_over_room();
        is_below && self.first_hit(eyes(), waist, self.slope) < 1.0
    }

    /// Whether a point is inside a solid, or under the lowest surface. Markers are often a little too deep.
    fn is_buried(&self, [x, y, z]: Point) -> bool {
        let mut lowest = (f64::INFINITY, false);
        self.each_above([x, self.bounds[0][1], z], |face, at| {
            if (at, face.kind == Kind::Surface) < lowest {
                lowest = (at, face.kind == Kind::Surface);
            }
        });
        lowest.0 > y + END_M && lowest.1 || self.is_in_solid([x, y - END_M, z]) && self.is_in_solid([x, y + END_M, z])
    }

    fn is_in_solid(&self, at: Point) -> bool {
        let mut depth = 0;
        self.each_above(at, |face, _| depth -= i32::from(face.kind == Kind::Solid) * face.normal[1].signum() as i32);
        depth > 0
    }

    /// Calls `each` with every face above a point, and the height at which it is there.
    fn each_above(&self, [x, y, z]: Point, mut each: impl FnMut(&Face, f64)) {
        // Beside the round numbers, where the edges of two triangles would both count.
        let (from, up) = ([x + 0.000_137, y, z + 0.000_000_731], 200_000.0);
        self.index.each_face([from, [from[0], y + up, from[2]]], &mut |face| {
            face.hit(from, [0.0, up, 0.0]).into_iter().for_each(|share| each(&face, y + up * share));
        });
    }

    /// Where a character comes to be that is put at a position: it is pushed off walls, and lifted out of the floor.
    #[must_use]
    pub fn fit(&self, at: [f32; 3], blocks: &[Block]) -> Option<Pose> {
        let (pose, y) = (self.fit_feet(at, blocks), self.feet(at)[1]);
        if !self.is_side_view || !self.contains(at) || pose.is_some_and(|pose| pose.rise.is_none()) {
            return pose;
        }
        // A position in a side view is a body's centre, but designers put their points on the floor.
        let is_meant = |floor: &[f32; 3]| (y..y + self.height / 2.0 + self.step).contains(&self.feet(*floor)[1]);
        self.floors([at[0], at[2]]).into_iter().rfind(is_meant).and_then(|floor| self.fit_feet(floor, blocks)).or(pose)
    }

    fn fit_feet(&self, at: [f32; 3], blocks: &[Block]) -> Option<Pose> {
        let mut body = Figure::new(self, self.feet(at), blocks);
        if !self.contains(at) {
            return None;
        }
        // A capsule that falls would slide off the edge of a stair.
        let stands = self.is_capsule() && body.shift([0.0; 3]) && body.phase == Phase::Standing;
        if !stands || body.feet[1] < self.feet(at)[1] - END_M {
            body.feet = self.feet(at);
            body.phase = Phase::Falling;
            if !body.shift([0.0; 3]) {
                return None;
            }
        }
        if body.blocked_by().is_some() {
            return None;
        }
        let aloft = body.feet;
        if body.phase != Phase::Standing {
            body.shift([0.0, -END_M, 0.0]);
        }
        let stands = body.phase == Phase::Standing;
        let feet @ [x, y, z] = if stands { body.feet } else { aloft };
        let pose = Pose { position: self.position(feet), rise: (!stands).then_some(0.0) };
        (!self.is_in_solid([x, y + self.height - END_M, z])).then_some(pose)
    }

    /// Whether a character fits at a position without being pushed aside. It may be in the air.
    #[must_use]
    pub fn has_room(&self, at: [f32; 3], blocks: &[Block]) -> bool {
        let is_near = |[x, _, z]: Point| (x - self.feet(at)[0]).abs().exact_max((z - self.feet(at)[2]).abs()) < END_M;
        self.fit(at, blocks).is_some_and(|pose| is_near(self.feet(pose.position)))
    }

    /// Where a character would land from a position. `None` if it does not fit there, or would fall out.
    #[must_use]
    pub fn landing(&self, at: [f32; 3], blocks: &[Block]) -> Option<[f32; 3]> {
        let mut pose = self.fit(at, blocks)?;
        for _ in 0..FALL_STEPS_MAX {
            if pose.rise.is_none() || self.is_out(pose.position) {
                break;
            }
            pose = self.step(pose, [0.0; 2], 0.0, STEP_MS, false, blocks);
        }
        pose.rise.is_none().then_some(pose.position)
    }

    /// The positions at which a character can stand at a place (east, south), the highest first.
    #[must_use]
    pub fn floors(&self, [x, z]: [f32; 2]) -> Vec<[f32; 3]> {
        let ([x, _, z], mut heights) = (self.feet([x, 0.0, z]), Vec::new());
        self.each_above([x, self.bounds[0][1], z], |face, y| heights.extend((face.slope <= self.slope).then_some(y)));
        heights.sort_by(|a, b| b.total_cmp(a));
        heights.dedup_by(|lower, higher| *higher - *lower < self.step);
        let poses = heights.into_iter().filter_map(|y| self.fit_feet(self.position([x, rounded(y), z]), &[]));
        let mut floors = Vec::from_iter(poses.filter(|pose| pose.rise.is_none()).map(|pose| pose.position));
        floors.dedup();
        floors
    }

    /// The place to stand that is nearest to a position, and up to `within_m` to its side. A difference in height
    /// counts twice, which prefers the same storey.
    #[must_use]
    pub fn nearest_floor(&self, at: [f32; 3], within_m: f32) -> Option<[f32; 3]> {
        let cost = |to: [f32; 3]| f64::from(distance(at, to)) + (self.feet(to)[1] - self.feet(at)[1]).abs();
        let mut best = None;
        for ring in 0..=(within_m * 2.0) as i32 {
            if best.is_some_and(|best| cost(best) <= f64::from(ring) / 2.0) {
                break;
            }
            let square = (-ring..=ring).flat_map(|x| (-ring..=ring).map(move |z| (x, z)));
            let rim = square.filter(|(x, z)| x.abs().max(z.abs()) == ring && (*z == 0 || !self.is_side_view));
            let floors = rim.flat_map(|(x, z)| self.floors([at[0] + x as f32 / 2.0, at[2] + z as f32 / 2.0]));
            best = best.into_iter().chain(floors).min_by(|a, b| cost(*a).total_cmp(&cost(*b)));
        }
        best
    }

    /// The floor below a position, or else one within 2 m.
    #[must_use]
    pub fn floor_near(&self, at: [f32; 3], blocks: &[Block]) -> Option<[f32; 3]> {
        let beside = || self.nearest_floor(at, 2.0).filter(|floor| distance(at, *floor) <= 2.0);
        self.contains(at).then(|| self.landing(at, blocks).or_else(beside)).flatten()
    }

    /// Walks by up to a kilometre (east, south) at once, without time to fall.
    #[must_use]
    pub fn slide(&self, pose: Pose, by: [f32; 2], blocks: &[Block]) -> Pose {
        let still = Pose { rise: pose.rise.map(|rise| rise.clamp(0.0, 0.2)), ..pose };
        let mut body = Figure::new(self, self.feet(pose.position), blocks);
        let moved = self.step_figure(&mut body, still, by.map(|part| part.clamp(-1000.0, 1000.0)), 1000.0, 1, false);
        Pose { rise: pose.rise.or(moved.rise), ..moved }
    }

    pub(crate) fn is_blocked(&self, at: [f32; 3], blocks: &[Block]) -> bool {
        !blocks.is_empty() && Figure::new(self, self.feet(at), blocks).blocked_by().is_some()
    }

    pub(crate) fn way_out(&self, pose: Pose, blocks: &[Block]) -> Option<Pose> {
        let blocked_by = |pose: &Pose| Figure::new(self, self.feet(pose.position), blocks).blocked_by();
        let (door @ [low, high], [x, _, z]) = (blocked_by(&pose)?, self.feet(pose.position));
        let (others, m) = (Vec::from_iter(blocks.iter().filter(|it| *it != door).copied()), self.radius + END_M);
        let ways = [[low[0] - m - x, 0.0], [high[0] + m - x, 0.0], [0.0, low[2] - m - z], [0.0, high[2] + m - z]];
        let exits = ways.into_iter().map(|by| self.slide(pose, by.map(|part| part as f32), &others));
        let length = |exit: &Pose| distance(exit.position, pose.position);
        exits.filter(|exit| blocked_by(exit).is_none()).min_by(|a, b| length(a).total_cmp(&length(b)))
    }
}
