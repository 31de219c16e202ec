//! The plots that one edge has or is owed, and its next batch of them.
//!
//! Invariants: an edge wants exactly the plots of its windows. It has each of those up to date, or is owed all of
//! its chunks.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use marchland_proto::client::{LayerLayout, PlotWindow};
use marchland_proto::cluster::{ChunkBatch, SessionWindow};
use marchland_types::limits::{CLUSTER_MESSAGE_MAX_BYTES, VIEW_RADIUS_M, VIEW_RADIUS_MAX_M};
use marchland_types::{CharacterId, Grid, Plot};
use prost::Message;

use super::Update;

/// A batch takes no further plot or update beyond this size. The last plot can add 1.3 MB.
const BATCH_BYTES: usize = 1 << 20;
const _: () = assert!(8 * BATCH_BYTES <= CLUSTER_MESSAGE_MAX_BYTES, "entities need room too");

struct Wanted {
    /// The windows that contain the plot.
    windows: u32,
    /// Its rank in the queue, unless the edge has it.
    owed: Option<u32>,
}

#[derive(Default)]
pub(super) struct Feed {
    view_radius_m: f32,
    /// The map has had layers since the edge started over, so the edge must be told if they are removed.
    had_layers: bool,
    has_layout: bool,
    windows: BTreeMap<CharacterId, PlotWindow>,
    plots: BTreeMap<Plot, Wanted>,
    /// By the squared distance, in plots, from the nearest character that wanted them.
    owed: BTreeSet<(u32, Plot)>,
    next: ChunkBatch,
    next_bytes: usize,
    /// `more` of the last batch.
    said_more: bool,
}

impl Feed {
    pub(super) fn new(view_radius_m: u32) -> Self {
        let view_radius_m = if view_radius_m == 0 { VIEW_RADIUS_M } else { view_radius_m as f32 };
        Self { view_radius_m: view_radius_m.min(VIEW_RADIUS_MAX_M), ..Self::default() }
    }

    pub(super) fn restart(&mut self, released: &mut BTreeSet<Plot>) {
        released.extend(self.plots.keys());
        *self = Self { view_radius_m: self.view_radius_m, had_layers: self.had_layers, ..Self::default() };
    }

    pub(super) fn is_empty(&self) -> bool {
        self.plots.is_empty()
    }

    pub(super) fn wants(&self, plot: Plot) -> bool {
        self.plots.contains_key(&plot)
    }

    pub(super) fn wide_radius_m(&self) -> Option<u32> {
        (!self.windows.is_empty() && self.view_radius_m > VIEW_RADIUS_M).then_some(self.view_radius_m as u32)
    }

    /// Moves a character's window with it.
    pub(super) fn follow(&mut self, character: CharacterId, grid: Grid, at: [f32; 2], released: &mut BTreeSet<Plot>) {
        let last = self.windows.get(&character).copied();
        let window = PlotWindow::around(grid, at, self.view_radius_m, last);
        if last == Some(window) {
            return;
        }
        let own = grid.plot_at(at);
        for plot in window.plots() {
            let rank = plot.x.abs_diff(own.x).pow(2) + plot.z.abs_diff(own.z).pow(2);
            let wanted = self.plots.entry(plot).or_insert(Wanted { windows: 0, owed: Some(u32::MAX) });
            wanted.windows += 1;
            if let Some(owed) = &mut wanted.owed
                && rank < *owed
            {
                self.owed.remove(&(*owed, plot));
                self.owed.insert((rank, plot));
                *owed = rank;
            }
        }
        if let Some(last) = self.windows.insert(character, window) {
            self.release(last, released);
        }
        self.next.windows.push(SessionWindow::new(character.0, Some(window)));
    }

    pub(super) fn retain(&mut self, is_served: impl Fn(CharacterId) -> bool, released: &mut BTreeSet<Plot>) {
        let gone = Vec::from_iter(self.windows.keys().copied().filter(|character| !is_served(*character)));
        for character in gone {
            self.close(character, released);
        }
    }

    pub(super) fn close(&mut self, character: CharacterId, released: &mut BTreeSet<Plot>) {
        if let Some(window) = self.windows.remove(&character) {
            self.release(window, released);
            self.next.windows.push(SessionWindow::new(character.0, None));
        }
    }

    fn release(&mut self, window: PlotWindow, released: &mut BTreeSet<Plot>) {
        for plot in window.plots() {
            let Some(wanted) = self.plots.get_mut(&plot) else { continue };
            wanted.windows -= 1;
            if wanted.windows > 0 {
                continue;
            }
            if let Some(rank) = wanted.owed {
                self.owed.remove(&(rank, plot));
            }
            self.next.dropped.extend([plot.x, plot.z]);
            self.plots.remove(&plot);
            released.insert(plot);
        }
    }

    /// Adds an update if the edge has its plot. If the batch is full, the edge drops the plot and gets it again.
    pub(super) fn update(&mut self, plot: Plot, update: &Update) {
        let Some(wanted) = self.plots.get_mut(&plot) else { return };
        if wanted.owed.is_some() {
            return;
        }
        match update {
            Update::Chunk(bytes) if self.next_bytes < BATCH_BYTES => self.add_chunk(bytes),
            Update::Change(bytes) if self.next_bytes < BATCH_BYTES => {
                self.next_bytes += bytes.len();
                self.next.changes.push(bytes.clone());
            }
            Update::Chunk(_) | Update::Change(_) | Update::Dropped => {
                wanted.owed = Some(0);
                self.owed.insert((0, plot));
                self.next.dropped.extend([plot.x, plot.z]);
            }
        }
    }

    /// The nearest plot that is owed, if the batch has room. The caller must add its chunks.
    pub(super) fn next_owed(&mut self) -> Option<Plot> {
        if self.next_bytes >= BATCH_BYTES {
            return None;
        }
        let (_, plot) = self.owed.pop_first()?;
        self.plots.get_mut(&plot)?.owed = None;
        Some(plot)
    }

    pub(super) fn add_chunk(&mut self, bytes: &Bytes) {
        self.next_bytes += bytes.len();
        self.next.chunks.push(bytes.clone());
    }

    /// Returns `None` if there is no news. The first batch has the layout.
    pub(super) fn take_batch(&mut self, layout: &LayerLayout) -> Option<ChunkBatch> {
        self.had_layers |= !layout.layers.is_empty();
        if !self.had_layers {
            return None;
        }
        let more = !self.owed.is_empty();
        if self.has_layout && more == self.said_more && self.next == ChunkBatch::default() {
            return None;
        }
        let layout = (!self.has_layout).then(|| layout.encode_to_vec().into());
        self.has_layout = true;
        self.said_more = more;
        self.next_bytes = 0;
        Some(ChunkBatch { layout, more, ..std::mem::take(&mut self.next) })
    }
}
