//! Checks the layers of a whole world at one cut, from a report of each region.
//!
//! - Every point of the ground is held by one region, or is in one deed that its receiver has not taken. So no chunk is
//!   writable twice.
//! - No copy is newer than its original, or differs from it at the same version. That finds land that was lost and
//!   generated again.
//! - The cells that name an entity are those of its footprint, unless a release is on its way.
//!
//! A report leaves out what its region can check alone, so its size follows the length of the borders.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use marchland_proto::storage::{ChannelMessage, EntityHandoff};
use marchland_types::{CellRect, EntityId, Grid, GroupId, Plot};

use super::area::{Area, EVERYWHERE};
use super::batch::unpack;
use super::coded::{Coded, coded_struct};
use super::message::Message;
use super::occupants::Release;
use super::{FOUNDER, Holdings, Releases};
use crate::channel::Body;
use crate::codec::Reader;
use crate::component::Component as _;
use crate::game::Game;
use crate::hash::mix;
use crate::layer::Footprint;
use crate::layer::occupancy::occupant_of;
use crate::layer::{Chunk, OCCUPANCY};
use crate::record::Record;
use crate::view::RegionView;
use crate::world::World;

/// The ground and the occupants in a region, or in one message.
#[derive(Default, PartialEq)]
struct Share {
    area: Area,
    /// The hashes of the cells in an entity's footprint, minus those of the cells that name it. No sum is 0.
    balances: BTreeMap<(Plot, EntityId), u64>,
    releases: BTreeSet<(Plot, EntityId)>,
}

/// The version and the hash of some chunks, by plot and layer.
type Digests = BTreeMap<(Plot, u32), (u64, u64)>;

#[derive(Default)]
struct Report {
    /// Whether this region knows that all ground has been given out.
    is_founder: bool,
    is_repairing: bool,
    /// A migration changes a chunk's hash but not its version, so hashes compare only under equal rules.
    rules: (u64, u64),
    cell_m: f32,
    here: Share,
    /// By receiver and number.
    posted: BTreeMap<(GroupId, u64), Share>,
    /// The held ground that other regions watch. `originals` has all of its chunks.
    watched: Area,
    originals: Digests,
    copies: Digests,
}

coded_struct!(Share { area, balances, releases });
coded_struct!(Report { is_founder, is_repairing, rules, cell_m, here, posted, watched, originals, copies });

fn hash_of([x, z]: [i32; 2]) -> u64 {
    mix(mix(0x6365_6c6c, x as u64), z as u64)
}

impl Share {
    fn add(&mut self, key: (Plot, EntityId), hash: u64) {
        let balance = self.balances.entry(key).or_default();
        *balance = balance.wrapping_add(hash);
        if *balance == 0 {
            self.balances.remove(&key);
        }
    }

    fn add_footprint(&mut self, grid: Grid, entity: EntityId, cells: CellRect) {
        cells.cells().for_each(|cell| self.add((grid.plot_of(cell), entity), hash_of(cell)));
    }

    fn add_occupants(&mut self, grid: Grid, plot: Plot, chunk: &Chunk) {
        if chunk.layer() != OCCUPANCY || chunk.values().all(|value| occupant_of(value).is_none()) {
            return;
        }
        for index in 0..chunk.len() {
            if let Some(entity) = occupant_of(chunk.get(index)) {
                self.add((plot, entity), hash_of(grid.cell_in(plot, index)).wrapping_neg());
            }
        }
    }

    fn add_releases(&mut self, releases: &[Release]) {
        self.releases.extend(releases.iter().map(|release| (release.plot, release.entity)));
    }

    fn add_handoff(&mut self, grid: Grid, handoff: &EntityHandoff) {
        for record in std::iter::once(&handoff.record).chain(&handoff.attached).flat_map(|bytes| Record::take(bytes)) {
            if let Some((_, bytes)) = record.components.iter().find(|(tag, _)| *tag == Footprint::TAG)
                && let Ok(Footprint(cells)) = Footprint::take(&mut Reader::new(bytes))
            {
                self.add_footprint(grid, record.entity(), cells);
            }
        }
    }

    fn add_plots(&mut self, world: &mut World, grid: Grid, message: &Message) {
        if let Message::Releases(releases) = message {
            self.add_releases(releases);
        }
        if let Message::Deed { area, chunks, .. } = message {
            self.area = self.area.union(area);
            for (plot, chunk) in unpack(world, chunks).unwrap_or_default() {
                self.add_occupants(grid, plot, &chunk);
            }
        }
    }

    fn of_message(world: &mut World, grid: Grid, message: &ChannelMessage) -> Self {
        let mut share = Self::default();
        if let Some(Body::Handoff(handoff)) = &message.body {
            share.add_handoff(grid, handoff);
        }
        if let Some(message) = Message::of(message) {
            share.add_plots(world, grid, &message);
        }
        share
    }
}

impl Report {
    fn of(world: &mut World, grid: Grid) -> Self {
        let holdings = world.resource::<Holdings>().cloned().unwrap_or_default();
        let mut report = Self {
            is_founder: holdings.is_founded && world.region() == FOUNDER,
            is_repairing: world.is_repairing(),
            rules: world.state.core.rules().into(),
            cell_m: grid.cell_m,
            watched: holdings.copies.watched().intersection(&holdings.held),
            here: Share { area: holdings.held, ..Share::default() },
            ..Self::default()
        };
        for (plot, stored) in world.plots() {
            let digests = stored.chunks().iter().map(|it| ((plot, it.layer()), (it.version(), it.hash(false))));
            if !world.holds(plot) {
                report.copies.extend(digests);
                continue;
            }
            if report.watched.contains(grid.plot_center(plot)) {
                report.originals.extend(digests);
            }
            stored.chunks().iter().for_each(|chunk| report.here.add_occupants(grid, plot, chunk));
        }
        for (entity, Footprint(cells)) in world.with::<Footprint>() {
            report.here.add_footprint(grid, entity, *cells);
        }
        world.state.set_aside.iter().for_each(|handoff| report.here.add_handoff(grid, handoff));
        report.here.add_releases(world.resource::<Releases>().map_or(&[], |releases| &releases.0));
        for (_, message) in Vec::from_iter(world.unread()) {
            report.here.add_plots(world, grid, &message);
        }
        for (to, messages) in world.state.channels.clone().outboxes() {
            for message in messages {
                let share = Share::of_message(world, grid, message);
                if share != Share::default() {
                    report.posted.insert((to, message.seq), share);
                }
            }
        }
        report
    }
}

impl<G: Game> RegionView<G> {
    /// The input of [`layer_faults`]. It is empty for a region that has never had to do with layers.
    pub(crate) fn report_plots(&self) -> Bytes {
        let components = &self.state.components;
        match self.state.land.grid {
            Some(grid) if !components.layers.is_empty() || components.resource::<Holdings>().is_some() => {
                Report::of(&mut World::new(self.state.share()), grid).encode()
            }
            _ => Bytes::new(),
        }
    }
}

/// Describes what is wrong with the layers of a world.
///
/// `regions` has the `plots` of each region's [inspection](RegionView::inspect) at one cut. `last_taken` gets a
/// receiver and a sender, and returns the number of the last message that was taken by then.
pub fn layer_faults<'a>(
    regions: impl IntoIterator<Item = (GroupId, &'a [u8])>,
    last_taken: impl Fn(GroupId, GroupId) -> u64,
) -> Vec<String> {
    let mut faults = Vec::new();
    let mut reports = Vec::new();
    for (group, bytes) in regions.into_iter().filter(|(_, bytes)| !bytes.is_empty()) {
        match Report::decode(bytes) {
            Ok(report) => reports.push((group, report)),
            Err(error) => faults.push(format!("the report of {group} on its layers cannot be read: {error}")),
        }
    }
    if reports.iter().any(|(_, report)| report.is_repairing) {
        faults.push("the land is still being repaired after a recovery: verify again in a few seconds".to_owned());
        return faults;
    }
    let mut shares = Vec::new();
    for (group, report) in &reports {
        shares.push((*group, &report.here));
        let in_flight = report.posted.iter().filter(|((to, seq), _)| *seq > last_taken(*to, *group));
        shares.extend(in_flight.map(|(_, share)| (*group, share)));
    }
    check_holders(&shares, reports.iter().any(|(_, report)| report.is_founder), &mut faults);
    check_copies(&reports, &mut faults);
    check_occupants(&shares, &mut faults);
    faults
}

fn describe(area: &Area) -> impl Iterator<Item = String> {
    let metres = |at: f32| if at.abs() == f32::MAX { "the edge".to_owned() } else { format!("{at} m") };
    area.rects().map(move |[low, high]| {
        let [west, north, east, south] = [low[0], low[1], high[0], high[1]].map(metres);
        format!("the ground from x = {west} to {east} and from z = {north} to {south}")
    })
}

fn check_holders(shares: &[(GroupId, &Share)], is_founded: bool, faults: &mut Vec<String>) {
    let mut free = Area::from(EVERYWHERE);
    for (group, share) in shares.iter().filter(|(_, share)| !share.area.is_empty()) {
        let twice = share.area.without(&free);
        faults.extend(describe(&twice).map(|ground| format!("{ground} is held by {group} and by another region")));
        free = free.without(&share.area);
    }
    if is_founded {
        faults.extend(describe(&free).map(|ground| format!("no region holds {ground}")));
    }
}

fn check_copies(reports: &[(GroupId, Report)], faults: &mut Vec<String>) {
    let watched = reports.iter().flat_map(|holder| holder.1.watched.rects().map(move |rect| (rect, holder)));
    let holders = crate::ground::boxes::Boxes::from_iter(watched);
    for (group, report) in reports {
        let grid = Grid::new(report.cell_m);
        for (&(plot, layer), &(version, hash)) in &report.copies {
            let mut near = holders.within(grid.plot_bounds(plot)).map(|(_, holder)| *holder);
            let Some((holder, theirs)) = near.find(|(_, it)| it.watched.contains(grid.plot_center(plot))) else {
                continue;
            };
            let is_sound = theirs.originals.get(&(plot, layer)).is_some_and(|&(newest, original)| {
                newest > version || (newest == version && (original == hash || theirs.rules != report.rules))
            });
            if !is_sound {
                faults.push(format!("{holder} has lost changes to chunk {plot} of layer {layer}, which {group} has"));
            }
        }
    }
}

fn check_occupants(shares: &[(GroupId, &Share)], faults: &mut Vec<String>) {
    let mut all = Share::default();
    for (_, share) in shares {
        share.balances.iter().for_each(|(key, balance)| all.add(*key, *balance));
        all.releases.extend(&share.releases);
    }
    for (plot, entity) in all.balances.keys().filter(|key| !all.releases.contains(key)) {
        faults.push(format!("the cells of chunk {plot} that name entity {entity} are not those that it occupies"));
    }
}
