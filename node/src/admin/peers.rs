//! The services through which other nodes pass on the requests of operators and players.

use std::sync::Arc;

use marchland_proto::cluster::auth_server::{Auth, AuthServer};
use marchland_proto::cluster::operations_server::{self, OperationsServer};
use marchland_proto::cluster::{AuthReply, AuthRequest, OperateReply, OperateRequest};
use marchland_proto::net::{Role as PeerRole, peer_of};
use marchland_proto::trace::Span;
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
        let span = Span::serving("leader.request", &request);
        let reply = match admin.operations() {
            Some(operations) => span.around(operations.answer_here(request.into_inner())).await,
            None => without_replicas(),
        };
        span.answered(reply.code);
        Ok(Response::new(OperateReply { version: ORDERS_VERSION, ..reply }))
    }
}

pub(crate) fn auth_server<C: Clock>(admin: Arc<NodeAdmin<C>>, world: WorldId) -> AuthServer<FromPeers<C>> {
    AuthServer::new(FromPeers(admin, world))
}

#[tonic::async_trait]
impl<C: Clock> Auth for FromPeers<C> {
    async fn http(&self, request: Request<AuthRequest>) -> Result<Response<AuthReply>, Status> {
        let (Self(admin, world), peer) = (self, peer_of(&request)?);
        if !peer.may(PeerRole::Edge, *world) {
            return Err(Status::permission_denied(format!("{peer} is not an edge of world {world}")));
        }
        let api = admin.players().ok_or_else(|| Status::unavailable("this node has no open replicas"))?;
        let span = Span::serving("accounts.request", &request);
        let route = request.get_ref().path.split('/').nth(1).unwrap_or_default();
        span.set("marchland.route", format_args!("{:.8} /{route:.32}", request.get_ref().method));
        Ok(Response::new(span.around(api.http(request.into_inner())).await))
    }
}
