//! A log that the released build recorded replays to the same state.

use std::sync::Arc;

use marchland_region_core::{CharacterId, Reader, Region};
use marchland_types::LogIndex;
use meadow::{Purse, Rules};

/// Length-prefixed entries. Ada walks to a well, draws until it is dry, waits for a refill and draws again. Bob speaks
/// and leaves, and an operator sends admin commands that the game does not have.
const LOG: &[u8] = include_bytes!("played.bin");

#[test]
fn the_released_log_replays_to_the_released_hash() {
    let mut region = Region::new(Arc::new(Rules::new().unwrap()));
    let mut log = Reader::new(LOG);
    while log.left() > 0 {
        region.apply(LogIndex(region.applied().0 + 1), log.bytes().unwrap()).unwrap();
    }
    let ada = region.world().entity_of(CharacterId(1)).unwrap();
    assert_eq!(region.world().get::<Purse>(ada), Some(&Purse { gold: 6 }));
    assert_eq!(region.state_hash(), 0x5e28_b12d_788a_5850);
}
