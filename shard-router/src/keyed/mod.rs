//! What directory, vaults and realm share: each is a raft group whose state is records in the keyed store.

pub(crate) mod client;
pub(crate) mod group;
mod indexes;
pub(crate) mod inspect;
pub(crate) mod machine;
pub(crate) mod orders;
pub(crate) mod records;
pub(crate) mod snapshot;
pub(crate) mod view;
