//! The algorithms of `AStar2D`, `AStar3D` and `AStarGrid2D`. Among paths of the same cost, they find Godot's.
//!
//! A search only reads its graph or grid, and its time and memory follow the points that it visits.

pub(crate) mod graph;
pub(crate) mod grid;
mod jumps;
mod queue;
pub(crate) mod search;
