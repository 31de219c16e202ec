use marchland_proto::storage::GroupEpoch;
use marchland_types::{RegionId, WorldId};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;
use crate::placement::{gather, pin, prefer, settle};

const WORLD: WorldId = WorldId(1);

fn region(number: u32) -> GroupId {
    GroupId::region(WORLD, RegionId(number))
}

fn nodes(count: u32) -> Candidates {
    (1..=count).map(|node| (NodeId(node), Candidate::default())).collect()
}

fn world(nodes: u32, regions: u32) -> Placement {
    let vaults = (1..=4).map(|number| GroupId::vault(WORLD, number));
    let groups = (1..=regions).map(region).chain(vaults).chain([GroupId::directory(WORLD)]);
    first_table(3, &(1..=nodes).map(NodeId).collect::<Vec<_>>(), groups)
}

fn node(nodes: &mut Candidates, number: u32) -> &mut Candidate {
    nodes.get_mut(&NodeId(number)).unwrap()
}

/// Carries out the planner's moves, the oldest first, until it has none. Returns how many there were.
fn converge(table: &mut Placement, nodes: &Candidates) -> usize {
    let mut running = Vec::new();
    for done in 0..5_000 {
        for (wanted, _) in moves(table, nodes, &running, 0, false) {
            begin_move(table, wanted);
            running.push(wanted);
        }
        for (node, _) in nodes.iter().filter(|(_, known)| known.liveness == Liveness::Up) {
            let own = running.iter().filter(|other| other.from == node.0 || other.to == node.0);
            assert!(own.count() <= MOVES_PER_NODE_MAX, "node {node} in {running:?}");
        }
        if running.is_empty() {
            owners(table, nodes).into_iter().for_each(|preferred| prefer(table, preferred));
            assert_eq!(owners(table, nodes), []);
            return done;
        }
        let group = running.remove(0).group;
        let epoch = table.get(GroupId(group)).unwrap().epoch;
        assert!(settle(table, GroupEpoch { group, epoch }));
    }
    panic!("the moves do not end");
}

fn regions(table: &Placement) -> impl Iterator<Item = &GroupHosts> {
    table.groups.iter().filter(|entry| entry.id().kind() == Some(GroupKind::Region))
}

fn counts(table: &Placement, nodes: u32) -> Vec<usize> {
    (1..=nodes).map(|node| regions(table).filter(|entry| entry.hosts.contains(&node)).count()).collect()
}

#[test]
fn a_new_world_is_even_and_needs_no_move() {
    for count in [3, 4, 6, 9, 12, 64] {
        let mut table = world(count, 192);
        assert_eq!(converge(&mut table, &nodes(count)), 0, "{count} nodes");
        let led: Vec<_> = (1..=count).map(|node| regions(&table).filter(|e| e.owner == node).count()).collect();
        assert!(led.iter().max().unwrap() - led.iter().min().unwrap() <= 2, "{led:?}");
    }
}

#[test]
fn a_world_grows_loses_a_node_and_shrinks_with_the_fewest_moves() {
    let (mut table, mut all) = (world(3, 36), nodes(9));
    // 72 of regions, 6 of vaults, and two more voters of the directory.
    assert_eq!(converge(&mut table, &all), 80);
    assert_eq!(counts(&table, 9), [12; 9]);

    node(&mut all, 2).liveness = Liveness::Silent;
    assert_eq!(converge(&mut table, &all), 0, "it may come back");
    node(&mut all, 2).liveness = Liveness::Lost;
    converge(&mut table, &all);
    assert_eq!(table.on(NodeId(2)).count(), 0);

    [1, 3, 4].into_iter().for_each(|number| node(&mut all, number).leaves = true);
    converge(&mut table, &all);
    let mut counts = counts(&table, 9);
    counts.sort_unstable();
    assert_eq!(counts, [0, 0, 0, 0, 21, 21, 22, 22, 22]);
}

#[test]
fn nothing_is_repaired_in_a_partition_or_without_a_majority() {
    let (table, mut all) = (world(9, 9), nodes(9));
    [1, 2].into_iter().for_each(|number| node(&mut all, number).liveness = Liveness::Lost);
    let repaired: Vec<_> = moves(&table, &all, &[], 0, false).iter().map(|(wanted, _)| wanted.group).collect();
    assert_eq!(repaired, [GroupId::directory(WORLD).0], "the other groups of nodes 1 and 2 have no majority");

    let mut all = nodes(9);
    [1, 6, 7, 9].into_iter().for_each(|number| node(&mut all, number).liveness = Liveness::Lost);
    assert_eq!(moves(&table, &all, &[], 0, false), []);
}

#[test]
fn a_pause_and_a_pin_hold_back_only_optional_moves() {
    let (mut table, mut all) = (world(3, 6), nodes(4));
    assert_eq!(moves(&table, &all, &[], 0, true), []);
    table.groups.clone().iter().for_each(|entry| pin(&mut table, entry.id(), 0));
    assert_eq!(moves(&table, &all, &[], 599_000, false), []);
    assert_eq!(moves(&table, &all, &[], 600_000, false).len(), 2);
    node(&mut all, 1).leaves = true;
    assert_eq!(moves(&table, &all, &[], 0, true).len(), 2);
    node(&mut all, 4).is_full = true;
    assert_eq!(moves(&table, &all, &[], 0, true), []);
}

#[test]
fn a_restored_world_gets_second_replicas_before_third_ones() {
    let mut table = world(3, 8);
    gather(&mut table, NodeId(1));
    for (wanted, _) in moves(&table.clone(), &nodes(3), &[], 0, false) {
        begin_move(&mut table, wanted);
    }
    let next = moves(&table, &nodes(3), &[], 0, false);
    assert!(next.iter().all(|(wanted, _)| table.get(GroupId(wanted.group)).unwrap().hosts == [1]), "{next:?}");
    assert_eq!(next.len(), 4);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, rng_seed: RngSeed::Fixed(35), ..ProptestConfig::default() })]

    #[test]
    #[ignore = "runs in .ci/run"]
    fn moves_end_with_full_groups_in_as_many_zones_as_possible(
        founders in 3_u32..8,
        zones in prop::collection::vec(0_u8..4, 7..20),
        has_zones: bool,
        replicas in prop::sample::select(vec![3_u32, 5]),
        count in 1_u32..30,
    ) {
        let name = |zone: &u8| if has_zones { zone.to_string() } else { String::new() };
        let zone = |zone: &u8| Candidate { zone: name(zone), ..Candidate::default() };
        let all: Candidates = (1..).map(NodeId).zip(zones.iter().map(zone)).collect();
        let mut table = Placement { replicas, ..world(founders, count) };
        converge(&mut table, &all);
        let distinct = |zones: &mut dyn Iterator<Item = u8>| zones.collect::<std::collections::BTreeSet<_>>().len();
        for entry in regions(&table) {
            prop_assert_eq!((entry.hosts.len(), entry.former.len()), (replicas as usize, 0));
            prop_assert!(entry.hosts.contains(&entry.owner));
            let used = distinct(&mut entry.hosts.iter().map(|host| zones[*host as usize - 1]));
            prop_assert!(!has_zones || used == distinct(&mut zones.iter().copied()).min(replicas as usize));
        }
        let counts = counts(&table, zones.len() as u32);
        prop_assert!(has_zones || counts.iter().max().unwrap() - counts.iter().min().unwrap() <= 1, "{:?}", counts);
        prop_assert_eq!(hosts_of_new(&table, &all, region(99)).len(), replicas as usize);
    }
}

#[test]
fn each_node_of_a_new_world_owns_one_run_of_regions() {
    for count in [3, 4, 6, 9, 12] {
        let order = || (1..=36).rev().map(region);
        let table = first_table(3, &Vec::from_iter((1..=count).map(NodeId)), order());
        let owners = Vec::from_iter(order().map(|group| table.get(group).unwrap().owner));
        assert_eq!(owners, Vec::from_iter((0..36).map(|rank| 1 + rank * count / 36)), "{count} nodes");
    }
}
