//! The services of the cluster port, which answer before the groups behind them are open.
//!
//! On its first start a node asks the others for its incarnation ([`crate::members::incarnation`]), and they may be
//! asking it too. The cluster port therefore answers from the start, before raft runs. The directory service answers
//! "unborn" until this replica has applied the world's first entry, unless its log shows that the world was founded
//! before this start. Until the log is open, the service makes no statement about the world.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use marchland_proto::cluster::directory_server::Directory;
use marchland_proto::cluster::operate_request::What;
use marchland_proto::cluster::{
    DeliverAnswer, DeliverRequest, LocateReply, LocateRequest, OperateRequest, RegisterReply, RegisterRequest,
    SignInReply, SignInRequest,
};
use marchland_proto::codes::Code;
use marchland_proto::net::{PeerIdentity, peer_of};
use marchland_proto::trace::Span;
use marchland_raft::Group;
use marchland_region::OtherGroups;
use marchland_router::{Directories, RealmSlot};
use marchland_storage::keyed::KeyedStore;
use marchland_types::seam::Clock;
use marchland_types::{GroupId, ReplicaId, WorldId};
use tokio::time::timeout;
use tonic::{Request, Response, Status};

use super::Replicas;
use crate::members::Members;

const MAKE_WAY_WITHIN: Duration = Duration::from_millis(300);

/// Routes calls to this node's keyed groups, and answers callers who ask before the world exists.
pub(crate) struct Front<K, C> {
    directories: Directories<Group, K, C>,
    replicas: Replicas,
    realm: RealmSlot<Group, K, C>,
    /// The world of this node, if its directory was led before this start. Not set until the log is open.
    past: Arc<OnceLock<Option<WorldId>>>,
    members: Members,
}

impl<K, C> Clone for Front<K, C> {
    fn clone(&self) -> Self {
        Self {
            directories: self.directories.clone(),
            replicas: self.replicas.clone(),
            realm: self.realm.clone(),
            past: self.past.clone(),
            members: self.members.clone(),
        }
    }
}

impl<K: KeyedStore, C: Clock> Front<K, C> {
    pub(crate) fn new(members: Members, replicas: Replicas) -> Self {
        Self {
            directories: Directories::default(),
            replicas,
            realm: RealmSlot::default(),
            past: Arc::default(),
            members,
        }
    }

    /// Where directories are put when they are open.
    pub(crate) fn directories(&self) -> &Directories<Group, K, C> {
        &self.directories
    }

    /// The log is open, and shows that this world was made, if any. Nobody may take that for unborn, though its
    /// directory is not open yet: a node that lost its folder would bootstrap it again.
    pub(crate) fn knows_its_past(&self, world: Option<WorldId>) {
        // Called once in a node's life.
        let _ = self.past.set(world);
    }

    /// Where the realm is put when it is open, if it is hosted here.
    pub(crate) fn realm(&self) -> &RealmSlot<Group, K, C> {
        &self.realm
    }

    /// Whether this replica knows that the world was made.
    async fn is_born(&self, world: WorldId) -> bool {
        if self.past.get() == Some(&Some(world)) {
            return true;
        }
        match self.directories.get(world) {
            // A store that fails has something in it.
            Some(service) => service.view().world().await.map_or(true, |world| world.is_some()),
            None => false,
        }
    }
}

#[tonic::async_trait]
impl<K: KeyedStore, C: Clock> Directory for Front<K, C> {
    async fn sign_in(&self, request: Request<SignInRequest>) -> Result<Response<SignInReply>, Status> {
        let world = WorldId(request.get_ref().world);
        let (Some(service), Some(players)) = (self.directories.get(world), self.replicas.players(world)) else {
            let reason = "this node does not host the world's directory".into();
            return Ok(Response::new(SignInReply { code: Code::NotLeader as u32, reason, ..SignInReply::default() }));
        };
        let span = Span::serving("directory.sign_in", &request);
        let (peer, request) = (peer_of(&request)?, request.get_ref());
        let reply = span.around(service.sign_in_on(peer, request.clone(), players.terms(request))).await;
        span.answered(reply.code);
        Ok(Response::new(reply))
    }

    async fn locate(&self, request: Request<LocateRequest>) -> Result<Response<LocateReply>, Status> {
        self.directories.locate(request).await
    }

    async fn register(&self, request: Request<RegisterRequest>) -> Result<Response<RegisterReply>, Status> {
        if self.past.get().is_none() {
            return Err(Status::unavailable("the node has not opened its data folder yet"));
        }
        let world = WorldId(request.get_ref().world);
        if !self.is_born(world).await {
            peer_of(&request)?;
            let reason = format!("world {world} has not been created yet, as far as this node knows");
            return Ok(Response::new(RegisterReply { code: Code::Unborn as u32, reason, ..RegisterReply::default() }));
        }
        let caller = peer_of(&request)?.node;
        let is_new = request.get_ref().node.as_ref().is_some_and(|node| node.incarnation == 0);
        let reply = self.directories.register(request).await?;
        // A new folder cannot reach the leader if that is the machine whose node number it takes over.
        if is_new
            && reply.get_ref().code == Code::NotLeader as u32
            && ReplicaId(reply.get_ref().leader).node() == caller
            && let Some(operations) = self.replicas.get(GroupId::directory(world)).and_then(|it| it.operations())
        {
            // The caller asks again in any case, so it does not wait long for a leader that may be gone.
            let request = OperateRequest { what: Some(What::MakeWay(caller.0)) };
            drop(timeout(MAKE_WAY_WITHIN, operations.answer(request)).await);
        }
        Ok(reply.map(|reply| RegisterReply { roster: Some(self.members.registry.roster().clone()), ..reply }))
    }
}

#[tonic::async_trait]
impl<K: KeyedStore, C: Clock> OtherGroups for Front<K, C> {
    async fn deliver(&self, peer: &PeerIdentity, message: DeliverRequest) -> Option<DeliverAnswer> {
        self.replicas.get(GroupId(message.to_group))?.deliver(peer, message).await
    }

    fn host_of(&self, region: GroupId) -> Option<ReplicaId> {
        self.members.hint(region)
    }
}
