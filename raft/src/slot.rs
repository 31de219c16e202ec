//! Stands for raft's service on a port that answers before raft has started.

use std::sync::{Arc, OnceLock};

use marchland_proto::cluster::raft_transport_server::{RaftTransport, RaftTransportServer};
use marchland_proto::cluster::{RaftBatch, SnapshotAnswer, SnapshotChunk, SnapshotRequest};
use marchland_types::limits::CLUSTER_MESSAGE_MAX_BYTES;
use tonic::service::RoutesBuilder;
use tonic::{Request, Response, Status, Streaming};

use crate::service::RaftService;

/// Raft's service, once there is one.
#[derive(Clone, Default)]
pub struct RaftSlot(Arc<OnceLock<RaftService>>);

impl RaftSlot {
    /// Raft has started.
    pub fn set(&self, service: RaftService) {
        // Called once in a node's life.
        let _ = self.0.set(service);
    }

    /// Adds the service to a port.
    pub fn add_to(&self, routes: &mut RoutesBuilder) {
        routes.add_service(
            RaftTransportServer::new(self.clone())
                .max_decoding_message_size(CLUSTER_MESSAGE_MAX_BYTES)
                .max_encoding_message_size(CLUSTER_MESSAGE_MAX_BYTES),
        );
    }

    #[allow(clippy::result_large_err, reason = "tonic's own error type")]
    fn get(&self) -> Result<&RaftService, Status> {
        self.0.get().ok_or_else(|| Status::unavailable("raft has not started on this node yet"))
    }
}

#[tonic::async_trait]
impl RaftTransport for RaftSlot {
    type AppendStream = <RaftService as RaftTransport>::AppendStream;
    type ControlStream = <RaftService as RaftTransport>::ControlStream;
    type FetchSnapshotStream = <RaftService as RaftTransport>::FetchSnapshotStream;

    async fn append(&self, request: Request<Streaming<RaftBatch>>) -> Result<Response<Self::AppendStream>, Status> {
        self.get()?.append(request).await
    }

    async fn control(&self, request: Request<Streaming<RaftBatch>>) -> Result<Response<Self::ControlStream>, Status> {
        self.get()?.control(request).await
    }

    async fn snapshot(&self, request: Request<Streaming<SnapshotChunk>>) -> Result<Response<SnapshotAnswer>, Status> {
        self.get()?.snapshot(request).await
    }

    async fn fetch_snapshot(
        &self,
        request: Request<SnapshotRequest>,
    ) -> Result<Response<Self::FetchSnapshotStream>, Status> {
        self.get()?.fetch_snapshot(request).await
    }
}
