//! Tells whether an entity comes from a region with earlier rules.
//!
//! Regions are upgraded one at a time, so entities cross in both directions. Only the newer rules may update one, or a
//! door would return to its old place. Rules have no order, but the times at which regions got them do.

use std::time::Duration;

use marchland_region_core::Game;

use crate::data::Stored;
use crate::{Ctx, Entity, Message, Time};

/// The other regions have usually followed by then.
const UPGRADE_TAKES: Duration = Duration::from_secs(30);

/// A region's resource, of which each departing entity takes a copy.
#[derive(Message, Clone, Copy, Default)]
#[message(name = "MarchlandStamp")]
pub(crate) struct Stamp {
    content_hash: u64,
    /// The first tick with that content. A sleeping region does not know the time of its upgrade.
    since: Option<Time>,
    is_from_upgrade: bool,
}

impl Ctx<'_> {
    fn stamp(&self) -> Option<Stamp> {
        let Stored(stamp) = self.raw.resource::<Stored<Stamp>>()?;
        Some(Stamp { since: stamp.since.or(Some(self.now())), ..*stamp })
    }

    fn set_stamp(&mut self, stamp: Stamp) {
        self.raw.resource_mut(|| Stored(stamp)).expect("the framework registers it").0 = stamp;
    }

    /// False until the activation that raises a state from before behaviour 6.
    pub(crate) fn is_stamped(&self) -> bool {
        self.stamp().is_some()
    }

    pub(crate) fn stamp_region(&mut self, is_from_upgrade: bool) {
        self.set_stamp(Stamp { content_hash: self.rules.content_hash(), since: None, is_from_upgrade });
    }

    /// Runs in each tick.
    pub(crate) fn date_stamp(&mut self) {
        if self.raw.resource::<Stored<Stamp>>().is_some_and(|stamp| stamp.0.since.is_none()) {
            self.set_stamp(self.stamp().unwrap_or_default());
        }
    }

    pub(crate) fn has_upgrading_neighbours(&self) -> bool {
        let since = self.stamp().filter(|stamp| stamp.is_from_upgrade).and_then(|stamp| stamp.since);
        self.raw.map().1.len() > 1 && since.is_some_and(|since| self.now() < since + UPGRADE_TAKES)
    }

    pub(crate) fn stamp_entity(&mut self, entity: Entity) {
        if let Some(stamp) = self.stamp() {
            self.raw.set(entity, Stored(stamp));
        }
    }

    /// Removes the stamp of an entity that has arrived. Returns whether it comes from earlier rules.
    pub(crate) fn take_stamp(&mut self, entity: Entity) -> bool {
        let theirs = self.raw.remove::<Stored<Stamp>>(entity).map(|stamp| stamp.0).unwrap_or_default();
        self.stamp().is_some_and(|own| own.content_hash != theirs.content_hash && theirs.since < own.since)
    }
}
