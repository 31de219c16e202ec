//! Keeps the cells subscribed that a viewer needs, in all regions around it.
//!
//! In its own region a viewer needs all surrounding cells. In other regions it needs the nearby cells where they may
//! hold entities. Invariants: a region is one of a viewer's parts if the viewer holds one of its cells or sees one of
//! its entities, and a part follows its view.
//!
//! A region that a viewer has left, or whose border has moved, can leave it with *stray* cells, which lie outside that
//! region's authority. They are given back once they are empty, or they would keep a distant region awake.
//!
//! A cell with still entities is held for longer than the others, so that a client is not sent its base again whenever
//! the player turns round.

use std::f32::consts::SQRT_2;

use marchland_types::CellId;
use marchland_types::limits::{CELL_SIZE_M, VIEW_RADIUS_M};

use super::still::{Progress, STEP_M, Still};
use super::{Freshness, InterestConfig, PARTS_MAX, Part, Viewer};
use crate::map::{AUTHORITY_MAX_M, RegionMap};
use crate::view::RegionView;
use crate::views::{ViewId, Views};

/// A cell that a viewer keeps subscribed.
#[derive(Clone, Copy, Debug)]
pub(super) struct Held {
    /// Its handle in the region's view.
    pub(super) cell: u32,
    id: CellId,
    /// False if it is held only for the still entities that the client has.
    is_near: bool,
    /// By the map, its region holds no entities there. Never set in the viewer's own region.
    is_stray: bool,
    /// A bit for each patch in which the client has, or is about to get, all the still entities that it may see.
    pub(super) complete: u64,
}

/// Cells within a distance.
#[derive(Clone, Copy)]
struct Around {
    x_m: f32,
    z_m: f32,
    wanted_m: f32,
}

impl InterestConfig {
    /// No still entity stays in view beyond this distance, in metres.
    #[must_use]
    pub fn still_reach_m(&self) -> f32 {
        self.still_kept_m() + SQRT_2 * (CELL_SIZE_M + self.slack_m()) + STEP_M
    }

    /// How far a viewer moves along an axis before its cells are chosen again.
    fn slack_m(&self) -> f32 {
        (self.hysteresis_m * 0.5).clamp(1.0, 5.0)
    }

    /// A viewer takes the cells within this distance.
    fn wanted_m(&self) -> f32 {
        self.radius_m + self.hysteresis_m + self.slack_m()
    }

    /// It gives them back beyond this one.
    fn kept_m(&self) -> f32 {
        self.wanted_m() + self.hysteresis_m.max(5.0)
    }

    /// The same for cells with still entities. A base that is in view from its centre then stays from any part of it.
    fn still_kept_m(&self) -> f32 {
        self.kept_m().max(self.radius_m + self.radius_m.min(VIEW_RADIUS_M))
    }
}

impl Viewer {
    /// Its frames follow this region from now on. What it saw of another one stays in view.
    pub fn follow(&mut self, views: &mut Views, own: ViewId) {
        match self.parts.iter().position(|part| part.view == own) {
            Some(0) => return,
            Some(at) => {
                self.parts.swap(0, at);
                self.parts[0].freshness = Freshness::Current;
                self.renumber(|part| match part {
                    0 => at,
                    part if part == at => 0,
                    part => part,
                });
            }
            None => {
                views[own].follow();
                self.parts.insert(0, Part::new(views, own, Freshness::Current));
                self.renumber(|part| part + 1);
            }
        }
        self.came = true;
        self.cells_at = None;
        self.arriving = self.arriving.max(1);
    }

    /// Whether its own region is on another map than the client: an instance, or the world again.
    #[must_use]
    pub fn is_on_other_map(&self, views: &Views) -> bool {
        self.parts.first().is_some_and(|own| serial(&views[own.view]) != self.instance)
    }

    /// Forgets all that it has seen, because coordinates mean other places on the new map.
    pub fn change_map(&mut self, views: &mut Views) {
        let Some(own) = self.parts.first().map(|own| own.view) else { return };
        for part in self.parts.drain(1..) {
            part.release(views);
        }
        (self.instance, self.cells_at) = (serial(&views[own]), None);
        self.restart();
    }

    /// Gives back all that it holds. Must be called before a viewer is dropped.
    pub fn release(&mut self, views: &mut Views) {
        for part in self.parts.drain(..) {
            part.release(views);
        }
        self.seen.clear();
        self.limbo.clear();
        self.still.restart();
        self.cells_at = None;
    }

    /// Keeps the cells around a position subscribed: those within the radius and the hysteresis, and those held already
    /// until they are one hysteresis (at least 5 m) farther, or more if they have still entities. Does nothing while
    /// the position has not moved by a few metres.
    pub fn hold_cells(&mut self, views: &mut Views, map: &RegionMap, config: &InterestConfig, x_m: f32, z_m: f32) {
        if let Some(([x, z], version)) = self.cells_at
            && (x - x_m).abs().max((z - z_m).abs()) < config.slack_m()
            && version == map.version()
        {
            self.parts.iter_mut().for_each(|part| part.release_strays(views));
            // What was seen of a region that is far now went out of view only with a later pick.
            if self.parts.iter().skip(1).any(|part| part.cells.is_empty()) {
                self.drop_parts(views);
            }
            return;
        }
        let Some(own) = self.parts.first().map(|part| views[part.view].group()) else { return };
        let knew_map = self.cells_at.is_some_and(|(_, version)| version == map.version()) && !map.is_empty();
        self.cells_at = Some(([x_m, z_m], map.version()));
        let (wanted_m, kept_m) = (config.wanted_m(), config.kept_m());
        // What lies behind the viewer must not take the place of an entity or a region that is near.
        let has_room = self.still.has_room() && self.parts.len() < PARTS_MAX;
        let still_kept_m = if has_room { config.still_kept_m() } else { kept_m };
        for part in &mut self.parts {
            let view = &mut views[part.view];
            // A merged region is let go some steps later, when it has handed off what is seen of it.
            let is_merged = knew_map && view.group() != own && map.get(view.group()).is_none();
            let mut i = 0;
            while let Some(held) = part.cells.get_mut(i) {
                let (cell, distance_m) = (held.cell, distance_m(held.id, x_m, z_m));
                held.is_near = distance_m <= kept_m;
                let has_still = || self.still.is_wanted() && view.has_still_in(cell);
                if (held.is_near && !is_merged) || (distance_m <= still_kept_m && has_still()) {
                    i += 1;
                } else {
                    part.cells.swap_remove(i);
                    self.still.remove_cell(view, cell);
                    view.release(cell);
                }
            }
            let group = view.group();
            let region = map.get(group);
            for held in &mut part.cells {
                held.is_stray = group != own && !map.is_empty() && !region.is_some_and(|it| it.may_hold(held.id));
            }
            part.has_strays = part.cells.iter().any(|held| held.is_stray);
            part.release_strays(views);
        }
        self.drop_parts(views);
        let around = Around { x_m, z_m, wanted_m };
        let part = &mut self.parts[0];
        part.hold(&mut views[part.view], &mut self.still, around, |_| true);
        for region in map.near(own) {
            let near = region.distance_m(x_m, z_m) <= wanted_m + AUTHORITY_MAX_M;
            if !near || !around.any(|cell| region.may_hold(cell)) {
                continue;
            }
            let known = views.find(region.group).and_then(|view| self.parts.iter().position(|part| part.view == view));
            let at = match known {
                Some(at) => at,
                None if self.parts.len() < PARTS_MAX => {
                    let view = views.open(region.group);
                    views[view].follow();
                    let freshness = Freshness::since(views[self.parts[0].view].server_ms());
                    self.parts.push(Part::new(views, view, freshness));
                    self.parts.len() - 1
                }
                None => {
                    if has_room {
                        // The next frame gives back what lies behind, and tries again.
                        self.cells_at = None;
                    }
                    continue;
                }
            };
            let part = &mut self.parts[at];
            part.hold(&mut views[part.view], &mut self.still, around, |cell| region.may_hold(cell));
        }
        self.drop_parts(views);
    }

    /// Lets go of other regions that it holds no cell of and is shown nothing of.
    fn drop_parts(&mut self, views: &mut Views) {
        let mut at = 1;
        while let Some(part) = self.parts.get_mut(at) {
            if !part.cells.is_empty() || self.seen.iter().any(|seen| usize::from(seen.part) == at) {
                at += 1;
                continue;
            }
            self.still.remove_part(&views[part.view], part);
            views[part.view].unfollow();
            self.parts.remove(at);
            self.renumber(|part| if part > at { part - 1 } else { part });
        }
    }

    fn renumber(&mut self, to: impl Fn(usize) -> usize) {
        for seen in &mut self.seen {
            seen.part = to(usize::from(seen.part)) as u8;
        }
    }
}

fn serial(view: &RegionView) -> u64 {
    view.instance().map_or(0, |instance| instance.serial)
}

impl Part {
    fn new(views: &Views, view: ViewId, freshness: Freshness) -> Self {
        Self { view, cells: Vec::new(), has_strays: false, sent: None, freshness, still: Progress::of(&views[view]) }
    }

    /// The held cells in which an entity may be in range.
    pub(super) fn near_cells(&self) -> impl Iterator<Item = u32> {
        self.cells.iter().filter(|held| held.is_near).map(|held| held.cell)
    }

    fn release(self, views: &mut Views) {
        let view = &mut views[self.view];
        for held in self.cells {
            view.release(held.cell);
        }
        view.unfollow();
    }

    /// All at once, because entities that wait for their handoff still move between them.
    fn release_strays(&mut self, views: &mut Views) {
        if !self.has_strays {
            return;
        }
        let view = &mut views[self.view];
        if self.cells.iter().any(|held| held.is_stray && !view.slots_in(held.cell).is_empty()) {
            return;
        }
        self.cells.extract_if(.., |held| held.is_stray).for_each(|held| view.release(held.cell));
        self.has_strays = false;
    }

    /// Holds the cells around a place that are `wanted`.
    fn hold(&mut self, view: &mut RegionView, still: &mut Still, around: Around, wanted: impl Fn(CellId) -> bool) {
        let Around { x_m, z_m, wanted_m } = around;
        let (low, high) = around.corners();
        for x in low.x..=high.x {
            for z in low.z..=high.z {
                let id = CellId { x, z };
                if distance_m(id, x_m, z_m) > wanted_m || self.cells.iter().any(|held| held.id == id) || !wanted(id) {
                    continue;
                }
                if let Some(cell) = view.retain(id.pack()) {
                    let mut held = Held { cell, id, is_near: true, is_stray: false, complete: 0 };
                    still.add_cell(view, self.still, &mut held);
                    self.cells.push(held);
                }
            }
        }
    }
}

impl Around {
    /// Of the square around all of them, both inclusive.
    fn corners(self) -> (CellId, CellId) {
        let Self { x_m, z_m, wanted_m } = self;
        (CellId::of(x_m - wanted_m, z_m - wanted_m), CellId::of(x_m + wanted_m, z_m + wanted_m))
    }

    fn any(self, is: impl Fn(CellId) -> bool) -> bool {
        let (low, high) = self.corners();
        let mut square = (low.x..=high.x).flat_map(|x| (low.z..=high.z).map(move |z| CellId { x, z }));
        square.any(|cell| distance_m(cell, self.x_m, self.z_m) <= self.wanted_m && is(cell))
    }
}

/// From a position to the nearest point of a cell.
fn distance_m(cell: CellId, x_m: f32, z_m: f32) -> f32 {
    let outside = |cell: i16, v: f32| {
        let low = f32::from(cell) * CELL_SIZE_M;
        (low - v).max(v - low - CELL_SIZE_M).max(0.0)
    };
    let (dx, dz) = (outside(cell.x, x_m), outside(cell.z, z_m));
    (dx * dx + dz * dz).sqrt()
}
