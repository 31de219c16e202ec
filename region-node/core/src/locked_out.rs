//! The characters that have signed in and could not enter, because of a mistake in the rules.
//!
//! The list is part of the state, because the answer to an attach depends on it. The characters themselves stay
//! unchanged among the dormant ones.

use bytes::Bytes;
use marchland_types::behaviour::Change;
use marchland_types::{CharacterId, SessionEpoch};

use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::record::Record;
use crate::world::World;

/// A character that is dropped from the list returns with its next sign-in.
const LISTED_MAX: usize = 256;

#[derive(Clone, Copy)]
struct Entry {
    character: CharacterId,
    epoch: SessionEpoch,
    /// The tag of the component that cannot be loaded. `None` if a handler has panicked.
    tag: Option<u32>,
}

/// Oldest first.
#[derive(Clone, Default)]
pub(crate) struct LockedOut(Vec<Entry>);

impl Component for LockedOut {
    const TAG: u32 = 1_000_016;
    const NAME: &'static str = "MarchlandLockedOut";

    fn put(&self, out: &mut Writer) {
        out.count(self.0.len());
        for entry in &self.0 {
            out.u64(entry.character.0);
            out.u64(entry.epoch.0);
            out.bool(entry.tag.is_some());
            out.u32(entry.tag.unwrap_or(0));
        }
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let mut entries = Vec::new();
        for _ in 0..input.count(21)? {
            let (character, epoch) = (CharacterId(input.u64()?), SessionEpoch(input.u64()?));
            entries.push(Entry { character, epoch, tag: input.bool()?.then_some(input.u32()?) });
        }
        Ok(Self(entries))
    }
}

impl World {
    fn locked_out(&self) -> &[Entry] {
        self.resource::<LockedOut>().map_or(&[], |list| &list.0)
    }

    pub(crate) fn is_locked_out(&self, character: CharacterId, epoch: SessionEpoch) -> bool {
        self.locked_out().iter().any(|entry| (entry.character, entry.epoch) == (character, epoch))
    }

    /// The first component of a dormant character that these rules cannot load.
    fn unloadable_tag(&self, character: CharacterId) -> Option<u32> {
        let record = Record::take(&self.state.dormants.get(character)?.record).ok()?;
        let columns = &self.state.components.columns;
        let fails = |(tag, bytes): &&(u32, Bytes)| columns.get(tag).is_some_and(|column| !column.can_load(bytes));
        record.components.iter().find(fails).map(|(tag, _)| *tag)
    }

    /// A sign-in has failed. It is listed if the rules are at fault, and this returns whether they are.
    pub(crate) fn lock_out(&mut self, character: CharacterId, epoch: SessionEpoch, has_panicked: bool) -> bool {
        if !Change::LockedOut.is_in(self.behaviour()) {
            return false;
        }
        let tag = self.unloadable_tag(character);
        if tag.is_some() || has_panicked {
            self.let_in(character);
            let listed = self.locked_out();
            let kept = &listed[listed.len().saturating_sub(LISTED_MAX - 1)..];
            self.set_resource(LockedOut([kept, &[Entry { character, epoch, tag }]].concat()));
        }
        tag.is_some() || has_panicked
    }

    /// The character has entered, or is gone.
    pub(crate) fn let_in(&mut self, character: CharacterId) {
        self.retain_locked_out(|_, entry| entry.character != character);
    }

    /// New rules have taken over. Whether they still panic shows at the next sign-in.
    pub(crate) fn review_locked_out(&mut self) {
        self.retain_locked_out(|world, entry| world.unloadable_tag(entry.character).is_some());
    }

    fn retain_locked_out(&mut self, is_kept: impl Fn(&Self, &Entry) -> bool) {
        let kept = Vec::from_iter(self.locked_out().iter().filter(|entry| is_kept(self, entry)).copied());
        if kept.len() < self.locked_out().len() {
            self.set_resource(LockedOut(kept));
        }
    }

    /// Describes the characters that could not enter, for health checks.
    #[must_use]
    pub fn describe_locked_out(&self) -> Option<String> {
        let (last, others) = self.locked_out().split_last()?;
        let cause = match last.tag.and_then(|tag| self.state.components.columns.get(&tag)) {
            Some(column) => format!("its {} cannot be read or migrated", column.name()),
            None => "the rules panic when it enters".to_owned(),
        };
        let more = if others.is_empty() { String::new() } else { format!("; {} more cannot enter", others.len()) };
        Some(format!("character {} cannot enter, because {cause}{more}", last.character.0))
    }
}
