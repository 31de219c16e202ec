//! Finds the nearest free place for a mover that is inside blocking cells.
//!
//! The search spreads over the cells that the mover could cross, and never diagonally. Building on oneself, or leaving
//! a boat next to a house, therefore does not lead through a wall. A character that is deep in walls must pass some of
//! them. It then comes out only on open ground, because a closed room may be another player's vault.

use std::collections::VecDeque;

use rustc_hash::FxHashSet;

use super::cells::CellWalls;
use super::{Ground, Obstacles};
use crate::layer::BLOCKS_SIGHT;

/// Free ground is open if it connects this many cells, or a quarter of a small map.
const OPEN_CELLS_MIN: u64 = 4096;
const SIDES: [[i32; 2]; 4] = [[0, -1], [1, 0], [0, 1], [-1, 0]];

/// A search for a free place around `at`.
pub(crate) struct ExitSearch<'a, G> {
    pub(crate) ground: &'a G,
    pub(crate) cells: &'a CellWalls<'a>,
    pub(crate) obstacles: &'a Obstacles,
    pub(crate) at: [f32; 2],
    /// The longest way, counted along both axes.
    pub(crate) within_m: f32,
}

#[derive(Clone, Copy)]
pub(crate) struct Exit {
    /// Where to walk first.
    pub(crate) waypoint: [f32; 2],
    pub(crate) place: [f32; 2],
}

#[derive(Default)]
pub(crate) struct Searched {
    pub(crate) exit: Option<Exit>,
    /// Whether a longer search, or more explored land, would find nothing either.
    is_enclosed: bool,
    /// Whether it has met unexplored land.
    is_incomplete: bool,
    /// Whether no cell within the distance is an exit, and the mover cannot walk away, or only into a closed room.
    pub(crate) is_trapped: bool,
    /// A place in the largest closed room that it has passed over.
    pub(crate) closed_room: Option<[f32; 2]>,
    pub(crate) visited: usize,
}

/// The free ground that one search has measured.
#[derive(Default)]
struct Rooms {
    /// The cells of the closed ones. It is never iterated.
    closed: FxHashSet<[i32; 2]>,
    /// The size of the largest of those, and a place in it.
    largest: Option<(usize, [f32; 2])>,
    visited: usize,
}

/// A free place that a search has reached.
#[derive(Clone, Copy)]
struct Candidate {
    cell: [i32; 2],
    place: [f32; 2],
    steps: u32,
}

impl<G: Ground> ExitSearch<'_, G> {
    /// Searches the cells that the mover can walk to.
    pub(crate) fn on_foot(&self, is_allowed: impl Fn([f32; 2]) -> bool) -> Searched {
        self.spread(|from, to| self.can_step(from, to), |found| is_allowed(found.place))
    }

    /// Like [`ExitSearch::on_foot`], but a mover that is walled in is lifted over the walls. It never passes a wall
    /// into a closed room. `all_movers` has the bits of all of the game's kinds of movers.
    pub(crate) fn by_any_means(&self, all_movers: u16, is_allowed: impl Fn([f32; 2]) -> bool) -> Searched {
        // Water, which a boat can cross, is no wall. So a sailor can land on a small island.
        let under = self.cells.mask(self.cells.grid.cell_at(self.at)).unwrap_or(0);
        let is_in_wall = under & BLOCKS_SIGHT != 0 || under & all_movers == all_movers;
        let mut rooms = Rooms::default();
        let mut searched = self.spread(
            |from, to| self.can_step(from, to),
            |found| is_allowed(found.place) && (!is_in_wall || found.steps <= 1 || self.is_open(found, &mut rooms)),
        );
        let is_walled_in = searched.is_enclosed;
        if is_walled_in {
            rooms.visited += searched.visited;
            searched = self.spread(|_, _| true, |found| is_allowed(found.place) && self.is_open(found, &mut rooms));
        }
        let closed_room = rooms.largest.map(|(_, place)| place);
        let is_trapped = searched.exit.is_none() && !searched.is_incomplete && (is_walled_in || closed_room.is_some());
        Searched { is_trapped, closed_room, visited: searched.visited + rooms.visited, ..searched }
    }

    fn can_step(&self, from: [i32; 2], to: [i32; 2]) -> bool {
        let [a, b] = [from, to].map(|cell| self.cells.grid.cell_center(cell));
        !self.cells.stops(to, from) && self.obstacles.sight(a, b) >= 1.0
    }

    /// Whether the mover could walk from a place to open ground, or to unexplored land.
    fn is_open(&self, found: Candidate, rooms: &mut Rooms) -> bool {
        if rooms.closed.contains(&found.cell) {
            return false;
        }
        let grid = self.cells.grid;
        let enough = OPEN_CELLS_MIN.min(grid.cells_within(self.ground.bounds()).area() / 4) as usize;
        let mut room = FxHashSet::from_iter([found.cell]);
        let mut open = VecDeque::from([found.cell]);
        while let Some(cell) = open.pop_front() {
            rooms.visited += 1;
            for next in SIDES.map(|[x, z]| [cell[0] + x, cell[1] + z]) {
                if room.contains(&next) || !self.ground.is_free(grid.cell_center(next)) {
                    continue;
                }
                if room.len() >= enough || self.cells.mask(next).is_none() {
                    return true;
                }
                if self.can_step(cell, next) {
                    room.insert(next);
                    open.push_back(next);
                }
            }
        }
        if rooms.largest.is_none_or(|(size, _)| size < room.len()) {
            rooms.largest = Some((room.len(), found.place));
        }
        rooms.closed.extend(room);
        false
    }

    fn spread(
        &self,
        can_step: impl Fn([i32; 2], [i32; 2]) -> bool,
        mut is_exit: impl FnMut(Candidate) -> bool,
    ) -> Searched {
        let Self { ground, cells, obstacles, at, within_m } = *self;
        let start = cells.grid.cell_at(at);
        let steps_max = ((within_m / cells.grid.cell_m) as u32).max(1);
        // Of two exits that are equally many cells away, the one on the mover's side of its cell comes first.
        let centre = cells.grid.cell_center(start);
        let lead = |[x, z]: [i32; 2]| x as f32 * (at[0] - centre[0]) + z as f32 * (at[1] - centre[1]);
        let mut sides = SIDES;
        sides.sort_by(|a, b| lead(*b).total_cmp(&lead(*a)));

        // It is never iterated.
        let mut seen = FxHashSet::from_iter([start]);
        let mut open = VecDeque::from([(start, None, 0)]);
        let mut searched = Searched { is_enclosed: true, ..Searched::default() };
        while let Some((cell, waypoint, steps)) = open.pop_front() {
            let place = cells.nearest_in(cell, at);
            let is_free = !cells.blocks(cell) && ground.is_free(place) && obstacles.is_free(place);
            if is_free && is_exit(Candidate { cell, place, steps }) {
                let exit = Some(Exit { waypoint: waypoint.unwrap_or(place), place });
                return Searched { exit, is_enclosed: false, visited: seen.len(), ..searched };
            }
            if steps == steps_max {
                searched.is_enclosed = false;
                continue;
            }
            for next in sides.map(|[x, z]| [cell[0] + x, cell[1] + z]) {
                let middle = cells.grid.cell_center(next);
                if seen.contains(&next) || !ground.is_free(middle) {
                    continue;
                }
                if cells.mask(next).is_none() {
                    searched.is_enclosed = false;
                    searched.is_incomplete = true;
                } else if can_step(cell, next) {
                    seen.insert(next);
                    open.push_back((next, waypoint.or(Some(middle)), steps + 1));
                }
            }
        }
        Searched { visited: seen.len(), ..searched }
    }
}
