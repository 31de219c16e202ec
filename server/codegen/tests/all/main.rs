//! Tests of the generated code.
//! One program for all of them: each further one links the whole crate again.

mod bindings;
mod codec;
mod generated;
mod sample_game;
mod scripted_game;
