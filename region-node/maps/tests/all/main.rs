//! Tests of the loader: maps are written as Tiled and people save them, and damaged as they come to be.

mod bounds;
mod capsules;
mod encodings;
mod faults;
mod json;
mod levels;
mod meaning;
mod tiles;
mod walls;
mod writer;
