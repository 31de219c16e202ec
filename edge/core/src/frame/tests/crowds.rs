//! What stays in view in a crowd, and who sees what.

use marchland_types::limits::{GROUP_AUDIENCE, PRIORITY_ALWAYS};

use super::*;

/// So many entities on the viewer's own spot, and one more 40 m away. Returns that one's slot.
fn crowd(count: usize) -> (Scene, u32) {
    let mut scene = Scene::new();
    (0..count).for_each(|_| _ = scene.owner.spawn([0; 3]));
    let far = scene.owner.spawn([40 * 64, 0, 0]);
    (scene, far)
}

fn ticks(scene: &mut Scene, count: usize) -> Vec<marchland_proto::client::Frame> {
    (0..count).filter_map(|_| scene.tick(true, false)).collect()
}

fn sees(scene: &mut Scene, slot: u32) -> bool {
    let entity = scene.owner.ent(slot).unwrap().entity;
    scene.client.others.values().any(|shown| shown.entity == entity)
}

#[test]
fn only_a_client_that_accepts_them_sees_more_than_64() {
    for (accepted, expected) in [(0, 64), (100, 100), (256, 256), (u32::MAX, 256)] {
        let (mut scene, boss) = crowd(300);
        scene.config.visible_max = 256;
        scene.viewer.accept(accepted);
        ticks(&mut scene, 8);
        // All move in one tick, which is one record more than a run can hold.
        scene.owner.slots.iter_mut().flatten().for_each(|it| it.at[2] += 5);
        ticks(&mut scene, 1);
        assert_eq!(scene.client.others.values().filter(|shown| shown.at[2] == 5).count(), expected);

        assert!(!sees(&mut scene, boss));
        scene.owner.ent(boss).unwrap().priority = PRIORITY_ALWAYS;
        scene.owner.change_look(boss);
        ticks(&mut scene, 8);
        assert!(sees(&mut scene, boss));
        assert_eq!(scene.client.others.len(), expected);
        assert!(accepted > 0 || scene.client.others.keys().all(|alias| *alias < 128));
    }
}

#[test]
fn the_next_frame_shows_a_change_of_group() {
    let ((mut scene, spy), [red, blue]) = (crowd(0), [GROUP_AUDIENCE | 1, GROUP_AUDIENCE | 2]);
    scene.owner.ent(spy).unwrap().audience = Some(vec![red]);
    ticks(&mut scene, 8);
    for (groups, is_seen) in [(&[blue][..], false), (&[blue, red], true), (&[], false)] {
        scene.viewer.set_groups(groups);
        ticks(&mut scene, 1);
        assert_eq!(sees(&mut scene, spy), is_seen);
    }
}

#[test]
fn a_wall_is_sent_once_for_each_change_although_a_crowd_hides_its_entity() {
    let (mut scene, door) = crowd(20);
    let sent = |scene: &mut Scene| -> Vec<Vec<_>> {
        let lists = ticks(scene, 6).into_iter().filter_map(|frame| frame.obstacles);
        lists.map(|list| list.boxes.iter().map(|it| (it.x, it.half_z)).collect()).collect()
    };
    assert!(sent(&mut scene).is_empty());
    for (wall, expected) in [(32, vec![(2560, 32)]), (0, vec![]), (16, vec![(2560, 16)])] {
        scene.owner.ent(door).unwrap().wall = wall;
        scene.owner.change_look(door);
        assert_eq!(sent(&mut scene), [expected]);
    }
    assert!(!sees(&mut scene, door));
    scene.viewer.restart();
    assert_eq!(sent(&mut scene), [[(2560, 16)]]);
    scene.owner.ent(door).unwrap().at[0] += 3;
    assert_eq!(sent(&mut scene), [[(2563, 16)]]);
    scene.owner.despawn(door);
    assert_eq!(sent(&mut scene), [[]]);
}

#[test]
fn a_crowd_on_another_storey_does_not_hide_a_neighbour() {
    let mut scene = Scene::new();
    (0..100).for_each(|_| _ = scene.owner.spawn([0, 4 * 64, 0]));
    let neighbour = scene.owner.spawn([6 * 64, 0, 0]);
    ticks(&mut scene, 8);
    assert!(sees(&mut scene, neighbour));
}
