//! Kinds of mover, such as walkers and boats, and what the cells of a region mean for each.
//!
//! An entity stores the code of its kind instead of its bit, because a patch can change the bits while a character is
//! offline. An entity without the component, or whose kind a patch has removed, is a walker.

use marchland_types::EntityId;
use marchland_types::Plot;

use crate::codec::{CodecError, Reader, Writer};
use crate::component::{Component, Registry};
use crate::context::Context;
use crate::game::Game;
use crate::ground::{CellWalls, ExitSearch, Ground, LayeredGround, Masks};
use crate::layer::BLOCKS_WALKER;
use crate::world::World;

/// The code of the default kind of mover.
pub const WALKER: u32 = 0;

/// How far a character in blocking cells is moved at most, in metres along both axes.
pub(crate) const EXIT_FAR_M: f32 = 64.0;
/// The same for a search that any number of entities may need in every tick.
pub(crate) const EXIT_NEAR_M: f32 = 8.0;

#[derive(Clone, Copy)]
pub(crate) struct MoverKind(u32);

impl Component for MoverKind {
    const TAG: u32 = 1_000_018;
    const NAME: &'static str = "MarchlandMoverKind";

    fn put(&self, out: &mut Writer) {
        out.u32(self.0);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        input.u32().map(Self)
    }
}

impl Registry {
    /// Declares a kind of mover besides the walker. `code` is stored, and is not [`WALKER`]. `mask` is the kind's
    /// bit in [`CellValue::blocks`](crate::CellValue::blocks).
    pub fn add_mover(&mut self, code: u32, mask: u16) {
        self.movers.insert(code, mask);
    }
}

impl Masks for World {
    #[inline]
    fn blocks_at(&self, cell: [i32; 2]) -> Option<u16> {
        World::blocks_at(self, cell)
    }

    fn want(&self, plot: Plot) {
        self.want_plot(plot);
    }
}

/// A region's cells, and unexplored ones as they will be generated.
struct Foreseen<'a>(&'a World);

impl Masks for Foreseen<'_> {
    fn blocks_at(&self, cell: [i32; 2]) -> Option<u16> {
        let world = self.0;
        world.blocks_at(cell).or_else(|| {
            // Otherwise a system would run the generators again in every tick.
            let plot = world.grid()?.plot_of(cell);
            if world.holds(plot) {
                world.want_plot(plot);
            }
            world.foreseen_blocks_at(cell)
        })
    }
}

/// Cells without the solid occupants at the ends of a way or of a line of sight, which must not block those.
pub(crate) struct Cleared<'a, M> {
    pub(crate) world: &'a World,
    pub(crate) masks: &'a M,
    pub(crate) occupants: [Option<EntityId>; 2],
}

impl<M: Masks> Masks for Cleared<'_, M> {
    #[inline]
    fn blocks_at(&self, cell: [i32; 2]) -> Option<u16> {
        let mask = self.masks.blocks_at(cell)?;
        if mask == 0 || self.occupants == [None; 2] {
            return Some(mask);
        }
        Some(self.world.blocks_under(cell, self.occupants).unwrap_or(mask))
    }

    fn want(&self, plot: Plot) {
        self.masks.want(plot);
    }
}

impl World {
    /// The code of an entity's kind of mover.
    #[must_use]
    pub fn mover(&self, entity: EntityId) -> u32 {
        self.get::<MoverKind>(entity).map_or(WALKER, |kind| kind.0)
    }

    fn mask_of_mover(&self, code: u32) -> u16 {
        self.state.components.movers.get(&code).copied().unwrap_or(BLOCKS_WALKER)
    }

    /// The bits of all of the game's kinds of movers.
    pub(crate) fn mask_of_all_movers(&self) -> u16 {
        self.state.components.movers.values().fold(BLOCKS_WALKER, |all, mask| all | mask)
    }

    pub(crate) fn mover_mask_at(&self, slot: u32) -> u16 {
        self.get_at::<MoverKind>(slot).map_or(BLOCKS_WALKER, |kind| self.mask_of_mover(kind.0))
    }

    /// The ground for the entity in a slot.
    #[inline]
    pub(crate) fn ground_at<'a, G: Ground>(&'a self, ground: &'a G, slot: u32) -> LayeredGround<'a, G> {
        self.ground_with(self, ground, slot)
    }

    /// The same with other cells.
    #[inline]
    pub(crate) fn ground_with<'a, G: Ground>(
        &self,
        masks: &'a dyn Masks,
        ground: &'a G,
        slot: u32,
    ) -> LayeredGround<'a, G> {
        let cells = self.grid().map(|grid| CellWalls::new(masks, grid, ground.bounds(), self.mover_mask_at(slot)));
        LayeredGround { ground, cells }
    }

    fn cell_walls<'a>(&self, masks: &'a dyn Masks, ground: &impl Ground, mover: u32) -> Option<CellWalls<'a>> {
        self.grid().map(|grid| CellWalls::new(masks, grid, ground.bounds(), self.mask_of_mover(mover)))
    }

    /// Whether a [kind of mover](World::mover) can stand at a place on the map, among tiles, cells and placed walls.
    #[must_use]
    pub fn is_free_for(&self, ground: &impl Ground, mover: u32, at: [f32; 2]) -> bool {
        let masks = Foreseen(self);
        LayeredGround { ground, cells: self.cell_walls(&masks, ground, mover) }.is_free(at)
            && self.obstacles().is_free(at)
    }

    /// Whether an entity would overlap a cell that is known here to block it, at a place on the map. It does not block
    /// itself by occupying a cell.
    #[must_use]
    pub fn is_in_blocking_cell(&self, ground: &impl Ground, entity: EntityId, at: [f32; 2]) -> bool {
        let masks = Cleared { world: self, masks: self, occupants: [Some(entity), None] };
        self.cell_walls(&masks, ground, self.mover(entity)).is_some_and(|cells| cells.is_in_wall(at))
    }

    /// Like [`Ground::sight`], among tiles, cells and placed walls. It passes a solid occupant in which it begins.
    #[must_use]
    pub fn sight_on(&self, ground: &impl Ground, from: [f32; 2], to: [f32; 2]) -> f32 {
        self.sight_past(ground, from, to, None)
    }

    /// Whether the line between two places is clear. A solid occupant does not hide a place within itself.
    #[must_use]
    pub fn sees(&self, ground: &impl Ground, from: [f32; 2], to: [f32; 2]) -> bool {
        self.sight_past(ground, from, to, self.solid_occupant_at(to)) >= 1.0
    }

    fn sight_past(&self, ground: &impl Ground, from: [f32; 2], to: [f32; 2], target: Option<EntityId>) -> f32 {
        let masks = Cleared { world: self, masks: &Foreseen(self), occupants: [self.solid_occupant_at(from), target] };
        let share = LayeredGround { ground, cells: self.cell_walls(&masks, ground, WALKER) }.sight(from, to);
        let placed = self.obstacles().sight(from, to);
        if placed < share { placed } else { share }
    }

    /// A place on the map, or the nearest free one within 64 m if cells block a walker there. If all of those are in
    /// closed rooms, it is in the largest. Also returns the number of cells that were searched.
    #[must_use]
    pub fn beside_blocking_cells(&self, ground: &impl Ground, at: [f32; 2]) -> ([f32; 2], usize) {
        let Some(cells) = self.cell_walls(self, ground, WALKER).filter(|cells| cells.is_in_wall(at)) else {
            return (at, 0);
        };
        let search = ExitSearch { ground, cells: &cells, obstacles: self.obstacles(), at, within_m: EXIT_FAR_M };
        let searched = search.by_any_means(self.mask_of_all_movers(), |_| true);
        (searched.exit.map(|exit| exit.place).or(searched.closed_room).unwrap_or(at), searched.visited)
    }
}

impl<G: Game> Context<'_, G> {
    /// Sets an entity's kind of mover by its [code](Registry::add_mover), or [`WALKER`]. Returns false if the
    /// entity is not here.
    pub fn set_mover(&mut self, entity: EntityId, code: u32) -> bool {
        let Some(slot) = self.slot_of(entity) else { return false };
        if self.mover(entity) != code {
            self.world.put_component(slot, (code != WALKER).then_some(MoverKind(code)));
            self.report_speed(entity);
        }
        true
    }
}
