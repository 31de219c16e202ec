//! Whether a node serves its players, and whether a world is well: one judge for `/readyz`, `marchland admin health`,
//! the page of a node and `up`.
//!
//! Pure: [`facts`] go in, [`Finding`]s come out, each with its cause and its remedy in words.
//!
//! - [`judge_node`]: what one node knows of itself.
//! - [`judge_world`]: what all nodes said, and which of them said nothing.
//! - [`judge_stop`]: whether a node can stop now.
//!
//! **Invariant:** a fact that nobody knows leads to no finding. It is an `Option`, or [`facts::Seen::Unknown`], and
//! never a zero.

pub(crate) mod backups;
mod callers;
mod divergence;
pub mod facts;
mod finding;
mod judge;
mod kept;
mod lineage;
mod quorums;
mod rejection;
mod results;
mod stop;
mod world;

pub use self::backups::{BackupSetting, CheckedBackups};
pub use divergence::{Divergence, Executables, LikelyCause};
pub(crate) use finding::time;
pub use finding::{Certificate, Finding, Groups, Level};
pub use judge::{
    CERTIFICATE_SOON, CLOCK_OFF, LAG_MAX_ENTRIES, MAJORITY_WITHIN, REACHED_WITHIN, TICK_WITHIN, UNSERVED_WITHIN,
    is_served, judge_node,
};
pub use kept::KeptMessages;
pub use lineage::{Lineages, Refusal};
pub use rejection::Rejection;
pub use results::Queue;
pub use stop::{Obstacle, StopCheck, judge_stop};
pub(crate) use world::judge_world_as;
pub use world::{NodeWord, Told, WorldHealth, judge_world};
