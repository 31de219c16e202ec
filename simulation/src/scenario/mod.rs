//! What is simulated, one file each. To add one: a file here and a line in [`ALL`].

// Some shared helpers are used only by the demo game's scenarios.
#![cfg_attr(not(feature = "demo"), allow(dead_code, unused_imports))]

#[cfg(feature = "demo")]
mod accounts;
#[cfg(feature = "demo")]
mod asleep;
#[cfg(feature = "demo")]
mod borders;
mod counter;
mod echo;
#[cfg(feature = "demo")]
mod economy;
#[cfg(feature = "demo")]
mod instances;
#[cfg(feature = "demo")]
mod layers;
#[cfg(feature = "demo")]
mod level;
#[cfg(feature = "demo")]
mod lost_folder;
#[cfg(feature = "demo")]
mod maps;
#[cfg(feature = "demo")]
mod mishaps;
#[cfg(feature = "demo")]
mod odd_replica;
#[cfg(feature = "demo")]
mod owner_loses_power;
#[cfg(feature = "demo")]
mod placement;
#[cfg(feature = "demo")]
mod publish;
#[cfg(feature = "demo")]
mod rebalance;
#[cfg(feature = "demo")]
mod relays;
#[cfg(feature = "demo")]
mod rough_weather;
#[cfg(feature = "demo")]
mod services;
mod stack;
mod standard;
#[cfg(feature = "demo")]
mod strangers;
mod studio;
mod thread_leak;
#[cfg(feature = "demo")]
mod twin;
#[cfg(feature = "demo")]
mod upgrade;

use std::collections::BTreeMap;

use crate::oracle::Violation;
use crate::plan::Plan;
use crate::seed::Seed;

pub(crate) use self::studio::of_studio;

/// What a run amounts to, beside its violation.
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// Simulated time, in milliseconds.
    pub simulated_ms: u64,
    /// What took effect, with how often: faults, crash points.
    pub fired: BTreeMap<String, u64>,
    /// What happened at all, with how often: acknowledgements, boots, crash points met.
    pub sometimes: BTreeMap<String, u64>,
}

/// A scenario.
pub struct Scenario {
    /// As it stands on the command line.
    pub name: &'static str,
    /// One line on what it is for.
    pub purpose: &'static str,
    /// Draws what goes wrong from the seed: a few faults, or as many as are asked for.
    pub draw: fn(Seed, Option<usize>) -> Plan,
    /// Runs it with this plan. What happened is in the outcome even if an invariant was violated.
    pub run: fn(Seed, Plan, &mut Outcome) -> Result<(), Violation>,
    /// What must have taken effect, or happened, in a long sweep.
    pub expects: fn() -> Vec<Expected>,
}

/// Something that must have happened at least once in a sweep of this many seeds: one in which it has not proves less
/// than it says.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Expected {
    /// Its name, in [`Outcome::fired`] or [`Outcome::sometimes`].
    pub name: String,
    /// How many seeds a sweep must have at least, for its absence to mean anything.
    pub after_seeds: u64,
}

fn expected(name: &str, after_seeds: u64) -> Expected {
    Expected { name: name.to_owned(), after_seeds }
}

/// Nothing in particular is expected.
fn nothing() -> Vec<Expected> {
    Vec::new()
}

/// Every scenario; the first is the default.
// A constant would have all scenarios compiled again in each crate that names it.
pub static ALL: &[Scenario] = &[
    #[cfg(feature = "demo")]
    standard::SCENARIO,
    #[cfg(feature = "demo")]
    borders::SCENARIO,
    #[cfg(feature = "demo")]
    asleep::SCENARIO,
    #[cfg(feature = "demo")]
    owner_loses_power::SCENARIO,
    #[cfg(feature = "demo")]
    owner_loses_power::ON_LYING_DISKS,
    #[cfg(feature = "demo")]
    rough_weather::SCENARIO,
    #[cfg(feature = "demo")]
    odd_replica::SCENARIO,
    #[cfg(feature = "demo")]
    lost_folder::SCENARIO,
    #[cfg(feature = "demo")]
    mishaps::SCENARIO,
    #[cfg(feature = "demo")]
    upgrade::SCENARIO,
    #[cfg(feature = "demo")]
    publish::SCENARIO,
    #[cfg(feature = "demo")]
    rebalance::SCENARIO,
    #[cfg(feature = "demo")]
    placement::SCENARIO,
    #[cfg(feature = "demo")]
    services::SCENARIO,
    #[cfg(feature = "demo")]
    accounts::SCENARIO,
    #[cfg(feature = "demo")]
    instances::SCENARIO,
    #[cfg(feature = "demo")]
    economy::SCENARIO,
    #[cfg(feature = "demo")]
    economy::GROWTH,
    #[cfg(feature = "demo")]
    relays::SCENARIO,
    #[cfg(feature = "demo")]
    maps::SCENARIO,
    #[cfg(feature = "demo")]
    level::SCENARIO,
    #[cfg(feature = "demo")]
    layers::SCENARIO,
    #[cfg(feature = "demo")]
    strangers::SCENARIO,
    #[cfg(feature = "demo")]
    twin::SCENARIO,
    #[cfg(feature = "demo")]
    stack::tolerance::SCENARIO,
    counter::SCENARIO,
    counter::ON_LYING_DISKS,
    counter::late_replies::SCENARIO,
    counter::stalls::SCENARIO,
    echo::SCENARIO,
    thread_leak::SCENARIO,
];

/// The scenario with this name.
#[must_use]
pub fn by_name(name: &str) -> Option<&'static Scenario> {
    ALL.iter().find(|scenario| scenario.name == name)
}
