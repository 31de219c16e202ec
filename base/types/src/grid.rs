//! The grid of a map's layers: cells, and the plots that they are stored and sent in.
//!
//! A cell is `[east, south]`, and cell (0, 0) starts at the origin. Within its plot, a cell has an index that counts
//! row by row from the north-west.

use crate::limits::{PLOT_MAX_M, PLOT_SIDE_MAX};

/// Keeps a cell that only touches the bounds of a map, or overlaps them by rounding, out of the map.
const BOUNDS_INSET_M: f32 = 1.0 / 16.0;

/// The square of ground under one chunk of each layer. Plot (0, 0) starts at the origin.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Plot {
    /// Plots to the east.
    pub x: i32,
    /// Plots to the south.
    pub z: i32,
}

impl Plot {
    /// The plots of the rectangle with these corners, which it includes, row by row.
    pub fn between(first: Self, last: Self) -> impl Iterator<Item = Self> {
        (first.z..=last.z).flat_map(move |z| (first.x..=last.x).map(move |x| Self { x, z }))
    }
}

impl std::fmt::Display for Plot {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "({}, {})", self.x, self.z)
    }
}

/// A rectangle of cells that includes both corners. It is empty if `last` is west or north of `first`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CellRect {
    /// The north-west cell.
    pub first: [i32; 2],
    /// The south-east cell.
    pub last: [i32; 2],
}

impl CellRect {
    /// The rectangle with this many cells to the east and to the south of `first`.
    #[must_use]
    pub fn with_size(first: [i32; 2], size: [i32; 2]) -> Self {
        Self { first, last: [0, 1].map(|axis| first[axis].saturating_add(size[axis].saturating_sub(1))) }
    }

    /// Cells to the east and to the south.
    #[must_use]
    pub fn size(self) -> [u64; 2] {
        [0, 1].map(|axis| (i64::from(self.last[axis]) - i64::from(self.first[axis]) + 1).max(0) as u64)
    }

    /// The number of its cells.
    #[must_use]
    pub fn area(self) -> u64 {
        let [width, depth] = self.size();
        width.saturating_mul(depth)
    }

    /// Whether the cell is one of its cells.
    #[inline]
    #[must_use]
    pub fn contains(self, [x, z]: [i32; 2]) -> bool {
        (self.first[0]..=self.last[0]).contains(&x) && (self.first[1]..=self.last[1]).contains(&z)
    }

    /// The cells that are in both rectangles.
    #[must_use]
    pub fn intersection(self, other: Self) -> Self {
        Self {
            first: [0, 1].map(|axis| self.first[axis].max(other.first[axis])),
            last: [0, 1].map(|axis| self.last[axis].min(other.last[axis])),
        }
    }

    /// Its cells, row by row.
    pub fn cells(self) -> impl Iterator<Item = [i32; 2]> {
        (self.first[1]..=self.last[1]).flat_map(move |z| (self.first[0]..=self.last[0]).map(move |x| [x, z]))
    }
}

/// The sizes of the cells and plots of one map.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Grid {
    /// The side of a cell, in metres.
    pub cell_m: f32,
    /// The side of a plot, in cells. It is a power of two.
    pub side: u32,
}

impl Grid {
    /// The grid with the largest plots that fit into [`PLOT_MAX_M`], or else with one cell in each.
    #[must_use]
    pub fn new(cell_m: f32) -> Self {
        let mut side = PLOT_SIDE_MAX;
        while side > 1 && side as f32 * cell_m > PLOT_MAX_M {
            side /= 2;
        }
        Self { cell_m, side }
    }

    /// Checks a grid that was stored or received.
    #[must_use]
    pub fn is_valid(self) -> bool {
        self.cell_m.is_finite() && self.cell_m > 0.0 && self == Self::new(self.cell_m)
    }

    /// The side of a plot, in metres.
    #[must_use]
    pub fn plot_m(self) -> f32 {
        self.side as f32 * self.cell_m
    }

    /// The number of cells in a plot.
    #[must_use]
    pub const fn cells_per_plot(self) -> usize {
        (self.side * self.side) as usize
    }

    /// The cell that contains a position (east, south). It is the same as a map's tile there.
    #[inline]
    #[must_use]
    pub fn cell_at(self, position: [f32; 2]) -> [i32; 2] {
        position.map(|metres| {
            // This is faster than `floor` without SSE4.1.
            let cells = metres / self.cell_m;
            let truncated = cells as i32;
            if cells < truncated as f32 { truncated.saturating_sub(1) } else { truncated }
        })
    }

    /// The centre of a cell (east, south).
    #[must_use]
    pub fn cell_center(self, cell: [i32; 2]) -> [f32; 2] {
        cell.map(|number| (number as f32 + 0.5) * self.cell_m)
    }

    /// The cells of a map with these least and greatest positions.
    #[must_use]
    pub fn cells_within(self, [low, high]: [[f32; 2]; 2]) -> CellRect {
        CellRect {
            first: self.cell_at(low.map(|metres| metres + BOUNDS_INSET_M)),
            last: self.cell_at(high.map(|metres| metres - BOUNDS_INSET_M)),
        }
    }

    /// The plot that contains a cell.
    #[inline]
    #[must_use]
    pub const fn plot_of(self, [x, z]: [i32; 2]) -> Plot {
        let shift = self.side.trailing_zeros();
        Plot { x: x >> shift, z: z >> shift }
    }

    /// The plot that contains a position (east, south).
    #[inline]
    #[must_use]
    pub fn plot_at(self, position: [f32; 2]) -> Plot {
        self.plot_of(self.cell_at(position))
    }

    /// The plots that a rectangle overlaps, row by row.
    pub fn plots_of(self, cells: CellRect) -> impl Iterator<Item = Plot> {
        let corners = (cells.area() > 0).then(|| (self.plot_of(cells.first), self.plot_of(cells.last)));
        corners.into_iter().flat_map(|(first, last)| Plot::between(first, last))
    }

    /// The index of a cell within its plot.
    #[inline]
    #[must_use]
    pub const fn index_of(self, [x, z]: [i32; 2]) -> usize {
        let mask = self.side - 1;
        ((z as u32 & mask) * self.side + (x as u32 & mask)) as usize
    }

    /// The cell with this index in a plot.
    #[must_use]
    pub const fn cell_in(self, plot: Plot, index: usize) -> [i32; 2] {
        let side = self.side as i32;
        let index = index as i32;
        [
            plot.x.saturating_mul(side).saturating_add(index % side),
            plot.z.saturating_mul(side).saturating_add(index / side),
        ]
    }

    /// The cells of a plot.
    #[must_use]
    pub const fn cells_of(self, plot: Plot) -> CellRect {
        CellRect { first: self.cell_in(plot, 0), last: self.cell_in(plot, self.cells_per_plot() - 1) }
    }

    /// The least and the greatest position (east, south) of a plot.
    #[must_use]
    pub fn plot_bounds(self, plot: Plot) -> [[f32; 2]; 2] {
        [0.0, 1.0].map(|corner| [plot.x, plot.z].map(|number| (number as f32 + corner) * self.plot_m()))
    }

    /// The centre of a plot (east, south).
    #[must_use]
    pub fn plot_center(self, plot: Plot) -> [f32; 2] {
        [plot.x, plot.z].map(|number| (number as f32 + 0.5) * self.plot_m())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_plot_is_at_most_32_metres_wide_unless_one_cell_is_wider() {
        assert_eq!([0.7, 1.0, 1.5, 2.0, 17.0, 64.0].map(|cell_m| Grid::new(cell_m).side), [32, 32, 16, 16, 1, 1]);
        assert!(Grid::new(1.5).is_valid());
        for (cell_m, side) in [(1.0, 16), (1.0, 0), (0.0, 32), (f32::NAN, 32), (f32::INFINITY, 1)] {
            assert!(!Grid { cell_m, side }.is_valid(), "{cell_m} m, {side} cells");
        }
    }

    #[test]
    fn cells_west_and_north_of_the_origin_round_down() {
        let grid = Grid::new(2.0);
        assert_eq!(grid.cell_at([-0.1, 31.9]), [-1, 15]);
        assert_eq!(grid.cell_at([-1e30, f32::NAN]), [i32::MIN, 0]);
        assert_eq!((grid.plot_of([-1, 16]), grid.index_of([-1, 17])), (Plot { x: -1, z: 1 }, 31));
        assert_eq!(grid.cell_center([-1, 16]), [-1.0, 33.0]);
        assert_eq!(grid.plot_bounds(Plot { x: -1, z: 1 }), [[-32.0, 32.0], [0.0, 64.0]]);
        for cell in CellRect::with_size([-20, -20], [40, 40]).cells() {
            assert_eq!(grid.cell_in(grid.plot_of(cell), grid.index_of(cell)), cell);
            assert!(grid.cells_of(grid.plot_of(cell)).contains(cell));
        }
    }

    #[test]
    fn a_map_has_the_cells_that_its_bounds_overlap() {
        let tiles = Grid::new(0.7).cells_within([[-3.0 * 0.7, 0.0], [10.0 * 0.7, 4096.0 * 0.7]]);
        assert_eq!(tiles, CellRect { first: [-3, 0], last: [9, 4095] });
        assert_eq!(Grid::new(1.0).cells_within([[0.0; 2], [64_000.0, 10.5]]).last, [63_999, 10]);
    }

    #[test]
    fn a_rectangle_without_a_positive_size_is_empty() {
        let grid = Grid::new(1.0);
        for size in [[0, 3], [3, -2], [i32::MIN, i32::MIN]] {
            let empty = CellRect::with_size([5, 5], size);
            assert_eq!((empty.area(), empty.cells().count(), grid.plots_of(empty).count()), (0, 0, 0));
        }
        assert_eq!(grid.plots_of(CellRect::with_size([31, 31], [2, 2])).count(), 4);
    }
}
