//! Raises a world's directory, and rewrites the records that earlier releases have stored in it.
//!
//! | Step | When |
//! |---|---|
//! | raise it to [`OLDEST_ORDERS_VERSION`] | at once, because every admitted node knows that version |
//! | index its names | then, in the background |
//! | enable [`ORDERS_VERSION`] | once all nodes know it, and the world can no longer go back to the previous release |
//! | remove names from its audit log | then, in the background |
//!
//! The order of an upgrade enables that version itself, because it needs it. A new world takes the same steps, so that
//! its first entries are those that the previous release would write.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use marchland_accounts::{Api, Problem};
use marchland_admin::migrate::Redactor;
use marchland_proto::cluster::operations_client::OperationsClient;
use marchland_proto::cluster::{OperateRequest, StatusRequest};
use marchland_proto::net::ClusterClient;
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::{CharacterOrder, Operation, UpkeepOrder, character_order};
use marchland_router_core::operation::{OLDEST_ORDERS_VERSION, ORDERS_VERSION};
use tokio::time::{Instant, sleep, timeout};

use super::{ANSWER_WITHIN, Operations, Unanswered};
use crate::seams::Seams;

/// Between two steps, to leave the directory time for sign-ins.
const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_secs(1);
/// Audit records that one entry rewrites.
const REDACTED_AT_ONCE: usize = 64;

enum Progress {
    Done,
    Advanced,
    Waiting,
}

impl<S: Seams> Operations<S> {
    /// Returns when nothing is left to do. Only the directory's leader does anything.
    pub(crate) async fn migrate_directory(&self, api: &Arc<Api>) {
        let started = Instant::now();
        loop {
            // Often at first, so that a new world is raised before its first players come.
            let mut pause = started.elapsed() / 50;
            match self.take_migration_step(api).await {
                Ok(Progress::Done) => return,
                Ok(Progress::Advanced) => pause = PAUSE_MIN,
                Ok(Progress::Waiting) => {}
                Err(why) => tracing::debug!(%why, "cannot migrate the directory yet"),
            }
            sleep(pause.clamp(PAUSE_MIN, PAUSE_MAX)).await;
        }
    }

    async fn take_migration_step(&self, api: &Arc<Api>) -> Result<Progress, Unanswered> {
        let upkeep = self.directory.upkeep().await?.unwrap_or_default();
        if upkeep.is_redacted {
            return Ok(Progress::Done);
        }
        if !self.leads() {
            return Ok(Progress::Waiting);
        }
        self.raise_directory().await?;
        let order = if !upkeep.is_migrated {
            self.directory.migration(&upkeep).await?
        } else if upkeep.reserves_names {
            self.redact_audit_log(api).await?;
            UpkeepOrder { is_redacted: true, ..UpkeepOrder::default() }
        } else if self.is_upgraded().await && self.all_nodes_know(ORDERS_VERSION).await {
            UpkeepOrder { reserves_names: true, ..UpkeepOrder::default() }
        } else {
            return Ok(Progress::Waiting);
        };
        self.commit(Body::Upkeep(order)).await?;
        Ok(Progress::Advanced)
    }

    /// Does nothing if it is raised. Nodes of the previous release apply both entries in the same way.
    pub(super) async fn raise_directory(&self) -> Result<(), Unanswered> {
        if self.directory.upkeep().await?.is_none() {
            // The genesis would overwrite the version.
            self.map().await?;
            self.commit(Body::Upkeep(UpkeepOrder::default())).await?;
        }
        if self.directory.view().orders_version().await? < OLDEST_ORDERS_VERSION {
            // An empty errand has no other effect.
            let what = Some(character_order::What::Errand(Bytes::new()));
            self.commit(Body::Characters(CharacterOrder { what, ..CharacterOrder::default() })).await?;
        }
        Ok(())
    }

    /// Whether a region runs this build's behaviour, which the previous release cannot.
    async fn is_upgraded(&self) -> bool {
        let (newest, regions) = (self.library.current().behaviour, self.regions.regions());
        if !regions.is_empty() || !self.members.is_placed() {
            return regions.iter().any(|region| region.rules().borrow().behaviour >= newest);
        }
        for node in self.others() {
            let Some(address) = self.members.reached_at(node) else { continue };
            let mut client = OperationsClient::over(self.peers.channel(node, &address));
            if let Ok(Ok(status)) = timeout(ANSWER_WITHIN, client.status(StatusRequest {})).await
                && status.get_ref().groups.iter().any(|replica| replica.behaviour >= newest)
            {
                return true;
            }
        }
        false
    }

    /// A replica would ignore the fields that it does not know, and store something else than the others.
    pub(super) async fn all_nodes_know(&self, version: u32) -> bool {
        for node in self.others() {
            if !self.ask(node, OperateRequest::default()).await.is_ok_and(|reply| reply.version >= version) {
                return false;
            }
        }
        true
    }

    async fn redact_audit_log(&self, api: &Arc<Api>) -> Result<(), Unanswered> {
        let unavailable = |problem: Problem| Unanswered::Unavailable(problem.error);
        let view = self.directory.view();
        let last_id = view.operations().await?.last_id;
        let mut redactor = Redactor::new(api.clone());
        let mut up_to = last_id;
        while up_to > 0 {
            for operation in self.next_operations(&mut up_to).await? {
                redactor.learn(&operation).await.map_err(unavailable)?;
            }
        }
        up_to = last_id;
        while up_to > 0 {
            let mut redacted = Vec::new();
            for operation in self.next_operations(&mut up_to).await? {
                redacted.extend(redactor.redact(&operation).await.map_err(unavailable)?);
            }
            if !redacted.is_empty() {
                self.commit(Body::Upkeep(UpkeepOrder { redacted, ..UpkeepOrder::default() })).await?;
            }
        }
        Ok(())
    }

    /// A page of operations, newest first. Moves `up_to` below it, or to 0 after the oldest.
    async fn next_operations(&self, up_to: &mut u64) -> Result<Vec<Operation>, Unanswered> {
        let ids = self.directory.view().operation_ids(*up_to, REDACTED_AT_ONCE).await?;
        *up_to = ids.last().map_or(0, |oldest| oldest - 1);
        let mut page = Vec::new();
        for id in ids {
            page.extend(self.directory.view().operation(id).await?);
        }
        Ok(page)
    }
}
