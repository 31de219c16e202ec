//! Deliveries over a socket.

use crate::support::*;
use marchland_proto::cluster::regions_server::Regions;
use marchland_proto::cluster::{
    CompareReply, CompareRequest, DeliverAnswer, DeliverRequest, EdgeToNode, GhostAnswer, GhostRequest, NodeToEdge,
};
use marchland_proto::net::{
    ClusterSecurity, DeliveryStreams, Listener, Role, TokioTransport, Transport, delivery_server, peer_of,
    serve_cluster,
};
use marchland_router::Peers;
use marchland_types::NodeId;
use tonic::service::Routes;
use tonic::{Code, Request, Response, Status, Streaming};

const HALTED: u64 = 1;
const ABSENT: u64 = 2;

/// Answers with the numbers of the group and of the calling node.
struct Node;

#[tonic::async_trait]
impl Regions for Node {
    type AttachStream = futures::stream::Empty<Result<NodeToEdge, Status>>;

    async fn deliver(&self, request: Request<DeliverRequest>) -> Result<Response<DeliverAnswer>, Status> {
        let cut = peer_of(&request)?.node.0.into();
        match request.get_ref().to_group {
            HALTED => std::future::pending().await,
            ABSENT => Err(Status::not_found("no replica")),
            taken_seq => Ok(Response::new(DeliverAnswer { taken_seq, cut, ..DeliverAnswer::default() })),
        }
    }

    async fn attach(&self, _: Request<Streaming<EdgeToNode>>) -> Result<Response<Self::AttachStream>, Status> {
        unreachable!()
    }

    async fn compare(&self, _: Request<CompareRequest>) -> Result<Response<CompareReply>, Status> {
        unreachable!()
    }

    async fn show_ghosts(&self, _: Request<Streaming<GhostRequest>>) -> Result<Response<GhostAnswer>, Status> {
        unreachable!()
    }
}

async fn client_of(routes: Routes, role: Role) -> impl AsyncFn(u64) -> Result<DeliverAnswer, Status> {
    let listener = TokioTransport.listen("127.0.0.1:0").await.unwrap();
    let address = Listener::local_addr(&listener).unwrap().to_string();
    let security = ClusterSecurity::simulated(peer(1, &[Role::Shard]));
    tokio::spawn(serve_cluster(listener, security, routes, std::future::pending()));
    let peers = Peers::new(TokioTransport, ClusterSecurity::simulated(peer(7, &[role])));
    let streams = DeliveryStreams::default();
    async move |to_group| {
        let request = DeliverRequest { to_group, messages: Vec::new() };
        streams.deliver(NodeId(1), || peers.channel(NodeId(1), &address), &request).await
    }
}

#[tokio::test]
async fn each_delivery_gets_its_own_answer_and_a_halted_group_delays_no_other() {
    let deliver = client_of(Routes::new(delivery_server(Node)), Role::Shard).await;
    let answers = tokio::select! {
        biased;
        answer = deliver(HALTED) => panic!("the halted group was answered first: {answer:?}"),
        answers = futures::future::join_all((ABSENT..20).map(|group| deliver(group))) => answers,
    };
    let refusal = answers[0].as_ref().unwrap_err();
    assert_eq!((refusal.code(), refusal.message()), (Code::NotFound, "no replica"));
    for (taken_seq, answer) in (ABSENT..).zip(answers).skip(1) {
        assert_eq!(answer.unwrap(), DeliverAnswer { taken_seq, cut: 7, ..DeliverAnswer::default() });
    }
}

#[tokio::test]
async fn an_edge_cannot_open_a_stream() {
    let deliver = client_of(Routes::new(delivery_server(Node)), Role::Edge).await;
    assert_eq!(deliver(3).await.unwrap_err().code(), Code::PermissionDenied);
}
