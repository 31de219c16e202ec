//! The service through which other nodes pass on operators' requests.

use std::sync::Arc;

use marchland_proto::cluster::operations_server::{self, OperationsServer};
use marchland_proto::cluster::{OperateReply, OperateRequest};
use marchland_proto::net::{Role as PeerRole, peer_of};
use marchland_router_core::operation::ORDERS_VERSION;
use marchland_types::WorldId;
use marchland_types::seam::Clock;
use tonic::{Request, Response, Status};

use super::NodeAdmin;
use crate::operations::without_replicas;

/// Takes what other nodes of the world pass on. They have checked the operator.
pub(crate) struct FromPeers<C>(Arc<NodeAdmin<C>>, WorldId);

pub(crate) fn server<C: Clock>(admin: Arc<NodeAdmin<C>>, world: WorldId) -> OperationsServer<FromPeers<C>> {
    OperationsServer::new(FromPeers(admin, world))
}

#[tonic::async_trait]
impl<C: Clock> operations_server::Operations for FromPeers<C> {
    async fn operate(&self, request: Request<OperateRequest>) -> Result<Response<OperateReply>, Status> {
        let (Self(admin, world), peer) = (self, peer_of(&request)?);
        if !peer.may(PeerRole::Shard, *world) {
            return Err(Status::permission_denied(format!("{peer} is not a shard of world {world}")));
        }
        let reply = match admin.operations() {
            Some(operations) => operations.answer_here(request.into_inner()).await,
            None => without_replicas(),
        };
        Ok(Response::new(OperateReply { version: ORDERS_VERSION, ..reply }))
    }
}
