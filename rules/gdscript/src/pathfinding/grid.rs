//! The cells of an `AStarGrid2D`.

use std::ops::Range;

use glam::Vec2;

use super::search::Space;
use crate::run::{Evaluator, Outcome, Value};

#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) enum Heuristic {
    #[default]
    Euclidean,
    Manhattan,
    Octile,
    Chebyshev,
}

#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) enum Diagonals {
    #[default]
    Always,
    Never,
    AtLeastOneWalkable,
    OnlyIfNoObstacles,
}

#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) enum CellShape {
    #[default]
    Square,
    IsometricRight,
    IsometricDown,
}

impl Heuristic {
    fn distance(self, from: [i32; 2], to: [i32; 2]) -> f32 {
        const DIAGONAL_EXCESS: f32 = (std::f64::consts::SQRT_2 - 1.0) as f32;
        let [x, y] = [from[0].abs_diff(to[0]) as f32, from[1].abs_diff(to[1]) as f32];
        match self {
            Self::Euclidean => (x * x + y * y).sqrt(),
            Self::Manhattan => x + y,
            Self::Octile => DIAGONAL_EXCESS * x.min(y) + x.max(y),
            Self::Chebyshev => x.max(y),
        }
    }
}

impl Diagonals {
    /// Whether a diagonal move may pass between two cells, given which of them are open.
    pub(super) fn allows(self, [first, second]: [bool; 2]) -> bool {
        match self {
            Self::Always => true,
            Self::Never => false,
            Self::AtLeastOneWalkable => first || second,
            Self::OnlyIfNoObstacles => first && second,
        }
    }
}

/// The settings whose change needs an `update`.
#[derive(Clone, Copy, PartialEq)]
pub(crate) struct Layout {
    pub(crate) corner: [i32; 2],
    /// It is not negative, and `corner + size` does not overflow.
    pub(crate) size: [i32; 2],
    pub(crate) offset: Vec2,
    pub(crate) cell_size: Vec2,
    pub(crate) shape: CellShape,
}

impl Default for Layout {
    fn default() -> Self {
        Self { corner: [0; 2], size: [0; 2], offset: Vec2::ZERO, cell_size: Vec2::ONE, shape: CellShape::Square }
    }
}

impl Layout {
    pub(crate) fn contains(&self, cell: [i32; 2]) -> bool {
        (0..2).all(|axis| (self.corner[axis]..self.corner[axis] + self.size[axis]).contains(&cell[axis]))
    }

    /// With the border.
    pub(crate) fn cell_count(&self) -> u64 {
        self.size.iter().map(|side| u64::from(side.unsigned_abs()) + 2).product()
    }

    pub(crate) fn position(&self, cell: [i32; 2]) -> Vec2 {
        let [x, y] = cell.map(i64::from);
        let half = self.cell_size / 2.0;
        self.offset
            + match self.shape {
                CellShape::Square => Vec2::new(x as f32, y as f32) * self.cell_size,
                CellShape::IsometricRight => half + Vec2::new((x + y) as f32, (y - x) as f32) * half,
                CellShape::IsometricDown => half + Vec2::new((x - y) as f32, (x + y) as f32) * half,
            }
    }

    /// From one row's points to the next.
    pub(super) fn stride(&self) -> u32 {
        self.size[0].unsigned_abs() + 2
    }

    /// The cell must be within the region.
    pub(crate) fn point(&self, [x, y]: [i32; 2]) -> u32 {
        (y.abs_diff(self.corner[1]) + 1) * self.stride() + x.abs_diff(self.corner[0]) + 1
    }

    pub(crate) fn cell(&self, point: u32) -> [i32; 2] {
        let [column, row] = [point % self.stride(), point / self.stride()].map(|it| it as i32 - 1);
        [self.corner[0] + column, self.corner[1] + row]
    }

    /// The points of each row within a rectangle, which is a corner and a size.
    pub(crate) fn rows(self, area: [i32; 4]) -> impl Iterator<Item = Range<usize>> + Clone {
        let [columns, rows] = [0, 1].map(|axis| {
            let end = area[axis].saturating_add(area[axis + 2]).min(self.corner[axis] + self.size[axis]);
            area[axis].max(self.corner[axis])..end
        });
        let rows = if columns.is_empty() { 0..0 } else { rows };
        rows.map(move |y| {
            let first = self.point([columns.start, y]) as usize;
            first..first + columns.len()
        })
    }
}

#[derive(Clone, Default)]
pub(crate) struct Grid {
    pub(crate) layout: Layout,
    /// The cells were made for another layout.
    pub(crate) is_dirty: bool,
    pub(crate) jumps: bool,
    pub(crate) diagonals: Diagonals,
    pub(crate) cost: Heuristic,
    pub(crate) estimate: Heuristic,
    /// Row by row. A solid border surrounds the region, so no move leaves it.
    pub(crate) solid: Vec<bool>,
    pub(crate) weights: Vec<f32>,
}

impl Grid {
    pub(crate) const CELL_BYTES: usize = 5;

    /// Makes all cells open, with a weight of 1.
    pub(crate) fn rebuild(&mut self) {
        let Layout { corner, size, .. } = self.layout;
        self.solid = vec![true; self.layout.cell_count() as usize];
        self.weights = vec![1.0; self.solid.len()];
        for row in self.layout.rows([corner[0], corner[1], size[0], size[1]]) {
            self.solid[row].fill(false);
        }
        self.is_dirty = false;
    }

    /// A move is the difference between two points' numbers.
    pub(super) fn is_open_at(&self, point: u32, by: i32) -> bool {
        self.is_open(point.wrapping_add_signed(by))
    }
}

impl Space for Grid {
    fn id(&self, point: u32) -> Value {
        Value::Vector2i(self.layout.cell(point))
    }

    fn is_open(&self, point: u32) -> bool {
        !self.solid[point as usize]
    }

    fn successors(&self, e: &mut Evaluator<'_>, from: u32, goal: u32, out: &mut Vec<u32>) -> Outcome<()> {
        let down = self.layout.stride() as i32;
        let straight = [[0, -down], [1, 0], [0, down], [-1, 0]];
        let diagonal = [[-1, -down], [1, -down], [1, down], [-1, down]];
        for (at, [x, y]) in straight.into_iter().chain(diagonal).enumerate() {
            let passes = at < straight.len() || self.diagonals.allows([x, y].map(|by| self.is_open_at(from, by)));
            if !passes || !self.is_open_at(from, x + y) {
                continue;
            }
            if self.jumps {
                out.extend(self.jump(e, from, [x, y], goal)?);
            } else {
                out.push(from.wrapping_add_signed(x + y));
            }
        }
        Ok(())
    }

    fn weight(&self, point: u32) -> f32 {
        if self.jumps { 1.0 } else { self.weights[point as usize] }
    }

    fn cost(&self, from: u32, to: u32) -> f32 {
        self.cost.distance(self.layout.cell(from), self.layout.cell(to))
    }

    fn estimate(&self, from: u32, goal: u32) -> f32 {
        self.estimate.distance(self.layout.cell(from), self.layout.cell(goal))
    }
}
