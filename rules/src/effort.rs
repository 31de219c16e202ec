//! Counts the framework's own work where that grows with the state, so that a script pays for what its calls cause.
//!
//! The prices are in steps of a script, and are set with `rules/script/examples/api_cost`. Changing one changes which
//! handlers fail, and so how logs replay.

use std::cell::Cell;

use marchland_region_core::{Lane, World};

use crate::limits::LANE_TICK_STEPS_MAX;

/// Each use of a bag or a slot copies it, and so does the undo journal.
pub(crate) const STEPS_PER_LOT: usize = 28;
/// For encoding all components of an entity, to check their size.
pub(crate) const CHECKED_BYTES_PER_STEP: usize = 16;
pub(crate) const MAP_OBJECTS_PER_STEP: usize = 4;
/// Keeping a message copies the region's store of them.
pub(crate) const STEPS_PER_KEPT: usize = 8;
/// For each cell of a footprint that is taken or freed, and for its edit in the history.
pub(crate) const STEPS_PER_OCCUPIED_CELL: usize = 192;
/// For loading a value of a cell, and again for starting each test of what it blocks.
pub(crate) const STEPS_PER_CELL_LOAD: u64 = 200;
/// For each cell of a revert, so that many at once still share the steps of messages.
pub(crate) const STEPS_PER_UNDO: usize = 5000;

#[derive(Default)]
pub(crate) struct Effort(Cell<usize>);

impl Effort {
    #[inline]
    pub(crate) fn add(&self, steps: usize) {
        self.0.set(self.0.get() + steps);
    }

    #[inline]
    pub(crate) fn take(&self) -> usize {
        self.0.take()
    }
}

/// Whether more work may start in a lane that can wait.
pub(crate) fn has_steps(world: &World, lane: Lane) -> bool {
    world.lane_work(lane) < LANE_TICK_STEPS_MAX
}
