//! The demo world, which `marchland up` runs. The template for a game of your own is `games/meadow`.
//!
//! ```
//! use frontier::{Features, Frontier, map_parameters};
//!
//! let rules = Features::default().app(Frontier::new()?, map_parameters()).build()?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! What to look at, in this order:
//!
//! - `features.rs`: builds the `App` from the plugins below;
//! - [`economy`]: a bag, a vendor, trade, mail, a market and guild banks;
//! - [`social`]: chat, groups, a leaderboard, and calls for a website;
//! - [`instances`]: a cave, an arena and a house;
//! - [`movement`]: a sprint, a dash, a door, and an inn on a map of its own;
//! - `tests/simulated/`: the game on a failing cluster, with its invariants;
//! - `classic/`: the map, ore and animals, which are frozen because stored logs replay through them.
//!
//! Rules are functions of the state. They must not read a clock, draw random numbers of their own, read files or
//! iterate over a `HashMap`, because three replicas run them and must agree exactly. `clippy.toml` forbids these.

// The derives refer to `::marchland`.
extern crate marchland_rules as marchland;

mod classic;
pub mod economy;
mod features;
pub mod instances;
pub mod movement;
pub mod social;

pub use crate::classic::*;
pub use crate::features::{Features, NeedsSocial};
