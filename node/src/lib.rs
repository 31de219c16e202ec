//! One node: storage, raft groups, regions, directory and edge, put together and taken apart in order.
//!
//! ```text
//! start   cluster port → storage (data folder, log, checkpoints) → incarnation → raft → groups → edge
//! stop    what it leads is handed over, unless all stop → edge (clients are told)
//!         → groups persisted → raft → cluster port → log → data folder
//! ```
//!
//! [`Node`] is generic over its [`seams::Seams`]; what production adds (threads, HTTP, signals) is in `process.rs` and
//! `pages.rs`.

mod admin;
mod assembly;
mod backup;
mod certificates;
mod check;
mod clocks;
pub mod config;
mod cuts;
mod error;
mod facts;
mod founding;
mod front;
mod groups;
mod handover;
mod host;
mod idle_groups;
mod incarnation;
mod keeper;
mod last_backup;
mod logs;
pub mod map_report;
mod members;
mod metrics;
mod neighbours;
pub mod note;
pub mod open_files;
mod operations;
mod order;
mod pages;
pub mod play;
mod process;
mod pumps;
mod regions;
mod renewal;
pub mod revival;
mod rules;
mod rules_log;
mod scrubber;
pub mod seams;
pub mod served;
mod settings;
pub mod signals;
mod site_keys;
mod sleepers;
mod spread;
mod start;
mod walls;

pub use admin::{Metrics, NodeAdmin, Pages};
pub use assembly::Node;
pub use clocks::NodeClock;
pub use error::NodeError;
pub use handover::HandedOver;
pub use process::{NodeArgs, ServeAny, keep_files_private, main, main_any};
pub use settings::{Member, NodeSettings};
