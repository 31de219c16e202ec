//! A region's part of a revert. It undoes the edits of its own cells, each in a transaction, and passes on the others.

use glam::IVec2;
use marchland_region_core::OCCUPANCY;
use marchland_types::grid::Plot;

use super::report::Outcome;
use super::revert::Revert;
use super::store::entity_in;
use crate::delivery::Carrier;
use crate::effort::STEPS_PER_UNDO;
use crate::mail::envelope::Envelope;
use crate::{Bytes, Ctx, Error, Message, Result, Rules};

#[derive(Message)]
pub(super) struct Undo {
    pub(super) cell: IVec2,
    pub(super) layer: u32,
    /// The value that the player has left, and the one before its edits. Both can have an earlier version.
    pub(super) present: Bytes,
    pub(super) earlier: Bytes,
    /// How many edits those are.
    pub(super) edits: u32,
}

impl Rules {
    /// A stored value of any version in its current form.
    pub(super) fn migrated_cell(&self, layer: u32, stored: &[u8]) -> Result<Vec<u8>> {
        let ty = &self.app.layers.with_code(layer)?.spec.ty;
        Ok(ty.to_stored(&ty.to_plain(stored)?))
    }
}

impl Ctx<'_> {
    /// Takes a message that the registry has passed on to this instance. Returns whether it is a step of a revert.
    pub(crate) fn take_relayed_revert(&mut self, code: u32, body: &[u8]) -> bool {
        if code != Revert::CODE {
            return false;
        }
        let Ok(revert) = Revert::decode(body) else { return false };
        self.pass(revert.envelope(self.raw.region().0));
        true
    }

    /// Does a step of a revert. Returns what is left of it if that must wait here.
    pub(crate) fn take_revert(&mut self, envelope: Envelope) -> Option<Envelope> {
        let mut revert = Revert::decode(&envelope.body).ok()?;
        let may_wait = envelope.awaits_land_until.is_none_or(|until| self.now() < until);
        let mut waits = false;
        let mut next_region = None;
        for undo in std::mem::take(&mut revert.undos) {
            if let Some(home) = self.plot_of(undo.cell).and_then(|plot| self.raw.home_of(plot)) {
                next_region.get_or_insert(home.serial());
                revert.undos.push(undo);
                continue;
            }
            self.charge_lane(STEPS_PER_UNDO);
            let run = |ctx: &mut Self| ctx.attempt_guarded(None, |ctx| ctx.undo(&revert, &undo));
            let outcome = match self.caused_by(Some(revert.player), run) {
                Ok(None) => continue,
                Ok(Some(outcome)) => outcome,
                Err(error) if !error.is_temporary() => Outcome::Failed,
                Err(_) if !may_wait => Outcome::Unavailable,
                Err(_) => {
                    waits = true;
                    revert.undos.push(undo);
                    continue;
                }
            };
            let entity = if undo.layer == OCCUPANCY { entity_in(&undo.present) } else { None };
            revert.report.note(self.rules, outcome, undo.cell, undo.layer, entity);
        }
        revert.region = self.raw.region().0;
        if waits {
            return Some(Envelope { body: revert.encode().into(), ..envelope });
        }
        match next_region {
            Some(region) => self.pass(revert.envelope(region)),
            None => self.pass(revert.mail()),
        }
        None
    }

    fn plot_of(&self, cell: IVec2) -> Option<Plot> {
        Some(self.raw.grid()?.plot_of(cell.into()))
    }

    /// `None` if nothing is left to undo.
    fn undo(&mut self, revert: &Revert, undo: &Undo) -> Result<Option<Outcome>> {
        if self.serial() != revert.site.serial {
            return Ok(Some(Outcome::Unavailable));
        }
        // A copy of a lent plot may be out of date.
        if let Some(plot) = self.plot_of(undo.cell)
            && !self.raw.holds(plot)
        {
            self.borrow_plots(&[plot]);
            return Err(Error::Elsewhere);
        }
        let first = self.edits.made.len();
        let outcome =
            if undo.layer == OCCUPANCY { self.remove_placed(revert, undo) } else { self.restore_cell(revert, undo) };
        for edit in &mut self.edits.made[first..] {
            edit.undoes = undo.edits;
        }
        outcome
    }

    fn restore_cell(&mut self, revert: &Revert, undo: &Undo) -> Result<Option<Outcome>> {
        let rules = self.rules;
        let layer = rules.app.layers.with_code(undo.layer)?;
        let found = self.read_cell(layer, undo.cell)?;
        let earlier = rules.migrated_cell(undo.layer, &undo.earlier)?;
        if found == earlier {
            return Ok(None);
        }
        // The game may have changed the cell and changed it back, too recently for the history.
        let is_marked = self.raw.grid().is_some_and(|grid| {
            let chunk = self.raw.chunk(grid.plot_of(undo.cell.into()), undo.layer);
            chunk.is_some_and(|chunk| chunk.is_marked(grid.index_of(undo.cell.into())))
        });
        if !is_marked || found != rules.migrated_cell(undo.layer, &undo.present)? {
            return Ok(Some(Outcome::ChangedLater));
        }
        if !revert.is_preview {
            self.write_cell(layer, undo.cell, &earlier)?;
        }
        Ok(Some(Outcome::Restored))
    }

    fn remove_placed(&mut self, revert: &Revert, undo: &Undo) -> Result<Option<Outcome>> {
        let Some(entity) = entity_in(&undo.present) else { return Ok(None) };
        if self.occupant(undo.cell)? != Some(entity) {
            return Ok(None);
        }
        if self.raw.slot_of(entity).is_none() {
            return Err(Error::Crossing);
        }
        if self.author_of(entity) != Some(revert.player) {
            return Ok(Some(Outcome::NotPutBack));
        }
        if !self.raw.items(entity).is_empty() || self.rules.app.goods.is_on && !self.goods(entity)?.is_empty() {
            return Ok(Some(Outcome::HoldsGoods));
        }
        if !revert.is_preview {
            self.despawn(entity)?;
        }
        Ok(Some(Outcome::Removed))
    }
}
