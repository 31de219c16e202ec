//! One file for each kind of group: which groups of it a node wants, how one is opened, and what runs for it.

pub(super) mod directory;
pub(super) mod realm;
pub(super) mod region;
mod region_pieces;
pub(super) mod service;
pub(super) mod vault;
