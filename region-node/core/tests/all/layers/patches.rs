//! What a running region does with its land when it gets new rules.

use std::sync::Arc;

use marchland_proto::storage::{RegionEntry, region_entry};
use marchland_region_core::testing::{Quarry, Script};
use marchland_region_core::{
    BLOCKS_ALL, CellValue, DEFAULT_SEED, LogIndex, Plot, Region, RulesId, activate_rules_at, order_rules,
};
use prost::Message as _;

use super::{Mine, Play};

const SIGNS: u32 = Quarry::SIGNS;

#[test]
fn new_rules_share_the_plots_that_they_leave_alone_and_give_the_state_of_a_checkpoint() {
    let game = Mine::new();
    let mut play = Play::new(game.clone());
    play.set(SIGNS, [16, 16], b"hut");
    play.set(SIGNS, [17, 16], b"HUT");
    play.set(SIGNS, [24, 16], b"WALL");
    let patched = Arc::new(game.patched(|game| {
        game.layers[1].load = Arc::new(|stored: &[u8]| {
            let blocks = if stored == b"WALL" { BLOCKS_ALL } else { 0 };
            let stored = bytes::Bytes::from(stored.to_ascii_uppercase());
            Ok(CellValue { shown: stored.clone(), stored, blocks, ..CellValue::default() })
        });
    }));
    let decoded = Region::decode_to_upgrade(patched.clone(), &play.region.view().encode()).unwrap();
    let addresses =
        |play: &Play| [2, 3, 4].map(|x| play.world().plot(Plot { x, z: 2 }).unwrap().chunks().as_ptr().addr());
    let before = addresses(&play);
    play.region.change_game(patched).unwrap();

    let after = addresses(&play);
    assert_eq!([0, 1, 2].map(|at| before[at] == after[at]), [false, false, true]);
    assert_eq!(play.region.state_hash(), decoded.state_hash());
    assert_eq!(play.region.view().encode(), decoded.view().encode());
    assert_eq!(play.world().blocks_at([24, 16]), Some(BLOCKS_ALL));
}

#[test]
fn each_edit_of_a_shared_chunk_raises_the_version_for_clients() {
    for ticks in 0..6 {
        let game = Mine::new();
        let mut play = Play::new(game.clone());
        (0..3).for_each(|_| play.tick());
        play.set(SIGNS, [16, 16], b"old");
        play.region.change_game(Arc::new(game)).unwrap();
        (0..ticks).for_each(|_| play.tick());
        play.set(SIGNS, [16, 16], b"new");
        assert_eq!(play.world().chunk(Plot { x: 2, z: 2 }, SIGNS).unwrap().shown_version(), 3, "after {ticks} ticks");
    }
}

/// The seed of a region after each of three patches, of which the second adds layers. Each offers another seed.
fn seeds_after_patches(first_seed: u64) -> Vec<u64> {
    let bare = Mine { layers: Vec::new(), ..Mine::new() };
    let mut first = RegionEntry::decode(&Script::new(&bare, Vec::new()).log()[0][..]).unwrap();
    if let Some(region_entry::Body::Genesis(genesis)) = &mut first.body {
        genesis.seed = first_seed;
    }
    let mut region = Region::new(Arc::new(bare.clone()));
    region.apply(LogIndex(1), &first.encode_to_vec()).unwrap();
    let mut seeds = Vec::new();
    for (rules_version, game) in (2..).zip([bare, Mine::new(), Mine::new()]) {
        let game = Arc::new(Mine { rules_version, ..game });
        let rules = RulesId::of(&*game);
        region.change_game(game).unwrap();
        for entry in [order_rules(rules, false), activate_rules_at(rules, 0, 0, None, 100 * rules_version)] {
            region.apply(LogIndex(region.applied().0 + 1), &entry).unwrap();
        }
        region.check().unwrap();
        seeds.push(region.census().unwrap().model.seed);
    }
    seeds
}

#[test]
fn the_first_layer_replaces_only_the_default_seed() {
    assert_eq!(seeds_after_patches(DEFAULT_SEED), [DEFAULT_SEED, 300, 300]);
    assert_eq!(seeds_after_patches(7), [7; 3]);
}
