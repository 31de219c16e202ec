//! What an edge knows of one region: entities by the owner's slots, ordered by cells of ground.
//!
//! The owner's batches go in through [`RegionView::apply`]; viewers keep cells subscribed through
//! [`RegionView::retain`] and [`RegionView::release`]. Invariants: only entities of subscribed cells are kept; a batch
//! that is not newer than what is known changes no entity; an entity that left and another one that took its slot never
//! look alike (`generation`); of an entity that went to another region it is known for a while that it did. It refuses
//! slots and cells beyond its bounds, whatever the owner says.

mod asked;
mod cells;
mod entities;
mod recent;
mod still;

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::hash::BuildHasherDefault;

use marchland_proto::cluster::{CellPart, RegionBatch};
use marchland_proto::records::Motion;
use marchland_proto::storage::Instance;
use marchland_types::{GroupId, planted};

use crate::chunks::RegionChunks;
use asked::Asked;
use cells::Cell;
pub use cells::{CELL_LINGER_TICKS, CELLS_MAX};
use entities::Place;
pub use entities::SLOTS_MAX;
pub(crate) use entities::{Facts, Hot, IdHasher, NO_DELTA};
pub use recent::EVENTS_PER_TICK_MAX;
use recent::Event;
pub use still::STILL_AFTER_TICKS;
use still::Stillness;
pub(crate) use still::{Patch, Rest, Square, StillChange};

/// What a batch was.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Applied {
    /// A new tick: frames are due.
    Tick,
    /// More of the tick that is known, such as the content of a cell that was subscribed to just now.
    Supplement,
    /// A new tick without all that is there, of an owner that was asked for it just now: no frame shows it.
    Early,
    /// Not newer than what is known: only its chunks were taken.
    Stale,
}

/// One region as an edge sees it.
#[derive(Debug)]
pub struct RegionView {
    group: GroupId,
    region: u32,
    index: u64,
    tick: u64,
    server_ms: u64,
    time_rate: u32,
    instance: Option<Instance>,
    /// Counts applied ticks. A client remembers the one that it was sent last.
    revision: u32,
    /// The batches before were of the tick before: a client that was sent the revision before can take deltas.
    continuous: bool,
    /// The revision at which an entity's audience last changed.
    audiences: u32,
    /// Half the sides, and the height, of the entities that are walls, by slot.
    pub(crate) walls: BTreeMap<u32, [u32; 3]>,
    /// The revision at which one of them last changed.
    pub(crate) walls_changed: u32,
    pub(crate) chunks: RegionChunks,
    pub(crate) hot: Vec<Hot>,
    pub(crate) facts: Vec<Facts>,
    places: Vec<Place>,
    stillness: Stillness,
    by_entity: HashMap<u64, u32, BuildHasherDefault<IdHasher>>,
    cells: Vec<Cell>,
    cell_by_id: BTreeMap<u32, u32>,
    free_cells: Vec<u32>,
    /// In order of revisions.
    events: Vec<Event>,
    /// Those of the newest revision begin here.
    events_from: usize,
    /// Entities that went to other regions: the number under which they arrive there, and the revision.
    handed: BTreeMap<u64, (u64, u32)>,
    handed_order: VecDeque<(u32, u64)>,
    /// The revision at which a new owner's content of a cell lacked an entity, with no report of where it went.
    dropped: Option<u32>,
    asked: Asked,
    /// Viewers that see something of it.
    followers: u32,
    subscribe: Vec<u32>,
    /// Cells without viewers whose time is not over.
    lingering: Vec<u32>,
}

impl RegionView {
    /// Nothing known yet.
    #[must_use]
    pub fn new(group: GroupId) -> Self {
        Self {
            group,
            region: 0,
            index: 0,
            tick: 0,
            server_ms: 0,
            time_rate: 100,
            instance: None,
            revision: 0,
            continuous: false,
            audiences: 0,
            walls: BTreeMap::new(),
            walls_changed: 0,
            chunks: RegionChunks::default(),
            hot: Vec::new(),
            facts: Vec::new(),
            places: Vec::new(),
            stillness: Stillness::default(),
            by_entity: HashMap::default(),
            cells: Vec::new(),
            cell_by_id: BTreeMap::new(),
            free_cells: Vec::new(),
            events: Vec::new(),
            events_from: 0,
            handed: BTreeMap::new(),
            handed_order: VecDeque::new(),
            dropped: None,
            asked: Asked::default(),
            followers: 0,
            subscribe: Vec::new(),
            lingering: Vec::new(),
        }
    }

    /// The region's raft group.
    #[must_use]
    pub fn group(&self) -> GroupId {
        self.group
    }

    /// The region, as its batches say; 0 before the first.
    #[must_use]
    pub fn region(&self) -> u32 {
        self.region
    }

    /// Log index of the newest batch.
    #[must_use]
    pub fn index(&self) -> u64 {
        self.index
    }

    /// Its tick.
    #[must_use]
    pub fn tick(&self) -> u64 {
        self.tick
    }

    /// Its region time, in milliseconds since 1970.
    #[must_use]
    pub fn server_ms(&self) -> u64 {
        self.server_ms
    }

    /// Percent of real time at which ticks come.
    #[must_use]
    pub fn time_rate(&self) -> u32 {
        self.time_rate
    }

    /// The instance that the region hosted in its newest tick.
    #[must_use]
    pub fn instance(&self) -> Option<&Instance> {
        self.instance.as_ref()
    }

    /// Counts ticks as they were applied here.
    #[must_use]
    pub fn revision(&self) -> u32 {
        self.revision
    }

    /// Whether a client that was last sent `revision` may be sent deltas of the newest tick.
    pub(crate) fn deltas_follow(&self, revision: u32) -> bool {
        self.continuous && revision.wrapping_add(1) == self.revision
    }

    /// Whether an entity vanished without a report after `revision`, because the region has a new owner.
    pub(crate) fn dropped_after(&self, revision: u32) -> bool {
        self.dropped.is_some_and(|dropped| dropped > revision)
    }

    /// Takes the public part of a batch.
    ///
    /// ```text
    ///  1. entities and motion of every cell    an entity that changes cells is moved, not removed and made anew,
    ///  2. what left, what `full` did not name   in whatever order the two cells' parts stand in the batch
    /// ```
    pub fn apply(&mut self, batch: &RegionBatch) -> Applied {
        if let Some(chunks) = &batch.chunks {
            self.chunks.apply(chunks);
        }
        // Planted: a batch that was overtaken by a newer one is shown.
        let late = planted!("late-frame") && self.revision > 0 && batch.index < self.index;
        let applied = if late || batch.index > self.index && batch.tick > self.tick {
            self.continuous = batch.tick == self.tick + 1 && self.revision > 0;
            self.revision = self.revision.wrapping_add(1);
            self.forget_old();
            (self.index, self.tick, self.region) = (batch.index, batch.tick, batch.region);
            self.server_ms = self.server_ms.max(batch.server_ms);
            self.time_rate = if batch.time_rate == 0 { 100 } else { batch.time_rate.min(100) };
            self.instance.clone_from(&batch.instance);
            Applied::Tick
        } else if batch.index == self.index && batch.tick == self.tick && self.revision > 0 {
            Applied::Supplement
        } else {
            return Applied::Stale;
        };
        for part in &batch.cells {
            let Some(&cell) = self.cell_by_id.get(&part.cell) else { continue };
            let entry = &mut self.cells[cell as usize];
            entry.known |= part.full;
            if entry.known {
                self.take_part(cell, part);
            }
        }
        for part in &batch.cells {
            let Some(&cell) = self.cell_by_id.get(&part.cell) else { continue };
            if part.full {
                self.drop_unnamed(cell);
            }
            for &slot in &part.left {
                if let Some(place) = self.places.get(slot as usize)
                    && place.cell == cell
                    && place.entered != self.revision
                {
                    self.leave(slot);
                }
            }
            for handed in &part.handed {
                self.hand_over(handed);
            }
        }
        if applied == Applied::Tick {
            self.settle();
            // An owner without layers answers without a layout.
            if self.chunks.awaits_layout() && self.has_answer() {
                self.chunks.clear();
            }
        }
        if applied == Applied::Tick && !self.is_whole() { Applied::Early } else { applied }
    }

    fn take_part(&mut self, cell: u32, part: &CellPart) {
        for record in &part.entities {
            self.take_entity(cell, record);
        }
        match Motion::iter(&part.motion) {
            Ok(motions) => motions.for_each(|motion| self.take_motion(&motion)),
            // A peer of another build. The next `full` part puts it right.
            Err(_) => self.cells[cell as usize].known = false,
        }
        self.take_events(&part.events);
    }

    /// Panics when the tables contradict each other. For tests and debug builds.
    pub fn check(&self) {
        let mut listed = 0;
        for (&id, &cell) in &self.cell_by_id {
            let entry = &self.cells[cell as usize];
            assert!(entry.id == id && (entry.viewers > 0 || entry.lingers), "cell {id} is kept for nobody");
            self.check_lists(cell);
            for (at, &slot) in entry.slots.iter().enumerate() {
                let place = self.places[slot as usize];
                assert_eq!((place.cell, place.at as usize), (cell, at), "slot {slot}");
                assert!(self.hot[slot as usize].present(), "slot {slot} is listed but empty");
                assert_eq!(self.by_entity.get(&self.facts[slot as usize].entity), Some(&slot));
                listed += 1;
            }
        }
        assert_eq!(listed, self.by_entity.len(), "every entity is in one cell");
        assert_eq!(listed, self.hot.iter().filter(|hot| hot.present()).count());
        self.check_recent();
    }
}

#[cfg(test)]
mod tests;
