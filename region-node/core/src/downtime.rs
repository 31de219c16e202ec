//! How long the world has been down in all, as far as a region knows.
//!
//! A region that is awake notices an outage by itself. One that sleeps, or a parked instance, compares the sum that it
//! knew with the one at its waking, and postpones its deadlines by the difference.

use marchland_types::behaviour::Change;

use crate::codec::{CodecError, Reader, Writer};
use crate::component::Component;
use crate::world::World;

/// In milliseconds.
#[derive(Clone)]
pub(crate) struct Downtime(pub(crate) u64);

impl Component for Downtime {
    const TAG: u32 = 1_000_014;
    const NAME: &'static str = "MarchlandDowntime";

    fn put(&self, out: &mut Writer) {
        out.u64(self.0);
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        input.u64().map(Self)
    }
}

impl World {
    /// The sum of the world's outages, as of the last tick that reported it.
    #[must_use]
    pub fn downtime_ms(&self) -> u64 {
        self.resource::<Downtime>().map_or(0, |downtime| downtime.0)
    }

    /// Takes the sum that an entry reports, and returns how long the world was down while this region slept.
    pub(crate) fn take_downtime(&mut self, reported_ms: Option<u64>) -> u64 {
        let Some(reported_ms) = reported_ms else { return 0 };
        let known_ms = self.downtime_ms();
        if reported_ms == known_ms || !Change::PausedDowntime.is_in(self.behaviour()) {
            return 0;
        }
        self.set_resource(Downtime(reported_ms));
        if self.state.core.asleep_until_ms.is_some() { reported_ms.saturating_sub(known_ms) } else { 0 }
    }
}

/// The time of the last tick, between an activation that has woken the region and its next tick.
#[derive(Clone)]
pub(crate) struct SleptSince(Option<u64>);

impl Component for SleptSince {
    const TAG: u32 = 1_000_015;
    const NAME: &'static str = "MarchlandSleptSince";

    fn put(&self, out: &mut Writer) {
        out.u64(self.0.unwrap_or(0));
    }

    fn take(input: &mut Reader<'_>) -> Result<Self, CodecError> {
        input.u64().map(|ms| Self((ms != 0).then_some(ms)))
    }
}

impl World {
    pub(crate) fn note_slept_since(&mut self) {
        let now_ms = self.now_ms();
        self.set_resource(SleptSince((now_ms != 0).then_some(now_ms)));
    }

    pub(crate) fn take_slept_since(&mut self) -> Option<u64> {
        let since_ms = self.resource::<SleptSince>()?.0?;
        self.set_resource(SleptSince(None));
        Some(since_ms)
    }

    /// A place that is new in this tick has not missed the turn of any periodic system.
    pub(crate) fn forget_missed_turns(&mut self) {
        self.previous_tick_ms = self.now_ms().saturating_sub(self.passed_ms);
    }
}
