//! The command line of a Marchland server: `up`, `node`, `admin`, `replay` and the other commands.
//!
//! A game's `main` calls [`command::main`]. The [`node`] is a separate crate because the simulator runs it too.
//!
//! The default feature `demo` adds the demo game, the benchmarks and the `marchland` binary. Games turn it off with
//! `default-features = false`.

// These replace the standard macros in this crate, because those panic when the output is a closed pipe.
macro_rules! println {
    ($($text:tt)+) => { marchland_types::output::line(format_args!($($text)+)) };
}
macro_rules! eprintln {
    ($($text:tt)+) => { marchland_types::output::error_line(format_args!($($text)+)) };
}

mod arguments;
#[cfg(feature = "demo")]
pub mod bench;
pub mod bots;
pub mod certs;
#[cfg(feature = "demo")]
pub mod cli;
pub mod cluster;
pub mod command;
mod completions;
#[cfg(feature = "demo")]
pub mod demo;
mod deployment;
pub mod dev;
pub mod drill;
mod fork;
#[cfg(feature = "demo")]
mod generate;
#[cfg(feature = "demo")]
mod launcher;
mod name_service;
pub mod new;
pub mod replay;
pub mod revive;
mod schema;
pub mod up;

pub use marchland_node as node;
pub use marchland_node::{config, seams, served, signals};
