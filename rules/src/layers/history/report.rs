//! The result of a revert or of its preview.

use glam::IVec2;

use crate::{Entity, Message, Rules};

/// For each outcome. The report travels with every step of its revert.
const LISTED_MAX: usize = 24;

#[derive(Message, Clone, Copy, PartialEq, Eq)]
#[message(name = "CellOutcome")]
pub(super) enum Outcome {
    /// The cell has its earlier value again.
    Restored,
    /// The player's entity is despawned.
    Removed,
    /// Another player or the game has changed the cell since.
    ChangedLater,
    /// The player's entity stays, because it holds goods.
    HoldsGoods,
    /// The player has removed or moved an entity, which is not put back.
    NotPutBack,
    /// The land or the history was busy for too long. Repeat the revert.
    Unavailable,
    /// The present rules lack the layer, or refuse the earlier value.
    Failed,
}

#[derive(Message, Clone, Default)]
#[message(name = "CellReport")]
pub(super) struct Report {
    outcomes: Vec<CellTally>,
}

#[derive(Message, Clone)]
struct CellTally {
    outcome: Outcome,
    count: u64,
    first: Vec<CellListed>,
}

#[derive(Message, Clone)]
struct CellListed {
    cell: IVec2,
    layer: String,
    /// Text, because JavaScript cannot represent every id.
    entity: Option<String>,
}

impl Report {
    /// Keeps only what was undone, which a second pass does not find again.
    pub(super) fn forget_skipped(&mut self) {
        self.outcomes.retain(|tally| matches!(tally.outcome, Outcome::Restored | Outcome::Removed));
    }

    pub(super) fn note(&mut self, rules: &Rules, outcome: Outcome, cell: IVec2, layer: u32, entity: Option<Entity>) {
        let at = self.outcomes.iter().position(|tally| tally.outcome == outcome).unwrap_or(self.outcomes.len());
        if at == self.outcomes.len() {
            self.outcomes.push(CellTally { outcome, count: 0, first: Vec::new() });
        }
        let tally = &mut self.outcomes[at];
        tally.count += 1;
        if tally.first.len() < LISTED_MAX {
            let entity = entity.map(|entity| entity.to_string());
            tally.first.push(CellListed { cell, layer: rules.layer_name(layer), entity });
        }
    }
}
