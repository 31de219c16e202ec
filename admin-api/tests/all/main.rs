//! Tests of what operators ask of nodes.
//! One program for all of them: each further one links the whole crate again.

mod audit;
mod discovery;
mod failures;
mod fake;
mod handshakes;
mod health;
mod inspect;
mod map;
mod margins;
mod pages;
mod players;
mod relocate;
mod results;
mod roles;
mod seed;
mod skip;
mod verify;
