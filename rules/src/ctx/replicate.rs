//! Sends components to clients.
//!
//! The components that everyone sees are the entity's look. A player gets the own character's visible components as
//! events, which are reliable and ordered with replies. Both are protobuf messages whose field numbers are the codes of
//! components. `base/proto/README.md` specifies them.

use std::collections::BTreeMap;

use bytes::Bytes;
use marchland_region_core::{REPLY_MAX_BYTES, Writer, hash};

use super::Ctx;
use super::transaction::Touch;
use crate::data::{FRAMEWORK_CODE, Stored};
use crate::limits::{OWNED_MAX_BYTES, PUBLIC_MAX_BYTES};
use crate::schema::sent::{plain_code, unmarked};
use crate::wire::{self, DecodeError, Field, Input, Source};
use crate::{Entity, Error, Message, Result};

/// The field with the code of a removed component.
const REMOVED: u32 = 1;
/// The field that makes a client forget all components.
const RESET: u32 = 2;

/// Marks a character whose client has missed a change, because it had too many unacknowledged events.
#[derive(Message)]
#[message(name = "MarchlandStale")]
pub(crate) struct Stale;

/// Applies a look, or an event with a player's own components, as a client does.
pub(crate) fn apply_components(components: &mut BTreeMap<u32, Bytes>, body: &Bytes) -> Result<(), DecodeError> {
    Input::new(body, Source::Other).fields(|key, input| match key.number {
        RESET => input.varint().map(|_| components.clear()),
        REMOVED => input.varint().map(|code| drop(components.remove(&plain_code(code as u32)))),
        code => input.delimited().map(|value| components.extend([unmarked(code, &body.slice_ref(value.rest()))])),
    })
}

impl Ctx<'_> {
    /// Appends a component as a field. Returns its size, or `None` if the entity does not have it.
    fn write_component(&self, slot: u32, code: u32, out: &mut Writer) -> Option<usize> {
        let start = out.as_slice().len();
        let (sent_code, prefix) = self.rules.inherited.marks.of(code);
        let at = wire::begin_nested(sent_code, out.as_mut_vec());
        if !self.raw.put_component_at(slot, code, out) {
            out.as_mut_vec().truncate(start);
            return None;
        }
        // Clients get plain protobuf, without the version.
        let (stored, size) = (out.as_slice().len() - at, wire::split_stored(&out.as_slice()[at..]).1.len());
        out.as_mut_vec().splice(at..at + stored - size, prefix.iter().copied());
        wire::end_nested(at, out.as_mut_vec());
        Some(size)
    }

    /// The hash of a character's component, or 0 if it has none; `None` for other entities.
    pub(super) fn owned_hash(&mut self, slot: u32, code: u32) -> Option<u64> {
        self.raw.at_slot(slot)?.identity.character?;
        self.scratch.clear();
        let has_it = self.raw.put_component_at(slot, code, &mut self.scratch);
        Some(if has_it { hash(1, self.scratch.as_slice()) } else { 0 })
    }

    pub(super) fn note_for_owner(&mut self, touch: &Touch) -> Result {
        if touch.before.is_some() && self.owned_hash(touch.slot, touch.code) != touch.before {
            let what =
                || format!("the bytes of {}, which its owner sees,", self.rules.app.components[&touch.code].ty.name);
            Error::check_limit(self.scratch.as_slice().len(), OWNED_MAX_BYTES, what)?;
            self.unsent.push((touch.entity, touch.code));
        }
        Ok(())
    }

    pub(super) fn update_look(&mut self, entity: Entity) -> Result {
        let Some(view) = self.raw.own(entity) else { return Ok(()) };
        let mut look = std::mem::take(&mut self.scratch);
        look.clear();
        for code in &self.rules.public {
            self.write_component(view.slot, *code, &mut look);
        }
        let what = || format!("the bytes of the components that everyone sees on entity {entity}");
        Error::check_limit(look.as_slice().len(), PUBLIC_MAX_BYTES, what)?;
        if look.as_slice() != view.identity.look {
            self.raw.set_look(entity, Bytes::copy_from_slice(look.as_slice()));
        }
        self.scratch = look;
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
        let (savepoint, mut event, mut all_sent) = (self.raw.savepoint(), std::mem::take(&mut self.scratch), true);
        let tell = |ctx: &mut Self, body| ctx.raw.tell(character, FRAMEWORK_CODE, body).is_ok();
        event.clear();
        reset.write_field(RESET, false, event.as_mut_vec());
        for code in codes {
            let start = event.as_slice().len();
            match self.write_component(slot, code, &mut event) {
                // Only a migration or a changed `seen_by` can cause this. The other components must still arrive.
                Some(size) if size > OWNED_MAX_BYTES => event.as_mut_vec().truncate(start),
                None if !reset => self.rules.inherited.marks.of(code).0.write_field(REMOVED, true, event.as_mut_vec()),
                Some(_) | None => {}
            }
            if event.as_slice().len() > REPLY_MAX_BYTES {
                all_sent &= tell(self, event.as_mut_vec().drain(..start).collect());
            }
        }
        if !(all_sent && tell(self, Bytes::copy_from_slice(event.as_slice()))) {
            self.raw.roll_back_to(savepoint);
            self.raw.set(who, Stored(Stale));
        }
        self.scratch = event;
    }
}
