#![doc = include_str!("../README.md")]

mod admission;
mod auth;
mod beat;
mod calls;
pub mod client;
mod connection;
mod directory;
mod farewell;
mod inbound;
mod line;
mod links;
mod options;
mod outbound;
mod player_stream;
mod proxy;
mod reach;
mod ring;
mod routes;
mod served;
mod stats;
mod tick;
mod upgrade;
mod worker;

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::time::Duration;

use futures::future::BoxFuture;
use marchland_proto::cluster::CallCounts;
use marchland_proto::net::{ClusterSecurity, Listener, Transport};
use marchland_types::seam::{Clock, Entropy};
use tokio::sync::{Semaphore, mpsc, watch};

pub use marchland_edge_core::{Cut, InterestConfig, SessionConfig};
pub use options::{BadOptions, EdgeLimits, EdgeOptions, EdgePeers, OtherEdge};
pub use proxy::{BadNetwork, NamedBy, Network, Proxies};
pub use served::EdgeReach;
pub use stats::EdgeStats;
pub use worker::EdgeWorker;

use stats::Counters;

/// Subprotocol that a client must offer.
pub const SUBPROTOCOL: &str = "marchland.v1";

/// Why an edge could not start.
#[derive(Debug, thiserror::Error)]
pub enum EdgeError {
    /// The options contradict each other.
    #[error("edge options: {0}")]
    Options(#[from] BadOptions),
    /// The address cannot be listened on.
    #[error("edge: {0}")]
    Listen(#[from] std::io::Error),
}

/// What the workers of one edge share.
pub(crate) struct Shared {
    pub(crate) options: EdgeOptions,
    pub(crate) counters: Counters,
    pub(crate) admission: admission::Admission,
    /// Every socket of a player has one, from before it is accepted until it is closed.
    pub(crate) sockets: Arc<Semaphore>,
    pub(crate) served: served::Served,
    pub(crate) calls: calls::RecentCalls,
    pub(crate) peers: watch::Sender<EdgePeers>,
    /// Only its walls are used. `None` until rules are published.
    pub(crate) walls: watch::Sender<Option<SessionConfig>>,
    pub(crate) stop: watch::Sender<bool>,
    pub(crate) sign_in_pause_ms: AtomicU64,
    /// By worker.
    probes: Vec<mpsc::Sender<BoxFuture<'static, ()>>>,
}

/// A handle to a running edge. Dropping it changes nothing.
#[derive(Clone)]
pub struct Edge {
    shared: Arc<Shared>,
    local_addr: SocketAddr,
}

impl Edge {
    /// Listens, and makes the workers; clients are served as soon as those run. `options.workers` of them are returned.
    pub async fn bind<T: Transport, C: Clock, E: Entropy>(
        options: EdgeOptions,
        transport: T,
        security: ClusterSecurity,
        clock: C,
        entropy: E,
    ) -> Result<(Edge, Vec<EdgeWorker<T, C, E>>), EdgeError> {
        options.validate()?;
        let listener = Arc::new(transport.listen(&options.listen).await?);
        let local_addr = listener.local_addr()?;
        let workers = options.workers;
        let admission = admission::Admission::new(options.limits.clone(), workers);
        let sockets = Arc::new(Semaphore::new(options.limits.sockets_max.min(Semaphore::MAX_PERMITS)));
        let served = served::Served::new(workers, options.own_node.is_none());
        let (counters, stop) = (Counters::default(), watch::Sender::new(false));
        let (nodes, other_edges, edges) =
            (options.nodes.clone(), options.other_edges.clone(), options.session.edges.clone());
        let peers = watch::Sender::new(EdgePeers { nodes, other_edges, edges, drains: false });
        let (probes, probed): (_, Vec<_>) = (0..workers).map(|_| mpsc::channel(1)).unzip();
        let sign_in_pause_ms = AtomicU64::new(0);
        let shared = Arc::new(Shared {
            options,
            counters,
            admission,
            sockets,
            served,
            calls: calls::RecentCalls::default(),
            peers,
            walls: watch::Sender::new(None),
            stop,
            sign_in_pause_ms,
            probes,
        });
        let workers = (0..workers)
            .zip(probed)
            .map(|(number, probes)| EdgeWorker {
                probes,
                shared: shared.clone(),
                number,
                transport: transport.clone(),
                security: security.clone(),
                clock: clock.clone(),
                entropy: entropy.clone(),
                listener: listener.clone(),
            })
            .collect();
        Ok((Edge { shared, local_addr }, workers))
    }

    /// Where players connect.
    #[must_use]
    pub fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }

    /// The counters as they stand.
    #[must_use]
    pub fn stats(&self) -> EdgeStats {
        self.shared.counters.snapshot()
    }

    /// How well it reaches its world.
    #[must_use]
    pub fn reach(&self) -> EdgeReach {
        self.shared.served.reach()
    }

    /// What became of its players' calls in the last 10 s. `now` is the time of its monotonic clock.
    #[must_use]
    pub fn calls(&self, now: Duration) -> CallCounts {
        self.shared.calls.counts(now)
    }

    /// The limits that have cut a player's view in the last minute. `now` is the time of its monotonic clock.
    #[must_use]
    pub fn cuts(&self, now: Duration) -> Vec<Cut> {
        self.shared.counters.recent_cuts(now)
    }

    /// The world has other nodes, or these have other addresses. Without any node, the edge keeps those that it has.
    pub fn set_peers(&self, peers: EdgePeers) {
        if !peers.nodes.is_empty() && *self.shared.peers.borrow() != peers {
            self.shared.peers.send_replace(peers);
        }
    }

    /// Replaces the walls by those of `session`, when other rules were published.
    pub fn set_walls(&self, session: SessionConfig) {
        self.shared.walls.send_replace(Some(session));
    }

    /// Limits the sign-ins of one second to a share of the edge's players. Resumes are never limited.
    pub fn limit_sign_ins(&self, per_mille: Option<u64>) {
        let players = self.stats().clients / self.shared.options.workers as u64;
        self.shared.sign_in_pause_ms.store(per_mille.map_or(0, |share| line::pause_ms(players, share)), Relaxed);
    }

    /// Runs a probe among the tasks of a worker, counted modulo their number. It is dropped if another one still waits.
    pub fn run_on(&self, worker: usize, probe: BoxFuture<'static, ()>) {
        drop(self.shared.probes[worker % self.shared.probes.len()].try_send(probe));
    }

    /// Stops: every client is told `GoingAway` and where else to go, what is written is flushed, and the workers end
    /// within two seconds.
    pub fn shutdown(&self) {
        self.shared.stop.send_replace(true);
    }
}

/// Runs a worker until the edge is shut down. Must be called within a [`tokio::task::LocalSet`].
pub async fn run_worker<T: Transport, C: Clock, E: Entropy>(worker: EdgeWorker<T, C, E>) {
    worker.run().await;
}
