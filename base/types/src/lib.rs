//! Ids, units and limits that every other crate shares.
//!
//! This crate depends on no other: newtypes for whatever could be mixed up, the limits of the system in one place with
//! the relations between them proved at compile time, the two seams that need no library ([`seam::Clock`], [`point!`];
//! [`planted!`] is for its tests), how text files are read ([`text`]), and how commands print ([`output`]).

pub mod areas;
#[doc(hidden)]
pub mod behaviour;
pub mod era;
pub mod exact;
pub mod grid;
pub mod headroom;
pub mod ids;
pub mod limits;
pub mod names;
pub mod output;
pub mod planted;
pub mod points;
#[doc(hidden)]
pub mod prefetch;
pub mod seam;
mod service_layout;
#[doc(hidden)]
pub mod soak;
pub mod text;

pub use era::Era;
pub use grid::{CellRect, Grid, Plot};
pub use ids::{
    AttachNumber, CellId, CharacterId, CommandSeq, CutNumber, EntityId, GroupId, GroupKind, Incarnation, ItemId,
    LogIndex, MapEpoch, MoveNumber, NodeId, Position, RegionId, ReplicaId, ReplySeq, SecretTag, SessionEpoch, Term,
    Tick, WorldId, vault_of,
};
pub use service_layout::ServiceLayout;
