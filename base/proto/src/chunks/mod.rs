//! The chunks of layers as clients see them. Owners, edges and Rust clients all keep them in their wire form.
//!
//! A chunk here has no hidden fields, and its version counts only the changes that clients can see.

mod cells;
mod store;
mod window;

use marchland_types::{Grid, Plot};

use crate::client::{Chunk, ChunkChange, LayerLayout};

pub use cells::EncodedChunk;
pub use store::ChunkStore;

/// A plot, and the code of a layer.
pub type ChunkKey = (Plot, u32);

/// A message about chunks that a correct sender never sends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum BadChunk {
    /// The layout is missing, or its grid is impossible.
    #[error("chunks came without a valid grid")]
    Grid,
    /// The indexes do not fit the palette or the grid.
    #[error("the chunk of layer {} in plot {} has invalid indexes", .0.1, .0.0)]
    Indexes(ChunkKey),
    /// A change skips a version, or its chunk was never sent.
    #[error("a change of layer {} in plot {} does not follow the previous version", .0.1, .0.0)]
    Gap(ChunkKey),
}

impl LayerLayout {
    /// The grid, unless there are no layers or it is invalid.
    #[must_use]
    pub fn grid(&self) -> Option<Grid> {
        let grid = Grid { cell_m: self.cell_m, side: self.side };
        (!self.layers.is_empty() && grid.is_valid()).then_some(grid)
    }
}

impl Chunk {
    /// Its plot and its layer.
    #[must_use]
    pub fn key(&self) -> ChunkKey {
        (Plot { x: self.x, z: self.z }, self.layer)
    }
}

impl ChunkChange {
    /// The plot and the layer that it changes.
    #[must_use]
    pub fn key(&self) -> ChunkKey {
        (Plot { x: self.x, z: self.z }, self.layer)
    }
}

#[cfg(test)]
mod tests;
