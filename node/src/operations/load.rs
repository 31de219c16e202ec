//! The load of a world's regions, by their replicas on this node: for the balancer, for operators, and for orders that
//! leave a choice open.

use std::time::Duration;

use marchland_admin::health::REACHED_WITHIN;
use marchland_admin::operations::describe;
use marchland_proto::cluster::{RegionLook, WorldLook};
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{BalancerMode, DirectoryOperations, OperationOrder};
use marchland_region::{RegionFacts, Usage};
use marchland_region_core::Census;
use marchland_router_core::balancer::{
    self, Advice, Division, RegionLoad, SPLIT_ABOVE_PERCENT, load_percent, players_max,
};
use marchland_router_core::{MapRegion, RegionMap};
use marchland_types::seam::Clock;
use marchland_types::{GroupId, NodeId, RegionId, ReplicaId};

use super::{Operations, Unanswered};
use crate::seams::Seams;

/// A region's worker may hang in a rule.
const CENSUS_WITHIN: Duration = Duration::from_millis(500);

impl<S: Seams> Operations<S> {
    pub(super) fn group_id(&self, region: u32) -> GroupId {
        GroupId::region(self.directory.world(), RegionId(region))
    }

    pub(super) fn owner(&self, region: u32) -> Option<NodeId> {
        self.raft.group(self.group_id(region))?.status().leader.map(ReplicaId::node)
    }

    pub(super) fn facts(&self, region: u32) -> RegionFacts {
        let mut facts = self.regions.region(self.group_id(region)).map(|region| region.facts()).unwrap_or_default();
        if facts.asleep {
            facts.usage = Usage { handoffs: facts.usage.handoffs, ..Usage::default() };
        }
        facts
    }

    pub(super) async fn census(&self, region: u32) -> Option<Census> {
        tokio::time::timeout(CENSUS_WITHIN, self.regions.region(self.group_id(region))?.census()).await.ok()?
    }

    /// Nodes that answer, and may own regions.
    fn nodes(&self) -> Vec<NodeId> {
        let active = self.members.active();
        let others = self.clock.peers().into_iter().filter(|peer| peer.answered_ago < REACHED_WITHIN);
        others.map(|peer| peer.node).chain([self.members.own()]).filter(|node| active.contains(node)).collect()
    }

    /// Divides the players, unless they are few and the step's time is what counts: then all entities.
    async fn division(&self, ground: &MapRegion, all: &DirectoryOperations) -> Option<Division> {
        let (census, facts) = (self.census(ground.region.0).await, self.facts(ground.region.0));
        let by_players = facts.sessions > players_max(all) / 2
            || (facts.sessions > 1 && load_percent(0, 1, facts.usage.step_us, 0) <= SPLIT_ABOVE_PERCENT);
        let crowd = census.map(|census| if by_players { census.players } else { census.entities });
        balancer::divide(ground, &crowd.unwrap_or_default())
    }

    pub(super) async fn loads(&self, map: &RegionMap, all: &DirectoryOperations) -> Vec<RegionLoad> {
        let mut loads = Vec::new();
        for ground in map.regions() {
            let RegionFacts { sessions, usage, .. } = self.facts(ground.region.0);
            let percent = load_percent(sessions, players_max(all), usage.step_us, usage.entry_bytes);
            let division = if percent > SPLIT_ABOVE_PERCENT { self.division(ground, all).await } else { None };
            loads.push(RegionLoad { ground: *ground, owner: self.owner(ground.region.0), percent, division });
        }
        loads
    }

    fn paused_s(&self, all: &DirectoryOperations) -> u64 {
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
            wanted.from = self.owner(wanted.region).map_or(0, |node| node.0);
        }
        match &mut order.change {
            // While another operation runs, the directory refuses it for that.
            Some(Change::Nodes(wanted)) if all.running.is_empty() => {
                order.known = self.check_nodes(*wanted, &all).await?
            }
            Some(Change::Split(split)) => {
                if let (None, Some(ground)) = (split.line, map.region(RegionId(split.region))) {
                    split.line = self.division(ground, &all).await.map(|division| division.line);
                }
            }
            Some(Change::Relocate(_)) if self.members.active().len() == 1 => {
                return Err(Unanswered::Refused("the world has only one node".into()));
            }
            Some(Change::Relocate(wanted)) if wanted.to == 0 => {
                let mut loads = balancer::node_loads(&self.loads(&map, &all).await, &self.nodes());
                loads.retain(|node, _| Some(*node) != self.owner(wanted.region));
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
            Some(
                Change::Relocate(_)
                | Change::Merge(_)
                | Change::Cancel(_)
                | Change::Balancer(_)
                | Change::Nodes(_)
                | Change::Direct(_),
            )
            | None => {}
        }
        Ok(order)
    }

    pub(super) async fn look(&self, with_positions: bool) -> Result<WorldLook, Unanswered> {
        let (map, all) = (self.map().await?, self.directory.view().operations().await?);
        let loads = self.loads(&map, &all).await;
        let mut regions = Vec::new();
        for load in &loads {
            let RegionFacts { sessions, entities, usage, asleep, .. } = self.facts(load.ground.region.0);
            let census = if with_positions && sessions > 0 { self.census(load.ground.region.0).await } else { None };
            regions.push(RegionLook {
                ground: Some(load.ground.record()),
                owner: load.owner.map_or(0, |node| node.0),
                players: sessions,
                entities,
                step_us: usage.step_us,
                entry_bytes: usage.entry_bytes,
                load_percent: load.percent,
                handoffs: usage.handoffs,
                asleep,
                positions: census.map(|census| census.players.concat()).unwrap_or_default(),
            });
        }
        let Advice { change, why } = self.advice(&loads, &all);
        Ok(WorldLook {
            map_epoch: map.epoch().0,
            regions,
            spares: all.spares.iter().map(|spare| spare.region).collect(),
            mode: all.mode,
            players_max: players_max(&all),
            paused_s: self.paused_s(&all),
            advice: format!("{}: {why}", describe(change)),
        })
    }
}
