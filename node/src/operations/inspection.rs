//! Connects the inspector to this node's regions, peers and services.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use marchland_admin::Answer;
use marchland_admin::health::MAJORITY_WITHIN;
use marchland_admin::inspect::{self, RegionLeader, Sources, TypesJob};
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{
    OperateReply, OperateRequest, RegionScan, ServiceReply, ServiceRequest, service_request,
};
use marchland_proto::codes::Code;
use marchland_raft::Role;
use marchland_region::Executor;
use marchland_types::seam::Clock;
use marchland_types::{GroupId, NodeId};
use tokio::sync::{Semaphore, oneshot};
use tokio::time::{Instant, timeout};

use super::{Operate, Operations, Unanswered};
use crate::seams::Seams;

/// A query waits this long for its turn. With its own time, that is less than a tool waits.
const TURN_WITHIN: Duration = Duration::from_millis(750);

/// The queries that a node collects at once.
pub(crate) struct Inspections(Semaphore);

impl Default for Inspections {
    fn default() -> Self {
        Self(Semaphore::new(4))
    }
}

fn checked(reply: Result<OperateReply, Unanswered>) -> Result<OperateReply, String> {
    let reply = reply.map_err(|why| why.to_string())?;
    if reply.code == Code::Ok as u32 { Ok(reply) } else { Err(reply.reason) }
}

impl<S: Seams> Operations<S> {
    pub(super) async fn inspect(&self, request: &str) -> Result<OperateReply, Unanswered> {
        let Ok(_turn) = timeout(TURN_WITHIN, self.inspections.0.acquire()).await else {
            return Err(Unanswered::Unavailable("this node is busy with other queries: try again".into()));
        };
        Ok(inspect::answer(self, request).await)
    }

    pub(super) async fn own_scan(&self, RegionScan { region, query }: RegionScan) -> Result<String, Unanswered> {
        let (id, asked) = (self.group_id(region), Instant::now());
        // A leader that has lost its majority may have an old state.
        let leads = self.raft.group(id).is_some_and(|group| {
            matches!(group.status().role, Role::Leader(_))
                && group.majority_ago().is_some_and(|ago| ago <= MAJORITY_WITHIN)
        });
        let view = match self.regions.region(id) {
            Some(port) if leads => port.view().await,
            Some(_) | None => None,
        };
        let no_leader =
            || Unanswered::Unavailable(format!("node {} does not lead it: see `health`", self.members.own()));
        let view = view.ok_or_else(no_leader)?;
        let scan = move || inspect::scan_region(&view.survey(), &query, asked);
        self.in_background(id, scan).await.map_err(Unanswered::Unavailable)
    }

    /// Runs a job on the thread that encodes checkpoints, unless the caller has given up by then.
    async fn in_background(
        &self,
        group: GroupId,
        job: impl FnOnce() -> String + Send + 'static,
    ) -> Result<String, String> {
        let (done, result) = oneshot::channel();
        let job = move || {
            if !done.is_closed() {
                drop(done.send(catch_unwind(AssertUnwindSafe(job)).ok()));
            }
        };
        self.executor.submit_background(group, Box::new(job)).map_err(|error| error.to_string())?;
        result.await.ok().flatten().ok_or_else(|| "the game has panicked on one of its values".to_owned())
    }

    async fn leaders(&self) -> Result<Vec<RegionLeader>, Unanswered> {
        let (all, map) = (self.directory.view().operations().await?, self.map().await?);
        let reports = self.reports(false).await;
        let known = map.regions().iter().map(|it| it.region.0).chain(reports.keys().copied());
        let describe = |region| RegionLeader {
            region,
            node: reports.get(&region).map(|report| NodeId(report.leader)).filter(|node| node.0 != 0),
            is_pooled: all.pool.contains(&region),
        };
        Ok((1..=known.fold(all.regions, u32::max)).map(describe).collect())
    }
}

impl<S: Seams> Sources for Operations<S> {
    fn now_ms(&self) -> u64 {
        self.clock.wall_ms()
    }

    fn regions(&self) -> Answer<'_, Result<Vec<RegionLeader>, String>> {
        Box::pin(async move { self.leaders().await.map_err(|why| why.to_string()) })
    }

    fn scan(&self, node: NodeId, region: u32, query: String) -> Answer<'_, Result<String, String>> {
        let request = OperateRequest { what: Some(What::Scan(RegionScan { region, query })) };
        Box::pin(async move {
            let is_own = node == self.members.own();
            let reply = if is_own { Ok(self.answer_here(request).await) } else { self.ask(node, request).await };
            checked(reply).map(|reply| reply.inspected)
        })
    }

    fn service_groups(&self) -> u32 {
        self.services.setup.borrow().layout().count()
    }

    fn ask_service(&self, what: service_request::What) -> Answer<'_, Result<ServiceReply, String>> {
        Box::pin(async move {
            let reply = self.pass_to_service(&ServiceRequest { what: Some(what) }).await;
            checked(reply).map(|reply| reply.service.unwrap_or_default())
        })
    }

    fn with_types(&self, job: TypesJob) -> Answer<'_, Result<String, String>> {
        let game = self.library.current().game.clone();
        Box::pin(async move {
            let game = game.ok_or_else(|| "this node has no rules".to_owned())?;
            let job = move || game.inspector().map(|inspector| job(&inspector)).unwrap_or_default();
            self.in_background(self.group_id(1), job).await
        })
    }
}
