//! Orders an upgrade from the directory, follows it, and reads its outcome.

use std::collections::BTreeSet;

use marchland_proto::cluster::OperationPage;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{NodeState, Operation, OperationOrder, OperationState, Upgrade};
use marchland_types::{GroupId, RegionId, WorldId};
use tokio::time::sleep;

use super::{Kept, LOOK_AGAIN, Rules, UpgradeError, Upgraded};
use crate::client::AdminCluster;
use crate::operations::{self, OperateError, PAGE_MAX};

/// The version of orders that has brought upgrades.
const UPGRADES_VERSION: u32 = 11;

pub(super) async fn list(
    cluster: &AdminCluster,
    up_to: Option<u64>,
    count: u32,
) -> Result<Vec<Operation>, OperateError> {
    Ok(operations::ask(cluster, What::List(OperationPage { up_to, count, filter: None })).await?.operations)
}

/// The newest operations, newest first.
pub(super) async fn recent(cluster: &AdminCluster) -> Result<Vec<Operation>, OperateError> {
    list(cluster, None, PAGE_MAX).await
}

fn is_running(operation: &Operation) -> bool {
    matches!(operation.state(), OperationState::Preparing | OperationState::HandingOff)
}

fn upgrade_of(operation: &Operation) -> Option<Upgrade> {
    let Some(Change::Upgrade(wanted)) = operation.order.as_ref()?.change else { return None };
    Some(wanted)
}

/// The upgrade that is running, by its id.
pub(super) fn running(recent: &[Operation]) -> Option<(u64, Upgrade)> {
    recent.iter().filter(|operation| is_running(operation)).find_map(|it| Some((it.id, upgrade_of(it)?)))
}

/// The newest upgrade, by its id.
pub(super) fn newest(recent: &[Operation]) -> Option<(u64, Upgrade)> {
    recent.iter().find_map(|it| Some((it.id, upgrade_of(it)?)))
}

/// The directory checks this too, but a leader of an earlier release cannot say what is wrong.
pub(super) async fn check_releases(cluster: &AdminCluster) -> Result<(), UpgradeError> {
    let mut nodes = operations::ask(cluster, What::Nodes(true)).await?.nodes;
    nodes.retain(|node| node.answers && node.state() != NodeState::Removed && node.version < UPGRADES_VERSION);
    if nodes.is_empty() {
        return Ok(());
    }
    Err(UpgradeError::EarlierRelease(nodes.into_iter().filter_map(|node| Some(node.card?.node)).collect()))
}

/// Returns the operation's id.
pub(super) async fn order(
    cluster: &AdminCluster,
    wanted: Upgrade,
    regions: &[GroupId],
    replaced: BTreeSet<Rules>,
    reason: &str,
    recent: &[Operation],
) -> Result<u64, OperateError> {
    let order = OperationOrder {
        // Two commands that start at the same time follow one operation.
        key: format!("upgrade after {}", recent.first().map_or(0, |newest| newest.id)),
        reason: reason.to_owned(),
        change: Some(Change::Upgrade(wanted)),
        regions: regions.iter().map(|group| group.serial()).collect(),
        replaced: replaced.into_iter().map(Into::into).collect(),
        ..OperationOrder::default()
    };
    Ok(operations::order(cluster, order, false).await?.id)
}

/// Waits for an upgrade's end. `progress` is told how many of all its regions have had their turn.
pub(super) async fn follow(
    cluster: &AdminCluster,
    id: u64,
    mut progress: impl FnMut(u64, u64),
) -> Result<Operation, UpgradeError> {
    loop {
        let found = list(cluster, Some(id), 1).await?.pop().filter(|found| found.id == id);
        let operation = found.ok_or(OperateError::NoOperation(id))?;
        if operation.state() == OperationState::Cancelled {
            let changed = operation.upgrade.as_ref().map_or(0, |progress| progress.changed);
            return Err(UpgradeError::Operation(format!(
                "operation {id} was cancelled ({}) after at least {changed} regions had switched, which keep their new \
                 rules and behaviour: run the command again to finish the upgrade",
                operation.note
            )));
        }
        if !is_running(&operation) {
            return Ok(operation);
        }
        if let Some(upgrade) = &operation.upgrade {
            let kept: usize = upgrade.kept.iter().map(|kept| kept.regions.len()).sum();
            let done = u64::from(upgrade.changed) + kept as u64;
            progress(done, done + upgrade.waiting.len() as u64);
        }
        sleep(LOOK_AGAIN).await;
    }
}

impl Upgraded {
    /// Adds the outcome of an operation. The `outdated` regions had an older behaviour before it.
    pub(super) fn after(
        mut self,
        ended: Operation,
        world: WorldId,
        outdated: &BTreeSet<GroupId>,
    ) -> Result<Self, UpgradeError> {
        let behaviour = upgrade_of(&ended).unwrap_or_default().behaviour;
        let progress = ended.upgrade.unwrap_or_default();
        if progress.changed == 0 && progress.kept.is_empty() {
            return Err(UpgradeError::Operation(ended.note));
        }
        let mut raised = outdated.clone();
        let kept = progress.kept.iter().map(|kept| (&kept.regions, &kept.reason));
        for (regions, reason) in kept.chain([(&progress.waiting, &ended.note)]) {
            let reason = if reason.is_empty() { "see `health`" } else { reason.as_str() };
            for group in regions.iter().map(|region| GroupId::region(world, RegionId(*region))) {
                raised.remove(&group);
                self.kept.push(Kept { group: group.to_string(), reason: reason.to_owned() });
            }
        }
        self.changed = progress.changed.into();
        self.tried = self.changed + self.kept.len() as u64;
        self.longest_still_ms = progress.longest_still_ms;
        self.raised_behaviour = (self.changed > 0 && !raised.is_empty()).then_some(behaviour);
        self.operation = Some(ended.id);
        Ok(self)
    }
}
