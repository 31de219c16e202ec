//! Keeps an entity that is moved together with the cells that it occupies. Otherwise it would leave an invisible wall.

use glam::{IVec2, Vec2};

use super::IRect;
use crate::data::Stored;
use crate::{Ctx, Entity, Error, Message, Result};

/// The cells of an entity that a patch has moved, while their land is on its way or another entity has yet to leave.
#[derive(Message, Clone, Copy)]
#[message(name = "MarchlandAwaitedCells")]
pub(crate) struct AwaitedCells {
    /// Counted from the cell on which the entity stands.
    cells: IRect,
    is_solid: bool,
}

impl Ctx<'_> {
    /// An entity has been given cells. They replace any that it waits for.
    pub(super) fn note_occupying(&mut self, entity: Entity, is_solid: bool) {
        self.edits.handler.given_cells.insert(entity);
        self.forget_awaited_cells(entity);
        if is_solid && self.raw.is_dashing(entity) {
            self.raw.dash(entity, [0.0; 2], 0);
        }
    }

    pub(super) fn forget_awaited_cells(&mut self, entity: Entity) {
        if self.raw.get::<Stored<AwaitedCells>>(entity).is_some() {
            self.raw.remove::<Stored<AwaitedCells>>(entity);
        }
    }

    /// Refuses a gradual move of a solid occupant, because whole cells cannot follow that.
    #[inline]
    pub(crate) fn check_mobile(&self, entity: Entity) -> Result {
        if self.raw.is_solid_occupant(entity) {
            return Err(Error::Invalid("a solid occupant of cells can only be teleported".into()));
        }
        Ok(())
    }

    /// The cells that an entity must take along to a place.
    fn cells_to_carry(&self, entity: Entity, to: Vec2) -> Option<AwaitedCells> {
        let grid = self.raw.grid()?;
        let cells = IRect::from(self.raw.footprint(entity)?);
        let [from, to] = [self.position(entity).ok()?, to].map(|at| IVec2::from(grid.cell_at(at.into())));
        // It joins cells that were meant for its new place.
        let joins = cells.contains(to) && (!cells.contains(from) || self.edits.handler.given_cells.contains(&entity));
        if from == to || joins {
            return None;
        }
        let cells = IRect::new(cells.position - from, cells.size);
        Some(AwaitedCells { cells, is_solid: self.raw.is_solid_occupant(entity) })
    }

    fn occupy_at(&mut self, entity: Entity, at: Vec2, AwaitedCells { cells, is_solid }: AwaitedCells) -> Result {
        self.occupy(entity, IRect::new(self.cell_at(at)? + cells.position, cells.size), is_solid)?;
        self.edits.handler.given_cells.remove(&entity);
        Ok(())
    }

    /// Moves the cells of an entity that is about to be teleported. It changes nothing if it fails.
    pub(crate) fn carry_cells(&mut self, entity: Entity, to: Vec2) -> Result {
        let Some(carried) = self.cells_to_carry(entity, to) else { return Ok(()) };
        // That cell tells whether the entity is solid, so a late copy of it must not count.
        if let Some((grid, cells)) = self.raw.grid().zip(self.raw.footprint(entity)) {
            self.edits.handler.note_plot(grid.plot_of(cells.first));
        }
        self.occupy_at(entity, to, carried)
    }

    /// The same for a patch, which moves objects one by one, and cannot wait for land.
    pub(crate) fn carry_cells_now_or_later(&mut self, entity: Entity, to: Vec2) {
        if self.raw.footprint(entity).is_none() {
            return;
        }
        self.with_separate_handlers(|ctx| {
            let Some(carried) = ctx.cells_to_carry(entity, to) else { return };
            if ctx.attempt_as(None, |ctx| ctx.occupy_at(entity, to, carried)).is_err() {
                ctx.raw.vacate(entity);
                ctx.raw.set(entity, Stored(carried));
            }
        });
    }

    /// Runs in each tick. An entity's hooks come first, because they may choose other cells.
    pub(super) fn occupy_awaited_cells(&mut self) {
        let awaiting = self.raw.with::<Stored<AwaitedCells>>().map(|(entity, stored)| (entity, stored.0));
        for (entity, awaited) in Vec::from_iter(awaiting) {
            if self.has_postponed_hooks(entity) {
                continue;
            }
            if let Err(error) = self.attempt_as(None, |ctx| ctx.occupy_at(entity, ctx.position(entity)?, awaited))
                && !error.is_temporary()
            {
                self.forget_awaited_cells(entity);
                let error = Error::Layer(format!("{} has lost its cells: {error}", self.describe_entity(entity)));
                self.list_failure("moving a map object", None, &error);
            }
        }
    }
}
