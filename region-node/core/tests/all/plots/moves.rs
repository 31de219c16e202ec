//! Plots follow the map, whatever the order in which regions learn of it.

use super::*;

const ADA: u64 = 1;
const DIRECTORY: GroupId = GroupId::directory(WORLD);

#[test]
fn a_region_from_a_split_holds_nothing_until_its_deed_arrives() {
    let mut shire = Shire::new(Estate::new(), 1, 1);
    shire.write(1, [60, 3], [1, 1], b"east");
    shire.country.add_spare();
    shire.country.delay(group(1), 2, true);
    shire.strips(&[(1, 256.0), (2, SIDE_M)]);
    shire.country.enter(2, ADA, "480 30");
    shire.country.ticks(10);
    assert_eq!((shire.holder(Plot { x: 15, z: 0 }), shire.world(2).chunk_count()), (None, 0));
    assert!(shire.country.region(1).census().unwrap().sends_land);
    assert_eq!(shire.country.layer_faults(), [""; 0]);

    shire.country.delay(group(1), 2, false);
    shire.settle();
    assert_eq!((shire.sign(1, [60, 3]), shire.sign(2, [60, 3])), (None, Some(&b"east"[..])));
    assert!(shire.world(2).is_explored(Plot { x: 14, z: 1 }));
}

#[test]
fn plots_pass_through_a_region_that_is_several_maps_behind() {
    let mut shire = Shire::new(Estate::new(), 4, 1);
    shire.write(1, [1, 1], [1, 1], b"west");
    shire.country.delay(DIRECTORY, 2, true);
    shire.strips(&[(2, 256.0), (3, 384.0), (4, SIDE_M)]);
    shire.country.ticks(3);
    shire.strips(&[(3, 100.0), (1, 400.0), (2, SIDE_M)]);
    shire.country.ticks(3);
    shire.strips(&[(4, 70.0), (1, 140.0), (3, 400.0), (2, SIDE_M)]);
    shire.country.ticks(3);
    shire.country.delay(DIRECTORY, 2, false);
    shire.settle();
    assert_eq!(shire.sign(4, [1, 1]), Some(&b"west"[..]));
}

#[test]
fn a_world_can_gain_and_lose_its_layers_while_a_border_moves() {
    let (bare, layered) = (Arc::new(Estate::without_layers()), Arc::new(Estate::new()));
    for first in [1, 2] {
        let mut shire = Shire::new(Estate::without_layers(), 2, 1);
        shire.country.upgrade_region(first, &layered).unwrap();
        shire.country.tick();
        shire.strips(&[(1, 100.0), (2, SIDE_M)]);
        shire.country.tick();
        shire.country.upgrade_region(3 - first, &layered).unwrap();
        shire.write(2, [20, 20], [1, 1], b"kept");
        shire.settle();

        shire.country.upgrade(bare.clone()).unwrap();
        shire.strips(&[(1, 400.0), (2, SIDE_M)]);
        shire.settle();
        shire.country.upgrade(layered.clone()).unwrap();
        assert_eq!(shire.perform(Work::new(1, Quarry::READ, [20, 20], [1, 1], b"")), (Ok("kept".into()), 1));
    }
}

#[test]
fn ground_beyond_the_map_has_a_holder_before_the_map_grows() {
    let mut shire = Shire::new(Estate::new(), 2, 1);
    shire.redraw(&[(1, [[0.0; 2], [100.0, 200.0]]), (2, [[100.0, 0.0], [200.0; 2]])]);
    shire.country.ticks(10);
    assert_eq!(shire.write(2, [60, 60], [1, 1], b"far"), 1);
    shire.strips(&[(1, 100.0), (2, SIDE_M)]);
    shire.settle();
    assert_eq!(shire.sign(2, [60, 60]), Some(&b"far"[..]));
}

#[test]
fn a_character_has_its_whole_view_even_from_regions_that_its_own_does_not_know() {
    let mut shire = Shire::new(Estate::new(), 4, 1);
    shire.strips(&[(1, 200.0), (2, 250.0), (3, 260.0), (4, SIDE_M)]);
    shire.settle();
    assert!(shire.world(1).map().1.iter().all(|known| known.region != 4));
    shire.country.enter(1, ADA, "199 100");
    shire.country.ticks(8);
    assert!(Plot::between(Plot { x: 4, z: 1 }, Plot { x: 8, z: 5 }).all(|plot| shire.world(1).is_explored(plot)));
    shire.write(4, [33, 12], [1, 1], b"seen");
    shire.settle();
    assert_eq!(shire.sign(1, [33, 12]), Some(&b"seen"[..]));
}

#[test]
fn a_large_move_serves_characters_first_and_never_fills_the_channel() {
    let mut shire = Shire::new(Estate::new().with_ballast(14), 2, 1);
    for z in (0..64).step_by(8) {
        shire.write(2, [32, z], [32, 8], b"");
    }
    shire.country.enter(2, ADA, "500 500");
    shire.country.enter(1, 2, "20 20");
    shire.settle();
    let [west, middle, east] = [Plot { x: 8, z: 0 }, Plot { x: 12, z: 5 }, Plot { x: 15, z: 15 }];
    shire.country.delay(group(2), 1, true);
    shire.strips(&[(1, SIDE_M)]);
    shire.country.ticks(30);
    assert_eq!([west, middle, east].map(|plot| shire.holder(plot)), [None, Some(2), None]);
    assert_eq!(shire.country.region(2).outbox().map(|(_, messages)| messages.count() / 16).max(), Some(0));
    assert!(shire.world(2).plot(middle).is_some() && shire.country.region(2).is_busy());

    shire.country.delay(group(2), 1, false);
    shire.country.tick();
    assert_eq!((shire.country.place_of(ADA), shire.holder(east)), (Some(1), Some(1)));
    assert!(shire.write(1, [60, 0], [1, 1], b"out of turn") <= 5);
    shire.settle();
    assert_eq!(shire.world(2).chunk_count(), 0);
}

#[test]
fn a_plot_that_exceeds_a_message_arrives_whole() {
    let mut shire = Shire::new(Estate { tile_m: 1.0, ..Estate::new() }.with_ballast(4), 2, 1);
    shire.write(1, [3, 3], [1, 1], b"heavy");
    let size_bytes = shire.world(1).land_bytes();
    assert!(size_bytes > marchland_types::limits::CHANNEL_MESSAGE_MAX_BYTES as u64);
    shire.strips(&[(2, SIDE_M)]);
    shire.settle();
    assert_eq!((shire.world(2).land_bytes(), shire.sign(2, [3, 3])), (size_bytes, Some(&b"heavy"[..])));
}

#[test]
fn a_deed_in_a_skipped_entry_comes_again() {
    let mut shire = Shire::new(Estate::new(), 2, 1);
    shire.write(1, [1, 1], [1, 1], b"west");
    shire.strips(&[(2, SIDE_M)]);
    shire.country.tick();
    shire.country.skip_next(2);
    shire.country.tick();
    assert_eq!((shire.holder(Plot::default()), shire.country.region(2).dead_letter_count()), (None, 0));
    shire.settle();
    assert_eq!(shire.sign(2, [1, 1]), Some(&b"west"[..]));
}
