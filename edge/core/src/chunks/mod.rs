//! The chunks of layers: those that an owner has sent for this edge's players, and those that each client has.
//!
//! A client gets chunks only from its own region, so it collides with the same cells as its character does.

mod region;
mod stream;

pub use region::RegionChunks;
pub(crate) use stream::{ChunkStream, FrameFacts, LayersBuffer};
