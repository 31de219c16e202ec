//! Stores backups in a folder or a bucket, checks them, and finds the right one. It never talks to a cluster.
//!
//! `docs/design/backups.md` explains the design. The decisions are pure functions of the manifests:
//!
//! | Decision | Made in | Carried out in |
//! |---|---|---|
//! | Which backups form one world's history | `history.rs` | `writer.rs` |
//! | Which one to restore | `selection.rs` | `choice.rs` |
//! | Which have expired | `retention.rs` | `cleanup.rs` |
//! | Which are intact | `inventory.rs` | `scrub.rs` |

mod checks;
mod checksum;
mod choice;
mod cleanup;
mod error;
mod history;
mod inventory;
mod keys;
mod manifest;
mod retention;
mod scrub;
mod selection;
mod shelf;
mod source;
mod store;
#[cfg(test)]
mod tests;
mod times;
mod writer;

pub use self::checksum::Stored;
pub use self::choice::BackupChoice;
pub use self::error::ShelfError;
pub use self::history::{Backup, History};
pub use self::inventory::Condition;
pub use self::keys::{NotPublicKey, PublicKeys, generate_key, make_key_pair};
pub use self::manifest::{Chain, FORMAT, GroupState, Manifest, Origin};
pub use self::retention::Retention;
pub use self::scrub::{Effort, Report, Scrub};
pub use self::selection::Wanted;
pub use self::shelf::{Listed, Shelf};
pub use self::source::{Fork, Member, Source, lineage_name};
pub use self::store::{BucketError, is_url, split_url};
pub use self::times::{TimeError, now_ms, parse_time, timestamp};
pub use self::writer::Writer;
