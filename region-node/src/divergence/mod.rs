//! Keeps what players were shown true when replicas compute different states from the same log.
//!
//! **The owner's state wins.** Its entries carry its state hashes. A replica with another hash stops before that entry,
//! and takes the state of a replica that has passed it. The [`Arbiter`] does the work that needs the other voters:
//!
//! | Duty | When | What it ensures |
//! |---|---|---|
//! | `take_over` | a replica becomes the owner | it continues from the state that the previous owner published |
//! | `confirm` | own Rust runs, or replicas may diverge | a majority has a tick before it is published |
//! | `repair` | a hash in the log differs | the replica gets the right state, or the region halts |
//!
//! `docs/design/regions.md` has the reasons, and the faults that this does not cover.

mod agreement;
mod arbiter;
mod attested;
mod confirm;
mod history;
mod repair;
mod reports;
mod take_over;

pub use self::agreement::{Agreement, Duty, Mismatch};
pub use self::arbiter::{Arbiter, Voters};
pub(crate) use self::history::History;
pub use self::history::Point;
pub use self::reports::Divergences;

use marchland_proto::storage::{EntryChecks, RegionEntry, StateCheck};
use prost::Message;

/// Encodes an entry that also makes every replica check a hash.
pub(crate) fn with_check(entry: &RegionEntry, check: Option<StateCheck>) -> bytes::Bytes {
    let mut bytes = entry.encode_to_vec();
    // Protobuf merges concatenated messages.
    bytes.extend(EntryChecks { tick: None, check }.encode_to_vec());
    bytes.into()
}
