//! Moves a character through a level. Both clients repeat this file and `face.rs` bit for bit, and logs replay it.
//!
//! A character is a capsule or a cylinder. It never moves by more than its radius at once, so it cannot cross a face.
//!
//! The arithmetic is `+ − × ÷` and `sqrt` in 64 bits, and no result depends on the order of the faces.

use marchland_types::exact::Exact;

use super::capsule::Support;
use super::face::{Face, Point};
use super::{Block, Level};

/// The longest step. A move is cut into steps from its start, wherever the ticks fall.
pub const STEP_MS: u32 = 25;
/// In metres per second.
pub const FALL_SPEED_MAX: f32 = 50.0;
/// The distance that a push leaves to a wall. It exceeds the rounding of any position.
pub(super) const GAP_M: f64 = 1.0 / 512.0;
pub(super) const PUSHES_MAX: usize = 8;
/// The longest shift, as a share of the radius.
pub(super) const STRIDE: f64 = 0.8;
/// A falling character is this far below a one-way platform when it no longer lands on it.
pub(super) const ONE_WAY_M: f64 = 1.0 / 64.0;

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
    pub(super) faces: Vec<Face>,
}

/// A character in the level's own coordinates, with its surroundings.
pub(super) struct Figure<'a> {
    pub(super) level: &'a Level,
    all_blocks: &'a [Block],
    pub(super) nearby: Nearby,
    pub(super) blocks: Vec<Block>,
    /// Above the feet.
    pub(super) knee: f64,
    pub(super) feet: Point,
    pub(super) phase: Phase,
    /// Whether it moves as a player does. Otherwise it covers the whole distance.
    is_steered: bool,
    pub(super) cylinder_overhang_sq: f64,
    /// That of a capsule, after a shift.
    pub(super) support: Option<Support>,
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
        let mut body = Figure::new(self, self.feet(pose.position), blocks);
        body.is_steered = true;
        body.nearby = std::mem::take(nearby);
        let pose = self.step_figure(&mut body, pose, direction, speed, ms, jumps);
        *nearby = body.nearby;
        pose
    }

    pub(super) fn step_figure(
        &self,
        body: &mut Figure<'_>,
        pose: Pose,
        direction: [f32; 2],
        speed: f32,
        ms: u32,
        jumps: bool,
    ) -> Pose {
        let seconds = f64::from(ms) / 1000.0;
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
                if body.is_steered && self.is_capsule() {
                    body.steer_capsule(dx / parts, dz / parts);
                } else {
                    body.shift([dx / parts, 0.0, dz / parts]);
                }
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
        Pose { position: self.position(body.feet), rise: (body.phase != Phase::Standing).then_some(rise as f32) }
    }

    /// A slope must stay below the knee, even with a low step height.
    pub(super) fn knee_on(&self, slope: f64) -> f64 {
        (1.5 * self.radius * slope).exact_min(self.height - self.radius).exact_max(self.step)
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

pub(super) fn offset_to([low, high]: &Block, x: f64, z: f64) -> [f64; 2] {
    [x.exact_max(low[0]).exact_min(high[0]) - x, z.exact_max(low[2]).exact_min(high[2]) - z]
}

impl<'a> Figure<'a> {
    pub(super) fn new(level: &'a Level, feet: Point, all_blocks: &'a [Block]) -> Self {
        let (nearby, blocks) = Default::default();
        Self {
            level,
            all_blocks,
            nearby,
            blocks,
            knee: level.step,
            feet,
            phase: Phase::Standing,
            is_steered: false,
            cylinder_overhang_sq: 0.0,
            support: None,
        }
    }

    /// Moves by up to a stride, sideways or vertically. Returns false if there is no room.
    pub(super) fn shift(&mut self, [dx, dy, dz]: Point) -> bool {
        let [low, high] = self.level.bounds;
        let wanted = rounded((self.feet[1] + dy).exact_max(low[1]));
        if dy > 0.0 && wanted > high[1] {
            return false;
        }
        self.look_around();
        if self.level.is_capsule() {
            self.shift_capsule([dx, dy, dz], wanted)
        } else {
            self.shift_cylinder(dx, dz, wanted)
        }
    }

    pub(super) fn arrive(&mut self, feet: Point, stands: bool) {
        self.feet = feet;
        if self.phase != Phase::Rising {
            self.phase = if stands { Phase::Standing } else { Phase::Falling };
        }
    }

    /// Collects the faces that a shift to this place can touch, and those for one more shift `ahead`.
    pub(super) fn gather(&mut self, x: f64, z: f64, ahead: [f64; 2]) {
        let (level, y, Nearby { area, faces }) = (self.level, self.feet[1], &mut self.nearby);
        let wide = level.radius + GAP_M;
        // A capsule also looks for the floor below a stair.
        let tall =
            if level.is_capsule() { self.knee + level.step + wide } else { self.knee.exact_max(level.radius) + GAP_M };
        let [low, high] = [[x - wide, y - tall, z - wide], [x + wide, y + level.height + tall, z + wide]];
        if (0..3).any(|axis| low[axis] < area[0][axis] || area[1][axis] < high[axis]) {
            let [dx, dz] = ahead.map(|by| 1.1 * by);
            // Slopes and walls often push a capsule back, which would otherwise need another search.
            let back = if level.is_capsule() { level.radius / 2.0 } else { 0.0 };
            area[0] = [low[0] + dx.exact_min(-back), low[1] - wide, low[2] + dz.exact_min(-back)];
            area[1] = [high[0] + dx.exact_max(back), high[1] + wide, high[2] + dz.exact_max(back)];
            faces.clear();
            faces.reserve(16);
            level.index.each_face(*area, &mut |face| faces.push(face));
        }
    }

    /// Finds the height of the knee, and the blocks that a shift can touch.
    fn look_around(&mut self) {
        let (level, [x, y, z]) = (self.level, self.feet);
        if level.is_capsule() {
            self.knee = level.knee_on(level.slope);
        } else {
            self.find_cylinder_knee();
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

    pub(super) fn is_level_with(&self, [low, high]: &Block, y: f64) -> bool {
        high[1] > y + self.knee && low[1] < y + self.level.height
    }

    /// The first block that reaches into the character.
    pub(super) fn blocked_by(&self) -> Option<&'a Block> {
        self.all_blocks.iter().find(|block| {
            let [dx, dz] = offset_to(block, self.feet[0], self.feet[2]);
            dx * dx + dz * dz < self.level.radius * self.level.radius
                && self.is_level_with(block, self.feet[1])
                && (!self.level.is_capsule() || self.capsule_overlaps(block))
        })
    }

    /// The squared horizontal distance to the nearest floor after a shift. Only paths use it.
    pub(super) fn overhang_sq(&self) -> f64 {
        if self.level.is_capsule() { self.capsule_overhang_sq() } else { self.cylinder_overhang_sq }
    }
}
