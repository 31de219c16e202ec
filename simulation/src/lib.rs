#![doc = include_str!("../README.md")]

// The derives refer to `::marchland`.
#[cfg(feature = "demo")]
extern crate marchland_rules as marchland;

pub mod director;
pub mod disk;
pub mod executor;
pub mod fact;
pub mod fault;
pub mod hardware;
pub mod interpose;
pub mod invariant;
pub mod level;
pub mod machine;
pub mod net;
pub mod oracle;
pub mod orders;
pub mod panics;
pub mod plan;
pub mod planted;
pub mod point;
pub mod process;
pub mod report;
pub mod run;
mod runtime;
pub mod scenario;
pub mod seams;
pub mod seed;
pub mod shrink;
pub mod studio;
pub mod sweep;
pub mod trace;
mod wire;
pub mod world;
pub mod world_kind;
