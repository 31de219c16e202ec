//! A game as a node sees it, the versions of it that were published, and what the node tells clients about it.

pub(crate) mod folder;
pub(crate) mod library;
pub(crate) mod loaded;
pub mod play;
pub mod served;
mod transfer;
mod walls;
