//! The load of a world's regions: for the balancer, for operators, and for orders that leave a choice open.

use marchland_admin::health::REACHED_WITHIN;
use marchland_admin::operations::describe;
use marchland_proto::cluster::{LookRequest, RegionLook, RegionReport, WorldLook};
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{BalancerMode, DirectoryOperations, OperationOrder};
use marchland_region_core::ENTITIES_MAX;
use marchland_router_core::balancer::{
    self, Advice, Division, RegionLoad, SPLIT_ABOVE_PERCENT, load_percent, players_max,
};
use marchland_router_core::operation::running_reshapes;
use marchland_router_core::roster::is_inside;
use marchland_router_core::{MapRegion, RegionMap};
use marchland_types::seam::Clock;
use marchland_types::{NodeId, RegionId};

use super::reports::Reports;
use super::{Operations, Unanswered};
use crate::leadership::handover::no_replica;
use crate::seams::Seams;

impl<S: Seams> Operations<S> {
    /// Nodes that answer, and may own regions.
    fn nodes(&self) -> Vec<NodeId> {
        let active = self.members.active();
        let others = self.clock.peers().into_iter().filter(|peer| peer.answered_ago < REACHED_WITHIN);
        others.map(|peer| peer.node).chain([self.members.own()]).filter(|node| active.contains(node)).collect()
    }

    /// Divides the players, unless they are few and the step's time is what counts: then all entities.
    async fn division(&self, ground: &MapRegion, all: &DirectoryOperations) -> Option<Division> {
        let RegionReport { players, step_us, census, .. } = self.report(ground.region.0, true).await;
        let by_players =
            players > players_max(all) / 2 || (players > 1 && load_percent(0, 1, step_us, 0) <= SPLIT_ABOVE_PERCENT);
        let crowd = census.map(|census| if by_players { census.players } else { census.entities });
        balancer::divide(ground, crowd.unwrap_or_default().as_chunks().0)
    }

    pub(super) async fn loads(&self, map: &RegionMap, all: &DirectoryOperations, reports: &Reports) -> Vec<RegionLoad> {
        let (mut loads, nobody) = (Vec::new(), RegionReport::default());
        for ground in map.regions() {
            let report = reports.get(&ground.region.0).unwrap_or(&nobody);
            let percent = load_percent(report.players, players_max(all), report.step_us, report.entry_bytes);
            let division = if percent > SPLIT_ABOVE_PERCENT { self.division(ground, all).await } else { None };
            let owner = Some(NodeId(report.leader)).filter(|node| node.0 != 0);
            // A sleeping region costs nothing, but its entities would run again in a merged one.
            let is_mergeable = all.merges_grid && !report.asleep && report.entities < ENTITIES_MAX / 4;
            loads.push(RegionLoad {
                ground: *ground,
                owner,
                hosts: self.voting_hosts(ground, all),
                percent,
                division,
                is_mergeable,
                must_stay: false,
            });
        }
        // A census is expensive, so only a region that would be merged next is asked.
        while let Some(Change::Merge(merge)) = self.advice(&loads, all).change
            && self.obstacle_to(merge).await.is_ok_and(|obstacle| obstacle.is_some())
            && let Some(gone) = loads.iter_mut().find(|load| load.ground.region.0 == merge.region)
        {
            gone.must_stay = true;
        }
        loads
    }

    /// The nodes that can own a region.
    fn voting_hosts(&self, ground: &MapRegion, all: &DirectoryOperations) -> Vec<NodeId> {
        let placed = all.placement.as_ref().and_then(|table| table.get(ground.group));
        let hosts =
            placed.map_or_else(|| self.members.active(), |entry| entry.hosts.iter().copied().map(NodeId).collect());
        hosts.into_iter().collect()
    }

    pub(super) fn paused_s(&self, all: &DirectoryOperations) -> u64 {
        all.paused_until_ms.saturating_sub(self.clock.wall_ms()).div_ceil(1000)
    }

    pub(super) fn advice(&self, loads: &[RegionLoad], all: &DirectoryOperations) -> Advice {
        let why = match (all.mode(), self.paused_s(all), all.running.first()) {
            (BalancerMode::Off, ..) => "it is off".to_owned(),
            (_, paused_s @ 1.., _) => format!("it is paused for another {paused_s} s"),
            (.., Some(running)) => format!("operation {} is running", running.id),
            (.., None) => return balancer::plan(loads, &self.nodes(), &all.undo),
        };
        Advice { change: None, why }
    }

    /// Chooses the line or the node that an order leaves open.
    pub(super) async fn complete(&self, mut order: OperationOrder) -> Result<OperationOrder, Unanswered> {
        let (map, all) = (self.map().await?, self.directory.view().operations().await?);
        if let Some(Change::Relocate(wanted)) = &mut order.change {
            wanted.from = self.owner(wanted.region).await.map_or(0, |node| node.0);
        }
        match &mut order.change {
            // While another operation runs, the directory refuses it for that.
            Some(Change::Nodes(wanted)) if running_reshapes(&all).next().is_none() => {
                order.known = self.check_nodes(*wanted, &all).await?
            }
            Some(Change::Replicas(_)) => {
                order.known = self.members.entries().into_iter().filter(|entry| is_inside(entry.state())).collect()
            }
            Some(Change::Groups(wanted)) => self.check_groups(*wanted, &all).await?,
            Some(Change::Replica(wanted)) => self.check_replica_move(*wanted).await?,
            Some(Change::Split(split)) => {
                if let (None, Some(ground)) = (split.line, map.region(RegionId(split.region))) {
                    split.line = self.division(ground, &all).await.map(|division| division.line);
                }
            }
            Some(Change::Relocate(_)) if self.members.active().len() == 1 => {
                return Err(Unanswered::Refused("the world has only one node".into()));
            }
            Some(Change::Relocate(wanted)) if wanted.to == 0 => {
                let regions = self.loads(&map, &all, &self.reports(false).await).await;
                let (mut loads, hosts) =
                    (balancer::node_loads(&regions, &self.nodes()), self.members.hosts(self.group_id(wanted.region)));
                loads.retain(|node, _| node.0 != wanted.from && hosts.contains(node));
                let least = loads.into_iter().min_by_key(|(_, load)| *load).map(|(node, _)| node.0);
                wanted.to =
                    least.ok_or_else(|| Unanswered::Unavailable("no other node responds: see `health`".into()))?;
            }
            Some(Change::Relocate(wanted)) if !self.members.active().contains(&NodeId(wanted.to)) => {
                return Err(Unanswered::Refused(format!(
                    "node {} has no replicas of this world: see `node list`",
                    wanted.to
                )));
            }
            Some(Change::Relocate(wanted))
                if !self.members.hosts(self.group_id(wanted.region)).contains(&NodeId(wanted.to)) =>
            {
                return Err(Unanswered::Refused(no_replica(NodeId(wanted.to), self.group_id(wanted.region))));
            }
            Some(
                Change::Relocate(_)
                | Change::Merge(_)
                | Change::Cancel(_)
                | Change::Balancer(_)
                | Change::Nodes(_)
                | Change::Publish(_)
                | Change::Upgrade(_)
                | Change::Direct(_),
            )
            | None => {}
        }
        Ok(order)
    }

    pub(super) async fn look(&self, request: LookRequest) -> Result<WorldLook, Unanswered> {
        let (map, all) = (self.map().await?, self.directory.view().operations().await?);
        let mut reports = match request.local && self.members.is_placed() {
            true => self.recent_reports(request.positions).await,
            false => self.reports(request.positions).await,
        };
        let loads = self.loads(&map, &all, &reports).await;
        let look = |load: &RegionLoad| {
            let report = reports.remove(&load.ground.region.0).unwrap_or_default();
            RegionLook {
                ground: Some(load.ground.record()),
                owner: report.leader,
                hosts: load.hosts.iter().map(|node| node.0).collect(),
                players: report.players,
                entities: report.entities,
                step_us: report.step_us,
                entry_bytes: report.entry_bytes,
                load_percent: load.percent,
                handoffs: report.handoffs,
                asleep: report.asleep,
                positions: report.census.map(|census| census.players).unwrap_or_default(),
            }
        };
        let regions = loads.iter().map(look).collect();
        let Advice { change, why } = self.advice(&loads, &all);
        Ok(WorldLook {
            map_epoch: map.epoch().0,
            regions,
            spares: all.spares.iter().map(|spare| spare.region).collect(),
            occupied: all.pool.iter().copied().filter(|it| reports.get(it).is_some_and(|it| !it.asleep)).collect(),
            mode: all.mode,
            merges_grid: all.merges_grid,
            groups: Some(self.group_counts(&all).await?),
            replicas: all.placement.as_ref().map_or(0, |table| table.replicas),
            players_max: players_max(&all),
            paused_s: self.paused_s(&all),
            advice: format!("{}: {why}", describe(change)),
        })
    }
}
