//! Lends plots to a region whose handler needs them, so that an edit across a border is one transaction.
//!
//! Only its home lends a plot, and a borrower only returns it. If two regions want the same plots, the older claim
//! gets them, and of equal ones that of the lower group. The other region gives up what it has, so there is no
//! deadlock, and its own claim grows older meanwhile, so it is not starved. A handler can also wait for a region that
//! is down, so no claim keeps a plot for long.

use std::collections::{BTreeMap, BTreeSet};

use marchland_types::{GroupId, Plot};

use super::Holdings;
use super::coded::coded_struct;
use super::exchange::{Exchange, Urgency};
use super::requests::{PLOTS_MAX, REMEMBERED_MS, REPEAT_MS};
use super::routes::group_at;
use crate::context::Context;
use crate::game::Game;
use crate::world::World;

/// How long a player's call should wait for plots before it is refused as unavailable.
pub const LOAN_WAIT_MAX_MS: u64 = 5_000;
/// How long a wanted plot stays against any claim, so that the handler can run again.
const STAY_MIN_MS: u64 = 150;
/// How long it stays against a younger claim, or away from its home for a handler that makes no progress.
const STAY_MAX_MS: u64 = 2_000;

const _: () = assert!(2 * STAY_MAX_MS < LOAN_WAIT_MAX_MS, "a call outlasts a claim that is stuck");

/// The lesser of two claims wins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Claim {
    /// In the claimant's region time. Clocks that differ make the order less fair, but both regions agree on it.
    since_ms: u64,
    by: GroupId,
}

/// This region's need for a plot.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Want {
    since_ms: u64,
    until_ms: u64,
    /// Since when the plot has been here during this want.
    held_ms: Option<u64>,
    ask_at_ms: u64,
}

/// The best claim of other regions to a plot.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Ask {
    claim: Claim,
    until_ms: u64,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Loans {
    wants: BTreeMap<Plot, Want>,
    asks: BTreeMap<Plot, Ask>,
}

coded_struct!(Claim { since_ms, by });
coded_struct!(Want { since_ms, until_ms, held_ms, ask_at_ms });
coded_struct!(Ask { claim, until_ms });
coded_struct!(Loans { wants, asks });

impl Loans {
    pub(super) fn is_idle(&self) -> bool {
        self.wants.is_empty() && self.asks.is_empty()
    }

    pub(super) fn asked_plots(&self) -> impl Iterator<Item = &Plot> {
        self.asks.keys()
    }
}

impl World {
    /// Notes a plot of another region for [`Context::rehearse`]. Returns false if it cannot be used like that.
    pub(in crate::layer) fn rehearse_on(&mut self, plot: Plot) -> bool {
        // Work that waits for a loan is repeated in every tick, and has found its plots already.
        let is_wanted = self.resource::<Holdings>().is_some_and(|holdings| holdings.loans.wants.contains_key(&plot));
        // After a new map, many handlers can wait for a plot of the region's own home. Each would generate it.
        let is_usable = !is_wanted && (self.plot(plot).is_some() || self.home_of(plot).is_some());
        match &mut self.cells.rehearsed {
            Some(rehearsed) if is_usable => {
                rehearsed.push(plot);
                true
            }
            Some(_) | None => false,
        }
    }
}

impl<G: Game> Context<'_, G> {
    /// Asks for those of the plots that this region does not [hold](World::holds), and keeps the others here.
    ///
    /// The request outlasts a rollback, and lapses after `lapse_ms`. Repeat it while the work waits, with all plots
    /// that the work has needed so far.
    pub fn borrow(&mut self, plots: &[Plot], lapse_ms: u64) {
        let longest_ms = self.world.plot_needs.borrowed.entry(plots.to_vec()).or_default();
        *longest_ms = lapse_ms.max(*longest_ms);
        self.world.plot_needs.borrow_count += 1;
    }

    /// Keeps a borrowed plot for another `lapse_ms`, unless another region has asked for it.
    pub fn extend_loan(&mut self, plot: Plot, lapse_ms: u64) {
        let Some(Holdings { loans, .. }) = self.world.resource::<Holdings>() else { return };
        if self.world.home_of(plot).is_some() && loans.wants.contains_key(&plot) && !loans.asks.contains_key(&plot) {
            self.borrow(&[plot], lapse_ms);
        }
    }

    /// Lets `work` write and generate this region's copies of other regions' plots, so that a handler finds all that
    /// it must [borrow](Context::borrow) in one run. Returns those plots. If there are any, the caller must roll back.
    pub fn rehearse<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> (T, Vec<Plot>) {
        self.world.cells.rehearsed = Some(Vec::new());
        let result = work(self);
        (result, self.world.cells.rehearsed.take().unwrap_or_default())
    }
}

impl Exchange<'_> {
    pub(super) fn note_wants(&mut self, borrowed: BTreeMap<Vec<Plot>, u64>) {
        let now_ms = self.world.now_ms();
        let Loans { wants, asks } = &mut self.holdings.loans;
        for (plots, lapse_ms) in borrowed {
            let new = plots.iter().filter(|plot| !wants.contains_key(plot)).count();
            if !wants.is_empty() && wants.len() + new > PLOTS_MAX.max(wants.len()) {
                continue;
            }
            // A handler can find more plots when it runs again, and keeps its place in the order.
            let since_ms = plots.iter().filter_map(|plot| wants.get(plot)).map(|want| want.since_ms).max();
            let since_ms = since_ms.unwrap_or(now_ms);
            for plot in plots {
                let want = wants.entry(plot).or_insert(Want { since_ms, until_ms: 0, held_ms: None, ask_at_ms: 0 });
                want.since_ms = since_ms;
                // Otherwise the first plots of a large edit would leave before the last ones arrive.
                if new > 0 && !asks.contains_key(&plot) {
                    want.held_ms = None;
                }
                want.until_ms = want.until_ms.max(now_ms.saturating_add(lapse_ms));
            }
        }
    }

    /// Whether the claimant has the plot, or will get it without this request.
    pub(super) fn is_answered(&self, plot: Plot, claim: Claim) -> bool {
        let holder = group_at(&self.holdings.transfers.away, self.grid.plot_center(plot));
        claim.by == self.world.group() || holder == Some(claim.by)
    }

    pub(super) fn note_ask(&mut self, plot: Plot, claim: Claim) {
        let asks = &mut self.holdings.loans.asks;
        let is_best = match asks.get(&plot) {
            Some(best) => claim.by == best.claim.by || claim < best.claim,
            None => asks.len() < PLOTS_MAX,
        };
        if is_best {
            asks.insert(plot, Ask { claim, until_ms: self.world.now_ms().saturating_add(REMEMBERED_MS) });
        }
    }

    /// Forgets the requests that have lapsed, and returns the plots that stay in this tick.
    pub(super) fn pinned_plots(&mut self) -> BTreeSet<Plot> {
        let (now_ms, by) = (self.world.now_ms(), self.world.group());
        let Holdings { held, loans: Loans { wants, asks }, .. } = &mut self.holdings;
        wants.retain(|_, want| want.until_ms > now_ms);
        asks.retain(|_, ask| ask.until_ms > now_ms);
        let mut pinned = BTreeSet::new();
        for (plot, want) in wants.iter_mut().filter(|(plot, _)| held.contains(self.grid.plot_center(**plot))) {
            let stay_ms = now_ms.saturating_sub(*want.held_ms.get_or_insert(now_ms));
            let own = Claim { since_ms: want.since_ms, by };
            let wins = asks.get(plot).is_none_or(|ask| own < ask.claim);
            if stay_ms < STAY_MIN_MS || (wins && stay_ms < STAY_MAX_MS) {
                pinned.insert(*plot);
            }
        }
        pinned
    }

    /// Grants the requests for plots of this region's home.
    pub(super) fn lend(&mut self, pinned: &BTreeSet<Plot>) {
        let mut by_borrower = BTreeMap::<GroupId, Vec<Plot>>::new();
        for (plot, ask) in &self.holdings.loans.asks {
            if self.holds(*plot) && self.is_home(*plot) && !pinned.contains(plot) {
                by_borrower.entry(ask.claim.by).or_default().push(*plot);
            }
        }
        for (to, plots) in by_borrower {
            let lent = self.give(to, &self.area_of(&plots).intersection(&self.holdings.held), false, Urgency::Prompt);
            self.note_away(to, &lent);
            self.holdings.loans.asks.retain(|plot, _| !lent.contains(self.grid.plot_center(*plot)));
        }
    }

    /// Asks for the wanted plots that are not here, including those that have just left.
    pub(super) fn ask_for_loans(&mut self) {
        let (now_ms, by) = (self.world.now_ms(), self.world.group());
        let Holdings { held, routes, loans: Loans { wants, asks }, .. } = &mut self.holdings;
        let contains = |area: &super::Area, plot: &Plot| area.contains(self.grid.plot_center(*plot));
        asks.retain(|plot, _| contains(held, plot) || contains(&routes.home, plot));
        let mut by_claim = BTreeMap::<Claim, Vec<Plot>>::new();
        for (plot, want) in wants.iter_mut().filter(|(plot, _)| !contains(held, plot)) {
            if let Some(held_ms) = want.held_ms.take() {
                want.ask_at_ms = now_ms;
                // It has had its turn.
                if now_ms.saturating_sub(held_ms) >= STAY_MAX_MS {
                    want.since_ms = now_ms;
                }
            }
            if want.ask_at_ms <= now_ms {
                want.ask_at_ms = now_ms.saturating_add(REPEAT_MS);
                by_claim.entry(Claim { since_ms: want.since_ms, by }).or_default().push(*plot);
            }
        }
        for (claim, plots) in by_claim {
            self.request(plots, Some(claim));
        }
    }
}
