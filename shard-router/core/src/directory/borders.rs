//! The map changes: borders between the regions of a world move.
//!
//! The directory serves the new map from this entry on. Each region uses its old map until it accepts the message
//! posted here. Messages between regions carry the sender's map epoch, and wait until the receiver knows that epoch. So
//! no region is handed an entity for ground that it does not know it owns. That is why all regions are notified, even
//! distant ones.

use std::collections::BTreeMap;

use marchland_proto::codes::Code;
use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::{
    DirectoryAnswer, DirectoryGenesis, DirectoryOperations, MapChange, MapOrder, Neighbour,
};
use marchland_types::limits::CHANNEL_MESSAGES_MAX;
use marchland_types::{GroupId, MapEpoch, WorldId};

use super::place;
use crate::group::post::post;
use crate::group::{Abort, refuse};
use crate::keys::Key;
use crate::map::{MapRegion, RegionMap};
use crate::txn::{Sender, Txn};

pub(super) fn handle(txn: &mut Txn<'_>, order: MapOrder) -> Result<DirectoryAnswer, Abort> {
    let Some(world) = txn.world()? else {
        return refuse(Code::Unavailable, "the world has not begun");
    };
    let in_force = place::map_of(&world)?;
    let answer = |map_epoch| DirectoryAnswer { map_epoch, ..DirectoryAnswer::default() };
    let refused =
        |reason: String| Ok(DirectoryAnswer { code: Code::Refused as u32, reason, ..answer(in_force.epoch().0) });
    let next = match RegionMap::parse(WorldId(world.world), MapEpoch(order.map_epoch), &order.map) {
        Ok(next) => next,
        Err(bad) => return refused(bad.to_string()),
    };
    if next == in_force {
        return Ok(answer(in_force.epoch().0));
    }
    if let Err(bad) = in_force.may_become(&next) {
        return refused(bad.to_string());
    }
    let operations = txn.operations()?;
    put_in_force(txn, world, [&in_force, &next], &operations)?;
    Ok(answer(next.epoch().0))
}

/// Stores the next map, and tells every region, spare ones too.
pub(super) fn put_in_force(
    txn: &mut Txn<'_>,
    mut world: DirectoryGenesis,
    [former, next]: [&RegionMap; 2],
    operations: &DirectoryOperations,
) -> Result<(), Abort> {
    let tell = |region: &MapRegion| (region.group, next.told_to(region.region, Some(former)));
    let mut told: BTreeMap<GroupId, Vec<Neighbour>> = next.regions().iter().map(tell).collect();
    // Entries from before a world's first operation must post what earlier releases did.
    if operations.last_id > 0 {
        make_mutual(&mut told);
    }
    told.extend(operations.spares.iter().map(|spare| (GroupId(spare.group), next.told_to_spare(spare))));
    txn.want(told.keys().copied().map(Key::Channel).chain([Key::Channels]))?;
    txn.sender = txn.sender.map(|sender| Sender { map_epoch: next.epoch(), ..sender });
    for (group, map) in told {
        post(txn, group, CHANNEL_MESSAGES_MAX, Body::MapChange(MapChange { map_epoch: next.epoch().0, map }))?;
    }
    world.map_epoch = next.epoch().0;
    world.map = next.regions().iter().map(MapRegion::record).collect();
    txn.put(&Key::World, &world);
    Ok(())
}

/// A border opens only between regions that know each other. One that is near another's former ground must know it.
fn make_mutual(told: &mut BTreeMap<GroupId, Vec<Neighbour>>) {
    let pairs = told.values().flat_map(|map| map[1..].iter().map(|other| (GroupId(other.group), map[0])));
    for (group, known_by) in pairs.collect::<Vec<_>>() {
        if let Some(map) = told.get_mut(&group).filter(|map| !map.contains(&known_by)) {
            map.push(known_by);
        }
    }
}
