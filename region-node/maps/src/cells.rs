//! The grid that a map's layers and shapes are drawn into.

use crate::marks::{Cause, Mark};
use crate::report::Marking;

/// What is at one column and row.
#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) struct Cell {
    /// Whether there is anything to stand on.
    pub(crate) drawn: bool,
    pub(crate) wall: Option<Cause>,
    /// The class of the highest tile that has one.
    pub(crate) class: Option<u8>,
}

impl Cell {
    pub(crate) fn is_solid(self) -> bool {
        self.wall.is_some() || !self.drawn
    }

    /// Whether it is impassable only because nothing is drawn there.
    pub(crate) fn is_empty(self) -> bool {
        self.wall.is_none() && !self.drawn
    }

    /// Applies a mark from above. A wall keeps its first cause, so that the report counts it once.
    pub(crate) fn mark(&mut self, mark: Mark) {
        match mark {
            Mark::Wall(cause) if self.wall.is_none_or(|known| known.is_guess()) => self.wall = Some(cause),
            Mark::Floor => (self.drawn, self.wall) = (true, None),
            Mark::Wall(_) | Mark::Neutral => {}
        }
    }
}

/// The map's cells, row by row.
pub(crate) struct Cells {
    /// The column and row of the first one, as Tiled counts them.
    pub(crate) at: [i64; 2],
    pub(crate) size: [usize; 2],
    pub(crate) cells: Vec<Cell>,
}

/// The index of a cell in a rectangle, row by row; `None` outside.
pub(crate) fn position(cell: [i64; 2], first: [i64; 2], size: [usize; 2]) -> Option<usize> {
    let column = usize::try_from(cell[0].checked_sub(first[0])?).ok()?;
    let row = usize::try_from(cell[1].checked_sub(first[1])?).ok()?;
    (column < size[0] && row < size[1]).then(|| row * size[0] + column)
}

impl Cells {
    pub(crate) fn index(&self, at: [i64; 2]) -> Option<usize> {
        position(at, self.at, self.size)
    }

    /// The cell at a column and row; `None` outside.
    pub(crate) fn cell(&mut self, at: [i64; 2]) -> Option<&mut Cell> {
        let index = self.index(at)?;
        self.cells.get_mut(index)
    }

    pub(crate) fn mark(&mut self, at: [i64; 2], mark: Mark) {
        self.cell(at).into_iter().for_each(|cell| cell.mark(mark));
    }

    /// The first column and row, and those after the last.
    pub(crate) fn bounds(&self) -> [[i64; 2]; 2] {
        [self.at, [0, 1].map(|axis: usize| self.at[axis] + self.size[axis] as i64)]
    }

    /// The number of walls by marking, the most frequent first: either those that are guesses, or the others.
    pub(crate) fn count(&self, markings: &[Marking], guesses: bool) -> Vec<(Marking, u64)> {
        let mut counts: Vec<_> = markings.iter().map(|marking| (marking.clone(), 0)).collect();
        for cause in self.cells.iter().filter_map(|cell| cell.wall).filter(|cause| cause.is_guess() == guesses) {
            counts[cause.index()].1 += 1;
        }
        counts.retain(|(_, count)| *count > 0);
        counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        counts
    }

    /// Removes the empty rows and columns around it, so that the size of the chunks in the file has no effect.
    pub(crate) fn cropped(self) -> Self {
        let width = self.size[0];
        let drawn = self.cells.iter().enumerate().filter(|(_, cell)| cell.drawn);
        let (mut low, mut high) = (self.size, [0; 2]);
        for (index, _) in drawn {
            for (axis, at) in [index % width, index / width].into_iter().enumerate() {
                low[axis] = low[axis].min(at);
                high[axis] = high[axis].max(at + 1);
            }
        }
        if high == [0; 2] {
            return self;
        }
        let rows = (low[1]..high[1]).flat_map(|row| &self.cells[row * width + low[0]..row * width + high[0]]);
        let at = [0, 1].map(|axis: usize| self.at[axis] + low[axis] as i64);
        Self { at, size: [high[0] - low[0], high[1] - low[1]], cells: rows.copied().collect() }
    }
}
