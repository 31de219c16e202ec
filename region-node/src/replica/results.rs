//! Measures what players get from a region, for health checks. None of it is part of the replicated state.

use std::time::Duration;

use marchland_region_core::Game;

use super::Replica;
use crate::pace::{TICK, WATCHED};
use crate::rate::window::TickWindow;

/// Reading the time of a line decodes a whole message.
const READ_LEDGER_EVERY: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct Results {
    pub(super) ticks: TickWindow,
    /// How long the oldest unsent line has waited for the ledger.
    pub(super) ledger_wait: Option<Duration>,
    ledger_read_at: Duration,
}

impl<G: Game> Replica<G> {
    /// Call it after each entry.
    pub(super) fn measure_results(&mut self) {
        if self.region.asleep_until_ms().is_some() {
            self.results = Results::default();
            return;
        }
        if self.effects.tick.is_none() {
            return;
        }
        let now = (self.now)().0;
        // The owner also ticks at full rate when it expects players, which the other replicas cannot know.
        let is_only_watched = self.may_sleep() && self.region.world().session_count() == 0;
        self.results.ticks.tick(now, if is_only_watched { WATCHED } else { TICK });
        if !self.is_owner() {
            self.results.ledger_wait = None;
        } else if now >= self.results.ledger_read_at + READ_LEDGER_EVERY {
            self.results.ledger_read_at = now;
            self.results.ledger_wait = self.ledger_wait(now);
        }
    }

    fn ledger_wait(&self, now: Duration) -> Option<Duration> {
        let since_ms = self.region.game().unsent_since_ms(self.region.world())?;
        let age = Duration::from_millis(self.region.now_ms().saturating_sub(since_ms));
        // Region time leaps after an outage, which says nothing about the ledger.
        Some(age.min(now.saturating_sub(self.owner_since)))
    }
}
