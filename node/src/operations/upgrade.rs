//! Carries out an upgrade on the directory's leader, which may itself have the old rules.
//!
//! A step pauses a region for up to seconds, so this task is separate from the one that drives the other operations.

use std::sync::{Arc, Weak};
use std::time::Duration;

use marchland_admin::AdminBackend;
use marchland_admin::client::AdminCluster;
use marchland_admin::upgrade::switch::take_step;
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::{DirectoryOperations, Operation, OperationState, OperationStep, UpkeepOrder};
use marchland_router_core::operation::{ORDERS_VERSION, Objection, running_publish, running_upgrade};
use marchland_types::point;
use tokio::sync::watch;

use super::{Operations, Unanswered};
use crate::seams::Seams;

/// How soon a node that has become the leader continues an upgrade.
const LOOK_EVERY: Duration = Duration::from_millis(100);

/// What an upgrade is doing, for operators.
pub(super) fn describe_progress(operation: &Operation, all: &DirectoryOperations) -> String {
    if let Some((id, _)) = running_publish(all) {
        return format!("operation {id} is still publishing");
    }
    let waiting = operation.upgrade.as_ref().map_or(0, |progress| progress.waiting.len());
    match operation.state() {
        OperationState::Preparing => "the services are switching".into(),
        _ => format!("{waiting} regions have not switched yet"),
    }
}

impl<S: Seams> Operations<S> {
    /// Runs until it is dropped.
    pub(crate) async fn run_upgrades(self: Arc<Self>, admin: Weak<dyn AdminBackend>, mut changed: watch::Receiver<()>) {
        loop {
            let is_running = self.advance_upgrade(&admin).await.unwrap_or_else(|error| {
                tracing::debug!(%error, "the upgrade cannot continue yet");
                true
            });
            tokio::select! {
                biased;
                Ok(()) = changed.changed() => {}
                () = self.raft.pause(LOOK_EVERY), if is_running => {}
                else => return,
            }
        }
    }

    /// Takes one step if this node leads. Returns whether an upgrade was running.
    async fn advance_upgrade(&self, admin: &Weak<dyn AdminBackend>) -> Result<bool, Unanswered> {
        if running_upgrade(&self.directory.view().operations().await?).is_none() {
            return Ok(false);
        }
        // A new or deposed leader may not know yet that the upgrade was cancelled.
        if !self.leads() || self.directory.group().read_barrier().await.is_err() {
            return Ok(true);
        }
        let all = self.directory.view().operations().await?;
        let (Some((operation, wanted)), Some(admin)) = (running_upgrade(&all), admin.upgrade()) else {
            return Ok(false);
        };
        // A publish would undo the upgrade. It ends within minutes, even if its regions cannot switch.
        if running_publish(&all).is_some() {
            return Ok(true);
        }
        let cluster = AdminCluster::of_node(&admin, "");
        let step = take_step(&cluster, self.directory.world(), operation, wanted).await;
        point!("upgrade.before_step");
        let now = self.commit(Body::Step(OperationStep { id: operation.id, step: Some(step) })).await?;
        if let Some(now) = now
            && now.state() != operation.state()
        {
            tracing::info!(operation = now.id, state = ?now.state(), note = now.note, "upgrade");
        }
        Ok(true)
    }

    /// An upgrade needs the newest orders. The previous release cannot run the world after it anyway.
    pub(super) async fn enable_upgrades(&self) -> Result<(), Unanswered> {
        if self.directory.upkeep().await?.is_some_and(|upkeep| upkeep.reserves_names) {
            return Ok(());
        }
        if !self.all_nodes_know(ORDERS_VERSION).await {
            return Err(Objection::MixedReleases.into());
        }
        self.raise_directory().await?;
        self.commit(Body::Upkeep(UpkeepOrder { reserves_names: true, ..UpkeepOrder::default() })).await.map(drop)
    }
}
