#![doc = include_str!("../README.md")]

pub mod bench;
pub mod checkpoint;
pub mod conformance;
pub mod disk;
pub mod doorbell;
pub mod folder;
pub mod keyed;
pub mod log;
pub mod raft_log;
pub mod shortage;

mod patience;
mod seeded;
