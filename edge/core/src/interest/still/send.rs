//! Writes the still entities of a frame: those that get or lose an alias, then changes, then new ones, nearest first.
//!
//! An entity that starts or stops moving leaves under one name and enters under the other in the same frame. A client
//! takes that as no change. Everything else is rationed, so that a large base never delays a frame.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use marchland_types::limits::WIDE_MESSAGE_MAX_BYTES;

use super::{Candidate, Still};
use crate::frame::{ENTITY_MAX_BYTES, put_enter};
use crate::interest::{Changes, Freshness, NO_SLOT, Viewer};
use crate::view::{RegionView, Rest};
use crate::views::Views;
use crate::wire::{put_bytes, put_uint, put_varint};

/// Bytes of changes and leaves in one frame.
const CHANGES_BYTES: usize = 16 * 1024;
/// Bytes of new entities in one frame, about 500 of them. A client must also create their nodes within a tick.
const ENTERING_MAX_BYTES: usize = 16 * 1024;
/// The same for a client that cannot take every frame.
const ENTERING_MIN_BYTES: usize = 1024;
/// Each of the two rations ends with the entity that exceeds it.
const RATIONED_MAX_BYTES: usize = CHANGES_BYTES + ENTERING_MAX_BYTES + 2 * ENTITY_MAX_BYTES;
/// A queue with room for more candidates is freed when it is empty.
const ENTERING_KEPT: usize = 256;

/// Working memory, shared by all clients of a loop.
#[derive(Debug, Default)]
pub(crate) struct SendScratch {
    /// The packed ids of `Frame.still_leaves`.
    leaves: Vec<u8>,
    /// The entities that have an alias, sorted.
    aliased: Vec<u64>,
}

/// How an entity stands to a viewer.
enum Found<'a> {
    /// It is not moving, and the client may have it.
    Visible { view: &'a RegionView, slot: u32 },
    /// It is moving, hidden or in a cell that the viewer does not hold.
    Excluded,
    /// No region that is up to date has it.
    Absent,
}

impl Still {
    /// Frames are skipped when the socket is full. Smaller ones then keep motion and replies prompt.
    pub(super) fn adapt_to_socket(&mut self, has_skipped: bool) {
        let bytes = match self.range {
            None => ENTERING_MAX_BYTES,
            Some(_) if has_skipped => self.entering_bytes / 2,
            Some(_) => self.entering_bytes + ENTERING_MIN_BYTES,
        };
        self.entering_bytes = bytes.clamp(ENTERING_MIN_BYTES, ENTERING_MAX_BYTES);
    }

    fn is_full(&self) -> bool {
        self.known.len() >= self.most
    }

    fn has_changes(&self) -> bool {
        !self.due.is_empty() || !self.surplus.is_empty()
    }

    fn pop_due(&mut self) -> Option<u64> {
        let entity = *self.due.range(self.next_due..).next().or_else(|| self.due.first())?;
        self.due.remove(&entity);
        self.next_due = entity;
        Some(entity)
    }

    /// Sends an entity, unless the client has it as it is.
    fn show(&mut self, view: &RegionView, slot: u32, out: &mut Vec<u8>) {
        let facts = &view.facts[slot as usize];
        if self.known.insert(facts.entity, facts.fingerprint) != Some(facts.fingerprint) {
            put_enter(out, 19, view, slot, 0);
        }
        self.awaited.remove(&facts.entity);
        if view.rest(slot) == Rest::New {
            self.settling.push(facts.entity);
        }
    }

    /// Removes an entity, if the client has it.
    fn hide(&mut self, entity: u64, leaves: &mut Vec<u8>) {
        if self.known.remove(&entity).is_some() {
            self.awaited.remove(&entity);
            self.needs_survey |= self.lacks_room;
            put_varint(leaves, entity);
        }
    }

    /// An entity in range has found no room.
    fn ask_for_room(&mut self) {
        self.lacks_room = true;
        self.needs_survey = true;
    }
}

impl Viewer {
    /// Appends the fields for still entities to `out`, which holds the message so far.
    pub(crate) fn put_still(&mut self, views: &Views, changes: &Changes, scratch: &mut SendScratch, out: &mut Vec<u8>) {
        if !self.still.is_wanted() {
            return;
        }
        scratch.leaves.clear();
        for seen in &self.seen[changes.enters_from..] {
            self.still.hide(self.names[usize::from(seen.alias)].entity, &mut scratch.leaves);
        }
        self.put_stopped(views, &changes.leaves, out);
        let has_work = self.still.has_changes() || !self.still.entering.is_empty();
        if has_work && out.len() + scratch.leaves.len() + RATIONED_MAX_BYTES <= WIDE_MESSAGE_MAX_BYTES {
            self.put_changes(views, &mut scratch.leaves, out);
            self.put_entering(views, &mut scratch.aliased, out);
        }
        put_bytes(out, 20, &scratch.leaves);
        if self.still.filling.is_some_and(|ticks_left| self.is_filled(views, ticks_left)) {
            self.still.filling = None;
        }
        put_uint(out, 21, self.still.filling.is_some().into());
    }

    /// Keeps those in view that have lost their alias because they are still. An alias is not given again in the frame
    /// that frees it, so these and the entities with an alias together fit the frame's limit.
    fn put_stopped(&mut self, views: &Views, aliases: &[u8], out: &mut Vec<u8>) {
        for &alias in aliases {
            let entity = self.names[usize::from(alias)].entity;
            let Found::Visible { view, slot } = self.find_still(views, entity, NO_SLOT) else { continue };
            if self.aliased().any(|other| other == entity) {
                continue;
            }
            if self.still.is_full() {
                self.still.ask_for_room();
            } else {
                self.still.show(view, slot, out);
            }
        }
    }

    fn put_changes(&mut self, views: &Views, leaves: &mut Vec<u8>, out: &mut Vec<u8>) {
        let end = out.len() + leaves.len() + CHANGES_BYTES;
        while out.len() + leaves.len() < end
            && let Some(entity) = self.still.pop_due()
        {
            if !self.still.known.contains_key(&entity) {
                continue;
            }
            match self.find_still(views, entity, NO_SLOT) {
                Found::Visible { view, slot } => self.still.show(view, slot, out),
                Found::Absent if self.still.awaited.contains_key(&entity) => {}
                Found::Absent | Found::Excluded => self.still.hide(entity, leaves),
            }
        }
        // The survey has counted on the room that these leave.
        let needs_survey = self.still.needs_survey;
        while out.len() + leaves.len() < end
            && let Some(entity) = self.still.surplus.pop()
        {
            self.still.hide(entity, leaves);
        }
        self.still.needs_survey = needs_survey;
        // A player who leaves a large base gives its memory back.
        let known = &mut self.still.known;
        if known.len() < known.capacity() / 8 {
            known.shrink_to(2 * known.len());
        }
    }

    fn put_entering(&mut self, views: &Views, aliased: &mut Vec<u64>, out: &mut Vec<u8>) {
        if self.still.entering.is_empty() {
            return;
        }
        aliased.clear();
        aliased.extend(self.aliased());
        aliased.sort_unstable();
        let end = out.len() + self.still.entering_bytes;
        while out.len() < end
            && !(self.still.is_full() && self.still.has_changes())
            && let Some(Reverse(Candidate { entity, slot: hint, .. })) = self.still.entering.pop()
        {
            let Found::Visible { view, slot } = self.find_still(views, entity, hint) else { continue };
            let is_shown = self.still.known.contains_key(&entity) || aliased.binary_search(&entity).is_ok();
            if is_shown || view.rest(slot) == Rest::New {
                continue;
            }
            if self.still.is_full() {
                self.still.ask_for_room();
                self.still.entering.clear();
            } else {
                self.still.show(view, slot, out);
            }
        }
        if self.still.entering.is_empty() && self.still.entering.capacity() > ENTERING_KEPT {
            self.still.entering = BinaryHeap::new();
        }
    }

    /// `hint` is the slot in which it may be.
    fn find_still<'a>(&self, views: &'a Views, entity: u64, hint: u32) -> Found<'a> {
        let found = match &self.parts[..] {
            [own] => views[own.view].slot_with_hint(entity, hint).map(|slot| (0, slot)),
            _ => self.find(views, entity, 0),
        };
        let Some((index, slot)) = found else { return Found::Absent };
        let part = &self.parts[index];
        let view = &views[part.view];
        if part.freshness != Freshness::Current || self.is_elsewhere(views, entity, index, slot) {
            return Found::Absent;
        }
        let cell = view.cell_of(slot);
        let is_visible = view.rest(slot) != Rest::Moving
            && entity != self.entity
            && part.cells.iter().any(|held| held.cell == cell)
            && self.is_in(view.facts[slot as usize].audience.as_deref());
        if is_visible { Found::Visible { view, slot } } else { Found::Excluded }
    }

    fn aliased(&self) -> impl Iterator<Item = u64> {
        let aliases = self.seen.iter().map(|seen| seen.alias).chain(self.limbo.iter().map(|waits| waits.alias));
        aliases.map(|alias| self.names[usize::from(alias)].entity)
    }

    /// Whether the client has been sent all that is in range, or all that came in time.
    fn is_filled(&self, views: &Views, ticks_left: u32) -> bool {
        let mut parts = self.parts.iter();
        let has_come = self.arriving == 0
            && parts.all(|part| {
                part.freshness == Freshness::Current && part.near_cells().all(|cell| views[part.view].is_settled(cell))
            });
        self.still.entering.is_empty() && (has_come || ticks_left == 0)
    }
}
