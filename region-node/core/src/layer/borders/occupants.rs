//! Keeps entities and the cells that they occupy together across borders.
//!
//! An entity belongs to the home of its first cell, so that a route finds a cell and its occupant in one region. Its
//! other cells can be in another region. To free those, a release travels to their home, and waits there for the plot.

use std::collections::BTreeMap;

use marchland_proto::storage::Neighbour;
use marchland_types::{CellRect, EntityId, GroupId, Plot};

use super::Holdings;
use super::coded::{Coded, coded_struct};
use super::exchange::{Exchange, Urgency};
use super::message::Message;
use super::routes::group_at;
use crate::codec::{CodecError, Reader, Writer};
use crate::component::{Component, RESOURCE_SLOT};
use crate::ghost::GHOST_BAND_M;
use crate::ground::boxes::{around, overlap};
use crate::layer::Footprint;
use crate::step::HYSTERESIS_M;
use crate::world::{AUTHORITY_MAX_M, World};

/// An entity that is farther from the centre of its first plot belongs to the region of its position, like any other.
/// The plot's home could not keep it.
const NEAR_PLOT_M: f32 = AUTHORITY_MAX_M - HYSTERESIS_M;
/// The releases in one message.
const RELEASES_MAX: usize = 1024;

/// Frees those of `cells` in one plot that the entity occupies. Until then, no entity can occupy them again.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Release {
    pub(super) entity: EntityId,
    cells: CellRect,
    pub(super) plot: Plot,
}

/// A resource, which exists while it is not empty. It is apart from the holdings, because handlers write it.
#[derive(Clone, Default)]
pub(crate) struct Releases(pub(super) Vec<Release>);

coded_struct!(Release { entity, cells, plot });

impl Component for Releases {
    const TAG: u32 = 1_000_021;
    const NAME: &'static str = "MarchlandReleases";

    fn put(&self, out: &mut Writer) {
        self.0.write(out);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Coded::read(input).map(Self)
    }
}

impl World {
    /// Frees an entity's cells in a plot that this region does not hold.
    pub(crate) fn free_elsewhere(&mut self, entity: EntityId, cells: CellRect, plot: Plot) {
        if let Some(Releases(releases)) = self.resource_mut(Releases::default) {
            releases.push(Release { entity, cells, plot });
        }
    }

    /// The slots whose footprint the running entry has written.
    pub(super) fn changed_footprints(&self) -> &[u32] {
        self.state.components.typed::<Footprint>().map_or(&[], |table| table.dirty())
    }

    /// The centre of the plot that decides an entity's region, if it has one.
    fn anchor(&self, slot: u32) -> Option<[f32; 2]> {
        let (cells, grid) = (self.footprint_at(slot)?, self.state.land.grid?);
        let center = grid.plot_center(grid.plot_of(cells.first));
        let [x, _, z] = self.state.bodies.get(slot)?.position;
        ((x - center[0]).abs() <= NEAR_PLOT_M && (z - center[1]).abs() <= NEAR_PLOT_M).then_some(center)
    }

    /// The region that an entity belongs to because of its cells or for a visit, or the neighbour that leads there.
    pub(crate) fn home_by_cells(&self, slot: u32) -> Option<Neighbour> {
        self.footprint_at(slot)?;
        let region_of = |group: GroupId| self.map().1.iter().find(|region| region.group == group.0).copied();
        if let host @ Some(_) = self.host_of(self.at_slot(slot)?.identity.entity).and_then(region_of) {
            return host;
        }
        let center = self.anchor(slot)?;
        region_of(group_at(&self.resource::<Holdings>()?.routes.hops, center).unwrap_or_else(|| self.group()))
    }

    /// The slots of the entities that belong to another region, although they may stand in this one's area.
    pub(crate) fn strays(&self) -> impl Iterator<Item = u32> {
        let holdings = self.resource::<Holdings>().into_iter();
        let strays = holdings.flat_map(|holdings| holdings.strays.iter().chain(holdings.visits.invited()));
        strays.filter_map(|entity| self.slot_of(*entity))
    }

    /// Whether an entity occupies a cell so near to a neighbour that it must be a ghost there, wherever it stands.
    pub(crate) fn occupies_near(&self, slot: u32, neighbour: &Neighbour) -> bool {
        let Some(grid) = self.grid() else { return false };
        let Some(cells) = self.footprint_at(slot) else { return false };
        let area = [[neighbour.min_x, neighbour.min_z], [neighbour.max_x, neighbour.max_z]];
        overlap([cells.first, cells.last].map(|cell| grid.cell_center(cell)), around(area, GHOST_BAND_M))
    }
}

impl Exchange<'_> {
    fn take_all_releases(&mut self) -> Vec<Release> {
        let table = self.world.state.components.resource_mut::<Releases>();
        let stored = table.and_then(|table| table.replace(RESOURCE_SLOT, None));
        stored.map(|stored| stored.0.0).unwrap_or_default()
    }

    fn keep_releases(&mut self, releases: Vec<Release>) {
        if !releases.is_empty() {
            self.world.set_resource(Releases(releases));
        }
    }

    pub(super) fn take_releases(&mut self, new: Vec<Release>) {
        let mut releases = self.take_all_releases();
        releases.extend(new);
        self.keep_releases(releases);
        self.free_released_cells();
    }

    pub(super) fn free_released_cells(&mut self) {
        let (here, elsewhere): (Vec<_>, Vec<_>) =
            self.take_all_releases().into_iter().partition(|release| self.holds(release.plot));
        for Release { entity, cells, plot } in here {
            self.world.free_cells(entity, cells, plot);
        }
        self.keep_releases(elsewhere);
    }

    pub(super) fn send_releases(&mut self) {
        let mut by_hop = BTreeMap::<Option<GroupId>, Vec<Release>>::new();
        for release in self.take_all_releases() {
            let hop = group_at(&self.holdings.routes.hops, self.grid.plot_center(release.plot));
            by_hop.entry(hop).or_default().push(release);
        }
        for (hop, releases) in &mut by_hop {
            let count = releases.len().min(RELEASES_MAX);
            if let Some(to) = *hop
                && self.has_room(to, Urgency::Prompt)
                && self.post(to, &Message::Releases(releases[..count].to_vec()))
            {
                releases.drain(..count);
            }
        }
        self.keep_releases(by_hop.into_values().flatten().collect());
    }

    /// The world already lists the entities that stand outside its area.
    fn is_stray(&self, slot: u32) -> bool {
        !self.world.is_spare()
            && !self.world.outside().contains(&slot)
            && self.world.anchor(slot).is_some_and(|center| !self.holdings.routes.home.contains(center))
    }

    fn add_strays(&mut self, mut slots: Vec<u32>) {
        slots.retain(|slot| self.is_stray(*slot));
        let views = slots.into_iter().filter_map(|slot| self.world.at_slot(slot));
        self.holdings.strays.extend(views.map(|view| view.identity.entity));
    }

    pub(super) fn find_all_strays(&mut self) {
        let footprints = self.world.state.components.typed::<Footprint>();
        self.add_strays(footprints.into_iter().flat_map(|table| table.iter()).map(|(slot, _)| slot).collect());
    }

    pub(super) fn note_footprints(&mut self) {
        let known = std::mem::take(&mut self.holdings.strays);
        let slots = known.into_iter().filter_map(|entity| self.world.slot_of(entity));
        self.add_strays(slots.chain(self.world.changed_footprints().iter().copied()).collect());
    }
}
