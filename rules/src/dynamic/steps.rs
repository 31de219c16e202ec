//! What the framework's own work costs a script.

use crate::{Change, Ctx, ServiceCtx};

#[doc(hidden)]
impl Ctx<'_> {
    /// The steps since this was last called. `None` in a world whose calls have flat prices.
    #[inline]
    pub fn take_effort(&self) -> Option<usize> {
        self.in_force(Change::RealCosts).then_some(self.effort.take())
    }
}

#[doc(hidden)]
impl ServiceCtx<'_> {
    /// See [`Ctx::take_effort`].
    pub fn take_effort(&self) -> Option<usize> {
        self.in_force(Change::RealCosts).then_some(self.effort.take())
    }
}
