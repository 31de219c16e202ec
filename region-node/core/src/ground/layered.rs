//! A ground together with the cells of its layers. The clients repeat [`LayeredGround::walk`] to the bit.

use marchland_types::exact::Exact;

use super::Ground;
use super::cells::{CellWalls, gap_m};

/// The ground as one kind of mover meets it. It has no paths of its own: see
/// [`Context::next_waypoint`](crate::Context::next_waypoint).
pub(crate) struct LayeredGround<'a, G> {
    /// The map's tiles, or its open ground.
    pub(crate) ground: &'a G,
    /// `None` in a game without layers, which walks on the plain ground.
    pub(crate) cells: Option<CellWalls<'a>>,
}

impl<'a, G: Ground> LayeredGround<'a, G> {
    /// A ground without cells.
    pub(crate) fn plain(ground: &'a G) -> Self {
        Self { ground, cells: None }
    }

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

    /// Like [`Ground::walk`].
    #[inline]
    pub(crate) fn walk(&self, from: [f32; 2], by: [f32; 2]) -> [f32; 2] {
        let Some(cells) = &self.cells else { return self.ground.walk(from, by) };
        self.slide(cells, self.slide(cells, from, 0, by[0]), 1, by[1])
    }

    /// Like [`Ground::is_free`].
    pub(crate) fn is_free(&self, at: [f32; 2]) -> bool {
        self.ground.is_free(at) && self.cells.as_ref().is_none_or(|cells| cells.is_free_between(at, at))
    }

    pub(crate) fn height(&self, at: [f32; 2]) -> f32 {
        self.ground.height(at)
    }

    /// Like [`Ground::sight`].
    pub(crate) fn sight(&self, from: [f32; 2], to: [f32; 2]) -> f32 {
        let share = self.ground.sight(from, to);
        self.cells.as_ref().map_or(share, |cells| share.exact_min(cells.sight(from, to)))
    }
}
