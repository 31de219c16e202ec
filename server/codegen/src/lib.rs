//! Generates code for clients, from the one place where each message is defined.
//!
//! From a game's derived schema, for `marchland generate`:
//!
//! - [`bindings`]: typed GDScript and TypeScript for the game's routes, events and components.
//!
//! From `.proto` files, with the default feature `proto`:
//!
//! - `rust`: `generated/` in `base/proto/` and in `games/frontier/`.
//! - `javascript`: `clients/web/codec.js`, a module without dependencies that reads and writes every message of the
//!   client protocol and of the demo game.
//! - [`godot`]: the same as GDScript, one script for each file.
//! - `tables`: the tables of codes and limits in `base/proto/README.md`.
//!
//! The same input always gives the same bytes, and files that are up to date are not touched. A `.proto` file with maps
//! or groups is refused.

pub mod bindings;
pub mod godot;
#[cfg(feature = "proto")]
pub mod javascript;
#[cfg(feature = "proto")]
pub mod rust;
#[cfg(feature = "proto")]
pub mod schema;
#[cfg(feature = "proto")]
pub mod tables;
mod typescript;
#[cfg(feature = "proto")]
mod workspace;

#[cfg(feature = "proto")]
pub use self::workspace::{Output, generate, stale, workspace_root};
