//! The services through which other nodes pass on the requests of operators and players.

use std::sync::Arc;

use futures::stream::{BoxStream, TryStreamExt};
use marchland_admin::verify::inspect_pages;
use marchland_admin::{AdminBackend, Counts};
use marchland_proto::cluster::auth_server::{Auth, AuthServer};
use marchland_proto::cluster::operations_server::{self, OperationsServer};
use marchland_proto::cluster::rules_request::What;
use marchland_proto::cluster::{
    AcmeState, AuthReply, AuthRequest, BackupNote, BackupReply, BackupRequest, ChangeRulesReply, ChangeRulesRequest,
    CutPiece, EdgeReport, InspectReply, InspectRequest, Journal, OperateReply, OperateRequest, RealmReply, RulesReply,
    RulesRequest, StatusReply, StatusRequest, TakeCutReply, TakeCutRequest, TicketReply, TicketRequest,
};
use marchland_proto::net::{Role as PeerRole, peer_of};
use marchland_proto::trace::Span;
use marchland_router_core::operation::ORDERS_VERSION;
use marchland_types::seam::Clock;
use marchland_types::{CutNumber, GroupId, WorldId};
use prost::Message;
use tonic::{Request, Response, Status};

use super::NodeAdmin;
use crate::operations::without_replicas;

/// Several times what an edge reports of a world of 64 nodes.
const REPORT_MAX_BYTES: usize = 8192;

/// Takes what other nodes of the world pass on. They have checked the operator.
pub(crate) struct FromPeers<C>(Arc<NodeAdmin<C>>, WorldId);

pub(crate) fn server<C: Clock>(admin: Arc<NodeAdmin<C>>, world: WorldId) -> OperationsServer<FromPeers<C>> {
    OperationsServer::new(FromPeers(admin, world))
}

impl<C> FromPeers<C> {
    fn for_shard<M>(&self, request: &Request<M>) -> Result<&Arc<NodeAdmin<C>>, Status> {
        let (Self(admin, world), peer) = (self, peer_of(request)?);
        let refusal = || Status::permission_denied(format!("{peer} is not a shard of world {world}"));
        peer.may(PeerRole::Shard, *world).then_some(admin).ok_or_else(refusal)
    }
}

#[tonic::async_trait]
impl<C: Clock> operations_server::Operations for FromPeers<C> {
    type CountGoodsStream = Counts;
    type ReadCutStream = BoxStream<'static, Result<CutPiece, Status>>;
    type InspectPagesStream = BoxStream<'static, Result<InspectReply, Status>>;

    async fn status(&self, request: Request<StatusRequest>) -> Result<Response<StatusReply>, Status> {
        Ok(Response::new(self.for_shard(&request)?.status_reply()))
    }

    async fn find_realm(&self, request: Request<StatusRequest>) -> Result<Response<RealmReply>, Status> {
        let peer = peer_of(&request)?;
        if !peer.roles.contains(&PeerRole::Shard) {
            return Err(Status::permission_denied(format!("{peer} is not a shard")));
        }
        Ok(Response::new(self.0.realm_reply()))
    }

    async fn report_edge(&self, request: Request<EdgeReport>) -> Result<Response<StatusRequest>, Status> {
        let (Self(admin, world), peer, report) = (self, peer_of(&request)?, request.get_ref());
        // Reports within reports could nest deeper than a status reply can be decoded.
        let is_own = report.status.as_ref().is_some_and(|status| status.node == peer.node.0 && status.edges.is_empty());
        if !peer.may(PeerRole::Edge, *world) || !is_own || report.encoded_len() > REPORT_MAX_BYTES {
            return Err(Status::permission_denied(format!("{peer} may not send this report to world {world}")));
        }
        admin.members.callers.note_edge(request.into_inner());
        Ok(Response::new(StatusRequest {}))
    }

    async fn read_acme_state(&self, request: Request<StatusRequest>) -> Result<Response<AcmeState>, Status> {
        let (Self(admin, world), peer) = (self, peer_of(&request)?);
        if !peer.may(PeerRole::Edge, *world) && !peer.may(PeerRole::Shard, *world) {
            return Err(Status::permission_denied(format!("{peer} is not a node of world {world}")));
        }
        Ok(Response::new(admin.safeguards.acme.borrow().clone()))
    }

    async fn rules(&self, request: Request<RulesRequest>) -> Result<Response<RulesReply>, Status> {
        let (Self(admin, world), peer) = (self, peer_of(&request)?);
        let may = match request.get_ref().what {
            Some(What::Describe(_) | What::Get(_)) => {
                peer.may(PeerRole::Edge, *world) || peer.may(PeerRole::Shard, *world)
            }
            Some(What::Load(_)) => peer.may(PeerRole::Shard, *world),
            Some(What::Put(_) | What::Begin(_) | What::TryStored(_)) | None => false,
        };
        if !may {
            return Err(Status::permission_denied(format!("{peer} may not ask this about the rules of world {world}")));
        }
        Ok(Response::new(admin.answer_about_rules(request.into_inner(), false).await))
    }

    async fn change_rules(&self, request: Request<ChangeRulesRequest>) -> Result<Response<ChangeRulesReply>, Status> {
        Ok(Response::new(self.for_shard(&request)?.change_rules(request.into_inner()).await))
    }

    async fn read_journal(&self, request: Request<StatusRequest>) -> Result<Response<Journal>, Status> {
        Ok(Response::new(self.for_shard(&request)?.journal()))
    }

    async fn revoke_ticket(&self, request: Request<TicketRequest>) -> Result<Response<TicketReply>, Status> {
        let tickets = self.for_shard(&request)?.tickets();
        tickets.revoke(&request.get_ref().ticket).await.map_err(|error| Status::internal(error.to_string()))?;
        Ok(Response::new(TicketReply::default()))
    }

    async fn take_cut(&self, request: Request<TakeCutRequest>) -> Result<Response<TakeCutReply>, Status> {
        let (admin, TakeCutRequest { group, number }) = (self.for_shard(&request)?, *request.get_ref());
        Ok(Response::new(admin.cut(GroupId(group), CutNumber(number)).await))
    }

    async fn read_cut(&self, request: Request<InspectRequest>) -> Result<Response<Self::ReadCutStream>, Status> {
        let pieces = self.for_shard(&request)?.read_cut(request.into_inner());
        Ok(Response::new(Box::pin(pieces.map_ok(|piece| CutPiece { piece: Some(piece) }))))
    }

    async fn note_backup(&self, request: Request<BackupNote>) -> Result<Response<BackupNote>, Status> {
        Ok(Response::new(self.for_shard(&request)?.take_note(request.into_inner())))
    }

    async fn back_up(&self, request: Request<BackupRequest>) -> Result<Response<BackupReply>, Status> {
        let admin = self.for_shard(&request)?.clone();
        Ok(Response::new(marchland_admin::back_up_here(admin, request.into_inner().actor).await))
    }

    async fn count_goods(&self, request: Request<InspectRequest>) -> Result<Response<Counts>, Status> {
        Ok(Response::new(self.for_shard(&request)?.count_goods(request.into_inner())))
    }

    async fn inspect_pages(
        &self,
        request: Request<InspectRequest>,
    ) -> Result<Response<Self::InspectPagesStream>, Status> {
        Ok(Response::new(inspect_pages(self.for_shard(&request)?.clone(), request.into_inner())))
    }

    async fn operate(&self, request: Request<OperateRequest>) -> Result<Response<OperateReply>, Status> {
        let admin = self.for_shard(&request)?;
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
