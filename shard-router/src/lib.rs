//! The directory and the vaults of a world as they run, and the realm that all worlds share: keyed raft groups, their
//! services, the clients of directory and realm, and the pump that delivers channels between groups.
//!
//! ```text
//! new folder ────────────────▶ DirectoryService ── RealmClient ─▶ RealmSlot ─▶ RealmService ─▶ the same
//! edge ── DirectoryClient ──▶ Directories ─▶ DirectoryService ─▶ Group::propose ─▶ raft ─▶ KeyedMachine ─▶ KeyedStore
//!         PeerDelivery ────▶ Vaults ─────▶ VaultService ──────┘                             │ posted
//!         region's owner  ◀── PeerDelivery ◀── ChannelPump (only while this replica leads) ◀┘
//! ```
//!
//! Invariants:
//!
//! - Whatever an entry changes is written in one batch with the position of the entry: a crash leaves the state of some
//!   entry, whole.
//! - A sign-in is answered from committed state. One whose outcome is unknown is tried again with the same request id,
//!   here and by the client, and takes effect once.
//! - Where a character is, is read after a barrier; the map may be older than the newest, and carries its epoch.
//! - An incarnation is issued by the realm, and recorded by the node's directory before anybody is told. A node whose
//!   data folder was lost has a new incarnation, and whoever leads a group puts the new replica into the place of the
//!   old one.
//!
//! - What a vault held at a cut is told exactly, while entries go on being applied.
//!
//! The pump knows nothing of directories: regions deliver with it, too.

mod channels;
mod directory;
mod keyed;
mod options;
mod peers;
mod realm;
mod vault;

pub use channels::delivery::{Deliver, DeliverError, PeerDelivery, Routes};
pub use channels::outbox::{KeyedOutbox, KeyedService};
pub use channels::pump::{ChannelPump, Outbox, OutboxError};
pub use directory::accounts::{Accounts, SiteKeys};
pub use directory::client::{DirectoryClient, DirectoryError};
pub use directory::server::Directories;
pub use directory::service::DirectoryService;
pub use directory::{Directory, OpenDirectoryError};
pub use keyed::group::KeyedGroup;
pub use keyed::inspect::Audited;
pub use keyed::machine::KeyedMachine;
pub use keyed::machine::at_cut::{AtCut, restore_records};
pub use keyed::orders::OrderError;
pub use keyed::records::{ReadError, Records};
pub use keyed::view::{DirectoryView, RealmView};
pub use marchland_router_core as core;
pub use options::{BadOptions, ClientOptions, DirectoryOptions, PumpOptions};
pub use peers::Peers;
pub use realm::Realm;
pub use realm::client::{RealmClient, RealmError};
pub use realm::issuer::Issuer;
pub use realm::members::keep_members;
pub use realm::registry::Registry;
pub use realm::report::report_to_realm;
pub use realm::service::{RealmService, RealmSlot};
pub use vault::Vault;
pub use vault::server::Vaults;
pub use vault::service::VaultService;
