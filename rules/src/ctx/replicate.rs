//! Sends components to clients.
//!
//! The components that everyone sees are the entity's look. A player gets the own character's visible components as
//! events, which are reliable and ordered with replies. Both are protobuf messages whose field numbers are the codes of
//! components. `proto/README.md` specifies them.

use marchland_region_core::{REPLY_MAX_BYTES, Writer, hash};

use super::Ctx;
use super::transaction::Touch;
use crate::data::{FRAMEWORK_CODE, Stored};
use crate::limits::{OWNED_MAX_BYTES, PUBLIC_MAX_BYTES};
use crate::wire::{self, Field};
use crate::{Entity, Error, Message, Result};

/// The field with the code of a removed component.
pub(crate) const REMOVED: u32 = 1;
/// The field that makes a client forget all components.
pub(crate) const RESET: u32 = 2;

/// Marks a character whose client has missed a change, because it had too many unacknowledged events.
#[derive(Message)]
#[message(name = "MarchlandStale")]
pub(crate) struct Stale;

impl Ctx<'_> {
    /// Appends a component as a field. Returns its size, or `None` if the entity does not have it.
    fn write_component(&self, slot: u32, code: u32, scratch: &mut Writer, out: &mut Vec<u8>) -> Option<usize> {
        scratch.clear();
        self.raw.put_component_at(slot, code, scratch).then(|| {
            let (_, bytes) = wire::split_stored(scratch.as_slice());
            wire::write_nested(code, out, |out| out.extend_from_slice(bytes));
            bytes.len()
        })
    }

    /// The hash of a character's component, or 0 if it has none; `None` for other entities.
    pub(super) fn owned_hash(&mut self, entity: Entity, code: u32) -> Option<u64> {
        let slot = self.raw.own(entity).filter(|view| view.identity.character.is_some())?.slot;
        self.scratch.clear();
        Some(if self.raw.put_component_at(slot, code, &mut self.scratch) {
            hash(1, self.scratch.as_slice())
        } else {
            0
        })
    }

    pub(super) fn note_for_owner(&mut self, touch: &Touch) -> Result {
        if touch.before.is_some() && self.owned_hash(touch.entity, touch.code) != touch.before {
            let what =
                || format!("the bytes of {}, which its owner sees,", self.rules.app.components[&touch.code].ty.name);
            Error::check_limit(self.scratch.as_slice().len(), OWNED_MAX_BYTES, what)?;
            self.unsent.push((touch.entity, touch.code));
        }
        Ok(())
    }

    pub(super) fn update_look(&mut self, entity: Entity) -> Result {
        let mut scratch = std::mem::take(&mut self.scratch);
        let Some(view) = self.raw.own(entity) else { return Ok(()) };
        let mut look = Vec::with_capacity(view.identity.look.len() + 8);
        for code in &self.rules.public {
            self.write_component(view.slot, *code, &mut scratch, &mut look);
        }
        let is_same = look == view.identity.look;
        self.scratch = scratch;
        let what = || format!("the bytes of the components that everyone sees on entity {entity}");
        Error::check_limit(look.len(), PUBLIC_MAX_BYTES, what)?;
        if !is_same {
            self.raw.set_look(entity, look);
        }
        Ok(())
    }

    /// Updates the look of an entity that earlier rules may have written. A wrapped game keeps the looks that it sets.
    pub(crate) fn refresh_look(&mut self, entity: Entity) -> Result {
        let has_public = || self.rules.public.iter().any(|code| self.raw.has_component(entity, *code));
        if self.rules.app.wrapped.is_none() || has_public() { self.update_look(entity) } else { Ok(()) }
    }

    pub(super) fn send_to_owners(&mut self) {
        let mut unsent = std::mem::take(&mut self.unsent);
        unsent.sort_unstable();
        unsent.dedup();
        for changes in unsent.chunk_by(|a, b| a.0 == b.0) {
            let who = changes[0].0;
            if self.raw.get::<Stored<Stale>>(who).is_none() {
                self.send_owned(who, changes.iter().map(|(_, code)| *code), false);
            }
        }
    }

    /// Sends a player all visible components of their character.
    pub(crate) fn send_all_owned(&mut self, who: Entity) {
        self.unsent.retain(|(entity, _)| *entity != who);
        self.raw.remove::<Stored<Stale>>(who);
        if !self.rules.owned.is_empty() {
            self.send_owned(who, self.rules.owned.iter().copied(), true);
        }
    }

    fn send_owned(&mut self, who: Entity, codes: impl Iterator<Item = u32>, reset: bool) {
        let Some((slot, Some(character))) = self.raw.own(who).map(|view| (view.slot, view.identity.character)) else {
            return;
        };
        let (savepoint, mut scratch) = (self.raw.savepoint(), std::mem::take(&mut self.scratch));
        let (mut event, mut all_sent) = (Vec::new(), true);
        reset.write_field(RESET, false, &mut event);
        for code in codes {
            let start = event.len();
            match self.write_component(slot, code, &mut scratch, &mut event) {
                // Only a migration or a changed `seen_by` can cause this. The other components must still arrive.
                Some(size) if size > OWNED_MAX_BYTES => event.truncate(start),
                None if !reset => code.write_field(REMOVED, true, &mut event),
                Some(_) | None => {}
            }
            if event.len() > REPLY_MAX_BYTES {
                let next = event.split_off(start);
                all_sent &= self.raw.tell(character, FRAMEWORK_CODE, std::mem::replace(&mut event, next)).is_ok();
            }
        }
        self.scratch = scratch;
        if !(all_sent && self.raw.tell(character, FRAMEWORK_CODE, event).is_ok()) {
            self.raw.roll_back_to(savepoint);
            self.raw.set(who, Stored(Stale));
        }
    }
}
