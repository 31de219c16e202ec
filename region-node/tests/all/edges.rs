//! What an owner takes from edges: of a session only what the edge says that has its secret.

use std::sync::Arc;

use bytes::Bytes;
use marchland_proto::cluster::EdgeToRegion;
use marchland_proto::storage::{
    AttachOrder, Cut, DetachOrder, RegionEntry, SessionInputs, StoredInput, TickEntry, region_entry::Body,
};
use marchland_raft::{Machine, Role};
use marchland_region::{EdgeId, Next, RegionPort, RegionUnit, StepBudget, ThreadExecutor};
use marchland_region_core::testing::secret_of;
use marchland_types::{NodeId, Term};
use prost::Message;
use tokio::sync::mpsc;

use crate::replica::{Log, Replica, replica};

const ADA: u64 = 7;

/// What the owner would propose now.
async fn next_tick(replica: &Arc<Replica>) -> TickEntry {
    let Next::Propose(entry, _) = replica.next().await else { panic!("an owner with a player ticks") };
    let Some(Body::Tick(tick)) = RegionEntry::decode(entry).unwrap().body else { panic!("not a tick") };
    tick
}

/// An edge's message about Ada's session, whose numbers anybody can guess. It says in each input who sent it.
fn says(edge: EdgeId, secret_hash: Option<Bytes>) -> EdgeToRegion {
    let attach = |secret_hash| AttachOrder { character: ADA, epoch: 1, attach: 1, secret_hash, last_reply_seq: 0 };
    let input = StoredInput { seq: 1, client_tick: edge.0, ..StoredInput::default() };
    EdgeToRegion {
        watch_sessions: vec![ADA],
        attaches: secret_hash.map(attach).into_iter().collect(),
        inputs: vec![SessionInputs { character: ADA, epoch: 1, attach: 1, inputs: vec![input], acked_reply_seq: 0 }],
        ..EdgeToRegion::default()
    }
}

#[tokio::test]
async fn an_edge_that_has_not_the_secret_neither_plays_nor_ends_a_session() {
    let executor = ThreadExecutor::start(1).unwrap();
    let replica = replica(1, &executor, &Arc::default(), StepBudget::default());
    let mut log = Log::new();
    log.0.enter(ADA, "Ada");
    log.0.tick();
    replica.restored().await.unwrap();
    replica.role(Role::Leader(Term(1)));
    replica.apply(log.entries(1, log.last())).await.unwrap();
    replica.release(replica.agreement().duty());
    // The release tells connected edges to start over, so it must have run before they connect.
    replica.clone().census().await;
    let (own, stranger) = (EdgeId(1), EdgeId(2));
    let streams = [own, stranger].map(|edge| {
        let (out, batches) = mpsc::channel(8);
        replica.clone().edge_joined(edge, NodeId(edge.0 as u32), out);
        batches
    });
    for secret_hash in [None, Some(Bytes::new()), Some(Bytes::from_static(&[9; 32]))] {
        replica.clone().edge_message(stranger, says(stranger, secret_hash));
    }
    // Nor by a farewell of the sort that edges of earlier versions send: it names no secret.
    let farewell = DetachOrder { character: ADA, epoch: 1, attach: 1, ..DetachOrder::default() };
    let leaves = EdgeToRegion { detaches: vec![farewell], unwatch_sessions: vec![ADA], ..EdgeToRegion::default() };
    replica.clone().edge_message(stranger, leaves.clone());
    let tick = next_tick(&replica).await;
    assert_eq!((tick.sessions.len(), tick.detaches.len()), (0, 0));

    replica.clone().edge_message(own, says(own, Some(secret_of(ADA, 1))));
    replica.clone().edge_message(stranger, says(stranger, None));
    let tick = next_tick(&replica).await;
    let from: Vec<u64> =
        tick.sessions.iter().flat_map(|session| &session.inputs).map(|input| input.client_tick).collect();
    assert_eq!(from, [own.0]);
    replica.clone().edge_message(own, leaves);
    assert_eq!(next_tick(&replica).await.detaches, [farewell]);
    drop(streams);
}

#[tokio::test]
async fn an_edge_that_asks_just_before_a_cut_gets_its_view_with_the_next_tick() {
    let executor = ThreadExecutor::start(1).unwrap();
    let replica = replica(1, &executor, &Arc::default(), StepBudget::default());
    let mut log = Log::new();
    log.0.enter(ADA, "Ada");
    log.0.tick();
    replica.restored().await.unwrap();
    replica.role(Role::Leader(Term(1)));
    replica.apply(log.entries(1, log.last())).await.unwrap();
    replica.release(replica.agreement().duty());
    replica.clone().census().await;
    let (out, mut batches) = mpsc::channel(8);
    replica.clone().edge_joined(EdgeId(1), NodeId(1), out);
    replica
        .clone()
        .edge_message(EdgeId(1), EdgeToRegion { subscribe: vec![0], ..says(EdgeId(1), Some(secret_of(ADA, 1))) });

    let cut = log.last().0 + 1;
    log.0.entry(Body::Cut(Cut { number: 1, now_ms: 0 }));
    log.0.tick();
    replica.apply(log.entries(cut, log.last())).await.unwrap();
    replica.release(replica.agreement().duty());
    replica.clone().census().await;
    let tick = std::iter::from_fn(|| batches.try_recv().ok()).last().unwrap().regions.remove(0);
    assert_eq!(tick.index, log.last().0);
    assert!(tick.cells[0].full && !tick.own.is_empty(), "{tick:?}");
}
