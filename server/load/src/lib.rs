//! The load of `marchland bots` and `marchland bench`: headless players, and the judges of what they are shown.
//!
//! Load shares the processors with the servers that it measures, so a release build optimises it. The commands in
//! `marchland-server` are not optimised. Whoever polls a future compiles it: busy ones are spawned or boxed here.

pub mod bots;
pub mod crowd;
pub mod durable;
pub mod login;
