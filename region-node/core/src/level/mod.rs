//! Levels: maps with gravity, made of triangles. `docs/design/levels.md` gives the reasons for the design.
//!
//! Public methods take the positions of bodies. In a side view those are on the 2D map, and are converted here.

mod capsule;
mod cylinder;
mod face;
mod index;
mod jumps;
mod limit;
mod paced;
mod parts;
mod path;
mod query;
mod step;

use std::sync::Arc;

use bytes::Bytes;
use marchland_types::exact::Exact;

use self::index::Index;
pub use self::jumps::{Button, JumpState};
pub(crate) use self::paced::{Outcome, PacedSearch};
pub use self::parts::{
    BadLevel, HEIGHTS_MAX, HeightMap, Kind, Movement, Parts, Physique, Shape, TRIANGLES_MAX, Triangle,
};
pub use self::path::SEARCH_MAX;
pub use self::query::THROUGH_FLOOR_M;
pub(crate) use self::query::distance;
pub(crate) use self::step::Nearby;
pub use self::step::{FALL_SPEED_MAX, Pose, STEP_MS};
use crate::ground::Ground;

/// The least and greatest corners of a box, such as a closed door, in the level's own coordinates.
pub type Block = [[f64; 3]; 2];

/// A checked level. Clones share its memory.
#[derive(Clone)]
pub struct Level {
    radius: f64,
    height: f64,
    step: f64,
    slope: f64,
    gravity: f64,
    jump_speed: f64,
    movement: Movement,
    bounds: Block,
    is_side_view: bool,
    index: Arc<Index>,
    id: u64,
    file: Bytes,
}

impl std::fmt::Debug for Level {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Level({})", self.id())
    }
}

impl Level {
    /// `id` and `file` are only passed on to clients.
    pub fn new(parts: Parts, id: u64, file: Bytes) -> Result<Self, BadLevel> {
        Self::with_movement(parts, Movement::default(), id, file)
    }

    /// Like [`Level::new`], with the settings that a file has from version 2 on.
    pub fn with_movement(parts: Parts, movement: Movement, id: u64, file: Bytes) -> Result<Self, BadLevel> {
        parts.check()?;
        movement.check(&parts)?;
        let Parts { physique, bounds, is_side_view, triangles, height_maps } = parts;
        // A crowd has so many triangles that a sample of them finds it.
        let probes = Vec::from_iter(triangles.iter().step_by(128).map(|triangle| triangle.corners[0]));
        let index = Arc::new(Index::new(triangles, height_maps));
        let around = |at: [f32; 3]| [-0.5, 0.5].map(|by| at.map(|part| part + by));
        if let Some(at) = probes.into_iter().find(|at| index.count(around(*at)) > parts::CROWD_MAX) {
            return Err(BadLevel::Crowded(at));
        }
        let [radius, height, step, slope, gravity, jump_speed] = physique.to_array().map(f64::from);
        let bounds = bounds.map(|corner| corner.map(f64::from));
        Ok(Self { radius, height, step, slope, gravity, jump_speed, movement, bounds, is_side_view, index, id, file })
    }

    pub(crate) fn is_capsule(&self) -> bool {
        self.movement.shape == Shape::Capsule
    }

    /// The name by which clients recognise this version of it.
    #[must_use]
    pub fn id(&self) -> String {
        format!("{:016x}", self.id)
    }

    /// The file that clients predict with.
    #[must_use]
    pub fn file(&self) -> &Bytes {
        &self.file
    }

    /// Whether its positions are those of a 2D map, with gravity towards the south.
    #[must_use]
    pub fn is_side_view(&self) -> bool {
        self.is_side_view
    }

    /// The radius and height of a character, in metres.
    #[must_use]
    pub fn character_size(&self) -> [f32; 2] {
        [self.radius as f32, self.height as f32]
    }

    /// The block of a wall with these corners.
    #[must_use]
    pub fn block(&self, corners: [[f32; 3]; 2]) -> Block {
        let [low, high] = corners.map(|corner| corner.map(f64::from));
        if self.is_side_view { [[low[0], -high[2], -1.0], [high[0], -low[2], 1.0]] } else { [low, high] }
    }

    fn on_top(&self, at @ [x, z]: [f32; 2]) -> [f32; 3] {
        [x, self.height(at), z]
    }
}

/// In 3D, these methods see the highest floor of each place.
impl Ground for Level {
    fn walk(&self, from: [f32; 2], by: [f32; 2]) -> [f32; 2] {
        let [x, _, z] = self.slide(Pose { position: self.on_top(from), rise: None }, by, &[]).position;
        [x, z]
    }

    fn is_free(&self, at: [f32; 2]) -> bool {
        if self.is_side_view { self.has_room(self.on_top(at), &[]) } else { !self.floors(at).is_empty() }
    }

    fn height(&self, at: [f32; 2]) -> f32 {
        if self.is_side_view { 0.0 } else { self.floors(at).first().map_or(0.0, |floor| floor[1]) }
    }

    fn sight(&self, from: [f32; 2], to: [f32; 2]) -> f32 {
        self.ray(self.chest(self.on_top(from)), self.chest(self.on_top(to)), &[])
    }

    fn way(&self, from: [f32; 2], to: [f32; 2], _within_m: f32) -> Option<[f32; 2]> {
        self.path(self.on_top(from), self.on_top(to), &[], SEARCH_MAX).0?.first().map(|[x, _, z]| [*x, *z])
    }

    fn bounds(&self) -> [[f32; 2]; 2] {
        let [a, b] = self.bounds.map(|corner| self.position(corner));
        [[a[0], a[2].exact_min(b[2])], [b[0], a[2].exact_max(b[2])]]
    }

    fn level(&self) -> Option<&Level> {
        Some(self)
    }
}
