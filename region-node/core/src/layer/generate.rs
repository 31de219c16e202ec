//! Runs the game's generators for one plot, and counts that work for the handler that has caused it.

use std::collections::BTreeMap;
use std::sync::{MutexGuard, PoisonError};

use marchland_proto::storage::Instance;
use marchland_types::{CellRect, Grid, Plot};

use super::value::{Value, Values};
use super::{CellError, Chunk, LAND_MAX_BYTES, Layer, guarded};
use crate::context::Context;
use crate::game::Game;
use crate::hash::mix;
use crate::world::World;

/// The steps for storing a chunk.
const CHUNK_STEPS: u64 = 1_000;
/// The steps for each cell that a generator may have set. They stand in for the work of a generator in Rust.
const CELL_STEPS: u64 = 64;
/// The plots that one handler may generate. Rules in Rust have no limit of steps that would stop it.
pub(super) const HANDLER_PLOTS_MAX: u32 = 64;
/// The plots that an entry keeps for [`World::foreseen_blocks_at`]. With one more, it starts again.
const FORESEEN_MAX: usize = 1024;

/// What generators have done for the handlers of the running entry. A rollback does not refund it.
#[derive(Default)]
pub(super) struct Generation {
    /// The plots, the unpaid steps and the first unreported failure of the running handler.
    plots: u32,
    steps: u64,
    failure: Option<CellError>,
    foreseen: BTreeMap<Plot, Vec<Chunk>>,
}

impl Generation {
    pub(super) fn begin_handler(&mut self) {
        *self = Self { foreseen: std::mem::take(&mut self.foreseen), ..Self::default() };
    }

    /// Must be called when the ground changes.
    pub(super) fn forget_foreseen(&mut self) {
        self.foreseen.clear();
    }

    fn count_plot(&mut self) -> Result<(), CellError> {
        if self.plots >= HANDLER_PLOTS_MAX {
            return Err(CellError::TooMuchExploring);
        }
        self.plots += 1;
        Ok(())
    }
}

/// A chunk in the hands of its layer's generator. All cells start with the layer's initial value.
pub struct Draft<'a> {
    seed: u64,
    instance: Option<&'a Instance>,
    grid: Grid,
    plot: Plot,
    layer: &'a Layer,
    values: &'a mut Values,
    cells: Vec<Value>,
    steps: u64,
}

impl Draft<'_> {
    /// A number that is the same for all plots, layers, regions and instances of a world.
    #[must_use]
    pub fn seed(&self) -> u64 {
        self.seed
    }

    /// The instance or further map that the chunk is for. `None` on the main map.
    #[must_use]
    pub fn instance(&self) -> Option<&Instance> {
        self.instance
    }

    /// The grid of that map.
    #[must_use]
    pub fn grid(&self) -> Grid {
        self.grid
    }

    /// Where the chunk is.
    #[must_use]
    pub fn plot(&self) -> Plot {
        self.plot
    }

    /// Its cells. At the edge of a map, they include cells beyond it.
    #[must_use]
    pub fn cells(&self) -> CellRect {
        self.grid.cells_of(self.plot)
    }

    /// Gives one of its cells the value with these stored bytes.
    pub fn set(&mut self, cell: [i32; 2], stored: &[u8]) -> Result<(), CellError> {
        if self.grid.plot_of(cell) != self.plot {
            return Err(CellError::NotInChunk { cell, plot: self.plot });
        }
        self.cells[self.grid.index_of(cell)] = self.values.load(self.layer, stored)?;
        Ok(())
    }

    /// The same for all of its cells.
    pub fn fill(&mut self, stored: &[u8]) -> Result<(), CellError> {
        self.cells.fill(self.values.load(self.layer, stored)?);
        Ok(())
    }

    /// Counts the generator's own work, which must be the same on every replica.
    pub fn charge(&mut self, steps: u64) {
        self.steps = self.steps.saturating_add(steps);
    }
}

impl World {
    /// The seed that generators get.
    #[must_use]
    pub fn land_seed(&self) -> u64 {
        mix(self.state.genesis.as_ref().map_or(0, |genesis| genesis.seed), self.world().0.into())
    }

    pub(super) fn generation(&self) -> MutexGuard<'_, Generation> {
        self.cells.generation.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The chunks that a plot lacks. It adds its work to `steps`, also if it fails.
    fn draw(&self, plot: Plot, values: &mut Values, steps: &mut u64) -> Result<Vec<Chunk>, CellError> {
        let grid = self.grid().ok_or(CellError::NoLayers)?;
        let len = grid.cells_per_plot();
        let mut chunks = Vec::new();
        for layer in self.layers().iter().filter(|layer| self.chunk(plot, layer.code).is_none()) {
            *steps = steps.saturating_add(CHUNK_STEPS);
            let initial = values.load(layer, &layer.initial)?;
            let Some(generator) = &layer.generate else {
                chunks.push(Chunk::uniform(layer.code, initial, len));
                continue;
            };
            let mut draft = Draft {
                seed: self.land_seed(),
                instance: self.instance(),
                grid,
                plot,
                layer,
                values: &mut *values,
                cells: vec![initial; len],
                steps: CELL_STEPS * len as u64,
            };
            let result = guarded(|| generator(&mut draft));
            *steps = steps.saturating_add(draft.steps);
            result.map_err(|reason| CellError::Generator { layer: layer.name, plot, reason })?;
            let chunk = Chunk::new(layer.code, &draft.cells, 0..len as u16);
            *steps = chunk.values().fold(*steps, |sum, value| sum.saturating_add(value.steps));
            chunks.push(chunk);
        }
        Ok(chunks)
    }

    /// Stores all chunks that a plot lacks, or none of them. It adds its work to `steps` in either case.
    pub(super) fn generate(&mut self, plot: Plot, steps: &mut u64) -> Result<(), CellError> {
        if self.land_bytes() >= LAND_MAX_BYTES {
            return Err(CellError::Full);
        }
        let mut values = std::mem::take(&mut self.state.land.values);
        let drawn = self.draw(plot, &mut values, steps);
        self.state.land.values = values;
        drawn?.into_iter().for_each(|chunk| self.put_new_chunk(plot, chunk));
        Ok(())
    }

    /// The same at the expense of the running handler.
    pub(super) fn generate_for_handler(&mut self, plot: Plot) -> Result<(), CellError> {
        self.generation().count_plot()?;
        let mut steps = self.generation().steps;
        let generated = self.generate(plot, &mut steps);
        self.generation().steps = steps;
        generated
    }

    /// Like [`World::blocks_at`], but an unexplored cell is taken to be as the generators would make it. Nothing is
    /// stored, and the running handler pays. `None` outside the map, and after [a failure](Context::take_cell_failure).
    /// It fails for a cell that another region may have edited without this one's knowledge.
    #[must_use]
    pub fn foreseen_blocks_at(&self, cell: [i32; 2]) -> Option<u16> {
        let (plot, index) = self.locate(cell).ok()?;
        if let Some(chunks) = self.plot(plot) {
            return Some(chunks.blocks(index));
        }
        let generation = &mut *self.generation();
        if !generation.foreseen.contains_key(&plot) {
            if generation.failure.is_some() {
                return None;
            }
            if !self.would_have_chunks(plot) {
                generation.failure = Some(CellError::Elsewhere { cell, plot });
                return None;
            }
            let counted = generation.count_plot();
            let drawn = counted.and_then(|()| self.draw(plot, &mut Values::default(), &mut generation.steps));
            let chunks = drawn.map_err(|error| generation.failure = Some(error)).ok()?;
            if generation.foreseen.len() >= FORESEEN_MAX {
                generation.foreseen.clear();
            }
            generation.foreseen.insert(plot, chunks);
        }
        Some(generation.foreseen[&plot].iter().fold(0, |mask, chunk| mask | chunk.get(index).blocks))
    }
}

impl<G: Game> Context<'_, G> {
    /// The steps that generators have taken for this handler since the last call.
    pub fn take_generation_steps(&mut self) -> u64 {
        std::mem::take(&mut self.generation().steps)
    }

    /// Why [`World::foreseen_blocks_at`] had no answer for a cell of the map. The handler should then fail.
    pub fn take_cell_failure(&mut self) -> Option<CellError> {
        self.generation().failure.take()
    }
}
