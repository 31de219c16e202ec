//! Decides which of a region's entities are still, and finds them by position and by change.
//!
//! ```text
//!  record ──> New ──a tick without motion──> Still ──moves or turns──> Moving
//!              └───────────moves───────────────────────────────────────> │
//!                                            Still <──STILL_AFTER_TICKS──┘
//! ```
//!
//! A character is always `Moving`. Invariants: each entity of a cell is either in its list of moving entities or in one
//! of its patches. Every change of a still entity is logged, with the position that it had. A tick costs nothing for
//! still entities that do not change.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};

use marchland_types::CellId;
use marchland_types::limits::{CELL_SIZE_M, QUANTA_PER_M};
use marchland_types::prefetch::prefetch;

use super::entities::NOWHERE;
use super::{RegionView, SLOTS_MAX};

/// Three seconds. A shorter pause of a monster or a cart does not make it still.
pub const STILL_AFTER_TICKS: u32 = 60;
/// How long a change is logged. A viewer that has had no frame for longer compares all of its still entities.
const LOG_TICKS: u32 = 100;
const CELL_QUANTA: i32 = (CELL_SIZE_M * QUANTA_PER_M) as i32;
/// Along each side of a cell.
const PATCHES_ALONG: i32 = 8;
const PATCHES: usize = (PATCHES_ALONG * PATCHES_ALONG) as usize;

/// Whether an entity is still.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rest {
    Moving,
    /// A record does not say whether its entity is in motion. The next tick does.
    New,
    Still,
}

/// An entity that became still, changed while it was, or is no longer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StillChange {
    pub(crate) entity: u64,
    /// East and south, in quanta.
    pub(crate) at: [f32; 2],
    /// Its cell and the bit of its patch, unless it was removed.
    pub(crate) patch: Option<(u32, u64)>,
    pub(crate) starts_moving: bool,
    revision: u32,
}

/// A still entity in its patch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Spot {
    pub(crate) entity: u64,
    pub(crate) slot: u32,
    /// East and south, in quanta.
    pub(crate) at: [f32; 2],
}

/// One of the 64 squares of a cell, with its still entities.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Patch<'a> {
    /// Stands for it in a set of its cell's patches.
    pub(crate) bit: u64,
    pub(crate) square: Square,
    pub(crate) spots: &'a [Spot],
}

/// A part of a cell, in quanta.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Square {
    corner: [f32; 2],
    side: f32,
}

/// A region's state of rest.
#[derive(Debug, Default)]
pub(super) struct Stillness {
    /// By slot.
    rests: Vec<Rest>,
    /// The revision at which an entity may become still, its slot and its generation.
    due: BinaryHeap<Reverse<(u32, u32, u32)>>,
    log: VecDeque<StillChange>,
    /// The number of changes that were ever logged.
    logged: u64,
}

/// The entities of one cell, by their state of rest.
#[derive(Clone, Debug, Default)]
pub(super) struct Lists {
    /// New ones too.
    moving: Vec<u32>,
    /// Empty until the first still entity. In Z-order, so that each quarter of a square is a range.
    patches: Vec<Vec<Spot>>,
    /// A bit for each patch that is not empty.
    occupied: u64,
}

impl Square {
    /// The squared distances from a point to the nearest and the farthest entity that can be here.
    pub(crate) fn distances2(self, from: [f32; 2]) -> (f32, f32) {
        let (mut near2, mut far2) = (0.0, 0.0);
        for (corner, from) in self.corner.into_iter().zip(from) {
            // The owner chooses the cell before it rounds the position, so an entity can be just outside.
            let (low, high) = (corner - 1.0 - from, corner + self.side + 1.0 - from);
            let (near, far) = (low.max(-high).max(0.0), high.max(-low));
            near2 += near * near;
            far2 += far * far;
        }
        (near2, far2)
    }

    fn quarter(self, index: usize) -> Self {
        let (side, [x, z]) = (self.side / 2.0, self.corner);
        Self { corner: [x + side * (index & 1) as f32, z + side * (index >> 1) as f32], side }
    }
}

impl Lists {
    /// Visits those of the `count` patches from `first` on that are in the set `among`. They make up `square`.
    fn search(
        &self,
        among: u64,
        (first, count): (usize, usize),
        square: Square,
        is_wanted: &impl Fn(Square) -> bool,
        visit: &mut impl FnMut(Patch<'_>),
    ) {
        if (among >> first) & (u64::MAX >> (PATCHES - count)) == 0 || !is_wanted(square) {
            return;
        }
        if count == 1 {
            return visit(Patch { bit: 1 << first, square, spots: &self.patches[first] });
        }
        for index in 0..4 {
            self.search(among, (first + index * count / 4, count / 4), square.quarter(index), is_wanted, visit);
        }
    }
}

impl RegionView {
    pub(crate) fn rest(&self, slot: u32) -> Rest {
        self.stillness.rests[slot as usize]
    }

    /// The slots of a cell's entities that are not still.
    pub(crate) fn moving_in(&self, cell: u32) -> &[u32] {
        &self.cells[cell as usize].lists.moving
    }

    pub(crate) fn has_still_in(&self, cell: u32) -> bool {
        self.cells[cell as usize].lists.occupied != 0
    }

    /// Whether the cell's content has come, and it is known which of its entities are still.
    pub(crate) fn is_settled(&self, cell: u32) -> bool {
        self.cells[cell as usize].known && self.moving_in(cell).iter().all(|&slot| self.rest(slot) != Rest::New)
    }

    pub(crate) fn cell_of(&self, slot: u32) -> u32 {
        self.places[slot as usize].cell
    }

    /// East and south, in quanta.
    pub(crate) fn ground_position(&self, slot: u32) -> [f32; 2] {
        let [x, _, z] = self.hot[slot as usize].at;
        [x as f32, z as f32]
    }

    /// Visits a cell's patches that have still entities, except those in the set `skipped` and in unwanted squares.
    #[inline]
    pub(crate) fn search_still(
        &self,
        cell: u32,
        skipped: u64,
        is_wanted: impl Fn(Square) -> bool,
        mut visit: impl FnMut(Patch<'_>),
    ) {
        let cell = &self.cells[cell as usize];
        let among = cell.lists.occupied & !skipped;
        if among != 0 {
            let square = Square { corner: corner_of(cell.id).map(|it| it as f32), side: CELL_QUANTA as f32 };
            cell.lists.search(among, (0, PATCHES), square, &is_wanted, &mut visit);
        }
    }

    /// Starts loading what is read of an entity when it comes into view, so that the cache misses of many overlap.
    pub(crate) fn prefetch_entity(&self, slot: u32) {
        prefetch(&self.facts[slot as usize]);
        prefetch(&self.hot[slot as usize]);
        prefetch(&self.places[slot as usize]);
    }

    /// All still entities of a cell.
    pub(crate) fn still_in(&self, cell: u32) -> impl Iterator<Item = &Spot> {
        self.cells[cell as usize].lists.patches.iter().flatten()
    }

    /// The number of the next change of a still entity.
    pub(crate) fn still_logged(&self) -> u64 {
        self.stillness.logged
    }

    /// The changes from the number `first` on, or `None` if some are no longer kept.
    pub(crate) fn still_changes(&self, first: u64) -> Option<impl Iterator<Item = &StillChange>> {
        let Stillness { log, logged, .. } = &self.stillness;
        let skipped = log.len().checked_sub(usize::try_from(logged - first).ok()?)?;
        Some(log.range(skipped..))
    }

    /// An entity has taken a slot, and is in no cell yet.
    pub(super) fn begin_rest(&mut self, slot: u32, is_character: bool) {
        self.stillness.rests.resize(self.hot.len(), Rest::Moving);
        if !is_character {
            self.stillness.rests[slot as usize] = Rest::New;
            self.settle_at(self.revision.wrapping_add(1), slot);
        }
    }

    /// An entity is about to give up its slot, and is in no cell any more.
    pub(super) fn end_rest(&mut self, slot: u32) {
        if self.rest(slot) != Rest::Moving {
            self.log_change(slot, false);
            self.stillness.rests[slot as usize] = Rest::Moving;
        }
    }

    /// An entity is about to be given this position and facing.
    #[inline]
    pub(super) fn notice_motion(&mut self, slot: u32, at: [i32; 3], yaw: u8) {
        let hot = &self.hot[slot as usize];
        if self.rest(slot) != Rest::Moving && (hot.at != at || hot.yaw != yaw) {
            self.start_moving(slot);
        }
    }

    /// An entity's record was taken. `is_news` is true for changes that decide who sees it, but are not sent.
    pub(super) fn notice_record(&mut self, slot: u32, is_news: bool) {
        match self.rest(slot) {
            Rest::Moving => {}
            // Its previous owner was of a release that does not mark characters.
            Rest::New | Rest::Still if self.facts[slot as usize].is_character => self.start_moving(slot),
            Rest::New => _ = self.update_fingerprint(slot),
            Rest::Still => {
                if self.update_fingerprint(slot) || is_news {
                    self.log_change(slot, false);
                }
            }
        }
    }

    /// Runs after each tick's changes.
    pub(super) fn settle(&mut self) {
        let revision = self.revision;
        let log = &mut self.stillness.log;
        while log.pop_front_if(|change| revision.wrapping_sub(change.revision) > LOG_TICKS).is_some() {}
        while let Some(&Reverse((due, slot, generation))) = self.stillness.due.peek()
            && due <= revision
        {
            self.stillness.due.pop();
            let hot = self.hot[slot as usize];
            if hot.generation != generation || self.facts[slot as usize].is_character {
                continue;
            }
            let still_from = hot.moved.wrapping_add(STILL_AFTER_TICKS);
            if self.rest(slot) == Rest::Moving && still_from > revision {
                self.settle_at(still_from, slot);
            } else {
                self.set_rest(slot, Rest::Still);
                self.update_fingerprint(slot);
                self.log_change(slot, false);
            }
        }
    }

    /// Adds an entity to the right list of its cell.
    pub(super) fn list(&mut self, slot: u32) {
        let (rest, at) = (self.rest(slot), self.ground_position(slot));
        let place = &mut self.places[slot as usize];
        let cell = &mut self.cells[place.cell as usize];
        let lists = &mut cell.lists;
        if rest == Rest::Still {
            let patch = patch_of(cell.id, self.hot[slot as usize].at);
            lists.patches.resize(PATCHES, Vec::new());
            place.listed = lists.patches[patch].len() as u32;
            lists.patches[patch].push(Spot { entity: self.facts[slot as usize].entity, slot, at });
            lists.occupied |= 1 << patch;
        } else {
            place.listed = lists.moving.len() as u32;
            lists.moving.push(slot);
        }
    }

    /// Reverts [`RegionView::list`].
    pub(super) fn unlist(&mut self, slot: u32) {
        let (rest, place) = (self.rest(slot), self.places[slot as usize]);
        let cell = &mut self.cells[place.cell as usize];
        let (lists, index) = (&mut cell.lists, place.listed as usize);
        let replacement = if rest == Rest::Still {
            let patch = patch_of(cell.id, self.hot[slot as usize].at);
            let spots = &mut lists.patches[patch];
            spots.swap_remove(index);
            if spots.is_empty() {
                lists.occupied &= !(1 << patch);
            }
            spots.get(index).map(|spot| spot.slot)
        } else {
            lists.moving.swap_remove(index);
            lists.moving.get(index).copied()
        };
        if let Some(replacement) = replacement {
            self.places[replacement as usize].listed = place.listed;
        }
    }

    /// Panics if a cell's lists contradict the tables.
    pub(super) fn check_lists(&self, cell: u32) {
        let mut listed = self.moving_in(cell).to_vec();
        assert!(listed.iter().all(|&slot| self.rest(slot) != Rest::Still));
        let visit = |patch: Patch<'_>| {
            for spot in patch.spots {
                assert_eq!((self.rest(spot.slot), self.ground_position(spot.slot)), (Rest::Still, spot.at));
                assert_eq!(self.facts[spot.slot as usize].entity, spot.entity);
                listed.push(spot.slot);
            }
        };
        self.search_still(cell, 0, |_| true, visit);
        assert_eq!(listed.len(), self.slots_in(cell).len());
        assert!(listed.iter().all(|&slot| self.cell_of(slot) == cell));
    }

    fn start_moving(&mut self, slot: u32) {
        // A new entity is already due.
        if self.rest(slot) == Rest::Still {
            self.settle_at(self.revision.wrapping_add(STILL_AFTER_TICKS), slot);
        }
        self.log_change(slot, true);
        self.set_rest(slot, Rest::Moving);
    }

    fn set_rest(&mut self, slot: u32, rest: Rest) {
        self.unlist(slot);
        self.stillness.rests[slot as usize] = rest;
        self.list(slot);
    }

    fn settle_at(&mut self, revision: u32, slot: u32) {
        self.stillness.due.push(Reverse((revision, slot, self.hot[slot as usize].generation)));
    }

    /// Returns whether it has changed.
    fn update_fingerprint(&mut self, slot: u32) -> bool {
        let (hot, facts) = (&self.hot[slot as usize], &mut self.facts[slot as usize]);
        let mut hasher = DefaultHasher::new();
        (hot.at, hot.yaw, facts.kind, &facts.name, &facts.look).hash(&mut hasher);
        let fingerprint = hasher.finish();
        std::mem::replace(&mut facts.fingerprint, fingerprint) != fingerprint
    }

    fn log_change(&mut self, slot: u32, starts_moving: bool) {
        let (entity, at) = (self.facts[slot as usize].entity, self.ground_position(slot));
        let cell = self.cell_of(slot);
        let patch = (cell != NOWHERE).then(|| (cell, 1 << patch_of(self.cell_id(cell), self.hot[slot as usize].at)));
        let Stillness { log, logged, .. } = &mut self.stillness;
        if log.len() >= SLOTS_MAX {
            log.pop_front();
        }
        log.push_back(StillChange { entity, at, patch, starts_moving, revision: self.revision });
        *logged += 1;
    }
}

/// The north-west corner of a packed cell, in quanta.
fn corner_of(cell: u32) -> [i32; 2] {
    let CellId { x, z } = CellId::unpack(cell);
    [x, z].map(|it| i32::from(it) * CELL_QUANTA)
}

fn patch_of(cell: u32, [x, _, z]: [i32; 3]) -> usize {
    let [west, north] = corner_of(cell);
    let index = |offset: i32| (offset / (CELL_QUANTA / PATCHES_ALONG)).clamp(0, PATCHES_ALONG - 1) as usize;
    let spread = |bits: usize| (bits & 1) | (bits & 2) << 1 | (bits & 4) << 2;
    spread(index(x.saturating_sub(west))) | spread(index(z.saturating_sub(north))) << 1
}
