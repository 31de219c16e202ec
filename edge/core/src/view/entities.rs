//! The tables of a region's entities, and how records and motion change them.

use std::hash::Hasher;

use bytes::Bytes;
use marchland_proto::cluster::{Audience, EntityRecord};
use marchland_proto::records::Motion;
use marchland_types::EntityId;
use marchland_types::limits::{LOOK_MAX_BYTES, NAME_MAX_BYTES, PRIORITY_ALWAYS};

use super::RegionView;

/// Slots of one region. A region of players has a few thousand entities; a peer cannot make the tables larger than
/// this.
pub const SLOTS_MAX: usize = 1 << 18;
/// Positions beyond this do not fit in a client's 24-bit records, in quanta: deltas would drift from what was clamped.
const PACKED_MAX: i32 = (1 << 23) - 1;
/// Delta of an entity that has none for this tick.
pub(crate) const NO_DELTA: [i8; 3] = [i8::MIN; 3];
/// No cell.
pub(super) const NOWHERE: u32 = u32::MAX;

/// What is read for every entity that anyone looks at: 32 bytes, two to a cache line.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Hot {
    /// Position in quanta.
    pub(crate) at: [i32; 3],
    /// Leads here from the tick before, if `moved` is the newest revision; else [`NO_DELTA`].
    pub(crate) delta: [i8; 3],
    pub(crate) yaw: u8,
    /// Revision at which position or facing last changed.
    pub(crate) moved: u32,
    /// Revision at which the height last changed.
    pub(crate) rose: u32,
    /// Revision at which the appearance last changed.
    pub(crate) looked: u32,
    /// Odd while the slot is occupied, and different for every occupant.
    pub(crate) generation: u32,
}

const EMPTY: Hot = Hot { at: [0; 3], delta: NO_DELTA, yaw: 0, moved: 0, rose: 0, looked: 0, generation: 0 };

impl Hot {
    pub(super) fn present(&self) -> bool {
        self.generation & 1 == 1
    }
}

/// What is read when an entity comes into view.
#[derive(Clone, Debug, Default)]
pub(crate) struct Facts {
    pub(crate) entity: u64,
    pub(crate) kind: u32,
    pub(crate) name: String,
    pub(crate) look: Bytes,
    /// Raised each time that it goes to another region.
    pub(crate) move_number: u64,
    /// Factor by which its squared distance counts in interest: 1 for priority 0, less for more important ones.
    /// It is negative for those that are always in view.
    pub(crate) nearness: f32,
    /// `None`: everyone may see it. Else the characters that may, sorted.
    pub(crate) audience: Option<Box<[u64]>>,
    pub(super) is_character: bool,
    /// A hash of all that a client is sent of it. It is not kept up to date while the entity moves.
    pub(crate) fingerprint: u64,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Place {
    /// Index of the cell, or [`NOWHERE`].
    pub(super) cell: u32,
    /// Index within the cell's list.
    pub(super) at: u32,
    /// Index within one of the cell's [`Lists`].
    pub(super) listed: u32,
    /// Revision at which it came into the cell.
    pub(super) entered: u32,
}

/// Of ids, which the servers count up: nobody can choose them so that many meet. Looked up a hundred times for each
/// client's pick, and never gone through in the table's order.
#[derive(Default)]
pub(crate) struct IdHasher(u64);

impl Hasher for IdHasher {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        bytes.iter().for_each(|byte| self.write_u64((self.0 << 8) ^ u64::from(*byte)));
    }

    fn write_u64(&mut self, id: u64) {
        // 2^64 divided by the golden ratio: ids that follow each other lie far apart, in the upper bits as in the
        // lower.
        let product = u128::from(id) * 0x9e37_79b9_7f4a_7c15;
        self.0 = (product >> 64) as u64 ^ product as u64;
    }
}

impl RegionView {
    /// Entities known.
    #[must_use]
    pub fn entities(&self) -> usize {
        self.by_entity.len()
    }

    /// Where an entity is, if it is known: position in quanta.
    #[must_use]
    pub fn position_of(&self, entity: EntityId) -> Option<[i32; 3]> {
        self.by_entity.get(&entity.0).map(|&slot| self.hot[slot as usize].at)
    }

    /// Whether an entity's audience has changed since `revision`.
    pub(crate) fn audiences_changed(&self, revision: u32) -> bool {
        self.audiences > revision
    }

    pub(crate) fn slot_of(&self, entity: u64) -> Option<u32> {
        self.by_entity.get(&entity).copied()
    }

    /// The same, without a lookup if the entity is in the slot `hint`.
    #[inline]
    pub(crate) fn slot_with_hint(&self, entity: u64, hint: u32) -> Option<u32> {
        let is_there = self.facts.get(hint as usize).is_some_and(|facts| facts.entity == entity);
        if is_there { Some(hint) } else { self.slot_of(entity) }
    }

    /// Where an entity is under at least a given move number.
    pub(crate) fn find(&self, entity: u64, least_move_number: u64) -> Option<u32> {
        self.slot_of(entity).filter(|&slot| self.facts[slot as usize].move_number >= least_move_number)
    }

    pub(super) fn take_entity(&mut self, cell: u32, record: &EntityRecord) {
        let slot = record.slot;
        if slot as usize >= SLOTS_MAX {
            return;
        }
        if slot as usize >= self.hot.len() {
            let len = slot as usize + 1;
            self.hot.resize(len, EMPTY);
            self.facts.resize(len, Facts::default());
            self.places.resize(len, Place { cell: NOWHERE, at: 0, listed: 0, entered: 0 });
        }
        if self.hot[slot as usize].present() && self.facts[slot as usize].entity != record.entity {
            self.leave(slot);
        }
        let at = [record.x, record.y, record.z];
        let revision = self.revision;
        if self.hot[slot as usize].present() {
            self.notice_motion(slot, at, record.yaw as u8);
        }
        let hot = &mut self.hot[slot as usize];
        let facts = &mut self.facts[slot as usize];
        // Copied: a slice would keep the whole batch in memory for as long as the entity looks like this.
        // A longer one, which no region of this build has, is shown as none.
        let look =
            if record.look.len() <= LOOK_MAX_BYTES { Bytes::copy_from_slice(&record.look) } else { Bytes::new() };
        if hot.present() {
            if hot.at != at || hot.yaw != record.yaw as u8 {
                if hot.at[1] != at[1] {
                    hot.rose = revision;
                }
                (hot.at, hot.yaw, hot.delta, hot.moved) = (at, record.yaw as u8, NO_DELTA, revision);
            }
            if facts.look != look {
                hot.looked = revision;
            }
        } else {
            // The same entity in two slots: the owner moved it, the newer one counts.
            if let Some(&old) = self.by_entity.get(&record.entity) {
                self.leave(old);
            }
            self.by_entity.insert(record.entity, slot);
            let hot = &mut self.hot[slot as usize];
            *hot = Hot {
                at,
                delta: NO_DELTA,
                yaw: record.yaw as u8,
                moved: revision,
                rose: revision,
                looked: revision,
                generation: hot.generation.wrapping_add(1),
            };
            self.begin_rest(slot, record.is_character);
        }
        let facts = &mut self.facts[slot as usize];
        let name = if record.name.len() <= NAME_MAX_BYTES { record.name.as_str() } else { "" };
        facts.entity = record.entity;
        facts.kind = record.kind;
        facts.is_character = record.is_character;
        let is_back = std::mem::replace(&mut facts.move_number, record.move_number) != record.move_number;
        if facts.name != name {
            name.clone_into(&mut facts.name);
        }
        facts.look = look;
        let weight = 1.0 + record.priority.min(15) as f32;
        facts.nearness = if record.priority == PRIORITY_ALWAYS { -1.0 } else { 1.0 / (weight * weight) };
        let audience = record.audience.as_ref().map(sorted);
        let has_other_audience = facts.audience != audience;
        if has_other_audience {
            facts.audience = audience;
            self.audiences = revision;
        }
        self.put_in(slot, cell);
        self.notice_record(slot, is_back || has_other_audience);
        self.set_wall(
            slot,
            (record.wall_half_x > 0).then_some([record.wall_half_x, record.wall_half_z, record.wall_height]),
        );
    }

    fn set_wall(&mut self, slot: u32, wall: Option<[u32; 3]>) {
        if self.walls.remove(&slot).or(wall).is_some() {
            self.walls.extend(wall.map(|wall| (slot, wall)));
            self.walls_changed = self.revision;
        }
    }

    pub(super) fn take_motion(&mut self, motion: &Motion) {
        if !self.hot.get(motion.slot as usize).is_some_and(Hot::present) {
            return;
        }
        let at = [motion.x, motion.y, motion.z];
        self.notice_motion(motion.slot, at, motion.yaw);
        let hot = &mut self.hot[motion.slot as usize];
        if hot.at[1] != at[1] {
            hot.rose = self.revision;
        }
        let packable = at[0].abs() < PACKED_MAX && at[2].abs() < PACKED_MAX && i16::try_from(at[1]).is_ok();
        (hot.at, hot.yaw, hot.moved) = (at, motion.yaw, self.revision);
        hot.delta = if packable { motion.delta.unwrap_or(NO_DELTA) } else { NO_DELTA };
        if self.walls.contains_key(&motion.slot) {
            self.walls_changed = self.revision;
        }
    }

    fn put_in(&mut self, slot: u32, cell: u32) {
        let place = self.places[slot as usize];
        if place.cell != cell {
            if place.cell != NOWHERE {
                self.take_out(slot);
            }
            let list = &mut self.cells[cell as usize].slots;
            self.places[slot as usize] = Place { cell, at: list.len() as u32, listed: 0, entered: self.revision };
            list.push(slot);
            self.list(slot);
        } else {
            self.places[slot as usize].entered = self.revision;
        }
    }

    fn take_out(&mut self, slot: u32) {
        self.unlist(slot);
        let Place { cell, at, .. } = self.places[slot as usize];
        let list = &mut self.cells[cell as usize].slots;
        list.swap_remove(at as usize);
        if let Some(&moved) = list.get(at as usize) {
            self.places[moved as usize].at = at;
        }
        self.places[slot as usize].cell = NOWHERE;
    }

    /// Out of its cell and out of the tables.
    pub(super) fn leave(&mut self, slot: u32) {
        if self.places[slot as usize].cell != NOWHERE {
            self.take_out(slot);
        }
        self.vacate(slot);
    }

    pub(super) fn vacate(&mut self, slot: u32) {
        self.set_wall(slot, None);
        if self.hot[slot as usize].present() {
            self.end_rest(slot);
            let hot = &mut self.hot[slot as usize];
            hot.generation = hot.generation.wrapping_add(1);
            let facts = std::mem::take(&mut self.facts[slot as usize]);
            if self.by_entity.get(&facts.entity) == Some(&slot) {
                self.by_entity.remove(&facts.entity);
            }
        }
    }

    /// Removes the entities that a `full` part did not list.
    pub(super) fn drop_unnamed(&mut self, cell: u32) {
        let revision = self.revision;
        let gone: Vec<u32> = self.cells[cell as usize]
            .slots
            .iter()
            .copied()
            .filter(|&slot| self.places[slot as usize].entered != revision)
            .collect();
        for slot in gone {
            self.leave(slot);
            self.dropped = Some(revision);
        }
    }
}

pub(super) fn sorted(audience: &Audience) -> Box<[u64]> {
    let mut list = audience.characters.clone();
    list.sort_unstable();
    list.into()
}
