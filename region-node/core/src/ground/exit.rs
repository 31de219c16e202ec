//! Finds the nearest free place for a mover that is inside blocking cells.
//!
//! The search spreads over the cells that the mover could cross, and never diagonally. Building on oneself, or leaving
//! a boat next to a house, therefore does not lead through a wall.

use std::collections::VecDeque;

use rustc_hash::FxHashSet;

use super::cells::CellWalls;
use super::{Ground, Obstacles};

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
    /// Whether the mover cannot walk away, and no cell within the distance is free.
    pub(crate) is_trapped: bool,
    pub(crate) visited: usize,
}

impl<G: Ground> ExitSearch<'_, G> {
    /// Searches the cells that the mover can walk to.
    pub(crate) fn on_foot(&self, is_allowed: impl Fn([f32; 2]) -> bool) -> Searched {
        let can_step = |from, to| {
            let [a, b] = [from, to].map(|cell| self.cells.grid.cell_center(cell));
            !self.cells.stops(to, from) && self.obstacles.sight(a, b) >= 1.0
        };
        self.spread(can_step, is_allowed)
    }

    /// Like [`ExitSearch::on_foot`], but a mover that is walled in is lifted over the walls.
    pub(crate) fn by_any_means(&self, is_allowed: impl Fn([f32; 2]) -> bool) -> Searched {
        let walked = self.on_foot(&is_allowed);
        if !walked.is_enclosed {
            return walked;
        }
        let lifted = self.spread(|_, _| true, is_allowed);
        let is_trapped = lifted.exit.is_none() && !lifted.is_incomplete;
        Searched { is_trapped, visited: walked.visited + lifted.visited, ..lifted }
    }

    fn spread(&self, can_step: impl Fn([i32; 2], [i32; 2]) -> bool, is_allowed: impl Fn([f32; 2]) -> bool) -> Searched {
        let Self { ground, cells, obstacles, at, within_m } = *self;
        let start = cells.grid.cell_at(at);
        let steps_max = ((within_m / cells.grid.cell_m) as u32).max(1);
        // Of two exits that are equally many cells away, the one on the mover's side of its cell comes first.
        let centre = cells.grid.cell_center(start);
        let lead = |[x, z]: [i32; 2]| x as f32 * (at[0] - centre[0]) + z as f32 * (at[1] - centre[1]);
        let mut sides = [[0, -1], [1, 0], [0, 1], [-1, 0]];
        sides.sort_by(|a, b| lead(*b).total_cmp(&lead(*a)));

        // It is never iterated.
        let mut seen = FxHashSet::from_iter([start]);
        let mut open = VecDeque::from([(start, None, 0)]);
        let mut searched = Searched { is_enclosed: true, ..Searched::default() };
        while let Some((cell, waypoint, steps)) = open.pop_front() {
            let place = cells.nearest_in(cell, at);
            if !cells.blocks(cell) && ground.is_free(place) && obstacles.is_free(place) && is_allowed(place) {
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
