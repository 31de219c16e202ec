//! What operators and scripts see of a cluster: the admin service, the pages of a node, and the clients of both. The
//! command line is in `marchland-admin-commands`.
//!
//! - [`AdminBackend`]: what a node can tell about itself. The server implements it; everything here is built on it
//!   alone.
//! - [`AdminService`]: the gRPC service. Callers prove the role `admin` by certificate and carry the token.
//! - [`http`]: health, metrics, dashboard, the browser client, and operations as JSON.
//! - [`operations`]: changes of regions, nodes and the balancer, as operators order and see them.
//! - [`backup`]: one cut of a whole world, in a folder.
//! - [`health`]: whether a node serves its players, and whether a world is well. Pure.
//! - [`client`]: asks the nodes of a cluster, as operators' tools do.
//! - [`verify`]: whether replicas agree and no item is missing or doubled; [`verify::judge`] is pure.
//! - [`seed`]: many characters at once.
//! - [`upgrade`]: other rules for a world that runs.
//! - [`map`]: which ground each region has, and how borders are moved.
//!
//! This crate never changes a region directly. It asks a region's group to commit only cuts and orders to skip an
//! entry. On request, the group itself changes the region's owner, and the directory changes its ground.

mod backend;
pub mod backup;
pub mod client;
pub mod command;
pub mod health;
pub mod http;
pub mod leader;
pub mod map;
pub mod operations;
mod operator;
pub mod relocate;
pub mod seed;
mod service;
pub mod skip;
mod standard;
pub mod status;
mod tickets;
mod token;
pub mod upgrade;
pub mod verify;

pub use backend::{AdminBackend, Answer, MemberPages, MetricNames, MintedToken, Pieces};
pub use service::AdminService;
pub use standard::add_standard_services;
pub use tickets::{MINUTES_MAX, Tickets};
pub use token::AdminToken;
