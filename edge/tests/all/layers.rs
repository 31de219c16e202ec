//! Chunks from an owner to a client, over real sockets.

use marchland_edge::client::{ClientError, ClientOptions, Login, Policy, Retry, Session};
use marchland_proto::client::{CellValue, Chunk, LayerLayout, LayerName};
use marchland_proto::cluster::ChunkBatch;
use marchland_proto::net::TokioTransport;
use marchland_types::Plot;
use prost::Message;

use crate::support::*;

/// One chunk, whose cells all show its version.
fn land(version: u8) -> Option<ChunkBatch> {
    let layers = vec![LayerName { code: 5, name: "ground".into() }];
    let layout = LayerLayout { id: 1, revision: 1, cell_m: 1.0, side: 32, layers };
    let values = [CellValue { shown: vec![version].into(), blocks: 0 }];
    let chunk = Chunk::pack((Plot::default(), 5), version.into(), &values, &[0; 1024]);
    let chunks = vec![chunk.encode_to_vec().into()];
    Some(ChunkBatch { layout: Some(layout.encode_to_vec().into()), chunks, ..ChunkBatch::default() })
}

fn shown(client: &Client) -> Option<u8> {
    client.view.chunks().cell(5, [3, 4]).map(|value| value.shown[0])
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_session_keeps_its_chunks_through_another_edge_and_gets_newer_ones_from_another_owner() {
    let world = World::start(0).await;
    world.lock().land = land(5);
    let mut options = world.options();
    options.interest.radius_m = 80.0;
    let edges = [world.edge(options.clone()).await, world.edge(options).await];
    let retry = Retry::new(Policy::default(), edges.iter().map(|edge| edge.local_addr().to_string()).collect(), 0);
    let mut session = Session::new(TokioTransport, ClientOptions::default(), retry, "ada".into());
    let Login::SignIn { token, .. } = sign_in("ada") else { unreachable!() };
    let token = |_| std::future::ready(Ok(token.clone()));
    let mut client = session.connect(token, |_| ()).await.unwrap();
    until(&mut client, "the first frame", |client| client.view.tick() > 0).await;
    assert_eq!((shown(&client), world.lock().view_radius_m), (Some(5), 80));

    world.lock().land = land(3);
    assert!(session.lost(&client, &ClientError::Lost("as planned".into())));
    let mut client = session.connect(token, |_| ()).await.unwrap();
    until(&mut client, "the first frame", |client| client.view.tick() > 0).await;
    assert_eq!(shown(&client), Some(5));

    world.lock().land = land(6);
    world.move_owner(2);
    until(&mut client, "the new owner's chunk", |client| shown(client) == Some(6)).await;
}
