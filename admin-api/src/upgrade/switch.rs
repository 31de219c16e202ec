//! The steps of an upgrade, which the directory's leader takes by asking the nodes.
//!
//! Every step may be repeated, so the next leader continues from the operation's record.

use std::time::Duration;

use futures::future::BoxFuture;
use marchland_proto::cluster::ChangeRulesRequest;
use marchland_proto::codes::Code;
use marchland_proto::storage::operation_step::Step;
use marchland_proto::storage::{Operation, OperationState, RegionUpgraded, Upgrade, UpgradeProgress};
use marchland_types::{GroupId, RegionId, WorldId};
use tokio::time::{Instant, sleep};

use super::{CHANGED_WITHIN, LOOK_AGAIN, Look, Rules, UpgradeError, request};
use crate::client::AdminCluster;

/// An election, and the 5 s for which a region may still wait because of the previous leader's order.
const ORDERED_WITHIN: Duration = Duration::from_secs(10);
const ORDER_AGAIN: Duration = Duration::from_millis(250);

/// Switches the services or the next region, and returns the step that records it.
pub fn take_step<'a>(
    cluster: &'a AdminCluster,
    world: WorldId,
    operation: &'a Operation,
    wanted: Upgrade,
) -> BoxFuture<'a, Step> {
    Box::pin(async move {
        let (rules, progress) = (Rules::from(wanted), operation.upgrade.clone().unwrap_or_default());
        if operation.state() == OperationState::Preparing {
            return match switch_services(cluster, world, rules).await {
                Ok(()) => Step::Redraw(true),
                Err(error) => Step::Failed(error.to_string()),
            };
        }
        let Some(&region) = progress.waiting.first() else { return conclude(&progress) };
        // Each further region would wait in vain too.
        if !progress.kept.is_empty() && Look::at(cluster).await.trier(GroupId::directory(world), rules).is_none() {
            return Step::Failed(format!("no reachable node has rules {rules}: start one, and upgrade again"));
        }
        Step::Upgraded(match switch_region(cluster, GroupId::region(world, RegionId(region)), wanted).await {
            Ok(still) => RegionUpgraded { region, still_ms: still.as_millis() as u64, kept_because: None },
            Err(reason) => RegionUpgraded { region, still_ms: 0, kept_because: Some(reason) },
        })
    })
}

fn conclude(progress: &UpgradeProgress) -> Step {
    let UpgradeProgress { changed, longest_still_ms, kept, .. } = progress;
    let Some(first) = kept.first() else {
        return Step::Done(format!("{changed} regions; the longest pause was {longest_still_ms} ms"));
    };
    let count: usize = kept.iter().map(|kept| kept.regions.len()).sum();
    let region = first.regions.first().unwrap_or(&0);
    Step::Failed(format!(
        "{changed} regions were upgraded, but {count} kept their old rules, such as region {region}: {}",
        first.reason
    ))
}

/// Services go first, so that they understand whatever a region with the new rules sends.
pub(super) async fn switch_services(cluster: &AdminCluster, world: WorldId, rules: Rules) -> Result<(), UpgradeError> {
    let (directory, end) = (GroupId::directory(world), Instant::now() + CHANGED_WITHIN);
    loop {
        let trier = Look::at(cluster).await.trier(directory, rules);
        let reason = match trier {
            None => "no reachable node has them".to_owned(),
            Some(at) => match cluster.nodes[at].change_rules(request(directory, rules, false)).await {
                Ok(reply) if reply.code == Code::Ok as u32 => return Ok(()),
                Ok(reply) if reply.code == Code::Unavailable as u32 => reply.reason,
                Ok(reply) => return Err(UpgradeError::Services(rules, reply.reason)),
                Err(error) => error.to_string(),
            },
        };
        if Instant::now() >= end {
            return Err(UpgradeError::Services(rules, reason));
        }
        sleep(LOOK_AGAIN).await;
    }
}

/// Has a region wait for the rules, and waits until it resumes. Returns for how long it paused, or why it has its old
/// rules.
async fn switch_region(cluster: &AdminCluster, group: GroupId, wanted: Upgrade) -> Result<Duration, String> {
    let first = pause_region(cluster, group, wanted).await;
    if first.is_ok() {
        return first;
    }
    // A node that has both sets of rules switches between them as in a publish, which keeps the behaviour.
    let rules = Look::at(cluster).await.leader(group).and_then(|leader| leader.rules.as_ref().map(Rules::from));
    if rules == Some(wanted.into()) { pause_region(cluster, group, wanted).await } else { first }
}

async fn pause_region(cluster: &AdminCluster, group: GroupId, wanted: Upgrade) -> Result<Duration, String> {
    let began = order_region(cluster, group, wanted).await?;
    while began.elapsed() < CHANGED_WITHIN {
        if let Some(outcome) = Look::at(cluster).await.outcome(group, wanted) {
            return outcome.map(|()| began.elapsed());
        }
        sleep(LOOK_AGAIN).await;
    }
    Err(format!("still waiting for the new rules after {} s", CHANGED_WITHIN.as_secs()))
}

/// Returns when the order that the region's leader has taken was sent.
async fn order_region(cluster: &AdminCluster, group: GroupId, wanted: Upgrade) -> Result<Instant, String> {
    let request = ChangeRulesRequest { behaviour: wanted.behaviour, ..request(group, wanted.into(), false) };
    let end = Instant::now() + ORDERED_WITHIN;
    loop {
        let leader = Look::at(cluster).await.node_to_order(group, wanted.into());
        let sent = Instant::now();
        let reason = match leader {
            Err(reason) => reason,
            Ok(at) => match cluster.nodes[at].change_rules(request).await {
                Ok(reply) => match Code::from_u32(reply.code) {
                    Some(Code::Ok) => return Ok(sent),
                    // A new leader takes no order for a moment.
                    Some(Code::NotLeader | Code::Unavailable) => reply.reason,
                    _ => return Err(reply.reason),
                },
                Err(error) => format!("outcome unknown: {error}"),
            },
        };
        if Instant::now() >= end {
            return Err(reason);
        }
        sleep(ORDER_AGAIN).await;
    }
}

impl Look {
    /// The position of the node that leads a region. A region must not wait for rules that none of its hosts has.
    fn node_to_order(&self, group: GroupId, rules: Rules) -> Result<usize, String> {
        if self.trier(group, rules).is_none() {
            return Err("none of its reachable hosts has the new build".into());
        }
        let leader = self.leader(group).ok_or("it has no leader")?;
        let at = self.0.iter().position(|node| node.as_ref().is_some_and(|node| node.groups.contains(leader)));
        at.ok_or_else(|| "it has no leader".into())
    }

    /// `None` while the region is paused.
    fn outcome(&self, group: GroupId, wanted: Upgrade) -> Option<Result<(), String>> {
        let leader = self.leader(group).filter(|leader| leader.owner && leader.awaited_rules.is_none())?;
        if leader.rules.as_ref().map(Rules::from) == Some(wanted.into()) && leader.behaviour.max(1) >= wanted.behaviour
        {
            return Some(Ok(()));
        }
        let refusal = self.refusal(group);
        Some(Err(refusal.unwrap_or_else(|| "no node with the new build took over the region in time".into())))
    }
}
