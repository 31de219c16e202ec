//! The entry that creates regions for instances. Which instance a region hosts is no business of the directory.

use marchland_proto::storage::{DirectoryAnswer, PoolOrder};
use marchland_types::{MapEpoch, WorldId};

use super::{Desk, answer, refused};
use crate::directory::borders;
use crate::group::Abort;
use crate::keys::Key;
use crate::map::RegionMap;
use crate::migrate::versions::POOL_VERSION;
use crate::txn::Txn;

pub(in crate::directory) fn order(txn: &mut Txn<'_>, order: PoolOrder) -> Result<DirectoryAnswer, Abort> {
    let mut desk = Desk::open(txn)?;
    if desk.all.pool.len() != order.size as usize {
        return answer(None);
    }
    let world = WorldId(desk.world.world);
    if desk.map.regions().len() == 1 && desk.all.pool.is_empty() {
        // Edges look for characters in no other region until the map has changed.
        let next = RegionMap::parse(world, MapEpoch(desk.map.epoch().0 + 1), &desk.world.map).map_err(refused)?;
        borders::put_in_force(desk.txn, desk.world.clone(), [&desk.map, &next], &desk.all)?;
    }
    for new in order.regions {
        let region = desk.add_region(new)?.serial();
        desk.all.pool.push(region);
    }
    desk.all.version = desk.all.version.max(POOL_VERSION);
    desk.txn.put(&Key::Operations, &desk.all);
    answer(None)
}
