//! Still entities at borders.

use marchland_types::limits::STILL_MAX;

use super::*;

/// A client near the corner, and a row of still entities that runs through the two northern regions.
fn farm() -> (Corner, Vec<u64>) {
    let mut corner = Corner::new([-640, 0, -640]);
    corner.viewer.accept_still(STILL_MAX as u32);
    let crops = (-20..20).map(|x| corner.spawn([x * 64, 0, -700])).collect();
    corner.ticks(8);
    assert_eq!(corner.client.still.len(), 40);
    (corner, crops)
}

fn stays_quiet(corner: &mut Corner, ticks: usize) {
    for _ in 0..ticks {
        let frame = corner.ticks(1).unwrap();
        assert!(is_quiet(&frame) && frame.still.is_empty() && frame.still_leaves.is_empty(), "{frame:?}");
    }
}

#[test]
fn a_split_and_the_clients_own_crossing_cause_no_bytes() {
    let (mut corner, crops) = farm();
    crops[..20].iter().for_each(|crop| corner.hand_over(*crop, 1, 5));
    stays_quiet(&mut corner, 50);
    corner.hand_over(corner.me, 1, 2);
    stays_quiet(&mut corner, 8);
    let (region, slot) = corner.place(crops[0]).unwrap();
    corner.owners[region].despawn(slot);
    assert_eq!((region, corner.ticks(1).unwrap().still_leaves), (1, vec![crops[0]]));
}

#[test]
fn an_entity_that_never_arrives_leaves_after_two_seconds() {
    let (mut corner, crops) = farm();
    corner.hand_over(crops[0], 1, 1_000);
    stays_quiet(&mut corner, 40);
    assert_eq!(corner.ticks(1).unwrap().still_leaves, [crops[0]]);
}

#[test]
fn an_entity_that_starts_to_move_as_it_crosses_stays_in_view() {
    let (mut corner, crops) = farm();
    corner.hand_over(crops[19], 1, 2);
    for _ in 0..8 {
        if corner.place(crops[19]).is_some() {
            corner.ent(crops[19]).at[0] += 16;
        }
        corner.ticks(1);
        assert!(corner.client.sees(crops[19]));
    }
    assert!(corner.alias(crops[19]).is_some());
}

#[test]
fn a_handoff_that_was_lost_with_its_owner_is_awaited_briefly() {
    let (mut corner, crops) = farm();
    corner.hand_over(crops[0], 1, 3);
    let (_, slot) = corner.place(crops[1]).unwrap();
    corner.owners[0].despawn(slot);
    drop(corner.owners[0].tick(false));
    let view = corner.views.find(group(0)).unwrap();
    corner.owners[0].fail_over(&mut corner.views[view], 0);
    stays_quiet(&mut corner, 10);
    assert_eq!(corner.ticks(1).unwrap().still_leaves, [crops[1]]);
}

#[test]
fn a_merged_region_is_shown_until_it_has_handed_everything_over() {
    let (mut corner, crops) = farm();
    let all = MapRegion { group: group(0), region: RegionId(1), min: [-1000.0; 2], max: [1000.0; 2] };
    corner.map.learn(2, vec![all], 52.0);
    for crop in &crops[20..] {
        corner.ent(corner.me).at[0] += 64;
        corner.hand_over(*crop, 0, 1);
        stays_quiet(&mut corner, 1);
    }
    stays_quiet(&mut corner, 3);
    corner.ent(corner.me).at[0] += 64;
    stays_quiet(&mut corner, 2);
    assert_eq!(corner.viewer.parts.len(), 1);
}

#[test]
fn a_teleport_leaves_nothing_behind_although_a_neighbour_has_unread_changes() {
    let (mut corner, crops) = farm();
    let (region, slot) = corner.place(crops[39]).unwrap();
    corner.owners[region].despawn(slot);
    corner.ent(corner.me).at = [-500 * 64, 0, -500 * 64];
    assert_eq!(corner.ticks(1).unwrap().still_leaves.len(), 40);
}

#[test]
fn a_base_across_a_border_stays_while_the_viewer_walks_away_and_back() {
    let (mut corner, _) = farm();
    for step in [-64, 64] {
        for _ in 0..85 {
            corner.ent(corner.me).at[0] += step;
            stays_quiet(&mut corner, 1);
        }
    }
}

#[test]
fn regions_behind_a_viewer_give_their_place_to_near_ones() {
    let (mut corner, crops) = farm();
    corner.hand_over(crops[0], 1, 1);
    stays_quiet(&mut corner, 8);
    let follows = |corner: &mut Corner, region| {
        corner.viewer.hold_cells(&mut corner.views, &corner.map, &CONFIG, -120.0, -10.0);
        corner.viewer.parts.iter().any(|part| corner.views[part.view].group() == group(region))
    };
    assert_eq!([0, 1, 2, 3].map(|region| follows(&mut corner, region)), [true, true, true, false]);
    let strip = |i: usize| {
        let min = [-140.0 + i as f32, -20.0];
        MapRegion { group: group(i), region: RegionId(i as u32 + 1), min, max: [min[0] + 1.0, 0.0] }
    };
    let known = (0..4).map(|region| *corner.map.get(group(region)).unwrap());
    let regions = known.chain((4..18).map(strip)).collect();
    corner.map.learn(2, regions, 52.0);
    assert_eq!([17, 17, 1].map(|region| follows(&mut corner, region)), [false, true, false]);
}

#[test]
fn a_stale_neighbour_is_shown_only_once_it_has_caught_up() {
    let (mut corner, beacon) = reconnected_to_a_stale_neighbour(30);
    corner.viewer.accept_still(STILL_MAX as u32);
    for _ in 0..20 {
        assert!(corner.tick(0, true).unwrap().still_pending);
        assert!(!corner.client.sees(beacon));
    }
    corner.ent(beacon).looked = true;
    corner.ticks(1);
    assert_eq!(corner.client.still[&beacon].look, 219);
}

#[derive(Clone, Debug)]
enum Change {
    Spawn([i32; 2]),
    Despawn(prop::sample::Index),
    Repaint(prop::sample::Index),
    /// The entity steps aside. If that is across a border, its handoff takes this many ticks.
    Shift(prop::sample::Index, [i32; 2], u32),
    Travel([i32; 2]),
    Tick(usize, bool),
    FailOver(usize, usize),
    Wait(usize),
}

fn change() -> impl Strategy<Value = Change> {
    let (entity, within) = (any::<prop::sample::Index>, |most: i32| prop::array::uniform2(-most..most));
    prop_oneof![
        6 => within(4_000).prop_map(Change::Spawn),
        1 => entity().prop_map(Change::Despawn),
        2 => entity().prop_map(Change::Repaint),
        4 => (entity(), within(1_500), 0..4u32).prop_map(|(entity, by, ticks)| Change::Shift(entity, by, ticks)),
        4 => within(700).prop_map(Change::Travel),
        8 => (0..4usize, prop::bool::weighted(0.8)).prop_map(|(region, writable)| Change::Tick(region, writable)),
        1 => (0..4usize, 0..3usize).prop_map(|(region, rotation)| Change::FailOver(region, rotation)),
        6 => prop_oneof![9 => 1..3usize, 1 => Just(65usize)].prop_map(Change::Wait),
    ]
}

impl Corner {
    fn shift(&mut self, entity: u64, [x, z]: [i32; 2], ticks: u32) {
        let Some((region, _)) = self.place(entity) else { return };
        let at = &mut self.ent(entity).at;
        *at = [at[0] + x, 0, at[2] + z];
        let to = region_of(*at);
        if to != region {
            self.hand_over(entity, to, ticks);
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]
    #[test]
    fn still_entities_converge_at_a_corner(changes in prop::collection::vec(change(), 1..100)) {
        let mut corner = Corner::new([-640, 0, -640]);
        corner.viewer.accept_still(STILL_MAX as u32);
        let mut all = vec![corner.spawn([64, 0, 64])];
        for change in changes {
            match change {
                Change::Spawn([x, z]) if all.len() < CONFIG.visible_max => all.push(corner.spawn([x, 0, z])),
                Change::Spawn(_) => {}
                Change::Despawn(entity) => {
                    if let Some((region, slot)) = corner.place(*entity.get(&all)) {
                        corner.owners[region].despawn(slot);
                    }
                }
                Change::Repaint(entity) => {
                    if let Some((region, slot)) = corner.place(*entity.get(&all)) {
                        corner.owners[region].repaint(slot);
                    }
                }
                Change::Shift(entity, by, ticks) => corner.shift(*entity.get(&all), by, ticks),
                Change::Travel(by) => corner.shift(corner.me, by, 0),
                Change::Tick(region, writable) => _ = corner.tick(region, writable),
                Change::FailOver(region, rotation) => {
                    if let Some(view) = corner.views.find(group(region)) {
                        corner.owners[region].fail_over(&mut corner.views[view], rotation);
                        corner.tick(region, true);
                    }
                }
                Change::Wait(ticks) => _ = corner.ticks(ticks),
            }
        }
        corner.ticks(80);
        prop_assert!(corner.client.others.is_empty());
        let me = corner.ent(corner.me).at;
        for entity in all {
            let shown = corner.client.still.get(&entity).map(|shown| (shown.at, shown.look));
            if corner.place(entity).is_none() {
                prop_assert_eq!(shown, None);
                continue;
            }
            let ent = corner.ent(entity);
            let distance = f64::from(ent.at[0] - me[0]).hypot(f64::from(ent.at[2] - me[2])) / 64.0;
            let is_right = match shown {
                Some(shown) => shown == (ent.at, ent.look) && distance < 140.0,
                None => distance > 49.99,
            };
            prop_assert!(is_right, "{ent:?} at {distance} m is shown as {shown:?}");
        }
    }
}
