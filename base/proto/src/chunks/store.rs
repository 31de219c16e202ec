//! The chunks that one client has, kept as the protocol reference describes.

use std::collections::BTreeMap;

use marchland_types::{CellRect, Grid, Plot};

use super::{BadChunk, ChunkKey};
use crate::client::{CellValue, Chunk, LayerLayout, LayerName, Layers, PlotWindow};

/// The cells around a client's character. It lasts for a session, through any number of connections.
#[derive(Clone, Debug, Default)]
pub struct ChunkStore {
    layout: LayerLayout,
    grid: Option<Grid>,
    window: PlotWindow,
    chunks: BTreeMap<ChunkKey, Chunk>,
}

impl ChunkStore {
    /// The map's grid, or `None` if it has no layers.
    #[must_use]
    pub fn grid(&self) -> Option<Grid> {
        self.grid
    }

    /// The map's layers, including the built-in one with code 0.
    #[must_use]
    pub fn layers(&self) -> &[LayerName] {
        &self.layout.layers
    }

    /// The code of the layer with this name.
    #[must_use]
    pub fn code_of(&self, name: &str) -> Option<u32> {
        self.layers().iter().find(|layer| layer.name == name).map(|layer| layer.code)
    }

    /// The plots that the server keeps up to date. Those outside the map or not yet explored have no chunks.
    #[must_use]
    pub fn window(&self) -> PlotWindow {
        self.window
    }

    /// All chunks, by plot and layer.
    pub fn chunks(&self) -> impl Iterator<Item = &Chunk> {
        self.chunks.values()
    }

    /// A layer's value in a cell (east, south), if its chunk has arrived.
    #[must_use]
    pub fn cell(&self, layer: u32, cell: [i32; 2]) -> Option<&CellValue> {
        let grid = self.grid?;
        Some(self.chunks.get(&(grid.plot_of(cell), layer))?.value(grid.index_of(cell)))
    }

    /// What a cell blocks in all layers together, or `None` unless all their chunks have arrived.
    #[must_use]
    pub fn blocks(&self, cell: [i32; 2]) -> Option<u16> {
        self.grid?;
        self.layers().iter().try_fold(0, |mask, layer| Some(mask | self.cell(layer.code, cell)?.blocks as u16))
    }

    /// Whether all chunks of a plot have arrived.
    #[must_use]
    pub fn has_plot(&self, plot: Plot) -> bool {
        self.grid.is_some() && self.layers().iter().all(|layer| self.chunks.contains_key(&(plot, layer.code)))
    }

    /// Whether all chunks have arrived within a distance of a position (east, south), along each axis.
    #[must_use]
    pub fn has_all_around(&self, position: [f32; 2], distance_m: f32) -> bool {
        let Some(grid) = self.grid else { return false };
        let [first, last] = [-distance_m, distance_m].map(|by_m| grid.cell_at(position.map(|metres| metres + by_m)));
        grid.plots_of(CellRect { first, last }).all(|plot| self.has_plot(plot))
    }

    /// Applies `Frame.layers`. Call it for every frame, because a full frame without layers has a meaning too.
    pub fn apply(&mut self, is_full: bool, layers: Option<Layers>) -> Result<(), BadChunk> {
        if !is_full && layers.is_none() {
            return Ok(());
        }
        let Layers { layout, window, chunks, changes } = layers.unwrap_or_default();
        if is_full || layout.is_some() {
            self.set_layout(layout.unwrap_or_default());
        }
        let Some(grid) = self.grid else {
            let is_empty = self.layers().is_empty() && chunks.is_empty() && changes.is_empty();
            return if is_empty { Ok(()) } else { Err(BadChunk::Grid) };
        };
        if let Some(window) = window {
            self.window = window;
            self.chunks.retain(|(plot, _), _| window.contains(*plot));
        }
        for chunk in chunks {
            chunk.check(grid)?;
            if self.chunks.get(&chunk.key()).is_none_or(|known| known.version <= chunk.version) {
                self.chunks.insert(chunk.key(), chunk);
            }
        }
        for change in changes {
            match self.chunks.get_mut(&change.key()) {
                // An earlier connection has shown it.
                Some(known) if known.version >= change.version => {}
                Some(known) if known.version + 1 == change.version => known.apply(grid, &change)?,
                Some(_) | None => return Err(BadChunk::Gap(change.key())),
            }
        }
        Ok(())
    }

    fn set_layout(&mut self, layout: LayerLayout) {
        if layout.id != self.layout.id || layout.grid() != self.grid {
            *self = Self::default();
        } else if layout.revision != self.layout.revision {
            self.chunks.retain(|(_, code), _| layout.layers.iter().any(|layer| layer.code == *code));
            self.chunks.values_mut().for_each(|chunk| chunk.version = 0);
        }
        self.grid = layout.grid();
        self.layout = layout;
    }
}
