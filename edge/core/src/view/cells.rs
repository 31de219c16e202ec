//! The cells that an edge subscribes to in one region, and the viewers that keep them subscribed.

use super::RegionView;
use super::asked::Asked;
use super::entities::NOWHERE;
use super::still::Lists;

/// Cells of one region that an edge subscribes to: a square of 12.8 km.
pub const CELLS_MAX: usize = 1 << 18;
/// Ticks for which a cell stays subscribed after its last viewer left, so that a player who walks along its edge does
/// not make the owner resend its content.
pub const CELL_LINGER_TICKS: u32 = 40;

#[derive(Clone, Debug, Default)]
pub(super) struct Cell {
    pub(super) id: u32,
    /// Viewers that want it; 0 is a free or lingering entry.
    pub(super) viewers: u32,
    /// Revision at which the last viewer went.
    idle_since: u32,
    /// It is in the list of lingering cells.
    pub(super) lingers: bool,
    /// Its full content has come.
    pub(super) known: bool,
    pub(super) slots: Vec<u32>,
    pub(super) lists: Lists,
}

impl RegionView {
    /// Cells subscribed to, in order.
    pub fn subscribed(&self) -> impl Iterator<Item = u32> + '_ {
        self.cell_by_id.keys().copied()
    }

    pub(crate) fn slots_in(&self, cell: u32) -> &[u32] {
        &self.cells[cell as usize].slots
    }

    pub(crate) fn cell_id(&self, cell: u32) -> u32 {
        self.cells[cell as usize].id
    }

    /// A viewer begins to see something of the region.
    pub fn follow(&mut self) {
        self.followers += 1;
    }

    /// It does not any more.
    pub fn unfollow(&mut self) {
        self.followers -= 1;
    }

    /// Whether any viewer sees something of it.
    #[must_use]
    pub fn is_followed(&self) -> bool {
        self.followers > 0
    }

    /// A viewer wants a cell. Returns its handle for [`RegionView::release`], or `None` when there are too many cells.
    pub fn retain(&mut self, id: u32) -> Option<u32> {
        if let Some(&cell) = self.cell_by_id.get(&id) {
            self.cells[cell as usize].viewers += 1;
            return Some(cell);
        }
        if self.cell_by_id.len() >= CELLS_MAX {
            return None;
        }
        let cell = self.free_cells.pop().unwrap_or_else(|| {
            self.cells.push(Cell::default());
            self.cells.len() as u32 - 1
        });
        let entry = &mut self.cells[cell as usize];
        (entry.id, entry.viewers, entry.known) = (id, 1, false);
        self.cell_by_id.insert(id, cell);
        self.subscribe.push(id);
        Some(cell)
    }

    /// A viewer does not want a cell any more. The last one's cell stays for [`CELL_LINGER_TICKS`]: it may come back.
    pub fn release(&mut self, cell: u32) {
        let entry = &mut self.cells[cell as usize];
        entry.viewers -= 1;
        if entry.viewers == 0 {
            entry.idle_since = self.revision;
            if !std::mem::replace(&mut entry.lingers, true) {
                self.lingering.push(cell);
            }
        }
    }

    /// What the owner must be told since the last call: cells to subscribe to, cells to forget. No cell is in both.
    pub fn take_changes(&mut self) -> (Vec<u32>, Vec<u32>) {
        let mut forgotten = Vec::new();
        let mut i = 0;
        while let Some(&cell) = self.lingering.get(i) {
            let entry = &mut self.cells[cell as usize];
            let expired = self.revision.wrapping_sub(entry.idle_since) >= CELL_LINGER_TICKS;
            if entry.viewers == 0 && !expired {
                i += 1;
                continue;
            }
            entry.lingers = false;
            self.lingering.swap_remove(i);
            if self.cells[cell as usize].viewers == 0 {
                forgotten.push(self.forget(cell));
            }
        }
        // What was wanted and forgotten between two calls was never subscribed to.
        let mut subscribe = std::mem::take(&mut self.subscribe);
        subscribe.retain(|id| self.cell_by_id.contains_key(id));
        (subscribe, forgotten)
    }

    /// Drops a cell without viewers and what is in it.
    fn forget(&mut self, cell: u32) -> u32 {
        let entry = &mut self.cells[cell as usize];
        let id = entry.id;
        entry.known = false;
        entry.lists = Lists::default();
        for slot in std::mem::take(&mut entry.slots) {
            self.places[slot as usize].cell = NOWHERE;
            self.vacate(slot);
        }
        self.cell_by_id.remove(&id);
        self.free_cells.push(cell);
        id
    }

    /// Whether [`RegionView::take_changes`] has something.
    #[must_use]
    pub fn has_changes(&self) -> bool {
        let expired = |&cell: &u32| {
            let entry = &self.cells[cell as usize];
            entry.viewers > 0 || self.revision.wrapping_sub(entry.idle_since) >= CELL_LINGER_TICKS
        };
        !self.subscribe.is_empty() || self.lingering.iter().any(expired)
    }

    /// Another owner will send a new view of every cell: the old one is shown until then. Returns all cells to
    /// subscribe to.
    pub fn restart(&mut self) -> Vec<u32> {
        self.subscribe.clear();
        for cell in &mut self.cells {
            cell.known = false;
        }
        self.asked = Asked::Waits(0);
        self.chunks.restart();
        self.subscribed().collect()
    }
}
