#![doc = include_str!("../README.md")]

pub mod broken;
pub mod cluster;
pub mod host;
pub mod load;
mod nemesis;
pub mod plant;
pub mod power;
pub mod run;
pub mod runner;
mod testbed;
pub mod wall;
pub mod web;
mod workload;
