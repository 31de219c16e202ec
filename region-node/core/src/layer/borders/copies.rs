//! Keeps a region's copies of the chunks around its area current.
//!
//! A region tells each neighbour which area it watches through it. The neighbour sends the chunks that it has there,
//! and then each one that changes. It watches that area too, so a copy can come from a region that the watcher does not
//! know. The higher version wins, so a late or repeated copy is harmless.
//!
//! A region also watches a far plot for a while after it has borrowed it, so that further reads need no loan.

use std::collections::{BTreeMap, BTreeSet};

use marchland_types::limits::VIEW_RADIUS_M;
use marchland_types::{Grid, GroupId, Plot};

use super::Holdings;
use super::area::{Area, rect_contains};
use super::batch::{BATCH_BYTES, first_piece, pack, pack_plots, plots_in, unpack};
use super::coded::coded_struct;
use super::exchange::{Exchange, Urgency};
use super::message::{Chunks, Message};
use super::routes::group_at;
use crate::codec::CodecError;
use crate::ground::boxes::{Rect, around};
use crate::world::{AUTHORITY_MAX_M, World};

/// How far beyond its view a client keeps chunks.
const KEPT_BEYOND_VIEW_M: f32 = 24.0;
/// How long a region keeps its copy of a far plot after a loan.
const FAR_KEPT_MS: u64 = 60_000;
/// The far plots of which it keeps copies. Each read of a further one borrows it.
const FAR_PLOTS_MAX: usize = 256;

#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Copies {
    /// The largest that a tick has had. It never falls, so copies do not come and go with the edges.
    view_radius_m: u32,
    /// Where the region has chunks even if it does not hold them: its home, and all that it watches.
    kept: Area,
    /// The ground around the characters that a new map has left outside this region, until they have gone.
    pub(super) around_leavers: Area,
    /// The plots out of range that handlers have needed, each with the time at which it is dropped.
    far: BTreeMap<Plot, u64>,
    /// Whether `kept` and `watches` must be computed again.
    is_outdated: bool,
    /// Whether all copies must be dropped and fetched again.
    is_distrusted: bool,
    watches: BTreeMap<GroupId, Watch>,
    watchers: BTreeMap<GroupId, Watcher>,
}

/// What this region watches through one neighbour.
#[derive(Clone, Debug, Default, PartialEq)]
struct Watch {
    area: Area,
    /// Until the neighbour has been told: the part of `area` for which it must send all chunks.
    untold: Option<Area>,
}

/// What one neighbour watches through this region.
#[derive(Clone, Debug, Default, PartialEq)]
struct Watcher {
    area: Area,
    /// The part of it whose chunks have never been sent.
    unsent: Area,
    /// The chunks that have changed since they were sent, by plot and layer.
    changed: BTreeSet<(Plot, u32)>,
}

coded_struct!(Copies { view_radius_m, kept, around_leavers, far, is_outdated, is_distrusted, watches, watchers });
coded_struct!(Watch { area, untold });
coded_struct!(Watcher { area, unsent, changed });

impl Copies {
    pub(super) fn is_idle(&self) -> bool {
        !self.is_outdated
            && self.around_leavers.is_empty()
            && self.watches.values().all(|watch| watch.untold.is_none())
            && self.watchers.values().all(|watcher| watcher.unsent.is_empty() && watcher.changed.is_empty())
    }

    pub(super) fn distrust(&mut self) {
        self.is_outdated = true;
        self.is_distrusted = true;
    }

    /// For a recovery, after which a watcher may not know of its watch. Each one watches again when it distrusts.
    pub(super) fn forget_watchers(&mut self) {
        self.watchers.clear();
    }

    pub(super) fn is_watched(&self) -> bool {
        !self.watchers.is_empty()
    }

    /// All that other regions watch through this one.
    pub(super) fn watched(&self) -> Area {
        self.watchers.values().fold(Area::default(), |all, watcher| all.union(&watcher.area))
    }

    /// How far from a character the centre of a plot can be that its client has.
    fn sight_m(&self, grid: Grid) -> f32 {
        self.view_radius_m.max(VIEW_RADIUS_M as u32) as f32 + KEPT_BEYOND_VIEW_M + grid.plot_m() / 2.0
    }

    /// The ground that a region's characters can see. `None` for a spare region.
    pub(super) fn range(&self, world: &World, grid: Grid) -> Option<Rect> {
        Some(around(world.mapped_ground()?, AUTHORITY_MAX_M + self.sight_m(grid)))
    }

    pub(super) fn take_watch(&mut self, from: GroupId, area: Area, fresh: &Area) {
        self.is_outdated = true;
        let mut watcher = self.watchers.remove(&from).unwrap_or_default();
        if !area.is_empty() {
            watcher.unsent = watcher.unsent.union(fresh).intersection(&area);
            watcher.area = area;
            self.watchers.insert(from, watcher);
        }
    }
}

impl World {
    /// Whether the region would have the chunks of a plot if that were explored. A copy can be a few ticks late.
    pub(crate) fn would_have_chunks(&self, plot: Plot) -> bool {
        let (Some(holdings), Some(grid)) = (self.resource::<Holdings>(), self.grid()) else { return self.holds(plot) };
        if self.is_repairing() {
            return false;
        }
        let center = grid.plot_center(plot);
        if holdings.held.contains(center) {
            return true;
        }
        // The chunks of its own home come with their deed, which can take long.
        !holdings.routes.home.contains(center)
            && holdings.copies.range(self, grid).is_some_and(|range| rect_contains(range, center))
    }

    /// Whether other regions can have copies of a plot.
    #[must_use]
    pub fn is_copied(&self, plot: Plot) -> bool {
        let (Some(holdings), Some(grid)) = (self.resource::<Holdings>(), self.grid()) else { return false };
        let center = grid.plot_center(plot);
        !holdings.routes.home.contains(center)
            || holdings.copies.watchers.values().any(|watcher| watcher.area.contains(center))
    }

    /// Whether the neighbour that sends the copies of a plot has been heard lately. Otherwise they can be of any age.
    #[must_use]
    pub fn hears_of(&self, plot: Plot) -> bool {
        let Some((holdings, grid)) = self.resource::<Holdings>().zip(self.grid()) else { return false };
        let sender = self.home_of(plot).or_else(|| group_at(&holdings.transfers.away, grid.plot_center(plot)));
        sender.is_some_and(|sender| self.state.borders.ghosts.is_heard(sender, self.now_ms()))
    }

    /// Widens the band of copies if a tick's players see farther than any before.
    pub(super) fn note_view_radius(&mut self) {
        let view_radius_m = self.view_radius_m() as u32;
        if self.resource::<Holdings>().is_some_and(|holdings| holdings.copies.view_radius_m < view_radius_m) {
            Exchange::run(self, |exchange| {
                exchange.holdings.copies.view_radius_m = view_radius_m;
                exchange.holdings.copies.is_outdated = true;
            });
        }
    }

    /// The positions of the characters that stand outside this region's area.
    fn characters_outside(&self) -> impl Iterator<Item = [f32; 3]> {
        let bodies = self.state.sessions.iter().filter_map(|(slot, _)| self.state.bodies.get(slot));
        bodies.filter(|body| self.is_spare() || self.reach().is_outside(body)).map(|body| body.position)
    }
}

impl Exchange<'_> {
    /// A repair can replace the original of a copy by an older chunk, so there are no copies until it has ended.
    pub(super) fn keeps_copy(&self, plot: Plot) -> bool {
        self.holdings.copies.kept.contains(self.grid.plot_center(plot)) && self.repair.is_none()
    }

    pub(super) fn watch_new_map(&mut self) {
        let copies = &mut self.holdings.copies;
        copies.far.clear();
        let sight_m = copies.sight_m(self.grid);
        let plots = BTreeSet::from_iter(self.world.characters_outside().map(|[x, _, z]| self.grid.plot_at([x, z])));
        copies.around_leavers = plots.into_iter().map(|plot| around(self.grid.plot_bounds(plot), sight_m)).collect();
        copies.is_outdated = true;
    }

    /// Begins to watch those of the borrowed plots that are out of range, and drops the ones whose time is up.
    pub(super) fn keep_far_copies<'p>(&mut self, borrowed: impl Iterator<Item = &'p Plot>) {
        let now_ms = self.world.now_ms();
        let Holdings { routes, copies, .. } = &mut self.holdings;
        let range = copies.range(self.world, self.grid);
        for plot in borrowed {
            let center = self.grid.plot_center(*plot);
            let is_far = !routes.home.contains(center) && range.is_some_and(|range| !rect_contains(range, center));
            if is_far && (copies.far.len() < FAR_PLOTS_MAX || copies.far.contains_key(plot)) {
                copies.is_outdated |= copies.far.insert(*plot, now_ms.saturating_add(FAR_KEPT_MS)).is_none();
            }
        }
        let count = copies.far.len();
        copies.far.retain(|_, until_ms| *until_ms > now_ms);
        copies.is_outdated |= copies.far.len() < count;
    }

    pub(super) fn take_copies(&mut self, chunks: &Chunks) -> Result<(), CodecError> {
        for (plot, chunk) in unpack(self.world, chunks)? {
            if self.keeps_copy(plot) && !self.holds(plot) {
                self.world.store_chunk(plot, chunk);
            }
        }
        Ok(())
    }

    pub(super) fn note_changed_chunks(&mut self) {
        for watcher in self.holdings.copies.watchers.values_mut() {
            let writes = self.world.cells.changes.writes.iter();
            let watched = writes.filter(|write| watcher.area.contains(self.grid.plot_center(write.plot)));
            watcher.changed.extend(watched.map(|write| (write.plot, write.layer)));
        }
    }

    /// Drops the copies that the region no longer needs, and tells its neighbours what it does need.
    pub(super) fn update_watches(&mut self) {
        if self.have_leavers_gone() {
            self.holdings.copies.around_leavers = Area::default();
            self.holdings.copies.is_outdated = true;
        }
        // The chunks that precede a deed look like copies, and must not be dropped.
        if self.holdings.copies.is_outdated && self.holdings.transfers.partial.is_empty() {
            self.compute_watches();
        }
        for (to, mut watch) in std::mem::take(&mut self.holdings.copies.watches) {
            if let Some(fresh) = &watch.untold
                && self.has_room(to, Urgency::Prompt)
                && self.post(to, &Message::Watch { area: watch.area.clone(), fresh: fresh.clone() })
            {
                watch.untold = None;
            }
            if watch != Watch::default() {
                self.holdings.copies.watches.insert(to, watch);
            }
        }
    }

    /// Whether the characters that a new map has left behind are in their regions, and the land around them too.
    fn have_leavers_gone(&self) -> bool {
        let around_leavers = &self.holdings.copies.around_leavers;
        let is_left_behind =
            |position| self.world.is_spare() || self.world.reach().outside_by(position) > AUTHORITY_MAX_M;
        !around_leavers.is_empty()
            && !self.world.characters_outside().any(is_left_behind)
            && self.holdings.surplus().intersection(around_leavers).is_empty()
    }

    fn compute_watches(&mut self) {
        let far = self.area_of(self.holdings.copies.far.keys());
        let Holdings { held, routes, copies, .. } = &mut self.holdings;
        copies.is_outdated = false;
        let is_distrusted = std::mem::take(&mut copies.is_distrusted);
        let range = Area::from_iter(copies.range(self.world, self.grid));
        let kept = routes.home.union(&range).union(&far).union(&copies.around_leavers).union(&copies.watched());
        let before = std::mem::replace(&mut copies.kept, kept);
        let dropped = if is_distrusted { before } else { before.without(&copies.kept) };
        for rect in dropped.without(held).rects() {
            for plot in Vec::from_iter(plots_in(self.world, self.grid, rect).map(|(plot, _)| plot)) {
                self.world.remove_plot(plot);
            }
        }
        for group in routes.hops.keys() {
            copies.watches.entry(*group).or_default();
        }
        for (group, watch) in &mut copies.watches {
            let area = routes.hops.get(group).map(|hop| hop.intersection(&copies.kept)).unwrap_or_default();
            let fresh = if is_distrusted { area.clone() } else { area.without(&watch.area) };
            if area != watch.area || !fresh.is_empty() {
                watch.untold = Some(watch.untold.take().unwrap_or_default().union(&fresh));
                watch.area = area;
            }
        }
    }

    /// Sends each watcher one message of changed chunks, and one piece of the area that it has never had.
    pub(super) fn serve_watchers(&mut self) {
        let mut watchers = std::mem::take(&mut self.holdings.copies.watchers);
        for (to, watcher) in &mut watchers {
            let mut messages = Vec::new();
            if !watcher.changed.is_empty() && self.has_room(*to, Urgency::Prompt) {
                messages.extend(self.pack_changed(&mut watcher.changed));
            }
            if !watcher.unsent.is_empty() && self.has_room(*to, Urgency::Bulk) {
                let (piece, plots) = first_piece(self.world, self.grid, &watcher.unsent);
                watcher.unsent = watcher.unsent.without(&piece);
                messages.extend(pack_plots(self.world, self.grid, &plots));
            }
            for chunks in messages.into_iter().filter(|chunks| !chunks.is_empty()) {
                self.post(*to, &Message::Copies(chunks));
            }
        }
        self.holdings.copies.watchers = watchers;
    }

    fn pack_changed(&self, changed: &mut BTreeSet<(Plot, u32)>) -> Vec<Chunks> {
        let mut chunks = Vec::new();
        let mut size_bytes = 0;
        while size_bytes < BATCH_BYTES
            && let Some((plot, layer)) = changed.pop_first()
        {
            if let Some(chunk) = self.world.chunk(plot, layer) {
                size_bytes += chunk.size_bytes();
                chunks.push((plot, chunk));
            }
        }
        pack(self.grid, chunks.into_iter())
    }
}
