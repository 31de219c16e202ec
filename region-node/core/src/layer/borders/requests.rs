//! Gets a request to the holder of a plot, and has other regions explore the land that this one's characters see.
//!
//! A request goes to the plot's home, and from there once more if the plot is away. It can miss a plot that is on the
//! move, so the sender repeats it for as long as it needs the plot, and a receiver soon forgets it.

use std::collections::BTreeMap;

use marchland_types::{GroupId, Plot};

use super::Holdings;
use super::coded::coded_struct;
use super::exchange::{Exchange, Urgency};
use super::loans::Claim;
use super::message::Message;
use super::routes::group_at;
use crate::world::World;

/// The pause before a request is repeated. An answer takes about four ticks.
pub(super) const REPEAT_MS: u64 = 300;
/// How long a receiver remembers a request.
pub(super) const REMEMBERED_MS: u64 = 1_000;
/// The plots in each list of requests. Further ones get their turn when they are repeated.
pub(super) const PLOTS_MAX: usize = 1024;

pub(super) struct Request {
    plots: Vec<Plot>,
    /// That of a loan. Without one, the plots are to be explored.
    claim: Option<Claim>,
    /// Whether it has passed the plots' home.
    is_from_home: bool,
}

coded_struct!(Request { plots, claim, is_from_home });

/// Requests to explore, each with the time at which it is forgotten.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Wishes {
    received: BTreeMap<Plot, u64>,
    sent: BTreeMap<Plot, u64>,
}

coded_struct!(Wishes { received, sent });

impl Wishes {
    pub(super) fn is_idle(&self) -> bool {
        self.received.is_empty() && self.sent.is_empty()
    }

    /// Those that other regions wait for.
    pub(super) fn plots(&self) -> impl Iterator<Item = &Plot> {
        self.received.keys()
    }
}

impl World {
    /// Asks the holder of an unknown plot to explore it. The caller repeats this in every tick.
    pub(crate) fn need_plot(&mut self, plot: Plot) {
        self.plot_needs.unknown.push(plot);
    }

    /// Adds the plots that other regions wait for to the running tick's exploration.
    pub(crate) fn explore_for_neighbours(&mut self) {
        self.note_view_radius();
        let Some(holdings) = self.resource::<Holdings>() else { return };
        for plot in holdings.wishes.plots().filter(|plot| self.holds(**plot)) {
            self.want_plot(*plot);
        }
    }
}

impl Exchange<'_> {
    /// Sends a request towards the holders of plots that this region does not hold.
    pub(super) fn request(&mut self, plots: impl IntoIterator<Item = Plot>, claim: Option<Claim>) {
        let mut by_receiver = BTreeMap::<(GroupId, bool), Vec<Plot>>::new();
        for plot in plots {
            let is_from_home = self.is_home(plot);
            let areas = if is_from_home { &self.holdings.transfers.away } else { &self.holdings.routes.hops };
            if let Some(to) = group_at(areas, self.grid.plot_center(plot)) {
                by_receiver.entry((to, is_from_home)).or_default().push(plot);
            }
        }
        for ((to, is_from_home), plots) in by_receiver {
            if self.has_room(to, Urgency::Prompt) {
                self.post(to, &Message::Request(Request { plots, claim, is_from_home }));
            }
        }
    }

    pub(super) fn take_request(&mut self, request: &Request) {
        let mut onward = Vec::new();
        for &plot in &request.plots {
            if request.claim.is_some_and(|claim| self.is_answered(plot, claim)) {
                continue;
            }
            if self.holds(plot) || self.is_home(plot) {
                match request.claim {
                    Some(claim) => self.note_ask(plot, claim),
                    None => self.note_wish(plot),
                }
            }
            if !self.holds(plot) && !request.is_from_home {
                onward.push(plot);
            }
        }
        self.request(onward, request.claim);
    }

    fn note_wish(&mut self, plot: Plot) {
        let received = &mut self.holdings.wishes.received;
        if received.len() < PLOTS_MAX {
            received.insert(plot, self.world.now_ms().saturating_add(REMEMBERED_MS));
        }
    }

    /// `unknown` are the plots that this tick's characters lack, the nearest first.
    pub(super) fn ask_to_explore(&mut self, unknown: Vec<Plot>) {
        let now_ms = self.world.now_ms();
        let mut wishes = std::mem::take(&mut self.holdings.wishes);
        let is_granted = |plot: Plot| self.world.is_explored(plot) && self.holds(plot) && self.is_home(plot);
        wishes.received.retain(|plot, until_ms| *until_ms > now_ms && !is_granted(*plot));
        wishes.sent.retain(|plot, until_ms| *until_ms > now_ms && !self.world.is_explored(*plot));
        let due = unknown.into_iter().filter(|plot| self.keeps_copy(*plot) && !wishes.sent.contains_key(plot));
        let due = Vec::from_iter(due.take(PLOTS_MAX.saturating_sub(wishes.sent.len())));
        wishes.sent.extend(due.iter().map(|plot| (*plot, now_ms.saturating_add(REPEAT_MS))));
        self.holdings.wishes = wishes;
        self.request(due, None);
    }
}
