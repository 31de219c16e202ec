//! Shows the neighbours what is near their borders, and asks them for the same.

use std::time::Duration;

use marchland_proto::storage::Neighbour;
use marchland_region_core::{Game, Region, WholeBatch};
use marchland_types::limits::TICK_MS;

use super::Replica;
use super::publish::Source;
use crate::ghosts::WholePost;

/// Ticks between two showings of ghosts.
const SHOW_EVERY_TICKS: u64 = 2;
/// How long a region waits for its neighbours before it wakes without. Searches near them then fail until they answer.
const ANSWERS_WITHIN: Duration = Duration::from_millis(200);

impl<G: Game> Replica<G> {
    /// Runs after each tick, and shows ghosts ten times a second.
    pub(super) fn show_neighbours(&mut self) {
        // The clock chooses the tick, so that the ghosts of all regions share one message. A tick may be a little
        // early.
        let is_turn = (self.now)().1.is_none_or(|ms| ((ms + TICK_MS / 10) / TICK_MS).is_multiple_of(SHOW_EVERY_TICKS));
        self.unshown_ticks += 1;
        if !is_turn && self.unshown_ticks < SHOW_EVERY_TICKS {
            return;
        }
        self.unshown_ticks = 0;
        let askers = std::mem::take(&mut self.askers);
        self.post_ghosts(|region, neighbour| match region.ghosts_for(neighbour) {
            None if askers.contains(&neighbour.group) => Some(region.answer_to(neighbour)),
            batch => batch,
        });
    }

    fn post_ghosts(&mut self, batch_for: impl Fn(&Region<G>, &Neighbour) -> Option<WholeBatch>) {
        let mut players = None;
        for neighbour in self.region.neighbours() {
            if let Some(ghosts) = batch_for(&self.region, neighbour) {
                let players = players.get_or_insert_with(|| self.hub.players(&Source(&self.region))).clone();
                self.ghosts.put(WholePost { to_group: neighbour.group, ghosts, players });
            }
        }
    }

    pub(crate) fn answer_neighbour(&mut self, asker: u64) {
        if !self.is_owner() || !self.region.neighbours().any(|neighbour| neighbour.group == asker) {
            return;
        }
        // A state that a majority has not confirmed must not leave the region.
        if self.hold.is_some() {
            self.askers.insert(asker);
            return;
        }
        self.post_ghosts(|region, neighbour| (neighbour.group == asker).then(|| region.answer_to(neighbour)));
    }

    /// Whether a sleeping region may tick now. Its first tick runs the timers and systems that were due, and these need
    /// ghosts.
    pub(super) fn has_heard_neighbours(&mut self, now: Duration) -> bool {
        let is_unknown = |neighbour: &Neighbour| self.region.asks(neighbour, u64::MAX);
        if self.asked_at.is_none() && self.region.neighbours().any(is_unknown) {
            self.outlets.ghosts.await_answers();
            self.post_ghosts(|region, neighbour| {
                let mut whole = region.answer_to(neighbour);
                whole.batch.asks = true;
                Some(whole)
            });
            self.asked_at = Some(now);
        }
        self.asked_at.is_none_or(|at| now >= at + ANSWERS_WITHIN)
            || self.region.neighbours().all(|neighbour| self.outlets.ghosts.has(neighbour.group))
    }
}
