//! Handlers read, write and occupy cells.

use bytes::Bytes;
use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::region_entry;
use marchland_region_core::testing::Quarry;
use marchland_region_core::{BLOCKS_ALL, BLOCKS_WALKER, ChunkChange, EntityId, OCCUPANCY, Plot, Record};
use marchland_types::Era;

use super::{MOVE_HUT, Mine, Play, SEND_HUTS, SQUAT};

const GROUND: u32 = Quarry::GROUND;
const SIGNS: u32 = Quarry::SIGNS;
/// It has the cells from (16, 16) to (23, 23).
const PLOT: Plot = Plot { x: 2, z: 2 };

fn build(play: &mut Play, first: [i32; 2], size: [i32; 2], solid: &[u8]) -> Result<EntityId, String> {
    let id = play.act(Quarry::BUILD, Quarry::edit(0, first, size, solid))?;
    Ok(EntityId(u64::from_le_bytes(id[..].try_into().unwrap())))
}

#[test]
fn a_mistake_is_refused_with_its_cause_and_changes_nothing() {
    let mut play = Play::new(Mine::new());
    let before = play.land_hash();
    let outside = "is outside the world, whose cells are [0, 0] to [255, 255]";
    let mistakes: [(_, _, _, &[u8], &str); 8] = [
        (SIGNS, [250, 20], [7, 1], b"a", &format!("cell [256, 20] {outside}")),
        (SIGNS, [i32::MIN, -1], [1, 1], b"a", &format!("cell [-2147483648, -1] {outside}")),
        (9, [20, 20], [1, 1], b"a", "the game has no layer with the code 9"),
        (OCCUPANCY, [20, 20], [1, 1], b"", "the game has no layer with the code 0"),
        (SIGNS, [20, 20], [1, 1], &[7; 65], "a value of layer \"signs\" takes 65 bytes, and a cell stores at most 64"),
        (GROUND, [20, 20], [1, 1], b"a", "layer \"ground\" cannot read a value: ground is a kind and an amount of ore"),
        (SIGNS, [0, 0], [17, 241], b"a", "a handler can explore at most 64 chunks of land"),
        (SIGNS, [0, 0], [64, 65], b"a", "a handler can write at most 4096 cells"),
    ];
    for (layer, first, size, value, cause) in mistakes {
        let refused = play.act(Quarry::SET, Quarry::edit(layer, first, size, value)).unwrap_err();
        assert!(refused.starts_with(cause), "{refused}");
        assert_eq!((play.land_hash(), &play.effects.chunks[..]), (before, &[][..]), "{cause}");
    }
    assert_eq!(play.act(Quarry::SET, Quarry::edit(SIGNS, [0, 0], [64, 64], &[7; 64])), Ok(Bytes::new()));
}

#[test]
fn a_read_of_unexplored_land_generates_its_plot() {
    let mut play = Play::new(Mine::new());
    assert_eq!(play.world().blocks_at([200, 9]), None);
    let read = play.act(Quarry::READ, Quarry::edit(GROUND, [200, 9], [1, 1], b"")).unwrap();
    assert_eq!(read[..], Quarry::default().generated(play.world().land_seed(), [200, 9]));
    let new = |layer| ChunkChange { plot: Plot { x: 25, z: 1 }, layer, shown_before: 0, cells: None };
    assert_eq!(play.effects.chunks, [OCCUPANCY, GROUND, SIGNS].map(new));
}

#[test]
fn clients_get_one_version_for_a_tick_of_edits_and_none_for_a_hidden_field() {
    let mut play = Play::new(Mine::new());
    let versions = |play: &Play| play.world().chunk(PLOT, GROUND).map(|it| (it.version(), it.shown_version()));
    let change = |shown_before, cells: &[u16]| ChunkChange {
        plot: PLOT,
        layer: GROUND,
        shown_before,
        cells: Some(cells.into()),
    };
    play.script.act(1, Quarry::SET, Quarry::edit(GROUND, [17, 17], [1, 1], &[Quarry::WATER, 0]));
    play.act(Quarry::SET, Quarry::edit(GROUND, [16, 16], [2, 1], &[Quarry::ROCK, 0])).unwrap();
    assert_eq!((versions(&play), &play.effects.chunks[..]), (Some((4, 2)), &[change(1, &[0, 1, 9])][..]));
    let blocks = [[16, 16], [17, 17], [18, 17]].map(|cell| play.world().blocks_at(cell));
    assert_eq!(blocks, [Some(BLOCKS_ALL), Some(BLOCKS_WALKER), Some(0)]);

    play.set(GROUND, [16, 16], &[Quarry::ROCK, 9]);
    assert_eq!((versions(&play), &play.effects.chunks[..]), (Some((5, 2)), &[change(2, &[])][..]));

    play.set(GROUND, [16, 16], &[Quarry::ROCK, 9]);
    assert_eq!((versions(&play), &play.effects.chunks[..]), (Some((5, 2)), &[][..]));
}

#[test]
fn versions_after_a_restore_exceed_those_of_the_lost_history() {
    let mut play = Play::new(Mine::new());
    play.script.entry(region_entry::Body::Era(1000));
    play.set(SIGNS, [16, 16], b"a");
    play.set(SIGNS, [200, 16], b"");
    for plot in [PLOT, Plot { x: 25, z: 2 }] {
        let chunk = play.world().chunk(plot, SIGNS).unwrap();
        assert_eq!([chunk.version(), chunk.shown_version()], [Era(1000).serial_floor(); 2]);
    }
}

#[test]
fn a_view_keeps_the_cells_that_it_saw() {
    let mut play = Play::new(Mine::new());
    let view = play.region.view();
    let before = view.encode();
    play.set(SIGNS, [16, 16], b"a");
    play.set(SIGNS, [16, 200], b"a");
    assert_eq!(view.encode(), before);
}

#[test]
fn a_cell_has_one_occupant_until_that_is_despawned() {
    let mut play = Play::new(Mine::new());
    let hut = build(&mut play, [23, 23], [2, 2], b"solid").unwrap();
    let entities = play.world().entity_count();
    assert_eq!(build(&mut play, [22, 24], [2, 1], b""), Err("cell [23, 24] is occupied".into()));
    assert_eq!(play.world().entity_count(), entities);
    assert_eq!(Vec::from_iter(play.world().occupied_cells(PLOT)), [([23, 23], hut)]);
    assert_eq!([[22, 24], [23, 24]].map(|cell| play.world().blocks_at(cell)), [Some(0), Some(BLOCKS_ALL)]);
    assert!(play.world().chunk(PLOT, OCCUPANCY).unwrap().palette().0.iter().all(|value| value.shown.is_empty()));

    play.act(Quarry::DEMOLISH, Quarry::edit(0, [24, 24], [1, 1], b"")).unwrap();
    let crop = build(&mut play, [23, 23], [2, 2], b"").unwrap();
    assert_eq!(Vec::from_iter(play.world().occupied_cells(PLOT)), [([23, 23], crop)]);
    assert_eq!(play.world().blocks_at([23, 23]), Some(0));
    play.region.check().unwrap();
}

#[test]
fn an_entity_can_move_onto_its_own_cells_and_keeps_them_if_it_fails() {
    let mut play = Play::new(Mine::new());
    let hut = build(&mut play, [0, 0], [2, 1], b"solid").unwrap();
    let other = build(&mut play, [4, 0], [1, 1], b"solid").unwrap();
    assert_eq!(play.act(MOVE_HUT, vec![3]), Err("cell [4, 0] is occupied".into()));
    play.act(MOVE_HUT, vec![1]).unwrap();
    let occupied = Vec::from_iter(play.world().occupied_cells(Plot::default()));
    assert_eq!(occupied, [([1, 0], hut), ([2, 0], hut), ([4, 0], other)]);
}

#[test]
fn an_entity_frees_its_cells_if_it_leaves_for_another_map_and_keeps_them_if_it_must_stay() {
    let mut play = Play::new(Mine::new());
    let [gone, kept] = [[0, 0], [4, 0]].map(|cell| build(&mut play, cell, [1, 1], b"solid").unwrap());
    play.act(SEND_HUTS, "").unwrap();
    assert_eq!(Vec::from_iter(play.world().occupied_cells(Plot::default())), [([4, 0], kept)]);
    assert!(play.world().footprint(kept).is_some());
    let posted = play.region.outbox().flat_map(|(_, messages)| messages);
    let mut handoffs = posted.filter_map(|it| if let Some(Body::Handoff(it)) = &it.body { Some(it) } else { None });
    let record = Record::take(&handoffs.next().unwrap().record).unwrap();
    assert_eq!((record.entity(), record.components), (gone, Vec::new()));
    play.region.check().unwrap();
}

#[test]
fn a_footprint_must_be_a_small_rectangle_in_the_world_and_not_a_characters() {
    let mut play = Play::new(Mine::new());
    for (first, size, cause) in [
        ([5, 5], [0, 3], "must occupy at least one cell"),
        ([255, 5], [2, 1], "cell [256, 5] is outside the world"),
        ([0, 0], [i32::MAX, i32::MAX], "is outside the world"),
        ([0, 0], [65, 64], "at most 4096 cells"),
    ] {
        let refused = build(&mut play, first, size, b"").unwrap_err();
        assert!(refused.contains(cause), "{refused}");
    }
    assert!(play.act(SQUAT, "").unwrap_err().ends_with("is a character, which cannot occupy cells"));
}
