//! Tests of the simulation of a region.
//! One program for all of them: each further one links the whole crate again.

mod arena;
mod borders;
mod cell_steps;
mod checkpoint;
mod dead_letters;
mod deeds;
mod effects;
mod ghost_changes;
mod layers;
mod marches;
mod migrate;
mod moving_borders;
mod plots;
mod restore_midway;
mod revoke;
mod sessions;
mod still_ghosts;
mod template;
mod time;
mod upgrade;
mod whole;
