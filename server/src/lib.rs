//! The binary's library: the commands of a server, `up`, load and measurements.
//!
//! A server runs a [`node`], which is a crate of its own: the simulator runs the same one.
//!
//! A release build does not optimise this crate: it has much code, which mostly waits. Whatever runs for each tick,
//! frame or log entry belongs in [`demo`], [`replay`] or [`marchland_load`], behind a function that is neither generic
//! nor `async`.

pub mod bench;
pub mod bots;
pub mod certs;
pub mod cli;
pub mod cluster;
pub mod command;
pub mod dev;
pub mod new;
pub mod revive;
pub mod up;

pub use marchland_demo as demo;
pub use marchland_node as node;
pub use marchland_node::{config, seams, served, signals};
pub use marchland_replay as replay;
