//! Tests of the demo world's rules.
//! One program for all of them: each further one links the whole crate again.
//!
//! Not here: `simulated/`, which forks a process for each seed and must have no other thread.

mod animals;
mod instances;
mod leaderboard;
mod restore_midway;
mod rules;
mod village;
