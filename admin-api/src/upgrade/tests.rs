//! Which rules an upgrade selects, and on which nodes it tries them.

use marchland_types::{RegionId, WorldId};

use super::*;

fn rules(version: u64) -> Rules {
    Rules { version, content: 7 }
}

fn told(version: u64) -> Option<cluster::RulesId> {
    Some(cluster::RulesId { rules_version: version, content_hash: 7 })
}

/// A node with a build of this version, and replicas of regions that have these versions.
fn node(number: u32, build: u64, regions: &[u64]) -> Option<StatusReply> {
    let replica = |(region, version): (u32, &u64)| GroupStatus {
        group: GroupId::region(WorldId(1), RegionId(region)).0,
        rules: told(*version),
        awaits_rules: *version != build,
        outgrown: *version > build,
        ..GroupStatus::default()
    };
    let groups = (1..).zip(regions).map(replica).collect();
    Some(StatusReply { node: number, rules: told(build), groups, ..StatusReply::default() })
}

fn wanted(nodes: Vec<Option<StatusReply>>, like: Option<u32>) -> Result<Rules, UpgradeError> {
    let look = Look(nodes);
    look.wanted(&look.regions(), like.map(NodeId), &BTreeSet::new())
}

#[test]
fn the_build_that_waits_for_the_world_is_meant_and_never_one_that_the_world_left_behind() {
    assert_eq!(wanted(vec![node(1, 1, &[1, 1]), node(2, 1, &[1, 1]), node(3, 2, &[1, 1])], None), Ok(rules(2)));
    assert_eq!(wanted(vec![node(1, 1, &[1]), None, node(3, 1, &[1])], None), Err(UpgradeError::NothingNew(rules(1))));
    // The same order again, before the other nodes are replaced, and in the middle.
    assert_eq!(wanted(vec![node(1, 1, &[2, 2]), node(3, 2, &[2, 2])], None), Err(UpgradeError::NothingNew(rules(2))));
    assert_eq!(wanted(vec![node(1, 1, &[2, 1]), node(3, 2, &[2, 1])], None), Ok(rules(2)));
    assert_eq!(wanted(vec![node(1, 1, &[])], None), Err(UpgradeError::NoRegions));
}

#[test]
fn a_region_whose_rules_nobody_knows_is_not_taken_for_upgraded() {
    let mut restarted = node(1, 1, &[2, 1]);
    restarted.as_mut().unwrap().groups[1].rules = None;
    let second = GroupId::region(WorldId(1), RegionId(2));
    assert_eq!(wanted(vec![restarted.clone()], Some(1)), Err(UpgradeError::NotStarted(second)));
    assert_eq!(Look(vec![restarted, node(2, 2, &[2, 1])]).regions()[&second], Some(rules(1)));
}

#[test]
fn a_behaviour_is_raised_only_if_no_replica_would_stop() {
    use marchland_types::{Incarnation, ReplicaId};
    // The region has rules 1. Each build is its rules and its behaviour.
    let plan = |in_force: u32, builds: &[(u64, u32)]| {
        let status = |(number, &(build, behaviour))| {
            let mut status = StatusReply { behaviour, ..node(number, build, &[1])? };
            status.groups[0].behaviour = in_force.min(behaviour);
            status.groups[0].voters = (1..=3).map(|it| ReplicaId::new(NodeId(it), Incarnation(1)).0).collect();
            Some(status)
        };
        let look = Look((1..).zip(builds).map(status).collect());
        let rules = look.wanted(&look.regions(), None, &BTreeSet::new())?;
        look.check_behaviour(rules).map(|()| look.outdated(rules).len())
    };
    let third_lacks_it = Err(UpgradeError::LacksBehaviour { behaviour: 2, nodes: [3].into() });
    assert_eq!(plan(1, &[(1, 2); 3]), Ok(1));
    assert_eq!(plan(2, &[(1, 2); 3]), Err(UpgradeError::NothingNew(rules(1))));
    assert_eq!(plan(1, &[(1, 2), (1, 2), (1, 0)]), third_lacks_it);
    assert_eq!(plan(1, &[(1, 2), (1, 2)]), third_lacks_it);
    assert_eq!(plan(1, &[(1, 0), (2, 2)]), Ok(1), "builds with the old rules wait");
    assert_eq!(plan(1, &[(1, 0), (2, 2), (2, 0)]), third_lacks_it);
    assert_eq!(plan(2, &[(1, 2), (2, 0)]), Err(UpgradeError::OlderBehaviour { in_force: 2, build: 1 }));
}

#[test]
fn the_leader_tries_the_rules_if_its_build_has_them() {
    let region = GroupId::region(WorldId(1), RegionId(1));
    let led_by_third = |build| {
        let mut third = node(3, build, &[1]);
        third.as_mut().unwrap().groups[0].role = ReplicaRole::Leader.to_string();
        Look(vec![None, node(2, 2, &[1]), third]).trier(region, rules(2))
    };
    assert_eq!((led_by_third(2), led_by_third(1)), (Some(2), Some(1)));
}

#[test]
fn no_set_of_nodes_is_recommended_that_would_stop_a_region() {
    use marchland_proto::storage::{GroupHosts, Placement};
    let check = |hosts: Vec<Vec<u32>>| {
        let ids: Vec<_> = (1..=hosts.len() as u32).map(|it| GroupId::region(WorldId(1), RegionId(it))).collect();
        let groups = ids.iter().zip(hosts).map(|(id, hosts)| GroupHosts { group: id.0, hosts, ..<_>::default() });
        let mut first = node(1, 2, &[]);
        first.as_mut().unwrap().placement = Some(Placement { groups: groups.collect(), ..Placement::default() });
        Look(vec![first]).check_covered(&ids, rules(2))
    };
    let uncovered = UpgradeError::Uncovered { regions: 1, rules: rules(2), nodes: vec![5] };
    assert_eq!(check(vec![vec![1, 2, 3], vec![3, 4, 5]]), Err(uncovered));
    let triples = (1..=5).flat_map(|a| (1..a).flat_map(move |b| (1..b).map(move |c| vec![a, b, c])));
    assert_eq!(check(triples.collect()), Err(UpgradeError::NeedsSteps(rules(2))));
}

#[test]
fn where_several_builds_may_be_meant_one_has_to_be_named() {
    let nodes = || vec![node(1, 1, &[1]), node(2, 2, &[1]), node(3, 3, &[1])];
    let Err(UpgradeError::Several(builds)) = wanted(nodes(), None) else { panic!("one was chosen") };
    assert!(builds.contains("node 3 has 3 with content 0x0000000000000007"), "{builds}");
    assert_eq!(wanted(nodes(), Some(2)), Ok(rules(2)));
    assert_eq!(wanted(nodes(), Some(4)), Err(UpgradeError::NoSuchNode(NodeId(4))));
    // Back to older rules, if an operator asks for them.
    assert_eq!(wanted(vec![node(1, 1, &[2]), node(2, 2, &[2])], Some(1)), Ok(rules(1)));
}

#[test]
fn an_upgrade_that_has_stopped_halfway_is_resumed_unless_a_third_build_has_come() {
    let is_halfway = |builds: [u64; 2], regions: [u64; 2], target| {
        let look = Look(vec![node(1, builds[0], &regions), node(2, builds[1], &regions)]);
        look.is_halfway(&look.regions(), rules(target))
    };
    assert!(is_halfway([2, 1], [2, 1], 2) && is_halfway([2, 1], [2, 1], 1));
    assert!(!is_halfway([2, 1], [2, 2], 1), "no region has gone back");
    assert!(!is_halfway([2, 3], [2, 1], 2));
    assert!(!is_halfway([1, 1], [2, 1], 2));
}

#[test]
fn an_old_build_with_the_same_version_is_not_new_after_one_of_its_nodes_has_restarted() {
    let old = |number, outgrown| {
        let mut node = node(number, 1, &[1])?;
        node.rules = Some(cluster::RulesId { rules_version: 1, content_hash: 6 });
        node.groups[0].outgrown = outgrown;
        Some(node)
    };
    let nodes = vec![node(1, 1, &[1]), old(2, true), old(3, false)];
    assert_eq!(wanted(nodes, None), Err(UpgradeError::NothingNew(rules(1))));
}

#[test]
fn replaced_rules_with_the_same_version_must_be_selected_even_if_all_their_nodes_have_restarted() {
    let [old, next] = [6, 8].map(|content| Rules { version: 1, content });
    let wanted = |contents: [u64; 3], like: Option<u32>| {
        let restarted = |(number, content_hash)| {
            let rules = Some(cluster::RulesId { rules_version: 1, content_hash });
            Some(StatusReply { rules, ..node(number, 1, &[1])? })
        };
        let look = Look((1..).zip(contents).map(restarted).collect());
        look.wanted(&look.regions(), like.map(NodeId), &[old].into())
    };
    assert_eq!(wanted([7, 6, 6], None), Err(UpgradeError::NothingNew(rules(1))));
    assert_eq!(wanted([7, 6, 6], Some(2)), Ok(old));
    assert_eq!(wanted([7, 6, 8], None), Ok(next));
}

#[test]
fn rules_under_their_former_id_are_not_new() {
    let current = cluster::RulesId { rules_version: 1, content_hash: 8 };
    let updated = node(2, 1, &[1]).map(|it| StatusReply { rules: Some(current), former_rules: told(1), ..it });
    let look = Look::of(vec![node(1, 1, &[1]), updated]);
    assert_eq!(
        look.wanted(&look.regions(), None, &BTreeSet::new()),
        Err(UpgradeError::NothingNew(Rules::from(&current)))
    );
}
