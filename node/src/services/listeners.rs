//! The streams through which edges receive a service group's pushes.

use std::collections::BTreeMap;

use futures::stream::BoxStream;
use futures::{StreamExt, stream};
use marchland_edge_core::Topics as Index;
use marchland_proto::cluster::notice::What;
use marchland_proto::cluster::topics_server::{Topics, TopicsServer};
use marchland_proto::cluster::{ListenRequest, Notice, Notices, Publication, RegionGone};
use marchland_proto::net::{CALL_TIMEOUT, Role, peer_of};
use marchland_proto::storage::Subscriptions;
use marchland_types::GroupId;
use marchland_types::limits::CLUSTER_MESSAGE_MAX_BYTES;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

use super::{ServiceHub, Work};
use crate::members::Members;

/// Messages that wait for one edge. An edge that is further behind is dropped, and its players resync.
const WAITING_MAX: usize = 256;

struct Stream {
    out: mpsc::Sender<Notices>,
    index: Index,
}

/// The edges that listen to one leader.
#[derive(Default)]
pub(super) struct Listeners(BTreeMap<u64, Stream>);

impl Listeners {
    pub(super) fn open(&mut self, stream: u64, out: mpsc::Sender<Notices>, service_groups: u32) {
        // The channel is new, so it has room. Every stream is opened again when a group is added.
        drop(out.try_send(Notices { service_groups, ..Notices::default() }));
        self.0.insert(stream, Stream { out, index: Index::default() });
    }

    /// Answers a request of one edge. The edge may have taken a removed character back by now, so it is told to forget
    /// subscriptions that will no longer be updated.
    pub(super) fn change(&mut self, stream: u64, removed: Vec<u64>, added: Vec<Subscriptions>) {
        let Some(Stream { out, index }) = self.0.get_mut(&stream) else { return };
        removed.iter().for_each(|character| index.remove(*character));
        added.iter().for_each(|all| index.set(all.clone()));
        let emptied = removed.into_iter().map(|character| Subscriptions { character, topics: Vec::new() });
        let notices = emptied.map(What::Subscriptions).chain(added.into_iter().map(What::Listening));
        if !send(out, notices.collect()) {
            self.0.remove(&stream);
        }
    }

    /// Sends each edge the notices that concern its players, once.
    pub(super) fn notify(&mut self, notices: &[Notice]) {
        self.0.retain(|_, Stream { out, index }| {
            let concerning = notices.iter().filter_map(|notice| match notice.what.as_ref()? {
                What::Subscriptions(all) => index.has(all.character).then(|| {
                    index.set(all.clone());
                    What::Subscriptions(all.clone())
                }),
                What::Publication(push) => index.audience(push).next().map(|_| {
                    let characters = push.characters.iter().copied().filter(|it| index.has(*it)).collect();
                    What::Publication(Publication { characters, ..push.clone() })
                }),
                What::Listening(_) => None,
            });
            let concerning: Vec<_> = concerning.collect();
            concerning.is_empty() || send(out, concerning)
        });
    }

    pub(super) fn heartbeat(&mut self) {
        self.0.retain(|_, stream| send(&stream.out, Vec::new()));
    }
}

fn send(out: &mpsc::Sender<Notices>, notices: Vec<What>) -> bool {
    let notices = notices.into_iter().map(|what| Notice { what: Some(what) }).collect();
    out.try_send(Notices { notices, ..Notices::default() }).is_ok()
}

pub(crate) struct Server(ServiceHub, Members);

pub(crate) fn server(hub: ServiceHub, members: Members) -> TopicsServer<Server> {
    TopicsServer::new(Server(hub, members)).max_encoding_message_size(CLUSTER_MESSAGE_MAX_BYTES)
}

#[tonic::async_trait]
impl Topics for Server {
    type ListenStream = BoxStream<'static, Result<Notices, Status>>;

    async fn listen(&self, request: Request<Streaming<ListenRequest>>) -> Result<Response<Self::ListenStream>, Status> {
        let (Self(hub, members), peer) = (self, peer_of(&request)?.clone());
        let mut requests = request.into_inner();
        let first = timeout(CALL_TIMEOUT, requests.message()).await.unwrap_or(Ok(None))?;
        let first = first.ok_or_else(|| Status::invalid_argument("the stream has no first request"))?;
        let group = GroupId(first.group);
        if !peer.may(Role::Edge, group.world()) {
            return Err(Status::permission_denied(format!("{peer} is not an edge of world {}", group.world())));
        }
        let gone = |leader| Ok(Notices { gone: Some(RegionGone { leader }), ..Notices::default() });
        let Some(inbox) = hub.inbox(group) else {
            return Ok(Response::new(stream::iter([gone(members.hint(group).map_or(0, |host| host.0))]).boxed()));
        };
        let number = {
            let streams = &mut hub.tables().streams;
            *streams += 1;
            *streams
        };
        let ((out, notices), work) = (mpsc::channel(WAITING_MAX), inbox.work.clone());
        let read = async move {
            let mut next = Work::Listen(number, Some(out), first);
            while work.send(next.into()).await.is_ok()
                && let Ok(Some(request)) = requests.message().await
            {
                next = Work::Listen(number, None, request);
            }
        };
        // The outgoing stream drives the reader, so that both end together.
        let notices = ReceiverStream::new(notices).take_until(read).map(Ok);
        Ok(Response::new(notices.chain(stream::once(async move { gone(inbox.hint()) })).boxed()))
    }
}
