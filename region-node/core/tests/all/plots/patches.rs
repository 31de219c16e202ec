//! Regions get new rules one at a time, so a region must keep land that it cannot read.

use marchland_region_core::{BLOCKS_ALL, CellValue};

use super::*;

#[test]
fn a_value_of_newer_rules_blocks_until_the_region_has_those_rules() {
    let cell = [32, 5];
    let newer = Arc::new(Estate::new());
    let mut older = Estate { rules_version: 3, ..Estate::new() };
    older.layers[1].load = Arc::new(|stored: &[u8]| match stored {
        [] => Ok(CellValue::default()),
        _ => Err("signs must be blank".to_owned()),
    });
    let mut shire = Shire::new(older, 2, 1);
    shire.country.add_replicas();
    shire.country.upgrade_region(2, &newer).unwrap();
    shire.write(2, cell, [1, 1], b"new");
    let read = || Work::new(1, Quarry::READ, cell, [1, 1], b"");
    // Region 1 first has a copy, and then the original.
    for border in [256.0, 400.0] {
        shire.strips(&[(1, border), (2, SIDE_M)]);
        shire.settle();
        shire.country.restore(1);
        assert_eq!(shire.world(1).blocks_at(cell), Some(BLOCKS_ALL));
        let refusal = "other rules have written cell [32, 5] of layer \"signs\"";
        assert_eq!(shire.perform(read()).0, Err(refusal.into()));
    }
    shire.write(1, [33, 5], [1, 1], b"");

    shire.country.upgrade_region(1, &newer).unwrap();
    assert_eq!((shire.perform(read()).0, shire.world(1).blocks_at(cell)), (Ok("new".into()), Some(0)));
    shire.settle();
}

#[test]
fn a_deed_with_another_size_of_cells_is_set_aside_until_the_region_has_that_size() {
    let (cell, plot) = ([70, 5], Plot { x: 8, z: 0 });
    let finer = Arc::new(Estate { tile_m: 4.0, ..Estate::new() });
    let mut shire = Shire::new(Estate::without_layers(), 2, 1);
    shire.grid = Grid::new(4.0);
    shire.country.add_replicas();
    shire.country.upgrade_region(1, &finer).unwrap();
    assert_eq!(shire.write(1, cell, [1, 1], b"early"), 1, "region 1 starts with all ground");
    shire.write(1, [62, 5], [1, 1], b"copied");
    shire.country.ticks(10);
    shire.country.restore(2);
    assert_eq!((shire.holder(plot), shire.world(2).chunk_count()), (None, 0));
    assert!(shire.world(2).failed_generation().unwrap().starts_with(&format!("land from {} is set aside", group(1))));
    assert_eq!(shire.country.layer_faults(), [""; 0]);

    shire.country.upgrade_region(2, &finer).unwrap();
    shire.settle();
    assert_eq!((shire.sign(2, cell), shire.sign(2, [62, 5])), (Some(&b"early"[..]), Some(&b"copied"[..])));
    assert_eq!(shire.world(2).failed_generation(), None);
}

#[test]
fn a_deed_with_a_damaged_part_is_set_aside_whole_and_its_channel_continues() {
    let mut shire = Shire::new(Estate { tile_m: 1.0, ..Estate::new() }.with_ballast(4), 2, 1);
    shire.write(1, [3, 3], [1, 1], b"heavy");
    shire.country.ticks(5);
    shire.strips(&[(2, SIDE_M)]);
    shire.country.tick();
    let mut bodies = shire.country.pending(2).messages.iter_mut().filter_map(|message| match &mut message.body {
        Some(Body::Plots(bytes)) if bytes.len() > 1000 => Some(bytes),
        _ => None,
    });
    let first_part = bodies.next().unwrap();
    // After the kind of the message, the number of its chunks, and the first one's plot and length.
    let mut damaged = first_part.to_vec();
    damaged[17..40].fill(0xff);
    *first_part = damaged.into();

    shire.country.ticks(10);
    assert_eq!(shire.holder(Plot::default()), None);
    assert!(shire.world(2).failed_generation().unwrap().contains("is set aside"));
    assert!(!shire.country.region(1).census().unwrap().sends_land);
}

#[test]
fn a_message_that_does_not_decode_is_set_aside_with_the_deed_that_follows_it() {
    let mut shire = Shire::new(Estate::new(), 2, 1);
    shire.write(1, [3, 3], [1, 1], b"sign");
    shire.settle();
    shire.strips(&[(2, SIDE_M)]);
    shire.country.tick();
    // It replaces the first message, which tells region 2 what to send.
    let first = shire.country.pending(2).messages.iter_mut().find(|it| matches!(it.body, Some(Body::Plots(_))));
    first.unwrap().body = Some(Body::Plots(Bytes::from_static(&[0xff])));

    shire.country.ticks(10);
    shire.country.restore(2);
    assert_eq!((shire.holder(Plot::default()), shire.world(2).counters().messages_refused), (None, 0));
    assert!(shire.world(2).failed_generation().unwrap().contains("is set aside"));
}
