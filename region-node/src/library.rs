//! Where a replica finds rules that were published to its world.

use std::any::Any;
use std::sync::Arc;

use marchland_raft::BoxFuture;
use marchland_region_core::RulesId;

/// An `Arc<G>`, with the type of the replica's own game.
pub type AnyRules = Arc<dyn Any + Send + Sync>;

/// The versions of a game that a node can build.
pub trait RulesLibrary: Send + Sync {
    /// The newest rules that this node has of those that were published, or else those of its build.
    fn current(&self) -> (RulesId, Option<AnyRules>);

    /// Whether the world is known to run published rules. A replica that lacks its region's rules then waits.
    fn has_published(&self) -> bool;

    /// Returns rules that are in memory.
    fn loaded(&self, rules: RulesId) -> Option<AnyRules>;

    /// Builds rules, from a peer's files if necessary. `None` if no reachable node has them, or if this build makes
    /// other rules of their files.
    fn find(&self, rules: RulesId) -> BoxFuture<'_, Option<AnyRules>>;
}
