//! How many nodes may fail, which may stop, and what `health` says of the realm, edges and operators.

use std::time::Duration;

use marchland_admin::health::facts::{DiskFacts, NodeFacts, ReplicaState, ReportedEdge, Seen};
use marchland_admin::health::{NodeWord, WorldHealth, is_served, judge_node, judge_stop, judge_world};
use marchland_proto::cluster::{BackupChecks, BackupSchedule, RealmStatus, SeenCertificate, Trouble, TroubleKind};
use marchland_types::{Incarnation, LogIndex, NodeId, ReplicaId, WorldId};

use crate::health::{NOW_MS, well};

fn health(change: impl Fn(&mut NodeFacts)) -> WorldHealth {
    judge_world(&[1, 2, 3].map(well).map(|mut facts| {
        change(&mut facts);
        NodeWord { address: facts.node.to_string(), said: Ok(facts), rejection: None, ahead_ms: None }
    }))
}

#[test]
fn the_realm_counts_wherever_it_is_hosted() {
    assert_eq!(health(|node| node.groups[0].voters.truncate(1)).may_fail, 0);
    for (voters, running, may_fail, line) in [
        (5, 5, 1, "well"),
        (1, 1, 0, "well"),
        (3, 2, 0, "at risk: a replica is missing: realm"),
        (3, 0, 0, "NOT WELL: the realm has no majority"),
    ] {
        let found = health(|node| {
            node.groups.remove(0);
            (node.realm, node.has_built_in_accounts) = (Some(RealmStatus { voters, running }), true);
            assert!(is_served(&judge_node(node)), "players in the world must stay");
        });
        assert!(found.line.starts_with(line) && found.may_fail == may_fail, "{found:?}");
    }
}

#[test]
fn a_node_with_other_settings_for_accounts_is_named() {
    for (keys, last_world, named) in [
        ([Some(7), Some(7), None], 1, vec![]),
        ([Some(0); 3], 1, vec![]),
        ([Some(8), Some(7), Some(7)], 1, vec![1]),
        ([Some(0), Some(0), Some(7)], 1, vec![1, 2]),
        ([Some(7), Some(7), Some(0)], 2, vec![]),
        ([Some(7), Some(7), Some(8)], 2, vec![3]),
    ] {
        let found = health(|node| {
            node.accounts_key = keys[node.node.0 as usize - 1];
            node.lineage = Some((WorldId(if node.node == NodeId(3) { last_world } else { 1 }), 0));
        });
        assert_eq!(Vec::from_iter(found.findings.iter().flat_map(|it| it.nodes.clone())), named, "{found:?}");
    }
}

#[test]
fn a_node_that_could_not_continue_the_backups_is_named() {
    let common = BackupSchedule { to: "s3://a".into(), keys: "new".into(), ..BackupSchedule::default() };
    let damaged = BackupChecks { damaged: vec![3, 4, 5, 9], ..BackupChecks::default() };
    for (odd, cause) in [
        (None, Some("no [backup] section")),
        (Some(BackupSchedule { keys: "old".into(), ..common.clone() }), Some("backup.encrypt_to differs")),
        (Some(BackupSchedule { to: "s3://b".into(), ..common.clone() }), Some("backup.to differs")),
        (Some(BackupSchedule { keep_days: 1, ..common.clone() }), Some("backup.keep_days differs")),
        (Some(BackupSchedule { store_error: "403".into(), ..common.clone() }), Some("next backup: 403")),
        (Some(BackupSchedule { checks: Some(damaged), ..common.clone() }), Some("backups 3-5, 9 cannot be restored")),
    ] {
        let found =
            health(|node| node.backup = if node.node == NodeId(1) { odd.clone() } else { Some(common.clone()) });
        assert_eq!(found.findings.len(), usize::from(cause.is_some()), "{found:?}");
        assert!(found.findings.iter().all(|it| it.nodes == [1] && it.cause.contains(cause.unwrap())), "{found:?}");
    }
}

#[test]
fn a_node_may_stop_only_if_the_others_can_go_on() {
    let safe = |change: fn(&mut [NodeFacts; 3])| {
        let mut nodes = [1, 2, 3].map(well);
        change(&mut nodes);
        let check = |node| judge_stop(&nodes.each_ref(), &[1, 2, 3].map(NodeId).into(), node).safe;
        [Some(NodeId(1)), Some(NodeId(3)), None].map(check)
    };
    assert_eq!(safe(|_| ()), [true; 3]);
    let changes: [fn(&mut [NodeFacts; 3]); 7] = [
        |nodes| nodes[2].groups.clear(),
        |nodes| nodes[2].groups[0].majority = Seen::Never,
        |nodes| nodes[2].groups[2].state = ReplicaState::Rebuilding,
        |nodes| nodes[2].groups[2].applied = LogIndex(1),
        |nodes| nodes[2].replica = Some(ReplicaId::new(NodeId(3), Incarnation(2))),
        |nodes| nodes[2].disk = Some(DiskFacts { free_bytes: 0, reserve_bytes: 1, is_short: true }),
        |nodes| nodes[1..].iter_mut().for_each(|it| it.groups[2].state = ReplicaState::AwaitsRules { refused: None }),
    ];
    assert_eq!(changes.map(safe), [[false, true, false]; 7]);
    assert!(!judge_stop(&[], &[NodeId(1)].into(), Some(NodeId(1))).safe);
}

#[test]
fn a_cut_view_is_one_notice_for_each_limit_and_the_world_is_well() {
    let cut = |limit: &str| Trouble {
        kind: TroubleKind::ViewCut.into(),
        name: limit.into(),
        detail: "cut".into(),
        failure: 0,
    };
    let facts = NodeFacts { groups: Vec::new(), troubles: vec![cut("old_client")], ..well(1000) };
    let found = health(|node| {
        node.troubles = vec![cut("moving")];
        node.edges = vec![ReportedEdge { run: 1, ago: Duration::ZERO, is_last: false, facts: facts.clone() }];
    });
    let [moving, old_client] = &found.notices[..] else { panic!("{found:?}") };
    assert!(found.well && moving.remedy.contains("crowd") && old_client.remedy.starts_with("Update"), "{found:?}");
}

#[test]
fn read_only_land_is_a_risk_that_names_the_region_that_it_waits_for() {
    let (kind, detail) = (TroubleKind::LandReadOnly.into(), "region(1,4)".to_owned());
    let found = health(|node| {
        node.troubles = vec![Trouble { kind, name: "region(1,1)".into(), detail: detail.clone(), failure: 0 }]
    });
    let [finding] = &found.findings[..] else { panic!("{found:?}") };
    assert!(!found.well && finding.cause.starts_with("all land is read-only until region(1,4) "), "{found:?}");
    assert!(finding.remedy.starts_with("Get region(1,4) running"), "{found:?}");
}

#[test]
fn edges_and_operators_are_judged_by_what_the_nodes_have_seen() {
    let edge = |run, ago_s, is_last| {
        let facts = NodeFacts { groups: Vec::new(), ..well(1000) };
        ReportedEdge { run, ago: Duration::from_secs(ago_s), is_last, facts }
    };
    let mut expiring = edge(1, 1, false);
    expiring.facts.certificates[0].ends_ms = NOW_MS + 1000;
    for (edges, counts) in [
        (vec![edge(1, 1, false), edge(2, 60, false)], (0, 0)),
        (vec![expiring], (1, 0)),
        (vec![edge(1, 60, false)], (1, 0)),
        (vec![edge(1, 3, false), edge(1, 1, true)], (0, 1)),
        (vec![edge(1, 7200, false)], (0, 1)),
    ] {
        let found = health(|node| node.edges.clone_from(&edges));
        assert_eq!((found.findings.len(), found.notices.len()), counts, "{found:?}");
    }
    let found = health(|node| node.operators.push(SeenCertificate { holder: "cron".into(), ends_ms: NOW_MS + 5000 }));
    assert!(found.well && found.notices[0].cause == "the certificate of operator cron expires in 5 s", "{found:?}");
}
