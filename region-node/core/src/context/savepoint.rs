//! Savepoints: a handler can undo part of its work and continue.

use super::Context;
use crate::game::Game;
use crate::inventory::Ledger;

/// A point in a running handler to which [`Context::roll_back_to`] can return.
#[derive(Debug)]
pub struct Savepoint {
    writes: usize,
    /// The counters that a handler can change. The journal does not record them.
    next_ids: [u64; 3],
    ledger: Ledger,
    outputs: [usize; 4],
    goods: usize,
    goods_read: usize,
}

impl<G: Game> Context<'_, G> {
    /// Marks the current point. It costs a few copied words, and dropping it keeps the writes.
    #[must_use]
    pub fn savepoint(&self) -> Savepoint {
        let (core, outputs) = (&self.world.state.core, &*self.outputs);
        Savepoint {
            writes: self.world.journal_len(),
            next_ids: [core.next_entity, core.next_item, core.next_timer],
            ledger: core.ledger,
            goods: outputs.goods.len(),
            goods_read: outputs.goods_read,
            outputs: [outputs.events.len(), outputs.areas.len(), outputs.posts.len(), outputs.journeys.len()],
        }
    }

    /// Undoes every write, event and message since a savepoint of the same handler.
    pub fn roll_back_to(&mut self, savepoint: Savepoint) {
        self.world.roll_back_to(savepoint.writes);
        let core = &mut self.world.state.core;
        [core.next_entity, core.next_item, core.next_timer] = savepoint.next_ids;
        core.ledger = savepoint.ledger;
        let [events, areas, posts, journeys] = savepoint.outputs;
        self.outputs.events.truncate(events);
        self.outputs.areas.truncate(areas);
        self.outputs.posts.truncate(posts);
        self.outputs.journeys.truncate(journeys);
        self.outputs.goods.truncate(savepoint.goods);
        self.outputs.goods_read = savepoint.goods_read;
    }
}
