//! Looks through everything that a world stores, for `verify`, drills and tests.

pub(crate) mod goods;
pub(crate) mod queues;
