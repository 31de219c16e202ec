//! Runs a game's services on the leaders of their groups. `docs/design/services.md` explains the design.
//!
//! - `leader.rs`: the loop of one group;
//! - `batch.rs`: runs jobs, and collects their effects for one log entry;
//! - `split.rs`: gives half of the keys to a new group, and `records.rs` hides those afterwards;
//! - `watchdog.rs`: abandons a handler that hangs;
//! - `listeners.rs`: the streams of edges;
//! - `metrics.rs`: counts and times jobs.

mod batch;
mod leader;
mod listeners;
pub(crate) mod metrics;
mod records;
mod split;
mod watchdog;

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::Bytes;
use marchland_proto::cluster::service_request::What;
use marchland_proto::cluster::{
    DeliverAnswer, DeliverRequest, ListenRequest, Notices, ServiceReply, ServiceRequest, Trouble, TroubleKind,
};
use marchland_proto::codes::Code;
use marchland_proto::net::{PeerIdentity, Role};
use marchland_proto::storage::{DirectoryOperations, ServiceSetup};
use marchland_raft::Group;
use marchland_router_core::operation::REGIONS_MAX;
use marchland_router_core::roster::{ROSTER_MAX, is_inside};
use marchland_types::headroom::{Headroom, Limited};
use marchland_types::{CharacterId, GroupId, GroupKind};
use tokio::sync::{Notify, mpsc, oneshot, watch};
use tokio::time::Instant;

pub(crate) use self::leader::Leader;
pub(crate) use self::listeners::server;
use crate::metrics::handlers::HandlerLoads;

/// Work that waits for one group's next batch. Further callers wait, with their own deadlines.
const INBOX_MAX: usize = 256;
/// Errands that wait for the directory. Further ones are dropped, and their services repeat them.
const ERRANDS_MAX: usize = 256;

/// Something for the leader of a group to do. A replica that does not lead drops it.
pub(crate) enum Work {
    Deliver(DeliverRequest, oneshot::Sender<DeliverAnswer>),
    Request(ServiceRequest, oneshot::Sender<ServiceReply>),
    /// From the edge stream with this number. Its first request brings the sender of its notices.
    Listen(u64, Option<mpsc::Sender<Notices>>, ListenRequest),
}

/// Work in an inbox.
pub(crate) struct Queued {
    work: Work,
    since: Instant,
}

impl From<Work> for Queued {
    fn from(work: Work) -> Self {
        Self { work, since: Instant::now() }
    }
}

/// The way to one replica's [`Leader`].
#[derive(Clone)]
pub(crate) struct Inbox {
    group: Group,
    work: mpsc::Sender<Queued>,
}

impl Inbox {
    /// `None` if this replica does not lead, or has lost its leadership before the work was committed.
    async fn ask<T>(&self, work: impl FnOnce(oneshot::Sender<T>) -> Work) -> Option<T> {
        let (done, answer) = oneshot::channel();
        self.work.send(work(done).into()).await.ok()?;
        answer.await.ok()
    }

    /// The replica that leads the group, or 0.
    fn hint(&self) -> u64 {
        self.group.status().leader.map_or(0, |leader| leader.0)
    }

    pub(crate) async fn deliver(&self, peer: &PeerIdentity, request: DeliverRequest) -> DeliverAnswer {
        let refused = |code: Code| DeliverAnswer { code: code as u32, leader: self.hint(), ..DeliverAnswer::default() };
        let (world, from) = (self.group.id().world(), request.messages.first().map(|first| GroupId(first.from_group)));
        let may_send = |from: GroupId| {
            from.world() == world
                && matches!(from.kind(), Some(GroupKind::Region | GroupKind::Service | GroupKind::Directory))
        };
        let is_one_channel = request.messages.iter().all(|message| Some(GroupId(message.from_group)) == from);
        match (peer.may(Role::Shard, world), from.is_some_and(may_send) && is_one_channel) {
            (false, _) => refused(Code::Forbidden),
            (true, false) => refused(Code::Malformed),
            (true, true) => {
                self.ask(|done| Work::Deliver(request, done)).await.unwrap_or_else(|| refused(Code::NotLeader))
            }
        }
    }
}

#[derive(Default)]
struct Tables {
    inboxes: BTreeMap<GroupId, Inbox>,
    troubles: BTreeMap<(TroubleKind, String), String>,
    /// For each handler, the abandoned threads that still run it.
    hung: BTreeMap<&'static str, usize>,
    headroom: BTreeMap<GroupId, Vec<Headroom>>,
    has_unclaimed_goods: BTreeMap<GroupId, bool>,
    streams: u64,
    newest_group: u32,
    errands: VecDeque<(CharacterId, Bytes)>,
    /// Their names, from this node's configuration.
    webhooks: Vec<String>,
}

/// What the service groups of one node share. Cheap to clone.
#[derive(Clone, Default)]
pub(crate) struct ServiceHub {
    tables: Arc<Mutex<Tables>>,
    /// As this node's copy of the directory has it.
    pub(crate) setup: watch::Sender<ServiceSetup>,
    /// Whether this node runs the first group, and therefore the world's background tasks.
    pub(crate) runs_tasks: watch::Sender<bool>,
    /// The newest wish for regions for instances.
    pub(crate) pool_wanted: watch::Sender<u32>,
    /// The regions add theirs too.
    pub(crate) handler_loads: HandlerLoads,
    has_errands: Arc<Notify>,
}

impl ServiceHub {
    fn tables(&self) -> MutexGuard<'_, Tables> {
        self.tables.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The highest number of a group that has served its keys on this node.
    pub(crate) fn newest_group(&self) -> u32 {
        self.tables().newest_group
    }

    fn note_serving(&self, group: GroupId) {
        let newest = &mut self.tables().newest_group;
        *newest = group.serial().max(*newest);
    }

    fn add_errand(&self, errand: (CharacterId, Bytes)) {
        let errands = &mut self.tables().errands;
        if errands.len() < ERRANDS_MAX && !errands.contains(&errand) {
            errands.push_back(errand);
            self.has_errands.notify_one();
        }
    }

    pub(crate) async fn next_errand(&self) -> (CharacterId, Bytes) {
        loop {
            if let Some(errand) = self.tables().errands.pop_front() {
                return errand;
            }
            self.has_errands.notified().await;
        }
    }

    pub(crate) fn follow(&self, directory: GroupId, operations: &DirectoryOperations) {
        let nodes = operations
            .roster
            .as_ref()
            .map_or(0, |roster| roster.nodes.iter().filter(|it| is_inside(it.state())).count());
        let regions = Limited::Regions.at(operations.regions.into(), REGIONS_MAX.into());
        self.set_headroom(directory, [regions, Limited::Nodes.at(nodes as u64, ROSTER_MAX as u64)]);
        let new = operations.services.unwrap_or_default();
        self.setup.send_if_modified(|known| std::mem::replace(known, new) != new);
    }

    pub(crate) fn open(&self, group: &Group) -> (Inbox, mpsc::Receiver<Queued>) {
        let (work, waiting) = mpsc::channel(INBOX_MAX);
        let inbox = Inbox { group: group.clone(), work };
        self.tables().inboxes.insert(group.id(), inbox.clone());
        (inbox, waiting)
    }

    pub(crate) fn close(&self, group: GroupId) {
        self.tables().inboxes.remove(&group);
    }

    fn inbox(&self, group: GroupId) -> Option<Inbox> {
        self.tables().inboxes.get(&group).cloned()
    }

    pub(crate) fn add_webhook(&self, name: &str) {
        self.tables().webhooks.push(name.to_owned());
    }

    /// `None` unless this node leads the group. The request may have taken effect all the same.
    pub(crate) async fn request(&self, group: GroupId, mut request: ServiceRequest) -> Option<ServiceReply> {
        if let Some(What::Webhook(request)) = &mut request.what {
            request.configured.clone_from(&self.tables().webhooks);
        }
        self.inbox(group)?.ask(|done| Work::Request(request, done)).await
    }

    /// Reports something to `health`, or with `None` takes it back.
    pub(crate) fn set_trouble(&self, kind: TroubleKind, name: &str, detail: Option<String>) {
        let (troubles, key) = (&mut self.tables().troubles, (kind, name.to_owned()));
        drop(match detail {
            Some(detail) => troubles.insert(key, detail),
            None => troubles.remove(&key),
        });
    }

    pub(crate) fn set_headroom(&self, group: GroupId, all: impl IntoIterator<Item = Headroom>) {
        let low = all.into_iter().filter(Headroom::is_low).collect();
        self.tables().headroom.insert(group, low);
    }

    /// It is out of date for a group that this node does not lead.
    pub(crate) fn low_headroom(&self) -> BTreeMap<GroupId, Vec<Headroom>> {
        self.tables().headroom.clone()
    }

    fn set_unclaimed_goods(&self, group: GroupId, has_any: bool) {
        self.tables().has_unclaimed_goods.insert(group, has_any);
    }

    /// It is out of date for a group that this node does not lead.
    pub(crate) fn with_unclaimed_goods(&self) -> Vec<GroupId> {
        self.tables().has_unclaimed_goods.iter().filter(|(_, has_any)| **has_any).map(|(group, _)| *group).collect()
    }

    pub(crate) fn troubles(&self) -> Vec<Trouble> {
        let trouble = |((kind, name), detail): (&(TroubleKind, String), &String)| Trouble {
            kind: (*kind).into(),
            name: name.clone(),
            detail: detail.clone(),
            failure: 0,
        };
        self.tables().troubles.iter().map(trouble).collect()
    }
}
