#![doc = include_str!("../README.md")]

pub mod broken;
pub mod chance;
pub mod checker;
pub mod cluster;
pub mod history;
pub mod host;
pub mod load;
pub mod mishaps;
pub mod plant;
pub mod player;
pub mod power;
pub mod run;
pub mod wall;
pub mod web;
