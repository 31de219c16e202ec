//! The binary's library: the commands of a server, `up`, load and measurements.
//!
//! A server runs a [`node`], which is a crate of its own: the simulator runs the same one.

pub mod bench;
pub mod bots;
pub mod certs;
pub mod cli;
pub mod cluster;
pub mod command;
pub mod demo;
pub mod dev;
pub mod new;
pub mod replay;
pub mod revive;
pub mod up;

pub use marchland_node as node;
pub use marchland_node::{config, seams, served, signals};
