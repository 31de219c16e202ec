//! Collects the messages and timers of a whole world, for a game's invariants.

use std::collections::BTreeMap;

use marchland_region_core::{Packed, Record, WholeWorld};

use crate::audit::queues::{Found, Visitor};
use crate::data::Stored;
use crate::mail::Parcel;
use crate::work::timers::Pending;
use crate::{Bytes, CharacterId, Rules};

/// The codes and bodies of messages.
#[derive(Default)]
pub(super) struct Queues {
    pub(super) waiting: Vec<(u32, Bytes)>,
    pub(super) kept: Vec<(u32, Bytes)>,
    pub(super) parked: Vec<Packed>,
}

struct Collector<'a> {
    rules: &'a Rules,
    found: Queues,
    applied: BTreeMap<CharacterId, u64>,
}

impl Collector<'_> {
    fn add_timers(&mut self, entity: &Record) {
        let pending = entity.get::<Stored<Pending>>().map(|pending| pending.0);
        let timers = entity.timers.iter().filter_map(|(_, it)| Some((it.code, Pending::body(pending.as_ref(), it)?)));
        self.found.waiting.extend(timers);
    }
}

impl Visitor for Collector<'_> {
    fn parked(&mut self, instance: Packed) {
        instance.entities.iter().for_each(|entity| self.add_timers(entity));
        self.found.parked.push(instance);
    }

    fn found(&mut self, parcel: Parcel, place: Found) {
        match place {
            Found::Home(character, number) if self.applied.get(&character) >= Some(&number) => {}
            Found::Home(..) | Found::Waiting => self.found.waiting.extend(parcel.payload(self.rules)),
            Found::Kept => self.found.kept.extend(parcel.payload(self.rules)),
        }
    }

    fn applied(&mut self, character: CharacterId, number: u64) {
        self.applied.entry(character).and_modify(|last| *last = number.max(*last)).or_insert(number);
    }
}

impl Queues {
    pub(super) fn of(rules: &Rules, world: &WholeWorld<'_>) -> Self {
        let mut collector = Collector { rules, found: Self::default(), applied: BTreeMap::new() };
        world.regions.iter().for_each(|region| collector.visit_region(region));
        for entity in &world.entities {
            collector.add_timers(entity);
            collector.visit_entity(entity);
        }
        world.messages.iter().for_each(|(to, message)| collector.visit_message(*to, message));
        // Last, when it is known which letters were handled.
        world.records.iter().for_each(|(key, value)| collector.visit_record(key, value));
        collector.found
    }
}
