//! The stored plots of a region, in columns that a view shares until they are written.
//!
//! A copy costs one pointer for each column, and a world of 64 km has 2,000 of them.

use std::sync::Arc;

use marchland_types::Plot;

use super::Chunk;

/// The chunks of one plot, by the code of their layer. There is at least one.
#[derive(Clone, Debug)]
pub struct PlotChunks(Arc<[Chunk]>);

impl PlotChunks {
    /// They can lack a layer that a patch has just added, and include one that a patch has removed.
    #[must_use]
    pub fn chunks(&self) -> &[Chunk] {
        &self.0
    }

    /// The chunk of the layer with this code.
    #[inline]
    #[must_use]
    pub fn chunk(&self, layer: u32) -> Option<&Chunk> {
        self.0.iter().find(|chunk| chunk.layer() == layer)
    }

    /// What the cell with this [index](marchland_types::Grid::index_of) blocks in any layer.
    #[inline]
    #[must_use]
    pub fn blocks(&self, index: usize) -> u16 {
        let blocking = self.0.iter().filter(|chunk| chunk.may_block() != 0);
        blocking.fold(0, |mask, chunk| mask | chunk.get(index).blocks)
    }

    /// A superset of what its cells block. It differs between replicas, so it must only save work that is not charged.
    #[inline]
    #[must_use]
    pub fn may_block(&self) -> u16 {
        self.0.iter().fold(0, |mask, chunk| mask | chunk.may_block())
    }
}

/// Items by ascending number. Explored land has few gaps, so a lookup seldom needs a search.
#[derive(Clone, Debug)]
struct Line<T>(Vec<(i32, T)>);

impl<T> Default for Line<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T> Line<T> {
    #[inline]
    fn find(&self, number: i32) -> Result<usize, usize> {
        let first = self.0.first().map_or(0, |(first, _)| *first);
        let guess = number.wrapping_sub(first) as usize;
        if self.0.get(guess).is_some_and(|(found, _)| *found == number) {
            return Ok(guess);
        }
        self.0.binary_search_by_key(&number, |(found, _)| *found)
    }

    #[inline]
    fn get(&self, number: i32) -> Option<&T> {
        self.find(number).ok().map(|at| &self.0[at].1)
    }

    fn get_mut(&mut self, number: i32) -> Option<&mut T> {
        self.find(number).ok().map(|at| &mut self.0[at].1)
    }

    fn set(&mut self, number: i32, item: Option<T>) {
        match (self.find(number), item) {
            (Ok(at), Some(item)) => self.0[at].1 = item,
            (Err(at), Some(item)) => self.0.insert(at, (number, item)),
            (Ok(at), None) => drop(self.0.remove(at)),
            (Err(_), None) => {}
        }
    }

    fn between(&self, first: i32, last: i32) -> impl Iterator<Item = &(i32, T)> {
        let (Ok(start) | Err(start)) = self.find(first);
        self.0[start..].iter().take_while(move |(number, _)| *number <= last)
    }
}

/// Columns from west to east, each with its plots from north to south. No column is empty.
#[derive(Clone, Debug, Default)]
pub(super) struct Plots(Line<Arc<Line<PlotChunks>>>);

impl Plots {
    #[inline]
    pub(super) fn get(&self, plot: Plot) -> Option<&PlotChunks> {
        self.0.get(plot.x)?.get(plot.z)
    }

    pub(super) fn chunk_mut(&mut self, plot: Plot, layer: u32) -> Option<&mut Chunk> {
        let PlotChunks(chunks) = Arc::make_mut(self.0.get_mut(plot.x)?).get_mut(plot.z)?;
        Arc::make_mut(chunks).iter_mut().find(|chunk| chunk.layer() == layer)
    }

    /// Replaces all chunks of a plot. They must be in the order of their layers.
    pub(super) fn set(&mut self, plot: Plot, chunks: Vec<Chunk>) {
        if self.0.get(plot.x).is_none() {
            self.0.set(plot.x, Some(Arc::default()));
        }
        let Some(column) = self.0.get_mut(plot.x).map(Arc::make_mut) else { return };
        column.set(plot.z, (!chunks.is_empty()).then(|| PlotChunks(chunks.into())));
        if column.0.is_empty() {
            self.0.set(plot.x, None);
        }
    }

    /// The plots of the rectangle with these corners, which it includes, in ascending order.
    pub(super) fn between(&self, first: Plot, last: Plot) -> impl Iterator<Item = (Plot, &PlotChunks)> {
        self.0.between(first.x, last.x).flat_map(move |(x, column)| {
            column.between(first.z, last.z).map(move |(z, chunks)| (Plot { x: *x, z: *z }, chunks))
        })
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (Plot, &PlotChunks)> {
        self.between(Plot { x: i32::MIN, z: i32::MIN }, Plot { x: i32::MAX, z: i32::MAX })
    }
}
