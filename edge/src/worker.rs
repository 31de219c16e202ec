//! One loop of an edge: its tables, its start and its end.
//!
//! Everything here runs on one thread. The tables are borrowed only within a call and never across an `await`; effects
//! of sessions are gathered while they are borrowed and performed after.

mod effects;
mod feeds;
mod owners;
mod peers;
mod regions;
mod steering;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use bytes::BytesMut;
use futures::future::BoxFuture;
use marchland_edge_core::{Effect, FrameWriter, RegionMap, SessionConfig, Views};
use marchland_proto::cluster::CallCounts;
use marchland_proto::net::{AcceptBackoff, ClusterSecurity, LeaderFinder, Listener, Transport};
use marchland_types::seam::{Clock, Entropy};
use marchland_types::{GroupId, NodeId};
use tokio::sync::{Notify, Semaphore, mpsc};
use tokio::task::{JoinSet, spawn_local};
use tonic::transport::Channel;

use self::feeds::Feeds;
pub(crate) use self::regions::Region;
use crate::EdgePeers;
use crate::Shared;
use crate::connection::{ConnRef, welcome};
use crate::line::Line;
use crate::links::Link;
use crate::reach::Reach;
use crate::ring::Ring;
use crate::routes::Owners;

/// How often routes are looked after while there are clients.
const SWEEP: Duration = Duration::from_millis(20);
/// How often with no clients: nothing can be due.
const SWEEP_IDLE: Duration = Duration::from_millis(500);
/// How often the deadlines of sessions are looked after, in sweeps.
const SESSIONS_EVERY: u32 = 3;
/// How long connections may take to end when the edge stops.
const STOP: Duration = Duration::from_millis(1_500);
/// Pause of a worker that has more than its share of connections.
const OTHERS_TURN: Duration = Duration::from_millis(2);

/// One loop, ready to run.
pub struct EdgeWorker<T: Transport, C, E> {
    pub(crate) shared: Arc<Shared>,
    pub(crate) number: usize,
    pub(crate) transport: T,
    pub(crate) security: ClusterSecurity,
    pub(crate) clock: C,
    pub(crate) entropy: E,
    pub(crate) listener: Arc<T::Listener>,
    pub(crate) probes: mpsc::Receiver<BoxFuture<'static, ()>>,
}

/// A running loop.
pub(crate) struct Worker<T: Transport, C, E> {
    pub(crate) shared: Arc<Shared>,
    pub(crate) number: usize,
    transport: T,
    security: ClusterSecurity,
    pub(crate) clock: C,
    pub(crate) entropy: E,
    /// All nodes, sorted.
    pub(crate) nodes: RefCell<Vec<NodeId>>,
    peers: RefCell<EdgePeers>,
    pub(crate) session: RefCell<SessionConfig>,
    pub(crate) state: RefCell<State<T::Stream>>,
    feeds: RefCell<Feeds<T::Stream>>,
    channels: RefCell<BTreeMap<NodeId, Channel>>,
    pub(crate) map: RefCell<RegionMap>,
    /// All groups of the world, those of spare regions too.
    pub(crate) planned: RefCell<BTreeSet<GroupId>>,
    /// The newest map that a region has named. Fetching it can take seconds while a node fails.
    pub(crate) named_epoch: Cell<u64>,
    /// The map is old.
    pub(crate) map_soon: Notify,
    /// Who asks the directory, and who waits for that.
    pub(crate) line: Rc<Line>,
    /// Knows which node answers for the directory.
    pub(crate) directory: LeaderFinder,
    /// Something waits for an owner that does not wait for its next tick.
    pub(crate) uplink_soon: Notify,
    /// Inputs of a region wait for its next tick that had none waiting.
    inputs_soon: Notify,
    /// A route changed.
    pub(crate) sweep_soon: Notify,
    /// A connection ended.
    left: Notify,
    next_id: Cell<u64>,
    /// Empty. It saves an allocation for each message of a client.
    spare_effects: Cell<Vec<Effect>>,
    /// Readers that have not ended yet.
    open: Cell<usize>,
}

/// The tables of a loop.
pub(crate) struct State<S> {
    connections: BTreeMap<u64, ConnRef<S>>,
    pub(crate) regions: BTreeMap<GroupId, Region<S>>,
    /// Of each of them, and of no other.
    pub(crate) views: Views,
    links: BTreeMap<NodeId, Link>,
    /// Who said last that it owns a region, wanted here or not.
    pub(crate) owners: Owners,
    pub(crate) reach: Reach,
    pub(crate) writer: FrameWriter,
    pub(crate) out: BytesMut,
    pub(crate) ring: Ring,
}

impl<T: Transport, C: Clock, E: Entropy> EdgeWorker<T, C, E> {
    /// Runs until the edge is shut down. Must be called within a [`tokio::task::LocalSet`].
    pub async fn run(self) {
        let Self { shared, number, transport, security, clock, entropy, listener, mut probes } = self;
        let mut news = shared.peers.subscribe();
        let (peers, session) = (news.borrow_and_update().clone(), shared.options.session.clone());
        let reach = Reach::new(shared.options.own_node);
        let ring = if shared.options.io_uring { Ring::open() } else { Ring::default() };
        let mut stop = shared.stop.subscribe();
        let worker = Rc::new(Worker {
            shared,
            number,
            transport,
            security,
            clock,
            entropy,
            nodes: RefCell::default(),
            peers: RefCell::new(peers.clone()),
            session: RefCell::new(session),
            state: RefCell::new(State {
                connections: BTreeMap::new(),
                regions: BTreeMap::new(),
                views: Views::default(),
                links: BTreeMap::new(),
                owners: Owners::default(),
                reach,
                writer: FrameWriter::default(),
                out: BytesMut::new(),
                ring,
            }),
            feeds: RefCell::default(),
            channels: RefCell::default(),
            map: RefCell::default(),
            planned: RefCell::default(),
            named_epoch: Cell::new(0),
            map_soon: Notify::new(),
            line: Line::new(),
            directory: LeaderFinder::new(None, crate::directory::BACKOFF),
            uplink_soon: Notify::new(),
            inputs_soon: Notify::new(),
            sweep_soon: Notify::new(),
            left: Notify::new(),
            next_id: Cell::new(0),
            spare_effects: Cell::default(),
            open: Cell::new(0),
        });
        worker.take_peers(peers);
        let mut loops = JoinSet::new();
        let accepting = loops.spawn_local(worker.clone().accept(listener));
        loops.spawn_local(worker.clone().send_uplinks());
        loops.spawn_local(worker.clone().sweep());
        loops.spawn_local(worker.clone().follow_peers(news));
        loops.spawn_local(worker.clone().learn_map());
        loops.spawn_local(async move {
            while let Some(probe) = probes.recv().await {
                probe.await;
            }
        });
        if let Some(after) = worker.shared.options.steer_after {
            loops.spawn_local(worker.clone().steer(after));
        }
        if worker.shared.served.asks() && worker.number == 0 {
            loops.spawn_local(worker.clone().look_for_world());
        }
        // The sender lives in `shared`: it cannot be gone.
        let _ = stop.wait_for(|stop| *stop).await;
        accepting.abort();
        worker.stop().await;
        loops.shutdown().await;
        worker.state.borrow_mut().links.clear();
        worker.feeds.take();
    }
}

impl<T: Transport, C: Clock, E: Entropy> Worker<T, C, E> {
    pub(crate) fn next_id(&self) -> u64 {
        self.next_id.replace(self.next_id.get() + 1)
    }

    async fn accept(self: Rc<Self>, listener: Arc<T::Listener>) {
        let courtesies = Arc::new(Semaphore::new(self.shared.options.limits.handshakes_max));
        let mut backoff = AcceptBackoff::new("player port");
        loop {
            let Ok(socket) = self.shared.sockets.clone().acquire_owned().await else { return };
            while !self.shared.admission.is_workers_turn(self.number) {
                tokio::time::sleep(OTHERS_TURN).await;
            }
            match listener.accept().await {
                Ok((stream, from)) => {
                    spawn_local(welcome(self.clone(), (stream, socket), from, courtesies.clone()));
                }
                Err(error) => backoff.pause(&error).await,
            }
        }
    }

    async fn sweep(self: Rc<Self>) {
        for round in 0u32.. {
            let idle = self.state.borrow().connections.is_empty();
            tokio::select! {
                () = self.sweep_soon.notified() => {}
                () = tokio::time::sleep(if idle { SWEEP_IDLE } else { SWEEP }) => {}
            }
            self.look_after_routes();
            self.line.advance(Duration::from_millis(self.shared.sign_in_pause_ms.load(Relaxed)));
            if round % SESSIONS_EVERY == 0 {
                let all: Vec<_> = self.state.borrow().connections.values().cloned().collect();
                let now = self.clock.monotonic();
                let mut calls = CallCounts::default();
                for conn in all {
                    calls = crate::calls::add(calls, conn.borrow_mut().session.take_call_counts(now));
                    let mut effects = Vec::new();
                    conn.borrow_mut().session.handle_time(now, &self.session.borrow(), &mut effects);
                    self.perform(&conn, effects);
                }
                self.shared.calls.record(self.number, now, calls);
            }
        }
    }

    async fn stop(self: &Rc<Self>) {
        self.send_away(|session, other, out| session.handle_shutdown(other, out));
        let ended = async {
            while self.open.get() > 0 {
                self.left.notified().await;
            }
        };
        // In time or not: what is left is dropped with the loop.
        let _ = tokio::time::timeout(STOP, ended).await;
    }

    /// A connection whose handshake is done.
    pub(crate) fn enter(&self, conn: &ConnRef<T::Stream>) {
        self.open.set(self.open.get() + 1);
        let state = &mut *self.state.borrow_mut();
        if state.connections.is_empty() {
            // The sweeper may sleep long.
            self.sweep_soon.notify_one();
        }
        state.connections.insert(conn.borrow().id, conn.clone());
    }

    /// Its reader has ended.
    pub(crate) fn left(&self) {
        self.open.set(self.open.get() - 1);
        self.left.notify_one();
    }
}
