//! The only writes to a region's land. Each keeps the versions, the entry's changes and the journal in step with it.

use bytes::Bytes;
use marchland_types::limits::CELL_WRITES_MAX;
use marchland_types::{Era, Plot};

use super::chunk::Versions;
use super::land::EDITED_LAND_MAX_BYTES;
use super::value::Value;
use super::{CellError, CellValue, Chunk, ChunkChange, Land, find};
use crate::codec::{CodecError, Writer};
use crate::context::Context;
use crate::game::Game;
use crate::world::{Undo, World};

/// What a write to the land has replaced.
pub(crate) enum LandUndo {
    Cell { plot: Plot, layer: u32, index: usize, value: Value, is_marked: bool, versions: Versions },
    Chunk { plot: Plot, layer: u32, chunk: Option<Box<Chunk>> },
}

impl World {
    /// Begins a handler's count of cells and plots.
    pub(crate) fn begin_cell_use(&mut self) {
        self.cells.written_cells = 0;
        self.cells.rehearsed = None;
        if self.cells.map.is_some() {
            self.generation().begin_handler();
        }
    }

    /// Writes a cell of a stored chunk. Returns whether that has replaced a marked value.
    pub(super) fn put_cell(&mut self, plot: Plot, layer: u32, index: usize, value: Value, is_marked: bool) -> bool {
        let Some(chunk) = self.chunk(plot, layer) else { return false };
        if *chunk.value(index) == value {
            return false;
        }
        let was_marked = chunk.is_marked(index);
        let is_visible = !chunk.value(index).looks_like(&value);
        let floor = self.state.land.version_floor;
        let entry = self.cells.changes.entry();
        let before = chunk.versions;
        let mut after = Versions { stored: floor.max(before.stored + 1), ..before };
        if is_visible && before.shown_in != entry {
            after.shown = floor.max(before.shown + 1);
            after.shown_in = entry;
        }
        let value = self.state.land.set(plot, layer, index, value, is_marked, after);
        let cells = if is_visible { vec![index as u16] } else { Vec::new() };
        self.cells.changes.writes.push(ChunkChange { plot, layer, shown_before: before.shown, cells: Some(cells) });
        self.note(|| Undo::Land(LandUndo::Cell { plot, layer, index, value, is_marked: was_marked, versions: before }));
        was_marked
    }

    /// Adds or replaces a chunk, with the versions that it has.
    fn put_chunk(&mut self, plot: Plot, chunk: Chunk) {
        let layer = chunk.layer();
        let change = ChunkChange::between(plot, self.chunk(plot, layer), &chunk);
        self.cells.changes.writes.push(change);
        let old = self.state.land.replace(plot, layer, Some(chunk));
        self.note(|| Undo::Land(LandUndo::Chunk { plot, layer, chunk: old.map(Box::new) }));
    }

    /// Adds a chunk that was generated or unpacked. Its versions exceed those that edges may have for its plot.
    pub(super) fn put_new_chunk(&mut self, plot: Plot, mut chunk: Chunk) {
        let floor = self.state.land.version_floor.max(1);
        chunk.versions.stored = chunk.versions.stored.max(floor);
        chunk.versions.shown = chunk.versions.shown.max(floor);
        self.put_chunk(plot, chunk);
    }

    pub(crate) fn undo_land(&mut self, undo: LandUndo) {
        self.cells.changes.writes.pop();
        match undo {
            LandUndo::Cell { plot, layer, index, value, is_marked, versions } => {
                self.state.land.set(plot, layer, index, value, is_marked, versions);
            }
            LandUndo::Chunk { plot, layer, chunk } => {
                self.state.land.replace(plot, layer, chunk.map(|chunk| *chunk));
                self.cells.exploration.look_again();
            }
        }
    }

    /// Stores another region's chunk if it is newer than this region's.
    pub(super) fn store_chunk(&mut self, plot: Plot, chunk: Chunk) {
        if self.chunk(plot, chunk.layer()).is_none_or(|old| old.version() < chunk.version()) {
            self.put_chunk(plot, chunk);
        }
    }

    /// Forgets a plot. It is not for handlers, because it cannot be rolled back.
    pub(crate) fn remove_plot(&mut self, plot: Plot) {
        let Some(stored) = self.plot(plot) else { return };
        for layer in Vec::from_iter(stored.chunks().iter().map(Chunk::layer)) {
            self.state.land.replace(plot, layer, None);
        }
        self.cells.changes.removed.insert(plot);
        self.cells.exploration.look_again();
    }

    /// Removes all chunks, because their instance has ended.
    pub(crate) fn clear_land(&mut self) {
        let chunks = self.plots().flat_map(|(_, chunks)| chunks.chunks());
        let Some(highest) = chunks.map(Chunk::shown_version).max() else { return };
        let Land { grid, version_floor, .. } = self.state.land;
        self.state.land = Land { grid, version_floor: version_floor.max(highest + 1), ..Land::default() };
        self.cells.changes.writes.clear();
        self.cells.changes.is_cleared = true;
        self.cells.exploration.look_again();
    }

    /// Skips the versions that a lost history may have issued.
    pub(crate) fn begin_era_of_land(&mut self, era: Era) {
        if !self.layers().is_empty() || !self.state.land.is_empty() {
            self.state.land.version_floor = self.state.land.version_floor.max(era.serial_floor());
        }
    }

    /// The chunks of an instance, or nothing if there are none.
    pub(crate) fn pack_land(&self) -> Bytes {
        let mut out = Writer::new();
        if self.chunk_count() > 0 {
            self.state.land.put(&mut out);
        }
        out.into_vec().into()
    }

    /// Counts cells that the running handler is about to write.
    pub(super) fn count_writes(&mut self, cells: u64) -> Result<(), CellError> {
        let written = self.cells.written_cells.saturating_add(cells);
        if written > u64::from(CELL_WRITES_MAX) {
            return Err(CellError::TooManyWrites);
        }
        self.cells.written_cells = written;
        Ok(())
    }

    /// Makes sure that the running handler can write a cell. Returns its plot and its index.
    pub(super) fn prepare(&mut self, layer: u32, cell: [i32; 2]) -> Result<(Plot, usize), CellError> {
        let (plot, index) = self.locate(cell)?;
        if !self.holds(plot) && !self.rehearse_on(plot) {
            return Err(CellError::Elsewhere { cell, plot });
        }
        if self.chunk(plot, layer).is_none() {
            self.generate_for_handler(plot)?;
        }
        Ok((plot, index))
    }

    /// A value of one of the game's layers, from its stored form.
    pub(super) fn load_value(&mut self, layer: u32, stored: &[u8]) -> Result<Value, CellError> {
        let layer = find(&self.state.components.layers, layer).ok_or(CellError::UnknownLayer(layer))?;
        self.state.land.values.load(layer, stored)
    }

    /// Refuses a value that would make a full region's land larger.
    pub(super) fn check_room(&self, plot: Plot, layer: u32, value: &Value) -> Result<(), CellError> {
        let is_known = || self.chunk(plot, layer).is_some_and(|chunk| chunk.values().any(|known| known == value));
        if self.land_bytes() >= EDITED_LAND_MAX_BYTES && !is_known() { Err(CellError::Full) } else { Ok(()) }
    }
}

impl<G: Game> Context<'_, G> {
    /// The value of a cell. Unexplored land is generated first. Near a border, it may be a neighbour's recent value.
    pub fn cell(&mut self, layer: u32, cell: [i32; 2]) -> Result<&CellValue, CellError> {
        if matches!(self.world.stored_cell(layer, cell), Err(CellError::Unexplored { .. })) {
            self.world.prepare(layer, cell)?;
        }
        self.world.stored_cell(layer, cell)
    }

    /// Gives a cell the value with these stored bytes. Unexplored land is generated first.
    pub fn set_cell(&mut self, layer: u32, cell: [i32; 2], stored: &[u8]) -> Result<(), CellError> {
        self.set_marked_cell(layer, cell, stored, false).map(drop)
    }

    /// Like [`Context::set_cell`], which clears the cell's [mark](Chunk::is_marked). If the cell has this value
    /// already, its mark stays as it is. Returns whether a marked value was replaced.
    pub fn set_marked_cell(
        &mut self,
        layer: u32,
        cell: [i32; 2],
        stored: &[u8],
        is_marked: bool,
    ) -> Result<bool, CellError> {
        self.world.locate(cell)?;
        if layer == super::OCCUPANCY {
            return Err(CellError::UnknownLayer(layer));
        }
        self.world.count_writes(1)?;
        let value = self.world.load_value(layer, stored)?;
        let (plot, index) = self.world.prepare(layer, cell)?;
        self.world.check_room(plot, layer, &value)?;
        Ok(self.world.put_cell(plot, layer, index, value, is_marked))
    }

    /// Generates a plot now, unless it is explored.
    pub fn explore(&mut self, plot: Plot) -> Result<(), CellError> {
        let (grid, bounds) = self.world.cells.map.ok_or(CellError::NoLayers)?;
        let cell = grid.cells_of(plot).intersection(bounds).first;
        let cell = if grid.plot_of(cell) == plot { cell } else { grid.cell_in(plot, 0) };
        let missing = self.layers().iter().map(|layer| layer.code).find(|code| self.chunk(plot, *code).is_none());
        match missing {
            Some(layer) => self.world.prepare(layer, cell).map(drop),
            None => Ok(()),
        }
    }

    /// Starts the limits of one handler again. It is for a game that runs several handlers of its own in one call.
    pub fn renew_cell_limits(&mut self) {
        self.world.begin_cell_use();
    }

    /// Adds the chunks of [`World::pack_land`].
    pub(crate) fn unpack_land(&mut self, packed: &[u8]) -> Result<(), CodecError> {
        let land = Land::unpack(self.layers(), packed)?;
        if land.check_ground(self.ground()).is_err() {
            return Err(CodecError::Invalid("its layers were stored with another size of cells"));
        }
        for (plot, chunks) in land.plots.iter() {
            chunks.chunks().iter().for_each(|chunk| self.world.put_new_chunk(plot, chunk.clone()));
        }
        Ok(())
    }
}
