//! Types whose values wait across upgrades, but cannot be migrated: JSON, and protobuf without a version.

use std::fmt;

use marchland_region_core::hash;
use serde::{Deserialize, Serialize};

use super::Inherited;
use super::change::{Reader, Refused};
use super::{Notes, Shape, Types};

/// Why a value waits.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Queue {
    /// For an offline character.
    Event,
    /// The arguments of a command for an offline character.
    Command,
    /// It is remembered with its idempotency key.
    Reply,
    /// The result from when a character left.
    Query,
    /// Of a character that has not entered yet.
    Options,
}

impl fmt::Display for Queue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Event => "event",
            Self::Command => "character command",
            Self::Reply => "the reply of",
            Self::Query => "the result of",
            Self::Options => "a new character's",
        })
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct QueuedType {
    queue: Queue,
    pub(crate) name: String,
    pub(crate) shape: Shape,
    notes: Notes,
}

impl QueuedType {
    /// A waiver is a name, this mark and the hash of one definition. It can stay in the source without turning off the
    /// check of later definitions.
    pub(crate) const WAIVER_MARK: char = '@';

    pub(crate) fn new(queue: Queue, name: &str, root: &str, types: Types) -> Self {
        let notes = types.notes.clone();
        Self { queue, name: name.into(), shape: Shape { root: root.into(), types: types.without_hints() }, notes }
    }

    pub(crate) fn is(&self, other: &Self) -> bool {
        (self.queue, &self.name) == (other.queue, &other.name)
    }

    /// Why rules with the types `new` cannot take over this recorded one.
    pub(crate) fn check(
        &self,
        (new, inherited): (&[Self], &Inherited),
        is_retired: impl Fn(&str) -> bool,
    ) -> Option<Refused> {
        let (queue, name) = (self.queue, self.name.clone());
        let Some(new) = new.iter().find(|new| new.is(self)) else {
            // A result is no longer needed when its call has been removed.
            let is_needed = !matches!(queue, Queue::Reply | Queue::Query) && !is_retired(&name);
            return is_needed.then_some(Refused::QueuedMissing { queue, name });
        };
        let reader = match queue {
            // It is a stored type, which can migrate. Only its replacement by another type needs this check.
            Queue::Query if self.shape.root == new.shape.root => return None,
            Queue::Query => Reader::Rules,
            Queue::Command | Queue::Options => Reader::Json,
            Queue::Event | Queue::Reply => Reader::Client,
        };
        let (change, place) = self.shape.check_for(reader, Some(&self.notes), &new.shape, inherited).err()?;
        let definition = hash(0, &serde_json::to_vec(self).expect("a schema is plain data")) as u32;
        let waiver = format!("{name}{}{definition:08x}", Self::WAIVER_MARK);
        let place = place.map(|place| format!(", in {place}")).unwrap_or_default();
        (!is_retired(&waiver)).then_some(Refused::QueuedChanged { queue, name, change, place, waiver })
    }
}
