//! Spatial queries. Their answers come in an order that is a function of the state alone.

use marchland_types::behaviour::Change;
use marchland_types::exact::{Exact, hypot};
use marchland_types::{CellId, EntityId, GroupId};

use super::{GHOST_SLOT, World};
use crate::ghost::GHOST_BAND_M;
use crate::ground::Ground;
use crate::level::{THROUGH_FLOOR_M, distance};
use crate::step::HYSTERESIS_M;

/// How far past its end a ray looks for the solid occupant that has stopped it. Positions are 4 mm apart at 64 km.
const INTO_CELL_M: f32 = 0.02;

/// An entity found around a place.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Near {
    /// Unique in the world, for ever.
    pub entity: EntityId,
    /// Its slot; [`GHOST_SLOT`] for the ghost of a neighbour's entity.
    pub slot: u32,
    /// How far away, squared, in square metres. See [`World::each_near`].
    pub distance_sq: f32,
}

/// An entity that a ray meets.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RayHit {
    /// Unique in the world, for ever.
    pub entity: EntityId,
    /// How far along the ray, in metres.
    pub distance_m: f32,
}

/// The entities with one component. Most of those nearby lack it, and are skipped without reading their positions.
pub(super) struct Among<F> {
    pub(super) has_slot: F,
    /// Selects the ghosts.
    pub(super) tag: Option<u32>,
}

fn all() -> Among<impl Fn(u32) -> bool> {
    Among { has_slot: |_| true, tag: None }
}

/// What a region knows of the entities around a place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sight {
    /// It has all of them.
    Whole,
    /// A neighbour that may have some has not been heard lately, or its ghosts are still arriving.
    Unheard,
    /// Its neighbours do not show that much.
    OutOfRange,
}

impl World {
    /// Whether this region has every entity within `radius_m` of a place, as its own or as a ghost.
    #[must_use]
    pub fn sight(&self, [x, z]: [f32; 2], radius_m: f32) -> Sight {
        if self.is_spare() {
            return Sight::OutOfRange;
        }
        let Some(own) = self.reach().0 else { return Sight::Whole };
        let distance_to = |[low, high]: [[f32; 2]; 2]| {
            let by = |axis: usize, at: f32| (low[axis] - at).exact_max(at - high[axis]).exact_max(0.0);
            hypot(by(0, x), by(1, z)) as f32
        };
        if distance_to(own) + radius_m > GHOST_BAND_M {
            return Sight::OutOfRange;
        }
        let ghosts = &self.state.borders.ghosts;
        for neighbour in self.state.map.iter().filter(|neighbour| neighbour.region != self.region().0) {
            let area = [[neighbour.min_x, neighbour.min_z], [neighbour.max_x, neighbour.max_z]];
            // Its entities may stand a little beyond its border.
            if distance_to(area) > radius_m + HYSTERESIS_M {
                continue;
            }
            if !ghosts.is_heard(GroupId(neighbour.group), self.now_ms()) {
                return Sight::Unheard;
            }
            if ghosts.is_truncated(GroupId(neighbour.group)) {
                return Sight::OutOfRange;
            }
            if ghosts.is_arriving(GroupId(neighbour.group)) {
                return Sight::Unheard;
            }
        }
        Sight::Whole
    }

    /// Orders entities that are equally near. Slots differ from region to region, so from behaviour 7 only ids count.
    fn tie_break(&self, slot: u32, entity: EntityId) -> (u32, EntityId) {
        (if Change::BoundedQueries.is_in(self.behaviour()) { 0 } else { slot }, entity)
    }

    /// Calls `each` with every entity within `radius_m` of `center`, by cell and slot, and then with the ghosts, by
    /// neighbour and entity. Height counts only in a level, as in [`separation`](crate::level::Level::separation).
    pub fn each_near(&self, center: [f32; 3], radius_m: f32, mut each: impl FnMut(Near)) {
        self.each_in_column(center, radius_m, |near| self.separated(center, radius_m, near).map_or((), &mut each));
    }

    #[inline]
    pub(super) fn separated(&self, center: [f32; 3], radius_m: f32, near: Near) -> Option<Near> {
        if self.level.is_none() {
            return Some(near);
        }
        let distance = self.separation(center, self.position(near.entity)?)?;
        (distance <= radius_m).then_some(Near { distance_sq: distance * distance, ..near })
    }

    /// In a level, the [distance](crate::level::Level::separation) between two bodies. Trapdoors count as floors.
    #[must_use]
    pub fn separation(&self, a: [f32; 3], b: [f32; 3]) -> Option<f32> {
        let (level, straight) = (self.level()?, distance(a, b));
        Some(if straight < THROUGH_FLOOR_M { level.separation(a, b, &self.blocks(a, straight)) } else { straight })
    }

    /// Like [`World::each_near`], at any height.
    pub fn each_in_column(&self, center: [f32; 3], radius_m: f32, each: impl FnMut(Near)) {
        self.each_among(all(), center, radius_m, each);
    }

    pub(super) fn each_among(
        &self,
        among: Among<impl Fn(u32) -> bool>,
        center: [f32; 3],
        radius_m: f32,
        mut each: impl FnMut(Near),
    ) {
        let low = CellId::of(center[0] - radius_m, center[2] - radius_m);
        let high = CellId::of(center[0] + radius_m, center[2] + radius_m);
        self.index.in_rectangle(low, high, |slot| {
            if !(among.has_slot)(slot) {
                return;
            }
            let Some(body) = self.state.bodies.get(slot) else { return };
            let (dx, dz) = (body.position[0] - center[0], body.position[2] - center[2]);
            let distance_sq = dx * dx + dz * dz;
            if distance_sq <= radius_m * radius_m
                && let Some(identity) = self.state.identities.get(slot)
            {
                each(Near { entity: identity.entity, slot, distance_sq });
            }
        });
        for (from, shown) in self.state.borders.ghosts.iter() {
            shown.each_near(among.tag, center, radius_m, |(entity, distance_sq)| {
                // What has come here since, or is another neighbour's by now, is no ghost of this one.
                if self.ghost_of(entity) == Some(from) {
                    each(Near { entity, slot: GHOST_SLOT, distance_sq });
                }
            });
        }
    }

    /// The nearest entity within `radius_m` of `center` that `wanted` accepts; of two equally near ones, the lower id.
    #[must_use]
    pub fn nearest(
        &self,
        center: [f32; 3],
        radius_m: f32,
        mut wanted: impl FnMut(EntityId) -> bool,
    ) -> Option<EntityId> {
        self.nearest_by(all(), center, radius_m, |near| wanted(near.entity))
    }

    pub(super) fn nearest_by(
        &self,
        among: Among<impl Fn(u32) -> bool>,
        center: [f32; 3],
        radius_m: f32,
        mut wanted: impl FnMut(Near) -> bool,
    ) -> Option<EntityId> {
        let mut best: Option<Near> = None;
        self.each_among(among, center, radius_m, |near| {
            let is_better = |near: &Near| match best {
                Some(best) if near.distance_sq == best.distance_sq => {
                    self.tie_break(near.slot, near.entity) < self.tie_break(best.slot, best.entity)
                }
                Some(best) => near.distance_sq < best.distance_sq,
                None => true,
            };
            if is_better(&near) && wanted(near) {
                best = self.separated(center, radius_m, near).filter(is_better).or(best);
            }
        });
        best.map(|near| near.entity)
    }

    /// The entities that a ray of `length_m` from `from` in `direction` (east, south) meets within `radius_m`, nearest
    /// first. It ends at the first wall of `ground`, placed wall, or cell that blocks sight.
    #[must_use]
    pub fn along_ray(
        &self,
        ground: &impl Ground,
        from: [f32; 3],
        direction: [f32; 2],
        length_m: f32,
        radius_m: f32,
    ) -> Vec<RayHit> {
        let norm = (direction[0] * direction[0] + direction[1] * direction[1]).sqrt();
        let valid = norm > 0.0 && norm.is_finite() && length_m.is_finite();
        if !valid {
            return Vec::new();
        }
        let unit = [direction[0] / norm, direction[1] / norm];
        let start = [from[0], from[2]];
        let end = [start[0] + unit[0] * length_m, start[1] + unit[1] * length_m];
        if let Some(level) = self.level() {
            let chest = level.chest(from);
            return self.along_ray_3d(chest, [end[0], chest[1], end[1]], radius_m);
        }
        let share = self.sight_on(ground, start, end);
        let length_m = length_m * share;
        let half = length_m * 0.5;
        let middle = [start[0] + unit[0] * half, 0.0, start[1] + unit[1] * half];
        let mut hits = Vec::new();
        self.each_near(middle, half + radius_m, |near| {
            let Some(position) = self.position(near.entity) else { return };
            let to = [position[0] - start[0], position[2] - start[1]];
            let along = to[0] * unit[0] + to[1] * unit[1];
            let aside = to[0] * unit[1] - to[1] * unit[0];
            if (0.0..=length_m).contains(&along) && aside.abs() <= radius_m {
                hits.push((near.slot, RayHit { entity: near.entity, distance_m: along }));
            }
        });
        if share < 1.0
            && let Some(entity) =
                self.solid_occupant_at([0, 1].map(|it| start[it] + unit[it] * (length_m + INTO_CELL_M)))
            && self.position(entity).is_some()
            && hits.iter().all(|(_, hit)| hit.entity != entity)
        {
            hits.push((self.slot_of(entity).unwrap_or(GHOST_SLOT), RayHit { entity, distance_m: length_m }));
        }
        let key = |slot: u32, hit: &RayHit| self.tie_break(slot, hit.entity);
        hits.sort_by(|(slot_a, a), (slot_b, b)| {
            a.distance_m.total_cmp(&b.distance_m).then_with(|| key(*slot_a, a).cmp(&key(*slot_b, b)))
        });
        hits.into_iter().map(|(_, hit)| hit).collect()
    }

    /// In a level, the share of the way at which a ray hits the level or a placed wall, or else 1.
    #[must_use]
    pub fn sight_3d(&self, from: [f32; 3], to: [f32; 3]) -> f32 {
        self.level().map_or(1.0, |level| level.ray(from, to, &self.blocks(from, distance(from, to))))
    }

    /// In a level, the entities within `radius_m` of a ray and in sight of it, nearest first. Each counts as an upright
    /// line as tall as a character.
    #[must_use]
    pub fn along_ray_3d(&self, from: [f32; 3], to: [f32; 3], radius_m: f32) -> Vec<RayHit> {
        let Some(level) = self.level().filter(|level| level.contains(from)) else { return Vec::new() };
        let (whole_m, height, mut hits) = (distance(from, to), level.character_size()[1], Vec::new());
        let (unit, length_m) =
            ([0, 1, 2].map(|axis| (to[axis] - from[axis]) / whole_m), whole_m * self.sight_3d(from, to));
        let on_ray = |metres: f32| [0, 1, 2].map(|axis| from[axis] + unit[axis] * metres);
        let (up, below) = if level.is_side_view() { (2, height / 2.0) } else { (1, 0.0) };
        self.each_in_column(on_ray(length_m / 2.0), length_m / 2.0 + radius_m + below, |Near { entity, .. }| {
            let Some(mut at) = self.position(entity) else { return };
            let along = |at: [f32; 3]| (0..3).map(|axis| (at[axis] - from[axis]) * unit[axis]).sum::<f32>();
            // Where the ray passes nearest when seen from above decides the nearest point of the line.
            let passes_m = (along(at) - (at[up] - from[up]) * unit[up]) / (1.0 - unit[up] * unit[up]).exact_max(1e-6);
            at[up] = on_ray(passes_m)[up].exact_max(at[up] - below + 0.05).exact_min(at[up] - below + height - 0.05);
            let (distance_m, nearest) = (along(at), on_ray(along(at)));
            let is_near = (-0.001..=length_m).contains(&distance_m) && distance(nearest, at) <= radius_m;
            if is_near && self.sight_3d(nearest, at) >= 1.0 {
                hits.push(RayHit { entity, distance_m });
            }
        });
        hits.sort_by(|a, b| a.distance_m.total_cmp(&b.distance_m).then(a.entity.cmp(&b.entity)));
        hits
    }
}
