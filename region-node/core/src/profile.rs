//! Adds up the time of each of a game's handlers. It is not part of the state, and no rule can read it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::{Context, Game, Region};

/// By the handler's name. A handler's time includes the hooks that it causes.
pub type HandlerTimes = BTreeMap<&'static str, Duration>;
/// Reads a monotonic clock.
pub type Stopwatch = Arc<dyn Fn() -> Duration + Send + Sync>;

#[derive(Default)]
pub(crate) struct Profile {
    /// Absent while nothing is measured, and while a handler is.
    stopwatch: Option<Stopwatch>,
    times: Vec<(&'static str, Duration)>,
}

/// A measurement that has begun.
pub struct Timing {
    stopwatch: Stopwatch,
    began: Duration,
}

impl<G: Game> Context<'_, G> {
    /// For the framework. Only some replicas measure, so the result must not affect the state.
    #[doc(hidden)]
    pub fn begin_timing(&mut self) -> Option<Timing> {
        self.world.profile.stopwatch.take().map(|stopwatch| Timing { began: stopwatch(), stopwatch })
    }

    #[doc(hidden)]
    pub fn end_timing(&mut self, handler: &'static str, timing: Option<Timing>) {
        let Some(Timing { stopwatch, began }) = timing else { return };
        self.world.profile.times.push((handler, stopwatch().saturating_sub(began)));
        self.world.profile.stopwatch = Some(stopwatch);
    }
}

impl<G: Game> Region<G> {
    /// Measures handlers until [`Region::end_profile`].
    pub fn begin_profile(&mut self, stopwatch: Stopwatch) {
        self.world.profile.stopwatch = Some(stopwatch);
    }

    /// Adds the measurements to `times`.
    pub fn end_profile(&mut self, times: &mut HandlerTimes) {
        self.world.profile.stopwatch = None;
        self.world.profile.times.drain(..).for_each(|(handler, took)| *times.entry(handler).or_default() += took);
    }
}
