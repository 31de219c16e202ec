//! A ground together with the cells of its layers. The clients repeat its [`Ground::walk`] to the bit.

use marchland_types::exact::Exact;

use super::Ground;
use super::cells::{CellWalls, gap_m};

/// The ground as one kind of mover meets it. It has no paths of its own: see
/// [`Context::next_waypoint`](crate::Context::next_waypoint).
pub struct LayeredGround<'a, G> {
    /// The map's tiles, or its open ground.
    pub ground: &'a G,
    /// `None` in a game without layers, which walks on the plain ground.
    pub cells: Option<CellWalls<'a>>,
}

impl<G: Ground> LayeredGround<'_, G> {
    /// Moves along one axis.
    fn slide(&self, cells: &CellWalls<'_>, from: [f32; 2], axis: usize, by: f32) -> [f32; 2] {
        let mut to = self.ground.walk(from, if axis == 0 { [by, 0.0] } else { [0.0, by] });
        let limit = to[axis];
        // Tiles are swept again, so that a wall of tiles and cells has one gap, and clients need only one sweep.
        let tiles = self.ground.tiles();
        let under = cells.grid.cell_at(from);
        let is_solid = |cell @ [x, z]: [i32; 2]| tiles.is_some_and(|it| it.is_solid(x, z)) || cells.stops(cell, under);
        let wanted = (from[axis] + by).exact_max(limit - cells.grid.cell_m).exact_min(limit + cells.grid.cell_m);
        let stop = cells.squares(is_solid).slide(from, axis, wanted, gap_m);
        if by > 0.0 {
            to[axis] = limit.exact_min(stop);
        } else if by < 0.0 {
            to[axis] = limit.exact_max(stop);
        }
        to
    }
}

impl<G: Ground> Ground for LayeredGround<'_, G> {
    #[inline]
    fn walk(&self, from: [f32; 2], by: [f32; 2]) -> [f32; 2] {
        let Some(cells) = &self.cells else { return self.ground.walk(from, by) };
        self.slide(cells, self.slide(cells, from, 0, by[0]), 1, by[1])
    }

    fn is_free(&self, at: [f32; 2]) -> bool {
        self.ground.is_free(at) && self.cells.as_ref().is_none_or(|cells| cells.is_free_between(at, at))
    }

    fn height(&self, at: [f32; 2]) -> f32 {
        self.ground.height(at)
    }

    fn sight(&self, from: [f32; 2], to: [f32; 2]) -> f32 {
        let share = self.ground.sight(from, to);
        self.cells.as_ref().map_or(share, |cells| share.exact_min(cells.sight(from, to)))
    }

    fn bounds(&self) -> [[f32; 2]; 2] {
        self.ground.bounds()
    }
}
