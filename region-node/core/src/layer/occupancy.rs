//! The built-in layer that says which entity occupies a cell.
//!
//! Occupying is a write to cells, so only one of two builders succeeds, whatever regions they are in. A free cell has
//! no bytes. Any other has its occupant's id and whether that is solid, and clients learn only what it blocks.

use std::sync::Arc;

use bytes::Bytes;
use marchland_types::limits::CELL_WRITES_MAX;
use marchland_types::{CellRect, EntityId, Plot};

use super::{BLOCKS_ALL, CellError, CellValue, Layer, OCCUPANCY};
use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::context::Context;
use crate::game::Game;
use crate::invariants::InvariantViolation;
use crate::world::World;

/// The cells that an entity occupies.
#[derive(Clone, Copy)]
pub(crate) struct Footprint(pub(crate) CellRect);

impl Component for Footprint {
    const TAG: u32 = 1_000_017;
    const NAME: &'static str = "MarchlandFootprint";

    fn put(&self, out: &mut Writer) {
        [self.0.first, self.0.last].as_flattened().iter().for_each(|number| out.u32(*number as u32));
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let first = [input.u32()? as i32, input.u32()? as i32];
        let cells = CellRect { first, last: [input.u32()? as i32, input.u32()? as i32] };
        if !(1..=u64::from(CELL_WRITES_MAX)).contains(&cells.area()) {
            return Err(CodecError::Invalid("a footprint has no cells, or too many"));
        }
        Ok(Self(cells))
    }
}

pub(super) fn layer() -> Layer {
    Layer { code: OCCUPANCY, name: "occupancy", initial: Bytes::new(), load: Arc::new(load), generate: None }
}

fn load(stored: &[u8]) -> Result<CellValue, String> {
    let blocks = match stored {
        [] | [_, _, _, _, _, _, _, _, 0] => 0,
        [_, _, _, _, _, _, _, _, 1] => BLOCKS_ALL,
        _ => return Err("it names no occupant".to_owned()),
    };
    Ok(CellValue { stored: Bytes::copy_from_slice(stored), blocks, ..CellValue::default() })
}

pub(super) fn occupant_of(value: &CellValue) -> Option<EntityId> {
    value.stored.first_chunk().map(|id| EntityId(u64::from_le_bytes(*id)))
}

impl World {
    /// The cells that an entity of this region occupies.
    #[must_use]
    pub fn footprint(&self, entity: EntityId) -> Option<CellRect> {
        self.get::<Footprint>(entity).map(|footprint| footprint.0)
    }

    /// The same for the entity in a slot.
    #[must_use]
    pub fn footprint_at(&self, slot: u32) -> Option<CellRect> {
        self.get_at::<Footprint>(slot).map(|footprint| footprint.0)
    }

    /// Whether an entity of this region occupies cells that block. It is false if its first one is unknown here.
    #[must_use]
    pub fn is_solid_occupant(&self, entity: EntityId) -> bool {
        let Some(grid) = self.grid() else { return false };
        self.footprint(entity)
            .is_some_and(|cells| self.solid_occupant_at(grid.cell_center(cells.first)) == Some(entity))
    }

    /// The occupied cells of a stored plot, row by row, each with its occupant.
    pub fn occupied_cells(&self, plot: Plot) -> impl Iterator<Item = ([i32; 2], EntityId)> {
        let stored = self.state.land.grid.zip(self.chunk(plot, OCCUPANCY));
        let occupied = stored.filter(|(_, chunk)| chunk.values().any(|value| !value.stored.is_empty()));
        occupied.into_iter().flat_map(move |(grid, chunk)| {
            (0..chunk.len()).filter_map(move |index| Some((grid.cell_in(plot, index), occupant_of(chunk.get(index))?)))
        })
    }

    /// The solid occupant of the cell at a place, if that cell is known here.
    pub(crate) fn solid_occupant_at(&self, at: [f32; 2]) -> Option<EntityId> {
        let grid = self.grid()?;
        let cell = grid.cell_at(at);
        let value = self.chunk(grid.plot_of(cell), OCCUPANCY)?.get(grid.index_of(cell));
        if value.blocks == 0 { None } else { occupant_of(value) }
    }

    /// What the game's layers block in a cell, if one of these entities occupies it.
    pub(crate) fn blocks_under(&self, cell: [i32; 2], occupants: [Option<EntityId>; 2]) -> Option<u16> {
        let grid = self.grid()?;
        let (stored, index) = (self.plot(grid.plot_of(cell))?, grid.index_of(cell));
        let occupant = occupant_of(stored.chunk(OCCUPANCY)?.get(index))?;
        let layers = stored.chunks().iter().filter(|chunk| chunk.layer() != OCCUPANCY);
        occupants.contains(&Some(occupant)).then(|| layers.fold(0, |mask, chunk| mask | chunk.get(index).blocks))
    }

    /// Frees those of these cells in one plot that the entity occupies. The region must hold the plot.
    pub(crate) fn free_cells(&mut self, entity: EntityId, cells: CellRect, plot: Plot) {
        // This also works while the rules have no layers, because a later patch can bring them back.
        let Some(grid) = self.state.land.grid else { return };
        let free =
            self.load_value(OCCUPANCY, &[]).unwrap_or_else(|_| self.state.land.values.keep(OCCUPANCY, &[], false));
        for index in cells.intersection(grid.cells_of(plot)).cells().map(|cell| grid.index_of(cell)) {
            if self.chunk(plot, OCCUPANCY).is_some_and(|chunk| occupant_of(chunk.get(index)) == Some(entity)) {
                self.put_cell(plot, OCCUPANCY, index, free.clone(), false);
            }
        }
    }

    /// See [`Context::vacate`].
    pub(crate) fn vacate_at(&mut self, slot: u32) -> bool {
        let (Some(cells), Some(view)) = (self.footprint_at(slot), self.at_slot(slot)) else { return false };
        let entity = view.identity.entity;
        self.put_component::<Footprint>(slot, None);
        let Some(grid) = self.state.land.grid else { return true };
        for plot in grid.plots_of(cells) {
            if self.holds(plot) {
                self.free_cells(entity, cells, plot);
            } else {
                self.free_elsewhere(entity, cells, plot);
            }
        }
        true
    }

    /// Checks that every held cell of a footprint names its entity.
    pub(crate) fn check_footprints(&self) -> Result<(), InvariantViolation> {
        let Some(grid) = self.grid() else { return Ok(()) };
        for (entity, Footprint(cells)) in self.with::<Footprint>() {
            for cell in cells.cells().filter(|cell| self.holds(grid.plot_of(*cell))) {
                let chunk = self.chunk(grid.plot_of(cell), OCCUPANCY);
                if chunk.and_then(|chunk| occupant_of(chunk.get(grid.index_of(cell)))) != Some(entity) {
                    return Err(InvariantViolation::Footprint { entity, cell });
                }
            }
        }
        Ok(())
    }
}

impl<G: Game> Context<'_, G> {
    /// The entity that occupies a cell. It can be in another region.
    pub fn occupant(&mut self, cell: [i32; 2]) -> Result<Option<EntityId>, CellError> {
        self.cell(OCCUPANCY, cell).map(occupant_of)
    }

    /// Lets an entity occupy these cells instead of any that it had. A solid one blocks sight and all movers there.
    pub fn occupy(&mut self, entity: EntityId, cells: CellRect, solid: bool) -> Result<(), CellError> {
        let grid = self.grid().ok_or(CellError::NoLayers)?;
        if self.own(entity).ok_or(CellError::NoEntity(entity))?.identity.character.is_some() {
            return Err(CellError::Character(entity));
        }
        if cells.area() == 0 {
            return Err(CellError::NoCells);
        }
        self.locate(cells.first)?;
        self.locate(cells.last)?;
        self.world.count_writes(cells.area())?;
        let value = self.world.load_value(OCCUPANCY, &[&entity.0.to_le_bytes()[..], &[u8::from(solid)]].concat())?;
        for plot in grid.plots_of(cells) {
            self.world.prepare(OCCUPANCY, cells.intersection(grid.cells_of(plot)).first)?;
            self.check_room(plot, OCCUPANCY, &value)?;
        }
        // A cell that names the entity outside its footprint is about to be freed by a message from another region.
        let former = self.footprint(entity);
        for cell in cells.cells() {
            if let Some(by) = occupant_of(self.stored_cell(OCCUPANCY, cell)?)
                && !(by == entity && former.is_some_and(|former| former.contains(cell)))
            {
                return Err(CellError::Occupied { cell, by });
            }
        }
        self.vacate(entity);
        for cell in cells.cells() {
            self.world.put_cell(grid.plot_of(cell), OCCUPANCY, grid.index_of(cell), value.clone(), false);
        }
        self.set(entity, Footprint(cells));
        Ok(())
    }

    /// Frees the cells of an entity, and returns whether it had any. Those in another region are freed soon after.
    pub fn vacate(&mut self, entity: EntityId) -> bool {
        self.world.slot_of(entity).is_some_and(|slot| self.world.vacate_at(slot))
    }
}
