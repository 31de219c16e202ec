//! The ground under a world: where one may walk and what blocks the view.
//!
//! A ground is content, not state: it is made anew from the region's parameters on every replica and never changes.
//! Placed walls and the cells of layers are state, and stand on top of it.

pub mod boxes;
mod cells;
mod exit;
mod layered;
mod obstacles;
pub mod open;
mod squares;
pub mod tiles;
pub(crate) mod way;

pub(crate) use cells::{CellWalls, Masks};
pub(crate) use exit::{Exit, ExitSearch};
pub(crate) use layered::LayeredGround;
pub use obstacles::Obstacles;
pub use open::OpenGround;
pub use tiles::TileGround;

/// Half the width of a walker, in metres. Walkers are squares to the ground, so that walls are slid along exactly.
pub const WALKER_RADIUS_M: f32 = 0.3;

/// Where one may walk. Implementations use `+ − × ÷` and comparisons alone: every replica must get the same bits.
pub trait Ground: Send + Sync + 'static {
    /// Where a walker at `from` (east, south) comes that wants to move by `by`, both in metres: it stops at walls and
    /// slides along them. What does not stand in a wall never comes to stand in one.
    fn walk(&self, from: [f32; 2], by: [f32; 2]) -> [f32; 2];

    /// Whether a walker may stand there.
    fn is_free(&self, at: [f32; 2]) -> bool;

    /// Height of the ground there, in metres.
    fn height(&self, _at: [f32; 2]) -> f32 {
        0.0
    }

    /// How far one sees from `from` towards `to`, as a share of the way, 0 to 1; 1 when nothing is between.
    fn sight(&self, from: [f32; 2], to: [f32; 2]) -> f32;

    /// Where to walk next, straight on, for a walker that is at `from` and wants to get to `to` around what is solid.
    /// `None` when there is no way that stays within `within_m` of `from`, to the east and to the south. Costs time in
    /// proportion to that area: for some hundred monsters, not for herds.
    fn way(&self, _from: [f32; 2], to: [f32; 2], _within_m: f32) -> Option<[f32; 2]> {
        Some(to)
    }

    /// Whether [`Ground::way`] is that of its [tiles](Ground::tiles). The engine then stores and rations its paths.
    fn has_tile_paths(&self) -> bool {
        false
    }

    /// The rectangle that holds the ground: its least and greatest (east, south), in metres.
    fn bounds(&self) -> [[f32; 2]; 2];

    /// The tiles that [`Ground::walk`] collides with, if it uses any. Clients receive them to predict movement.
    fn tiles(&self) -> Option<&TileGround> {
        None
    }

    /// The level, if this ground is one. Regions then move entities through it, with gravity.
    fn level(&self) -> Option<&crate::level::Level> {
        None
    }
}
