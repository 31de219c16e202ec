//! The steps that add vaults and service groups to a running world, one at a time.

use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::{GameMessage, GroupCounts, GroupPlan};
use marchland_types::limits::GROUP_COUNTS_CODE;
use marchland_types::{GroupId, GroupKind, RegionId, ReplicaId, WorldId};
use prost::Message;

use super::Desk;
use crate::group::post::post;
use crate::group::{Abort, plan};
use crate::operation::{group_counts, next_group};

impl Desk<'_, '_> {
    /// Nodes open and initialise a group when they see its record.
    pub(super) fn record_group(&mut self, plan: GroupPlan) -> Result<(), Abort> {
        if let Some(table) = &mut self.all.placement {
            let hosts = plan.replicas.iter().map(|id| ReplicaId(*id).node().0).collect();
            crate::placement::insert(table, GroupId(plan.group), hosts);
        }
        plan::record(self.txn, WorldId(self.world.world), plan).map(drop)
    }

    pub(super) fn add_group(&mut self, wanted: GroupCounts, plan: GroupPlan) -> Result<(), Abort> {
        let Some(group) = next_group(&self.world, &self.all, wanted).filter(|next| next.0 == plan.group) else {
            return Ok(());
        };
        match &mut self.all.services {
            Some(setup) if group.kind() == Some(GroupKind::Service) => {
                setup.groups += 1;
                setup.added += 1;
                setup.is_splitting = true;
            }
            Some(_) | None => self.all.vaults = group.serial(),
        }
        self.record_group(plan)
    }

    pub(super) fn end_split(&mut self, group: u32) {
        self.all.services.iter_mut().filter(|setup| setup.groups == group).for_each(|setup| setup.is_splitting = false);
    }

    /// Until now, regions have used only the earlier groups.
    pub(super) fn announce_groups(&mut self) -> Result<(), Abort> {
        let body = group_counts(&self.world, &self.all).encode_to_vec().into();
        let message = Body::Game(GameMessage { code: GROUP_COUNTS_CODE, body, ..GameMessage::default() });
        let regions = (1..=self.all.regions).map(|region| GroupId::region(WorldId(self.world.world), RegionId(region)));
        self.txn.want(regions.clone().map(crate::Key::Channel))?;
        regions.into_iter().try_for_each(|region| post(self.txn, region, usize::MAX, message.clone()))
    }
}
