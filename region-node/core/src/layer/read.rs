//! Reads a world's cells and chunks, both its own and its copies of its neighbours'. Nothing here generates land.

use std::collections::BTreeMap;
use std::sync::Mutex;

use bytes::Bytes;
use marchland_types::{CellRect, Grid, Plot};

use super::changes::Changes;
use super::explore::Exploration;
use super::generate::Generation;
use super::{CellError, CellValue, Chunk, Land, Layer, PlotChunks, find};
use crate::game::BadParameters;
use crate::ground::Ground;
use crate::world::World;

/// The side of a cell on ground without tiles.
const OPEN_CELL_M: f32 = 1.0;

/// What a world keeps about its layers besides the state.
#[derive(Default)]
pub(crate) struct Cells {
    /// The grid and the cells of the map. `None` without layers.
    pub(super) map: Option<(Grid, CellRect)>,
    pub(super) changes: Changes,
    /// By the running handler. A rollback does not refund them.
    pub(super) written_cells: u64,
    /// Present within [`Context::rehearse`](crate::Context::rehearse), which returns it.
    pub(super) rehearsed: Option<Vec<Plot>>,
    pub(super) generation: Mutex<Generation>,
    pub(super) exploration: Exploration,
}

/// `None` for a level.
fn grid_of(ground: &impl Ground) -> Option<Grid> {
    let cell_m = ground.tiles().map_or(OPEN_CELL_M, |tiles| tiles.tile_m());
    ground.level().is_none().then(|| Grid::new(cell_m))
}

impl Land {
    /// Refuses a ground on which the stored cells would be in other places.
    pub(crate) fn check_ground(&self, ground: &impl Ground) -> Result<(), BadParameters> {
        let Some(stored) = self.stored_grid() else { return Ok(()) };
        let change = match grid_of(ground) {
            Some(grid) if grid == stored => return Ok(()),
            Some(grid) => format!("its cells cannot change to {} m", grid.cell_m),
            None => "it cannot become a level".to_owned(),
        };
        Err(BadParameters(format!("the map has stored layers with cells of {} m, so {change}", stored.cell_m)))
    }

    /// Every distinct value with its layer, and the number of cells that have it.
    pub(crate) fn cell_counts(&self) -> Vec<(u32, Bytes, u64)> {
        let mut counts = BTreeMap::new();
        for chunk in self.plots.iter().flat_map(|(_, chunks)| chunks.chunks()) {
            for (value, cells) in chunk.counts() {
                *counts.entry((chunk.layer(), &value.stored)).or_insert(0) += u64::from(cells);
            }
        }
        counts.into_iter().map(|((layer, stored), cells)| (layer, stored.clone(), cells)).collect()
    }
}

impl World {
    /// Gives the layers the grid of a new ground.
    pub(crate) fn lay_out_cells(&mut self, ground: &impl Ground) {
        self.cells.exploration.look_again();
        self.generation().forget_foreseen();
        // A region whose rules have no layers yet must be able to keep a neighbour's chunks.
        self.state.land.grid = grid_of(ground);
        self.cells.map = match self.state.land.grid {
            Some(grid) if !self.layers().is_empty() => Some((grid, grid.cells_within(ground.bounds()))),
            _ => None,
        };
    }

    /// The grid of this map's layers. `None` if the game has no layers, or if the map is a level.
    #[inline]
    #[must_use]
    pub fn grid(&self) -> Option<Grid> {
        self.cells.map.map(|(grid, _)| grid)
    }

    /// The cells of the whole map, if it has a [grid](World::grid).
    #[must_use]
    pub fn cell_bounds(&self) -> Option<CellRect> {
        self.cells.map.map(|(_, bounds)| bounds)
    }

    /// The game's layers by code. If it has any, the first is that of the [occupants](crate::OCCUPANCY).
    #[must_use]
    pub fn layers(&self) -> &[Layer] {
        &self.state.components.layers
    }

    /// The chunks of a plot. `None` if it is unknown.
    #[inline]
    #[must_use]
    pub fn plot(&self, plot: Plot) -> Option<&PlotChunks> {
        self.state.land.plots.get(plot)
    }

    /// One layer's chunk of a plot.
    #[must_use]
    pub fn chunk(&self, plot: Plot, layer: u32) -> Option<&Chunk> {
        self.plot(plot)?.chunk(layer)
    }

    /// Whether a plot has a chunk of every layer.
    #[must_use]
    pub fn is_explored(&self, plot: Plot) -> bool {
        self.plot(plot).is_some_and(|chunks| self.layers().iter().all(|layer| chunks.chunk(layer.code).is_some()))
    }

    /// All stored plots, in ascending order.
    pub fn plots(&self) -> impl Iterator<Item = (Plot, &PlotChunks)> {
        self.state.land.plots.iter()
    }

    /// The same within the rectangle with these corners, which it includes.
    pub fn plots_between(&self, first: Plot, last: Plot) -> impl Iterator<Item = (Plot, &PlotChunks)> {
        self.state.land.plots.between(first, last)
    }

    /// The number of stored chunks, of all layers.
    #[must_use]
    pub fn chunk_count(&self) -> usize {
        self.state.land.totals.chunks
    }

    /// The sum of their [sizes](Chunk::size_bytes).
    #[must_use]
    pub fn land_bytes(&self) -> u64 {
        self.state.land.size_bytes()
    }

    /// Every distinct stored value with its layer, and the number of cells that have it. It visits every chunk.
    #[must_use]
    pub fn cell_counts(&self) -> Vec<(u32, Bytes, u64)> {
        self.state.land.cell_counts()
    }

    /// What a cell blocks in any layer. `None` if it is unknown.
    #[inline]
    #[must_use]
    pub fn blocks_at(&self, cell: [i32; 2]) -> Option<u16> {
        let grid = self.grid()?;
        Some(self.plot(grid.plot_of(cell))?.blocks(grid.index_of(cell)))
    }

    /// The value of a cell that has been explored. See [`Context::cell`](crate::Context::cell).
    pub fn stored_cell(&self, layer: u32, cell: [i32; 2]) -> Result<&CellValue, CellError> {
        let (plot, index) = self.locate(cell)?;
        let known = find(self.layers(), layer).ok_or(CellError::UnknownLayer(layer))?;
        let value = self.chunk(plot, layer).ok_or(CellError::Unexplored { cell })?.value(index);
        if value.is_unreadable() {
            return Err(CellError::OtherRules { layer: known.name, cell });
        }
        Ok(value)
    }

    /// The plot of a cell, and its index there.
    pub(super) fn locate(&self, cell: [i32; 2]) -> Result<(Plot, usize), CellError> {
        let (grid, bounds) = self.cells.map.ok_or(CellError::NoLayers)?;
        if !bounds.contains(cell) {
            return Err(CellError::Outside { cell, bounds });
        }
        Ok((grid.plot_of(cell), grid.index_of(cell)))
    }
}
