//! An order to skip an entry finds the leader, and says what became of it.

use crate::fake::{Node, endpoint, serve_node, world};
use marchland_admin::leader::NoLeader;
use marchland_admin::skip::{SkipError, skip_entry};
use marchland_proto::net::TokioTransport;
use marchland_types::{LogIndex, RegionId};

#[tokio::test]
async fn the_leader_is_found_and_its_answer_told() {
    let world = world();
    world.lock().unwrap().owner = 2;
    let mut addresses = Vec::new();
    for number in 1..=3 {
        addresses.push(serve_node(Node::new(number, &world)).await);
    }
    let cluster = endpoint(addresses).connect(&TokioTransport).unwrap();
    let skipped = skip_entry(&cluster, RegionId(1), LogIndex(7), "it panics").await.unwrap();
    assert_eq!((skipped.node, skipped.order_index, skipped.tick), (2, 9, 6));
    let refused = skip_entry(&cluster, RegionId(1), LogIndex(8), "it panics").await.unwrap_err();
    assert!(matches!(&refused, SkipError::Refused { reason, .. } if reason == "it halts elsewhere"), "{refused}");
    let none = skip_entry(&cluster, RegionId(2), LogIndex(7), "it panics").await.unwrap_err();
    assert!(matches!(none, SkipError::NoLeader(NoLeader::NoRegion(_))), "{none}");
}

#[tokio::test]
async fn an_entry_that_another_node_has_applied_is_not_skipped() {
    for (applied_index, halted_index, is_refused) in [(6, 7, false), (5, 0, false), (7, 0, true), (6, 8, true)] {
        let world = world();
        let leader = Node { applied_index: 6, halted_index: 7, ..Node::new(1, &world) };
        let other = Node { applied_index, halted_index, ..Node::new(2, &world) };
        let cluster = endpoint(vec![serve_node(leader).await, serve_node(other).await]);
        let cluster = cluster.connect(&TokioTransport).unwrap();
        let refusal = skip_entry(&cluster, RegionId(1), LogIndex(7), "it panics").await.err().map(|it| it.to_string());
        assert_eq!(refusal.as_ref().map(|it| it.contains("node 2 has applied entry 7")), is_refused.then_some(true));
    }
}
