//! The admin service of a node: gRPC over the cluster's mutual TLS.
//!
//! A caller needs both a certificate with the role `admin` or `viewer` and the token: neither a node's certificate nor
//! a stolen token alone opens it. Viewers only look; whatever changes something is for the role `admin`, and leaves a
//! line in the log with the operator's name (`audit: …`). What is asked for is bounded by the backend; a refused call
//! says what was missing. A certificate that lists worlds must list this node's.

use std::sync::Arc;

use futures::stream::{BoxStream, StreamExt, TryStreamExt};
use marchland_proto::cluster::admin_server::{Admin, AdminServer};
use marchland_proto::cluster::operate_request::What as Ask;
use marchland_proto::cluster::rules_request::What as AboutRules;
use marchland_proto::cluster::{
    BackupNote, BackupReply, BackupRequest, ChangeMapReply, ChangeMapRequest, ChangeRulesReply, ChangeRulesRequest,
    CutPiece, DivergenceReports, InspectReply, InspectRequest, LookRequest, MoveOwnerReply, MoveOwnerRequest,
    OperateReply, OperateRequest, Renewal, RenewalReply, RulesReply, RulesRequest, SeedCharactersReply,
    SeedCharactersRequest, ServiceRequest, SkipEntryReply, SkipEntryRequest, StatusReply, StatusRequest, TakeCutReply,
    TakeCutRequest, TicketReply, TicketRequest,
};
use marchland_proto::cluster::{FailedTickRequest, FilePiece, Journal};
use marchland_proto::codes::Code;
use marchland_proto::net::certificate_of;
use marchland_proto::storage::direct_change::What;
use marchland_proto::storage::{EntrySkipped, RegionMove};
use marchland_types::limits::CLUSTER_MESSAGE_MAX_BYTES;
use marchland_types::{CutNumber, GroupId, GroupKind, LogIndex, NodeId, ReplicaId};
use tonic::{Request, Response, Status};

use crate::audit::{Audit, REASON_HEADER, record_of, record_of_map};
use crate::call::node;
use crate::failed_tick::FailureId;
use crate::map::{MAP_REGIONS_MAX, RegionGround, WorldMap};
use crate::mentions::Mentions;
use crate::operator::Operator;
use crate::service_call::{Recorded, ServiceCaller};
use crate::verify::inspect_pages;
use crate::{AdminBackend, AdminToken, failure_text, jobs, moderation, worlds};

/// Largest request: a map of as many regions as there may be, at 39 bytes each.
const REQUEST_MAX_BYTES: usize = 256 * 1024;
const _: () = assert!(MAP_REGIONS_MAX * 39 + 1024 <= REQUEST_MAX_BYTES);

const OK: u32 = Code::Ok as u32;

/// gRPC's `Admin` over an [`AdminBackend`].
pub struct AdminService {
    backend: Arc<dyn AdminBackend>,
    token: Option<AdminToken>,
    audit: Audit,
}

impl AdminService {
    /// The service, ready to be added to the routes of [`marchland_proto::net::serve_cluster`]. Without a token it
    /// refuses every call: an operator has not set one up.
    #[must_use]
    pub fn server(backend: Arc<dyn AdminBackend>, token: Option<AdminToken>) -> AdminServer<Self> {
        AdminServer::new(Self { backend, token, audit: Audit::default() })
            .max_decoding_message_size(REQUEST_MAX_BYTES)
            .max_encoding_message_size(CLUSTER_MESSAGE_MAX_BYTES)
    }

    /// The caller, if its role may read.
    #[allow(clippy::result_large_err, reason = "tonic's own error type")]
    fn viewer<M>(&self, request: &Request<M>) -> Result<Operator, Status> {
        let certificate = certificate_of(request)?;
        let Some(operator) = Operator::of(certificate) else {
            return Err(Status::permission_denied(format!(
                "{} does not have the admin or viewer role",
                certificate.identity
            )));
        };
        let world = self.backend.world();
        if !operator.is_for(world) {
            tracing::warn!(%operator, "audit: refused, the certificate is for other worlds");
            return Err(Status::permission_denied(format!("{} is not valid for world {world}", certificate.identity)));
        }
        let Some(token) = &self.token else {
            return Err(Status::permission_denied(
                "this node has no admin token configured and refuses every admin call",
            ));
        };
        let presented =
            request.metadata().get("authorization").ok_or_else(|| Status::unauthenticated("no admin token"))?;
        let presented = presented.to_str().ok().and_then(|text| text.strip_prefix("Bearer "));
        match presented {
            Some(presented) if token.admits(presented) => Ok(operator),
            Some(_) => {
                tracing::warn!(%operator, "admin call with the wrong token");
                Err(Status::unauthenticated("wrong admin token"))
            }
            None => Err(Status::unauthenticated("authorization must be \"Bearer TOKEN\"")),
        }
    }

    /// The caller, if its role may make changes. `what` names the change in the log and in a refusal.
    #[allow(clippy::result_large_err, reason = "tonic's own error type")]
    fn commander<M>(&self, request: &Request<M>, what: &'static str) -> Result<Operator, Status> {
        let operator = self.viewer(request)?;
        if !operator.gives_orders {
            tracing::warn!(%operator, order = what, "audit: refused, the role does not allow changes");
            return Err(Status::permission_denied(operator.lacks_admin(&format!("{what} requires"))));
        }
        Ok(operator)
    }

    /// Makes a change and its record on a task of their own: a caller that hangs up must not separate them.
    async fn change<R, F>(&self, work: impl FnOnce(Arc<dyn AdminBackend>, Audit) -> F) -> Result<Response<R>, Status>
    where
        R: Send + 'static,
        F: Future<Output = R> + Send + 'static,
    {
        let done = tokio::spawn(work(self.backend.clone(), self.audit.clone())).await;
        done.map(Response::new).map_err(|error| Status::internal(error.to_string()))
    }
}

fn reason_of<M>(request: &Request<M>) -> String {
    let bytes = request.metadata().get_bin(REASON_HEADER).and_then(|reason| reason.to_bytes().ok());
    String::from_utf8_lossy(&bytes.unwrap_or_default()).into_owned()
}

#[tonic::async_trait]
impl Admin for AdminService {
    type InspectPagesStream = BoxStream<'static, Result<InspectReply, Status>>;
    type ReadCutStream = BoxStream<'static, Result<CutPiece, Status>>;
    type ReadFailedTickStream = BoxStream<'static, Result<FilePiece, Status>>;
    type CountGoodsStream = crate::Counts;

    async fn count_goods(&self, request: Request<InspectRequest>) -> Result<Response<Self::CountGoodsStream>, Status> {
        self.viewer(&request)?;
        Ok(Response::new(self.backend.count_goods(request.into_inner())))
    }

    async fn read_cut(&self, request: Request<InspectRequest>) -> Result<Response<Self::ReadCutStream>, Status> {
        let operator = self.commander(&request, "creating a backup")?;
        let InspectRequest { group, cut, .. } = *request.get_ref();
        let group = GroupId(group);
        match group.kind() {
            Some(GroupKind::Directory) => tracing::warn!(%operator, %group, cut, "audit: backup"),
            _ => tracing::info!(%operator, %group, cut, "audit: backup"),
        }
        Ok(Response::new(
            self.backend.read_cut(request.into_inner()).map_ok(|piece| CutPiece { piece: Some(piece) }).boxed(),
        ))
    }

    async fn back_up(&self, request: Request<BackupRequest>) -> Result<Response<BackupReply>, Status> {
        let operator = self.commander(&request, "creating a backup")?;
        tracing::warn!(%operator, "audit: backup");
        let actor = request.into_inner().actor.map(|_| operator.name().to_owned());
        Ok(Response::new(jobs::back_up_here(self.backend.clone(), actor).await))
    }

    async fn note_backup(&self, request: Request<BackupNote>) -> Result<Response<BackupNote>, Status> {
        let operator = match request.get_ref().verified {
            Some(_) => self.viewer(&request)?,
            None => self.commander(&request, "creating a backup")?,
        };
        let (mut note, mut taken_ms) = (request.into_inner(), 0);
        // A viewer may run `verify`, but others must not be shown a verdict on a viewer's word.
        if operator.gives_orders {
            note.verified.iter_mut().for_each(|verified| operator.name().clone_into(&mut verified.by));
            taken_ms = self.backend.take_note(note).taken_ms;
        }
        Ok(Response::new(BackupNote { taken_ms, ..BackupNote::default() }))
    }

    async fn renew_certificate(&self, request: Request<Renewal>) -> Result<Response<RenewalReply>, Status> {
        let operator = self.commander(&request, "renewing a certificate")?;
        let refusal = self.backend.renew_certificate(request.into_inner().certificate).await.err();
        tracing::warn!(%operator, refusal, "audit: certificate renewal");
        Ok(Response::new(RenewalReply { refusal: refusal.unwrap_or_default() }))
    }

    async fn acknowledge_divergences(
        &self,
        request: Request<DivergenceReports>,
    ) -> Result<Response<DivergenceReports>, Status> {
        let operator = self.commander(&request, "acknowledging a divergence")?;
        let seen = request.get_ref();
        for report in &seen.reports {
            let (group, tick) = (GroupId(report.group), report.tick);
            if seen.accepts_loss {
                tracing::warn!(%operator, %group, tick, "audit: loss of a published state accepted");
            } else {
                tracing::warn!(%operator, %group, tick, "audit: divergence acknowledged");
            }
        }
        let reports = self.backend.acknowledge_divergences(seen);
        Ok(Response::new(DivergenceReports { reports, accepts_loss: false }))
    }

    async fn status(&self, request: Request<StatusRequest>) -> Result<Response<StatusReply>, Status> {
        let operator = self.viewer(&request)?;
        let mut status = self.backend.status().await;
        if !operator.moderates {
            failure_text::hide_in_status(&mut status);
        }
        Ok(Response::new(status))
    }

    async fn take_cut(&self, request: Request<TakeCutRequest>) -> Result<Response<TakeCutReply>, Status> {
        let operator = self.viewer(&request)?;
        let TakeCutRequest { group, number } = request.into_inner();
        let group = GroupId(group);
        let reply = self.backend.take_cut(group, CutNumber(number)).await;
        tracing::info!(%operator, %group, asked = number, taken = reply.number, code = reply.code, "admin: cut");
        Ok(Response::new(reply))
    }

    async fn inspect(&self, request: Request<InspectRequest>) -> Result<Response<InspectReply>, Status> {
        self.viewer(&request)?;
        let InspectRequest { group, cut, .. } = *request.get_ref();
        Ok(Response::new(self.backend.inspect(GroupId(group), CutNumber(cut)).await))
    }

    async fn inspect_pages(
        &self,
        request: Request<InspectRequest>,
    ) -> Result<Response<Self::InspectPagesStream>, Status> {
        self.viewer(&request)?;
        Ok(Response::new(inspect_pages(self.backend.clone(), request.into_inner())))
    }

    async fn list_failures(&self, request: Request<StatusRequest>) -> Result<Response<Journal>, Status> {
        let operator = self.viewer(&request)?;
        let mut failures = self.backend.journal().failures;
        if !operator.moderates {
            failure_text::hide_in_failures(&mut failures);
        }
        Ok(Response::new(Journal { failures, ..Journal::default() }))
    }

    async fn read_failed_tick(
        &self,
        request: Request<FailedTickRequest>,
    ) -> Result<Response<Self::ReadFailedTickStream>, Status> {
        // Like a backup, it has all of a region's data and the game's sources.
        let operator = self.commander(&request, "replaying a failure")?;
        let id = FailureId(request.get_ref().failure);
        let Some(file) = self.backend.failed_tick(id) else {
            return Ok(Response::new(futures::stream::empty().boxed()));
        };
        self.audit.lookup(&self.backend, &operator, &format!("the tick of failure {id}")).await;
        let pieces = file.map_ok(|bytes| FilePiece { bytes, ..FilePiece::default() });
        Ok(Response::new(pieces.map_err(|error| Status::data_loss(error.to_string())).boxed()))
    }

    async fn move_owner(&self, request: Request<MoveOwnerRequest>) -> Result<Response<MoveOwnerReply>, Status> {
        let operator = self.commander(&request, "moving a region")?;
        let MoveOwnerRequest { group, node } = request.into_inner();
        let group = GroupId(group);
        self.change(|backend, audit| async move {
            let StatusReply { node: from, wall_ms, .. } = backend.status().await;
            let reply = backend.move_owner(group, (node != 0).then_some(NodeId(node))).await;
            tracing::warn!(%operator, %group, to = node, code = reply.code, said = reply.reason, "audit: move");
            let to = ReplicaId(reply.leader).node().0;
            if reply.code == OK && to != from && group.kind() == Some(GroupKind::Region) {
                let record = record_of(What::Moved(RegionMove { region: group.serial(), to, from }), "");
                audit.record(&backend, &operator, wall_ms, format!("{group} left {from} at {wall_ms}"), record).await;
            }
            reply
        })
        .await
    }

    async fn seed_characters(
        &self,
        request: Request<SeedCharactersRequest>,
    ) -> Result<Response<SeedCharactersReply>, Status> {
        let operator = self.commander(&request, "creating characters")?;
        let request = request.into_inner();
        let SeedCharactersRequest { first, count, all_first, all_count, .. } = request;
        let group = GroupId(request.group);
        let end = |first: u64, count: u64| first.saturating_add(count);
        let is_part = all_first <= first && end(first, count.into()) <= end(all_first, all_count);
        let (all_first, all_count) = if is_part { (all_first, all_count) } else { (first, count.into()) };
        self.change(|backend, audit| async move {
            let reply = backend.seed(request).await;
            tracing::info!(
                %operator, %group, first, count, code = reply.code, said = reply.reason,
                "audit: characters created"
            );
            // Vaults only fill in the characters that the directory has named.
            if reply.code == OK && group.kind() == Some(GroupKind::Directory) {
                let (key, now_ms) =
                    (format!("{all_count} characters from {all_first}"), backend.status().await.wall_ms);
                audit.record(&backend, &operator, now_ms, key, record_of(What::Characters(all_count), "")).await;
            }
            reply
        })
        .await
    }

    async fn change_map(&self, request: Request<ChangeMapRequest>) -> Result<Response<ChangeMapReply>, Status> {
        // A request without an epoch is a query.
        let operator = match request.get_ref().map_epoch {
            0 => self.viewer(&request)?,
            _ => self.commander(&request, "changing the map")?,
        };
        let (why, request) = (reason_of(&request), request.into_inner());
        let (group, epoch, regions) = (GroupId(request.group), request.map_epoch, request.map.len());
        let refuse =
            |code: Code, reason: String| ChangeMapReply { code: code as u32, reason, ..ChangeMapReply::default() };
        // A query changes nothing, and is frequent.
        if epoch == 0 {
            return Ok(Response::new(match regions {
                0 => self.backend.change_map(request).await,
                1..=MAP_REGIONS_MAX => refuse(Code::Malformed, "a map must include its epoch".to_owned()),
                _ => refuse(Code::TooLarge, format!("a map can have at most {MAP_REGIONS_MAX} regions")),
            }));
        }
        self.change(|backend, audit| async move {
            let why = Mentions::new(&*backend).reason(&why).await;
            let look = OperateRequest { what: Some(Ask::Look(LookRequest { local: true, positions: false })) };
            let before = backend.operate(look).await.world.unwrap_or_default().regions;
            let before: Vec<_> = before.iter().flat_map(|region| &region.ground).map(RegionGround::from).collect();
            let after = WorldMap { epoch, waiting: 0, regions: request.map.iter().map(RegionGround::from).collect() };
            let began_ms = backend.status().await.wall_ms;
            let reply = if regions > MAP_REGIONS_MAX {
                refuse(Code::TooLarge, format!("a map can have at most {MAP_REGIONS_MAX} regions"))
            } else {
                backend.change_map(request).await
            };
            tracing::warn!(
                %operator, %group, epoch, regions, why, code = reply.code, said = reply.reason,
                "audit: map"
            );
            if reply.code == OK {
                let record = record_of_map(&before, &after, &why);
                audit.record(&backend, &operator, began_ms, format!("map epoch {epoch}"), record).await;
            }
            reply
        })
        .await
    }

    async fn change_rules(&self, request: Request<ChangeRulesRequest>) -> Result<Response<ChangeRulesReply>, Status> {
        let operator = self.commander(&request, "changing the rules")?;
        let request = request.into_inner();
        let (group, rules, only_tries) = (GroupId(request.group), request.rules, request.only_tries);
        if !only_tries && group.kind() != Some(GroupKind::Directory) {
            let reason = "an operation changes a region's rules: use `world upgrade` of the nodes' release".into();
            return Ok(Response::new(ChangeRulesReply { code: Code::Refused as u32, reason, ..Default::default() }));
        }
        self.change(|backend, _| async move {
            let reply = backend.change_rules(request).await;
            tracing::warn!(
                %operator, %group, ?rules, only_tries, code = reply.code, said = reply.reason,
                "audit: rules"
            );
            reply
        })
        .await
    }

    async fn rules(&self, request: Request<RulesRequest>) -> Result<Response<RulesReply>, Status> {
        let operator = self.commander(&request, "publishing")?;
        if let Some(AboutRules::Begin(version)) = request.get_ref().what {
            tracing::warn!(%operator, ?version, "audit: first rules");
        }
        Ok(Response::new(self.backend.published_rules(request.into_inner()).await))
    }

    async fn operate(&self, request: Request<OperateRequest>) -> Result<Response<OperateReply>, Status> {
        let operator = self.viewer(&request)?;
        let why = reason_of(&request);
        Ok(Response::new(match request.into_inner().what {
            Some(Ask::Service(ServiceRequest { what: Some(what) })) => {
                let (backend, audit, recorded) = (self.backend.clone(), self.audit.clone(), Recorded::Interventions);
                ServiceCaller { backend, audit, operator, reason: why, recorded }.ask(what).await
            }
            Some(Ask::Inspect(json)) => crate::inspect::reply(&self.backend, &self.audit, &operator, &json).await,
            Some(Ask::Call(call)) => node::call(self.backend.clone(), self.audit.clone(), operator, call).await,
            Some(Ask::Moderate(json)) => {
                moderation::reply(self.backend.clone(), self.audit.clone(), operator, &json).await
            }
            Some(Ask::Job(report)) => {
                return self.change(|backend, audit| jobs::take_report(backend, audit, operator, report)).await;
            }
            Some(Ask::Worlds(request)) => {
                return self.change(|backend, audit| worlds::reply(backend, audit, operator, request)).await;
            }
            what => operator.operate(&*self.backend, OperateRequest { what }).await,
        }))
    }

    async fn admit_ticket(&self, request: Request<TicketRequest>) -> Result<Response<TicketReply>, Status> {
        let operator = self.viewer(&request)?;
        let TicketRequest { ticket, minutes } = request.into_inner();
        self.backend
            .tickets()
            .admit(&ticket, operator.clone(), minutes)
            .await
            .map_err(|bad| Status::invalid_argument(bad.to_string()))?
            .map_err(|error| Status::internal(error.to_string()))?;
        tracing::warn!(%operator, minutes, "audit: signed in");
        let node = self.backend.status().await.node;
        let own = self.backend.members().into_iter().find(|member| member.node == node);
        let listen = self.backend.http_address().map(|address| address.to_string()).unwrap_or_default();
        Ok(Response::new(TicketReply { http: own.map(|member| member.http).unwrap_or_default(), listen }))
    }

    async fn skip_entry(&self, request: Request<SkipEntryRequest>) -> Result<Response<SkipEntryReply>, Status> {
        let operator = self.commander(&request, "skipping an entry")?;
        let SkipEntryRequest { group, index, mut reason } = request.into_inner();
        let group = GroupId(group);
        self.change(|backend, audit| async move {
            // A longer one is refused.
            if reason.len() <= marchland_types::limits::ORDER_TEXT_MAX_BYTES {
                reason = Mentions::new(&*backend).reason(&reason).await;
            }
            let began_ms = backend.status().await.wall_ms;
            let reply = backend.skip_entry(group, LogIndex(index), &reason, operator.name()).await;
            tracing::warn!(
                %operator, %group, entry = index, why = reason, code = reply.code, said = reply.reason,
                "audit: skip-entry"
            );
            if reply.code == OK {
                let record = record_of(What::Skipped(EntrySkipped { region: group.serial(), index }), &reason);
                audit.record(&backend, &operator, began_ms, format!("entry {index} of {group}"), record).await;
            }
            reply
        })
        .await
    }
}
