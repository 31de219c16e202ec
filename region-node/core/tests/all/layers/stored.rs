//! Chunks in checkpoints and in parked instances, and what patches do to them.

use std::sync::Arc;

use bytes::Bytes;
use marchland_region_core::testing::Quarry;
use marchland_region_core::{
    BLOCKS_ALL, CellError, CellValue, DecodeError, Layer, OCCUPANCY, Packed, Plot, Region, RulesId, StoredState,
    preview_publish, state_facts, try_rules,
};

use super::{Mine, OPEN, PARK, Play};

const GROUND: u32 = Quarry::GROUND;
const SIGNS: u32 = Quarry::SIGNS;

/// Version 1 of the section of land, with cells of 16 m. Every later release must read it.
#[rustfmt::skip]
const SAMPLE: &[u8] = &[
    9, 0, 0, 0, 0, 0, 0, 0, // the floor of versions
    1, 0, 0, 0, // one plot
    0, 0, 0x80, 0x41, 2, 0, 0, 0, // 16 m, and 2 by 2 cells
    5, 0, 0, 0, 6, 0, 0, 0, 3, 0, // plot (5, 6) has three chunks
    0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, // occupancy, versions 1 and 1
    1, 0, 0, // one empty value, and no indexes
    1, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, // ground, versions 7 and 3
    3, 0, 2, 4, 0, 2, 1, 9, 2, 2, 0, // grass, rock with ore, water
    0b10_00_01_00,
    2, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, // signs, versions 2 and 2
    2, 0, 0, 2, b'h', b'i',
    0b1000,
];

fn sample_game() -> Mine {
    Mine { tile_m: 16.0, ..Mine::new() }
}

/// The checkpoint of a new region, with this section of land.
fn checkpoint_with(land: &[u8]) -> Vec<u8> {
    let bare = Mine { layers: Vec::new(), ..sample_game() };
    let mut bytes = Play::begin(bare, false).region.view().encode();
    assert_eq!(bytes[6..10], [14, 0, 0, 0], "a game without layers has only the fixed sections");
    bytes[6] += 1;
    let header = [&17_u64.to_le_bytes()[..], &1_u16.to_le_bytes(), &(land.len() as u64).to_le_bytes()].concat();
    let checksum = crc32fast::hash(&[&header[..], land].concat());
    [&bytes[..], &header, &checksum.to_le_bytes(), land].concat()
}

#[test]
fn the_stored_sample_is_read_hashed_and_written_as_it_was() {
    let bytes = checkpoint_with(SAMPLE);
    let region = Region::decode(Arc::new(sample_game()), &bytes).unwrap();
    let stored = |layer, cell| region.world().stored_cell(layer, cell).unwrap().stored.to_vec();
    let cells = [[10, 12], [11, 12], [10, 13], [11, 13]];
    assert_eq!(cells.map(|cell| stored(GROUND, cell)), [[4, 0], [1, 9], [4, 0], [2, 0]]);
    assert_eq!(cells.map(|cell| stored(SIGNS, cell)), [&b""[..], b"", b"", b"hi"]);
    let chunk = region.world().chunk(Plot { x: 5, z: 6 }, GROUND).unwrap();
    assert_eq!((chunk.version(), chunk.shown_version()), (7, 3));
    assert_eq!(region.component_hashes().last(), Some(&("layers", 0xc3e5_ecd2_26cd_9f02)));
    assert_eq!(state_facts(&bytes).unwrap().state_hash, region.state_hash());
    assert_eq!(region.view().encode(), bytes);
}

#[test]
fn damaged_land_with_a_correct_checksum_is_refused_or_sound() {
    let game = Arc::new(sample_game());
    for len in 0..SAMPLE.len() {
        assert!(Region::decode(game.clone(), &checkpoint_with(&SAMPLE[..len])).is_err(), "{len} bytes");
    }
    for (at, byte) in (0..SAMPLE.len()).flat_map(|at| [0, 1, 0x82, 0xff].map(|byte| (at, byte))) {
        let mut land = SAMPLE.to_vec();
        land[at] = byte;
        if let Ok(region) = Region::decode(game.clone(), &checkpoint_with(&land)) {
            region.check().unwrap();
            let again = Region::decode(game.clone(), &region.view().encode()).unwrap();
            assert_eq!(again.state_hash(), region.state_hash(), "byte {at} as {byte}");
        }
    }
}

#[test]
fn a_patch_migrates_every_value_and_merges_those_that_become_equal() {
    let game = Mine::new();
    let mut play = Play::new(game.clone());
    play.set(SIGNS, [16, 16], b"hut");
    play.set(SIGNS, [17, 16], b"Hut");
    play.upgrade(game.patched(|game| {
        game.layers[1].load = Arc::new(|stored: &[u8]| {
            let blocks = if stored.is_empty() { 0 } else { BLOCKS_ALL };
            Ok(CellValue { stored: stored.to_ascii_uppercase().into(), shown: Bytes::new(), blocks, steps: 0 })
        });
    }));
    let signs = Vec::from_iter(play.world().cell_counts().into_iter().filter(|(layer, ..)| *layer == SIGNS));
    assert_eq!(signs, [(SIGNS, Bytes::new(), 25 * 64 - 2), (SIGNS, "HUT".into(), 2)]);
    assert_eq!(play.world().blocks_at([17, 16]), Some(BLOCKS_ALL));
    play.region.check().unwrap();
}

#[test]
fn a_patch_that_rejects_a_stored_value_is_refused_until_no_cell_has_it() {
    let game = Mine::new();
    let strict = Arc::new(game.patched(|game| {
        game.layers[1].load = Arc::new(|stored: &[u8]| match stored {
            [] => Ok(CellValue::default()),
            _ => Err("signs must be blank".to_owned()),
        });
    }));
    let mut play = Play::new(game);
    play.set(SIGNS, [16, 16], b"hut");
    let refused = Region::decode_to_upgrade(strict.clone(), &play.region.view().encode()).err();
    let cause = CellError::BadValue { layer: "signs", reason: "signs must be blank".into() };
    assert_eq!(refused, Some(DecodeError::Cell(cause)));
    let publish = |play: &Play| preview_publish(&strict, play.region.game(), &play.region.view().into_shared());
    assert!(publish(&play).unwrap_err().0.contains("signs must be blank"));
    play.set(SIGNS, [16, 16], b"");
    assert_eq!(try_rules(&strict, &play.region.view().encode()), Ok(()));
    assert_eq!(publish(&play), Ok(Vec::new()));
}

#[test]
fn the_trial_of_a_publish_leaves_the_shared_land_as_it_is() {
    let game = Mine::new();
    let blanking = Arc::new(game.patched(|game| game.layers[1].load = Arc::new(|_: &[u8]| Ok(CellValue::default()))));
    let mut play = Play::new(game.clone());
    play.set(SIGNS, [16, 16], b"hut");
    let before = play.region.view().encode();
    assert_eq!(StoredState::new(&before).rules(), Some(RulesId::of(&game)));
    assert_eq!(preview_publish(&blanking, &game, &play.region.view().into_shared()), Ok(Vec::new()));
    assert_eq!((play.stored(SIGNS, [16, 16]), play.region.view().encode()), (b"hut".to_vec(), before));
}

#[test]
fn a_patch_cannot_change_the_grid_of_stored_chunks() {
    let game = Mine::new();
    let finer = Arc::new(game.patched(|game| game.tile_m = 2.0));
    let mut play = Play::begin(game, false);
    assert_eq!(try_rules(&finer, &play.region.view().encode()), Ok(()));
    play.tick();
    let refused = try_rules(&finer, &play.region.view().encode()).unwrap_err();
    assert_eq!(refused.0, "the map has stored layers with cells of 4 m, so its cells cannot change to 2 m");
    assert_eq!(preview_publish(&finer, play.region.game(), &play.region.view().into_shared()), Err(refused));
}

#[test]
fn an_added_layer_is_generated_where_it_is_needed_and_keeps_the_others() {
    let game = Mine::new();
    let mut play = Play::new(game.clone());
    play.set(SIGNS, [200, 200], b"far");
    let paint = Layer { code: 7, name: "paint", initial: "red".into(), ..game.layers[1].clone() };
    play.upgrade(game.patched(|game| game.layers.push(paint)));
    play.tick();
    assert_eq!(play.stored(7, [16, 16]), b"red");
    assert_eq!(play.world().stored_cell(7, [200, 200]), Err(CellError::Unexplored { cell: [200, 200] }));
    assert_eq!(play.act(Quarry::READ, Quarry::edit(7, [200, 200], [1, 1], b"")), Ok("red".into()));
    assert_eq!(play.stored(SIGNS, [200, 200]), b"far");
}

#[test]
fn a_removed_layer_blocks_nothing_and_comes_back_with_its_cells() {
    for kept_layers in [1, 0] {
        let game = Mine::new();
        let mut play = Play::new(game.clone());
        play.set(GROUND, [16, 16], &[Quarry::ROCK, 5]);
        play.upgrade(game.patched(|game| drop(game.layers.drain(..2 - kept_layers))));
        play.tick();
        assert_eq!(play.world().plot(Plot { x: 2, z: 2 }).unwrap().blocks(0), 0);
        assert!(play.world().stored_cell(GROUND, [16, 16]).is_err());
        play.upgrade(Mine { rules_version: 3, ..game });
        assert_eq!(play.stored(GROUND, [16, 16]), [Quarry::ROCK, 5]);
        assert_eq!(play.world().blocks_at([16, 16]), Some(BLOCKS_ALL));
    }
}

#[test]
fn a_parked_instance_keeps_its_cells_and_leaves_none_for_the_next() {
    let game = Mine::new();
    let mut play = Play::begin(game.clone(), true);
    play.tick();
    assert_eq!(play.world().chunk_count(), 0, "a standby has no land");
    play.act(OPEN, "").unwrap();
    play.set(SIGNS, [16, 16], b"mine");
    play.act(Quarry::BUILD, Quarry::edit(0, [17, 16], [1, 1], b"solid")).unwrap();
    let plot = Plot { x: 2, z: 2 };
    let shown_version = |play: &Play| play.world().chunk(plot, SIGNS).unwrap().shown_version();
    let (first_version, counts) = (shown_version(&play), play.world().cell_counts());

    play.act(PARK, "").unwrap();
    assert_eq!((play.effects.chunks_cleared, play.world().chunk_count()), (true, 0));
    let parked = Packed::take(game.parked.lock().unwrap().as_ref().unwrap()).unwrap();
    assert_eq!(parked.cell_counts(), Ok(counts.clone()));

    play.act(OPEN, "").unwrap();
    assert_eq!([OCCUPANCY, SIGNS].map(|layer| play.stored(layer, [17, 16]).len()), [0, 0]);
    let second_version = shown_version(&play);
    assert!(second_version > first_version);

    play.act(OPEN, "wake").unwrap();
    assert_eq!((play.stored(SIGNS, [16, 16]), play.world().cell_counts()), (b"mine".to_vec(), counts));
    assert!(shown_version(&play) > second_version);
    play.region.check().unwrap();
    play.act(Quarry::DEMOLISH, Quarry::edit(0, [17, 16], [1, 1], b"")).unwrap();
    assert_eq!(play.world().blocks_at([17, 16]), Some(0));
}
