//! Lets a node check its world with the code of the operators' tools.
//!
//! A node's certificate does not open the admin service. It asks its peers through the service between nodes, which has
//! the calls that `health`, `verify`, backups and upgrades need.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use marchland_proto::cluster::operations_client::OperationsClient;
use marchland_proto::cluster::{Journal, StatusRequest, TicketRequest};
use marchland_proto::net::ClusterClient;
use marchland_proto::storage::NodeState;
use tokio::time::timeout;
use tonic::Response;
use tonic::metadata::MetadataValue;
use tonic::transport::Channel;

use super::{AdminCluster, AdminNode, CallError, Grpc};
use crate::{AdminBackend, Answer, KnownNode};

/// Short, so that the console reports a machine that is off within a few seconds.
pub(super) const ANSWER_WITHIN: Duration = Duration::from_secs(2);

#[derive(Clone)]
pub(super) enum Route {
    Admin,
    Peer(Box<OperationsClient<Channel>>),
    Own(Arc<dyn AdminBackend>),
}

impl AdminCluster {
    /// The nodes of a world, as one of them reaches them. `name` is the cluster's.
    #[must_use]
    pub fn of_node(backend: &Arc<dyn AdminBackend>, name: &str) -> Self {
        let mut nodes = backend.nodes();
        nodes.retain(|node| matches!(node.state, NodeState::Joining | NodeState::Active | NodeState::Leaving));
        Self { name: name.to_owned(), ..Self::inside(backend, &nodes) }
    }

    pub(crate) fn inside(backend: &Arc<dyn AdminBackend>, nodes: &[KnownNode]) -> Self {
        let client = |known: &KnownNode| AdminNode {
            address: known.card.grpc.clone(),
            grpc: Grpc::over(known.channel.clone()),
            reconnect: known.reconnect.clone(),
            bearer: MetadataValue::from_static(""),
            looked_up: async {}.boxed().shared(),
            reason: String::new(),
            probe: Arc::new(|| async { None }.boxed()),
            route: match known.is_own {
                true => Route::Own(backend.clone()),
                false => Route::Peer(Box::new(OperationsClient::over(known.channel.clone()))),
            },
        };
        Self { name: String::new(), expiry: None, connect: None, nodes: nodes.iter().map(client).collect() }
    }
}

impl AdminNode {
    pub(crate) fn is_own(&self) -> bool {
        matches!(self.route, Route::Own(_))
    }

    pub(super) async fn within_own<M>(&self, limit: Duration, answer: Answer<'_, M>) -> Result<M, CallError> {
        self.within(limit, answer.map(Response::new).map(Ok)).await
    }

    /// Returns whether the node has confirmed it.
    pub(crate) async fn revoke_ticket(&self, ticket: &str) -> bool {
        let request = TicketRequest { ticket: ticket.to_owned(), minutes: 0 };
        match &self.route {
            Route::Admin => false,
            Route::Peer(peer) => self.within(ANSWER_WITHIN, peer.clone().revoke_ticket(request)).await.is_ok(),
            Route::Own(backend) => {
                timeout(ANSWER_WITHIN, backend.tickets().revoke(ticket)).await.is_ok_and(|saved| saved.is_ok())
            }
        }
    }

    pub(crate) async fn journal(&self) -> Option<Journal> {
        match &self.route {
            Route::Admin => None,
            Route::Peer(peer) => self.within(ANSWER_WITHIN, peer.clone().read_journal(StatusRequest {})).await.ok(),
            Route::Own(backend) => Some(backend.journal()),
        }
    }
}
