//! Moves a capsule as Godot moves a default `CharacterBody3D`, and also up and down stairs. Both clients repeat this
//! file bit for bit.
//!
//! The capsule never overlaps a face. It stands on a gentle contact, on the edge of a stair, or in a gully. Steep
//! contacts push a sideways move back horizontally, so that no cliff can be climbed. A vertical move slides along them.

use marchland_types::exact::Exact;

use super::Block;
use super::face::{Point, Touch, dot, minus};
use super::limit::Limit;
use super::step::{Figure, GAP_M, PUSHES_MAX, Phase, offset_to, rounded};

/// A smaller overlap does not count. It exceeds the rounding of any height.
const SKIN_M: f64 = 1.0 / 4096.0;
/// The squared sine of 15°. As in Godot, a walk that meets a wall more squarely does not slide along it.
const HEAD_ON_SQ: f64 = 1.0 / 15.0;

/// What the capsule rests on. The greatest one counts, whatever the order of the faces is.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(super) struct Support {
    feet_y: f64,
    /// From the centre of the lower half sphere to the contact.
    offset: Point,
    is_edge: bool,
}

#[derive(Clone, Copy, PartialEq)]
enum Motion {
    /// It follows the floor, and takes stairs.
    Walk,
    Sideways,
    Vertical,
}

/// The indexes of nearby faces that are known not to reach into the capsule. It only saves work, so clients lack it.
#[derive(Clone, Copy, Default)]
struct Cleared(u64);

impl Cleared {
    fn bit(index: usize) -> u64 {
        1_u64.unbounded_shl(index as u32)
    }

    fn set(&mut self, index: usize, is_clear: bool) {
        self.0 |= Self::bit(index) * u64::from(is_clear);
    }

    fn has(self, index: usize) -> bool {
        self.0 & Self::bit(index) != 0
    }
}

fn beside_sq(a: Point, b: Point) -> f64 {
    (a[0] - b[0]) * (a[0] - b[0]) + (a[2] - b[2]) * (a[2] - b[2])
}

impl Figure<'_> {
    /// A sideways shift by a player, which is slower uphill and stops at a wall that it meets squarely.
    pub(super) fn steer_capsule(&mut self, dx: f64, dz: f64) {
        let from = self.feet;
        let stood = self.phase == Phase::Standing;
        let way_sq = dx * dx + dz * dz;
        if !self.shift([dx, 0.0, dz]) || !stood || self.phase != Phase::Standing || way_sq == 0.0 {
            return;
        }
        let run_sq = beside_sq(from, self.feet);
        let rise = self.feet[1] - from[1];
        let is_stair = self.support.is_some_and(|support| support.is_edge);
        if run_sq < HEAD_ON_SQ * way_sq {
            self.feet = from;
        } else if !is_stair && rise > GAP_M && rise * rise <= run_sq * self.level.slope * self.level.slope {
            let pace = run_sq / (run_sq + rise * rise);
            self.feet = from;
            self.shift([dx * pace, 0.0, dz * pace]);
        }
    }

    /// `y` is the height that the shift leads to. A ceiling that stops a jump returns false after the move.
    pub(super) fn shift_capsule(&mut self, [dx, dy, dz]: Point, y: f64) -> bool {
        let level = self.level;
        let from = self.feet;
        let [x, z] = [from[0] + dx, from[2] + dz];
        let way = (dx * dx + dz * dz).sqrt();
        let lift = if way == 0.0 && dy == 0.0 { self.knee } else { (way * level.slope + GAP_M).exact_min(self.knee) };
        let mut found = None;
        if self.phase == Phase::Standing {
            // The banks of a gully are found only by sinking into them.
            let sunk = y - (way * level.slope + level.radius / 8.0).exact_min(level.radius / 2.0);
            found = self
                .place([x, sunk, z], lift, Motion::Walk)
                .filter(|(to, stands)| *stands && beside_sq(*to, from) <= way * way + level.radius * GAP_M);
        }
        let motion = if dy == 0.0 { Motion::Sideways } else { Motion::Vertical };
        let Some((to, stands)) = found.or_else(|| self.place([x, y, z], lift, motion)) else { return false };
        self.arrive(to, stands);
        dy <= 0.0 || to[1] - from[1] >= (y - from[1]) / 2.0
    }

    /// The free place next to `target`, and whether the capsule stands there. A slope may raise it by `lift`.
    fn place(&mut self, target: Point, lift: f64, motion: Motion) -> Option<(Point, bool)> {
        let radius = self.level.radius;
        let [low, high] = self.level.bounds;
        let walks = motion == Motion::Walk;
        let mut at = target;
        let mut last_surface = None;
        let mut last_limit = None;
        let mut crease = None;
        for _ in 0..PUSHES_MAX {
            let [x, z] = [0, 2].map(|it| rounded(at[it].exact_max(low[it] + radius).exact_min(high[it] - radius)));
            at = [x, rounded(at[1]), z];
            let moved = minus(at, self.feet);
            if beside_sq(at, self.feet) + moved[1] * moved[1] > radius * radius {
                return None;
            }
            self.gather(x, z, [moved[0], moved[2]]);
            let lowest = if walks && crease.is_none() { self.feet[1] - self.knee - GAP_M } else { at[1] };
            let mut cleared = Cleared::default();
            self.support = self.highest_support([x, z], lowest, lift, walks, &mut cleared);
            at[1] = self.support.map_or(at[1], |support| support.feet_y);
            let cleared = if at[1] < lowest { Cleared::default() } else { cleared };
            let Some(offset) = self.obstacle(at, cleared) else {
                return Some((at, self.support.is_some() || crease.is_some()));
            };
            let distance = dot(offset, offset).sqrt();
            if distance < GAP_M {
                return None;
            }
            let normal @ [nx, ny, nz] = offset.map(|part| -part / distance);
            let direction = match self.support {
                // Under a ceiling, the slope of the floor also decides where there is more room.
                Some(Support { offset, .. }) if ny < 0.0 => {
                    let share = ny / offset[1].exact_min(-GAP_M);
                    [nx - share * offset[0], 0.0, nz - share * offset[2]]
                }
                None if ny <= 0.0 || motion == Motion::Vertical => normal,
                Some(_) | None => [nx, 0.0, nz],
            };
            let depth = radius + GAP_M - distance;
            let [surface, limit] = [normal, direction].map(|it| Limit::new(it, minus(at, target), depth));
            crease = last_surface.and_then(|last| surface.into_crease(last, self.level.slope));
            let push = crease.or_else(|| limit.push(last_limit))?;
            at = [0, 1, 2].map(|axis| target[axis] + push[axis]);
            last_surface = Some(surface);
            last_limit = Some(limit);
        }
        None
    }

    fn highest_support(
        &self,
        [x, z]: [f64; 2],
        lowest: f64,
        lift: f64,
        walks: bool,
        cleared: &mut Cleared,
    ) -> Option<Support> {
        let level = self.level;
        let radius = level.radius;
        // Returns whether the contact is no higher than the best one.
        let consider = |best: &mut Option<Support>, Touch { offset: [dx, dz], y, is_edge }, steps: bool| {
            let aside_sq = dx * dx + dz * dz;
            if aside_sq >= radius * radius {
                return false;
            }
            let below = (radius * radius - aside_sq).sqrt();
            let feet_y = rounded(y + (below - radius));
            let support = Some(Support { feet_y, offset: [dx, -below, dz], is_edge });
            if feet_y < lowest || support <= *best {
                return true;
            }
            let is_slope = aside_sq <= below * below * level.slope * level.slope && feet_y <= self.feet[1] + lift;
            let holds =
                feet_y <= self.feet[1] + self.knee + GAP_M && (is_slope || steps && self.has_base(x, z, y, aside_sq));
            if holds {
                *best = support;
            }
            holds
        };
        let mut best: Option<Support> = None;
        for (index, face) in self.nearby.faces.iter().enumerate() {
            let least = best.map_or(lowest, |best| best.feet_y) - SKIN_M;
            let is_clear = (face.high[1] < least) | !face.is_within(x, z, radius + GAP_M)
                || face.is_plane_below([x, least + radius, z], radius + SKIN_M)
                || face.touch(x, z, radius).is_none_or(|touch| {
                    // A small steep face is a bevel or a kerb.
                    let is_stair =
                        touch.is_edge || face.slope <= level.slope || face.high[1] - face.low[1] <= level.step;
                    consider(&mut best, touch, walks && is_stair)
                });
            cleared.set(index, is_clear);
        }
        for block in &self.blocks {
            consider(&mut best, Touch { offset: offset_to(block, x, z), y: block[1][1], is_edge: true }, walks);
        }
        best
    }

    /// Whether a contact at the height `top` is a stair: a floor is at most a step below it, and nearer to the axis.
    fn has_base(&self, x: f64, z: f64, top: f64, aside_sq: f64) -> bool {
        let heights = top - self.level.step - GAP_M..=top + GAP_M;
        let is_base = |distance_sq: f64, y: f64| distance_sq <= aside_sq / 2.0 && heights.contains(&y);
        let floors = self.nearby.faces.iter().filter(|face| face.slope <= self.level.slope);
        let reach = (aside_sq / 2.0).sqrt() + GAP_M;
        let floors = floors.filter(|face| face.is_within(x, z, reach));
        let mut tops = self.blocks.iter().map(|block| (offset_to(block, x, z), block[1][1]));
        floors.map(|face| face.heights(x, z)).any(|(distance_sq, _, y)| is_base(distance_sq, y))
            || tops.any(|([dx, dz], y)| is_base(dx * dx + dz * dz, y))
    }

    /// The offset from the axis to the nearest thing that reaches into the capsule.
    fn obstacle(&self, at @ [x, y, z]: Point, cleared: Cleared) -> Option<Point> {
        let radius = self.level.radius;
        let [bottom, top] = [y + radius, y + self.level.height - radius];
        let reach_sq = (radius - SKIN_M) * (radius - SKIN_M);
        let mut nearest = (reach_sq, [f64::NEG_INFINITY; 3]);
        let mut consider = |offset: Point| {
            if (dot(offset, offset), offset) < nearest {
                nearest = (dot(offset, offset), offset);
            }
        };
        for (_, face) in self.nearby.faces.iter().enumerate().filter(|(index, _)| !cleared.has(*index)) {
            let is_level = face.high[1] > y && face.low[1] < y + self.level.height;
            let is_near = is_level && face.is_within(x, z, radius + GAP_M);
            if !is_near || face.is_plane_beyond([x, bottom, z], top - bottom, radius - SKIN_M / 2.0) {
                continue;
            }
            if face.low[1] < bottom {
                consider(face.offset_from([x, bottom, z]));
            }
            if face.high[1] > top {
                consider(face.offset_from([x, top, z]));
            }
            if face.high[1] >= bottom && face.low[1] <= top {
                let [dx, dz] = face.offset_between(x, z, bottom, top);
                consider([dx, 0.0, dz]);
            }
        }
        self.blocks.iter().for_each(|block| consider(self.offset_to_block(block, at)));
        (nearest.0 < reach_sq).then_some(nearest.1)
    }

    fn offset_to_block(&self, block @ [low, high]: &Block, [x, y, z]: Point) -> Point {
        let [dx, dz] = offset_to(block, x, z);
        let [bottom, top] = [y + self.level.radius, y + self.level.height - self.level.radius];
        [dx, (low[1] - top).exact_max(0.0) + (high[1] - bottom).exact_min(0.0), dz]
    }

    pub(super) fn capsule_overlaps(&self, block: &Block) -> bool {
        let offset = self.offset_to_block(block, self.feet);
        dot(offset, offset).sqrt() < self.level.radius - SKIN_M
    }

    /// A capsule sinks around a ledge, and so gets down one that is a little too high to climb. No path may do that.
    pub(super) fn can_return(&mut self, from: Point) -> bool {
        let Self { feet, support, .. } = *self;
        let [dx, dy, dz] = minus(from, feet);
        if dy <= self.knee / 2.0 {
            return true;
        }
        let climbs = self.shift([dx, 0.0, dz]) && self.feet[1] > feet[1] + dy / 2.0;
        self.arrive(feet, true);
        self.support = support;
        climbs
    }

    /// The squared horizontal distance by which the last shift ended beyond a ledge. Only paths use it.
    pub(super) fn capsule_overhang_sq(&self) -> f64 {
        let Some(Support { feet_y, offset, is_edge: true }) = self.support else { return 0.0 };
        let aside_sq = beside_sq(offset, [0.0; 3]);
        let is_stair = self.has_base(self.feet[0], self.feet[2], feet_y + self.level.radius + offset[1], aside_sq);
        if is_stair { 0.0 } else { aside_sq }
    }
}
