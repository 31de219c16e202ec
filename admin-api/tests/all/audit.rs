//! The node records each direct change once, whether or not the tool describes it afterwards.

use std::time::Duration;

use marchland_admin::audit::calls::{settle, without_progress};
use marchland_admin::client::AdminCluster;
use marchland_admin::map::{change_map, move_border, world_map};
use marchland_admin::migrate::conclude_queued;
use marchland_admin::operations::{OperationView, State, list, order, record};
use marchland_admin::relocate::move_owner;
use marchland_admin::seed::seed;
use marchland_admin::skip::skip_entry;
use marchland_proto::cluster::{InspectReply, SeedCharactersRequest, ServiceOutcome, ServiceReply};
use marchland_proto::net::TokioTransport;
use marchland_proto::storage::call_progress::Probe;
use marchland_proto::storage::direct_change::What;
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{
    CallProgress, CallStage, DirectChange, EntrySkipped, Operation, OperationOrder, OperationState, RegionMove,
};
use marchland_types::{GroupId, LogIndex, NodeId, RegionId, WorldId};

use crate::fake::{Node, endpoint, serve_node, world};

async fn cluster() -> AdminCluster {
    let world = world();
    world.lock().unwrap().more.insert(GroupId::vault(WorldId(1), 1), (0, InspectReply::default()));
    let mut addresses = Vec::new();
    for number in 1..=3 {
        addresses.push(serve_node(Node::new(number, &world)).await);
    }
    endpoint(addresses).connect(&TokioTransport).unwrap()
}

/// The oldest first, each with its reason.
async fn records(cluster: &AdminCluster) -> Vec<String> {
    let all = list(cluster, None, 100).await.unwrap();
    all.iter().rev().map(|record| format!("{} {}", record.what, record.reason).trim().to_owned()).collect()
}

fn described(what: What) -> OperationOrder {
    let change = Some(Change::Direct(DirectChange { what: Some(what) }));
    OperationOrder { key: "of the tool".into(), change, ..OperationOrder::default() }
}

#[tokio::test]
async fn every_change_has_one_record() {
    let cluster = cluster().await;
    move_owner(&cluster, RegionId(1), Some(NodeId(9))).await.unwrap_err();
    move_owner(&cluster, RegionId(1), Some(NodeId(2))).await.unwrap();
    skip_entry(&cluster, RegionId(1), LogIndex(7), "it panics").await.unwrap();
    seed(&cluster, 2_500, "sleeper", |_| ()).await.unwrap();
    let map = move_border(&world_map(&cluster).await.unwrap(), RegionId(1), RegionId(2), 5.0).unwrap();
    change_map(&cluster.with_reason("à l'est"), &map, Duration::ZERO, |_| ()).await.unwrap();
    let expected = [
        "move region 1 from node 1 to node 2",
        "skip entry 7 of region 1 it panics",
        "create 2500 characters",
        "move borders: map epoch 2 à l'est",
    ];
    assert_eq!(records(&cluster).await, expected);

    let changes = [
        What::Moved(RegionMove { region: 1, to: 2, from: 1 }),
        What::Skipped(EntrySkipped { region: 1, index: 7 }),
        What::Characters(2_500),
        What::MapEpoch(2),
        // No node has recorded this one.
        What::MapEpoch(3),
    ];
    for (id, what) in (1..).zip(changes) {
        assert_eq!(record(&cluster, described(what)).await, Ok(id));
    }
}

#[tokio::test]
async fn a_tool_cannot_keep_a_change_out_of_the_log() {
    let cluster = cluster().await;
    let group = GroupId::directory(WorldId(1)).0;
    let part = |first, count| SeedCharactersRequest { group, first, count, ..SeedCharactersRequest::default() };
    for request in [part(42, 1_000), SeedCharactersRequest { all_first: 1_042, all_count: 1, ..part(1_042, 7) }] {
        cluster.nodes[0].seed(request).await.unwrap();
    }
    assert_eq!(records(&cluster).await, ["create 1000 characters", "create 7 characters"]);

    let taken = list(&cluster, None, 1).await.unwrap().remove(0).key;
    let squatter = OperationOrder { key: taken + "0", ..described(What::MapEpoch(9)) };
    assert!(order(&cluster, squatter, false).await.unwrap_err().to_string().contains("must not begin with"));
}

fn call(stage: CallStage, probe: Option<Probe>) -> OperationOrder {
    let progress = Some(CallProgress { stage: stage.into(), probe, ..CallProgress::default() });
    OperationOrder { command: "goods.grant on id:1".into(), progress, ..described(What::Call(7)) }
}

#[tokio::test]
async fn a_call_whose_node_has_died_ends_as_the_services_say() {
    use CallStage::{Queued, Running};
    use ServiceOutcome::{Done, NotFound, Refused};
    let key = || Some(Probe::ServiceKey("k".into()));
    let (soon, late) = (5_000, 60_000);
    let cases = [
        (
            Running,
            key(),
            Some((Done, r#"{"count":5,"waiting":2}"#)),
            soon,
            State::Done,
            "5 granted, 2 waiting for room",
        ),
        (Running, key(), Some((ServiceOutcome::Queued, "")), soon, State::Queued, ""),
        (Running, key(), Some((ServiceOutcome::Running, "")), late, State::Running, ""),
        (Running, key(), Some((NotFound, "")), soon, State::Running, ""),
        (Running, key(), Some((NotFound, "")), late, State::Failed, "it never started"),
        (Running, key(), None, late, State::Running, ""),
        (Queued, key(), Some((Refused, "Ada is full")), soon, State::Failed, "<not checked for names>"),
        (
            Queued,
            key(),
            Some((ServiceOutcome::Failed, "no key \"hi Ada\", in give (rules/main.gd:4)")),
            soon,
            State::Failed,
            "its handler has failed (cause withheld), at rules/main.gd:4",
        ),
        (Queued, key(), Some((NotFound, "")), late, State::Unconfirmed, "the services no longer have its result"),
        (Running, None, None, soon, State::Running, ""),
        (Running, None, None, late, State::Failed, "it was interrupted"),
    ];
    for (stage, probe, answer, now_ms, state, note) in cases {
        let world = world();
        let reply =
            |(outcome, body): (ServiceOutcome, &str)| ServiceReply { outcome: outcome.into(), body: body.into() };
        world.lock().unwrap().service = answer.map(reply);
        world.lock().unwrap().wall_ms = now_ms;
        let mut operation = Operation { id: 1, order: Some(call(stage, probe)), ..Operation::default() };
        settle(&Node::new(1, &world), &mut operation).await;
        let has_probe = operation.order.iter().flat_map(|order| &order.progress).any(|it| it.probe.is_some());
        operation.set_state(OperationState::Done);
        let view = OperationView::from(operation);
        assert_eq!((view.state, view.note.as_str()), (state, note), "{stage:?} {answer:?} {now_ms}");
        assert!(!has_probe || matches!(state, State::Running | State::Queued), "the idempotency key remains");
    }
}

#[tokio::test]
async fn an_interrupted_action_has_failed_only_if_it_cannot_have_changed_the_realm() {
    for (command, state) in [
        ("player ban --id 1 --for 1d", State::Failed),
        (r#"player erase --account "a1""#, State::Unconfirmed),
        ("player reset-code --id 1", State::Unconfirmed),
    ] {
        let world = world();
        world.lock().unwrap().wall_ms = 60_000;
        let order = OperationOrder { command: command.into(), ..call(CallStage::Running, None) };
        let mut operation = Operation { id: 1, order: Some(order), ..Operation::default() };
        settle(&Node::new(1, &world), &mut operation).await;
        operation.set_state(OperationState::Done);
        assert_eq!(OperationView::from(operation).state, state, "{command}");
    }
}

#[test]
fn a_directory_that_is_not_raised_gets_the_records_of_the_previous_release() {
    let stored = |stage| without_progress(call(stage, None)).map(|order| (order.key, order.progress));
    assert_eq!(stored(CallStage::Done), Some(("of the tool".into(), None)));
    assert_eq!(stored(CallStage::Queued), Some(("of the tool queued".into(), None)));
    assert_eq!([CallStage::Running, CallStage::Refused].map(stored), [None, None]);
}

#[test]
fn a_call_that_was_queued_before_the_upgrade_does_not_stay_queued() {
    let state_of = |order| {
        let mut operation =
            Operation { order: Some(order), state: OperationState::Done.into(), ..Operation::default() };
        conclude_queued(&mut operation);
        OperationView::from(operation).state
    };
    let new = |stage| OperationOrder { key: "recorded by a node: call 7".into(), ..call(stage, None) };
    let old = |stage| without_progress(new(stage)).unwrap();
    assert_eq!([CallStage::Queued, CallStage::Done].map(old).map(state_of), [State::Unconfirmed, State::Done]);
    assert_eq!(state_of(new(CallStage::Queued)), State::Queued);
}
