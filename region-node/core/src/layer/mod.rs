//! Layers: grids of small values that players change, such as the ground of a world that they dig.
//!
//! A region stores a [`Chunk`] of each layer for every plot that a player has been near. A missing chunk means
//! "unknown", never "empty". The state has only the stored bytes of each value. The rest of a [`CellValue`] follows
//! from them and from the rules.
//!
//! - `value`, `indexes`, `marks`, `chunk`, `plots` and `land` are the state, from its smallest part to the whole.
//! - `read` and `write` are the methods of a world and of a handler, and `changes` lists an entry's writes.
//! - `generate` makes new chunks, and `explore` chooses their plots.
//! - `occupancy` is the built-in layer.
//! - `borders` decides which region may write a plot.

pub(crate) mod borders;
mod changes;
mod chunk;
mod error;
mod explore;
mod generate;
mod indexes;
mod land;
mod marks;
mod occupancy;
mod plots;
mod read;
mod value;
mod write;

use std::sync::Arc;

use bytes::Bytes;
use marchland_types::limits::LAYERS_MAX;

pub(crate) use self::borders::{Holdings, PlotNeeds, Releases, Unread};
pub use self::borders::{LOAN_WAIT_MAX_MS, layer_faults};
pub use self::changes::ChunkChange;
pub use self::chunk::Chunk;
pub use self::error::CellError;
pub(crate) use self::explore::FailedPlots;
pub use self::generate::Draft;
pub use self::land::LAND_MAX_BYTES;
pub(crate) use self::land::{Land, LandError};
pub(crate) use self::occupancy::Footprint;
pub use self::plots::PlotChunks;
pub(crate) use self::read::Cells;
pub(crate) use self::write::LandUndo;
use crate::component::Registry;

/// The code of the built-in layer that says which entity occupies a cell.
pub const OCCUPANCY: u32 = 0;
/// The bit of [`CellValue::blocks`] for rays and sight.
pub const BLOCKS_SIGHT: u16 = 1;
/// The bit for the default kind of mover. The game's other kinds have the higher bits.
pub const BLOCKS_WALKER: u16 = 2;
/// Sight and all kinds of movers.
pub const BLOCKS_ALL: u16 = u16::MAX;

/// The value of a cell, as the current rules understand it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CellValue {
    /// The form that these rules write.
    pub stored: Bytes,
    /// The part that clients may see.
    pub shown: Bytes,
    /// What cannot pass the cell. See [`BLOCKS_SIGHT`].
    pub blocks: u16,
    /// The work of loading it. A generator pays that for each value of its chunk, even if the region has it loaded.
    pub steps: u64,
}

/// Reads stored bytes, which earlier rules may have written. It must be pure: a region calls it once for each distinct
/// value, at moments that differ between replicas.
pub type CellLoader = Arc<dyn Fn(&[u8]) -> Result<CellValue, String> + Send + Sync>;

/// Fills a new chunk. It must be a pure function of the [`Draft`], and it can run in the middle of a handler.
pub type Generator = Arc<dyn Fn(&mut Draft<'_>) -> Result<(), String> + Send + Sync>;

/// One of a game's layers.
#[derive(Clone)]
pub struct Layer {
    /// Identifies the layer in checkpoints and on the wire. It is never reused.
    pub code: u32,
    /// Identifies it for people and for clients.
    pub name: &'static str,
    /// The stored value of each cell that the generator does not set.
    pub initial: Bytes,
    /// Checks and migrates a stored value.
    pub load: CellLoader,
    /// Without one, all cells start with the initial value.
    pub generate: Option<Generator>,
}

impl Registry {
    /// Makes a layer known. The first one also adds the layer of [occupants](OCCUPANCY). A level has no layers.
    ///
    /// # Panics
    /// When the code is taken, or the game already has [`LAYERS_MAX`] layers.
    pub fn add_layer(&mut self, layer: Layer) {
        if self.layers.is_empty() {
            self.layers.push(occupancy::layer());
        }
        assert!(self.layers.len() <= LAYERS_MAX, "a game has at most {LAYERS_MAX} layers");
        match self.layers.binary_search_by_key(&layer.code, |known| known.code) {
            Ok(_) => panic!("two layers have the code {}", layer.code),
            Err(at) => self.layers.insert(at, layer),
        }
    }
}

fn find(layers: &[Layer], code: u32) -> Option<&Layer> {
    layers.iter().find(|layer| layer.code == code)
}

/// Runs the game's code, and turns a panic into an error.
fn guarded<T>(run: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    std::panic::catch_unwind(std::panic::AssertUnwindSafe(run)).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<&str>().copied().or_else(|| panic.downcast_ref::<String>().map(String::as_str));
        Err(format!("it panicked: {}", text.unwrap_or("no text")))
    })
}
