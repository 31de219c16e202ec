//! Land that players dig, build on and farm. `docs/layers.md` is the manual.
//!
//! A layer is a grid of values of one stored type. The engine stores, sends and moves their bytes, and this module
//! gives them their type. A write to a cell that another region holds fails its handler with
//! [`Error::Elsewhere`](crate::Error::Elsewhere). The region then borrows that land, and the handler runs again.
//!
//! | File | Job |
//! |---|---|
//! | `rect.rs`, `chunk.rs` | a rectangle of cells, and the part of a layer that a generator fills |
//! | `catalogue.rs` | the layers and movers of a game, as the engine gets them |
//! | `setup.rs`, `checks.rs` | [`App::layer`](crate::App::layer), and its mistakes |
//! | `values.rs` | what clients see of a value, and what it blocks |
//! | `source.rs` | the first values of a chunk: from a generator, and from the map's tiles |
//! | `ctx.rs` | what a handler can do with cells |
//! | `edits.rs` | the edits of a transaction, and the land that it lacks |
//! | `isolation.rs` | when a handler may rely on copies of other regions' land |
//! | `occupants.rs` | an entity that is moved takes its cells along |
//! | `history/` | which player has changed a cell, and reverts |
//! | `postponed.rs` | periodic systems and hooks that wait for land |
//!
//! Calls wait in `rules/waiting_calls.rs`. Timers, messages and tasks wait in their usual queues. `patch/layers.rs`
//! compares the layers of two versions of a game.

pub(crate) mod catalogue;
mod checks;
pub(crate) mod chunk;
mod ctx;
pub(crate) mod edits;
pub(crate) mod history;
pub(crate) mod isolation;
pub(crate) mod occupants;
pub(crate) mod postponed;
mod rect;
mod setup;
mod source;
mod values;

pub use self::chunk::{Chunk, Tile};
pub use self::rect::IRect;
pub use self::setup::Layer;
