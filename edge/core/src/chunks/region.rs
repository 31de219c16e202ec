//! The chunks that one region's owner has sent, and the window of each player.
//!
//! The owner decides what an edge has. Its batches build on each other, whichever ticks they come with, so each is
//! applied. A malformed chunk or change is dropped with its chunk, because no chunk is better than a wrong one.

use std::collections::BTreeMap;

use bytes::Bytes;
use marchland_proto::chunks::{ChunkKey, EncodedChunk};
use marchland_proto::client::{Chunk, ChunkChange, LayerLayout, PlotWindow};
use marchland_proto::cluster::ChunkBatch;
use marchland_types::limits::SESSIONS_PER_REGION_MAX;
use marchland_types::{Grid, Plot};
use prost::Message;

/// Chunks of one region: 400 for each of its sessions. A peer cannot make the table larger than this.
const CHUNKS_MAX: usize = 400 * SESSIONS_PER_REGION_MAX;
/// A region's sessions, and as many that have left it in the same batch.
const WINDOWS_MAX: usize = 2 * SESSIONS_PER_REGION_MAX;

#[derive(Debug)]
pub(super) struct Known {
    pub(super) whole: EncodedChunk,
    /// The encoded change from the previous version. A client that is further behind gets the whole chunk.
    pub(super) change: Option<Bytes>,
}

/// What an edge knows of one region's layers.
#[derive(Debug, Default)]
pub struct RegionChunks {
    /// Counts batches.
    pub(super) revision: u64,
    pub(super) layout: LayerLayout,
    pub(super) windows: BTreeMap<u64, PlotWindow>,
    pub(super) chunks: BTreeMap<ChunkKey, Known>,
    /// The chunks that the newest batch has brought or changed.
    pub(super) changed: Vec<ChunkKey>,
    /// The owner still owes some chunks.
    pub(super) is_loading: bool,
    /// A batch with a layout has come since the edge last started over, and none was missed.
    is_in_step: bool,
}

impl RegionChunks {
    /// The number of chunks.
    #[must_use]
    pub fn count(&self) -> usize {
        self.chunks.len()
    }

    /// The edge has asked an owner to start over. Batches that are still on their way build on unknown ones.
    pub(crate) fn restart(&mut self) {
        self.is_in_step = false;
    }

    /// Whether the layers are those of an earlier owner or subscription.
    pub(crate) fn awaits_layout(&self) -> bool {
        !self.is_in_step && !self.layout.layers.is_empty()
    }

    /// The map has no layers any more.
    pub(crate) fn clear(&mut self) {
        *self = Self { revision: self.revision + 1, ..Self::default() };
    }

    pub(crate) fn apply(&mut self, batch: &ChunkBatch) {
        if let Some(layout) = &batch.layout {
            let layout = LayerLayout::decode(&layout[..]).ok().filter(|layout| layout.grid().is_some());
            let layout = layout.unwrap_or_default();
            *self = Self { revision: self.revision, layout, is_in_step: true, ..Self::default() };
        }
        if !self.is_in_step {
            return;
        }
        self.revision += 1;
        self.changed.clear();
        self.is_loading = batch.more;
        let Some(grid) = self.layout.grid() else { return };
        for session in &batch.windows {
            self.windows.remove(&session.character);
            if let Some(window) = session.window()
                && self.windows.len() < WINDOWS_MAX
            {
                self.windows.insert(session.character, window);
            }
        }
        for &[x, z] in batch.dropped.as_chunks::<2>().0 {
            for layer in &self.layout.layers {
                self.chunks.remove(&(Plot { x, z }, layer.code));
            }
        }
        // Decoded from slices, which copies: a reference into the batch would keep all of it in memory.
        for chunk in batch.chunks.iter().filter_map(|bytes| Chunk::decode(&bytes[..]).ok()) {
            self.take_chunk(grid, chunk);
        }
        for bytes in &batch.changes {
            self.take_change(grid, bytes);
        }
    }

    fn take_chunk(&mut self, grid: Grid, chunk: Chunk) {
        let key = chunk.key();
        self.chunks.remove(&key);
        if chunk.check(grid).is_ok() && self.chunks.len() < CHUNKS_MAX {
            self.chunks.insert(key, Known { whole: EncodedChunk::new(chunk), change: None });
            self.changed.push(key);
        }
    }

    fn take_change(&mut self, grid: Grid, bytes: &[u8]) {
        let Ok(change) = ChunkChange::decode(bytes) else { return };
        let key = change.key();
        let Some(known) = self.chunks.get_mut(&key) else { return };
        let follows = known.whole.chunk().version.checked_add(1) == Some(change.version);
        if follows && known.whole.apply(grid, &change).is_ok() {
            known.change = Some(Bytes::copy_from_slice(bytes));
            self.changed.push(key);
        } else {
            self.chunks.remove(&key);
        }
    }
}
