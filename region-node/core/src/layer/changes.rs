//! The chunks that the running entry has changed, for edges and for neighbours.

use std::collections::BTreeSet;

use marchland_types::Plot;

use super::Chunk;
use crate::effects::Effects;
use crate::game::Game;
use crate::world::World;

/// A change of more cells than this counts as one of the whole chunk.
const LISTED_CELLS_MAX: usize = 256;

/// A chunk that has appeared or changed in an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChunkChange {
    /// Where it is.
    pub plot: Plot,
    /// The code of its layer.
    pub layer: u32,
    /// Its [`Chunk::shown_version`] before the entry, or 0 if it is new.
    pub shown_before: u64,
    /// The ascending indexes of the cells that look different to clients. `None` stands for all cells.
    pub cells: Option<Vec<u16>>,
}

impl ChunkChange {
    /// The change from one whole chunk to another.
    pub(super) fn between(plot: Plot, old: Option<&Chunk>, new: &Chunk) -> Self {
        let cells = old.map(|old| {
            let differing = (0..new.len()).filter(|index| !old.value(*index).looks_like(new.value(*index)));
            differing.map(|index| index as u16).collect()
        });
        Self { plot, layer: new.layer(), shown_before: old.map_or(0, Chunk::shown_version), cells }
    }

    fn add(&mut self, later: &Self) {
        match (&mut self.cells, &later.cells) {
            (Some(cells), Some(more)) => cells.extend(more),
            (cells, _) => *cells = None,
        }
    }
}

/// The writes of the running entry.
#[derive(Default)]
pub(super) struct Changes {
    /// One for each write, in their order, so that a rollback can remove the last one.
    pub(super) writes: Vec<ChunkChange>,
    pub(super) removed: BTreeSet<Plot>,
    pub(super) is_cleared: bool,
    /// The entries that this replica has applied since it loaded its state.
    finished_entries: u64,
}

impl Changes {
    /// Identifies the running entry on this replica. It is never 0.
    pub(super) fn entry(&self) -> u64 {
        self.finished_entries + 1
    }
}

impl World {
    /// The chunks that have appeared or changed in the running entry so far, by plot and layer.
    #[must_use]
    pub fn chunk_changes(&self) -> Vec<ChunkChange> {
        let mut writes = Vec::from_iter(&self.cells.changes.writes);
        writes.sort_by_key(|write| (write.plot, write.layer));
        let mut changes = Vec::new();
        for writes in writes.chunk_by(|a, b| (a.plot, a.layer) == (b.plot, b.layer)) {
            let mut change = writes[0].clone();
            writes[1..].iter().for_each(|later| change.add(later));
            if let Some(cells) = &mut change.cells {
                cells.sort_unstable();
                cells.dedup();
            }
            change.cells.take_if(|cells| cells.len() > LISTED_CELLS_MAX);
            if self.chunk(change.plot, change.layer).is_some() {
                changes.push(change);
            }
        }
        changes
    }

    pub(crate) fn collect_chunk_changes<G: Game>(&self, effects: &mut Effects<G>) {
        let changes = &self.cells.changes;
        effects.chunks = self.chunk_changes();
        effects.dropped_plots.extend(changes.removed.iter().filter(|plot| self.plot(**plot).is_none()));
        effects.chunks_cleared = changes.is_cleared;
    }

    /// Forgets the land that queries have asked for or foreseen. Replicas differ in their queries between entries, so
    /// an entry also begins with this.
    pub(crate) fn forget_cell_queries(&mut self) {
        self.cells.exploration.forget_wanted();
        self.cells.generation = Default::default();
    }

    /// For a world that shares chunks with an earlier one, because those remember the entry of their last change.
    pub(crate) fn count_entries_after(&mut self, earlier: &Self) {
        self.cells.changes.finished_entries = earlier.cells.changes.entry();
    }

    /// Ends an entry.
    pub(crate) fn settle_cells(&mut self) {
        let finished_entries = self.cells.changes.entry();
        self.cells.changes = Changes { finished_entries, ..Changes::default() };
        self.set_view_radius(0);
        self.forget_cell_queries();
    }
}
