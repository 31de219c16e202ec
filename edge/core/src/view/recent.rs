//! What a view keeps for only a few ticks: area events, and the entities that went to other regions.

use bytes::Bytes;
use marchland_proto::cluster::{CellEvent, HandedOff};

use super::RegionView;
use super::entities::sorted;

/// Area events kept of one tick. They are best effort.
pub const EVENTS_PER_TICK_MAX: usize = 1024;
/// Ticks for which they are kept: a client whose frames follow another region's ticks is sent them with its next frame.
const EVENT_TICKS: u32 = 4;
/// Ticks for which it is kept that an entity went to another region: longer than a client's frames wait for one
/// another.
pub(super) const HANDED_TICKS: u32 = 40;
/// Entities of which that is kept: more than a split hands over in that time. Others leave and enter views.
const HANDED_MAX: usize = 16_384;

/// Something that happened not long ago.
#[derive(Clone, Debug)]
pub(crate) struct Event {
    /// Revision in which it happened.
    revision: u32,
    pub(crate) kind: u32,
    pub(crate) x: i32,
    pub(crate) y: i32,
    pub(crate) z: i32,
    pub(crate) body: Bytes,
    pub(crate) audience: Option<Box<[u64]>>,
    pub(crate) unless: Vec<Bytes>,
}

impl RegionView {
    /// The number under which an entity that was here arrives elsewhere.
    pub(crate) fn handed(&self, entity: u64) -> Option<u64> {
        // Hardly ever anybody is on the way.
        if self.handed.is_empty() { None } else { self.handed.get(&entity).map(|(move_number, _)| *move_number) }
    }

    /// What happened after `revision`, as far as it is kept.
    pub(crate) fn events_after(&self, revision: u32) -> &[Event] {
        &self.events[self.events.partition_point(|event| event.revision <= revision)..]
    }

    /// What was kept for a few ticks and is too old now.
    pub(super) fn forget_old(&mut self) {
        let revision = self.revision;
        if !self.events.is_empty() {
            self.events.retain(|event| revision.wrapping_sub(event.revision) < EVENT_TICKS);
        }
        self.events_from = self.events.len();
        while let Some(&(at, entity)) = self.handed_order.front()
            && revision.wrapping_sub(at) > HANDED_TICKS
        {
            self.handed_order.pop_front();
            // It may have been here again since.
            if self.handed.get(&entity).is_some_and(|(_, since)| *since == at) {
                self.handed.remove(&entity);
            }
        }
    }

    /// An entity went to another region. Unless it is back already: the higher number counts.
    pub(super) fn hand_over(&mut self, handed: &HandedOff) {
        if let Some(slot) = self.slot_of(handed.entity) {
            if self.facts[slot as usize].move_number >= handed.move_number {
                return;
            }
            self.leave(slot);
        }
        if self.handed_order.len() < HANDED_MAX {
            self.handed.insert(handed.entity, (handed.move_number, self.revision));
            self.handed_order.push_back((self.revision, handed.entity));
        }
    }

    pub(super) fn take_events(&mut self, events: &[CellEvent]) {
        for event in events {
            if self.events.len() - self.events_from < EVENTS_PER_TICK_MAX {
                self.events.push(event_of(event, self.revision));
            }
        }
    }

    /// Panics if more is kept than the limits allow.
    pub(super) fn check_recent(&self) {
        assert!(self.handed.len() <= self.handed_order.len() && self.handed_order.len() <= HANDED_MAX);
        assert!(self.events.len() <= EVENTS_PER_TICK_MAX * EVENT_TICKS as usize);
    }
}

fn event_of(event: &CellEvent, revision: u32) -> Event {
    Event {
        revision,
        kind: event.kind,
        x: event.x,
        y: event.y,
        z: event.z,
        body: event.body.clone(),
        audience: event.audience.as_ref().map(sorted),
        unless: event.unless.clone(),
    }
}
