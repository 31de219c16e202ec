//! What a region's ticks cost on this node, for the balancer. No part of the replicated state.

use std::time::Duration;

/// Averages reach back about so many ticks.
const TICKS: u64 = 32;

/// Moving averages over the last ticks, and a counter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// Time to apply a tick.
    pub step_us: u32,
    /// Size of a tick's log entry.
    pub entry_bytes: u32,
    /// Entities that were handed off since this replica was opened.
    pub handoffs: u64,
}

impl Usage {
    pub(crate) fn tick(&mut self, took: Duration, entry_bytes: usize, handoffs: usize) {
        let blend =
            |average: u32, new: u64| ((u64::from(average) * (TICKS - 1) + new.min(u32::MAX.into())) / TICKS) as u32;
        self.step_us = blend(self.step_us, took.as_micros() as u64);
        self.entry_bytes = blend(self.entry_bytes, entry_bytes as u64);
        self.handoffs += handoffs as u64;
    }
}
