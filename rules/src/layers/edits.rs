//! The edits of cells in the running transactions, and the land that those lack.
//!
//! An error that depends on borders or limits fails the whole handler, even if the handler ignores it. Otherwise an
//! explosion at a border would leave half a crater.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

use glam::IVec2;
use marchland_types::grid::Plot;

use super::history::store::Edit;
use crate::{Bytes, CharacterId, Ctx, Entity, Error, Result};

/// How long the engine keeps asking for land, or keeps it here, for work that is repeated in each tick.
pub(super) const LOAN_LAPSE_MS: u64 = 250;
/// The same for work that a service or an operator's client repeats.
const SLOW_LOAN_LAPSE_MS: u64 = 1000;

/// A part of [`Ctx`].
#[derive(Default)]
pub(crate) struct Edits {
    /// Those that characters have caused, in the committed transactions and in the open ones.
    pub(super) made: Vec<Edit>,
    /// See [`Ctx::caused_by`].
    pub(super) cause: Option<CharacterId>,
    pub(super) handler: Handler,
    /// The plots of the handlers that have failed with [`Error::Elsewhere`].
    wanted: Vec<Plot>,
}

/// The outermost transaction that is open.
#[derive(Default)]
pub(super) struct Handler {
    pub(super) is_running: bool,
    /// The hooks that run within it have other subjects.
    pub(super) subject: Option<Entity>,
    /// The character that was responsible for the subject, once that is despawned.
    pub(super) despawned_author: Option<CharacterId>,
    /// Whether it runs in every tick, or periodically.
    pub(super) is_system: bool,
    /// The plots that it has read, written or missed. This list and the next two are sorted, and have no repetitions.
    pub(super) plots: Vec<Plot>,
    /// The chunks that it has changed, by plot and layer.
    pub(super) changed: Vec<(Plot, u32)>,
    /// The occupants that it has found, if it is a call.
    occupants: Vec<Entity>,
    /// Whether it has failed because one of those is not in sight yet.
    pub(super) awaits_occupant: bool,
    /// The number of the ledger's lines before it.
    pub(super) first_line: usize,
    /// The entities that it has let occupy cells.
    pub(super) given_cells: BTreeSet<Entity>,
    /// The values that it has paid for, each with its layer.
    paid_values: BTreeSet<(u32, Bytes)>,
    /// Whether it has used copies of other regions' plots. It continues, to find the others, and fails at its end.
    pub(super) is_rehearsal: bool,
    /// Why it must fail. Boxed, because that is rare.
    failure: Option<Box<Error>>,
}

/// The state of [`Edits`] before a transaction.
#[derive(Clone, Copy)]
pub(crate) struct Savepoint {
    made: usize,
    is_nested: bool,
}

fn insert_sorted<T: Ord>(items: &mut Vec<T>, item: T) {
    if let Err(at) = items.binary_search(&item) {
        items.insert(at, item);
    }
}

impl Handler {
    pub(super) fn note_plot(&mut self, plot: Plot) {
        insert_sorted(&mut self.plots, plot);
    }

    pub(super) fn note_change(&mut self, plot: Plot, layer: u32) {
        insert_sorted(&mut self.changed, (plot, layer));
    }

    pub(super) fn note_occupant(&mut self, occupant: Entity) {
        insert_sorted(&mut self.occupants, occupant);
    }

    /// Returns the error.
    pub(super) fn fail(&mut self, error: Error) -> Error {
        self.failure.get_or_insert_with(|| error.clone().into());
        error
    }
}

impl Ctx<'_> {
    /// A transaction begins.
    #[inline]
    pub(crate) fn begin_edits(&mut self) -> Savepoint {
        let handler = &mut self.edits.handler;
        let is_nested = std::mem::replace(&mut handler.is_running, true);
        if !is_nested {
            handler.subject = self.subject;
            handler.despawned_author = None;
            handler.plots.clear();
            if self.raw.grid().is_some() {
                handler.changed.clear();
                handler.occupants.clear();
                handler.awaits_occupant = false;
                handler.first_line = self.moves.line_count();
                handler.given_cells.clear();
                handler.paid_values.clear();
                self.raw.renew_cell_limits();
            }
        }
        Savepoint { made: self.edits.made.len(), is_nested }
    }

    /// Runs its work. A rehearsal sees copies that can be late, so a panic there only ends it early.
    #[inline]
    pub(crate) fn run_edits<T>(
        &mut self,
        savepoint: Savepoint,
        work: impl FnOnce(&mut Self) -> Result<T>,
    ) -> Result<T> {
        if savepoint.is_nested || self.raw.grid().is_none() {
            return work(self);
        }
        match catch_unwind(AssertUnwindSafe(|| work(self))) {
            Ok(result) => result,
            Err(_) if self.lacks_land(false) => Err(Error::Elsewhere),
            Err(panic) => resume_unwind(panic),
        }
    }

    /// Its work has returned. The result is an error if the transaction must fail.
    #[inline]
    pub(crate) fn end_edits(&mut self, savepoint: Savepoint, has_succeeded: bool) -> Result {
        if self.raw.grid().is_some() {
            self.settle_generation();
            if !savepoint.is_nested {
                self.end_handler(has_succeeded && self.edits.handler.failure.is_none());
            }
        }
        let Edits { handler, wanted, .. } = &mut self.edits;
        handler.is_running = savepoint.is_nested;
        let Some(failure) = handler.failure.as_deref().cloned() else { return Ok(()) };
        if !savepoint.is_nested {
            handler.failure = None;
            if failure == Error::Elsewhere {
                wanted.extend(&handler.plots);
            }
        }
        Err(failure)
    }

    fn end_handler(&mut self, has_succeeded: bool) {
        if self.lacks_land(has_succeeded) {
            self.edits.handler.failure = Some(Error::Elsewhere.into());
        } else if has_succeeded && !self.edits.handler.changed.is_empty() {
            self.follow_up_changes();
        }
        self.edits.handler.is_rehearsal = false;
    }

    /// Whether the last call has found this entity on a cell.
    pub(crate) fn has_found_occupant(&self, entity: Entity) -> bool {
        self.edits.handler.occupants.binary_search(&entity).is_ok()
    }

    /// Asks for the occupants that the last call has found, and returns the plots that it has used.
    pub(crate) fn invite_occupants(&mut self) -> Vec<Plot> {
        for occupant in &self.edits.handler.occupants {
            self.raw.invite(*occupant);
        }
        self.edits.handler.plots.clone()
    }

    /// Whether the last call has failed because an occupant is not in sight yet.
    pub(crate) fn awaits_occupant(&self) -> bool {
        self.edits.handler.awaits_occupant
    }

    /// Charges a script for loading the value that it has written to a cell, once in each handler. Replicas differ in
    /// the values that they have loaded already, so the price cannot depend on that.
    pub(crate) fn charge_cell_value(&mut self, layer: u32, cell: IVec2) {
        if let Ok(value) = self.raw.stored_cell(layer, cell.into())
            && self.edits.handler.paid_values.insert((layer, value.stored.clone()))
        {
            self.effort.add(value.steps as usize);
        }
    }

    /// Whether the running handler will be rolled back and run again, whatever it returns, because it lacks land.
    #[doc(hidden)]
    #[must_use]
    pub fn is_rehearsal(&self) -> bool {
        self.edits.handler.is_rehearsal
    }

    /// It was rolled back.
    pub(crate) fn discard_edits(&mut self, savepoint: Savepoint) {
        self.edits.made.truncate(savepoint.made);
    }

    /// Runs code of the framework whose transactions are each a handler, although it is within one itself.
    #[inline]
    pub(crate) fn with_separate_handlers<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
        let outer = std::mem::take(&mut self.edits.handler);
        let result = work(self);
        self.edits.handler = outer;
        result
    }

    /// The same for the turns of a system.
    #[inline]
    pub(crate) fn as_system<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
        self.with_separate_handlers(|ctx| {
            ctx.edits.handler.is_system = true;
            work(ctx)
        })
    }

    /// The plots that the failed handlers need, each once. [`Ctx::finish_edits`] no longer borrows them.
    pub(crate) fn take_wanted_plots(&mut self) -> Vec<Plot> {
        let mut plots = std::mem::take(&mut self.edits.wanted);
        plots.sort_unstable();
        plots.dedup();
        plots
    }

    /// Asks for the plots that this region does not hold, and keeps the others here. The request outlasts a rollback.
    pub(crate) fn borrow_plots(&mut self, plots: &[Plot]) {
        self.raw.borrow(plots, LOAN_LAPSE_MS);
    }

    /// Borrows the plots that the failed handlers need, for a caller that takes longer than a tick to try again.
    pub(crate) fn borrow_for_slow_retry(&mut self) {
        let plots = self.take_wanted_plots();
        if !plots.is_empty() {
            self.raw.borrow(&plots, SLOW_LOAN_LAPSE_MS);
        }
    }

    /// Ends a call from the engine, whose transactions are all closed.
    #[inline]
    pub(crate) fn finish_edits(&mut self) {
        if !self.edits.wanted.is_empty() {
            let plots = self.take_wanted_plots();
            self.borrow_plots(&plots);
        }
        if !self.edits.made.is_empty() {
            self.store_edits();
        }
    }
}
