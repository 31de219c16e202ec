//! Counts the framework's own work where that grows with the state, so that a script pays for what its calls cause.
//!
//! The prices are in steps of a script, and are set with `rules/script/examples/api_cost`. Changing one changes which
//! handlers fail, and so how logs replay.

use std::cell::Cell;

use crate::{Change, Ctx, ServiceCtx};

/// Each use of a bag or a slot copies it, and so does the undo journal.
pub(crate) const STEPS_PER_LOT: usize = 28;
/// For encoding all components of an entity, to check their size.
pub(crate) const CHECKED_BYTES_PER_STEP: usize = 16;
pub(crate) const MAP_OBJECTS_PER_STEP: usize = 4;
/// Keeping a message copies the region's store of them.
pub(crate) const STEPS_PER_KEPT: usize = 8;

#[derive(Default)]
pub(crate) struct Effort(Cell<usize>);

impl Effort {
    #[inline]
    pub(crate) fn add(&self, steps: usize) {
        self.0.set(self.0.get() + steps);
    }
}

impl Ctx<'_> {
    /// For scripts: the steps since this was last called. `None` in a world whose calls have flat prices.
    #[doc(hidden)]
    #[inline]
    pub fn take_effort(&self) -> Option<usize> {
        self.in_force(Change::RealCosts).then_some(self.effort.0.take())
    }
}

impl ServiceCtx<'_> {
    /// See [`Ctx::take_effort`].
    #[doc(hidden)]
    pub fn take_effort(&self) -> Option<usize> {
        self.in_force(Change::RealCosts).then_some(self.effort.0.take())
    }
}
