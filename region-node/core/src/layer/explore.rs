//! Generates the land around characters before they can see it, a ration of it in each tick.
//!
//! The plots that a tick generates follow from the state and the entry alone. A replica also remembers which
//! characters have all of their land, but only so that it need not look again.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use marchland_types::limits::{EXPLORED_WITHIN_M, VIEW_RADIUS_M, VIEW_RADIUS_MAX_M};
use marchland_types::{CellRect, Grid, Plot};

use super::{CellError, LAND_MAX_BYTES};
use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::upgrade::RulesId;
use crate::world::World;

/// A tick generates no further plot after this many steps. A view has 25 plots by default, so it is complete after
/// four ticks if a plot takes up to 800,000 steps.
const TICK_STEPS: u64 = 5_000_000;
/// How far exploration is ahead of a view.
const MARGIN_M: f32 = EXPLORED_WITHIN_M - VIEW_RADIUS_M;
/// The plots that one entry can [want](World::want_plot). It is more than a tick generates.
const WANTED_MAX: usize = 1024;
/// The pause before a generator that has failed gets the same plot again.
const RETRY_MS: u64 = 10_000;
/// The failures that a region remembers. The oldest is forgotten first.
const FAILED_MAX: usize = 1024;

/// What a replica knows about exploration besides the state.
#[derive(Default)]
pub(super) struct Exploration {
    /// By a character's slot, a plot that has only explored plots within `reach` of it.
    surrounded: Vec<Option<Plot>>,
    reach: i32,
    /// As in the running tick's entry.
    view_radius_m: u32,
    wanted: Mutex<BTreeSet<Plot>>,
    /// Its text can differ between builds.
    last_failure: Option<CellError>,
}

impl Exploration {
    /// Must be called when a chunk is removed.
    pub(super) fn look_again(&mut self) {
        self.surrounded.clear();
    }

    pub(super) fn forget_wanted(&mut self) {
        self.wanted.get_mut().unwrap_or_else(PoisonError::into_inner).clear();
    }

    fn wanted(&self) -> MutexGuard<'_, BTreeSet<Plot>> {
        self.wanted.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The plots that some rules have failed to generate, each with the time of its next attempt.
#[derive(Clone, Default)]
pub(crate) struct FailedPlots {
    rules: RulesId,
    retry_at_ms: BTreeMap<Plot, u64>,
}

impl Component for FailedPlots {
    const TAG: u32 = 1_000_017;
    const NAME: &'static str = "MarchlandFailedPlots";

    fn put(&self, out: &mut Writer) {
        out.u64(self.rules.rules_version);
        out.u64(self.rules.content_hash);
        out.count(self.retry_at_ms.len());
        for (plot, at_ms) in &self.retry_at_ms {
            out.u32(plot.x as u32);
            out.u32(plot.z as u32);
            out.u64(*at_ms);
        }
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        let mut failed = Self { rules: (input.u64()?, input.u64()?).into(), ..Self::default() };
        for _ in 0..input.count(16)? {
            failed.retry_at_ms.insert(Plot { x: input.u32()? as i32, z: input.u32()? as i32 }, input.u64()?);
        }
        Ok(failed)
    }
}

/// The plots of a map that are at most `reach` plots from `center` along each axis.
fn around(center: Plot, reach: i32, grid: Grid, bounds: CellRect) -> impl Iterator<Item = Plot> {
    let [low, high] = [bounds.first, bounds.last].map(|cell| grid.plot_of(cell));
    let first = Plot { x: center.x.saturating_sub(reach).max(low.x), z: center.z.saturating_sub(reach).max(low.z) };
    let last = Plot { x: center.x.saturating_add(reach).min(high.x), z: center.z.saturating_add(reach).min(high.z) };
    Plot::between(first, last)
}

impl World {
    /// Takes the radius of a tick's entry.
    pub(crate) fn set_view_radius(&mut self, view_radius_m: u32) {
        self.cells.exploration.view_radius_m = view_radius_m;
    }

    /// How far players see in the running tick. It is at least the default, which it also is outside of ticks.
    #[must_use]
    pub fn view_radius_m(&self) -> f32 {
        self.cells.exploration.view_radius_m.clamp(VIEW_RADIUS_M as u32, VIEW_RADIUS_MAX_M as u32) as f32
    }

    /// Asks the running tick to explore a plot, with the work that is left after the characters' land. The request
    /// ends with the entry, and is not rolled back. Between entries it has no effect.
    pub fn want_plot(&self, plot: Plot) {
        let mut wanted = self.cells.exploration.wanted();
        if wanted.len() < WANTED_MAX {
            wanted.insert(plot);
        }
    }

    /// Says why land is not being generated or taken over, for health checks.
    #[must_use]
    pub fn failed_generation(&self) -> Option<String> {
        if self.land_bytes() >= LAND_MAX_BYTES {
            return Some(format!("no more land is generated: {}", CellError::Full));
        }
        if let cause @ Some(_) = self.unread_land() {
            return cause;
        }
        let failed = self.failed_plots()?.keys();
        let mut missing = failed.filter(|plot| self.holds(**plot) && !self.is_explored(**plot));
        let first = missing.next()?;
        let cause = match &self.cells.exploration.last_failure {
            Some(error) => error.to_string(),
            None => format!("chunk {first} cannot be generated"),
        };
        Some(match missing.count() {
            0 => cause,
            more => format!("{cause}; {more} more have failed"),
        })
    }

    /// The failures of the rules in force.
    fn failed_plots(&self) -> Option<&BTreeMap<Plot, u64>> {
        let failed = self.resource::<FailedPlots>()?;
        (failed.rules == self.state.core.rules()).then_some(&failed.retry_at_ms)
    }

    fn note_failure(&mut self, plot: Plot, error: CellError) {
        let mut retry_at_ms = self.failed_plots().cloned().unwrap_or_default();
        retry_at_ms.insert(plot, self.now_ms().saturating_add(RETRY_MS));
        if retry_at_ms.len() > FAILED_MAX
            && let Some((&oldest, _)) = retry_at_ms.iter().min_by_key(|(_, at_ms)| **at_ms)
        {
            retry_at_ms.remove(&oldest);
        }
        self.set_resource(FailedPlots { rules: self.state.core.rules(), retry_at_ms });
        self.cells.exploration.last_failure = Some(error);
    }

    /// The unexplored plots near characters, the nearest first.
    fn missing_near_characters(&mut self, reach: i32, grid: Grid, bounds: CellRect) -> Vec<Plot> {
        let mut surrounded = std::mem::take(&mut self.cells.exploration.surrounded);
        if std::mem::replace(&mut self.cells.exploration.reach, reach) != reach {
            surrounded.clear();
        }
        let mut distances = BTreeMap::new();
        for (slot, _) in self.state.sessions.iter() {
            let Some(body) = self.state.bodies.get(slot) else { continue };
            let cell = grid.cell_at([body.position[0], body.position[2]]);
            let center = grid.plot_of(cell);
            let slot = slot as usize;
            if surrounded.len() <= slot {
                surrounded.resize(slot + 1, None);
            }
            if surrounded[slot] == Some(center) {
                continue;
            }
            surrounded[slot] = Some(center);
            for plot in around(center, reach, grid, bounds).filter(|plot| !self.is_explored(*plot)) {
                surrounded[slot] = None;
                let CellRect { first, last } = grid.cells_of(plot);
                let [x, z] = [0, 1].map(|axis| cell[axis].clamp(first[axis], last[axis]) - cell[axis]);
                let squared = x * x + z * z;
                let least = distances.entry(plot).or_insert(squared);
                *least = squared.min(*least);
            }
        }
        self.cells.exploration.surrounded = surrounded;
        let mut plots = Vec::from_iter(distances);
        plots.sort_by_key(|(_, squared)| *squared);
        plots.into_iter().map(|(plot, _)| plot).collect()
    }

    /// Generates this tick's share of the missing land.
    pub(crate) fn explore(&mut self) {
        let Some((grid, bounds)) = self.cells.map else { return };
        if self.is_pooled() && self.instance().is_none() {
            return;
        }
        // A plot is wider than 16 m, so this is at most 64.
        let reach = libm::ceilf((self.view_radius_m() + MARGIN_M) / grid.plot_m()) as i32;
        let mut plots = self.missing_near_characters(reach, grid, bounds);
        let wanted = std::mem::take(&mut *self.cells.exploration.wanted());
        plots.extend(wanted.into_iter().filter(|plot| grid.cells_of(*plot).intersection(bounds).area() > 0));
        let mut steps = 0;
        for plot in plots {
            if self.is_explored(plot) {
                continue;
            }
            if !self.holds(plot) {
                self.need_plot(plot);
                continue;
            }
            let retry_at_ms = self.failed_plots().and_then(|failed| failed.get(&plot));
            if steps >= TICK_STEPS || retry_at_ms.is_some_and(|at_ms| self.now_ms() < *at_ms) {
                continue;
            }
            if self.land_bytes() < LAND_MAX_BYTES
                && let Err(error) = self.generate(plot, &mut steps)
            {
                self.note_failure(plot, error);
            }
        }
    }
}
