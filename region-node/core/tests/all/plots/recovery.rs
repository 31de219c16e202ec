//! `recover` can take regions from different moments. Whatever that leaves wrong, `verify` reports.

use super::*;

const BORDER: [i32; 2] = [32, 5];

fn halves() -> Shire {
    let mut shire = Shire::new(Estate::new(), 2, 1);
    shire.write(2, BORDER, [1, 1], b"before");
    shire.settle();
    shire
}

#[test]
fn a_copy_that_is_newer_than_its_original_is_reported_and_then_replaced() {
    let mut shire = halves();
    let earlier = shire.country.copy();
    for count in 0..5 {
        shire.write(2, BORDER, [1, 1], &[count]);
    }
    shire.settle();
    shire.country.recover(earlier, &[2]);
    let [one, two] = [1, 2].map(group);
    assert_eq!(
        shire.country.layer_faults(),
        [format!("{two} has lost changes to chunk (8, 1) of layer 2, which {one} has")]
    );

    // Region 1 takes the next five messages of region 2 for repeated ones, so a deed must not be among them.
    shire.write(1, [33, 5], [1, 1], b"borrowed");
    shire.settle();
    assert_eq!((shire.sign(1, BORDER), shire.sign(2, [33, 5])), (Some(&b"before"[..]), Some(&b"borrowed"[..])));
}

#[test]
fn a_plot_that_two_regions_hold_is_reported() {
    let mut shire = halves();
    let earlier = shire.country.copy();
    shire.write(1, BORDER, [1, 1], b"borrowed");
    shire.country.recover(earlier, &[2]);
    let ground = "the ground from x = 256 m to 288 m and from z = 32 m to 64 m";
    assert_eq!(shire.country.layer_faults()[0], format!("{ground} is held by {} and by another region", group(2)));
}

#[test]
fn lost_ground_and_a_lost_occupant_are_reported() {
    let mut shire = halves();
    let earlier = shire.country.copy();
    shire.perform(Work::new(1, Quarry::BUILD, [31, 5], [2, 1], b"")).0.unwrap();
    let mut lent = shire.country.copy();
    lent.ticks(2);
    lent.recover(earlier.copy(), &[1]);
    assert_eq!(lent.layer_faults()[0], "no region holds the ground from x = 256 m to 288 m and from z = 32 m to 64 m");

    shire.settle();
    shire.country.recover(earlier, &[1]);
    let faults = shire.country.layer_faults();
    assert!(faults.iter().any(|fault| fault.starts_with("the cells of chunk (8, 1) that name entity")), "{faults:?}");
}
