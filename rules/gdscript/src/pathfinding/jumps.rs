//! Jump point search: a move continues until it reaches the goal, or a cell where a turn can pay off.
//!
//! Godot's rules for where it stops are not quite the published ones, and they show in the paths.

use super::grid::{Diagonals, Grid};
use super::search::Space;
use crate::run::{Evaluator, Outcome};

const CELLS_PER_STEP: usize = 4;
const STEPS_PER_SCAN: usize = 1;

/// Where a scan stops when a wall beside it ends.
#[derive(Clone, Copy, PartialEq)]
enum Stop {
    /// At the wall's last cell, from which a diagonal move cuts the corner.
    AtWall,
    PastWall,
}

impl Grid {
    /// Where the move from `from` to its open neighbour ends. `None` if it leads nowhere.
    pub(super) fn jump(&self, e: &mut Evaluator<'_>, from: u32, [x, y]: [i32; 2], goal: u32) -> Outcome<Option<u32>> {
        let mut point = from.wrapping_add_signed(x + y);
        let cuts_corners = self.diagonals.allows([true, false]);
        let is_orthogonal = self.diagonals == Diagonals::Never;
        if y == 0 || x == 0 && !is_orthogonal {
            return self.scan(e, point, x + y, if cuts_corners { Stop::AtWall } else { Stop::PastWall }, goal);
        }
        loop {
            let is_open = |by: i32| self.is_open_at(point, by);
            if !is_open(0) || !is_orthogonal && !self.diagonals.allows([is_open(-x), is_open(-y)]) {
                return Ok(None);
            }
            // Each scan is its offset from the point, its move, and where it stops.
            let (is_forced, scans) = match self.diagonals {
                Diagonals::Always | Diagonals::AtLeastOneWalkable => (
                    is_open(y - x) && !is_open(-x) || is_open(x - y) && !is_open(-y),
                    [x, y].map(|by| (by, by, Stop::AtWall)),
                ),
                Diagonals::OnlyIfNoObstacles => {
                    (is_open(x + y) && !is_open(y) || !is_open(x), [x, y].map(|by| (0, by, Stop::AtWall)))
                }
                Diagonals::Never => (
                    [-1, 1].into_iter().any(|side| is_open(side) && !is_open(side - y)),
                    [1, -1].map(|by| (by, by, Stop::PastWall)),
                ),
            };
            if point == goal || is_forced {
                return Ok(Some(point));
            }
            for (offset, by, stop) in scans {
                if self.scan(e, point.wrapping_add_signed(offset), by, stop, goal)?.is_some() {
                    return Ok(Some(point));
                }
            }
            point = point.wrapping_add_signed(x + y);
        }
    }

    /// Follows a row or a column, starting with `point`.
    fn scan(&self, e: &mut Evaluator<'_>, mut point: u32, by: i32, stop: Stop, goal: u32) -> Outcome<Option<u32>> {
        let side = if by.abs() == 1 { self.layout.stride() as i32 } else { 1 };
        let wall = if stop == Stop::AtWall { 0 } else { -by };
        let wall_ends = |point, side| !self.is_open_at(point, side + wall) && self.is_open_at(point, side + wall + by);
        e.spend(STEPS_PER_SCAN)?;
        loop {
            for _ in 0..CELLS_PER_STEP {
                if !self.is_open(point) {
                    return Ok(None);
                }
                if point == goal || wall_ends(point, side) || wall_ends(point, -side) {
                    return Ok(Some(point));
                }
                point = point.wrapping_add_signed(by);
            }
            e.spend(1)?;
        }
    }
}
