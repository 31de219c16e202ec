//! How long a piece of work has waited for another region's land.

use std::time::Duration;

use marchland_region_core::World;

use crate::Message;
use crate::limits::LOAN_WAIT_MAX;

/// It adds up ticks. A deadline would pass too early when region time leaps, or in a region whose clock is ahead.
#[derive(Message, Clone, Copy)]
#[message(name = "MarchlandLandWait")]
pub(crate) struct LandWait {
    waited_ms: u64,
    /// The tick that was counted last.
    tick: u64,
}

impl LandWait {
    pub(crate) fn begin(world: &World) -> Self {
        Self { waited_ms: 0, tick: world.tick().0 }
    }

    /// Counts the running tick, unless that is done already.
    pub(crate) fn count(&mut self, world: &World) {
        if self.tick != world.tick().0 {
            self.tick = world.tick().0;
            self.waited_ms += world.passed_ms();
        }
    }

    /// Begins or continues a wait. Returns whether it can go on.
    pub(crate) fn extend(wait: &mut Option<Self>, world: &World) -> bool {
        let wait = wait.get_or_insert(Self::begin(world));
        wait.count(world);
        !wait.is_over()
    }

    pub(crate) fn duration(self) -> Duration {
        Duration::from_millis(self.waited_ms)
    }

    pub(crate) fn is_over(self) -> bool {
        self.duration() >= LOAN_WAIT_MAX
    }
}
