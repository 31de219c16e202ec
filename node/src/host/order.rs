//! Chooses the order in which a node opens its regions. After a restart, groups elect leaders and serve players again
//! in that order.
//!
//! The log shows which regions were busy before any is restored. The last entry of a sleeping region says that it fell
//! asleep, and a region with many players has large tick entries.

use std::cmp::Reverse;

use marchland_proto::storage::{RegionEntry, region_entry};
use marchland_raft::RaftNode;
use marchland_types::GroupId;
use prost::Message;

/// Those that were awake first, of them those with the most to do. Others, and those of a new world, keep the order of
/// the map.
pub(crate) fn busiest_first(raft: &RaftNode, mut ordered: Vec<GroupId>) -> Vec<GroupId> {
    ordered.sort_by_cached_key(|group| {
        let (last, bytes) = raft.last_command(*group);
        Reverse(business(last.as_deref(), bytes))
    });
    ordered
}

/// How busy a region was: the bytes of its last entries, and nothing if it slept.
fn business(last_command: Option<&[u8]>, log_bytes: u64) -> u64 {
    match last_command.map(RegionEntry::decode) {
        Some(Ok(RegionEntry { body: Some(region_entry::Body::Sleep(_)), .. })) => 0,
        // One that cannot be read is told of when the region is opened.
        _ => log_bytes,
    }
}

#[cfg(test)]
mod tests {
    use marchland_proto::storage::{Sleep, TickEntry};

    use super::*;

    fn entry(body: region_entry::Body) -> Vec<u8> {
        RegionEntry { format: 1, body: Some(body) }.encode_to_vec()
    }

    #[test]
    fn who_ticked_last_is_as_busy_as_its_log_is_long_and_who_slept_is_not() {
        let tick = entry(region_entry::Body::Tick(TickEntry::default()));
        let sleep = entry(region_entry::Body::Sleep(Sleep::default()));
        assert_eq!(business(Some(&tick), 900), 900);
        assert_eq!(business(Some(&sleep), 900), 0);
        assert_eq!(business(None, 0), 0);
    }
}
