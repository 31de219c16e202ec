//! The command line of a Marchland server: `up`, `node`, `admin`, `replay` and the other commands.
//!
//! This crate is internal. A game depends only on `marchland`, whose `App::run` calls it. The parts with a job of their
//! own are separate crates, which are re-exported here for Marchland's tests.
//!
//! The features `demo`, `tools` and `bench` add the demo world, the `marchland` binary and its benchmarks. They are on
//! by default, and the crate `marchland` turns them off.

// The standard macros panic on a closed pipe. Use those of `marchland_types::output`.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

#[cfg(feature = "app")]
pub mod app;
mod arguments;
pub mod bots;
pub mod certs;
#[cfg(feature = "tools")]
pub mod cli;
pub mod command;
mod completions;
#[cfg(feature = "debugger")]
mod debugger;
#[cfg(feature = "demo")]
pub mod demo;
mod deployment;
pub mod dev;
mod fork;
#[cfg(feature = "tools")]
mod generate;
mod help;
#[cfg(feature = "tools")]
mod names;
#[cfg(feature = "tools")]
pub mod new;
#[cfg(feature = "demo")]
mod preview;
#[cfg(feature = "app")]
mod publish;
pub mod replay;
pub mod revive;
mod schema;
#[cfg(feature = "tools")]
mod scripts;
#[cfg(feature = "tools")]
mod time_zones;
#[cfg(feature = "bench")]
mod workload;

#[cfg(feature = "bench")]
#[doc(hidden)]
pub use marchland_bench as bench;
#[doc(hidden)]
pub use marchland_drill as drill;
#[doc(hidden)]
pub use marchland_node as node;
#[doc(hidden)]
pub use marchland_node::{config, seams, served, signals};
#[doc(hidden)]
pub use marchland_up::{self as up, cluster};

/// The release and the commit of this build, as in `0.2.0 (abc1234)`, or only the release if the commit is unknown.
///
/// In a game, the commit is the one that its copy of Marchland came from.
pub const VERSION: &str = env!("MARCHLAND_VERSION");
