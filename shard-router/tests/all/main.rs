//! Tests of directory, vaults and realm.
//! One program for all of them: each further one links the whole crate again.

mod busy;
mod cluster;
mod costs;
mod delivery;
mod machine;
mod pump;
mod realm;
mod service;
mod support;
mod vault;
