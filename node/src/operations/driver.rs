//! The task that carries operations out, and that follows the balancer's advice.
//!
//! It runs on every node. The directory's leader proposes steps, and a region's owner hands over when it reads a move.
//! With no operation running and the balancer not automatic, the task sleeps until the record changes.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use marchland_admin::operations::describe;
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::operation_step::Step;
use marchland_proto::storage::{
    BalancerMode, DirectoryOperations, Operation, OperationOrder, OperationState, OperationStep, RegionMerge,
    RegionSplit,
};
use marchland_router_core::operation::{change_of, running_publish, running_reshapes};
use marchland_types::{NodeId, point};
use tokio::sync::watch;
use tokio::time::Instant;

use super::steps::Next;
use super::{Operations, Unanswered};
use crate::leadership::handover::move_owner;
use crate::seams::Seams;

const STEP_EVERY: Duration = Duration::from_millis(50);
const BALANCE_EVERY: Duration = Duration::from_secs(1);
/// An operation ends when one leader has waited so long in one state. It must not hold its regions for ever.
const PATIENCE: Duration = Duration::from_secs(30);
/// A full region needs about five minutes to send its land.
const LAND_PATIENCE: Duration = Duration::from_mins(15);
/// Nodes may have hundreds of megabytes to load.
const PUBLISH_PATIENCE: Duration = Duration::from_mins(2);
const PATIENCE_PER_REGION: Duration = Duration::from_millis(150);
/// A new node may have gigabytes to fetch.
const NODES_PATIENCE: Duration = Duration::from_mins(30);
/// Each look asks every node about all of its groups.
const NODES_STEP_EVERY: Duration = Duration::from_millis(250);
/// Edges without replicas ask for the roster every two seconds. They must know a new node before it owns a region.
const EDGES_KNOW_AFTER: Duration = Duration::from_millis(2_200);
/// The balancer follows advice that has stood for so long. A merge is never urgent.
const ADVICE_STANDS: Duration = Duration::from_secs(3);
const MERGE_STANDS: Duration = Duration::from_secs(15);

/// Since when this leader has seen things as they are.
#[derive(Default)]
struct Seen {
    operations: BTreeMap<(u64, OperationState), Instant>,
    advice: Option<(Change, Instant)>,
}

impl<S: Seams> Operations<S> {
    /// Runs until it is dropped.
    pub(crate) async fn run(self: Arc<Self>, mut changed: watch::Receiver<()>) {
        let mut seen = Seen::default();
        loop {
            let pause = self.turn(&mut seen).await.unwrap_or_else(|error| {
                tracing::warn!(%error, "operations are blocked");
                Some(BALANCE_EVERY)
            });
            tokio::select! {
                Ok(()) = changed.changed() => {}
                () = self.raft.pause(pause.unwrap_or_default()), if pause.is_some() => {}
                else => return,
            }
        }
    }

    /// Does what can be done now. Returns when to look again, if the record does not change before.
    async fn turn(&self, seen: &mut Seen) -> Result<Option<Duration>, Unanswered> {
        let all = self.directory.view().operations().await?;
        if let Some(roster) = &all.roster {
            self.members.registry.adopt(roster);
        }
        let balances = all.mode() == BalancerMode::Automatic;
        for operation in &all.running {
            self.hand_over(operation).await;
        }
        if self.leads() {
            seen.operations.retain(|(id, _), _| all.running.iter().any(|running| running.id == *id));
            for operation in &all.running {
                let since = seen.operations.entry((operation.id, operation.state())).or_insert_with(Instant::now);
                self.advance(operation, &all, since.elapsed()).await?;
            }
            let advice = seen.advice.take();
            if balances && all.running.is_empty() {
                seen.advice = self.balance(&all, advice).await?;
            }
        } else {
            *seen = Seen::default();
        }
        if running_publish(&all).is_some() {
            return Ok(Some(STEP_EVERY));
        }
        Ok(match running_reshapes(&all).chain(&all.running).next().map(change_of) {
            None => balances.then_some(BALANCE_EVERY),
            Some(Some(Change::Nodes(_) | Change::Replicas(_) | Change::Replica(_) | Change::Groups(_))) => {
                Some(NODES_STEP_EVERY)
            }
            Some(_) => Some(STEP_EVERY),
        })
    }

    async fn hand_over(&self, operation: &Operation) {
        if let Some(Change::Relocate(wanted)) = change_of(operation)
            && let Some(group) = self.raft.group(self.group_id(wanted.region))
            && self.regions.region(group.id()).is_some_and(|region| region.facts().owner)
            && group.heirs().iter().any(|heir| heir.node().0 == wanted.to)
        {
            point!("operation.before_hand_over");
            let reply = move_owner(&group, Some(NodeId(wanted.to))).await;
            tracing::debug!(operation = operation.id, reply.code, reply.reason, "leadership transfer requested");
        }
    }

    async fn advance(
        &self,
        operation: &Operation,
        all: &DirectoryOperations,
        waited: Duration,
    ) -> Result<(), Unanswered> {
        let prepares = operation.state() == OperationState::Preparing;
        let (patience, may_fail) = match change_of(operation) {
            Some(Change::Nodes(wanted)) if prepares && wanted.add != 0 && waited < EDGES_KNOW_AFTER => return Ok(()),
            // `upgrade.rs` takes its steps.
            Some(Change::Upgrade(_)) => return Ok(()),
            // A large world may take hours.
            Some(Change::Replicas(_) | Change::Groups(_)) => (Duration::MAX, false),
            Some(Change::Nodes(_)) if !prepares && all.placement.is_some() => (Duration::MAX, false),
            Some(Change::Nodes(_) | Change::Replica(_)) => (NODES_PATIENCE, true),
            Some(Change::Publish(_)) if prepares => (PUBLISH_PATIENCE, true),
            Some(Change::Publish(_)) => (PUBLISH_PATIENCE + PATIENCE_PER_REGION * all.regions, false),
            Some(Change::Split(RegionSplit { region, .. }) | Change::Merge(RegionMerge { region, .. }))
                if !prepares && waited > PATIENCE && self.running(region).await.is_ok_and(|it| it.sends_land) =>
            {
                (LAND_PATIENCE, false)
            }
            _ => (PATIENCE, prepares),
        };
        let is_late = waited > patience;
        let step = match self.next(operation, all).await {
            Next::Propose(step @ Step::Create(_)) => {
                self.other_rules().await.map_or(step, |why| Step::Failed(format!("{why}: finish the upgrade first")))
            }
            Next::Propose(step) => step,
            Next::Wait(_) if !is_late => return Ok(()),
            Next::Wait(what) if may_fail => {
                Step::Failed(format!("{what} after {} s: see `health`, and order it again", patience.as_secs()))
            }
            Next::Wait(what) if matches!(change_of(operation), Some(Change::Publish(_))) => {
                Step::Failed(format!("the rules are published, but {what}: see `health`. The rest follows by itself"))
            }
            Next::Wait(what) => Step::Done(format!("the map has changed, but {what}: the regions go on by themselves")),
        };
        let entry = |step| Body::Step(OperationStep { id: operation.id, step: Some(step) });
        point!("operation.before_step");
        let changed = match self.commit(entry(step)).await {
            Err(Unanswered::Refused(why)) => self.commit(entry(Step::Failed(why))).await?,
            Err(Unanswered::Unavailable(why)) if is_late => self.commit(entry(Step::Failed(why))).await?,
            changed => changed?,
        };
        point!("operation.stepped");
        if let Some(now) = changed {
            tracing::info!(operation = now.id, state = ?now.state(), note = now.note, "{}", describe(change_of(&now)));
        }
        Ok(())
    }

    /// Orders what has been advised for long enough. Returns advice that is still too young.
    async fn balance(
        &self,
        all: &DirectoryOperations,
        before: Option<(Change, Instant)>,
    ) -> Result<Option<(Change, Instant)>, Unanswered> {
        let advice = self.advice(&self.loads(&self.map().await?, all, &self.reports(false).await).await, all);
        // The best line, and the best region to move, shift with every step of the crowd.
        let (gist, stands) = match advice.change {
            None => return Ok(None),
            Some(Change::Split(_)) => (Change::Split(RegionSplit::default()), ADVICE_STANDS),
            Some(Change::Relocate(_)) => (Change::Relocate(Default::default()), ADVICE_STANDS),
            Some(change) => (change, MERGE_STANDS),
        };
        let since = before.filter(|(was, _)| *was == gist).map_or_else(Instant::now, |(_, since)| since);
        if since.elapsed() < stands {
            return Ok(Some((gist, since)));
        }
        tracing::warn!(operator = "balancer", why = advice.why, "audit: {}", describe(advice.change));
        // Two leaders that act on the same record order one operation.
        let key = format!("balancer after {}", all.last_id);
        self.order(OperationOrder {
            key,
            actor: "balancer".into(),
            reason: advice.why,
            by_balancer: true,
            change: advice.change,
            ..OperationOrder::default()
        })
        .await?;
        Ok(None)
    }
}
