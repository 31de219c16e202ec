//! Reads and writes the cells of a chunk without unpacking it.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use bytes::{Bytes, BytesMut};
use marchland_types::Grid;
use prost::Message;

use super::{BadChunk, ChunkKey};
use crate::client::{CellChange, CellValue, Chunk, ChunkChange};

/// The width of an index. It is a power of two, so that no index of less than a byte spans two bytes.
const fn index_bits(palette_len: usize) -> usize {
    match palette_len {
        0..=1 => 0,
        2 => 1,
        3..=4 => 2,
        5..=16 => 4,
        17..=256 => 8,
        _ => 16,
    }
}

fn put_index(packed: &mut [u8], bits: usize, cell: usize, index: usize) {
    let (byte, shift) = (cell * bits / 8, cell * bits % 8);
    match bits {
        0 => {}
        16 => packed[byte..byte + 2].copy_from_slice(&(index as u16).to_le_bytes()),
        _ => {
            let mask = u8::MAX >> (8 - bits);
            packed[byte] = (packed[byte] & !(mask << shift)) | ((index as u8) << shift);
        }
    }
}

impl Chunk {
    /// Packs the cells of a plot, each given as an index into `values`.
    ///
    /// The result depends only on the value of each cell: equal values are merged, unused ones are left out, and the
    /// others are in the order of their first cells. Values that differed only in hidden fields thus leave no trace.
    #[must_use]
    pub fn pack((plot, layer): ChunkKey, version: u64, values: &[CellValue], cells: &[u16]) -> Self {
        let mut palette = Vec::new();
        let mut by_value = BTreeMap::new();
        let mut renumbered = vec![usize::MAX; values.len()];
        for &cell in cells {
            let (number, value) = (&mut renumbered[usize::from(cell)], &values[usize::from(cell)]);
            if *number == usize::MAX {
                *number = *by_value.entry((value.blocks, &value.shown)).or_insert_with(|| {
                    palette.push(value.clone());
                    palette.len() - 1
                });
            }
        }
        let bits = index_bits(palette.len());
        let mut indexes = vec![0; (cells.len() * bits).div_ceil(8)];
        for (at, &cell) in cells.iter().enumerate() {
            put_index(&mut indexes, bits, at, renumbered[usize::from(cell)]);
        }
        Self { x: plot.x, z: plot.z, layer, version, palette, indexes: indexes.into() }
    }

    /// Checks a received chunk. The other methods may panic on one that fails this check.
    pub fn check(&self, grid: Grid) -> Result<(), BadChunk> {
        let (cells, values) = (grid.cells_per_plot(), self.palette.len());
        let is_valid = values <= cells
            && self.indexes.len() == (cells * index_bits(values)).div_ceil(8)
            && (0..cells).all(|cell| usize::from(self.index(cell)) < values);
        if is_valid { Ok(()) } else { Err(BadChunk::Indexes(self.key())) }
    }

    /// The value of the cell with this index in the plot.
    #[must_use]
    pub fn value(&self, cell: usize) -> &CellValue {
        &self.palette[usize::from(self.index(cell))]
    }

    /// Takes the cells and the version of a change. The caller compares the versions first.
    pub fn apply(&mut self, grid: Grid, change: &ChunkChange) -> Result<(), BadChunk> {
        if change.cells.iter().any(|cell| cell.index as usize >= grid.cells_per_plot()) {
            return Err(BadChunk::Indexes(self.key()));
        }
        for CellChange { index, shown, blocks } in &change.cells {
            self.set(grid, *index as usize, CellValue { shown: shown.clone(), blocks: *blocks });
        }
        self.version = change.version;
        Ok(())
    }

    fn index(&self, cell: usize) -> u16 {
        let bits = index_bits(self.palette.len());
        let (byte, shift) = (cell * bits / 8, cell * bits % 8);
        match bits {
            0 => 0,
            16 => u16::from_le_bytes([self.indexes[byte], self.indexes[byte + 1]]),
            _ => u16::from((self.indexes[byte] >> shift) & (u8::MAX >> (8 - bits))),
        }
    }

    fn unpacked(&self, grid: Grid) -> Vec<u16> {
        (0..grid.cells_per_plot()).map(|cell| self.index(cell)).collect()
    }

    fn set(&mut self, grid: Grid, cell: usize, value: CellValue) {
        let (len, bits) = (self.palette.len(), index_bits(self.palette.len()));
        let index = self.palette.iter().position(|known| *known == value).unwrap_or(len);
        if index == len {
            // Unused values stay until the palette is full, so that most changes need no packing.
            if index_bits(len + 1) != bits || len >= 2 * grid.cells_per_plot() {
                let mut cells = self.unpacked(grid);
                cells[cell] = len as u16;
                self.palette.push(value);
                *self = Self::pack(self.key(), self.version, &self.palette, &cells);
                return;
            }
            self.palette.push(value);
        }
        let mut indexes = BytesMut::from(std::mem::take(&mut self.indexes));
        put_index(&mut indexes, bits, cell, index);
        self.indexes = indexes.freeze();
    }
}

/// A chunk that is encoded at most once for each version, however many receivers it has.
#[derive(Clone, Debug)]
pub struct EncodedChunk {
    chunk: Chunk,
    bytes: OnceCell<Bytes>,
}

impl EncodedChunk {
    /// Takes a chunk that has just been [packed](Chunk::pack).
    #[must_use]
    pub fn new(chunk: Chunk) -> Self {
        Self { bytes: OnceCell::from(Bytes::from(chunk.encode_to_vec())), chunk }
    }

    /// Its cells and its version.
    #[must_use]
    pub fn chunk(&self) -> &Chunk {
        &self.chunk
    }

    /// The `Chunk` message, without the values that changes have replaced.
    pub fn bytes(&self, grid: Grid) -> &Bytes {
        self.bytes.get_or_init(|| {
            let chunk = &self.chunk;
            Chunk::pack(chunk.key(), chunk.version, &chunk.palette, &chunk.unpacked(grid)).encode_to_vec().into()
        })
    }

    /// See [`Chunk::apply`].
    pub fn apply(&mut self, grid: Grid, change: &ChunkChange) -> Result<(), BadChunk> {
        self.bytes.take();
        self.chunk.apply(grid, change)
    }
}
