//! An edit across a border borrows the plots that it lacks.

use super::*;

/// The four cells around the corner of four regions.
const CORNER: [i32; 2] = [31, 31];

fn quarters() -> Shire {
    let mut shire = Shire::new(Estate::new(), 2, 2);
    shire.settle();
    shire
}

#[test]
fn an_edit_on_a_corner_is_one_transaction_and_its_plots_go_home() {
    let mut shire = quarters();
    assert_eq!(shire.write(1, CORNER, [2, 2], b"crater"), 7, "two ticks for each of three loans");
    assert_eq!(shire.holder(Plot { x: 8, z: 8 }), Some(1));
    shire.settle();
    assert!(shire.numbers().all(|region| shire.sign(region, [32, 32]) == Some(&b"crater"[..])));
}

#[test]
fn an_edit_keeps_its_first_plots_for_as_long_as_it_finds_more() {
    let mut shire = Shire::new(Estate::new(), 2, 1);
    shire.settle();
    assert_eq!(shire.write(1, [32, 0], [8, 64], b"moat"), 65, "two ticks for each of 32 loans");
    shire.settle();
    assert_eq!([[32, 0], [39, 63]].map(|cell| shire.sign(2, cell)), [Some(&b"moat"[..]); 2]);
}

#[test]
fn four_regions_that_keep_wanting_the_same_plots_all_get_their_turns() {
    let mut shire = quarters();
    let work = |region: u32| Work::new(region, Quarry::SET, CORNER, [2, 2], &[region as u8]);
    shire.waiting.extend((1..=4).map(work));
    let mut served_at = [0_u64; 4];
    for tick in 0..300_u64 {
        for (ended, result) in shire.tick() {
            result.unwrap();
            served_at[ended.region as usize - 1] = tick;
            shire.waiting.push(work(ended.region));
        }
        let longest_ms = 50 * (tick - served_at.iter().min().unwrap());
        assert!(longest_ms < marchland_region_core::LOAN_WAIT_MAX_MS, "in tick {tick}: {served_at:?}");
    }
}

#[test]
fn work_that_waits_for_a_region_that_is_down_does_not_keep_the_other_plots() {
    let mut shire = quarters();
    shire.country.stop(4, true);
    shire.waiting.push(Work::new(1, Quarry::SET, CORNER, [2, 2], b"stuck"));
    for _ in 0..10 {
        assert!(shire.tick().is_empty());
    }
    assert_eq!(shire.holder(Plot { x: 8, z: 7 }), Some(1));
    assert!(shire.write(2, [33, 30], [1, 1], b"at home") <= 42);
    for _ in 0..900 {
        assert!(shire.tick().is_empty());
    }
    let waiting = shire.country.region(1).outbox().map(|(_, messages)| messages.count()).max();
    assert_eq!(waiting, Some(128), "the requests leave the rest of the channel to handoffs");

    shire.country.stop(4, false);
    shire.settle();
    assert_eq!((shire.sign(4, [32, 32]), shire.sign(2, [33, 30])), (Some(&b"stuck"[..]), Some(&b"at home"[..])));
}

#[test]
fn a_late_copy_does_not_undo_an_edit_to_a_plot_that_has_come_back() {
    let mut shire = quarters();
    shire.country.delay(group(4), 1, true);
    shire.write(4, [32, 32], [1, 1], b"old");
    shire.write(2, [32, 32], [1, 1], b"new");
    shire.country.ticks(10);
    shire.country.delay(group(4), 1, false);
    shire.settle();
    assert!(shire.numbers().all(|region| shire.sign(region, [32, 32]) == Some(&b"new"[..])));
}

#[test]
fn a_far_plot_is_borrowed_through_the_regions_between_and_then_copied_for_a_minute() {
    const FAR: [i32; 2] = [60, 5];
    let mut shire = Shire::new(Estate::new(), 4, 1);
    shire.settle();
    shire.write(1, FAR, [1, 1], b"west");
    shire.settle();
    assert_eq!(shire.sign(4, FAR), Some(&b"west"[..]));
    shire.write(4, FAR, [1, 1], b"east");
    shire.settle();
    assert_eq!(shire.sign(1, FAR), Some(&b"east"[..]));

    shire.country.ticks(1200);
    shire.write(4, FAR, [1, 1], b"later");
    shire.settle();
    assert_eq!([1, 2].map(|region| shire.sign(region, FAR)), [None; 2]);
}
