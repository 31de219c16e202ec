//! Creates regions for instances when the world's services want more of them.

use std::sync::Arc;

use marchland_proto::cluster::OperateRequest;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::codes::Code;
use marchland_proto::storage::directory_entry::Body;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{NewRegion, PoolOrder};
use marchland_router_core::operation::{REGIONS_MAX, change_of};
use marchland_router_core::placement::{self, planner};
use marchland_types::{NodeId, point};

use super::placement::upgrade_under_way;
use super::{Operate, Operations, Unanswered};
use crate::seams::Seams;

/// Regions that one entry creates. Their first elections compete with the ticks of other regions.
const AT_ONCE: u32 = 64;

impl<S: Seams> Operations<S> {
    /// Passes the wishes of this node's service groups on to the directory's leader. Runs until it is dropped.
    pub(crate) async fn ask_for_pool(self: Arc<Self>) {
        let (mut wanted, mut last_refusal) = (self.services.pool_wanted.subscribe(), String::new());
        while wanted.changed().await.is_ok() {
            let size = *wanted.borrow_and_update();
            let reply = self.answer(OperateRequest { what: Some(What::Pool(size)) }).await;
            if reply.code != Code::Ok as u32 && reply.reason != last_refusal {
                tracing::warn!(reason = reply.reason, "cannot create regions for instances");
            }
            last_refusal = reply.reason;
        }
    }

    pub(super) async fn grow_pool(&self, wanted: u32) -> Result<(), Unanswered> {
        let mut all = self.directory.view().operations().await?;
        let size = all.pool.len() as u32;
        if size >= wanted {
            return Ok(());
        }
        if all.regions >= REGIONS_MAX {
            return Err(Unanswered::Refused(format!("the world has {REGIONS_MAX} regions")));
        }
        // Without a placement, a new region could begin with a node that has left all others.
        if all.placement.is_none() && all.running.iter().any(|it| matches!(change_of(it), Some(Change::Nodes(_)))) {
            return Err(Unanswered::Unavailable("the world's nodes are being changed".into()));
        }
        let entrance = self.map().await?.entrance().region.0;
        let (looks, census) = tokio::join!(self.live_looks(), self.running(entrance));
        let model = census.map_err(Unanswered::Unavailable)?.model.unwrap_or_default();
        // A node exits when it meets a new region whose rules it lacks.
        let has_rules = self.rules().fit(model.rules_version, model.content_hash);
        if !has_rules || upgrade_under_way(&looks).is_some() {
            return Err(Unanswered::Unavailable("the nodes have different rules: finish the upgrade first".into()));
        }
        let mut regions = Vec::new();
        for region in (all.regions + 1..=REGIONS_MAX).take((wanted - size).min(AT_ONCE) as usize) {
            let mut hosts: Vec<NodeId> = self.members.active().into_iter().collect();
            if let Some(table) = &mut all.placement {
                hosts = planner::hosts_of_new(table, &self.candidates(table, &looks), self.group_id(region));
                placement::insert(table, self.group_id(region), hosts.iter().map(|host| host.0).collect());
            }
            regions.push(NewRegion { replicas: self.newest_replicas(&hosts), model: None });
        }
        if let Some(last) = regions.last_mut() {
            last.model = Some(model);
        }
        point!("pool.before_order");
        self.commit(Body::Pool(PoolOrder { size, regions })).await?;
        point!("pool.ordered");
        Ok(())
    }
}
