//! The cells of a map's layers as walls, for one kind of mover.
//!
//! A cell that the region does not know blocks movement and sight. Looking at one asks for its plot, so a monster waits
//! a tick or two for the land ahead of it, and generators run under the tick's ration instead of in its handler.

use std::cell::Cell;

use marchland_types::exact::Exact;
use marchland_types::{Grid, Plot};

use super::WALKER_RADIUS_M;
use super::boxes::Rect;
use super::squares::Squares;
use super::tiles::GAP_M;
use crate::layer::BLOCKS_SIGHT;

/// The gap before a cell as a share of its coordinate: 2⁻²², or at least two steps of an `f32`.
const GAP_SHARE: f32 = 1.0 / 4_194_304.0;

/// The room that a walker leaves before a wall of cells. Far from the origin, rounding would swallow [`GAP_M`].
pub(super) fn gap_m(wall_m: f32) -> f32 {
    GAP_M.exact_max(wall_m.abs() * GAP_SHARE)
}

/// A source of the masks of cells.
pub(crate) trait Masks {
    /// What a cell blocks in all layers together, or `None` if it is unknown.
    fn blocks_at(&self, cell: [i32; 2]) -> Option<u16>;

    /// Asks for an unknown plot of the map to be explored.
    fn want(&self, _plot: Plot) {}
}

/// The cells of a map, as one kind of mover meets them.
pub(crate) struct CellWalls<'a> {
    masks: &'a dyn Masks,
    pub(super) grid: Grid,
    bounds: Rect,
    mover: u16,
    has_met_unknown: Cell<bool>,
}

impl<'a> CellWalls<'a> {
    /// `bounds` are those of the ground, and `mover` is the bit of the kind of mover.
    pub(crate) fn new(masks: &'a dyn Masks, grid: Grid, bounds: Rect, mover: u16) -> Self {
        Self { masks, grid, bounds, mover, has_met_unknown: Cell::new(false) }
    }

    #[inline]
    pub(super) fn mask(&self, cell: [i32; 2]) -> Option<u16> {
        let mask = self.masks.blocks_at(cell);
        if mask.is_none() && self.grid.cells_within(self.bounds).contains(cell) {
            self.has_met_unknown.set(true);
            self.masks.want(self.grid.plot_of(cell));
        }
        mask
    }

    /// Whether an answer so far has depended on a cell of the map that is unknown.
    pub(crate) fn has_met_unknown(&self) -> bool {
        self.has_met_unknown.get()
    }

    /// Whether the mover cannot stand in a cell.
    #[inline]
    pub(super) fn blocks(&self, cell: [i32; 2]) -> bool {
        self.mask(cell).is_none_or(|mask| mask & self.mover != 0)
    }

    /// Whether a cell stops the mover while its centre is in the cell `under`.
    ///
    /// A cell that blocks nothing more than `under` does not. A walker in the open sea can thus swim until it finds
    /// land, but not through a wall.
    pub(super) fn stops(&self, cell: [i32; 2], under: [i32; 2]) -> bool {
        self.mask(cell).is_none_or(|mask| mask & self.mover != 0 && mask & !self.mask(under).unwrap_or(0) != 0)
    }

    pub(super) fn squares<F: Fn([i32; 2]) -> bool>(&self, is_solid: F) -> Squares<F> {
        Squares { side_m: self.grid.cell_m, is_solid }
    }

    /// Whether the mover fits everywhere in the rectangle with these opposite corners.
    pub(crate) fn is_free_between(&self, a: [f32; 2], b: [f32; 2]) -> bool {
        self.squares(|cell| self.blocks(cell)).is_free_between(a, b)
    }

    /// Whether the mover at a place on the map overlaps a cell that is known to block it.
    pub(crate) fn is_in_wall(&self, at: [f32; 2]) -> bool {
        let is_wall = |cell| self.masks.blocks_at(cell).is_some_and(|mask| mask & self.mover != 0);
        !self.squares(is_wall).is_free_between(at, at)
    }

    /// Like [`Ground::sight`](super::Ground::sight), for the cells alone. The edge of the map is no wall.
    pub(super) fn sight(&self, from: [f32; 2], to: [f32; 2]) -> f32 {
        let map = self.grid.cells_within(self.bounds);
        let hides = |cell| map.contains(cell) && self.mask(cell).is_none_or(|mask| mask & BLOCKS_SIGHT != 0);
        let [wide, deep] = map.size();
        self.squares(hides).sight(from, to, u32::try_from(wide + deep).unwrap_or(u32::MAX))
    }

    /// The place nearest to `at` at which the mover is wholly inside a cell.
    pub(super) fn nearest_in(&self, cell: [i32; 2], at: [f32; 2]) -> [f32; 2] {
        [0, 1].map(|axis| {
            let [low, high] = [cell[axis], cell[axis] + 1].map(|wall| wall as f32 * self.grid.cell_m);
            at[axis].exact_max(low + WALKER_RADIUS_M + gap_m(low)).exact_min(high - WALKER_RADIUS_M - gap_m(high))
        })
    }
}
