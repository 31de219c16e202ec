//! `recover` can take regions from different moments. `verify` reports what that leaves wrong, and a repair heals it.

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
    shire.country.begin_era(earlier, &[2]);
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
    shire.country.begin_era(earlier, &[2]);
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
    lent.begin_era(earlier.copy(), &[1]);
    assert_eq!(lent.layer_faults()[0], "no region holds the ground from x = 256 m to 288 m and from z = 32 m to 64 m");

    shire.settle();
    shire.country.begin_era(earlier, &[1]);
    let faults = shire.country.layer_faults();
    assert!(faults.iter().any(|fault| fault.starts_with("the cells of chunk (8, 1) that name entity")), "{faults:?}");
}

/// Recovers, and checks in every tick of the repair that no plot has two holders.
fn recover(shire: &mut Shire, earlier: Country<Estate>, behind: &[u32]) {
    shire.country.recover(earlier, behind);
    shire.waiting.clear();
    let plots = Vec::from_iter(Plot::between(Plot::default(), shire.grid.plot_at([SIDE_M - 1.0; 2])));
    for _ in 0..100 {
        if plots.iter().filter_map(|plot| shire.holder(*plot)).count() == plots.len() {
            return shire.settle();
        }
        shire.tick();
    }
    panic!("the repair has not ended: {:?}", shire.country.layer_faults());
}

#[test]
fn a_loan_is_repaired_whichever_region_is_behind_and_however_far() {
    for (ticks, behind) in (0..11).flat_map(|ticks| [(ticks, 1), (ticks, 2)]) {
        let mut shire = halves();
        shire.waiting.push(Work::new(1, Quarry::SET, BORDER, [1, 1], b"borrowed"));
        (0..ticks).for_each(|_| drop(shire.tick()));
        let earlier = shire.country.copy();
        shire.settle();
        recover(&mut shire, earlier, &[behind]);
        assert_eq!(shire.sign(2, BORDER), Some(&b"borrowed"[..]), "region {behind} at tick {ticks}");
        shire.write(1, BORDER, [1, 1], b"again");
        shire.write(2, [31, 5], [1, 1], b"back");
    }
}

#[test]
fn a_copy_replaces_an_older_original_and_a_channel_that_is_far_ahead_continues() {
    let mut shire = halves();
    let earlier = shire.country.copy();
    for count in 0..140 {
        shire.write(2, BORDER, [1, 1], &[count]);
    }
    shire.settle();
    recover(&mut shire, earlier, &[2]);
    assert_eq!(shire.sign(2, BORDER), Some(&[139][..]));
}

fn awaited(shire: &Shire) -> [Option<GroupId>; 3] {
    [1, 2, 3].map(|region| shire.world(region).awaited_by_repair())
}

#[test]
fn an_overdue_repair_names_the_region_that_has_stopped() {
    let [one, two, three] = [1, 2, 3].map(|region| Some(group(region)));
    for (stopped, expected) in [(1, [None, one, one]), (2, [two, None, None]), (3, [three, None, None])] {
        let mut shire = Shire::new(Estate::new(), 3, 1);
        let earlier = shire.country.copy();
        shire.country.recover(earlier, &[]);
        shire.country.stop(stopped, true);
        shire.country.ticks(190);
        assert_eq!(awaited(&shire), [None; 3]);
        shire.country.ticks(20);
        assert_eq!(awaited(&shire), expected);
    }
}

#[test]
fn a_move_whose_deeds_are_lost_is_repaired_with_a_spare_and_a_pooled_region() {
    let mut shire = Shire::new(Estate::new(), 3, 1);
    shire.country.add_pooled();
    shire.write(3, [44, 5], [1, 1], b"copied");
    shire.country.ticks(10);
    // Region 2 is paused with the new map, while region 3 gives it all ground.
    shire.strips(&[(1, 170.0), (2, SIDE_M)]);
    shire.country.tick();
    let earlier = shire.country.copy();
    shire.country.ticks(10);
    shire.country.recover(earlier, &[2]);
    let repairing = "the land is still being repaired after a recovery: verify again in a few seconds";
    assert_eq!(shire.country.layer_faults(), [repairing]);

    shire.country.stop(4, true);
    shire.country.ticks(200);
    assert_eq!(awaited(&shire), [Some(group(4)), None, None]);
    assert!((1..=3).all(|region| !shire.world(region).holds(Plot { x: 11, z: 1 })));
    shire.country.stop(4, false);
    shire.country.ticks(20);
    assert_eq!(shire.country.layer_faults(), [""; 0]);
    assert_eq!((awaited(&shire), shire.sign(2, [44, 5])), ([None; 3], Some(&b"copied"[..])));
    assert_eq!(shire.write(2, [60, 60], [1, 1], b"unexplored"), 1);
}

#[test]
fn occupied_cells_follow_the_entities_that_survive() {
    let mut shire = halves();
    shire.perform(Work::new(2, Quarry::BUILD, BORDER, [1, 1], b"")).0.unwrap();
    shire.settle();
    let earlier = shire.country.copy();
    shire.perform(Work::new(2, Quarry::DEMOLISH, BORDER, [1, 1], b"")).0.unwrap();
    shire.perform(Work::new(2, Quarry::BUILD, [33, 5], [1, 1], b"")).0.unwrap();
    shire.settle();
    recover(&mut shire, earlier, &[2]);
    for region in [1, 2] {
        let occupied = shire.world(region).occupied_cells(shire.grid.plot_of(BORDER));
        assert_eq!(Vec::from_iter(occupied.map(|(cell, _)| cell)), [BORDER]);
    }
}

#[test]
fn a_first_layer_that_the_founder_has_lost_is_not_given_out_twice() {
    let game = Arc::new(Estate::new());
    let mut shire = Shire::new(Estate::without_layers(), 2, 1);
    shire.country.tick();
    let earlier = shire.country.copy();
    shire.country.upgrade(game.clone()).unwrap();
    shire.write(2, BORDER, [1, 1], b"kept");
    shire.country.recover(earlier, &[1]);
    shire.country.ticks(40);
    shire.country.upgrade_region(1, &game).unwrap();
    assert_eq!(shire.holder(shire.grid.plot_of(BORDER)), Some(2));
    shire.settle();
    assert_eq!(shire.sign(1, BORDER), Some(&b"kept"[..]));
}
