//! Applies the log entries of earlier releases as they did, and rewrites the records that those releases stored.

pub(crate) mod upkeep;
pub(crate) mod versions;
