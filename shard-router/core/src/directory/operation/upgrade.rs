//! The entries that record how far an upgrade has come.
//!
//! ```text
//! order ─▶ preparing (the services switch) ── redraw ─▶ handing off ── upgraded, for each region ── done, failed
//! ```
//!
//! An upgrade can be cancelled at any time. The services and the regions then keep the rules that they have.

use marchland_proto::storage::{KeptRegions, Operation, RegionUpgraded, UpgradeProgress};

use super::refused;
use crate::group::Abort;
use crate::operation::Objection;
use crate::txn::Txn;

/// With the numbers of all regions, the reasons must fit into one record.
pub(super) const REASONS_MAX: usize = 8;
pub(super) const REASON_MAX_BYTES: usize = 600;

pub(super) fn begin(txn: &Txn<'_>, operation: &mut Operation) -> Result<(), Abort> {
    // A replica of release 0.2.0 refuses the order too.
    if !txn.reserves_names()? {
        return Err(refused(Objection::MixedReleases));
    }
    let waiting = std::mem::take(&mut operation.order.get_or_insert_default().regions);
    operation.upgrade = Some(UpgradeProgress { waiting, ..UpgradeProgress::default() });
    Ok(())
}

/// Ignores a region whose turn it is not, because a step may be committed twice.
pub(super) fn end_turn(operation: &mut Operation, turn: RegionUpgraded) {
    let progress = operation.upgrade.get_or_insert_default();
    if progress.waiting.first() != Some(&turn.region) {
        return;
    }
    progress.waiting.remove(0);
    let Some(mut reason) = turn.kept_because else {
        progress.changed += 1;
        progress.longest_still_ms = progress.longest_still_ms.max(turn.still_ms);
        return;
    };
    reason.truncate(reason.floor_char_boundary(REASON_MAX_BYTES));
    if progress.kept.len() >= REASONS_MAX && progress.kept.iter().all(|kept| kept.reason != reason) {
        reason.clear();
    }
    match progress.kept.iter_mut().find(|kept| kept.reason == reason) {
        Some(kept) => kept.regions.push(turn.region),
        None => progress.kept.push(KeptRegions { regions: vec![turn.region], reason }),
    }
}
