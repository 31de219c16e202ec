//! Takes the whole content of an instance out of its region, and puts it into another.

use bytes::Bytes;

use super::Context;
use crate::codec::{CodecError, Reader, Row as _, Writer};
use crate::component::RESOURCE_SLOT;
use crate::game::Game;
use crate::layer::Land;
use crate::record::Record;
use crate::step::Reuse;
use crate::timer::Timer;
use crate::world::World;

const FORMAT: u8 = 1;
/// Also has [`Packed::downtime_ms`], and ends with [`Packed::land`]. Logs of behaviour 6 must replay to the same bytes,
/// so an instance with neither is stored in format 1.
const EXTENDED_FORMAT: u8 = 2;

/// The content of an instance that has no region.
#[derive(Clone, Debug, Default)]
pub struct Packed {
    /// Timers count from this time.
    pub now_ms: u64,
    /// The sum of the world's outages at that time.
    pub downtime_ms: u64,
    /// None of them is a character.
    pub entities: Vec<Record>,
    /// By tag, without the lasting ones.
    pub resources: Vec<(u32, Bytes)>,
    /// Those that belong to no entity, each with the milliseconds that are left.
    pub timers: Vec<(u64, Timer)>,
    /// The encoded chunks of its layers. Empty if it has none.
    pub land: Bytes,
}

impl Packed {
    /// When its earliest timer is due.
    #[must_use]
    pub fn next_due_ms(&self) -> Option<u64> {
        let timers = self.entities.iter().flat_map(|record| &record.timers).chain(&self.timers);
        timers.map(|(left_ms, _)| self.now_ms.saturating_add(*left_ms)).min()
    }

    /// The stored form.
    #[must_use]
    pub fn put(&self) -> Bytes {
        let mut out = Writer::new();
        if self.downtime_ms == 0 && self.land.is_empty() {
            out.u8(FORMAT);
        } else {
            out.u8(EXTENDED_FORMAT);
            out.u64(self.downtime_ms);
        }
        out.u64(self.now_ms);
        out.count(self.entities.len());
        self.entities.iter().for_each(|record| out.bytes(&record.put()));
        out.count(self.resources.len());
        for (tag, bytes) in &self.resources {
            out.u32(*tag);
            out.bytes(bytes);
        }
        out.count(self.timers.len());
        for (left_ms, timer) in &self.timers {
            out.u64(*left_ms);
            timer.put(&mut out);
        }
        out.as_mut_vec().extend_from_slice(&self.land);
        out.into_vec().into()
    }

    /// Reads what [`Packed::put`] wrote.
    pub fn take(bytes: &[u8]) -> Result<Self, CodecError> {
        let mut input = Reader::new(bytes);
        let format = input.u8()?;
        let downtime_ms = match format {
            FORMAT => 0,
            EXTENDED_FORMAT => input.u64()?,
            _ => return Err(CodecError::Invalid("an instance of unknown format")),
        };
        let mut packed = Self { now_ms: input.u64()?, downtime_ms, ..Self::default() };
        for _ in 0..input.count(4)? {
            packed.entities.push(Record::take(input.bytes()?)?);
        }
        for _ in 0..input.count(8)? {
            packed.resources.push((input.u32()?, input.owned()?));
        }
        for _ in 0..input.count(8)? {
            packed.timers.push((input.u64()?, Timer::take(&mut input)?));
        }
        if format == EXTENDED_FORMAT {
            packed.land = Bytes::copy_from_slice(input.raw(input.left())?);
        }
        input.finish().map(|()| packed)
    }

    /// Like [`World::cell_counts`], with the values as they were stored.
    pub fn cell_counts(&self) -> Result<Vec<(u32, Bytes, u64)>, CodecError> {
        Ok(Land::unpack(&[], &self.land)?.cell_counts())
    }
}

impl World {
    /// A copy of all that [`Context::end_instance`] would remove.
    #[must_use]
    pub fn pack_instance(&self) -> Packed {
        let state = &self.state;
        let now_ms = self.now_ms();
        let others = self.entities().filter(|view| view.identity.character.is_none());
        let resources = state.components.resources.iter().filter(|(tag, _)| !state.components.lasting.contains(tag));
        let resources = resources.filter_map(|(tag, column)| {
            let mut out = Writer::new();
            column.put_row(RESOURCE_SLOT, &mut out).then(|| (*tag, out.into_vec().into()))
        });
        let timers = state.timers.iter().filter(|(_, timer)| timer.entity.is_none());
        Packed {
            now_ms,
            downtime_ms: self.downtime_ms(),
            entities: others.filter_map(|view| Record::of(self, view.slot, false)).collect(),
            resources: resources.collect(),
            timers: timers.map(|(id, timer)| (id.due_ms.saturating_sub(now_ms), *timer)).collect(),
            land: self.pack_land(),
        }
    }
}

impl<G: Game> Context<'_, G> {
    /// Like [`Context::end_instance`], but the goods count as sent away instead of destroyed.
    pub fn park_instance(&mut self) {
        self.outputs.reuse = Some(Reuse::Park);
    }

    /// Fills an instance that has just been opened. Time has passed for its timers, except during outages. After an
    /// error, the caller must roll back and end the instance, because the resources are not rolled back.
    pub fn unpack_instance(&mut self, packed: Packed) -> Result<(), CodecError> {
        let paused_ms = self.downtime_ms().saturating_sub(packed.downtime_ms);
        let passed_ms = self.now_ms().saturating_sub(packed.now_ms).saturating_sub(paused_ms);
        self.world.leapt |= paused_ms > 0;
        self.world.previous_tick_ms = packed.now_ms;
        for (tag, bytes) in &packed.resources {
            self.world.state.components.resource_column(*tag).take_row(RESOURCE_SLOT, bytes)?;
        }
        self.unpack_land(&packed.land)?;
        self.world.state.slots.sort_free();
        let mut timers = packed.timers;
        for mut record in packed.entities {
            timers.append(&mut record.timers);
            record.identity.move_number = record.identity.move_number.next();
            self.world.put_record(&record).ok_or(CodecError::Invalid("an entity that these rules cannot read"))?;
            self.world.state.core.ledger.arrived += record.inventory.items.len() as u64;
        }
        // Overdue ones keep their order.
        timers.sort_by_key(|(left_ms, _)| *left_ms);
        for (left_ms, timer) in timers {
            self.after(left_ms.saturating_sub(passed_ms), timer);
        }
        self.world.obstacles.take();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_instance_that_was_parked_after_an_outage_has_format_2() {
        let first = Packed { now_ms: 9, ..Packed::default() }.put();
        assert_eq!(first[..9], [1, 9, 0, 0, 0, 0, 0, 0, 0]);
        let second = [&[2, 7, 0, 0, 0, 0, 0, 0, 0], &first[1..]].concat();
        let packed = Packed::take(&second).unwrap();
        assert_eq!((packed.now_ms, packed.downtime_ms), (9, 7));
        assert_eq!(packed.put(), second);
    }
}
