//! The entry that extends the outer regions over a larger ground. The world's area never shrinks.

use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{Area, DirectoryAnswer};

use super::{Desk, answer, refused};
use crate::directory::borders::put_in_force;
use crate::group::Abort;
use crate::keys::Key;
use crate::map::RegionMap;
use crate::migrate::versions::GROWTH_VERSION;
use crate::operation::change_of;
use crate::txn::Txn;

pub(in crate::directory) fn cover(txn: &mut Txn<'_>, area: Area) -> Result<DirectoryAnswer, Abort> {
    let Desk { txn, world, map, mut all } = Desk::open(txn)?;
    let stretched = area.stretch(&world.map);
    if stretched == world.map {
        return answer(None);
    }
    if all.running.iter().any(|it| matches!(change_of(it), Some(Change::Split(_) | Change::Merge(_)))) {
        return Err(refused("a split or merge is running"));
    }
    let next = RegionMap::parse(map.world(), map.epoch().next(), &stretched).map_err(refused)?;
    put_in_force(txn, world, [&map, &next], &all)?;
    all.version = all.version.max(GROWTH_VERSION);
    txn.put(&Key::Operations, &all);
    answer(None)
}
