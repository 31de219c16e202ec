//! Tests of an edge.
//! One program for all of them: each further one links the whole crate again.

mod borders;
mod door;
mod hostile;
mod layers;
mod play;
mod proxies;
mod slow;
mod strangers;
mod support;
