//! Adds up the time that nodes report for each of a game's handlers and systems.

use std::collections::BTreeMap;

use marchland_proto::cluster::StatusReply;
use schemars::JsonSchema;
use serde::Serialize;

/// What a handler or system has cost in the last minute.
#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct HandlerTime {
    /// A route's name, or the path of a function.
    pub name: String,
    /// Of one core, on the leaders. Each further replica of a region repeats that region's part.
    pub core_percent: f64,
}

/// The most expensive come first.
pub fn handler_times<'a>(nodes: impl IntoIterator<Item = &'a StatusReply>) -> Vec<HandlerTime> {
    let mut sums = BTreeMap::<&str, f64>::new();
    for load in nodes.into_iter().flat_map(|status| &status.handlers) {
        *sums.entry(&load.name).or_default() += f64::from(load.us_per_s);
    }
    let time = |(name, us_per_s): (&str, f64)| HandlerTime { name: name.into(), core_percent: us_per_s / 1e4 };
    let mut all = Vec::from_iter(sums.into_iter().map(time));
    all.sort_by(|a, b| b.core_percent.total_cmp(&a.core_percent));
    all
}
