//! One layer's cells in one plot: a palette of values, and an index for each cell.
//!
//! The order of the palette in memory depends on the history of writes, and differs between replicas. The hash, the
//! size and the encoding depend only on the cells' values and marks, and on the versions.

use std::collections::BTreeMap;

use marchland_types::limits::{CELL_VALUE_MAX_BYTES, PLOT_SIDE_MAX};

use super::CellValue;
use super::indexes::{Indexes, bits_for, packed_bytes};
use super::marks::Marks;
use super::value::Value;
use crate::codec::{CodecError, Reader, Writer};
use crate::hash::mix;

const CELLS_MAX: usize = (PLOT_SIDE_MAX * PLOT_SIDE_MAX) as usize;
/// Versions must fit into a JavaScript number.
const VERSION_MAX: u64 = 1 << 53;
/// Marks the stored length of a value that the rules could not read when it arrived.
const UNREADABLE: u8 = 0x80;
const _: () = assert!(CELL_VALUE_MAX_BYTES < UNREADABLE as usize);
/// Added to the stored number of values if [`Marks`] follow the indexes.
const HAS_MARKS: u16 = 0x8000;
const _: () = assert!(CELLS_MAX < HAS_MARKS as usize);

/// The parts of [`Chunk::size_bytes`] for the chunk itself, and for each value besides its bytes.
const CHUNK_OVERHEAD_BYTES: usize = 64;
const VALUE_OVERHEAD_BYTES: usize = 16;

/// The cells from `a` up to `b` weigh `WEIGHTS[b] - WEIGHTS[a]` in a chunk's sum. One write and a uniform chunk can
/// therefore both be hashed in constant time.
static WEIGHTS: [u64; CELLS_MAX + 1] = {
    let mut weights = [0; CELLS_MAX + 1];
    let mut cell = 0;
    while cell <= CELLS_MAX {
        // Neighbours differ in their lowest bit, so a cell's weight is odd and loses no bit of a hash.
        weights[cell] = (mix(cell as u64, 0x706c_6f74) << 1) | (cell as u64 & 1);
        cell += 1;
    }
    weights
};

fn weighted(hash: u64, first: usize, end: usize) -> u64 {
    hash.wrapping_mul(WEIGHTS[end].wrapping_sub(WEIGHTS[first]))
}

/// The counters of a chunk's changes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Versions {
    /// See [`Chunk::version`].
    pub(super) stored: u64,
    /// See [`Chunk::shown_version`].
    pub(super) shown: u64,
    /// The entry that last raised `shown` on this replica, by its own count. It is no part of the state.
    pub(super) shown_in: u64,
}

/// One layer's cells in one plot.
#[derive(Clone, Debug)]
pub struct Chunk {
    layer: u32,
    pub(super) versions: Versions,
    palette: Vec<Value>,
    indexes: Indexes,
    pub(super) marks: Marks,
    /// Present once a cell has been written. Until then, the palette is in the order of [`Chunk::palette`].
    uses: Option<Box<Uses>>,
    /// The weighted sum of the hashes of all cells' values.
    sum: u64,
    /// The values that some cell has, and the sum of their stored sizes.
    distinct: u16,
    distinct_bytes: u32,
    /// A superset of what its cells block.
    may_block: u16,
}

/// How many cells have each value of the palette.
#[derive(Clone, Debug)]
struct Uses(Vec<u16>);

impl Uses {
    fn count(palette: &[Value], indexes: &Indexes) -> Self {
        if palette.len() == 1 {
            return Self(vec![indexes.len() as u16]);
        }
        let mut uses = vec![0; palette.len()];
        indexes.iter().for_each(|at| uses[usize::from(at)] += 1);
        Self(uses)
    }
}

/// The distinct values in the order of their first use, and the indexes for that order.
fn in_order(palette: &[Value], indexes: impl Iterator<Item = u16>) -> (Vec<&Value>, Vec<u16>) {
    let mut ordered = Vec::new();
    let mut by_bytes = BTreeMap::new();
    let mut places = vec![None; palette.len()];
    let indexes = indexes.map(usize::from).map(|old| {
        *places[old].get_or_insert_with(|| {
            *by_bytes.entry(&palette[old].stored[..]).or_insert_with(|| {
                ordered.push(&palette[old]);
                (ordered.len() - 1) as u16
            })
        })
    });
    let indexes = indexes.collect();
    (ordered, indexes)
}

impl Chunk {
    /// A chunk of `len` equal cells.
    pub(super) fn uniform(layer: u32, value: Value, len: usize) -> Self {
        Self::of_ordered(layer, vec![value], Indexes::zeros(len, 0))
    }

    /// The palette may repeat values, and have unused ones.
    pub(super) fn new(layer: u32, palette: &[Value], indexes: impl Iterator<Item = u16>) -> Self {
        let (ordered, indexes) = in_order(palette, indexes);
        let indexes = Indexes::pack(indexes.into_iter(), bits_for(ordered.len()));
        Self::of_ordered(layer, ordered.iter().map(|&value| value.clone()).collect(), indexes)
    }

    fn of_ordered(layer: u32, palette: Vec<Value>, indexes: Indexes) -> Self {
        let mut chunk = Self {
            layer,
            versions: Versions::default(),
            distinct: palette.len() as u16,
            distinct_bytes: palette.iter().map(|value| value.stored.len() as u32).sum(),
            may_block: palette.iter().fold(0, |mask, value| mask | value.blocks),
            palette,
            indexes,
            marks: Marks::default(),
            uses: None,
            sum: 0,
        };
        chunk.sum = chunk.full_sum();
        chunk
    }

    /// The same cells, marks and versions, with each value replaced.
    pub(super) fn mapped(&self, replace: impl Fn(&Value) -> Value) -> Self {
        let palette = Vec::from_iter(self.palette.iter().map(replace));
        if palette != self.palette {
            let chunk = Self::new(self.layer, &palette, self.indexes.iter());
            return Self { versions: self.versions, marks: self.marks.clone(), ..chunk };
        }
        let may_block = palette.iter().fold(0, |mask, value| mask | value.blocks);
        Self { palette, may_block, ..self.clone() }
    }

    /// The code of its layer.
    #[must_use]
    pub fn layer(&self) -> u32 {
        self.layer
    }

    /// Rises with every write, also across regions and restores. It is never 0.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.versions.stored
    }

    /// The version for clients. It rises by 1 in each entry that changes what they see, or jumps after a restore.
    #[must_use]
    pub fn shown_version(&self) -> u64 {
        self.versions.shown
    }

    /// The number of its cells.
    #[must_use]
    #[expect(clippy::len_without_is_empty, reason = "a chunk always has cells")]
    pub fn len(&self) -> usize {
        self.indexes.len()
    }

    /// The value of the cell with this [index](marchland_types::Grid::index_of).
    #[inline]
    #[must_use]
    pub fn get(&self, index: usize) -> &CellValue {
        self.value(index)
    }

    /// Whether the last change of a cell has [marked](crate::Context::set_marked_cell) it.
    #[must_use]
    pub fn is_marked(&self, index: usize) -> bool {
        self.marks.get(index)
    }

    #[inline]
    pub(super) fn value(&self, index: usize) -> &Value {
        &self.palette[usize::from(self.indexes.get(index))]
    }

    #[inline]
    pub(super) fn may_block(&self) -> u16 {
        self.may_block
    }

    /// Its distinct values in the order of their first use, and each cell's index into them.
    #[must_use]
    pub fn palette(&self) -> (Vec<&CellValue>, Vec<u16>) {
        let (ordered, indexes) = in_order(&self.palette, self.indexes.iter());
        (ordered.into_iter().map(|value| &**value).collect(), indexes)
    }

    /// Its distinct values, in an order that differs between replicas.
    pub(super) fn values(&self) -> impl Iterator<Item = &Value> {
        let is_used = |at: usize| self.uses.as_ref().is_none_or(|uses| uses.0[at] > 0);
        self.palette.iter().enumerate().filter(move |(at, _)| is_used(*at)).map(|(_, value)| value)
    }

    /// The same, each with the number of its cells.
    pub(super) fn counts(&self) -> impl Iterator<Item = (&Value, u16)> {
        let Uses(uses) = Uses::count(&self.palette, &self.indexes);
        self.palette.iter().zip(uses).filter(|(_, cells)| *cells > 0)
    }

    /// What it counts towards the limit of a region. This is more than the length of its encoding.
    #[must_use]
    pub fn size_bytes(&self) -> usize {
        let distinct = usize::from(self.distinct);
        let values = distinct * VALUE_OVERHEAD_BYTES + self.distinct_bytes as usize;
        CHUNK_OVERHEAD_BYTES + values + packed_bytes(self.len(), bits_for(distinct)) + self.marks.size_bytes()
    }

    /// Replaces the value of a cell, and returns the old one.
    pub(super) fn set(&mut self, index: usize, value: Value) -> Value {
        let Uses(uses) = &mut **self.uses.get_or_insert_with(|| Box::new(Uses::count(&self.palette, &self.indexes)));
        let from = usize::from(self.indexes.get(index));
        let old = self.palette[from].clone();
        uses[from] -= 1;
        if uses[from] == 0 {
            self.distinct -= 1;
            self.distinct_bytes -= old.stored.len() as u32;
        }
        self.sum = self.sum.wrapping_add(weighted(value.hash().wrapping_sub(old.hash()), index, index + 1));
        self.may_block |= value.blocks;

        let equal = self.palette.iter().position(|known| *known == value);
        let to = equal.or_else(|| uses.iter().position(|cells| *cells == 0)).unwrap_or(uses.len());
        if to == uses.len() {
            uses.push(0);
            self.palette.push(value);
        } else {
            self.palette[to] = value;
        }
        if uses[to] == 0 {
            self.distinct += 1;
            self.distinct_bytes += self.palette[to].stored.len() as u32;
        }
        uses[to] += 1;

        let bits = bits_for(self.palette.len());
        if bits > self.indexes.bits() {
            self.indexes = Indexes::pack(self.indexes.iter(), bits);
        }
        self.indexes.set(index, to as u16);
        old
    }

    fn full_sum(&self) -> u64 {
        if let [only] = &self.palette[..] {
            return weighted(only.hash(), 0, self.len());
        }
        (0..self.len()).fold(0, |sum, cell| sum.wrapping_add(weighted(self.value(cell).hash(), cell, cell + 1)))
    }

    /// `full` computes it from the cells, instead of from the sum that writes have kept.
    pub(super) fn hash(&self, full: bool) -> u64 {
        let sum = if full { self.full_sum() } else { self.sum };
        mix(mix(self.layer.into(), sum ^ self.marks.hash(full)), mix(self.versions.stored, self.versions.shown))
    }

    /// Appends the chunk. Equal chunks give equal bytes.
    pub fn put(&self, out: &mut Writer) {
        out.u32(self.layer);
        out.u64(self.versions.stored);
        out.u64(self.versions.shown);
        out.u16(self.distinct | if self.marks.is_empty() { 0 } else { HAS_MARKS });
        match self.uses {
            None => self.put_cells(out),
            Some(_) => Self::new(self.layer, &self.palette, self.indexes.iter()).put_cells(out),
        }
        self.marks.put(self.len(), out);
    }

    fn put_cells(&self, out: &mut Writer) {
        for value in &self.palette {
            out.u8(value.stored.len() as u8 | if value.is_unreadable() { UNREADABLE } else { 0 });
            out.as_mut_vec().extend_from_slice(&value.stored);
        }
        self.indexes.put(out);
    }

    /// Reads a chunk of `len` cells. `load` gets the layer, a value's bytes, and whether they were unreadable before.
    pub(super) fn take<E: From<CodecError>>(
        len: usize,
        input: &mut Reader<'_>,
        mut load: impl FnMut(u32, &[u8], bool) -> Result<Value, E>,
    ) -> Result<Self, E> {
        let layer = input.u32()?;
        let versions = Versions { stored: input.u64()?, shown: input.u64()?, shown_in: 0 };
        if ![versions.stored, versions.shown].iter().all(|version| (1..VERSION_MAX).contains(version)) {
            return Err(CodecError::Invalid("a chunk's version is out of range").into());
        }
        let flagged_len = input.u16()?;
        let palette_len = usize::from(flagged_len & !HAS_MARKS);
        if !(1..=len).contains(&palette_len) {
            return Err(CodecError::Invalid("a chunk has no values, or more values than cells").into());
        }
        let mut palette = Vec::new();
        for _ in 0..palette_len {
            let header = input.u8()?;
            let value_len = usize::from(header & !UNREADABLE);
            if value_len > CELL_VALUE_MAX_BYTES {
                return Err(CodecError::Invalid("a cell's value is too long").into());
            }
            palette.push(load(layer, input.raw(value_len)?, header & UNREADABLE != 0)?);
        }
        let indexes = Indexes::take(len, bits_for(palette_len), input)?;
        let chunk = match &palette[..] {
            [only] => Self::uniform(layer, only.clone(), len),
            _ if indexes.iter().any(|index| usize::from(index) >= palette_len) => {
                return Err(CodecError::Invalid("a cell's index is beyond its chunk's palette").into());
            }
            // A migration can have made two values equal.
            _ => Self::new(layer, &palette, indexes.iter()),
        };
        let marks = if flagged_len & HAS_MARKS == 0 { Marks::default() } else { Marks::take(len, input)? };
        Ok(Self { versions, marks, ..chunk })
    }
}
