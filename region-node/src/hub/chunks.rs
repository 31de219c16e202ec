//! Sends each edge the chunks around its players, and then their changes.
//!
//! An edge cannot ask for chunks. The owner chooses a window of plots for each session that the edge has proved, so a
//! sign-in or a teleport needs no round trip. Chunks and changes are encoded once for all edges, and a plot that no
//! edge has costs nothing.

mod feed;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use marchland_proto::chunks::{ChunkKey, EncodedChunk};
use marchland_proto::client::{CellChange, CellValue, Chunk, ChunkChange, LayerLayout};
use marchland_proto::cluster::ChunkBatch;
use marchland_proto::records::OwnState;
use marchland_types::{CharacterId, Grid, Plot};
use prost::Message;

use crate::port::EdgeId;
use feed::Feed;

/// Chunks that edges are sent for the first time in one tick. Packing them takes about a fifth of a tick.
const CHUNKS_PER_TICK: usize = 2048;
/// An edge's least share of those, however many edges there are: the whole view of a player in most games.
const CHUNKS_PER_EDGE_MIN: usize = 128;
/// A change of more cells is rarely shorter than its chunk.
const CHANGED_CELLS_MAX: usize = 64;

/// A region's layers, as clients may see them.
pub trait Land {
    /// The grid and the layers. It has no layers if the map has none.
    fn layout(&self) -> LayerLayout;
    /// A chunk's version, which counts the entries that changed what clients see of it.
    fn version(&self, key: ChunkKey) -> Option<u64>;
    /// A whole chunk.
    fn chunk(&self, key: ChunkKey) -> Option<Chunk>;
    /// The cell with this index in a chunk.
    fn value(&self, key: ChunkKey, index: usize) -> Option<CellValue>;
}

/// What an entry did to the chunks of a region.
#[derive(Debug, Default)]
pub struct LandChanges {
    /// All chunks were discarded first.
    pub is_cleared: bool,
    /// Plots whose chunks were discarded.
    pub dropped: Vec<Plot>,
    /// Chunks that appeared or were written, with the indexes of the written cells if those are known.
    pub written: Vec<(ChunkKey, Option<Vec<u16>>)>,
}

/// An encoded message for the edges that have a plot.
enum Update {
    Chunk(Bytes),
    Change(Bytes),
    Dropped,
}

/// The chunks that were sent to any edge, and what each edge has of them.
#[derive(Default)]
pub(super) struct Chunks {
    layout: LayerLayout,
    feeds: BTreeMap<EdgeId, Feed>,
    /// By plot and layer. A plot has an entry, which is empty until it is explored, while an edge has it.
    sent: BTreeMap<Plot, BTreeMap<u32, EncodedChunk>>,
    /// Those of the entry that is being published.
    updates: Vec<(Plot, Update)>,
    /// Plots that an edge has given up, and that others may still have.
    released: BTreeSet<Plot>,
}

impl Chunks {
    /// An edge starts over, and its clients see this far. 0 is the default.
    pub(super) fn join(&mut self, edge: EdgeId, view_radius_m: u32) {
        self.leave(edge);
        self.feeds.insert(edge, Feed::new(view_radius_m));
    }

    pub(super) fn leave(&mut self, edge: EdgeId) {
        self.restart(edge);
        self.feeds.remove(&edge);
    }

    /// An edge has missed a batch, so it gets everything again.
    pub(super) fn restart(&mut self, edge: EdgeId) {
        if let Some(feed) = self.feeds.get_mut(&edge) {
            feed.restart(&mut self.released);
        }
        if self.feeds.values().all(Feed::is_empty) {
            // A replica that is no longer the owner publishes nothing that would free them.
            self.sent.clear();
            self.released.clear();
        }
    }

    /// The largest view radius of the edges that have players here, or 0 if none is above the default.
    pub(super) fn view_radius_m(&self) -> u32 {
        self.feeds.values().filter_map(Feed::wide_radius_m).max().unwrap_or(0)
    }

    /// Drops the windows of an edge's characters that it may no longer see around.
    pub(super) fn retain(&mut self, edge: EdgeId, is_served: impl Fn(CharacterId) -> bool) {
        if let Some(feed) = self.feeds.get_mut(&edge) {
            feed.retain(is_served, &mut self.released);
        }
    }

    /// Drops one such window.
    pub(super) fn unwatch(&mut self, edge: EdgeId, character: CharacterId) {
        if let Some(feed) = self.feeds.get_mut(&edge) {
            feed.close(character, &mut self.released);
        }
    }

    /// Prepares an entry's updates. Returns whether all edges start over, and need their sessions' states again.
    pub(super) fn take(&mut self, changes: &LandChanges, land: Option<&dyn Land>) -> bool {
        self.updates.clear();
        let layout = land.map(Land::layout).unwrap_or_default();
        if layout != self.layout || changes.is_cleared && self.layout.grid().is_some() {
            self.layout = layout;
            for feed in self.feeds.values_mut() {
                feed.restart(&mut self.released);
            }
            self.sent.clear();
            self.released.clear();
            return true;
        }
        let (Some(grid), Some(land)) = (self.layout.grid(), land) else { return false };
        for plot in std::mem::take(&mut self.released) {
            if !self.feeds.values().any(|feed| feed.wants(plot)) {
                self.sent.remove(&plot);
            }
        }
        for plot in &changes.dropped {
            if self.sent.remove(plot).is_some() {
                self.updates.push((*plot, Update::Dropped));
            }
        }
        for (key @ (plot, layer), cells) in &changes.written {
            if let Some(chunks) = self.sent.get_mut(plot)
                && self.layout.layers.iter().any(|known| known.code == *layer)
                && let Some(update) = update(chunks, grid, *key, cells.as_deref(), land)
            {
                self.updates.push((*plot, update));
            }
        }
        false
    }

    /// An edge's part of the entry. `own` is the packed own states that the edge gets in the same batch.
    pub(super) fn batch(&mut self, edge: EdgeId, own: &[u8], land: Option<&dyn Land>) -> Option<ChunkBatch> {
        let mut ration = (CHUNKS_PER_TICK / self.feeds.len().max(1)).max(CHUNKS_PER_EDGE_MIN);
        let feed = self.feeds.get_mut(&edge)?;
        if let (Some(grid), Some(land)) = (self.layout.grid(), land) {
            for state in OwnState::iter(own).into_iter().flatten() {
                let [x, _, z] = state.position;
                feed.follow(CharacterId(state.character), grid, [x, z], &mut self.released);
            }
            for (plot, update) in &self.updates {
                feed.update(*plot, update);
            }
            while ration > 0
                && let Some(plot) = feed.next_owed()
            {
                let chunks = self.sent.entry(plot).or_insert_with(|| {
                    let chunks = self.layout.layers.iter().filter_map(|layer| land.chunk((plot, layer.code)));
                    chunks.map(|chunk| (chunk.layer, EncodedChunk::new(chunk))).collect()
                });
                ration = ration.saturating_sub(chunks.len().max(1));
                chunks.values().for_each(|chunk| feed.add_chunk(chunk.bytes(grid)));
            }
        }
        feed.take_batch(&self.layout)
    }

    #[cfg(test)]
    pub(super) fn plots(&self) -> usize {
        self.sent.len()
    }
}

/// Brings a chunk that edges have up to date. Returns `None` if clients see no difference.
fn update(
    chunks: &mut BTreeMap<u32, EncodedChunk>,
    grid: Grid,
    key @ (plot, layer): ChunkKey,
    written: Option<&[u16]>,
    land: &dyn Land,
) -> Option<Update> {
    let version = land.version(key)?;
    if let Some(sent) = chunks.get_mut(&layer) {
        if sent.chunk().version == version {
            return None;
        }
        // A change must not span versions: a client may have one of those between from another region.
        if sent.chunk().version + 1 == version {
            let differs = |index: usize| {
                let value = land.value(key, index).filter(|value| value != sent.chunk().value(index))?;
                Some(CellChange { index: index as u32, shown: value.shown, blocks: value.blocks })
            };
            let cells: Vec<CellChange> = match written {
                Some(written) => written.iter().copied().map(usize::from).filter_map(differs).collect(),
                None => (0..grid.cells_per_plot()).filter_map(differs).collect(),
            };
            let change = ChunkChange { x: plot.x, z: plot.z, layer, version, cells };
            if change.cells.len() <= CHANGED_CELLS_MAX && sent.apply(grid, &change).is_ok() {
                return Some(Update::Change(change.encode_to_vec().into()));
            }
        }
    }
    let chunk = EncodedChunk::new(land.chunk(key)?);
    let bytes = chunk.bytes(grid).clone();
    chunks.insert(layer, chunk);
    Some(Update::Chunk(bytes))
}
