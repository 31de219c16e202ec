//! Why a cell cannot be read or written.

use marchland_types::limits::{CELL_VALUE_MAX_BYTES, CELL_WRITES_MAX};
use marchland_types::{CellRect, EntityId, Plot};

use super::generate::HANDLER_PLOTS_MAX;

/// A read or a write of cells has failed. No cell has changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CellError {
    /// The game has no layers, or this map is a level.
    #[error("this map has no layers")]
    NoLayers,
    /// No layer has this code.
    #[error("the game has no layer with the code {0}")]
    UnknownLayer(u32),
    /// The cell is not on the map.
    #[error("cell {cell:?} is outside the world, whose cells are {:?} to {:?}", bounds.first, bounds.last)]
    Outside {
        /// East and south.
        cell: [i32; 2],
        /// The cells of the map.
        bounds: CellRect,
    },
    /// Another region holds the cell. The handler can succeed there, or here once the plot is borrowed.
    #[error("cell {cell:?} belongs to another region")]
    Elsewhere {
        /// East and south.
        cell: [i32; 2],
        /// The plot that contains it.
        plot: Plot,
    },
    /// The region does not know the cell. Only a read that cannot generate land fails like this.
    #[error("cell {cell:?} has not been explored")]
    Unexplored {
        /// East and south.
        cell: [i32; 2],
    },
    /// The value is larger than a cell can store.
    #[error("a value of layer {layer:?} takes {bytes} bytes, and a cell stores at most {CELL_VALUE_MAX_BYTES}")]
    TooLarge {
        /// The layer's name.
        layer: &'static str,
        /// The encoded size.
        bytes: usize,
    },
    /// The layer's loader has rejected the value.
    #[error("layer {layer:?} cannot read a value: {reason}")]
    BadValue {
        /// The layer's name.
        layer: &'static str,
        /// What its loader reported.
        reason: String,
    },
    /// The value has come from a region that a patch has reached before this one.
    #[error("other rules have written cell {cell:?} of layer {layer:?}")]
    OtherRules {
        /// The layer's name.
        layer: &'static str,
        /// East and south.
        cell: [i32; 2],
    },
    /// The edit is too large.
    #[error("a handler can write at most {CELL_WRITES_MAX} cells; spread the edit over several ticks")]
    TooManyWrites,
    /// The handler has touched too much unexplored land.
    #[error("a handler can explore at most {HANDLER_PLOTS_MAX} chunks of land; spread the work over several ticks")]
    TooMuchExploring,
    /// See [`LAND_MAX_BYTES`](crate::LAND_MAX_BYTES).
    #[error("the region stores as much land as it can; split it")]
    Full,
    /// The layer's generator has failed.
    #[error("layer {layer:?} cannot generate chunk {plot}: {reason}")]
    Generator {
        /// The layer's name.
        layer: &'static str,
        /// The plot that stays unexplored.
        plot: Plot,
        /// What the generator reported.
        reason: String,
    },
    /// A generator has tried to set a cell of another chunk.
    #[error("cell {cell:?} is outside chunk {plot}, which is being generated")]
    NotInChunk {
        /// East and south.
        cell: [i32; 2],
        /// The plot that is being generated.
        plot: Plot,
    },
    /// The cell is taken.
    #[error("cell {cell:?} is occupied")]
    Occupied {
        /// East and south.
        cell: [i32; 2],
        /// Its occupant.
        by: EntityId,
    },
    /// The rectangle to occupy is empty.
    #[error("an entity must occupy at least one cell")]
    NoCells,
    /// The entity that is to occupy cells is not in this region.
    #[error("entity {0} is not here")]
    NoEntity(EntityId),
    /// A character leaves the world with its player, and its cells would stay taken.
    #[error("entity {0} is a character, which cannot occupy cells")]
    Character(EntityId),
}
