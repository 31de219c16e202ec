//! The streams from the leaders of service groups, which bring subscriptions and pushes.
//!
//! A leader sends a push once to each worker that has a listener for it. Changes of subscriptions come in the same
//! stream, so a character that has left a topic gets nothing that was published later. A player gets a group's pushes
//! only once its leader has confirmed the player, and is told to resync once all leaders have.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use marchland_edge_core::{EncodedPush, Topics};
use marchland_proto::cluster::notice::What;
use marchland_proto::cluster::topics_client::TopicsClient;
use marchland_proto::cluster::{ListenRequest, Notice, Publication};
use marchland_proto::net::{ClusterClient, Transport};
use marchland_proto::storage::Subscriptions;
use marchland_types::limits::SERVICE_GROUPS_MAX;
use marchland_types::seam::{Clock, Entropy};
use marchland_types::{GroupId, NodeId, ReplicaId};
use tokio::sync::{Notify, mpsc};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_stream::wrappers::ReceiverStream;

use super::Worker;
use crate::connection::ConnRef;

/// A leader sends a heartbeat every second.
const SILENT_FOR: Duration = Duration::from_secs(3);
/// Between two attempts to find a leader. An election takes a few of them.
const PAUSE: Duration = Duration::from_millis(50);
/// Characters in one request. It bounds the size of the answer.
const CHANGES_AT_ONCE: usize = 256;

const _: () = assert!(SERVICE_GROUPS_MAX <= u64::BITS, "a listener has one bit for each group");

struct Listener<S> {
    conn: ConnRef<S>,
    /// A bit for each group whose current leader has not confirmed it.
    unconfirmed: u64,
}

#[derive(Default)]
struct Feed {
    topics: Topics,
    /// Characters that have come or gone since the last request.
    changed: BTreeSet<u64>,
    wake: Rc<Notify>,
}

/// The players of one worker, and what each service group has said about them.
pub(crate) struct Feeds<S> {
    /// By character: its newest connection.
    listeners: BTreeMap<u64, Listener<S>>,
    feeds: Vec<Feed>,
    tasks: JoinSet<()>,
}

impl<S> Default for Feeds<S> {
    fn default() -> Self {
        Self { listeners: BTreeMap::new(), feeds: Vec::new(), tasks: JoinSet::new() }
    }
}

impl<S> Feeds<S> {
    pub(super) fn add(&mut self, character: u64, conn: &ConnRef<S>) {
        let unconfirmed = (0..self.feeds.len()).map(|at| 1 << at).sum();
        self.listeners.insert(character, Listener { conn: conn.clone(), unconfirmed });
        self.note(character);
    }

    pub(super) fn remove(&mut self, character: u64, conn: &ConnRef<S>) {
        if self.listeners.get(&character).is_some_and(|listener| Rc::ptr_eq(&listener.conn, conn)) {
            self.listeners.remove(&character);
            self.note(character);
        }
    }

    fn note(&mut self, character: u64) {
        for feed in &mut self.feeds {
            feed.topics.remove(character);
            feed.changed.insert(character);
            feed.wake.notify_one();
        }
    }

    /// Starts over with another leader. The old subscriptions stay, because they also hide other groups' pushes.
    fn restart(&mut self, at: usize) {
        self.listeners.values_mut().for_each(|listener| listener.unconfirmed |= 1 << at);
        self.feeds[at].changed = self.listeners.keys().copied().collect();
    }

    fn request(&mut self, at: usize, group: GroupId) -> ListenRequest {
        let changed = std::iter::from_fn(|| self.feeds[at].changed.pop_first()).take(CHANGES_AT_ONCE);
        let (add, remove) = changed.partition(|character| self.listeners.contains_key(character));
        ListenRequest { group: group.0, add, remove }
    }

    fn take(&mut self, at: usize, notice: Notice) {
        match notice.what {
            Some(What::Subscriptions(all)) if self.feeds[at].topics.has(all.character) => self.subscribe(at, all),
            Some(What::Listening(all)) => {
                let Some(listener) = self.listeners.get_mut(&all.character) else { return };
                if listener.unconfirmed == 1 << at {
                    listener.conn.borrow_mut().viewer.iter_mut().for_each(|viewer| viewer.pushes.resync());
                }
                listener.unconfirmed &= !(1 << at);
                self.subscribe(at, all);
            }
            Some(What::Publication(push)) => self.publish(at, &push),
            Some(What::Subscriptions(_)) | None => {}
        }
    }

    fn subscribe(&mut self, at: usize, all: Subscriptions) {
        let character = all.character;
        self.feeds[at].topics.set(all);
        let Some(listener) = self.listeners.get(&character) else { return };
        if let Some(viewer) = &mut listener.conn.borrow_mut().viewer {
            viewer.pushes.topics = self.feeds.iter().flat_map(|feed| feed.topics.of(character)).collect();
        }
    }

    fn publish(&self, at: usize, push: &Publication) {
        let Some(encoded) = EncodedPush::new(push.code, &push.body) else { return };
        let subscribers = |topic| self.feeds.iter().flat_map(move |feed| feed.topics.subscribers(topic));
        let muting: BTreeSet<_> = subscribers(&push.unless).chain(subscribers(&push.unless_account)).collect();
        for character in self.feeds[at].topics.audience(push).filter(|character| !muting.contains(character)) {
            let Some(Listener { conn, unconfirmed }) = self.listeners.get(&character) else { continue };
            let may_mute = || !push.unless.is_empty() && self.feeds.iter().any(|feed| !feed.topics.has(character));
            if *unconfirmed == 0 || unconfirmed & 1 << at == 0 && !may_mute() {
                conn.borrow_mut().viewer.iter_mut().for_each(|viewer| viewer.pushes.offer(&encoded));
            }
        }
    }
}

impl<T: Transport, C: Clock, E: Entropy> Worker<T, C, E> {
    /// Follows this many service groups from now on. Regions and the groups' leaders report the number.
    pub(crate) fn follow_services(self: &Rc<Self>, groups: u32) {
        let all = &mut *self.feeds.borrow_mut();
        for at in all.feeds.len()..groups.min(SERVICE_GROUPS_MAX) as usize {
            all.feeds.push(Feed::default());
            all.restart(at);
            all.tasks.spawn_local(self.clone().feed(at));
        }
    }

    async fn feed(self: Rc<Self>, at: usize) {
        let (wake, mut hint) = (self.feeds.borrow().feeds[at].wake.clone(), None);
        for turn in at..usize::MAX {
            self.feeds.borrow_mut().restart(at);
            while self.feeds.borrow().listeners.is_empty() {
                wake.notified().await;
            }
            let nodes: Vec<_> = self.nodes.borrow().iter().copied().filter(|node| self.is_reached(*node)).collect();
            let hinted = hint.take().filter(|node| nodes.contains(node));
            if let Some(node) = hinted.or(nodes.get(turn % nodes.len().max(1)).copied()) {
                hint = self.listen(at, node, &wake).await;
            }
            // A first hint is followed at once. Two nodes may name each other during an election.
            if hint.is_none() || hinted.is_some() {
                sleep(PAUSE).await;
            }
        }
    }

    /// Listens until the stream ends or nobody plays here. Returns the node that this one names as the leader.
    async fn listen(self: &Rc<Self>, at: usize, node: NodeId, wake: &Notify) -> Option<NodeId> {
        let group = GroupId::service(self.shared.options.world, at as u32 + 1);
        let (up, requests) = mpsc::channel(1);
        up.try_send(self.feeds.borrow_mut().request(at, group)).ok()?;
        let mut client = TopicsClient::over(self.channel(node));
        let mut inbound =
            timeout(SILENT_FOR, client.listen(ReceiverStream::new(requests))).await.ok()?.ok()?.into_inner();
        let mut deadline = Instant::now() + SILENT_FOR;
        while !self.feeds.borrow().listeners.is_empty() {
            let has_changes = !self.feeds.borrow().feeds[at].changed.is_empty();
            tokio::select! {
                biased;
                permit = up.reserve(), if has_changes => match permit {
                    Ok(permit) => permit.send(self.feeds.borrow_mut().request(at, group)),
                    // The node has stopped reading, and its last message may have a hint.
                    Err(_) => self.feeds.borrow_mut().feeds[at].changed.clear(),
                },
                heard = timeout_at(deadline, inbound.message()) => {
                    let heard = heard.ok()?.ok()??;
                    if let Some(gone) = heard.gone {
                        return (gone.leader != 0).then(|| ReplicaId(gone.leader).node());
                    }
                    self.follow_services(heard.service_groups);
                    let feeds = &mut *self.feeds.borrow_mut();
                    for notice in heard.notices { feeds.take(at, notice); }
                    deadline = Instant::now() + SILENT_FOR;
                }
                () = wake.notified() => {}
            }
        }
        Some(node)
    }
}
