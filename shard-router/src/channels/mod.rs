//! Channels: ordered messages from one group to another, each taken once.

mod ages;
pub(crate) mod cadence;
pub(crate) mod delivery;
pub(crate) mod due;
pub(crate) mod outbox;
pub(crate) mod pump;
pub(crate) mod stalls;
