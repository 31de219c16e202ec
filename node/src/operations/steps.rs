//! Decides an operation's next step from its record and the regions' reports. Nothing is remembered, so the next leader
//! goes on where the last one stopped.

use marchland_proto::cluster::RegionCensus as Census;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::operation_step::Step;
use marchland_proto::storage::{DirectoryOperations, NewRegion, Operation, OperationState, RegionMerge};
use marchland_region_core::{ENTITIES_MAX, LAND_MAX_BYTES};
use marchland_router_core::operation::{change_of, holds};
use marchland_router_core::placement::planner::hosts_of_new;
use marchland_types::limits::SESSIONS_PER_REGION_MAX;
use marchland_types::{Incarnation, NodeId, ReplicaId};

use super::Operations;
use crate::seams::Seams;

pub(super) enum Next {
    Propose(Step),
    /// For what, as operators are told.
    Wait(String),
}

/// Fails unless one region can hold the land of two.
fn check_land([one_bytes, other_bytes]: [u64; 2]) -> Result<(), String> {
    let [found, most] = [one_bytes.saturating_add(other_bytes), LAND_MAX_BYTES].map(|bytes| bytes.div_ceil(1 << 20));
    if found > most {
        return Err(format!("{found} MiB of explored land do not fit: a region holds {most} MiB"));
    }
    Ok(())
}

impl<S: Seams> Operations<S> {
    pub(super) async fn next(&self, operation: &Operation, all: &DirectoryOperations) -> Next {
        let prepares = operation.state() == OperationState::Preparing;
        let step = match change_of(operation) {
            Some(Change::Split(split)) if operation.spare == 0 => self.find_spare(split.region, all).await,
            Some(Change::Split(split)) if prepares => self.redraw([split.region, operation.spare]).await,
            Some(Change::Split(split)) => self.finish([split.region, operation.spare], operation.map_epoch).await,
            Some(Change::Merge(merge)) if prepares => self.merge(merge).await,
            Some(Change::Merge(merge)) => self.finish([merge.region, merge.into], operation.map_epoch).await,
            Some(Change::Relocate(wanted)) if self.owner(wanted.region).await == Some(NodeId(wanted.to)) => {
                Ok(Step::Done(String::new()))
            }
            Some(Change::Relocate(wanted)) => {
                Err(format!("node {} has not taken region {} over", wanted.to, wanted.region))
            }
            Some(Change::Nodes(wanted)) => self.next_of_nodes(wanted, prepares, all).await,
            Some(Change::Groups(wanted)) => self.next_of_groups(wanted, all).await,
            Some(Change::Publish(wanted)) => self.next_of_publish(wanted, prepares, all).await,
            Some(Change::Upgrade(_)) => Err(super::upgrade::describe_progress(operation, all)),
            Some(Change::Replicas(_)) => self.next_of_count(all).await,
            Some(Change::Replica(wanted)) => self.next_of_move(wanted),
            Some(Change::Cancel(_) | Change::Balancer(_) | Change::Direct(_)) | None => {
                Ok(Step::Failed("this version cannot carry it out".into()))
            }
        };
        step.map_or_else(Next::Wait, Next::Propose)
    }

    /// A region that can hand off and take over, or what it lacks.
    pub(super) async fn running(&self, region: u32) -> Result<Census, String> {
        let report = self.report(region, true).await;
        if report.leader == 0 {
            return Err(format!("region {region} has no owner"));
        }
        if report.halted {
            return Err(format!("region {region} is halted"));
        }
        report.census.filter(|census| census.map_epoch > 0).ok_or_else(|| format!("region {region} does not run yet"))
    }

    async fn find_spare(&self, region: u32, all: &DirectoryOperations) -> Result<Step, String> {
        let model = self.running(region).await?.model;
        for spare in &all.spares {
            let is_unused = |census: Census| {
                census.leaving == 0 && !census.sends_land && !census.has_timers && census.unmergeable.is_empty()
            };
            if !all.running.iter().any(|other| holds(other, spare.region))
                && self.running(spare.region).await.is_ok_and(is_unused)
            {
                return Ok(Step::Reuse(spare.region));
            }
        }
        let hosts = match &all.placement {
            Some(table) => {
                hosts_of_new(table, &self.candidates(table, &self.live_looks().await), self.group_id(region))
            }
            None => self.members.active().into_iter().collect(),
        };
        Ok(Step::Create(NewRegion { replicas: self.newest_replicas(&hosts), model }))
    }

    /// The first members of a new group on these nodes.
    pub(super) fn newest_replicas(&self, hosts: &[NodeId]) -> Vec<u64> {
        let newest = |node| self.members.registry.newest(node).unwrap_or(Incarnation::FIRST);
        hosts.iter().map(|node| ReplicaId::new(*node, newest(*node)).0).collect()
    }

    async fn merge(&self, RegionMerge { region, into }: RegionMerge) -> Result<Step, String> {
        let (one, other) = (self.report(region, false).await, self.report(into, false).await);
        let (players, entities) = ((one.players + other.players) as usize, one.entities + other.entities);
        if players > SESSIONS_PER_REGION_MAX || entities > ENTITIES_MAX {
            return Ok(Step::Failed(format!(
                "{players} players and {entities} entities do not fit: a region holds \
                 {SESSIONS_PER_REGION_MAX} and {ENTITIES_MAX}"
            )));
        }
        match self.obstacle_to(RegionMerge { region, into }).await? {
            Some(obstacle) => Ok(Step::Failed(obstacle)),
            None => self.redraw([region, into]).await,
        }
    }

    /// What in the regions' states forbids a merge. An error means that a region cannot be asked yet.
    pub(super) async fn obstacle_to(
        &self,
        RegionMerge { region, into }: RegionMerge,
    ) -> Result<Option<String>, String> {
        let Census { unmergeable, land_bytes, .. } = self.running(region).await?;
        if !unmergeable.is_empty() {
            return Ok(Some(format!("region {region} {unmergeable}")));
        }
        if land_bytes == 0 {
            return Ok(None);
        }
        Ok(check_land([land_bytes, self.running(into).await?.land_bytes]).err())
    }

    async fn redraw(&self, [from, to]: [u32; 2]) -> Result<Step, String> {
        let rules = |census: Census| census.model.map(|model| (model.rules_version, model.content_hash));
        if rules(self.running(from).await?) != rules(self.running(to).await?) {
            return Err(format!("regions {from} and {to} have different rules: finish `world upgrade` first"));
        }
        Ok(Step::Redraw(true))
    }

    async fn finish(&self, [from, to]: [u32; 2], map_epoch: u64) -> Result<Step, String> {
        let (source, target) = (self.running(from).await?, self.running(to).await?);
        if source.map_epoch.min(target.map_epoch) < map_epoch {
            return Err(format!("region {from} or {to} has not taken the new map"));
        }
        match source.leaving {
            0 if source.sends_land => Err(format!("region {from} has land to hand off")),
            0 => Ok(Step::Done(String::new())),
            left => Err(format!("region {from} has {left} entities to hand off")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_regions_merge_only_if_their_land_fits_into_one() {
        assert_eq!(check_land([600 << 20, 40 << 20]), Ok(()));
        let refusal = check_land([600 << 20, (40 << 20) + 1]).unwrap_err();
        assert_eq!(refusal, "641 MiB of explored land do not fit: a region holds 640 MiB");
    }
}
