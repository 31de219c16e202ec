//! Keeps the parsed map between entries. Nearly every entry of a directory needs the map, and parsing it takes time in
//! proportion to the number of regions.

use std::sync::{Arc, Mutex, PoisonError};

use bytes::Bytes;
use marchland_proto::storage::DirectoryGenesis;
use marchland_types::{MapEpoch, WorldId};
use prost::Message;

use super::RegionMap;

/// The map of the last world record that was parsed. It never changes a result.
#[derive(Default)]
pub struct MapCache(Mutex<Option<(Bytes, Arc<RegionMap>)>>);

impl MapCache {
    /// The map in a stored world record, or `None` if the record is damaged.
    pub fn parse(&self, record: Bytes) -> Option<Arc<RegionMap>> {
        let mut cached = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        // A state machine passes the same buffer every time, so the contents are rarely compared.
        let is_same = |known: &Bytes| std::ptr::eq::<[u8]>(&**known, &*record) || *known == record;
        let map = match cached.take() {
            Some((known, map)) if is_same(&known) => map,
            _ => {
                let world = DirectoryGenesis::decode(record.clone()).ok()?;
                Arc::new(RegionMap::parse(WorldId(world.world), MapEpoch(world.map_epoch), &world.map).ok()?)
            }
        };
        *cached = Some((record, map.clone()));
        Some(map)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(map_epoch: u64, columns: u32) -> Bytes {
        let map = crate::grid(WorldId(1), [[0.0; 2], [400.0; 2]], columns, 1);
        DirectoryGenesis { world: 1, map_epoch, map, ..DirectoryGenesis::default() }.encode_to_vec().into()
    }

    #[test]
    fn a_record_is_parsed_again_only_when_it_has_changed() {
        let cache = MapCache::default();
        let first = cache.parse(record(1, 2)).unwrap();
        assert!(Arc::ptr_eq(&first, &cache.parse(record(1, 2)).unwrap()));
        assert_eq!(cache.parse(record(2, 2)).unwrap().epoch(), MapEpoch(2));
        assert_eq!(cache.parse(record(2, 4)).unwrap().regions().len(), 4);
        assert_eq!(cache.parse(record(2, 4).slice(..9)), None);
    }
}
