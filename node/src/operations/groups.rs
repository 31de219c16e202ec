//! Adds vaults and service groups to a running world. A service group's parent does the copying (`services/split.rs`).

use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::operation_step::Step;
use marchland_proto::storage::{DirectoryGenesis, DirectoryOperations, GroupCounts, GroupPlan};
use marchland_router_core::operation::{change_of, check_groups, group_counts, next_group};
use marchland_router_core::placement::planner::hosts_of_new;

use super::placement::upgrade_under_way;
use super::{Operations, Unanswered};
use crate::seams::Seams;

impl<S: Seams> Operations<S> {
    async fn genesis(&self) -> Result<DirectoryGenesis, Unanswered> {
        Ok(self.directory.view().world().await?.unwrap_or_default())
    }

    pub(super) async fn group_counts(&self, all: &DirectoryOperations) -> Result<GroupCounts, Unanswered> {
        Ok(group_counts(&self.genesis().await?, all))
    }

    pub(super) async fn check_groups(&self, wanted: GroupCounts, all: &DirectoryOperations) -> Result<(), Unanswered> {
        Ok(check_groups(self.group_counts(all).await?, wanted)?)
    }

    /// The next step, or what it waits for.
    pub(super) async fn next_of_groups(&self, wanted: GroupCounts, all: &DirectoryOperations) -> Result<Step, String> {
        let looks = self.live_looks().await;
        if let Some(setup) = all.services.filter(|setup| setup.is_splitting) {
            let child = setup.groups;
            let parent = setup.layout().parent_of(child).unwrap_or_default();
            let is_serving = looks.values().any(|look| look.newest_service_group >= child);
            return is_serving
                .then_some(Step::Serving(child))
                .ok_or_else(|| format!("service group {parent} is moving half of its keys to group {child}"));
        }
        let world = self.genesis().await.map_err(|why| why.to_string())?;
        let Some(group) = next_group(&world, all, wanted) else {
            let GroupCounts { service_groups, vaults } = group_counts(&world, all);
            return Ok(Step::Done(format!("the world has {service_groups} service groups and {vaults} vaults")));
        };
        if upgrade_under_way(&looks).is_some() {
            return Err("the nodes have different rules: finish the upgrade first".into());
        }
        let hosts = match &all.placement {
            Some(table) => hosts_of_new(table, &self.candidates(table, &looks), group),
            // The group could begin with a node that has left all others.
            None if all.running.iter().any(|it| matches!(change_of(it), Some(Change::Nodes(_)))) => {
                return Err("the world's nodes are being changed".into());
            }
            None => self.members.active().into_iter().collect(),
        };
        Ok(Step::Add(GroupPlan { group: group.0, replicas: self.newest_replicas(&hosts) }))
    }
}
