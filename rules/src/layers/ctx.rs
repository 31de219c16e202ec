//! What a handler can do with cells.

use glam::{IVec2, Vec2};
use marchland_region_core::{CellError, Context, OCCUPANCY};
use marchland_types::grid::{CellRect, Grid};
use marchland_types::limits::CELL_WRITES_MAX;

use super::IRect;
use super::catalogue::{LayerInfo, WALKER};
use super::chunk::check_size;
use crate::effort::STEPS_PER_OCCUPIED_CELL;
use crate::limits::SEARCH_MAX_M;
use crate::spelling::suggest;
use crate::stored::{decode, encode};
use crate::{Bytes, Ctx, Entity, Error, Message, Result, Rules, code_of};

const NO_LAYERS: Error = Error::Misused("cells need a layer, and behaviour 7; call `app.layer`, and upgrade the world");
/// The ticks for which a call waits for an occupant that its region does not see yet.
const OCCUPANT_WAITS_MAX: u32 = 20;
/// Stands for a handler when generators use the steps of systems.
const GENERATORS: u32 = code_of("MarchlandGenerators");

impl Ctx<'_> {
    fn grid(&self) -> Result<Grid> {
        self.raw.grid().ok_or(NO_LAYERS)
    }

    /// The cell that contains a position. A cell is a tile of the map, or a square metre of open ground.
    pub fn cell_at(&self, position: Vec2) -> Result<IVec2> {
        if !position.is_finite() {
            return Err(Error::Blocked(position));
        }
        Ok(self.grid()?.cell_at(position.into()).into())
    }

    /// The position of a cell's centre.
    pub fn cell_center(&self, cell: IVec2) -> Result<Vec2> {
        Ok(self.grid()?.cell_center(cell.into()).into())
    }

    /// The cells of this map.
    pub fn cell_bounds(&self) -> Result<IRect> {
        Ok(self.raw.cell_bounds().ok_or(NO_LAYERS)?.into())
    }

    /// A copy of a cell's value. Like a ghost, a cell of another region can be about 150 ms late. A handler that
    /// changes any cell always gets the present value. So does one that moves goods, unless it is a system.
    pub fn cell<V: Message>(&mut self, layer: &str, cell: IVec2) -> Result<V> {
        let code = self.rules.app.layers.of_type::<V>(layer)?.code;
        self.read_land(cell, |raw| raw.cell(code, cell.into()).map(|value| decode(&value.stored)))?
    }

    /// Replaces a cell's value. If another region holds the cell, the handler is rolled back and runs again.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, who, _| {
    /// let cell = ctx.cell_at(ctx.position(who)?)? + IVec2::Y;
    /// ctx.burn(who, ("gold", 5), "building")?;
    /// ctx.set_cell("soil", cell, Soil { is_rock: true })?;
    /// assert!(ctx.cell::<Soil>("soil", cell)?.is_rock);
    /// # Ok(()) });
    /// ```
    pub fn set_cell<V: Message>(&mut self, layer: &str, cell: IVec2, value: V) -> Result {
        let layer = self.rules.app.layers.of_type::<V>(layer)?;
        self.write_cell(layer, cell, &encode(&value))
    }

    /// A cell's value in its stored form.
    pub(crate) fn read_cell(&mut self, layer: &LayerInfo, cell: IVec2) -> Result<Bytes> {
        self.read_land(cell, |raw| raw.cell(layer.code, cell.into()).map(|value| value.stored.clone()))
    }

    pub(crate) fn write_cell(&mut self, layer: &LayerInfo, cell: IVec2, stored: &[u8]) -> Result {
        let before = self.read_cell(layer, cell)?;
        let ty = &layer.spec.ty;
        let after: Bytes = if self.rules.inherited.partly_shelved.contains(&ty.code) {
            ty.with_kept_fields(&before, stored)?.into()
        } else {
            Bytes::copy_from_slice(stored)
        };
        check_size(layer.spec.name, &after)?;
        self.check_history()?;
        let author = self.author();
        let written = self.on_land(|raw| raw.set_marked_cell(layer.code, cell.into(), &after, author.is_some()));
        let was_marked = self.checked(written)?;
        if before == after {
            return Ok(());
        }
        let plot = self.grid()?.plot_of(cell.into());
        self.edits.handler.note_change(plot, layer.code);
        if let Some(by) = author {
            let edit = self.edit(by, layer.code, cell, before, after);
            self.edits.made.push(edit);
        } else if was_marked {
            self.note_overwriting(layer.code, cell);
        }
        Ok(())
    }

    /// Lets an entity occupy a cell or a rectangle, instead of the cells that it has. It is refused if another entity
    /// has one of them. `solid` cells block all movers, and sight. A despawn frees them, and a teleport takes
    /// them along. A solid occupant cannot walk, dash or fly.
    ///
    /// ```
    /// # use marchland_rules::examples::*;
    /// # with_ctx(|ctx, _, wolf| {
    /// let den = IRect::new(ctx.cell_at(ctx.position(wolf)?)?, IVec2::new(2, 2));
    /// ctx.occupy(wolf, den, false)?;
    /// assert_eq!(ctx.occupant(den.position)?, Some(wolf));
    /// # Ok(()) });
    /// ```
    pub fn occupy(&mut self, entity: Entity, cells: impl Into<IRect>, solid: bool) -> Result {
        self.local(entity)?;
        let cells = CellRect::from(cells.into());
        // The engine refuses a larger one without looking at its cells.
        if cells.area() <= CELL_WRITES_MAX.into() {
            self.effort.add(cells.area() as usize * STEPS_PER_OCCUPIED_CELL);
            for plot in self.grid()?.plots_of(cells) {
                self.edits.handler.note_plot(plot);
            }
        }
        self.check_history()?;
        let earlier_edits = self.edits.made.len();
        let former = self.raw.footprint(entity);
        let moves = former != Some(cells);
        if moves {
            self.note_vacating(entity);
        }
        let occupied = self.on_land(|raw| raw.occupy(entity, cells, solid));
        if occupied.is_err() {
            self.edits.made.truncate(earlier_edits);
        } else if moves {
            self.note_footprint(entity, cells, false);
        }
        self.checked(occupied)?;
        former.into_iter().chain([cells]).for_each(|cells| self.note_occupancy_change(cells));
        self.note_occupying(entity, solid);
        Ok(())
    }

    /// The entity that occupies a cell.
    pub fn occupant(&mut self, cell: IVec2) -> Result<Option<Entity>> {
        let Some(found) = self.read_land(cell, |raw| raw.occupant(cell.into()))? else { return Ok(None) };
        let Some(caller) = self.calling_character() else { return Ok(Some(found)) };
        // A new occupant at a border is handed over, or its ghost comes later than its cell. It would seem to have no
        // components to the next call of its builder. The wait has an end, because an occupant can also be far away.
        if !self.exists(found)
            && self.metres_beyond_area(self.cell_center(cell)?) < SEARCH_MAX_M
            && self.occupant_waits(caller) < OCCUPANT_WAITS_MAX
        {
            self.edits.handler.awaits_occupant = true;
            return Err(self.edits.handler.fail(Error::Elsewhere));
        }
        self.edits.handler.note_occupant(found);
        Ok(Some(found))
    }

    /// The cells that an entity of this region occupies.
    pub fn footprint(&self, entity: Entity) -> Result<Option<IRect>> {
        self.local(entity)?;
        Ok(self.raw.footprint(entity).map(IRect::from))
    }

    /// Frees the cells that an entity occupies, if it has any.
    pub fn vacate(&mut self, entity: Entity) -> Result {
        self.local(entity)?;
        self.prepare_to_vacate(entity);
        self.note_vacating(entity);
        self.forget_awaited_cells(entity);
        self.raw.vacate(entity);
        Ok(())
    }

    /// Pays for freeing an entity's cells, and counts that as a change.
    pub(crate) fn prepare_to_vacate(&mut self, entity: Entity) {
        if let Some(cells) = self.raw.footprint(entity) {
            self.effort.add(cells.area() as usize * STEPS_PER_OCCUPIED_CELL);
            self.note_occupancy_change(cells);
        }
    }

    /// A call must hold all of these cells, so that its player finds them changed after the reply. Other handlers can
    /// leave it to a message to free those of another region.
    fn note_occupancy_change(&mut self, cells: CellRect) {
        let Some(grid) = self.raw.grid() else { return };
        for plot in grid.plots_of(cells) {
            self.edits.handler.note_change(plot, OCCUPANCY);
            if self.route.is_some() {
                self.edits.handler.note_plot(plot);
            }
        }
    }

    /// Chooses which cells block an entity: those of `walker`, or of another kind that
    /// [`Layer::blocks_mover`](super::Layer::blocks_mover) names.
    pub fn set_mover(&mut self, entity: Entity, kind: &str) -> Result {
        self.local(entity)?;
        let movers = self.rules.app.layers.movers();
        if kind != WALKER && !movers.contains(kind) {
            let nearest = suggest(kind, movers.into_iter().chain([WALKER]));
            return Err(Error::Layer(format!("no `blocks_mover` names the kind of mover `{kind:.64}`{nearest}")));
        }
        self.raw.set_mover(entity, if kind == WALKER { 0 } else { code_of(kind) });
        Ok(())
    }

    /// An entity's kind of mover. One whose kind a patch has removed is a `walker`.
    pub fn mover(&self, entity: Entity) -> Result<&'static str> {
        self.local(entity)?;
        let code = self.raw.mover(entity);
        Ok(self.rules.app.layers.movers().into_iter().find(|name| code_of(name) == code).unwrap_or(WALKER))
    }

    /// Runs an operation on cells. Within a handler it also works on another region's plot, which makes the rest of
    /// that handler a rehearsal. Otherwise each plot would take a round trip of its own.
    #[inline]
    fn on_land<T>(&mut self, operation: impl FnOnce(&mut Context<'_, Rules>) -> T) -> T {
        let handler = &mut self.edits.handler;
        if !handler.is_running {
            return operation(&mut self.raw);
        }
        let (result, plots) = self.raw.rehearse(operation);
        for plot in plots {
            handler.note_plot(plot);
            handler.is_rehearsal = true;
        }
        result
    }

    /// Runs an operation that reads one cell.
    #[inline]
    fn read_land<T>(
        &mut self,
        cell: IVec2,
        read: impl FnOnce(&mut Context<'_, Rules>) -> Result<T, CellError>,
    ) -> Result<T> {
        let result = self.on_land(read);
        let value = self.checked(result)?;
        let plot = self.grid()?.plot_of(cell.into());
        self.edits.handler.note_plot(plot);
        Ok(value)
    }

    /// Converts the error of an operation on cells.
    #[inline]
    fn checked<T>(&mut self, result: Result<T, CellError>) -> Result<T> {
        result.map_err(|error| self.convert(&error))
    }

    /// Pays for the land that the running transaction has generated, and fails it if a query could not look there.
    pub(super) fn settle_generation(&mut self) {
        // The steps are not the handler's own. If they made it fail, it would undo the generation every time.
        let steps = self.raw.take_generation_steps();
        if steps > 0 {
            self.charge_steps(GENERATORS, steps);
        }
        if let Some(failure) = self.raw.take_cell_failure() {
            let error = self.convert(&failure);
            self.edits.handler.fail(error);
        }
    }

    #[cold]
    fn convert(&mut self, error: &CellError) -> Error {
        let fatal = match error {
            CellError::NoLayers => return NO_LAYERS,
            CellError::NoEntity(entity) => return Error::NoEntity(*entity),
            CellError::Occupied { .. } => return Error::Refused("that place is taken".into()),
            CellError::Outside { .. } | CellError::NoCells => return Error::Invalid(error.to_string().into()),
            CellError::UnknownLayer(_)
            | CellError::Unexplored { .. }
            | CellError::TooLarge { .. }
            | CellError::BadValue { .. }
            | CellError::Character(_)
            | CellError::NotInChunk { .. } => return Error::Layer(error.to_string()),
            CellError::Elsewhere { plot, .. } => {
                self.edits.handler.note_plot(*plot);
                Error::Elsewhere
            }
            // It ends when the patch has reached this region.
            CellError::OtherRules { .. } => Error::Elsewhere,
            CellError::TooManyWrites | CellError::TooMuchExploring => Error::Invalid(error.to_string().into()),
            CellError::Full | CellError::Generator { .. } => Error::Layer(error.to_string()),
        };
        self.edits.handler.fail(fatal)
    }

    /// It is negative inside the region's area, and infinite if the region has none.
    fn metres_beyond_area(&self, at: Vec2) -> f32 {
        self.area().map_or(f32::INFINITY, |[low, high]| (low - at).max(at - high).max_element())
    }
}
