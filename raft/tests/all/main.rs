//! Tests of groups on several nodes.
//! One program for all of them: each further one links the whole crate again.

mod cluster;
mod exits;
mod halt;
mod probe;
mod reads;
mod refusals;
mod rest;
mod stall;
mod support;
mod timers;
mod turns;
mod upkeep;
mod waiting;
