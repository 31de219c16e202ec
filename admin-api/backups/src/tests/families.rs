//! Restores, rehearsals, empty starts and wrong clocks, one at a time.

use super::world::{KEEP_DAYS, Site};
use super::*;

const MINUTE_MS: u64 = 60_000;

#[test]
fn an_empty_world_never_hides_the_lost_one() {
    for (machine, has_identity) in [("a", true), ("b", true), ("a", false), ("b", false)] {
        let site = Site::default();
        let mut lost = site.bootstrap("a", has_identity);
        lost.draft.characters = 7;
        lost.run(2, MINUTE_MS);
        let before_ms = site.now_ms();
        let mut empty = site.bootstrap(machine, true);
        empty.draft.cut = 100;
        assert!(matches!(empty.back_up(Origin::Schedule, MINUTE_MS), Err(ShelfError::Ahead(_))));
        assert!(matches!(empty.back_up(Origin::Command, 0), Err(ShelfError::Ahead(_))));
        assert_eq!(site.choose(machine, None).unwrap(), 2);

        empty.draft.cluster = Some("forgotten".into());
        empty.run(1, MINUTE_MS);
        let refusal = site.shelf().choose(Some(&empty.draft.source())).unwrap_err().to_string();
        assert!(refusal.contains("02:00Z: 7 characters") && refusal.contains("04:00Z: 0 characters"), "{refusal}");
        assert_eq!(site.shelf().choose_at(Wanted::Any, Some(before_ms)).unwrap(), 2);
    }
}

#[test]
fn a_time_in_undone_play_is_a_choice() {
    let site = Site::default();
    let start_ms = site.now_ms();
    site.bootstrap("a", true).run(4, HOUR_MS);
    let mut restored = site.restore(2, "b");
    assert_eq!(site.shelf().choose_at(Wanted::Running(&restored.draft), None).unwrap(), 2);
    restored.run(2, HOUR_MS);
    let at = |hour: u64| site.choose("c", Some(start_ms + hour * HOUR_MS + MINUTE_MS));
    assert_eq!([1, 2, 5, 6].map(|hour| at(hour).unwrap()), [1, 2, 5, 6]);
    assert!(matches!(at(3), Err(ShelfError::SeveralTimes(_, both)) if both[1].starts_with("backup 3 ")));
    let all = site.shelf().readable().unwrap();
    assert_eq!(Vec::from_iter(History::new(&all).after(3).iter().map(|it| it.number)), [6, 5, 4]);
}

#[test]
fn a_rehearsal_neither_wins_nor_deletes_the_shared_past() {
    let site = Site::default();
    site.bootstrap("a", true).run(2, DAY_MS);
    let mut production = site.restore(2, "b");
    let mut rehearsal = site.restore(production.run(1, HOUR_MS), "standby");
    rehearsal.keep_days = 1;
    let mut last = 0;
    for _ in 0..12 {
        rehearsal.run(1, 6 * HOUR_MS);
        last = production.run(1, HOUR_MS);
    }
    assert_eq!(site.shelf().numbers().unwrap()[..2], [1, 2]);
    assert_eq!(site.choose("b", None).unwrap(), last);
    rehearsal.run(1, HOUR_MS);
    assert!(matches!(site.choose("standby", None), Err(ShelfError::SeveralWorlds(..))));
    let all = site.shelf().readable().unwrap();
    assert_eq!(History::new(&all).after(1)[0].number, last, "its erasures and bans do not count");
}

#[test]
fn the_first_backup_of_a_rehearsal_deletes_nothing() {
    let site = Site::default();
    let mut production = site.restore(site.bootstrap("a", true).run(12, DAY_MS), "b");
    let mut rehearsal = site.restore(production.run(2, DAY_MS), "standby");
    rehearsal.keep_days = 1;
    rehearsal.run(1, MINUTE_MS);
    assert_eq!(site.shelf().numbers().unwrap(), Vec::from_iter(1..=15));
}

#[test]
fn a_copy_wins_only_under_its_own_name() {
    let site = Site::default();
    let mut copy = site.restore(site.bootstrap("a", true).run(1, HOUR_MS), "staging");
    copy.draft.is_copy = true;
    copy.run(KEEP_DAYS + 2, DAY_MS);
    assert_eq!(site.choose("new", None).unwrap(), 1);
    assert!(matches!(site.choose("staging", None), Err(ShelfError::SeveralWorlds(..))));
    copy.draft.world = copy.draft.world.replace("aurora", "staging");
    assert_eq!(copy.run(1, HOUR_MS), site.shelf().choose(Some(&copy.draft.source())).unwrap());
}

#[test]
fn a_restore_by_the_previous_release_is_followed_but_not_expired() {
    let site = Site::default();
    let mut moved = site.restore(site.bootstrap("a", false).run(2, HOUR_MS), "b");
    moved.draft.forks.clear();
    let last = moved.run(KEEP_DAYS + 3, DAY_MS);
    assert_eq!(site.choose("c", None).unwrap(), last);
    let all = site.shelf().readable().unwrap();
    assert_eq!(Vec::from_iter(History::new(&all).overdue(last, KEEP_DAYS).iter().map(|it| it.number)), [2, 1]);
}

#[test]
fn a_stopped_clock_keeps_a_backup_of_each_day() {
    let site = Site::default();
    let mut world = site.bootstrap("a", true);
    for day in 0..20 {
        world.clock_error_ms = -day * DAY_MS as i64;
        world.run(1, DAY_MS);
    }
    assert_eq!(site.shelf().numbers().unwrap(), Vec::from_iter(20 - KEEP_DAYS..=20));
}

#[test]
fn a_wrong_clock_deletes_nothing_and_misleads_no_restore() {
    for days in [60, -60] {
        let site = Site::default();
        let mut world = site.bootstrap("a", true);
        let start_ms = site.now_ms();
        for error_ms in [0, days * DAY_MS as i64, 0] {
            world.clock_error_ms = error_ms;
            world.run(12, MINUTE_MS);
        }
        assert_eq!(site.shelf().numbers().unwrap().len(), 36);
        let at = |minute: u64| site.choose("a", Some(start_ms + minute * MINUTE_MS + 1)).unwrap();
        assert_eq!([5, 30, 36].map(at), [5, 30, 36]);
    }
}
