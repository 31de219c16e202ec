//! Gives all ground exactly one holder again after `recover`, which takes regions from different moments.
//!
//! A deed can then be lost, or be in two regions, and no region can tell. So each one takes all of the ground, and
//! stops writing. Sending that home brings every surviving chunk to its home, where the highest version wins, and
//! leaves each point with one region.
//!
//! The founder detects the end. It polls all regions in rounds, and a region answers only while it has nothing to send.
//! If no region has taken a deed or a map between its answers to two rounds, all were idle at the same moment.

use std::collections::BTreeSet;

use marchland_types::{GroupId, GroupKind, RegionId};

use super::area::EVERYWHERE;
use super::coded::{Coded, coded_struct};
use super::exchange::{Exchange, Urgency};
use super::message::Message;
use super::{FOUNDER, Holdings, Unread};
use crate::channel::Body;
use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::layer::occupancy::occupant_of;
use crate::layer::{Footprint, OCCUPANCY};
use crate::world::World;

/// The pause before a poll or a notice is repeated. A receiver that is ahead can have taken it for an old message.
const REPEAT_TICKS: u64 = 5;
/// Health checks report a repair that takes longer.
const OVERDUE_TICKS: u64 = 200;
/// The notices of about five seconds.
const SILENT_AFTER_MESSAGES: usize = 20;

/// A resource, which exists until the repair has ended. The region writes and generates nothing meanwhile.
#[derive(Clone, Default)]
pub(crate) struct Repair {
    /// The highest number of a region that is known to take part. A split can raise it.
    regions: u32,
    ticks: u64,
    /// Those that this region has taken.
    pub(super) deeds: u64,
    /// Only the founder has rounds.
    round: Round,
}

#[derive(Clone, Default)]
struct Round {
    number: u64,
    answered: BTreeSet<u32>,
    /// The sum of the answers' [events](Idle::events).
    events: u64,
    /// The same of the previous round, with the number of its regions.
    previous: Option<(u64, u32)>,
}

/// The answer to a poll.
#[derive(Clone, Copy)]
pub(super) struct Idle {
    era: u64,
    round: u64,
    /// Rises with every deed and every map that the region takes.
    events: u64,
    /// The highest number of a region to which it may have sent ground.
    regions: u32,
}

coded_struct!(Repair { regions, ticks, deeds, round });
coded_struct!(Round { number, answered, events, previous });
coded_struct!(Idle { era, round, events, regions });

impl Component for Repair {
    const TAG: u32 = 1_000_022;
    const NAME: &'static str = "MarchlandRepair";

    fn put(&self, out: &mut Writer) {
        self.write(out);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Self::read(input)
    }
}

impl World {
    /// Whether the land is read-only because of a recovery.
    pub(crate) fn is_repairing(&self) -> bool {
        self.resource::<Repair>().is_some()
    }

    /// Must follow [`World::doubt_neighbours`]. `regions` is the highest number of a region.
    pub(crate) fn begin_repair(&mut self, regions: u32) {
        if self.is_pooled() && !self.layers().is_empty() {
            self.resume_channels();
        }
        if regions < 2 || self.resource::<Holdings>().is_none() {
            return;
        }
        self.prefer_held_occupants();
        Exchange::run(self, |exchange| {
            exchange.join_repair(exchange.holdings.era, regions);
            exchange.holdings.held = EVERYWHERE.into();
            exchange.holdings.transfers.begin_move();
            exchange.holdings.copies.forget_watchers();
        });
    }

    /// Raises the version of the held chunks of occupants above that of any copy. A newer copy can name an entity that
    /// is lost, while the holder's chunk matches the entities that have survived with it.
    fn prefer_held_occupants(&mut self) {
        for plot in Vec::from_iter(self.plots().map(|(plot, _)| plot).filter(|plot| self.holds(*plot))) {
            if let Some(mut chunk) = self.chunk(plot, OCCUPANCY).cloned() {
                chunk.versions.stored = chunk.versions.stored.max(self.state.land.version_floor);
                self.state.land.replace(plot, OCCUPANCY, Some(chunk));
            }
        }
    }

    /// Lets each region that is behind continue with the first message that is left for it.
    fn resume_channels(&mut self) {
        let (from, body) = (self.group(), Body::Plots(Message::Resume.encode()));
        self.state.channels.prepend(from, &body, |to| to.kind() == Some(GroupKind::Region));
        self.channels_changed = true;
    }

    /// Whether a message follows a gap that a recovery has left in its channel.
    pub(crate) fn resumes_channel(body: Option<&Body>) -> bool {
        matches!(body, Some(Body::Plots(bytes)) if matches!(Message::decode(bytes), Ok(Message::Resume)))
    }

    /// `None` while ground is on its way from this region.
    fn idle(&self, era: u64, round: u64) -> Option<Idle> {
        let holdings = self.resource::<Holdings>();
        let mut waiting = self.state.channels.outboxes().flat_map(|(_, messages)| messages);
        let is_busy = holdings.is_some_and(|holdings| !holdings.surplus().is_empty())
            || self.resource::<Unread>().is_some()
            || waiting.any(|message| matches!(Message::of(message), Some(Message::Deed { .. })));
        let deeds = self.resource::<Repair>().map_or(0, |repair| repair.deeds);
        let receivers = holdings.into_iter().flat_map(|holdings| &holdings.proven);
        let regions = receivers.map(|group| group.serial()).max().unwrap_or(0);
        (!is_busy).then_some(Idle { era, round, events: deeds + self.map().0.0, regions })
    }

    pub(super) fn answer_poll(&mut self, founder: GroupId, era: u64, round: u64) {
        if let Some(idle) = self.idle(era, round)
            && self.fits_plots(founder, Urgency::Prompt)
        {
            self.post_message(founder, Body::Plots(Message::Idle(idle).encode()));
        }
    }

    /// Vacates the entities whose cells have not survived.
    pub(super) fn drop_lost_footprints(&mut self) {
        let Some(grid) = self.state.land.grid else { return };
        let is_lost = |entity, Footprint(cells): &Footprint| {
            cells.cells().filter(|cell| self.holds(grid.plot_of(*cell))).any(|cell| {
                let chunk = self.chunk(grid.plot_of(cell), OCCUPANCY);
                chunk.and_then(|chunk| occupant_of(chunk.get(grid.index_of(cell)))) != Some(entity)
            })
        };
        let lost = self.with::<Footprint>().filter(|(entity, footprint)| is_lost(*entity, footprint));
        for slot in Vec::from_iter(lost.filter_map(|(entity, _)| self.slot_of(entity))) {
            self.vacate_at(slot);
        }
    }

    /// The region that keeps the land read-only after a recovery, once that has lasted too long. For health checks.
    #[must_use]
    pub fn awaited_by_repair(&self) -> Option<GroupId> {
        let repair = self.resource::<Repair>()?;
        if repair.ticks < OVERDUE_TICKS {
            return None;
        }
        let group_of = |region| GroupId::region(self.world(), RegionId(region));
        let unacknowledged = |group: &GroupId| self.state.channels.waiting(*group);
        if self.region() == FOUNDER {
            // The others may only be waiting to give their ground to the one that takes no polls.
            return repair.awaited().map(group_of).max_by_key(unacknowledged);
        }
        // A founder that runs knows better which region is late.
        let founder = group_of(FOUNDER.0);
        let is_silent = unacknowledged(&founder) >= SILENT_AFTER_MESSAGES || !self.fits_plots(founder, Urgency::Prompt);
        is_silent.then_some(founder)
    }
}

impl Repair {
    /// The regions that have not answered in this round.
    fn awaited(&self) -> impl Iterator<Item = u32> {
        (1..=self.regions).filter(|region| !self.round.answered.contains(region))
    }

    fn count(&mut self, region: u32, idle: Idle) {
        if idle.round == self.round.number && self.round.answered.insert(region) {
            self.round.events = self.round.events.wrapping_add(idle.events);
            self.regions = self.regions.max(idle.regions);
        }
    }
}

impl Exchange<'_> {
    fn group_of(&self, region: u32) -> GroupId {
        GroupId::region(self.world.world(), RegionId(region))
    }

    /// Also for a region that had no holdings at the recovery, or did not exist.
    fn join_repair(&mut self, era: u64, regions: u32) {
        self.world.resume_channels();
        self.repair = Some(Repair { regions, ..Repair::default() });
        self.holdings.era = era;
        self.holdings.proven.clear();
        self.holdings.transfers.partial.clear();
        // The ground is given out already, so the first layer must not bring it again.
        self.holdings.is_founded |= self.world.region() == FOUNDER;
    }

    /// A region that is being repaired sends a notice instead of a probe, so no other can write the ground it gets.
    pub(super) fn probe(&self) -> Message {
        let era = self.holdings.era;
        self.repair.as_ref().map_or(Message::Probe(era), |repair| Message::Notice { era, regions: repair.regions })
    }

    pub(super) fn take_notice(&mut self, from: GroupId, era: u64, regions: u32) {
        if self.holdings.era < era {
            self.join_repair(era, regions);
        }
        self.echo(from, era);
        if let Some(repair) = &mut self.repair {
            repair.regions = repair.regions.max(from.serial());
        } else if self.world.region() == FOUNDER && self.world.fits_plots(from, Urgency::Prompt) {
            self.post(from, &Message::Repaired(era));
        }
    }

    pub(super) fn take_poll(&mut self, founder: GroupId, era: u64, round: u64) {
        if self.holdings.era < era {
            self.join_repair(era, 0);
        } else {
            self.world.answer_poll(founder, era, round);
        }
    }

    pub(super) fn take_idle(&mut self, from: GroupId, idle: Idle) {
        if let Some(repair) = &mut self.repair
            && idle.era == self.holdings.era
        {
            repair.count(from.serial(), idle);
        }
    }

    pub(super) fn end_repair(&mut self, era: u64) {
        if era == self.holdings.era && self.repair.take().is_some() {
            self.holdings.transfers.away.clear();
            self.holdings.copies.distrust();
        }
    }

    /// Stands in for all other work of a tick.
    pub(super) fn tick_repair(&mut self) {
        let Some(repair) = &mut self.repair else { return };
        let is_due = repair.ticks.is_multiple_of(REPEAT_TICKS);
        repair.ticks += 1;
        let founder = self.group_of(FOUNDER.0);
        if self.world.region() == FOUNDER {
            self.lead_repair(is_due);
        } else if is_due && self.world.fits_plots(founder, Urgency::Prompt) {
            self.post(founder, &self.probe());
        }
        self.send_home(&BTreeSet::new());
    }

    fn lead_repair(&mut self, is_due: bool) {
        let era = self.holdings.era;
        let Some(repair) = &mut self.repair else { return };
        if let Some(idle) = self.world.idle(era, repair.round.number) {
            repair.count(FOUNDER.0, idle);
        }
        let is_complete = repair.awaited().next().is_none();
        let result = Some((repair.round.events, repair.regions));
        if is_complete && result == repair.round.previous {
            let regions = repair.regions;
            self.tell_regions(1..=regions, &Message::Repaired(era));
            return self.end_repair(era);
        }
        if is_complete {
            repair.round = Round { number: repair.round.number + 1, previous: result, ..Round::default() };
        }
        if is_complete || is_due {
            let poll = Message::Poll { era, round: repair.round.number };
            let awaited = Vec::from_iter(repair.awaited());
            self.tell_regions(awaited, &poll);
        }
    }

    fn tell_regions(&mut self, regions: impl IntoIterator<Item = u32>, message: &Message) {
        for region in regions.into_iter().filter(|region| *region != FOUNDER.0) {
            let to = self.group_of(region);
            if self.world.fits_plots(to, Urgency::Prompt) {
                self.post(to, message);
            }
        }
    }
}
