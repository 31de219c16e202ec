//! The command line of a Marchland server: `up`, `node`, `admin`, `replay` and the other commands.
//!
//! A game's `main` calls [`command::main`]. The parts with a job of their own are separate crates, re-exported here.
//!
//! The default feature `demo` adds the demo game, the benchmarks and the `marchland` binary. Games turn it off with
//! `default-features = false`.

// The standard macros panic on a closed pipe. Use those of `marchland_types::output`.
#![cfg_attr(not(test), deny(clippy::print_stdout, clippy::print_stderr))]

#[cfg(feature = "app")]
pub mod app;
mod arguments;
pub mod bots;
pub mod certs;
#[cfg(feature = "demo")]
pub mod cli;
pub mod command;
mod completions;
#[cfg(feature = "demo")]
pub mod demo;
mod deployment;
pub mod dev;
mod fork;
#[cfg(feature = "demo")]
mod generate;
mod help;
pub mod new;
#[cfg(feature = "demo")]
mod preview;
#[cfg(feature = "app")]
mod publish;
pub mod replay;
pub mod revive;
mod schema;
#[cfg(feature = "demo")]
mod scripts;
#[cfg(feature = "demo")]
mod workload;

#[cfg(feature = "demo")]
pub use marchland_bench as bench;
pub use marchland_drill as drill;
pub use marchland_node as node;
pub use marchland_node::{config, seams, served, signals};
pub use marchland_up::{self as up, cluster};

/// The release and the commit of this build, as in `0.2.0 (abc1234)`, or only the release if the commit is unknown.
///
/// In a game, the commit is the one that its copy of Marchland came from.
pub const VERSION: &str = env!("MARCHLAND_VERSION");
