//! The cause of a failure can quote a player, so viewers and strangers learn only where the rules have failed.

use std::sync::Arc;

use marchland_admin::KnownNode;
use marchland_admin::client::{AdminCluster, AdminEndpoint, ask_all};
use marchland_admin::operations::list;
use marchland_admin::sign_in::sign_in;
use marchland_proto::cluster::{
    HandlerFailure, Journal, OperateRequest, OutsideCall, ServiceOutcome, ServiceReply, ServiceRequest, StatusReply,
    Trouble, TroubleKind, operate_request, service_request,
};
use marchland_proto::net::{Role, TokioTransport};
use marchland_proto::storage::operation_order::Change;
use marchland_proto::storage::{NodeCard, NodeState, Operation, OperationOrder, OperationState, Publish};
use tonic::transport::Channel;

use crate::fake::{Node, endpoint, security, serve_node, world};
use crate::pages::{ask, start};

const FAILURE: &str = "say has failed: no key \"Zenobia\", in say (rules/main.gd:7)";
const ROLES: [(Role, bool); 3] = [(Role::Admin, true), (Role::Viewer, false), (Role::GameMaster, true)];

fn fail(status: &mut StatusReply) {
    let trouble = |kind: TroubleKind, name: &str| Trouble {
        kind: kind.into(),
        name: name.into(),
        detail: FAILURE.into(),
        failure: 7,
    };
    status.troubles = vec![
        trouble(TroubleKind::HandlerFails, "say has failed"),
        trouble(TroubleKind::WorkFailed, "region(1,1)"),
        trouble(TroubleKind::OldRules, "regions"),
        trouble(TroubleKind::TaskFails, "task mail"),
    ];
    status.not_ready_because = format!("region(1,1) is halted at entry 7: {FAILURE}");
    let region = &mut status.groups[1];
    region.halted_index = 7;
    region.halted_because = FAILURE.into();
    region.refused_rules = FAILURE.into();
}

fn failing_node() -> Node {
    let world = world();
    let order = OperationOrder { change: Some(Change::Publish(Publish::default())), ..OperationOrder::default() };
    let state = OperationState::Failed.into();
    let publish = Operation { id: 1, order: Some(order), state, note: FAILURE.into(), ..Operation::default() };
    world.lock().unwrap().operations.push(publish);
    let body = "no key \"Zenobia\", in top (rules/main.gd:7)".into();
    world.lock().unwrap().service = Some(ServiceReply { outcome: ServiceOutcome::Failed.into(), body });
    // A node does not use its own channel.
    let channel = || Channel::from_static("http://127.0.0.1:0").connect_lazy();
    let card = NodeCard { node: 1, ..NodeCard::default() };
    let own =
        KnownNode { card, state: NodeState::Active, is_own: true, channel: channel(), reconnect: Arc::new(channel) };
    let failures = vec![HandlerFailure { text: FAILURE.into(), last_ms: 1, count: 1, failure: 7 }];
    let journal = Journal { failures, ..Journal::default() };
    Node { plant_status: fail, journal, known: vec![own], ..Node::new(1, &world) }
}

fn connect(address: &str, role: Role) -> AdminCluster {
    AdminEndpoint { security: security(&[role]), ..endpoint(vec![address.to_owned()]) }
        .connect(&TokioTransport)
        .unwrap()
}

#[track_caller]
fn assert_shown(text: &str, has_cause: bool) {
    assert!(text.contains("rules/main.gd:7"), "the place is missing: {text}");
    assert_eq!(text.contains("Zenobia"), has_cause, "{text}");
}

#[tokio::test]
async fn a_viewers_tools_get_no_cause() {
    let address = serve_node(failing_node()).await;
    for (role, has_cause) in ROLES {
        let cluster = connect(&address, role);
        let node = &cluster.nodes[0];
        assert_shown(&format!("{:?}", node.status().await.unwrap()), has_cause);
        assert_shown(&format!("{:?}", ask_all(&cluster).await.health()), has_cause);
        assert_shown(&node.failures().await.unwrap()[0].text, has_cause);
        assert_shown(&list(&cluster, None, 1).await.unwrap()[0].note, has_cause);
        let query = service_request::What::Call(OutsideCall { is_query: true, ..OutsideCall::default() });
        let what = Some(operate_request::What::Service(ServiceRequest { what: Some(query) }));
        assert_shown(&node.operate(OperateRequest { what }).await.unwrap().service.unwrap().body, has_cause);
    }
}

#[tokio::test]
async fn neither_a_viewers_console_nor_a_stranger_gets_a_cause() {
    let node = failing_node();
    let address = serve_node(node.clone()).await;
    let (pages, _stop, _) = start(node).await;
    for (role, has_cause) in ROLES {
        let ticket = sign_in(&connect(&address, role), 10).await.unwrap().ticket.unwrap();
        let fields = format!("authorization: Bearer {ticket}\r\n");
        for path in ["cluster", "nodes/1", "failures", "operations"] {
            assert_shown(&ask(&pages, "GET", &format!("/api/v1/{path}"), &fields).await.1, has_cause);
        }
    }
    assert_shown(&ask(&pages, "GET", "/status.json", "").await.1, true);
    assert_shown(&ask(&pages, "GET", "/status.json", "x-forwarded-for: 192.0.2.1\r\n").await.1, false);
}
