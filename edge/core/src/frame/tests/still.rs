//! Still entities in one region.

use std::collections::BTreeSet;

use marchland_proto::client::Frame;
use marchland_types::limits::{GROUP_AUDIENCE, PRIORITY_ALWAYS, STILL_MAX};

use super::*;
use crate::Cut;
use crate::view::STILL_AFTER_TICKS;

const M: i32 = 64;
const RED: u64 = GROUP_AUDIENCE | 1;

impl Scene {
    fn with_still(still_max: usize) -> Self {
        let mut scene = Self::new();
        scene.viewer.accept_still(still_max as u32);
        scene
    }

    /// Spawns entities in rows of 30, one metre apart and south-east of the origin. Returns their slots.
    fn plant(&mut self, count: i32) -> Vec<u32> {
        (0..count).map(|i| self.owner.spawn([(1 + i % 30) * M, 0, i / 30 * M])).collect()
    }

    /// Spawns characters on the viewer's spot, which take all aliases.
    fn surround(&mut self) {
        for _ in 0..=CONFIG.visible_max {
            let slot = self.owner.spawn([0; 3]);
            self.owner.ent(slot).unwrap().is_character = true;
        }
    }

    fn frames(&mut self, count: u32) -> Vec<Frame> {
        (0..count).filter_map(|_| self.tick(true, false)).collect()
    }

    fn id(&mut self, slot: u32) -> u64 {
        self.owner.ent(slot).unwrap().entity
    }

    fn sees(&mut self, slot: u32) -> bool {
        let entity = self.id(slot);
        self.client.sees(entity)
    }

    fn walk(&mut self, slot: u32, east: i32) {
        self.owner.ent(slot).unwrap().at[0] += east;
    }

    /// Goes east or west to `x_m`, 1.5 m in a tick, and waits there. Returns the frames.
    fn walk_to(&mut self, x_m: i32) -> Vec<Frame> {
        let mut frames = Vec::new();
        loop {
            let left = x_m * M - self.owner.ent(self.me).unwrap().at[0];
            if left == 0 {
                break;
            }
            self.walk(self.me, left.clamp(-3 * M / 2, 3 * M / 2));
            frames.extend(self.frames(1));
        }
        frames.extend(self.frames(6));
        frames
    }

    fn cuts(&self) -> Vec<Cut> {
        self.viewer.cuts().collect()
    }

    /// The client has every entity within 50 m that it may see, and no other beyond 52 m, or 140 m if it is still.
    fn check_complete(&self, groups: &[u64]) {
        self.check_truth();
        let me = self.owner.slots[self.me as usize].as_ref().unwrap();
        for ent in self.owner.slots.iter().flatten() {
            let distance = distance_m(ent.at, me.at);
            let is_named = |ids: &Vec<u64>| ids.iter().any(|id| *id == 1 || groups.contains(id));
            let may = ent.entity != me.entity && ent.audience.as_ref().is_none_or(is_named);
            let reach = if self.client.still.contains_key(&ent.entity) { 140.0 } else { 52.01 };
            let is_right =
                if self.client.sees(ent.entity) { may && distance < reach } else { !may || distance > 49.99 };
            assert!(is_right, "{ent:?} at {distance} m");
        }
    }
}

fn distance_m(a: [i32; 3], b: [i32; 3]) -> f64 {
    f64::from(a[0] - b[0]).hypot(f64::from(a[2] - b[2])) / 64.0
}

fn is_quiet(frame: &Frame) -> bool {
    frame.still.is_empty() && frame.still_leaves.is_empty() && !frame.still_pending
}

#[test]
fn a_field_arrives_nearest_first_and_then_costs_no_bytes() {
    let mut scene = Scene::with_still(STILL_MAX);
    scene.surround();
    scene.plant(1200);
    let frames = scene.frames(8);
    let sent = frames.iter().flat_map(|frame| &frame.still);
    let distances = Vec::from_iter(sent.map(|enter| enter.x * enter.x + enter.z * enter.z));
    assert!(distances.len() == 1200 && distances.is_sorted());
    assert!(frames.iter().all(|frame| frame.still.len() < 1000), "it is rationed");
    assert!(frames[0].still_pending && is_quiet(&frames[7]));
    assert_eq!(frames.iter().map(|frame| frame.enters.len()).sum::<usize>(), CONFIG.visible_max);
    assert!(scene.frames(6).iter().all(is_quiet));
    assert_eq!(scene.cuts(), [Cut::Moving]);
}

#[test]
fn a_client_that_does_not_ask_sees_the_nearest_and_is_reported() {
    let mut scene = Scene::new();
    scene.plant(CONFIG.visible_max as i32);
    assert!(scene.frames(8).iter().all(is_quiet));
    assert_eq!(scene.cuts(), []);
    scene.plant(1);
    assert!(scene.frames(4).iter().all(is_quiet));
    assert_eq!((scene.client.others.len(), scene.cuts()), (CONFIG.visible_max, vec![Cut::OldClient]));
}

#[test]
fn a_walker_is_sent_each_entity_once() {
    let mut scene = Scene::with_still(STILL_MAX);
    (0..200).for_each(|i| _ = scene.owner.spawn([i * M, 0, (i * 37 % 90 - 45) * M]));
    let mut frames = scene.frames(4);
    for _ in 0..100 {
        scene.walk(scene.me, 3 * M / 2);
        frames.extend(scene.frames(1));
    }
    frames.extend(scene.frames(6));
    scene.check_complete(&[]);
    let sent = Vec::from_iter(frames.iter().flat_map(|frame| &frame.still).map(|enter| enter.entity));
    assert!(sent.len() > 180 && BTreeSet::from_iter(&sent).len() == sent.len(), "{sent:?}");
}

#[test]
fn a_walk_about_a_base_sends_nothing_again() {
    let mut scene = Scene::with_still(STILL_MAX);
    (-49..50).for_each(|x| _ = scene.owner.spawn([x * M, 0, 0]));
    scene.frames(8);
    for x_m in [50, -50, 0] {
        assert!(scene.walk_to(x_m).iter().all(is_quiet));
    }
    assert_eq!(scene.client.still.len(), 99);
}

#[test]
fn an_entity_enters_at_the_radius_and_stays_true_until_its_cell_is_twice_as_far() {
    let mut scene = Scene::with_still(STILL_MAX);
    let [near, far] = [24, 51].map(|x| scene.owner.spawn([x * M, 0, 0]));
    scene.frames(8);
    assert!(scene.sees(near) && !scene.sees(far));
    scene.walk_to(-99);
    scene.owner.repaint(near);
    assert_eq!(scene.frames(1)[0].still.len(), 1);
    scene.walk_to(-102);
    assert!(!scene.sees(near));
    assert_eq!(CONFIG.still_reach_m().ceil() as u32, 139);
}

#[test]
fn what_is_hidden_or_built_behind_a_viewer_is_not_shown_until_it_returns() {
    let mut scene = Scene::with_still(STILL_MAX);
    let [cache, post] = [1, 10].map(|x| scene.owner.spawn([x * M, 0, M]));
    let hide = |scene: &mut Scene, audience| {
        let ent = scene.owner.ent(cache).unwrap();
        (ent.audience, ent.looked) = (audience, true);
        scene.frames(1);
    };
    scene.frames(8);
    scene.walk_to(-80);
    hide(&mut scene, Some(vec![2]));
    assert!(scene.sees(post) && !scene.sees(cache));
    hide(&mut scene, None);
    let gate = scene.owner.spawn([11 * M, 0, M]);
    assert!(scene.frames(8).iter().all(is_quiet));
    scene.walk_to(0);
    assert!(scene.sees(cache) && scene.sees(gate));
}

#[test]
fn entities_behind_a_viewer_make_room_and_are_no_cut() {
    let mut scene = Scene::with_still(12);
    (0..30).for_each(|i| _ = scene.owner.spawn([i * 10 * M, 0, 0]));
    scene.frames(8);
    for _ in 0..200 {
        scene.walk(scene.me, M / 2);
        scene.frames(1);
        assert!(scene.client.still.len() <= 12 && scene.cuts().is_empty());
    }
    scene.frames(24);
    scene.check_complete(&[]);
}

#[test]
fn a_change_a_removal_and_a_reused_slot_are_in_the_next_frame() {
    let mut scene = Scene::with_still(STILL_MAX);
    let slots = scene.plant(20);
    scene.frames(8);
    let (ripe, picked) = (scene.id(slots[3]), scene.id(slots[4]));
    scene.owner.repaint(slots[3]);
    scene.owner.despawn(slots[4]);
    assert_eq!(scene.owner.spawn([0, 0, 9 * M]), slots[4]);
    let frames = scene.frames(2);
    let sent = |frame: &Frame| Vec::from_iter(frame.still.iter().map(|enter| enter.entity));
    assert_eq!((sent(&frames[0]), &frames[0].still_leaves), (vec![ripe], &vec![picked]));
    assert_eq!(sent(&frames[1]), [scene.id(slots[4])]);
    scene.check_complete(&[]);
}

#[test]
fn an_entity_that_starts_and_stops_stays_in_view_even_on_the_rim() {
    let mut scene = Scene::with_still(STILL_MAX);
    let cart = scene.owner.spawn([49 * M, 0, 0]);
    scene.frames(8);
    scene.walk(scene.me, -2 * M);
    scene.frames(7);
    for tick in 0..STILL_AFTER_TICKS + 8 {
        scene.walk(cart, i32::from(tick < 3));
        scene.frames(1);
        scene.check_truth();
        assert!(scene.sees(cart), "in tick {tick}");
        assert!(tick > STILL_AFTER_TICKS || scene.client.still.is_empty(), "in tick {tick}");
    }
    assert_eq!((scene.client.others.len(), scene.client.still.len()), (0, 1));
}

#[test]
fn an_entity_that_is_in_motion_when_it_is_first_seen_is_never_still() {
    let mut scene = Scene::with_still(STILL_MAX);
    scene.surround();
    let bird = scene.owner.spawn([30 * M, 0, 0]);
    for _ in 0..8 {
        scene.walk(bird, 1);
        scene.frames(1);
        assert!(!scene.sees(bird));
    }
}

#[test]
fn audiences_and_groups_take_effect_in_the_next_frame() {
    let mut scene = Scene::with_still(STILL_MAX);
    let cache = scene.plant(1)[0];
    scene.frames(8);
    for (audience, groups, is_seen) in [
        (Some(vec![2]), &[][..], false),
        (Some(vec![1]), &[], true),
        (Some(vec![RED]), &[], false),
        (Some(vec![RED]), &[RED], true),
        (Some(vec![RED]), &[], false),
        (None, &[], true),
    ] {
        let ent = scene.owner.ent(cache).unwrap();
        (ent.audience, ent.looked) = (audience, true);
        scene.viewer.set_groups(groups);
        let frame = &scene.frames(1)[0];
        assert_eq!((scene.sees(cache), frame.still.len()), (is_seen, usize::from(is_seen)));
    }
}

#[test]
fn a_pinned_entity_has_an_alias_and_stays_when_it_is_unpinned() {
    let mut scene = Scene::with_still(STILL_MAX);
    let totem = scene.plant(1)[0];
    let entity = scene.id(totem);
    scene.frames(8);
    for pins in [&[entity][..], &[]] {
        scene.viewer.pin(pins);
        for _ in 0..4 {
            scene.frames(1);
            assert!(scene.sees(totem));
        }
        assert_eq!(scene.client.others.len(), pins.len());
    }
}

#[test]
fn beyond_the_limit_the_nearest_and_those_kept_in_view_are_shown() {
    let mut scene = Scene::with_still(5);
    let slots = scene.plant(30);
    scene.owner.ent(slots[29]).unwrap().priority = PRIORITY_ALWAYS;
    let shown = |scene: &mut Scene| {
        for _ in 0..30 {
            scene.frames(1);
            assert!(scene.client.still.len() <= 5);
        }
        Vec::from_iter(scene.client.still.values().map(|shown| shown.at[0] / M))
    };
    assert_eq!((shown(&mut scene), scene.cuts()), (vec![1, 2, 3, 4, 30], vec![Cut::Still]));
    scene.walk(scene.me, 10 * M + M / 2);
    assert_eq!(shown(&mut scene), [9, 10, 11, 12, 30]);
    slots[3..].iter().for_each(|slot| scene.owner.despawn(*slot));
    assert_eq!((shown(&mut scene), scene.cuts()), (vec![1, 2, 3], vec![]));
}

#[test]
fn a_new_owner_causes_no_bytes_even_if_it_has_other_slots() {
    for rotation in [0, 3] {
        let mut scene = Scene::with_still(STILL_MAX);
        scene.plant(20);
        scene.frames(8);
        scene.step(Step::FailOver(rotation));
        assert!(scene.frames(6).iter().all(is_quiet));
        scene.check_complete(&[]);
    }
}

#[test]
fn an_entity_that_is_removed_just_after_it_got_another_slot_leaves_at_once() {
    let mut scene = Scene::with_still(STILL_MAX);
    scene.plant(3);
    scene.frames(8);
    scene.step(Step::FailOver(1));
    scene.frames(1);
    let picked = scene.id(0);
    scene.owner.despawn(0);
    assert_eq!(scene.frames(1)[0].still_leaves, [picked]);
}

#[test]
fn a_client_that_stalls_for_longer_than_the_log_is_sent_only_the_difference() {
    let mut scene = Scene::with_still(STILL_MAX);
    let slots = scene.plant(20);
    scene.frames(8);
    scene.owner.repaint(slots[0]);
    scene.plant(1);
    scene.owner.despawn(slots[1]);
    (0..120).for_each(|_| _ = scene.tick(false, false));
    let frame = &scene.frames(1)[0];
    assert_eq!((frame.still.len(), frame.still_leaves.len()), (2, 1));
    scene.check_complete(&[]);
}

#[test]
fn a_client_that_skips_frames_gets_smaller_ones() {
    let mut scene = Scene::with_still(STILL_MAX);
    scene.frames(8);
    for _ in 0..4 {
        scene.tick(false, false);
        scene.frames(1);
    }
    scene.plant(300);
    scene.tick(false, false);
    assert!((30..70).contains(&scene.frames(1)[0].still.len()));
    scene.frames(4);
    scene.check_complete(&[]);
}

#[test]
fn a_restart_sends_everything_again_and_says_when_that_is_done() {
    let mut scene = Scene::with_still(STILL_MAX);
    scene.plant(20);
    scene.frames(8);
    scene.viewer.restart();
    let frames = scene.frames(7);
    assert!(frames[0].full && frames[0].still.len() == 20 && frames[0].still_pending && !frames[6].still_pending);
}

#[test]
fn the_largest_looks_fit_a_message_and_all_changes_get_their_turn() {
    let mut scene = Scene::with_still(STILL_MAX);
    scene.config.visible_max = 256;
    scene.viewer.accept(256);
    let slots = scene.plant(256 + 60);
    slots[..256].iter().for_each(|slot| scene.owner.ent(*slot).unwrap().is_character = true);
    scene.frames(8);
    for _ in 0..5 {
        slots.iter().for_each(|slot| scene.owner.repaint(*slot));
        let mut batch = scene.owner.tick(false);
        for record in batch.cells.iter_mut().flat_map(|part| &mut part.entities) {
            record.look = record.look.repeat(LOOK_MAX_BYTES).into();
        }
        scene.view().apply(&batch);
        let frame = scene.send();
        assert!(frame.still.len() <= 16 && prost::Message::encoded_len(&frame) < WIDE_MESSAGE_MAX_BYTES);
    }
    assert_eq!(scene.client.still.values().filter(|shown| shown.look > 1).count(), 60);
}

#[test]
fn more_placed_walls_than_a_client_gets_are_reported() {
    let mut scene = Scene::with_still(STILL_MAX);
    let slots = scene.plant(OBSTACLES_MAX as i32 + 1);
    slots.iter().for_each(|slot| scene.owner.ent(*slot).unwrap().wall = 32);
    scene.frames(4);
    assert_eq!(scene.cuts(), [Cut::PlacedWalls]);
    scene.owner.despawn(slots[0]);
    scene.frames(1);
    assert_eq!(scene.cuts(), []);
}

#[derive(Clone, Debug)]
enum StillStep {
    Common(Step),
    Travel([i16; 2]),
    Repaint(u32),
    Pin(u32),
    Join(bool),
    Wait { ticks: u32, writable: bool },
}

fn still_step() -> impl Strategy<Value = StillStep> {
    prop_oneof![
        24 => step().prop_map(StillStep::Common),
        6 => position().prop_map(|at| StillStep::Common(Step::Spawn(at))),
        1 => (0..40u32).prop_map(|slot| StillStep::Common(Step::Hide(slot, Some(RED)))),
        4 => prop::array::uniform2(-600..600i16).prop_map(StillStep::Travel),
        2 => (0..40u32).prop_map(StillStep::Repaint),
        1 => (0..40u32).prop_map(StillStep::Pin),
        1 => any::<bool>().prop_map(StillStep::Join),
        1 => (0..110u32, any::<bool>()).prop_map(|(ticks, writable)| StillStep::Wait { ticks, writable }),
    ]
}

/// Entities and the viewer share a few places in a row, so that changes fall into patches that the client has had.
fn street_step() -> impl Strategy<Value = Step> {
    let place = || (-4..4, 0..3).prop_map(|(house, offset)| [(house * 22 + offset) * M, 0, M]);
    prop_oneof![
        6 => place().prop_map(Step::Spawn),
        4 => place().prop_map(|at| Step::Jump(0, at)),
        1 => (1..20u32).prop_map(Step::Despawn),
        10 => prop::bool::weighted(0.9).prop_map(|writable| Step::Tick { writable, backwards: false }),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
    #[test]
    fn still_entities_are_there_when_a_viewer_returns(
        still_max in 4..40usize,
        steps in proptest::collection::vec(street_step(), 1..120),
    ) {
        let mut scene = Scene::with_still(still_max);
        for step in steps {
            scene.step(step);
            prop_assert!(scene.client.still.len() <= still_max);
        }
        scene.frames(45);
        if scene.cuts().is_empty() {
            scene.check_complete(&[]);
        } else {
            let me = scene.owner.ent(scene.me).unwrap().at;
            let in_range = scene.client.still.values().filter(|shown| distance_m(shown.at, me) < 52.01);
            prop_assert_eq!(in_range.count(), still_max);
        }
    }

    /// With enough aliases, every frame is the truth, nothing near leaves, and in the end everything is in view.
    #[test]
    fn still_entities_are_the_truth_whatever_happens(steps in proptest::collection::vec(still_step(), 1..120)) {
        let mut scene = Scene::with_still(STILL_MAX);
        scene.config.visible_max = 64;
        let mut groups = Vec::new();
        let (mut pinned, mut stood_at) = (BTreeSet::new(), [0; 3]);
        for step in steps {
            let (had, tick) = (BTreeSet::from_iter(scene.client.all().map(|shown| shown.entity)), scene.client.tick);
            let before = Vec::from_iter(scene.client.still.keys().copied());
            let is_frame = matches!(step, StillStep::Common(Step::Tick { writable: true, .. }));
            match step {
                StillStep::Common(step) => scene.step(step),
                StillStep::Travel([x, z]) => {
                    let at = &mut scene.owner.ent(scene.me).unwrap().at;
                    *at = [at[0] + i32::from(x), at[1], at[2] + i32::from(z)];
                }
                StillStep::Repaint(slot) => scene.owner.repaint(slot),
                StillStep::Pin(slot) => {
                    let entity = scene.owner.ent(slot).map(|ent| ent.entity);
                    scene.viewer.pin(entity.as_slice());
                    pinned.extend(entity);
                }
                StillStep::Join(joins) => {
                    groups = if joins { vec![RED] } else { Vec::new() };
                    scene.viewer.set_groups(&groups);
                }
                StillStep::Wait { ticks, writable } => {
                    (0..ticks).for_each(|_| scene.step(Step::Tick { writable, backwards: false }));
                }
            }
            let truth = scene.owner.by_entity();
            let me = scene.owner.ent(scene.me).unwrap().at;
            for shown in scene.client.all().filter(|it| !had.contains(&it.entity) && !pinned.contains(&it.entity)) {
                let distance = distance_m(shown.at, me).min(distance_m(shown.at, stood_at));
                prop_assert!(distance < 52.01, "{shown:?} has entered");
            }
            if scene.client.tick != tick {
                stood_at = me;
            }
            for entity in before.iter().filter(|entity| is_frame && !scene.client.sees(**entity)) {
                // An entity that jumps to a cell that the edge does not have yet is gone for a tick.
                let view = scene.views.find(group()).unwrap();
                let Some(ent) = truth.get(entity).filter(|ent| ent.audience.is_none()) else { continue };
                let distance = distance_m(ent.at, me);
                prop_assert!(distance > 50.0 || scene.views[view].slot_of(*entity).is_none(), "{ent:?} has left");
            }
        }
        scene.viewer.pin(&[]);
        scene.frames(8);
        scene.check_complete(&groups);
    }
}
