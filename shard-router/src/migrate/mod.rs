//! Reads the records that earlier releases stored in a directory.

pub(crate) mod stored_names;
mod upkeep;
