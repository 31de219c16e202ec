//! Regions as the directory sees them: they report arrivals, and answer a delivery once their next tick is committed.
//! A thousand real ones would take minutes to simulate.

use std::collections::{BTreeMap, VecDeque};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use marchland_proto::cluster::regions_server::Regions;
use marchland_proto::cluster::{
    CompareReply, CompareRequest, DeliverAnswer, DeliverRequest, EdgeToNode, GhostAnswer, GhostRequest, NodeToEdge,
};
use marchland_proto::net::peer_of;
use marchland_proto::storage::channel_message::Body;
use marchland_proto::storage::{ChannelAck, ChannelMessage, LocationUpdate};
use marchland_raft::Group;
use marchland_router::{DirectoryService, Outbox, OutboxError};
use marchland_storage::keyed::SimKeyed;
use marchland_types::{GroupId, WorldId};
use simulation::disk::MachineDisk;
use simulation::seams::SimClock;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tonic::{Request, Response, Status, Streaming};

use super::{SYNC, Trial};

pub(super) const WORLD: WorldId = WorldId(1);
pub(super) const DIRECTORY: GroupId = GroupId::directory(WORLD);
const TICK_MS: u64 = 50;

pub(super) type Service = DirectoryService<Group, SimKeyed<MachineDisk>, SimClock>;

#[derive(Default)]
pub(super) struct Region {
    /// The number of the last report.
    posted: watch::Sender<u64>,
    reports: Mutex<VecDeque<ChannelMessage>>,
    taken_seq: AtomicU64,
}

impl Region {
    fn reports(&self) -> MutexGuard<'_, VecDeque<ChannelMessage>> {
        self.reports.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn report(&self, own: GroupId, character: u64, move_number: u64) {
        let update = LocationUpdate { character, move_number, group: own.0, present: true, pooled: false };
        let (seq, body) = (*self.posted.borrow() + 1, Some(Body::Location(update)));
        self.reports().push_back(ChannelMessage { from_group: own.0, seq, cut: 0, map_epoch: 1, body });
        self.posted.send_replace(seq);
    }
}

impl Outbox for Region {
    fn posted(&self) -> watch::Receiver<u64> {
        self.posted.subscribe()
    }

    async fn receivers(&self) -> Result<Vec<GroupId>, OutboxError> {
        Ok(Vec::from_iter(self.reports().front().map(|_| DIRECTORY)))
    }

    async fn pending(&self, _: GroupId, limit: usize) -> Result<Vec<ChannelMessage>, OutboxError> {
        Ok(self.reports().iter().take(limit).cloned().collect())
    }

    async fn acked(&self, ack: ChannelAck) -> Result<(), OutboxError> {
        self.reports().retain(|report| report.seq > ack.seq);
        Ok(())
    }
}

/// The groups of one node.
#[derive(Clone)]
pub(super) struct Host {
    pub(super) directory: Arc<Service>,
    pub(super) regions: BTreeMap<GroupId, Arc<Region>>,
    pub(super) trial: Arc<Trial>,
    pub(super) started: Instant,
}

#[tonic::async_trait]
impl Regions for Host {
    type AttachStream = futures::stream::Empty<Result<NodeToEdge, Status>>;

    async fn deliver(&self, request: Request<DeliverRequest>) -> Result<Response<DeliverAnswer>, Status> {
        let (peer, request) = (peer_of(&request)?.clone(), request.into_inner());
        let to = GroupId(request.to_group);
        let Some(region) = self.regions.get(&to) else {
            return Ok(Response::new(self.directory.deliver(&peer, request).await));
        };
        let since_tick_ms = (self.started.elapsed().as_millis() as u64 + u64::from(to.serial())) % TICK_MS;
        sleep(Duration::from_millis(TICK_MS - since_tick_ms) + self.trial.round_trip + SYNC).await;
        let mut taken_seq = region.taken_seq.load(Ordering::Relaxed);
        for message in request.messages {
            if message.seq == taken_seq + 1 {
                taken_seq += 1;
                let completes = matches!(message.body, Some(Body::DropStub(_)));
                self.trial.crossings.fetch_add(completes.into(), Ordering::Relaxed);
            }
        }
        region.taken_seq.store(taken_seq, Ordering::Relaxed);
        Ok(Response::new(DeliverAnswer { taken_seq, ..DeliverAnswer::default() }))
    }

    async fn attach(&self, _: Request<Streaming<EdgeToNode>>) -> Result<Response<Self::AttachStream>, Status> {
        Err(Status::unimplemented("this world has no edges"))
    }

    async fn compare(&self, _: Request<CompareRequest>) -> Result<Response<CompareReply>, Status> {
        Err(Status::unimplemented("these regions have no replicas"))
    }

    async fn show_ghosts(&self, _: Request<Streaming<GhostRequest>>) -> Result<Response<GhostAnswer>, Status> {
        Err(Status::unimplemented("these regions have no entities"))
    }
}
