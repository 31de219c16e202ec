#![doc = include_str!("../README.md")]

mod channels;
mod directory;
mod keyed;
mod options;
mod peers;
mod realm;
mod vault;

pub use channels::delivery::{Deliver, DeliverError, PeerDelivery, Routes};
pub use channels::due::DueChannels;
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
pub use keyed::machine::at_cut::{AtCut, chunk_records, restore_records};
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
