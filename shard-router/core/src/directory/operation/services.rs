//! The entry that creates a world's service groups, or gives them other rules.

use marchland_proto::storage::{DirectoryAnswer, ServiceOrder, ServiceSetup};
use marchland_types::limits::SERVICE_GROUPS_MAX;
use marchland_types::{GroupId, WorldId};

use super::{Desk, answer, refused};
use crate::group::Abort;
use crate::keys::Key;
use crate::migrate::versions::SERVICES_VERSION;
use crate::operation::check_service_groups;
use crate::txn::Txn;

pub(in crate::directory) fn order(txn: &mut Txn<'_>, order: ServiceOrder) -> Result<DirectoryAnswer, Abort> {
    let (mut desk, wanted) = (Desk::open(txn)?, order.setup.unwrap_or_default());
    let known = match desk.all.services {
        Some(known) => known,
        None => {
            let world = WorldId(desk.world.world);
            let groups = (1..=wanted.groups).map(|number| GroupId::service(world, number).0);
            let is_planned = groups.eq(order.plans.iter().map(|plan| plan.group));
            if !(1..=SERVICE_GROUPS_MAX).contains(&wanted.groups) || !is_planned {
                return Err(refused(format!("{} plans for {} service groups", order.plans.len(), wanted.groups)));
            }
            order.plans.into_iter().try_for_each(|plan| desk.record_group(plan))?;
            ServiceSetup { groups: wanted.groups, ..ServiceSetup::default() }
        }
    };
    desk.all.services = Some(known);
    check_service_groups(&desk.all, wanted.groups).map_err(refused)?;
    desk.set_service_rules(wanted.rules_version, wanted.content_hash);
    desk.all.version = desk.all.version.max(SERVICES_VERSION);
    desk.txn.put(&Key::Operations, &desk.all);
    answer(None)
}

impl Desk<'_, '_> {
    /// Has no effect in a world without services.
    pub(super) fn set_service_rules(&mut self, rules_version: u64, content_hash: u64) {
        let Some(known) = &mut self.all.services else { return };
        let is_same = (known.rules_version, known.content_hash) == (rules_version, content_hash);
        let rules_epoch = (known.rules_epoch + u64::from(!is_same)).max(1);
        *known = ServiceSetup { rules_version, content_hash, rules_epoch, ..*known };
    }
}
