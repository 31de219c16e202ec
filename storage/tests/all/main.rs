//! Tests of the storage.
//! One program for all of them: each further one links the whole crate again.
//!
//! Not here: `kill.rs` and `power_cut.rs`. They start processes, and say why that needs a program of their own.

mod conformance;
mod fixtures;
mod keyed_cache;
mod keyed_crash;
mod keyed_rewrite;
mod log_crash;
mod refusals;
