//! The entry that creates a world's service groups, or gives them other rules.

use marchland_proto::storage::{DirectoryAnswer, ServiceOrder, ServiceSetup};
use marchland_types::limits::SERVICE_GROUPS_MAX;
use marchland_types::{GroupId, WorldId};

use super::{Desk, answer, refused};
use crate::group::Abort;
use crate::keys::Key;
use crate::operation::SERVICES_VERSION;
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
    // Rules without services have no groups. The stored keys wait for later rules.
    if wanted.groups != 0 && wanted.groups != known.first_groups() {
        return Err(refused(format!(
            "the new rules have {} service groups, but the world must keep its {}: `world grow` adds groups",
            wanted.groups,
            known.first_groups()
        )));
    }
    let is_same = (known.rules_version, known.content_hash) == (wanted.rules_version, wanted.content_hash);
    let rules_epoch = (known.rules_epoch + u64::from(!is_same)).max(1);
    let ServiceSetup { rules_version, content_hash, .. } = wanted;
    desk.all.services = Some(ServiceSetup { rules_version, content_hash, rules_epoch, ..known });
    desk.all.version = desk.all.version.max(SERVICES_VERSION);
    desk.txn.put(&Key::Operations, &desk.all);
    answer(None)
}
