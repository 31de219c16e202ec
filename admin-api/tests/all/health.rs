//! The judge of health, by a table of facts: each changes one thing of a node that is well.

use std::time::Duration;

use marchland_admin::failed_tick::FailureId;
use marchland_admin::health::facts::{
    CertificateFacts, DescriptorFacts, DiskFacts, EdgeFacts, NodeFacts, PeerFacts, ReplicaFacts, ReplicaState, Seen,
};
use marchland_admin::health::{Certificate, Finding, Groups, Level, NodeWord, is_served, judge_node, judge_world};
use marchland_proto::cluster::{
    CertificateStatus, DescriptorStatus, DiskStatus, EdgeStatus, GroupStatus, PeerStatus, StatusReply, Trouble,
    TroubleKind,
};
use marchland_types::{GroupId, Incarnation, LogIndex, NodeId, RegionId, ReplicaId, WorldId};

const REGION: GroupId = GroupId::region(WorldId(1), RegionId(1));
const DIRECTORY: GroupId = GroupId::directory(WorldId(1));
const DAY_MS: u64 = 24 * 3600 * 1000;
pub(crate) const NOW_MS: u64 = 20_000 * DAY_MS;

fn replica(node: u32) -> ReplicaId {
    ReplicaId::new(NodeId(node), Incarnation(1))
}

fn ago(seconds: u64) -> Seen {
    Seen::Ago(Duration::from_secs(seconds))
}

fn answered(node: u32, seconds_ago: u64) -> PeerFacts {
    PeerFacts { node: NodeId(node), answered_ago: Duration::from_secs(seconds_ago) }
}

/// One of three nodes, and all is well.
pub(crate) fn well(node: u32) -> NodeFacts {
    let group = |group| ReplicaFacts {
        leader: Some(replica(1)),
        majority: ago(0),
        tick: ago(0),
        voters: (1..=3).map(replica).collect(),
        committed: LogIndex(1_000),
        applied: LogIndex(998),
        ..ReplicaFacts::of_group(group)
    };
    let certificate = |of| CertificateFacts { of, begins_ms: 0, ends_ms: NOW_MS + 400 * DAY_MS };
    NodeFacts {
        node: NodeId(node),
        groups: vec![group(GroupId::realm()), group(DIRECTORY), group(REGION)],
        is_registered: Some(true),
        edge: Some(EdgeFacts { clients: 3, ..EdgeFacts::default() }),
        clock_ahead_ms: Some(-20),
        peers: [1, 2, 3].into_iter().filter(|peer| *peer != node).map(|peer| answered(peer, 2)).collect(),
        certificates: vec![certificate(Certificate::Node), certificate(Certificate::Authority)],
        disk: Some(DiskFacts { free_bytes: 9 << 30, reserve_bytes: 1 << 30, is_short: false }),
        descriptors: Some(DescriptorFacts { open: 100, limit: 1024 }),
        wall_ms: Some(NOW_MS),
        ..NodeFacts::default()
    }
}

fn region(node: &mut NodeFacts) -> &mut ReplicaFacts {
    &mut node.groups[2]
}

type Change = fn(&mut NodeFacts);

#[test]
fn one_thing_wrong_is_one_finding() {
    let groups = |group| Groups(vec![group]);
    let table: Vec<(Change, Finding)> = vec![
        (|node| node.waits_for = Some("node 2".into()), Finding::Starts { waits_for: "node 2".into() }),
        (|node| region(node).majority = ago(4), Finding::NoMajority { groups: groups(REGION), for_ms: Some(4_000) }),
        (|node| region(node).majority = Seen::Never, Finding::NoMajority { groups: groups(REGION), for_ms: None }),
        (
            |node| (region(node).leader, region(node).majority) = (None, ago(2)),
            Finding::NoMajority { groups: groups(REGION), for_ms: Some(2_000) },
        ),
        (
            |node| node.groups[1].majority = ago(9),
            Finding::NoMajority { groups: groups(DIRECTORY), for_ms: Some(9_000) },
        ),
        (|node| node.groups[0].majority = ago(9), Finding::RealmAway),
        (
            |node| region(node).state = ReplicaState::Failed { reason: "x".into() },
            Finding::Failed { group: REGION, reason: "x".into() },
        ),
        (
            |node| region(node).state = ReplicaState::Halted { index: LogIndex(7), reason: "x".into() },
            Finding::Halted { group: REGION, entry: LogIndex(7), reason: "x".into(), failure: None },
        ),
        (|node| region(node).state = ReplicaState::Rebuilding, Finding::Rebuilding { groups: groups(REGION) }),
        (
            |node| region(node).state = ReplicaState::AwaitsRules { refused: None },
            Finding::AwaitsRules { groups: groups(REGION), refused: None },
        ),
        (
            |node| region(node).state = ReplicaState::AwaitsRules { refused: Some("x".into()) },
            Finding::AwaitsRules { groups: groups(REGION), refused: Some("x".into()) },
        ),
        (
            |node| {
                region(node).state = ReplicaState::AwaitsRules { refused: None };
                region(node).leads = true;
            },
            Finding::NobodyHasRules { groups: groups(REGION) },
        ),
        (|node| region(node).is_diverged = true, Finding::Diverged { groups: groups(REGION) }),
        (|node| node.is_registered = Some(false), Finding::Unregistered),
        (|node| (region(node).tick, node.edge) = (Seen::Never, None), Finding::NotBegun { groups: groups(REGION) }),
        (
            |node| (region(node).tick, region(node).leads) = (ago(5), true),
            Finding::StandsStill { groups: groups(REGION), for_ms: 5_000 },
        ),
        (
            |node| (region(node).tick, region(node).leads, region(node).lag) = (ago(5), true, Some(800)),
            Finding::StandsStill { groups: groups(REGION), for_ms: 5_000 },
        ),
        // Its players are served by another owner: only this replica stands still.
        (|node| region(node).tick = ago(60), Finding::Behind { groups: groups(REGION), entries: 0 }),
        (
            |node| node.edge = Some(EdgeFacts { unserved: Some(Duration::from_secs(5)), ..EdgeFacts::default() }),
            Finding::CutOff { for_ms: Some(5_000) },
        ),
        (
            |node| node.edge = Some(EdgeFacts { reached: Seen::Never, ..EdgeFacts::default() }),
            Finding::CutOff { for_ms: None },
        ),
        (
            |node| node.certificates[0].ends_ms = NOW_MS - DAY_MS,
            Finding::CertificateEnded { certificate: Certificate::Node, ago_ms: DAY_MS },
        ),
        (
            |node| node.certificates[0].begins_ms = NOW_MS + DAY_MS,
            Finding::CertificateNotYet { certificate: Certificate::Node, in_ms: DAY_MS },
        ),
        (
            |node| node.certificates[1].ends_ms = NOW_MS + 13 * DAY_MS,
            Finding::CertificateEnds { certificate: Certificate::Authority, in_ms: 13 * DAY_MS },
        ),
        (
            |node| node.peers = vec![answered(2, 9), answered(3, 5)],
            Finding::Unreached { peers: vec![2], for_ms: 9_000 },
        ),
        (|node| region(node).lag = Some(500), Finding::Behind { groups: groups(REGION), entries: 500 }),
        (
            |node| (region(node).tick, region(node).applied) = (ago(4), LogIndex(950)),
            Finding::Behind { groups: groups(REGION), entries: 50 },
        ),
        (
            |node| (region(node).tick, region(node).applied) = (Seen::Never, LogIndex(950)),
            Finding::Behind { groups: groups(REGION), entries: 50 },
        ),
        (|node| region(node).applied = LogIndex(100), Finding::Behind { groups: groups(REGION), entries: 900 }),
        (|node| node.clock_ahead_ms = Some(-3_600_000), Finding::ClockOff { ahead_ms: -3_600_000 }),
        (
            |node| node.disk = Some(DiskFacts { free_bytes: 1, reserve_bytes: 2, is_short: true }),
            Finding::DiskFull { free_bytes: 1 },
        ),
        (
            |node| node.disk = Some(DiskFacts { free_bytes: 1, reserve_bytes: 2, is_short: false }),
            Finding::DiskLow { free_bytes: 1, reserve_bytes: 2 },
        ),
        (
            |node| node.descriptors = Some(DescriptorFacts { open: 1_000, limit: 1_024 }),
            Finding::DescriptorsLow { open: 1_000, limit: 1_024 },
        ),
        (
            |node| node.descriptors = Some(DescriptorFacts { open: 70, limit: 74 }),
            Finding::DescriptorsLow { open: 70, limit: 74 },
        ),
        (|node| node.rot_found = 2, Finding::Rot { times: 2 }),
        (|node| node.says_not_ready = Some("x".into()), Finding::NotReady { reason: "x".into() }),
    ];
    assert_eq!(judge_node(&well(1)), []);
    for (change, expected) in table {
        let mut node = well(1);
        change(&mut node);
        let findings = judge_node(&node);
        assert_eq!(findings, std::slice::from_ref(&expected));
        assert_eq!(is_served(&findings), expected.level() == Level::AtRisk);
        let words = [expected.summary(), expected.cause(), expected.remedy()];
        assert!(words.iter().all(|words| !words.is_empty()), "{words:?}");
        assert!(expected.cause().len() < 300, "one line: {}", expected.cause());
    }
}

#[test]
fn what_is_as_it_should_be_is_no_finding() {
    let table: &[Change] = &[
        |node| (region(node).is_asleep, region(node).tick) = (true, ago(9_999)),
        |node| (region(node).is_asleep, region(node).tick) = (true, Seen::Never),
        |node| region(node).tick = ago(2),
        |node| region(node).majority = ago(2),
        // Another one comes to lead.
        |node| region(node).leader = None,
        |node| node.certificates[0].ends_ms = NOW_MS + 15 * DAY_MS,
        |node| node.edge = None,
        // What nobody knows.
        |node| (node.disk, node.descriptors, node.clock_ahead_ms, node.edge) = (None, None, None, None),
        |node| (region(node).tick, region(node).majority) = (Seen::Unknown, Seen::Unknown),
        |node| (node.certificates[0].ends_ms, node.wall_ms) = (0, None),
    ];
    for (at, change) in table.iter().enumerate() {
        let mut node = well(1);
        change(&mut node);
        assert_eq!(judge_node(&node), [], "{at}");
    }
}

#[test]
fn a_short_certificate_for_players_is_reported_only_when_its_renewal_is_overdue() {
    let findings = |life_days: u64, left_days: u64| {
        let ends_ms = NOW_MS + left_days * DAY_MS;
        let mut node = well(1);
        let begins_ms = ends_ms - life_days * DAY_MS;
        node.certificates.push(CertificateFacts { of: Certificate::Players, begins_ms, ends_ms });
        judge_node(&node).len()
    };
    assert_eq!([findings(6, 5), findings(6, 2), findings(6, 1)], [0, 0, 1]);
    assert_eq!([findings(90, 15), findings(90, 13)], [0, 1]);
}

#[test]
fn a_cause_is_told_and_not_what_follows_from_it() {
    let mut node = well(1);
    let still = Some(EdgeFacts { unserved: Some(Duration::from_secs(60)), ..EdgeFacts::default() });
    (region(&mut node).majority, region(&mut node).tick, node.edge) = (ago(60), ago(60), still);
    node.says_not_ready = Some("region(1,1): no leader".into());
    assert_eq!(judge_node(&node), [Finding::NoMajority { groups: Groups(vec![REGION]), for_ms: Some(60_000) }]);
}

#[test]
fn strangers_learn_no_texts_of_panics_and_no_addresses() {
    let secret = "thread panicked at /home/ada/rules.rs: 10.0.0.7";
    for finding in [
        Finding::Starts { waits_for: secret.into() },
        Finding::Failed { group: REGION, reason: secret.into() },
        Finding::Halted { group: REGION, entry: LogIndex(7), reason: secret.into(), failure: None },
        Finding::Silent { address: secret.into(), reason: secret.into() },
        Finding::NotReady { reason: secret.into() },
    ] {
        assert!(finding.cause().contains(secret) && !finding.summary().contains("ada"), "{}", finding.summary());
    }
}

fn word(said: Result<NodeFacts, String>, ahead_ms: i64) -> NodeWord {
    NodeWord { address: "10.0.0.1:7101".into(), said, rejection: None, ahead_ms: Some(ahead_ms) }
}

#[test]
fn a_world_is_well_when_all_its_nodes_are() {
    let health = judge_world(&[1, 2, 3].map(|node| word(Ok(well(node)), i64::from(node))));
    assert!(health.well && health.findings.is_empty(), "{health:?}");
    assert_eq!(health.line, "well: 3 of 3 nodes serving players, can tolerate 1 failure");
}

#[test]
fn lineages_are_compared_within_each_world() {
    let judge = |lineages: [(u32, u64); 3]| {
        let node = |(node, (world, lineage))| NodeFacts { lineage: Some((WorldId(world), lineage)), ..well(node) };
        judge_world(&(1..).zip(lineages).map(|each| word(Ok(node(each)), 0)).collect::<Vec<_>>())
    };
    assert!(judge([(1, 0), (1, 0), (2, 0xab)]).well);
    let mixed = judge([(1, 0xab), (1, 0), (1, 0)]);
    assert!(mixed.line.starts_with("NOT WELL: the nodes come from different restores"), "{mixed:?}");
    assert!(
        mixed.findings[0].cause.contains("00000000000000ab on node 1 at 10.0.0.1:7101; original on node 2 at"),
        "{mixed:?}"
    );
}

#[test]
fn the_newest_backup_of_each_world_counts_and_none_is_no_finding() {
    let node = |node, world, age_s: Option<u64>| {
        let mut facts = NodeFacts { backup_age: age_s.map(Duration::from_secs), ..well(node) };
        facts.groups.iter_mut().filter(|replica| replica.group == DIRECTORY).for_each(|replica| {
            replica.group = GroupId::directory(WorldId(world));
        });
        word(Ok(facts), 0)
    };
    for (second_world, expected) in [(Some(5), Some(7_000)), (Some(8), Some(8_000)), (None, None)] {
        let health =
            judge_world(&[node(1, 1, Some(90)), node(2, 1, Some(7)), node(3, 1, None), node(4, 2, second_world)]);
        assert_eq!((health.well, health.backup_ms_ago), (true, expected));
    }
}

#[test]
fn a_node_that_is_away_is_named_and_the_others_are_judged() {
    let away = || word(Err("connection refused".into()), 0);
    let health = judge_world(&[word(Ok(well(1)), 0), away(), word(Ok(well(3)), 0)]);
    assert_eq!((health.well, health.answered, health.serving, health.may_fail), (false, 2, 2, 0));
    assert_eq!(health.line, "at risk: a node is not responding; 2 of 3 nodes serving players");
    assert!(
        health.findings[0].cause.contains("10.0.0.1:7101") && health.findings[0].cause.contains("connection refused")
    );

    let corrupt = word(Ok(NodeFacts { rot_found: 1, ..well(1) }), 0);
    let health = judge_world(&[corrupt, away(), word(Ok(well(3)), 0)]);
    assert!(health.line.starts_with("at risk: a node is not responding (and 1 more)"), "{}", health.line);

    let mut alone = well(3);
    alone.groups.iter_mut().for_each(|group| group.majority = ago(30));
    let health = judge_world(&[away(), away(), word(Ok(alone), 0)]);
    assert!(health.line.starts_with("NOT WELL: no majority: directory(1,1), region(1,1)"), "{}", health.line);
    assert!(health.line.ends_with("; 0 of 3 nodes serving players"), "{}", health.line);

    let nobody = judge_world(&[away(), away(), away()]);
    assert!(nobody.line.starts_with("NOT WELL: a node is not responding"), "{}", nobody.line);
}

#[test]
fn nodes_that_do_not_hear_each_other_are_told_of_and_one_that_nobody_hears_only_once() {
    let without = |node: u32, peer: u32| {
        let mut facts = well(node);
        facts.peers.iter_mut().filter(|known| known.node.0 == peer).for_each(|known| known.answered_ago *= 10);
        word(Ok(facts), 0)
    };
    let health = judge_world(&[without(1, 2), without(2, 1), word(Ok(well(3)), 0)]);
    let found: Vec<_> = health.findings.iter().map(|told| (told.nodes.clone(), told.finding.clone())).collect();
    let unreached = |peer| Finding::Unreached { peers: vec![peer], for_ms: 20_000 };
    assert_eq!(found, [(vec![1], unreached(2)), (vec![2], unreached(1))]);
    assert_eq!((health.serving, health.findings[0].level), (3, Level::AtRisk));

    let away = word(Err("connection refused".into()), 0);
    let health = judge_world(&[without(1, 2), away, without(3, 2)]);
    assert!(matches!(&health.findings[..], [told] if matches!(told.finding, Finding::Silent { .. })), "{health:?}");
}

#[test]
fn the_same_trouble_of_several_nodes_is_told_once() {
    let still = |node: u32| {
        let mut facts = well(node);
        region(&mut facts).tick = ago(u64::from(node) * 10);
        facts.edge = Some(EdgeFacts { unserved: Some(Duration::from_secs(20)), ..EdgeFacts::default() });
        word(Ok(facts), 0)
    };
    let health = judge_world(&[still(1), still(2), still(3)]);
    let [told] = &health.findings[..] else { panic!("{health:?}") };
    assert_eq!(
        (told.nodes.clone(), told.finding.clone()),
        (vec![1, 2, 3], Finding::StandsStill { groups: Groups(vec![REGION]), for_ms: 30_000 })
    );
    let json = serde_json::to_value(&health).unwrap();
    assert_eq!(json["findings"][0]["kind"], "stands_still");
    assert_eq!(json["findings"][0]["groups"][0], "region(1,1)");
    assert_eq!((&json["well"], &json["findings"][0]["level"]), (&false.into(), &"not_served".into()));
}

#[test]
fn what_no_node_knows_alone_is_found_by_comparing() {
    let mut behind = well(2);
    region(&mut behind).committed = LogIndex(100);
    region(&mut behind).applied = LogIndex(100);
    let health = judge_world(&[word(Ok(well(1)), 0), word(Ok(behind), 0), word(Ok(well(3)), -7_200_000)]);
    let found: Vec<_> = health.findings.iter().map(|told| (told.nodes.clone(), told.finding.clone())).collect();
    assert_eq!(
        found,
        [
            (vec![2], Finding::Behind { groups: Groups(vec![REGION]), entries: 900 }),
            (vec![3], Finding::ClockOff { ahead_ms: -7_200_000 }),
        ]
    );
}

#[test]
fn facts_cross_the_wire_whole_and_an_old_build_is_believed() {
    let group = GroupStatus {
        group: REGION.0,
        role: "follower".into(),
        leader: replica(1).0,
        voters: (1..=3).map(|node| replica(node).0).collect(),
        committed_index: 1_000,
        applied_index: 998,
        ..GroupStatus::default()
    };
    let old = StatusReply { node: 1, ready: true, groups: vec![group.clone()], ..StatusReply::default() };
    assert_eq!(judge_node(&NodeFacts::from(&old)), [], "it does not tell ticks, disks and certificates");
    let not_ready =
        StatusReply { ready: false, not_ready_because: "region(1,1) has not begun yet".into(), ..old.clone() };
    assert_eq!(
        judge_node(&NodeFacts::from(&not_ready)),
        [Finding::NotReady { reason: "region(1,1) has not begun yet".into() }]
    );

    let told = StatusReply {
        wall_ms: NOW_MS,
        groups: vec![GroupStatus { majority_ms_ago: Some(10), tick_ms_ago: Some(20), lag: Some(3), ..group.clone() }],
        edge: Some(EdgeStatus { unserved_ms: None, reached_ms_ago: Some(5), asks: true, calls: None }),
        disk: Some(DiskStatus { free_bytes: 2, reserve_bytes: 1, short: false }),
        descriptors: Some(DescriptorStatus { open: 1, limit: 9 }),
        certificates: vec![CertificateStatus { of: 1, begins_ms: 1, ends_ms: u64::MAX }],
        clock_ahead_ms: Some(-5),
        peers: vec![PeerStatus { node: 2, answered_ms_ago: 2_000 }],
        ..old
    };
    let facts = NodeFacts::from(&told);
    assert_eq!(judge_node(&facts), []);
    assert_eq!(facts.groups[0].tick, Seen::Ago(Duration::from_millis(20)));
    assert_eq!(facts.peers, [answered(2, 2)]);
    assert_eq!((facts.clock_ahead_ms, facts.groups[0].lag), (Some(-5), Some(3)));
    let silent = StatusReply { groups: vec![group], ..told };
    let findings = judge_node(&NodeFacts::from(&silent));
    assert_eq!(
        findings,
        [Finding::NoMajority { groups: Groups(vec![REGION]), for_ms: None }],
        "it looked, and saw none"
    );
}

#[test]
fn a_node_without_site_keys_is_not_ready_and_says_why() {
    let findings = judge_node(&NodeFacts { lacks_site_keys: Some("the site returned 503".into()), ..well(1) });
    assert!(!is_served(&findings));
    assert!(findings[0].cause().contains("503") && !findings[0].summary().contains("503"), "{findings:?}");
}

#[test]
fn a_replica_that_is_behind_serves_nobody_when_nothing_is_committed() {
    let ago = |seconds| Seen::Ago(Duration::from_secs(seconds));
    let region = ReplicaFacts::of_group(GroupId::region(1.into(), 1.into()));
    let behind = ReplicaFacts { majority: ago(0), tick: ago(20), lag: Some(700), ..region };
    let serves = |commit| {
        is_served(&judge_node(&NodeFacts {
            groups: vec![ReplicaFacts { commit, ..behind.clone() }],
            ..NodeFacts::default()
        }))
    };
    assert_eq!([ago(0), ago(20)].map(serves), [true, false]);
}

#[test]
fn regions_with_different_rules_are_a_finding_unless_a_publish_is_switching_them() {
    let findings = |versions: [u64; 2], runs_published| {
        let health = judge_world(&[1, 2, 3].map(|number| {
            let mut node = NodeFacts { runs_published, ..well(number) };
            let first = region(&mut node).clone();
            node.groups.pop();
            for (serial, rules_version) in (1..).zip(versions) {
                let rules = Some(marchland_proto::cluster::RulesId { rules_version, content_hash: 7 });
                let group = GroupId::region(REGION.world(), RegionId(serial));
                node.groups.push(ReplicaFacts { group, rules, ..first.clone() });
            }
            word(Ok(node), 0)
        }));
        Vec::from_iter(health.findings.into_iter().map(|told| told.cause))
    };
    let cause = "an upgrade is unfinished, so the regions run different rules: rules 1 with content \
                 0x0000000000000007 in 1, rules 2 with content 0x0000000000000007 in 1";
    assert_eq!(findings([1, 2], false), [cause]);
    assert!(findings([2, 2], false).is_empty() && findings([1, 2], true).is_empty());
}

#[test]
fn only_failed_messages_make_a_world_unwell_and_a_due_upgrade_does_not() {
    let health = |failed| {
        judge_world(&[1, 2, 3].map(|number| {
            let mut node = NodeFacts { behaviour: Some(2), ..well(number) };
            let replica = region(&mut node);
            (replica.leads, replica.behaviour) = (number == 1, Some(1));
            (replica.kept.refused, replica.kept.retrying, replica.kept.failed) = (5, 1, failed);
            // It has run the handler, but does not lead the group that keeps the messages.
            if number == 3 {
                node.troubles.push(Trouble { kind: TroubleKind::MessageKept.into(), failure: 7, ..Trouble::default() });
            }
            word(Ok(node), 0)
        }))
    };
    assert!(health(0).well && health(0).kept_messages.refused == 5);
    assert_eq!(health(0).notices[0].finding, Finding::UpgradeDue { behaviour: 1, available: 2 });
    let told = &health(2).findings[0];
    let finding = Finding::MessagesFailed { count: 2, failure: Some(FailureId(7)) };
    assert_eq!((told.level, &told.finding), (Level::AtRisk, &finding));
}
