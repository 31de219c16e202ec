//! Handles a replica that is sent entries from before its region's migration.
//!
//! A replica that was stopped before the others, or a new one, would replay them to catch up. It takes the migrated
//! state from a peer instead.

use std::sync::atomic::Ordering;

use marchland_raft::MachineFault;
use marchland_region_core::{Game, OutdatedLog};
use marchland_storage::disk::Disk;

use super::{RegionMachine, lock};
use crate::executor::Executor;
use crate::misfit::Misfit;

impl<G: Game, D: Disk, X: Executor> RegionMachine<G, D, X> {
    /// Returns the fault for raft, which asks the peers for a state if the replica now waits, and else stops the group.
    pub(super) async fn pass_over(&self, outdated: OutdatedLog) -> MachineFault {
        // This release gives no outdated state that still ticks, so an earlier one is running the region.
        if self.has_outdated_snapshot.load(Ordering::Relaxed) {
            return self.outlets.misfits(self.group, Misfit::Outdated(outdated));
        }
        tracing::warn!(
            group = %self.group, behaviour = outdated.behaviour,
            "the log has entries that this release cannot apply; the replica waits for a peer's migrated state"
        );
        let durable = lock(&self.durable).clone();
        if let Err(fault) = self.drop_state(outdated.rules, durable, None).await {
            return fault;
        }
        self.lacks_something();
        // The region has no other rules than this build's.
        self.outlets.rules.send_modify(|rules| rules.outgrown = false);
        self.fault(format!("the entry has {outdated}"))
    }
}
