//! A game as a node sees it, and what the node tells clients about it.

pub mod play;
pub mod served;
mod walls;
