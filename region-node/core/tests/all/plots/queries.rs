//! A query never takes land for unexplored if another region may have edited it unseen.

use super::*;

const NEAR_HUT: [i32; 2] = [33, 5];
const FAR_HUT: [i32; 2] = [60, 5];

fn with_huts() -> Shire {
    let mut shire = Shire::new(Estate::new(), 2, 1);
    for cell in [NEAR_HUT, FAR_HUT] {
        shire.perform(Work::new(2, Quarry::BUILD, cell, [1, 1], b"solid")).0.unwrap();
    }
    shire.settle();
    shire
}

fn look_from_the_west(cell: [i32; 2]) -> Work {
    Work::new(1, LOOK, cell, [1, 1], b"")
}

#[test]
fn a_query_is_answered_near_the_region_and_borrows_beyond_its_copies() {
    let mut shire = with_huts();
    assert_eq!(shire.perform(look_from_the_west(NEAR_HUT)), (Ok("false".into()), 1));
    assert_eq!(shire.perform(look_from_the_west([36, 40])), (Ok("true".into()), 1), "it is unexplored");
    assert_eq!(shire.perform(look_from_the_west(FAR_HUT)), (Ok("false".into()), 3));
}

#[test]
fn a_query_waits_for_land_that_is_on_its_way() {
    let mut shire = with_huts();
    shire.country.delay(group(2), 1, true);
    shire.strips(&[(1, SIDE_M)]);
    shire.waiting.push(look_from_the_west(FAR_HUT));
    for _ in 0..5 {
        assert!(shire.tick().is_empty());
    }
    shire.country.delay(group(2), 1, false);
    assert_eq!(shire.tick().pop().unwrap().1, Ok("false".into()));
}
