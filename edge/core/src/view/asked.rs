//! Decides which ticks are shown after the edge has requested a region's full state again.
//!
//! ```text
//!  edge   ── all cells ──────────────────────────>              owner
//!         <── tick 1255, says that it owns the region ──         what it has applied, and nothing of it
//!         <── tick 1256, every cell in full ────────────         the answer
//! ```
//!
//! Batches that arrive between request and response lack the state that the edge is missing. A frame built from one
//! would show players all entities at stale positions.

use super::RegionView;

/// Ticks that an answer is waited for. An owner answers with its next one; one that does not give a cell in full is of
/// another build, and what it says is better than nothing.
const TICKS_MAX: u32 = 8;

/// Whether an answer is awaited.
#[derive(Clone, Copy, Debug, Default)]
pub(super) enum Asked {
    /// All that there is, is known.
    #[default]
    Answered,
    /// So many ticks came since that were not the answer.
    Waits(u32),
}

impl RegionView {
    /// Whether its entities may be older than its newest tick.
    pub(crate) fn awaits_state(&self) -> bool {
        matches!(self.asked, Asked::Waits(_))
    }

    /// Whether all that is shown of the region is of the newest tick.
    pub(super) fn is_whole(&mut self) -> bool {
        let Asked::Waits(ticks) = self.asked else { return true };
        self.asked = if self.has_answer() || ticks >= TICKS_MAX { Asked::Answered } else { Asked::Waits(ticks + 1) };
        matches!(self.asked, Asked::Answered)
    }

    /// Whether the owner has sent the cells that the edge last asked it for.
    pub(super) fn has_answer(&self) -> bool {
        let cells = || self.cell_by_id.values().map(|&cell| &self.cells[cell as usize]);
        let is_answered = cells().next().is_none() || cells().any(|cell| cell.known);
        // A cell that was wanted after the question has its own answer, and shows nobody until then.
        is_answered && cells().all(|cell| cell.known || cell.slots.is_empty())
    }
}
