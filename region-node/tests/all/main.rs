//! Tests of a region's replica.
//! One program for all of them: each further one links the whole crate again.

mod edges;
mod history;
mod hold;
mod land;
mod replica;
mod rules;
mod time;
