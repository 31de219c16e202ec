//! Health judges ticks, queues and calls, whatever their causes.

use std::collections::BTreeSet;

use marchland_admin::health::facts::{NodeFacts, Seen};
use marchland_admin::health::{Finding, Groups, NodeWord, Queue, WorldHealth};
use marchland_admin::health::{is_served, judge_node, judge_stop, judge_world};
use marchland_proto::cluster::{CallCounts, QueueAge, QueueKind, TickCount};
use marchland_types::{GroupId, NodeId, RegionId, WorldId};

use crate::health::well;

const REGION: GroupId = GroupId::region(WorldId(1), RegionId(1));
const RECEIVER: GroupId = GroupId::region(WorldId(1), RegionId(2));

/// Node 1 owns the region.
fn ticking(node: u32, applied: u32, due: u32) -> NodeFacts {
    let mut facts = well(node);
    facts.groups[2].leads = node == 1;
    facts.groups[2].ticks = Some(TickCount { applied, due, window_ms: 10_000, lost_ms: 0 });
    facts
}

fn queued(kind: QueueKind, age_ms: u64) -> NodeFacts {
    let mut facts = ticking(1, 200, 200);
    facts.groups[2].queue = Some(QueueAge { kind: kind.into(), to_group: RECEIVER.0, age_ms, stuck: false });
    facts
}

fn called(node: u32, answered: u32, congested: u32, unanswered: u32) -> NodeFacts {
    let mut facts = well(node);
    facts.edge.as_mut().unwrap().calls = Some(CallCounts { answered, congested, unanswered });
    facts
}

fn world(nodes: impl IntoIterator<Item = NodeFacts>) -> WorldHealth {
    let word = |facts| NodeWord { address: String::new(), said: Ok(facts), rejection: None, ahead_ms: None };
    judge_world(&Vec::from_iter(nodes.into_iter().map(word)))
}

fn findings(health: WorldHealth) -> Vec<(Vec<u32>, Finding)> {
    health.findings.into_iter().map(|told| (told.nodes, told.finding)).collect()
}

fn slow(percent: u32) -> Finding {
    Finding::SlowTicks { groups: Groups(vec![REGION]), percent }
}

#[test]
fn ticks_are_judged_against_those_that_were_due() {
    assert_eq!(judge_node(&ticking(1, 40, 200)), [slow(20)]);
    assert_eq!(judge_node(&ticking(1, 40, 40)), [], "it is only watched");
    assert_eq!(judge_node(&ticking(1, 160, 200)), [], "one failover");
    assert_eq!(judge_node(&ticking(1, 0, 0)), []);
    let mut asleep = ticking(1, 40, 200);
    asleep.groups[2].is_asleep = true;
    assert_eq!(judge_node(&asleep), []);
}

#[test]
fn followers_speak_for_an_owner_that_does_not_but_one_slow_follower_is_no_slow_region() {
    assert_eq!(findings(world([1, 2, 3].map(|node| ticking(node, 40, 200)))), [(vec![1], slow(20))]);
    assert_eq!(findings(world([ticking(2, 40, 200), ticking(3, 44, 200)])), [(vec![1], slow(22))]);
    assert_eq!(findings(world([ticking(2, 40, 200), ticking(3, 200, 200)])), []);
    assert_eq!(findings(world([ticking(1, 200, 200), ticking(2, 40, 200), ticking(3, 40, 200)])), []);
}

#[test]
fn an_old_message_is_a_finding_in_any_queue_unless_it_is_reported_as_stuck() {
    for (kind, queue) in [
        (QueueKind::Channel, Queue::Channel { to: Groups(vec![RECEIVER]) }),
        (QueueKind::Service, Queue::Service),
        (QueueKind::Ledger, Queue::Ledger),
    ] {
        assert_eq!(judge_node(&queued(kind, 19_000)), []);
        let behind = Finding::QueueBehind { groups: Groups(vec![REGION]), queue, for_ms: 21_000 };
        assert_eq!(judge_node(&queued(kind, 21_000)), [behind]);
    }
    let mut stuck = queued(QueueKind::Channel, 40_000);
    let json = serde_json::to_value(&world([stuck.clone()]).findings[0]).unwrap();
    assert_eq!([&json["kind"], &json["queue"], &json["to"][0]], ["queue_behind", "channel", "region(1,2)"]);
    stuck.groups[2].queue.as_mut().unwrap().stuck = true;
    assert_eq!(judge_node(&stuck), []);
}

#[test]
fn calls_are_judged_by_their_share_and_added_up_over_the_edges() {
    assert_eq!(judge_node(&called(1, 0, 0, 0)), []);
    assert_eq!(judge_node(&called(1, 0, 9, 0)), []);
    assert_eq!(judge_node(&called(1, 1_000, 40, 5)), []);
    assert_eq!(judge_node(&called(1, 3, 0, 1)), [Finding::CallsFail { calls: 4, congested: 0, unanswered: 1 }]);
    let sum = Finding::CallsFail { calls: 200, congested: 50, unanswered: 2 };
    assert_eq!(findings(world([called(1, 70, 30, 0), called(2, 78, 20, 2), well(3)])), [(vec![1, 2], sum)]);
}

#[test]
fn poor_results_leave_a_node_ready_and_safe_to_stop() {
    for poor in [ticking(1, 1, 200), queued(QueueKind::Ledger, 600_000), called(1, 0, 500, 500)] {
        assert!(is_served(&judge_node(&poor)));
        assert!(judge_stop(&[&poor, &well(2), &well(3)], &BTreeSet::from([1, 2, 3].map(NodeId)), None).safe);
        assert!(world([poor, well(2), well(3)]).line.starts_with("at risk"));
    }
}

#[test]
fn an_outage_is_reported_without_the_results_that_follow_from_it() {
    let mut facts = called(1, 0, 0, 50);
    facts.groups[2].majority = Seen::Never;
    assert!(matches!(judge_node(&facts)[..], [Finding::NoMajority { .. }]));
}
