//! What operations know of regions. A world that is not placed has every region on this node. In a placed one, the
//! regions' leaders are asked.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use marchland_admin::health::MAJORITY_WITHIN;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{OperateRequest, RegionCensus, RegionReport, ReportRequest, RulesId};
use marchland_region::Usage;
use marchland_region_core::Census;
use marchland_types::{GroupId, NodeId, RegionId};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use super::Operations;
use crate::seams::Seams;

/// A region's worker may hang in a rule.
const CENSUS_WITHIN: Duration = Duration::from_millis(500);
/// Longer than a census, and short enough for an operator who waits.
const REPORT_WITHIN: Duration = Duration::from_secs(1);

/// However many visitors ask, the other nodes are asked no more often than this.
const RECENT_FOR: Duration = Duration::from_millis(250);

/// Reports by region.
pub(super) type Reports = BTreeMap<u32, RegionReport>;

/// The last reports that were collected for public pages, without and with positions.
pub(crate) type RecentReports = [Mutex<Option<(Instant, Reports)>>; 2];

fn on_wire(census: Census) -> RegionCensus {
    RegionCensus {
        model: Some(census.model),
        map_epoch: census.map_epoch.0,
        players: census.players.concat(),
        entities: census.entities.concat(),
        leaving: census.leaving as u64,
        land_bytes: census.land_bytes,
        sends_land: census.sends_land,
        has_timers: census.has_timers,
        unmergeable: census.unmergeable.unwrap_or_default(),
    }
}

impl<S: Seams> Operations<S> {
    pub(super) fn group_id(&self, region: u32) -> GroupId {
        GroupId::region(self.directory.world(), RegionId(region))
    }

    /// The reports of this node's replicas.
    pub(super) async fn own_reports(&self, request: ReportRequest) -> Vec<RegionReport> {
        if !request.regions.is_empty() {
            let reports = request.regions.iter().map(|region| self.own_report(*region, request.census));
            return join_all(reports).await.into_iter().flatten().collect();
        }
        let mut reports = Vec::new();
        for region in self.regions.regions() {
            let with_census = request.census && region.facts().sessions > 0;
            let leader = self.raft.group(region.group()).and_then(|group| group.status().leader);
            if !self.members.is_placed() || leader == Some(self.raft.replica()) {
                reports.extend(self.own_report(region.region().0, with_census).await);
            }
        }
        // Only the players are drawn, and there may be thousands of regions.
        reports.iter_mut().flat_map(|report| &mut report.census).for_each(|census| census.entities.clear());
        reports
    }

    async fn own_report(&self, region: u32, with_census: bool) -> Option<RegionReport> {
        let group = self.group_id(region);
        let (port, status) = (self.regions.region(group)?, self.raft.group(group).map(|group| group.status()));
        let facts = port.facts();
        let (own, state) = (self.rules(), port.rules().borrow().state);
        let usage =
            if facts.asleep { Usage { handoffs: facts.usage.handoffs, ..Usage::default() } } else { facts.usage };
        let census = if with_census { timeout(CENSUS_WITHIN, port.census()).await.ok().flatten() } else { None };
        // A leader that has lost its majority stays leader until it hears of another one.
        let has_majority =
            self.raft.group(group).and_then(|group| group.majority_ago()).is_some_and(|ago| ago <= MAJORITY_WITHIN);
        let is_believed = has_majority || !self.members.is_placed();
        let leader = if is_believed { status.as_ref().and_then(|status| status.leader) } else { None };
        let rules = state.map(|state| RulesId { rules_version: state.rules_version, content_hash: state.content_hash });
        Some(RegionReport {
            rules: rules.map(|rules| if rules == own.former { own.current } else { rules }),
            refused_rules: self.refusal_of(group),
            region,
            leader: leader.map_or(0, |leader| leader.node().0),
            term: status.as_ref().map_or(0, |status| status.term.0),
            halted: status.is_some_and(|status| status.halted.is_some()),
            asleep: facts.asleep,
            players: facts.sessions,
            entities: facts.entities,
            step_us: usage.step_us,
            entry_bytes: usage.entry_bytes,
            handoffs: usage.handoffs,
            census: census.map(on_wire),
        })
    }

    /// The reports of those of a node's replicas that lead.
    async fn led_by(&self, node: NodeId, request: ReportRequest) -> Vec<RegionReport> {
        let mut reports = if node == self.members.own() {
            self.own_reports(request).await
        } else {
            let asked = timeout(REPORT_WITHIN, self.ask(node, OperateRequest { what: Some(What::Reports(request)) }));
            asked.await.ok().and_then(Result::ok).map(|reply| reply.reports).unwrap_or_default()
        };
        reports.retain(|report| report.leader == node.0);
        reports
    }

    /// The report on one region. It is empty if the region has no leader that answers.
    pub(super) async fn report(&self, region: u32, with_census: bool) -> RegionReport {
        if !self.members.is_placed() {
            return self.own_report(region, with_census).await.unwrap_or_default();
        }
        let request = ReportRequest { regions: vec![region], census: with_census };
        let hosts = self.members.hosts(self.group_id(region)).into_iter().filter(|node| !self.is_gone(node.0));
        let mut asked: FuturesUnordered<_> = hosts.map(|node| self.led_by(node, request.clone())).collect();
        while let Some(mut reports) = asked.next().await {
            if let Some(report) = reports.pop() {
                return report;
            }
        }
        RegionReport::default()
    }

    /// The reports on all regions, with the positions of their players if asked.
    pub(super) async fn reports(&self, with_positions: bool) -> Reports {
        if self.members.is_placed() {
            return self.reports_of_leaders(with_positions).await;
        }
        let reports = self.own_reports(ReportRequest { regions: Vec::new(), census: with_positions }).await;
        reports.into_iter().map(|report| (report.region, report)).collect()
    }

    /// The same from the regions' leaders, even if this node has replicas of all of them.
    pub(super) async fn reports_of_leaders(&self, with_positions: bool) -> Reports {
        let request = ReportRequest { regions: Vec::new(), census: with_positions };
        let nodes = self.members.inside().into_iter().filter(|node| !self.is_gone(node.0));
        let mut reports = join_all(nodes.map(|node| self.led_by(node, request.clone()))).await.concat();
        // A deposed leader may not know it yet.
        reports.sort_by_key(|report| report.term);
        reports.into_iter().map(|report| (report.region, report)).collect()
    }

    /// The same for pages that anyone may request.
    pub(super) async fn recent_reports(&self, with_positions: bool) -> Reports {
        let mut recent = self.recent[usize::from(with_positions)].lock().await;
        if let Some((_, reports)) = recent.as_ref().filter(|(at, _)| at.elapsed() < RECENT_FOR) {
            return reports.clone();
        }
        let reports = self.reports(with_positions).await;
        *recent = Some((Instant::now(), reports.clone()));
        reports
    }

    pub(super) async fn owner(&self, region: u32) -> Option<NodeId> {
        Some(NodeId(self.report(region, false).await.leader)).filter(|node| node.0 != 0)
    }
}
