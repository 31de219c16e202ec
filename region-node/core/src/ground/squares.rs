//! Walking and sight among solid squares: a map's tiles, or the cells of its layers.
//!
//! A walker is swept as a square along one axis at a time, so it cannot tunnel through a thin wall, and slides along
//! walls.

use marchland_types::exact::Exact;

use super::WALKER_RADIUS_M;

/// A grid whose square (0, 0) begins at the origin.
pub(super) struct Squares<F> {
    pub(super) side_m: f32,
    /// Takes a column and a row.
    pub(super) is_solid: F,
}

impl<F: Fn([i32; 2]) -> bool> Squares<F> {
    #[inline]
    fn square(&self, metres: f32) -> i32 {
        // A cast saturates and truncates; subtracting one below zero makes it the floor, cheaper than `floor` without
        // SSE4.1.
        let square = metres / self.side_m;
        let truncated = square as i32;
        if square < truncated as f32 { truncated.saturating_sub(1) } else { truncated }
    }

    fn line_is_solid(&self, axis: usize, along: i32, [first, last]: [i32; 2]) -> bool {
        (first..=last).any(|across| (self.is_solid)(if axis == 0 { [along, across] } else { [across, along] }))
    }

    /// Whether a walker fits everywhere in the rectangle with these opposite corners.
    pub(super) fn is_free_between(&self, a: [f32; 2], b: [f32; 2]) -> bool {
        let squares = |axis: usize| {
            let [low, high] = if a[axis] > b[axis] { [b[axis], a[axis]] } else { [a[axis], b[axis]] };
            [self.square(low - WALKER_RADIUS_M), self.square(high + WALKER_RADIUS_M)]
        };
        let [west, east] = squares(0);
        let lanes = squares(1);
        (west..=east).all(|x| !self.line_is_solid(0, x, lanes))
    }

    /// The coordinate that a walker reaches on its way to `to` along one axis. `gap_m` gives the room that it leaves
    /// before a wall at a coordinate. The squares that it already overlaps do not stop it.
    pub(super) fn slide(&self, start: [f32; 2], axis: usize, to: f32, gap_m: impl Fn(f32) -> f32) -> f32 {
        let (from, across) = (start[axis], start[1 - axis]);
        let lanes = [self.square(across - WALKER_RADIUS_M), self.square(across + WALKER_RADIUS_M)];
        if to > from {
            for along in self.square(from + WALKER_RADIUS_M) + 1..=self.square(to + WALKER_RADIUS_M) {
                if self.line_is_solid(axis, along, lanes) {
                    let wall = along as f32 * self.side_m;
                    return from.exact_max(wall - WALKER_RADIUS_M - gap_m(wall));
                }
            }
        } else if to < from {
            for along in (self.square(to - WALKER_RADIUS_M)..self.square(from - WALKER_RADIUS_M)).rev() {
                if self.line_is_solid(axis, along, lanes) {
                    let wall = (along + 1) as f32 * self.side_m;
                    return from.exact_min(wall + WALKER_RADIUS_M + gap_m(wall));
                }
            }
        }
        to
    }

    /// See [`Ground::sight`](super::Ground::sight). It looks no farther than `steps_max` squares.
    pub(super) fn sight(&self, from: [f32; 2], to: [f32; 2], steps_max: u32) -> f32 {
        // Amanatides and Woo: from square to square along the line, by the axis whose border is nearer.
        let way = [to[0] - from[0], to[1] - from[1]];
        let mut square = from.map(|metres| self.square(metres));
        let goal = to.map(|metres| self.square(metres));
        let steps = goal[0].abs_diff(square[0]).saturating_add(goal[1].abs_diff(square[1])).min(steps_max);
        let border = |axis: usize, square: i32| {
            let at = if way[axis] > 0.0 { square + 1 } else { square } as f32 * self.side_m;
            if way[axis] == 0.0 { f32::INFINITY } else { (at - from[axis]) / way[axis] }
        };
        let mut share = 0.0;
        for _ in 0..=steps {
            if (self.is_solid)(square) {
                return share;
            }
            if square == goal {
                return 1.0;
            }
            let next = [border(0, square[0]), border(1, square[1])];
            let axis = usize::from(next[1] < next[0]);
            share = next[axis].clamp(share, 1.0);
            square[axis] += if way[axis] > 0.0 { 1 } else { -1 };
        }
        1.0
    }
}
