#![doc = include_str!("../README.md")]

mod api_key;
pub mod audit;
mod backend;
pub mod backup;
pub mod call;
pub mod client;
pub mod command;
mod events;
pub mod failed_tick;
pub mod files;
pub mod handlers;
pub mod health;
mod history;
pub mod http;
pub mod inspect;
mod kept;
pub mod leader;
pub mod map;
mod mentions;
pub mod migrate;
mod moderation;
pub mod operations;
mod operator;
pub mod profile;
pub mod relocate;
pub mod seed;
mod service;
mod service_call;
pub mod sign_in;
pub mod skip;
mod standard;
pub mod status;
mod tickets;
mod token;
pub mod upgrade;
pub mod verify;
mod webhooks;
pub mod worlds;

pub use marchland_discovery::outgoing;

pub use api_key::{ApiKey, EVENTS_SCOPE};
pub use backend::{AdminBackend, Answer, Counts, KnownNode, MemberPages, MetricNames, MintedToken, Pieces, Reconnect};
pub use service::AdminService;
pub use standard::add_standard_services;
pub use tickets::{MINUTES_MAX, Tickets};
pub use token::AdminToken;
