//! Decides which region may write a plot, and moves plots and their copies between regions.
//!
//! Every point of the ground is held by exactly one region, or is in exactly one deed in a channel. A region holds a
//! plot if it holds the plot's centre, and only then may it write or generate there. A deed leaves with the chunks of
//! its area, so "unexplored" has an owner too.
//!
//! - `routes` says which ground is a region's home, and which neighbour leads to the rest.
//! - `transfers` sends home whatever a region holds outside its own, and `loans` makes the exceptions.
//! - `copies` keeps a region's copies of the chunks around it current.
//! - `requests` finds the holder of a plot, for a loan or to have it explored.
//! - `occupants` frees cells in other regions, and keeps entities with their cells.
//! - `visits` brings an occupant to a handler that must change it.
//! - `unread` keeps the chunks that a region cannot read yet.
//! - `repair` gives all ground one holder again after a recovery.
//! - `exchange` runs all of these in order, and `audit` checks the result.

mod area;
mod audit;
mod batch;
mod coded;
mod copies;
mod exchange;
mod loans;
mod message;
mod occupants;
mod repair;
mod requests;
mod routes;
mod transfers;
mod unread;
mod visits;

use std::collections::{BTreeMap, BTreeSet};

use marchland_types::{EntityId, GroupId, Plot, RegionId};

use self::area::{Area, EVERYWHERE};
pub use self::audit::layer_faults;
use self::coded::{Coded, coded_struct};
use self::copies::Copies;
use self::exchange::Exchange;
pub use self::loans::LOAN_WAIT_MAX_MS;
use self::loans::Loans;
pub(crate) use self::occupants::Releases;
pub(crate) use self::repair::Repair;
use self::requests::Wishes;
use self::routes::{Routes, group_at};
use self::transfers::Transfers;
pub(crate) use self::unread::Unread;
use self::visits::Visits;
use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::world::World;

/// The region that starts with all ground when a running world gains its first layer. Regions are never removed.
const FOUNDER: RegionId = RegionId(1);

/// A resource. It exists once the region or a neighbour has had a layer, and stays if a patch removes the last one.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Holdings {
    /// Whether the region has had rules with layers, and with them its first ground.
    is_founded: bool,
    held: Area,
    /// Those of the map in force.
    routes: Routes,
    transfers: Transfers,
    loans: Loans,
    copies: Copies,
    wishes: Wishes,
    visits: Visits,
    /// Entities that stand in this region's area, but whose cells have another home.
    strays: BTreeSet<EntityId>,
    /// That of the last restore or recovery, or 0.
    era: u64,
    /// The groups that have answered a probe in this era.
    proven: BTreeSet<GroupId>,
}

coded_struct!(Holdings { is_founded, held, routes, transfers, loans, copies, wishes, visits, strays, era, proven });

impl Component for Holdings {
    const TAG: u32 = 1_000_020;
    const NAME: &'static str = "MarchlandHoldings";

    fn put(&self, out: &mut Writer) {
        self.write(out);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        Self::read(input)
    }
}

impl Holdings {
    /// The ground that it holds and is not home to.
    fn surplus(&self) -> Area {
        if self.held == self.routes.home { Area::default() } else { self.held.without(&self.routes.home) }
    }

    /// Whether it holds all ground, and no other region needs its chunks.
    fn is_alone(&self) -> bool {
        self.routes.hops.is_empty() && self.held == self.routes.home && !self.copies.is_watched()
    }

    fn has_work(&self) -> bool {
        self.transfers.is_moving
            || !self.surplus().is_empty()
            || !self.loans.is_idle()
            || !self.copies.is_idle()
            || !self.wishes.is_idle()
            || !self.visits.is_idle()
            || !self.strays.is_empty()
    }
}

/// What the running entry has asked for. No rollback undoes it, and it enters the state when the entry ends.
#[derive(Default)]
pub(crate) struct PlotNeeds {
    /// See [`World::need_plot`].
    unknown: Vec<Plot>,
    /// The arguments of [`Context::borrow`](crate::Context::borrow).
    borrowed: BTreeMap<Vec<Plot>, u64>,
    /// How often that was called.
    pub(crate) borrow_count: u64,
    /// See [`Context::invite`](crate::Context::invite).
    invited: BTreeSet<EntityId>,
}

impl World {
    /// Whether this region may write and generate a plot now.
    #[must_use]
    pub fn holds(&self, plot: Plot) -> bool {
        match (self.resource::<Holdings>(), self.state.land.grid) {
            (Some(holdings), Some(grid)) => holdings.held.contains(grid.plot_center(plot)) && !self.is_repairing(),
            _ => self.is_pooled(),
        }
    }

    /// The neighbour that is home to a plot, or that leads there. `None` if this region is its home.
    #[must_use]
    pub fn home_of(&self, plot: Plot) -> Option<GroupId> {
        group_at(&self.resource::<Holdings>()?.routes.hops, self.state.land.grid?.plot_center(plot))
    }

    /// Whether the next tick has something to do about plots.
    pub(crate) fn has_plot_work(&self) -> bool {
        self.resource::<Holdings>()
            .is_some_and(|holdings| holdings.has_work() || self.resource::<Releases>().is_some() || self.is_repairing())
    }

    /// Gives a new region its home. The first regions of a world have the same map, and later ones begin as spares.
    pub(crate) fn hold_home(&mut self) {
        self.found_holdings(|routes| routes.home.clone());
    }

    /// Begins to track holdings if new rules have brought the first layer.
    ///
    /// Regions get new rules and new maps in any order, so two that claimed their homes could claim the same ground, or
    /// leave some out. One region therefore starts with all of it.
    pub(crate) fn hold_first_layer(&mut self) {
        let is_founder = self.region() == FOUNDER;
        self.found_holdings(|_| if is_founder { EVERYWHERE.into() } else { Area::default() });
    }

    fn found_holdings(&mut self, first_ground: impl FnOnce(&Routes) -> Area) {
        let is_founded = self.resource::<Holdings>().is_some_and(|holdings| holdings.is_founded);
        if is_founded || self.is_pooled() || self.grid().is_none() {
            return;
        }
        Exchange::run(self, |exchange| {
            let holdings = &mut exchange.holdings;
            holdings.is_founded = true;
            holdings.held = holdings.held.union(&first_ground(&holdings.routes));
            holdings.transfers.begin_move();
        });
    }

    /// Must be called after every change of the map, before any entity is handed off for it.
    pub(crate) fn route_plots(&mut self) {
        if self.resource::<Holdings>().is_some() {
            Exchange::run(self, |exchange| exchange.follow_map());
        }
    }

    /// After `recover`, two regions can have stopped at different moments. A copy may then be newer than its original,
    /// and a receiver may take the next messages for ones that it has had.
    pub(crate) fn doubt_neighbours(&mut self, era: u64) {
        if self.resource::<Holdings>().is_some() {
            Exchange::run(self, |exchange| {
                exchange.holdings.era = era;
                exchange.holdings.proven.clear();
                exchange.holdings.copies.distrust();
            });
        }
    }
}
