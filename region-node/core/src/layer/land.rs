//! All chunks of a region as a part of its state, with their hash and their encoding.
//!
//! ```text
//! version floor u64 · plots u32 · if there are any: cell_m f32 · side u32 · then each:  x i32 · z i32 · its chunks
//! chunks u16 · then each:  layer u32 · version u64 · shown version u64 · values u16 · (length u8 · bytes)… · indexes
//! ```
//!
//! If the top bit of `values` is set, a bitmap of the marked cells follows the indexes.

use std::collections::hash_map::Entry;

use marchland_types::{Grid, Plot};
use rustc_hash::FxHashMap;

use super::chunk::Versions;
use super::plots::Plots;
use super::value::{Value, Values};
use super::{CellError, CellValue, Chunk, Layer, find};
use crate::codec::{CodecError, Reader, Writer};
use crate::hash::mix;

/// The [size](Chunk::size_bytes) of all chunks at which a region stops exploring. That is about two million chunks.
pub const LAND_MAX_BYTES: u64 = 640 << 20;
/// The size at which it also refuses new values in its chunks. A peer accepts a checkpoint of 1 GiB.
pub(super) const EDITED_LAND_MAX_BYTES: u64 = 768 << 20;

/// Stored land that cannot be decoded.
#[derive(Debug, thiserror::Error)]
pub(crate) enum LandError {
    #[error(transparent)]
    Codec(#[from] CodecError),
    /// The bytes are sound, but the rules reject a value.
    #[error(transparent)]
    Value(#[from] CellError),
}

/// Sums over all chunks, which every write keeps up to date.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Totals {
    hash: u64,
    pub(super) chunks: usize,
    size_bytes: u64,
}

impl Totals {
    fn add(&mut self, plot: Plot, chunk: &Chunk, full: bool) {
        self.hash = self.hash.wrapping_add(placed_hash(plot, chunk, full));
        self.chunks += 1;
        self.size_bytes += chunk.size_bytes() as u64;
    }

    fn subtract(&mut self, plot: Plot, chunk: &Chunk) {
        self.hash = self.hash.wrapping_sub(placed_hash(plot, chunk, false));
        self.chunks -= 1;
        self.size_bytes -= chunk.size_bytes() as u64;
    }
}

fn placed_hash(plot: Plot, chunk: &Chunk, full: bool) -> u64 {
    mix((u64::from(plot.x as u32) << 32) | u64::from(plot.z as u32), chunk.hash(full))
}

/// The chunks that a region holds, and its copies of its neighbours'.
#[derive(Default)]
pub(crate) struct Land {
    pub(super) plots: Plots,
    /// The grid of the chunks. It is stored only with them.
    pub(super) grid: Option<Grid>,
    /// The least version of a chunk that is generated or written from now on.
    pub(super) version_floor: u64,
    pub(super) totals: Totals,
    pub(super) values: Values,
}

impl Land {
    /// Whether a checkpoint and the state hash leave it out.
    pub(crate) fn is_empty(&self) -> bool {
        self.totals.chunks == 0 && self.version_floor == 0
    }

    pub(crate) fn size_bytes(&self) -> u64 {
        self.totals.size_bytes
    }

    /// The grid of the stored chunks, if there are any.
    pub(crate) fn stored_grid(&self) -> Option<Grid> {
        if self.totals.chunks == 0 { None } else { self.grid }
    }

    /// A copy that shares every chunk.
    pub(crate) fn share(&self) -> Self {
        Self { plots: self.plots.clone(), values: Values::default(), ..*self }
    }

    /// `full` computes it from scratch.
    pub(crate) fn hash(&self, full: bool) -> u64 {
        let mut totals = self.totals;
        if full {
            totals = Totals::default();
            for (plot, chunks) in self.plots.iter() {
                chunks.chunks().iter().for_each(|chunk| totals.add(plot, chunk, true));
            }
        }
        mix(mix(totals.hash, totals.size_bytes), self.version_floor)
    }

    /// Replaces or removes one chunk, and returns the old one.
    pub(super) fn replace(&mut self, plot: Plot, layer: u32, chunk: Option<Chunk>) -> Option<Chunk> {
        let mut chunks = self.plots.get(plot).map_or_else(Vec::new, |stored| stored.chunks().to_vec());
        let found = chunks.binary_search_by_key(&layer, Chunk::layer);
        let old = found.ok().map(|at| chunks.remove(at));
        if let Some(old) = &old {
            self.totals.subtract(plot, old);
        }
        if let Some(chunk) = chunk {
            let (Ok(at) | Err(at)) = found;
            self.totals.add(plot, &chunk, false);
            chunks.insert(at, chunk);
        }
        self.plots.set(plot, chunks);
        old
    }

    /// Writes one cell of a stored chunk, and returns its old value.
    pub(super) fn set(
        &mut self,
        plot: Plot,
        layer: u32,
        index: usize,
        value: Value,
        is_marked: bool,
        versions: Versions,
    ) -> Value {
        let chunk = self.plots.chunk_mut(plot, layer).expect("only cells of stored chunks are written");
        self.totals.subtract(plot, chunk);
        let old = chunk.set(index, value);
        chunk.marks.set(index, is_marked);
        chunk.versions = versions;
        self.totals.add(plot, chunk, false);
        old
    }

    pub(crate) fn put(&self, out: &mut Writer) {
        out.u64(self.version_floor);
        out.count(self.plots.iter().count());
        if let Some(grid) = self.stored_grid() {
            out.f32(grid.cell_m);
            out.u32(grid.side);
        }
        for (plot, chunks) in self.plots.iter() {
            out.u32(plot.x as u32);
            out.u32(plot.z as u32);
            out.u16(chunks.chunks().len() as u16);
            chunks.chunks().iter().for_each(|chunk| chunk.put(out));
        }
    }

    /// Reads all that [`Land::put`] wrote. Chunks of other layers than these are kept as they are.
    pub(crate) fn take(layers: &[Layer], mut input: Reader<'_>) -> Result<Self, LandError> {
        let mut land = Self { version_floor: input.u64()?, ..Self::default() };
        if land.version_floor > 1 << 52 {
            return Err(CodecError::Invalid("the floor of the chunks' versions is out of range").into());
        }
        let count = input.count(10)?;
        if count == 0 {
            input.finish()?;
            return Ok(land);
        }
        let grid = Grid { cell_m: input.f32()?, side: input.u32()? };
        if !grid.is_valid() {
            return Err(CodecError::Invalid("the grid of the chunks is not valid").into());
        }
        land.grid = Some(grid);
        let mut previous = None;
        for _ in 0..count {
            let plot = Plot { x: input.u32()? as i32, z: input.u32()? as i32 };
            let chunks = take_chunks(grid, &mut input, |code, bytes, was_unreadable| {
                Ok(land.load_stored(layers, code, bytes, was_unreadable)?)
            })?;
            if chunks.is_empty() || previous >= Some(plot) {
                return Err(CodecError::Invalid("a plot is empty or out of order").into());
            }
            previous = Some(plot);
            chunks.iter().for_each(|chunk| land.totals.add(plot, chunk, false));
            land.plots.set(plot, chunks);
        }
        input.finish()?;
        Ok(land)
    }

    fn load_stored(
        &mut self,
        layers: &[Layer],
        code: u32,
        bytes: &[u8],
        was_unreadable: bool,
    ) -> Result<Value, CellError> {
        match find(layers, code) {
            Some(layer) if was_unreadable => Ok(self.values.load_or_keep(layer, bytes)),
            Some(layer) => self.values.load(layer, bytes),
            None => Ok(self.values.keep(code, bytes, was_unreadable)),
        }
    }

    /// What [`Land::take`] would make of this land. It shares the plots in which these layers change no value.
    pub(crate) fn reloaded(&self, layers: &[Layer]) -> Result<Self, CellError> {
        let mut land = self.share();
        // By the address of a value, its replacement if it has one. It is never iterated.
        let mut replacements = FxHashMap::<*const CellValue, Option<Value>>::default();
        let address = |value: &Value| std::ptr::from_ref::<CellValue>(value);
        for (plot, stored) in self.plots.iter() {
            let mut is_changed = false;
            for chunk in stored.chunks() {
                for old in chunk.values() {
                    let replacement = match replacements.entry(address(old)) {
                        Entry::Occupied(known) => known.into_mut(),
                        Entry::Vacant(unknown) => {
                            let new = land.load_stored(layers, chunk.layer(), &old.stored, old.is_unreadable())?;
                            let differs = *new != **old || new.is_unreadable() != old.is_unreadable();
                            unknown.insert(differs.then_some(new))
                        }
                    };
                    is_changed |= replacement.is_some();
                }
            }
            if is_changed {
                let replace =
                    |old: &Value| replacements.get(&address(old)).and_then(Option::as_ref).unwrap_or(old).clone();
                let chunks = Vec::from_iter(stored.chunks().iter().map(|chunk| chunk.mapped(replace)));
                stored.chunks().iter().for_each(|chunk| land.totals.subtract(plot, chunk));
                chunks.iter().for_each(|chunk| land.totals.add(plot, chunk, false));
                land.plots.set(plot, chunks);
            }
        }
        Ok(land)
    }

    /// Reads the land of a parked instance, which is empty if it has no chunks.
    pub(crate) fn unpack(layers: &[Layer], bytes: &[u8]) -> Result<Self, CodecError> {
        if bytes.is_empty() {
            return Ok(Self::default());
        }
        Self::take(layers, Reader::new(bytes)).map_err(|error| match error {
            LandError::Codec(error) => error,
            LandError::Value(_) => CodecError::Invalid("a cell that these rules cannot read"),
        })
    }
}

/// Reads the chunks of one plot. See [`Chunk::take`].
fn take_chunks(
    grid: Grid,
    input: &mut Reader<'_>,
    mut load: impl FnMut(u32, &[u8], bool) -> Result<Value, LandError>,
) -> Result<Vec<Chunk>, LandError> {
    let mut chunks = Vec::new();
    for _ in 0..input.u16()? {
        chunks.push(Chunk::take(grid.cells_per_plot(), input, &mut load)?);
    }
    if !chunks.is_sorted_by(|earlier, later| earlier.layer() < later.layer()) {
        return Err(CodecError::Invalid("the chunks of a plot are out of order").into());
    }
    Ok(chunks)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use marchland_types::LogIndex;

    use super::*;
    use crate::region::Region;
    use crate::testing::{Quarry, Script};

    /// Plays a tick with one action, and returns the body of its reply.
    fn act(region: &mut Region<Quarry>, script: &mut Script, cell: [i32; 2], text: &[u8]) -> String {
        script.act(1, Quarry::SET, Quarry::edit(Quarry::SIGNS, cell, [1, 1], text));
        script.tick();
        let mut reply = String::new();
        for (at, entry) in script.log().iter().enumerate().skip(region.applied().0 as usize) {
            let effects = region.apply(LogIndex(at as u64 + 1), entry).unwrap();
            reply.extend(effects.replies.iter().map(|it| String::from_utf8_lossy(&it.reply.body)));
        }
        reply
    }

    #[test]
    fn a_region_that_fills_up_warns_then_stops_exploring_then_refuses_new_values() {
        let game = Arc::new(Quarry { entrance: [1.0, 1.0], ..Quarry::default() });
        let mut region = Region::new(game.clone());
        let mut script = Script::new(&*game, Vec::new());
        script.enter(1, "Ada");
        assert_eq!(act(&mut region, &mut script, [0, 0], b"a"), "");
        assert_eq!(region.world().low_headroom(), []);

        region.world.state.land.totals.size_bytes = LAND_MAX_BYTES / 4 * 3;
        assert_eq!(region.world().low_headroom()[0].what.name(), "bytes of land");
        assert_eq!(act(&mut region, &mut script, [500, 0], b"a"), "");

        let full = CellError::Full.to_string();
        region.world.state.land.totals.size_bytes = LAND_MAX_BYTES;
        assert_eq!(act(&mut region, &mut script, [600, 0], b"a"), full);
        assert_eq!(act(&mut region, &mut script, [1, 0], b"b"), "");
        assert_eq!(region.world().failed_generation(), Some(format!("no more land is generated: {full}")));

        region.world.state.land.totals.size_bytes = EDITED_LAND_MAX_BYTES;
        assert_eq!(act(&mut region, &mut script, [2, 0], b"c"), full);
        assert_eq!(act(&mut region, &mut script, [2, 0], b"b"), "");
    }
}
