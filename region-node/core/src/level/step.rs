//! Moves a character through a level. Both clients repeat this file and `face.rs` bit for bit, and logs replay it.
//!
//! A character is an upright cylinder. Anything between its knee and its head pushes it sideways, and it stands on the
//! highest gentle face below its knee. It never moves by more than its radius at once, so it cannot cross a face.
//!
//! The arithmetic is `+ − × ÷` and `sqrt` in 64 bits, and no result depends on the order of the faces.

use marchland_types::exact::Exact;

use super::face::{Face, Point};
use super::{Block, Kind, Level};

/// The longest step. A move is cut into steps from its start, wherever the ticks fall.
pub const STEP_MS: u32 = 25;
/// In metres per second.
pub const FALL_SPEED_MAX: f32 = 50.0;
/// The distance that a push leaves to a wall. It exceeds the rounding of any position.
const GAP_M: f64 = 1.0 / 512.0;
const PUSHES_MAX: usize = 8;
/// The longest shift, as a share of the radius.
pub(super) const STRIDE: f64 = 0.8;
/// A falling character is this far below a one-way platform when it no longer lands on it.
const ONE_WAY_M: f64 = 1.0 / 64.0;

/// All that one step passes to the next.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Pose {
    /// See [`Body::position`](crate::Body::position).
    pub position: [f32; 3],
    /// The upward speed in metres per second, or `None` on the ground.
    pub rise: Option<f32>,
}

pub(super) fn rounded(value: f64) -> f64 {
    f64::from(value as f32)
}

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Phase {
    Standing,
    Rising,
    Falling,
}

/// The faces in a box. Consecutive steps share them, and having more than they need changes no result.
#[derive(Default)]
pub(crate) struct Nearby {
    area: Block,
    faces: Vec<Face>,
}

/// A character in the level's own coordinates, with its surroundings.
pub(super) struct Cylinder<'a> {
    level: &'a Level,
    all_blocks: &'a [Block],
    nearby: Nearby,
    blocks: Vec<Block>,
    /// Above the feet.
    knee: f64,
    pub(super) feet: Point,
    pub(super) phase: Phase,
    /// The squared horizontal distance to the nearest floor. Only paths use it.
    pub(super) overhang_sq: f64,
}

impl Level {
    /// Runs one step at `direction` (east, south) times `speed`. In a side view, a jump towards the south drops through
    /// a one-way platform.
    #[must_use]
    pub fn step(&self, pose: Pose, direction: [f32; 2], speed: f32, ms: u32, jumps: bool, blocks: &[Block]) -> Pose {
        self.step_among(pose, direction, speed, ms, jumps, (blocks, &mut Nearby::default()))
    }

    pub(crate) fn step_among(
        &self,
        pose: Pose,
        direction: [f32; 2],
        speed: f32,
        ms: u32,
        jumps: bool,
        (blocks, nearby): (&[Block], &mut Nearby),
    ) -> Pose {
        let (mut body, seconds) = (Cylinder::new(self, self.feet(pose.position), blocks), f64::from(ms) / 1000.0);
        body.nearby = std::mem::take(nearby);
        let way = f64::from(speed) * seconds;
        let dx = f64::from(direction[0]) * way;
        let dz = if self.is_side_view { 0.0 } else { f64::from(direction[1]) * way };
        let mut before = f64::from(pose.rise.unwrap_or(0.0));
        if jumps && pose.rise.is_none() {
            if self.is_side_view && direction[1] > 0.5 {
                body.feet[1] = rounded(body.feet[1] - 4.0 * ONE_WAY_M);
            } else {
                before = self.jump_speed;
            }
        }
        let mut rise = (before - self.gravity * seconds).exact_max(-f64::from(FALL_SPEED_MAX));
        let mut dy = (before + rise) / 2.0 * seconds;
        if jumps || pose.rise.is_some() {
            body.phase = if dy > 0.0 { Phase::Rising } else { Phase::Falling };
        }
        // A steep face turns a fall into a push, which must also stay within the stride.
        let longest = (dx * dx + dz * dz).sqrt().exact_max(dy.abs() / self.slope.exact_min(1.0));
        let parts = (longest / (STRIDE * self.radius)).floor() + 1.0;
        for _ in 0..parts as u32 {
            if dx != 0.0 || dz != 0.0 || body.phase == Phase::Standing {
                body.shift([dx / parts, 0.0, dz / parts]);
            }
            if body.phase != Phase::Standing && dy != 0.0 && !body.shift([0.0, dy / parts, 0.0]) {
                // One that cannot even begin to fall is wedged between steep faces, and must be able to jump out.
                body.phase = if before == 0.0 { Phase::Standing } else { Phase::Falling };
                (rise, dy) = (0.0, 0.0);
            }
            if body.phase == Phase::Standing {
                (rise, dy) = (0.0, 0.0);
            }
        }
        *nearby = body.nearby;
        Pose { position: self.position(body.feet), rise: (body.phase != Phase::Standing).then_some(rise as f32) }
    }

    /// From a body's position to the level's coordinates. In a side view, that is the body's centre on a 2D map.
    pub(super) fn feet(&self, [x, y, z]: [f32; 3]) -> Point {
        let (x, y, z) = (f64::from(x), f64::from(y), f64::from(z));
        if self.is_side_view { [x, rounded(-z - self.height / 2.0), 0.0] } else { [x, y, z] }
    }

    pub(super) fn position(&self, [x, y, z]: Point) -> [f32; 3] {
        let (y, z) = if self.is_side_view { (0.0, -y - self.height / 2.0) } else { (y, z) };
        [x as f32, y as f32, z as f32]
    }
}

fn offset_to([low, high]: &Block, x: f64, z: f64) -> [f64; 2] {
    [x.exact_max(low[0]).exact_min(high[0]) - x, z.exact_max(low[2]).exact_min(high[2]) - z]
}

impl<'a> Cylinder<'a> {
    pub(super) fn new(level: &'a Level, feet: Point, all_blocks: &'a [Block]) -> Self {
        let (nearby, blocks) = Default::default();
        Self { level, all_blocks, nearby, blocks, knee: level.step, feet, phase: Phase::Standing, overhang_sq: 0.0 }
    }

    /// Moves by up to a stride, sideways or vertically. Returns false, and stays, if there is no room.
    pub(super) fn shift(&mut self, [dx, dy, dz]: Point) -> bool {
        let (level, [x0, y0, z0]) = (self.level, self.feet);
        let (radius, [low, high]) = (level.radius, level.bounds);
        let wanted = rounded((y0 + dy).exact_max(low[1]));
        if dy > 0.0 && wanted > high[1] {
            return false;
        }
        self.look_around();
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
                self.feet = [x, y, z];
                if self.phase != Phase::Rising {
                    self.phase = if floor.is_some() { Phase::Standing } else { Phase::Falling };
                }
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

    /// Collects the faces that a shift to this place can touch, and those for one more shift `ahead`.
    fn gather(&mut self, x: f64, z: f64, ahead: [f64; 2]) {
        let (level, y, Nearby { area, faces }) = (self.level, self.feet[1], &mut self.nearby);
        let (wide, tall) = (level.radius + GAP_M, self.knee.exact_max(level.radius) + GAP_M);
        let [low, high] = [[x - wide, y - tall, z - wide], [x + wide, y + level.height + tall, z + wide]];
        if (0..3).any(|axis| low[axis] < area[0][axis] || area[1][axis] < high[axis]) {
            let [dx, dz] = ahead.map(|by| 1.1 * by);
            area[0] = [low[0] + dx.exact_min(0.0), low[1] - wide, low[2] + dz.exact_min(0.0)];
            area[1] = [high[0] + dx.exact_max(0.0), high[1] + wide, high[2] + dz.exact_max(0.0)];
            faces.clear();
            faces.reserve(16);
            level.index.each_face(*area, &mut |face| faces.push(face));
        }
    }

    /// Finds the height of the knee, and the blocks that a shift can touch.
    fn look_around(&mut self) {
        let (level, [x, y, z]) = (self.level, self.feet);
        let knee_on =
            |slope: f64| (1.5 * level.radius * slope).exact_min(level.height - level.radius).exact_max(level.step);
        // A slope must stay below the knee, even with a low step height.
        self.knee = level.step;
        if knee_on(level.slope) > level.step {
            self.gather(x, z, [0.0; 2]);
            for face in self.nearby.faces.iter().filter(|face| face.slope <= level.slope) {
                let (distance_sq, _, nearest) = face.heights(x, z);
                if distance_sq < level.radius * level.radius && (nearest - y).abs() <= level.step {
                    self.knee = self.knee.exact_max(knee_on(face.slope));
                }
            }
        }
        self.blocks.clear();
        for block in self.all_blocks {
            let [dx, dz] = offset_to(block, x, z);
            // A door that has closed on the character does not hold it.
            let is_inside = dx.abs().exact_max(dz.abs()) < 2.0 * GAP_M && self.is_level_with(block, y);
            if dx.abs().exact_max(dz.abs()) < 2.0 * level.radius + GAP_M && !is_inside {
                self.blocks.push(*block);
            }
        }
    }

    fn is_level_with(&self, [low, high]: &Block, y: f64) -> bool {
        high[1] > y + self.knee && low[1] < y + self.level.height
    }

    /// The first block that reaches into the character.
    pub(super) fn blocked_by(&self) -> Option<&'a Block> {
        self.all_blocks.iter().find(|block| {
            let [dx, dz] = offset_to(block, self.feet[0], self.feet[2]);
            dx * dx + dz * dz < self.level.radius * self.level.radius && self.is_level_with(block, self.feet[1])
        })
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
        self.overhang_sq = overhang_sq;
        highest.is_finite().then_some(highest)
    }
}
